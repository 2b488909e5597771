package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Orders about members are given at the centre that has the CA, and signed by its authority: every replica checks that.

// order lets the caller decide about the active member of a code, one decision at a time. done must be called after it.
func (s *Service) order(ctx context.Context, code string) (m *registrypb.Member, done func(), err error) {
	return s.orderAbout(ctx, code, func(code string) (*registrypb.Member, error) { return s.ledger.State().Member(code) })
}

// leaving returns the server that a removal of a centre is about: its member, or the revoked one while it is being replaced.
func (s *Service) leaving(code string) (*registrypb.Member, error) {
	awaited, err := s.ledger.State().BeingReplaced()
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(awaited, func(m *registrypb.Member) bool { return m.GetCode() == code }); i >= 0 {
		return awaited[i], nil
	}
	return s.ledger.State().Member(code)
}

// orderAbout is [Service.order] for the server that find returns.
func (s *Service) orderAbout(ctx context.Context, code string, find func(code string) (*registrypb.Member, error)) (
	m *registrypb.Member, done func(), err error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, nil, err
	}
	if _, err := s.CA(ctx); err != nil {
		return nil, nil, err
	}
	s.orders.Lock()
	if err = s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err == nil {
		m, err = find(code)
	}
	if errors.Is(err, registry.ErrNotFound) {
		err = fmt.Errorf("centre %.12q: %w", code, registry.ErrNotMember)
	}
	if err != nil {
		s.orders.Unlock()
		return nil, nil, err
	}
	return m, s.orders.Unlock, nil
}

