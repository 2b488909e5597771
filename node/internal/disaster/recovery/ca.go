package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// caEscrowOf returns the bundle of a CA that a split is known to open, or nil.
func (s *Service) caEscrowOf(split string) *registry.CAEscrow {
	all, _ := s.ledger.State().CAEscrows() // the bundle is read again when it is opened
	if i := slices.IndexFunc(all, func(b registry.CAEscrow) bool { return b.Entry.GetSplit() == split }); i >= 0 {
		return &all[i]
	}
	return nil
}

// PresentCA implements [nodepb.SharesServer]. It keeps no share that is known to be of a centre's keys.
func (s SharesServer) PresentCA(ctx context.Context, req *nodepb.PresentCARequest) (*nodepb.SharesReply, error) {
	return s.after(ctx, func() error {
		// Shares are not combined where they are of no use.
		if err := s.cluster.MayTakeCA(); err != nil {
			return err
		}

		share, err := identity.ParseShare(req.GetShare())
		if err != nil {
			return fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		}
		newest, err := s.newestEscrow(true, "")
		switch known := s.caEscrowOf(share.SplitID()); {
		case err != nil:
			return err
		case newest == nil, share.Network != s.network.GetNetwork(), known == nil && newest.GetSplit() != "":
			return message.New("share.not_of_ca").Wrap(rpc.ErrInvalid)
		case known != nil && known.Fingerprint != s.cluster.CAFingerprint():
			return message.New("share.of_former_ca").Wrap(rpc.ErrInvalid)
		case len(s.caCeremony.Accounts()) >= 2*identity.MaxShares:
			return rpc.ErrTooOften
		}
		_, err = s.caCeremony.Present(fmt.Sprintf("%02d %s", share.Index, share.SplitID()), share)
		if secret, few := s.presentedCA(); few == nil && !s.opensCA(secret) { // a split of an earlier release shows only now what it is of
			s.caCeremony.End()
			return message.New("share.not_of_ca").Wrap(rpc.ErrInvalid)
		}
		return err
	})
}

func (s *Service) opensCA(secret identity.Secret) bool {
	all, _ := s.ledger.State().CAEscrows()
	return slices.ContainsFunc(all, func(b registry.CAEscrow) bool {
		_, err := escrow.OpenCA(secret, b.Sealed)
		return err == nil && b.Fingerprint == s.cluster.CAFingerprint()
	})
}

func (s *Service) presentedCA() (identity.Secret, error) {
	secret, err := s.caCeremony.Secret(func(string) bool { return true })
	if err != nil {
		err = fmt.Errorf("%w (%v): %w", message.New("share.ca_missing"), err, rpc.ErrState)
	}
	return secret, err
}

func (s *Service) checkReplacement(ctx context.Context, req *nodepb.SplitAmongRequest) error {
	if err := s.checkHolders(ctx, req); err != nil || s.cluster.HoldsCA() {
		return err
	}
	_, err := s.presentedCA()
	return cmp.Or(s.cluster.MayTakeCA(), err)
}

// ReplaceCA implements [nodepb.SharesServer].
func (s SharesServer) ReplaceCA(ctx context.Context, req *nodepb.SplitAmongRequest) (*nodepb.SharesReply, error) {
	return s.after(ctx, func() error {
		s.splitting.Lock()
		defer s.splitting.Unlock()
		if err := s.checkReplacement(ctx, req); err != nil {
			return err
		}
		if !s.cluster.HoldsCA() {
			secret, err := s.presentedCA()
			if err != nil {
				return err
			}
			if err := s.cluster.TakeOver(ctx, secret); err != nil {
				return err
			}
		}
		s.caCeremony.End()
		return s.handOut(ctx, req.GetHolders(), int(req.GetThreshold()), ofSuccessor)
	})
}

// finishReplacement has the CA's successor take over once it could be recovered. Until then the earlier shares open the present CA.
func (s *Service) finishReplacement(ctx context.Context) error {
	s.splitting.Lock()
	defer s.splitting.Unlock()
	h := s.handedOut().CA
	if h.Successor == "" || !s.suffices(h.custody()) {
		return nil
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	if h.Successor != s.cluster.CAFingerprint() {
		_, err := s.cluster.Rotate(ctx, h.Successor)
		if errors.Is(err, rpc.ErrInvalid) || errors.Is(err, rpc.ErrElsewhere) { // a command has made another, or moved the CA
			return s.changeHandouts(func(all *handouts) { all.CA = handout{} })
		} else if err != nil {
			return err
		}
	}

	defer s.bundleChanges.Add(1)
	return s.changeHandouts(func(all *handouts) {
		all.CA.Successor, all.CA.Earlier, all.CA.TookOverAtMillis = "", nil, s.ledger.State().NowMillis()
	})
}
