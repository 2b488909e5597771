package retrieval

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

func idOf(v registry.Version) string {
	return item.ID{Record: v.Record.GetNumber(), Ordinal: v.Ordinal}.String()
}

// addVersions names the other versions of an item in its view, and tells staff of its holds.
func (s *Service) addVersions(ctx context.Context, e *itemlist.Entry, v *nodepb.Item) error {
	lineage := s.ledger.State().Lineage()
	for _, earlier := range lineage.Earlier(e.Version()) {
		if earlier.Ordinal != 0 && earlier.Link.GetReplaces() {
			v.EarlierVersions = append(v.EarlierVersions, idOf(earlier))
		}
	}
	if later := lineage.Later(e.Version()); len(later) > 0 {
		v.ContinuedAs = idOf(later[len(later)-1])
	}

	if !s.isStaff(rpc.CallerOf(ctx).Subject) {
		return lineage.Err()
	}
	for _, h := range lineage.Holds(e.Version()) {
		if v.Held = v.Held || h.InForce(); h.InForce() && h.GetLifting() != nil {
			hidden, _ := s.keys.OpenHidden(h.GetLifting().GetSealed()) // it may be another centre's
			v.LiftingBy = hidden.Fields[ledger.EventBy]
		}
	}
	return lineage.Err()
}

// followItems gives a request the present IDs of its items that have left a blocked record. One that has changed on its way since the
// approval keeps its old ID, and so is not covered.
func (s *Service) followItems(a *asked) {
	a.request = a.made
	state, named := s.ledger.State(), a.made.GetSelection().GetItems()
	present := recordinfo.PresentIDs(state, named...)
	if slices.Equal(present, named) {
		return
	}

	a.request, a.changed = proto.CloneOf(a.made), map[item.ID]error{}
	var items []string
	for i, text := range present {
		if text != named[i] && a.GetDecision().GetApproved() {
			from, _ := item.ParseID(named[i]) // only an ID can have moved
			to, _ := item.ParseID(text)
			if a.changed[to] = a.checkMove(state, from, to); a.changed[to] != nil {
				text = named[i]
			}
		}
		if !slices.Contains(items, text) {
			items = append(items, text)
		}
	}
	a.request.Selection.Items = items
}

// checkMove is [asked.checkVersions] for those that lie between two IDs of an item.
func (a *asked) checkMove(state *registry.State, from, to item.ID) error {
	rec, err := state.RecordByNumber(from.Record)
	if err != nil {
		return err
	}

	lineage := state.Lineage()
	later := lineage.Later(registry.Version{Record: rec, Ordinal: from.Ordinal})
	reached := slices.IndexFunc(later, func(v registry.Version) bool { return v.Record.GetNumber() == to.Record })
	return errors.Join(a.checkVersions(from, later[:reached+1]), lineage.Err())
}

// isSinceApproval reports a record that the approver cannot have seen.
func (a *asked) isSinceApproval(rec *registrypb.Record) bool {
	return rec.GetRegisteredAtMillis() > a.GetDecision().GetDecidedAtMillis() || a.approvedBefore(rec)
}

// checkVersions refuses an item if one of some later versions has brought other files or a stricter label since the approval.
func (a *asked) checkVersions(id item.ID, later []registry.Version) error {
	for _, v := range later {
		if a.isSinceApproval(v.Record) && (!v.Link.GetSameFiles() || v.Link.GetTightened()) {
			return errChanged(id, v)
		}
	}
	return nil
}

func errChanged(id item.ID, later registry.Version) error {
	return message.New("use.item_changed", "item", id.String(), "later", idOf(later)).Wrap(rpc.ErrDenied)
}

