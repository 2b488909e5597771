package table

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"dengbei/registry/text/typed"
)

// Elements of DA/T 46 that the layout of a catalogue depends on.
const (
	Code       = "档号"
	Title      = "题名"
	Number     = "文件编号"
	Author     = "责任者"
	Date       = "日期"
	Year       = "年度"
	Retention  = "保管期限"
	Level      = "密级"
	Fonds      = "全宗号"
	Sequence   = "顺序号"
	ItemNumber = "件号"
	VolumeCode = "案卷档号"
	FileName   = "计算机文件名"
)

//go:embed headings.txt
var headingsText string

// meaning is the element that a heading stands for. A weak one gives way to any other column with the element.
type meaning struct {
	element string
	weak    bool
}

type synonyms struct {
	byKey map[string]meaning
	parts [][2]string // part of a heading, element
}

var usual = sync.OnceValue(func() synonyms {
	s := synonyms{byKey: map[string]meaning{}}
	for line := range strings.Lines(headingsText) {
		element, headings, ok := strings.Cut(line, ":")
		if !ok || line[0] == '#' {
			continue
		}
		for _, h := range append(strings.Fields(headings), element) {
			if part, ok := strings.CutPrefix(h, "~"); ok {
				s.parts = append(s.parts, [2]string{part, element})
			} else {
				s.byKey[typed.Heading(h)] = meaning{element, h[0] == '?'}
			}
		}
	}
	return s
})

// Elements returns all that headings can stand for, the most used first.
func Elements() (all []string) {
	for line := range strings.Lines(headingsText + specialText) {
		if element, _, ok := strings.Cut(line, ":"); ok && line[0] != '#' && !slices.Contains(all, element) {
			all = append(all, element)
		}
	}
	return all
}

// maxHeadingBytes is more than a heading with its hint takes.
const maxHeadingBytes = 200

// Names says which elements a unit's own headings stand for, by heading without blanks. Nil knows the usual headings only.
type Names map[string]string

// Element returns the element that a heading stands for, or "".
func (n Names) Element(heading string) string { return n.meaning(heading).element }

func (n Names) meaning(heading string) meaning {
	if heading == "" || len(heading) > maxHeadingBytes {
		return meaning{}
	}
	byKey := usual().byKey
	if m, ok := byKey[heading]; ok && len(n) == 0 {
		return m
	}
	key := typed.Heading(heading)
	for _, own := range []string{strings.Join(strings.Fields(heading), ""), typed.Compact(heading), key} {
		if element, ok := n[own]; ok {
			if m, ok := byKey[typed.Heading(element)]; ok {
				element = m.element
			}
			return meaning{element: element}
		}
	}
	if m, ok := byKey[key]; ok {
		return m
	}
	// A hint or a translation on a line of its own, or behind a slash.
	if first, _, ok := strings.Cut(strings.ReplaceAll(strings.TrimSpace(heading), "/", "\n"), "\n"); ok {
		return byKey[typed.Heading(first)]
	}
	return byKey[strings.TrimRight(key, "abcdefghijklmnopqrstuvwxyz")]
}

// Resembles returns the element that an unknown heading may stand for, or "".
func Resembles(heading string) string {
	key := typed.Heading(heading)
	for _, p := range usual().parts {
		if strings.Contains(key, p[0]) {
			return p[1]
		}
	}
	return ""
}

// known counts the different elements that cells name.
func known(cells []string, names Names) int {
	elements := map[string]bool{}
	for _, cell := range cells {
		if e := names.Element(cell); e != "" {
			elements[e] = true
		}
	}
	return len(elements)
}
