package record

import (
	"cmp"
	"fmt"
	"io"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

type transferView struct {
	ID        string               `json:"id"`
	State     string               `json:"state"`
	Unit      string               `json:"unit"`
	UnitName  string               `json:"unit_name"`
	Count     uint32               `json:"count"`
	Reason    string               `json:"reason,omitempty"`    // of the opening opinion
	Statement string               `json:"statement,omitempty"` // SHA-256 of what both sides sign
	Steps     []transferStepView   `json:"steps"`
	Records   []transferRecordView `json:"records,omitempty"`

	WithoutUnit bool `json:"without_unit,omitempty"` // it has ended, and signs nothing
}

type transferStepView struct {
	State string `json:"state"`
	At    string `json:"at"`
	By    string `json:"by,omitempty"`
	Note  string `json:"note,omitempty"`
}

type transferRecordView struct {
	Number   string                `json:"number"`
	Title    string                `json:"title"`
	Files    uint64                `json:"files"`
	Bytes    uint64                `json:"bytes"`
	Due      string                `json:"due,omitempty"`
	Opening  string                `json:"opening,omitempty"`
	Result   string                `json:"result,omitempty"`
	Findings []transferFindingView `json:"findings,omitempty"`
	Omitted  uint32                `json:"findings_omitted,omitempty"`
	LeftOut  uint32                `json:"left_out_items,omitempty"` // of a superseded record: only these are transferred
}

type transferFindingView struct {
	Item    string `json:"item"`
	Code    string `json:"code"`
	Result  string `json:"result"`
	Path    string `json:"path,omitempty"`
	Chinese string `json:"zh-CN"`
	English string `json:"en"`
}

func transferViewOf(x *nodepb.CustodyTransfer) transferView {
	v := transferView{ID: x.GetId(), State: x.GetState(), Unit: x.GetUnit(), UnitName: x.GetUnitName(), Count: x.GetCount(), Reason: x.GetReason(),
		Statement: x.GetStatement(), Records: transferRecordViews(x.GetRecords()), WithoutUnit: x.GetWithoutUnit()}
	for _, s := range x.GetSteps() {
		v.Steps = append(v.Steps, transferStepView{s.GetState(), term.Instant(s.GetAtMillis()), s.GetBy(), s.GetNote()})
	}
	return v
}

func transferRecordViews(all []*nodepb.TransferRecord) []transferRecordView {
	views := []transferRecordView{}
	for _, r := range all {
		v := transferRecordView{Number: r.GetNumber(), Title: r.GetTitle(), Files: r.GetFiles(), Bytes: r.GetSizeBytes(), Due: cli.FormatDay(r.GetDueMillis()),
			Opening: r.GetOpening(), Result: r.GetResult(), Omitted: r.GetFindingsOmitted(), LeftOut: r.GetLeftOutItems()}
		for _, f := range r.GetFindings() {
			v.Findings = append(v.Findings, transferFindingView{f.GetItem(), f.GetCode(), f.GetResult(), f.GetPath(), f.GetChinese(), f.GetEnglish()})
		}
		views = append(views, v)
	}
	return views
}

// transferNext says for each state what it waits for.
var transferNext = map[string]string{
	registry.TransferOpened:     "the unit gives its opinion with `dengbei record transfer opinion`",
	registry.TransferInspecting: "the centre reads the stored bytes",
	registry.TransferFailed:     "deal with the findings, then `dengbei record transfer inspect`, `opinion` or `withdraw`",
	registry.TransferInspected:  "the unit signs with `dengbei record transfer sign`",
	registry.TransferSigned:     "two officers accept with `dengbei record transfer accept`",
	registry.TransferComplete:   "the archive has custody",
	registry.TransferWithdrawn:  "the unit keeps custody",
}

func (v transferView) text(w io.Writer) {
	next := transferNext[v.State]
	if v.WithoutUnit {
		next = cmp.Or(map[string]string{registry.TransferOpened: "run `dengbei record transfer inspect`", registry.TransferInspected: transferNext[registry.TransferSigned]}[v.State], next)
	}
	fmt.Fprintf(w, "transfer (移交)\t%s\nunit\t%s %s\nstate\t%s: %s\n", v.ID, term.Safe(v.Unit), term.Safe(v.UnitName), v.State, next)
	if v.Statement != "" {
		fmt.Fprintf(w, "statement\t%s\n", v.Statement)
	}
	for _, s := range v.Steps {
		fmt.Fprintf(w, "%s\t%s by %s %s\n", s.At, s.State, term.Safe(s.By), term.Safe(s.Note))
	}
	for _, r := range v.Records {
		fmt.Fprintf(w, "%s\t%s: opinion %s, inspection %s\n", r.Number, term.Safe(r.Title), cmp.Or(r.Opening, "none"), cmp.Or(r.Result, "none"))
		if r.LeftOut > 0 {
			fmt.Fprintf(w, "\tonly the items that its amendment left out: %d\n", r.LeftOut)
		}
		for _, f := range r.Findings {
			fmt.Fprintf(w, "\t%s %s %s: %s\n", f.Result, f.Item, term.Safe(f.Path), term.Safe(f.English))
		}
		if r.Omitted > 0 {
			fmt.Fprintf(w, "\tand %d more findings\n", r.Omitted)
		}
	}
}
