package retrieval

import (
	"context"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// maxUnsearched is how many records with unsearched pages a request names.
const maxUnsearched = 20

// describePages tells the approver of a reader's request which pages need a person's look. For opened items the review has told it.
func (s *Service) describePages(ctx context.Context, a *asked, v *nodepb.Use) {
	isLive := v.GetState() == "open" || v.GetState() == "approved"
	if !isLive || a.byUnit() || v.GetOpened() {
		return
	}

	selection := v.GetRequest().GetSelection()
	for _, id := range selection.GetItems() {
		if found, err := s.entries(ctx, id); err == nil { // otherwise it is not shown or given out either
			s.describeItemPages(ctx, found[0], v)
		}
	}
	if len(selection.GetItems()) == 0 {
		s.describeCovered(ctx, a, v)
	}

	// No officer has looked through an import, and its inspection has read only the first pages of each item.
	named := 0
	for _, rec := range s.wholeImports(ctx, selection) {
		if named < maxUnsearched && s.search.Unsearched(ctx, rec.GetSeq(), 0) {
			v.Unsearched, named = append(v.Unsearched, rec.GetNumber()), named+1
		}
	}
	v.Unsearched = slices.DeleteFunc(v.GetUnsearched(), func(name string) bool { return slices.Contains(v.GetUnread(), name) })
}

func (s *Service) describeItemPages(ctx context.Context, c *itemlist.Current, v *nodepb.Use) {
	id, ordinal := c.ID.String(), c.ID.Ordinal
	if ended, err := recordinfo.EndedScans(s.ledger.State(), c.Record); err != nil || ended[ordinal] != nil {
		v.ScanEndedItems = append(v.ScanEndedItems, id)
	}
	if c.Renditions[0].Replaced || c.Record.GetImport() == nil {
		return
	}

	if s.lists.InUncheckedVolume(ctx, c.Record, ordinal) {
		v.UncheckedItems = append(v.UncheckedItems, id)
	}
	if s.search.Unsearched(ctx, c.Record.GetSeq(), ordinal) {
		v.Unsearched = append(v.Unsearched, id)
	}
}

// wholeImports returns the imported records that a selection may cover without naming their items.
func (s *Service) wholeImports(ctx context.Context, selection *nodepb.Selection) (all []*registrypb.Record) {
	state := s.ledger.State()
	for _, number := range selection.GetNumbers() {
		if rec, err := state.RecordByNumber(number); err == nil && rec.GetImport() != nil {
			all = append(all, rec)
		}
	}
	if len(use.Numbers(selection)) > 0 || selection.GetCase() != "" { // an import belongs to no case
		return all
	}

	for _, centre := range state.Kept(s.cfg.Centre) {
		_ = state.Imported(centre, 0, func(rec *registrypb.Record) bool { // a registry that cannot be read gives nothing out
			if unit := selection.GetUnit(); registry.MayHaveItemsInForce(rec) && (unit == "" || unit == registry.CurrentUnit(rec)) {
				all = append(all, rec)
			}
			return true
		})
	}
	if selection.GetFonds() == "" {
		return all
	}
	mayHaveFonds := s.records.MayHaveFonds(ctx, selection.GetFonds())
	return slices.DeleteFunc(all, func(rec *registrypb.Record) bool { return !mayHaveFonds(rec) })
}

// checkNoScanEnded refuses an item under a reader's request that was approved before one of its new scans was cancelled or purged.
// An opening ends by itself.
func (s *Service) checkNoScanEnded(a *asked, c *itemlist.Current) error {
	if a.byUnit() || a.isOpened() {
		return nil
	}

	ended, err := recordinfo.EndedScans(s.ledger.State(), c.Record)
	if ended[c.ID.Ordinal].GetAtMillis() > a.GetDecision().GetDecidedAtMillis() {
		return message.New("scan.ended", "item", c.ID.String()).Wrap(rpc.ErrDenied)
	}
	return err
}
