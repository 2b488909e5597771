package search

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// maySearch decides whether a caller of the node of one centre may search the items of target. It goes by codes alone, so a refusal
// says nothing about what exists. Officers reach as far as with Records/Find. A node's own credential is no officer: it only forwards.
func maySearch(divisions *registry.DivisionTable, caller identity.Subject, centre, target string) error {
	above := divisions.Supervises(caller.Code, target)
	var allowed bool
	switch {
	case caller.Has(identity.Registrant) && caller.Code != centre:
		return fmt.Errorf("%s searches its items at centre %s, this is %s: %w", caller, caller.Code, centre, rpc.ErrElsewhere)
	case caller.Has(identity.Registrant):
		allowed = target == centre
	case caller.Has(identity.Centre):
		allowed = target == centre && above
	default:
		allowed = (caller.Code == target || above) && (target == centre || divisions.Supervises(centre, target))
	}
	if !allowed {
		return fmt.Errorf("%s has no right to search the items of centre %.20q here: %w", caller, target, rpc.ErrDenied)
	}
	return nil
}

// caller returns somebody who may search this centre. asked narrows the account's limits further.
func (s *Service) caller(ctx context.Context, asked *nodepb.Limits) visibility.Caller {
	return visibility.CallerOf(ctx, s.cfg.Ledger.State(), visibility.Look).Within(rpc.LimitsOf(asked))
}

// scope puts the decisions about each kind of item into the terms of the index, which cannot ask about every item.
func (s *Service) scope(ctx context.Context, asked *nodepb.Limits) (scope itemindex.Scope) {
	caller, peer := s.caller(ctx, asked), rpc.CallerOf(ctx)
	finds := func(it visibility.Item) bool {
		it.Authority = s.cfg.Centre
		return caller.Decide(it).Allows(visibility.Description)
	}

	// Labels count alike wherever the caller finds anything, so one keeper stands for all.
	anywhere := caller.Anywhere()
	plain := visibility.Item{Authority: s.cfg.Centre, Keeper: call.AskerOf(peer.Subject)}
	scope.PublicOnly = !anywhere.Decide(plain.With(0, &item.Item{Restricted: true})).Allows(visibility.Description)
	switch {
	case s.cfg.Ledger.CheckDecisions(s.cfg.Centre) != nil: // a hit would quote a record whose block may be lost
	case anywhere.Decide(plain.Labelled(intake.TradeSecret)).Allows(visibility.Content):
		scope.Text = itemindex.AllText
	case anywhere.Decide(plain).Allows(visibility.Content):
		scope.Text = itemindex.TextWithoutTradeSecrets
	}

	if !finds(visibility.Item{}) { // whoever finds an item of no unit finds those of all
		scope.Unit = func(unit string) bool { return finds(visibility.Item{Keeper: unit, AnyFonds: true}) }
	}
	if len(caller.Fonds()) > 0 {
		scope.Fonds = func(unit, fonds string) bool { return finds(visibility.Item{Keeper: unit, Fonds: fonds}) }
	}
	return scope
}

// forwardedLimits returns the limits that a lower centre is to apply. The caller's own take the place of any that the request has.
func forwardedLimits(ctx context.Context, asked *nodepb.Limits) *nodepb.Limits {
	if own := rpc.CallerOf(ctx).Limits; !own.None() {
		return rpc.LimitsMessage(own)
	}
	return asked
}

// forward asks the node of a lower centre, in this centre's name.
func forward[R any](ctx context.Context, s *Service, code string, ask func(context.Context, nodepb.ItemSearchClient) (*R, error)) (*R, error) {
	m, err := s.cfg.Ledger.State().Member(code)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, fmt.Errorf("centre %s has no node now: %w", code, rpc.ErrNotFound)
	}
	if err != nil {
		return nil, err
	}
	conn, err := s.cfg.Peers.Conn(registry.MemberID(m))
	if err != nil {
		return nil, fmt.Errorf("%w: %w: %v", message.New("about.centre", "centre", code), rpc.ErrAway, err)
	}
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	reply, err := ask(ctx, nodepb.NewItemSearchClient(conn))
	switch answer := status.Convert(err); answer.Code() {
	case codes.OK:
		return reply, nil
	case codes.InvalidArgument:
		return nil, fmt.Errorf("%w: %s: %w", message.New("about.centre", "centre", code), answer.Message(), rpc.ErrInvalid)
	default:
		return nil, fmt.Errorf("%w: %s: %w", message.New("about.centre", "centre", code), answer.Message(), rpc.ErrAway)
	}
}
