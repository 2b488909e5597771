package integration

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

func newSealingKey(t *testing.T) *identity.SealingKey {
	t.Helper()
	k, err := identity.LoadOrCreateSealingKey(filepath.Join(t.TempDir(), "sealing.key"))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// A repository made after the keys were split cannot be opened any more. It must not take the others with it. The shares count also
// when somebody has split again since.
func TestRecoveryGoesOnWithoutAPasswordThatIsInNoEscrow(t *testing.T) {
	t.Parallel()
	const escrowed, late = "330000-standard-1", "330000-permanent-1"
	fsm, err := registry.NewFSM(filepath.Join(t.TempDir(), "state"), registry.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := fsm.Close(); err != nil {
			t.Error(err)
		}
	}()
	var secret identity.Secret
	secret[0] = 1
	old := newSealingKey(t)
	bundle, err := escrow.Bundle{Centre: "330000", Sealing: []string{old.Secret()}, Passwords: map[string]string{escrowed: "password"}}.Seal(secret)
	if err != nil {
		t.Fatal(err)
	}
	_, vkey, err := tlog.GenerateLogKey(fixture.Origin)
	if err != nil {
		t.Fatal(err)
	}
	repository := func(class string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutRepository{PutRepository: &registrypb.PutRepository{
			Repository: &registrypb.Repository{Id: registry.RepositoryID("330000", class, 1), Owner: "330000", Class: class, Epoch: 1},
		}}}
	}
	commands := []*registrypb.Command{fixture.Founding(t, vkey), repository("standard"), repository("permanent"), {Kind: &registrypb.Command_PutEscrow{
		PutEscrow: &registrypb.PutEscrow{Code: "330000", Bundle: bundle, Threshold: 2, Shares: 2},
	}}, {Kind: &registrypb.Command_PutEscrow{
		PutEscrow: &registrypb.PutEscrow{Code: "330000", Bundle: []byte("of a thief, or its shares are ashes"), Threshold: 2, Shares: 2},
	}}}
	for _, c := range commands {
		c.AtMillis = 1_790_000_000_000
	}
	data, err := registry.EncodeEntry(commands...)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range fsm.Apply(&raft.Log{Index: 1, Data: data}).([]registry.Result) {
		if err := r.Err(); err != nil {
			t.Fatal(err)
		}
	}
	cfg := config.Config{DataDir: t.TempDir(), Centre: "330000"}
	n := servicetest.Bare(cfg)
	n.ServerID, n.Ledger = "330000-1", ledger.New(nil, fsm, nil, "330000-1", nil, n.Log)
	if n.Keys, err = keyring.Load(cfg, fixture.Origin, nil); err != nil {
		t.Fatal(err)
	}
	n.Rewire(t)
	recovering := func(want bool) {
		t.Helper()
		if got, err := n.Repos.Recovering(); got != want || err != nil {
			t.Errorf("Recovering() = %t, %v; want %t", got, err, want)
		}
	}
	recovering(true)
	if err := recovery.NewSession(n.Recovery, nil, servicetest.Quiet).Keys(&identity.Secret{2}); !errors.Is(err, rpc.ErrInvalid) || !strings.Contains(err.Error(), "none of the 2") {
		t.Errorf("keys with other shares = %v; want ErrInvalid", err)
	}
	for range 2 { // a recovery may be repeated
		r := recovery.NewSession(n.Recovery, nil, servicetest.Quiet)
		if err := r.Keys(&secret); err != nil {
			t.Fatalf("keys: %v; want it to go on", err)
		}
		if !strings.Contains(r.NoKey[late], "split 1") || len(r.NoKey) != 1 {
			t.Errorf("without key: %v; want %s alone, and the split", r.NoKey, late)
		}
		if r.Report.GetSplit() != 1 || r.Report.GetSplits() != 2 {
			t.Errorf("the shares belong to split %d of %d; want 1 of 2", r.Report.GetSplit(), r.Report.GetSplits())
		}
	}
	if b, err := os.ReadFile(datadir.RepositoryPasswordPath(cfg, escrowed)); err != nil || string(b) != "password\n" {
		t.Errorf("password of %s = %q, %v", escrowed, b, err)
	}
	if _, err := os.Stat(datadir.RepositoryPasswordPath(cfg, late)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s has a password, %v; none would open it", late, err)
	}
	recovering(true) // until the files are back
	if err := os.Remove(n.Repos.RecoveringMark(escrowed)); err != nil {
		t.Fatal(err)
	}
	recovering(false)
	if _, err := n.Repos.Registered(t.Context(), late); !errors.Is(err, rpc.ErrLost) {
		t.Errorf("load of a repository whose key is lost = %v; want ErrLost", err)
	}
	// What is registered from now on is sealed to a key that the bundle does not have.
	if got, err := n.Recovery.NotEscrowed(); err != nil || len(got) != 1 || !strings.Contains(got[0].Error(), "sealing key") {
		t.Errorf("notEscrowed() = %q, %v; want the new sealing key alone, a split would not help the lost repository", got, err)
	}
	if err := n.Recovery.NoteEscrowed(escrow.Bundle{Sealing: n.Keys.SealingSecrets(), Passwords: map[string]string{escrowed: "password"}}); err != nil {
		t.Fatal(err)
	}
	if got, err := n.Recovery.NotEscrowed(); err != nil || len(got) != 0 {
		t.Errorf("notEscrowed() after another split = %q, %v; want none", got, err)
	}
}

