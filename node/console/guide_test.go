package console

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"dengbei/node/identity"
)

func TestEveryPageHasAGuideThatWorksOffline(t *testing.T) {
	guides := map[string]bool{}
	for _, p := range Pages() {
		_, path, _ := strings.Cut(p.Pattern, " ")
		for _, role := range []identity.Role{identity.Operator, identity.Registrar, identity.Registrant} {
			guides[guideName(path, role)+".html"] = true
		}
	}
	if len(guides) != 6 {
		t.Errorf("pages link to %v; want all six guides", guides)
	}
	get := func(file string) string {
		w := httptest.NewRecorder()
		New(nil, "/").ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/static/guide/"+file, nil))
		if w.Code != http.StatusOK {
			t.Errorf("%s: status %d", file, w.Code)
		}
		return w.Body.String()
	}
	for file := range guides {
		for _, link := range regexp.MustCompile(`(?:href|src)="([^".][^":]*|https?:[^"]*)"`).FindAllStringSubmatch(get(file), -1) {
			get(link[1])
		}
	}
}
