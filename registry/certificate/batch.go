package certificate

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"strconv"
	"strings"
	"time"

	"dengbei/registry/internal/beijing"
)

//go:embed batch.html
var batchHTML string

// Batch is several deliveries of a registrant that belong together (批次), and what became of each.
type Batch struct {
	Name       string
	Registrant string
	Items      []BatchItem
}

// BatchItem is one delivery.
type BatchItem struct {
	ID         string // of the submission
	Title      string
	State      string // in lower case, as in the catalogue: registered
	Inspection string // PASS, MANUAL, WARN, PENDING or FAIL; empty before it
	ReceivedAt time.Time
	Records    uint64
	Files      uint64
	Bytes      uint64
	Numbers    []string
	Reasons    []string // why it was returned or refused
}

// Inspection returns the worst result of any delivery, empty if none was inspected.
func (b *Batch) Inspection() string {
	order := []string{"", "PASS", "MANUAL", "WARN", "PENDING", "FAIL"}
	worst := 0
	for _, item := range b.Items {
		for i, result := range order {
			if item.Inspection == result {
				worst = max(worst, i)
			}
		}
	}
	return order[worst]
}

// Complete reports whether every delivery is registered.
func (b *Batch) Complete() bool {
	for _, item := range b.Items {
		if item.State != "registered" {
			return false
		}
	}
	return len(b.Items) > 0
}

// Words returns the report on a batch in the words of one language: a sentence on all of it, the names of the columns, and a row for each
// delivery.
func (b *Batch) Words(t *Texts) (lead string, columns []string, rows [][]string) {
	var records, files, size uint64
	registered := 0
	for _, item := range b.Items {
		records, files, size = records+item.Records, files+item.Files, size+item.Bytes
		if item.State == "registered" {
			registered++
		}
		rows = append(rows, []string{
			item.ReceivedAt.In(beijing.Zone).Format(time.DateTime), Printable(item.Title), t.Text("state." + item.State), t.texts["result."+item.Inspection], strings.Join(item.Numbers, " "),
			strconv.FormatUint(item.Records, 10), strconv.FormatUint(item.Files, 10), strconv.FormatUint(item.Bytes, 10), Printable(strings.Join(item.Reasons, "; ")), item.ID,
		})
	}
	lead = t.Text("batch.lead", "registrant", b.Registrant, "name", b.Name, "submissions", strconv.Itoa(len(b.Items)), "registered", strconv.Itoa(registered),
		"records", strconv.FormatUint(records, 10), "files", strconv.FormatUint(files, 10), "bytes", strconv.FormatUint(size, 10))
	if result := t.texts["result."+b.Inspection()]; result != "" {
		lead += t.Text("batch.inspection", "result", result)
	}
	columns = []string{t.Text("batch.received"), t.Text("batch.title"), t.Text("batch.state"), t.Text("batch.inspected"), t.Text("batch.numbers"), t.Text("batch.records"),
		t.Text("batch.files"), t.Text("batch.bytes"), t.Text("batch.reasons"), t.Text("batch.submission")}
	return lead, columns, rows
}

// RenderBatchHTML writes the report on a batch as a page, for the screen and for A4 paper, with room for the seals of both sides.
func RenderBatchHTML(w io.Writer, b *Batch, page Page) error {
	t, err := LoadTexts(page.Lang)
	if err != nil {
		return err
	}
	data := struct {
		Style                   template.CSS
		Lang, Title, Name, Lead string
		Columns                 []string
		Rows                    [][]string
		T                       func(key string) string
	}{Style: pageCSS, Lang: t.Lang(), Title: page.Title, Name: Printable(b.Name), T: func(key string) string { return t.Text(key) }}
	if data.Title == "" {
		data.Title = t.Text("batch.heading")
	}
	data.Lead, data.Columns, data.Rows = b.Words(t)
	if err := render(w, batchHTML, data); err != nil {
		return fmt.Errorf("batch page %.80q: %w", b.Name, err)
	}
	return nil
}
