package console

import (
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/nodepb"
	"dengbei/registry/papers/form"
)

func TestPaperHasItsToolsAndTheChosenParts(t *testing.T) {
	forms := func(c *console, v *visit) error {
		h := &form.Handover{Brief: true}
		all, usual := h.Forms()
		chosen, err := chooseParts(v, all, usual)
		if err == nil {
			err = form.Render(v.paper(), h, v.l.lang, chosen...)
		}
		return c.showPaper(v, err)
	}
	get := func(query string) *httptest.ResponseRecorder {
		w, c := httptest.NewRecorder(), &console{prefix: "/console/", me: &nodepb.MeReply{Role: "registrar"}}
		c.serve(w, httptest.NewRequest("GET", "/submissions/ab/forms"+query, nil), forms)
		return w
	}
	for query, want := range map[string]string{
		"": "transfer digests", "?part=none&part=lists&part=transfer": "transfer lists", "?part=all": "transfer digests backup inspection lists",
	} {
		page := get(query).Body.String()
		for name := range strings.FieldsSeq("transfer digests backup inspection lists") {
			printed, ticked := strings.Contains(page, `<section id="`+name), strings.Contains(page, `value="`+name+`" checked`)
			if printed != strings.Contains(want, name) || ticked != printed || !strings.Contains(page, `value="`+name) {
				t.Errorf("%q: %s is printed: %t, ticked: %t; want %s", query, name, printed, ticked, want)
			}
		}
		if !strings.Contains(page, `<button id="print"`) || !strings.Contains(page, `<a id="back" href="/console/submissions/ab">`) {
			t.Errorf("%q: no print button, or no way back:\n%s", query, page)
		}
	}
	if w := get("?part=receipt"); w.Code != 409 || strings.Contains(w.Body.String(), `id="tools"`) {
		t.Errorf("a part that does not exist gives status %d", w.Code)
	}
}
