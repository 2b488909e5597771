package integration

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Records on every side of a change of keys get certificates that hold, also those whose decision was signed with the old key and whose
// registration came late.
func TestRotateKeysWhileRecordsComeIn(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	before := c.Accepted(t, "before")
	c.Register(t)
	c.Certify(t)
	early := c.RecordsOf(t, before)[0].GetNumber()
	first := c.CertificateOf(t, early)
	kept, err := c.Ledger.State().Policy() // what somebody has kept since
	if err != nil {
		t.Fatal(err)
	}
	unsigned := c.Accepted(t, "registered before, certified after")
	c.Register(t)
	old, err := c.Keys.Signing()
	if err != nil {
		t.Fatal(err)
	}
	late := c.Accepted(t, "decided before, registered after")
	c.Snapshotted(t, late, func(r *registrypb.RegisterSubmission) { r.Vkey = old.VKey })

	c.Rotate(t)
	now, err := c.Keys.Signing()
	if err != nil || now.VKey == old.VKey {
		t.Fatalf("Signing = %v, %v; want new keys", now, err)
	}
	c.Register(t)
	c.Certify(t)
	c.Certify(t)
	text, err := tlog.FormatHistory(mustLinks(t, c.Ledger.State()))
	if err != nil {
		t.Fatal(err)
	}
	links, err := tlog.ParseHistory(text)
	if err != nil {
		t.Fatal(err)
	}
	trail, err := kept.Follow(links)
	if err != nil {
		t.Fatal(err)
	}
	for _, number := range []string{early, c.RecordsOf(t, unsigned)[0].GetNumber(), c.RecordsOf(t, late)[0].GetNumber()} {
		raw := c.CertificateOf(t, number)
		var refused []error
		for _, p := range trail.Policies {
			_, err := certificate.Verify(raw, p)
			refused = append(refused, err)
		}
		if !slices.Contains(refused, nil) {
			t.Errorf("certificate %s under the kept policy and the history: %v", number, errors.Join(refused...))
		}
	}
	if !bytes.Equal(c.CertificateOf(t, early), first) {
		t.Error("a certificate from before the change is another one now")
	}

	// The old keys go as soon as nothing needs them, and a node that starts again finds the new ones.
	if err := c.Cluster.TendKeysOnce(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(c.Config.Path("keys", "cosigner.key")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the old cosigner key is still there: %v", err)
	}
	again, err := keyring.Load(c.Config, fixture.Origin, c.RegisteredMember)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := again.Signing(); err != nil || got.VKey != now.VKey || len(again.Before(now)) != 0 {
		t.Errorf("after a restart: %v, %v; want the new keys alone", got, err)
	}
}

func mustLinks(t *testing.T, state *registry.State) []tlog.PolicyLink {
	t.Helper()
	links, err := state.PolicyHistory()
	if err != nil {
		t.Fatal(err)
	}
	return links
}

// A disk that was put back to before the change has no key that counts, and says so instead of signing.
func TestOldDiskDoesNotSign(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	old := t.TempDir()
	servicetest.CopyPrivate(t, filepath.Join(old, "keys"), c.Config.Path("keys"))
	c.Rotate(t)
	c.Config.DataDir = old
	c.ReloadKeys(t)
	if _, err := c.Keys.Signing(); !errors.Is(err, rpc.ErrState) || !strings.Contains(err.Error(), "enrolled again") {
		t.Errorf("Signing = %v; want the centre to be enrolled again", err)
	}
}

func TestAutoApprovalOutlivesNewKeys(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	if err := c.Cluster.SignApproval(approval.Policy{Name: "daily", Registrant: "*", Results: []string{"PASS"}, ValidUntil: time.Now().Add(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	c.Rotate(t)
	now, err := c.Keys.Signing()
	if err != nil {
		t.Fatal(err)
	}
	if a, err := approval.Load(c.Config, now.VKey); err != nil || a == nil || a.Name != "daily" {
		t.Errorf("loadApproval = %v, %v; want the policy, signed with the new key", a, err)
	}
	if err := c.Cluster.SignApproval(approval.Policy{Name: "weekly", Registrant: "*", Results: []string{"PASS"}, ValidUntil: time.Now().Add(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	if a, err := approval.Load(c.Config, now.VKey); err != nil || a.Name != "weekly" {
		t.Errorf("loadApproval = %v, %v; want what was signed on the command line", a, err)
	}
}

// The log's key changes without a word from anybody when one leaves who knows it, and the log goes on meanwhile.
func TestLogKeyFollowsTheVoters(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	c.BeginLog(t)
	p := c.Checkpoint.NewPublisher()
	logKey := func() string {
		t.Helper()
		policy, err := c.Ledger.State().Policy()
		if err != nil {
			t.Fatal(err)
		}
		return policy.Spec().Logs[0].VKey
	}
	tend := func() {
		t.Helper()
		if err := c.Cluster.TendKeysOnce(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Grow(t, 1)
		if err := p.Publish(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	// Registry time stands still after a leader whose clock was ahead.
	ahead := fixture.NoteKeys()
	ahead.AtMillis = time.Now().Add(30 * time.Minute).UnixMilli()
	entry, err := registry.EncodeEntry(ahead)
	if err == nil {
		_, _, err = c.Raft.Propose(t.Context(), entry)
	}
	if err != nil {
		t.Fatal(err)
	}
	tend()
	first := logKey()
	skey, err := c.Keys.LogKey(first)
	if err != nil {
		t.Fatal(err)
	}
	size := c.Ledger.State().Size()
	certificate := tlog.FormatProof(tlog.ProofFile{Checkpoint: fixture.SignedAt(t, skey, size, fixture.RootAt(t, c.Ledger.State(), size))})
	leaver := fixture.MemberOf(t, "330100")
	leaver.SealedLogKey = []byte("sealed")
	id := c.Enrol(t, leaver)
	c.ChangeVote(t, id, nil)
	for range 4 { // another key, sealed; confirmed; noted; proven
		tend()
	}
	second := logKey()
	if second == first {
		t.Error("the log keeps the key of a voter that has left")
	}
	tend()
	if logKey() != second {
		t.Error("the log changes its key without a reason")
	}
	if _, err := (c.NetworkServer()).RotateLogKey(c.Caller(t, "operator", identity.Operator), &nodepb.RotateLogKeyRequest{}); err != nil {
		t.Fatal(err)
	}
	if alarms, err := c.Cluster.AwaitedForLogKey(time.Now().Add(time.Hour)); err != nil || len(alarms) != 1 || !strings.Contains(alarms[0].Error(), c.ServerID) {
		t.Errorf("alarms %q, %v; want the voter that has not confirmed the key", alarms, err)
	}
	if err := os.Remove(c.Config.Path("keys", "log.key")); err != nil { // it is sealed in the registry too
		t.Fatal(err)
	}
	for range 3 {
		tend()
	}
	if logKey() == second {
		t.Error("the log keeps its key against the operator's command")
	}
	if err := cluster.BearsOut(c.Ledger.State(), certificate); err != nil {
		t.Errorf("a certificate under a former key of the log = %v; want it to bear the log out", err)
	}
}
