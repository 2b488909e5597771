// Package appraisal is what a joint group of an archive and a unit writes down when records have reached the end of their retention term
// (鉴定): its report, the list of what is to be destroyed, and the certificate of that, as files and on paper.
//
// It decides nothing: which term a record gets is the group's to say, and the registry holds whoever acts on it to the report.
package appraisal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

const format = "dengbei/appraisal/v1"

// Limits of a report.
const (
	MaxRecords   = 500
	maxMembers   = 32
	maxName      = 200       // bytes
	maxReason    = 500       // of one record
	maxOpinion   = 16 << 10  //
	maxListBytes = 4 << 20   // of a list as officers fill it in
	maxBytes     = 100 << 10 // of a whole report: it is sealed into a command
)

// ErrReport is returned for a report that lacks something, or cannot be meant. The text says what to do.
var ErrReport = errors.New("not an appraisal report")

// Side is whom a member of the group stands for.
type Side string

// The sides. A group has members of both.
const (
	Archive Side = "archive"
	Unit    Side = "unit"
)

// Member is somebody in the joint group (鉴定小组).
type Member struct {
	Name string `json:"name"`
	Of   string `json:"of"` // name of his organisation
	Side Side   `json:"side"`
}

// The ends of a term that are no years.
const (
	Destroy   = 0 // it gets no new term
	Permanent = -1
)

// Verdict is what becomes of one record.
type Verdict struct {
	Number    string `json:"number"`
	KeepUntil int    `json:"keep_until"` // year with which its new term ends, or one of the above
	Reason    string `json:"reason,omitempty"`
}

// Report is the appraisal report (鉴定报告).
type Report struct {
	Format  string    `json:"format"`
	Group   []Member  `json:"group"`
	Opinion string    `json:"opinion"`
	Records []Verdict `json:"records"`

	Items []ItemVerdict `json:"items,omitempty"`
}

// New returns a report that is whole, or an error matching [ErrReport]. The number of a verdict may be the ID of an item.
func New(group []Member, opinion string, records []Verdict) (*Report, error) {
	records, items, err := groupItems(records)
	if err != nil {
		return nil, err
	}
	r := &Report{Format: formatOf(items), Group: group, Opinion: strings.TrimSpace(opinion), Records: records, Items: items}
	return r, r.check()
}

// Parse reads what [Report.Encode] writes.
func Parse(text []byte) (*Report, error) {
	r := &Report{}
	if len(text) > maxBytes {
		return nil, fmt.Errorf("%d bytes, at most %d: %w", len(text), maxBytes, ErrReport)
	}
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrReport, err)
	}
	return r, r.check()
}

// Encode returns the report as JSON.
func (r *Report) Encode() ([]byte, error) {
	b, err := json.Marshal(r)
	if err == nil && len(b) > maxBytes {
		err = fmt.Errorf("%d bytes, at most %d: say it in fewer words, or appraise fewer records at once: %w", len(b), maxBytes, ErrReport)
	}
	return b, err
}

func (r *Report) check() error {
	has := func(s Side) bool { return slices.ContainsFunc(r.Group, func(m Member) bool { return m.Side == s }) }
	switch verdicts := len(r.Records) + len(r.Items); {
	case r.Format != formatOf(r.Items):
		return fmt.Errorf("format %.40q, want %s: %w", r.Format, formatOf(r.Items), ErrReport)
	case !has(Archive) || !has(Unit) || len(r.Group) > maxMembers:
		return fmt.Errorf("a group of %d: want somebody of the archive and somebody of the unit, and at most %d: %w", len(r.Group), maxMembers, ErrReport)
	case !plain(r.Opinion, maxOpinion):
		return fmt.Errorf("opinion of %d bytes: say in 1 to %d why the records are kept or destroyed: %w", len(r.Opinion), maxOpinion, ErrReport)
	case verdicts == 0 || verdicts > MaxRecords:
		return fmt.Errorf("%d records: want 1 to %d, and several reports for more: %w", verdicts, MaxRecords, ErrReport)
	}
	for _, m := range r.Group {
		if !plain(m.Name, maxName) || !plain(m.Of, maxName) || m.Side != Archive && m.Side != Unit {
			return fmt.Errorf("member %.80q of %.80q, side %.20q: want a name, an organisation, and %s or %s: %w", m.Name, m.Of, m.Side, Archive, Unit,
				ErrReport)
		}
	}
	seen := map[string]bool{}
	for _, v := range r.Records {
		if err := v.check(seen[v.Number]); err != nil {
			return err
		}
		seen[v.Number] = true
	}
	return r.checkItems(seen)
}

