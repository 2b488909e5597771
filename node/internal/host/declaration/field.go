package declaration

import (
	"encoding/hex"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Field returns the field of a request that a rule names, as text, and whether it is set. A list has no text.
func Field(request proto.Message, path string) (text string, set bool) {
	m := request.ProtoReflect()
	for _, f := range resolve(m.Descriptor(), path) {
		switch set = m.Has(f); {
		case !set || f.IsList() || f.IsMap():
			return "", set
		case f.Message() != nil:
			m = m.Get(f).Message()
		case f.Kind() == protoreflect.BytesKind:
			text = hex.EncodeToString(m.Get(f).Bytes())
		default:
			text = m.Get(f).String()
		}
	}
	return text, set
}

// resolve returns the fields along a path; nil if one does not exist.
func resolve(m protoreflect.MessageDescriptor, path string) (fields []protoreflect.FieldDescriptor) {
	for name := range strings.SplitSeq(path, ".") {
		if m == nil {
			return nil
		}
		f := m.Fields().ByName(protoreflect.Name(name))
		if f == nil {
			return nil
		}
		fields, m = append(fields, f), f.Message()
	}
	return fields
}
