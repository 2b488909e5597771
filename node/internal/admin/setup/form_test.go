package setup

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
)

func rendered(t *testing.T, w *Wizard, lang string, f form, p *problem) string {
	out := httptest.NewRecorder()
	if render(out, get("/?lang="+lang), http.StatusOK, "form", w.formPage(f, p)); out.Code != http.StatusOK {
		t.Fatal(out.Body)
	}
	return out.Body.String()
}

// shown returns what a browser would send of the form for some people, if nothing were typed.
func shown(t *testing.T, w *Wizard, people int) url.Values {
	r := get(fmt.Sprint(prefix, "found?people=", people))
	r.SetPathValue("way", "found")
	v := url.Values{}
	input := regexp.MustCompile(`<input (?:type="(\w+)" )?name="(\w+)" value="([^"]*)"[^>]*`)
	for _, m := range input.FindAllStringSubmatch(ask(http.HandlerFunc(w.show), r).Body.String(), -1) {
		if m[1] != "checkbox" && m[1] != "radio" || strings.HasSuffix(m[0], " checked") {
			v.Add(m[2], m[3])
		}
	}
	return v
}

func TestProposalIsAcceptedInOneForm(t *testing.T) {
	names := strings.Fields("赵明 钱红 孙立 李静 周平 吴芳 郑军 王敏 冯涛 陈洁 褚亮 卫东")
	for people := fewestPeople; people <= mostPeople; people++ {
		w := newWizard(t, t.TempDir())
		v, machine := shown(t, w, people), filledIn(t, w.Dir)
		for _, field := range []string{"host", "peer", "gossip"} {
			v[field] = machine[field]
		}
		v.Set("division", "长沙县")
		v.Set("public_url", "Dengbei.example.gov.cn")
		for i, name := range names[:people] {
			v.Set(fmt.Sprint("name", i), name)
		}
		must(t, w.accept(t.Context(), readForm(wayFound, v)))
		c, err := config.Load(filepath.Join(w.Dir, configName))
		must(t, err)
		p, err := loadProgress(c)
		must(t, err)
		if small := staffingOf(p.Officers) == account.Small; len(p.Officers) != people || small != (people < 5) {
			t.Errorf("%d people are %+v", people, p.Officers)
		}
		got := fmt.Sprint(c.Centre, c.Division, c.AuthorityName, p.Archive, c.PublicURL)
		if want := "430121{长沙县 430100 长沙市}长沙县档案局长沙县档案馆https://dengbei.example.gov.cn"; got != want {
			t.Errorf("the centre is %s; want %s", got, want)
		}
	}
}

// unfinished returns a method that no two of some officers can ask for and approve, or "".
func unfinished(officers []officer) string {
	for _, method := range access.Methods() {
		right := access.Of(method)
		if right.Review == nil {
			continue
		}
		finishes := func(asks officer) bool {
			return access.Allowed(method, asks.Roles()) && slices.ContainsFunc(officers, func(o officer) bool {
				return o.Account != asks.Account && slices.ContainsFunc(right.Review.By, o.Has)
			})
		}
		if !slices.ContainsFunc(officers, finishes) {
			return method
		}
	}
	return ""
}

// Every division of the duties among two and three people is tried against the table of rights.
func TestAcceptedDutiesFinishEveryProcedure(t *testing.T) {
	accepted := 0
	for bits := range 1 << 15 {
		var officers []officer
		registrars := 0
		for i := range 3 {
			var roles []identity.Role
			for n, role := range duties() {
				if bits>>(5*i+n)&1 != 0 {
					roles = append(roles, role)
				}
			}
			if o := holding(roles...); o.Role != "" {
				o.Account = fmt.Sprint(i)
				officers, registrars = append(officers, o), registrars+bits>>(5*i)&1
			}
		}
		if checkDuties(officers) != nil {
			continue
		}
		if accepted++; registrars < 2 || unfinished(officers) != "" {
			t.Fatalf("%+v are accepted with %d registrars, and cannot finish %q", officers, registrars, unfinished(officers))
		}
	}
	if accepted == 0 {
		t.Error("none is accepted")
	}
}

