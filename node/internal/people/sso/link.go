package sso

import (
	"context"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func identityOf(req *nodepb.LinkIdentityRequest) account.External {
	if req.GetSubject() == "" {
		return account.External{}
	}
	return account.External{Issuer: req.GetIssuer(), Subject: req.GetSubject()}
}

func (s *Server) checkLink(ctx context.Context, req *nodepb.LinkIdentityRequest) error {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}
	// Nobody approves a change of her own account, so of two people each has to ask for herself.
	if req.GetAccount() == rpc.CallerOf(ctx).Subject.Account && s.accounts.Staffing() != account.Small {
		return message.New("account.own", "person", req.GetAccount()).Wrap(rpc.ErrDenied)
	}
	if req.GetSubject() != "" && (req.GetIssuer() == "" || req.GetIssuer() != s.cfg.OIDC.Issuer) {
		return message.New("sso.off").Wrap(rpc.ErrState)
	}
	return s.accounts.CheckExternal(req.GetAccount(), identityOf(req))
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Server) Preconditions() call.Checks {
	return call.Checks{nodepb.SingleSignOn_Link_FullMethodName: call.CheckOf(s.checkLink)}
}

// Link implements [nodepb.SingleSignOnServer].
func (s *Server) Link(ctx context.Context, req *nodepb.LinkIdentityRequest) (*nodepb.LinkIdentityReply, error) {
	if err := s.checkLink(ctx, req); err != nil {
		return nil, err
	}
	return &nodepb.LinkIdentityReply{}, s.accounts.SetExternal(req.GetAccount(), identityOf(req))
}
