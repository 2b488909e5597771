package node

import (
	"context"
	"fmt"
	"html"
	"io/fs"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/registry/intake"
)

// office is a centre with one person for each role, a second registrar and a unit. Each has the console.
type office struct {
	*testCentre
	t        *testing.T
	inside   *rpc.Inside
	people   map[string]*rpc.Client
	console  http.Handler
	injected []*nodepb.DueItem // reminders that the node's are given with
}

func officeRoles() map[string]identity.Role {
	return map[string]identity.Role{
		"operator": identity.Operator, "security": identity.Security, "auditor": identity.Auditor, "registrar": identity.Registrar,
		"deputy": identity.Registrar, "custodian": identity.Custodian, "supervisor": identity.Supervisor, "unit": identity.Registrant,
	}
}

func newOffice(t *testing.T, change ...func(*config.Config)) *office {
	change = append(change, servicetest.Waiting(0), func(cfg *config.Config) { cfg.Gossip.Listen = "127.0.0.1:0" })
	o := &office{testCentre: newTestCentre(t, change...), t: t}
	fixture.Must(t, o.startGossip(fixture.CloseWith(t)))
	o.rewireServices(t)
	for name, role := range officeRoles() {
		if _, known := o.accounts.Get(name); role == identity.Registrant {
			continue
		} else if !known {
			o.add(account.Assignment{Name: name, Role: role, FullName: "姓名" + name, Key: strings.Repeat(name, 32)[:64]}, time.Now())
		}
		fixture.Must(t, o.accounts.Reset(name, account.NewOneTimePassword(), time.Now()))
	}
	o.serve()
	return o
}

func (o *office) add(a account.Assignment, at time.Time) {
	_, err := o.accounts.Assign(a, at)
	fixture.Must(o.t, err)
}

// injecting registers the inbox with the office's additions.
type injecting struct {
	grpc.ServiceRegistrar
	inboxService
	o *office
}

func (i injecting) RegisterService(d *grpc.ServiceDesc, server any) {
	if d == &nodepb.Inbox_ServiceDesc {
		server = i
	}
	i.ServiceRegistrar.RegisterService(d, server)
}

func (i injecting) List(ctx context.Context, req *nodepb.DueRequest) (*nodepb.DueReply, error) {
	r, err := i.inboxService.List(ctx, req)
	if caller := rpc.CallerOf(ctx).Subject; err == nil {
		for _, item := range i.o.injected {
			if caller.Has(identity.Registrant) == (item.GetSubject() == "330000/unit" && item.GetText() == "own") {
				r.Items = append(r.Items, item)
			}
		}
	}
	return r, err
}

// serve has the node's present services answer, and one console for everybody, as on the web port.
func (o *office) serve() {
	o.inside, o.people = rpc.NewInside(), map[string]*rpc.Client{}
	serveInside(o.t, o.guard(), o.inside, func(s grpc.ServiceRegistrar) { o.registerServices(injecting{s, inboxService{n: o.Node}, o}) })
	dial := func(name string) (*rpc.Client, error) {
		p := identity.Peer{Subject: o.Cluster.AccountSubject(o.serverID, name, identity.Registrant), Verified: true}
		if a, known := o.accounts.Get(name); known {
			p.Subject, p.Limits = o.subjectOf(a), a.Limits
		}
		return o.inside.Dial(p, "127.0.0.1:1", "", nil)
	}
	o.console = console.Door(func(r *http.Request, _ string) (*rpc.Client, error) { return dial(r.Header.Get("Who")) }, "/")
	for name := range officeRoles() {
		client, err := dial(name)
		fixture.Must(o.t, err)
		o.t.Cleanup(func() { client.Close() })
		o.people[name] = client
	}
}

