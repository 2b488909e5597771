package retrieval

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// errItemsOnly is returned for a restore of records under a request that names items: a bag, or a container, would show the other items.
var errItemsOnly = fmt.Errorf("items are given out one by one, with `dengbei item get`: %w", rpc.ErrInvalid)

// namesItems reports whether a grant is about single items.
func (g *grant) namesItems() bool {
	return slices.ContainsFunc(g.selections, func(s *nodepb.Selection) bool { return len(s.GetItems()) > 0 })
}

// itemGrant returns what permits a caller to get items, and the items. Without IDs they are those that the request names.
func (s *Service) itemGrant(ctx context.Context, req *nodepb.GetItemsRequest) (*grant, []*itemlist.Current, error) {
	restore := &nodepb.RestoreRequest{Use: req.GetUse(), Reason: req.GetReason()}
	if len(req.GetIds()) > 0 || req.GetUse() == "" {
		restore.Selection = &nodepb.Selection{Items: recordinfo.PresentIDs(s.ledger.State(), req.GetIds()...)}
	}
	g, err := s.anyGrant(ctx, restore)
	if err != nil {
		return nil, nil, err
	}
	if caller := rpc.CallerOf(ctx).Subject; !caller.Has(identity.Custodian) && !caller.Has(identity.Registrant) && g.use.by != g.by {
		return nil, nil, fmt.Errorf("request %s is somebody else's: %w", req.GetUse(), rpc.ErrDenied)
	}
	ids := g.selections[0].GetItems()
	if len(ids) == 0 {
		return nil, nil, fmt.Errorf("request %s names no items: say which are meant: %w", req.GetUse(), rpc.ErrInvalid)
	}
	found, err := s.entries(ctx, ids...)
	if err != nil {
		return nil, nil, err
	}
	if err := s.covers(ctx, &g, found, !req.GetAsRegistered()); err != nil || g.use == nil || g.use.byUnit() {
		return &g, found, err
	}

	parts, err := s.presentParts(ctx, &g, found, !req.GetAsRegistered())
	if err != nil {
		return nil, nil, err
	}
	if err := s.searchForReader(ctx, g.use, true, parts...); err != nil {
		return nil, nil, err
	}
	return &g, found, s.covers(ctx, &g, found, !req.GetAsRegistered()) // the search may have withheld an item
}

// covers returns nil if a grant permits giving out every one of some items, with their present files or else the registered ones.
func (s *Service) covers(ctx context.Context, g *grant, items []*itemlist.Current, withScans bool) error {
	selected, err := s.candidates(ctx, *g, s.ledger.State().Size())
	if err != nil {
		return err
	}
	if g.check != nil {
		if err := g.check(slices.Sorted(maps.Keys(selected))); err != nil {
			return err
		}
	}
	sharers := &sharers{service: s}
	for _, e := range items {
		if g.use != nil && g.use.changed[e.ID] != nil {
			return g.use.changed[e.ID]
		}
		if _, ok := selected[e.Record.GetSeq()]; !ok || !s.inFonds(e.Record, e.Item.Fonds, s.fondsIn(g, e.Record)) || !g.wantsItem(e.Entry) {
			return fmt.Errorf("item %s is not among what was approved: %w", e.ID, rpc.ErrDenied)
		}
		if err := s.mayHave(ctx, e.Entry); err != nil {
			return err
		}
		if err := s.checkNotDestroyed(e.Version()); err != nil {
			return err
		}
		if withScans && e.Renditions[0].Replaced { // a new scan shares nothing
			continue
		}

		part := sync.OnceValue(func() fondsPart { return s.partOf(ctx, e.Record, g) })
		named := func(other item.ID) bool { return g.names(other) && part().has(other.Ordinal) }
		if err := sharers.mayLeave(ctx, e.Entry, named, e.Item.Files...); err != nil {
			return err
		}
	}
	if g.use == nil {
		return nil
	}
	return s.stillOpened(ctx, g.use, items)
}

// withheld returns the files of a record, by their paths in its bag, that a restore leaves out because of an item's own label or a
// secrecy mark, and why. The unit that keeps a record gets all of it back.
func (s *Service) withheld(ctx context.Context, rec *registrypb.Record) (map[string]error, error) {
	caller := s.records.Caller(ctx, visibility.Restore)
	if caller.Decide(visibility.In(rec).Labelled(intake.TradeSecret).WithheldIf(true)).Allows(visibility.Content) {
		return nil, nil
	}
	marked, err := s.search.Withheld(ctx, rec)
	if err != nil {
		return nil, err
	}
	files := map[string]error{}
	note := func(c *itemlist.Current) {
		id, it := c.ID, c.Item
		facts := visibility.Of(rec, id.Ordinal, it).WithheldIf(marked.Has(id.Ordinal))
		facts.AnyFonds = it.Accompanying
		if why := caller.Decide(facts).Require(visibility.Content); why != nil {
			for _, f := range it.Files {
				files[pathInBag(f)] = why
			}
		}
	}

	err = s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error { note(c); return nil })
	if !itemlist.IsMissing(err) || len(marked) > 0 {
		return files, err
	}
	if s.lists.EachSubmitted(ctx, rec, note) != nil {
		return nil, message.New("limits.labels_unknown", "name", registry.CurrentUnit(rec)).Wrap(err)
	}
	return files, nil
}

