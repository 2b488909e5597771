package fournature

import "slices"

// Statement is what a centre has said once about the checks that are the same for every submission.
type Statement struct {
	Scanner string // for 4-1 and 4-2, while no scanner is configured
	Process string // for 4-7
	Officer string
	Date    string // as 2027-12-31
}

// statementCode is that of the finding that cites a statement. Released readers refuse a new field.
const statementCode = "standing_statement"

func (f Finding) cites() bool { return f.Code == statementCode }

// Stated reports whether an item is unchecked, and cites the centre's standing statement in place of asking an officer.
func (i *ItemResult) Stated() bool {
	return i.Settled() == Open && slices.ContainsFunc(i.Findings, Finding.cites)
}

func (r *Report) stated() (count int) {
	for n := range r.Items {
		if r.Items[n].Stated() {
			count++
		}
	}
	return count
}

// Statable reports whether a statement may cover an item: it did not run, no officer has judged it, and the scheme does not wait for it.
func (i *ItemResult) Statable() bool {
	notRun := i.Code == string(needEngine) || i.ID == "4-7" && i.Code == string(needPerson)
	return notRun && i.Result == Open && !i.Blocking && len(i.Confirmations) == 0
}

// Cite makes the report cite s in place of any earlier statement. No result changes, so neither does what a policy accepts.
func (r *Report) Cite(s Statement) {
	for n := range r.Items {
		i, said := &r.Items[n], s.Scanner
		if i.ID == "4-7" {
			said = s.Process
		}
		if i.Findings = slices.DeleteFunc(i.Findings, Finding.cites); i.Statable() && said != "" {
			i.note(statementCode, -1, "", map[string]string{"text": said, "officer": s.Officer, "date": s.Date})
		}
	}
}
