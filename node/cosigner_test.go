package node

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/mod/sumdb/note"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

const testOrigin = "test/registry/1"

// logOf returns a state whose log has n registrations, and the log's secret key.
func logOf(t testing.TB, n int) (*registry.State, string) {
	t.Helper()
	state := openLog(t, t.TempDir())
	skey, vkey := newLogKey(t)
	begin(t, state, vkey, n)
	return state, skey
}

func openLog(t testing.TB, dir string) *registry.State {
	t.Helper()
	state, err := registry.Open(dir, registry.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := state.Close(); err != nil {
			t.Error(err)
		}
	})
	return state
}

// begin founds a network in an empty state and registers n records.
func begin(t testing.TB, state *registry.State, vkey string, n int) {
	t.Helper()
	apply(t, state, founding(t, vkey))
	apply(t, state, putUnit("330000", make([]byte, ed25519.PublicKeySize)))
	apply(t, state, putRepository("330000"))
	grow(t, state, 0, n)
}

func newLogKey(t testing.TB) (skey, vkey string) {
	t.Helper()
	skey, vkey, err := tlog.GenerateLogKey(testOrigin)
	if err != nil {
		t.Fatal(err)
	}
	return skey, vkey
}

// founding founds a network of the centre 330000 with a log key.
func founding(t testing.TB, vkey string) *registrypb.Command {
	t.Helper()
	return &registrypb.Command{Kind: &registrypb.Command_FoundNetwork{FoundNetwork: &registrypb.FoundNetwork{
		Name: "test", Origin: testOrigin, LogVkey: vkey, CaCertificate: testCA().Cert.Raw, Quorum: 1, Founder: memberOf(t, "330000"),
	}}}
}

// testCA is the CA of the network that [founding] founds.
var testCA = sync.OnceValue(func() *identity.CA {
	ca, err := identity.CreateCA("test")
	if err != nil {
		panic(err)
	}
	return ca
})

// joining are the commands that make m a member, as a network's CA signs them.
func joining(t testing.TB, ca *identity.CA, m *registrypb.Member) []*registrypb.Command {
	t.Helper()
	token := digest.Of([]byte(m.GetCode())).Bytes()
	invitation := &registrypb.InviteMember{TokenSha256: token, Code: m.GetCode(), Voter: m.GetVoter(), ExpiresAtMillis: 4_000_000_000_000}
	enrolment := &registrypb.EnrolMember{TokenSha256: token, Member: m}
	var err error
	if invitation.Signature, err = ca.Sign(registry.InvitationStatement(testOrigin, invitation)); err == nil {
		enrolment.Signature, err = ca.Sign(registry.EnrolmentStatement(testOrigin, enrolment))
	}
	if err != nil {
		t.Fatal(err)
	}
	return []*registrypb.Command{{Kind: &registrypb.Command_InviteMember{InviteMember: invitation}}, {Kind: &registrypb.Command_EnrolMember{EnrolMember: enrolment}}}
}

// authorityOf is the key of a centre's authority.
func authorityOf(code string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte("authority " + code))
	return ed25519.NewKeyFromSeed(seed[:])
}

func receiptKeyOf(code string) ed25519.PrivateKey { return authorityOf("receipts of " + code) }

func cosignerOf(t testing.TB, code string) *tlog.Cosigner {
	t.Helper()
	seed := sha256.Sum256([]byte("cosigner " + code))
	key := ed25519.NewKeyFromSeed(seed[:])
	c, err := tlog.NewCosigner(tlog.CosignerName(testOrigin, code, key.Public().(ed25519.PublicKey)), key)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// memberOf makes a voter with the keys of authorityOf and cosignerOf.
func memberOf(t testing.TB, code string) *registrypb.Member {
	t.Helper()
	authority, err := note.NewEd25519VerifierKey(tlog.AuthorityKeyName(testOrigin, code), authorityOf(code).Public().(ed25519.PublicKey))
	if err != nil {
		t.Fatal(err)
	}
	return &registrypb.Member{Code: code, Voter: true, PeerAddress: "127.0.0.1:1", AuthorityVkey: authority, CosignerVkey: cosignerOf(t, code).VKey(),
		ReceiptKey: receiptKeyOf(code).Public().(ed25519.PublicKey), CredentialSha256: make([]byte, sha256.Size), SealingRecipient: "age1x", Level: registry.BuildLevel}
}

// putUnit registers the unit of a centre.
func putUnit(code string, public ed25519.PublicKey) *registrypb.Command {
	credential := sha256.Sum256([]byte("unit"))
	return &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{
		Registrant: &registrypb.Registrant{Id: code + "/unit", Authority: code, Name: "unit", PublicKey: public, CredentialSha256: credential[:]},
	}}}
}

