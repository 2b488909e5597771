package delivery

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/secrecy"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// MaxHoldingsBytes is the largest file that [HoldingsFile.Read] reads.
const MaxHoldingsBytes = table.MaxLargeBytes

// Elements returns the names in DA/T 46 that a column of a catalogue can stand for.
func Elements() []string { return table.Elements() }

// Holdings is one sheet of a catalogue that is read apart from its files, which may be millions. It is not safe for concurrent use.
type Holdings struct {
	Name    string // "" in a text file
	Volumes bool   // it is a 案卷目录
	// Taken is false for a sheet that a submission would not read: a hidden one, one named like notes, or one with too few known headings.
	// If no heading is known, Guessed is set, and the first of the widest rows stands for them.
	Taken, Guessed bool
	Headings       *table.Headings // the first: Row, and Columns with Heading and Element
	Entries        []table.Entry   // each has its Row from 0, its Cells, and the Value of an element; nil if it was read Packed
	Skipped        []SkippedRows   // the other rows that are not empty, but for the headings and their titles
	Files          [][]string      // in a catalogue of [WriteExported], the paths of each entry; nil in any other

	listing *listing
	row     row
	mark    string // in a line that is no entry
	levels  map[string]bool
	values  codedValues
}

// Read reads a catalogue as [Read] would, and takes the memory for its cells from memoryBytes. columns are as in [Options], but an empty
// element keeps a column under its heading, and a heading for the secrecy level always stands for it. It also returns the sheets that it
// has passed over. The errors are those of [Sheets].
func (f HoldingsFile) Read(ctx context.Context, columns map[string]string, memoryBytes *int64) (all []*Holdings, passed []SkippedSheet, _ error) {
	sheets, err := f.sheets(ctx, (*table.Budget)(memoryBytes))
	if err != nil {
		return nil, nil, err
	}
	if isExported(sheets) {
		return []*Holdings{f.readExported(ctx, &sheets[0])}, nil, ctx.Err()
	}
	table.KeepRows(sheets)
	names := table.Corrected(sheets, columns)
	c := &catalogue{path: f.Name}
	l := &listing{reading: newReading(ctx, Tree{}, Options{Columns: names}), importing: true, eventTerms: map[string]string{}}
	l.takeSheets(c, sheets)
	for i := range sheets {
		s := &sheets[i]
		h := &Holdings{Name: s.Name, listing: l, row: row{catalogue: c}, levels: map[string]bool{}}
		if at := slices.IndexFunc(c.sheets, func(taken *catalogueSheet) bool { return taken.name == s.Name }); at >= 0 && !s.Hidden {
			h.row.sheet, h.Taken = c.sheets[at], true
		} else if (guideSheets.MatchString(s.Name) || l.isCustodyList(s.Name)) && !mayHaveSecrets(s, names) {
			passed = append(passed, skippedSheet(s))
			continue
		} else if h.row.sheet = (&catalogueSheet{Layout: s.Layout(names), name: s.Name}); len(h.row.sheet.Headings) == 0 {
			if h.row.sheet.Layout, h.Guessed = s.GuessLayout(), true; s.Hidden { // lists to choose from
				passed = append(passed, skippedSheet(s))
				continue
			}
		}
		layout := &h.row.sheet.Layout
		h.Volumes, h.Headings, h.Entries = h.row.sheet.volumes, layout.Headings[0], layout.Entries
		h.Skipped = skippedRows(s, layout)
		for _, headings := range layout.Headings {
			keepApart(headings)
		}
		around := [][]string{{s.Name}}
		for _, skipped := range layout.Skipped {
			if skipped.Reason == table.Caption || skipped.Reason == table.Footer {
				around = append(around, table.RowAt(s, skipped.Row))
			}
		}
		h.mark, all = cmp.Or(h.firstMark(around), codedLevelIn(around)), append(all, h)
	}
	return all, passed, ctx.Err()
}

