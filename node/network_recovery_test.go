package node

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// left is a centre that stands still, and whose network had more voters than it: 330100-2 to 330400-5. 330282-6 has no vote.
type left struct {
	cfg  config.Config
	last consensus.Position
	size uint64 // of the public log
	key  string // that signs it
	vkey string
}

// stoppedCentre runs f with a centre that is its whole network, and returns what is on its disk afterwards.
func stoppedCentre(t *testing.T, f func(t *testing.T, c *testCentre), change ...func(*config.Config)) config.Config {
	t.Helper()
	var cfg config.Config
	data := filepath.Join(t.TempDir(), "data")
	if !t.Run("before", func(t *testing.T) {
		t.TempDir() // is removed after the copy was made
		t.Cleanup(func() { servicetest.CopyPrivate(t, data, cfg.DataDir) })
		c := newTestCentre(t, change...)
		cfg = c.cfg
		f(t, c)
	}) {
		t.FailNow()
	}
	cfg.DataDir = data
	return cfg
}

func leftAlone(t *testing.T) *left { return leftWith(t, registry.BuildLevel) }

// leftWith has all members registered at a level. The one that is left runs this build.
func leftWith(t *testing.T, level uint32) *left {
	t.Helper()
	sealing, err := identity.LoadOrCreateSealingKey(filepath.Join(t.TempDir(), "sealing.key"))
	if err != nil {
		t.Fatal(err)
	}

	l := &left{}
	codes := []string{"330100", "330200", "330300", "330400", "330282"}
	l.cfg = stoppedCentre(t, func(t *testing.T, c *testCentre) {
		c.Propose(t, fixture.PutRepository("330000"))
		l.size = c.Grow(t, 3)
		for i, code := range codes {
			m := fixture.MemberOf(t, code)
			m.Voter, m.SealingRecipient = i < 4, sealing.Recipient().String()
			m.Level = level
			c.Enrol(t, m)
		}
		network, err := c.ledger.State().Network()
		fixture.Must(t, err)
		l.vkey = network.GetLogVkey()
		if l.key, err = c.logSecret(); err != nil {
			t.Fatal(err)
		}
	}, func(c *config.Config) { c.Level = level })
	l.cfg.Level = 0

	conf := raft.Configuration{}
	for i, code := range append([]string{"330000"}, codes[:4]...) {
		id := registry.ServerID(code, uint64(i+1))
		conf.Servers = append(conf.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	l.open(t, func(s *stopped) {
		p, err := s.history.Position(s.fsm.AppliedIndex())
		if err == nil {
			err = s.history.Follow([]consensus.Entry{{Index: p.Last + 1, Term: p.LastTerm, Type: uint8(raft.LogConfiguration), Data: raft.EncodeConfiguration(conf)}})
		}
		if err == nil {
			l.last, err = s.history.Position(s.fsm.AppliedIndex())
		}
		if err != nil {
			t.Fatal(err)
		}
	})
	return l
}

func (l *left) open(t *testing.T, f func(*stopped)) {
	t.Helper()
	s, err := openStopped(l.cfg)
	if err != nil {
		t.Fatal(err)
	}
	f(s)
	if err := s.close(); err != nil {
		t.Fatal(err)
	}
}

// answers are the survivors that answer, with the log of those that have more.
type answers struct {
	tooOld    map[string]error
	positions map[string]*nodepb.PositionReply
	log       []consensus.Entry
	broken    error // after the log
	refusal   error // to commit
}

func (a answers) Positions(_ context.Context, ids []string) map[string]cluster.Position {
	out := map[string]cluster.Position{}
	for _, id := range ids {
		out[id] = cluster.Position{PositionReply: a.positions[id], Err: nil}
		if a.positions[id] == nil {
			out[id] = cluster.Position{PositionReply: nil, Err: errors.New("no route to host")}
		}
	}
	return out
}

func (a answers) CheckProgram(_ context.Context, id string) error { return a.tooOld[id] }

func (a answers) Commit(_ context.Context, id string, _ *nodepb.CommitToRecoveryRequest) (*nodepb.RecoveryCommitment, error) {
	voters := []string{"330000-1", "330100-2", "330200-3", "330300-4", "330400-5"}
	return &nodepb.RecoveryCommitment{ServerId: id, Position: a.positions[id], Voters: voters}, a.refusal
}

func (a answers) Entries(_ context.Context, _ string, after *nodepb.EntriesRequest, send func(*nodepb.EntriesReply) error) error {
	for _, e := range a.log {
		if e.Index > after.GetAfterIndex() {
			entry := &nodepb.LogEntry{Index: e.Index, Term: e.Term, Type: uint32(e.Type), Data: e.Data}
			if err := send(&nodepb.EntriesReply{Entries: []*nodepb.LogEntry{entry}}); err != nil {
				return err
			}
		}
	}
	return a.broken
}

func (l *left) recover(t *testing.T, o RecoverOptions, a answers) (survey *Survey, err error) {
	t.Helper()
	l.open(t, func(s *stopped) {
		survey, err = s.recoverNetwork(t.Context(), o, func(context.Context, *registry.State) (replacement.Others, error) { return a, nil })
	})
	return survey, err
}

// as is a centre that is as far as the one that is left, with a change.
func (l *left) as(change func(*nodepb.PositionReply)) *nodepb.PositionReply {
	p := &nodepb.PositionReply{NowMillis: time.Now().UnixMilli(), Term: l.last.LastTerm, LastIndex: l.last.Last, LastTerm: l.last.LastTerm,
		AppliedIndex: l.last.Applied, AppliedTerm: l.last.AppliedTerm, LogSize: l.size}
	if change != nil {
		change(p)
	}
	return p
}

func (l *left) certificate(t *testing.T, size uint64, root [32]byte) []byte {
	t.Helper()
	return tlog.FormatProof(tlog.ProofFile{Checkpoint: fixture.SignedAt(t, l.key, size, root)})
}

func TestWhoMayGoOn(t *testing.T) {
	t.Parallel()
	l := leftAlone(t)
	const county = "330282-6"
	gone := []string{"330100", "330200", "330300", "330400"}
	others := func(id string, change func(*nodepb.PositionReply)) map[string]*nodepb.PositionReply {
		return map[string]*nodepb.PositionReply{id: l.as(change)}
	}
	for _, tt := range []struct {
		name      string
		lost      []string
		positions map[string]*nodepb.PositionReply
		certified uint64
		want      string // empty: it may
	}{
		{"alone with the word that all others are gone", gone, nil, 0, ""},
		{"with a county that is as far", gone, others(county, nil), 0, ""},
		{"with a voter that is as far", gone[1:], others("330100-2", nil), 0, ""},
		{"with a voter and a county, which are no majority", gone[1:], map[string]*nodepb.PositionReply{"330100-2": l.as(nil), county: l.as(nil)}, 0, ""},
		{"with a certificate of a log that it has", gone, nil, 3, ""},
		{"without a word about one of them", gone[1:], nil, 0, "--lost 330100"},
		{"although a lost one answers", gone, others("330100-2", nil), 0, "330100 answers"},
		{"although nobody knows the lost one", append(slices.Clone(gone), "330500"), nil, 0, "330500 is no other member"},
		{"although three of five are there", gone[2:], map[string]*nodepb.PositionReply{"330100-2": l.as(nil), "330200-3": l.as(nil)}, 0, "which is a majority"},
		{"although a county follows a leader", gone, others(county, func(p *nodepb.PositionReply) { p.Quorum = true }), 0, county + " follow a leader"},
		{"although a voter has more", gone[1:], others("330100-2", func(p *nodepb.PositionReply) { p.LastIndex++ }), 0, "run this there"},
		{"although a voter has a later term", gone[1:], others("330100-2", func(p *nodepb.PositionReply) { p.LastIndex, p.LastTerm = 9, p.LastTerm+1 }), 0, "run this there"},
		{"although a county has applied another entry", gone, others(county, func(p *nodepb.PositionReply) { p.AppliedTerm++ }), 0, "knows for certain"},
		{"although a county knows a larger log", gone, others(county, func(p *nodepb.PositionReply) { p.PublishedSize = 4 }), 0, "has seen another registry"},
		{"although a voter has signed another log", gone[1:], others("330100-2", func(p *nodepb.PositionReply) { p.CosignedSize, p.CosignedRoot = 3, make([]byte, 32) }), 0, "has seen another registry"},
		{"although a certificate proves more", gone, nil, 4, "a certificate proves"},
		{"with a clock that is a year ahead", gone[1:], others("330100-2", func(p *nodepb.PositionReply) { p.NowMillis -= 365 * 24 * 3600 * 1000 }), 0, "the clock"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := RecoverOptions{Lost: tt.lost, Reason: "fire", Act: true}
			if tt.want == "" {
				o.Act = false // the directory serves the others too
			}
			if tt.certified > 0 {
				var root [32]byte
				l.open(t, func(s *stopped) { root = fixture.RootAt(t, s.fsm.State(), min(tt.certified, l.size)) })
				o.Certificates = [][]byte{l.certificate(t, tt.certified, root)}
			}
			s, err := l.recover(t, o, answers{positions: tt.positions})
			if err != nil {
				t.Fatal(err)
			}
			got := strings.Join(s.Obstacles, "\n")
			if s.Done || (tt.want == "") != (got == "") || !strings.Contains(got, tt.want) {
				t.Errorf("done %t, obstacles %q; want %q", s.Done, got, tt.want)
			}
		})
	}

	t.Run("although a county does not commit", func(t *testing.T) {
		a := answers{positions: others(county, nil), refusal: errors.New("it follows another recovery")}
		if s, err := l.recover(t, RecoverOptions{Lost: gone}, a); err != nil || len(s.Obstacles) > 0 {
			t.Errorf("survey %+v, %v; want no commitment asked for without Act", s, err)
		}
		s, err := l.recover(t, RecoverOptions{Lost: gone, Act: true}, a)
		if err != nil || s.Done || !strings.Contains(strings.Join(s.Obstacles, "\n"), a.refusal.Error()) {
			t.Errorf("survey %+v, %v; want the county's refusal", s, err)
		}
	})

	t.Run("although the centre that says it has more sends nothing", func(t *testing.T) {
		a := answers{positions: others(county, func(p *nodepb.PositionReply) { p.LastIndex++ })}
		s, err := l.recover(t, RecoverOptions{Lost: gone, From: "330282", Act: true}, a)
		if err != nil || s.Done || !strings.Contains(strings.Join(s.Obstacles, "\n"), "further entries") {
			t.Errorf("survey %+v, %v; want a refusal", s, err)
		}
	})

	t.Run("although it has signed more than it has", func(t *testing.T) {
		b, err := json.Marshal(checkpoint.Promise{Size: l.size + 1, Root: make([]byte, 32)})
		if err != nil {
			t.Fatal(err)
		}
		if err := datadir.WriteFile(checkpoint.PromisePath(l.cfg), b); err != nil {
			t.Fatal(err)
		}
		s, err := l.recover(t, RecoverOptions{Lost: gone, Act: true}, answers{})
		if err != nil || s.Done || !strings.Contains(strings.Join(s.Obstacles, "\n"), "put back from a backup") {
			t.Errorf("survey %+v, %v; want a refusal", s, err)
		}
	})
}

// The centre without a vote holds the recovery up while it answers with an old program. When it is silent, it stays a member.
func TestNetworkRecoverSkipsNumbers(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, tt := range []struct {
		name  string
		level uint32
	}{
		{"records wait for the lost decisions", registry.BuildLevel},
		{"the registry still has the members on 0.4", 6},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := leftWith(t, tt.level)
			o := RecoverOptions{Lost: []string{"330100", "330200", "330300", "330400"}, Reason: "fire", Act: true}
			old := answers{
				positions: map[string]*nodepb.PositionReply{"330282-6": l.as(func(*nodepb.PositionReply) {})},
				tooOld:    map[string]error{"330282-6": errors.New("330282 is too old")},
			}
			if s, err := l.recover(t, o, old); err != nil || s.Done || !slices.Equal(s.Obstacles, []string{"330282 is too old"}) {
				t.Fatalf("beside an old program: survey %+v, %v; want that obstacle", s, err)
			}

			s, err := l.recover(t, o, answers{})
			if err != nil || !s.Done || len(s.Revoked) != 4 || s.SkippedSerials < 1_000_000 || s.NumbersMayRepeat {
				t.Fatalf("survey %+v, %v; want it done, with a jump", s, err)
			}

			c := startTestCentre(t, l.cfg)
			if u, err := c.ledger.Unconfirmed("330282"); err != nil || u.Recoveries != 1 || !u.Restricts || u.SinceMillis == 0 {
				t.Errorf("Unconfirmed = %+v, %v; want a question and a restriction", u, err)
			}
			if policy, err := c.ledger.State().Policy(); err != nil || policy.Spec().Logs[0].VKey == l.vkey {
				t.Errorf("Policy = %v, %v; want a new key of the log", policy, err)
			}
		})
	}
}

