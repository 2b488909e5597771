// Package suspect finds the versions of a series that may be failed exports, and keeps them from displacing good versions. Sizes are
// sealed, so only the owner can judge. Everything is derived from the registry, and so survives a recovery.
package suspect

import (
	"slices"

	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Reason says why a version is suspect. The values are public: add, never change.
type Reason string

// The reasons.
const (
	Empty        Reason = "empty"
	Collapsed    Reason = "collapsed"  // less than half of the largest version since the last confirmation
	Incomplete   Reason = "incomplete" // its inspection has found that a dump lacks data
	ReloadFailed Reason = "reload-failed"
	OtherKind    Reason = "other-kind" // than the last good version, or random bytes have taken the place of some rows
	Rewritten    Reason = "rewritten"  // far more of its rows are replaced than usual
)

// restartFactor is the growth at which a version is kept like the first of a series. Those before it may have been failed exports with
// nothing to compare them with.
const restartFactor = 10

// Version is a version of a series with its verdict.
type Version struct {
	Record *registrypb.Record
	Reason Reason // empty if it is not suspect

	measured  bool // sizeBytes is known
	sizeBytes uint64
	caveats   []string   // codes of what its dumps may lack
	agent     string     // the agent that made it, if it says
	profile   *Profile   // nil if it has none
	change    *change    // since the last good version of its agent; nil if that is not known
	mark      life.Event // the newer of ReloadFailed and VersionConfirmed, if any
	restart   bool       // see restartFactor
}

func (v Version) good() bool { return v.measured && v.Reason == "" && !registry.Blocked(v.Record) }

// lacksData reports a caveat that comes from a failed run. The others can come with every dump of a database, and are no reason for an alarm.
func (v Version) lacksData() bool {
	return slices.ContainsFunc(v.caveats, func(code string) bool {
		return code == "dump_cut" || code == "dump_failed" || code == "dump_unproven" || code == "dump_rows"
	})
}

// standsFor reports whether v can take the place of another version. Two agents with one job name dump different databases into one
// series, and a version with a further caveat may lack what the other has.
func (v Version) standsFor(other Version) bool {
	furtherCaveat := slices.ContainsFunc(v.caveats, func(code string) bool { return !slices.Contains(other.caveats, code) })
	return v.agent == other.agent && !furtherCaveat
}

func (v Version) inForce() bool {
	return registry.StateOf(v.Record) == life.Registered && !registry.Blocked(v.Record)
}

// History is the versions of a series, oldest first.
type History []Version

// judge sets the verdicts. Comparing with the largest version, not the previous one, also finds gradual shrinking. It returns
// what the next version of each agent is compared with.
func (h History) judge() (baselines map[string]baseline) {
	var largest uint64
	baselines = map[string]baseline{}
	for i := range h {
		v := &h[i]
		var tampered Reason
		v.change, tampered = baselines[v.agent].compare(v.profile)

		switch {
		case !v.measured:
		case v.mark == life.VersionConfirmed:
			largest = v.sizeBytes
		case v.mark == life.ReloadFailed:
			v.Reason = ReloadFailed
		case v.sizeBytes == 0:
			v.Reason = Empty
		case 2*v.sizeBytes < largest:
			v.Reason = Collapsed
		case v.lacksData():
			v.Reason = Incomplete
		default:
			v.Reason = tampered
		}

		if v.measured && v.Reason == "" {
			baselines[v.agent] = baselines[v.agent].after(v)
		}
		v.restart = v.sizeBytes > restartFactor*largest
		largest = max(largest, v.sizeBytes)
	}
	return baselines
}

// open returns the suspect versions that somebody has to act on, oldest first, and the last good version or nil. A later good version
// shows that the export has its size again, but not that it loads.
func (h History) open() (open []Version, lastGood *registrypb.Record) {
	for _, v := range slices.Backward(h) {
		switch {
		case !v.inForce():
		case v.Reason == ReloadFailed, v.Reason != "" && lastGood == nil:
			open = append(open, v)
		case v.good() && lastGood == nil:
			lastGood = v.Record
		}
	}
	slices.Reverse(open)
	return open, lastGood
}

// Expirable returns the numbers of the versions that a rule lets go at an instant if only good versions count. lost says which records
// cannot be restored. The registry's own conditions apply in addition.
func (h History) Expirable(rule *registrypb.RetentionRule, nowMillis int64, lost func(numbers ...string) bool) map[uint64]bool {
	out := map[uint64]bool{}
	var successors []Version    // later good versions that are as old as the rule's days
	needed := map[string]bool{} // by agent: its next good version is the last before a failed reload
	for _, v := range slices.Backward(h) {
		replaced := slices.ContainsFunc(successors, func(later Version) bool {
			return later.standsFor(v) || v.Reason != "" && later.agent == v.agent
		})
		goes := replaced && v.measured && !registry.Blocked(v.Record)
		switch {
		case !v.inForce():
		case v.Reason == ReloadFailed:
			goes, needed[v.agent] = false, true
		case v.good() && !lost(v.Record.GetNumber()):
			goes, needed[v.agent] = goes && !needed[v.agent], false
			if !replaced && registry.KeptUntil(&registrypb.RetentionRule{Daily: rule.GetDaily()}, v.Record, nil) <= nowMillis {
				successors = append(successors, v)
			}
		}
		out[v.Record.GetVersion()] = goes
	}

	for i, v := range h { // the first good version of a week, month or year is kept for that period
		if v.good() && registry.KeptUntil(rule, v.Record, h.previous(i)) > nowMillis {
			delete(out, v.Record.GetVersion())
		}
	}
	return out
}

// previous returns the last good version before h[i] that stands for it, or nil if there is none since a restart.
func (h History) previous(i int) *registrypb.Record {
	for at := i; at > 0 && !h[at].restart; at-- {
		if earlier := h[at-1]; earlier.good() && earlier.standsFor(h[i]) {
			return earlier.Record
		}
	}
	return nil
}
