package opening

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/client/sheet"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/item"
	"dengbei/registry/papers/page"
)

//go:embed catalogue.html
var catalogueHTML string

//go:embed search.js
var searchScript []byte

//go:embed locale/*.json
var localeFiles embed.FS

// pageRows is how many items one page of the catalogue has.
const pageRows = 500

// catalogue is one export. It has no item IDs: their gaps would count the closed items.
type catalogue struct {
	*page.Catalogue
	Archive, Today string
	Fields         []string

	// Of the page that is rendered:
	Rows  [][]string
	Page  int
	Next  bool
	Total int
	Sums  string // the digests of the files, on the page with the signature

	zip  *zip.Writer
	sums []byte
	rows []byte // of all pages so far, as a script for the search

	items map[uint64][]int // see [published]
}

type column struct {
	Number int
	Wraps  bool
}

// Columns tells the style sheet which cells are running text. Codes and dates stay on one line.
func (c *catalogue) Columns() (all []column) {
	for i, field := range c.Fields {
		all = append(all, column{i + 1, field == "title" || field == "author"})
	}
	return all
}

// value returns a field of an item, and whether the catalogue can have that field.
func (c *catalogue) value(it *item.Item, field string) (string, bool) {
	retention := it.Retention
	if _, err := strconv.Atoi(retention); err == nil {
		retention = c.T("years", "n", retention)
	} else if retention == item.Permanent {
		retention = c.T("permanent")
	}
	v, ok := map[string]string{
		"code": it.Code, "title": it.Title, "author": it.Author, "document_number": it.DocumentNumber, "date": it.Date,
		"year": strings.TrimPrefix(strconv.Itoa(it.Year), "0"), "fonds": it.Fonds, "retention": retention,
	}[field]
	v, _ = fournature.MaskPersonal(v)
	if field == "title" && it.IsNotDigitised() {
		v = c.T("not_digitised", "title", v)
	}
	return v, ok
}

// isAsReviewed reports whether no correction has changed an opened item's row. Nobody has reviewed the new text, and the old one may
// have a name that the correction has taken out.
func (c *catalogue) isAsReviewed(e entry) bool {
	differs := func(field string) bool {
		reviewed, _ := c.value(e.public, field)
		present, _ := c.value(e.it, field)
		return reviewed != present
	}
	return e.public == e.it || e.public != nil && !slices.ContainsFunc(c.Fields, differs)
}

