package preservation

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A verdict to destroy is about the item, so it takes the versions that the named one has surely replaced, and those of cancelled
// amendments. One that cannot go, as in a container with other items, does not keep the named one. The certificate names it.

// replacedVersions are those of one record. Each ordinal leads to the name of what takes it along.
type replacedVersions struct {
	record *registrypb.Record
	takers map[uint32]string
}

// versionsOf returns the other versions that go with what some verdicts destroy, oldest record first, also those that are gone.
func (s *Service) versionsOf(doomed []*registrypb.AppraisedItems) ([]replacedVersions, error) {
	lineage, found := s.ledger.State().Lineage(), map[uint64]replacedVersions{}
	for _, x := range slices.SortedFunc(slices.Values(doomed), byRecordAndTerm) {
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		if err != nil {
			return nil, err
		}

		for _, v := range linkedOf(rec, x) {
			for _, other := range goingWith(lineage, v) {
				seq := other.Record.GetSeq()
				if found[seq].record == nil {
					found[seq] = replacedVersions{other.Record, map[uint32]string{}}
				}
				found[seq].takers[uint32(other.Ordinal)] = nameOf(v) // the newest comes last
			}
		}
	}

	bySeq := func(a, b replacedVersions) int { return cmp.Compare(a.record.GetSeq(), b.record.GetSeq()) }
	return slices.SortedFunc(maps.Values(found), bySeq), lineage.Err()
}

// linkedOf returns those of a record's items under a verdict that may have such versions.
func linkedOf(rec *registrypb.Record, x *registrypb.AppraisedItems) (all []registry.Version) {
	ordinals := x.GetOrdinals()
	if len(ordinals) == 0 {
		for _, link := range slices.Concat(rec.GetContinues(), rec.GetUndone()) {
			for i := range link.GetCount() {
				ordinals = append(ordinals, link.GetFirst()+i)
			}
		}
	}

	for _, ordinal := range ordinals {
		all = append(all, registry.Version{Record: rec, Ordinal: int(ordinal)})
	}
	return all
}

// goingWith returns the versions that are destroyed with one. That of a cancelled amendment takes none: its item is back in the holdings.
func goingWith(lineage *registry.Lineage, v registry.Version) []registry.Version {
	if lineage.Undone(v) {
		return nil
	}

	others := lineage.Earlier(v)
	if len(lineage.Later(v)) == 0 {
		others = append(others, lineage.Beside(v)...)
	}
	return slices.DeleteFunc(others, func(other registry.Version) bool { return other.Guessed })
}

// addVersions puts on a new appraisal the other versions of what it destroys, unless it has a verdict on them.
func (s *Service) addVersions(ctx context.Context, a *registrypb.Appraisal) error {
	all, err := s.versionsOf(doomedItems(a))
	if err != nil {
		return err
	}

	for _, r := range all {
		isThis := func(x *registrypb.Appraised) bool { return x.GetSeq() == r.record.GetSeq() }
		if storage.NotDestroyed(r.record) != nil || slices.ContainsFunc(a.GetRecords(), isThis) {
			continue
		}
		if err := s.addReplaced(ctx, a, r); err != nil && !itemlist.IsGone(err) && !registry.Lost(r.record) {
			return err
		}
	}

	slices.SortFunc(a.Items, byRecordAndTerm)
	return nil
}

