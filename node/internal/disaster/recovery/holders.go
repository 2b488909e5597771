package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Envelope is the third holder beside two accounts. Any other holder is an account, or "account@code" for an officer of the superior.
const Envelope = escrow.Envelope

// DefaultThreshold returns how many shares of at least three holders give the keys back. At least one may be lost, and two of five.
func DefaultThreshold(holders int) int { return min(3, max(2, (holders+1)/2)) }

// isOutside reports whether a holder has no account at this centre.
func isOutside(holder string) bool { return holder == Envelope || strings.Contains(holder, "@") }

// superiorOfficers returns those who may hold a share of a small archive.
func (s *Service) superiorOfficers(ctx context.Context) ([]*nodepb.Named, error) {
	if s.superior == nil || s.accounts.Staffing() != account.Small {
		return nil, nil
	}
	return s.superior(ctx)
}

func (s *Service) checkHolders(ctx context.Context, req *nodepb.SplitAmongRequest) error {
	names, k, small := req.GetHolders(), int(req.GetThreshold()), s.accounts.Staffing() == account.Small
	if k < 2 || k > len(names) || len(names) > identity.MaxShares {
		return fmt.Errorf("%d of %d shares: want at least 2, of at most %d: %w", k, len(names), identity.MaxShares, rpc.ErrInvalid)
	}
	if small && k == len(names) {
		return message.New("share.no_spare").Wrap(rpc.ErrInvalid)
	}
	for i, name := range names {
		a, _ := s.accounts.Get(name)
		known := a.Active()
		if small && isOutside(name) {
			if slices.ContainsFunc(names[:i], isOutside) || name == Envelope && (i != 2 || len(names) != 3) {
				return message.New("share.one_outside").Wrap(rpc.ErrInvalid)
			}
			known = name == Envelope
		}
		if !known && isOutside(name) {
			officers, err := s.superiorOfficers(ctx)
			if err != nil {
				return err
			}
			known = slices.ContainsFunc(officers, func(o *nodepb.Named) bool { return o.GetId() == name })
		}
		if !known || slices.Contains(names[:i], name) {
			return message.New("share.bad_holder", "person", fmt.Sprintf("%.64s", name)).Wrap(rpc.ErrInvalid)
		}
	}
	return nil
}

// nameOf returns the name under which a holder is listed.
func (s *Service) nameOf(ctx context.Context, holder string) string {
	if _, code, ok := strings.Cut(holder, "@"); ok {
		officers, _ := s.superiorOfficers(ctx) // the holder's ID serves while the superior does not answer
		if i := slices.IndexFunc(officers, func(o *nodepb.Named) bool { return o.GetId() == holder && o.GetName() != "" }); i >= 0 {
			return fmt.Sprintf("%.48s（%s）", officers[i].GetName(), cmp.Or(s.ledger.State().Divisions().Name(code), code))
		}
	}
	a, _ := s.accounts.Get(holder)
	return cmp.Or(a.FullName, holder)
}

// splitKind says what a secret protects.
type splitKind int

const (
	ofCentre splitKind = iota
	ofCA
	ofSuccessor // a new successor of the CA
)

// SplitAmong splits the centre's keys among holders, and the network's CA if it is here and in use. The [Envelope] comes last of three.
func (s *Service) SplitAmong(ctx context.Context, holders []string, threshold int) error {
	s.splitting.Lock()
	defer s.splitting.Unlock()
	if s.maySplitCA(ctx) {
		return s.handOut(ctx, holders, threshold, ofCentre, ofCA)
	}
	return s.handOut(ctx, holders, threshold, ofCentre)
}

func (s *Service) maySplitCA(ctx context.Context) bool {
	return s.cluster.HoldsCA() && s.cluster.CheckCA(ctx) == nil && s.handedOut().CA.Successor == ""
}

// handOut splits a secret of each kind, and gives each holder one file with them. It registers the bundles first. After a crash between the
// two nobody has a share of them, which raises an alarm; earlier shares open what they did.
func (s *Service) handOut(ctx context.Context, holders []string, threshold int, kinds ...splitKind) error {
	if i := slices.Index(holders, Envelope); i >= 0 && (i != 2 || len(holders) != 3) {
		return message.New("share.one_outside").Wrap(rpc.ErrInvalid)
	}
	defer s.bundleChanges.Add(1)

	var fresh handouts
	var failed error
	for _, kind := range kinds {
		if *fresh.of(kind != ofCentre), failed = s.drawAmong(ctx, kind, holders, threshold); failed != nil {
			break
		}
	}
	if err := s.makeFiles(&fresh); err != nil {
		return errors.Join(failed, err)
	}
	return errors.Join(failed, s.changeHandouts(func(all *handouts) {
		for _, ca := range []bool{false, true} {
			if h := fresh.of(ca); len(h.Holders) > 0 {
				*all.of(ca) = *h
			}
		}
	}))
}

