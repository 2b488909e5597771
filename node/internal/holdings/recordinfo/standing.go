package recordinfo

import (
	"slices"
	"strconv"

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Reason says why a record is, or is not, as it was registered. The values are public: add, never rename.
type Reason string

// The reasons.
const (
	InForce        Reason = "in_force"
	Purged         Reason = "purged"
	Blocked        Reason = "blocked"
	Amended        Reason = "amended"
	Cancelled      Reason = "cancelled"
	Disposed       Reason = "destroyed" // after an appraisal
	Expired        Reason = "expired"   // by the retention rule of its series
	ItemsDestroyed Reason = "items_destroyed"

	// Of an item that is in force all the same:
	Continued Reason = "continued" // by a later version with the same files
	Rescanned Reason = "rescanned" // a new scan has replaced its files
	ScanAdded Reason = "scan_added"

	// By an appraisal. Only the papers that show a certified term have these:
	Extended    Reason = "extended"
	KeptForEver Reason = "kept_for_ever"
)

// Change is one thing that has happened to a record.
type Change struct {
	Reason   Reason
	AtMillis int64
	Detail   string // the number of the amendment, the ID of a version or a scan, how many items, or the last year of a term
}

// Event returns a change for an answer about a subject.
func (c Change) Event(subject string) *nodepb.LaterEvent {
	return &nodepb.LaterEvent{AtMillis: c.AtMillis, Kind: string(c.Reason), Subject: subject, Detail: c.Detail}
}

// Standing is what has happened to a record, the decisive change first. The public page, signed reports, papers and offline sets all take a
// record's state from it.
type Standing []Change

// ofWhole returns the changes that concern all of a record. A block decides. Then comes the notice in the log, which the status file proves.
func ofWhole(rec *registrypb.Record) (s Standing) {
	if at := rec.GetPurgedAtMillis(); at != 0 {
		s = append(s, Change{Reason: Purged, AtMillis: at})
	} else if registry.Blocked(rec) {
		s = append(s, Change{Reason: Blocked, AtMillis: rec.GetBlockedAtMillis()})
	}
	switch ended := rec.GetEnded(); tlog.LeafKind(ended.GetKind()) {
	case tlog.LeafSupersession:
		s = append(s, Change{Amended, ended.GetAtMillis(), ended.GetSuccessor()})
	case tlog.LeafCancellation:
		s = append(s, Change{Reason: Cancelled, AtMillis: ended.GetAtMillis()})
	}
	switch at := rec.GetDestroyedAtMillis(); {
	case rec.GetExpired():
		s = append(s, Change{Reason: Expired, AtMillis: at})
	case at != 0 && at != rec.GetPurgedAtMillis(): // a purge sets both
		s = append(s, Change{Reason: Disposed, AtMillis: at})
	}
	return s
}

// StandingOf returns the standing of a record. Destroyed items are added up, as long as something is left of it.
func StandingOf(rec *registrypb.Record) Standing {
	s := ofWhole(rec)
	if n := len(registry.DestroyedItems(rec)); n > 0 && !s.Gone() {
		c := Change{Reason: ItemsDestroyed, Detail: strconv.Itoa(n)}
		for _, v := range rec.GetItemVerdicts() {
			c.AtMillis = max(c.AtMillis, v.GetDestroyedAtMillis())
		}
		s = append(s, c)
	}
	return s
}

// ItemStanding returns the standing of one item of a record.
func ItemStanding(rec *registrypb.Record, ordinal int) Standing {
	s := ofWhole(rec)
	if !registry.ItemEnded(rec, ordinal) {
		s = slices.DeleteFunc(s, func(c Change) bool { return c.Reason == Amended || c.Reason == Cancelled })
	}
	if at := registry.ItemDestroyedAt(rec, ordinal); at != 0 {
		s = append(slices.DeleteFunc(s, func(c Change) bool { return c.Reason == Disposed }), Change{Reason: Disposed, AtMillis: at})
	}
	return s
}

// Decisive returns the change that decides the state, or one with [InForce] if there is none.
func (s Standing) Decisive() Change {
	if len(s) == 0 {
		return Change{Reason: InForce}
	}
	return s[0]
}

func (s Standing) has(reasons ...Reason) bool {
	return slices.ContainsFunc(s, func(c Change) bool { return slices.Contains(reasons, c.Reason) })
}

// InForce reports whether the registration counts. It does without some of its items.
func (s Standing) InForce() bool {
	return slices.Contains([]Reason{InForce, ItemsDestroyed, Continued, Rescanned, ScanAdded, Extended, KeptForEver}, s.Decisive().Reason)
}

// Withheld reports whether the public gets no answer, and nobody a signed report.
func (s Standing) Withheld() bool { return s.has(Blocked, Purged) }

// Gone reports whether all of the content was deleted.
func (s Standing) Gone() bool { return s.has(Disposed, Expired, Purged) }

// Events returns the changes for an answer about a subject.
func (s Standing) Events(subject string) (events []*nodepb.LaterEvent) {
	for _, c := range s {
		events = append(events, c.Event(subject))
	}
	return events
}

// LaterEvents returns what has happened to a record from an instant on, with each destruction of items by itself.
func LaterEvents(rec *registrypb.Record, sinceMillis int64) []*nodepb.LaterEvent {
	s := ofWhole(rec)
	for _, v := range rec.GetItemVerdicts() {
		s = append(s, Change{ItemsDestroyed, v.GetDestroyedAtMillis(), strconv.Itoa(len(v.GetOrdinals()))})
	}
	return slices.DeleteFunc(s, func(c Change) bool { return c.AtMillis < max(sinceMillis, 1) }).Events(rec.GetNumber())
}
