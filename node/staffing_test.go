package node

import (
	"context"
	"encoding/hex"
	"errors"
	"html"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"dengbei/node/config"
	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
)

const firstPassword, laterPassword = "Pension-file-1987", "Land-register-2003"

// smallArchive is a centre whose people use the console and the node's own guard.
type smallArchive struct {
	*testCentre
	t         *testing.T
	inside    *rpc.Inside
	door      http.Handler
	zhang, li *colleague
}

// colleague is a person with a browser and a phone.
type colleague struct {
	*smallArchive
	session *http.Cookie
	seed    string
}

func newSmallArchive(t *testing.T, change ...func(*config.Config)) *smallArchive {
	a := &smallArchive{testCentre: newTestCentre(t, change...), t: t, inside: rpc.NewInside()}
	guard := a.guard()
	guard.Current = func(identity.Peer) error { return nil }
	server := rpc.NewServer(guard)
	a.registerServices(server)
	go func() { _ = server.Serve(a.inside) }() // it ends with the server
	t.Cleanup(server.Stop)
	a.door = console.Door(func(_ *http.Request, secret string) (*rpc.Client, error) {
		return a.inside.Dial(identity.Peer{}, "127.0.0.1:1", secret, nil)
	}, "/")
	fixture.Must(t, a.accounts.SetStaffing(account.Small))
	a.zhang = a.first(zhang, "张敏", identity.Operator, identity.Auditor, identity.Registrar, identity.Custodian)
	a.li = a.first(li, "李明", identity.Security, identity.Registrar, identity.Custodian)
	return a
}

// first enrols an officer as the set-up does.
func (a *smallArchive) first(name, fullName string, roles ...identity.Role) *colleague {
	further, err := account.RoleSetOf(roles[1:]...)
	fixture.Must(a.t, err)
	secret, p := account.NewLinkSecret(), &colleague{smallArchive: a}
	assignment := account.Assignment{Name: name, FullName: fullName, Role: roles[0], Further: further}
	fixture.Must(a.t, a.accounts.AssignFirst(assignment, secret, time.Now()))
	installer := p.find(p.visit(http.StatusOK, "enrol/"+secret), "seed")
	if p.enrol(http.StatusSeeOther, secret, ""); p.seed == installer {
		a.t.Fatal("whoever opened the link before knows the seed")
	}
	return p
}

