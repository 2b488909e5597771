package console

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

func TestInvitationOffersTheWholeCountryByName(t *testing.T) {
	for own, first := range map[string]string{"430100": "湖南省长沙市芙蓉区", "430121": "湖南省长沙市"} {
		n := newFakeNode(identity.Operator)
		n.replies["Accounts/Me"].(*nodepb.MeReply).Code = own
		n.replies["Network/Members"] = nil
		page := n.serve(httptest.NewRequest(http.MethodGet, "/members/invite?id=local", nil)).Body.String()
		if !regexp.MustCompile(`>湖南省</option><option value="\d+">` + first + `<.*>新疆维吾尔自治区石河子市<`).MatchString(page) {
			t.Errorf("at %s the list does not begin with 湖南省 and %s, or lacks other provinces:\n%.5000s", own, first, page)
		}
	}
	for fields, want := range map[string]*nodepb.InviteRequest{
		"division=330102":           {Code: "330102"},
		"division=330102&voter=on":  {Code: "330102", Voter: true},
		"division=330102&voter=off": {Code: "330102"},
		"division=429004":           {Code: "429004", Name: "仙桃市", Parent: "420000"},
		"division=430121":           {Code: "430121", Name: "长沙县", Parent: "430100", ParentName: "长沙市"},
		"division_code=430199&division_name=新区&parent=430100": {Code: "430199", Name: "新区", Parent: "430100", ParentName: "长沙市"},
	} {
		n := newFakeNode(identity.Operator)
		w := n.post("members/invite", fields+"&valid_days=1")
		if want.ValidSeconds = 24 * 3600; len(n.changes) != 1 || !proto.Equal(n.changes[0], want) {
			t.Errorf("%s: status %d after the calls %v; want %v", fields, w.Code, n.changes, want)
		}
	}
}
