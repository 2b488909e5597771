package table

import (
	"context"
	"slices"
)

// ReadPacked is [ReadLarge] in a fraction of the memory. The sheets have no Rows, and their layouts no Entries: these are read with [RowAt]
// and [Layout.Entry]. Neither is safe for concurrent use, and [Sheet.Levels] needs [Unpack] first.
func ReadPacked(ctx context.Context, content, memo []byte, budget *Budget) ([]Sheet, error) {
	return (&builder{ctx: ctx, budget: budget, memo: memo, large: true, packs: true}).read(content)
}

// RowCount returns how many rows a sheet has, packed or not.
func RowCount(s *Sheet) int {
	if s.packed != nil {
		return s.packed.count()
	}
	return len(s.Rows)
}

// RowAt returns the cells of a row of a sheet, packed or not.
func RowAt(s *Sheet, n int) []string {
	if s.packed != nil {
		return s.packed.row(n)
	}
	return s.Rows[n]
}

// Unpack gives a packed sheet its Rows.
func Unpack(s *Sheet) {
	s.Rows = s.firstRows(RowCount(s))
	s.packed = nil
}

// firstRows returns at most n rows.
func (s *Sheet) firstRows(n int) [][]string {
	if n = min(n, RowCount(s)); s.packed == nil {
		return s.Rows[:n]
	}
	rows := make([][]string, n)
	for i := range rows {
		rows[i] = s.packed.row(i)
	}
	return rows
}

func (s *Sheet) setRow(n int, cells []string) {
	if s.packed != nil {
		s.packed.set(n, cells)
	} else {
		s.Rows[n] = cells
	}
}

func (s *Sheet) addRows(n int) {
	if s.packed == nil {
		s.Rows = append(s.Rows, make([][]string, n)...)
		return
	}
	for range n {
		s.packed.addRow()
	}
}

// packedEntries are the entries of a packed sheet. They keep nothing that their rows have.
type packedEntries struct {
	rows     *packedRows
	places   []entryPlace
	contexts []entryContext
	later    map[int32][]LaterRow // by row

	last   *Entry // an entry is mostly asked for several times on end
	lastAt int
}

type entryPlace struct{ row, context int32 }

// entryContext is what many entries on end have in common.
type entryContext struct {
	headings *Headings
	section  *Section
}

func (p *packedEntries) add(e *Entry) {
	if c, n := (entryContext{e.Headings, e.Section}), len(p.contexts); n == 0 || p.contexts[n-1] != c {
		p.contexts = append(p.contexts, c)
	}
	p.places = append(p.places, entryPlace{int32(e.Row), int32(len(p.contexts) - 1)})
	if len(e.Later) > 0 {
		p.later[int32(e.Row)] = e.Later
	}
}

func (p *packedEntries) entry(n int) *Entry {
	if p.last == nil || p.lastAt != n {
		at := p.places[n]
		c := p.contexts[at.context]
		p.last = &Entry{Headings: c.headings, Row: int(at.row), Cells: p.rows.row(int(at.row)), Section: c.section, Later: p.later[at.row]}
		p.lastAt = n
	}
	return p.last
}

// pack moves all but the last keep of l.Entries to the packed ones, if the sheet is packed.
func (l *Layout) pack(s *Sheet, keep int) {
	if s.packed == nil {
		return
	}
	if l.packed == nil {
		l.packed = &packedEntries{rows: s.packed, later: map[int32][]LaterRow{}}
	}

	n := max(len(l.Entries)-keep, 0)
	for i := range n {
		l.packed.add(&l.Entries[i])
	}
	if l.Entries = slices.Delete(l.Entries, 0, n); keep == 0 {
		l.Entries = nil
	}
}

// Len returns the number of entries, packed or not.
func (l *Layout) Len() int {
	if l.packed != nil {
		return len(l.packed.places)
	}
	return len(l.Entries)
}

// Entry returns entry n, packed or not. A change to its cells must be followed by [Layout.Store].
func (l *Layout) Entry(n int) *Entry {
	if l.packed != nil {
		return l.packed.entry(n)
	}
	return &l.Entries[n]
}

// Store keeps the changed cells of an entry that [Layout.Entry] has returned last.
func (l *Layout) Store(e *Entry) {
	if l.packed != nil {
		l.packed.rows.set(e.Row, e.Cells)
	}
}
