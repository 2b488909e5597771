package transfer

import (
	"cmp"
	"context"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A superseded record enters a transfer with the items that its amendment has left out. The transfer keeps their ordinals, so that a later
// withdrawal does not change what was signed.

func isPart(in *registrypb.TransferredRecord) bool { return len(in.GetLeftOut()) > 0 }

// takes reports whether an item of a record belongs to its transfer.
func takes(in *registrypb.TransferredRecord, ordinal int) bool {
	return !isPart(in) || registry.InRanges(in.GetLeftOut(), ordinal)
}

func (s *Service) hasLeftOut(seq uint64) bool {
	rec, _ := s.c.Ledger.State().RecordBySeq(seq) // the registry refuses an unknown one
	return len(registry.RemainingItems(rec)) > 0
}

// part is what a transfer takes of a superseded record. Its figures are sealed with the inspection, since they outlive the item list.
type part struct {
	Items     int      `json:"items"`
	Files     uint64   `json:"files"`
	SizeBytes uint64   `json:"size_bytes"`
	Fonds     []string `json:"fonds,omitempty"`
	Retention []string `json:"retention,omitempty"`
	Years     [2]int   `json:"years"`

	rows  []item.Row
	files []item.File
}

// readPart returns nil for a record that is transferred as a whole.
func (s *Service) readPart(ctx context.Context, in *registrypb.TransferredRecord) (*part, error) {
	rec, err := s.c.Ledger.State().RecordBySeq(in.GetSeq())
	if err != nil || !isPart(in) {
		return nil, err
	}

	var sum item.Contents
	files := map[item.File]bool{} // whether an item that is not destroyed has it
	err = s.c.Lists.EachRegistered(ctx, rec, func(id item.ID, it *item.Item) error {
		if !it.Accompanying && takes(in, id.Ordinal) {
			sum.Add(it)
			sum.AddRow(it, recordinfo.TitleWithheld(it))
			for _, f := range it.Files {
				files[f] = files[f] || registry.ItemDestroyedAt(rec, id.Ordinal) == 0
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	p := &part{Files: uint64(len(files))}
	for f, isKept := range files {
		if p.SizeBytes += uint64(f.SizeBytes); isKept {
			p.files = append(p.files, f)
		}
	}
	p.Items, p.Fonds, p.Retention, p.Years, p.rows = sum.Items, sum.Fonds, sum.Retention, [2]int{sum.FirstYear, sum.LastYear}, sum.Rows
	return p, nil
}

// showPart gives the view of a superseded record the figures of its part, which is nil before the inspection.
func (s *Service) showPart(ctx context.Context, v *nodepb.TransferRecord, in *registrypb.TransferredRecord, p *part) {
	if !isPart(in) {
		return
	}
	if p == nil {
		p, _ = s.readPart(ctx, in) // the inspection reports a list that cannot be read
	}
	p = cmp.Or(p, &part{})
	v.Files, v.SizeBytes, v.LeftOutItems = p.Files, p.SizeBytes, uint32(p.Items)
}

// contents is [recordinfo.Reader.Contents] for the records of a transfer. Left-out items follow the others.
func (s *Service) contents(ctx context.Context, x *registrypb.Transfer, all []*registrypb.Record) (*item.Contents, []*nodepb.LaterEvent) {
	var whole []*registrypb.Record
	for i, in := range x.GetRecords() {
		if !isPart(in) {
			whole = append(whole, all[i])
		}
	}
	sum, unlisted := s.c.Records.Contents(ctx, whole...)
	if sum == nil {
		return nil, unlisted
	}

	for _, in := range x.GetRecords() {
		if !isPart(in) {
			continue
		}
		p, err := s.readPart(ctx, in)
		if err != nil {
			unlisted = append(unlisted, &nodepb.LaterEvent{Kind: "list_unread", Subject: in.GetNumber()})
			o, _ := s.outcomeOf(x, in.GetSeq()) // without it the totals are not known
			p = o.Part
		}
		if p == nil {
			return nil, unlisted
		}
		sum.Merge(&item.Contents{Items: p.Items, Fonds: p.Fonds, Retention: p.Retention, FirstYear: p.Years[0], LastYear: p.Years[1], Rows: p.rows})
	}

	s.c.Records.DropPartial(sum, all)
	return sum, unlisted
}
