package integration

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

// centreWithCopy returns a centre with one record, and the directory of its copy at centre 330100.
func centreWithCopy(t *testing.T) (*testCentre, string) {
	t.Helper()
	c := newTestCentre(t)
	c.RegisteredRecords(t, "one")
	return c, c.copyHolder(t, "330100")
}

// leadAhead registers one command under a clock that is ahead, and corrects the clock.
func (c *testCentre) leadAhead(t *testing.T, by time.Duration) {
	t.Helper()
	entry, err := registry.EncodeEntry(&registrypb.Command{
		AtMillis: time.Now().Add(by).UnixMilli(), Kind: &registrypb.Command_PutPlan{PutPlan: &registrypb.Plan{Centre: "330000"}},
	})
	must(t, err)
	_, _, err = c.Raft.Propose(t.Context(), entry)
	must(t, err)
}

func (c *testCentre) wantVerdict(t *testing.T, requirement string, want drill.Verdict) {
	t.Helper()
	d, err := c.Dossiers.Write(c.Caller(t, "registrar", identity.Registrar), nil)
	must(t, err)
	for _, row := range d.GetRows() {
		if row.GetId() == requirement && row.GetVerdict() == string(want) {
			return
		}
	}
	t.Errorf("the dossier's %s is not %s: %v", requirement, want, d.GetRows())
}

func TestADrillUnderAClockThatWasAheadHidesNoLaterFailure(t *testing.T) {
	t.Parallel()
	c, dir := centreWithCopy(t)
	c.Config.DrillEvery = time.Hour
	c.RewireServices(t)
	must(t, c.Recovery.DrillDue(t.Context(), time.Now().Add(3*time.Hour)))
	c.wantVerdict(t, "drill", drill.Met)

	must(t, os.RemoveAll(filepath.Join(dir, "data")))
	c.DrillReport(t, false)
	c.wantVerdict(t, "drill", drill.NotMet)
	if _, result, err := recovery.LastDrill(c.Ledger.State(), c.Keys, "330000"); err != nil || result != string(drill.Failed) {
		t.Errorf("the last drill: %s, %v; want the one that failed", result, err)
	}
}

func TestTheDossierHasWhatIsDatedAhead(t *testing.T) {
	t.Parallel()
	c, dir := centreWithCopy(t)
	c.DrillReport(t, false)
	c.wantVerdict(t, "drill", drill.Met)
	c.wantVerdict(t, "offsite", drill.Met)

	c.leadAhead(t, 72*time.Hour)
	rec := c.RegisteredRecords(t, "two")[0]
	c.wantVerdict(t, "offsite", drill.NotMet)

	must(t, os.RemoveAll(filepath.Join(dir, "data")))
	c.DrillReport(t, false)
	c.wantVerdict(t, "drill", drill.NotMet)

	// A failure that is dated ahead counts. A pass may be older than its date says.
	for i, kind := range []life.Event{life.FixityFailed, life.FixityOK} {
		c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: &registrypb.Event{
			Id: []byte("0123456789abcdef"), Kind: string(kind), Repository: rec.GetRepository(), ManifestSequence: rec.GetManifestSequence(),
			Centre: "330000", AtMillis: time.Now().Add(time.Duration(i+1) * time.Hour).UnixMilli(),
		}}})
	}
	c.wantVerdict(t, "fixity", drill.NotMet)
}

func TestACentreCanBeInvitedWhileTheRegistryIsAhead(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.leadAhead(t, 2*365*24*time.Hour)

	operator := c.Caller(t, "operator", identity.Operator)
	reply, err := cluster.NetworkServer{Service: c.Cluster}.Invite(operator, &nodepb.InviteRequest{Code: "330100", ValidSeconds: 60})
	must(t, err)
	if left := time.Until(time.UnixMilli(reply.GetExpiresAtMillis())); left <= 0 || left > time.Minute {
		t.Errorf("the invitation ends in %s; want a minute", left)
	}
}

func TestAReceiptThatIsDatedAheadCountsFromItsRegistration(t *testing.T) {
	t.Parallel()
	c, _ := centreWithCopy(t)
	receipts, err := c.Ledger.State().Receipts(fixture.Owned)
	must(t, err)
	r := receipts[0]
	r.VerifiedAtMillis, r.RegisteredAtMillis = time.Now().AddDate(0, 0, 40).UnixMilli(), 0
	r.Signature = ed25519.Sign(fixture.ReceiptKeyOf("330100"), registry.ReceiptStatement(r))
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: r}}})

	safety, err := c.Offsite.Safety(t.Context())
	must(t, err)
	if x := safety.GetRepositories()[0]; x.GetCopies() != 1 {
		t.Errorf("the copy does not count: %v", x)
	}
}

func TestADrillDateThatIsAheadIsDroppedBeforeItComes(t *testing.T) {
	t.Parallel()
	c, dir := centreWithCopy(t)
	stored := map[string]offsite.Drilled{"330100": {At: time.Now().AddDate(0, 0, 40)}}
	must(t, datadir.SaveProgress(c.Config, datadir.Drilled, fixture.Owned, stored))

	must(t, os.RemoveAll(filepath.Join(dir, "data")))
	c.DrillReport(t, false)
	clear(stored)
	must(t, datadir.LoadProgress(c.Config, c.Log, datadir.Drilled, fixture.Owned, &stored))
	if d := stored["330100"]; !d.At.IsZero() || d.Problem == "" {
		t.Errorf("stored: %+v; want the failure without a date", d)
	}
}
