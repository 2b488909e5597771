package importplan

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/node/internal/accession/importfolder"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/text/typed"
)

// maxCellMemory is what the cells of all catalogues of an import may take unpacked: a million rows of some twenty columns.
const maxCellMemory = 1 << 30

// sheet is one sheet of a catalogue.
type sheet struct {
	*delivery.Holdings
	id        int
	catalogue string            // as the settings name it
	dir       string            // of the catalogue in the source, as a name is compared; "" if it lies elsewhere
	sum       [sha256.Size]byte // of the catalogue

	hasVolumeRows bool // some of its items have a row in a table of volumes

	codes            []string // by entry, those that are made of columns; nil if none is
	namedAsStated    bool     // files have the stated codes, which those have replaced
	numbersInVolumes bool     // its 顺序号 begins anew with each volume
	filingNumbers    bool     // its column for the code has a [filingHeading], and no codes
	filesInVolumes   bool     // those numbers begin anew with each volume

	// Columns that stand for no field; "" if it has none.
	totalColumn, lastPageColumn, idColumn, parentColumn string
}

// findVolumeColumns notes those by which rows are placed in volumes.
func (s *sheet) findVolumeColumns(settings *nodepb.ImportSettings) {
	for _, c := range s.Headings.Columns {
		switch {
		case itemlist.NamesVolumePages(c.Element):
			s.totalColumn = c.Heading
		case itemlist.NamesLastPage(c.Element):
			s.lastPageColumn = c.Heading
		case slices.Contains(parentHeadings, typed.Heading(c.Heading)):
			s.parentColumn = c.Heading
		}
		if slices.Contains(idHeadings, typed.Heading(c.Heading)) {
			s.idColumn = c.Heading
		}
	}

	s.numbersInVolumes, s.filingNumbers = s.numbersWithinVolumes(fieldSequence), s.hasFilingNumbers(settings)
	s.filesInVolumes = s.filingNumbers && s.numbersWithinVolumes(fieldCode)
}

// place names a sheet in a message.
func (s *sheet) place() string {
	return strings.TrimSuffix(filepath.Base(s.catalogue)+" "+s.Name, " ")
}

// column returns the first column that has a field or heading, or -1.
func (s *sheet) column(name string) int {
	for i, c := range s.Headings.Columns {
		if c.Element == name || strings.EqualFold(c.Heading, name) {
			return i
		}
	}
	return -1
}

// catalogues are those of an import, in memory.
type catalogues struct {
	settings  *nodepb.ImportSettings
	sheets    []*sheet
	match     string   // as set, or else as proposed
	pattern   string   // likewise
	codeForms []string // in which codes were made
	digest    []byte   // of their bytes

	skipped   []skippedSheet
	memos     []memoFile
	memoNames map[string][]string // by folder; see [catalogues.findMemo]

	readings []*nodepb.ImportReading // of all coded values
	referred map[string][]*sheet     // see [catalogues.isReferredTo]
}

func readCatalogues(ctx context.Context, source *Source, settings *nodepb.ImportSettings) (*catalogues, error) {
	if err := Check(settings); err != nil {
		return nil, err
	}
	c, columns, memory, hash := &catalogues{settings: settings}, maps.Clone(oldHeadings), int64(maxCellMemory), sha256.New()
	maps.Copy(columns, laterHeadings)
	for _, column := range settings.GetColumns() {
		delete(columns, strings.ToLower(column.GetHeading())) // or the old abbreviation would match first
	}
	for _, column := range settings.GetColumns() {
		columns[strings.Join(strings.Fields(column.GetHeading()), "")] = column.GetField()
	}
	for _, composition := range compositions(settings) {
		composition.Name(columns)
	}
	for _, file := range settings.GetCatalogues() {
		sheets, sum, err := c.readFile(ctx, source, file, columns, &memory)
		if err != nil {
			return nil, err
		}
		hash.Write(sum[:])
		dir := ""
		if rel, ok := importfolder.Below(source.folder, file); ok {
			dir, _ = delivery.NameKey(path.Dir(rel))
		}
		for _, h := range sheets {
			s := &sheet{Holdings: h, id: len(c.sheets) + 1, catalogue: file, dir: dir, sum: sum}
			s.findVolumeColumns(settings)
			c.sheets = append(c.sheets, s)
		}
	}
	for _, memo := range c.memos {
		hash.Write(memo.sum[:])
	}
	for _, step := range []func() error{c.compose, c.mapValues, c.findVolumeTables} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	c.digest, c.match, c.pattern = hash.Sum(nil), cmp.Or(settings.GetMatch(), c.propose()), settings.GetPattern()
	return c, nil
}

func (c *catalogues) propose() string {
	has := func(field string) bool {
		return slices.ContainsFunc(c.sheets, func(s *sheet) bool { return s.Taken && s.Headings.Index(field) >= 0 })
	}
	switch hasCodes := has(fieldCode) || has(fieldVolumeCode); {
	case c.settings.GetPattern() != "":
		return matchPattern
	case has(fieldFileName) && (c.mostNameFiles() || !hasCodes), !slices.ContainsFunc(c.sheets, func(s *sheet) bool { return !s.isExported() }):
		return matchPath
	case hasCodes:
		return matchCode
	}
	return matchPattern
}

