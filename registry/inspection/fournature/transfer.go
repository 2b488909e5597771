package fournature

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"dengbei/registry/intake"
	"dengbei/registry/internal/beijing"
	"dengbei/registry/text/typed"
)

// CustodyChange makes an inspection that of a transfer to the archive (移交进馆): of a record that the centre has stored since its registration.
type CustodyChange struct {
	Opening    string    // the unit's opinion, which replaces the registered one; empty = it gives none now
	Case       bool      // the record was submitted as part of a case (办件)
	ReceivedAt time.Time // when the centre received it
}

// Elements of an e-government case.
const (
	elementCompleted = "办结时间"
	elementCaseID    = "办件编号"
	elementArchived  = "归档时间"
	elementOpening   = "开放利用意见"
)

// formCase begins [intake.Record.Form] of a package that holds a case.
const formCase = "case"

// applied returns a submission with the unit's opinion.
func (c *CustodyChange) applied(s *intake.Submission) *intake.Submission {
	if c == nil || c.Opening == "" {
		return s
	}
	changed := *s
	changed.Records = slices.Clone(s.Records)
	for i := range changed.Records {
		changed.Records[i].Opening = c.Opening
	}
	return &changed
}

// firstValue returns the first value of an element in the first description that has one.
func firstValue(name string, descriptions ...[]intake.Element) string {
	for _, elements := range descriptions {
		for _, e := range elements {
			if v := strings.TrimSpace(e.Value); e.Name == name && v != "" {
				return v
			}
		}
	}
	return ""
}

// caseRules holds an item, or a record without items, to 国办发〔2023〕26号. What an item does not say, its record may.
func (in *inspection) caseRules(o *Described) {
	r := &in.p.Submission.Records[o.Record]
	value := func(name string) string { return firstValue(name, o.Elements, r.Metadata) }
	in.archivedInTime(o, value(elementCompleted), value(elementArchived))
	if in.opt.Custody == nil {
		return
	}
	i := in.described.looked("X-4")
	switch {
	case r.Opening != "" || value(elementOpening) != "":
	case in.opt.Custody.Case || strings.HasPrefix(r.Form, formCase) || value(elementCompleted) != "" || value(elementCaseID) != "":
		i.find("case_without_opening", Warn, o.Record, o.Path, nil)
	default:
		i.find("transfer_without_opening", Warn, o.Record, o.Path, nil)
	}
}

// archivedInTime is article 9: a case is archived by 30 June of the year after its completion. Unless its metadata give the day, it was archived
// when the centre received it.
func (in *inspection) archivedInTime(o *Described, completed, archived string) {
	day, ok := typed.ParseDate(completed)
	if !ok {
		return
	}
	at := in.opt.Now
	if stated, ok := typed.ParseDate(archived); ok {
		at = stated.Start(beijing.Zone)
	} else if in.opt.Custody != nil {
		at = in.opt.Custody.ReceivedAt
	}
	deadline := time.Date(day.Year+cmp.Or(in.opt.CaseYears, 1), time.June, 30, 0, 0, 0, 0, beijing.Zone)
	if !at.Before(deadline.AddDate(0, 0, 1)) {
		in.described.looked("1-5").find("case_late", Warn, o.Record, o.Path, map[string]string{
			"completed": day.String(), "deadline": deadline.Format(time.DateOnly), "archived": at.In(beijing.Zone).Format(time.DateOnly),
		})
	}
}
