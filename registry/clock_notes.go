package registry

import (
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// The time of a registry that is ahead stands still, so it ends nothing and tells nothing of what came first. Commands then carry the
// leader's clock. Each gets a millisecond of the registry's time to itself, and the state notes what the clock showed at that instant.
// Lifetimes, waiting times and the dates of checks are all judged by these notes. See docs/design/clocks.md.

const (
	clockGapMillis = 60 * 60 * 1000 // how far a clock may be from the registry's time, and still count as showing it
	noteMillis     = 60 * 1000      // how long one note serves
)

// isAhead reports whether a date is later than a clock can account for.
func isAhead(millis, clockMillis int64) bool { return millis > clockMillis+clockGapMillis }

// PossibleTime reports whether a clock may be right. One that shows a time before the network's founding has lost its setting.
func (r *Reader) PossibleTime(clockMillis int64) bool {
	n, err := r.Network()
	return err == nil && clockMillis > n.GetFoundedAtMillis()-dayMillis
}

// NoteClock is the leader's last change to a dated command. It adds its clock, if that is needed and every member can read it. A
// clock behind the registry's time ends things for good, so it has to be believed.
func (s *State) NoteClock(c *registrypb.Command, clockMillis int64, believed bool) {
	standsStill := believed && isAhead(s.NowMillis(), clockMillis)
	inDoubt := beginsLifetime(c) && isAhead(clockMillis, max(c.GetAtMillis(), s.NowMillis()))

	c.ClockMillis = 0
	if !standsStill && !inDoubt {
		return
	}
	if c.ClockMillis = clockMillis; s.AdmitLevel(c) != nil {
		c.ClockMillis = 0
	}
}

// advance moves the registry's time on for a command. Leaders' clocks differ, and it never runs back.
func (t *tx) advance(c *registrypb.Command) {
	before := t.meta.now
	t.meta.now = max(before, c.GetAtMillis())
	t.clock = t.meta.now

	switch clock := c.GetClockMillis(); {
	case clock != 0:
		t.meta.now = min(max(before+1, c.GetAtMillis()), maxMillis)
		t.clock = min(clock, t.meta.now) // voters do not judge it, so it must not bring any date nearer
		t.noteClock(before, clock)
	case isAhead(before, c.GetAtMillis()) && t.clocks().GetNewest().GetLastMillis() == before:
		t.meta.now = min(before+1, maxMillis) // that note may be old, and must not date this command
	}
}

// clocks returns nil until a command has carried a clock.
func (t *tx) clocks() *registrypb.Clocks {
	clocks, _ := load(t, key(keyClocks), &registrypb.Clocks{})
	return clocks
}

// noteClock stores the clock for the registry's present time, which was before until this command.
func (t *tx) noteClock(before, clock int64) {
	clocks := &registrypb.Clocks{}
	if known := t.clocks(); known != nil {
		clocks = proto.CloneOf(known)
	}
	last := clocks.GetNewest()
	continues := last != nil && last.GetLastMillis() == before

	lastDate := before
	if continues {
		lastDate = min(before, last.GetClockMillis())
	}
	if n := len(clocks.GetCorrections()); isAhead(lastDate, clock) {
		outdone := func(k *registrypb.ClockCorrection) bool { return !k.GetLasted() && k.GetClockMillis() >= clock }
		clocks.Corrections = append(slices.DeleteFunc(clocks.Corrections, outdone), &registrypb.ClockCorrection{AtMillis: t.meta.now, ClockMillis: clock})
	} else if n > 0 && continues && isAhead(before, clock) && clock >= clocks.Corrections[n-1].GetClockMillis()+dayMillis {
		clocks.Corrections[n-1].Lasted = true
	}

	if passed := clock - last.GetClockMillis(); continues && passed >= 0 && passed < noteMillis {
		last.LastMillis = t.meta.now
	} else {
		if last != nil {
			t.set(key(keyClockNote, uint64(last.GetLastMillis())), marshal(last))
		}
		clocks.Newest = &registrypb.ClockNote{FirstMillis: t.meta.now, LastMillis: t.meta.now, ClockMillis: clock}
	}
	t.store(key(keyClocks), clocks)
}

// notedNow returns the registry's time for what has to be told from things before a correction, or 0 while no clock was ever noted.
func (t *tx) notedNow() int64 {
	if t.clocks() == nil {
		return 0
	}
	return t.meta.now
}

// instant is an instant of the registry's time, with what the notes say of it.
type instant struct {
	millis int64
	note   *registrypb.ClockNote // that covers it, or else the next; nil if there is none
	clocks *registrypb.Clocks
}

type scanner func(prefix, from []byte, f func(k, v []byte) (bool, error)) error

func findInstant(scan scanner, clocks *registrypb.Clocks, millis int64) (instant, error) {
	at := instant{millis: millis, clocks: clocks}
	if millis > clocks.GetNewest().GetLastMillis() || clocks == nil {
		return at, nil
	}

	at.note = clocks.GetNewest()
	err := scan(key(keyClockNote), key(keyClockNote, uint64(millis)), func(_, v []byte) (_ bool, err error) {
		at.note, err = decode("note of a clock", v, &registrypb.ClockNote{})
		return false, err
	})
	return at, err
}

func (t *tx) instant(millis int64) instant {
	at, err := findInstant(t.scan, t.clocks(), millis)
	if err != nil {
		halt("read the state", err)
	}
	return at
}

func (r *Reader) clocks() (*registrypb.Clocks, error) {
	clocks, err := one(r, "notes of clocks", key(keyClocks), &registrypb.Clocks{})
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	return clocks, err
}

func (r *Reader) instant(millis int64) (instant, error) {
	clocks, err := r.clocks()
	if err != nil {
		return instant{}, err
	}
	return findInstant(func(prefix, from []byte, f func(k, v []byte) (bool, error)) error {
		return r.reading(func() error { return scan(r.db, prefix, from, f) })
	}, clocks, millis)
}

// isNoted reports whether the command at the instant has carried the leader's clock.
func (at instant) isNoted() bool { return at.note != nil && at.note.GetFirstMillis() <= at.millis }

// date returns what the leader's clock showed, as far as that is known.
func (at instant) date() int64 {
	if at.isNoted() {
		return at.note.GetClockMillis()
	}
	return at.millis
}

// correctionOf returns the first correction since the instant by which a date that was given then is wrong, or nil.
func (at instant) correctionOf(dateMillis int64) *registrypb.ClockCorrection {
	for _, k := range at.clocks.GetCorrections() {
		if k.GetAtMillis() > at.millis && isAhead(dateMillis, k.GetClockMillis()) {
			return k
		}
	}
	return nil
}

// waitBegan is [Reader.WaitBegan].
func (at instant) waitBegan(clockMillis int64) int64 {
	if at.note == nil || !isAhead(at.millis, clockMillis) {
		return at.millis
	}
	return min(at.millis, at.note.GetClockMillis())
}

// waited returns the time that has passed since, by the registry's time or by a clock.
func (at instant) waited(nowMillis, clockMillis int64) int64 {
	return max(nowMillis-at.millis, clockMillis-at.waitBegan(clockMillis))
}

func (t *tx) waitedSince(millis int64) int64 { return t.instant(millis).waited(t.meta.now, t.clock) }

// WaitBegan returns from when a clock counts a waiting time that began at an instant of the registry's time.
//
// While that instant is ahead of the clock, it is the leader's clock then, or at the correction that followed. A clock that has reached the
// instant goes by that, since it may have been the leader's that was behind. So does everybody if the notes cannot be read.
func (r *Reader) WaitBegan(millis, clockMillis int64) int64 {
	at, err := r.instant(millis)
	if err != nil {
		return millis
	}
	return at.waitBegan(clockMillis)
}

// LeaderClock returns the last date that the registry knows of: its own time, or while that stands still the leader's noted clock.
func (r *Reader) LeaderClock() int64 {
	now := r.NowMillis()
	at, err := r.instant(now)
	if err != nil {
		return now
	}
	return min(now, at.date())
}