// checkNotChanged refuses an item under a reader's request once a later version has other files or a stricter label. Its approver has not
// seen that, and the earlier files may be another person's. A unit goes on getting the version that it has named, unless that is blocked.
func (s *Service) checkNotChanged(a *asked, c *itemlist.Current) error {
	if err := a.changed[c.ID]; err != nil || a.byUnit() {
		return err
	}

	lineage := s.ledger.State().Lineage()
	if err := a.checkVersions(c.ID, lineage.Later(c.Version())); err != nil {
		return err
	}
	for _, cancelled := range lineage.Beside(c.Version()) { // its label has stayed
		if a.isSinceApproval(cancelled.Record) && cancelled.Link.GetTightened() {
			return errChanged(c.ID, cancelled)
		}
	}
	return lineage.Err()
}

// withEarlierVersions adds to the IDs of some items those under which they were asked for before.
func (s *Service) withEarlierVersions(ids []string) ([]string, error) {
	state := s.ledger.State()
	lineage, all := state.Lineage(), slices.Clone(ids)
	for _, text := range ids {
		id, err := item.ParseID(text)
		if err != nil {
			return nil, err
		}
		rec, err := state.RecordByNumber(id.Record)
		if err != nil {
			return nil, err
		}

		for _, earlier := range lineage.Earlier(registry.Version{Record: rec, Ordinal: id.Ordinal}) {
			if earlier.Link.GetReplaces() {
				all = append(all, idOf(earlier))
			}
		}
	}
	return all, lineage.Err()
}

// describeEnded tells the approver of a request which of the items and records that it names are no longer in force.
func (s *Service) describeEnded(ctx context.Context, v *nodepb.Use) {
	if v.GetState() != "open" && v.GetState() != "approved" {
		return
	}

	selection := v.GetRequest().GetSelection()
	for _, number := range selection.GetNumbers() {
		if rec, err := s.recordWithItems(ctx, number); err == nil && hasEnded(recordinfo.StandingOf(rec)) {
			v.Ended = append(v.Ended, number)
		}
	}
	for _, text := range selection.GetItems() {
		id, rec, err := s.recordOf(ctx, text)
		if err != nil { // it is not given out either
			continue
		}
		if now, err := s.lists.Now(ctx, rec, id.Ordinal); err == nil && hasEnded(now.Standing) {
			v.Ended = append(v.Ended, text)
		}
	}
}

// hasEnded reports what is cancelled, superseded or destroyed. Nobody is told of a block this way.
func hasEnded(s recordinfo.Standing) bool { return !s.InForce() && !s.Withheld() }

// formerCodes finds the items that have had an archival code which the search no longer knows them by.
type formerCodes struct {
	service *Service
	code    string
	known   map[string]bool // by the ID of an item
}

// has reports whether an item has had the code, in any of its versions that the caller may know. One that cannot be read has not.
func (f *formerCodes) has(ctx context.Context, text string) bool {
	if had, known := f.known[text]; known {
		return had
	}

	state := f.service.ledger.State()
	id, _ := item.ParseID(text) // a malformed one has no record
	rec, err := state.RecordByNumber(id.Record)
	if err != nil {
		return false
	}

	// The registry tells that most items need not be read.
	versions := state.Lineage().All(registry.Version{Record: rec, Ordinal: id.Ordinal})
	correctedAt, err := f.service.lists.CorrectedAfter(rec, id.Ordinal, 0)
	isAsIndexed := err == nil && correctedAt == 0 && len(versions) == 1 && versions[0].InForce()

	f.known[text] = !isAsIndexed && slices.ContainsFunc(versions, func(v registry.Version) bool {
		isSameItem := v.Link == nil || v.Link.GetReplaces()
		return isSameItem && f.isOfVersion(ctx, v)
	})
	return f.known[text]
}

func (f *formerCodes) isOfVersion(ctx context.Context, v registry.Version) bool {
	found, err := f.service.entries(ctx, idOf(v))
	if err != nil {
		return false
	}

	it := found[0].Item
	had := func(r item.Revision) bool { return search.SameCode(r.Before.Code, f.code) }
	return search.SameCode(it.Code, f.code) || slices.ContainsFunc(it.Revisions(), had)
}
