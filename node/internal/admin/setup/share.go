package setup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// CollectShare gives the caller's own share in the clear.
func (s Server) CollectShare(ctx context.Context, req *nodepb.CollectShareRequest) (*nodepb.CollectShareReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	name := rpc.CallerOf(ctx).Subject.Account
	if p := s.current(); p != nil && !p.Escrowed {
		return nil, fmt.Errorf("no share waits for %s: %w", name, rpc.ErrNotFound)
	}
	share, err := s.c.Recovery.CollectShare(ctx, req.GetCa())
	if err != nil {
		return nil, err
	}
	file := fmt.Sprintf("share-%s-%s-%s.json", s.c.Node.Centre, name, time.Now().In(beijing.Zone).Format("20060102"))
	if req.GetCa() {
		file = "ca-" + file
	}
	return &nodepb.CollectShareReply{Share: []byte(share + "\n"), FileName: file}, nil
}

// shareState returns what [nodepb.ChecklistReply] says of an account's share.
func (s *Service) shareState(p *progress, name string) string {
	switch {
	case p == nil || p.officer(name) == nil:
	case p.recovering() && slices.Contains(s.c.Recovery.Presenters(), name):
		return "presented"
	case p.recovering() && (s.hasFormShares() || p.Media.KeysBack || s.c.Recovery.Begun()):
		return "preparing"
	case p.recovering():
		return "wanted"
	case !p.Escrowed:
		return "preparing"
	}
	state := "none"
	shares, _ := s.c.Recovery.Shares() // the alarms have the error
	for _, h := range slices.Concat(shares.GetCentre().GetHolders(), shares.GetCa().GetHolders()) {
		if h.GetAccount() == name && h.GetLost() {
			state = "lost"
		} else if h.GetAccount() == name && len(h.GetDownloads()) == 0 {
			return "ready"
		} else if h.GetAccount() == name && state != "lost" {
			state = "collected"
		}
	}
	return state
}

// hasFormShares reports whether the recovery runs on the shares of the set-up form, so that no officer has to present one.
func (s *Service) hasFormShares() bool {
	return slices.ContainsFunc(s.c.Recovery.Presenters(), func(holder string) bool { return strings.HasSuffix(holder, "@setup") })
}

// sharesLost reports whether a restart has lost uncollected shares of set-up's own split. Set-up then splits again, so that it does not end
// with fewer shares than its recovery sheet names.
func (s *Service) sharesLost(p *progress) bool {
	shares, _ := s.c.Recovery.Shares() // the alarms have the error
	holders := slices.Concat(shares.GetCentre().GetHolders(), shares.GetCa().GetHolders())
	replaced := func(o officer) bool {
		return !slices.ContainsFunc(holders, func(h *nodepb.ShareHolder) bool { return h.GetAccount() == o.Account && !h.GetClosed() })
	}
	return slices.ContainsFunc(holders, (*nodepb.ShareHolder).GetLost) && !slices.ContainsFunc(p.Officers, replaced)
}
