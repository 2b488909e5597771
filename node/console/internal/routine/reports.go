package routine

import (
	"bytes"
	"fmt"
	"math"
	"net/url"
	"strconv"
	"unicode/utf8"

	"dengbei/node/client/sheet"
	"dengbei/node/nodepb"
	"dengbei/registry/papers/annual"
)

func reportJobs() []Job {
	return []Job{
		view("reports", "Registrants/Reports", "report list --year YEAR", reports),
		form("unit/report", "Submissions/Submit", "report submit --year YEAR FILE", fillReport),
	}
}

// maxReportPages bounds the units of one centre at 1,000 a page.
const maxReportPages = 20

func reports(r *Request) error {
	year, err := strconv.Atoi(r.value("year"))
	if err != nil || year < 1949 || year > now().Year() {
		year = now().Year() - 1
	}
	var all []*nodepb.UnitReport
	req := &nodepb.ReportsRequest{Year: uint32(year)}
	for range maxReportPages {
		page, err := r.Registrants.Reports(r.Ctx, req)
		if err != nil {
			return err
		}
		if all, req.After = append(all, page.GetUnits()...), page.GetNextAfter(); req.GetAfter() == "" {
			break
		}
	}
	r.page.Title = r.Text("reports.title", year)
	for _, other := range []int{year - 1, year + 1} {
		if other <= now().Year() {
			r.page.Actions = append(r.page.Actions, Link{Plain: true, Text: r.Text("reports.year", other), Href: fmt.Sprint("reports?year=", other)})
		}
	}

	summary := r.section("")
	missing := r.table("reports.missing", "reports.none_missing", "column.registrant", "column.fonds", "field.contact")
	reported := r.table("reports.reported", "reports.none", "column.registrant", "column.number", "reports.volumes", "reports.items", "reports.electronic", "column.size")
	var totals annual.Totals
	for _, u := range all {
		unit := Cell{Text: unitName(u.GetUnit()), Href: href("units/show", u.GetUnit().GetUnit().GetId())}
		if u.GetNumber() == "" {
			missing.row(unit, text(u.GetUnit().GetUnit().GetFonds()), text(u.GetUnit().GetContact()))
			continue
		}
		figures := make([]Cell, 4)
		if f, err := annual.Parse([]byte(u.GetForm())); err == nil { // one that is not disclosed is empty
			totals.Add(f)
			figures = []Cell{count(f.Volumes), count(f.Items), count(f.Electronic), text(r.megabytes(f.Megabytes))}
		}
		reported.row(append([]Cell{unit, r.record(u.GetNumber(), "")}, figures...)...)
	}
	summary.Text = []string{r.Text("reports.summary", len(all), len(reported.Rows))}
	if totals.Reports > 0 {
		summary.Text = append(summary.Text, r.Text("reports.totals", totals.Volumes, totals.Items, totals.Electronic, r.megabytes(totals.Megabytes), totals.DigitalRooms))
	}
	if len(missing.Rows) > 0 {
		missing.Actions = []Link{{Text: r.Text("statistics.file", "XLSX"), Href: fmt.Sprint("reports?file=xlsx&year=", year)}}
	}
	if r.value("file") != "" {
		return r.giveTable(fmt.Sprintf("missing-reports-%d.xlsx", year), missing)
	}
	return nil
}

func count(n uint64) Cell { return text(strconv.FormatUint(n, 10)) }

// megabytes caps what a unit has claimed, which nobody has checked.
func (r *Request) megabytes(n uint64) string { return r.Size(min(n, 1e13) * 1e6) }

// giveTable answers with the table of a section as a workbook.
func (r *Request) giveTable(name string, s *Section) error {
	t := sheet.Table{Rows: func(write func([]any) error) error {
		for _, cells := range s.Rows {
			var row []any
			for _, c := range cells {
				row = append(row, c.Text)
			}
			if err := write(row); err != nil {
				return err
			}
		}
		return nil
	}}
	for _, column := range s.Columns {
		t.Header = append(t.Header, column)
	}
	var b bytes.Buffer
	_, err := t.XLSX(&b)
	r.page.File = &File{Name: name, Content: b.Bytes()}
	return err
}

// fillReport has a unit fill in its annual report, and leads to the page that signs and submits it. With an ID it amends that report.
func fillReport(r *Request) error {
	e, err := r.Registrants.Show(r.Ctx, &nodepb.ShowUnitRequest{})
	if err != nil {
		return err
	}
	year := int64(now().Year() - 1)
	if r.id() != "" {
		amended, _, err := r.aboutRecord()
		if err != nil {
			return err
		}
		year = int64(amended.GetRecord().GetContent().GetReportYear())
	}
	const most = 1_000_000_000
	f := r.form()
	f.Submit = r.Text("reports.next")
	report := annual.Form{Year: int(f.Number("year", year, 1949, int64(now().Year()))), Fonds: f.Text("fonds", e.GetUnit().GetFonds(), optional),
		Volumes: uint64(f.Number("volumes", 0, 0, most)), Items: uint64(f.Number("items", 0, 0, most))}
	report.Electronic = uint64(f.Number("electronic", 0, 0, most))
	f.Want(report.Electronic <= report.Items, "reports.more_than_all")
	report.Megabytes = uint64(math.Round(1000 * f.Decimal("gigabytes", 0, 0, most)))
	report.DigitalRoom = f.Check("digital_room", false)
	report.ScopeTable = day(f.Day("scope_table"))
	report.Remarks = f.Text("remarks", "", optional)
	f.Want(utf8.RuneCountInString(report.Remarks+report.Fonds) <= maxRemarks && failure(annual.Parse(report.Encode())) == nil, "reports.bad_text", maxRemarks)
	for _, x := range f.Fields {
		if !r.Post && x.Value == "0" { // a figure that nobody has typed must not be reported
			x.Value = ""
		}
	}
	if f.Accepted() {
		r.page.Redirect = "hand-in?" + url.Values{"annual": {string(report.Encode())}, "amends": {r.id()}}.Encode()
	}
	return nil
}

// maxRemarks keeps a report short enough for an address. Longer texts are attachments.
const maxRemarks = 300
