package imports

import (
	"fmt"
	"io"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

type changeCountsView struct {
	Fields         uint64 `json:"fields"`
	Emptied        uint64 `json:"emptied"`
	Corrected      uint64 `json:"corrected"`
	ShortenedTerms uint64 `json:"shortened_terms"`
	NewFiles       uint64 `json:"new_files"`
	ReplacedScans  uint64 `json:"replaced_scans"`
	StaffWork      uint64 `json:"staff_work"`
	Earlier        uint64 `json:"earlier"`
	Left           uint64 `json:"left"`
}

func changeCountsOf(x *nodepb.ImportChangeCounts) *changeCountsView {
	if x == nil {
		return nil
	}
	return &changeCountsView{
		x.GetFields(), x.GetEmptied(), x.GetCorrected(), x.GetShortenedTerms(), x.GetNewFiles(), x.GetReplacedScans(), x.GetStaffWork(),
		x.GetEarlier(), x.GetLeft(),
	}
}

func (v *changeCountsView) text(w io.Writer) {
	fmt.Fprintf(w, "fields that only the source has changed: %d; a take-over would empty %d, replace %d corrected ones and shorten %d terms\n",
		v.Fields, v.Emptied, v.Corrected, v.ShortenedTerms)
	if v.NewFiles > 0 {
		fmt.Fprintf(w, "items with other files: %d; in %d these would replace a scan that was added later\n", v.NewFiles, v.ReplacedScans)
	}
	if v.Earlier > 0 {
		fmt.Fprintf(w, "of these, items that go back to a value or file that they have had, which takes --with-earlier: %d\n", v.Earlier)
	}
	if v.Left > 0 {
		fmt.Fprintf(w, "items that a take-over leaves as they are: %d\n", v.Left)
	}
	if v.StaffWork > 0 {
		fmt.Fprintf(w, "items that keep a correction or scan by staff: %d\n", v.StaffWork)
	}
}

type changeView struct {
	Item         string            `json:"item"`
	Fields       []fieldChangeView `json:"fields"`
	ShortensTerm bool              `json:"shortens_term"`
	Files        bool              `json:"files"`
	ReplacedScan string            `json:"replaced_scan,omitempty"`
	Kept         []fieldChangeView `json:"kept,omitempty"`
	KeptScan     string            `json:"kept_scan,omitempty"`
	EarlierFiles bool              `json:"earlier_files,omitempty"`
	Left         string            `json:"left,omitempty"`
}

type fieldChangeView struct {
	Name      string `json:"name"`
	From      string `json:"from"`
	To        string `json:"to"`
	Corrected bool   `json:"corrected"`
	Earlier   bool   `json:"earlier"`
	Conflict  bool   `json:"conflict,omitempty"`
}

func changeOf(x *nodepb.ImportChange) *changeView {
	if x == nil {
		return nil
	}

	v := &changeView{Item: x.GetItem(), Fields: []fieldChangeView{}, ShortensTerm: x.GetShortensTerm(), Files: x.GetFiles()}
	v.EarlierFiles, v.Left = x.GetEarlierFiles(), x.GetLeft()
	for _, f := range x.GetFields() {
		v.Fields = append(v.Fields, fieldChangeOf(f))
	}
	for _, f := range x.GetKept() {
		v.Kept = append(v.Kept, fieldChangeOf(f))
	}

	if v.Files && x.GetScannedByStaff() {
		v.KeptScan = x.GetLastScan()
	} else if v.Files {
		v.ReplacedScan = x.GetLastScan()
	}
	return v
}

func fieldChangeOf(f *nodepb.ImportFieldChange) fieldChangeView {
	return fieldChangeView{f.GetName(), f.GetFrom(), f.GetTo(), f.GetCorrected(), f.GetEarlier(), f.GetConflict()}
}

func (v *changeView) text(w io.Writer) {
	for _, f := range v.Fields {
		note := ""
		if f.Earlier {
			note = " (undoes a correction; only with --with-earlier)"
		} else if f.Corrected {
			note = " (replaces a correction)"
		}
		fmt.Fprintf(w, "    %s: “%s” → “%s”%s\n", term.Safe(f.Name), term.Safe(f.From), term.Safe(f.To), note)
	}
	for _, f := range v.Kept {
		note := "staff's correction stays"
		if f.Conflict {
			note = "staff and the source have both changed it, so the item is left to an officer"
		}
		fmt.Fprintf(w, "    %s: “%s”, in the source “%s” (%s)\n", term.Safe(f.Name), term.Safe(f.From), term.Safe(f.To), note)
	}

	if v.Left != "" {
		fmt.Fprintf(w, "    a take-over leaves it: %s\n", message.Code("left."+v.Left).Label("en"))
		return
	}
	if v.EarlierFiles {
		fmt.Fprintln(w, "    it has had these files before, and goes back to them only with --with-earlier")
	}
	if v.KeptScan != "" {
		fmt.Fprintln(w, "    staff's pages stay, and the source's changes to other pages are taken")
	}
	if v.ShortensTerm {
		fmt.Fprintln(w, "    it may be due for destruction earlier")
	}
	if v.ReplacedScan != "" {
		fmt.Fprintf(w, "    its files would replace the later scan %s\n", v.ReplacedScan)
	}
}
