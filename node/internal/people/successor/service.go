// Package successor lets the remaining officer of a small archive replace an absent one (接任), with her own share and the sealed envelope's.
//
// The node cannot tell whether the successor is a second person. So every centre is notified, and for 14 days the replaced officer can
// object, and the successor takes no part in what could not be taken back. All state is in the accounts, so nothing here needs a quorum.
package successor

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/people/staffing"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// Shares is what the service needs to know of the centre's escrow.
type Shares interface {
	Shares() (*nodepb.SharesReply, error)
	HoldsWithEnvelope(holder string) (bool, error)
	CheckWithEnvelope(holder string, shares [][]byte) error
}

// Config is what the service depends on.
type Config struct {
	Centre    string
	Alarms    *alarm.Board
	Accounts  *account.Store
	Reviews   *review.Store
	Ledger    *ledger.Ledger
	Staffing  *staffing.Server
	Shares    Shares
	StandIn   func() string
	ShowPurge func(context.Context, *nodepb.ShowPurgeRequest) (*nodepb.RecordPurge, error)
	Dial      func(serverID string) (grpc.ClientConnInterface, error)
}

// Service answers the calls of the Successors service. It is safe for concurrent use.
type Service struct {
	nodepb.UnimplementedSuccessorsServer
	c Config
}

// New returns the service. No other centre is notified before its job is started.
func New(c Config) *Service { return &Service{c: c} }

// Show implements [nodepb.SuccessorsServer].
func (s *Service) Show(ctx context.Context, _ *nodepb.ShowSuccessorsRequest) (_ *nodepb.SuccessorsReply, err error) {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}

	caller, _ := s.c.Accounts.Get(rpc.CallerOf(ctx).Subject.Account)
	reply := &nodepb.SuccessorsReply{}
	for _, r := range s.c.Accounts.Replacements() {
		if r.Open(time.Now()) && (!caller.Closed || r.Replaced == caller.Name) {
			reply.Open = append(reply.Open, view(r))
		}
	}

	if !caller.Closed {
		reply.HasEnvelope, err = s.c.Shares.HoldsWithEnvelope(caller.Name)
	}
	return reply, err
}

func view(r account.Replacement) *nodepb.OfficerReplacement {
	return &nodepb.OfficerReplacement{
		By: r.By, Replaced: r.Replaced, Successor: r.Successor, AtMillis: r.At.UnixMilli(), UntilMillis: r.Until().UnixMilli(), Undone: r.Undone,
		ObjectedAtMillis: call.MillisOf(r.ObjectedAt), DecidedBy: r.DecidedBy,
	}
}

// Enrol implements [nodepb.SuccessorsServer].
func (s *Service) Enrol(ctx context.Context, req *nodepb.EnrolSuccessorRequest) (*nodepb.EnrolmentLink, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}
	if err := s.c.Shares.CheckWithEnvelope(rpc.CallerOf(ctx).Subject.Account, req.GetShares()); err != nil {
		return nil, err
	}

	next, err := s.followUp()
	if err != nil {
		return nil, err
	}
	return s.c.Staffing.Replace(ctx, req, next)
}

// followUp includes this centre, whose alarm reaches its own people, and lost centres, which are notified after their recovery.
func (s *Service) followUp() (next account.FollowUp, _ error) {
	shares, err := s.c.Shares.Shares()
	if err != nil {
		return next, err
	}
	next = account.FollowUp{Unnotified: []string{s.c.Centre}, KeysRetiredAtMillis: shares.GetKeysRetiredAtMillis()}

	members, err := s.c.Ledger.State().AllMembers()
	for _, m := range members {
		if !slices.Contains(next.Unnotified, m.GetCode()) {
			next.Unnotified = append(next.Unnotified, m.GetCode())
		}
	}
	return next, err
}

// Due asks for new keys after a replacement. A new split does not end that, since the old shares would still open new records.
func (s *Service) Due() ([]*nodepb.DueItem, error) {
	all := s.c.Accounts.Replacements()
	if len(all) == 0 {
		return nil, nil
	}

	shares, err := s.c.Shares.Shares()
	if err != nil || shares.GetKeysRetiring() { // which has tasks of its own
		return nil, err
	}

	i := slices.IndexFunc(all, func(r account.Replacement) bool {
		return !r.Recovered && r.KeysRetiredAtMillis == shares.GetKeysRetiredAtMillis()
	})
	if i < 0 {
		return nil, nil
	}
	item := &nodepb.DueItem{Kind: "successor", Subject: s.c.Centre, SinceMillis: all[i].At.UnixMilli()}
	return []*nodepb.DueItem{call.Remind(item, message.New("successor.retire"))}, nil
}
