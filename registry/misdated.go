package registry

import (
	"math"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// A pass with a wrong date says nothing of that date, also when it comes. The state keeps it, and readers leave it out.

// datedCheck adds to a check what tells later whether its date is wrong. A centre's clock may be ahead of the leader's.
func (t *tx) datedCheck(e *registrypb.Event) *registrypb.Event {
	if t.net.GetLevel() < clockLevel {
		return e
	}
	e = proto.CloneOf(e)
	e.RegisteredAtMillis, e.Misdated = t.notedNow(), e.GetAtMillis() > t.clock+dayMillis
	return e
}

// corrections are those by which checks are judged.
type corrections []*registrypb.ClockCorrection

// lastingCorrections leaves out a step back that was soon undone: that clock was behind, and the checks before it are true.
func lastingCorrections(clocks *registrypb.Clocks) (all corrections) {
	for _, k := range clocks.GetCorrections() {
		if k.GetLasted() {
			all = append(all, k)
		}
	}
	return all
}

// corrections returns the lasting ones, and the one that is in force.
func (r *Reader) corrections() (corrections, error) {
	clocks, err := r.clocks()
	all := lastingCorrections(clocks)
	if n := len(clocks.GetCorrections()); n > 0 && isAhead(r.NowMillis(), r.LeaderClock()) {
		all = append(all, clocks.GetCorrections()[n-1])
	}
	return all, err
}

// latest returns the last true date of what was registered at an instant. 0 stands for one before all corrections.
func (all corrections) latest(registeredAtMillis int64) int64 {
	latest := int64(math.MaxInt64)
	for _, k := range all {
		if k.GetAtMillis() > registeredAtMillis {
			latest = min(latest, k.GetClockMillis()+clockGapMillis)
		}
	}
	return latest
}

// decodeEvent decodes an event, and marks a check whose date a correction has shown to be wrong.
func (all corrections) decodeEvent(v []byte) (*registrypb.Event, error) {
	e, err := decode("event", v, &registrypb.Event{})
	if err == nil && isCheck(e) && e.GetAtMillis() > all.latest(e.GetRegisteredAtMillis()) {
		e.Misdated = true
	}
	return e, err
}

// isMisdatedPass reports whether an event is left out. A failure counts whatever its date.
func isMisdatedPass(e *registrypb.Event) bool { return e.GetMisdated() && failureOf(e.GetKind()) != "" }

// trueOf returns a tally without its misdated passes, or nil if none is left. Of the others only the first and the days are then known,
// so the figures are lower bounds.
func (all corrections) trueOf(x *registrypb.Tally) *registrypb.Tally {
	latest := all.latest(x.GetRegisteredAtMillis())
	if x.GetLastMillis() <= latest {
		return x
	}
	first := x.GetFirstMillis()
	if first > latest {
		return nil
	}

	kept := &registrypb.Tally{Kind: x.GetKind(), Centre: x.GetCentre(), FirstMillis: first, LastMillis: first, Count: 1}
	if len(x.GetDays()) == 0 {
		return kept
	}

	kept.Days = []byte{1}
	for day := int64(1); day < int64(8*len(x.GetDays())); day++ {
		midnight := startOfDay(first) + day*dayMillis
		if midnight+dayMillis <= latest && x.GetDays()[day/8]&(1<<(day%8)) != 0 {
			kept.Days, kept.LastMillis = withDay(kept.GetDays(), day), midnight
			kept.Count++
		}
	}
	return kept
}