func TestGapInTheDutiesIsNamed(t *testing.T) {
	w := newWizard(t, t.TempDir())
	for roles, want := range map[[2]string]string{
		{"registrar custodian operator security", "registrar security"}: "没有人担任安全审计员",
		{"registrar custodian operator security", "security auditor"}:   "只有一名登记员",
		{"registrar operator security", "registrar custodian auditor"}:  "系统管理员提出的一些事须由安全保密管理员复核",
		{"registrar custodian security", "registrar operator auditor"}:  "保管员提出的一些事须由安全保密管理员复核",
		{"registrar custodian operator security auditor", "registrant"}: "“李静”还没有角色",
	} {
		f := readForm(wayFound, url.Values{
			"people": {"3"}, "name0": {"赵明"}, "name1": {"李静"}, "roles0": strings.Fields(roles[0]), "roles1": strings.Fields(roles[1]),
		})
		if p, _ := errors.AsType[*problem](f.checkOfficers()); !strings.Contains(rendered(t, w, "zh-CN", f, p), want) {
			t.Errorf("%q: %v; want %s", roles, p, want)
		}
	}
}

func TestSimilarNamesAreAskedAbout(t *testing.T) {
	w := newWizard(t, t.TempDir())
	v := shown(t, w, 2)
	v.Set("name0", "张敏")
	v.Set("name1", "张敏2")
	f := readForm(wayFound, v)
	p, _ := errors.AsType[*problem](f.checkOfficers())
	if page := rendered(t, w, "zh-CN", f, p); !strings.Contains(page, "“张敏 / 张敏2”只差") || !strings.Contains(page, `name="distinct"`) {
		t.Errorf("the page does not ask: %v", p)
	}
	v.Set("distinct", "yes")
	must(t, readForm(wayFound, v).checkOfficers())
}

func TestNamesAreProposedWhereThatIsSafe(t *testing.T) {
	for _, tt := range []struct {
		form       form
		code, want string
	}{
		{form{}, "430102", "长沙市芙蓉区档案馆"}, {form{}, "110105", "北京市朝阳区档案馆"}, {form{}, "429021", "神农架林区档案馆"},
		{form{}, "450000", "广西壮族自治区档案馆"}, {form{Archive: "长沙县国家档案馆"}, "430121", "长沙县国家档案馆"},
		{form{Way: wayRecover}, "430121", ""}, {form{Way: wayJoin}, "430199", ""},
	} {
		p := plan{Form: tt.form, Code: tt.code}
		if p.proposeNames(); p.Form.Archive != tt.want {
			t.Errorf("%s, %+v: %q; want %q", tt.code, tt.form, p.Form.Archive, tt.want)
		}
	}
}

func TestEveryFieldHasAHint(t *testing.T) {
	w := newWizard(t, t.TempDir())
	labels, fields := regexp.MustCompile(`(?s)<label>.*?</label>`), regexp.MustCompile(`<(input|textarea|select) `)
	hint, described := regexp.MustCompile(`class="hint">[^<]{12}`), regexp.MustCompile(`aria-describedby="([^"]+)"`)
	for lang := range catalogue() {
		for _, chosen := range ways() {
			page := rendered(t, w, lang, form{Way: chosen, Officers: proposal(2), Distinct: true}, nil)
			all := labels.FindAllString(page, -1)
			if n := len(fields.FindAllString(page, -1)) - strings.Count(page, `type="hidden"`); n != len(all) {
				t.Errorf("%s: %d fields in %d labels", chosen, n, len(all))
			}
			for _, label := range all {
				if m := described.FindStringSubmatch(label); m != nil && regexp.MustCompile(`id="`+m[1]+`">[^<]{12}`).MatchString(page) {
					continue
				}
				if !hint.MatchString(label) {
					t.Errorf("%s in %s: no hint in %s", chosen, lang, label)
				}
			}
			if offered := strings.Contains(page, `value="superior"`); offered != (chosen != wayFound) {
				t.Errorf("%s: the superior is offered: %v", chosen, offered)
			}
		}
	}
}
