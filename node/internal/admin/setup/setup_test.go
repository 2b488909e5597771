package setup

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dengbei/node/client/launch"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/datadisk"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/officer/account"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func ask(h http.Handler, r *http.Request, cookies ...*http.Cookie) *httptest.ResponseRecorder {
	for _, c := range cookies {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func get(address string) *http.Request { return httptest.NewRequest(http.MethodGet, address, nil) }

func TestTokenWorksOnceAndExpires(t *testing.T) {
	g, now := newGate(t.TempDir()), time.Now()
	g.now = func() time.Time { return now }
	h := g.guard(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
	finished := ask((&Service{gate: g}).Pages(), get(prefix))
	refused := func(what string, r *http.Request, cookies ...*http.Cookie) {
		t.Helper()
		if got := ask(h, r, cookies...); fmt.Sprint(got.Code, got.Header(), got.Body) != fmt.Sprint(http.StatusNotFound, finished.Header(), finished.Body) {
			t.Errorf("%s: %d %v %q; want what a centre answers that is set up", what, got.Code, got.Header(), got.Body)
		}
	}
	issue := func(keepSession bool) string {
		address, _, err := g.issue("localhost:7443", keepSession)
		must(t, err)
		return address
	}
	admitted := func(cookies []*http.Cookie) bool { return ask(h, get(prefix), cookies...).Code == http.StatusTeapot }

	refused("no token was issued", get(prefix), &http.Cookie{Name: sessionCookie})
	address := issue(true)
	refused("no token", get(prefix))
	refused("a wrong token", get(address+"X"))
	session := ask(h, get(address)).Result().Cookies()
	refused("a used token", get(address))
	if address = issue(true); !admitted(session) {
		t.Error("a restart shuts the browser out")
	}
	now = now.Add(tokenValid)
	refused("an expired token", get(address))
	address = issue(false)
	refused("the browser from before a new token", get(prefix), session...)
	if session = ask(h, get(address)).Result().Cookies(); !admitted(session) {
		t.Error("the new token admits nobody")
	}
	now = now.Add(sessionValid)
	refused("an expired session", get(prefix), session...)

	address, wrong := issue(false), now
	now = now.AddDate(-1, 0, 0)
	refused("a token of a clock that was ahead", get(address))
	now = wrong
	refused("that token when its date has come", get(address))
}

func newWizard(t *testing.T, dir string) *Wizard {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return &Wizard{Dir: dir, Listener: l, Console: http.NotFoundHandler(), Log: slog.New(slog.DiscardHandler), done: make(chan struct{})}
}

func filledIn(t *testing.T, dir string) url.Values {
	ports, err := launch.FreePorts(2)
	must(t, err)
	v := url.Values{
		"division": {"330100"}, "authority": {"杭州市档案局"}, "archive": {"杭州市档案馆"}, "storage": {dir}, "host": {"127.0.0.1"},
		"peer": {fmt.Sprint(ports[0])}, "gossip": {fmt.Sprint(ports[1])},
	}
	for i, name := range []string{"赵一", "钱二", "孙三", "李四", "周五"} {
		v.Set(fmt.Sprint("name", i), name)
		v.Set(fmt.Sprint("account", i), string(account.First()[i]))
	}
	return v
}

func TestFormIsCheckedBeforeAnythingIsWritten(t *testing.T) {
	dir, used := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(used, "file"), nil, 0o600))
	w := newWizard(t, dir)
	for _, tt := range []struct{ field, value, want string }{
		{"division", "330103", "problem.division"}, // out of use
		{"code", "420100", "problem.unlisted"},
		{"name", "武汉市", "problem.unlisted"},
		{"division", "朝阳区", "problem.ambiguous"},
		{"division", "长沙", "problem.division"},
		{"authority", strings.Repeat("局", 65), "problem.names"},
		{"public_url", "http://dengbei.example.gov.cn", "problem.public_url"},
		{"public_url", "dengbei.example.gov.cn/verify", "problem.public_url"},
		{"name1", "赵一2", "problem.similar"},
		{"people", "5", "problem.idle"},
		{"network", "浙江", "problem.network"},
		{"name2", "", "problem.staff"},
		{"name4", "李　四", "problem.twice"},
		{"name1", "钱\u202e二", "problem.person"},
		{"account1", "operator", "problem.account"},
		{"account1", "../x", "problem.account"},
		{"account1", "archive", "problem.account"},
		{"longitude", "120", "problem.place"},
		{"host", "127.0.0.1:7443", "problem.host"},
		{"host", "0.0.0.0", "problem.host"},
		{"peer", fmt.Sprint(w.listen().Port), "problem.port"},
		{"gossip", fmt.Sprint(newWizard(t, dir).listen().Port), "problem.port"},
		{"storage", "data", "problem.storage_path"},
		{"storage", used, "problem.storage_used"},
	} {
		v := filledIn(t, dir)
		v.Set(tt.field, tt.value)
		if p, ok := errors.AsType[*problem](w.accept(t.Context(), readForm(wayFound, v))); !ok || p.Key != tt.want {
			t.Errorf("%s %q: %v; want %s", tt.field, tt.value, p, tt.want)
		}
	}
	if name, err := foreignEntry(dir); name != "" || err != nil {
		t.Errorf("refused forms have left %q (%v)", name, err)
	}
}

