package replacement

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Server answers the new machine, which shows the secret of its recovery code with every call.
type Server struct {
	nodepb.UnimplementedReplacementServer
	*Service
}

// declaredWith returns the valid declaration whose code has a secret with this SHA-256, or nil.
func (s *Store) declaredWith(hash []byte) *declaration {
	d := s.current().Declaration
	if d == nil || d.hasEnded() {
		return nil
	}

	token, err := identity.ParseToken(d.Token)
	want := token.SecretHash()
	if err != nil || subtle.ConstantTimeCompare(want[:], hash) != 1 {
		return nil
	}
	return d
}

// IsDeclared reports whether a token's hash is that of a valid recovery code.
func (s *Store) IsDeclared(hash []byte) bool { return s.declaredWith(hash) != nil }

// IsRecoveryCode reports whether a token's hash is that of a code which only this centre knows, and the registry does not.
func (s *Store) IsRecoveryCode(hash []byte) bool {
	d := s.declaredWith(hash)
	return d != nil && d.Way.needsCAShares()
}

// AwaitsMachine reports whether a new machine may call this centre with a code that only this centre knows.
func (s *Store) AwaitsMachine() bool {
	d := s.current().Declaration
	return d != nil && !d.hasEnded() && d.Way.needsCAShares()
}

// admit returns the declaration of a request, if it has one of the ways.
func (s Server) admit(req *nodepb.ReplacementRequest, ways ...Way) (*declaration, error) {
	hash := sha256.Sum256(req.GetSecret())
	d := s.c.Store.declaredWith(hash[:])
	if d == nil || !slices.Contains(ways, d.Way) {
		return nil, fmt.Errorf("recovery code: %w", registry.ErrInvitation)
	}
	return d, nil
}

// Describe implements [nodepb.ReplacementServer].
func (s Server) Describe(ctx context.Context, req *nodepb.ReplacementRequest) (*nodepb.DescribeReplacementReply, error) {
	d, err := s.admit(req, WayJoin, WayLead)
	if err == nil {
		if err := s.checkSilent(ctx, d.Lost); err != nil {
			return nil, err
		}
		return &nodepb.DescribeReplacementReply{Way: string(d.Way), Lost: d.Lost, Reason: d.Reason, NowMillis: time.Now().UnixMilli()}, nil
	}

	// A code that the registry knows is used as an invitation.
	hash := sha256.Sum256(req.GetSecret())
	if _, unknown := s.c.Ledger.State().Invitation(hash[:]); unknown != nil {
		return nil, err
	}
	return &nodepb.DescribeReplacementReply{Way: string(WayInvite)}, nil
}

// Export implements [nodepb.ReplacementServer].
func (s Server) Export(req *nodepb.ReplacementRequest, stream nodepb.Replacement_ExportServer) error {
	d, err := s.admit(req, WayJoin, WayLead)
	if err != nil {
		return err
	}
	if d.Way == WayLead {
		return s.exportBest(stream.Context(), d.Lost, stream.Send)
	}

	if err := s.awaitMajority(stream.Context()); err != nil {
		return err
	}
	return s.export(stream.Send)
}

// electionWait is how long the surviving voters get to replace a lost leader.
const electionWait = 40 * time.Second

// awaitMajority brings this replica up to date. If that fails, the majority on which the declaration counted is gone.
func (s Server) awaitMajority(ctx context.Context) error {
	deadline := time.Now().Add(electionWait)
	for {
		err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%w: %w", errChanged, err)
		}
		job.Sleep(ctx, time.Second)
	}
}

// Entries implements [nodepb.ReplacementServer].
func (s Server) Entries(req *nodepb.ReplacementRequest, stream nodepb.Replacement_EntriesServer) error {
	d, err := s.admit(req, WayLead)
	if err != nil {
		return err
	}

	// A leader that has just lost its majority appends entries until its lease ends.
	if err := s.checkNoLeader(stream.Context()); err != nil {
		return err
	}
	return s.bestEntries(stream.Context(), d.Lost, req.GetAfter(), stream.Send)
}

// Commit implements [nodepb.ReplacementServer].
func (s Server) Commit(ctx context.Context, req *nodepb.ReplacementRequest) (*nodepb.ReplacementReply, error) {
	d, err := s.admit(req, WayLead)
	if err != nil {
		return nil, err
	}
	if !d.covers(req.GetCommit().GetNotice()) {
		return nil, errChanged
	}

	commitments, err := s.commitAll(ctx, req.GetCommit())
	if err != nil {
		return nil, err
	}
	return s.reply(commitments)
}

// Propose implements [nodepb.ReplacementServer]. A repeat by the same machine gets the same reply.
func (s Server) Propose(ctx context.Context, req *nodepb.ReplacementRequest) (*nodepb.ReplacementReply, error) {
	d, err := s.admit(req, WayJoin)
	if err != nil {
		return nil, err
	}
	notice := req.GetRecovery().GetContinuation().GetNotice()
	if err := s.c.Cluster.VerifyNotice(notice, nil); err != nil {
		return nil, err
	}
	if !d.covers(notice) {
		return nil, errChanged
	}

	if s.c.Store.isOpen(notice) {
		if err := s.propose(ctx, d, req.GetRecovery()); err != nil {
			return nil, err
		}
	}

	// Of two machines that start at once, the registry has taken one.
	m, err := s.c.Ledger.State().Member(d.Code)
	if err != nil || !bytes.Equal(m.GetCredentialSha256(), notice.GetCredentialSha256()) {
		return nil, errChanged
	}
	return s.reply(nil)
}

func (s Server) propose(ctx context.Context, d *declaration, c *registrypb.RecoverNetwork) error {
	for _, id := range d.Lost {
		if err := s.c.Cluster.CheckGone(ctx, id); errors.Is(err, rpc.ErrState) {
			return errAnswers(codeOf(id))
		} else if err != nil {
			return err
		}
	}

	_, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RecoverNetwork{RecoverNetwork: c}})
	if errors.Is(err, registry.ErrActiveMember) {
		return errChanged
	}
	return err
}

// covers reports whether a notice says just what the officers have declared.
func (d *declaration) covers(notice *registrypb.LossNotice) bool {
	return slices.Equal(notice.GetLost(), d.Lost) && codeOf(notice.GetSuccessor()) == d.Code
}

func (s Server) reply(commitments []*nodepb.RecoveryCommitment) (*nodepb.ReplacementReply, error) {
	key, err := cluster.LoadGossipKey(s.c.Node)
	if err != nil {
		return nil, err
	}
	members, err := s.c.Cluster.MembersAsDialled()
	return &nodepb.ReplacementReply{Commitments: commitments, GossipKey: key, Members: members}, err
}
