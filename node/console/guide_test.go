package console

import (
	"cmp"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"dengbei/node/identity"
)

func getWithoutNode(path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	New(nil, "/").ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w
}

func TestEveryPageLeadsIntoTheHandbook(t *testing.T) {
	languages := map[string]string{}
	for _, p := range Pages() {
		_, path, _ := strings.Cut(p.Pattern, " ")
		for _, role := range []identity.Role{identity.Registrar, identity.Registrant} {
			for _, lang := range []string{"zh-CN", "en"} {
				languages[guideFile(path, role, lang)] = lang
			}
		}
	}
	if len(languages) != 26 {
		t.Errorf("pages link to %v; want the contents and twelve tasks, in both languages", languages)
	}

	for file, lang := range languages {
		if w := getWithoutNode("/static/guide/" + file); !strings.Contains(w.Body.String(), `<html lang="`+lang+`">`) {
			t.Errorf("%s: status %d; want a page in %s", file, w.Code, lang)
		}
	}
}

func TestHandbookWorksOffline(t *testing.T) {
	link := regexp.MustCompile(`(?:<a href|<img src)="([^"#]*)#?([^"]*)"`)
	pages, _ := fs.Glob(static, "static/guide/*.html") // the pattern is valid
	for _, page := range pages {
		for _, m := range link.FindAllStringSubmatch(getWithoutNode("/"+page).Body.String(), -1) {
			target, err := fs.ReadFile(static, "static/guide/"+cmp.Or(m[1], strings.TrimPrefix(page, "static/guide/")))
			if err != nil || m[2] != "" && !strings.Contains(string(target), `id="`+m[2]+`"`) {
				t.Errorf("%s: %s leads nowhere", page, m[0])
			}
		}
	}
}

func TestReloadOfARefusedDecisionShowsTheSubmission(t *testing.T) {
	for _, form := range []string{"confirm", "decide"} {
		if got := getWithoutNode("/submissions/34ee/" + form).Header().Get("Location"); got != "../34ee" {
			t.Errorf("a reload of %s leads to %q; want ../34ee", form, got)
		}
	}
}
