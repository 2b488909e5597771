package leftover

import (
	"cmp"
	"context"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Loss is what a block or an order takes of a record.
type Loss struct {
	Record   *registrypb.Record // as if it were not blocked
	Ordinals []uint32           // of its items; none for all
	Purge    bool               // a file goes also if another item has it
}

// LossBy returns what a block withholds, and its purge takes. rec is the record as if it were not blocked.
func LossBy(p *registrypb.Purge, rec *registrypb.Record) Loss {
	loss := Loss{Record: rec, Purge: true}
	if registry.KeepsWork(p) {
		loss.Ordinals = p.GetClassified()
	}
	return loss
}

func (l Loss) takes(ordinal int) bool {
	return len(l.Ordinals) == 0 || slices.Contains(l.Ordinals, uint32(ordinal))
}

// content is what submissions are compared with. In each map, true stands for an item that goes, and false for the rest of its record.
type content struct {
	files map[digest.Digest]bool // of items
	codes map[importplan.Key]bool
	paths map[string]bool
	sizes map[int64]bool

	// All files of the records. Catalogues and the like are no item's content: many deliveries have the same bagit.txt.
	recordFiles map[digest.Digest]bool
	recordPaths map[string]bool
	titles      map[string]bool // of the records

	losses    []Loss
	units     map[string]bool
	corrected map[digest.Digest]bool // the submissions that the records' own have corrected; true if they go whatever they have
	purge     bool
	unread    bool // something is missing from all this

	traces *exclusion.Traces // of records that are gone; see [content.recognise]
}

// withoutNames returns the content as far as its files show it.
func (c *content) withoutNames() *content {
	files := *c
	files.codes, files.paths = nil, nil
	return &files
}

func codeKey(code string) importplan.Key {
	key, _ := importplan.Identify(&item.Item{Code: code})
	return key
}

func (s *Service) contentOf(ctx context.Context, losses ...Loss) *content {
	c := &content{
		files: map[digest.Digest]bool{}, codes: map[importplan.Key]bool{}, sizes: map[int64]bool{}, recordFiles: map[digest.Digest]bool{},
		paths: map[string]bool{}, recordPaths: map[string]bool{}, units: map[string]bool{}, corrected: map[digest.Digest]bool{},
		titles: map[string]bool{},
	}

	for _, loss := range losses {
		s.addOrigin(c, loss)
		if err := s.addRecord(ctx, c, loss); err != nil {
			c.unread = true
		}
	}
	return c
}

// addOrigin adds a record, its units, and the submissions that its own has corrected.
func (s *Service) addOrigin(c *content, loss Loss) {
	rec := loss.Record
	c.losses = append(c.losses, loss)
	c.purge, c.units[rec.GetRegistrant()], c.units[registry.CurrentUnit(rec)] = loss.Purge, true, true
	if id, err := digest.FromBytes(digest.SHA256, rec.GetSubmission()); err == nil {
		for _, earlier := range s.c.Quarantine.Corrected(id) {
			c.corrected[earlier] = c.corrected[earlier] || loss.Purge || len(loss.Ordinals) == 0
		}
	}
}

func (s *Service) addRecord(ctx context.Context, c *content, loss Loss) error {
	bag, err := s.c.Repositories.OpenBag(ctx, loss.Record)
	if err != nil {
		return err
	}
	record, _, err := itemlist.Submitted(ctx, bag)
	if err != nil {
		return err
	}

	c.titles[record.Title] = true
	byPath := map[string]digest.Digest{}
	for _, f := range record.Files {
		byPath[f.Path], c.recordFiles[f.SHA256], c.recordPaths[f.Path] = f.SHA256, true, true
	}

	going, staying := map[digest.Digest]bool{}, map[digest.Digest]bool{}
	err = s.c.Lists.EachCurrent(ctx, loss.Record, func(now *itemlist.Current) error {
		if now.Item.Accompanying {
			return nil
		}

		goes, files := loss.takes(now.ID.Ordinal), staying
		if goes {
			files = going
		} else if now.Destroyed() {
			return nil
		}
		for _, f := range now.Item.Files {
			sum, _ := digest.Parse(f.SHA256) // the list was checked against its root
			outer := cmp.Or(f.Container, f.Path)
			files[sum], files[byPath[outer]], c.paths[outer] = true, true, c.paths[outer] || goes
			c.sizes[f.SizeBytes] = c.sizes[f.SizeBytes] || goes
			if now.Destroyed() { // by the order, after which the bag lacks it
				c.recordFiles[sum] = true
			}
		}
		for _, code := range []string{now.Registered().Code, now.Item.Code} {
			if key := codeKey(code); code != "" {
				c.codes[key] = c.codes[key] || goes
			}
		}
		return nil
	})

	for sum := range staying {
		if _, known := c.files[sum]; !known {
			c.files[sum] = false
		}
	}
	for sum := range going {
		c.files[sum] = c.files[sum] || loss.Purge || !staying[sum]
	}
	delete(c.files, digest.Of(nil)) // the empty file is nobody's content
	return err
}
