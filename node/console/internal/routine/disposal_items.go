package routine

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/papers/appraisal"
)

// itemVerdicts adds the items that are due to a form, record by record, and returns what was chosen for them.
func (r *Request) itemVerdicts(f *Form, items []*nodepb.DueRecordItem, choices []Choice) (verdicts []appraisal.Verdict) {
	for len(items) > 0 {
		rec, n := items[0].GetRecord(), 1
		for n < len(items) && items[n].GetRecord().GetNumber() == rec.GetNumber() {
			n++
		}
		f.Heading("disposals.items")
		f.Label(r.Text("disposals.items_of", cmp.Or(rec.GetTitle(), rec.GetNumber())), "")
		forAll := f.Select("items-"+rec.GetNumber(), "", optional, choices)
		f.Label(r.Text("disposals.all_items", n), r.Text("disposals.all_items_hint", rec.GetNumber()))
		for _, it := range items[:n] {
			verdict := f.Select(it.GetId(), "", optional, choicesFor(it.GetRecord(), choices))
			if isSpared := it.GetRecord().GetHeld() && forAll == "destroy"; !isSpared {
				verdict = cmp.Or(verdict, forAll)
			}
			verdicts = appendVerdict(verdicts, it.GetId(), verdict)

			hints := []string{r.Text("disposals.ended", cmp.Or(it.GetCode(), it.GetId()), day(it.GetUntilMillis()-1))}
			if it.GetSharedFiles() > 0 {
				hints = append(hints, r.Text("disposals.shared", it.GetSharedFiles()))
			}
			hints = append(hints, r.dueHints(it.GetRecord())...)
			f.Label(it.GetTitle(), strings.Join(hints, " · "))
		}
		items = items[n:]
	}
	return verdicts
}

// choicesFor leaves the destruction out for what a hold keeps.
func choicesFor(rec *nodepb.DueRecord, choices []Choice) []Choice {
	return slices.DeleteFunc(slices.Clone(choices), func(c Choice) bool { return rec.GetHeld() && c.Value == "destroy" })
}

// dueHints tell an item's earlier copies from the one in force, and name a hold.
func (r *Request) dueHints(rec *nodepb.DueRecord) (hints []string) {
	switch {
	case rec.GetLeftOut():
		hints = append(hints, r.Text("disposals.left_out"))
	case rec.GetState() == "cancelled":
		hints = append(hints, r.Text("disposals.cancelled"))
	case rec.GetState() == "superseded":
		hints = append(hints, r.Text("disposals.superseded"))
	}

	if rec.GetHeld() {
		hints = append(hints, r.Text("disposal.held"))
	}
	return hints
}

// keptContainers lists the files that keep items beyond their terms.
func (r *Request) keptContainers(containers []*nodepb.KeptContainer) {
	if len(containers) == 0 {
		return
	}
	s := r.table("disposals.containers", "", "column.title", "disposals.container", "disposals.due_items", "column.state")
	s.Text = []string{r.Text("disposals.containers_why")}
	for _, c := range containers {
		until := r.Text("disposal.kept_until", day(c.GetUntilMillis()-1))
		switch c.GetUntilMillis() {
		case registry.KeptForEver:
			until = r.word("verdict", "permanent")
		case 0:
			until = r.Text("disposals.end_unknown")
		}
		s.row(r.record(c.GetRecord().GetNumber(), c.GetRecord().GetTitle()), text(c.GetPath()), count(uint64(c.GetItems())), text(until))
	}
}

// appraisedItems lists the items of an appraisal with their verdicts.
func (r *Request) appraisedItems(items []*nodepb.DisposedRecord) {
	if len(items) == 0 {
		return
	}
	s := r.table("disposals.items", "", "column.title", "item.code", "column.files", "column.result")
	for _, it := range items {
		title, files := r.record(it.GetNumber(), it.GetTitle()), count(it.GetFiles())
		if title.Href = ""; r.May("Items/Show") {
			title.Href = "items/" + url.PathEscape(it.GetNumber())
		}
		if it.GetSharedFiles() > 0 {
			files.Note = r.Text("disposals.shared", it.GetSharedFiles())
		}
		s.row(title, text(it.GetCode()), files, r.verdictWithReason(it))
	}
}
