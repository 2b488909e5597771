// Package decisions has officers confirm that they have entered again the purges, blocks and holds that a recovery may have lost,
// and that they have checked what was decided during a break-in.
package decisions

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Server answers the calls of the LaterDecisions service. It is safe for concurrent use.
type Server struct {
	nodepb.UnimplementedLaterDecisionsServer

	Member   *registrypb.Member // this server
	Keys     *keyring.Keys
	Ledger   *ledger.Ledger
	Rollback *rollback.Store
	AuditDir string // of this server's audit log

	// Confirmed is told when officers have entered again what a recovery may have lost.
	Confirmed func()

	// Approval says who has approved an access request, and what it gives to whom.
	Approval func(*registrypb.Use) (by, what string, _ error)
}

// Restrict refuses a method that has to wait for the confirmation.
func (s *Server) Restrict(method string) error {
	if !declaration.Has(method, nodepb.MethodRule_NEEDS_DECISIONS) {
		return nil
	}

	// A lost block or revocation must give nothing out before the release either.
	if err := s.Rollback.Restrict(s.Member.GetCode(), method, []identity.Role{identity.Registrant}); err != nil {
		return err
	}
	return s.Ledger.CheckDecisions(s.Member.GetCode())
}

// Due reminds of the confirmations, and of new keys after a break-in.
func (s *Server) Due() (items []*nodepb.DueItem, _ error) {
	u, errRecoveries := s.Ledger.Unconfirmed(s.Member.GetCode())
	if u.Recoveries > 0 {
		item := &nodepb.DueItem{Kind: "later_decisions", Subject: s.Member.GetCode(), SinceMillis: u.UntilMillis}
		items = append(items, call.Remind(item, message.New("due.later_decisions")))
	}

	b, err := s.breakIns()
	if len(b.open) > 0 {
		item := &nodepb.DueItem{Kind: "break_in", Subject: s.Member.GetCode()}
		_, item.SinceMillis = b.span()
		items = append(items, call.Remind(item, message.New("due.break_in")))
	}

	retire, errKeys := s.dueRetirement()
	return append(items, retire...), errors.Join(errRecoveries, err, errKeys)
}

// Show implements [nodepb.LaterDecisionsServer].
func (s *Server) Show(ctx context.Context, req *nodepb.ShowLaterDecisionsRequest) (*nodepb.LaterDecisionsReply, error) {
	u, err := s.unconfirmed(ctx)
	if err != nil {
		return nil, err
	}

	reply := &nodepb.LaterDecisionsReply{Recoveries: u.Recoveries, SinceMillis: u.SinceMillis, UntilMillis: u.UntilMillis, Restricted: u.Restricts}
	reply.BreakIn, err = s.showBreakIn(ctx, req.GetSkip())
	reply.Restricted = reply.GetRestricted() || reply.GetBreakIn() != nil
	if err != nil || u.Recoveries == 0 {
		return reply, err
	}
	reply.Logged, err = logged(ctx, s.AuditDir, time.UnixMilli(u.SinceMillis), time.UnixMilli(u.UntilMillis))
	return reply, err
}

func (s *Server) unconfirmed(ctx context.Context) (ledger.Unconfirmed, error) {
	if err := call.RequireOwnCentre(ctx, s.Member.GetCode()); err != nil {
		return ledger.Unconfirmed{}, err
	}
	return s.Ledger.Unconfirmed(s.Member.GetCode())
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Server) Preconditions() call.Checks {
	return call.Checks{nodepb.LaterDecisions_Confirm_FullMethodName: call.CheckOf(s.checkConfirm)}
}

func (s *Server) checkConfirm(ctx context.Context, req *nodepb.ConfirmLaterDecisionsRequest) error {
	u, err := s.unconfirmed(ctx)
	if err != nil {
		return err
	}
	b, err := s.breakIns()
	if err != nil {
		return err
	}

	recoveries, breakIns := req.GetRecoveries(), req.GetBreakIns()
	if recoveries == 0 && breakIns == 0 || recoveries != 0 && recoveries != u.Recoveries || breakIns != 0 && (breakIns != b.number || len(b.open) == 0) {
		return message.New("decisions.changed").Wrap(rpc.ErrState)
	}
	if breakIns == 0 {
		return nil
	}

	g, err := s.Ledger.State().Guard(s.Member.GetCode())
	unnoted := func(x *registrypb.GuardStep) bool {
		return x.GetKind() == registrypb.GuardStep_REVERT && !x.GetNotesBreakIn()
	}
	if slices.ContainsFunc(g.GetStops(), unnoted) {
		return message.New("decisions.by_resuming").Wrap(rpc.ErrState)
	}
	return err
}

// Confirm implements [nodepb.LaterDecisionsServer].
func (s *Server) Confirm(ctx context.Context, req *nodepb.ConfirmLaterDecisionsRequest) (*nodepb.LaterDecisionsReply, error) {
	u, err := s.unconfirmed(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.checkConfirm(ctx, req); err != nil {
		return nil, err
	}

	if err := s.register(ctx, min(req.GetRecoveries(), u.Registered()), req.GetBreakIns()); err != nil {
		return nil, err
	}
	if req.GetRecoveries() > 0 {
		if err := s.Ledger.Gaps().Confirm(); err != nil {
			return nil, err
		}
		s.Confirmed()
	}
	return s.Show(ctx, nil)
}

// register proposes the part of a confirmation that the registry waits for, if any.
func (s *Server) register(ctx context.Context, recoveries, breakIns uint32) (err error) {
	if recoveries == 0 && breakIns == 0 {
		return nil
	}

	c := &registrypb.ConfirmDecisions{Code: s.Member.GetCode(), Serial: s.Member.GetSerial(), Recoveries: recoveries, BreakIns: breakIns}
	_, c.Signature, err = s.Keys.SignStatement(func(origin string) []byte { return registry.DecisionsStatement(origin, c) })
	if err != nil {
		return err
	}
	_, err = s.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ConfirmDecisions{ConfirmDecisions: c}})
	return err
}
