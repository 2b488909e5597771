package registry

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Amendments form a chain, of which only the last record can be amended. Cancelling that one gives the items that it has replaced back to
// the holdings. Their records stay superseded, since the log has those notices for good. See docs/design/items.md.

// Amended returns the records that one has amended, directly or not, the nearest first.
func (r *Reader) Amended(rec *registrypb.Record) (all []*registrypb.Record, err error) {
	for rec.GetContent().GetAmendment() != nil {
		if rec, err = r.RecordBySeq(rec.GetContent().GetAmendment().GetSeq()); err != nil {
			return nil, err
		}
		all = append(all, rec)
	}
	return all, nil
}

// Amendments returns the records that have amended one, directly or not, oldest first.
func (r *Reader) Amendments(rec *registrypb.Record) (all []*registrypb.Record, err error) {
	for {
		number := cmp.Or(rec.GetEnded().GetSuccessor(), rec.GetReplacedBy())
		if number == "" {
			return all, nil
		}
		if rec, err = r.RecordByNumber(number); err != nil {
			return nil, err
		}
		all = append(all, rec)
	}
}

// isCancelledAmendment is false without links. Only a log of their level has any, so the logs of release 0.6 replay as they did.
// A remainder stands for its record, so cancelling it brings nothing back.
func isCancelledAmendment(r *registrypb.Record) bool {
	isCancelled := r.GetEnded().GetKind() == uint32(tlog.LeafCancellation)
	return isCancelled && amendsItems(r) && r.GetLinked() && r.GetRemainderOf() == ""
}

// withdrawnAmong returns those of some items of a record that were not in the holdings when a later record came to replace them.
func withdrawnAmong(old, later *registrypb.Record, items []*registrypb.ItemRange) []*registrypb.ItemRange {
	wasWhole := old.GetEnded().GetSuccessor() == later.GetNumber() && old.GetWithdrawnAtMillis() == 0
	if wasWhole || !amendsItems(later) { // only an amendment is ever undone
		return nil
	}
	return withoutRanges(items, old.GetLeftOut())
}

// undoAmendment brings back the items that a cancelled amendment has taken out of the holdings. One whose earlier or later version was
// destroyed keeps its link, and stays out. So does one that would reach the archive without a transfer, since custody goes by record.
func (t *tx) undoAmendment(r *registrypb.Record) {
	if !isCancelledAmendment(r) {
		return
	}

	for _, seq := range linkedRecords(r.GetContinues()) {
		old := t.record(seq)
		wouldChangeCustody := TransferredInPart(old) && r.GetTransferredAtMillis() == 0
		if old.GetDestroyedAtMillis() != 0 || wouldChangeCustody {
			continue
		}

		var staying, undone []*registrypb.ItemLink
		for _, link := range old.GetContinuedBy() {
			if link.GetOther() != r.GetSeq() {
				staying = append(staying, link)
				continue
			}
			for i := range link.GetCount() {
				earlier, later := int(link.GetFirst()+i), int(link.GetOtherFirst()+i)
				isDestroyed := ItemDestroyedAt(old, earlier) != 0 || ItemDestroyedAt(r, later) != 0
				if isDestroyed || InRanges(old.GetWithdrawnBefore(), earlier) {
					staying = appendItem(staying, link, i)
				} else {
					undone = appendItem(undone, link, i)
				}
			}
		}
		if len(undone) == 0 {
			continue
		}

		old.ContinuedBy, old.Undone = staying, append(old.Undone, undone...)
		old.LeftOut = withRanges(old.GetLeftOut(), rangesOfLinks(undone))
		t.set(seqKey(keyRecord, seq), marshal(old))
		t.noteForIndexes(old)
	}
}

// appendItem adds the i-th item of a link to some links. It joins the run of the item before it, if that was added last.
func appendItem(links []*registrypb.ItemLink, of *registrypb.ItemLink, i uint32) []*registrypb.ItemLink {
	if n := len(links); i > 0 && n > 0 && links[n-1].GetFirst()+links[n-1].GetCount() == of.GetFirst()+i {
		links[n-1].Count++
		return links
	}

	one := proto.CloneOf(of)
	one.First, one.OtherFirst, one.Count = of.GetFirst()+i, of.GetOtherFirst()+i, 1
	return append(links, one)
}

// Beside returns the versions of an item that the cancellation of an amendment has parted from one: the cancelled ones and, seen from
// those, the ones that have come since. Only restrictions pass between them.
func (l *Lineage) Beside(v Version) []Version { return l.beside(v, l.line(v)) }

// line returns a version with those before and after it.
func (l *Lineage) line(v Version) []Version {
	return slices.Concat([]Version{v}, l.Earlier(v), l.Later(v))
}

func (l *Lineage) beside(v Version, line []Version) (all []Version) {
	if isCancelledAmendment(v.Record) {
		seen := map[lineKey]bool{}
		for _, previous := range l.Previous(v) {
			if k := (lineKey{previous.Link.GetOther(), previous.Ordinal}); !seen[k] && hasReturned(previous, v) {
				seen[k], all = true, append(all, l.Later(previous)...)
			}
		}
	}

	for _, x := range slices.Concat(line, all) {
		for _, link := range undoneAt(x) {
			if link.GetOther() != v.Record.GetSeq() {
				all = append(all, l.follow(x, link))
			}
		}
	}
	return all
}

// HasUndone reports whether the cancellation of an amendment has brought back items of a record.
func HasUndone(r *registrypb.Record) bool { return len(r.GetUndone()) > 0 }

// Undone reports whether the cancellation of a version's amendment has brought back the one before it.
func (l *Lineage) Undone(v Version) bool {
	return isCancelledAmendment(v.Record) && slices.ContainsFunc(l.Previous(v), func(previous Version) bool { return hasReturned(previous, v) })
}

func hasReturned(earlier, from Version) bool {
	return earlier.Link.GetReplaces() && slices.ContainsFunc(undoneAt(earlier), func(link *registrypb.ItemLink) bool {
		return link.GetOther() == from.Record.GetSeq()
	})
}

// undoneAt returns the links from a version to those of cancelled amendments. It can have several.
func undoneAt(v Version) (links []*registrypb.ItemLink) {
	for _, link := range v.Record.GetUndone() {
		if v.Ordinal == 0 || uint32(v.Ordinal)-link.GetFirst() < link.GetCount() {
			links = append(links, link)
		}
	}
	return links
}
