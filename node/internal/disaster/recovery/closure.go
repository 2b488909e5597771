package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// ClosuresServer answers the calls of the Closures service.
type ClosuresServer struct {
	nodepb.UnimplementedClosuresServer
	*Service
	Papers *certificates.Server
}

// List returns the centres of merged divisions.
func (s ClosuresServer) List(ctx context.Context, _ *nodepb.ListClosuresRequest) (*nodepb.ListClosuresReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	state, reply := s.ledger.State(), &nodepb.ListClosuresReply{}
	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}
	for _, m := range slices.CompactFunc(members, func(a, b *registrypb.Member) bool { return a.GetCode() == b.GetCode() }) {
		x := &nodepb.CentreClosure{Code: m.GetCode(), State: "offered", Successor: s.offeredTo(m.GetCode())}
		switch centre := state.CentreOf(x.Code); {
		case centre != x.Code:
			x.State, x.Successor = "closed", centre
			if err := s.describeTakeover(x); err != nil {
				return nil, err
			}
		case x.Successor != "":
			if err := state.Closable(x.Code); err != nil {
				x.WaitsFor = err.Error()
			}
		case len(state.Divisions().Successors(x.Code)) > 0:
			x.State, x.Successor = "open", s.successorOf(x.Code)
		default:
			continue
		}
		if x.Code == s.cfg.Centre {
			x.PapersUrl = s.Papers.PublicPage(x.Code)
		}
		reply.Closures = append(reply.Closures, x)
	}
	return reply, nil
}

// successorOf returns the last division with a centre into which a division was merged, or "".
func (s *Service) successorOf(code string) string {
	state := s.ledger.State()
	for _, successor := range slices.Backward(state.Divisions().Successors(code)) {
		if _, err := state.Member(successor); err == nil {
			return successor
		}
	}
	return ""
}

// offeredTo returns the centre whose acceptance would close the centre of a code, or "".
func (s *Service) offeredTo(code string) string {
	c := s.ledger.State().Closure(code)
	if m, err := s.ledger.State().Member(code); err != nil || registry.MemberID(m) != c.GetOfferedBy() {
		return ""
	}
	return c.GetOffer().GetSuccessor()
}

// nextStep returns an unsigned step of this centre in the closure of a centre.
func (s *Service) nextStep(ctx context.Context, code string) (*registrypb.ClosureStep, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	c := &registrypb.ClosureStep{Code: code, By: s.cfg.Centre, Number: s.ledger.State().Closure(code).GetOffer().GetNumber() + 1}
	return c, nil
}

func closureCommand(c *registrypb.ClosureStep) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_CloseCentre{CloseCentre: c}}
}

func (s *Service) proposeStep(ctx context.Context, c *registrypb.ClosureStep) (err error) {
	c.Signature, err = s.keys.SignNow(s.ledger.State(), func(origin string) []byte {
		return tlog.ClosureStatement(origin, c.GetCode(), c.GetSuccessor(), registry.ClosureTerms(c))
	})
	if err == nil {
		_, err = s.ledger.ProposeOne(ctx, closureCommand(c))
	}
	return err
}

func (s *Service) requireRecovered() error {
	recovering, err := s.repos.Recovering()
	if recovering {
		return message.New("about.centre", "centre", s.cfg.Centre).Wrap(rpc.ErrRecovering)
	}
	return err
}

// offer returns the step for a request. It changes nothing.
func (s *Service) offer(ctx context.Context, req *nodepb.OfferClosureRequest) (*registrypb.ClosureStep, error) {
	c, err := s.nextStep(ctx, s.cfg.Centre)
	switch {
	case err != nil:
		return nil, err
	case req.GetWithdraw() && s.offeredTo(c.Code) == "":
		return nil, message.New("closure.no_offer", "centre", c.Code).Wrap(rpc.ErrState)
	case req.GetWithdraw():
		return c, nil
	}
	if c.Successor = s.successorOf(c.Code); c.Successor == "" {
		return nil, message.New("closure.no_successor").Wrap(rpc.ErrState)
	}
	if req.GetSuccessor() != c.Successor {
		return nil, fmt.Errorf("the successor of this centre is %s, not %.12q: %w", c.Successor, req.GetSuccessor(), rpc.ErrInvalid)
	}
	if err := s.requireRecovered(); err != nil {
		return nil, err
	}
	if open, err := s.hasOwnQuestion(); err != nil {
		return nil, err
	} else if open {
		return nil, message.New("decisions.unconfirmed", "centre", c.Code).Wrap(rpc.ErrState)
	}
	if s.pipeline.Waiting() > 0 {
		return nil, message.New("closure.waiting").Wrap(rpc.ErrState)
	}
	if missing, err := s.NotEscrowed(); err != nil {
		return nil, err
	} else if len(missing) > 0 {
		return nil, message.New("closure.split_again", "centre", c.Code).Wrap(rpc.ErrState)
	}
	repos, err := s.ledger.State().Repositories(c.Code)
	for _, r := range repos {
		if why, err := s.repos.Closed(r.GetId()); err != nil {
			return nil, err
		} else if why != "" {
			c.Damaged = append(c.Damaged, r.GetId())
		}
	}
	return c, err
}

