package itemlist

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// New scans and conversions are registered as the items of other records. They take what they need from their item whenever they are
// read, so no copy of a label or a term can fall behind.

// Link leads from a new scan or a conversion to its item.
type Link struct {
	Record  *registrypb.Record // as if it were not blocked
	Ordinal int                // 0 if a unit's conversion has the archival code of no item, or of several
	Scan    bool

	files         uint64      // see [recordinfo.Original]
	termCorrected bool        // of the item
	itemFiles     []item.File // that the item was registered with
	later         laterVersion
}

// laterVersion is the newest one of the item that a conversion was made from. It is zero if no other has replaced that item.
type laterVersion struct {
	registry.Version
	hasOtherFiles bool
}

// Newest returns the version of the item that counts now. A conversion stays with the one that it was made from.
func (l *Link) Newest() registry.Version {
	if l.later.Record != nil {
		return l.later.Version
	}
	return registry.Version{Record: l.Record, Ordinal: l.Ordinal}
}

// ID returns that of the item.
func (l *Link) ID() item.ID { return item.ID{Record: l.Record.GetNumber(), Ordinal: l.Ordinal} }

// IsRendition reports whether an entry stands for no item of its own. A conversion does when it matches no item in force.
func (e *Entry) IsRendition() bool {
	return e.Of != nil && (e.Of.Scan || e.Of.Ordinal != 0 && e.Of.Newest().InForce())
}

// ScanOf returns a scan as that of one version of its item. By itself it belongs to the newest.
func (e *Entry) ScanOf(version *Entry) *Entry {
	scan, link := *e, *e.Of
	link.Record, link.Ordinal = version.Record, version.ID.Ordinal
	scan.Of = &link
	return &scan
}

// Original is [recordinfo.OriginalOf] at this centre.
func (l *Lists) Original(rec *registrypb.Record) (recordinfo.Original, error) {
	return recordinfo.OriginalOf(l.ledger.State(), l.keys, rec)
}

// originals are the items of which a record has renditions.
type originals struct {
	recordinfo.Original
	items  map[int]*item.Item // their fields by ordinal, as far as they matter and can be read
	byCode map[string]int     // for a unit's conversion
	closed item.Item          // the strictest label that a correction or a volume has given to any
	stored inheritance        // what their volumes stated, if their list is gone

	termCorrected map[int]bool // by ordinal
	files         map[int][]item.File
	later         map[int]laterVersion
}