// longerLog returns the unapplied end of the log, and one entry more.
func (l *left) longerLog(t *testing.T) []consensus.Entry {
	t.Helper()
	var log []consensus.Entry
	l.open(t, func(s *stopped) {
		if err := s.history.Entries(l.last.Applied+1, func(e consensus.Entry) error { log = append(log, e); return nil }); err != nil {
			t.Fatal(err)
		}
	})
	late := fixture.PutUnit("330200", make([]byte, 32))
	late.AtMillis = time.Now().UnixMilli()
	data, err := registry.EncodeEntry(late)
	if err != nil {
		t.Fatal(err)
	}
	return append(log, consensus.Entry{Index: l.last.Last + 1, Term: l.last.LastTerm, Type: uint8(raft.LogCommand), Data: data})
}

// takeOver has a centre without a vote that has one entry more than the centre that is left, and lets the network go on. With cut it was
// killed before, when it had written that entry.
func (l *left) takeOver(t *testing.T, cut bool) {
	t.Helper()
	end := l.last.Last
	log := l.longerLog(t)
	ahead := l.as(func(p *nodepb.PositionReply) { p.LastIndex, p.AppliedIndex, p.AppliedTerm = end+1, end+1, p.LastTerm })
	o := RecoverOptions{Lost: []string{"330100", "330200", "330300", "330400"}, Reason: "fire", Act: true}
	a := answers{positions: map[string]*nodepb.PositionReply{"330282-6": ahead}, log: log, broken: errors.New("the line was cut")}
	if _, err := l.recover(t, o, a); !errors.Is(err, a.broken) {
		t.Fatalf("recover = %v; want what cut it off", err)
	}
	a.broken = nil
	s, err := l.recover(t, o, a)
	if err != nil || s.Done || s.Taken != len(log) || !strings.Contains(strings.Join(s.Obstacles, "\n"), "--log-from 330282") {
		t.Errorf("survey %+v, %v; want it to ask whether the county is trusted", s, err)
	}
	if cut {
		l.open(t, func(s *stopped) {
			if err := s.history.Follow(log); err != nil {
				t.Fatal(err)
			}
		})
	}
	o.From = "330282"
	s, err = l.recover(t, o, a)
	if err != nil || !s.Done || s.EndIndex != end+1 || (s.From == "") != cut || len(s.Revoked) != 4 || !slices.Equal(s.Voters, []string{"330000-1"}) {
		t.Fatalf("survey %+v, %v; want it done with one voter", s, err)
	}
	if s, err = l.recover(t, o, answers{}); err != nil || !s.Alone {
		t.Errorf("recover again = %+v, %v; want nothing left to do", s, err)
	}
}