// keepApart names the columns so that they mean the same in a catalogue of [WriteImported]: 密级（原） must not become 密级.
func keepApart(h *table.Headings) {
	for i, c := range h.Columns {
		if !c.Known {
			h.Columns[i].Element = table.KeptName(c.Heading)
		} else if typed.NamesLevel(c.Heading) && !isClassified(intake.Element{Name: c.Heading, Value: "机密"}) {
			h.Columns[i].Element = c.Heading
		}
	}
}

// Len returns the number of entries.
func (h *Holdings) Len() int {
	if h.Entries != nil {
		return len(h.Entries)
	}
	return h.row.sheet.Len()
}

// Entry returns entry n, which must not be changed.
func (h *Holdings) Entry(n int) *table.Entry {
	if h.Entries != nil {
		return &h.Entries[n]
	}
	return h.row.sheet.Entry(n)
}

// Item returns entry n with its values as items hold them, and the faults for which the inspection would fail it.
func (h *Holdings) Item(n int) (Item, []Fault) {
	l, r := h.listing, &h.row
	r.Entry, l.out.Faults = h.Entry(n), nil
	clear(l.faults)
	it := l.item(r)
	for column, cell := range r.Cells {
		if cell != "" && (column >= len(r.Columns) || r.Columns[column].Element == "") {
			l.add(r, &it, table.ColumnName(column)+"列", cell, column)
		}
	}
	it.Metadata = append(it.Metadata, h.values.originals(n)...)
	l.addLater(r, &it)
	if value(it.Metadata, elementTitle) == "" {
		l.cell("cell_empty", r, elementTitle)
	}
	return it, l.out.Faults
}

// Secrecy reports whether entry n declares a level for which a submission is refused. If not, mark is what an officer would be asked about.
func (h *Holdings) Secrecy(n int) (declared bool, mark string) {
	r := &h.row
	if r.Entry = h.Entry(n); !h.mayBeMarked(r.Entry) {
		return false, cmp.Or(h.markBeside(r.Entry), h.doubtedLevel(n))
	}
	cells := r.cells()
	if it, _ := h.Item(n); declares(cells) || declares(it.Metadata) {
		return true, ""
	}
	if i := slices.IndexFunc(cells, mentionsLevel); i >= 0 && !h.Taken && !h.Guessed { // nobody is asked about such a sheet
		return true, ""
	} else if i >= 0 {
		return false, secrecy.Quote(cells[i].Name, cells[i].Value)
	}
	return false, cmp.Or(h.firstMark([][]string{r.Cells}), h.markBeside(r.Entry), remarkedLevel(r.Entry), h.doubtedLevel(n))
}

// mayBeMarked is the quick test that most entries fail.
func (h *Holdings) mayBeMarked(e *table.Entry) bool {
	for column, cell := range e.Cells {
		level := typed.UnknownLevel
		if column < len(e.Columns) {
			c := &e.Columns[column]
			names, known := h.levels[c.Heading]
			if !known {
				names = typed.NamesLevel(c.Heading)
				h.levels[c.Heading] = names
			}
			if names {
				level, _ = typed.LevelOf(c.Heading, cell)
			} else if c.Element == table.Level {
				level = typed.ParseLevel(cell)
			}
		}
		if level.Classified() || level == typed.UnknownLevel && strings.Contains(cell, "密") {
			return true
		}
	}
	return e.Stated[table.Level] != "" && typed.ParseLevel(e.Stated[table.Level]).Classified()
}

func (h *Holdings) firstMark(rows [][]string) string {
	var found secrecy.List
	if found.Sheet(h.listing.ctx, &Sheet{Rows: rows}, nil); len(found.Marks) == 0 {
		return ""
	}
	return found.Marks[0].Text
}

// SetVolumes says whether the entries describe volumes, whatever the sheet is called.
func (h *Holdings) SetVolumes(volumes bool) { h.Volumes, h.row.sheet.volumes = volumes, volumes }

// Volume returns the code of the volume that entry n lies in, from its own column or from the entry's code.
func (h *Holdings) Volume(n int) string { return volumeCode(h.Entry(n)) }

// Pages returns the first page of entry n in its volume, and the last or 0; false if it has no 页号.
func (h *Holdings) Pages(n int) (first, last int, ok bool) { return pagesOf(h.Entry(n)) }
