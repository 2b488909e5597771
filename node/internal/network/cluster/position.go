package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/note"

	"dengbei/node/consensus"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/tlog"
)

// positionWait is how long other centres have to say how far they are.
const positionWait = 5 * time.Second

// Position is what a centre answered, or why it did not.
type Position struct {
	*nodepb.PositionReply
	Err error
}

// PositionsOf asks centres, all at once, how far they are.
func PositionsOf(ctx context.Context, peers *rpc.Peers, ids []string) map[string]Position {
	ctx, cancel := context.WithTimeout(ctx, positionWait)
	defer cancel()
	answers := make([]Position, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			client, err := peers.Peering(id)
			if err == nil {
				answers[i].PositionReply, err = client.Position(ctx, &nodepb.PositionRequest{})
			}
			answers[i].Err = err
		})
	}
	wg.Wait()
	out := make(map[string]Position, len(ids))
	for i, id := range ids {
		out[id] = answers[i]
	}
	return out
}

// DescribePosition says how far a centre is whose log ends and whose state goes as in p.
func DescribePosition(p consensus.Position, state *registry.State, signed checkpoint.Promise) (*nodepb.PositionReply, error) {
	published, err := state.LatestCheckpoint()
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	return &nodepb.PositionReply{
		NowMillis: time.Now().UnixMilli(), Term: p.Term, LastIndex: p.Last, LastTerm: p.LastTerm, AppliedIndex: p.Applied, AppliedTerm: p.AppliedTerm,
		LogSize: state.Size(), PublishedSize: published.GetSize(), PublishedRoot: published.GetRoot(), CosignedSize: signed.Size, CosignedRoot: signed.Root,
	}, nil
}

// PlaceOf is the inverse of [DescribePosition].
func PlaceOf(p *nodepb.PositionReply) consensus.Position {
	return consensus.Position{
		Term: p.GetTerm(), Last: p.GetLastIndex(), LastTerm: p.GetLastTerm(), Applied: p.GetAppliedIndex(), AppliedTerm: p.GetAppliedTerm(),
	}
}

