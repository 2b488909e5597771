package registry

import (
	"fmt"
	"slices"
	"strconv"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// An appraisal can name items of a record by their ordinals. The registry does not know the items' own terms, which are in the record's item
// list. It keeps the terms that appraisals give, and which items are destroyed.

const (
	// itemDisposalLevel is the level from which on appraisals and orders can name items.
	itemDisposalLevel = 4
	// maxAppraisedItems is how many items one appraisal is about, at most.
	maxAppraisedItems = 5000
)

func hasOrdinal(ordinals []uint32, ordinal uint32) bool {
	_, ok := slices.BinarySearch(ordinals, ordinal)
	return ok
}

// ItemDestroyedAt returns when an item was destroyed without the rest of its record, in milliseconds; 0 if it was not.
func ItemDestroyedAt(r *registrypb.Record, ordinal int) int64 {
	for _, v := range r.GetItemVerdicts() {
		if v.GetDestroyedAtMillis() != 0 && hasOrdinal(v.GetOrdinals(), uint32(ordinal)) {
			return v.GetDestroyedAtMillis()
		}
	}
	return 0
}

// DestroyedItems returns the ordinals of the items that were destroyed without the rest of their record.
func DestroyedItems(r *registrypb.Record) (ordinals []uint32) {
	for _, v := range r.GetItemVerdicts() {
		if v.GetDestroyedAtMillis() != 0 {
			ordinals = append(ordinals, v.GetOrdinals()...)
		}
	}
	return ordinals
}

// ItemsKeptUntil returns the end of the longest term that appraisals have given to some items of a record, or without ordinals to any of its
// items. It is 0 if they have given none, and may be [KeptForEver].
func ItemsKeptUntil(r *registrypb.Record, ordinals ...uint32) (millis int64) {
	for _, v := range r.GetItemVerdicts() {
		named := func(ordinal uint32) bool { return hasOrdinal(v.GetOrdinals(), ordinal) }
		if len(ordinals) > 0 && !slices.ContainsFunc(ordinals, named) {
			continue
		}
		if v.GetKeepUntilMillis() == KeptForEver {
			return KeptForEver
		}
		millis = max(millis, v.GetKeepUntilMillis())
	}
	return millis
}

// ItemsToDestroy returns the ordinals of the items that a verdict puts on the destruction list, and that their record still has.
func ItemsToDestroy(r *registrypb.Record, x *registrypb.AppraisedItems) []uint32 {
	if x.GetKeepUntilMillis() != 0 || StateOf(r) == life.Destroyed {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(x.GetOrdinals()), func(ordinal uint32) bool { return ItemDestroyedAt(r, int(ordinal)) != 0 })
}

func destroysAnything(a *registrypb.Appraisal) bool {
	return slices.ContainsFunc(a.GetRecords(), doomed) ||
		slices.ContainsFunc(a.GetItems(), func(x *registrypb.AppraisedItems) bool { return x.GetKeepUntilMillis() == 0 })
}

// itemsOnList returns the verdict that destroys items of a record, or nil.
func itemsOnList(a *registrypb.Appraisal, seq uint64) *registrypb.AppraisedItems {
	for _, x := range a.GetItems() {
		if x.GetSeq() == seq && x.GetKeepUntilMillis() == 0 {
			return x
		}
	}
	return nil
}

// appraisedItemsLine is a verdict as the appraisal statement has it.
func appraisedItemsLine(x *registrypb.AppraisedItems) string {
	line := fmt.Appendf(nil, "%d %d %d", x.GetSeq(), x.GetRoot(), x.GetKeepUntilMillis())
	for _, ordinal := range x.GetOrdinals() {
		line = strconv.AppendUint(append(line, ' '), uint64(ordinal), 10)
	}
	return string(line)
}

func admitAppraisedItems(c *registrypb.Appraisal) error {
	items := 0
	for _, x := range c.GetItems() {
		items += len(x.GetOrdinals())
	}
	if items > maxAppraisedItems || len(c.GetItems()) > MaxAppraised {
		return fmt.Errorf("appraisal of %d items in %d verdicts, at most %d in %d: appraise them in several: %w", items, len(c.GetItems()),
			maxAppraisedItems, MaxAppraised, ErrTooLarge)
	}
	return nil
}

// isItemRoot reports whether a verdict refers to the present item list of its record.
func (t *tx) isItemRoot(x *registrypb.AppraisedItems) bool {
	at, ok := t.get(seqKey(keyItemRootOf, x.GetSeq()))
	return ok && decodeCount(at) == x.GetRoot()
}

func (t *tx) checkAppraisedItems(c *registrypb.Appraisal) Result {
	type itemKey struct {
		seq     uint64
		ordinal uint32
	}
	seen := map[itemKey]bool{}
	var last *registrypb.AppraisedItems
	for _, x := range c.GetItems() {
		until := x.GetKeepUntilMillis()
		inOrder := last == nil || last.GetSeq() < x.GetSeq() || last.GetSeq() == x.GetSeq() && last.GetKeepUntilMillis() < until
		validTerm := until == 0 || until == KeptForEver || validMillis(until) && until > t.meta.now
		alsoWhole := slices.ContainsFunc(c.GetRecords(), func(whole *registrypb.Appraised) bool { return whole.GetSeq() == x.GetSeq() })
		if !inOrder || !validTerm || alsoWhole || len(x.GetOrdinals()) == 0 || !slices.IsSorted(x.GetOrdinals()) {
			return refuse(RejectMalformed, "appraisal %x: items of position %d, to be kept until %d", c.GetId(), x.GetSeq(), until)
		}
		for _, ordinal := range x.GetOrdinals() {
			k := itemKey{x.GetSeq(), ordinal}
			if ordinal == 0 || seen[k] {
				return refuse(RejectMalformed, "appraisal %x: item %d of position %d", c.GetId(), ordinal, x.GetSeq())
			}
			seen[k] = true
		}
		r, ok := t.findRecord(x.GetSeq())
		if !ok || t.centreOf(r.GetAuthority()) != c.GetAuthority() || r.GetSeries() != "" || !t.isItemRoot(x) {
			return refuse(RejectUnknownRecord, "appraisal by %s of items of position %d", c.GetAuthority(), x.GetSeq())
		}
		if refused := step(r, life.Appraise, life.Holds{life.Free: until != 0 || t.mayBeDoomed(r, x.GetOrdinals()...)}); refused.Reject != RejectNone {
			return refused
		}
		last = x
	}
	return Result{}
}

// approveItems gives items their new terms.
func (t *tx) approveItems(a *registrypb.Appraisal) {
	for _, x := range a.GetItems() {
		r := t.record(x.GetSeq())
		if !t.takesVerdicts(r) {
			continue
		}
		if x.GetKeepUntilMillis() != 0 {
			r.ItemVerdicts = append(r.ItemVerdicts, &registrypb.ItemVerdict{Ordinals: x.GetOrdinals(), Appraisal: a.GetId(), KeepUntilMillis: x.GetKeepUntilMillis()})
			t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
		}
		t.addEvent(&registrypb.Event{Id: a.GetId()[:eventIDBytes], Kind: string(life.Appraise), Centre: a.GetAuthority(), AtMillis: t.meta.now,
			Seq: r.GetSeq()})
	}
}

// mayDestroyItems checks that the items of a verdict, which may be nil, can be destroyed now.
func (t *tx) mayDestroyItems(r *registrypb.Record, x *registrypb.AppraisedItems) Result {
	left := ItemsToDestroy(r, x)
	listed := len(left) > 0 && t.isItemRoot(x) && !keptBeyond(r, t.meta.now) && !isBeyond(ItemsKeptUntil(r, left...), t.meta.now)
	listed = listed && !t.keptByVersions(r, left...)
	return step(r, life.DestroyItems, life.Holds{life.Appraised: listed, life.Waited: true, life.Free: !t.held(r, left...)})
}

// hasItemsLeft reports whether an order under an appraisal could still destroy items.
func (t *tx) hasItemsLeft(a *registrypb.Appraisal) bool {
	return slices.ContainsFunc(a.GetItems(), func(x *registrypb.AppraisedItems) bool {
		return t.mayDestroyItems(t.record(x.GetSeq()), x).Reject == RejectNone
	})
}

func (t *tx) checkItemOrder(a *registrypb.Appraisal, c *registrypb.ReleaseRecords) Result {
	for i, seq := range c.GetItemRecords() {
		if i > 0 && seq <= c.GetItemRecords()[i-1] {
			return refuse(RejectMalformed, "order %x: items of position %d twice, or out of order", c.GetId(), seq)
		}
		r, ok := t.findRecord(seq)
		if !ok || r.GetRepository() != c.GetManifest().GetRepository() {
			return refuse(RejectUnknownRecord, "order %x: items of position %d in repository %s", c.GetId(), seq, c.GetManifest().GetRepository())
		}
		if refused := t.mayDestroyItems(r, itemsOnList(a, seq)); refused.Reject != RejectNone {
			return refused
		}
	}
	return Result{}
}

// destroyItems notes that the items which an appraisal names of some records are gone.
func (t *tx) destroyItems(a *registrypb.Appraisal, records []uint64) {
	for _, seq := range records {
		r := t.record(seq)
		r.ItemVerdicts = append(r.ItemVerdicts,
			&registrypb.ItemVerdict{Ordinals: ItemsToDestroy(r, itemsOnList(a, seq)), Appraisal: a.GetId(), DestroyedAtMillis: t.meta.now})
		t.set(seqKey(keyRecord, seq), marshal(r))
		t.addEvent(&registrypb.Event{Id: a.GetId()[eventIDBytes:], Kind: string(life.DestroyItems), Centre: t.centreOf(r.GetAuthority()), AtMillis: t.meta.now, Seq: seq})
	}
}
