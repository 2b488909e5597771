package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/note"

	"dengbei/node/alarm"
	"dengbei/node/consensus"
	"dengbei/node/internal/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/tlog"
)

// positionWait is how long other centres have to say how far they are.
const positionWait = 5 * time.Second

// position is what a centre answered, or why it did not.
type position struct {
	*nodepb.PositionReply
	err error
}

// positionsOf asks centres, all at once, how far they are.
func positionsOf(ctx context.Context, peers *rpc.Peers, ids []string) map[string]position {
	ctx, cancel := context.WithTimeout(ctx, positionWait)
	defer cancel()
	answers := make([]position, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			client, err := peers.Peering(id)
			if err == nil {
				answers[i].PositionReply, err = client.Position(ctx, &nodepb.PositionRequest{})
			}
			answers[i].err = err
		})
	}
	wg.Wait()
	out := make(map[string]position, len(ids))
	for i, id := range ids {
		out[id] = answers[i]
	}
	return out
}

// describePosition says how far a centre is whose log ends and whose state goes as in p.
func describePosition(p consensus.Position, state *registry.State, signed promise) (*nodepb.PositionReply, error) {
	published, err := state.LatestCheckpoint()
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	return &nodepb.PositionReply{
		NowMillis: time.Now().UnixMilli(), Term: p.Term, LastIndex: p.Last, LastTerm: p.LastTerm, AppliedIndex: p.Applied, AppliedTerm: p.AppliedTerm,
		LogSize: state.Size(), PublishedSize: published.GetSize(), PublishedRoot: published.GetRoot(), CosignedSize: signed.Size, CosignedRoot: signed.Root,
	}, nil
}

// placeOf is the inverse of [describePosition].
func placeOf(p *nodepb.PositionReply) consensus.Position {
	return consensus.Position{
		Term: p.GetTerm(), Last: p.GetLastIndex(), LastTerm: p.GetLastTerm(), Applied: p.GetAppliedIndex(), AppliedTerm: p.GetAppliedTerm(),
	}
}

// agrees returns an error matching [rpc.ErrDiverged] if a centre knows or has signed a checkpoint that is none of this log.
func agrees(state *registry.State, of *nodepb.PositionReply) error {
	for _, cp := range []struct {
		what string
		promise
	}{{"a published checkpoint", promise{of.GetPublishedSize(), of.GetPublishedRoot()}}, {"a signed checkpoint", promise{of.GetCosignedSize(), of.GetCosignedRoot()}}} {
		if have := state.Size(); cp.Size > have {
			return fmt.Errorf("%s covers %d entries of the public log, here are %d: %w", cp.what, cp.Size, have, rpc.ErrDiverged)
		}
		if cp.Size == 0 {
			continue
		}
		root, err := state.Root(cp.Size)
		if err != nil {
			return err
		}
		if string(root[:]) != string(cp.Root) {
			return fmt.Errorf("%s of size %d has root %x, here it is %x: %w", cp.what, cp.Size, cp.Root, root, rpc.ErrDiverged)
		}
	}
	return nil
}

// bearsOut returns an error matching [rpc.ErrDiverged] if a certificate stands on a checkpoint that is none of this log. Only the log's own
// signature counts, with any key that it has had: who countersigned may be long gone.
func bearsOut(state *registry.State, raw []byte) error {
	keys, err := state.LogKeys()
	if err != nil {
		return err
	}
	var verifiers []note.Verifier
	for _, vkey := range keys {
		v, err := note.NewVerifier(vkey)
		if err != nil {
			return fmt.Errorf("log key: %w", err)
		}
		verifiers = append(verifiers, v)
	}
	proof, err := tlog.ParseProof(raw)
	if err != nil {
		return fmt.Errorf("certificate: %w", err)
	}
	signed, err := note.Open(proof.Checkpoint, note.VerifierList(verifiers...))
	if err != nil {
		return fmt.Errorf("certificate of another log: %w: %w", tlog.ErrMalformed, err)
	}
	cp, err := tlog.ParseCheckpoint(signed.Text)
	if err != nil {
		return err
	}
	return agrees(state, &nodepb.PositionReply{PublishedSize: cp.Size, PublishedRoot: cp.Root[:]})
}

// Position says how far this node is, and why the caller is not taken back, if it is not.
func (s peeringService) Position(ctx context.Context, _ *nodepb.PositionRequest) (*nodepb.PositionReply, error) {
	p, err := s.n.raft.Position()
	if err != nil {
		return nil, err
	}
	reply, err := describePosition(p, s.n.ledger.state(), s.n.cosigner.Last())
	if err != nil {
		return nil, err
	}
	reply.Quorum = s.n.hasQuorum()
	if s.n.standing.Refused(rpc.CallerOf(ctx).Subject.ServerID()) {
		reply.KeptOut = otherHistory
	}
	return reply, nil
}

