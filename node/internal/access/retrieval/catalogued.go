package retrieval

import (
	"context"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A restore with a catalogue gives out the holdings as they are now, rather than the records as they were registered: the files of the items
// in force, and then a row for each item. See docs/formats/restored.md.

// keepInForce narrows the records of such a restore to those that may have items in force, and adds the records with their new scans. The
// centre's own conversions are left out: they repeat their originals, and can be made again.
func (s *Service) keepInForce(records map[uint64]payload, before uint64) error {
	selected := len(records)
	lineage := s.ledger.State().Lineage()
	var scans []*registrypb.Record
	for seq := range records {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return err
		}
		o, err := s.lists.Original(rec)
		if err != nil {
			return err
		}
		if o.Record != nil && !o.ByUnit || !registry.MayHaveItemsInForce(rec) && !registry.Blocked(rec) { // a blocked one is refused later
			delete(records, seq)
			continue
		}

		for _, some := range lineage.Scans(rec) {
			scans = append(scans, some.Record)
		}
	}

	for _, rec := range scans {
		if rec.GetSeq() < before && registry.MayHaveItemsInForce(rec) {
			hidden, _ := s.keys.OpenRecord(rec) // only for an estimate
			files, sizeBytes := hidden.Payload()
			records[rec.GetSeq()] = payload{files, sizeBytes}
		}
	}
	if selected > 0 && len(records) == 0 {
		return message.New("use.none_in_force").Wrap(rpc.ErrNotFound)
	}
	return lineage.Err()
}

// leaving is what such a restore takes of a record and its scans.
type leaving struct {
	items  []*itemlist.Current // that have a row in the catalogue
	closed map[fileOf]error    // files that are not given out, because of any item that has them
}

// fileOf names a file of an item by the position of its record and its path in the restore.
type fileOf struct {
	seq  uint64
	path string
}

// leavingPath returns the path of a file in the restore. A container becomes a folder.
func leavingPath(f item.File) string {
	if f.Container == "" {
		return pathInBag(f)
	}
	return pathInBag(f) + "/" + f.Path
}

func (l *leaving) close(e *itemlist.Entry, why error) {
	for i := 0; why != nil && i < len(e.Item.Files); i++ {
		l.closed[fileOf{e.Record.GetSeq(), leavingPath(e.Item.Files[i])}] = why
	}
}

// leavingOf reads the items of a record, or for a record of scans those of the records with their items.
func (s *Service) leavingOf(ctx context.Context, rec *registrypb.Record, g *grant) (*leaving, error) {
	l := &leaving{closed: map[fileOf]error{}}
	if rec.GetScanOf() == nil {
		return l, s.addLeaving(ctx, l, rec, g)
	}

	o, err := s.lists.Original(rec)
	if err != nil {
		return nil, err
	}
	for _, part := range o.Parts() {
		original, err := s.ledger.State().RecordBySeq(part.Record.GetSeq()) // with its block
		if err == nil && (len(o.Parts()) == 1 || registry.MayHaveItemsInForce(original)) {
			err = s.addLeaving(ctx, l, original, g)
		}
		if err != nil {
			return nil, err
		}
	}
	return l, nil
}

func (s *Service) addLeaving(ctx context.Context, l *leaving, rec *registrypb.Record, g *grant) error {
	if g.unit != "" && g.unit != registry.CurrentUnit(rec) { // it was assigned during the restore
		return rpc.ErrDenied
	}
	fonds := s.fondsIn(g, rec)
	decide := s.restoreDecider(ctx)
	return s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		e, it := c.Entry, c.Item
		if it.Accompanying {
			return nil
		}
		own, err := decide(e, it.Fonds)
		if err != nil {
			return err
		}
		why, wanted := own.Require(visibility.Content), s.inFonds(rec, it.Fonds, fonds)
		if !wanted {
			why = message.New("fonds.shared").Wrap(ErrShared)
		}
		l.close(e, why)
		if !wanted || !own.Allows(visibility.Description) || !c.InForce() || c.IsRendition() {
			return nil
		}

		if err := c.Unlisted(); err != nil {
			return err
		}
		c = c.Before(g.before)
		for _, part := range c.Renditions.Present() {
			d, err := decide(part, it.Fonds)
			if err != nil {
				return err
			}
			l.close(part, d.Require(visibility.Content))
			l.close(part, why)
		}
		l.items = append(l.items, c)
		return nil
	})
}

// restoreDecider returns a function that decides about an item, or about a scan of an item of some fonds.
func (s *Service) restoreDecider(ctx context.Context) func(e *itemlist.Entry, fonds string) (visibility.Decision, error) {
	caller, withheld := s.records.Caller(ctx, visibility.Restore), map[uint64]search.Withheld{}
	return func(e *itemlist.Entry, fonds string) (_ visibility.Decision, err error) {
		marked, known := withheld[e.Record.GetSeq()]
		if !known {
			marked, err = s.search.Withheld(ctx, e.Record)
			withheld[e.Record.GetSeq()] = marked
		}
		facts := visibility.Of(e.Record, e.ID.Ordinal, e.Item).WithheldIf(marked.Has(e.ID.Ordinal))
		facts.Fonds = fonds
		return caller.Decide(facts), err
	}
}

// filesPerRow keeps a message small, however many files an item has.
const filesPerRow = 200

// sendRows sends the catalogue. A record whose list cannot be read is named as missing, unless it is already.
func (s *Service) sendRows(ctx context.Context, records []uint64, g *grant, out *outlet) error {
	for _, seq := range records {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return err
		}
		if rec.GetScanOf() != nil {
			continue
		}

		switch l, why := s.leavingOf(ctx, rec, g); {
		case ctx.Err() != nil:
			return ctx.Err()
		case why == nil:
			err = s.sendRowsOf(ctx, rec, l.items, out)
		case !slices.Contains(out.passedOver, rec.GetNumber()):
			err = out.Missing(rec.GetNumber(), "", why)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) sendRowsOf(ctx context.Context, rec *registrypb.Record, items []*itemlist.Current, out *outlet) error {
	decided, err := s.decisionsOn(ctx, rec)
	if err != nil {
		return err
	}

	itemlist.MarkReplacedPages(items)
	for _, it := range items {
		elements := decided.rowElements(it)
		if err := decided.lineage.Err(); err != nil {
			return err
		}
		if err := out.row(it, elements); err != nil {
			return err
		}
	}
	return nil
}

func (o *outlet) row(it *itemlist.Current, elements []*nodepb.ItemElement) error {
	var files []*nodepb.RestorePlace
	for _, part := range it.Renditions.Present() {
		for _, f := range part.Item.Files {
			files = append(files, &nodepb.RestorePlace{Number: part.ID.Record, Path: leavingPath(f)})
		}
	}
	if it.Renditions.IsRearranged() {
		for i, p := range it.Renditions.Pages() {
			files[i] = &nodepb.RestorePlace{Number: p.Part.ID.Record, Path: leavingPath(p.File)}
		}
	}

	o.rows++
	for ; elements != nil || len(files) > 0; elements = nil {
		n := min(len(files), filesPerRow)
		row := &nodepb.RestoredRow{Item: it.ID.String(), Elements: elements, Files: files[:n]}
		if err := o.stream.Send(&nodepb.RestoreReply{Part: &nodepb.RestoreReply_Row{Row: row}}); err != nil {
			return err
		}
		files = files[n:]
	}
	return nil
}
