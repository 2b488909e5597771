package purge

import (
	"cmp"
	"maps"
	"slices"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// mayRepeat returns the lines that may have the pages of a version: its other versions, whatever may continue one of them, and for a
// scan the later scans of its item, which may have the same pages again.
func mayRepeat(state *registry.State, lineage *registry.Lineage, v registry.Version) ([]registry.Version, error) {
	later, err := laterRecords(state, lineage, v.Record)
	if err != nil {
		return nil, err
	}

	// Lineage.Later knows only the lines that have replaced an item, and not a guess or an amendment that has no links yet.
	versions := lineage.All(v)
	for _, rec := range later {
		versions = append(versions, mayContinue(lineage, rec, versions)...)
	}

	for _, scanned := range lineage.Scanned(v) {
		for _, scans := range lineage.Scans(scanned.Record) {
			place := slices.Index(scans.Items, scanned.Ordinal) + 1
			if place > 0 && lineage.FirstPosition(scans.Record) > lineage.FirstPosition(v.Record) {
				versions = append(versions, registry.Version{Record: scans.Record, Ordinal: place})
			}
		}
	}
	return versions, nil
}

// laterRecords returns those that link to a record or amend it, and so on, oldest first.
func laterRecords(state *registry.State, lineage *registry.Lineage, rec *registrypb.Record) ([]*registrypb.Record, error) {
	found := map[uint64]*registrypb.Record{}
	for queue := []*registrypb.Record{rec}; len(queue) > 0; queue = queue[1:] {
		next := slices.Clone(lineage.Related(queue[0]))
		if number := cmp.Or(queue[0].GetEnded().GetSuccessor(), queue[0].GetReplacedBy()); number != "" {
			amendment, err := state.RecordByNumber(number)
			if err != nil {
				return nil, err
			}
			next = append(next, amendment)
		}

		for _, r := range next {
			if r.GetSeq() > queue[0].GetSeq() && found[r.GetSeq()] == nil {
				found[r.GetSeq()], queue = r, append(queue, r)
			}
		}
	}

	return slices.SortedFunc(maps.Values(found), func(a, b *registrypb.Record) int { return cmp.Compare(a.GetSeq(), b.GetSeq()) }), nil
}

// mayContinue returns the lines of a record that have any link to one of some versions, and are not among them.
func mayContinue(lineage *registry.Lineage, rec *registrypb.Record, versions []registry.Version) (lines []registry.Version) {
	for _, previous := range lineage.Previous(registry.Version{Record: rec}) {
		link := previous.Link
		for _, v := range versions {
			toAny := link.GetFirst() == 0 || v.Ordinal == 0
			offset := v.Ordinal - int(link.GetOtherFirst())
			inRun := offset >= 0 && offset < int(link.GetCount())
			if v.Record.GetSeq() != link.GetOther() || !(toAny || inRun) {
				continue
			}

			line := registry.Version{Record: rec}
			if !toAny {
				line.Ordinal = int(link.GetFirst()) + offset
			}
			isSame := func(x registry.Version) bool { return x.Record.GetSeq() == rec.GetSeq() && x.Ordinal == line.Ordinal }
			if !slices.ContainsFunc(versions, isSame) && !slices.ContainsFunc(lines, isSame) {
				lines = append(lines, line)
			}
		}
	}
	return lines
}