// open gets a page or sends a form, and follows redirects.
func (o *office) open(who, address, form string, want int) string {
	o.t.Helper()
	r, w := httptest.NewRequest(http.MethodGet, address, nil), httptest.NewRecorder()
	if form != "" {
		r = httptest.NewRequest(http.MethodPost, address, strings.NewReader(form))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	r.Header.Set("Who", who)
	o.console.ServeHTTP(w, r)
	if next, _, _ := strings.Cut(w.Header().Get("Location"), "#"); next != "" {
		return o.open(who, next, "", want)
	}
	if w.Code != want {
		o.t.Fatalf("%s opens %s: status %d; want %d\n%s", who, address, w.Code, want, w.Body)
	}
	return html.UnescapeString(w.Body.String())
}

func (o *office) page(who, address string) string {
	o.t.Helper()
	return o.open(who, address, "", http.StatusOK)
}

var (
	inboxRow    = regexp.MustCompile(`(?s)<tr data-kind="([^"]+)".*?</tr>`)
	inboxButton = regexp.MustCompile(`<a class="button" href="([^"]+)"`)
	inboxCount  = regexp.MustCompile(`(?s)href="/due"[^>]*>(?:[^<]|<[^/]|</[^a])*?<span class="count"[^>]*>(\d+)`)
)

func menuCount(page string) string {
	if m := inboxCount.FindStringSubmatch(page); m != nil {
		return m[1]
	}
	return "0"
}

// rows returns those of a person's inbox by their kinds. The menu has to count them.
func (o *office) rows(who string) map[string][]string {
	o.t.Helper()
	page, rows := o.page(who, "/due"), map[string][]string{}
	all := inboxRow.FindAllStringSubmatch(page, -1)
	for _, m := range all {
		rows[m[1]] = append(rows[m[1]], m[0])
	}
	if got := menuCount(page); got != fmt.Sprint(len(all)) {
		o.t.Errorf("the menu of %s counts %s, and her inbox has %d rows", who, got, len(all))
	}
	return rows
}

// waits checks that exactly some people have one row of a kind, which has some texts, and a form or a button to a page that they may open.
func (o *office) waits(kind, people string, texts ...string) {
	o.t.Helper()
	for _, who := range slices.Sorted(maps.Keys(officeRoles())) {
		all := o.rows(who)
		rows, acts := all[kind], slices.Contains(strings.Fields(people), who)
		if len(rows) > 1 || acts != (len(rows) == 1) || kind != "failure" && all["failure"] != nil {
			o.t.Errorf("%s has %d rows of %s; want one: %t\n%v", who, len(rows), kind, acts, all)
		} else if acts {
			o.wantRow(who, rows[0], texts...)
		}
	}
}

func (o *office) wantRow(who, row string, texts ...string) {
	o.t.Helper()
	if m := inboxButton.FindStringSubmatch(row); m != nil {
		if page := o.page(who, m[1]); strings.Contains(page, "mood bad cause") {
			o.t.Errorf("%s is refused at %s:\n%s", who, m[1], page)
		}
	} else if !strings.Contains(row, "<form") && !strings.Contains(row, `"failure"`) {
		o.t.Errorf("%s has no button in %s", who, row)
	}
	o.says(row, texts...)
}

func (o *office) says(page string, texts ...string) {
	o.t.Helper()
	for _, text := range texts {
		if absent, not := strings.CutPrefix(text, "!"); strings.Contains(page, absent) == not {
			o.t.Errorf("want %q in\n%s", text, page)
		}
	}
}

func (o *office) as(who string) context.Context { return o.Caller(o.t, who, officeRoles()[who]) }

func (o *office) do(_ any, err error) {
	o.t.Helper()
	fixture.Must(o.t, err)
}

func TestEverythingThatWaitsIsInAnInbox(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for kinds, bring := range waitingStates() {
		t.Run(kinds, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			bring(t, newOffice(t, func(cfg *config.Config) { cfg.Carriers.Folders, cfg.Import.Folders = []string{dir}, []string{dir} }))
		})
	}
}

// Every kind that the node makes is in the console's table, and every kind of that table has its waiting state.
func TestNoKindOfReminderIsLeftOut(t *testing.T) {
	source, err := os.ReadFile("console/internal/tasks/tasks.go")
	fixture.Must(t, err)
	var table, tested []string
	for _, m := range regexp.MustCompile(`(?m)^\t\t"([a-z_-]+)": +\{`).FindAllStringSubmatch(string(source), -1) {
		table = append(table, m[1])
	}
	for kinds := range waitingStates() {
		tested = append(tested, strings.Fields(kinds)...)
	}
	for _, kind := range table {
		if !slices.Contains(tested, kind) {
			t.Errorf("waitingStates has nothing of the kind %s", kind)
		}
	}
	made, found := regexp.MustCompile(`(?:DueItem\{\s*Kind: |item\.Kind = |\badd\()"([a-z-]+)"`), 0
	fixture.Must(t, filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		if !strings.Contains(string(source), "nodepb.DueItem{") {
			return err
		}
		for _, m := range made.FindAllStringSubmatch(string(source), -1) {
			if found++; !slices.Contains(table, m[1]) {
				t.Errorf("%s makes the kind %s, which the console's table lacks", path, m[1])
			}
		}
		return err
	}))
	if len(table) < 50 || found < 50 {
		t.Errorf("only %d kinds in the table and %d in the sources were found", len(table), found)
	}
}