func TestUnlistedDivision(t *testing.T) {
	for _, tt := range []struct {
		province string
		give     unlisted
		parent   string // empty: it is refused
	}{
		{"420000", unlisted{Code: "429004", Name: "仙桃市"}, "420000"},
		{"430000", unlisted{Code: "430121", Name: "长沙县", City: "430100", CityName: "长沙市"}, "430100"},
		{"110000", unlisted{Code: "110108", Name: "海淀区"}, "110000"},
		{"650000", unlisted{Code: "659001", Name: "石河子市", City: "660000", CityName: "新疆生产建设兵团"}, "660000"},
		{"长沙市", unlisted{Code: "430199", Name: "新区"}, "430100"},
		{"长沙县", unlisted{Code: "430199", Name: "新区"}, ""},
		{"420000", unlisted{Code: "430121", Name: "长沙县"}, ""},
		{"430000", unlisted{Code: "430121", Name: "长沙县", CityName: "长沙市"}, ""},
		{"430000", unlisted{Code: "430121", Name: "长沙县", City: "4", CityName: "长沙市"}, ""},
		{"430000", unlisted{Code: "4", Name: "长沙县"}, ""},
	} {
		p := plan{Form: form{Way: wayFound, Division: tt.province, Unlisted: tt.give}}
		if err := p.identify(); (err != nil) != (tt.parent == "") || err == nil && (p.Code != tt.give.Code || p.Division.Parent != tt.parent) {
			t.Errorf("%+v in %s: %s under %s, %v; want it under %q", tt.give, tt.province, p.Code, p.Division.Parent, err, tt.parent)
		}
	}
}

func TestPastedInvitation(t *testing.T) {
	token, err := identity.NewToken("hunan", "430121", [32]byte{}, "127.0.0.1:7400")
	must(t, err)
	text := token.String()
	for _, pasted := range []string{text, " " + text[:3] + "\r\n" + text[3:40] + " \n" + text[40:] + "\u3000", "\ufeff" + text, "ｄｂｔ１" + text[4:]} {
		p := plan{Form: readForm(wayJoin, url.Values{"invitation": {pasted}})}
		if err := p.identify(); err != nil || p.Code != "430121" {
			t.Errorf("%q: centre %q, %v", pasted, p.Code, err)
		}
	}
}