// Publish implements [nodepb.OpeningsServer].
func (s Server) Publish(req *nodepb.PublishCatalogueRequest, stream nodepb.Openings_PublishServer) error {
	ctx := stream.Context()
	if err := s.admit(ctx); err != nil {
		return err
	}
	if recovering, err := s.c.Repositories.Recovering(); err != nil || recovering { // the decisions cannot be opened yet
		return cmp.Or(err, rpc.ErrRecovering)
	}
	texts, err := page.Load(localeFiles, req.GetLang())
	if err != nil {
		return fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	centre, now := s.c.Node.Centre, time.Now()
	c := &catalogue{Catalogue: texts, Fields: req.GetFields(), Today: texts.Day(now), Page: 1}
	c.Archive = cmp.Or(s.c.Info.ArchiveAt(centre, now.UnixMilli()), s.c.Ledger.State().Divisions().FullName(centre))
	unknown := func(field string) bool { _, ok := c.value(&item.Item{}, field); return !ok }
	if len(c.Fields) == 0 || slices.ContainsFunc(c.Fields, unknown) || len(slices.Compact(slices.Sorted(slices.Values(c.Fields)))) < len(c.Fields) {
		return fmt.Errorf("want some of the fields code, title, author, document_number, date, year, fonds and retention, each once: %w", rpc.ErrInvalid)
	}
	err = call.SendFile(stream, func(w io.Writer) error {
		c.zip, c.items = zip.NewWriter(w), map[uint64][]int{}
		if err := s.writeCatalogue(ctx, c); err != nil {
			return err
		}
		if err := s.sign(c); err != nil {
			return err
		}
		return c.zip.Close()
	})
	if err != nil {
		return err
	}
	return s.notePublished(published{c.Fields, c.items})
}

// rowsOf returns those items of a record that a catalogue lists, in their order.
func (s *Service) rowsOf(ctx context.Context, c *catalogue, h held) (rows []entry, _ error) {
	err := s.each(ctx, h, stateOpened, func(e entry) {
		if c.isAsReviewed(e) && !e.rendition {
			rows = append(rows, e)
		}
	})
	return rows, err
}

// writeCatalogue writes the pages and the workbook from one reading, so that they agree.
func (s *Service) writeCatalogue(ctx context.Context, c *catalogue) error {
	all, err := s.holdings(ctx)
	if err != nil {
		return err
	}
	table := sheet.Table{Rows: func(row func([]any) error) error {
		for _, h := range all {
			opened, err := s.rowsOf(ctx, c, h)
			if errors.Is(err, registry.ErrBlocked) || errors.Is(err, rpc.ErrLost) {
				continue
			}
			for i := 0; i < len(opened) && err == nil; i++ {
				err = c.add(opened[i].public, row)
			}
			if err != nil {
				return err
			}
			if len(opened) > 0 {
				c.items[h.GetSeq()] = ordinalsOf(opened)
			}
		}
		return nil
	}}
	for _, field := range c.Fields {
		table.Header = append(table.Header, c.T("field."+field))
	}
	var workbook bytes.Buffer
	if c.Total, err = table.XLSX(&workbook); err != nil {
		return err
	}
	if err := c.flush(false); err != nil {
		return err
	}
	if err := c.put("search.js", searchScript); err != nil {
		return err
	}
	if err := c.put("rows.js", c.rows); err != nil {
		return err
	}
	return c.put("catalogue.xlsx", workbook.Bytes())
}

func (c *catalogue) add(it *item.Item, row func([]any) error) error {
	if len(c.Rows) == pageRows {
		if err := c.flush(true); err != nil {
			return err
		}
	}
	texts, cells := make([]string, len(c.Fields)), make([]any, len(c.Fields))
	for i, field := range c.Fields {
		texts[i], _ = c.value(it, field)
		cells[i] = texts[i]
	}
	c.Rows = append(c.Rows, texts)
	return row(cells)
}

// File names the page that lies so many after the present one.
func (c *catalogue) File(offset int) string {
	if c.Page+offset == 1 {
		return "index.html"
	}
	return fmt.Sprintf("page-%d.html", c.Page+offset)
}

func (c *catalogue) flush(next bool) error {
	var html bytes.Buffer
	c.Next = next
	if err := page.Render(&html, catalogueHTML, c); err != nil {
		return err
	}
	rows, err := json.Marshal(append([][]string{}, c.Rows...))
	if err != nil {
		return err
	}
	c.rows = fmt.Appendf(c.rows, "addRows(%s);\n", rows)
	err = c.put(c.File(0), html.Bytes())
	c.Page, c.Rows = c.Page+1, nil
	return err
}

func (c *catalogue) put(name string, content []byte) error {
	w, err := c.zip.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now()})
	if err == nil {
		_, err = w.Write(content)
	}
	c.sums = fmt.Appendf(c.sums, "%x  %s\n", sha256.Sum256(content), name)
	return err
}

// sign adds a signed page that lists the digests of all other files, in lines that sha256sum reads.
func (s *Service) sign(c *catalogue) error {
	var html bytes.Buffer
	c.Sums = string(c.sums)
	if err := page.Render(&html, catalogueHTML, c); err != nil {
		return err
	}
	file, err := s.c.Keys.SignPage(s.c.Ledger.State(), html.Bytes())
	if err != nil {
		return err
	}
	return c.put("signature.html", file)
}