// [TestEverySecondStepIsTested] keeps the list of these procedures complete.
func TestASecondStepIsOnlyInTheColleaguesInbox(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for method, p := range ownSecondSteps {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			o := newOffice(t)
			o.staffSmall(t)
			her, him := o.serveTwo(t, o.guard(), o.registerServices)
			step := p.begin(t, o.testCentre, her)
			if done, _ := step(her); done { // her acknowledgement of an alarm is its first step
				t.Fatal("she has finished it alone")
			}
			hers, his := o.rows(zhang), o.rows(li)
			var kinds []string
			for kind, rows := range his {
				if len(rows) > len(hers[kind]) && kind != "review" {
					kinds = append(kinds, kind)
					o.wantRow(li, rows[0])
				}
			}
			if len(kinds) != 1 {
				t.Fatalf("only he has %q; want one kind\nhis: %v\nhers: %v", kinds, his, hers)
			}
			if kinds[0] != "alarm" {
				o.says(o.page(zhang, "/reviews"), "等待同事", "!去办理")
			}
			if done, err := step(him); !done || len(o.rows(li)[kinds[0]]) > len(o.rows(zhang)[kinds[0]]) {
				t.Errorf("after his step: done %t, %v, and it is still in his inbox", done, err)
			}
		})
	}
}

func TestThePreparerIsToldWhoConfirms(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	all := o.RegisteredRecords(t, "注销", "暂缓", "封存")
	for i, tt := range []struct{ first, second string }{{"cancel", "confirm-cancellation"}, {"lift", "lift"}, {"purge", "approve-purge"}} {
		number := all[i].GetNumber()
		if tt.first == "lift" {
			o.open("registrar", "/records/hold?id="+number, "reason=诉讼", http.StatusOK)
		}
		page := o.open("registrar", "/records/"+tt.first+"?id="+number, "reason=理由", http.StatusOK)
		o.says(page, "还须另一名登记员确认", "<b>姓名deputy</b>", "!records/"+tt.second+"?")
		where := map[bool]string{true: "/records/purge-progress?id=", false: "/records/"}[tt.first == "purge"]
		o.says(o.page("deputy", where+number), "records/"+tt.second+"?")
	}
	o.says(o.open("registrar", "/people/reset", "account=deputy", http.StatusOK), "已提交复核", "任何一人均可复核：<b>")
}

func TestReviewsAndAlarmsAreSettledInTheInbox(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	_, err := o.people["operator"].Accounts.Close(t.Context(), &nodepb.AccountRequest{Account: "supervisor"})
	id := waitingID(t, err)
	o.says(o.page("operator", "/reviews"), "review-"+id, "撤回", `!value="approve"`)
	o.says(o.open("operator", "/reviews/"+id, "verdict=approve&reason=我的意见", http.StatusForbidden), `value="我的意见" aria-invalid`)
	o.says(o.open("security", "/reviews/"+id, "verdict=approve&from=due", http.StatusOK), `id="outcome"`, "已执行", "没有待办")

	o.alarms.Raise(alarm.Healed, "a file was repaired", time.Now())
	o.alarms.Raise(alarm.Forged, "an order was forged", time.Now())
	o.says(o.page("operator", "/alarms"), alarm.Healed.What("zh-CN"), alarm.Forged.What("zh-CN"))
	o.says(o.page("operator", "/due"), alarm.Healed.What("zh-CN"), "!"+alarm.Forged.What("zh-CN"))
	o.says(o.open("operator", "/alarms", "from=due&ids="+o.alarms.Incidents()[0].ID(), http.StatusOK), "没有待办")
}

