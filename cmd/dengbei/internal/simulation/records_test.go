//go:build e2e && linux

package simulation

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

func recordEvents() []event {
	return []event{
		{"submit", 9, (*world).submit}, {"version", 5, (*world).version}, {"failed-export", 5, (*world).failedExport},
		{"confirm-version", 8, (*world).confirmVersion},
		{"amend", 2, (*world).amend}, {"convert", 2, (*world).convert}, {"request", 3, (*world).request},
		{"sign-transfer", 3, (*world).signTransfer}, {"accept-transfer", 9, (*world).acceptTransfer},
	}
}

// markPrefix begins the words by which content and titles are found on disk.
const markPrefix = "simmark"

func (w *world) mark() string { return w.name(markPrefix) + "x" }

// newRecord writes a folder of one to three items with a catalogue. Some share a file with an earlier record.
func (w *world) newRecord(u *unit) (r *record, dir string) {
	r, dir = &record{unit: u, centre: u.centre, title: w.mark()}, w.path("folder")
	catalogue := "档号,题名,年度,保管期限,责任者,日期\n"
	for i := range 1 + w.random.IntN(3) {
		code := fmt.Sprintf("J001-%s-%04d", filepath.Base(dir), i+1)
		f, term := &file{name: code + ".txt", mark: w.mark(), titleMark: w.mark(), expired: !w.oneIn(3)}, "永久"
		if f.expired {
			term = "10年"
		}
		if others := filter(w.records, (*record).current); i == 1 && len(others) > 0 && w.oneIn(3) {
			if shared := oneOf(w, others...).files[0]; !shared.destroyed && !w.wasPurged(shared) && !shared.hasSecrecyMark() {
				f.mark = shared.mark
			}
		}
		f.content = "正文 " + f.mark + "\n"
		catalogue += fmt.Sprintf("%s,%s,2005,%s,某局,20050301\n", code, r.titleOf(f), term)
		r.files = append(r.files, f)
	}
	writeFile(filepath.Join(dir, "目录.csv"), catalogue)
	return r, dir
}

func (r *record) submitArgs(dir string, flags ...string) []string {
	for _, f := range r.files {
		writeFile(filepath.Join(dir, f.name), f.content)
	}
	if slices.ContainsFunc(r.files, (*file).hasSecrecyMark) {
		flags = append(flags, "--statement", "已解密")
	}
	if r.tradeSecret {
		flags = append(flags, "--metadata", "密级=商业秘密")
	}
	return append(flags, dir, "--title", r.title, "--opening", "CONTROLLED")
}

type submitted struct {
	Submissions []struct {
		ID         string
		Submission struct {
			Numbers   []string
			Published bool
		}
	}
}

// handIn submits a record and has it accepted. The returned function waits for its certificate.
func (w *world) handIn(r *record, dir string, flags ...string) (await func()) {
	r.deliver(dir, flags...)
	return w.accept(r)
}

func (r *record) deliver(dir string, flags ...string) {
	r.submitted, r.submitter = r.submitArgs(dir, flags...), r.unit
	r.submission = decode[submitted](r.unit.clerk.do("submit", r.submitted...)).Submissions[0].ID
}

func (w *world) accept(r *record) (await func()) {
	r.registered, r.policy = today(), w.policy
	w.eventually(func() { r.centre.registrar.do("record accept", r.submission) })
	return func() {
		w.awaitNumber(r)
		in, _ := strconv.Atoi(strings.Split(r.number, "-")[1])
		expect(r.registered.Year() <= in && in <= today().Year(), "a number has its year in Beijing", "%s on %v", r.number, today())
		expect(!slices.ContainsFunc(w.records, func(o *record) bool { return o.number == r.number }), "no number is given twice", "%s", r.number)
		w.records = append(w.records, r)
		w.keepPaper(certificateCommand, r.number, r)
		w.keepPaper("submission form", r.submission, r)
	}
}

func (w *world) awaitNumber(r *record) {
	w.eventually(func() {
		s := decode[submitted](r.unit.clerk.do("submit", r.submitted...)).Submissions[0].Submission
		expect(s.Published && len(s.Numbers) == 1, "an accepted submission is registered once", "%s: %+v", r.submission, s)
		r.number = s.Numbers[0]
	})
}

func (w *world) submit() {
	r, dir := w.newRecord(pick(w, w.units, (*unit).active))
	r.tradeSecret = w.oneIn(6)
	w.handIn(r, dir)()
}

// firstUnit returns the unit whose series goes on, so that one series gets many versions.
func (w *world) firstUnit() *unit {
	active := filter(w.units, (*unit).active)
	need(len(active) > 0 && active[0].centre.up())
	return active[0]
}

func (w *world) version() {
	mark := w.mark()
	w.addVersion(&file{mark: mark, content: strings.Repeat("INSERT INTO pension VALUES ('"+mark+"');\n", 2000)}, false)
}

func (w *world) failedExport() {
	u := w.firstUnit()
	good := filter(w.records, func(r *record) bool { return r.series == u && !r.failed })
	need(len(good) > 0 && good[len(good)-1].usable() && !good[len(good)-1].confirmed)
	mark := w.mark()
	w.addVersion(&file{mark: mark, content: "error: no connection " + mark + "\n"}, true)
}

