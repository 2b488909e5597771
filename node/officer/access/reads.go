package access

import (
	"google.golang.org/protobuf/types/descriptorpb"

	"dengbei/node/internal/host/declaration"
	"dengbei/node/nodepb"
)

// Reads reports whether a method, by its full name, changes nothing and gives out no record's content.
func Reads(method string) bool {
	if _, known := rights()[method]; !known {
		return false
	}
	if declaration.Has(method, nodepb.MethodRule_QUERY) {
		return true
	}
	d := Descriptor(method)
	if d == nil {
		return false
	}
	options, _ := d.Options().(*descriptorpb.MethodOptions)
	return options.GetIdempotencyLevel() == descriptorpb.MethodOptions_NO_SIDE_EFFECTS
}
