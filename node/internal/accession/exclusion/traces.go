package exclusion

import (
	"context"

	"dengbei/chunkstore/digest"
	"dengbei/registry/registrypb"
)

// Traces recognise the files of records that can no longer be read. They are for one goroutine.
type Traces struct {
	Complete bool // all files of the records are known

	view   *View // with the exclusions of the purged record
	purged uint64
	tags   map[Tag]bool // of destroyed records
}

// TracesOfPurge returns those that the exclusions of a purged record give.
func (s *Service) TracesOfPurge(ctx context.Context, rec *registrypb.Record) (*Traces, error) {
	v, err := s.View()
	if err != nil {
		return nil, err
	}
	x, err := v.registered(purgeEntry(rec.GetSeq()))
	if err != nil {
		return nil, err
	}
	if x != nil {
		return &Traces{Complete: x.GetComplete(), view: v, purged: rec.GetSeq()}, nil
	}

	// A purge of release 0.4 gets its exclusion only after the upgrade, from the catalogue.
	t, err := s.TracesOfDisposal(ctx, rec)
	if err == nil {
		t.Complete = false
	}
	return t, err
}

// TracesOfDisposal returns those that the catalogue has kept of destroyed records. A rebuilt one has none.
func (s *Service) TracesOfDisposal(ctx context.Context, records ...*registrypb.Record) (*Traces, error) {
	var entries []*entry
	for _, rec := range records {
		entries = append(entries, purgeEntry(rec.GetSeq()))
	}
	if err := s.addCatalogued(ctx, entries...); err != nil {
		return nil, err
	}

	t := &Traces{Complete: true, tags: map[Tag]bool{}}
	for _, e := range entries {
		t.Complete = t.Complete && len(e.tags) > 0
		for _, tag := range e.tags {
			t.tags[tag] = true
		}
	}
	return t, nil
}

// Has reports whether the records had a file, and whether that is only the file of a harmless item.
func (t *Traces) Has(file digest.Digest) (had, harmless bool, _ error) {
	tags := fileTags([]digest.Digest{file})
	if len(tags) == 0 {
		return false, false, nil
	}
	if t.view == nil {
		return t.tags[tags[0]], false, nil
	}

	all, err := t.view.registeredWith(tags[0])
	for _, x := range all {
		if x.GetReason() != registrypb.Exclusion_PURGED || x.GetRecord() != t.purged {
			continue
		}
		if had = true; !t.view.s.isHarmless(x) {
			return true, false, nil
		}
	}
	return had, had, err
}
