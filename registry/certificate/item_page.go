package certificate

import (
	"cmp"
	_ "embed"
	"encoding/hex"
	"fmt"
	"html/template"
	"io"
	"path"
	"strconv"
	"time"

	"dengbei/registry/internal/clip"
	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

//go:embed item.html
var itemHTML string

// What fits on one sheet of A4. The proof file has all of it.
const (
	printedFiles = 3
	printedRunes = 90
)

type itemPage struct {
	Style                            template.CSS
	Lang, Title, ID, Lead, Authority string
	Date, MoreFiles                  string
	Warnings                         []string
	Facts, Rows                      []Row
	Box                              *checkBox
	Files                            []itemPageFile
	T                                func(key string) string
}

type itemPageFile struct{ Name, SHA256, SM3 string }

// RenderItemHTML writes the printed form of an item's proof: a sheet of A4 with room for a seal, and its annex. Of page it uses the
// language, the names, Check, Changes, ConversionDiffers and Caveats.
func RenderItemHTML(w io.Writer, v *VerifiedItem, page Page) error {
	t, err := LoadTexts(page.Lang)
	if err != nil {
		return err
	}

	it, record := v.described(), v.Record
	data := itemPage{
		Style: pageCSS, Lang: t.Lang(), Title: t.Text("item.title"), ID: v.ID.String(), Authority: cmp.Or(page.Authority, record.Authority),
		Date: v.ListedAt.Format(time.DateOnly), T: func(key string) string { return t.Text(key) },
	}
	data.Lead = t.Text("item.lead", "title", shorten(it.Title), "authority", data.Authority, "number", record.Number,
		"time", record.RegisteredAt.Format(time.DateTime), "listed", v.ListedAt.Format(time.DateTime))
	if data.Warnings = t.changeWarnings(page); page.ConversionDiffers {
		data.Warnings = append(data.Warnings, t.Text("certificate.conversion_differs"))
	}
	if page.Caveats != nil && len(*page.Caveats) > 0 {
		data.Warnings = append(data.Warnings, t.Caveats(*page.Caveats))
	}
	if data.Box, err = page.Check.words(t, data.ID).box(); err != nil {
		return err
	}
	data.Facts = t.ProvedRows(v, page.Unit)
	if v.Correction != nil {
		data.Date = max(data.Date, v.Correction.ListedAt.Format(time.DateOnly))
	}
	if page.ScanOf != "" {
		data.Facts = append(data.Facts, Row{Name: t.Text("item.scan_of"), Value: Printable(page.ScanOf)})
	}
	data.Rows = withValue([]Row{
		{Name: t.Text("certificate.position"), Value: t.Text("item.position", "seq", strconv.FormatUint(v.Seq, 10),
			"size", strconv.FormatUint(record.TreeSize, 10), "origin", record.Origin, "cosigners", strconv.Itoa(len(record.Cosigned)))},
		{Name: t.Text("certificate.root"), Value: hex.EncodeToString(record.Root[:]), Digest: true},
		{Name: t.Text("certificate.times"), Value: t.TimeText(record)},
	})
	for _, f := range it.Files[:min(len(it.Files), printedFiles)] {
		name := t.Text("item.file", "name", shorten(path.Base(f.Path)), "bytes", strconv.FormatInt(f.SizeBytes, 10))
		data.Files = append(data.Files, itemPageFile{name, Printable(f.SHA256), Printable(f.SM3)})
	}
	switch more := len(it.Files) - printedFiles; {
	case len(it.Files) == 0:
		data.MoreFiles = t.Text("item.no_files")
	case more > 0:
		data.MoreFiles = t.Text("item.more_files", "files", strconv.Itoa(more))
	}
	if err := render(w, itemHTML, data); err != nil {
		return fmt.Errorf("page of item %s: %w", v.ID, err)
	}
	return nil
}

// ItemRows returns what the printed proof says about an item. unit may be empty.
func (t *Texts) ItemRows(it *item.Item, unit string) []Row { return withValue(t.itemFields(it, unit)) }

func (t *Texts) itemFields(it *item.Item, unit string) []Row {
	var c item.Contents
	c.Add(it)
	return []Row{
		{Name: t.Field(tlog.FieldRegistrant), Value: shorten(unit)},
		{Name: t.Field(tlog.FieldTitle), Value: shorten(it.Title)},
		{Name: t.Text("item.code"), Value: shorten(it.Code)},
		{Name: t.Text("contents.fonds"), Value: t.List(c.Fonds)},
		{Name: t.Text("contents.years"), Value: c.Years()},
		{Name: t.Text("item.author"), Value: shorten(it.Author)},
		{Name: t.Text("item.document_number"), Value: shorten(it.DocumentNumber)},
		{Name: t.Text("item.date"), Value: shorten(it.Date)},
		{Name: t.Text("item.retention"), Value: retentionText(t, it.Retention)},
		{Name: t.Text("contents.files"), Value: strconv.Itoa(len(it.Files))},
	}
}

func retentionText(t *Texts, retention string) string {
	switch _, err := strconv.Atoi(retention); {
	case retention == item.Permanent:
		return t.Text("item.permanent")
	case err != nil:
		return shorten(retention)
	}
	return t.Text("item.years", "years", retention)
}

func shorten(s string) string { return Printable(clip.Runes(s, printedRunes, "…")) }