// A centre that was lost before its first split has no shares to recover with. It must not stand still for ever.
func TestRecoverWithoutKeys(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := servicetest.IDOf(t, c.Submit(t, "one"))
	c.Accept(t, id)
	c.Register(t)
	c.Certify(t)
	number := c.RecordsOf(t, id)[0].GetNumber()
	c.Permit(t, "unit")
	c.Burn(t)
	ctx := c.Caller(t, "operator", identity.Operator)
	if _, err := c.Recovery.Recover(ctx, &identity.Secret{1}, nil, servicetest.Quiet); !errors.Is(err, rpc.ErrLost) || !strings.Contains(err.Error(), "--without-keys") {
		t.Fatalf("Recover = %v; want ErrLost and the way out", err)
	}
	if recovering, err := c.Repos.Recovering(); !recovering || err != nil {
		t.Errorf("Recovering = %t, %v; want nothing given up by mistake", recovering, err)
	}
	report, err := c.Recovery.Recover(ctx, nil, nil, servicetest.Quiet)
	if err != nil || len(report.GetLost()) != 1 || !strings.Contains(report.GetLost()[0], number) {
		t.Fatalf("Recover without keys = %v, %v; want record %s lost", report, err, number)
	}
	safety, err := c.Offsite.Safety(t.Context())
	if p := safety.GetRecovery(); err != nil || p.GetPhase() != "done" || p.GetLost() != 1 {
		t.Errorf("others are told %v", p)
	}
	other := servicetest.IDOf(t, c.Submit(t, "two"))
	if r := c.Submit(t, "one"); r.GetExisting() || r.GetReceipt() == nil {
		t.Errorf("answer to what was lost: %v; want a receipt for new bytes", r)
	}
	for _, id := range []digest.Digest{id, other} {
		c.Accept(t, id)
	}
	c.Register(t)
	c.Readable(t, other, "two")
	if s := c.Phase(t, id, intake.Returned); !strings.Contains(s.Reasons[0].Way, "new number") || !c.Losses.Has(number) {
		t.Errorf("it is returned with %v, lost %t; want the way to a new number, and the old one lost", s.Reasons, c.Losses.Has(number))
	}

	// The way that the unit is told. Unlike an enrolment, the fixture has registered no new sealing key.
	(&capturedCentre{Centre: c.Centre, t: t}).retireKeys()
	sub := fixture.Submission("one")
	sub.Batch = "again"
	anew := c.Receive(t, sub, "one")
	c.Accept(t, anew)
	c.Register(t)
	c.Certify(t)
	must(t, c.Restore(t, c.RecordsOf(t, anew)[0].GetNumber()))
	records := c.RecordsServer()
	v, err := records.PrepareCancellation(c.Caller(t, "registrar", identity.Registrar), &nodepb.PrepareCancellationRequest{Number: number, Reason: "密钥丢失"})
	must(t, err)
	_, err = records.Cancel(c.Caller(t, "deputy", identity.Registrar), &nodepb.CancelRequest{Number: number, Seed: v.GetRecord().GetCancellation().GetSeed()})
	must(t, err)

	// The unit's entry is sealed to the lost key too.
	correct := func(contact string) error {
		req := &nodepb.ChangeUnitRequest{Id: "330000/unit", Change: registry.UnitCorrected, Reason: "密钥丢失", Contact: &contact}
		return errorOf(units.RegistrantsServer{Service: c.Units}.Change(c.Caller(t, "registrar", identity.Registrar), req))
	}
	wantErrors(t, []refusal{{"without a contact", correct(""), rpc.ErrState}, {"with a new contact", correct("办公室"), nil}})
}

// A full disk keeps a recovery from replacing a file, and makes no record a lost one.
func TestRecoveryWithATroubleOfItsOwn(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := servicetest.IDOf(t, c.Submit(t, "one"))
	c.Accept(t, id)
	c.Register(t)
	c.Certify(t)
	c.LosePacks(t)
	for _, why := range []error{chunkstore.ErrFull, filestore.ErrUnhealed} {
		c.HealWith(func(_ context.Context, _ string, name chunkstore.Name, cause error) error {
			return fmt.Errorf("%s could not be fetched: %w: %w", name, why, cause)
		})
		r := recovery.NewSession(c.Recovery, nil, servicetest.Quiet)
		if holds, known := r.VerifyRecord(t.Context(), c.RecordsOf(t, id)[0]); holds || known || len(r.Report.GetLost()) > 0 || len(c.Losses.Alarms()) > 0 {
			t.Errorf("with %v: holds %t, known %t, lost %v, alarms %v; want nobody to know", why, holds, known, r.Report.GetLost(), c.Losses.Alarms())
		}
	}
}

// A centre can be lost between a registration and its certificate.
func TestRecoveryReadsARecordWithoutACertificate(t *testing.T) {
	t.Parallel()
	for _, lost := range []bool{false, true} {
		c := newTestCentre(t)
		id := c.Accepted(t, "one")
		c.Register(t)
		if lost {
			c.LosePacks(t)
		}
		r, rec := recovery.NewSession(c.Recovery, nil, servicetest.Quiet), c.RecordsOf(t, id)[0]
		holds, known := r.VerifyRecord(t.Context(), rec)
		if holds || known != lost || c.Losses.Has(rec.GetNumber()) != lost || (len(r.Report.GetLost()) > 0) != lost {
			t.Errorf("lost %t: holds %t, known %t, report %v, alarms %v", lost, holds, known, r.Report, c.Losses.Alarms())
		}
		if (len(r.Report.GetMismatches()) > 0) != lost {
			t.Errorf("lost %t: want a mismatch only if it is lost: %v", lost, r.Report)
		}
	}
}
