//go:build e2e && linux

package simulation

import (
	"slices"
	"strings"
)

func itemEvents() []event {
	return []event{
		{"correct", 5, (*world).correct}, {"withdraw-items", 3, (*world).withdrawItems},
		{"secrecy-question", 2, (*world).secrecyQuestion}, {"submit-excluded", 2, (*world).submitExcluded},
	}
}

// staysOut is the rule for what was purged, was confirmed as classified, or is under question.
const staysOut = "what was kept out stays out"

// keptOut returns the marks of the content that was never let in.
func (m *model) keptOut() (marks []string) {
	for _, f := range m.refused {
		marks = append(marks, f.mark)
	}
	for _, s := range m.sources {
		for _, x := range filter(s.rows, func(x *row) bool { return x.secrecy != public }) {
			marks = append(marks, x.mark)
		}
	}
	return marks
}

func (m *model) wasPurged(f *file) bool {
	return slices.ContainsFunc(m.records, func(r *record) bool {
		return r.purged && slices.ContainsFunc(r.files, func(other *file) bool { return other.mark == f.mark })
	})
}

type listedItem struct {
	ID, Record, Code, Title string
}

// listItems returns a centre's holdings by archival code.
func (c *centre) listItems() map[string][]listedItem {
	byCode := map[string][]listedItem{}
	for _, item := range decode[struct{ Items []listedItem }](c.registrar.do("item list --limit 1000")).Items {
		byCode[item.Code] = append(byCode[item.Code], item)
	}
	return byCode
}

func (r *record) titleOf(f *file) string {
	if len(f.corrections) == 0 {
		return r.title + " " + f.titleMark
	}
	return r.title + " " + f.corrections[len(f.corrections)-1]
}

// checkHoldings wants each item listed once, with its corrected title, until a decision takes it out.
func (w *world) checkHoldings() {
	for _, c := range filter(w.owners(), w.touched.hasLists) {
		listed := c.listItems()
		for _, r := range filter(w.recordsOf(c), func(r *record) bool { return !r.version && !r.lost }) {
			for _, f := range filter(r.files, func(f *file) bool { return !f.destroyed }) {
				found := listed[f.code()]
				if !r.inForce(f) {
					expect(len(found) == 0, "a blocked or withdrawn item is not listed", "%v", found)
					continue
				}

				expect(len(found) == 1 && found[0].ID == r.itemID(f), "an item leaves the holdings only by a decision about it", "%s: %v", r.itemID(f), found)
				expect(strings.Join(marksOf([]byte(found[0].Title)), " ") == r.titleOf(f), "a correction lasts", "%v; want %s", found, r.titleOf(f))
			}
		}
	}
}

// correct changes the title of an item in the archive's custody, and at times makes it permanent.
func (w *world) correct() {
	r := pick(w, w.records, func(r *record) bool { return r.current() && r.inCustody && !r.tradeSecret })
	f := oneOf(w, filter(r.files, func(f *file) bool { return !f.destroyed })...)

	f.corrections = append(f.corrections, w.mark())
	args := []string{r.itemID(f), "--set", "题名=" + r.titleOf(f)}
	if f.expired && !r.appraised && w.oneIn(3) {
		args, f.expired = append(args, "--set", "保管期限=永久"), false
	}
	r.centre.registrar.do("item correct --reason 著录有误", args...)
}

// withdrawItems takes out what an amendment has left out.
func (w *world) withdrawItems() {
	r := pick(w, w.records, func(r *record) bool { return r.leftOut && r.usable() })
	r.centre.registrar.do("item withdraw", r.number, "--reason", "整批重新移交")
	r.leftOut = false
}

const secrecyMark = "机密★10年\n"

func (f *file) hasSecrecyMark() bool { return strings.HasPrefix(f.content, secrecyMark) }

// secrecyQuestion delivers a paper with a secrecy mark, which an officer clears or confirms.
func (w *world) secrecyQuestion() {
	r, dir := w.newRecord(pick(w, w.units, (*unit).active))
	marked := r.files[0]
	marked.content = secrecyMark + marked.content
	w.deliverQuestioned(r, dir)

	if w.oneIn(2) {
		r.centre.registrar.do("submission confirm --result pass --reason 已解密", r.submission, "X-2")
		w.accept(r)()
		return
	}
	w.confirmSecret(r)
	w.refused = append(w.refused, marked)
}

// submitExcluded delivers a purged file in a new record.
func (w *world) submitExcluded() {
	gone := w.gone()
	purged := pick(w, w.records, func(r *record) bool {
		return r.purged && !r.destroyed && !r.files[0].destroyed && gone[r.files[0].mark] != nil
	})
	r, dir := w.newRecord(pick(w, w.units, func(u *unit) bool { return u.active() && u.centre == purged.centre }))
	r.files[0].content = purged.files[0].content

	w.deliverQuestioned(r, dir)
	w.confirmSecret(r)
}

// deliverQuestioned submits a record that nobody may accept before a question is answered, not even after a restart.
func (w *world) deliverQuestioned(r *record, dir string) {
	r.deliver(dir)
	if w.oneIn(3) {
		w.restart(r.centre)
	}

	w.eventually(func() { r.centre.registrar.do("submission report --questions", r.submission) })
	_, err := r.centre.registrar.try("record accept", r.submission)
	expect(err != nil, staysOut, "%s was accepted without an answer", r.submission)
}

func (w *world) confirmSecret(r *record) {
	r.centre.registrar.do("submission confirm --result fail --reason 未解密", r.submission, "X-2")
	w.touch(r.centre)
}
