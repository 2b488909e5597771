package recovery

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// SharesServer answers the calls of the Shares service.
type SharesServer struct {
	nodepb.UnimplementedSharesServer
	*Service
}

// Show implements [nodepb.SharesServer].
func (s SharesServer) Show(ctx context.Context, req *nodepb.ShowSharesRequest) (*nodepb.SharesReply, error) {
	reply, err := s.after(ctx, func() error { return nil })
	if err == nil && req.GetWithSuperior() {
		officers, _ := s.superiorOfficers(ctx) // a split does not wait for the superior
		for _, o := range officers {
			reply.SuperiorOfficers = append(reply.SuperiorOfficers, &nodepb.ShareHolder{Name: o.GetName(), Account: o.GetId()})
		}
	}
	return reply, err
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

func (s *Service) after(ctx context.Context, change func() error) (*nodepb.SharesReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := change(); err != nil {
		return nil, err
	}
	return s.SharesWithAdvice(ctx)
}

func (s *Service) checkSplitAmong(ctx context.Context, req *nodepb.SplitAmongRequest) error {
	if s.handedOut().CA.Successor != "" && s.cluster.HoldsCA() {
		return message.New("share.replacing").Wrap(rpc.ErrState)
	}
	return s.checkHolders(ctx, req)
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
		return p.Code != s.cfg.Centre || !s.mayPresent(p.Account)
	})
	current, _ := s.keys.Current(s.ledger.State()) // a missing key has an alarm of its own, and the shares are its remedy
	reply := &nodepb.SharesReply{
		Centre: s.statusOf(false, centre, all, own), Ca: s.statusOf(true, ca, all, s.caCeremony.List()),
		CaHere: s.cluster.HoldsCA(), CaReplacing: all.CA.Successor != "",
		KeysRetiring: all.Retirement.Next != "", KeysRetiredAtMillis: current.RetiredAtMillis,
	}
	for _, p := range reply.GetCa().GetPresented() {
		p.By = ""
	}
	return reply, errors.Join(errCentre, errCA)
}

func (s *Service) statusOf(ca bool, e *registrypb.Escrow, all handouts, presented []escrow.Presented) *nodepb.SplitStatus {
	if e == nil {
		return nil
	}
	v := &nodepb.SplitStatus{Threshold: e.GetThreshold(), Shares: e.GetShares(), MadeAtMillis: e.GetRegisteredAtMillis(), Missing: e.GetThreshold()}
	h := *all.of(ca)
	for _, t := range all.Trials {
		if t.Split == s.splitOf(h, e) {
			v.Trials = append(v.Trials, &nodepb.ShareTrial{Index: uint32(t.Index), By: t.By, AtMillis: t.At.UnixMilli()})
		}
	}
	if s.describes(h, e) {
		v.EarlierHeld = s.suffices(h.Earlier)
		if t := h.envelopeTrial(); t != nil {
			v.Trials = append(v.Trials, t)
		}
		for i := range h.Holders {
			v.Holders = append(v.Holders, s.holderView(h, e, i))
		}
	} else {
		for _, name := range e.GetHolders() {
			v.Holders = append(v.Holders, &nodepb.ShareHolder{Name: name})
		}
	}
	have := map[string]int{}
	for _, p := range presented {
		share := &nodepb.PresentedShare{By: p.Account, Index: uint32(p.Index), Outdated: outdated(p.Split, e)}
		v.Presented = append(v.Presented, share)
		// Outdated shares do not add to the newest, but enough of one split of the present CA open it.
		if have[p.Split]++; share.GetOutdated() && (!ca || have[p.Split] < p.Threshold) {
			continue
		}
		if p.Split == e.GetSplit() && p.Index <= len(e.GetHolders()) {
			share.Holder = e.GetHolders()[p.Index-1]
		}
		v.Missing = min(v.GetMissing(), uint32(max(0, p.Threshold-have[p.Split])))
	}
	return v
}

func (s *Service) holderView(h handout, e *registrypb.Escrow, i int) *nodepb.ShareHolder {
	x := h.Holders[i]
	a, _ := s.accounts.Get(x.Account)
	downloads, available := h.state(x)
	v := &nodepb.ShareHolder{Name: cmp.Or(a.FullName, x.Account), Account: x.Account, Closed: a.Closed, Available: available, Lost: s.isLost(h, x)}
	v.SlipUntried = x.SlipDigest != "" && x.SlipTried.IsZero()
	if isOutside(x.Account) && i < len(e.GetHolders()) {
		v.Name = e.GetHolders()[i]
	}
	for _, d := range downloads {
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
	return ownSplitsOf(all), err
}

func ownSplitsOf(all *nodepb.SharesReply) []*nodepb.SplitStatus {
	if all.GetCaHere() {
		return []*nodepb.SplitStatus{all.GetCentre(), all.GetCa()}
	}
	return []*nodepb.SplitStatus{all.GetCentre()}
}

// TooFew says what to do about a split that is not held. After a departure a new split is not enough: the old share would open new records.
func TooFew(x *nodepb.SplitStatus, ca bool) error {
	switch departed, _ := Unheld(x); {
	case len(departed) > 0:
		return message.New("share.too_few_remain")
	case ca:
		return message.New("share.too_few_of_ca")
	}
	return message.New("share.too_few")
}

// ShareAlarms names the splits of which too few shares are in the hands of officers, unless an earlier split of the same keys is. It also
// names new keys that are not in force yet.
func (s *Service) ShareAlarms() (alarms []error, err error) {
	splits, err := s.ownSplits()
	for i, x := range splits {
		if x != nil && !Held(x) && !x.GetEarlierHeld() {
			alarms = append(alarms, TooFew(x, i > 0))
		}
	}
	if r := s.handedOut().Retirement; s.awaitsSplit(r) {
		alarms = append(alarms, message.New("share.retirement_unsplit"))
	} else if r.Next != "" {
		alarms = append(alarms, message.New("share.retirement_waits"))
	}
	return alarms, err
}

// DueShares reminds of the holders whose accounts are closed, who have not collected a share, or who have not tried it yet or for a year.
// Only the reminder of a closed account has a target.
func (s *Service) DueShares(now time.Time) (items []*nodepb.DueItem) {
	splits, _ := s.ownSplits() // the alarms have the error
	seen := map[string]bool{"": true, Envelope: true}
	for _, x := range splits {
		for i, h := range x.GetHolders() {
			item := &nodepb.DueItem{Kind: "share", Subject: h.GetAccount(), SinceMillis: x.GetMadeAtMillis()}
			var what error
			switch since := untriedSince(x, i+1, now); {
			case seen[h.GetAccount()]:
				continue
			case h.GetClosed():
				what, item.Target = message.New("share.holder_closed"), h.GetAccount()+"@"+s.cfg.Centre
			case h.GetLost():
				what = message.New("share.lost")
			case len(h.GetDownloads()) == 0:
				what = message.New("share.uncollected")
			case since > 0:
				what, item.SinceMillis = message.New("share.untried"), since+openKeysEvery.Milliseconds()
			case NeverTried(x, i+1):
				what = message.New("share.never_tried")
			case h.GetSlipUntried():
				what = message.New("share.slip_untried")
			default:
				continue
			}
			if seen[h.GetAccount()] = true; !isOutside(h.GetAccount()) {
				item.Subject += "@" + s.cfg.Centre
			}
			items = append(items, call.Remind(item, what))
		}
	}
	return items
}