func (v Verdict) check(repeated bool) error {
	if !plain(v.Number, maxName) || repeated || v.Reason != "" && !plain(v.Reason, maxReason) ||
		v.KeepUntil != Destroy && v.KeepUntil != Permanent && (v.KeepUntil < 2000 || v.KeepUntil > 9999) {
		return fmt.Errorf("record %.80q, to be kept until %d: want each number once, with a year and a short reason: %w", v.Number, v.KeepUntil, ErrReport)
	}
	return nil
}

// plain reports whether s is text of some length for people.
func plain(s string, limit int) bool {
	control := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
	return strings.TrimSpace(s) != "" && len(s) <= limit && utf8.ValidString(s) && !strings.ContainsFunc(s, control)
}

// Header names the columns of a list, of which [ReadList] reads the first three.
func Header() []string {
	return []string{"登记号 number", "结论 verdict", "理由 reason", "单位 unit", "题名 title", "形成年度 formed", "保管期限 retention", "到期 until"}
}

// ReadList reads a list that officers have filled in, as CSV or a workbook: registration number or ID of an item, verdict and perhaps a reason. A verdict is 销毁 or destroy,
// 永久 or permanent, or so many years from the given one on (10 or 10年). Other columns are for people.
func ReadList(from io.Reader, year int) (records []Verdict, err error) {
	text, err := io.ReadAll(io.LimitReader(from, maxListBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxListBytes {
		return nil, fmt.Errorf("list of more than %d bytes: %w", maxListBytes, ErrReport)
	}
	if len(text) == 0 {
		return nil, nil
	}
	budget := table.Budget(table.MaxMemory)
	sheets, err := table.Read(context.Background(), text, &budget)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrReport, err)
	}
	visible := slices.IndexFunc(sheets, func(s table.Sheet) bool { return !s.Hidden })
	if visible < 0 {
		return nil, nil
	}
	for _, row := range sheets[visible].Rows {
		row = append(row, "", "", "")
		v := Verdict{Number: typed.Code(row[0]), Reason: strings.TrimSpace(row[2])}
		if v.Number == "" {
			continue
		}
		v.KeepUntil, err = readVerdict(typed.Compact(row[1]), year)
		switch {
		case err == nil:
			records = append(records, v)
		case len(records) > 0 || registrationNumber.MatchString(v.Number) || unicode.IsDigit([]rune(v.Number)[0]) && row[1] != "":
			return nil, fmt.Errorf("record %.80s: %w", v.Number, err)
		}
	}
	return records, nil
}

// registrationNumber tells the first record from the titles and headings above it.
var registrationNumber = regexp.MustCompile(`^[0-9]{6}-`)

func readVerdict(s string, year int) (int, error) {
	switch strings.ToLower(s) {
	case "销毁", "destroy":
		return Destroy, nil
	case "permanent":
		return Permanent, nil
	}
	term, _ := typed.ParseTerm(s)
	if term == typed.Permanent && !strings.EqualFold(s, "Y") { // which may mean yes
		return Permanent, nil
	}
	years := int(term)
	if years < 1 {
		return 0, fmt.Errorf("verdict %.40q: want 销毁 (destroy), 永久 (permanent), or for how many years it is kept from now on: %w", s, ErrReport)
	}
	return year + years, nil
}
