package opening

import (
	"context"
	"errors"
	"maps"
	"slices"

	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A decision to keep an item closed holds for all its later versions. An opening is about what the officers saw, so it holds for a version
// that is surely linked, has the same pages and description and no new restriction, and is in the archive's custody.

// versionsSeen returns the position of the log up to which a review now sees what a record's items have from other versions. It is 0
// while that is not known.
func (s *Service) versionsSeen(rec *registrypb.Record) uint64 {
	if !rec.GetLinked() && (registry.AwaitsLinks(rec) || !registry.HasUndone(rec)) {
		return 0
	}
	return s.c.Ledger.State().Size()
}

// knownDecisions are those of the records that one question has read.
type knownDecisions struct {
	byPosition   map[uint64]map[int]*decision
	behindBlocks bool // blocked versions pass their openings on too
}

// passedOpenings returns the openings that a record's items have from their previous versions. What has happened to these items
// themselves is not considered yet.
func (s *Service) passedOpenings(ctx context.Context, rec *registrypb.Record, known knownDecisions) (map[int]*decision, error) {
	passed := map[int]*decision{}
	if storage.NotDestroyed(rec) != nil {
		return passed, nil
	}

	lineage := s.c.Ledger.State().Lineage()
	unchanged := map[*registrypb.Record]map[int]int{} // the ordinals here, by the earlier record and those there
	for _, link := range rec.GetContinues() {
		for i := 0; i < int(link.GetCount()) && isUnchanged(link); i++ {
			ordinal := int(link.GetFirst()) + i
			previous := lineage.Previous(registry.Version{Record: rec, Ordinal: ordinal})
			if v := previous[0]; len(previous) == 1 && registry.ItemDestroyedAt(v.Record, v.Ordinal) == 0 {
				if unchanged[v.Record] == nil {
					unchanged[v.Record] = map[int]int{}
				}
				unchanged[v.Record][v.Ordinal] = ordinal
			}
		}
	}
	if err := lineage.Err(); err != nil {
		return nil, err
	}

	for earlier, ordinals := range unchanged {
		some, err := s.openingsFrom(ctx, earlier, rec, ordinals, known)
		if err != nil && !errors.Is(asUnavailable(err), errUnavailable) { // what cannot be compared is not opened
			return nil, err
		}
		maps.Copy(passed, some)
	}
	return passed, nil
}

func isUnchanged(link *registrypb.ItemLink) bool {
	return !link.GetGuessed() && link.GetSameFiles() && !link.GetTightened()
}

// openingsFrom is [Service.passedOpenings] for those of one earlier record. It reads the lists only if there are any.
func (s *Service) openingsFrom(ctx context.Context, earlier, rec *registrypb.Record, ordinals map[int]int, known knownDecisions) (map[int]*decision, error) {
	if known.behindBlocks {
		var err error
		if earlier, err = s.c.Ledger.State().BehindBlock(earlier.GetSeq()); err != nil {
			return nil, err
		}
	}
	if storage.NotDestroyed(earlier) != nil || !s.c.Ledger.State().Keeps(s.c.Node.Centre, earlier) {
		return nil, nil
	}
	decided, err := s.decisionsWith(ctx, earlier, known)
	if err != nil {
		return nil, err
	}

	var there, here []int
	for _, ordinal := range slices.Sorted(maps.Keys(ordinals)) {
		if d := decided[ordinal]; d != nil && d.State == stateOpened {
			there, here = append(there, ordinal), append(here, ordinals[ordinal])
		}
	}
	if len(there) == 0 {
		return nil, nil
	}

	before, errBefore := s.c.Lists.FindCurrent(ctx, earlier, there...)
	now, errNow := s.c.Lists.FindCurrent(ctx, rec, here...)
	opinionBefore, errOpinion := s.transferredOpinion(earlier)
	opinion, err := s.transferredOpinion(rec)
	if err = errors.Join(errBefore, errNow, errOpinion, err); err != nil {
		return nil, err
	}

	passed := map[int]*decision{}
	for i, c := range now {
		was, d := before[i], *decided[there[i]]
		isAsReviewed := d.reviewedDescription(was.Item) == was.Item && hasSameDescription(was.Item, c.Item) && hasSamePages(was, c)
		d.Passed, d.Controlled = true, transfer.OpeningOf(was.Item, opinionBefore) == intake.OpeningControlled
		isControlled := transfer.OpeningOf(c.Item, opinion) == intake.OpeningControlled
		if !isAsReviewed || (isControlled && !d.Controlled) {
			continue
		}

		d.Corrections, d.Versions = 0, rec.GetSeq()
		d.PagesWarned = d.PagesWarned && s.c.Lists.InUncheckedVolume(ctx, earlier, there[i])
		passed[c.ID.Ordinal] = &d
	}
	return passed, nil
}

// transferredOpinion returns what the unit has said of a whole record at its transfer.
func (s *Service) transferredOpinion(rec *registrypb.Record) (string, error) {
	if len(rec.GetTransfer()) == 0 {
		return "", nil
	}

	x, err := s.c.Ledger.State().Transfer(s.c.Node.Centre, rec.GetTransfer())
	for _, in := range x.GetRecords() {
		if in.GetSeq() == rec.GetSeq() {
			return in.GetOpening(), nil
		}
	}
	return "", err
}

// hasSamePages compares the files that two versions were registered with. Their scans are reviewed by themselves, so files that a scan had
// replaced were not seen.
func hasSamePages(was, now *itemlist.Current) bool {
	for _, name := range []string{item.SharedPagesElement, itemlist.LeavesElement} {
		if itemlist.JoinedValue(was.Item.Metadata, name) != itemlist.JoinedValue(now.Item.Metadata, name) {
			return false
		}
	}

	stillReplaced := now.Renditions[0].ReplacedFiles()
	areBack := slices.ContainsFunc(was.Renditions[0].ReplacedFiles(), func(f item.File) bool {
		return !slices.ContainsFunc(stillReplaced, func(other item.File) bool { return other.SHA256 == f.SHA256 })
	})
	return was.Unread == nil && !areBack && itemlist.SameContent(was.Item.Files, now.Item.Files)
}

// hasSameDescription compares a version as it was with the next one as it came. That one's own corrections are reviewed like any others.
func hasSameDescription(was, now *item.Item) bool {
	cameWith := map[string]string{}
	for _, r := range slices.Backward(now.Revisions()) {
		for _, c := range r.Changes {
			if !r.Inherited {
				cameWith[c.Name] = c.From
			}
		}
	}

	before, after := itemlist.Elements(was), itemlist.Elements(now)
	for _, e := range slices.Concat(before, after) {
		value, isCorrected := cameWith[e.Name]
		if !isCorrected {
			value = itemlist.JoinedValue(after, e.Name)
		}
		if !itemlist.SameValue(e.Name, itemlist.JoinedValue(before, e.Name), value) {
			return false
		}
	}
	return true
}

// wasOpened reports, by the registry alone, whether the last decision on any version of an item has opened it.
func (s *Service) wasOpened(v registry.Version) (bool, error) {
	lineage := s.c.Ledger.State().Lineage()
	for _, x := range append([]registry.Version{v}, lineage.Earlier(v)...) {
		last, err := s.registeredDecisions(x.Record.GetSeq(), nil)
		if d := last[x.Ordinal]; err != nil || d != nil && !x.Guessed {
			return err == nil && d.State == stateOpened, err
		}
	}
	return false, lineage.Err()
}

// followVersions ends the openings that have not seen the stricter label of another version, and adds the decisions that keep another
// version closed.
func (s *Service) followVersions(rec *registrypb.Record, last map[int]*decision) error {
	lineage := s.c.Ledger.State().Lineage()
	related := lineage.Related(rec)
	if len(related) == 0 {
		return lineage.Err()
	}

	for ordinal, d := range last {
		closedAt, err := s.c.Lists.ClosedAt(lineage, registry.Version{Record: rec, Ordinal: ordinal})
		if err != nil {
			return err
		}
		if d.State == stateOpened && closedAt != 0 && closedAt >= d.Versions {
			delete(last, ordinal)
		}
	}

	before := map[int]*decision{}
	for _, other := range related {
		decided, err := s.registeredDecisions(other.GetSeq(), nil)
		if err != nil {
			return err
		}
		for ordinal, d := range decided {
			for _, v := range reachedFrom(lineage, registry.Version{Record: other, Ordinal: ordinal}) {
				known := before[v.Ordinal]
				if v.Record.GetSeq() == rec.GetSeq() && (known == nil || known.atMillis <= d.atMillis) {
					before[v.Ordinal] = d
				}
			}
		}
	}

	for ordinal, d := range before {
		own := last[ordinal]
		isOvertaken := own != nil && own.State == stateOpened && own.atMillis < d.atMillis
		if d.State == stateClosed && (own == nil || isOvertaken) {
			last[ordinal] = d
		}
	}
	return lineage.Err()
}

// reachedFrom returns the versions that a decision to keep one closed holds for. From a cancelled amendment it goes back to the item.
func reachedFrom(lineage *registry.Lineage, v registry.Version) []registry.Version {
	if lineage.Undone(v) {
		return slices.Concat(lineage.Previous(v)[:1], lineage.Beside(v))
	}
	return lineage.Later(v)
}
