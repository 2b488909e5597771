package integration

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// bring reads a carrier into the centre.
func (c *testCentre) bring(t *testing.T, dir string) *servicetest.BringStream {
	t.Helper()
	s := servicetest.NewBringStream(t, c.Caller(t, "operator", identity.Operator), dir)
	must(t, recovery.RecoveryServer{Service: c.Recovery}.Bring(s))
	return s
}

// addStrayPack puts a pack on a disc that is in no manifest any more, and returns its ID.
func addStrayPack(t *testing.T, disc string) string {
	t.Helper()
	stray := digest.Of([]byte("destroyed since")).Hex()
	place := filepath.Join(disc, "data", fixture.Owned, "data", stray[:2], stray)
	must(t, os.MkdirAll(filepath.Dir(place), 0o700), os.WriteFile(place, []byte("destroyed since"), 0o600))
	return stray
}

// writeDisc writes the whole repository to one carrier, and returns its directory.
func (c *testCentre) writeDisc(t *testing.T) string {
	t.Helper()
	l := &servicetest.LoadStream{Ctx: c.Caller(t, "wang", identity.Custodian), Dir: t.TempDir(), Number: "K-A"}
	must(t, offsite.CarriersServer{Service: c.Offsite}.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: l.Number}, l))
	return l.Dir
}

// A centre that burnt down comes back from its discs, whatever their order. Before that is done, a record can be had that is back.
func TestCentreComesBackFromCarriersAlone(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	var numbers []string
	for _, text := range []string{"one", "two", "three"} {
		id := c.Accepted(t, text)
		c.Register(t)
		numbers = append(numbers, c.RecordsOf(t, id)[0].GetNumber())
	}
	c.Certify(t)
	secret := identity.Secret{1}
	if err := c.Recovery.Escrow(t.Context(), secret, 2, 3); err != nil {
		t.Fatal(err)
	}
	custodian := c.Caller(t, "wang", identity.Custodian)
	var discs []string
	for {
		l := &servicetest.LoadStream{Ctx: custodian, Dir: t.TempDir(), Number: "K-" + string(rune('A'+len(discs)))}
		err := offsite.CarriersServer{Service: c.Offsite}.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1<<20 + 8*40<<10, Number: l.Number}, l)
		if errors.Is(err, rpc.ErrState) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		description, err := l.Written.Encode()
		if err == nil {
			_, err = offsite.CarriersServer{Service: c.Offsite}.Report(custodian, &nodepb.ReportCarrierRequest{Description: description, Read: true})
		}
		if err != nil {
			t.Fatal(err)
		}
		discs = append(discs, l.Dir)
	}
	if len(discs) < 3 {
		t.Fatalf("%d discs; want several", len(discs))
	}
	c.Permit(t, "unit")
	c.Burn(t)

	if err := c.Restore(t, numbers[2]); !errors.Is(err, rpc.ErrRecovering) {
		t.Errorf("Restore before the keys are back = %v; want ErrRecovering", err)
	}
	if err := recovery.NewSession(c.Recovery, nil, servicetest.Quiet).Keys(&secret); err != nil { // a recovery that has just begun
		t.Fatal(err)
	}
	if err := c.Restore(t, numbers[2]); !errors.Is(err, rpc.ErrRecovering) || len(c.Losses.Alarms()) > 0 {
		t.Errorf("Restore before any disc was read = %v, alarms %q; want ErrRecovering, and nothing lost", err, c.Losses.Alarms())
	}
	if why, err := c.Repos.Closed(fixture.Owned); err != nil || why != "" {
		t.Errorf("asking too early has closed the repository: %q, %v", why, err)
	}
	stray := addStrayPack(t, discs[0])
	for i := range discs {
		if s := c.bring(t, discs[len(discs)-1-i]); s.Stored == 0 || len(s.Faults) > 0 {
			t.Errorf("disc %d brought %d files, faults %q", i, s.Stored, s.Faults)
		}
	}
	if s := c.bring(t, discs[0]); s.Stored != 0 {
		t.Errorf("read again the first disc brought %d files; want none", s.Stored)
	}
	if err := c.Restore(t, numbers[2]); err != nil {
		t.Errorf("Restore while the recovery is under way = %v", err)
	}
	if recovering, err := c.Repos.Recovering(); err != nil || !recovering {
		t.Errorf("Recovering = %t, %v; want the recovery still to be done", recovering, err)
	}
	report, err := c.Recovery.Recover(c.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet)
	if err != nil || report.GetRecords() != 3 || len(report.GetLost())+len(report.GetMismatches())+len(report.GetSources()) > 0 {
		t.Errorf("Recover = %v, %v; want 3 records, and nobody asked", report, err)
	}
	own, err := c.Repos.Registered(t.Context(), fixture.Owned)
	if err != nil {
		t.Fatal(err)
	}
	strayed := func() bool {
		_, err := os.Stat(filepath.Join(own.Files.Dir(), "data", stray[:2], stray))
		return err == nil
	}
	if strayed() {
		t.Error("what no manifest names has come back")
	}
	if s := c.bring(t, discs[0]); s.Stored != 0 || strayed() {
		t.Errorf("a whole repository has taken %d files", s.Stored)
	}
}

// A plan is there for whoever needs it, also at another centre.
func TestPlan(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.Accepted(t, "one")
	c.Register(t)
	c.copyHolder(t, "330100")
	ctx := c.Caller(t, "operator", identity.Operator)
	s := recovery.RecoveryServer{Service: c.Recovery}
	if _, err := s.ChangePlan(ctx, &nodepb.ChangePlanRequest{Contacts: []string{"值班室"}, Shares: []string{"1号：馆长"}}); err != nil {
		t.Fatal(err)
	}
	r, err := s.Plan(ctx, &nodepb.RecoveryPlanRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"contacts":["值班室"]`, `"holders":[{"code":"330100","backups":1`, `"peers":[{"code":"330100"`, `"carriers_sealed":false`,
	} {
		if !strings.Contains(string(r.GetPlan()), want) {
			t.Errorf("the plan lacks %s: %s", want, r.GetPlan())
		}
	}
	if _, err := s.Plan(ctx, &nodepb.RecoveryPlanRequest{Centre: "330282"}); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("plan of a centre that was never there = %v; want ErrNotFound", err)
	}
}
