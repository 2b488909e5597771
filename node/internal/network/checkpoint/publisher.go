package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/note"

	"dengbei/node/consensus"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// A checkpoint follows a registration within two seconds, also while a voter is silent.
const (
	publishEvery = 500 * time.Millisecond
	cosignWait   = time.Second
)

// Publisher makes the log's checkpoints while this node leads: signs the recomputed root of its own state with the log's key,
// collects the voters' cosignatures, and has the note registered.
type Publisher struct {
	ledger *ledger.Ledger
	raft   *consensus.Raft
	logKey func(vkey string) (skey string, err error)
	may    func(context.Context) error // see Config.MayCertify
	vouch  func(tlog.Checkpoint) error // before the log's key signs
	Cosign func(ctx context.Context, voter *registrypb.Member, cp tlog.Checkpoint, signed []byte) (line string, err error)
	late   func(size uint64, lines []string) // takes cosignatures beyond the quorum
	alarm  func(what *message.Message, err error)
	log    *slog.Logger

	asking sync.WaitGroup // calls to voters

	noted      *registry.State // whose log had all keys
	notedSince uint64          // its roster then
	unfitSince time.Time       // since when this leader cannot sign
}

// errNoLogKey means that this voter cannot sign in the log's name: another one must lead.
var errNoLogKey = errors.New("this voter does not have the key that the log signs with")

// unfitFor is how long a centre leads that cannot sign. It passes leadership on no sooner: if nobody can, registration must not suffer.
const unfitFor = 30 * time.Second

// NewPublisher returns a publisher of this node's checkpoints.
func (s *Service) NewPublisher() *Publisher {
	logKey := func(vkey string) (string, error) { return s.keys.FindLogKey(s.ledger.State(), s.serverID, vkey) }
	return &Publisher{ledger: s.ledger, raft: s.raft, logKey: logKey, vouch: s.cosigner.Vouch, Cosign: s.AskCosigner, late: s.Witnesses.Add,
		may: s.may, alarm: s.incidents.For(alarm.Diverged), log: s.log}
}

// Job publishes checkpoints while this node leads.
func (p *Publisher) Job() job.Job {
	return job.Job{
		Name: "checkpoints", Delay: publishEvery, Every: publishEvery, When: p.raft.IsLeader, Stop: p.Wait,
		Failure: job.Warn("checkpoint not published"),
		Run: func(ctx context.Context) (time.Duration, error) {
			began := time.Now()
			err := p.Publish(ctx)
			if errors.Is(err, ErrOwnLog) || p.unfit(err, time.Now()) { // another centre must lead
				p.alarm(message.New("log.signing_stopped"), err)
				err = errors.Join(err, p.raft.TransferLeadership(ctx, ""))
			}
			return max(job.Now, publishEvery-time.Since(began)), err // a slow voter must not stretch the period
		},
	}
}

// Wait returns when every voter that was asked has answered or timed out.
func (p *Publisher) Wait() { p.asking.Wait() }

// unfit reports whether this centre has led for long without being able to sign, by what came of the latest try.
func (p *Publisher) unfit(err error, now time.Time) bool {
	switch {
	case !errors.Is(err, errNoLogKey) && !errors.Is(err, ErrNotConsulted):
		p.unfitSince = time.Time{}
	case p.unfitSince.IsZero():
		p.unfitSince = now
	case now.Sub(p.unfitSince) >= unfitFor:
		p.unfitSince = now
		return true
	}
	return false
}

// Publish publishes a checkpoint if the log has grown.
func (p *Publisher) Publish(ctx context.Context) error {
	// A new leader's log may still be shorter than what its predecessor has published.
	if err := p.ledger.Await(ctx, nodepb.ReadLevel_LEADER); err != nil {
		return err
	}
	if err := p.noteKeys(ctx); err != nil {
		return err
	}
	state := p.ledger.State()
	size := state.Size()
	published, err := state.LatestCheckpoint()
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	if size == published.GetSize() {
		return nil
	}
	if p.may != nil {
		if err := p.may(ctx); err != nil {
			return err
		}
	}
	policy, err := state.Policy()
	if err != nil {
		return err
	}
	skey, err := p.logKey(policy.Spec().Logs[0].VKey)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %w", errNoLogKey, err)
	}
	if err != nil {
		return err
	}
	signer, err := note.NewSigner(skey)
	if err != nil {
		return fmt.Errorf("log key: %w", err)
	}
	root, err := state.Root(size)
	if err != nil {
		return err
	}
	cp := tlog.Checkpoint{Origin: policy.Origin(), Size: size, Root: root}
	if err := p.vouch(cp); err != nil {
		return fmt.Errorf("recompute before signing: %w", err)
	}
	signed, err := tlog.SignCheckpoint(cp, signer)
	if err != nil {
		return err
	}
	countersigned, err := p.collect(ctx, state, policy, cp, signed)
	if err != nil {
		return err
	}
	_, err = p.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PublishCheckpoint{
		PublishCheckpoint: &registrypb.PublishCheckpoint{Size: size, Root: root[:], Note: countersigned}}})
	return err
}

