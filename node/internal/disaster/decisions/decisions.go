// Package decisions has officers confirm that they have entered again the purges, blocks and holds that a recovery may have lost.
package decisions

import (
	"context"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Server answers the calls of the LaterDecisions service. It is safe for concurrent use.
type Server struct {
	nodepb.UnimplementedLaterDecisionsServer

	Member   *registrypb.Member // this server
	Keys     *keyring.Keys
	Ledger   *ledger.Ledger
	AuditDir string // of this server's audit log
}

// Restrict refuses a method that has to wait for the confirmation.
func (s *Server) Restrict(method string) error {
	if !declaration.Has(method, nodepb.MethodRule_NEEDS_DECISIONS) {
		return nil
	}
	if err := s.Ledger.AwaitReplay(context.Background()); err != nil { // it has a timeout of its own
		return err
	}
	return s.Ledger.CheckDecisions(s.Member.GetCode())
}

// Due reminds of the confirmation.
func (s *Server) Due() ([]*nodepb.DueItem, error) {
	u, err := s.Ledger.Unconfirmed(s.Member.GetCode())
	if err != nil || u.Recoveries == 0 {
		return nil, err
	}

	item := &nodepb.DueItem{Kind: "later_decisions", Subject: s.Member.GetCode(), SinceMillis: u.UntilMillis}
	return []*nodepb.DueItem{call.Remind(item, message.New("due.later_decisions"))}, nil
}

// Show implements [nodepb.LaterDecisionsServer].
func (s *Server) Show(ctx context.Context, _ *nodepb.ShowLaterDecisionsRequest) (*nodepb.LaterDecisionsReply, error) {
	u, err := s.unconfirmed(ctx)
	if err != nil || u.Recoveries == 0 {
		return &nodepb.LaterDecisionsReply{}, err
	}

	reply := &nodepb.LaterDecisionsReply{Recoveries: u.Recoveries, SinceMillis: u.SinceMillis, UntilMillis: u.UntilMillis, Restricted: u.Restricts}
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
	if err == nil && (u.Recoveries == 0 || u.Recoveries != req.GetRecoveries()) {
		return message.New("decisions.changed").Wrap(rpc.ErrState)
	}
	return err
}

// Confirm implements [nodepb.LaterDecisionsServer].
func (s *Server) Confirm(ctx context.Context, req *nodepb.ConfirmLaterDecisionsRequest) (*nodepb.LaterDecisionsReply, error) {
	err := s.checkConfirm(ctx, req)
	if err != nil {
		return nil, err
	}

	c := &registrypb.ConfirmDecisions{Code: s.Member.GetCode(), Serial: s.Member.GetSerial(), Recoveries: req.GetRecoveries()}
	_, c.Signature, err = s.Keys.SignStatement(func(origin string) []byte { return registry.DecisionsStatement(origin, c) })
	if err != nil {
		return nil, err
	}
	if _, err := s.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ConfirmDecisions{ConfirmDecisions: c}}); err != nil {
		return nil, err
	}
	return s.Show(ctx, nil)
}
