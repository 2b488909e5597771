package filelist

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

// Codes says which current item has an archival code. It is for one inspection, decision or correction, in one goroutine.
type Codes struct {
	// Incomplete says that a holder may have been missed so far, as while the catalogue is rebuilt.
	Incomplete bool

	f        *Lists
	until    time.Time
	finder   *catalogue.Finder
	recent   map[uint64]codeSet
	accepted map[digest.Digest][]acceptedRecord
	items    map[uint64]map[string][]Holder // see [Codes.itemsOf]
}

// Claim says for what a code is wanted.
type Claim struct {
	Registrant string
	Imported   bool               // the item may be of any fonds
	Leaving    func(item.ID) bool // for a correction: the items that give the code up

	original string // number of the record that it amends or converts
	series   string
}

// ClaimOf returns that of a submission's record.
func ClaimOf(sub *intake.Submission, record int) Claim {
	r := &sub.Records[record]
	return Claim{Registrant: sub.Registrant, Imported: recordinfo.IsImport(sub.Batch), original: cmp.Or(r.Amends, r.Converts, recordinfo.RemainderOf(sub.Batch)), series: sub.Series}
}

// Holder is what has a code. The zero value says that it is free.
type Holder struct {
	item.ID                  // without an ordinal if only the record is known
	Submission digest.Digest // instead, if it is accepted and not registered yet

	asRegistered bool // in a record that is still in force
}

// String names it for an officer.
func (h Holder) String() string {
	switch {
	case !h.Submission.IsZero():
		return h.Submission.Hex()
	case h.Ordinal == 0:
		return h.Record
	}
	return h.ID.String()
}

// Holder returns what has a code in the fonds of a claim. An amendment, a version or a conversion keeps the codes of its original,
// whatever else has them.
func (c *Codes) Holder(ctx context.Context, claim Claim, code string) (found Holder, _ error) {
	seqs, err := c.candidates(ctx, code)
	if err != nil {
		return found, err
	}

	later, err := c.laterHolders(ctx, seqs, code)
	if err != nil {
		return found, err
	}

	for _, seq := range append(seqs, later...) {
		rec, err := c.f.ledger.State().RecordBySeq(seq)
		if err != nil {
			return found, err
		}
		hasNoItems := rec.GetDestroyedAtMillis() != 0 || rec.GetEnded() != nil && !registry.PartlyInForce(rec)
		if hasNoItems || c.convertsOriginal(claim, rec) {
			continue
		}

		own := c.isOriginal(claim, rec)
		other := Claim{Registrant: rec.GetRegistrant(), Imported: rec.GetImport() != nil}
		same, err := c.sameFonds(claim, other, code)
		if err != nil {
			return found, err
		}
		if !own && (!same && !other.reserves(code) || found.asRegistered) {
			continue
		}

		if h := c.holderIn(ctx, rec, claim, code); h.Record != "" && own {
			return Holder{}, nil
		} else if h.Record != "" {
			found = h
			found.asRegistered = h.asRegistered && same
		}
	}

	if found.Record != "" {
		return found, nil
	}
	return c.acceptedWith(claim, code)
}

// RecordsWithCodes returns the positions of the records that have had one of some codes, as far as the catalogue knows them.
func (f *Lists) RecordsWithCodes(ctx context.Context, codes []string) (all []uint64, _ error) {
	c, err := f.Codes(ctx)
	for i := 0; i < len(codes) && err == nil; i++ {
		var seqs []uint64
		seqs, err = c.candidates(ctx, codes[i])
		all = append(all, seqs...)
	}
	return slices.Compact(slices.Sorted(slices.Values(all))), err
}

// laterHolders returns the positions of the other records in which an item of some records has a code by an earlier version's
// correction. The catalogue knows such a code only under the record that was corrected.
func (c *Codes) laterHolders(ctx context.Context, seqs []uint64, code string) (later []uint64, _ error) {
	lineage := c.f.ledger.State().Lineage()
	for _, seq := range seqs {
		rec, err := c.f.ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		if rec.GetCorrections() == 0 {
			continue
		}
		for _, v := range lineage.Later(registry.Version{Record: rec}) {
			isNew := !slices.Contains(seqs, v.Record.GetSeq()) && registry.MayHaveItemsInForce(v.Record)
			if isNew && len(c.itemsOf(ctx, v.Record)[typed.CodeKey(code)]) > 0 {
				later = append(later, v.Record.GetSeq())
			}
		}
	}
	return later, lineage.Err()
}

