package node

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/admin/setup"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// holdAll makes an agreement with a new member at a place, and returns a function by which that gives its receipt for all there is.
func (c *testCentre) holdAll(t *testing.T, code string, longitudeE6, latitudeE6 int32) (receipt func()) {
	t.Helper()
	m := fixture.MemberOf(t, code)
	m.LongitudeE6, m.LatitudeE6 = longitudeE6, latitudeE6
	_, serial, err := registry.ParseServerID(c.Enrol(t, m))
	fixture.Must(t, err)
	for _, by := range []string{"330000", code} {
		c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: by,
			Agreement: &registrypb.Agreement{Id: code, Owner: "330000", Holder: code}}}})
	}
	return func() {
		head, err := c.ledger.State().Head(fixture.Owned)
		fixture.Must(t, err)
		r := &registrypb.Receipt{Repository: fixture.Owned, Manifest: head.GetDigest(), ManifestSequence: head.GetSequence(), Holder: code,
			HolderSerial: serial, SetRoot: head.GetSetRoot(), Files: head.GetFiles(), SizeBytes: head.GetSizeBytes(),
			VerifiedAtMillis: time.Now().UnixMilli()}
		r.Signature = ed25519.Sign(fixture.ReceiptKeyOf(code), registry.ReceiptStatement(r))
		c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: r}}})
	}
}

func TestAllThatSpeakOfCopiesAgree(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(cfg *config.Config) { cfg.Longitude, cfg.Latitude = 0, 0 })
	ctx := c.Caller(t, "custodian", identity.Custodian)
	safety := func() *nodepb.SafetyReply {
		t.Helper()
		c.Catalogued(t)
		s, err := operationService{n: c.Node}.Safety(ctx, nil)
		fixture.Must(t, err)
		return s
	}
	ticked := func() bool {
		t.Helper()
		list, err := setup.Server{Service: c.services.Setup}.Checklist(ctx, nil)
		fixture.Must(t, err)
		return slices.ContainsFunc(list.GetSteps(), func(s *nodepb.ChecklistStep) bool { return s.GetKind() == "copies" && s.GetDone() })
	}
	said := func(all []*nodepb.CopyStanding) (out []string) {
		for _, x := range all {
			out = append(out, fmt.Sprint(x.GetCentre(), x.GetObstacle(), x.GetNear()))
		}
		return out
	}
	receipts := []func(){c.holdAll(t, "330100", 120_209_000, 30_246_000), c.holdAll(t, "330300", 120_672_100, 28_000_600)}
	outlook := safety().GetOutlook()
	if ticked() || outlook.GetMet() || len(outlook.GetStandings()) != 3 {
		t.Errorf("an empty centre without coordinates has its step ticked: %t, and expects %v", ticked(), outlook)
	}
	number := c.RegisteredRecords(t, "one")[0].GetNumber()
	if r := safety().GetRepositories()[0]; r.GetCounted() != 1 || r.GetStandings()[1].GetObstacle() != "no_receipt" {
		t.Errorf("before any receipt: %v", r)
	}
	for _, give := range receipts {
		give()
	}

	agree := func(remote uint32, met bool) []string {
		t.Helper()
		r := safety().GetRepositories()[0]
		if r.GetCopies() != 2 || r.GetCounted() != 3 || r.GetRemote() != remote || r.GetMet() != met {
			t.Errorf("%v; want two whole copies, %d remote, met: %t", r, remote, met)
		}
		alarmed := slices.ContainsFunc(c.allAlarms(time.Now()), func(a alarm.Alarm) bool { return a.Kind == alarm.Shortfall })
		due, err := c.services.Offsite.DueCopies(time.Time{}, time.Time{})
		fixture.Must(t, err)
		facts, err := assignment.Read(&c.ledger.State().Reader)
		fixture.Must(t, err)
		own, err := c.ledger.State().Repository(fixture.Owned)
		fixture.Must(t, err)
		above, err := c.services.Offsite.Confirmed(facts, own)
		fixture.Must(t, err)
		if alarmed == met || len(due) == 0 != met || ticked() != met || above.BelowClass == met || above.Copies != r.GetCounted() {
			t.Errorf("met: %t, but alarm: %t, due: %v, checklist: %t, to the superior: %+v", met, alarmed, due, ticked(), above)
		}
		for _, short := range r.GetShortfalls() {
			if short.GetLack() != "remote" || short.GetHave() != r.GetRemote() || short.GetWant() != r.GetRemoteWanted() {
				t.Errorf("the alarm says %v of %v", short, r)
			}
		}
		record, err := c.RecordsServer().Show(ctx, &nodepb.ShowRecordRequest{Number: number})
		fixture.Must(t, err)
		var ofRecord []*nodepb.CopyStanding
		for _, x := range record.GetCopies() {
			ofRecord = append(ofRecord, x.GetStanding())
		}
		plan, err := offsite.PlacementServer{Service: c.services.Offsite}.Plan(ctx, &nodepb.PlanRequest{Candidates: true})
		fixture.Must(t, err)
		candidates := slices.DeleteFunc(plan.GetCandidates(), func(x *nodepb.CopyStanding) bool { return x.GetClass() != "standard" })
		want := said(r.GetStandings())
		if !slices.Equal(said(ofRecord), want) || !slices.Equal(said(candidates), want[1:]) {
			t.Errorf("the centre says %q, the record %q, and the candidates %q", want, said(ofRecord), said(candidates))
		}
		return want
	}
	if got := agree(0, false); !slices.Equal(got, said(outlook.GetStandings())) || got[2] != "330300[own_place]" {
		t.Errorf("without coordinates %q; the outlook was %v", got, outlook)
	}

	placed := c.cfg
	placed.Longitude, placed.Latitude = 120.1536, 30.2875
	c.cfg.Reload(placed)
	_, err := c.services.Offsite.DeclareNow(t.Context())
	fixture.Must(t, err)
	if got := agree(1, true); !strings.HasSuffix(got[1], "too_near]") || got[2] != "330300[]" {
		t.Errorf("with coordinates %q", got)
	}
}

func TestSafetyTellsOfTheHoldingsWhatTheCallerCouldFindOut(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.RegisteredRecords(t, "one", "two")
	c.ListItems(t)
	c.Indexed(t, c.services.Search)
	c.Catalogued(t)
	for role, want := range map[identity.Role][2]uint64{identity.Custodian: {2, 2}, identity.Operator: {0, 2}, identity.Security: {0, 0}} {
		s, err := operationService{n: c.Node}.Safety(c.Caller(t, string(role), role), nil)
		fixture.Must(t, err)
		h := s.GetHoldings()
		if got := [2]uint64{h.GetItems(), h.GetRecords()}; got != want || h.Items != nil != (want[0] > 0) || h.GetSizeBytes() > 0 != (want[1] > 0) {
			t.Errorf("%s is told %v; want %v items and records", role, h, want)
		}
		if s.GetEscrow() != "none" || s.GetDrilledAtMillis() != 0 {
			t.Errorf("%s is told of an escrow or a drill: %v", role, s)
		}
	}
}
