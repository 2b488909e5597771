package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/reinstate"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/internal/people/superior"
	"dengbei/node/internal/trust/vouch"
	"dengbei/node/internal/wiring"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/escrow"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/registry"
)

const (
	countyCode, cityCode = "330102", "330100"
	wang, zhao           = "wang@" + cityCode, "zhao@" + cityCode
)

// countyAndCity are a small archive and as much of its city's node as serves it. They share one registry.
type countyAndCity struct {
	*testCentre
	city                  *Node
	atCounty, atCity      *rpc.Inside
	zhang, li, wang, zhao *rpc.Client
}

func serveInside(t *testing.T, guard rpc.ServerConfig, inside *rpc.Inside, register func(grpc.ServiceRegistrar)) {
	guard.Current, guard.Logger = func(identity.Peer) error { return nil }, slog.New(slog.DiscardHandler)
	guard.Admit = func(_ context.Context, a rpc.Arrival) (identity.Peer, error) { return a.Caller, nil }
	server := rpc.NewServer(guard)
	register(server)
	go func() { _ = server.Serve(inside) }() // it ends with the server
	t.Cleanup(server.Stop)
}

// dialAs calls as a centre, or as one of its officers.
func dialAs(t *testing.T, at *rpc.Inside, serverID, name string, role identity.Role) *rpc.Client {
	t.Helper()
	code, serial, err := registry.ParseServerID(serverID)
	fixture.Must(t, err)
	s := identity.Subject{Network: "test", Code: code, Serial: serial, Account: name, Roles: []identity.Role{role}}
	client, err := at.Dial(identity.Peer{Subject: s, Verified: true}, "127.0.0.1:1", "", nil)
	fixture.Must(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func newCountyAndCity(t *testing.T) *countyAndCity {
	c := newTestCentre(t, func(cfg *config.Config) { cfg.Centre, cfg.Gossip.Listen = countyCode, "127.0.0.1:0" })
	fixture.Must(t, c.startGossip(fixture.CloseWith(t)))
	c.rewireServices(t)
	c.staffSmall(t)
	x := &countyAndCity{testCentre: c, atCounty: rpc.NewInside(), atCity: rpc.NewInside()}

	cfg := config.Default()
	cfg.DataDir, cfg.Centre = t.TempDir(), cityCode
	city := newNode(cfg, c.log)
	x.city, city.ledger, city.serverID = city, c.ledger, x.enrol(t, cityCode)
	fixture.Must(t, os.Mkdir(cfg.Path("logbooks"), 0o700))
	fixture.Must(t, city.openAccounts())
	for name, fullName := range map[string]string{"wang": "王芳", "zhao": "赵磊"} {
		a := account.Assignment{Name: name, FullName: fullName, Role: identity.Supervisor, Key: strings.Repeat(name, 16)}
		_, err := city.accounts.Assign(a, time.Now())
		fixture.Must(t, err)
	}
	fromCity := dialAs(t, x.atCounty, city.serverID, "", identity.Centre)
	var err error
	city.services.Superior, err = superior.Open(superior.Config{
		Centre: cityCode, Path: cfg.Path("superior.json"), Accounts: city.accounts, Ledger: c.ledger,
		Dial: func(string) (grpc.ClientConnInterface, error) { return fromCity.Conn(), nil },
	})
	fixture.Must(t, err)
	city.services.Reinstate, err = reinstate.Open(reinstate.Config{
		Node: cfg, ServerID: city.serverID, Accounts: city.accounts, Ledger: c.ledger, ReportedNames: city.services.Superior.FormerNames,
		Volumes: newTestCentre(t).services.Volumes,
	})
	fixture.Must(t, err)
	serveInside(t, rpc.ServerConfig{}, x.atCity, func(s grpc.ServiceRegistrar) {
		nodepb.RegisterAccountsServer(s, accountsService{n: city})
		nodepb.RegisterSuperiorsServer(s, superior.Server{Service: city.services.Superior})
		nodepb.RegisterDutiesServer(s, superior.DutiesServer{Service: city.services.Superior})
		nodepb.RegisterLowerLogbooksServer(s, lowerLogbooksService{n: city})
	})
	x.wang = dialAs(t, x.atCity, city.serverID, "wang", identity.Supervisor)
	x.zhao = dialAs(t, x.atCity, city.serverID, "zhao", identity.Supervisor)

	fromCounty := dialAs(t, x.atCity, c.serverID, "", identity.Centre)
	c.dialPeer = func(string) (grpc.ClientConnInterface, error) { return fromCounty.Conn(), nil }
	c.rewireServices(t)
	serveInside(t, c.guard(), x.atCounty, c.registerServices)
	x.zhang, x.li = c.serveTwo(t, c.guard(), c.registerServices)
	return x
}

func (x *countyAndCity) enrol(t *testing.T, code string) string {
	m := fixture.MemberOf(t, code)
	m.Voter = false
	x.Enrol(t, m)
	m, err := x.ledger.State().Member(code)
	fixture.Must(t, err)
	return registry.MemberID(m)
}

func (x *countyAndCity) appoint(t *testing.T, auditor, standIn string) *nodepb.Review {
	t.Helper()
	_, err := x.zhang.Appointments.Appoint(rpc.AsNew(t.Context()), &nodepb.AppointRequest{Auditor: auditor, StandIn: standIn})
	return approveAs(t, x.li, waitingID(t, err), "done")
}

func dutyOf(t *testing.T, c *rpc.Client) *nodepb.Duty {
	t.Helper()
	me, err := c.Accounts.Me(t.Context(), &nodepb.MeRequest{})
	fixture.Must(t, err)
	return append(me.GetDuties(), nil)[0]
}

// wantPage opens a page of the console, or submits its form, and looks for texts in the answer or the address that it leads to.
func wantPage(t *testing.T, c *rpc.Client, path, form string, texts ...string) {
	t.Helper()
	r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
	if form != "" {
		r = httptest.NewRequest(http.MethodPost, path, strings.NewReader(form))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	console.New(c, "/").ServeHTTP(w, r)
	for _, text := range texts {
		if !strings.Contains(w.Header().Get("Location")+w.Body.String(), text) {
			t.Errorf("%s %s: status %d without %q:\n%s", path, form, w.Code, text, w.Body)
		}
	}
}

func wantError(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: %v; want %v", what, err, want)
	}
}

func (x *countyAndCity) ownLog(t *testing.T) (lines []byte) {
	fixture.Must(t, logbook.Read(x.logbook.Dir(), 0, math.MaxUint64, func(b []byte) error { lines = append(lines, b...); return nil }))
	return lines
}

func TestAppointments(t *testing.T) {
	t.Parallel()
	x, ctx := newCountyAndCity(t), t.Context()
	city := x.city.services.Superior
	if got := city.Staffing(countyCode); got != "" {
		t.Errorf("staffing before any report: %q", got)
	}
	wantPage(t, x.zhang, "/people/appoint", "", "王芳", "赵磊")
	if r := x.appoint(t, zhao, wang); !strings.Contains(r.GetSentenceZh(), "赵磊") || city.Staffing(countyCode) != "small" {
		t.Errorf("sentence %q, staffing %q", r.GetSentenceZh(), city.Staffing(countyCode))
	}
	x.appoint(t, "", "")
	if dutyOf(t, x.wang) != nil || dutyOf(t, x.zhao) != nil {
		t.Error("a duty is left after the withdrawal")
	}
	for _, req := range []*nodepb.AppointRequest{{Auditor: wang}, {StandIn: zhao}, {Auditor: "nobody@" + cityCode}, {StandIn: li}} {
		_, err := x.zhang.Appointments.Appoint(ctx, req)
		wantError(t, req.String(), err, rpc.ErrInvalid)
	}
	x.appoint(t, zhao, wang)

	// A recovered county has a new serial and no file. Its appointments are proposed, and the auditor keeps the earlier log.
	cfg, next := x.services.SuperiorConfig(x.parts()), countyCode+"-9"
	fromNext := dialAs(t, x.atCity, next, "", identity.Centre)
	cfg.Serial, cfg.Path = 9, filepath.Join(t.TempDir(), "superior.json")
	cfg.Dial = func(string) (grpc.ClientConnInterface, error) { return fromNext.Conn(), nil }
	recovered, err := superior.Open(cfg)
	fixture.Must(t, err)
	recovered.Report(ctx)
	if due := recovered.Due(ctx); len(due) != 1 || due[0].GetKind() != "appointment" || recovered.StandIn() != "" || dutyOf(t, x.wang) != nil {
		t.Errorf("after a recovery: due %v, stand-in %q, duty %v; want them only proposed", due, recovered.StandIn(), dutyOf(t, x.wang))
	}
	auditor := identity.Subject{Code: cityCode, Account: "zhao"}
	if !city.Audits(auditor, x.serverID) || city.Audits(auditor, next) {
		t.Error("after a recovery the auditor must read the earlier log, and not the new one")
	}
	ofLostNode := func(f *nodepb.FormerName) bool {
		return f.GetId() == "li@"+countyCode && f.GetLast() && f.GetSerial() < cfg.Serial
	}
	if names := city.FormerNames(countyCode); !slices.ContainsFunc(names, ofLostNode) {
		t.Errorf("after a recovery the city has the former names %v; want those of the lost node", names)
	}

	_, err = nodepb.NewSuperiorsClient(dialAs(t, x.atCity, "330203-7", "", identity.Centre).Conn()).Officers(ctx, &nodepb.SuperiorOfficersRequest{})
	wantError(t, "a county of another city lists the officers", err, rpc.ErrDenied)
}

func TestAnAuditorAtTheSuperior(t *testing.T) {
	t.Parallel()
	x, ctx := newCountyAndCity(t), t.Context()
	for _, code := range []string{"330200", "330300", "330400", "330500", "330600", "330700", "330800", "330900", "331000", "331100"} {
		x.enrol(t, code)
	}
	members, err := wiring.MemberIDs(x.ledger.State())
	if err != nil || slices.Contains(vouch.Holders(x.serverID, members), x.city.serverID) {
		t.Fatalf("the city holds a copy anyway, %v", err)
	}
	copied, err := logbook.Open(x.city.cfg.Path("logbooks", x.serverID), x.serverID)
	fixture.Must(t, err)
	defer copied.Close()
	fetch := func() error {
		stream, err := dialAs(t, x.atCounty, x.city.serverID, "", identity.Centre).Logbooks.Read(ctx, &nodepb.ReadLogbookRequest{})
		fixture.Must(t, err)
		r, err := stream.Recv()
		if err != nil {
			return err
		}
		return copied.Take(r.GetLines())
	}
	wantError(t, "a copy before the appointment", fetch(), rpc.ErrDenied)
	x.alarms.Raise(alarm.Logbook, "the audit log was altered", time.Now())
	x.alarms.Raise(alarm.Healed, "a file was repaired", time.Now())
	x.appoint(t, zhao, wang)
	end, err := x.logbook.Announce()
	fixture.Must(t, errors.Join(err, x.registerLogbook(ctx, end), fetch()))
	if kept, err := (&keptLogbooks{n: x.city}).Ends(); kept[x.serverID] != end {
		t.Errorf("the city keeps %v, %v; want the county's log", kept, err)
	}
	wantPage(t, x.zhao, "/audit?do=verify", "", "聘请上级人员", `id="verdict" class="mood good"`, "the audit log was altered")

	stream, err := x.wang.LowerLogbooks.Read(ctx, &nodepb.ReadLogbookRequest{ServerId: x.serverID})
	fixture.Must(t, err)
	_, err = stream.Recv()
	wantError(t, "the stand-in reads the log", err, rpc.ErrDenied)
	for _, a := range x.alarms.Incidents() {
		req := &nodepb.DutyRequest{Centre: countyCode, Id: a.ID(), Officer: "zhao"} // her node sets the officer
		_, err = x.wang.Duties.Acknowledge(ctx, req)
		wantError(t, "the stand-in acknowledges", err, rpc.ErrDenied)
		if _, err = x.zhao.Duties.Acknowledge(ctx, req); (err == nil) != (a.Kind == alarm.Logbook) {
			t.Errorf("the auditor acknowledges an alarm of the kind %s: %v", a.Kind, err)
		}
	}
	if left := x.alarms.Incidents(); len(left) != 1 || dutyOf(t, x.zhao).GetAlarms() != 0 {
		t.Errorf("incidents %v, duty %v", left, dutyOf(t, x.zhao))
	}
	x.appoint(t, "", wang)
	if books, err := x.zhao.LowerLogbooks.List(ctx, &nodepb.ListLogbooksRequest{}); err != nil || len(books.GetLogbooks()) > 0 {
		t.Errorf("after the withdrawal she has %v, %v", books, err)
	}
}

func TestAStandIn(t *testing.T) {
	t.Parallel()
	x, ctx := newCountyAndCity(t), t.Context()
	refer := func(id string) error {
		_, err := x.zhang.Appointments.Refer(ctx, &nodepb.ReferRequest{Kind: "review", Id: id, Reason: "住院"})
		return err
	}
	decide := func(by *rpc.Client, id string) (*nodepb.Review, error) {
		return by.Duties.Decide(ctx, &nodepb.DutyRequest{Centre: countyCode, Id: id, Approve: true})
	}
	_, err := x.zhang.Network.RotateGossipKey(ctx, &nodepb.RotateRequest{})
	id := waitingID(t, err)
	wantError(t, "a referral without an appointment", refer(id), rpc.ErrState)
	wantStep := func(done bool) {
		t.Helper()
		list, err := x.zhang.Setup.Checklist(ctx, &nodepb.ChecklistRequest{})
		if !slices.ContainsFunc(list.GetSteps(), func(s *nodepb.ChecklistStep) bool { return s.GetKind() == "stand_in" && s.GetDone() == done }) {
			t.Errorf("the checklist is %v, %v; want a step for the stand-in with done = %t", list, err, done)
		}
	}
	wantStep(false)
	x.appoint(t, zhao, wang)
	wantStep(true)
	_, err = decide(x.wang, id)
	wantError(t, "a review that was not referred", err, review.ErrUnknown)
	if r, err := x.wang.Duties.Reviews(ctx, &nodepb.DutyRequest{Centre: countyCode}); err != nil || len(r.GetReviews()) > 0 {
		t.Errorf("before a referral she sees %v, %v", r, err)
	}
	if r, err := x.zhang.Reviews.List(ctx, &nodepb.ListReviewsRequest{Id: id}); err != nil || !slices.Equal(r.GetReviews()[0].GetApprovers(), []string{li}) {
		t.Errorf("the waiting review is %v, %v; want it to name the colleague", r, err)
	}
	wantPage(t, x.zhang, "/reviews", "", "任何一人均可复核")
	wantPage(t, x.zhang, "/reviews/refer", "matter=review+"+id+"&absence=住院", "done=")
	_, err = decide(x.zhao, id)
	wantError(t, "the auditor approves", err, rpc.ErrDenied)
	_, err = decide(dialAs(t, x.atCounty, "330200-7", "", identity.Centre), id)
	wantError(t, "another city approves", err, rpc.ErrDenied)
	wantPage(t, x.wang, "/reviews", "", "住院", id)
	wantPage(t, x.wang, "/due", "", "住院", id, `value="approve"`)
	wantPage(t, x.wang, "/reviews/lower", "verdict=approve&centre="+countyCode+"&id="+id, "badge good")
	if r, err := x.reviews.Get(id, time.Now()); r.State != review.Done || r.DecidedBy != wang || dutyOf(t, x.wang).GetReviews() != 0 {
		t.Fatalf("review %+v, %v", r, err)
	}
	for _, want := range []string{`Duties/Decide","outcome":"done","actor":"wang@` + x.city.serverID, "APPROVED_BY " + wang} {
		if !bytes.Contains(x.ownLog(t), []byte(want)) {
			t.Errorf("the audit log lacks %s", want)
		}
	}

	wantPage(t, x.zhang, "/people/read-decision", "id="+id, "people/superior")
	for client, want := range map[*rpc.Client]bool{x.zhang: false, x.li: true} {
		due, err := client.Network.Due(ctx, &nodepb.DueRequest{})
		if told := slices.ContainsFunc(due.GetItems(), func(i *nodepb.DueItem) bool { return i.GetKind() == "stand-in" }); err != nil || told != want {
			t.Errorf("told: %t, %v; want only the absent officer to be, still", told, err)
		}
	}
	wantPage(t, x.li, "/due", "", `data-kind="stand-in"`, "王芳")
	wantPage(t, x.li, "/people/superior", "", "王芳", "已阅")
	if !slices.ContainsFunc(x.allAlarms(time.Now()), func(a alarm.Alarm) bool { return a.Kind == alarm.StandIn && !a.Incident() }) {
		t.Error("no alarm tells of the decision")
	}

	_, err = x.zhang.Shares.Split(ctx, &nodepb.SplitAmongRequest{Holders: []string{zhang, li, wang}, Threshold: 2})
	wantError(t, "a split that gives her a share", refer(waitingID(t, err)), rpc.ErrState)
	_, err = x.zhang.Appointments.Appoint(ctx, &nodepb.AppointRequest{StandIn: wang})
	wantError(t, "the withdrawal of her auditor", refer(waitingID(t, err)), rpc.ErrState)

	// The code is hers and the link the requester's. Her approval ends with her appointment.
	for i, stillAppointed := range []bool{true, false} {
		req := &nodepb.InviteColleagueRequest{Account: fmt.Sprint("new", i), FullName: []string{"陈静", "刘洋"}[i], Roles: []string{"custodian"}}
		_, err = x.zhang.Staffing.Invite(ctx, req)
		id = waitingID(t, err)
		fixture.Must(t, refer(id))
		wantPage(t, x.wang, "/reviews/lower", "verdict=approve&centre="+countyCode+"&id="+id, `id="secret"`)
		if !stillAppointed {
			x.appoint(t, zhao, "")
		}
		if link, err := x.zhang.Staffing.Invite(ctx, req); (link.GetLink() != "") != stillAppointed {
			t.Errorf("stand-in still appointed: %t, link %v, %v", stillAppointed, link, err)
		}
	}
}

func TestAShareHolderAtTheSuperior(t *testing.T) {
	t.Parallel()
	x, ctx := newCountyAndCity(t), t.Context()
	_, err := x.zhang.Shares.Split(ctx, &nodepb.SplitAmongRequest{Holders: []string{zhang, li, wang}, Threshold: 2})
	approveAs(t, x.li, waitingID(t, err), "done")
	if x.services.Superior.Report(ctx); dutyOf(t, x.wang).GetShare() != "ready" || dutyOf(t, x.zhao) != nil {
		t.Fatalf("duties %v and %v", dutyOf(t, x.wang), dutyOf(t, x.zhao))
	}
	_, err = x.zhao.Duties.CollectShare(ctx, &nodepb.DutyRequest{Centre: countyCode, Officer: "wang"})
	wantError(t, "a colleague collects her share", err, rpc.ErrNotFound)
	wantPage(t, x.wang, "/escrow/lower-collect", "id="+countyCode, `id="secret"`, ".age")
	sealed, err := x.wang.Duties.CollectShare(ctx, &nodepb.DutyRequest{Centre: countyCode})
	fixture.Must(t, err)
	file, err := escrow.OpenFile(sealed.GetContent(), sealed.GetPassphrase())
	fixture.Must(t, err)
	shares, err := file.Encode()
	fixture.Must(t, err)
	tried, err := x.wang.Duties.TryShare(ctx, &nodepb.TryLowerShareRequest{Centre: countyCode, Shares: shares})
	if err != nil || tried.GetShares()[0].GetOutdated() || dutyOf(t, x.wang).GetShare() != "collected" {
		t.Errorf("trial %v, %v; duty %v", tried, err, dutyOf(t, x.wang))
	}
	presented, err := x.wang.Duties.PresentShare(ctx, &nodepb.PresentLowerShareRequest{Centre: countyCode, Share: shares[0]})
	if err != nil || !slices.Equal(presented.GetAccounts(), []string{wang}) {
		t.Errorf("presented %v, %v", presented, err)
	}
}

// The fixtures' records are the province's, which has no superior: so the reviews are called as the relay calls them.
func TestAStandInTakesASecondStep(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for kind, method := range map[string]string{
		"appraisal": "Disposals/Approve", "purge": "Purges/Approve", "cancellation": "Records/Cancel", "use": "Uses/Decide",
		"protection": "Placement/Decide", "removal": "Network/Remove",
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c, ctx := newTestCentre(t, servicetest.Waiting(0), func(cfg *config.Config) { cfg.Gossip.Listen = "127.0.0.1:0" }), t.Context()
			fixture.Must(t, c.startGossip(fixture.CloseWith(t)))
			c.rewireServices(t)
			c.staffSmall(t)
			cfg := c.dualControlConfig()
			cfg.StandIn = func() string { return "wang@330200" }
			c.dualControl = dualcontrol.New(cfg)
			her, _ := c.serveTwo(t, c.guard(), c.registerServices)
			step := ownSecondSteps[method].begin(t, c, her)

			req := &nodepb.ReferRequest{Kind: kind, Reason: "住院"}
			due, errDue := her.Network.Due(ctx, &nodepb.DueRequest{})
			uses, errUses := her.Uses.List(ctx, &nodepb.ListUsesRequest{})
			fixture.Must(t, errors.Join(errDue, errUses))
			switch i := slices.IndexFunc(due.GetItems(), func(i *nodepb.DueItem) bool { return i.GetKind() == kind }); kind {
			case "use":
				req.Id = uses.GetUses()[0].GetId()
			case "cancellation":
				records, err := c.ledger.State().Records(0, 1)
				fixture.Must(t, err)
				req.Id = records[0].GetNumber()
			default:
				req.Id = due.GetItems()[i].GetSubject()
			}
			r, err := her.Appointments.Refer(ctx, req)
			if err != nil || r.GetSentenceZh() == "" || strings.ContainsAny(r.GetSentenceZh()+r.GetSentenceEn(), "{}") {
				t.Fatalf("referral %v, %v", r, err)
			}
			t.Log(r.GetSentenceZh())
			approval := &nodepb.DecideReviewRequest{Id: r.GetId(), Approve: true}
			_, err = her.Reviews.Decide(ctx, approval)
			wantError(t, "her own approval", err, review.ErrOwn)
			standIn := identity.Peer{Subject: identity.Subject{Network: "test", Code: "330200", Serial: 7, Account: "wang"}, Verified: true}
			if r, err = c.dualControl.DecideAsCaller(rpc.WithCaller(ctx, standIn), approval); r.GetState() != "done" {
				t.Fatalf("approval %v, %v", r, err)
			}
			if done, _ := step(her); !done {
				t.Error("the procedure is not finished")
			}
			if stored, _ := c.reviews.Get(r.GetId(), time.Now()); stored.Outcome.Result != "" {
				t.Error("the review keeps a reply, which may have titles")
			}
		})
	}
}
