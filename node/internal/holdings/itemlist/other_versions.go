package itemlist

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

// An item takes its corrections, label and term from its other versions whenever it is read. Their lists are read only if the registry
// says that there is something to take.

// works are those of a record's items, by ordinal. Release 0.6 kept several for an item of a purged record, oldest first.
type works map[int][]Work

// otherVersions is what the items of a record have from earlier and later ones. A nil one has nothing.
type otherVersions struct {
	record  *registrypb.Record
	label   Label // of the whole record
	lineage *registry.Lineage
	works   map[uint64]works // by position, of the records that matter; nil for one that cannot be read any more
	changed map[uint64]History
	guesses map[uint64]anyItem
	beside  bool // the versions beside its items count; not while one of those is read, which takes from these
}

// anyItem is what an item has from a record of which it may continue any item.
type anyItem struct {
	ofStaff Work
	byCode  map[string][]Work
}

// readOtherVersions reads the earlier versions of a record's items, and with later those that have replaced them.
func (l *Lists) readOtherVersions(ctx context.Context, rec *registrypb.Record, later bool) (*otherVersions, error) {
	lineage := l.ledger.State().Lineage()
	if lineage.Inherited(rec) == 0 {
		return nil, lineage.Err()
	}

	hidden, _ := l.keys.OpenRecord(rec) // without its keys, its list cannot be read either
	o := &otherVersions{
		record: rec, label: RecordLabel(hidden.Fields[keyring.SealedLabel]), lineage: lineage,
		works: map[uint64]works{}, changed: map[uint64]History{}, guesses: map[uint64]anyItem{},
	}
	for _, other := range lineage.Related(rec) {
		h, err := l.History(other.GetSeq())
		if err != nil {
			return nil, err
		}
		o.changed[other.GetSeq()] = h
		o.beside = o.beside || later && (registry.HasUndone(other) || registry.HasUndone(rec))
	}

	for _, seq := range o.worthReading(later) {
		all, err := l.worksAt(ctx, seq)
		if seq > rec.GetSeq() && errors.Is(err, rpc.ErrNotPublished) { // it has only just come
			err = nil
		}
		if err != nil {
			return nil, fmt.Errorf("other versions of the items of record %s: %w", rec.GetNumber(), err)
		}
		o.works[seq] = all
	}
	return o, lineage.Err()
}

// worthReading returns the positions of the records that may describe an item otherwise than this one.
func (o *otherVersions) worthReading(later bool) (seqs []uint64) {
	keepsMore := func(link *registrypb.ItemLink) bool {
		return link.GetClosed() || link.GetExtended() || link.GetFirst() == 0
	}
	isCorrected := func(v registry.Version) bool {
		return v.Record.GetCorrections() != 0 || registry.AwaitsLinks(v.Record) || slices.ContainsFunc(v.Record.GetContinues(), keepsMore)
	}
	corrected := map[uint64]bool{}
	for _, v := range o.lineage.Previous(registry.Version{Record: o.record}) {
		seq := v.Link.GetOther()
		if _, known := corrected[seq]; !known {
			corrected[seq] = isCorrected(v) || slices.ContainsFunc(o.lineage.Earlier(v), isCorrected)
		}
		if !v.Link.GetCopied() && corrected[seq] || keepsMore(v.Link) {
			seqs = append(seqs, seq)
		}
	}

	for _, other := range o.lineage.Related(o.record) {
		tightens := slices.ContainsFunc(other.GetContinues(), (*registrypb.ItemLink).GetTightened) || len(o.changed[other.GetSeq()].Closed) > 0
		if later && other.GetSeq() > o.record.GetSeq() && tightens {
			seqs = append(seqs, other.GetSeq())
		}
	}
	if o.beside {
		for _, v := range o.lineage.Beside(registry.Version{Record: o.record}) {
			seqs = append(seqs, v.Link.GetOther())
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(seqs)))
}

// worksAt returns those of the record at a position, also behind a block. It returns nil if its list is gone for good.
func (l *Lists) worksAt(ctx context.Context, seq uint64) (works, error) {
	state := l.ledger.State()
	rec, err := state.BehindBlock(seq)
	if err != nil {
		return nil, err
	}
	if rec.GetPurgedAtMillis() != 0 {
		return l.keptWorks(seq)
	}
	if rec.GetDestroyedAtMillis() != 0 || !state.Keeps(l.cfg.Centre, rec) {
		return nil, nil
	}

	root, _ := state.ItemRootOf(seq) // without one, reading says why
	version := listVersion{string(root.GetRoot()), recordinfo.LastCorrection(state, l.keys, rec)}
	if known, ok := l.works.get(version); ok {
		return known, nil
	}

	all, certain := works{}, true
	err = l.eachOwn(ctx, rec, func(e *Entry) error {
		all[e.ID.Ordinal], certain = []Work{e.Work()}, certain && !e.uncertain && !HasLostCorrection(e.Item)
		return nil
	})
	if IsGone(err) {
		return nil, nil
	}
	if err == nil && certain { // what is lost may come back
		l.works.put(version, all)
	}
	return all, err
}

