package papercheck

import (
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
)

// followSpared turns a paper into one about the item's present version, if its record is blocked or purged for the sake of other items.
// Its name and its standing stay those of the version that it was printed for.
func (k *Checker) followSpared(p *paper) error {
	present, spared, err := k.c.Ledger.State().Spared(registry.Version{Record: p.rec, Ordinal: p.id.Ordinal})
	if spared {
		p.rec, p.id = present.Record, item.ID{Record: present.Record.GetNumber(), Ordinal: present.Ordinal}
	}
	return err
}

// matchesCode reports whether a code is that of a paper. A purge deletes the seed, and keeps the codes of the other items.
func (k *Checker) matchesCode(p paper, code string) bool {
	if p.rec.GetPurgedAtMillis() != 0 {
		want := k.keptCode(p)
		return want != "" && certificate.SameCode(want, code)
	}

	rec, _ := k.c.Ledger.State().BehindBlock(p.rec.GetSeq())
	hidden, _ := k.c.Keys.OpenRecord(rec) // no code matches without its seed
	return certificate.MatchesCode(hidden.Seed, p.name, code)
}

// keptCode returns that of a paper about a purged record, or "". The purge of a later version takes it over.
func (k *Checker) keptCode(p paper) string {
	v := registry.Version{Record: p.rec, Ordinal: p.id.Ordinal}
	for _, x := range append([]registry.Version{v}, k.c.Ledger.State().Lineage().Later(v)...) {
		kept, _ := k.c.Lists.KeptOf(x.Record.GetSeq(), x.Ordinal) // no code matches what cannot be read
		if code := kept[x.Ordinal].Codes[p.id.String()]; code != "" {
			return code
		}
	}
	return ""
}
