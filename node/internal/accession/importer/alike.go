package importer

import (
	"errors"
	"slices"

	"dengbei/node/internal/accession/continuity"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
)

// Doubt implements [importplan.History].
func (v *standings) Doubt(key importplan.Key, line *item.Item, c importplan.Registration) (doubt importplan.Doubt, _ error) {
	id, a := item.ID{Record: c.Record, Ordinal: c.Ordinal}, v.answers[key.String()]
	if a.Same == id.String() || slices.Contains(a.Unlike, id.String()) {
		return importplan.Doubt{IsSame: a.Same == id.String()}, nil
	}
	rec, err := v.c.Ledger.State().RecordByNumber(c.Record)
	if err != nil {
		return doubt, err
	}

	version := registry.Version{Record: rec, Ordinal: c.Ordinal}
	switch {
	case len(v.lineage.Later(version)) > 0: // its newest version is compared instead
	case c.Destroyed:
		if !slices.Contains(a.Released, c.Record) {
			why := message.New("imports.like_destroyed", "item", id.String(), "destroyed", exclusion.DateOf(v.lineage.DestroyedAt(version)))
			doubt.Question = importplan.NewProblem(importplan.KindAfterDeletion, "", why)
		}
	default:
		if hasMore, err := v.hasMoreThan(line, version); err != nil {
			return doubt, err
		} else if hasMore {
			doubt.Question = importplan.NewProblem(importplan.KindAlike, "", message.New("imports.alike", "item", id.String()))
		}
	}
	return doubt, v.lineage.Err()
}

// hasMoreThan reports whether an item has corrections, scans or restrictions that a line would lack as a new item.
func (v *standings) hasMoreThan(line *item.Item, version registry.Version) (bool, error) {
	isOfItem := func(x registry.Scans) bool { return slices.Contains(x.Items, version.Ordinal) } // also if they went with the import
	if slices.ContainsFunc(v.lineage.Scans(version.Record), isOfItem) || v.lineage.KeptUntil(version) != 0 || v.lineage.Held(version) {
		return true, nil
	}

	list, err := v.List(version.Record.GetNumber())
	x := list.VersionsAt(version.Ordinal)
	if x == nil {
		return false, err
	}
	return x.IsRevised() || itemlist.LabelOf(x.Now).StricterThan(itemlist.LabelOf(line)) || itemlist.TermOf(x.Now).LongerThan(itemlist.TermOf(line)), nil
}

// Continues implements [importplan.History]. It asks the code that will link the line.
func (v *standings) Continues(line *item.Item, c importplan.Registration) (bool, error) {
	rec, err := v.c.Ledger.State().RecordByNumber(c.Record)
	if err != nil || registry.ItemInForce(rec, c.Ordinal) {
		return false, err
	}
	if compared, err := v.index.recordsLike(line); err != nil || !slices.Contains(compared, rec.GetSeq()) {
		return false, err
	}

	list, err := v.List(c.Record)
	x := list.VersionsAt(c.Ordinal)
	return x != nil && continuity.IsSurely(line, x, c.SameSource), err
}

// SaidSame returns by the ID of an item the keys of the rows that officers have said to be that item.
func (s *Service) SaidSame() map[string][]importplan.Key {
	all := map[string][]importplan.Key{}
	for _, t := range s.all() {
		for name, a := range t.current().Answers {
			if key, err := importplan.ParseKey(name); err == nil && a.Same != "" {
				all[a.Same] = append(all[a.Same], key)
			}
		}
	}
	return all
}

// recordsAnsweredFor returns the records that officers' answers about a row name: that of the item which it is, and those in spite
// of whose destruction they have let it in.
func (s *Service) recordsAnsweredFor(it *item.Item) (seqs []uint64, _ error) {
	key, _ := importplan.Identify(it)
	var numbers []string
	for _, t := range s.all() {
		a := t.current().Answers[key.String()]
		if id, err := item.ParseID(a.Same); err == nil {
			numbers = append(numbers, id.Record)
		}
		for _, released := range a.Released {
			if _, err := registry.ParseNumber(released); err == nil { // the others are IDs of exclusions
				numbers = append(numbers, released)
			}
		}
	}

	for _, number := range numbers {
		rec, err := s.c.Ledger.State().RecordByNumber(number)
		if errors.Is(err, registry.ErrNotFound) { // as after a rollback
			continue
		} else if err != nil {
			return nil, err
		}
		seqs = append(seqs, rec.GetSeq())
	}
	return seqs, nil
}
