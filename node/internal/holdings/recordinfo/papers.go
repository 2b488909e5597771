package recordinfo

import (
	"context"
	"encoding/json"

	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/papers/form"
	"dengbei/registry/registrypb"
)

// Sealed fields that papers are printed from.
const (
	SealedIssuer   = "issuer"   // of a record: the authority's name at its registration
	SealedHandover = "handover" // of a record: what its forms need from its bag, which a disposal deletes; a [nodepb.SubmittedPackage] as JSON
	SealedHistory  = "history"  // of a submission's first record: its receipt and decision, as JSON
	SealedOutcome  = "outcome"  // of the event of a transfer's inspection, as JSON
	SealedLayout   = "layout"   // of a record or a transfer's step: [BriefLayout], or nothing up to release 0.3
	SealedFigures  = "figures"  // of a block: [Figures] as JSON
)

// BriefLayout has a certificate print on one page, and the forms on two.
const BriefLayout = "brief"

// Brief reports whether the papers of a record have [BriefLayout].
func (s *Reader) Brief(rec *registrypb.Record) bool {
	if registry.Blocked(rec) {
		return s.KeptFigures(rec.GetSeq()).Brief
	}
	hidden, err := s.c.Keys.OpenHidden(rec.GetContent().GetSealed())
	return err != nil || hidden.Fields[SealedLayout] == BriefLayout // a paper without the hidden fields is not the signed one anyway
}

// Figures are the counts and results that signed papers state about a record. They outlive its purge, so they hold no text about it.
type Figures struct {
	Files      uint64            `json:"files"`
	SizeBytes  uint64            `json:"size_bytes"`
	Items      int               `json:"items,omitempty"`
	Years      [2]int            `json:"years,omitzero"`
	Retention  []string          `json:"retention,omitzero"` // terms of its items; nil if they were not kept, as by release 0.6
	Decider    string            `json:"decider,omitempty"`  // name of the officer who accepted it
	Checks     map[string]string `json:"checks"`             // results of its submission's inspection, by item
	Inspection []byte            `json:"inspection"`         // ID of the event that Transfer is from
	Brief      bool              `json:"brief,omitempty"`    // see [Reader.Brief]
	Transfer   struct {
		Result  fournature.Result            `json:"result"`
		Opening string                       `json:"opening"`
		Items   map[string]fournature.Result `json:"items"`
	} `json:"transfer"`
}

// ReadFigures returns those of a record that is about to be blocked. What cannot be read is left out: nothing may hold up a block.
func (s *Reader) ReadFigures(ctx context.Context, rec *registrypb.Record) Figures {
	f := Figures{Checks: s.Checks(ctx, rec), Brief: s.Brief(rec)}
	_, f.Files, f.SizeBytes = TitleOf(s.c.Keys, rec)
	var history struct{ Decision intake.Decision }
	if hidden, err := s.c.Keys.OpenRecord(rec); err == nil && json.Unmarshal([]byte(hidden.Fields[SealedHistory]), &history) == nil {
		f.Decider = history.Decision.Name
	}
	if c := s.Summary(ctx, rec); c != nil {
		f.Items, f.Years = c.Items, [2]int{c.FirstYear, c.LastYear}
		f.Retention = append([]string{}, c.Retention...)
	}
	e, _ := s.c.Ledger.State().NewestEvent(rec.GetSeq(), life.TransferInspected)
	if hidden, err := s.c.Keys.OpenHidden(e.GetSealed()); err == nil && json.Unmarshal([]byte(hidden.Fields[SealedOutcome]), &f.Transfer) == nil {
		f.Inspection = e.GetId()
	}
	return f
}

// KeptFigures returns the figures that were sealed with a record's block, or none.
func (s *Reader) KeptFigures(seq uint64) (f Figures) {
	p, _ := s.c.Ledger.State().Purge(seq)
	if hidden, err := s.c.Keys.OpenHidden(p.GetBlock().GetSealed()); err != nil || json.Unmarshal([]byte(hidden.Fields[SealedFigures]), &f) != nil {
		return Figures{}
	}
	return f
}

// Checks returns the results of the inspection that a record was registered with, by item; nil if the report cannot be read.
func (s *Reader) Checks(ctx context.Context, rec *registrypb.Record) map[string]string {
	text, err := s.c.Repositories.InspectionReport(ctx, rec)
	if err != nil {
		return nil
	}
	report, err := fournature.ParseReport(text)
	if err != nil {
		return nil
	}
	return form.ResultsOf[string](form.ChecksOf(report))
}
