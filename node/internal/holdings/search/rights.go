package search

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/host/call"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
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

// scope returns what a caller who may search this centre sees. asked narrows it further.
func (s *Service) scope(ctx context.Context, asked *nodepb.Limits) itemindex.Scope {
	caller := rpc.CallerOf(ctx)
	subject, own, narrowed := caller.Subject, caller.Limits, rpc.LimitsOf(asked)
	scope := itemindex.Scope{PublicOnly: own.PublicOnly || narrowed.PublicOnly}
	if subject.Has(identity.Registrant) {
		scope.Text, scope.Unit = itemindex.AllText, func(unit string) bool { return unit == call.RegistrantOf(subject) }
		return scope
	}
	if subject.Code == s.cfg.Centre && (subject.Has(identity.Registrar) || subject.Has(identity.Custodian)) {
		scope.Text = itemindex.TextWithoutTradeSecrets
	}
	if !own.None() || !narrowed.None() {
		scope.Unit = func(unit string) bool {
			u, err := s.cfg.Ledger.State().Unit(unit)
			return (err == nil || errors.Is(err, registry.ErrNotFound)) && own.Cover(unit, u.GetFonds(), true) && narrowed.Cover(unit, u.GetFonds(), true)
		}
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
	case codes.Unimplemented:
		return nil, fmt.Errorf("centre %s runs a version without item search: %w", code, rpc.ErrAway)
	default:
		return nil, fmt.Errorf("%w: %s: %w", message.New("about.centre", "centre", code), answer.Message(), rpc.ErrAway)
	}
}