// drawAmong makes a secret and its shares, and registers its bundle.
func (s *Service) drawAmong(ctx context.Context, kind splitKind, holders []string, threshold int) (handout, error) {
	secret, shares, err := identity.Split(s.network.GetNetwork(), s.cfg.Centre, len(holders), threshold)
	if err != nil {
		return handout{}, err
	}
	h := handout{Split: secret.SplitID(), Threshold: threshold, Earlier: s.heldSoFar(kind != ofCentre)}
	x := cluster.Split{Secret: secret, Threshold: uint32(threshold), Shares: uint32(len(shares))}
	for i, name := range holders {
		h.Holders = append(h.Holders, holder{Account: name, Digest: digestOf(shares[i]), share: &shares[i]})
		x.Holders = append(x.Holders, s.nameOf(ctx, name))
	}
	switch kind {
	case ofCentre:
		err = s.escrowKeys(ctx, x)
	case ofCA:
		err = s.cluster.EscrowCA(ctx, x)
	case ofSuccessor:
		h.Successor, err = s.cluster.EscrowSuccessor(ctx, x)
	}
	if err != nil {
		return handout{}, err
	}
	newest, err := s.newestEscrow(kind != ofCentre, h.Successor)
	if err != nil {
		return handout{}, err
	}
	h.Bundle = newest.GetNumber()
	return h, nil
}

// heldSoFar returns who can recover the present keys before a new split, or nil if nobody is known to.
func (s *Service) heldSoFar(ca bool) *custody {
	all := s.handedOut()
	h := *all.of(ca)
	e, _ := s.newestEscrow(ca, "") // what cannot be read counts as not held
	exposed, err := s.NotEscrowed()
	switch {
	case e == nil, !ca && (err != nil || len(exposed) > 0):
		return nil
	case h.Successor != "", s.describes(h, e) && !s.suffices(h.custody()):
		return h.Earlier
	case s.describes(h, e):
		return h.custody()
	case len(e.GetHolders()) == 0: // split by command, which is taken on trust
		return &custody{}
	}
	return nil
}

// splitAgain repeats a split whose shares a restart has lost, where that takes nothing from anybody: none was collected, or too few of a
// successor of the CA, which is not in force.
func (s *Service) splitAgain(ctx context.Context) error {
	s.splitting.Lock()
	defer s.splitting.Unlock()
	all := s.handedOut()
	if s.awaitsSplit(all.Retirement) { // the last holders were not approved for the new key
		return nil
	}
	harmless := func(h handout) bool {
		return s.hasLost(h) && (len(h.custody().Holders) == 0 || h.Successor != "" && !s.suffices(h.custody()))
	}
	for _, kind := range []splitKind{ofCentre, ofSuccessor} {
		h, kinds := *all.of(kind != ofCentre), []splitKind{kind}
		if !harmless(h) || kind == ofSuccessor && (h.Successor == "" || !s.cluster.HoldsCA()) {
			continue
		}
		if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
			return err
		}
		newest, err := s.newestEscrow(kind != ofCentre, h.Successor)
		if err != nil {
			return err
		}
		req := &nodepb.SplitAmongRequest{Holders: h.accounts(), Threshold: uint32(h.Threshold)}
		if !s.describes(h, newest) || s.checkHolders(ctx, req) != nil { // two officers have to decide, and are reminded
			continue
		}
		if kind == ofCentre && harmless(all.CA) && slices.Equal(all.CA.accounts(), h.accounts()) && s.maySplitCA(ctx) {
			kinds = append(kinds, ofCA)
		}
		if err := s.audit(logbook.Entry{Action: "repair", Outcome: logbook.Done, Reason: "ESCROW", Object: s.cfg.Centre}); err != nil {
			return err
		}
		if err := s.handOut(ctx, h.accounts(), h.Threshold, kinds...); err != nil {
			return err
		}
	}
	return nil
}

// SplitAfterSetup is [Service.SplitAmong], and also replaces a CA that came from shares. Each holder gets one file for both.
func (s *Service) SplitAfterSetup(ctx context.Context, holders []string, threshold int) error {
	if !s.cluster.HoldsRecoveredCA(ctx) {
		return s.SplitAmong(ctx, holders, threshold)
	}

	s.splitting.Lock()
	defer s.splitting.Unlock()
	return s.handOut(ctx, holders, threshold, ofCentre, ofSuccessor)
}
