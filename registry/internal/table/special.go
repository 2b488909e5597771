package table

import (
	_ "embed"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"dengbei/registry/text/typed"
)

//go:embed special.txt
var specialText string

type specialHeading struct {
	meaning
	key   string
	marks bool // only such catalogues have it
}

var specialHeadings = sync.OnceValue(func() (all []specialHeading) {
	for line := range strings.Lines(specialText) {
		if element, headings, ok := strings.Cut(line, ":"); ok && line[0] != '#' {
			for h := range strings.FieldsSeq(headings) {
				all = append(all, specialHeading{meaning{element, h[0] == '?'}, typed.Heading(h), h[0] == '!'})
			}
		}
	}
	return all
})

var specialName = regexp.MustCompile(`(?:照片|相片|底片|图片|图纸|竣工图|施工图|录音|录像|声像|音像|影像|音频|视频|会计|凭证|账簿|人事|(?:干部|职工|员工|工程|基建|财务)档案)` +
	`(?:档案|文件|资料|材料|归档|移交|保管|案卷|卷内|总)*(?:目录|清册|清单|登记表|台账)|^[^\pL]*(?:年度?)?(?:移交|保管)清册`)

// IsSpecialName reports the name of a catalogue of photographs, drawings, recordings, accounts or personnel files.
func IsSpecialName(name string) bool {
	return len(name) <= 4*maxHeadingBytes && specialName.MatchString(typed.Compact(name))
}

// Special says what shows a sheet to be such a catalogue.
type Special int

// The results of [Sheet.SpecialNames], from the weakest to the strongest.
const (
	NotSpecial Special = iota
	ByHeading
	ByName // of its file or itself, or by its caption
)

// SpecialNames adds the headings of such a catalogue to names, if s is one. Words such as 说明 or 编号 mean nothing in other tables.
func (s *Sheet) SpecialNames(file string, names Names) (Names, Special) {
	named, rows := IsSpecialName(file) || IsSpecialName(s.Name), 0
	var best Names
	special, most := NotSpecial, 1
	for at := range RowCount(s) {
		cells := RowAt(s, at)
		if len(cells) == 0 {
			continue
		}
		if rows++; rows > maxHeadingRow {
			break
		}
		if filled(cells) == 1 {
			named = named || IsSpecialName(cells[len(cells)-1])
			continue
		}
		if at+1 < RowCount(s) && !slices.ContainsFunc(RowAt(s, at+1), hasDigit) { // the headings may take two rows
			cells = slices.Concat(cells, RowAt(s, at+1))
		}
		more, marked := names.withSpecial(cells)
		if n := known(cells, more); n > most {
			switch most = n; {
			case named:
				best, special = more, ByName
			case marked:
				best, special = more, ByHeading
			default:
				special = NotSpecial
			}
		}
	}
	if special == NotSpecial {
		return names, special
	}
	return best, special
}

// withSpecial adds the special headings that count among cells, and reports whether one of them marks such a catalogue.
func (n Names) withSpecial(cells []string) (more Names, marked bool) {
	free, some, certain := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, cell := range cells {
		m := n.meaning(cell)
		some[m.element], certain[m.element] = true, certain[m.element] || !m.weak
		if (m.element == "" || m.weak) && len(cell) <= maxHeadingBytes {
			free[typed.Heading(cell)] = true
		}
	}
	more = Names{}
	for _, h := range specialHeadings() {
		marked = marked || h.marks && free[h.key]
		if free[h.key] && more[h.key] == "" && !certain[h.element] && !(h.weak && some[h.element]) {
			more[h.key], certain[h.element] = h.element, true
		}
	}
	maps.Copy(more, n)
	return more, marked || some["图号"] && some[Date] || certain["凭证号"] && some[Retention]
}

// Section is a class of material in a personnel file, as 一、履历材料 or 4-1 学历学位材料.
type Section struct{ Number, Name string }

var sectionLine = regexp.MustCompile(`^\(?(第?[一二三四五六七八九十]{1,3}(?:类|部分)?|[0-9]{1,2}(?:-[0-9])?)[、.:) ]+(\pL.*)$`)

// SplitSections takes the rows that only name a class out of the entries, and gives each entry its class.
func (l *Layout) SplitSections(s *Sheet) {
	// Where no entry has more than a number and a title, a row with only these may be one.
	detailed := false
	for n := 0; n < l.Len() && !detailed; n++ {
		detailed = filled(l.Entry(n).Cells) > 2
	}

	var current *Section
	all, next := *l, 0
	l.Entries, l.packed = l.Entries[:0], nil
	for n := range all.Len() {
		e := *all.Entry(n)
		for ; next < e.Row; next++ {
			if section := sectionOf(RowAt(s, next)); section != nil {
				current = section
			}
		}
		next++
		if section := sectionOf(e.Cells); section != nil && (detailed || !hasDigit(section.Number) && strings.HasSuffix(section.Name, "材料")) {
			current, l.Skipped = section, append(l.Skipped, Skipped{e.Row, Caption})
			continue
		}
		e.Section = current
		l.Entries = append(l.Entries, e)
		l.pack(s, 1)
	}
	l.pack(s, 0)
	slices.SortFunc(l.Skipped, func(a, b Skipped) int { return a.Row - b.Row })
}

// subclass matches the parts of the fourth and the ninth class, the only ones with Arabic numbers.
var subclass = regexp.MustCompile(`^[49]-[1-4] .*(?:材料|类)$`)

func sectionOf(cells []string) *Section {
	if filled(cells) > 2 {
		return nil
	}
	m := sectionLine.FindStringSubmatch(strings.TrimSpace(typed.Narrow(strings.Join(cells, " "))))
	if m == nil || hasDigit(m[1]) && !subclass.MatchString(m[1]+" "+m[2]) {
		return nil
	}
	return &Section{m[1], typed.Compact(m[2])}
}