func TestNetworkGoesOn(t *testing.T) {
	t.Parallel()
	const county = "330282-6"
	leftAlone(t).takeOver(t, true)
	l := leftAlone(t)
	l.takeOver(t, false)

	c := startTestCentre(t, l.cfg)
	state := c.ledger.State()
	if _, err := state.Registrant("330200/unit"); err != nil {
		t.Errorf("what only the county had: %v", err)
	}
	if m, err := state.MemberByServerID("330400-5"); err != nil || m.GetRevokedReason() != "fire" {
		t.Errorf("a lost voter is %v, %v; want it revoked", m, err)
	}
	size := c.Grow(t, 1)
	p := c.services.Checkpoint.NewPublisher()
	c.services.Cosigner.Stop(checkpoint.ErrNotConsulted) // as after another start
	knows := func(at cluster.Position) func(context.Context, []string) map[string]cluster.Position {
		return func(_ context.Context, ids []string) map[string]cluster.Position {
			if !slices.Equal(ids, []string{county}) {
				t.Errorf("asked are %q; want the only other centre, also without a vote", ids)
			}
			return map[string]cluster.Position{county: at}
		}
	}
	if err := p.Publish(t.Context()); !errors.Is(err, checkpoint.ErrNotConsulted) {
		t.Errorf("publish = %v; want nothing signed before the others were asked", err)
	}
	if signed, err := checkpoint.ReadPromise(checkpoint.PromisePath(c.cfg)); err != nil || signed.Size != 0 {
		t.Errorf("signed %+v, %v; want nothing", signed, err)
	}
	fixture.Must(t, c.services.Cluster.ConsultOnce(t.Context(), knows(cluster.Position{PositionReply: &nodepb.PositionReply{PublishedSize: size + 1}})))
	if said := strings.Join(c.incidentTexts(), "\n"); !strings.Contains(said, county) {
		t.Errorf("alarms %q; want one that names who claims to know more", said)
	}
	if err := p.Publish(t.Context()); err != nil {
		t.Fatal(err)
	}
	cp, err := state.LatestCheckpoint()
	if err != nil || cp.GetSize() < size { // the new policy stands in the log too
		t.Errorf("checkpoint %v, %v; want one of size %d or more", cp, err, size)
	}
	if policy, err := state.PolicyOf(cp); err != nil || !strings.Contains(string(policy.Format()), "group voters 1 330000") {
		t.Errorf("policy %s, %v; want one voter", policy.Format(), err)
	}
}

