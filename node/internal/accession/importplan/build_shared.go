package importplan

import (
	"slices"
	"strconv"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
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

// addTogether adds row n with the other rows that come in only together with it: those of its volume that share files, or all if the
// volume is unchecked.
func (b *builder) addTogether(v *volume, n int32) error {
	var rows []int32
	for _, it := range v.items {
		rows = append(rows, it.row)
	}
	if v.row != 0 && &b.volumes[b.rows[v.row].inVolume] == v {
		rows = append(rows, v.row)
	}

	var drafts []*draft
	for _, at := range append(rows, n) {
		if r := &b.rows[at]; !r.added && !b.isPartOfItems(r) && (r.shares || v.isUnchecked()) {
			d, err := b.judged(int64(at))
			if err != nil {
				return err
			}
			drafts, r.added = append(drafts, d), true
		}
	}

	holdSharing(drafts)
	b.holdUnchecked(drafts)
	joinRecords(slices.DeleteFunc(slices.Clone(drafts), func(d *draft) bool { return d.state != Waiting || !d.shares && !b.needsItsVolume(d) }))

	for _, d := range drafts {
		if err := b.addJudged(d); err != nil {
			return err
		}
	}
	return nil
}

// holdSharing sets the items that share files aside if one of them does not wait to be imported.
func holdSharing(drafts []*draft) {
	obstacle := slices.IndexFunc(drafts, func(d *draft) bool { return d.shares && d.state != Waiting })
	for _, d := range drafts {
		if obstacle >= 0 && d.shares && d.state == Waiting {
			d.state, d.placed = SetAside, false
			d.note(KindSharedFile, waitsFor(drafts[obstacle].line()))
		}
	}
}

// joinRecords has items placed in the record of the first, which asks for the room of all.
func joinRecords(drafts []*draft) {
	room := &nodepb.ImportCount{}
	for i, d := range drafts {
		add(room, &nodepb.ImportCount{Items: 1, Files: uint64(d.files - d.borrowedFiles), SizeBytes: d.sizeBytes - d.borrowedBytes}, 1)
		if i == 0 {
			d.together = room
		} else {
			d.beside = drafts[0]
		}
	}
}

func waitsFor(line int) *message.Message {
	return message.New("import_plan.waits_for", "n", strconv.Itoa(line))
}

// Shares reports whether other items have one of its files too.
func (it *Item) Shares() bool {
	return slices.ContainsFunc(it.Metadata, func(e intake.Element) bool { return e.Name == item.SharedPagesElement })
}

// NeedsOthers reports whether it is imported only together with other items: it shares a file, or its volume is unchecked.
func (it *Item) NeedsOthers() bool { return it.unchecked != 0 || it.Shares() }

// tie is a file or an unchecked volume. Items that have one in common are in one bundle.
type tie struct {
	path   string
	volume int
}

func (it *Item) ties() (all []tie) {
	for _, f := range it.Files {
		all = append(all, tie{path: f.Path})
	}
	if it.unchecked != 0 {
		all = append(all, tie{volume: it.unchecked})
	}
	return all
}

// Bundles divides items into the smallest groups that share no file and no unchecked volume with another, in the order of their first items.
func Bundles(items []*Item) (bundles [][]*Item) {
	byTie := map[tie]int{} // the place in bundles
	for _, it := range items {
		at := len(bundles)
		bundles = append(bundles, []*Item{it})
		for _, t := range it.ties() {
			other, shared := byTie[t]
			if !shared || other == at {
				byTie[t] = at
				continue
			}

			into, from := min(at, other), max(at, other)
			for _, moved := range bundles[from] {
				for _, t := range moved.ties() {
					if _, seen := byTie[t]; seen && byTie[t] == from {
						byTie[t] = into
					}
				}
			}
			bundles[into], bundles[from], at = append(bundles[into], bundles[from]...), nil, into
		}
	}
	return slices.DeleteFunc(bundles, func(b []*Item) bool { return b == nil })
}

// WithSharing returns outcomes, and one for each further item that shares a file or an unchecked volume with an item which they leave out.
func WithSharing(items []*Item, outcomes []Outcome) []Outcome {
	if !slices.ContainsFunc(items, (*Item).NeedsOthers) {
		return outcomes
	}
	states := map[Key]State{}
	for _, o := range outcomes {
		states[o.Key] = o.State
	}
	isSettled := func(it *Item) bool { _, settled := states[it.Key]; return settled }

	for _, bundle := range Bundles(items) {
		sharer := slices.IndexFunc(bundle, func(it *Item) bool { return isSettled(it) && it.Shares() })
		out := slices.IndexFunc(bundle, func(it *Item) bool { return isSettled(it) && states[it.Key] != Done })
		for _, it := range bundle {
			var why *nodepb.ImportProblem
			switch {
			case isSettled(it):
				continue
			case sharer >= 0 && it.Shares():
				why = NewProblem(KindSharedFile, "", waitsFor(bundle[sharer].line))
			case out >= 0:
				why = NewProblem(KindUnchecked, "", heldBy(bundle[out].line))
			default:
				continue
			}
			outcomes = append(outcomes, Outcome{Key: it.Key, State: SetAside, Problems: []*nodepb.ImportProblem{why}})
		}
	}
	return outcomes
}
