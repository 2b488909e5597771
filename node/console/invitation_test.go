package console

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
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
		"division=330102&voter=on":  {Code: "330102", Voter: true},
		"division=330102&voter=off": {Code: "330102"},
		"division=429004&voter=off": {Code: "429004", Name: "仙桃市", Parent: "420000"},
		"division=430121&voter=off": {Code: "430121", Name: "长沙县", Parent: "430100", ParentName: "长沙市"},
		"division_code=430199&division_name=新区&parent=430100&voter=off": {Code: "430199", Name: "新区", Parent: "430100", ParentName: "长沙市"},
	} {
		n := newFakeNode(identity.Operator)
		w := n.post("members/invite", fields+"&valid_days=1")
		if want.ValidSeconds = 24 * 3600; len(n.changes) != 1 || !proto.Equal(n.changes[0], want) {
			t.Errorf("%s: status %d after the calls %v; want %v", fields, w.Code, n.changes, want)
		}
	}
}

func TestInvitationProposesVotesUpToThree(t *testing.T) {
	for _, tt := range []struct {
		members, voters int
		code            string
		want            bool
	}{{1, 1, "330102", false}, {1, 1, "330200", true}, {2, 1, "330102", true}, {2, 2, "330102", true}, {4, 2, "330102", true}, {3, 3, "330200", false}} {
		all := &nodepb.MembersReply{}
		for i := range tt.members {
			all.Members = append(all.Members, &nodepb.MemberStatus{Member: &registrypb.Member{Voter: i < tt.voters}})
		}
		n := newFakeNode(identity.Operator)
		n.replies["Network/Members"] = all

		n.post("members/invite", "voter=proposed&valid_days=1&division="+tt.code)
		if len(n.changes) != 1 || n.changes[0].(*nodepb.InviteRequest).GetVoter() != tt.want {
			t.Errorf("%+v: asked for %v", tt, n.changes)
		}
	}
}
