package recovery

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// split is a secret whose shares are on their way to a disk. It is never written.
type split struct {
	id                string
	secret            identity.Secret
	threshold, shares uint32
	register          registerFunc
}

// registerFunc seals a bundle under a secret and registers it.
type registerFunc func(context.Context, cluster.Split) error

// Split draws a secret, and gives it out as shares for the officers whom two people have named. Whoever asks never has the whole.
func (s EscrowServer) Split(ctx context.Context, req *nodepb.SplitRequest) (*nodepb.SplitReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.CheckSplit(ctx, req); err != nil { // the caller stores the shares before their bundle is made
		return nil, err
	}
	return s.draw(req.GetThreshold(), req.GetOfficers(), s.escrowKeys)
}

// CAEscrowServer answers the calls of the CAEscrow service.
type CAEscrowServer struct {
	nodepb.UnimplementedCAEscrowServer
	*Service
}

// Split is [EscrowServer.Split] for the network's CA.
func (s CAEscrowServer) Split(ctx context.Context, req *nodepb.SplitCARequest) (*nodepb.SplitCAReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if _, err := s.cluster.CA(ctx); err != nil {
		return nil, err
	}
	r, err := s.draw(req.GetThreshold(), req.GetOfficers(), s.cluster.EscrowCA)
	if err != nil {
		return nil, err
	}
	return &nodepb.SplitCAReply{Split: r.GetSplit(), Shares: r.GetShares()}, nil
}

// draw makes a secret and its shares, and keeps the secret until the caller has stored them.
func (s *Service) draw(threshold uint32, officers []string, register registerFunc) (*nodepb.SplitReply, error) {
	x := &split{id: rand.Text(), threshold: threshold, shares: uint32(len(officers)), register: register}
	if err := s.checkShares(threshold, officers); err != nil {
		return nil, err
	}
	secret, shares, err := identity.Split(s.network.GetNetwork(), s.cfg.Centre, int(x.shares), int(x.threshold))
	if err != nil {
		return nil, err
	}
	reply := &nodepb.SplitReply{Split: x.id}
	for i, text := range officers {
		officer, err := identity.ParseRecipient(text)
		if err != nil {
			return nil, err
		}
		sealed, err := identity.SealShare(shares[i], officer)
		if err != nil {
			return nil, err
		}
		reply.Shares = append(reply.Shares, sealed)
	}
	x.secret = secret
	s.split.Store(x)
	return reply, nil
}

// Escrow registers the keys that the newest split was for, encrypted under its secret.
func (s EscrowServer) Escrow(ctx context.Context, req *nodepb.EscrowRequest) (*nodepb.EscrowReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	x := s.split.Load()
	if x == nil || x.id != req.GetSplit() || !s.split.CompareAndSwap(x, nil) {
		return nil, fmt.Errorf("the node has started anew since these shares were made, or has made others: split again: %w", rpc.ErrInvalid)
	}
	defer clear(x.secret[:])
	defer s.bundleChanges.Add(1)
	if err := x.register(ctx, cluster.Split{Secret: x.secret, Threshold: x.threshold, Shares: x.shares}); err != nil {
		return nil, err
	}
	if err := s.finishRetirement(ctx); err != nil { // the shares count all the same, and the job retries
		s.log.Warn("the new keys are not in force yet", "err", err)
	}
	return &nodepb.EscrowReply{Network: s.network.GetNetwork(), Code: s.cfg.Centre}, nil
}

// Present takes an officer's share.
func (s EscrowServer) Present(ctx context.Context, req *nodepb.PresentRequest) (*nodepb.PresentReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	return s.PresentAs(ctx, rpc.CallerOf(ctx).Subject.Account, req.GetShare())
}

// PresentAs takes a share from a holder, in the place of one that she has presented before. The envelope's share counts beside her own.
func (s *Service) PresentAs(ctx context.Context, holder string, text []byte) (*nodepb.PresentReply, error) {
	share, err := identity.ParseShare(text)
	if err == nil && len(s.ledger.State().Divisions().Successors(share.Code)) > 0 && share.Code != s.cfg.Centre { // its offer may be new
		if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
			return nil, err
		}
	}
	if err == nil && (share.Network != s.network.GetNetwork() || share.Code != s.cfg.Centre && s.offeredTo(share.Code) != s.cfg.Centre) {
		err = fmt.Errorf("it is of centre %s in network %s: %w", share.Code, share.Network, identity.ErrForeignShare)
	}
	if err == nil && s.caEscrowOf(share.SplitID()) != nil {
		err = message.New("share.of_ca")
	}
	newest, _ := s.ledger.State().Escrow(share.Code, 0)
	reply := &nodepb.PresentReply{Outdated: outdated(share.SplitID(), newest)}
	if err == nil {
		if s.isOfEnvelope(share) {
			holder = Envelope
		}
		reply.Accounts, err = s.ceremony.Present(holder, share)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	return reply, nil
}

