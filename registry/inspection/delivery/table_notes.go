package delivery

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// Limits of [Delivery.Notes].
const (
	maxNotes   = 100
	sampleRows = 3
)

// examine notes what keeps a catalogue, or a part of it, from being read.
func (r *reading) examine(c *catalogue) {
	r.look("1-12", 1, r.files[c.file].SizeBytes)
	r.look("3-1", 1, r.files[c.file].SizeBytes)
	switch undecoded, inCell := errors.AsType[table.EncodingError](c.problem); {
	case inCell:
		r.fail("document_encoding", c.path, "problem", c.problem.Error(), "cell", undecoded.Cell)
		return
	case c.problem != nil:
		r.fail(tableProblem(c.problem), c.path, "problem", c.problem.Error())
		return
	case len(c.sheets) == 0 && !slices.ContainsFunc(c.others, func(s Sheet) bool { return s.Hidden }):
		r.fail("table_headings", c.path)
		return
	}
	if c.misnamed {
		r.warn("table_misnamed", c.path)
	}
	for _, s := range c.others {
		switch {
		case s.Hidden:
			r.fault("sheet_hidden", len(c.sheets) == 0, c.place(s.Name), nil)
		case guideSheets.MatchString(s.Name), r.isCustodyList(s.Name):
			r.note("sheet_skipped", c.place(s.Name))
		default:
			r.warn("table_headings", c.place(s.Name))
		}
	}
	for _, s := range c.sheets {
		r.warnOfMisread(c, s)
		if s.levelCode != "" {
			r.warn("secrecy_code_unread", c.path, "mark", s.levelCode)
		}
		for _, h := range s.Headings {
			for column, col := range h.Columns {
				r.useHeading(col.Heading)
				like := table.Resembles(col.Heading)
				if like == table.Date && (h.Index("起止日期") >= 0 || h.Index("年") >= 0) {
					continue
				}
				if !col.Known && like != "" && h.Index(like) < 0 && !typed.NamesLevel(col.Heading) {
					r.warn("column_doubtful", c.place(s.name), "heading", col.Heading, "letter", table.ColumnName(column), "element", like)
				}
			}
		}
	}
}

// explain says how a catalogue was read: its headings, what they were taken for, its first entries, and the rows that are none.
func (r *reading) explain(c *catalogue) {
	for _, s := range c.sheets {
		place := c.place(s.name)
		for _, h := range s.Headings {
			var mapped, unknown []string
			for column, col := range h.Columns {
				switch text := table.ColumnName(column) + " " + col.Heading; {
				case col.Known && col.Heading != col.Element:
					mapped = append(mapped, text+" → "+col.Element)
				case col.Known:
					mapped = append(mapped, text)
				case col.Heading != "":
					unknown = append(unknown, text)
				}
			}
			r.note("table_read", place, "row", rowRanges([]int{h.Row, h.LastRow}), "count", strconv.Itoa(len(s.Entries)), "columns", strings.Join(mapped, "; "))
			if len(unknown) > 0 {
				r.note("columns_unknown", place, "columns", strings.Join(unknown, "; "))
			}
		}
		for _, reason := range []table.Reason{table.Caption, table.Repeated, table.Unused, table.Total, table.Footer} {
			var rows []int
			for _, skipped := range s.Skipped {
				if skipped.Reason == reason {
					rows = append(rows, skipped.Row)
				}
			}
			if len(rows) > 0 {
				r.note("rows_"+string(reason), place, "rows", rowRanges(rows))
			}
		}
	}
	if r.faults[faultKind{"item_classified", true}] > 0 { // a report must not quote it
		return
	}
	for _, row := range c.rows[:min(len(c.rows), sampleRows)] {
		if slices.ContainsFunc(row.cells(), mentionsLevel) { // which an officer may yet confirm
			continue
		}
		var values []string
		for _, element := range []string{table.Code, table.Title, table.Number, table.Author, table.Date, table.Retention} {
			if v := row.Value(element); isCode(intake.Element{Name: element, Value: v}) {
				values = append(values, element+" "+clip.Text(v))
			} else if v, _ := normalised(element, v); v != "" {
				values = append(values, element+" "+clip.Text(v))
			} else if start, _ := row.period(); element == table.Date && start.Year != 0 && !r.opt.Basic {
				values = append(values, element+" "+start.String())
			}
		}
		r.note("row_read", row.place(), "row", strconv.Itoa(row.Row+1), "values", strings.Join(values, "; "), "files", strconv.Itoa(len(row.files)))
	}
}

// note adds to [Delivery.Notes]; params are names and values by turns.
func (r *reading) note(code, path string, params ...string) {
	if len(r.out.Notes) == maxNotes {
		return
	}
	const most = 2 << 10
	f := Fault{Code: code, Rule: rules[code].item, Path: strings.ToValidUTF8(path, "\uFFFD"), Params: map[string]string{}}
	for i := 0; i+1 < len(params); i += 2 {
		if v := params[i+1]; len(v) > most {
			params[i+1] = v[:most] + "..."
		}
		f.Params[params[i]] = strings.ToValidUTF8(params[i+1], "\uFFFD")
	}
	r.out.Notes = append(r.out.Notes, f)
}

// rowRanges writes ascending rows, counted from 0, as a spreadsheet counts them: "1-3, 7".
func rowRanges(rows []int) string {
	var ranges []string
	for i := 0; i < len(rows); i++ {
		first := rows[i]
		for i+1 < len(rows) && rows[i+1] <= rows[i]+1 {
			i++
		}
		text := strconv.Itoa(first + 1)
		if rows[i] > first {
			text += "-" + strconv.Itoa(rows[i]+1)
		}
		ranges = append(ranges, text)
	}
	return strings.Join(ranges, ", ")
}
