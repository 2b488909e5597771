package console

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"dengbei/node/nodepb"
)

func TestAWithheldSubmissionCanOnlyBeTurnedDownOrErased(t *testing.T) {
	const number = "330000-2027-000001-5"
	for _, tt := range []struct {
		role, state string
		erasable    bool
		want, not   string
	}{
		{"registrar", "inspected", false, `value="return"`, `value="accept"`},
		{"registrar", "returned", false, number, `id="leftover"`},
		{"registrar", "returned", true, "Refuse and erase", `value="return"`},
		{"registrant", "returned", true, number, `id="leftover"`},
	} {
		v, w := visitWith(url.Values{})
		c := &console{me: &nodepb.MeReply{Role: tt.role}}
		p := submissionPage{Submission: &nodepb.Submission{Id: strings.Repeat("ab", 32), State: tt.state, WithheldFor: number, Erasable: tt.erasable}}
		c.render(v, http.StatusOK, "progress", p)
		c.render(v, http.StatusOK, "leftover", p)
		if page := w.Body.String(); !strings.Contains(page, tt.want) || strings.Contains(page, tt.not) {
			t.Errorf("%s, %s: want %s and no %s in\n%s", tt.role, tt.state, tt.want, tt.not, page)
		}
	}
}
