package continuity

import (
	"maps"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
)

// printedCodes finds the codes on printed proofs that a purge would end. It deletes the seed of its own record, and what earlier purges
// have kept of the same items.
type printedCodes struct {
	*Service
	lineage *registry.Lineage

	// By the position of a record, so that each is opened once.
	seeds map[uint64][]byte
	kept  map[uint64]map[int]itemlist.Kept
}

func (s *Service) newPrintedCodes() *printedCodes {
	return &printedCodes{s, s.c.Ledger.State().Lineage(), map[uint64][]byte{}, map[uint64]map[int]itemlist.Kept{}}
}

// of returns by ID the code of a version, and those of its earlier versions in blocked or purged records.
func (p *printedCodes) of(v registry.Version) (map[string]string, error) {
	codes := map[string]string{}
	if err := p.addFromSeed(codes, v); err != nil {
		return nil, err
	}

	for _, earlier := range p.lineage.Earlier(v) {
		var err error
		switch r := earlier.Record; {
		case earlier.Guessed || !registry.Blocked(r):
		case r.GetPurgedAtMillis() != 0:
			err = p.addKept(codes, earlier)
		case r.GetDestroyedAtMillis() == 0:
			err = p.addFromSeed(codes, earlier)
		}
		if err != nil {
			return nil, err
		}
	}
	return codes, p.lineage.Err()
}

func (p *printedCodes) addFromSeed(codes map[string]string, v registry.Version) error {
	seq := v.Record.GetSeq()
	if p.seeds[seq] == nil {
		rec, err := p.c.Ledger.State().BehindBlock(seq)
		if err != nil {
			return err
		}
		hidden, err := p.c.Keys.OpenRecord(rec)
		if err != nil {
			return err
		}
		p.seeds[seq] = hidden.Seed
	}

	id := item.ID{Record: v.Record.GetNumber(), Ordinal: v.Ordinal}.String()
	codes[id] = certificate.VerificationCode(p.seeds[seq], id)
	return nil
}

func (p *printedCodes) addKept(codes map[string]string, v registry.Version) (err error) {
	seq := v.Record.GetSeq()
	if p.kept[seq] == nil {
		if p.kept[seq], err = p.c.Lists.KeptOf(seq); err != nil {
			return err
		}
	}

	maps.Copy(codes, p.kept[seq][v.Ordinal].Codes)
	return nil
}
