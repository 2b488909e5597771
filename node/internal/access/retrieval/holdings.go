package retrieval

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// isArchive reports whether a keeper of records is this centre's archive, or that of a centre which it has taken over.
func (s *Service) isArchive(keeper string) bool {
	code, unit, isUnit := strings.Cut(keeper, "/")
	return (!isUnit || unit == recordinfo.ArchiveUnit) && s.ledger.State().CentreOf(code) == s.cfg.Centre
}

// inCustody reports whether a record of this centre is among the archive's holdings. A conversion or a new scan is held with its original.
func (s *Service) inCustody(rec *registrypb.Record) bool {
	isCancelled := registry.StateOf(rec) == life.Cancelled && !registry.PartlyInForce(rec) // scans can outlive their import
	if storage.NotDestroyed(rec) != nil || isCancelled {
		return false
	}
	if rec.GetScanOf() == nil && (rec.GetTransferredAtMillis() != 0 || s.isArchive(registry.CurrentUnit(rec))) {
		return true
	}

	o, err := s.lists.Original(rec)
	if err != nil || o.Record == nil || o.ByUnit {
		return false
	}
	if o.Scans {
		return s.holdsScanned(o)
	}

	original, err := s.ledger.State().RecordBySeq(o.Files) // with its block
	if err != nil || !s.inCustody(original) {
		return false
	}
	return original.GetRegistrant() == rec.GetRegistrant() && (!s.holdsOnlyLeftOut(original) || registry.ItemInForce(original, o.Ordinal(1)))
}

// holdsScanned reports whether the archive holds the items of some scans, as far as these have not ended.
func (s *Service) holdsScanned(o recordinfo.Original) (held bool) {
	for _, part := range o.Parts() {
		original, err := s.ledger.State().RecordBySeq(part.Record.GetSeq()) // with its block
		switch {
		case err == nil && s.inCustody(original):
			held = true
		case err != nil || registry.MayHaveItemsInForce(original):
			return false
		}
	}
	return held
}

// holdsOnlyLeftOut reports whether a record was superseded when its unit transferred it, so that the replaced items stayed the unit's.
func (s *Service) holdsOnlyLeftOut(rec *registrypb.Record) bool {
	return registry.TransferredInPart(rec) && !s.isArchive(registry.CurrentUnit(rec))
}

// isStaff reports whether a caller works with this archive's holdings.
func (s *Service) isStaff(caller identity.Subject) bool {
	return caller.Code == s.cfg.Centre && (caller.Has(identity.Registrar) || caller.Has(identity.Custodian))
}

// labels is what the item list of a record says about the caller's right to its files.
type labels struct {
	why     map[int]error      // items that the caller may not see
	closed  map[string]error   // their files
	holding map[string]error   // their folders and containers
	items   map[string]item.ID // files of the other items, unless those are destroyed
	gone    map[string]bool    // files of destroyed items
	err     error              // why the list cannot be read

	unlisted     bool  // the list is not made yet, and the record's own files have told the labels
	undescribed  error // why the caller may not even know the description of some item
	takesRequest bool  // some item is open to the caller only with a second person
}

func (s *Service) readLabels(ctx context.Context, rec *registrypb.Record) *labels {
	l := &labels{why: map[int]error{}, closed: map[string]error{}, holding: map[string]error{}, items: map[string]item.ID{}, gone: map[string]bool{}}
	caller, alone := s.records.Caller(ctx, visibility.Request), s.records.Caller(ctx, visibility.Look)
	withheld, err := s.search.Withheld(ctx, rec)
	if l.err = err; err != nil {
		return l
	}
	note := func(c *itemlist.Current) {
		id, it := c.ID, c.Item
		facts := visibility.Of(rec, id.Ordinal, it).WithheldIf(withheld.Has(id.Ordinal))
		facts.AnyFonds = it.Accompanying
		d := caller.Decide(facts)
		l.takesRequest = l.takesRequest || !alone.Decide(facts).Allows(d.Level)
		if !d.WithinLimits() {
			l.undescribed = d.Require(visibility.Description)
		}

		why := d.Require(visibility.Content)
		if why != nil {
			l.why[id.Ordinal], l.holding["."] = why, why // also if it has no files
		}
		destroyed := c.Destroyed()
		for _, f := range it.Files {
			switch name := f.FullPath(); {
			case why != nil:
				l.closed[name] = why
				for dir := path.Dir(name); l.holding[dir] == nil; dir = path.Dir(dir) {
					l.holding[dir] = why
				}
			case destroyed:
				l.gone[name] = true
			case !it.Accompanying:
				l.items[name] = id
			}
		}
	}

	l.err = s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error { note(c); return nil })
	if errors.Is(l.err, rpc.ErrNotPublished) && len(withheld) == 0 && !caller.DependsOnItems(visibility.In(rec)) {
		l.unlisted = s.lists.EachSubmitted(ctx, rec, note) == nil
	}
	return l
}

// enclosing returns what a map has for a file, or for a container that the file lies in.
func enclosing[T any](byPath map[string]T, name string) (value T, ok bool) {
	for ; !ok && name != ""; name = name[:max(0, strings.LastIndexByte(name, '/'))] {
		value, ok = byPath[name]
	}
	return value, ok
}

// check refuses a file of an item that is a trade secret, withheld or beyond the account's clearance, and a container that holds one.
func (l *labels) check(name string) error {
	if why, ok := enclosing(l.closed, name); ok {
		return why
	}
	if why := l.holding[name]; why != nil || l.unlisted {
		return why
	}
	if _, ofItem := enclosing(l.items, name); !ofItem && l.undescribed != nil { // such as the catalogue
		return l.undescribed
	}
	return l.err
}

// checkItem refuses an item that is a trade secret, withheld or beyond the account's clearance.
func (l *labels) checkItem(ordinal int) error {
	if l.err != nil {
		return l.err
	}
	return l.why[ordinal]
}

// held returns the item of a file in the archive's custody, if staff may view the file without a request. That takes the item list.
func (l *labels) held(name string) (string, error) {
	if l.err != nil {
		return "", l.err
	}
	if err := l.check(name); err != nil {
		return "", err
	}
	if id, ok := enclosing(l.items, name); ok {
		return id.String(), nil
	}
	if gone, _ := enclosing(l.gone, name); gone {
		return "", registry.ErrItemDestroyed
	}
	if len(l.holding) > 0 { // a file of no item, such as the catalogue, may quote the closed ones
		return "", fmt.Errorf("this file belongs to no item, and its record has closed ones, so it takes a request: %w", errNoRequest)
	}
	return "", nil
}
