//go:build e2e && linux

package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// paper is a certificate, form or report as it was first printed.
type paper struct {
	command, id string
	records     []*record
	text        string
	purged      int // of its records, when text was printed
	returns     int // its later events then about content that was back in a repository
}

const (
	certificateCommand = "certificate get"
	purgeCommand       = "record purge-report"
	destructionCommand = "disposal print"
)

// keepPaper has the next check print a paper, and every later one compare it.
func (w *world) keepPaper(command, id string, records ...*record) {
	w.papers = append(w.papers, &paper{command: command, id: id, records: records})
}

func (w *world) hasPaper(command, id string) bool {
	return slices.ContainsFunc(w.papers, func(p *paper) bool { return p.command == command && p.id == id })
}

// print returns the signed part of a paper, without the later events below it.
func (w *world) print(p *paper) string {
	signed, _ := w.printWithEvents(p)
	return signed
}

func (w *world) printWithEvents(p *paper) (signed, later string) {
	path := filepath.Join(w.dir, "office", "paper.html")
	must(os.RemoveAll(path))
	p.records[0].centre.registrar.do(p.command, p.id, "-o", path)
	signed, later, _ = strings.Cut(readFile(path), `<aside id="later">`)
	signed, _, _ = strings.Cut(signed, "</body>")
	return strings.TrimSpace(signed), later
}

// isDue reports whether this check prints a paper.
func (w *world) isDue(p *paper) bool {
	if !p.records[0].centre.up() || slices.ContainsFunc(p.records, func(r *record) bool { return r.lost }) {
		return false
	}
	return p.text == "" || slices.ContainsFunc(p.records, w.touched.hasRecord)
}

// checkPapers prints papers again. Only a purge changes one: it takes the title out, and leaves the verdicts. One about a deletion may gain lines.
func (w *world) checkPapers() {
	for _, p := range filter(w.papers, w.isDue) {
		purged := filter(p.records, func(r *record) bool { return r.purged })
		if slices.ContainsFunc(p.records, func(r *record) bool { return r.blocked && !w.hasPaper(purgeCommand, r.number) }) {
			w.checkWithheld(p)
			continue
		}
		text, later := w.printWithEvents(p)
		if n := strings.Count(later, `data-kind="returned`) + strings.Count(later, `data-kind="traced"`); n > p.returns { // each opens or closes it
			p.text, p.returns = "", n
		}
		for _, r := range purged {
			expect(!strings.Contains(text, r.title), "no paper has a purged title", "%s %s", p.command, p.id)
		}
		const failed = "不合格"
		if p.text == "" || len(purged) > p.purged && strings.Count(text, failed) == strings.Count(p.text, failed) {
			p.text, p.purged = text, len(purged)
		}
		if isAboutDeletion := p.command == purgeCommand || p.command == destructionCommand; isAboutDeletion && onlyAdds(p.text, text) {
			p.text = text
		}
		if text != p.text {
			expect(false, "a paper prints as when it was signed", "%s %s\n%s", p.command, p.id, changedLines(p.text, text))
		}
	}
}

// checkWithheld wants a paper refused, or without the titles of its blocked records.
func (w *world) checkWithheld(p *paper) {
	path := w.path("paper")
	if _, err := p.records[0].centre.registrar.try(p.command, p.id, "-o", path); err == nil {
		for _, r := range p.records {
			expect(!r.blocked || !strings.Contains(readFile(path), r.title), "no paper has a blocked title", "%s %s", p.command, p.id)
		}
	}
}

// onlyAdds reports whether a text has all lines of an earlier one, in their order.
func onlyAdds(then, now string) bool {
	rest := strings.Split(now, "\n")
	for line := range strings.SplitSeq(then, "\n") {
		at := slices.Index(rest, line)
		if at < 0 {
			return false
		}
		rest = rest[at+1:]
	}
	return true
}

// changedLines returns the lines that only one of two texts has.
func changedLines(then, now string) (out string) {
	only := func(label, text, other string) {
		for line := range strings.Lines(text) {
			if !strings.Contains(other, line) {
				out += fmt.Sprintf("%s %.300q\n", label, line)
			}
		}
	}
	only("then:", then, now)
	only("now: ", now, then)
	return out
}