// PresentFromSetup takes the shares that were entered before any account existed, and opens the sealing keys with them. It keeps none
// after a failure, so that officers can present the right ones.
func (s *Service) PresentFromSetup(shares []identity.Share) (err error) {
	defer func() {
		if err != nil {
			s.ForgetShares()
		}
	}()

	newest, _ := s.ledger.State().Escrow(s.cfg.Centre, 0) // OpenEscrow reports a failure
	for i, share := range shares {
		if s.caEscrowOf(share.SplitID()) != nil {
			continue
		}
		// The ceremony tries splits in the order of their holders, so the newest comes first.
		holder := fmt.Sprintf("current-%d@setup", i+1)
		if outdated(share.SplitID(), newest) {
			holder = fmt.Sprintf("earlier-%d@setup", i+1)
		}
		if _, err := s.ceremony.Present(holder, share); err != nil {
			return err
		}
	}

	secret, err := s.PresentedSecret()
	if err != nil {
		return err
	}
	b, _, _, err := OpenEscrow(s.ledger.State(), s.cfg.Centre, secret)
	if err != nil {
		return err
	}
	return s.keys.AddRecovered(b.Sealing)
}

// isOfEnvelope goes by the holders that the registry names. While older builds are members it names none, and a small archive's third
// share is taken for the envelope's.
func (s *Service) isOfEnvelope(share identity.Share) bool {
	newest, _ := s.ledger.State().Escrow(share.Code, 0)
	for number := newest.GetNumber(); number > 0; number-- {
		if e, _ := s.ledger.State().Escrow(share.Code, number); e.GetSplit() == share.SplitID() {
			return share.Index == slices.Index(e.GetHolders(), Envelope)+1
		}
	}
	return newest.GetSplit() == "" && newest.GetShares() == 3 && share.Index == 3 && s.accounts.Staffing() == account.Small
}

// mayPresent reports whether a holder's presented share still counts.
func (s *Service) mayPresent(holder string) bool {
	a, _ := s.accounts.Get(holder)
	return a.Active() || isOutside(holder)
}

// Presenters returns the accounts that have presented a share.
func (s *Service) Presenters() []string { return s.ceremony.Accounts() }

// PresentedSecret returns the secret of the presented shares, for a recovery that starts by itself. While there are too few, the error matches
// [identity.ErrTooFewShares]. Outdated shares serve, unless the centre has got new keys between their split and the newest.
func (s *Service) PresentedSecret() (identity.Secret, error) {
	secret, err := s.presented()
	newest, _ := s.ledger.State().Escrow(s.cfg.Centre, 0)
	if err != nil || !outdated(secret.SplitID(), newest) {
		return secret, err
	}
	members, err := s.ledger.State().AllMembers()
	for number := newest.GetNumber(); number > 0 && err == nil; number-- {
		e, _ := s.ledger.State().Escrow(s.cfg.Centre, number) // the recovery reports one that cannot be read
		between := func(at int64) bool { return e.GetRegisteredAtMillis() < at && at < newest.GetRegisteredAtMillis() }
		b, wrong := escrow.Open(secret, e.GetBundle(), s.cfg.Centre)
		keys, _ := b.Keys() // a damaged bundle has none
		hasNewKeys := func(m *registrypb.Member) bool {
			retired := e.GetRegisteredAtMillis() < m.GetKeysRetiredAtMillis() && keys[m.GetSealingRecipient()] == ""
			return m.GetCode() == s.cfg.Centre && (between(m.GetEnrolledAtMillis()) || retired)
		}
		if wrong == nil && slices.ContainsFunc(members, hasNewKeys) {
			err = message.New("share.of_former_keys").Wrap(rpc.ErrState)
		}
	}
	return secret, err
}

// ForgetShares drops the presented shares.
func (s *Service) ForgetShares() { s.ceremony.End() }

// presented returns the secret of the shares that officers have presented.
func (s *Service) presented() (identity.Secret, error) {
	secret, err := s.ceremony.Secret(s.mayPresent)
	if err != nil {
		err = fmt.Errorf("%w; each officer brings his own with `dengbei escrow present`: %w", err, rpc.ErrInvalid)
	}
	return secret, err
}
