// Command comments is a plug-in for buf. It writes the comments of the proto files, which generated descriptors do not keep, for the OpenAPI
// document.
package main

import (
	"encoding/json"
	"strings"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/pluginpb"
)

// comments are texts by the full names of what they are about.
type comments map[protoreflect.FullName]string

func (c comments) add(d protoreflect.Descriptor, set protogen.CommentSet) {
	if words := strings.Fields(string(set.Leading + set.Trailing)); len(words) > 0 {
		c[d.FullName()] = strings.Join(words, " ")
	}
}

func (c comments) message(m *protogen.Message, seen map[*protogen.Message]bool) {
	if m == nil || seen[m] {
		return
	}
	seen[m] = true
	c.add(m.Desc, m.Comments)
	for _, f := range m.Fields {
		c.add(f.Desc, f.Comments)
		c.message(f.Message, seen)
	}
}

func main() {
	protogen.Options{}.Run(func(p *protogen.Plugin) error {
		p.SupportedFeatures = uint64(pluginpb.CodeGeneratorResponse_FEATURE_PROTO3_OPTIONAL)
		c, seen := comments{}, map[*protogen.Message]bool{}
		for _, f := range p.Files {
			for _, s := range f.Services {
				c.add(s.Desc, s.Comments)
				for _, m := range s.Methods {
					c.add(m.Desc, m.Comments)
					c.message(m.Input, seen)
					c.message(m.Output, seen)
				}
			}
		}
		out := json.NewEncoder(p.NewGeneratedFile("node/client/gateway/comments.pb.json", ""))
		out.SetEscapeHTML(false)
		out.SetIndent("", " ")
		return out.Encode(c)
	})
}
