package opening

import (
	"context"
	"errors"
	"maps"
	"math"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

func (s *Service) isQuiet(h held) bool {
	id := s.quietKey(h)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.quiet[id] > time.Now().UnixMilli()
}

// Job looks for an item that is due.
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "openings", Delay: time.Minute, Every: time.Hour, Changed: func() <-chan struct{} { return s.wake },
		Retry: job.Backoff{First: time.Second, Max: time.Hour}, // after a start, the replica may still replay its log
		Run:   job.Plain(s.findDue), Failure: job.Warn("the items that are due for opening review are not known"),
	}
}

// findDue stops at the first transfer with a due item. Its progress file saves reading every item list after each start.
func (s *Service) findDue(ctx context.Context) error {
	quiet := map[string]int64{}
	if err := datadir.LoadProgress(s.c.Node, s.c.Log, datadir.Openings, "", &quiet); err != nil {
		return err
	}
	all, err := s.reviewable(ctx)
	if err != nil {
		return err
	}
	var since int64
	saved, now, seen := maps.Clone(quiet), time.Now().UnixMilli(), map[string]bool{}
	for i := 0; i < len(all) && since == 0 && err == nil; i++ {
		id := s.quietKey(all[i])
		if seen[id] || quiet[id] > now {
			continue
		}
		next, final, failed := s.nextDue(ctx, all[i].transfer)
		if seen[id], err = true, failed; next <= now {
			since = next
		} else if final {
			quiet[id] = next
		}
	}
	s.dueSince.Store(since)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.quiet = quiet; !maps.Equal(saved, quiet) {
		err = errors.Join(err, datadir.SaveProgress(s.c.Node, datadir.Openings, "", quiet))
	}
	return err
}

// nextDue returns when the first undecided item of a transfer is due, and whether all its records could be read.
func (s *Service) nextDue(ctx context.Context, x *registrypb.Transfer) (next int64, final bool, _ error) {
	next, final = math.MaxInt64, true
	for _, r := range x.GetRecords() {
		err := s.each(ctx, held{r, x}, "", func(e entry) {
			final = final && !e.isHidden() // it may be due once it is cleared, or its replacement is cancelled
			if e.state == stateDue || e.state == stateEarly {
				next = min(next, max(e.due.UnixMilli(), 1))
			} else if e.hasUnreviewedText() {
				next = min(next, e.it.Revisions()[len(e.it.Revisions())-1].AtMillis)
			}
		})
		if final = final && err == nil; err != nil && !errors.Is(err, errUnavailable) || next <= time.Now().UnixMilli() {
			return next, false, err
		}
	}
	return next, final, nil
}

// Due reminds of the review, and of an outdated public catalogue.
func (s *Service) Due(_, _ time.Time) (due []*nodepb.DueItem, _ error) {
	if since := s.dueSince.Load(); since != 0 {
		due = append(due, call.Remind(&nodepb.DueItem{Kind: "opening", Subject: s.c.Node.Centre, SinceMillis: since}, message.New("due.opening")))
	}
	if since := s.outdatedSince.Load(); since != 0 {
		due = append(due, call.Remind(&nodepb.DueItem{Kind: "catalogue", Subject: s.c.Node.Centre, SinceMillis: since}, message.New("due.catalogue")))
	}
	return due, nil
}

// Counts are the items in the archive's custody by their state. Unread counts records.
type Counts struct{ Due, Early, Opened, Closed, Unread int }

// Count reads every item list of the archive's custody.
func (s *Service) Count(ctx context.Context) (n Counts, _ error) {
	all, err := s.holdings(ctx)
	of := map[string]*int{stateDue: &n.Due, stateEarly: &n.Early, stateOpened: &n.Opened, stateClosed: &n.Closed}
	count := func(e entry) {
		if !e.isHidden() && !e.rendition {
			*of[e.state]++
		}
	}

	for _, h := range all {
		if err := s.each(ctx, h, "", count); errors.Is(err, errUnavailable) {
			n.Unread++
		} else if err != nil {
			return n, err
		}
	}
	return n, err
}
