package exclusion

import (
	"context"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// commonFrom is the number of items from which on a file that they share is taken for a blank page or a form, and holds none of them.
const commonFrom = 4

// Screen compares the files of an import's run, or of a delivery, with the exclusions. It is for one goroutine.
type Screen struct {
	s     *Service
	files map[digest.Digest]*sharedFile // only those that an exclusion has
}

// sharedFile counts the items that have a file.
type sharedFile struct {
	registered int             // in records in force, up to commonFrom
	incoming   map[string]bool // by name, up to commonFrom; each has other content too
}

// Match is an excluded file of an item.
type Match struct {
	File       digest.Digest
	Exclusions []*registrypb.Exclusion

	alone bool // all files of its item are excluded
}

// NewScreen returns one that has seen no item.
func (s *Service) NewScreen() *Screen { return &Screen{s: s, files: map[digest.Digest]*sharedFile{}} }

// Add returns the excluded files of an item, and counts it among those that have them. An item of nothing but excluded files does not
// count, so copies of a purged item never make its files common.
func (sc *Screen) Add(ctx context.Context, v *View, name string, files []digest.Digest) ([]Match, error) {
	matches, alone, err := v.matches(files)
	if err != nil {
		return nil, err
	}

	for i := range matches {
		matches[i].alone = alone
		if err := sc.count(ctx, matches[i], name); err != nil {
			return nil, err
		}
	}
	return matches, nil
}

func (v *View) matches(files []digest.Digest) (matches []Match, all bool, _ error) {
	if len(v.keys) == 0 {
		return nil, false, nil
	}

	all = true
	for _, f := range files {
		for _, t := range fileTags([]digest.Digest{f}) {
			found, err := v.with(t)
			if err != nil {
				return nil, false, err
			}
			if all = all && len(found) > 0; len(found) > 0 {
				matches = append(matches, Match{File: f, Exclusions: Distinct(found)})
			}
		}
	}
	return matches, all, nil
}

func (sc *Screen) count(ctx context.Context, m Match, name string) error {
	shared := sc.files[m.File]
	if shared == nil {
		registered, err := sc.s.registeredWith(ctx, m.File)
		if err != nil {
			return err
		}
		shared = &sharedFile{registered: registered, incoming: map[string]bool{}}
		sc.files[m.File] = shared
	}

	if !m.alone && len(shared.incoming) < commonFrom {
		shared.incoming[name] = true
	}
	return nil
}

// Holding returns those of an item's matches whose file is not common, as far as the items that were added show.
func (sc *Screen) Holding(matches []Match) []Match {
	return slices.DeleteFunc(slices.Clone(matches), func(m Match) bool {
		shared := sc.files[m.File]
		return shared.registered >= commonFrom || !m.alone && shared.registered+len(shared.incoming) >= commonFrom
	})
}

// registeredWith counts, up to commonFrom, the items in force that have a file. What cannot be read is not counted, which holds more.
func (s *Service) registeredWith(ctx context.Context, file digest.Digest) (count int, _ error) {
	const maxRecordsRead = 16
	seqs, _, err := s.c.Catalogue.Holding(ctx, file, "", maxRecordsRead)
	if err != nil {
		return 0, err
	}

	sum := file.Hex()
	for _, seq := range seqs {
		rec, err := s.c.Ledger.State().RecordBySeq(seq)
		if err != nil {
			return 0, err
		}
		if count >= commonFrom || rec.GetEnded() != nil || rec.GetBlockedAtMillis() != 0 {
			continue
		}

		paths := map[string]bool{} // the items that share a volume's document count as one
		err = s.c.Lists.EachCurrent(ctx, rec, func(now *itemlist.Current) error {
			it := now.Item
			if i := slices.IndexFunc(it.Files, func(f item.File) bool { return f.SHA256 == sum }); i >= 0 {
				paths[it.Files[i].FullPath()] = true
			}
			return nil
		})
		if err == nil {
			count += len(paths)
		}
	}
	return count, ctx.Err()
}
