// Package secrecy finds the marks of state secrets in a document by where they stand: on a line of their own, beside or under a label, in a
// header, watermark or text box. A level in running text is no mark.
//
// Its readers take what they can from any bytes and report no damage.
package secrecy

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/registry/text/typed"
)

// place is where text stands.
type place int

const (
	body   place = iota
	placed       // on a fixed page, where any line may be a stamp
	box          // a text box or a shape on a slide
	margin       // a header, footer or watermark
	hidden
)

const (
	headLines    = 15   // of a page, in which a level alone is a mark
	titleLines   = 5    // of a document, in which a mark may stand beside other words
	maxLineBytes = 2048 // a longer one is running text
	maxFound     = 1000 // further marks are only counted
)

// Finder judges the text of one document. The zero value is ready.
type Finder struct {
	Done <-chan struct{} // once closed, the rest of the text is ignored

	at                    Position // which the readers keep
	lines, pageLines      int
	previous              string   // the line before, if it is short
	headings              []string // the last table row with a label or the levels
	sawLabel, inCatalogue bool
	recognised            bool

	found  []found
	beyond int  // maxFound
	cells  List // of a workbook
}

// found is a mark before all of its document is known.
type found struct {
	Mark
	bare   bool // a level without star or label, which may turn out to be part of a list of all three
	listed bool // in a table or in data, where two equal marks on a page are about two things
}

// Marks returns what was found.
func (f *Finder) Marks() List {
	var bare []string
	for _, m := range f.found {
		if m.bare {
			bare = append(bare, m.Text)
		}
	}
	isList := len(bare) == 3 && countLevels(strings.Join(bare, "")) == 3
	list, seen := List{More: f.beyond + f.cells.More}, map[Mark]bool{}
	for _, m := range f.found {
		if !(m.bare && isList) && (m.listed || !seen[m.Mark]) { // a file has several copies of a header or a text box
			seen[m.Mark] = true
			list.add(m.Mark)
		}
	}
	list.Marks = append(list.Marks, f.cells.Marks...)
	return list
}

// keep notes a mark, if it has a text.
func (f *Finder) keep(m found) {
	switch {
	case m.Text == "":
	case len(f.found) == maxFound:
		f.beyond++
	default:
		if m.Page > 0 {
			m.Part = ""
		}
		f.found = append(f.found, m)
	}
}

// position returns where the text at a place stands.
func (f *Finder) position(at place) Position {
	switch {
	case f.at.Part == inSubject:
	case at == margin:
		return Position{Part: inMargin}
	case at == box && f.at.Page == 0 && f.at.Line == 0:
		return Position{Part: inBox}
	}
	return f.at
}

// Recognised returns the mark in the lines that OCR has read from a page, or "".
func Recognised(text string) string {
	f := Finder{recognised: true}
	for line := range strings.Lines(text) {
		f.row(placed, line)
	}
	if marks := f.Marks().Marks; len(marks) > 0 {
		return marks[0].Text
	}
	return ""
}

// Text reads plain text.
func (f *Finder) Text(text string) {
	f.at = Position{Line: 1}
	paged := strings.Contains(text, "\f")
	for page := range strings.SplitSeq(text, "\f") {
		if f.pageLines = 0; paged {
			f.at.Page++
		}
		for line := range strings.Lines(page) {
			if f.linesOf(body, line); strings.HasSuffix(line, "\n") {
				f.at.Line++
			}
		}
	}
}

// Subject reads the subject of an e-mail.
func (f *Finder) Subject(s string) {
	f.at = Position{Part: inSubject}
	f.row(margin, "Subject:"+s)
	f.row(box, s)
}

func (f *Finder) linesOf(at place, text string) {
	for line := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == '\n' || c == '\r' || c == '\v' }) {
		f.row(at, line)
	}
}

// row judges a line, or the cells of a table row.
func (f *Finder) row(at place, cells ...string) {
	select {
	case <-f.Done:
		return
	default:
	}
	line := strings.TrimSpace(strings.Join(cells, "\t"))
	if line == "" || at == hidden {
		return
	}
	if at != margin {
		f.lines++
	}
	if at == body {
		f.pageLines++
	}
	previous, mentions := f.previous, strings.Contains(line, "密")
	if f.previous = ""; len(line) < 32 {
		f.previous = normalise(line)
	}
	if strings.HasPrefix(f.previous, "附件") {
		f.pageLines = 0
	}
	m := found{listed: len(cells) > 1}
	if m.listed {
		m.Text = f.tableRow(cells)
	}
	if mentions {
		if len(previous) == len("机") && strings.HasPrefix(line, "密") { // written downwards
			line = previous + line
		}
		parts, inForm := []string{line}, m.listed || hasLabel(previous)
		if len(line) > maxLineBytes {
			parts, inForm = strings.FieldsFunc(line, func(c rune) bool { return c == '\t' || c == '\n' }), m.listed
		}
		for _, part := range parts {
			if text, bare := f.judge(at, part, inForm); m.Text == "" || m.bare && text != "" && !bare {
				m.Text, m.bare = text, bare
			}
		}
	}
	m.Position = f.position(at)
	f.keep(m)
}