// readOriginals returns one for each record that has such items.
func (l *Lists) readOriginals(ctx context.Context, rec *registrypb.Record) (all []*originals, _ error) {
	original, err := l.Original(rec)
	if err != nil {
		return nil, err
	}
	for _, part := range original.Parts() {
		o, err := l.readOriginal(ctx, part)
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}

func (l *Lists) readOriginal(ctx context.Context, original recordinfo.Original) (*originals, error) {
	o := &originals{Original: original, items: map[int]*item.Item{}, byCode: map[string]int{}}
	o.termCorrected, o.files, o.later = map[int]bool{}, map[int][]item.File{}, map[int]laterVersion{}
	isScanned := o.Scans || o.Files != o.Record.GetSeq() || len(o.Record.GetScans()) > 0 // its files tell what is replaced
	isContinued := len(o.Record.GetContinuedBy()) > 0
	if !isScanned && !isContinued && !o.ByUnit && recordinfo.LastCorrection(l.ledger.State(), l.keys, o.Record) == 0 && !l.mayInherit(o.Record) {
		return o, nil // the centre's conversion was registered with its item's fields
	}

	closed, err := l.closedByCorrection(o.Record)
	if err != nil {
		return nil, err
	}
	if storage.NotDestroyed(o.Record) == nil {
		// Callers would take these two errors for those of the rendition's own list.
		if err := o.read(ctx, l, closed); !errors.Is(err, rpc.ErrLost) && !errors.Is(err, rpc.ErrNotPublished) {
			return o, err
		}
	}

	// Nobody knows any more how far these were closed.
	hasOtherLabels := len(o.Record.GetContinues()) > 0 // than the scans were registered with
	servesNeighbour := o.Record.GetPurgedAtMillis() != 0
	if o.Scans && (hasOtherLabels || servesNeighbour) {
		closed = o.Ordinals()
	}
	clear(o.items)
	clear(o.byCode)
	if o.stored, err = l.inheritanceOf(ctx, o.Record); err != nil {
		o.stored = inheritance{unknown: err}
	}
	for ordinal := range o.stored.Closed {
		o.stored.applyTo(&o.closed, ordinal)
	}
	for _, ordinal := range closed {
		o.items[ordinal] = &item.Item{Title: item.ID{Record: o.Record.GetNumber(), Ordinal: ordinal}.String(), TradeSecret: true, Restricted: true}
		o.closed = *o.items[ordinal]
	}
	return o, nil
}

func (l *Lists) closedByCorrection(rec *registrypb.Record) (ordinals []int, _ error) {
	h, err := l.History(rec.GetSeq())
	return slices.Sorted(maps.Keys(h.Closed)), err
}

func (o *originals) read(ctx context.Context, l *Lists, closed []int) error {
	lineage := l.ledger.State().Lineage()
	add := func(e *Entry) error {
		if !o.Scans {
			o.later[e.ID.Ordinal] = laterVersionOf(lineage, e.Version())
		}
		o.items[e.ID.Ordinal], o.termCorrected[e.ID.Ordinal] = Described(e.Item), HasCorrectedTerm(e.Item)
		o.files[e.ID.Ordinal] = e.Item.Files
		fromEarlier := slices.ContainsFunc(e.Item.Revisions(), func(r item.Revision) bool { return r.Inherited })
		if e.inherits || fromEarlier || slices.Contains(closed, e.ID.Ordinal) {
			addLabel(&o.closed, e.Item)
		}
		if o.ByUnit {
			o.addCodes(e)
		}
		return lineage.Err()
	}

	if o.ByUnit {
		if err := l.each(ctx, o.Record, add); err != nil {
			return err
		}
	} else {
		found, err := l.find(ctx, o.Record, o.Ordinals()...)
		for i := 0; i < len(found) && err == nil; i++ {
			err = add(found[i])
		}
		if err != nil {
			return err
		}
	}

	if o.Files != o.Record.GetSeq() || len(closed) == 0 {
		return nil
	}
	return o.addSharersLabels(ctx, l)
}

func laterVersionOf(lineage *registry.Lineage, v registry.Version) (newest laterVersion) {
	for _, later := range lineage.Later(v) {
		newest = laterVersion{later, newest.hasOtherFiles || !later.Link.GetSameFiles()}
	}
	return newest
}

// addCodes notes every code that an item has had, so that correcting it does not part the item from its conversion.
func (o *originals) addCodes(e *Entry) {
	codes := []string{e.Item.Code}
	for _, r := range e.Item.Revisions() {
		codes = append(codes, r.Before.Code)
	}

	for _, code := range codes {
		if other, taken := o.byCode[code]; taken && other != e.ID.Ordinal {
			o.byCode[code] = 0
		} else if code != "" {
			o.byCode[code] = e.ID.Ordinal
		}
	}
}

// addSharersLabels is for the conversion of a shared file, which has the pages of all its items.
func (o *originals) addSharersLabels(ctx context.Context, l *Lists) error {
	sharing, err := l.Sharing(ctx, o.Record)
	for _, holders := range sharing {
		var strictest item.Item
		for _, h := range holders {
			addLabel(&strictest, &item.Item{Restricted: h.Restricted, TradeSecret: h.TradeSecret})
		}
		for _, h := range holders {
			if it := o.items[h.Ordinal]; it != nil {
				addLabel(it, &strictest)
			}
		}
	}
	return err
}

// link gives a scan all fields of its item but the archival code. A conversion gets its fonds, and at least its label and term.
func (o *originals) link(e *Entry) {
	if o.Scans && o.Ordinal(e.ID.Ordinal) == 0 { // its item is in another record
		return
	}
	e.Of = &Link{Record: o.Record, Ordinal: o.Ordinal(e.ID.Ordinal), Scan: o.Scans, files: o.Files}
	if o.ByUnit {
		e.Of.Ordinal = o.byCode[e.Item.Code]
	}
	e.Of.itemFiles, e.Of.later = o.files[e.Of.Ordinal], o.later[e.Of.Ordinal]

	switch original, it := o.items[e.Of.Ordinal], e.Item; {
	case original == nil && o.ByUnit: // it may have the content of any item
		addLabel(it, &o.closed)
	case original == nil:
	case o.Scans:
		e.Item, e.Of.termCorrected = Described(original), o.termCorrected[e.Of.Ordinal]
		e.Item.Title, e.Item.Code, e.Item.Metadata, e.Item.Files = original.Title+"（新扫描件）", "", it.Metadata, it.Files
	default:
		addLabel(it, original)
		it.Fonds = cmp.Or(original.Fonds, it.Fonds)
		if isLonger(original.Retention, it.Retention) {
			it.Retention = original.Retention
		}
	}

	for _, elements := range o.stored.Elements[e.Of.Ordinal] {
		inherit(e.Item, elements)
		e.inherits = true
	}
	e.Item.Restricted = e.Item.Restricted || o.stored.unknown != nil
}

// addLabel makes an item at least as closed as another.
func addLabel(it, other *item.Item) {
	it.TradeSecret, it.Restricted = it.TradeSecret || other.TradeSecret, it.Restricted || other.Restricted
}
