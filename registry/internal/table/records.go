package table

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"dengbei/registry/text/typed"
)

// records reads XML that has an element for each entry, and one in that for each cell. Each kind of entry gives a sheet. What holds for
// all entries may stand behind them, so the text is opened once to find that, and again for the rows.
func (b *builder) records(open func() io.Reader) error {
	var o outline
	switch err := walkXML(b.ctx, open(), &o); {
	case err == nil && o.entryDepth == 0:
		return ErrNotTable
	case err != nil && !errors.Is(err, errNamedEntries):
		return err
	}

	l := &recordList{sheets: map[string]*recordSheet{}, shared: map[int][]field{}}
	if err := walkXML(b.ctx, open(), &recordTree{entryDepth: o.entryDepth, visit: l.survey}); err != nil {
		return err
	}
	sheets, err := l.beginSheets(b)
	if err != nil {
		return err
	}
	if err := walkXML(b.ctx, open(), &recordTree{entryDepth: o.entryDepth, visit: l.addRow}); err != nil {
		return err
	}

	for _, s := range sheets {
		if RowCount(&s.sheet) > 0 {
			b.sheets = append(b.sheets, s.sheet)
		}
	}
	return nil
}

// recordList is what the rows of a document need to know of the rest of it.
type recordList struct {
	sheets  map[string]*recordSheet // by the name of their entries
	remarks []remark

	shared      map[int][]field // what an element says of the entries within it, by its ordinal
	sharedBytes int
}

// maxSharedBytes is enough for half a million volumes.
const maxSharedBytes = 128 << 20

// remark is a cell that is part of no entry.
type remark struct {
	ordinal int // of the element that it lies in
	text    string
}

// recordSheet is the entries of one name. Each has its own builder, since volumes and items alternate.
type recordSheet struct {
	builder
	name    string
	first   int // ordinal
	entries int

	top, last int // rows: of the headings, and the one that was written last
	columns   map[string]int
}

// inherited are the elements that hold for all entries within the element that has them.
var inherited = []string{Fonds, Year, Retention, VolumeCode, "目录号", "案卷号"}

func (l *recordList) survey(n *node, _ []node) error {
	if n.isEntry {
		if l.sheets[n.name] == nil {
			l.sheets[n.name] = &recordSheet{name: n.name, first: n.ordinal, columns: map[string]int{}}
		}
		l.sheets[n.name].entries++
	}
	if n.hasEntries {
		l.keepShared(n)
	}

	switch {
	case n.isEntry && l.sheets[n.name].entries >= MaxRows:
		return LimitError{LimitRows, MaxRows}
	case len(l.sheets) > MaxSheets:
		return LimitError{LimitSheets, MaxSheets}
	case len(l.remarks) > MaxColumns, len(l.shared[n.ordinal]) > MaxColumns:
		return LimitError{LimitColumns, MaxColumns}
	case l.sharedBytes > maxSharedBytes:
		return LimitError{LimitElements, int64(n.ordinal)}
	}
	return nil
}

func (l *recordList) keepShared(n *node) {
	for _, f := range n.fields {
		switch element := Names(nil).Element(f.name); {
		case f.value == "":
			continue
		case n.isEntry && element == Code:
			l.shared[n.ordinal] = append(l.shared[n.ordinal], field{VolumeCode, f.value})
		case typed.NamesLevel(f.name), slices.Contains(inherited, element) && (!n.isEntry || element != Year && element != Retention):
			l.shared[n.ordinal] = append(l.shared[n.ordinal], f) // an item takes the year and the term of its volume from that row
		case n.isEntry:
			continue
		default:
			l.remarks = append(l.remarks, remark{n.ordinal, f.name + "=" + f.value})
		}
		l.sharedBytes += f.sizeBytes()
	}
}

// beginSheets writes the remarks, if there are any, and returns the sheets in the order of their first entries.
func (l *recordList) beginSheets(b *builder) ([]*recordSheet, error) {
	slices.SortStableFunc(l.remarks, func(a, b remark) int { return a.ordinal - b.ordinal })
	var remarks []string
	for _, r := range l.remarks {
		remarks = append(remarks, r.text)
	}

	sheets := slices.SortedFunc(maps.Values(l.sheets), func(a, b *recordSheet) int { return a.first - b.first })
	for _, s := range sheets {
		s.builder, s.top, s.last = *b, min(len(remarks), 1), min(len(remarks), 1)
		if err := s.beginSheet(s.name, false); err != nil {
			return nil, err
		}
		if err := s.setRow(0, remarks); err != nil {
			return nil, err
		}
		remarks = slices.DeleteFunc(remarks, func(remark string) bool { return !strings.Contains(remark, "密") }) // a mark holds for all
	}
	return sheets, nil
}

// addRow writes an entry, and the names of the columns that are new with it.
func (l *recordList) addRow(n *node, around []node) error {
	if !n.isEntry {
		return nil
	}
	s := l.sheets[n.name]
	if s == nil {
		return damaged(errors.New("it changed while it was read"))
	}

	var shared []field
	for _, outer := range slices.Backward(around) {
		shared = append(shared, l.shared[outer.ordinal]...)
	}

	s.last++
	for _, f := range entryCells(n.fields, shared) {
		if _, ok := s.columns[f.name]; !ok {
			s.columns[f.name] = len(s.columns)
			if err := s.set(s.top, s.columns[f.name], f.name); err != nil {
				return err
			}
		}
		if err := s.set(s.last, s.columns[f.name], f.value); err != nil {
			return err
		}
	}
	return nil
}

// entryCells returns one field for each name. Several values stand on lines of their own, but a second secrecy level gets a second column.
func entryCells(own, around []field) (cells []field) {
	place, values, seen := map[string]int{}, map[string][]string{}, map[field]bool{}
	for i, f := range slices.Concat(own, around) {
		if seen[f] {
			continue
		}
		seen[f] = true
		for len(values[f.name]) > 0 && f.value != "" && len(f.name) < maxHeadingBytes && typed.NamesLevel(f.name) {
			f.name = "另一" + cmp.Or(Names(nil).Element(f.name), f.name)
		}

		if _, ok := place[f.name]; !ok {
			place[f.name], cells = len(cells), append(cells, field{name: f.name})
		}
		if f.value != "" && (i < len(own) || len(values[f.name]) == 0) {
			values[f.name] = append(values[f.name], f.value)
		}
	}

	for i := range cells {
		cells[i].value = strings.Join(values[cells[i].name], "\n")
	}
	return cells
}