// proposeOrder proposes an order and returns the member after it.
func (s *Service) proposeOrder(ctx context.Context, serverID string, c *registrypb.Command) (*nodepb.MemberStatus, error) {
	if _, err := s.ledger.ProposeOne(ctx, c); err != nil {
		return nil, err
	}
	m, err := s.ledger.State().MemberByServerID(serverID)
	if err != nil {
		return nil, err
	}
	all, err := s.memberStatus(m)
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// aliveTimeout is how long a centre has to show that it is not lost.
const aliveTimeout = 3 * time.Second

// missedWithin is how long the leader may take to miss a centre that has just been lost.
const missedWithin = 20 * time.Second

// gone refuses to replace a centre that lives: that is for after a disaster.
func (s *Service) gone(ctx context.Context, m *registrypb.Member) error {
	id := registry.MemberID(m)
	if id == s.serverID {
		return nil // it has the CA, and the registry refuses
	}
	if g, err := s.ledger.State().Guard(m.GetCode()); err != nil || len(g.GetStops()) > 0 {
		return err // a server that was taken over may well answer
	}
	return s.CheckGone(ctx, id)
}

// CheckGone returns an error matching [rpc.ErrState] if a server answers here, or follows the leader.
func (s *Service) CheckGone(ctx context.Context, id string) error {
	answer := s.greet(ctx, id)
	for end := time.Now().Add(missedWithin); ; job.Sleep(ctx, time.Second) {
		h, err := s.health(ctx)
		if err == nil || answered(answer) {
			err = lost(id, answer, h)
		}
		if err == nil || answered(answer) || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}

// greet calls a centre, and returns why it does not do what is asked.
func (s *Service) greet(ctx context.Context, serverID string) error {
	ctx, cancel := context.WithTimeout(ctx, aliveTimeout)
	defer cancel()
	client, err := s.peers.Peering(serverID)
	if err == nil {
		_, err = client.Clock(ctx, &nodepb.ClockRequest{})
	}
	return err
}

// answered reports whether a centre gave this answer itself. A refusal is one too.
func answered(answer error) bool { return answer == nil || rpc.Reason(answer) != "" }

// lost returns an error unless a centre neither answers here nor follows the leader: a line may be cut between two centres alone.
func lost(id string, answer error, h *nodepb.HealthReply) error {
	follows := func(x *nodepb.MemberHealth) bool { return x.GetServerId() == id && x.GetHealthy() }
	if !answered(answer) && !slices.ContainsFunc(h.GetMembers(), follows) {
		return nil
	}
	return fmt.Errorf("centre %s answers, or follows the leader, so it is not lost: stop its node if another machine takes its place, or have two officers remove it "+
		"(`dengbei network remove`): %w", id, rpc.ErrState)
}

// ChangeVote promotes or demotes a centre. Raft follows once the centre is stable, and has the credential and the key that it then needs.
func (s NetworkServer) ChangeVote(ctx context.Context, req *nodepb.ChangeVoteRequest) (*nodepb.MemberStatus, error) {
	m, done, err := s.order(ctx, req.GetCode())
	if err != nil {
		return nil, err
	}
	defer done()
	c, err := s.voteCommand(ctx, m, req.GetVoter())
	if err != nil {
		return nil, err
	}
	return s.proposeOrder(ctx, registry.MemberID(m), c)
}

func (s *Service) voteCommand(ctx context.Context, m *registrypb.Member, voter bool) (_ *registrypb.Command, err error) {
	if voter && m.GetOutgoingOnly() {
		return nil, message.New("connection.outgoing_cannot_vote", "centre", m.GetCode()).Wrap(rpc.ErrState)
	}

	c := &registrypb.ChangeVote{Code: m.GetCode(), Serial: m.GetSerial(), Voter: voter}
	if c.GetVoter() {
		if c.SealedLogKey, err = s.sealLogKey(m.GetSealingRecipient()); err != nil {
			return nil, err
		}
	}
	if m.GetVoter() != voter {
		if err := s.VotersHold(ctx, m); err != nil {
			return nil, err
		}
		if c.By, c.Signature, err = s.keys.SignStatement(func(origin string) []byte { return registry.VoteStatement(origin, m, c.GetSealedLogKey()) }); err != nil {
			return nil, err
		}
	}
	return &registrypb.Command{Kind: &registrypb.Command_ChangeVote{ChangeVote: c}}, nil
}

// VotersHold refuses a change of m's vote after which the voters could not go on.
func (s *Service) VotersHold(ctx context.Context, m *registrypb.Member) error {
	h, err := s.health(ctx)
	if err != nil {
		return fmt.Errorf("how the members are is not known: %w", err)
	}
	return holds(h, m)
}

// holds refuses a newcomer that does not keep up, and the loss of a voter without which no majority is healthy.
func holds(h *nodepb.HealthReply, m *registrypb.Member) error {
	id, voters, healthy := registry.MemberID(m), 0, 0
	var ill []string
	for _, x := range h.GetMembers() {
		switch {
		case x.GetServerId() == id && !m.GetVoter() && !x.GetHealthy():
			return fmt.Errorf("%s does not keep up, it lacks %d entries: wait until `dengbei network status` calls it healthy: %w", id, x.GetBehind(), rpc.ErrState)
		case x.GetServerId() == id || x.GetRaftRole() == "nonvoter":
		case x.GetHealthy():
			voters, healthy = voters+1, healthy+1
		default:
			voters, ill = voters+1, append(ill, x.GetServerId())
		}
	}
	if m.GetVoter() && healthy <= voters/2 {
		return fmt.Errorf("without %s no majority of the voters would be healthy: bring %s back first, or remove it: %w", id, strings.Join(ill, ", "), rpc.ErrState)
	}
	return nil
}

// PrepareRemoval says what depends on a centre, and registers an officer's wish to remove it if he gives a reason.
func (s NetworkServer) PrepareRemoval(ctx context.Context, req *nodepb.PrepareRemovalRequest) (*nodepb.PrepareRemovalReply, error) {
	m, done, err := s.orderAbout(ctx, req.GetCode(), s.leaving)
	if err != nil {
		return nil, err
	}
	defer done()
	reply, err := s.stakes(m)
	if err != nil || strings.TrimSpace(req.GetReason()) == "" {
		return reply, err
	}
	if err := s.Removable(ctx, m); err != nil {
		return nil, err
	}
	c := &registrypb.PrepareRemoval{
		Code: m.GetCode(), Serial: m.GetSerial(), Id: make([]byte, 16), Reason: strings.TrimSpace(req.GetReason()),
		Officer: call.AccountOf(rpc.CallerOf(ctx).Subject), ExpiresAtMillis: s.ledger.Date().Add(s.cfg.CancellationValid).UnixMilli(), GivenUp: req.GetGiveUp(),
		Replaced: !registry.Active(m),
	}
	rand.Read(c.Id)
	c.By = s.cfg.Centre
	if _, c.Signature, err = s.keys.SignStatement(func(origin string) []byte { return registry.PreparationStatement(origin, c) }); err != nil {
		return nil, err
	}
	reply.Member, err = s.proposeOrder(ctx, registry.MemberID(m), &registrypb.Command{Kind: &registrypb.Command_PrepareRemoval{PrepareRemoval: c}})
	return reply, err
}

// stakes says what depends on a centre.
func (s *Service) stakes(m *registrypb.Member) (*nodepb.PrepareRemovalReply, error) {
	state := s.ledger.State()
	records, err := state.RegisteredBy(m.GetCode())
	if err != nil {
		return nil, err
	}
	copies, err := state.CopiesAt(m)
	if err != nil {
		return nil, err
	}
	status, err := s.memberStatus(m)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.PrepareRemovalReply{Member: status[0], Records: records}
	for _, x := range copies {
		last := x.Owner != m.GetCode() && x.OffSite == 0
		reply.Copies = append(reply.Copies, &nodepb.HeldCopy{Repository: x.Repository, Owner: x.Owner, Elsewhere: uint32(x.Elsewhere), LastOffsite: last})
	}
	return reply, nil
}

// Removable refuses to remove a centre that has received what is not registered: nobody else has it. One that does not answer is asked in
// vain; its receipts are with its registrants.
func (s *Service) Removable(ctx context.Context, m *registrypb.Member) error {
	if !registry.Active(m) { // it has neither a vote nor a server
		return nil
	}
	if m.GetVoter() {
		if err := s.VotersHold(ctx, m); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, aliveTimeout)
	defer cancel()
	client, err := s.peers.Network(registry.MemberID(m))
	if err != nil {
		return nil
	}
	status, err := client.Status(ctx, &nodepb.StatusRequest{})
	if err == nil && status.GetWaitingSubmissions() > 0 {
		return fmt.Errorf("centre %s has received %d submissions that are not registered: have its operator run `dengbei network drain`, and wait until none is left: %w",
			registry.MemberID(m), status.GetWaitingSubmissions(), rpc.ErrState)
	}
	return nil
}

// Remove takes the decision of another officer, and revokes the centre.
func (s NetworkServer) Remove(ctx context.Context, req *nodepb.RemoveRequest) (*nodepb.MemberStatus, error) {
	m, done, err := s.orderAbout(ctx, req.GetCode(), s.leaving)
	if errors.Is(err, registry.ErrNotMember) {
		return s.removed(req, err) // the reply to this very decision may have been lost
	}
	if err != nil {
		return nil, err
	}
	defer done()
	if err := s.Removable(ctx, m); err != nil {
		return nil, err
	}
	c := &registrypb.RemoveMember{Code: m.GetCode(), Serial: m.GetSerial(), Id: req.GetId(), Officer: call.AccountOf(rpc.CallerOf(ctx).Subject), By: s.cfg.Centre}
	if _, c.Signature, err = s.keys.SignStatement(func(origin string) []byte { return registry.RemovalStatement(origin, c) }); err != nil {
		return nil, err
	}
	return s.proposeOrder(ctx, registry.MemberID(m), &registrypb.Command{Kind: &registrypb.Command_RemoveMember{RemoveMember: c}})
}

// removed returns the member that was removed as a preparation wanted it, or notMember if none was.
func (s *Service) removed(req *nodepb.RemoveRequest, notMember error) (*nodepb.MemberStatus, error) {
	all, err := s.ledger.State().AllMembers()
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(m *registrypb.Member) bool {
		return m.GetCode() == req.GetCode() && m.GetRemovedBy() != "" && bytes.Equal(m.GetRemoval().GetId(), req.GetId())
	})
	if i < 0 {
		return nil, notMember
	}
	status, err := s.memberStatus(all[i])
	if err != nil {
		return nil, err
	}
	return status[0], nil
}

// DueRemovals are centres that one officer of this centre, which has the CA, wants to remove.
func (s *Service) DueRemovals(now, _ time.Time) ([]*nodepb.DueItem, error) {
	if s.CAHolder() != s.serverID {
		return nil, nil
	}
	members, errMembers := s.ledger.State().Members()
	awaited, err := s.ledger.State().BeingReplaced()
	if err := errors.Join(errMembers, err); err != nil {
		return nil, err
	}
	for _, m := range awaited {
		if m.GetRemoval().GetReplaced() { // one from before its revocation is void
			members = append(members, m)
		}
	}

	var items []*nodepb.DueItem
	for _, m := range members {
		if o := m.GetRemoval(); s.ledger.State().StillPrepared(o, now.UnixMilli()) {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "removal", Subject: registry.MemberID(m), Target: m.GetCode(), SinceMillis: o.GetPreparedAtMillis()},
				message.New("due.removal", "name", o.GetOfficer(), "centre", m.GetCode())))
		}
	}
	return items, nil
}
