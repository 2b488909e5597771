package registry

import (
	"cmp"
	"slices"

	"dengbei/registry/registrypb"
)

// Scans is a record of new scans, as the record of their items sees it.
type Scans struct {
	Record *registrypb.Record
	Items  []int // for each scan the ordinal of its item; 0 if that is not in this record
	Own    bool  // they were made for this version of the items
}

// Counts reports whether the scan at a place, from 1, is neither cancelled nor destroyed. It may be blocked.
func (s Scans) Counts(place int) bool {
	return !ItemEnded(s.Record, place) && s.Record.GetDestroyedAtMillis() == 0 && ItemDestroyedAt(s.Record, place) == 0
}

// Scans returns the records with new scans of a record's items or of their earlier versions, oldest first, also those that have ended.
func (l *Lineage) Scans(r *registrypb.Record) (all []Scans) {
	if known, ok := l.scans[r.GetSeq()]; ok {
		return known
	}

	for _, earlier := range append(l.Earlier(Version{Record: r}), Version{Record: r}) {
		for _, seq := range earlier.Record.GetScans() {
			s := Scans{Record: l.record(seq), Own: l.FirstPosition(earlier.Record) == l.FirstPosition(r)}
			for _, ordinal := range s.Record.GetScanOf().GetOrdinals() {
				s.Items = append(s.Items, l.scannedIn(r, Version{Record: earlier.Record, Ordinal: int(ordinal)}))
			}
			if slices.ContainsFunc(s.Items, func(ordinal int) bool { return ordinal != 0 }) {
				all = append(all, s)
			}
		}
	}

	slices.SortStableFunc(all, func(a, b Scans) int { return cmp.Compare(l.FirstPosition(a.Record), l.FirstPosition(b.Record)) })
	l.scans[r.GetSeq()] = slices.Clip(all)
	return l.scans[r.GetSeq()]
}

// withScans returns a version, and the later ones that its scans pass to.
func (l *Lineage) withScans(v Version) []Version {
	all := []Version{v}
	for _, later := range l.Later(v) {
		if later.Guessed || later.Link.GetCopied() {
			break
		}
		all = append(all, later)
	}
	return all
}

// scannedIn returns the ordinal of the item in a record that has the scans of a version, or 0.
func (l *Lineage) scannedIn(r *registrypb.Record, v Version) int {
	for _, x := range l.withScans(v) {
		if x.Record.GetSeq() == r.GetSeq() {
			return x.Ordinal
		}
	}
	return 0
}

// TakesScan reports whether a new scan of a version would belong to an item in force: that version, or the one that has replaced it.
func (l *Lineage) TakesScan(v Version) bool {
	versions := l.withScans(v)
	last := versions[len(versions)-1]
	isKept := func(x Version) bool {
		r := x.Record
		return r.GetDestroyedAtMillis() == 0 && !r.GetExpired() && r.GetSeries() == "" && !Blocked(r) && ItemDestroyedAt(r, x.Ordinal) == 0
	}
	return isKept(v) && isKept(last) && !ItemEnded(last.Record, last.Ordinal)
}

// Scanned returns the version that a scan belongs to now, or one for each scan of its record.
func (l *Lineage) Scanned(scan Version) (all []Version) {
	x := scan.Record.GetScanOf()
	for i, ordinal := range x.GetOrdinals() {
		if scan.Ordinal == 0 || scan.Ordinal == i+1 {
			versions := l.withScans(Version{Record: l.record(x.GetSeq()), Ordinal: int(ordinal)})
			last := versions[len(versions)-1]
			all = append(all, Version{Record: last.Record, Ordinal: last.Ordinal})
		}
	}
	return all
}

// reinstateScans keeps those scans of a cancelled record in force whose items have a later version.
func (t *tx) reinstateScans(scans *registrypb.Record) {
	if scans.GetScanOf() == nil || scans.GetEnded() == nil || scans.GetWithdrawnAtMillis() != 0 {
		return
	}

	scanned := t.record(scans.GetScanOf().GetSeq())
	scans.LeftOut = nil
	for i, ordinal := range scans.GetScanOf().GetOrdinals() {
		if next := linksAt(scanned.GetContinuedBy(), ordinal); len(next) > 0 && !next[0].GetGuessed() && !next[0].GetCopied() {
			scans.LeftOut = append(scans.LeftOut, &registrypb.ItemRange{First: uint32(i + 1), Last: uint32(i + 1)})
		}
	}
	t.set(seqKey(keyRecord, scans.GetSeq()), marshal(scans))
	t.noteForIndexes(scans)
}

// movedScans returns whose scans a remainder has, given its links to a record of scans. It is nil if that record lacks one of them.
func movedScans(x *registrypb.ScanOf, links []*registrypb.ItemLink) *registrypb.ScanOf {
	moved := &registrypb.ScanOf{Seq: x.GetSeq()}
	for _, l := range links {
		first, end := uint64(l.GetOtherFirst()), uint64(l.GetOtherFirst())+uint64(l.GetCount())
		if first == 0 || end > uint64(len(x.GetOrdinals()))+1 {
			return nil
		}
		moved.Ordinals = append(moved.Ordinals, x.GetOrdinals()[first-1:end-1]...)
	}
	return moved
}