// What a centre has registered and the registry has lost with most of its voters is named, and taken again.
func TestForgottenRegistrationsAreTakenAgain(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	before := filepath.Join(t.TempDir(), "before")
	id := servicetest.IDOf(t, c.Submit(t, "one"))
	c.Accept(t, id)
	c.Register(t)
	known := servicetest.IDOf(t, c.Submit(t, "two"))
	c.Accept(t, known)

	// The registry goes on without the first: as it was before, and with a recovery.
	fresh, err := registry.Open(before, registry.Options{})
	if err != nil {
		t.Fatal(err)
	}
	network, err := c.ledger.State().Network()
	if err != nil {
		t.Fatal(err)
	}
	founder, err := c.ledger.State().Member("330000")
	if err != nil {
		t.Fatal(err)
	}
	fixture.Apply(t, fresh, &registrypb.Command{Kind: &registrypb.Command_FoundNetwork{FoundNetwork: &registrypb.FoundNetwork{
		Name: network.GetName(), Origin: network.GetOrigin(), CaCertificate: network.GetCaCertificate(), LogVkey: network.GetLogVkey(), Quorum: 1, Founder: founder}}})
	recovery := &registrypb.RecoverNetwork{Survivor: "330000-1", Quorum: 1}
	if recovery.Signature, err = c.HeldCA(t).Sign(registry.RecoveryStatement(fixture.Origin, recovery)); err != nil {
		t.Fatal(err)
	}
	fixture.Apply(t, fresh, &registrypb.Command{Kind: &registrypb.Command_RecoverNetwork{RecoverNetwork: recovery}})
	files := filepath.Join(t.TempDir(), "files")
	applied, err := fresh.Checkpoint(files)
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := os.Create(filepath.Join(t.TempDir(), "snapshot"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(registry.WriteSnapshot(snapshot, files, applied), fresh.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := snapshot.Seek(0, 0); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(c.fsm.Restore(snapshot), snapshot.Close()); err != nil {
		t.Fatal(err)
	}
	c.NewUnitKey(t)

	looked, err := c.services.Ingest.TellForgotten(t.Context(), 0)
	if all := c.incidentTexts(); err != nil || looked == 0 || len(all) != 1 || !strings.Contains(all[0], id.Hex()) || strings.Contains(all[0], known.Hex()) {
		t.Errorf("alarms %q, %v; want one that names the forgotten submission", all, err)
	}
	if again, err := c.services.Ingest.TellForgotten(t.Context(), looked); err != nil || again != looked || len(c.incidentTexts()) != 1 {
		t.Errorf("it is told twice: %q, %v", c.incidentTexts(), err)
	}
	if r := c.Submit(t, "one"); r.GetExisting() || r.GetReceipt() == nil {
		t.Errorf("answer %v; want the bytes taken again", r)
	}
}