// addReplaced adds a record as a whole if it has nothing but such versions, and else those that can be cut out of it.
func (s *Service) addReplaced(ctx context.Context, a *registrypb.Appraisal, r replacedVersions) error {
	rec := r.record
	items, err := s.itemsOf(ctx, rec)
	if err != nil {
		return err
	}

	isNamed := slices.ContainsFunc(a.GetItems(), func(x *registrypb.AppraisedItems) bool { return x.GetSeq() == rec.GetSeq() })
	hasOthers := slices.ContainsFunc(items, func(x keptItem) bool { return !x.Accompanying && r.takers[uint32(x.id.Ordinal)] == "" })
	if !isNamed && !hasOthers && s.mayGo(ctx, rec) == nil {
		a.Records = append(a.Records, &registrypb.Appraised{Seq: rec.GetSeq()})
		return nil
	}

	root, err := s.ledger.State().ItemRootOf(rec.GetSeq())
	if err != nil {
		return err
	}
	verdict := &registrypb.AppraisedItems{Seq: rec.GetSeq(), Root: root.GetSeq()}
	at := slices.IndexFunc(a.GetItems(), func(x *registrypb.AppraisedItems) bool { return byRecordAndTerm(x, verdict) == 0 })
	if at >= 0 {
		verdict = a.Items[at]
	}

	isOriginal := s.keptAsOriginals(ctx, rec)
	var taken []uint32
	for _, ordinal := range slices.Sorted(maps.Keys(r.takers)) {
		hasVerdict := isAmong(a.GetItems(), registry.Version{Record: rec, Ordinal: int(ordinal)})
		if int(ordinal) <= len(items) && items[ordinal-1].hasContent() && !hasVerdict && !isOriginal(&items[ordinal-1]) {
			taken = append(taken, ordinal)
		}
	}

	verdict.Ordinals = items.cuttable(verdict.GetOrdinals(), taken)
	if at < 0 && len(verdict.GetOrdinals()) > 0 {
		a.Items = append(a.Items, verdict)
	}
	return nil
}

// cuttable returns the ordinals of some items that go, with those of some more that can. One that stays may keep another's shared file.
func (items keptItems) cuttable(going, more []uint32) []uint32 {
	for {
		all, before := slices.Sorted(slices.Values(slices.Concat(going, more))), len(more)
		staying := items.staying(among(all))
		if more = slices.DeleteFunc(more, func(ordinal uint32) bool { return items[ordinal-1].mayGo(staying) != nil }); len(more) == before {
			return all
		}
	}
}

// markVersions says in the view of an appraisal which of its records and items go as other versions.
func (s *Service) markVersions(a *registrypb.Appraisal, v *nodepb.Disposal) error {
	all, err := s.versionsOf(doomedItems(a))
	takers := map[string]string{}
	for _, r := range all {
		for _, ordinal := range slices.Sorted(maps.Keys(r.takers)) {
			taker, _ := item.ParseID(r.takers[ordinal]) // it was made from an ID
			takers[nameOf(registry.Version{Record: r.record, Ordinal: int(ordinal)})], takers[r.record.GetNumber()] = taker.String(), taker.Record
		}
	}

	for _, row := range slices.Concat(v.GetRecords(), v.GetItems()) {
		if row.GetKeepUntilMillis() == 0 {
			row.VersionOf = takers[row.GetNumber()]
		}
	}
	return err
}

// stayingVersions returns the IDs of the other versions that an order leaves with files, or the numbers of their records if they are many.
// Nobody is told of a blocked one.
func (d *Destruction) stayingVersions(ctx context.Context) (ids []string, _ error) {
	s, doomed := d.Service, d.doomed()
	all, err := s.versionsOf(doomed)
	if err != nil {
		return nil, err
	}

	var numbers []string
	for _, r := range all {
		if storage.NotDestroyed(r.record) != nil || d.takesWhole(r.record) {
			continue
		}

		items, _ := s.itemsOf(ctx, r.record) // without them, each may have files
		before := len(ids)
		for _, ordinal := range slices.Sorted(maps.Keys(r.takers)) {
			v := registry.Version{Record: r.record, Ordinal: int(ordinal)}
			hasFiles := v.Ordinal > len(items) || len(items[ordinal-1].Files) > 0
			if hasFiles && hasContent(v) && !isAmong(doomed, v) {
				ids = append(ids, nameOf(v))
			}
		}
		if len(ids) > before {
			numbers = append(numbers, r.record.GetNumber())
		}
	}

	if len(ids) > maxConverted {
		return numbers, ctx.Err()
	}
	return ids, ctx.Err()
}
