package importplan

import (
	"context"
	"errors"
	"runtime/debug"
	"slices"
	"strconv"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/heap"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/text/typed"
)

// Limits of a preview.
const (
	sampleRows   = 5
	sampleFiles  = 3
	matchedRows  = 2000 // of a sheet, so that a sample does not get the files of its neighbours
	searchFiles  = 50_000
	searchTime   = 2 * time.Second
	sampleSheets = 50 // have samples
)

// Preview shows how the catalogues would be read. It stores nothing, and looks at only the first files of the source.
func Preview(ctx context.Context, cfg *config.Config, settings *nodepb.ImportSettings) (*nodepb.ImportPreview, error) {
	defer debug.FreeOSMemory()
	defer heap.Tighten()()
	p, err := preview(ctx, cfg, settings)
	return p, forCaller(err)
}

func preview(ctx context.Context, cfg *config.Config, settings *nodepb.ImportSettings) (*nodepb.ImportPreview, error) {
	source, err := OpenSourceOf(ctx, cfg, settings)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	c, err := readCatalogues(ctx, source, settings)
	if err != nil {
		return nil, err
	}
	rows, err := c.rows(ctx, matchedRows)
	if err != nil {
		return nil, err
	}
	paths, err := firstPaths(ctx, source, c.ownFiles())
	if err != nil {
		return nil, err
	}
	m, err := newMatcher(ctx, c, rows, source, paths.walk)
	if err != nil {
		return nil, err
	}
	if err := m.setLeaves(); err != nil && !slices.ContainsFunc(c.sheets, func(s *sheet) bool { return s.Len() > matchedRows }) {
		return nil, err
	}
	files, err := m.search(ctx, paths)
	if err != nil {
		return nil, err
	}
	p := &nodepb.ImportPreview{Fields: delivery.Elements(), Match: c.match, Pattern: c.pattern, CodeFrom: c.codeForms, Readings: c.listedReadings()}
	for _, s := range c.sheets {
		p.Sheets = append(p.Sheets, c.show(s, p.Fields))
	}
	for n := 1; n < len(rows); n++ {
		if r := &rows[n]; !m.isClassified(r) && !m.isUnderSecret(r) {
			addSample(p.Sheets[r.sheet.id-1], r.sheet, int(r.entry), files[int32(n)])
		}
	}
	return p, nil
}

// pathList stands for the source in a preview.
type pathList []string

func (paths pathList) walk(visit func(*entry) error) error {
	for _, path := range paths {
		if err := visit(&entry{path: path}); err != nil {
			return err
		}
	}
	return nil
}

// firstPaths returns those that a short walk finds.
func firstPaths(ctx context.Context, source *Source, catalogues []string) (paths pathList, _ error) {
	began := time.Now()
	err := source.walk(ctx, catalogues, func(e *entry) error {
		if paths = append(paths, e.path); len(paths) == searchFiles || time.Since(began) > searchTime {
			return errEnough
		}
		return nil
	})
	if err != nil && !errors.Is(err, errEnough) {
		return nil, err
	}
	return paths, nil
}

// search returns the first files of each row.
func (m *matcher) search(ctx context.Context, paths pathList) (map[int32][]string, error) {
	err := m.survey(ctx, paths.walk)
	files := map[int32][]string{}
	for _, path := range paths {
		for _, n := range m.find(path).rows {
			if len(files[n]) < sampleFiles && m.volumes[m.rows[n].inVolume].unfit == nil {
				files[n] = append(files[n], path)
			}
		}
	}
	return files, err
}

// show describes a sheet. Where no heading is known, the headings may be an entry with a secrecy level.
func (c *catalogues) show(s *sheet, fields []string) *nodepb.ImportSheet {
	shown := &nodepb.ImportSheet{Catalogue: s.catalogue, Name: s.Name, HeadingRow: uint32(s.Headings.Row + 1), Rows: uint64(s.Len())}
	shown.Volumes = s.Volumes
	why := c.unread(s)
	if why == nil && s.Len() > 0 && s.column(fieldTitle) < 0 {
		why = faultMessage(&delivery.Fault{Code: "cell_empty", Params: map[string]string{
			"row": strconv.Itoa(s.Headings.Row + 1), "column": fieldTitle, "cell": s.place(), "sheet": ""}})
	}
	shown.Unread = rpc.PartsOf(why)
	for _, column := range s.Headings.Columns {
		field := column.Element
		if !slices.Contains(fields, field) || field == fieldCode && s.filingNumbers {
			field = ""
		}
		if s.Guessed && mayBeLevel(column.Heading) && !typed.NamesLevel(column.Heading) {
			shown.Columns = nil
			return shown
		}
		shown.Columns = append(shown.Columns, &nodepb.ImportColumn{Heading: short(column.Heading), Field: field})
	}
	for n := 0; s.Guessed && n < min(s.Len(), matchedRows); n++ {
		addSample(shown, s, n, nil)
	}
	return shown
}

// mayBeLevel is for cells under any heading, since the mapping is not settled yet.
func mayBeLevel(cell string) bool { return typed.ParseLevel(cell).Classified() }

// addSample shows entry n if there is room, and nothing in it speaks of secrecy.
func addSample(shown *nodepb.ImportSheet, s *sheet, n int, files []string) {
	e := s.Entry(n)
	if len(shown.Samples) == sampleRows || s.id > sampleSheets || slices.ContainsFunc(e.Cells, mayBeLevel) {
		return
	}
	if declared, mark := s.Secrecy(n); declared || mark != "" {
		return
	}
	sample := &nodepb.ImportSample{Row: uint32(e.Row + 1), Files: files, MadeCode: short((&row{sheet: s, entry: int32(n)}).madeCode())}
	for _, cell := range e.Cells {
		sample.Cells = append(sample.Cells, short(cell))
	}
	shown.Samples = append(shown.Samples, sample)
}