// Bounds of one message with entries.
const maxEntriesBytes = 1 << 20

// Entries sends the end of this node's log to a centre whose own is shorter.
func (s peeringService) Entries(req *nodepb.EntriesRequest, stream nodepb.Peering_EntriesServer) error {
	batch, size := &nodepb.EntriesReply{}, 0
	err := s.n.raft.Entries(req.GetAfterIndex(), req.GetAfterTerm(), func(e consensus.Entry) error {
		batch.Entries = append(batch.Entries, &nodepb.LogEntry{Index: e.Index, Term: e.Term, Type: uint32(e.Type), Data: e.Data})
		if size += len(e.Data) + 32; size < maxEntriesBytes {
			return nil
		}
		full := batch
		batch, size = &nodepb.EntriesReply{}, 0
		return stream.Send(full)
	})
	if errors.Is(err, consensus.ErrOtherLog) {
		return fmt.Errorf("%w: %w", rpc.ErrState, err)
	}
	if err != nil || len(batch.GetEntries()) == 0 {
		return err
	}
	return stream.Send(batch)
}

// standing is how the network and its centres stand to each other after one was away.
type standing struct {
	mu      sync.Mutex // guards the rest, held for an instant
	out     error      // why this centre proposes nothing any more
	strange map[string]bool
}

// Refuse notes whether a member has a registry that this network went on without. It reports whether that is new.
func (s *standing) Refuse(id string, strange bool) (news bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	news = strange && !s.strange[id]
	if s.strange == nil {
		s.strange = map[string]bool{}
	}
	s.strange[id] = strange
	return news
}

// PutOut notes why this centre is out. It reports whether that is new.
func (s *standing) PutOut(why error) (news bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.out != nil {
		return false
	}
	s.out = why
	return true
}

// Out returns why this centre is out, nil if it is not.
func (s *standing) Out() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.out
}

// Refused reports what was noted last about a member.
func (s *standing) Refused(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.strange[id]
}

const (
	// wayBack of a centre that was revoked.
	backByInvitation = "stop this node, keep its data directory aside, have the centre invited again (`dengbei network invite CODE --replace`), " +
		"enrol it in an empty one, and run `dengbei recover`"

	otherHistory = "most voters of this network were lost, and it went on without this centre, whose registry holds entries that the others do " +
		"not have, or is too old to tell: stop this node, keep raft, state and catalogue.db* of its data directory aside, and start it; it gets the " +
		"registry from the others"
)

// heed takes in how another voter refused this node. One that does not accept its credential knows that the network has revoked this
// centre: if two dead voters of three come back together, they must not go on as if nothing had happened.
func (n *Node) heed(voter string, err error) {
	if !errors.Is(err, rpc.ErrDenied) {
		return
	}
	out := fmt.Errorf("%s answers: %w: %s", voter, err, backByInvitation)
	if n.standing.PutOut(out) {
		n.cosigner.Stop(out)
		n.incidents.Halt(alarm.LeftOut, "the network has gone on without this centre, which registers and signs nothing any more", out)
	}
}

// fit returns nil if this node may propose while it leads: its clock is right, and no other voter has refused it.
func (n *Node) fit(ctx context.Context) error {
	if err := n.clock.Fit(ctx); err != nil {
		return err
	}
	if out := n.standing.Out(); out != nil {
		return fmt.Errorf("%w: %w", rpc.ErrNoLeader, out)
	}
	return nil
}

const standingEvery = time.Minute

// divergenceJob asks the other voters whether the network still counts on this centre. One that was away for long learns it from nobody else.
func (n *Node) divergenceJob() job.Job {
	told := ""
	run := func(ctx context.Context) error {
		voters, err := n.ledger.state().Voters()
		if err != nil {
			return err
		}
		var ids []string
		for _, m := range voters {
			if id := registry.MemberID(m); id != n.serverID {
				ids = append(ids, id)
			}
		}
		for id, at := range positionsOf(ctx, n.peers, ids) {
			n.heed(id, at.err)
			if why := at.GetKeptOut(); why != "" && why != told {
				told = why
				n.incidents.Halt(alarm.LeftOut, "the network does not take this centre's registry back", errors.New(why))
			}
		}
		return nil
	}
	return job.Job{Name: "divergence", Every: standingEvery, Failure: job.Warn("the other voters are not asked"), Run: job.Plain(run)}
}
