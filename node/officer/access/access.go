// Package access is the one table of rights: which role may call which method, and what else that takes. Every door of a node leads
// through it; what is not in the table is allowed to nobody. docs/reference/rights.md is printed from it.
//
// The rows come from the option (rule) of each method in its proto file.
package access

import (
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"dengbei/node/identity"
)

// Anyone is a caller that has proven nothing yet: a machine that enrols, a person who signs in.
const Anyone identity.Role = "anyone"

// Mark widens who may call a method. Without any, an officer has to be signed in, in person, with an account that has no limits.
type Mark uint8

// The marks.
const (
	Bare    Mark = 1 << iota // a credential is enough, without a session: it says how things are, and nothing of records
	Token                    // an API token can be made for it: it decides nothing and gives out no content
	Limited                  // open to accounts with limits: it keeps to them, or is about no records
	Home                     // a person's program sends it to his own centre alone: it carries a secret or content, or its answer is trusted blindly
)

// Right is one row of the table.
type Right struct {
	Roles  []identity.Role
	Marks  Mark
	Review *Review // nil: one person is enough, or the method is itself one half of what two do
}

// Review says who has to approve a call before it is handled.
type Review struct {
	By   []identity.Role // any one of them
	When string          // in words; empty: always
	when func(request any) bool
}

// String says who approves, and when.
func (r *Review) String() string {
	return strings.TrimSuffix(strings.Join(Names(r.By), " or ")+", "+r.When, ", ")
}

// Has reports whether r carries a mark.
func (r Right) Has(m Mark) bool { return r.Marks&m != 0 }

// Open reports whether anybody may call.
func (r Right) Open() bool { return slices.Contains(r.Roles, Anyone) }

// Reviewed reports whether a request needs a second person.
func (r Right) Reviewed(request any) bool {
	return r.Review != nil && (r.Review.when == nil || r.Review.when(request))
}

// Full returns gRPC's name of a method, "/package.Service/Method", for that which people use, "Service/Method".
func Full(short string) string {
	if strings.HasPrefix(short, "Transfer/") {
		return "/dengbei.replication.v1." + short
	}
	return "/dengbei.node.v1." + short
}

// REST returns the full name of the row for a verb of restic's REST protocol. All that it does not have share one, which allows nothing.
func REST(verb string) string {
	if method := Full("REST/" + verb); len(rights()[method].Roles) > 0 {
		return method
	}
	return Full("REST/other")
}

// Descriptor returns a method of a gRPC service that is linked in, by its full name; nil for any other row.
func Descriptor(method string) protoreflect.MethodDescriptor {
	d, _ := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(method[1:], "/", ".")))
	m, _ := d.(protoreflect.MethodDescriptor)
	return m
}

// Short is the inverse of [Full].
func Short(method string) string { return method[strings.LastIndexByte(method, '.')+1:] }

// Of returns the row of a method by its full name. That of an unknown one allows nothing. Callers do not change it.
func Of(method string) Right { return rights()[method] }

// Allowed reports whether a caller with these roles may call a method. A caller that has proven nothing has no roles.
func Allowed(method string, roles []identity.Role) bool {
	return slices.ContainsFunc(rights()[method].Roles, func(r identity.Role) bool { return r == Anyone || slices.Contains(roles, r) })
}

// Methods returns the full name of every method of the table, sorted.
func Methods() []string { return slices.Sorted(maps.Keys(rights())) }

// Names returns roles as text.
func Names(roles []identity.Role) []string {
	names := make([]string, len(roles))
	for i, r := range roles {
		names[i] = string(r)
	}
	return names
}

// Roles lists the roles that may call a method, for messages.
func Roles(method string) string {
	if roles := rights()[method].Roles; len(roles) > 0 {
		return strings.Join(Names(roles), ", ")
	}
	return "nobody"
}
