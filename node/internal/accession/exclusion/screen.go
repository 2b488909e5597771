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
	lastMillis int64           // when a record with it was last registered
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
	if v.isEmpty() {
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
		var err error
		if shared, err = sc.s.sharing(ctx, m); err != nil {
			return err
		}
		sc.files[m.File] = shared
	}

	if !m.alone && len(shared.incoming) < commonFrom {
		shared.incoming[name] = true
	}
	return nil
}

// Holding returns those of an item's matches whose file is not common, as far as the items that were added show. A refusal lapses
// once an officer has let the file in.
func (sc *Screen) Holding(matches []Match) (holding []Match) {
	for _, m := range matches {
		shared := sc.files[m.File]
		common := shared.registered >= commonFrom || !m.alone && shared.registered+len(shared.incoming) >= commonFrom
		if m.Exclusions = slices.DeleteFunc(slices.Clone(m.Exclusions), shared.overrules); !common && len(m.Exclusions) > 0 {
			holding = append(holding, m)
		}
	}
	return holding
}

func (f *sharedFile) overrules(x *registrypb.Exclusion) bool {
	return IsRefusal(x) && f.lastMillis > x.GetAtMillis()
}

// sharing returns what the registered records say of an excluded file.
func (s *Service) sharing(ctx context.Context, m Match) (*sharedFile, error) {
	const maxRecords, maxRecordsRead = 1 << 16, 16
	shared := &sharedFile{incoming: map[string]bool{}}
	seqs, _, err := s.c.Catalogue.Holding(ctx, m.File, "", maxRecords)
	if err != nil || len(seqs) == 0 {
		return shared, err
	}

	last, err := s.c.Ledger.State().RecordBySeq(seqs[len(seqs)-1])
	shared.lastMillis = last.GetRegisteredAtMillis()
	if err == nil && !IsRefusal(m.Exclusions[0]) { // a refused version of a series would have a list read for each of its files
		shared.registered, err = s.registeredWith(ctx, m.File, seqs[:min(len(seqs), maxRecordsRead)])
	}
	return shared, err
}

// registeredWith counts, up to commonFrom, the items in force that have a file. What cannot be read is not counted, which holds more.
func (s *Service) registeredWith(ctx context.Context, file digest.Digest, seqs []uint64) (count int, _ error) {
	sum := file.Hex()
	counted := map[string]bool{} // series, whose versions repeat the same items
	for _, seq := range seqs {
		rec, err := s.c.Ledger.State().RecordBySeq(seq)
		if err != nil {
			return 0, err
		}
		series := rec.GetRegistrant() + " " + rec.GetSeries()
		if count >= commonFrom || rec.GetEnded() != nil || rec.GetBlockedAtMillis() != 0 || counted[series] {
			continue
		}
		counted[series] = rec.GetSeries() != ""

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
