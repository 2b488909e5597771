package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/escrow"
	"dengbei/node/identity"
	"dengbei/node/internal/call"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// SharesServer answers the calls of the Shares service.
type SharesServer struct {
	nodepb.UnimplementedSharesServer
	*Service
}

// Show implements [nodepb.SharesServer].
func (s SharesServer) Show(ctx context.Context, _ *nodepb.ShowSharesRequest) (*nodepb.SharesReply, error) {
	return s.after(ctx, func() error { return nil })
}

// Split implements [nodepb.SharesServer].
func (s SharesServer) Split(ctx context.Context, req *nodepb.SplitAmongRequest) (*nodepb.SharesReply, error) {
	return s.after(ctx, func() error {
		if err := s.checkSplitAmong(ctx, req); err != nil {
			return err
		}
		return s.SplitAmong(ctx, req.GetHolders(), int(req.GetThreshold()))
	})
}

func (s SharesServer) after(ctx context.Context, change func() error) (*nodepb.SharesReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := change(); err != nil {
		return nil, err
	}
	return s.Shares()
}

func (s *Service) checkSplitAmong(ctx context.Context, req *nodepb.SplitAmongRequest) error {
	if s.handedOut().CA.Successor != "" && s.cluster.HoldsCA() {
		return message.New("share.replacing").Wrap(rpc.ErrState)
	}
	return s.checkHolders(ctx, req)
}

func (s *Service) checkHolders(_ context.Context, req *nodepb.SplitAmongRequest) error {
	names := req.GetHolders()
	if k := int(req.GetThreshold()); k < 2 || k > len(names) || len(names) > identity.MaxShares {
		return fmt.Errorf("%d of %d shares: want at least 2, of at most %d: %w", k, len(names), identity.MaxShares, rpc.ErrInvalid)
	}
	for i, name := range names {
		if a, _ := s.accounts.Get(name); !a.Active() || slices.Contains(names[:i], name) {
			return message.New("share.bad_holder", "person", fmt.Sprintf("%.64s", name)).Wrap(rpc.ErrInvalid)
		}
	}
	return nil
}

// newestEscrow returns that of the centre's keys, or of the CA: its successor's if that is named. It is nil if there is none.
func (s *Service) newestEscrow(ca bool, successor string) (newest *registrypb.Escrow, err error) {
	if !ca {
		if newest, err = s.ledger.State().Escrow(s.cfg.Centre, 0); errors.Is(err, registry.ErrNotFound) {
			return nil, nil
		}
		return newest, err
	}
	all, err := s.ledger.State().CAEscrows()
	for _, b := range all {
		if b.Fingerprint == cmp.Or(successor, s.cluster.CAFingerprint()) && b.Entry.GetRegisteredAtMillis() >= newest.GetRegisteredAtMillis() {
			newest = b.Entry
		}
	}
	return newest, err
}

// outdated reports whether a share is known not to be of the newest split.
func outdated(split string, newest *registrypb.Escrow) bool {
	return newest.GetSplit() != "" && newest.GetSplit() != split
}

// Shares says who holds shares, and who has presented one.
func (s *Service) Shares() (*nodepb.SharesReply, error) {
	all := s.handedOut()
	centre, errCentre := s.newestEscrow(false, "")
	ca, errCA := s.newestEscrow(true, all.CA.Successor)
	own := slices.DeleteFunc(s.ceremony.List(), func(p escrow.Presented) bool {
		a, _ := s.accounts.Get(p.Account)
		return p.Code != s.cfg.Centre || !a.Active()
	})
	reply := &nodepb.SharesReply{
		Centre: s.statusOf(false, centre, all.Centre, own), Ca: s.statusOf(true, ca, all.CA, s.caCeremony.List()),
		CaHere: s.cluster.HoldsCA(), CaReplacing: all.CA.Successor != "",
	}
	for _, p := range reply.GetCa().GetPresented() {
		p.By = ""
	}
	return reply, errors.Join(errCentre, errCA)
}

