package recovery

import (
	"context"
	"errors"
	"slices"

	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

var errRetireAgain = message.New("share.retire_again").Wrap(rpc.ErrState)

// retirement is a new sealing key that waits until it could be recovered. Both fields are age recipients.
type retirement struct {
	Retired string `json:"retired"`
	Next    string `json:"next"`
}

func (s *Service) checkRetirement(ctx context.Context, req *nodepb.SplitAmongRequest) error {
	if err := s.requireRecovered(); err != nil || len(req.GetHolders()) == 0 {
		return err
	}
	return s.checkSplitAmong(ctx, req)
}

// SealingKeysServer answers the calls of the SealingKeys service.
type SealingKeysServer struct {
	nodepb.UnimplementedSealingKeysServer
	*Service
}

// Retire implements [nodepb.SealingKeysServer]. Each call makes another key: one that already waits may be in shares that are no longer trusted.
func (s SealingKeysServer) Retire(ctx context.Context, req *nodepb.SplitAmongRequest) (*nodepb.SharesReply, error) {
	return s.after(ctx, func() error {
		if err := s.checkRetirement(ctx, req); err != nil {
			return err
		}
		if err := s.beginRetirement(ctx); err != nil || len(req.GetHolders()) == 0 {
			return err
		}
		return s.SplitAmong(ctx, req.GetHolders(), int(req.GetThreshold()))
	})
}

// beginRetirement stores the key before the note of it. A crash between the two leaves a key that nothing uses.
func (s *Service) beginRetirement(ctx context.Context) error {
	s.splitting.Lock()
	defer s.splitting.Unlock()
	m, err := s.ownMember(ctx)
	if err != nil {
		return err
	}
	next, err := s.keys.NewSealing()
	if err != nil {
		return err
	}
	return s.changeHandouts(func(all *handouts) { all.Retirement = retirement{Retired: m.GetSealingRecipient(), Next: next} })
}

// ownMember returns this enrolment as the leader knows it.
func (s *Service) ownMember(ctx context.Context) (*registrypb.Member, error) {
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	return s.ledger.State().MemberByServerID(registry.MemberID(s.network.GetMember()))
}

// awaitsSplit reports whether a new key waits, and no split is known to hold it.
func (s *Service) awaitsSplit(r retirement) bool {
	if r.Next == "" {
		return false
	}
	var escrowed []string
	_, _ = s.EscrowedFile().Load(&escrowed) // a damaged list has an alarm of its own
	return !slices.Contains(escrowed, r.Next)
}

// UseNewKeys comes before records are encrypted. It puts new keys in force that only wait for the job, which may be backing off.
func (s *Service) UseNewKeys(ctx context.Context) error {
	r := s.handedOut().Retirement
	if r.Next == "" || s.awaitsSplit(r) {
		return nil
	}
	shares, err := s.Shares()
	if err != nil || !Held(shares.GetCentre()) {
		return err
	}

	if err := s.finishRetirement(ctx); !errors.Is(err, errRetireAgain) { // that lasts until officers act, and has an alarm
		return err
	}
	return nil
}

// finishRetirement registers the new key once enough holders have its shares. Before that, a loss of the centre would take all new data with it.
func (s *Service) finishRetirement(ctx context.Context) error {
	s.splitting.Lock()
	defer s.splitting.Unlock()
	r := s.handedOut().Retirement
	if r.Next == "" || s.awaitsSplit(r) {
		return nil
	}
	m, err := s.ownMember(ctx)
	if err != nil {
		return err
	}
	if m.GetSealingRecipient() != r.Next {
		if shares, err := s.Shares(); err != nil || !Held(shares.GetCentre()) {
			return err
		}
		if err := s.registerRetirement(ctx, m, r); err != nil {
			return err
		}
	}
	return s.changeHandouts(func(all *handouts) { all.Retirement, all.Centre.Earlier = retirement{}, nil })
}

func (s *Service) registerRetirement(ctx context.Context, m *registrypb.Member, r retirement) (err error) {
	if m.GetSealingRecipient() != r.Retired || len(s.keys.SealingSecretsOf([]string{r.Next})) == 0 { // the data directory was put back
		return errRetireAgain
	}
	c := &registrypb.RetireKeys{Code: m.GetCode(), Serial: m.GetSerial(), RetiredRecipient: r.Retired, SealingRecipient: r.Next}
	if _, c.Signature, err = s.keys.SignStatement(func(origin string) []byte { return registry.RetirementStatement(origin, c) }); err != nil {
		return err
	}
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RetireKeys{RetireKeys: c}}); err != nil {
		return err
	}
	return s.audit(logbook.Entry{Action: "SealingKeys/Retire", Outcome: logbook.Done, Object: r.Next})
}