func TestFormNeedsTheTokenAndTheSameSite(t *testing.T) {
	w := newWizard(t, t.TempDir())
	access, err := issue(w.Dir, "localhost:7443", false)
	must(t, err)
	h := w.handler()
	session := ask(h, get(access.URL)).Result().Cookies()
	post := func(path, site string) *http.Request {
		r := httptest.NewRequest(http.MethodPost, prefix+path, strings.NewReader(filledIn(t, w.Dir).Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Sec-Fetch-Site", site)
		return r
	}
	running := (&Service{gate: newGate(w.Dir), progress: &progress{}}).Pages()
	for path, h := range map[string]http.Handler{"found": h, "join": h, "recover": h, "sheet": running} {
		for _, got := range [][2]int{
			{ask(h, get(prefix+path)).Code, http.StatusNotFound},
			{ask(h, post(path, "same-origin")).Code, http.StatusNotFound},
			{ask(h, post(path, "cross-site"), session...).Code, http.StatusForbidden},
			{ask(h, post(path, "same-site"), session...).Code, http.StatusForbidden},
		} {
			if got[0] != got[1] {
				t.Errorf("%s: status %d; want %d", path, got[0], got[1])
			}
		}
	}
	if w.attempt != nil {
		t.Error("a refused form was carried out")
	}
}

// Each case leaves what a power failure before one of the files would.
func TestInterruptedFoundingContinues(t *testing.T) {
	for _, missing := range [][]string{{configName}, {configName, "setup.json"}, {configName, "setup.json", "network.pb"}} {
		w := newWizard(t, t.TempDir())
		v := filledIn(t, w.Dir)
		must(t, w.accept(t.Context(), readForm(wayFound, v)))
		must(t, planFile(w.Dir).Save(*w.attempt))
		for _, name := range missing {
			must(t, os.Remove(filepath.Join(w.Dir, name)))
		}

		again := newWizard(t, w.Dir)
		if w.attempt.member() {
			_, err := again.Run(t.Context(), func(Access) { t.Error("the form is served again") })
			must(t, err)
		} else {
			lock, err := again.open()
			must(t, errors.Join(err, lock.Close()))
			if again.attempt.Form.Archive != v.Get("archive") {
				t.Errorf("the form comes back as %+v", again.attempt.Form)
			}
			v.Set("division", "330200") // the keys of the first attempt must not stand in its way
			must(t, again.accept(t.Context(), readForm(wayFound, v)))
		}
		c, err := config.Load(filepath.Join(w.Dir, configName))
		must(t, err)
		network, err := datadir.LoadNetwork(c)
		must(t, err)
		p, err := loadProgress(c)
		must(t, err)
		credential, err := identity.Load(datadir.CredentialsDir(c), cluster.NodeCredential)
		must(t, err)
		if code := v.Get("division"); network.GetMember().GetCode() != code || credential.Subject.Network != "dengbei-"+code || len(p.Officers) != 5 {
			t.Errorf("without %v: member %v, credential %v, progress %+v", missing, network.GetMember(), credential.Subject, p)
		}
	}
}

func TestDirectoryWithOtherFilesIsRefused(t *testing.T) {
	w := newWizard(t, t.TempDir())
	must(t, os.Mkdir(filepath.Join(w.Dir, "repositories"), 0o700))
	if _, err := w.Run(t.Context(), nil); !errors.Is(err, ErrDirectory) {
		t.Errorf("Run = %v; want %v", err, ErrDirectory)
	}
}

func TestOwnConfigurationTakesPrecedence(t *testing.T) {
	own := filepath.Join(t.TempDir(), "own.yaml")
	for text, want := range map[string]string{
		"# centre: \ndata_dir: /var/lib/dengbei\n": "",
		"data_dir: data\ncentre: \"330100\"\n":     own,
		"data_dir: data\ncentre: \"33\"\n":         own, // so that the mistake is reported
		"data_dir: [":                              own,
	} {
		must(t, os.WriteFile(own, []byte(text), 0o600))
		if got, err := FindConfig(t.TempDir(), own); got != want || err != nil {
			t.Errorf("FindConfig with %q = %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestEveryTextIsInTheCatalogue(t *testing.T) {
	sources, err := filepath.Glob("*.go")
	must(t, err)
	for _, file := range append(sources, "pages/setup.html") {
		text, err := os.ReadFile(file)
		must(t, err)
		for _, m := range regexp.MustCompile(`\{\{t "([^"]+)"|"(problem\.\w+)"`).FindAllStringSubmatch(string(text), -1) {
			if key := m[1] + m[2]; catalogue()["en"][key] == "" && file != "setup_test.go" {
				t.Errorf("%s: no text for %s", file, key)
			}
		}
	}
}

func TestOversizedFormIsNamed(t *testing.T) {
	r := httptest.NewRequest(http.MethodPost, prefix+"found", strings.NewReader(strings.Repeat("a", maxFormBytes+1)))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.SetPathValue("way", "found")
	if got := ask(http.HandlerFunc(newWizard(t, t.TempDir()).submit), r).Code; got != http.StatusRequestEntityTooLarge {
		t.Errorf("status %d; want 413", got)
	}
}

func TestOnlyRecoveryIsProposedWhereACentreRan(t *testing.T) {
	t.Setenv("CACHE_DIRECTORY", t.TempDir())
	w := newWizard(t, t.TempDir())
	must(t, datadisk.Remember(w.Dir, "330100"))

	for address, founds := range map[string]bool{prefix: false, prefix + "?anew": true} {
		page := ask(http.HandlerFunc(w.show), get(address)).Body.String()
		if strings.Contains(page, "/setup/found") != founds || strings.Contains(page, "330100") == founds || !strings.Contains(page, "/setup/recover") {
			t.Errorf("%s: %s", address, page)
		}
	}
}
