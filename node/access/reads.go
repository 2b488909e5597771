package access

import (
	"slices"

	"google.golang.org/protobuf/types/descriptorpb"
)

// Reads reports whether a method, by its full name, changes nothing and gives out no record's content.
func Reads(method string) bool {
	if _, known := rights[method]; !known {
		return false
	}
	if slices.Contains([]string{"Records/Find", "Records/Case", "Records/Statistics", "Uses/Plan", "Divisions/Preview", "ItemSearch/List", "ItemSearch/Browse"}, Short(method)) {
		return true // queries that are not marked NO_SIDE_EFFECTS
	}
	d := Descriptor(method)
	if d == nil {
		return false
	}
	options, _ := d.Options().(*descriptorpb.MethodOptions)
	return options.GetIdempotencyLevel() == descriptorpb.MethodOptions_NO_SIDE_EFFECTS
}
