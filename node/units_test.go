package node

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/papers/annual"
)

func TestAYearInTheLifeOfAUnit(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	s := units.RegistrantsServer{Service: c.Node.services.Units}
	registrar, unit := c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "unit", identity.Registrant)
	do := func(e *nodepb.UnitEntry, err error) *nodepb.UnitEntry {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
	due := func(kind string) *nodepb.DueItem {
		t.Helper()
		r, err := c.Node.networkService().Due(registrar, &nodepb.DueRequest{Days: 400})
		if err != nil {
			t.Fatal(err)
		}
		for _, i := range r.GetItems() {
			if i.GetKind() == kind {
				return i
			}
		}
		return nil
	}
	this := registry.Year(time.Now().UnixMilli())
	last := uint32(this - 1)

	// The unit is entered; it has been there for years.
	code, contact := "91350100M000100Y43", "办公室 0571-0000"
	years := time.Date(this-3, 5, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	e := do(s.Change(registrar, &nodepb.ChangeUnitRequest{Id: "330000/unit", Change: registry.UnitEntered, CreditCode: &code, Contact: &contact, OnMillis: years}))
	if e.GetContact() != contact || e.GetUnit().GetName() != "某单位" || !e.GetRegistrant() || e.GetPriority() != 2 {
		t.Errorf("entry %v; want the contact, and the name that it is registered with", e)
	}

	// It hands in records of five years ago, which are to be transferred this year.
	old := intake.Record{Title: "收文", Metadata: []intake.Element{{Name: "年度", Value: fmt.Sprint(this - 5)}, {Name: "保管期限", Value: "5年"}}}
	first := c.Number(t, c.Hand(t, "330000/unit", old, "正文.txt", "一", time.Now()))
	c.Catalogued(t)
	end := registry.EndOfYear(this).UnixMilli()
	for _, kind := range []string{"transfer", "retention"} {
		if i := due(kind); i.GetCount() != 1 || i.GetUntilMillis() != end || i.GetSubject() != "330000/unit" {
			t.Errorf("%s is due: %v; want one record by the end of the year", kind, i)
		}
	}

	// It is renamed. What was certified before stays as it was certified, and the old name leads to it.
	name := "某委员会"
	do(s.Change(registrar, &nodepb.ChangeUnitRequest{Id: "330000/unit", Change: registry.UnitRenamed, Name: &name}))
	second := c.Number(t, c.Hand(t, "330000/unit", intake.Record{Title: "发文"}, "正文.txt", "二", time.Now()))
	for number, want := range map[string]string{first: "330000/unit 某单位", second: "330000/unit 某委员会"} {
		rec, err := c.ledger.State().RecordByNumber(number)
		if err != nil {
			t.Fatal(err)
		}
		if hidden, err := c.keys.OpenRecord(rec); err != nil || hidden.Fields["registrant"] != want {
			t.Errorf("record %s is of %q, %v; want %q", number, hidden.Fields["registrant"], err, want)
		}
	}
	found, err := s.List(registrar, &nodepb.ListUnitsRequest{Text: "某单位"})
	if err != nil || len(found.GetUnits()) != 1 || found.GetUnits()[0].GetUnit().GetName() != name {
		t.Errorf("units that were called 某单位: %v, %v", found, err)
	}

	// It has not reported for last year, then does: first with a slip, then well, then better.
	missing := func() string {
		t.Helper()
		r, err := s.Reports(registrar, &nodepb.ReportsRequest{Year: last})
		if err != nil || len(r.GetUnits()) != 1 {
			t.Fatalf("reports %v, %v; want the one unit", r, err)
		}
		return r.GetUnits()[0].GetNumber()
	}
	if i := due("report"); missing() != "" || i.GetCount() != 1 {
		t.Errorf("due: %v; want one report missing", i)
	}
	form := annual.Form{Year: int(last), Items: 40, DigitalRoom: true}
	report := func(amends, text string) digest.Digest {
		t.Helper()
		return c.Hand(t, "330000/unit", intake.Record{Title: "年度档案管理情况登记", Report: int(last), Amends: amends}, annual.FileName, text, time.Now())
	}
	slip := report("", strings.Replace(string(form.Encode()), "件数: 40", "件数: 四十", 1))
	if err := c.services.Pipeline.Inspect(t.Context(), slip); err != nil {
		t.Fatal(err)
	}
	if st := c.State(t, slip); st.Phase != intake.Returned || !strings.Contains(st.Reasons[0].Text, "line 5, 件数") {
		t.Errorf("a report with a slip is %s, %v; want it returned with the line", st.Phase, st.Reasons)
	}
	number := c.Number(t, report("", string(form.Encode())))
	if missing() != number || due("report") != nil {
		t.Errorf("report %s registered, and still missing", number)
	}
	again := &intake.Submission{Registrant: "330000/unit", Authority: "330000", Records: []intake.Record{{Title: "x", Report: int(last)}}}
	if err := recordinfo.MayReport(c.ledger.State(), again, digest.Of(nil)); !errors.Is(err, registry.ErrReported) || !strings.Contains(err.Error(), number) {
		t.Errorf("a second report: %v; want the number of the first", err)
	}
	form.Items = 41
	better := c.Number(t, report(number, string(form.Encode())))
	r, err := s.Reports(registrar, &nodepb.ReportsRequest{Year: last})
	if err != nil || r.GetUnits()[0].GetNumber() != better || !strings.Contains(r.GetUnits()[0].GetForm(), "件数: 41") {
		t.Errorf("reports %v, %v; want the second version", r, err)
	}
	c.Catalogued(t)
	if all, _, err := c.services.Catalogue.Statistics(t.Context()); err != nil || len(all) != 1 || all[0].Records != 2 {
		t.Errorf("statistics %v, %v; want the two records, and no report", all, err)
	}

	// It is merged into another unit, which may amend its records.
	heir := "某厅"
	do(s.Change(registrar, &nodepb.ChangeUnitRequest{Id: "330000/heir", Change: registry.UnitEntered, Name: &heir}))
	do(s.Change(registrar, &nodepb.ChangeUnitRequest{Id: "330000/unit", Change: registry.UnitEnded, Successors: []string{"330000/heir"}}))
	if _, err := c.Node.services.Ingest.Unit(unit); !errors.Is(err, registry.ErrUnitEnded) || !strings.Contains(err.Error(), "330000/heir") {
		t.Errorf("a unit that is no more hands in: %v; want its successor named", err)
	}
	c.credential(t, &nodepb.AddRegistrantRequest{Id: "330000/heir"})
	successor, err := c.ledger.State().Registrant("330000/heir")
	if err != nil || successor.GetName() != heir || successor.GetCredentialUntilMillis() <= time.Now().UnixMilli() {
		t.Fatalf("successor %v, %v", successor, err)
	}
	if _, err := c.ledger.State().MayAmend(successor, first); err != nil {
		t.Errorf("the successor may not amend: %v", err)
	}
	history := do(s.Show(registrar, &nodepb.ShowUnitRequest{Id: "330000/unit"}))
	var changes []string
	for _, v := range history.GetVersions() {
		changes = append(changes, v.GetUnit().GetChange()+" "+v.GetUnit().GetName()+" by "+v.GetBy())
	}
	if got, want := strings.Join(changes, "; "), "entered 某单位 by registrar@330000; renamed 某委员会 by registrar@330000; ended 某委员会 by registrar@330000"; got != want {
		t.Errorf("history %s; want %s", got, want)
	}
}

// credential has the centre register a unit's keys.
func (c *testCentre) credential(t *testing.T, req *nodepb.AddRegistrantRequest) {
	t.Helper()
	key, err := identity.LoadOrCreateKey(t.TempDir(), "client")
	if err != nil {
		t.Fatal(err)
	}
	if req.Csr, err = identity.CSR(key); err != nil {
		t.Fatal(err)
	}
	req.PublicKey = c.Unit.Public().(ed25519.PublicKey)
	if _, err := (c.Node.networkService()).AddRegistrant(c.Caller(t, "registrar", identity.Registrar), req); err != nil {
		t.Fatal(err)
	}
}

// A person's name stands nowhere in clear, and a person hands in once the authority has approved the application.
func TestVoluntaryPerson(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	s, registrar, person := units.RegistrantsServer{Service: c.Node.services.Units}, c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "p0001", identity.Registrant)
	c.credential(t, &nodepb.AddRegistrantRequest{Id: "330000/p0001", Person: "登记人甲", Contact: "某街道1号"})
	state := c.ledger.State()
	u, err := state.Unit("330000/p0001")
	if err != nil {
		t.Fatal(err)
	}
	r, err := state.Registrant("330000/p0001")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range []proto.Message{u, r} {
		if b, err := proto.Marshal(m); err != nil || bytes.Contains(b, []byte("登记人甲")) || bytes.Contains(b, []byte("某街道")) {
			t.Errorf("%T holds the name or address in clear, %v", m, err)
		}
	}
	if name, err := c.keys.NameOf(state, r); err != nil || name != "登记人甲" {
		t.Errorf("certificates would name %q, %v", name, err)
	}
	other := rpc.WithCaller(t.Context(), identity.Peer{Verified: true, Subject: identity.Subject{Network: "test", Code: "330200", Serial: 2, Account: "registrar", Roles: []identity.Role{identity.Registrar}}})
	for name, tt := range map[string]struct {
		ctx  context.Context
		want string
	}{"its registrar": {registrar, "登记人甲"}, "itself": {person, "登记人甲"}, "another city's registrar": {other, ""}} {
		e, err := s.Show(tt.ctx, &nodepb.ShowUnitRequest{Id: "330000/p0001"})
		if err != nil || e.GetPerson() != tt.want || e.GetUndisclosed() != (tt.want == "") || len(e.GetUnit().GetSealed()) > 0 {
			t.Errorf("%s sees %v, %v; want the name %q", name, e, err, tt.want)
		}
		if tt.ctx == person {
			continue
		}
		if found, err := s.List(tt.ctx, &nodepb.ListUnitsRequest{Area: "330000", Text: "登记人"}); err != nil || len(found.GetUnits()) != map[bool]int{true: 1}[tt.want != ""] {
			t.Errorf("%s finds by name %v, %v", name, found, err)
		}
	}
	if _, err := s.Show(person, &nodepb.ShowUnitRequest{Id: "330000/unit"}); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("a registrant sees another: %v", err)
	}
	if _, err := s.Apply(person, &nodepb.ApplicationRequest{Id: "330000/unit"}); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("a registrant applies for another: %v", err)
	}

	if _, err := s.Decide(other, &nodepb.ApplicationRequest{Id: "330000/p0001", Approve: true}); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("another city decides: %v", err)
	}
	if _, err := s.Change(registrar, &nodepb.ChangeUnitRequest{Id: "330000/登记人甲", Change: registry.UnitEntered}); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("an ID that no credential can have: %v", err)
	}

	mayHandIn := func(want error) {
		t.Helper()
		if _, err := c.Node.services.Ingest.Unit(person); !errors.Is(err, want) {
			t.Errorf("hand in: %v; want %v", err, want)
		}
	}
	decide := func(approve bool, reason string, want error) *nodepb.UnitEntry {
		t.Helper()
		e, err := s.Decide(registrar, &nodepb.ApplicationRequest{Id: "330000/p0001", Approve: approve, Reason: reason})
		if !errors.Is(err, want) {
			t.Errorf("Decide(%v, %q): %v; want %v", approve, reason, err, want)
		}
		return e
	}
	apply := func() {
		t.Helper()
		if _, err := s.Apply(person, &nodepb.ApplicationRequest{Reason: "家谱"}); err != nil {
			t.Fatal(err)
		}
	}
	mayHandIn(registry.ErrNotApproved)
	decide(true, "", registry.ErrUnitState)
	apply()
	if all, err := c.services.Units.DueUnits(time.Now(), time.Now()); err != nil || len(all) != 1 || all[0].GetKind() != "application" {
		t.Errorf("due: %v, %v; want the application", all, err)
	}
	decide(false, " ", rpc.ErrInvalid)
	if e := decide(false, "请补充身份证明", nil); e.GetReason() != "请补充身份证明" {
		t.Errorf("refused with %q", e.GetReason())
	}
	mayHandIn(registry.ErrNotApproved)
	apply()
	decide(true, "", nil)
	mayHandIn(nil)
	if r, err := s.Reports(registrar, &nodepb.ReportsRequest{Year: uint32(registry.Year(time.Now().UnixMilli()))}); err != nil || len(r.GetUnits()) != 1 {
		t.Errorf("units that have to report: %v, %v; want none of the volunteers", r, err)
	}
}