// candidates returns the positions of the records that have had a code.
func (c *Codes) candidates(ctx context.Context, code string) (all []uint64, _ error) {
	if time.Now().After(c.until) {
		c.Incomplete = true
		return nil, nil
	}

	for _, key := range keysOf(code) {
		seqs, rebuilding, err := c.finder.Holding(ctx, key, maxWithCode)
		if err != nil {
			return nil, err
		}
		all, c.Incomplete = append(all, seqs...), c.Incomplete || rebuilding || len(seqs) == maxWithCode
	}

	key := typed.CodeKey(code)
	for seq, codes := range c.recent {
		if codes[key] {
			all = append(all, seq)
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

func (c *Codes) acceptedWith(claim Claim, code string) (Holder, error) {
	key := typed.CodeKey(code)
	for id, records := range c.accepted {
		for _, r := range records {
			if !r.codes[key] || claim.original != "" && r.original == claim.original || claim.isVersionOf(r.Registrant, r.series) {
				continue
			}
			if same, err := c.sameFonds(claim, r.Claim, code); err != nil || same || r.reserves(code) {
				return Holder{Submission: id}, err
			}
		}
	}
	return Holder{}, nil
}

// reserves reports an imported code of several parts. It may name its fonds itself, so an officer is asked whichever unit submits it.
func (claim Claim) reserves(code string) bool {
	return claim.Imported && strings.Contains(typed.CodeKey(code), "-")
}

func (claim Claim) isVersionOf(registrant, series string) bool {
	return claim.series != "" && claim.series == series && claim.Registrant == registrant
}

// isOriginal reports any version of what a claim amends, converts or continues.
func (c *Codes) isOriginal(claim Claim, rec *registrypb.Record) bool {
	return claim.isVersionOf(rec.GetRegistrant(), rec.GetSeries()) || claim.original != "" && c.newest(rec.GetNumber()) == c.newest(claim.original)
}

// newest returns the number of a record's last amendment.
func (c *Codes) newest(number string) string {
	state := c.f.ledger.State()
	rec, _ := state.RecordByNumber(number) // an unknown one has none
	if later, _ := state.Amendments(rec); len(later) > 0 {
		return later[len(later)-1].GetNumber()
	}
	return number
}

func (c *Codes) convertsOriginal(claim Claim, rec *registrypb.Record) bool {
	if claim.original == "" || rec.GetNumber() == claim.original {
		return false
	}
	o, _ := c.f.lists.Original(rec) // in doubt it is a holder
	return o.Record != nil && (o.Record.GetNumber() == claim.original || o.Record.GetEnded() != nil)
}

func (c *Codes) sameFonds(claim, other Claim, code string) (bool, error) {
	if claim.Imported || claim.Registrant == other.Registrant {
		return true, nil
	}

	own, err := c.f.ledger.State().Unit(claim.Registrant)
	if err != nil || own.GetFonds() == "" {
		return false, err
	}
	unit, err := c.f.ledger.State().Unit(other.Registrant)

	// An imported record may be of any fonds, which its codes begin with.
	return own.GetFonds() == unit.GetFonds() || other.Imported && strings.HasPrefix(typed.CodeKey(code), typed.CodeKey(own.GetFonds())+"-"), err
}

// holderIn returns the item of a candidate that still has a code. The record itself has one that its list does not account for.
func (c *Codes) holderIn(ctx context.Context, rec *registrypb.Record, claim Claim, code string) Holder {
	whole := Holder{ID: item.ID{Record: rec.GetNumber()}, asRegistered: rec.GetEnded() == nil}
	if same, _ := c.f.lists.IsAsCertified(rec); same && whole.asRegistered && claim.Leaving == nil {
		return whole
	}

	items := c.itemsOf(ctx, rec)
	holders, listed := items[typed.CodeKey(code)]
	if items == nil || !listed && whole.asRegistered {
		return whole
	}
	for _, h := range holders {
		if claim.Leaving == nil || !claim.Leaving(h.ID) {
			return h
		}
	}
	return Holder{}
}

// itemsOf returns a record's current items under every code that any of its items has had, or nil if they cannot be read.
func (c *Codes) itemsOf(ctx context.Context, rec *registrypb.Record) map[string][]Holder {
	if items, read := c.items[rec.GetSeq()]; read {
		return items
	}

	items := map[string][]Holder{}
	err := c.f.lists.EachCurrent(ctx, rec, func(now *itemlist.Current) error {
		codes := codeHistory(now.Item)
		for _, code := range codes {
			if items[code] == nil {
				items[code] = []Holder{}
			}
		}
		if code := codes[len(codes)-1]; now.InForce() && !now.IsRendition() {
			items[code] = append(items[code], Holder{ID: now.ID, asRegistered: rec.GetEnded() == nil && code == codes[0]})
		}
		return nil
	})
	if err != nil {
		items = nil
	}
	c.items[rec.GetSeq()] = items
	return items
}

// codeHistory returns the codes of an item, from the registered to the present one.
func codeHistory(it *item.Item) (codes []string) {
	for _, r := range it.Revisions() {
		codes = append(codes, typed.CodeKey(r.Before.Code))
	}
	return append(codes, typed.CodeKey(it.Code))
}