// judge returns the mark in a line with the character 密, or "". bare is as in [found].
func (f *Finder) judge(at place, line string, inForm bool) (mark string, bare bool) {
	if mark := leftwards(line, f.recognised); mark != "" {
		return mark, false
	}
	if len(line) > maxLineBytes || !mayMark(line) {
		return "", false
	}
	whole := normalise(line)
	isProse, prominent := strings.ContainsAny(line, "。；，"), at == margin || f.lines <= titleLines
	if !isProse && hasLabel(whole) {
		f.sawLabel, f.inCatalogue = true, f.inCatalogue || catalogue.MatchString(whole)
	}
	if !namesLevel(whole) {
		return "", false
	}
	words := separated(line)
	if mark := cmp.Or(ticked(words), Starred(line)); mark != "" {
		return mark, false
	}
	if m := subject.FindStringSubmatch(words); m != nil && (strings.HasPrefix(whole, "主题:") || strings.Contains(whole, "Subject:")) {
		return m[1], false
	}
	if prominent && unspecific.MatchString(whole) {
		return cmp.Or(markText(whole), whole), false
	}
	if m := offersChoice.FindString(words); strings.Contains(m, "□") || m != "" && countLevels(whole) > 1 {
		return "", false
	}
	if mark := cmp.Or(labelledMark(words), labelledMark(whole), sharedLevel(words, inForm && !isProse)); mark != "" {
		return mark, false
	}
	if f.recognised && misread.MatchString(whole) {
		return markText(whole), false
	}
	parts := append([]string{whole}, fields(line, wideGap)...)
	isPair := prominent && !f.recognised && strings.Count(words, "|") == 1 && !strings.Contains(words, ":") // OCR puts blanks between any words
	if (f.sawLabel || isPair) && !isProse {
		parts = append(parts, strings.Split(words, "|")...)
	}
	isListRow := f.recognised && !f.sawLabel && listRow.MatchString(line)
	i := slices.IndexFunc(parts, func(s string) bool {
		isEntry := numbered.MatchString(s) || isListRow && topic.MatchString(s)
		return ownLine.MatchString(s) && !isEntry
	})
	if i < 0 {
		for cell := range strings.SplitSeq(line, "\t") {
			mark = cmp.Or(mark, titled(cell, prominent))
		}
		return cmp.Or(mark, titled(line, prominent)), false
	}
	m := markParts.FindStringSubmatch(parts[i])
	switch star, term := m[1], m[2]; {
	case star != "", at == margin, f.inCatalogue, f.lines == 1:
		return markText(m[0]), false
	case at != body, inForm, term != "", f.pageLines <= headLines, f.sawLabel && i > 0:
		return markText(m[0]), true
	}
	return "", false
}

// leftwards returns the mark in a line that has nothing but one, written from right to left as on old papers.
func leftwards(line string, isRecognised bool) string {
	// 密机 is the end of an ordinary word, but also how OCR may read 密機.
	if len(line) > 48 || !isRecognised && !strings.ContainsAny(line, "機絕絶祕★") {
		return ""
	}

	characters := []rune(line)
	slices.Reverse(characters)
	reversed := normalise(string(characters))
	if at := labelWord.FindStringIndex(reversed); at != nil && at[0] == 0 {
		reversed = strings.TrimPrefix(reversed[at[1]:], ":")
	}
	if m := markParts.FindString(reversed); m == reversed {
		return markText(m)
	}
	return ""
}

// tableRow returns the first mark in the cells that take their meaning from the cell before them or from a heading, or "".
func (f *Finder) tableRow(cells []string) (mark string) {
	row, isHeading := make([]string, len(cells)), false
	for i, cell := range cells {
		if len(cell) > 128 {
			continue
		}
		row[i] = normalise(cell)
		isHeading = isHeading || isLabel(row[i])
		if i > 0 {
			mark = cmp.Or(mark, filledIn(row[i-1], row[i], false))
		}
		if i < len(f.headings) {
			mark = cmp.Or(mark, filledIn(f.headings[i], row[i], f.inCatalogue))
		}
	}
	if isHeading || countLevels(strings.Join(row, "|")) > 1 {
		f.headings = row
	}
	for i, heading := range f.headings[:min(len(f.headings), len(row))] {
		if row[i] == "☑" && typed.Mark(heading).Classified() {
			mark = cmp.Or(mark, markText(heading))
		}
	}
	return mark
}

func isLabel(s string) bool { return len(s) <= len("密级和保密期限:") && typed.NamesLevel(s) }

// filledIn returns the mark in what is filled in for a label, or "".
func filledIn(name, value string, ofItem bool) string {
	if value == "" || !isLabel(name) {
		return ""
	}
	if value == "☑" {
		value = "是"
	}
	switch level, _ := typed.LevelOf(name, value); {
	case !level.Classified(), strings.Contains(value, "□"):
	case !levelWord.MatchString(value), ofItem && countLevels(value) == 1 && !strings.Contains(value, "是否"): // the first: 是, JM
		return Quote(name, value)
	}
	return ""
}
