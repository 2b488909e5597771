package setup

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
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
		f, out := formerStaff(nil, holders, tt.people, "长沙市"), httptest.NewRecorder()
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

func TestNobodyIsProposedAnothersAccount(t *testing.T) {
	holders := []*nodepb.ShareHolder{{Name: "张敏"}, {Name: "李明"}}
	accounts := []account.Account{
		{Name: "intern", FullName: "周平", Role: identity.Custodian, Limits: identity.Limits{PublicOnly: true}},
		{Name: "wangfang", FullName: "王芳", Role: identity.Auditor},
		{Name: "zhang", FullName: "张敏", Role: identity.Operator},
	}
	want := []officer{
		{FullName: "张敏", Account: "zhang", Role: identity.Operator}, {FullName: "王芳", Account: "wangfang", Role: identity.Auditor},
		{Role: identity.Auditor},
	}
	if got := formerStaff(accounts, holders, 3, "").Officers; !slices.Equal(got, want) {
		t.Errorf("with the profile: %+v; want %+v", got, want)
	}

	for _, o := range formerStaff(nil, holders, 0, "").Officers {
		if o.Account != "" {
			t.Errorf("without the profile, %s gets the account %s", o.FullName, o.Account)
		}
	}

	v := filledIn(t, t.TempDir())
	v.Set("account0", "")
	if p, ok := errors.AsType[*problem](readForm(wayRecover, v).checkOfficers()); !ok || p.Key != "problem.no_account" {
		t.Errorf("an empty account gives %+v", p)
	}
}