func (w *world) confirmVersion() {
	r := pick(w, w.records, func(r *record) bool { return r.failed && r.usable() && len(w.laterVersions(r)) == 0 })
	r.centre.registrar.do("record confirm-version", r.number, "--reason", "历史数据已迁出")
	r.failed, r.confirmed = false, true
}

func (w *world) addVersion(f *file, failed bool) {
	u := w.firstUnit()
	f.name = "dump.txt"
	w.handIn(&record{unit: u, series: u, centre: u.centre, title: w.mark(), files: []*file{f}, version: true, failed: failed}, w.path("dump"), "--series", "社保库")()
}

// follow submits a record that refers to an earlier one, and returns that.
func (w *world) follow(flag string) *record {
	old := pick(w, w.records, func(r *record) bool { return r.current() && r.unit.active() && !r.appraised && !r.withheld })
	r, dir := w.newRecord(old.unit)
	r.tradeSecret, r.linked, old.linked = old.tradeSecret, true, true
	w.handIn(r, dir, flag, old.number)()
	return old
}

// amend submits other items in the place of a record's. The old ones stay in the holdings until they are withdrawn.
func (w *world) amend() {
	old := w.follow("--amends")
	amendment := w.records[len(w.records)-1]

	old.superseded = true
	for _, f := range old.files {
		// An item with the same content is taken for its correction.
		f.replaced = slices.ContainsFunc(amendment.files, func(other *file) bool { return other.mark == f.mark })
		old.leftOut = old.leftOut || !f.replaced
	}
}

func (w *world) convert() {
	old := w.follow("--converts")
	r := w.records[len(w.records)-1]
	r.original, old.converted, old.conversions = old, today(), append(old.conversions, r)
}

// request has every unit of a centre ask for a record. Only the one with the rights gets it.
func (w *world) request() {
	r := pick(w, w.records, func(r *record) bool { return !r.lost && (!r.usable() || w.stable(r)) })
	for _, u := range filter(w.units, func(u *unit) bool { return u.clerk != nil && u.centre == r.centre }) {
		if u == r.unit && r.usable() && !r.withheld {
			w.restore(u.clerk, []*record{r})
			continue
		}
		dir := w.path("restored")
		if out, err := u.clerk.try("use request", r.number, "--purpose", "查阅"); err == nil {
			expect(u == r.unit, "a unit asks only for its own records", "%s asked for %s of %s", u.id, r.number, r.unit.id)
			_, _ = r.centre.custodian.try("use approve", idOf(out)) // either step may be the one that refuses
			_, _ = u.clerk.try("restore", "--use", idOf(out), "--target", dir)
		}
		expect(len(w.marksIn(dir)) == 0, "what is blocked, withheld or destroyed is not given out", "%s", r.number)
	}
}

// transferable leaves out a record with a secrecy mark, about which a transfer would ask again.
func transferable(r *record) bool {
	return r.current() && !r.inTransfer && !r.imported && !r.files[0].hasSecrecyMark()
}

func (w *world) signTransfer() {
	u := pick(w, w.records, func(r *record) bool { return transferable(r) && r.unit.active() }).unit
	t := w.openTransfer(u)
	u.clerk.do("record transfer opinion", t.id, "as-registered", "--wait")
	u.clerk.do("record transfer sign", t.id)
}

func (w *world) openTransfer(u *unit) *transfer {
	all := filter(w.records, func(r *record) bool { return r.unit == u && transferable(r) })
	t := &transfer{unit: u, records: all[:min(len(all), 2)], signed: today()}
	t.id = idOf(u.centre.registrar.do("record transfer open", append([]string{u.id}, numbers(t.records)...)...))
	for _, r := range t.records {
		r.inTransfer = true
	}
	w.transfers = append(w.transfers, t)
	return t
}

func numbers(records []*record) (all []string) {
	for _, r := range records {
		all = append(all, r.number)
	}
	return all
}

func (w *world) acceptTransfer() {
	w.endTransfer(pick(w, w.transfers, func(t *transfer) bool { return !t.done }))
}

// endTransfer accepts a transfer, or withdraws one that events have overtaken.
func (w *world) endTransfer(t *transfer) {
	registrar := t.records[0].centre.registrar
	t.done = true
	_, err := registrar.try("record transfer accept", t.id)
	overtaken := today().Sub(t.signed) > 91*day || slices.ContainsFunc(t.records, func(r *record) bool { return !r.current() || r.unit != t.unit })
	if err == nil {
		expect(!overtaken, "a transfer is accepted only as it was inspected", "%s", t.id)
		w.accepted(t)
		return
	}
	changed := today().Sub(t.signed) > 89*day || t.unit.ended || t.unit.clerk.issued.After(t.signed) ||
		slices.ContainsFunc(t.records, func(r *record) bool { return r.appraised })
	expect(overtaken || changed, "a signed transfer can be accepted", "%s: %v", t.id, err)
	registrar.do("record transfer withdraw", t.id, "--reason", "情况有变")
	for _, r := range t.records {
		r.inTransfer = false
	}
}

func (w *world) accepted(t *transfer) {
	w.keepPaper("record transfer form", t.id, t.records...)
	for _, r := range t.records {
		r.inCustody = true
	}
}