// wantsItem reports whether an item of a selected record is meant: by its ID, or with all its files.
func (g *grant) wantsItem(e *itemlist.Entry) bool {
	for _, sel := range g.selections {
		if len(sel.GetItems()) > 0 {
			if !slices.Contains(sel.GetItems(), e.ID.String()) {
				return false
			}
			continue
		}
		one := grant{selections: []*nodepb.Selection{sel}}
		unwanted := func(f item.File) bool {
			sum, _ := digest.Parse(f.SHA256) // a zero digest matches nothing
			return !one.wants(f.FullPath(), sum) && (f.Container == "" || !one.wants(f.Container))
		}
		if slices.ContainsFunc(e.Item.Files, unwanted) {
			return false
		}
	}
	return true
}

// approvalFor returns the ID of the caller's oldest approved request that covers an item now, or "".
func (s *Service) approvalFor(ctx context.Context, e *itemlist.Current) (string, error) {
	by := call.AskerOf(rpc.CallerOf(ctx).Subject)
	own, err := s.approvedFor(ctx, by)
	if err != nil {
		return "", err
	}
	for _, a := range own {
		g := a.grant()
		g.by = by
		if s.covers(ctx, &g, []*itemlist.Current{e}, true) != nil {
			continue
		}
		if _, err := s.presentParts(ctx, &g, []*itemlist.Current{e}, true); err == nil {
			return fmt.Sprintf("%x", a.GetId()), nil
		}
	}
	return "", ctx.Err()
}

// presentItems returns the IDs under which the items of a request are found now.
func (s *Service) presentItems(v *nodepb.Use) []string {
	return recordinfo.PresentIDs(s.ledger.State(), v.GetRequest().GetSelection().GetItems()...)
}

// describeItems adds to a request the items that it names, so that whoever decides sees more than their IDs. One that cannot be read now is left out.
func (s *Service) describeItems(ctx context.Context, v *nodepb.Use) {
	ids := s.presentItems(v)
	byRecord := map[string][]string{}
	for _, id := range ids {
		number := id[:max(0, strings.LastIndexByte(id, '-'))]
		byRecord[number] = append(byRecord[number], id)
	}
	views, sharers := map[string]*nodepb.Item{}, &sharers{service: s}
	named := func(id item.ID) bool { return !v.GetOpened() && slices.Contains(ids, id.String()) }
	for _, some := range byRecord {
		found, _ := s.entries(ctx, some...)
		for _, e := range found {
			x := itemlist.View(e.ID, e.Description)
			if extent, err := sharers.extentOf(ctx, e, named); err == nil {
				extent.mark(x)
			}
			x.ConversionDiffers, _ = recordinfo.ConversionDiffers(s.ledger.State(), e.Record.GetSeq()) // getting the item reports the error
			views[e.ID.String()] = x
		}
	}
	for _, id := range ids {
		if x := views[id]; x != nil {
			x.Files = nil // many items with many files would not fit into the answer
			v.Items = append(v.Items, x)
		}
	}
}

// describeRecords does the same for the first records that a request names.
func (s *Service) describeRecords(ctx context.Context, v *nodepb.Use, most int) {
	v.Titles = map[string]string{}
	numbers := v.GetRequest().GetSelection().GetNumbers()
	for _, number := range numbers[:min(len(numbers), most)] {
		if rec, err := s.recordWithItems(ctx, number); err == nil && !registry.Blocked(rec) {
			v.Titles[number] = s.titleOf(rec)
		}
	}
}

// titleOf is empty for a blocked record.
func (s *Service) titleOf(rec *registrypb.Record) string {
	if registry.Blocked(rec) {
		return ""
	}
	title, _, _ := recordinfo.TitleOf(s.keys, rec)
	return call.Clip(title, 600)
}

// plannedTitles is how many records a restore's plan names.
const plannedTitles = 20

// titles returns those of the first records of a selection, by number. The restore reports a record that cannot be read.
func (s *Service) titles(records []uint64, most int) map[string]string {
	titles := map[string]string{}
	for _, seq := range records[:min(len(records), most)] {
		if rec, err := s.ledger.State().RecordBySeq(seq); err == nil {
			titles[rec.GetNumber()] = s.titleOf(rec)
		}
	}
	return titles
}
