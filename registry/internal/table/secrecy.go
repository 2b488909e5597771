package table

import (
	"bytes"
	"context"
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"dengbei/registry/internal/checkbox"
	"dengbei/registry/text/typed"
)

// LevelCell is a cell that has a classified level.
type LevelCell struct {
	Row, Column int    // from 0
	Label       string // its heading or label; "" for a mark that has none
	Value       string
}

var levelLabel = regexp.MustCompile(`([^\s:,;、]*密[^\s:,;、]*)\s*:\s*([^\s:,;]+)`)

// levelColumn is a column under a heading for the secrecy level.
type levelColumn struct {
	heading   string
	describes bool // its row has a heading for a title, a code, a number or a file
}

// Levels yields the cells that have a classified level, row by row and whatever the layout. A list of the levels to choose from, as
// templates have it, has none.
func (s *Sheet) Levels(names Names) iter.Seq[LevelCell] {
	return func(yield func(LevelCell) bool) {
		headed, choices := map[int]levelColumn{}, s.choiceColumns()
		for at, cells := range s.Rows {
			rowOfChoices, label := listsLevels(cells), "" // of the cell before
			for column, cell := range cells {
				if cell == "" {
					continue
				}
				c, under := headed[column]
				found, isMark := LevelCell{Row: at, Column: column}, typed.Mark(cell).Classified()
				switch {
				case under && (c.describes || !choices[column]) && c.classifies(cell):
					found.Label, found.Value = c.heading, cell
				case isMark && label != "" && !rowOfChoices:
					found.Label, found.Value = label, cell
				case isMark && !(rowOfChoices && filled(cells) <= maxChoices) && !choices[column]:
					found.Value = cell
				default:
					found.Label, found.Value = labelledLevel(cell)
				}
				if found.Value != "" && !yield(found) {
					return
				}
				if label = levelHeading(cell, names); label != "" && !under {
					headed[column] = levelColumn{label, describes(cells, names) || at > 0 && describes(s.Rows[at-1], names)}
				} else if level, _ := typed.LevelOf(label, "是"); level.Classified() { // such a heading reads levels too
					headed[column] = levelColumn{label, c.describes}
				}
			}
		}
	}
}

// Secrecy is what a sheet says of state secrets.
type Secrecy int

// The results of [Sheet.Secrecy], from the least to the most strict.
const (
	Unmarked   Secrecy = iota
	Doubtful           // a cell is a secrecy mark, and no heading or label says of what
	Classified         // a cell gives a classified level under a heading, or behind a label, for the secrecy level
)

// Secrecy returns the strictest result of [Sheet.Levels] and the first row that has it, from 0. It is released as a method of delivery.Sheet.
func (s *Sheet) Secrecy(names Names) (result Secrecy, row int) {
	for cell := range s.Levels(names) {
		if cell.Label != "" {
			return Classified, cell.Row
		}
		if result == Unmarked {
			result, row = Doubtful, cell.Row
		}
	}
	return result, row
}

func (c levelColumn) classifies(cell string) bool {
	if cell == c.heading {
		return false
	}
	level, _ := typed.LevelOf(c.heading, cell)
	return level.Classified() && !offersLevels(cell)
}

// labelledLevel returns the first label and mark in a cell such as 单位：甲 密级：机密.
func labelledLevel(cell string) (label, value string) {
	if !strings.Contains(cell, "密") {
		return "", ""
	}
	for _, m := range levelLabel.FindAllStringSubmatch(typed.Narrow(cell), 16) {
		if typed.NamesLevel(m[1]) && typed.Mark(m[2]).Classified() {
			return m[1], m[2]
		}
	}
	return "", ""
}

// levelHeading returns the name under which the values below a heading are read as levels, or "".
func levelHeading(cell string, names Names) string {
	switch {
	case len(cell) > maxHeadingBytes:
		return ""
	case typed.NamesLevel(cell):
		return cell
	case len(names) > 0 && names.Element(cell) == Level:
		return Level
	}
	return ""
}

func describes(headings []string, names Names) bool {
	return slices.ContainsFunc(headings, func(cell string) bool {
		e := names.Element(cell)
		return e == Code || e == Title || e == Number || e == FileName
	})
}

// offersLevels reports a hint such as 公开/秘密/机密.
func offersLevels(cell string) bool {
	cell = checkbox.Chosen(typed.Compact(cell))
	return strings.Contains(cell, "秘密") && strings.Contains(cell, "机密") && (strings.Contains(cell, "绝密") || strings.Contains(cell, "公开"))
}

// maxChoices is how many cells a list of levels to choose from may have.
const maxChoices = 12

// listsLevels reports cells that have each of the three classified levels once.
func listsLevels(cells []string) bool {
	var seen [typed.TopSecret + 1]int
	for _, cell := range cells {
		seen[typed.Mark(cell)]++
	}
	return seen[typed.Secret] == 1 && seen[typed.Confidential] == 1 && seen[typed.TopSecret] == 1
}