// mostNameFiles reports whether at least half of the items name their files.
func (c *catalogues) mostNameFiles() bool {
	items, naming := 0, 0
	for _, s := range c.sheets {
		for n := 0; s.Taken && !s.Volumes && n < s.Len(); n++ {
			if items++; s.Entry(n).Value(fieldFileName) != "" {
				naming++
			}
		}
	}
	return 2*naming >= items
}

// unread returns why the rows of a sheet cannot be imported with the settings, or nil.
func (c *catalogues) unread(s *sheet) *message.Message {
	lacks := func(name string) bool {
		inherited := s.hasVolumeRows && (name == fieldVolumeCode || slices.Contains(volumeFields, name))
		return !s.has(name) && !inherited && (name != fieldCode || s.codes == nil)
	}
	switch {
	case s.Guessed:
		return message.New("import_plan.no_headings")
	case !s.Taken:
		return message.New("import_plan.sheet_unread")
	case s.isExported():
	case c.isBesideItems(s):
	case c.match == matchPattern && c.pattern == "":
		if c.settings.GetMatch() == "" { // it was only proposed, for want of a column
			return message.New("import_plan.no_column", "value", fieldCode)
		}
		return noPattern()
	case c.match == matchPattern:
		for _, field := range patternField.FindAllStringSubmatch(c.pattern, -1) {
			if lacks(field[1]) && (lacks(fieldCode) || field[1] != fieldFonds && field[1] != fieldYear) {
				return message.New("import_plan.no_column", "value", field[1])
			}
		}
	case c.match == matchPath && lacks(fieldFileName), c.match == matchCode && lacks(fieldCode) && lacks(fieldVolumeCode):
		return message.New("import_plan.no_column", "value", c.keyField())
	}
	return nil
}

// isBesideItems reports a table of volumes whose items have the files.
func (c *catalogues) isBesideItems(s *sheet) bool {
	return s.Volumes && slices.ContainsFunc(c.sheets, func(other *sheet) bool { return other.Taken && !other.Volumes })
}

// keyField returns what leads from a row to its files.
func (c *catalogues) keyField() string {
	return map[string]string{matchCode: fieldCode, matchPath: fieldFileName, matchPattern: c.pattern}[c.match]
}

// check returns an error if a catalogue has no sheet that can be imported, or a correction names no column.
func (c *catalogues) check() error {
	for _, column := range c.settings.GetColumns() {
		heading := strings.ToLower(typed.Compact(column.GetHeading()))
		if !slices.ContainsFunc(c.sheets, func(s *sheet) bool {
			for _, has := range s.Headings.Columns {
				if typed.Heading(has.Heading) == heading || strings.ToLower(typed.Compact(has.Heading)) == heading {
					return true
				}
			}
			return false
		}) {
			return invalid(message.New("import_plan.no_heading", "value", short(column.GetHeading())))
		}
	}
	for _, s := range c.sheets {
		others := slices.ContainsFunc(c.sheets, func(other *sheet) bool { return other.catalogue == s.catalogue && other.Taken })
		if why := c.unread(s); why != nil && (s.Taken || !others) {
			return fmt.Errorf("%s: %w", s.place(), invalid(why))
		}
	}
	return nil
}

// rows returns the first entries of each sheet, and all that have a secrecy level, also on sheets that are not imported. The first is a dummy.
func (c *catalogues) rows(ctx context.Context, first int) ([]row, error) {
	count := 1
	for _, s := range c.sheets {
		count += min(s.Len(), first)
	}
	rows := make([]row, 1, count)
	for _, s := range c.sheets {
		for n := 0; n < s.Len() && !s.Guessed && ctx.Err() == nil; n++ {
			if declared, mark := s.Secrecy(n); declared || s.Taken && n < first {
				rows = append(rows, row{sheet: s, entry: int32(n), isVolume: s.Volumes, classified: declared, marked: mark != ""})
			}
		}
	}
	return rows, ctx.Err()
}

// row is an entry of a catalogue with what was found for it. Rows are known by their place in a list, and 0 is none.
type row struct {
	sheet *sheet
	entry int32

	volume   int32 // the row that describes its volume
	rival    int32 // a row with the same code or files
	inVolume int32 // in [matcher.volumes]

	inherited levels          // from its volumes
	leafFiles [document]uint8 // by format; see [isLeafFile]

	isVolume    bool
	repeated    bool // the rival has the same code
	classified  bool // it has a secrecy level, or its rival has
	marked      bool // an officer has to be asked
	hasItems    bool // it is the volume of another row
	counted     bool // it is such a volume without files, and an item has counted it
	lacksVolume bool // the table of volumes has no row for the one that it names
	keptOut     bool // it was purged, destroyed or confirmed as classified
	shares      bool // other rows have some of its files too
	miscounted  bool // its 页数 differs from its pages in its volume, which the settings accept
	added       bool // the plan has it

	blocked  bool // one of its files has a problem
	withheld bool // its paths are not stored
	stored   bool // some of them are
	isNew    bool // nothing is known of its code

	missingPage   int32
	files         int32
	pathBytes     int32
	formats       formats
	sizeBytes     int64
	borrowedFiles int32 // of its files, those that count for another row
	borrowedBytes int64
	modNanos      int64 // of its newest file
	identity      fileIdentity
}

func (r *row) value(field string) string { return r.sheet.Entry(int(r.entry)).Value(field) }

// line returns the number of the row as a spreadsheet shows it.
func (r *row) line() int { return r.sheet.Entry(int(r.entry)).Row + 1 }
