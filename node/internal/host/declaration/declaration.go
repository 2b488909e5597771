// Package declaration reads what each method declares about itself: its [nodepb.MethodRule] and, if it needs two officers, its texts.
// It enforces nothing, and clients may link it.
package declaration

import (
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"dengbei/node/nodepb"
)

// All returns the rules by gRPC's name of the method, "/package.Service/Method". Callers must not change them.
var All = sync.OnceValue(func() map[string]*nodepb.MethodRule { return rulesOf(methods(protoregistry.GlobalFiles)) })

// Of returns the rule of a method; nil, which allows nothing, if it has no valid one.
func Of(method string) *nodepb.MethodRule { return All()[method] }

// Has reports whether a method has a mark.
func Has(method string, mark nodepb.MethodRule_Mark) bool {
	return slices.Contains(Of(method).GetMarks(), mark)
}

func methods(files *protoregistry.Files) (all []protoreflect.MethodDescriptor) {
	files.RangeFilesByPackage(nodepb.File_node_nodepb_rule_proto.Package(), func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			list := f.Services().Get(i).Methods()
			for j := range list.Len() {
				all = append(all, list.Get(j))
			}
		}
		return true
	})
	return all
}

func rulesOf(methods []protoreflect.MethodDescriptor) map[string]*nodepb.MethodRule {
	rules := withoutOption()
	for _, m := range methods {
		if r, err := read(m); err == nil { // a test reports the others
			rules["/"+string(m.Parent().FullName())+"/"+string(m.Name())] = r
		}
	}
	return rules
}

func read(m protoreflect.MethodDescriptor) (*nodepb.MethodRule, error) {
	r := proto.GetExtension(m.Options(), nodepb.E_Rule).(*nodepb.MethodRule)
	return r, validate(m, r)
}

// withoutOption declares what cannot have the option: restic's REST protocol has no proto file, and replication does not import the node.
func withoutOption() map[string]*nodepb.MethodRule {
	rest := &nodepb.MethodRule{Roles: []nodepb.MethodRule_Role{nodepb.MethodRule_CUSTODIAN}, Audit: nodepb.MethodRule_READ}
	transfer := &nodepb.MethodRule{Roles: []nodepb.MethodRule_Role{nodepb.MethodRule_CENTRE}, Audit: nodepb.MethodRule_COUNT, Object: "repository"}
	return map[string]*nodepb.MethodRule{
		"/dengbei.node.v1.REST/GET":    rest,
		"/dengbei.node.v1.REST/HEAD":   rest,
		"/dengbei.node.v1.REST/POST":   rest, // these two are for locks: no file is written or removed
		"/dengbei.node.v1.REST/DELETE": rest,

		"/dengbei.replication.v1.Transfer/Fetch":    transfer,
		"/dengbei.replication.v1.Transfer/Document": transfer,
		"/dengbei.replication.v1.Transfer/Prove":    transfer,
	}
}
