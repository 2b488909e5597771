package review

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/node/identity"
	"dengbei/node/internal/host/beijing"
)

// Describe writes a request for the person who reviews it, a line for each value. The text is also what is approved, so requests that differ
// have different texts, but that a certificate request stands for its key. It panics for a request with a map.
func Describe(request proto.Message) string {
	return strings.Join(describe(nil, "", request.ProtoReflect()), "\n")
}

func describe(lines []string, prefix string, m protoreflect.Message) []string {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		switch name := prefix + string(f.Name()); {
		case f.IsMap():
			panic("review: no text for the map " + string(f.FullName()))
		case !m.Has(f):
		case f.IsList():
			for list, n := m.Get(f).List(), 0; n < list.Len(); n++ {
				lines = describeValue(lines, fmt.Sprintf("%s[%d]", name, n+1), f, list.Get(n))
			}
		default:
			lines = describeValue(lines, name, f, m.Get(f))
		}
	}
	return lines
}

func describeValue(lines []string, name string, f protoreflect.FieldDescriptor, v protoreflect.Value) []string {
	text := v.String()
	switch {
	case f.Kind() == protoreflect.MessageKind:
		if more := describe(lines, name+".", v.Message()); len(more) > len(lines) {
			return more
		}
		text = "empty"
	case f.Kind() == protoreflect.StringKind:
		text = strconv.Quote(text) // no line of its own, and nothing that turns the direction of writing
	case f.Kind() == protoreflect.BytesKind:
		text = fmt.Sprintf("SHA-256 %x", sha256.Sum256(v.Bytes()))
		if key, err := identity.RequestKeySHA256(v.Bytes()); err == nil && f.Name() == "csr" { // it is signed anew each time
			text = fmt.Sprintf("key %x", key)
		}
	case f.Kind() == protoreflect.Int64Kind && strings.HasSuffix(name, "_millis"):
		name, text = strings.TrimSuffix(name, "_millis"), time.UnixMilli(v.Int()).In(beijing.Zone).Format(time.RFC3339Nano)
	}
	return append(lines, name+": "+text)
}
