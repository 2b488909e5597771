//go:build e2e && linux

package simulation

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func importEvents() []event {
	return []event{
		{"import", 5, (*world).importRows}, {"import-again", 5, (*world).importAgain}, {"answer-import", 5, (*world).answerImport},
	}
}

// importSource is a folder with a catalogue, as the earlier system of an archive exports them. It only grows.
type importSource struct {
	centre *centre
	dir    string
	id     string // of its import; empty while the centre has none
	rows   []*row
}

func (s *importSource) place() *centre { return s.centre }

type secrecy int

const (
	public     secrecy = iota
	questioned         // its title has a secrecy mark, or had one
	confirmed
)

type row struct {
	*file
	fonds, title, remark, term string
	secrecy                    secrecy
	record                     *record // nil until it is registered
}

func (f *file) code() string { return strings.TrimSuffix(f.name, ".txt") }

func (x *row) isOut() bool { return x.secrecy != public || x.record != nil && x.record.purged }

// addRows adds a fonds to a centre's source, which becomes one record. At times it also adds a row that may be classified.
func (w *world) addRows(c *centre) *importSource {
	if !anyAt(c, w.sources) {
		w.sources = append(w.sources, &importSource{centre: c, dir: filepath.Join(w.dir, "nas", c.Code)})
	}
	s := pick(w, w.sources, func(s *importSource) bool { return s.centre == c })

	add := func(count int, like row) {
		like.fonds, like.title, like.term = w.name("Z"), w.mark(), oneOf(w, "10年", "永久")
		for i := range count {
			x, mark := like, w.mark()
			x.file = &file{name: fmt.Sprintf("%s-2005-%04d.txt", x.fonds, i+1), mark: mark, content: "正文 " + mark + "\n", expired: x.term != "永久"}
			x.titleMark = w.mark()
			writeFile(filepath.Join(s.dir, "scans", x.name), x.content)
			s.rows = append(s.rows, &x)
		}
	}
	if w.oneIn(2) {
		add(1, row{remark: "（机密）", secrecy: questioned})
	}
	add(1+w.random.IntN(3), row{})
	return s
}

func (w *world) importRows() {
	s := w.addRows(pick(w, w.centres, (*centre).hasUnits))
	w.startImport(s)
	w.finishImport(s)
}

// importAgain repeats an import from a tidier export, in which the rows that were kept out look harmless or new.
func (w *world) importAgain() {
	s := pick(w, w.sources, func(*importSource) bool { return true })
	for _, x := range filter(s.rows, (*row).isOut) {
		x.remark, x.term, x.expired = "", "永久", x.expired && x.record != nil
		if x.secrecy != questioned && w.oneIn(2) {
			renamed := *x.file
			renamed.name = fmt.Sprintf("%s-2006-%s.txt", x.fonds, w.name("1"))
			must(os.Rename(filepath.Join(s.dir, "scans", x.name), filepath.Join(s.dir, "scans", renamed.name)))
			x.file = &renamed
		}
	}

	if s.exists() && w.oneIn(2) {
		s.centre.custodian.do("import discard", s.id)
	}
	w.startImport(s)
	w.finishImport(s)
}

// answerImport clears or confirms a row that is under question.
func (w *world) answerImport() {
	isOpen := func(x *row) bool { return x.secrecy == questioned }
	s := pick(w, w.sources, func(s *importSource) bool { return slices.ContainsFunc(s.rows, isOpen) })
	x := oneOf(w, filter(s.rows, isOpen)...)
	w.startImport(s)
	w.finishImport(s)

	type problem struct {
		Item string
		Row  int
	}
	out := s.centre.custodian.do("import problems --kind question", s.id)
	asked := filter(decode[struct{ Problems []problem }](out).Problems, func(p problem) bool { return p.Row == 2+slices.Index(s.rows, x) })
	expect(len(asked) > 0, "a question stays until it is answered", "%s: %s", x.code(), out)

	answer := "--cleared"
	x.secrecy = oneOf(w, public, confirmed)
	if x.secrecy == confirmed {
		answer = "--confirmed"
	}
	s.centre.custodian.do("import answer --reason 已核对原件", s.id, asked[0].Item, answer)
	w.startImport(s)
	w.finishImport(s)
}

// exists reports whether the centre has the source's import. One that was begun just before a loss may be gone.
func (s *importSource) exists() bool {
	return s.id != "" && bytes.Contains(s.centre.custodian.do("import list"), []byte(s.id))
}

type importStatus struct {
	ID, State, Why string
	Sums           struct{ Waiting struct{ Items int } }
}

// startImport writes the catalogue, plans the import, and starts it if anything waits.
func (w *world) startImport(s *importSource) {
	catalogue, text := filepath.Join(s.dir, "目录.csv"), "档号,全宗号,题名,年度,保管期限,责任者,日期\n"
	for _, x := range s.rows {
		text += fmt.Sprintf("%s,%s,%s %s%s,2005,%s,某局,20050301\n", x.code(), x.fonds, x.title, x.titleMark, x.remark, x.term)
	}
	writeFile(catalogue, text)

	args := []string{"--folder", filepath.Join(s.dir, "scans"), "--catalogue", catalogue, "--match", "code"}
	if s.exists() {
		args = []string{s.id}
	}
	s.id = idOf(s.centre.custodian.do("import plan", args...))

	if w.awaitImport(s).Sums.Waiting.Items > 0 {
		s.centre.custodian.do("import start", s.id)
	}
}

func (w *world) awaitImport(s *importSource) (status importStatus) {
	w.eventually(func() {
		status = decode[importStatus](s.centre.custodian.do("import show", s.id))
		expect(status.State == "planned" || status.State == "done", "an import goes on", "%+v", status)
	})
	return status
}

// finishImport waits for the run, and takes its records into the model.
func (w *world) finishImport(s *importSource) {
	status := w.awaitImport(s)
	expect(status.Sums.Waiting.Items == 0, "an import that was started runs", "%+v", status)

	for _, x := range filter(s.rows, func(x *row) bool { return x.record != nil && !x.record.blocked }) {
		x.record.lost, x.record.givenUp = false, false // a run makes its lost records whole
	}

	for _, x := range filter(s.rows, func(x *row) bool { return x.record == nil && x.secrecy == public }) {
		var found []listedItem
		w.eventually(func() {
			found = s.centre.listItems()[x.code()]
			expect(len(found) == 1, "an import registers each item once", "%s: %v", x.code(), found)
		})

		if !slices.Contains(numbers(w.records), found[0].Record) {
			w.addImported(s.centre, found[0].Record, x.title)
		}
		x.record = w.record(found[0].Record)
		x.record.files = append(x.record.files, x.file)
	}

	for _, l := range s.centre.registrar.listRecords() {
		expect(slices.Contains(numbers(w.records), l.Number), staysOut, "the import has registered %+v", l)
	}
}

func (w *world) addImported(c *centre, number, title string) {
	r := &record{number: number, title: title, centre: c, unit: nobody, registered: today(), policy: w.policy, imported: true, inCustody: true}
	w.records = append(w.records, r)
	w.keepPaper(certificateCommand, number, r)
}

// importLost runs the imports that have lost records. A centre may do so by itself when it plans them again.
func (w *world) importLost(c *centre) {
	for _, s := range filter(w.sources, func(s *importSource) bool { return s.centre == c }) {
		if slices.ContainsFunc(s.rows, func(x *row) bool { return x.record != nil && x.record.lost }) {
			w.startImport(s)
			w.finishImport(s)
		}
	}
}
