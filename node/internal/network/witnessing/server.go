package witnessing

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"time"

	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// Server answers the calls of the Witnessing service.
type Server struct {
	nodepb.UnimplementedWitnessingServer
	*Service
}

// Exchange implements [nodepb.WitnessingServer]. The caller's evidence matters where this server no longer knows the caller or its address.
func (s Server) Exchange(ctx context.Context, req *nodepb.ExchangeEvidenceRequest) (*nodepb.ExchangeEvidenceReply, error) {
	caller := rpc.CallerOf(ctx).Subject.ServerID()
	s.c.Upgrade.Note(caller, req.GetEvidence(), nil)
	s.heed(caller, req.GetEvidence())
	s.takeBack(caller, req.GetRestrictions())
	s.noteAnswer(caller, req.GetEvidence())
	s.noteContact()

	duplicate, _ := s.challenge(ctx, caller, req.GetNonce(), challengeWait) // silence proves nothing
	if len(duplicate.GetSignature()) == 0 {
		s.noteStop(caller, req.GetEvidence())
	}

	evidence, err := s.evidenceAbout(caller)
	return &nodepb.ExchangeEvidenceReply{Evidence: evidence, Duplicate: duplicate, Restrictions: s.restrictionsOf(caller)}, err
}

// maxCheckpointBytes bounds what a member can have stored here.
const maxCheckpointBytes = 64 << 10

// noteStop keeps a member's word that it was put back. If it has issued numbers since, its checkpoint stays as proof: its newer disk
// may be put in again, and would issue them once more.
func (s *Service) noteStop(id string, e *nodepb.ServerEvidence) {
	known, putBack := s.kept.of(id), e.GetWitness().GetPutBack()
	forked := known.Forked
	if e.GetWitness().GetRegisteredAlone() && len(e.GetCheckpoint()) <= maxCheckpointBytes {
		forked = e.GetCheckpoint()
	}
	if putBack == known.PutBack && bytes.Equal(forked, known.Forked) {
		return
	}

	if err := s.kept.change(id, func(k *kept) { k.PutBack, k.Forked = putBack, forked }); err != nil {
		s.c.Log.Warn("a member's stop is forgotten at the next start", "centre", id, "err", err)
	}
}

// Evidence implements [nodepb.WitnessingServer]. Nothing in the reply is about a record.
func (s Server) Evidence(_ context.Context, req *nodepb.ServerEvidenceRequest) (*nodepb.ServerEvidence, error) {
	evidence, err := s.evidenceAbout(req.GetServerId())
	if err != nil {
		return nil, err
	}

	if state, size := s.c.Ledger.State(), req.GetRootAt(); size > 0 && size <= state.Size() {
		root, err := state.Root(size)
		if err != nil {
			return nil, err
		}
		evidence.Root = root[:]
	}
	return evidence, nil
}

func (s *Service) evidenceAbout(serverID string) (*nodepb.ServerEvidence, error) {
	published, err := s.c.Ledger.State().LatestCheckpoint()
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}

	alone, err := s.RegisteredAlone(1)
	if err != nil {
		return nil, err
	}

	r := s.currentRun()
	heartbeat := cmp.Or(r.heartbeat, &nodepb.Heartbeat{Process: s.process}) // a new run has none yet
	k := s.kept.of(serverID)
	loss, err := s.NoticeOf(serverID)
	return &nodepb.ServerEvidence{
		Witness: &nodepb.WitnessState{
			PeerAddress: s.c.Node.Peer.Advertise, PutBack: s.PutBack() != nil, RegisteredAlone: len(alone) > 0, Heartbeat: heartbeat,
			ClockMillis: time.Now().UnixMilli(), RunningMillis: time.Since(r.began).Milliseconds(),
			BuildLevel: cluster.BuildLevel(s.c.Node),
		},
		Positions: k.Positions, Checkpoint: published.GetNote(), ForkedCheckpoint: k.Forked, Loss: loss,
		RefusedAsLeader: serverID != "" && serverID == s.c.Raft.RefusedLeader(),
		Heartbeat:       k.Heartbeat, Watched: s.hasWatched(serverID),
	}, err
}

// Keep implements [nodepb.WitnessingServer]. Only its signer ever verifies a position.
func (s Server) Keep(ctx context.Context, p *nodepb.SignedPosition) (*nodepb.KeepPositionReply, error) {
	if len(p.GetKey()) != ed25519.PublicKeySize || len(p.GetSignature()) != ed25519.SignatureSize {
		return nil, fmt.Errorf("position without a key or a signature: %w", rpc.ErrInvalid)
	}

	p.ProtoReflect().SetUnknown(nil) // they could be of any size
	return &nodepb.KeepPositionReply{}, s.kept.change(rpc.CallerOf(ctx).Subject.ServerID(), func(k *kept) { k.add(p) })
}
