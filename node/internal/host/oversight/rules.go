package oversight

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/declaration"
	"dengbei/node/nodepb"
)

// rule says what is written of a method's calls.
type rule struct {
	way    nodepb.MethodRule_Audit
	object string // field of the request that names what the call is about, "announcement.digest"; empty: none, or it would tell too much
	kind   string // what is compared before and after; empty: nothing
}

// Kinds of objects that [Config.Digest] knows.
const (
	Member     = "member"     // by its centre's code
	Agreement  = "agreement"  // by its ID
	Unit       = "unit"       // by its ID
	Submission = "submission" // by its ID
	Record     = "record"     // by its number
	Account    = "account"    // by its name
	Review     = "review"     // by its ID
	Policy     = "policy"     // the auto-approval policy, of which there is one
)

// ruleOf returns what a method declares. One without a declaration, which nobody may call, gets the strictest rule.
func ruleOf(method string) rule {
	d := declaration.Of(method)
	r := rule{way: cmp.Or(d.GetAudit(), nodepb.MethodRule_WRITE), object: d.GetObject()}
	if d.GetCompare() != nodepb.MethodRule_KIND_UNSPECIFIED {
		r.kind = strings.ToLower(d.GetCompare().String())
	}
	return r
}

// objectOf returns the field of a request that a rule names, as text.
func objectOf(req any, path string) string {
	if name, ok := req.(string); ok {
		return name
	}
	m, ok := req.(proto.Message)
	if !ok || path == "" {
		return ""
	}
	text, _ := declaration.Field(m, path)
	return text
}
