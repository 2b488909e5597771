package ledger

import (
	"slices"
	"sync"
	"time"

	"dengbei/registry/registrypb"
)

const (
	// smallStep is how far a clock may run ahead of what is vouched for without any question.
	smallStep = time.Hour

	// loneStep is the same while no member answers. It lets a server be off for a long weekend.
	loneStep = 4 * 24 * time.Hour
)

// vouched is the latest time that does not rest on this machine's wall clock alone. It is not stored: after a start it is the registry's.
type vouched struct {
	mu       sync.Mutex // guards the rest, held for an instant
	date     time.Time  // without a monotonic reading
	at       time.Time  // when that was the date; its monotonic reading carries the date on
	disputed bool       // a member has contradicted the step, so that its silence later confirms nothing

	alone     bool // members have answered, and none shows this clock's time
	confirmed bool // an officer has confirmed it all the same
}

// by returns what is vouched for at a reading of the clock. v.mu is held.
func (v *vouched) by(now, registry time.Time) time.Time {
	if v.at.IsZero() || v.date.Add(now.Sub(v.at)).Before(registry) {
		v.date, v.at = registry, now
	}
	return v.date.Add(now.Sub(v.at))
}

// trust takes a reading of the clock for the date. v.mu is held.
func (v *vouched) trust(now time.Time) { v.date, v.at, v.disputed = now.Round(0), now, false }

// credible returns the clock's reading. If that has taken a large step which nobody has confirmed, it returns what is vouched for.
func (l *Ledger) credible() (date time.Time, inDoubt bool) {
	registry := l.State().NowMillis()
	if l.vouched == nil || registry == 0 {
		return l.Now(), false
	}

	v := l.vouched
	v.mu.Lock()
	defer v.mu.Unlock()
	now := l.Now()
	if date := v.by(now, time.UnixMilli(registry)); now.Sub(date) > smallStep {
		return date, true
	}
	v.trust(now)
	return now, false
}

// DateInDoubt reports whether this machine's clock has taken a large step forward that nobody has confirmed.
func (l *Ledger) DateInDoubt() bool {
	_, inDoubt := l.credible()
	return inDoubt
}

// Date returns the time by which the registry would judge a command now. Every date or term that the registry checks must count from it,
// since the clock alone may be behind a registry that is ahead, or ahead of a registry that does not believe it.
func (l *Ledger) Date() time.Time {
	date, _ := l.credible()
	return time.UnixMilli(max(date.UnixMilli(), l.State().NowMillis()))
}

// Clock returns the time by which waiting times are counted: this machine's clock, without a step forward that is in doubt.
func (l *Ledger) Clock() time.Time {
	date, _ := l.credible()
	return date
}

// BelievesClock reports whether this machine's clock may end for good what is dated later. One that is behind must not.
func (l *Ledger) BelievesClock() bool {
	if v := l.vouched; v != nil {
		v.mu.Lock()
		contradicted := v.alone && !v.confirmed
		v.mu.Unlock()
		if contradicted {
			return false
		}
	}
	return l.State().PossibleTime(l.Now().UnixMilli())
}

// KnowsClock reports whether the registry has had this leader's time within a period, or cannot be told it.
func (l *Ledger) KnowsClock(within time.Duration) bool {
	state, now := l.State(), l.Now()
	if !l.RegistryAhead() {
		return state.NowMillis() == 0 || now.Sub(time.UnixMilli(state.NowMillis())) <= within
	}

	c := &registrypb.Command{AtMillis: now.UnixMilli()}
	state.NoteClock(c, now.UnixMilli(), l.BelievesClock())
	age := now.Sub(time.UnixMilli(state.LeaderClock()))
	return c.GetClockMillis() == 0 || age >= -smallStep && age <= within
}

// RegistryAhead reports whether the registry's time is well ahead of this machine's clock. It then stands still.
func (l *Ledger) RegistryAhead() bool {
	return l.State().NowMillis() > l.Now().Add(smallStep).UnixMilli()
}

// NoteClocks takes how far the clocks of the members in reach are ahead of this one. The latest of them vouches for the time up to its own.
func (l *Ledger) NoteClocks(offsets []time.Duration) {
	v := l.vouched
	if v == nil {
		return
	}
	inDoubt := l.DateInDoubt()

	v.mu.Lock()
	defer v.mu.Unlock()
	if len(offsets) > 0 {
		v.alone = !slices.ContainsFunc(offsets, func(d time.Duration) bool { return d.Abs() <= smallStep })
		v.confirmed = v.confirmed && v.alone
	}
	if !inDoubt {
		return
	}

	now := l.Now()
	date := v.by(now, time.UnixMilli(l.State().NowMillis()))
	if len(offsets) == 0 {
		if !v.disputed && now.Sub(date) <= loneStep {
			v.trust(now)
		}
		return
	}

	v.disputed = true // until the next reading finds the step small enough
	if shared := now.Round(0).Add(min(0, slices.Max(offsets))); shared.After(date) {
		v.date, v.at = shared, now
	}
}

// TrustClock takes an officer's word that the clock is right.
func (l *Ledger) TrustClock() {
	if v := l.vouched; v != nil {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.trust(l.Now())
		v.confirmed = v.alone
	}
}

// placeCheck has a check follow those in the registry that a wrong clock has dated ahead, unless some member could not read that.
func (l *Ledger) placeCheck(c *registrypb.Command) error {
	const skew = time.Minute // a holder's clock dates its own findings

	e := c.GetPutEvent()
	if e == nil {
		return nil
	}
	after, err := l.State().PlaceCheck(e, l.Now().Add(skew).UnixMilli())
	if e.AfterMillis = after; after != 0 && l.State().AdmitLevel(c) != nil {
		e.AfterMillis = 0
	}
	return err
}
