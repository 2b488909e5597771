package replication

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"
)

// errPreempted ends an attempt in favour of a more urgent one. What has arrived stays.
var errPreempted = errors.New("preempted")

// urgency decides which of two transfers gets a link. The zero value is that of work that was passed over for too long.
type urgency struct {
	copies, priority int
	turnMillis       int64
}

// urgencyKey is the context key under which a [Limiter] finds the urgency of a transfer.
type urgencyKey struct{}

// outranks reports whether v has to wait for u. Work of one priority runs in parallel.
func (u urgency) outranks(v urgency) bool {
	return u.copies <= v.copies && u.priority != v.priority && cmp.Or(cmp.Compare(u.turnMillis, v.turnMillis), u.priority-v.priority) < 0
}

// attempt is running work.
type attempt struct {
	cancel  context.CancelCauseFunc
	overdue bool
}

// candidate is a snapshot of planned work.
type candidate struct {
	Work
	urgency
	p       *progress
	running *attempt // nil if it waits
	overdue bool

	served, due time.Time
	ready       time.Time // since when it could run
	failed      time.Time // when its last attempt failed, unless data has come since
}

// candidates returns the plan with the state of each repository. r.mu is held.
func (r *Replicator) candidates(holdings []Holding, now time.Time) (all []*candidate) {
	for _, w := range Plan(holdings, r.received, r.damaged) {
		p := r.repos[w.Holding.Repository]
		p.target(w)
		c := &candidate{Work: w, p: p, running: r.running[w.Holding.Repository]}
		if c.overdue = p.passedOver(now) || c.running != nil && c.running.overdue; !c.overdue {
			c.urgency = urgency{w.Holding.Copies, w.Priority, w.TurnMillis}
		}
		p.mu.Lock()
		c.served, c.due, c.ready = p.turn, p.s.Retry, cmp.Or(p.s.Retry, p.waits)
		if p.failures > 0 && (c.running == nil || p.wire == 0) {
			c.failed = p.ended
		}
		p.mu.Unlock()
		all = append(all, c)
	}
	return all
}

// blocker returns more urgent work of the same owner that c has to wait for, or nil. Work that has failed is tried once more before c
// starts, because the link may be back; of all that back off, only the most urgent is.
func (c *candidate) blocker(plan []*candidate, now time.Time) *candidate {
	first := true
	for _, u := range plan {
		if u.Holding.Owner != c.Holding.Owner || u.Holding.Owner == "" || u.Holding.Full || !u.outranks(c.urgency) {
			continue
		}
		if u.failed.IsZero() || c.running == nil && u.failed.Before(c.ready) && (first || !now.Before(u.due)) {
			return u
		}
		first = false
	}
	return nil
}

// preempt ends the least urgent attempt that c outranks, if c has not had its turn yet.
func (c *candidate) preempt(running []*candidate) {
	for _, v := range slices.Backward(running) {
		if c.served.IsZero() && c.failed.IsZero() && c.outranks(v.urgency) {
			v.running.cancel(errPreempted)
			return
		}
	}
}
