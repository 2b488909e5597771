package console

import (
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/nodepb"
)

func TestPeopleShowsLastUseAndOffersOnlyPossibleLimits(t *testing.T) {
	const signedIn, seen = 1767290940000, 1767292080000 // 02:09 and 02:28
	p := peoplePage{Me: "me", Accounts: []*nodepb.Account{
		{Name: "li", Role: "custodian", State: "active", SignedInAtMillis: signedIn, SeenAtMillis: seen},
		{Name: "wang", Role: "auditor", State: "locked"},
		{Name: "zhao", Role: "registrar", Roles: []string{"registrar", "operator"}, State: "new"},
	}}
	w := httptest.NewRecorder()
	c := &console{me: &nodepb.MeReply{Role: "security", Roles: []string{"security", "operator"}}}
	c.render(&visit{w: w, r: httptest.NewRequest("GET", "/", nil), l: catalogue()["zh-CN"]}, 200, "people", p)
	for text, want := range map[string]bool{
		"02:28": true, "02:09": false, `class="badge good">正常`: true, `class="badge bad">已锁定`: true,
		"limit?id=li": true, "limit?id=wang": false, "limit?id=zhao": false,
	} {
		if strings.Contains(w.Body.String(), text) != want {
			t.Errorf("want %q on the page: %v\n%s", text, want, w.Body)
		}
	}
}