// Offer signs this centre's offer to close, or its withdrawal.
func (s ClosuresServer) Offer(ctx context.Context, req *nodepb.OfferClosureRequest) (*nodepb.ListClosuresReply, error) {
	c, err := s.offer(ctx, req)
	if err == nil {
		err = s.proposeStep(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	return s.List(ctx, nil)
}

// acceptance returns the step for a request. It changes nothing.
func (s *Service) acceptance(ctx context.Context, req *nodepb.AcceptClosureRequest) (*registrypb.ClosureStep, error) {
	c, err := s.nextStep(ctx, req.GetCode())
	if err != nil {
		return nil, err
	}
	if c.Successor = s.offeredTo(c.Code); c.Successor != s.cfg.Centre {
		return nil, message.New("closure.no_offer", "centre", fmt.Sprintf("%.12s", c.Code)).Wrap(rpc.ErrState)
	}
	m, err := s.ledger.State().Member(c.Code)
	if err != nil {
		return nil, err
	}
	if err := s.ledger.State().Closable(c.Code); err != nil {
		return nil, fmt.Errorf("%v: %w", err, rpc.ErrState)
	}
	if err := errors.Join(s.requireRecovered(), s.cluster.Removable(ctx, m)); err != nil {
		return nil, err
	}
	b, err := s.presentedKeys(ctx, m)
	if err == nil {
		c.SealedKeys, err = s.sealKeys(b)
	}
	return c, err
}

// presentedKeys opens a member's escrow with the presented shares, and checks that no key would be lost with its node.
func (s *Service) presentedKeys(ctx context.Context, m *registrypb.Member) (b escrow.Bundle, err error) {
	state, code := s.ledger.State(), m.GetCode()
	secret, err := s.presented()
	if err != nil {
		return b, err
	}
	if b, _, _, err = OpenEscrow(state, code, secret); err != nil {
		return b, message.New("about.centre", "centre", code).Wrap(err)
	}
	keys, errKeys := b.Keys()
	repos, err := state.Repositories(code)
	if err := errors.Join(errKeys, err); err != nil {
		return b, err
	}
	damaged := state.Closure(code).GetOffer().GetDamaged()
	lacksPassword := func(r *registrypb.Repository) bool {
		_, ok := b.Password(r.GetId(), func(p string) bool { return storage.TryPassword(ctx, r, p) == nil })
		return !ok && registry.FirstOwner(r.GetId()) == code && !slices.Contains(damaged, r.GetId())
	}
	if keys[m.GetSealingRecipient()] == "" || slices.ContainsFunc(repos, lacksPassword) {
		return b, message.New("closure.split_again", "centre", code).Wrap(rpc.ErrState)
	}
	return b, nil
}

// sealKeys seals a closing centre's keys so that this centre's existing shares recover them too.
func (s *Service) sealKeys(b escrow.Bundle) ([]byte, error) {
	plain, err := json.Marshal(b)
	if err != nil {
		return nil, err
	}
	return s.keys.SealForRecovery(s.ledger.State(), plain)
}

// Accept closes a centre. The registry then has all that the takeover job needs.
func (s ClosuresServer) Accept(ctx context.Context, req *nodepb.AcceptClosureRequest) (*nodepb.ListClosuresReply, error) {
	c, err := s.acceptance(ctx, req)
	if err == nil {
		err = s.proposeStep(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	s.ceremony.End()
	return s.List(ctx, nil)
}

// DueClosures are the offers that wait for this centre.
func (s *Service) DueClosures(_, _ time.Time) (items []*nodepb.DueItem, _ error) {
	for _, c := range s.ledger.State().DivisionState().GetClosures() {
		if code := c.GetOffer().GetCode(); s.offeredTo(code) == s.cfg.Centre {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "closure", Subject: code}, message.New("due.closure", "centre", code)))
		}
	}
	return items, nil
}