// Agrees returns an error matching [rpc.ErrDiverged] if a centre knows or has signed a checkpoint that is none of this log.
func Agrees(state *registry.State, of *nodepb.PositionReply) error {
	for _, cp := range []struct {
		what string
		checkpoint.Promise
	}{{"a published checkpoint", checkpoint.Promise{Size: of.GetPublishedSize(), Root: of.GetPublishedRoot()}}, {"a signed checkpoint", checkpoint.Promise{Size: of.GetCosignedSize(), Root: of.GetCosignedRoot()}}} {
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

// BearsOut returns an error matching [rpc.ErrDiverged] if a certificate stands on a checkpoint that is none of this log. Only the log's own
// signature counts, with any key that it has had: who countersigned may be long gone.
func BearsOut(state *registry.State, raw []byte) error {
	cp, err := SignedCheckpoint(state, raw)
	if err != nil {
		return err
	}
	return Agrees(state, &nodepb.PositionReply{PublishedSize: cp.Size, PublishedRoot: cp.Root[:]})
}

// SignedCheckpoint returns the checkpoint of a proof, if any key of this log has signed it.
func SignedCheckpoint(state *registry.State, raw []byte) (none tlog.Checkpoint, _ error) {
	keys, err := state.LogKeys()
	if err != nil {
		return none, err
	}
	var verifiers []note.Verifier
	for _, vkey := range keys {
		v, err := note.NewVerifier(vkey)
		if err != nil {
			return none, fmt.Errorf("log key: %w", err)
		}
		verifiers = append(verifiers, v)
	}
	proof, err := tlog.ParseProof(raw)
	if err != nil {
		return none, fmt.Errorf("certificate: %w", err)
	}
	signed, err := note.Open(proof.Checkpoint, note.VerifierList(verifiers...))
	if err != nil {
		return none, fmt.Errorf("certificate of another log: %w: %w", tlog.ErrMalformed, err)
	}
	return tlog.ParseCheckpoint(signed.Text)
}

// Position says how far this node is, and why the caller is not taken back, if it is not.
func (s PeeringServer) Position(ctx context.Context, _ *nodepb.PositionRequest) (*nodepb.PositionReply, error) {
	p, err := s.raft.Position()
	if err != nil {
		return nil, err
	}
	reply, err := DescribePosition(p, s.ledger.State(), s.cosigner.Last())
	if err != nil {
		return nil, err
	}
	reply.Quorum, reply.Diverged = s.HasQuorum(), s.raft.Condition().Fault == consensus.FaultDiverged
	if s.divergence.Refused(rpc.CallerOf(ctx).Subject.ServerID()) {
		reply.KeptOut = otherHistory
	}
	return reply, nil
}

// Bounds of one message with entries.
const maxEntriesBytes = 1 << 20

// Entries sends the end of this node's log to a centre whose own is shorter.
func (s PeeringServer) Entries(req *nodepb.EntriesRequest, stream nodepb.Peering_EntriesServer) error {
	return s.SendEntries(req, stream.Send)
}

// SendEntries is [PeeringServer.Entries] for any recipient.
func (s *Service) SendEntries(req *nodepb.EntriesRequest, send func(*nodepb.EntriesReply) error) error {
	batch, size := &nodepb.EntriesReply{}, 0
	err := s.raft.Entries(req.GetAfterIndex(), req.GetAfterTerm(), func(e consensus.Entry) error {
		batch.Entries = append(batch.Entries, &nodepb.LogEntry{Index: e.Index, Term: e.Term, Type: uint32(e.Type), Data: e.Data})
		if size += len(e.Data) + 32; size < maxEntriesBytes {
			return nil
		}
		full := batch
		batch, size = &nodepb.EntriesReply{}, 0
		return send(full)
	})
	if errors.Is(err, consensus.ErrOtherLog) {
		return fmt.Errorf("%w: %w", rpc.ErrState, err)
	}
	if err != nil || len(batch.GetEntries()) == 0 {
		return err
	}
	return send(batch)
}

// divergence records whose log differs from the network's after an outage.
type divergence struct {
	mu      sync.Mutex // guards the rest, held for an instant
	strange map[string]bool
}

// Refuse notes whether a member has a registry that this network went on without. It reports whether that is new.
func (s *divergence) Refuse(id string, strange bool) (news bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	news = strange && !s.strange[id]
	if s.strange == nil {
		s.strange = map[string]bool{}
	}
	s.strange[id] = strange
	return news
}

// Refused reports what was noted last about a member.
func (s *divergence) Refused(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.strange[id]
}

const otherHistory = "most voters of this network were lost, and it went on without this centre, whose registry holds entries that the others do " +
	"not have, or is too old to tell: stop this node, keep raft, state and catalogue.db* of its data directory aside, and start it; it gets the " +
	"registry from the others"

// Fit returns nil if this node's clock lets it propose while it leads. The members are first asked about a step that is in doubt, and
// about a clock that is behind the registry's time.
func (s *Service) Fit(ctx context.Context) error {
	switch err := s.clock.Fit(ctx); {
	case err != nil:
		return err
	case s.ledger.DateInDoubt():
		return s.CompareClocks(ctx, compareAgain)
	case s.ledger.RegistryAhead():
		return s.CompareClocks(ctx, comparedFor)
	}
	return nil
}

const divergenceEvery = time.Minute

// divergenceJob asks the other voters whether the network still counts on this centre. One that was away for long learns it from nobody else.
func (s *Service) divergenceJob() job.Job {
	told := ""
	run := func(ctx context.Context) error {
		voters, err := s.ledger.State().Voters()
		if err != nil {
			return err
		}
		var ids []string
		for _, m := range voters {
			if id := registry.MemberID(m); id != s.serverID {
				ids = append(ids, id)
			}
		}
		for _, at := range PositionsOf(ctx, s.peers, ids) {
			if why := at.GetKeptOut(); why != "" && why != told {
				told = why
				s.incidents.Halt(alarm.LeftOut, message.New("registry.rejected"), errors.New(why))
			}
		}
		return nil
	}
	return job.Job{Name: "divergence", Every: divergenceEvery, Failure: job.Warn("the other voters are not asked"), Run: job.Plain(run)}
}
