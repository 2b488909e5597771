package importplan

import (
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// A row that has only its title, its content or its place in the fonds in common with a registered item may be that item, or another. If the item has something
// to lose, officers say which.

// Doubt is what stands between a row and a registered item that it may be. The zero value is none.
type Doubt struct {
	Question *nodepb.ImportProblem // to ask if the two are alike
	IsSame   bool                  // officers have said that they are one
}

// askIfAlike sets a new row aside for the first of some items that it is in doubt with.
func (b *builder) askIfAlike(d *draft, files []File, candidates []Registration, sums map[string]string) error {
	if d.known.Mentioned || len(candidates) == 0 { // its own key names its item
		return nil
	}

	line := itemlist.Imported(d.metadata)
	for _, c := range candidates {
		doubt, err := b.history.Doubt(d.ownKey, line, c)
		if err != nil {
			return err
		}
		if doubt.IsSame {
			known, err := b.registered.Lookup(c.Key, "")
			if err != nil || known.Standing == Imported { // any other is linked when the row is registered
				d.key, d.known, b.seen[c.Key] = c.Key[:], known, true
				return err
			}
		}
		if doubt.Question == nil {
			continue
		}

		if unsure, err := b.isUnsure(d, line, files, c, sums); err != nil {
			return err
		} else if unsure {
			d.known = Known{Standing: Ended, Record: c.Record, Problems: []*nodepb.ImportProblem{doubt.Question}}
			return nil
		}
	}
	return nil
}

// isUnsure reports whether a row is like an item, and would not be registered as its next version.
func (b *builder) isUnsure(d *draft, line *item.Item, files []File, c Registration, sums map[string]string) (bool, error) {
	if alike, err := b.isAlike(d, files, c, sums); err != nil || !alike || c.Destroyed {
		return alike, err
	}

	line.Files = nil
	for _, f := range files {
		sum, err := b.digestOf(f.Path, sums)
		if err != nil {
			return false, err
		}
		line.Files = append(line.Files, item.File{Path: f.Path, SizeBytes: f.SizeBytes, SHA256: sum})
	}
	sure, err := b.history.Continues(line, c)
	return !sure, err
}

// isAlike needs one sign, where [builder.isSameItem] needs two.
func (b *builder) isAlike(d *draft, files []File, c Registration, sums map[string]string) (bool, error) {
	list, err := b.history.List(c.Record)
	if err != nil {
		return false, err
	}

	v := list.VersionsAt(c.Ordinal)
	if v == nil {
		return b.hasRowOrFileOf(d, files, c)
	}
	hasTitle := d.fields.Title == v.First.Title || d.fields.Title == v.Now.Title
	place := PlaceInFonds(d.fields.Code)
	hasPlace := place != "" && place == PlaceInFonds(v.First.Code)
	if c.SameSource && (hasPlace || hasTitle && b.isDistinctive(d.row)) {
		return true, nil
	}
	return b.hasContentOf(files, v.First, sums)
}

// isDistinctive reports whether no other row has a row's title and numbers. Many items are just called 通知.
func (b *builder) isDistinctive(r *row) bool {
	if b.rowsLike == nil {
		b.rowsLike = map[Trait]int{}
		for n := 1; n < len(b.rows); n++ {
			b.rowsLike[b.rows[n].trait()]++
		}
	}
	return b.rowsLike[r.trait()] <= 1
}

func (r *row) trait() Trait {
	var elements []intake.Element
	for _, name := range rowTraitFields {
		elements = append(elements, intake.Element{Name: name, Value: r.value(name)})
	}
	return rowTrait(elements)
}

// hasRowOrFileOf is for an item whose list is gone, so that only its traits are known. Sizes alone say too little.
func (b *builder) hasRowOrFileOf(d *draft, files []File, c Registration) (bool, error) {
	var traits []Trait
	if b.isDistinctive(d.row) {
		traits = append(traits, rowTrait(d.metadata))
	}
	if len(files) > 0 {
		traits = append(traits, files[0].trait())
	}

	for _, trait := range traits {
		alike, err := b.history.Alike(trait)
		if err != nil || c.SameSource && slices.Contains(alike, c) {
			return err == nil, err
		}
	}
	return false, nil
}