func (s *Service) statusOf(ca bool, e *registrypb.Escrow, h handout, presented []escrow.Presented) *nodepb.SplitStatus {
	if e == nil {
		return nil
	}
	v := &nodepb.SplitStatus{Threshold: e.GetThreshold(), Shares: e.GetShares(), MadeAtMillis: e.GetRegisteredAtMillis(), Missing: e.GetThreshold()}
	if e.GetCode() == s.cfg.Centre && e.GetNumber() == h.Bundle {
		for _, x := range h.Holders {
			v.Holders = append(v.Holders, s.holderView(x))
		}
	} else {
		for _, name := range e.GetHolders() {
			v.Holders = append(v.Holders, &nodepb.ShareHolder{Name: name})
		}
	}
	have := map[string]int{}
	for _, p := range presented {
		share := &nodepb.PresentedShare{By: p.Account, Index: uint32(p.Index), Outdated: !ca && outdated(p.Split, e)} // any split of the present CA opens it
		if v.Presented = append(v.Presented, share); share.GetOutdated() {
			continue
		}
		if have[p.Split]++; p.Split == e.GetSplit() && p.Index <= len(e.GetHolders()) {
			share.Holder = e.GetHolders()[p.Index-1]
		}
		v.Missing = min(v.GetMissing(), uint32(max(0, p.Threshold-have[p.Split])))
	}
	return v
}

func (s *Service) holderView(x holder) *nodepb.ShareHolder {
	a, _ := s.accounts.Get(x.Account)
	v := &nodepb.ShareHolder{Name: s.personOf(x.Account), Account: x.Account, Closed: a.Closed, Available: x.Share != ""}
	for _, d := range x.Downloads {
		v.Downloads = append(v.Downloads, call.Occurrence(d.At, d.From))
	}
	return v
}

// Held reports whether enough officers have their shares of a split. Of one that was made by command, that is taken on trust.
func Held(x *nodepb.SplitStatus) bool {
	held := 0
	for _, h := range x.GetHolders() {
		if len(h.GetDownloads()) > 0 && !h.GetClosed() {
			held++
		}
	}
	return x != nil && (len(x.GetHolders()) == 0 || held >= int(x.GetThreshold()))
}

// ownSplits returns the splits that this centre's officers have to hold.
func (s *Service) ownSplits() ([]*nodepb.SplitStatus, error) {
	all, err := s.Shares()
	if all.GetCaHere() {
		return []*nodepb.SplitStatus{all.GetCentre(), all.GetCa()}, err
	}
	return []*nodepb.SplitStatus{all.GetCentre()}, err
}

// ShareAlarms names the splits of which too few shares are in the hands of officers.
func (s *Service) ShareAlarms() (alarms []error, err error) {
	splits, err := s.ownSplits()
	for i, x := range splits {
		if x != nil && !Held(x) {
			alarms = append(alarms, []error{message.New("share.too_few"), message.New("share.too_few_of_ca")}[i])
		}
	}
	return alarms, err
}

// DueShares reminds of the holders who have not collected a share, or whose accounts are closed.
func (s *Service) DueShares() (items []*nodepb.DueItem) {
	splits, _ := s.ownSplits() // the alarms have the error
	seen := map[string]bool{"": true}
	for _, x := range splits {
		for _, h := range x.GetHolders() {
			what := message.New("share.uncollected")
			if h.GetClosed() {
				what = message.New("share.holder_closed")
			}
			if (h.GetClosed() || len(h.GetDownloads()) == 0) && !seen[h.GetAccount()] {
				seen[h.GetAccount()] = true
				items = append(items, call.Remind(&nodepb.DueItem{Kind: "share", Subject: h.GetAccount() + "@" + s.cfg.Centre, SinceMillis: x.GetMadeAtMillis()}, what))
			}
		}
	}
	return items
}