// visit gets a page, or posts fields to it, and returns its text.
func (p *colleague) visit(status int, page string, fields ...string) string {
	p.t.Helper()
	r, w := httptest.NewRequest(http.MethodGet, "/"+page, nil), httptest.NewRecorder()
	if form := (url.Values{}); len(fields) > 0 {
		for pair := range slices.Chunk(fields, 2) {
			form.Add(pair[0], pair[1])
		}
		r = httptest.NewRequest(http.MethodPost, "/"+page, strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if p.session != nil {
		r.AddCookie(p.session)
	}
	if p.door.ServeHTTP(w, r); w.Code != status {
		p.t.Fatalf("%s %v: status %d; want %d\n%s", page, fields, w.Code, status, w.Body)
	}
	if cookies := w.Result().Cookies(); len(cookies) > 0 {
		p.session = cookies[0]
	}
	return html.UnescapeString(w.Body.String())
}

func (p *colleague) find(page, id string) string {
	p.t.Helper()
	m := regexp.MustCompile(`id="` + id + `"[^>]*>([^<]+)`).FindStringSubmatch(page)
	if m == nil {
		p.t.Fatalf("no %s in\n%s", id, page)
	}
	return m[1]
}

func (p *colleague) wantText(page string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		if !strings.Contains(page, text) {
			p.t.Errorf("no %q in\n%s", text, page)
		}
	}
}

// code returns the one-time code of some time from now. A code counts once, so a second use takes the next.
func (p *colleague) code(ahead time.Duration) string {
	code, err := totp.GenerateCode(p.seed, time.Now().Add(ahead))
	fixture.Must(p.t, err)
	return code
}

func (p *colleague) enrol(status int, secret, proof string) {
	p.t.Helper()
	p.seed = p.find(p.visit(http.StatusOK, "enrol/"+secret), "seed")
	p.visit(status, "enrol/"+secret, "proof", proof, "new", firstPassword, "again", firstPassword, "seed", p.seed, "code", p.code(0))
}

func (p *colleague) client() *rpc.Client {
	c, err := p.inside.Dial(identity.Peer{}, "127.0.0.1:1", p.session.Value, nil)
	fixture.Must(p.t, err)
	p.t.Cleanup(func() { c.Close() })
	return c
}

// waiting returns the page of the review that was prepared last.
func (a *smallArchive) waiting() string { return "reviews/" + a.reviews.List(time.Now())[0].ID }

// approveInvitation has Li approve what Zhang has asked for, and returns her link's secret and his code.
func (a *smallArchive) approveInvitation() (secret, code string) {
	a.t.Helper()
	code = a.li.find(a.li.visit(http.StatusOK, a.waiting(), "verdict", "approve"), "secret")
	return path.Base(a.zhang.find(a.zhang.visit(http.StatusOK, a.waiting()+"/collect", "", ""), "secret")), code
}

func (a *smallArchive) hire(name, fullName string, role identity.Role) *colleague {
	a.t.Helper()
	a.zhang.visit(http.StatusSeeOther, "people/invite", "full_name", fullName, "account", name, "roles", string(role))
	secret, code := a.approveInvitation()
	p := &colleague{smallArchive: a}
	p.enrol(http.StatusSeeOther, secret, code)
	return p
}

func TestANewColleagueNeedsTheLinkAndTheCode(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	a := newSmallArchive(t)
	fields := []string{"full_name", "张敏2", "account", "zhao", "roles", "registrar", "roles", "custodian"}
	a.zhang.wantText(a.zhang.visit(http.StatusConflict, "people/invite", fields...), "这个姓名与张敏", `name="other_person"`)
	twin := &nodepb.InviteColleagueRequest{Account: "zhao", FullName: "张敏2", Roles: []string{"registrar"}}
	if _, err := a.zhang.client().Staffing.Invite(t.Context(), twin); !errors.Is(err, account.ErrRule) {
		t.Errorf("a similar name without the console: %v; want ErrRule", err)
	}
	a.zhang.visit(http.StatusSeeOther, "people/invite", append(fields, "other_person", "on")...)
	own := &nodepb.DecideReviewRequest{Id: path.Base(a.waiting()), Approve: true}
	if r, err := a.zhang.client().Reviews.Decide(t.Context(), own); !errors.Is(err, review.ErrOwn) {
		t.Fatalf("her own approval: %v, %v; want ErrOwn", r, err)
	}
	a.li.wantText(a.li.visit(http.StatusOK, "reviews"), "不是同一个人")
	replaced := a.li.find(a.li.visit(http.StatusOK, a.waiting(), "verdict", "approve"), "secret")
	if r, err := a.zhang.client().Reviews.Decide(t.Context(), own); r.GetCode() != "" || err == nil {
		t.Fatalf("her approval after his: %v, %v; want no code", r, err)
	}
	secret, code := a.approveInvitation()

	fixture.Must(t, filepath.WalkDir(a.cfg.DataDir, func(file string, d fs.DirEntry, err error) error {
		if err != nil || !strings.Contains(filepath.Ext(file), ".json") {
			return err
		}
		b, err := os.ReadFile(file)
		for _, s := range []string{secret, code, strings.ReplaceAll(code, "-", "")} {
			if strings.Contains(string(b), s) {
				t.Errorf("%s holds %s", file, s)
			}
		}
		return err
	}))
	for _, lost := range []string{"password", "phone"} { // either would give her the factor that the link has not
		a.zhang.wantText(a.zhang.visit(http.StatusConflict, "people/lost", "account", "zhao", "lost", lost), "不能自行确认")
	}
	zhao := &colleague{smallArchive: a}
	zhao.enrol(http.StatusForbidden, secret, "")
	zhao.enrol(http.StatusForbidden, secret, replaced)
	zhao.enrol(http.StatusSeeOther, secret, " "+strings.ReplaceAll(code, "-", "　"))
	zhao.wantText(zhao.visit(http.StatusOK, ""), "登记员、保管员", `href="/submissions"`, `href="/uses"`)
	zhao.visit(http.StatusNotFound, "enrol/"+secret)
}

func TestALostFactorIsConfirmedWithTheOther(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	a := newSmallArchive(t)
	ask := func(lost string) string {
		return "enrol/" + path.Base(a.zhang.find(a.zhang.visit(http.StatusOK, "people/lost", "account", li, "lost", lost), "secret"))
	}
	link, thief := ask("password"), &colleague{smallArchive: a, seed: a.zhang.seed}
	if page := thief.visit(http.StatusOK, link); strings.Contains(page, `id="seed"`) {
		t.Error("the link for a password shows a seed")
	}
	thief.visit(http.StatusForbidden, link, "new", laterPassword, "again", laterPassword, "seed", thief.seed, "code", thief.code(0))
	a.li.visit(http.StatusOK, "people") // a request alone ends nothing
	a.li.visit(http.StatusSeeOther, link, "new", laterPassword, "again", laterPassword, "code", a.li.code(30*time.Second))
	a.li.visit(http.StatusOK, "people")

	link, lostPhone := ask("phone"), a.li.client()
	a.li.seed = a.li.find(a.li.visit(http.StatusOK, link), "seed")
	a.li.visit(http.StatusForbidden, link, "proof", firstPassword, "seed", a.li.seed, "code", a.li.code(0))
	a.li.visit(http.StatusSeeOther, link, "proof", laterPassword, "seed", a.li.seed, "code", a.li.code(0))
	a.li.wantText(a.li.visit(http.StatusOK, "people"), "人员配置：小型档案馆", "系统管理员、安全审计员、登记员、保管员")
	if _, err := lostPhone.Accounts.Me(t.Context(), &nodepb.MeRequest{}); !errors.Is(err, account.ErrSession) {
		t.Errorf("a session from before: %v; want ErrSession", err)
	}

	a.zhang.visit(http.StatusSeeOther, "people/lost", "account", li, "lost", "both")
	_, err := a.li.client().Reviews.Decide(t.Context(), &nodepb.DecideReviewRequest{Id: path.Base(a.waiting()), Approve: true})
	if !errors.Is(err, review.ErrOwn) {
		t.Errorf("his approval for his own account: %v; want ErrOwn", err)
	}
	code, err := a.services.Staffing.ApprovalCode(a.reviews.List(time.Now())[0].Act)
	fixture.Must(t, err)
	invited, err := a.services.Staffing.Invite(a.Caller(t, zhang, identity.Operator), &nodepb.InviteColleagueRequest{Account: li, Again: true})
	fixture.Must(t, err)
	a.li.visit(http.StatusForbidden, "sign-in", "account", li, "password", laterPassword, "code", a.li.code(30*time.Second))
	a.li.seed = a.li.find(a.li.visit(http.StatusOK, "enrol/"+path.Base(invited.GetLink())), "seed")
	a.li.visit(http.StatusSeeOther, "enrol/"+path.Base(invited.GetLink()),
		"proof", code, "new", "Third-choice-2011", "again", "Third-choice-2011", "seed", a.li.seed, "code", a.li.code(0))
	a.li.wantText(a.li.visit(http.StatusOK, "people"), "安全保密管理员、登记员、保管员")
}

func errorOf[T any](_ T, err error) error { return err }

func TestASmallArchiveRefusesWhatOnePersonCouldAbuse(t *testing.T) {
	t.Parallel()
	a, ctx := newSmallArchive(t), t.Context()
	first, second := a.zhang.client(), a.li.client()
	roles := func(person string, roles ...string) error {
		return errorOf(first.Staffing.SetRoles(ctx, &nodepb.SetRolesRequest{Person: person, Roles: roles}))
	}
	for _, tt := range []struct {
		what string
		got  error
		want string
	}{
		{"a link without a code", errorOf(first.Accounts.Add(ctx, &nodepb.AddAccountRequest{Account: "x", Role: "security", Link: true})), "account invite"},
		{"a one-time password", errorOf(first.Accounts.Reset(ctx, &nodepb.AccountRequest{Account: li})), "account lost"},
		{"a link for a lost phone", errorOf(first.AccountRescue.Link(ctx, &nodepb.AccountRequest{Account: li})), "account lost"},
		{"her own reset", errorOf(first.Staffing.Reset(ctx, &nodepb.ResetFactorRequest{Account: zhang, Lost: "phone"})), "own account"},
		{"one registrar", roles(li, "security", "custodian"), "first make li registrar"},
		{"no security administrator", roles(li, "registrar", "custodian"), "no two people"},
		{"no role", roles(li), "every account a role"},
		{"limits", errorOf(second.Accounts.Limit(ctx, &nodepb.LimitRequest{Account: zhang, Limits: &nodepb.Limits{PublicOnly: true}})), "limits"},
		{"no auditor", roles(zhang, "operator", "registrar", "custodian"), "has no auditor"},
		{"closing one of two", errorOf(first.Accounts.Close(ctx, &nodepb.AccountRequest{Account: li})), "only one person"},
		{"the same, approved by a third", a.services.Staffing.CloseAccount(call.WithApprover(ctx, "third"), li), "only one person"},
	} {
		if tt.got == nil || !strings.Contains(tt.got.Error(), tt.want) {
			t.Errorf("%s: %v; want %q", tt.what, tt.got, tt.want)
		}
	}

	fixture.Must(t, errorOf(second.Accounts.Suspend(ctx, &nodepb.AccountRequest{Account: zhang})))
	fixture.Must(t, errorOf(second.Accounts.Unlock(ctx, &nodepb.AccountRequest{Account: zhang})))
	fixture.Must(t, a.services.Staffing.CloseAccount(call.WithApprover(ctx, "wu@330100"), zhang))
	a.li.wantText(a.li.visit(http.StatusOK, "people"), "现在只有一个人能办事")
}

func TestTheStandInApprovesClosingTheAccountOfWhoeverHasLeft(t *testing.T) {
	t.Parallel()
	x, ctx := newCountyAndCity(t), t.Context()
	for _, a := range x.accounts.List() {
		fixture.Must(t, x.accounts.Reset(a.Name, "once", time.Now()))
		_, _, err := x.accounts.SignIn(account.Attempt{Account: a.Name, Key: a.Key, Password: "once", NewPassword: firstPassword}, time.Now())
		fixture.Must(t, err)
	}
	left := &nodepb.AccountRequest{Account: li}
	wantError(t, "without a stand-in", errorOf(x.zhang.Accounts.Close(ctx, left)), account.ErrConflict)
	x.appoint(t, zhao, wang)
	id := waitingID(t, errorOf(x.zhang.Accounts.Close(ctx, left)))
	fixture.Must(t, errorOf(x.zhang.Appointments.Refer(ctx, &nodepb.ReferRequest{Kind: "review", Id: id, Reason: "已调离"})))
	r, err := x.wang.Duties.Decide(ctx, &nodepb.DutyRequest{Centre: countyCode, Id: id, Approve: true})
	if a, _ := x.accounts.Get(li); err != nil || !a.Closed {
		t.Errorf("after her approval: %v, %v; want the account closed", r, err)
	}
}

func TestASmallArchiveGrowsIntoFullSeparation(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	a := newSmallArchive(t)
	a.li.wantText(a.li.visit(http.StatusOK, "people/staffing"), "还缺：专任安全审计员", "张敏仍兼任")
	if _, err := a.li.client().Staffing.Change(t.Context(), &nodepb.ChangeStaffingRequest{Staffing: "separate"}); !errors.Is(err, rpc.ErrState) {
		t.Fatalf("full separation of two people: %v; want ErrState", err)
	}
	a.hire("wang", "王芳", identity.Auditor)
	a.hire("zhao", "赵磊", identity.Registrar)
	a.hire("sun", "孙立", identity.Custodian)
	for _, change := range [][2]string{{zhang, "operator"}, {li, "security"}} { // she asks for her own, and he approves his own
		a.zhang.visit(http.StatusSeeOther, "people/roles?id="+change[0], "roles", change[1])
		a.li.visit(http.StatusSeeOther, a.waiting(), "verdict", "approve")
	}
	for _, to := range []account.Staffing{account.Separate, account.Small} {
		before := a.accounts.Staffing()
		if a.li.visit(http.StatusSeeOther, "people/staffing", "staffing", string(to)); a.accounts.Staffing() != before {
			t.Fatal("one officer has changed the staffing")
		}
		if a.zhang.visit(http.StatusSeeOther, a.waiting(), "verdict", "approve"); a.accounts.Staffing() != to {
			t.Fatalf("the staffing is %s; want %s", a.accounts.Staffing(), to)
		}
		_, err := a.zhang.client().Staffing.Reset(t.Context(), &nodepb.ResetFactorRequest{Account: li, Lost: "phone"})
		if errors.Is(err, rpc.ErrState) != (to == account.Separate) {
			t.Errorf("a reset under the staffing %s: %v", to, err)
		}
	}
	a.li.wantText(a.li.visit(http.StatusOK, "people"), "还须兼任登记员")
}

func TestACredentialOpensAllRolesOnlyAtHome(t *testing.T) {
	t.Parallel()
	a, ctx := newSmallArchive(t), t.Context()
	had, _ := a.accounts.Get(zhang)
	p := identity.Peer{Subject: a.services.Cluster.AccountSubject(a.serverID, zhang, had.Role), Verified: true}
	p.Key[0] = 1
	assignment := account.Assignment{Name: zhang, Role: had.Role, Further: had.Further, Key: hex.EncodeToString(p.Key[:]), Replace: true}
	fixture.Must(t, errorOf(a.accounts.Assign(assignment, time.Now())))
	secret, _, err := a.accounts.SignIn(account.Attempt{Account: zhang, Password: firstPassword, Key: assignment.Key}, time.Now())
	fixture.Must(t, err)
	list := func(ctx context.Context, p identity.Peer) error {
		c, err := a.inside.Dial(p, "127.0.0.1:1", secret, nil)
		fixture.Must(t, err)
		defer c.Close()
		return errorOf(c.Records.List(ctx, &nodepb.ListRecordsRequest{}))
	}
	fixture.Must(t, list(ctx, p))
	p.Subject.Code = "330100"
	if err := list(ctx, p); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("an operator of another centre, with the same name and key: %v; want ErrDenied", err)
	}
}