// putRepository registers the first repository of a centre.
func putRepository(code string) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_PutRepository{PutRepository: &registrypb.PutRepository{
		Repository: &registrypb.Repository{Id: code + "-standard-1", Owner: code, Class: "standard", Epoch: 1, Files: []*registrypb.RepositoryFile{
			{Name: "config", Content: []byte("c")}, {Name: "keys/" + fmt.Sprintf("%064x", 1), Content: []byte("k")},
		}},
	}}}
}

func apply(t testing.TB, state *registry.State, c *registrypb.Command) {
	t.Helper()
	c.AtMillis = max(c.AtMillis, 1_790_000_000_000)
	b, err := registry.EncodeEntry(c)
	if err != nil {
		t.Fatal(err)
	}
	r := state.Apply([]registry.LogEntry{{Index: state.Applied() + 1, Data: b}})
	if err := r[0][0].Err(); err != nil {
		t.Fatal(err)
	}
}

// grow registers records from+1 to n.
func grow(t testing.TB, state *registry.State, from, n int) {
	t.Helper()
	var parent []byte
	if head, err := state.Head("330000-standard-1"); err == nil {
		parent = head.GetDigest()
	}
	for i := from; i < n; i++ {
		hidden := make([][]byte, len(hiddenFields()))
		for j := range hidden {
			hidden[j] = make([]byte, 32)
		}
		id := make([]byte, 32)
		id[0], id[1] = byte(i+1), byte((i+1)>>8)
		manifest := &registrypb.Manifest{Digest: id, Repository: "330000-standard-1", Parent: parent, Snapshot: fmt.Sprintf("%064x", i),
			SetRoot: make([]byte, 32), Files: 1, SizeBytes: 1, DocumentBytes: 1}
		apply(t, state, &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: &registrypb.RegisterSubmission{
			Submission: id, Authority: "330000", Registrant: "330000/unit", Class: "standard", ReceivedAtMillis: 1, Manifest: manifest,
			Records: []*registrypb.NewRecord{{OpenSeed: make([]byte, 32), Hidden: hidden, Sealed: []byte{1}, Path: "records/x/0",
				Report: make([]byte, 32), DecisionSignature: "x"}},
		}}})
		parent = id
	}
}

