package retrieval

import (
	"context"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// maxCovered is how many items each list of a request names, if the request itself names none.
const maxCovered = 50

// describeCovered tells the approver of a request for records, files or more what she would be told of their items if it named them.
func (s *Service) describeCovered(ctx context.Context, a *asked, v *nodepb.Use) {
	if v.GetRequest() == nil || rpc.CallerOf(ctx).Subject.Has(identity.Registrant) { // who decides on nothing
		return
	}

	g := a.grant()
	records := s.firstCovered(ctx, g)
	for _, rec := range records {
		unread := s.describeCoveredIn(ctx, &g, rec, v)
		if unread != nil && rec.GetImport() != nil { // it may have unchecked volumes; describeLabels answers for the labels
			v.MoreRestricted = true
		}
	}
}

// firstCovered returns the records that a request names, or the first of a wide one, of which [Service.describeWideLabels] says whether
// there are more.
func (s *Service) firstCovered(ctx context.Context, g grant) (records []*registrypb.Record) {
	numbers := g.selections[0].GetNumbers()
	for _, number := range numbers {
		if rec, err := s.recordWithItems(ctx, number); err == nil {
			records = append(records, rec)
		}
	}
	if len(numbers) > 0 {
		return records
	}

	found, err := s.selected(ctx, g, s.ledger.State().Size())
	if err != nil {
		return nil
	}
	for _, seq := range found.records[:min(len(found.records), maxRecordsRead)] {
		if rec, err := s.ledger.State().RecordBySeq(seq); err == nil {
			records = append(records, rec)
		}
	}
	return records
}

func (s *Service) describeCoveredIn(ctx context.Context, g *grant, rec *registrypb.Record, v *nodepb.Use) error {
	if storage.NotDestroyed(rec) != nil { // nothing of it is given out
		return nil
	}
	withheld, err := s.search.Withheld(ctx, rec)
	if err != nil {
		return err
	}
	volumes, err := s.lists.UncheckedVolumes(ctx, rec)
	if err != nil {
		return err
	}
	scanEnded, err := recordinfo.EndedScans(s.ledger.State(), rec)
	if err != nil {
		return err
	}

	unchecked := slices.Sorted(slices.Values(slices.Concat(volumes...)))
	differs, _ := recordinfo.ConversionDiffers(s.ledger.State(), rec.GetSeq()) // getting the item reports the error
	caller, fonds := s.records.Caller(ctx, visibility.Look), s.fondsIn(g, rec)
	hasRoom := func(listed int) bool {
		v.MoreRestricted = v.GetMoreRestricted() || listed >= maxCovered
		return listed < maxCovered
	}

	return s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		ordinal := c.ID.Ordinal
		isCovered := !c.Item.Accompanying && s.inFonds(rec, c.Item.Fonds, fonds) && wantsSomeFile(g.selections[0], c.Item)
		mayLeave := !c.Destroyed() && !withheld.Has(ordinal)
		if !isCovered || !mayLeave || !caller.Decide(visibility.Of(rec, ordinal, c.Item)).Allows(visibility.Description) {
			return nil
		}

		// A restore gives the registered files, so a new scan does not lift this warning.
		if _, isUnchecked := slices.BinarySearch(unchecked, ordinal); isUnchecked && hasRoom(len(v.GetUncheckedItems())) {
			v.UncheckedItems = append(v.UncheckedItems, c.ID.String())
		}
		if scanEnded[ordinal] != nil && hasRoom(len(v.GetScanEndedItems())) {
			v.ScanEndedItems = append(v.ScanEndedItems, c.ID.String())
		}

		it := c.Description
		isLabelled := it.Restricted || it.TradeSecret || it.Opening == intake.OpeningControlled
		if (isLabelled || differs) && hasRoom(len(v.GetItems())) {
			x := itemlist.View(c.ID, it)
			x.Files, x.ConversionDiffers = nil, differs
			v.Items = append(v.Items, x)
		}
		return nil
	})
}

// wantsSomeFile reports whether a selection of records means a file of an item. It cannot tell the digest of a container, so any digest
// may be that.
func wantsSomeFile(selection *nodepb.Selection, it *item.Item) bool {
	isDigest := func(file string) bool {
		_, err := digest.Parse(file)
		return err == nil
	}
	isWanted := func(f item.File) bool {
		sha256, _ := digest.Parse(f.SHA256) // a zero digest matches nothing
		sm3, _ := digest.Parse(digest.SM3.String() + ":" + f.SM3)
		if f.Container != "" && (use.Wanted(selection, f.Container) || slices.ContainsFunc(selection.GetFiles(), isDigest)) {
			return true
		}
		return use.Wanted(selection, f.FullPath(), sha256, sm3) || use.Wanted(selection, intake.StoredPath(f.FullPath()))
	}
	return len(selection.GetFiles()) == 0 || slices.ContainsFunc(it.Files, isWanted)
}