// choiceColumns returns the columns that are a short list of the levels.
func (s *Sheet) choiceColumns() map[int]bool {
	columns := map[int][]string{}
	for _, cells := range s.Rows {
		for column, cell := range cells {
			if cell != "" && len(columns[column]) <= maxChoices {
				columns[column] = append(columns[column], cell)
			}
		}
	}
	choices := map[int]bool{}
	for column, cells := range columns {
		choices[column] = len(cells) <= maxChoices && listsLevels(cells)
	}
	return choices
}

// markWords are words of which every text has one in which [Sheet.Levels] can find something, once its blanks are removed.
var markWords = []string{"密级", "密級", "涉密", "保密", "定密", "密件", "秘密", "祕密", "机密", "機密", "绝密", "絕密", "絶密", "secrecy", "security", "&#"}

// pinyinLevels are the abbreviations that [typed.NamesLevel] knows.
var pinyinLevels = strings.Fields(`mj wjmj ajmj damj mjdm wjmjdm ajmjdm damjdm bmdj smdj mmdj bmjb smjb mmjb sfsm sfbm smbz smbs
	issecret is_secret isclassified is_classified secretlevel secret_level`)

// inWord is true for the bytes that such a word can consist of.
var inWord = func() (table [256]bool) {
	for _, c := range "abcdefghijklmnopqrstuvwxyz0123456789_" {
		table[c] = true
	}
	return table
}()

// hasPinyinLevel reports whether a text has one as a word.
func hasPinyinLevel(text string) bool {
	for at := 0; at < len(text); at++ {
		from := at
		for at < len(text) && inWord[text[at]] {
			at++
		}
		if at > from && slices.Contains(pinyinLevels, text[from:at]) {
			return true
		}
	}
	return false
}

// asciiFolded is [fold] of each ASCII character, or utf8.RuneSelf for one that is left out.
var asciiFolded = func() (table [utf8.RuneSelf]byte) {
	for c := range table {
		table[c] = (strings.ToLower(typed.Compact(string(rune(c)))) + "\x80")[0]
	}
	return table
}()

// fold is [typed.Compact] in lower case. Every text file passes here, so ASCII goes through a table and common Han characters are copied.
func fold(text []byte) string {
	out := make([]byte, 0, len(text))
	for len(text) > 0 {
		switch c, size := utf8.DecodeRune(text); {
		case c < utf8.RuneSelf:
			out, text = foldASCII(out, text)
		case c >= '\u4E00' && c <= '\u9FFF':
			out, text = append(out, text[:size]...), text[size:]
		default:
			out, text = append(out, strings.ToLower(typed.Compact(string(c)))...), text[size:]
		}
	}
	return string(out)
}

// foldASCII appends to out what [fold] makes of the ASCII characters that text begins with.
func foldASCII(out, text []byte) (folded, rest []byte) {
	n := len(out)
	out = slices.Grow(out, len(text))[:n+len(text)]
	for i, c := range text {
		if c >= utf8.RuneSelf {
			return out[:n], text[i:]
		}
		if out[n] = asciiFolded[c]; asciiFolded[c] < utf8.RuneSelf {
			n++
		}
	}
	return out[:n], nil
}

// MayBeMarked is the quick test whether a text file is worth reading for [Sheet.Levels].
func MayBeMarked(content []byte, names Names) bool {
	decoded, _ := typed.Decode(content)
	text := fold(decoded)
	for heading := range names {
		if names.Element(heading) == Level && strings.Contains(text, strings.ToLower(typed.Compact(heading))) {
			return true
		}
	}
	return slices.ContainsFunc(markWords, func(word string) bool { return strings.Contains(text, word) }) ||
		hasPinyinLevel(text[:min(len(text), HeadBytes)])
}

// IsKnownText reports whether all of a text file is in one of the encodings that are read.
func IsKnownText(content []byte) bool {
	_, ok := typed.Decode(content)
	return ok
}

// HasHeadings tells a table in a text file from prose: one of its first rows names two elements, or the secrecy level beside other columns.
func (s *Sheet) HasHeadings(names Names) bool {
	names = names.InAnyCase(*s)
	for _, cells := range s.Rows[:min(len(s.Rows), 2*maxHeadingRow)] {
		if known(cells, names) > 1 || filled(cells) > 1 && slices.ContainsFunc(cells, func(cell string) bool { return names.Element(cell) == Level }) {
			return true
		}
	}
	return false
}

// Head returns the rows at the beginning of a text file, which may be cut anywhere.
func Head(head []byte) *Sheet {
	budget := Budget(MaxMemory)
	b := &builder{ctx: context.Background(), budget: &budget}
	_ = b.text(head[:min(len(head), 16*HeadBytes)]) // what was read until an error serves
	return &b.sheet
}

// ShowsTable reports whether a file that cannot be read is a table by what is left of it.
func ShowsTable(content []byte, names Names) bool {
	switch Sniff(content) {
	case Zip:
		return IsWorkbook(bytes.NewReader(content), int64(len(content))) || bytes.Contains(content[:min(len(content), HeadBytes)], []byte("xl/"))
	case Compound:
		return bytes.Contains(content, []byte("W\x00o\x00r\x00k\x00b\x00o\x00o\x00k\x00\x00\x00")) || bytes.Contains(content, []byte("B\x00o\x00o\x00k\x00\x00\x00"))
	case Text:
		return Head(content).HasHeadings(names)
	}
	return Sniff(content) == Binary
}
