//go:build e2e && linux

package simulation

import (
	"slices"
	"strings"

	"dengbei/node/nodepb"
)

// gone returns the destroyed content and the purged titles that no kept record has too, each with the records that had it.
func (m *model) gone() map[string][]*record {
	gone := map[string][]*record{}
	var kept []string
	for _, r := range m.records {
		if r.purged {
			gone[r.title] = []*record{r}
		}
		for _, f := range r.files {
			for _, title := range f.titleMarks() {
				if r.purged {
					gone[title] = []*record{r}
				}
			}
			if f.destroyed || r.purged {
				gone[f.mark] = append(gone[f.mark], r)
			} else {
				kept = append(kept, f.mark)
			}
		}
	}
	for _, mark := range kept {
		delete(gone, mark)
	}
	return gone
}

func (f *file) titleMarks() []string {
	return except(append([]string{f.titleMark}, f.corrections...), "")
}

// expectFound wants the words of a record on its owner's disks before a deletion, or the search afterwards would prove nothing.
func (w *world) expectFound(r *record) {
	if !r.kept() || r.lost || r.purged {
		return
	}

	w.eventually(func() {
		found := w.marksAt(r.centre)
		for _, f := range filter(r.files, func(f *file) bool { return !f.destroyed }) {
			for _, mark := range except([]string{f.mark, f.titleMark}, "") {
				expect(found[mark] != nil, "the search finds what is kept", "%s of %s", mark, r.number)
			}
		}
	})
}

// checkDestroyedTitles allows the title of a destroyed item only in the places that its certificate says a disposal leaves.
func (w *world) checkDestroyedTitles(c *centre, found map[string][]string) {
	for _, a := range filter(w.appraisals, func(a *appraisal) bool { return a.done && w.hasPaper(destructionCommand, a.id) && a.place().up() }) {
		left := a.placesLeft()
		for _, r := range filter(a.records, func(r *record) bool { return !r.purged && !r.reverted && !r.centre.hasLostFiles }) {
			isAllowed := func(path string) bool {
				return slices.ContainsFunc(left, func(place string) bool { return c.placeHas(place, path, r) })
			}
			for _, f := range filter(r.files, func(f *file) bool { return f.destroyed }) {
				for _, mark := range f.titleMarks() {
					others := filter(found[mark], func(path string) bool { return !isAllowed(path) })
					expect(len(others) == 0, "a destroyed title is only where its certificate says", "%s of %s is in %v", mark, r.number, others)
				}
			}
		}
	}
}

// placeHas reports whether a file belongs to a store, or to one of the two parts of stores that a certificate names for a record.
func (c *centre) placeHas(place, path string, r *record) bool {
	isIn := func(store string) bool { return strings.HasPrefix(path, c.Config.DataDir+"/"+store) }
	switch place {
	case "descriptions":
		return isIn("quarantine/") && strings.HasSuffix(path, ".json")
	case "entries":
		return r.kept() && (isPack(path) || isIn("items/"))
	}
	return isIn(place)
}

// placesLeft returns those that a certificate of destruction lists as left alone.
func (a *appraisal) placesLeft() (names []string) {
	registrar := a.place().registrar
	registrar.do("disposal show", a.id) // which signs her in
	shown, err := registrar.connect().Disposals.Show(registrar.w.ctx, &nodepb.ShowDisposalRequest{Id: a.id})
	must(err)

	for _, release := range shown.GetReleases() {
		for _, search := range release.GetSearches() {
			for _, place := range filter(search.GetPlaces(), func(p *nodepb.SearchedPlace) bool { return p.GetOutcome() == "stays" }) {
				names = append(names, place.GetName())
			}
		}
	}
	return names
}

// checkDeleted searches the disks of the running centres.
func (w *world) checkDeleted() {
	gone, keptOut := w.gone(), w.keptOut()
	if len(gone)+len(keptOut) == 0 || !w.touchedDisks() {
		return
	}

	for _, c := range w.running() {
		found := w.marksAt(c)
		w.checkDestroyedTitles(c, found)
		for mark, paths := range found {
			named := func(r *record) bool {
				return r.reverted && (!r.centre.up() || slices.Contains(w.unconfirmed(r), c.status().GetServerId()))
			}
			expect(gone[mark] == nil || slices.ContainsFunc(gone[mark], named), "what was destroyed is at no centre", "%s of %v is in %v", mark, numbers(gone[mark]), paths)
			expect(!slices.Contains(keptOut, mark), staysOut, "%s is in %v", mark, paths)
		}
	}
}

// touchedDisks reports whether the event has deleted something, or could have brought something back.
func (w *world) touchedDisks() bool {
	deleted := func(r *record) bool { return r.purged || r.appraised }
	return w.touched.all || len(w.touched.centres) > 0 || slices.ContainsFunc(w.touched.records, deleted)
}

// checkRemains searches what no order reaches: silent and closed centres, and carriers. The reports must name each one that has anything left.
func (w *world) checkRemains() {
	if !w.touchedDisks() {
		return
	}

	gone, named := w.gone(), map[*record][]string{}
	search := func(place string, marks map[string][]string) {
		names := func(r *record) bool {
			if !r.centre.up() {
				return true // until it can be asked again
			}
			if named[r] == nil {
				named[r] = w.unconfirmed(r)
			}
			return slices.Contains(named[r], place)
		}
		for mark, records := range gone {
			expect(marks[mark] == nil || slices.ContainsFunc(records, names), "what is left of a destroyed record is named as unconfirmed",
				"%s has %s of %v in %v; named are %v", place, mark, numbers(records), marks[mark], named[records[0]])
		}
	}
	for _, c := range w.centres {
		search(c.lastID, c.remains)
		for _, k := range c.carriers {
			search(k.number, k.marks)
		}
	}
}

// confirmation is what a report says of one machine.
type confirmation struct {
	Centre     string
	DeletedAt  string `json:"deleted_at"`
	ErasedAt   string `json:"erased_at"`
	HadFiles   bool   `json:"had_files"`
	Away       bool
	Incomplete bool
}

type deletionOrder struct {
	Repository string
	Copies     []confirmation
	Carriers   []string
	Others     []openPlace `json:"other_copies"`
}

type openPlace struct{ Kind, Subject string }

func (a *appraisal) orders() []deletionOrder {
	return decode[struct{ Releases []deletionOrder }](a.place().registrar.do("disposal show", a.id)).Releases
}

// unconfirmed returns the machines and carriers that a record's purge report, or else its certificates of destruction, leave open and print.
func (w *world) unconfirmed(r *record) (places []string) {
	add := func(p *paper, machines []confirmation, open []string) {
		for _, c := range filter(machines, func(c confirmation) bool {
			return c.DeletedAt == "" && (!r.purged || c.HadFiles) || r.purged && c.ErasedAt == ""
		}) {
			open = append(open, c.Centre)
		}
		text := w.print(p)
		places = append(places, filter(open, func(place string) bool { return strings.Contains(text, place) })...)
	}
	if r.purged {
		report := decode[struct {
			Centres  []confirmation
			Carriers []string
		}](r.centre.registrar.do(purgeCommand, r.number))
		add(&paper{command: purgeCommand, id: r.number, records: []*record{r}}, report.Centres, report.Carriers)
		return places
	}
	for _, a := range filter(w.appraisals, func(a *appraisal) bool { return slices.Contains(a.records, r) }) {
		for _, order := range a.orders() {
			add(&paper{command: destructionCommand, id: a.id, records: a.records}, order.Copies, order.Carriers)
		}
	}
	return places
}