func TestEndedRetentionIsShownEverywhere(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	register := func(title, year string) string {
		rec := intake.Record{Title: title, Metadata: []intake.Element{{Name: "年度", Value: year}, {Name: "保管期限", Value: "10年"}}}
		return o.Number(t, o.Hand(t, "330000/unit", rec, "正文.txt", title, time.Now()))
	}
	older, newer := register("值班记录", "2001"), register("会议通知", "2010")
	o.Catalogued(t)
	o.waits("retention", "registrar deputy", "（2 批）", "已于 2011-12-31 到期", "某单位")
	o.says(o.page("registrar", "/disposals"), "值班记录", "会议通知", "2020-12-31")
	o.says(o.page("registrar", "/calendar?month=2020-12"), `<a href="/disposals/appraise">保管期限届满`)

	appraise := func(number string, until int) {
		rec, err := o.ledger.State().RecordByNumber(number)
		fixture.Must(t, err)
		s := preservation.DisposalsServer{Service: o.Preservation}
		d, err := s.Appraise(o.as("registrar"), &nodepb.AppraiseRequest{Report: servicetest.ReportUntil(t, until, rec)})
		fixture.Must(t, err)
		o.do(s.Approve(o.as("deputy"), &nodepb.DecideDisposalRequest{Id: d.GetId()}))
	}
	year := time.Now().Year() + 3
	appraise(older, year)
	o.waits("retention", "registrar deputy", "已于 2020-12-31 到期")
	appraise(newer, year)
	o.waits("retention", "")
	o.says(o.page("registrar", fmt.Sprintf("/calendar?month=%d-12", year)), "保管期限即将届满</a>（2 批）")
}

func TestAFirstStepIsFoundAfterARestart(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	number := o.RegisteredRecords(t, "一", "二")[1].GetNumber()
	o.do(o.recordsService().PrepareCancellation(o.as("registrar"), &nodepb.PrepareCancellationRequest{Number: number, Reason: "重复"}))
	o.rewireServices(t)
	o.serve()
	for job, next := o.Records.FirstStepsJob(), time.Second; next != 0; {
		var err error
		next, err = job.Run(t.Context())
		fixture.Must(t, err)
	}
	o.waits("cancellation", "deputy", number)
}

func TestALimitedAccountHasItsOwnDeliveries(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	fixture.Must(t, o.Pipeline.Inspect(t.Context(), o.Received(t, "一")))
	for unit, want := range map[string]string{"330000/unit": "registrar custodian deputy", "330000/other": "registrar custodian"} {
		fixture.Must(t, o.accounts.Limit("deputy", identity.Limits{Units: []string{unit}}))
		o.waits("decision", want)
	}
	for who, want := range map[string]bool{"registrar": true, "operator": false, "supervisor": false} {
		r, err := o.people[who].Inbox.List(t.Context(), &nodepb.DueRequest{})
		if err != nil || len(r.GetItems()) != 1 || (r.GetItems()[0].GetTitle() != "") != want {
			t.Errorf("%s gets %v, %v; want the title: %t", who, r, err, want)
		}
	}
}

func TestCountsAreQuietAndPersonal(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	fixture.Must(t, o.Pipeline.Inspect(t.Context(), o.Received(t, "一")))
	counts := func(who, want string) {
		t.Helper()
		// On a very busy machine a page may do without them, until the next form.
		fixture.Until(t, who+" has the count "+want, func() bool {
			if menuCount(o.page(who, "/people")) == want {
				return true
			}
			o.open(who, "/nowhere", "x=1", http.StatusNotFound)
			return false
		})
	}
	for who, want := range map[string]string{"registrar": "1", "custodian": "1", "auditor": "0", "operator": "0", "supervisor": "0"} {
		counts(who, want)
	}
	o.alarms.Raise(alarm.Healed, "a file was repaired", time.Now())
	counts("operator", "1")
	counts("auditor", "0")
	fixture.Must(t, logbook.Read(o.logbook.Dir(), 0, math.MaxUint64, func(entry []byte) error {
		if regexp.MustCompile(`Inbox/|Network/Due|Reviews/|"refused"`).Match(entry) {
			t.Errorf("the counts stand in the audit log: %s", entry)
		}
		return nil
	}))
}
