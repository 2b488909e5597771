package importplan

import (
	"slices"
	"strconv"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/message"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/typed"
)

// Items that share a file are registered in one record, and all or none of them: the file must not come in while one of them stays out.

// sharedPages returns the element that says which pages of its shared files are an item's.
func (b *builder) sharedPages(r *row, n int32) intake.Element {
	v := &b.volumes[r.inVolume]
	it := v.items[slices.IndexFunc(v.items, func(it volumeItem) bool { return it.row == n })]
	if v.hasUnknownPages() {
		return intake.Element{Name: item.SharedPagesElement, Value: item.UnknownPages}
	}
	if before := int32(v.leaves.Before); v.rangesHold {
		it.first, it.last = it.first+before, it.last+before
	}
	return intake.Element{Name: item.SharedPagesElement, Value: itoa(it.first) + "-" + itoa(it.last)}
}

// pageMarks returns the elements with what staff have said of the pages that an item shares.
func (b *builder) pageMarks(r *row) (marks []intake.Element) {
	v := &b.volumes[r.inVolume]
	if r.shares && v.rangesHold && v.leaves != (typed.Leaves{}) {
		marks = append(marks, intake.Element{Name: itemlist.LeavesElement, Value: v.leaves.String()})
	}
	if r.shares && v.confirmed && !v.hasUnknownPages() {
		marks = append(marks, intake.Element{Name: itemlist.PageCheckElement, Value: itemlist.PagesConfirmed})
	}
	return marks
}

// addSharing adds the items of a volume that share files.
func (b *builder) addSharing(v *volume) error {
	var drafts []*draft
	for _, it := range v.items {
		if r := &b.rows[it.row]; r.shares {
			d, err := b.judged(int64(it.row))
			if err != nil {
				return err
			}
			drafts, r.added = append(drafts, d), true
		}
	}

	obstacle := slices.IndexFunc(drafts, func(d *draft) bool { return d.state != Waiting })
	var first *draft
	for _, d := range drafts {
		if d.state == Waiting && obstacle >= 0 {
			d.state, d.placed = SetAside, false
			d.note(KindSharedFile, waitsFor(drafts[obstacle].line()))
		}
		if d.state == Waiting && first == nil {
			first, d.together = d, len(drafts)
		} else if d.state == Waiting {
			d.beside = first
		}

		if err := b.addJudged(d); err != nil {
			return err
		}
	}
	return nil
}

func waitsFor(line int) *message.Message {
	return message.New("import_plan.waits_for", "n", strconv.Itoa(line))
}

// Shares reports whether other items have one of its files too.
func (it *Item) Shares() bool {
	return slices.ContainsFunc(it.Metadata, func(e intake.Element) bool { return e.Name == item.SharedPagesElement })
}

// Bundles divides items into the smallest groups that share no file with another, in the order of their first items.
func Bundles(items []*Item) (bundles [][]*Item) {
	byPath := map[string]int{} // the place in bundles
	for _, it := range items {
		at := len(bundles)
		bundles = append(bundles, []*Item{it})
		for _, f := range it.Files {
			other, shared := byPath[f.Path]
			if !shared || other == at {
				byPath[f.Path] = at
				continue
			}

			into, from := min(at, other), max(at, other)
			for _, moved := range bundles[from] {
				for _, f := range moved.Files {
					if _, seen := byPath[f.Path]; seen && byPath[f.Path] == from {
						byPath[f.Path] = into
					}
				}
			}
			bundles[into], bundles[from], at = append(bundles[into], bundles[from]...), nil, into
		}
	}
	return slices.DeleteFunc(bundles, func(b []*Item) bool { return b == nil })
}

// WithSharing returns outcomes, and one for each further item that shares a file with an item which they leave out.
func WithSharing(items []*Item, outcomes []Outcome) []Outcome {
	if !slices.ContainsFunc(items, (*Item).Shares) {
		return outcomes
	}
	states := map[Key]State{}
	for _, o := range outcomes {
		states[o.Key] = o.State
	}

	for _, bundle := range Bundles(items) {
		out := slices.IndexFunc(bundle, func(it *Item) bool { _, settled := states[it.Key]; return settled })
		for _, it := range bundle {
			if _, settled := states[it.Key]; out >= 0 && !settled {
				o := Outcome{Key: it.Key, State: SetAside}
				o.Problems = append(o.Problems, NewProblem(KindSharedFile, "", waitsFor(bundle[out].line)))
				outcomes = append(outcomes, o)
			}
		}
	}
	return outcomes
}