func signedAt(t testing.TB, skey string, size uint64, root [32]byte) []byte {
	t.Helper()
	signer, err := note.NewSigner(skey)
	if err != nil {
		t.Fatal(err)
	}
	b, err := tlog.SignCheckpoint(tlog.Checkpoint{Origin: testOrigin, Size: size, Root: root}, signer)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func newTestCosigner(t testing.TB, state *registry.State, path string) *cosigner {
	t.Helper()
	own := cosignerOf(t, "330000")
	c, err := openCosigner(path, func(vkey string) *tlog.Cosigner {
		if vkey != own.VKey() {
			return nil
		}
		return own
	}, func() *registry.State { return state })
	if err == nil {
		err = c.Learn(nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func rootAt(t testing.TB, state *registry.State, size uint64) [32]byte {
	t.Helper()
	root, err := state.Root(size)
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func TestCosignerSignsWhatItsOwnLeavesGive(t *testing.T) {
	ctx := context.Background()
	state, skey := logOf(t, 3)
	path := filepath.Join(t.TempDir(), "cosigned.json")
	c := newTestCosigner(t, state, path)
	if _, err := c.Cosign(ctx, signedAt(t, skey, 2, rootAt(t, state, 2))); err != nil {
		t.Fatalf("Cosign(size 2) = %v; want a signature", err)
	}
	forked := rootAt(t, state, 3)
	forked[0] ^= 1
	for _, tt := range []struct {
		name string
		note []byte
		want error
	}{
		{"another root", signedAt(t, skey, 3, forked), rpc.ErrDiverged},
		{"another root at the size signed before", signedAt(t, skey, 2, forked), rpc.ErrDiverged},
		{"a smaller checkpoint than before", signedAt(t, skey, 1, rootAt(t, state, 1)), errOvertaken},
		{"another root at a smaller size", signedAt(t, skey, 1, forked), rpc.ErrDiverged},
		{"a checkpoint beyond this replica", signedAt(t, skey, 9, forked), errBehind},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if line, err := c.Cosign(ctx, tt.note); !errors.Is(err, tt.want) {
				t.Errorf("Cosign = %q, %v; want %v", line, err, tt.want)
			}
		})
	}
	if _, err := c.Cosign(ctx, signedAt(t, skey, 2, rootAt(t, state, 2))); err != nil {
		t.Errorf("Cosign(size 2) again = %v; want the same promise repeated", err)
	}
	if _, err := c.Cosign(ctx, signedAt(t, skey, 3, rootAt(t, state, 3))); err != nil {
		t.Errorf("Cosign(size 3) = %v; want a signature", err)
	}
}

func TestCosignerKeepsItsPromiseOverARestart(t *testing.T) {
	ctx := context.Background()
	state, skey := logOf(t, 3)
	path := filepath.Join(t.TempDir(), "cosigned.json")
	if _, err := newTestCosigner(t, state, path).Cosign(ctx, signedAt(t, skey, 3, rootAt(t, state, 3))); err != nil {
		t.Fatal(err)
	}
	c := newTestCosigner(t, state, path)
	if _, err := c.Cosign(ctx, signedAt(t, skey, 2, rootAt(t, state, 2))); !errors.Is(err, errOvertaken) {
		t.Errorf("Cosign(size 2) after a restart = %v; want errOvertaken, 3 was signed", err)
	}
	grow(t, state, 3, 5)
	if _, err := c.Cosign(ctx, signedAt(t, skey, 5, rootAt(t, state, 5))); err != nil {
		t.Errorf("Cosign(size 5) after a restart = %v; want a signature", err)
	}
}

func TestCosignerRefusesANoteOfAnotherLogKey(t *testing.T) {
	state, _ := logOf(t, 1)
	_, other := logOf(t, 1)
	c := newTestCosigner(t, state, filepath.Join(t.TempDir(), "cosigned.json"))
	if _, err := c.Cosign(context.Background(), signedAt(t, other, 1, rootAt(t, state, 1))); !errors.Is(err, tlog.ErrMalformed) {
		t.Errorf("Cosign with another log's key = %v; want ErrMalformed", err)
	}
}

// A leader that was refused a forked checkpoint gets no signature by asking for a smaller one.
func TestCosignerComparesEveryRoot(t *testing.T) {
	ctx := context.Background()
	state, skey := logOf(t, 5)
	c := newTestCosigner(t, state, filepath.Join(t.TempDir(), "cosigned.json"))
	if _, err := c.Cosign(ctx, signedAt(t, skey, 2, rootAt(t, state, 2))); err != nil {
		t.Fatal(err)
	}
	var forked [32]byte
	for _, size := range []uint64{5, 4, 3, 4} {
		if line, err := c.Cosign(ctx, signedAt(t, skey, size, forked)); !errors.Is(err, rpc.ErrDiverged) {
			t.Errorf("Cosign(another root at size %d) = %q, %v; want ErrDiverged", size, line, err)
		}
	}
	for _, size := range []uint64{3, 5} {
		if _, err := c.Cosign(ctx, signedAt(t, skey, size, rootAt(t, state, size))); err != nil {
			t.Errorf("Cosign(size %d) after the forks = %v; want a signature", size, err)
		}
	}
}

// A call that comes late to a centre whose own tree was changed is no fork of the leader's.
func TestCosignerBlamesNoLeaderForItsOwnTree(t *testing.T) {
	dir := t.TempDir()
	state, err := registry.Open(dir, registry.Options{})
	if err != nil {
		t.Fatal(err)
	}
	skey, vkey := newLogKey(t)
	begin(t, state, vkey, 3)
	late, latest := signedAt(t, skey, 2, rootAt(t, state, 2)), signedAt(t, skey, 3, rootAt(t, state, 3))
	if err := state.Close(); err != nil {
		t.Fatal(err)
	}
	changeState(t, dir, []byte{'h', 0, 0}, flipLast) // hash of the first leaf
	state = openLog(t, dir)
	c := newTestCosigner(t, state, filepath.Join(t.TempDir(), "cosigned.json"))
	if _, err := c.Cosign(t.Context(), latest); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Cosign(t.Context(), late); !errors.Is(err, errOwnLog) {
		t.Errorf("Cosign of a true checkpoint that was overtaken = %v; want errOwnLog", err)
	}
	if _, err := c.Cosign(t.Context(), signedAt(t, skey, 2, [32]byte{})); !errors.Is(err, rpc.ErrDiverged) || errors.Is(err, errOwnLog) {
		t.Errorf("Cosign of a forked one = %v; want the leader blamed", err)
	}
}

// BenchmarkCosign recomputes a log of 2,000 leaves and reports what one costs.
func BenchmarkCosign(b *testing.B) {
	const leaves = 2000
	state, _ := logOf(b, leaves)
	c := newTestCosigner(b, state, filepath.Join(b.TempDir(), "cosigned.json"))
	before, n := cpuMicros(b), 0
	for b.Loop() {
		if _, _, err := c.grown(c.tree, leaves); err != nil {
			b.Fatal(err)
		}
		n += leaves
	}
	b.ReportMetric(1000*float64(cpuMicros(b)-before)/float64(n), "cpu-ns/leaf")
}

// After its start a centre signs nothing before it knows what the others have signed, and then nothing smaller.
func TestCosignerLearnsFromTheOthersFirst(t *testing.T) {
	ctx := context.Background()
	state, skey := logOf(t, 4)
	own := cosignerOf(t, "330000")
	root := func(size uint64) []byte { r := rootAt(t, state, size); return r[:] }
	c, err := openCosigner(filepath.Join(t.TempDir(), "cosigned.json"), func(string) *tlog.Cosigner { return own }, func() *registry.State { return state })
	if err != nil {
		t.Fatal(err)
	}
	sign := func(size uint64) error {
		_, err := c.Cosign(ctx, signedAt(t, skey, size, rootAt(t, state, size)))
		return err
	}
	if err := sign(4); !errors.Is(err, errNotConsulted) {
		t.Errorf("Cosign after the start = %v; want errNotConsulted", err)
	}
	for name, other := range map[string]promise{"beside": {3, root(2)}, "beyond": {5, root(4)}} {
		if err := c.Learn([]promise{{2, root(2)}, other}); !errors.Is(err, rpc.ErrDiverged) {
			t.Errorf("Learn of a checkpoint %s this log = %v; want ErrDiverged", name, err)
		}
		if err := sign(4); !errors.Is(err, errNotConsulted) {
			t.Errorf("Cosign after that = %v; want nothing signed", err)
		}
	}
	if err := c.Learn([]promise{{2, root(2)}, {}, {3, root(3)}}); err != nil {
		t.Fatal(err)
	}
	if err := sign(2); !errors.Is(err, errOvertaken) {
		t.Errorf("Cosign below what another voter has signed = %v; want errOvertaken", err)
	}
	if err := sign(4); err != nil {
		t.Errorf("Cosign above it = %v", err)
	}
}
