package successor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
)

const askTimeout = 5 * time.Second

// Job notifies the centres that do not know of a replacement yet, and ends the replaced accounts whose time is over.
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "successors", Every: 10 * time.Second, Failure: job.Warn("the replacement of an officer was not followed up"),
		Run: job.Plain(func(ctx context.Context) error {
			return errors.Join(s.c.Accounts.ExpireReplaced(time.Now()), s.notifyAll(ctx))
		}),
	}
}

func (s *Service) notifyAll(ctx context.Context) error {
	if slices.ContainsFunc(s.c.Accounts.Replacements(), func(r account.Replacement) bool { return r.Unplanned }) {
		next, err := s.followUp()
		if err != nil {
			return err
		}
		if err := s.c.Accounts.PlanFollowUps(next); err != nil {
			return err
		}
	}

	for _, r := range s.c.Accounts.Replacements() {
		for _, code := range r.Unnotified {
			if s.notify(ctx, code, view(r)) != nil { // it is away
				continue
			}
			if err := s.c.Accounts.MarkNotified(r, code); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Service) notify(ctx context.Context, code string, r *nodepb.OfficerReplacement) error {
	if code == s.c.Centre {
		return s.raise(code, r)
	}

	return s.ask(ctx, code, func(ctx context.Context, there nodepb.SuccessorsClient) error {
		_, err := there.Notify(ctx, r)
		return err
	})
}

// ask makes one call to another centre.
func (s *Service) ask(ctx context.Context, code string, do func(context.Context, nodepb.SuccessorsClient) error) error {
	m, err := s.c.Ledger.State().Member(code)
	if err != nil {
		return err
	}
	conn, err := s.c.Dial(registry.MemberID(m))
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return do(ctx, nodepb.NewSuccessorsClient(conn))
}

// Notify implements [nodepb.SuccessorsServer].
func (s *Service) Notify(ctx context.Context, r *nodepb.OfficerReplacement) (*nodepb.NotifySuccessorReply, error) {
	if r.GetAtMillis() <= 0 {
		return nil, fmt.Errorf("a replacement without its time: %w", rpc.ErrInvalid)
	}
	for _, name := range []string{r.GetBy(), r.GetReplaced(), r.GetSuccessor()} {
		if !identity.ValidAccount(name) {
			return nil, fmt.Errorf("account %.64q: %w", name, rpc.ErrInvalid)
		}
	}
	return &nodepb.NotifySuccessorReply{}, s.raise(rpc.CallerOf(ctx).Subject.Code, r)
}

// raise returns once the alarm is on disk, since it is not sent again.
func (s *Service) raise(code string, r *nodepb.OfficerReplacement) error {
	date := day(time.UnixMilli(r.GetAtMillis()))
	by, old, successor, decider := r.GetBy(), r.GetReplaced(), r.GetSuccessor(), call.Clip(r.GetDecidedBy(), 80)

	var what *message.Message
	switch decided := decider != ""; {
	case decided && r.GetUndone():
		what = message.New("successor.upheld", "centre", code, "date", date, "by", by, "old", old, "new", successor, "person", decider)
	case decided:
		what = message.New("successor.dismissed", "centre", code, "date", date, "by", by, "old", old, "new", successor, "person", decider)
	case r.GetUndone(): // with an earlier replacement, or at a centre of release 0.6
		what = message.New("successor.undone", "centre", code, "date", date, "by", by, "old", old, "new", successor)
	case r.GetObjectedAtMillis() != 0:
		what = message.New("successor.objected", "centre", code, "date", date, "by", by, "old", old, "new", successor)
	default:
		what = message.New("successor.enrolled", "centre", code, "date", date, "by", by, "old", old, "new", successor)
	}

	s.c.Alarms.RaiseError(alarm.Successor, "", what, time.Now())
	return s.c.Alarms.Save()
}

func day(t time.Time) string { return t.In(beijing.Zone).Format(time.DateOnly) }
