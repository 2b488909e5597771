package setup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/nodepb"
)

func TestRecoveryFormAsksForNoNames(t *testing.T) {
	w := newWizard(t, t.TempDir())
	for query, asks := range map[string]bool{"": false, "?people=3": true} {
		r := get(prefix + "recover" + query)
		r.SetPathValue("way", "recover")
		page := ask(http.HandlerFunc(w.show), r).Body.String()
		for _, field := range []string{"name0", "authority", "archive"} {
			if strings.Contains(page, `name="`+field+`"`) != asks || !strings.Contains(page, `name="invitation"`) {
				t.Errorf("recover%s: want the invitation, and the field %s: %v", query, field, asks)
			}
		}
	}
	v := filledIn(t, w.Dir)
	if f := readForm(wayRecover, v); len(f.named()) < fewestPeople || f.Authority == "" {
		t.Errorf("the released fields give %+v", f)
	}
	v.Del("name0")
	if f := readForm(wayRecover, v); f.Officers != nil {
		t.Errorf("a form without people gives %+v", f.Officers)
	}
}

func TestShareHoldersAreProposedAsOfficers(t *testing.T) {
	for _, tt := range []struct {
		holders string
		people  int
		want    string
	}{
		{"赵明 钱红 孙立 李静 周平", 0, "[赵明 钱红 孙立 李静 周平] false"},
		{"张敏 李强 密封信封", 0, "[张敏 李强] false"},
		{"张敏 李强（小） 李静（长沙市）", 0, "[张敏 李强（小）] true"},
		{"张敏 李强 密封信封", 3, "[张敏 李强 ] false"},
		{"赵明 钱红 孙立", 2, "[赵明 钱红] false"},
		{"registrar 钱红 li@430100", 0, "[ 钱红] true"},
		{"", 0, "[ ] false"},
	} {
		var holders []*nodepb.ShareHolder
		for name := range strings.FieldsSeq(tt.holders) {
			holders = append(holders, &nodepb.ShareHolder{Name: name})
		}
		f, out := formerStaff(holders, tt.people, "长沙市"), httptest.NewRecorder()
		render(out, get("/"), http.StatusOK, "officers", formPage{form: f})
		var names []string
		for i, o := range f.Officers {
			if names = append(names, o.FullName); !strings.Contains(out.Body.String(), fmt.Sprintf(`name="name%d" value="%s"`, i, o.FullName)) {
				t.Errorf("the page lacks %q:\n%s", o.FullName, out.Body)
			}
		}
		if got := fmt.Sprint(names, f.Superior); got != tt.want {
			t.Errorf("holders %s for %d people: %s; want %s", tt.holders, tt.people, got, tt.want)
		}
	}
}
