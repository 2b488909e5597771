package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/alarm"
	"dengbei/node/internal/job"
	"dengbei/node/nodepb"
)

// Counting what holders lack reads much of the log and waits for them, so pages and metrics have the last count.
const (
	lagEvery     = 5 * time.Minute
	lagWhenAsked = 5 * time.Second
)

// lag is what the holders lacked at the last count.
type lag struct {
	mu     sync.Mutex            // guards the rest
	copies []*nodepb.OffsiteCopy // of which none is changed
	age    time.Duration
	asked  bool // since, about a copy that lags
}

// Age returns that of the oldest record that a holder lacked.
func (l *lag) Age() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.age
}

// Describe gives copies that lag what was counted of them, unless they have got on since.
func (l *lag) Describe(copies []*nodepb.OffsiteCopy) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for at, c := range copies {
		if c.GetSequence() >= c.GetNewest() {
			continue
		}
		l.asked = true
		i := slices.IndexFunc(l.copies, func(old *nodepb.OffsiteCopy) bool {
			return old.GetRepository() == c.GetRepository() && old.GetCentre() == c.GetCentre() && old.GetSequence() == c.GetSequence()
		})
		if i >= 0 {
			counted := proto.CloneOf(l.copies[i])
			counted.BehindMore, counted.Newest = counted.GetBehindMore() || counted.GetNewest() < c.GetNewest(), c.GetNewest()
			copies[at] = counted
		}
	}
}

func (l *lag) wasAsked() (asked bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	asked, l.asked = l.asked, false
	return asked
}

// lagJob counts every few minutes for the history, and every few seconds while somebody looks.
func (n *Node) lagJob() job.Job {
	next := time.Now().Add(lagWhenAsked)
	return job.Job{
		Name: "copy-lag", Every: lagWhenAsked, When: func() bool { return n.lag.wasAsked() || time.Now().After(next) },
		Failure: job.Alarm(alarm.Failure, "size and lag are not noted"),
		Run: job.Plain(func(ctx context.Context) error {
			due := time.Now().After(next)
			err := n.noteLag(ctx, time.Now())
			if due {
				next, err = time.Now().Add(lagEvery), errors.Join(err, n.noteDay(ctx))
			}
			return err
		}),
	}
}

func (n *Node) noteLag(ctx context.Context, now time.Time) error {
	copies, err := n.copiesAskedFor()
	if err == nil {
		err = n.countLag(ctx, copies)
	}
	if err != nil {
		return err
	}
	var age time.Duration
	for _, c := range copies {
		if c.GetBehindMore() { // older than all that was looked at
			state := n.ledger.state()
			oldest, err := state.Records(state.Size()-countedEntries, 1)
			if err != nil {
				return err
			}
			for _, rec := range oldest {
				age = max(age, n.lag.Age(), now.Sub(time.UnixMilli(rec.GetRegisteredAtMillis())))
			}
		}
		if c.GetBehindSinceMillis() > 0 {
			age = max(age, now.Sub(time.UnixMilli(c.GetBehindSinceMillis())))
		}
	}
	n.lag.mu.Lock()
	defer n.lag.mu.Unlock()
	n.lag.copies, n.lag.age = copies, age
	return nil
}

// countLag finds out what copies lack, and how their holders get on.
func (n *Node) countLag(ctx context.Context, copies []*nodepb.OffsiteCopy) (err error) {
	for _, c := range copies {
		if c.BehindBytes, err = n.addedSince(c); err != nil {
			return err
		}
	}
	n.askProgress(ctx, copies)
	return n.lacking(copies)
}
