package access

import (
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/nodepb"
)

// rights returns a row for each declared method, by its full name.
var rights = sync.OnceValue(func() map[string]Right {
	marks := map[nodepb.MethodRule_Mark]Mark{
		nodepb.MethodRule_BARE: Bare, nodepb.MethodRule_TOKEN: Token, nodepb.MethodRule_LIMITED: Limited, nodepb.MethodRule_HOME: Home,
	}
	all := map[string]Right{}
	for method, rule := range declaration.All() {
		r := Right{Roles: rolesOf(rule.GetRoles())}
		for _, m := range rule.GetMarks() {
			r.Marks |= marks[m]
		}
		if review := rule.GetReview(); review != nil {
			r.Review = &Review{By: rolesOf(review.GetBy()), When: review.GetWhen(), when: conditionOf(method, review)}
		}
		all[method] = r
	}
	return all
})

func rolesOf(declared []nodepb.MethodRule_Role) (roles []identity.Role) {
	for _, r := range declared {
		if r == nodepb.MethodRule_OFFICERS {
			roles = append(roles, identity.OfficerRoles()...)
		} else {
			roles = append(roles, identity.Role(strings.ToLower(r.String())))
		}
	}
	return slices.Clip(roles)
}

// conditionOf returns the test for whether a request needs its review. One of another type always does.
func conditionOf(method string, review *nodepb.MethodRule_Review) func(request any) bool {
	input := Descriptor(method).Input()
	return func(request any) bool {
		m, ok := request.(proto.Message)
		if !ok || m.ProtoReflect().Descriptor() != input {
			return true
		}
		isSet := func(path string) bool {
			_, set := declaration.Field(m, path)
			return set
		}
		return (len(review.GetIfSet()) == 0 || slices.ContainsFunc(review.GetIfSet(), isSet)) && !slices.ContainsFunc(review.GetUnlessSet(), isSet)
	}
}
