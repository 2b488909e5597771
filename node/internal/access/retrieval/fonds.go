package retrieval

import (
	"cmp"
	"context"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// fonds returns the fonds that a grant's selections name. An item must be in each.
func (g *grant) fonds() (numbers []string) {
	for _, sel := range g.selections {
		if sel.GetFonds() != "" {
			numbers = append(numbers, sel.GetFonds())
		}
	}
	return numbers
}

// fondsIn returns those of a grant's fonds that decide about the items of a record. A unit that asks for the fonds of the record's
// registrant gets the whole record, whatever its catalogue writes under 全宗号.
func (s *Service) fondsIn(g *grant, rec *registrypb.Record) []string {
	if g.use == nil || !g.use.byUnit() {
		return g.fonds()
	}
	return slices.DeleteFunc(g.fonds(), func(fonds string) bool { return s.inFonds(rec, "", []string{fonds}) })
}

// inFonds reports whether the fonds that an item states is each of the wanted. One that states none is in that of its registrant.
func (s *Service) inFonds(rec *registrypb.Record, stated string, wanted []string) bool {
	if stated == "" && len(wanted) > 0 {
		u, _ := s.ledger.State().Unit(rec.GetRegistrant()) // without its entry the item is in no fonds
		stated = u.GetFonds()
	}
	return !slices.ContainsFunc(wanted, func(fonds string) bool { return visibility.FondsKey(fonds) != visibility.FondsKey(stated) })
}

// fondsPart is what a record has of a fonds. The zero value is nothing.
type fondsPart struct {
	whole   bool  // all of it, with the files of no item
	unknown error // it may have a part, but its list cannot be read

	items   map[int]bool    // by ordinal
	files   map[string]bool // of these, by [item.File.FullPath]
	stored  map[string]bool // the same by their paths in the bag
	foreign map[string]bool // those of its other items, likewise
	payload                 // of files
}

func pathInBag(f item.File) string {
	return BagPayload + intake.StoredPath(cmp.Or(f.Container, f.Path))
}

// partOf returns what a record has of a grant's fonds; without any, all of it.
func (s *Service) partOf(ctx context.Context, rec *registrypb.Record, g *grant) fondsPart {
	wanted := s.fondsIn(g, rec)
	if len(wanted) == 0 {
		return fondsPart{whole: true}
	}

	p := fondsPart{whole: true, items: map[int]bool{}, files: map[string]bool{}, stored: map[string]bool{}, foreign: map[string]bool{}}
	err := s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		id, it := c.ID, c.Item
		if !it.Accompanying {
			p.add(id.Ordinal, it, s.inFonds(rec, it.Fonds, wanted))
		}
		return nil
	})
	if err == nil {
		p.whole = p.whole && len(p.items) > 0
		return p
	}

	// What was sealed tells whether it is of one fonds. Otherwise a restore names the record as missing, rather than pass it over.
	sealed, _ := s.records.FondsOf(ctx, rec)
	isWanted := func(fonds string) bool { return s.inFonds(rec, fonds, wanted) }
	switch {
	case len(sealed) == 1 && isWanted(sealed[0]):
		return fondsPart{whole: true}
	case slices.ContainsFunc(sealed, isWanted), slices.Contains(sealed, item.More), slices.Contains(sealed, "") && rec.GetImport() != nil:
		return fondsPart{unknown: err}
	}
	return fondsPart{}
}

func (p *fondsPart) add(ordinal int, it *item.Item, wanted bool) {
	if p.whole = p.whole && wanted; wanted {
		p.items[ordinal] = true
	}
	for _, f := range it.Files {
		if !wanted {
			p.foreign[pathInBag(f)] = true
		} else if !p.files[f.FullPath()] {
			p.files[f.FullPath()], p.stored[pathInBag(f)] = true, true
			p.payload = payload{p.payload.files + 1, p.sizeBytes + uint64(f.SizeBytes)}
		}
	}
}

// has reports whether an item is in the part.
func (p fondsPart) has(ordinal int) bool { return p.whole || p.items[ordinal] }

// wants reports whether a file of the bag's payload has something of the part.
func (p fondsPart) wants(name string) bool { return p.whole || p.stored[name] }

// refusal is that of a container or a shared file which has something of another fonds too.
func (p fondsPart) refusal(name string) error {
	if p.foreign[name] {
		return message.New("fonds.shared").Wrap(ErrShared)
	}
	return nil
}

// narrow keeps what a request covers to the part.
func (p fondsPart) narrow(c *cover) {
	if !p.whole {
		c.all, c.files, c.items = false, p.files, p.items
	}
}

// keepFonds removes the records that have nothing of the wanted fonds, and reports whether one of the rest has other items too.
func (s *Service) keepFonds(ctx context.Context, records map[uint64]payload, g *grant) (partly bool, _ error) {
	if len(g.fonds()) == 0 {
		return false, nil
	}

	for seq := range records {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return false, err
		}
		switch p := s.partOf(ctx, rec, g); {
		case ctx.Err() != nil:
			return false, ctx.Err()
		case p.whole, p.unknown != nil:
		case len(p.items) == 0:
			delete(records, seq)
		default:
			records[seq], partly = p.payload, true
		}
	}
	return partly, nil
}