// noteKeys has the log take up what it does not know of the network's keys. They change with members only.
func (p *Publisher) noteKeys(ctx context.Context) error {
	state := p.ledger.State()
	roster := state.Roster()
	if p.noted == state && p.notedSince == roster {
		return nil
	}
	due, err := state.KeysToNote()
	if errors.Is(err, registry.ErrNotFound) {
		return nil // not founded yet
	}
	if err == nil && due {
		_, err = p.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_NoteKeys{NoteKeys: &registrypb.NoteKeys{}}})
	}
	if err == nil {
		p.noted, p.notedSince = state, roster
	}
	return err
}

// collect asks every voter at once and returns the countersigned checkpoint as soon as the policy's quorum has answered. Whoever
// answers later that its log is another one is still heard.
func (p *Publisher) collect(ctx context.Context, state *registry.State, policy *tlog.Policy, cp tlog.Checkpoint, signed []byte) ([]byte, error) {
	voters, err := state.Voters()
	if err != nil {
		return nil, err
	}
	type answer struct {
		line string
		err  error
	}
	answers := make(chan answer, len(voters))
	for _, m := range voters {
		p.asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, cosignWait)
			defer cancel()
			line, err := p.Cosign(ctx, m, cp, signed)
			if errors.Is(err, rpc.ErrDiverged) {
				p.alarm(message.New("log.countersignature_refused", "centre", registry.MemberID(m)), err)
			}
			if err != nil {
				err = fmt.Errorf("cosigner %s: %w", registry.MemberID(m), err)
			}
			answers <- answer{line, err}
		})
	}
	var lines []string
	failures := []error{tlog.ErrQuorum}
	for i := range voters {
		a := <-answers
		if a.err != nil {
			failures = append(failures, a.err)
			continue
		}
		lines = append(lines, a.line)
		countersigned, _, err := policy.Assemble(signed, lines)
		if !errors.Is(err, tlog.ErrQuorum) {
			p.asking.Go(func() {
				var late []string
				for range voters[i+1:] {
					a := <-answers
					if _, err := policy.VerifyCosignature(cp.String(), a.line); a.err == nil && err == nil {
						late = append(late, a.line)
					}
				}
				p.late(cp.Size, late)
			})
			return countersigned, err
		}
		failures[0] = err
	}
	return nil, errors.Join(failures...)
}

// AskCosigner has a voter countersign, this node included.
func (s *Service) AskCosigner(ctx context.Context, voter *registrypb.Member, cp tlog.Checkpoint, signed []byte) (string, error) {
	if registry.MemberID(voter) == s.serverID {
		return s.cosigner.Cosign(ctx, signed)
	}
	client, err := s.peers.Peering(registry.MemberID(voter))
	if err != nil {
		return "", err
	}
	applied := s.ledger.State().Applied() // before the term
	reply, err := client.Cosign(ctx, &nodepb.CosignRequest{Size: cp.Size, Root: cp.Root[:], Note: signed, AppliedIndex: applied, Term: s.raft.LeaderTerm()})
	if err != nil {
		return "", err
	}
	return reply.GetLine(), nil
}

// CheckNote reports whether a checkpoint is signed and countersigned as the network's policy wants.
func CheckNote(state *registry.State, c *registrypb.PublishCheckpoint) error {
	policy, err := state.Policy()
	if err != nil {
		return err
	}
	cp, err := policy.Check(c.GetNote())
	if err != nil {
		return err
	}
	if cp.Size != c.GetSize() || string(cp.Root[:]) != string(c.GetRoot()) {
		return fmt.Errorf("note and command disagree: %w", registry.ErrCheckpointRoot)
	}
	return nil
}

// CoveredBy returns the checkpoint on which the proof of a position in the log stands, and its policy: the first published one that
// covers the position since the log has a policy.
func CoveredBy(state *registry.State, seq uint64) (*registrypb.Checkpoint, *tlog.Policy, error) {
	for at := seq; ; {
		cp, err := state.CheckpointCovering(at)
		if errors.Is(err, registry.ErrNotFound) {
			return nil, nil, fmt.Errorf("position %d of the log: %w", seq, rpc.ErrNotPublished)
		}
		if err != nil {
			return nil, nil, err
		}
		policy, err := state.PolicyOf(cp)
		if !errors.Is(err, registry.ErrNotFound) {
			return cp, policy, err
		}
		at = cp.GetSize() // the first position that it does not cover
	}
}