// IsGone reports a failure to read a list that no waiting ends.
func IsGone(err error) bool {
	return errors.Is(err, rpc.ErrLost) && !errors.Is(err, rpc.ErrVolume) || errors.Is(err, identity.ErrSealed)
}

// Registered returns the item as its own line states it.
func (e *Entry) Registered() *item.Item {
	if e.Item.Correction == nil && !e.inherits {
		return e.Item
	}
	return e.WithoutCorrection().Item
}

// Work returns what an entry passes on to its next version.
func (e *Entry) Work() Work { return WorkOf(e.ID, e.Registered(), e.Item) }

// Kept is the work on an item of a purged record. The registry has it as sealed JSON: see docs/formats/links.md.
type Kept struct {
	Marks json.RawMessage `json:"marks"` // by which the item is recognised when it comes in again
	Work  []Work          `json:"corrections,omitempty"`

	Codes map[string]string `json:"codes,omitempty"` // on the printed proofs of the item and of its purged earlier versions, by their IDs
}

// KeptOf returns by ordinal what the purge of the record at a position keeps of some items, or of all.
func (l *Lists) KeptOf(seq uint64, ordinals ...int) (map[int]Kept, error) {
	entries, err := l.ledger.State().KeptWork(seq)
	all := map[int]Kept{}
	for _, x := range entries {
		isWanted := len(ordinals) == 0 || slices.Contains(ordinals, int(x.GetOrdinal()))
		if len(x.GetSealed()) == 0 || !isWanted {
			continue
		}

		var kept Kept
		text, err := l.keys.Unseal(x.GetSealed())
		if err == nil {
			err = json.Unmarshal(text, &kept)
		}
		if err != nil {
			return nil, fmt.Errorf("open the work on item %d of the purged record at %d: %w", x.GetOrdinal(), seq, err)
		}
		all[int(x.GetOrdinal())] = kept
	}
	return all, err
}

func (l *Lists) keptWorks(seq uint64) (works, error) {
	version := listVersion{fmt.Sprint("kept ", seq), l.ledger.State().Revision(registry.PurgesRevision)}
	if known, ok := l.works.get(version); ok {
		return known, nil
	}

	kept, err := l.KeptOf(seq)
	if IsGone(err) {
		return nil, nil
	}

	all := works{}
	for ordinal, x := range kept {
		all[ordinal] = x.Work
	}
	if err == nil {
		l.works.put(version, all)
	}
	return all, err
}

// applyTo gives an entry the work of its earlier versions, and the restrictions of those beside it.
func (o *otherVersions) applyTo(e *Entry) {
	if o == nil || e.Item.Accompanying {
		return
	}

	var all []Work
	for _, v := range o.lineage.Previous(registry.Version{Record: o.record, Ordinal: e.ID.Ordinal}) {
		found, uncertain := o.workOf(v, e.Item.Code)
		if v.Link.GetGuessed() || v.Link.GetCopied() {
			for i := range found {
				found[i] = found[i].Restrictions()
			}
		}
		all, e.uncertain = append(all, found...), e.uncertain || uncertain
	}
	if o.beside {
		all = append(all, o.restrictionsBeside(e)...)
	}

	stated := e.Item
	if e.Item = Continue(o.record, o.label, stated, all...); e.Item.Correction != nil {
		e.Item.Correction.Ordinal = e.ID.Ordinal
	}
	if e.Item != stated {
		e.merged = new(*e.Item)
	}
}

// restrictionsBeside returns the labels and terms that an entry has in a cancelled amendment, or has got since its own was cancelled.
func (o *otherVersions) restrictionsBeside(e *Entry) (all []Work) {
	for _, v := range o.lineage.Beside(e.Version()) {
		seq := v.Record.GetSeq()
		found, known := o.works[seq][v.Ordinal]
		for _, w := range found {
			all = append(all, w.Restrictions())
		}
		if known {
			continue
		}

		// Nobody knows any more how far it was closed, or how long it is kept.
		w := Work{From: v.Record.GetNumber()}
		if v.Link.GetTightened() || o.changed[seq].Closed[v.Ordinal] != nil {
			w.Label = strictestLabel
		}
		if o.changed[seq].Extended[v.Ordinal] != nil {
			w.Term = &Term{Retention: item.Permanent}
		}
		all, e.uncertain = append(all, w), true
	}
	return all
}

// closeAsLater gives an entry that has been replaced at least the labels of its later versions.
func (o *otherVersions) closeAsLater(e *Entry) {
	if o == nil {
		return
	}

	for _, v := range o.lineage.Later(registry.Version{Record: o.record, Ordinal: e.ID.Ordinal}) {
		all, read := o.works[v.Record.GetSeq()]
		label := Label{}
		for _, w := range all[v.Ordinal] {
			label = label.with(w.Label)
		}
		if _, known := all[v.Ordinal]; read && !known && (v.Link.GetTightened() || o.changed[v.Record.GetSeq()].Closed[v.Ordinal] != nil) {
			label = strictestLabel
		}

		if label.StricterThan(LabelOf(e.Item)) {
			addLabel(e.Item, &item.Item{TradeSecret: label.TradeSecret, Restricted: label.Restricted})
			e.inherits = true
		}
	}
}

var strictestLabel = Label{TradeSecret: true, Restricted: true}

// workOf returns that of a previous version, and whether it is only a precaution.
func (o *otherVersions) workOf(v registry.Version, code string) (_ []Work, uncertain bool) {
	all, read := o.works[v.Link.GetOther()]
	if !read {
		return nil, false
	}
	if own, known := all[v.Ordinal]; known {
		return slices.Clone(own), false
	}
	if v.Ordinal == 0 && len(all) > 0 && v.Record.GetPurgedAtMillis() == 0 {
		if _, known := o.guesses[v.Link.GetOther()]; !known {
			o.guesses[v.Link.GetOther()] = all.forAnyItem(v.Record.GetNumber())
		}
		guess := o.guesses[v.Link.GetOther()]
		return append(slices.Clone(guess.byCode[typed.CodeKey(code)]), guess.ofStaff), false
	}

	// Nobody knows any more how far it was closed, or how long it is kept.
	w := Work{From: v.Record.GetNumber()}
	for _, x := range append(o.lineage.Earlier(v), v) {
		changed := o.changed[x.Record.GetSeq()]
		has := func(items map[int]*registrypb.Corrections) bool {
			return items[x.Ordinal] != nil || x.Ordinal == 0 && len(items) > 0
		}
		if x.Link.GetClosed() || has(changed.Closed) {
			w.Label = strictestLabel
		}
		if x.Link.GetExtended() || has(changed.Extended) {
			w.Term = &Term{Retention: item.Permanent}
		}
	}
	return []Work{w}, true
}

// forAnyItem returns what staff have restricted in any item of a record, and the works of its items by their codes.
func (all works) forAnyItem(number string) anyItem {
	guess := anyItem{Work{From: number}, map[string][]Work{}}
	for _, ordinal := range slices.Sorted(maps.Keys(all)) {
		for _, w := range all[ordinal] {
			if w.Label.StricterThan(w.GivenLabel) {
				guess.ofStaff.Label = guess.ofStaff.Label.with(w.Label)
			}
			if w.Term.LongerThan(w.GivenTerm) {
				guess.ofStaff.Term = &Term{Retention: item.Permanent}
			}
			if w.code != "" {
				guess.byCode[w.code] = append(guess.byCode[w.code], w)
			}
		}
	}
	return guess
}

// ClosedAt returns a position of the log from which on an item may have had a stricter label from another version than it was
// registered with, or 0 if it never had.
func (l *Lists) ClosedAt(lineage *registry.Lineage, v registry.Version) (seq uint64, _ error) {
	others := lineage.Beside(v)
	for _, cancelled := range others {
		if cancelled.Link.GetTightened() {
			seq = max(seq, cancelled.Record.GetSeq())
		}
	}
	for _, earlier := range lineage.Earlier(v) {
		if earlier.Link.GetCopied() { // its own corrections have the rest
			break
		}
		if others = append(others, earlier); earlier.Link.GetClosed() {
			seq = max(seq, 1)
		}
	}

	for _, other := range others {
		lists, err := l.ledger.State().CorrectionsOf(other.Link.GetOther())
		if err != nil {
			return 0, err
		}
		for _, list := range lists {
			if hasOrdinal(list.GetClosed(), other.Ordinal) || other.Ordinal == 0 && len(list.GetClosed()) > 0 {
				seq = max(seq, list.GetSeq())
			}
		}
	}
	return seq, lineage.Err()
}
