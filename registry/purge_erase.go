package registry

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// deletingCleaner makes Pebble delete a write-ahead log that it has flushed, instead of keeping it for reuse with the old values in it.
// Pebble reuses no log if its cleaner has an unexported method of ArchiveCleaner. That lies one level deeper, so Clean is DeleteCleaner's.
type deletingCleaner struct {
	pebble.DeleteCleaner
	noReuse
}

type noReuse struct{ pebble.ArchiveCleaner }

// erasePoll is how often Erase looks whether readers and old files are gone.
const erasePoll = 50 * time.Millisecond

// Erase removes from the state's files the values that the purges of the records at some positions have blanked. It rewrites only the
// tables that hold these keys, changes no content, and may be repeated. It waits for readers of an earlier moment until ctx ends.
func (s *State) Erase(ctx context.Context, seqs []uint64) error {
	prefixes, err := s.blankedPrefixes(seqs)
	if err == nil {
		err = s.reading(func() error { return s.erase(ctx, prefixes) })
	}
	if err != nil {
		return fmt.Errorf("erase purged values from %s: %w", s.dir, err)
	}
	return nil
}

func (s *State) blankedPrefixes(seqs []uint64) (prefixes [][]byte, _ error) {
	prefixes = append(prefixes, key(keyKeptWork)) // an earlier purge may have kept work on their items
	for _, seq := range seqs {
		p, err := s.Purge(seq)
		if err != nil {
			return nil, err
		}
		orders, err := s.PurgeOrders(p)
		if err != nil {
			return nil, err
		}
		prefixes = append(prefixes, seqKey(keyRecord, seq), seqKey(keyRecordEvent, seq))
		for _, o := range orders {
			for _, x := range o.GetTerms().GetPurge().GetTexts() {
				for _, code := range s.Kept(s.CentreOf(o.GetAuthority())) {
					if k := textKey(code, x); k != nil {
						prefixes = append(prefixes, k)
					}
				}
			}
		}
	}
	return prefixes, nil
}

func (s *State) erase(ctx context.Context, prefixes [][]byte) error {
	// A compaction keeps an old value for as long as a snapshot can see it.
	now, err := touch(s, prefixes)
	if err != nil {
		return err
	}
	err = s.poll(ctx, func() (bool, error) {
		open := liveOf(s).Metrics().Snapshots
		return open.Count == 0 || open.EarliestSeqNum > now, nil
	})
	if err != nil {
		return err
	}
	if _, err := touch(s, prefixes); err != nil { // the first writes may have been compacted under such a snapshot
		return err
	}
	logs, err := filepath.Glob(filepath.Join(s.dir, "*.log"))
	if err = errors.Join(err, liveOf(s).Flush()); err != nil {
		return err
	}
	for _, prefix := range prefixes {
		if err := liveOf(s).Compact(ctx, prefix, prefixEnd(prefix), false); err != nil {
			return err
		}
	}
	tables, err := filepath.Glob(filepath.Join(s.dir, "*.sst"))
	if err != nil {
		return err
	}
	if err := s.awaitDeletion(ctx, append(logs, tables...)); err != nil {
		return err
	}
	return syncDir(s.dir)
}

// touch writes keys again as they are, so that a compaction rewrites every table that has a version of them. It returns a sequence
// number that no earlier snapshot exceeds.
func touch(s *State, prefixes [][]byte) (pebble.SeqNum, error) {
	s.applying.Lock()
	defer s.applying.Unlock()
	b := liveOf(s).NewBatch()
	defer b.Close()
	for _, prefix := range prefixes {
		if err := scan(liveOf(s).DB, prefix, nil, func(k, v []byte) (bool, error) { return true, b.Set(k, v, nil) }); err != nil {
			return 0, err
		}
	}
	err := b.Commit(pebble.NoSync)
	return b.SeqNum(), err
}

// awaitDeletion waits until each file is a live table or gone. Pebble deletes in the background, once no iterator uses a file.
func (s *State) awaitDeletion(ctx context.Context, files []string) error {
	return s.poll(ctx, func() (bool, error) {
		levels, err := liveOf(s).SSTables()
		live := map[string]bool{}
		for _, table := range slices.Concat(levels...) {
			live[table.BackingSSTNum.String()+".sst"] = true
		}
		files = slices.DeleteFunc(files, func(path string) bool {
			_, err := os.Lstat(path)
			return live[filepath.Base(path)] || errors.Is(err, os.ErrNotExist)
		})
		return len(files) == 0, err
	})
}

// poll waits for a condition. It gives up when the state is closed, which waits for it.
func (s *State) poll(ctx context.Context, holds func() (bool, error)) error {
	for {
		if ok, err := holds(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(erasePoll):
		}
		if err := s.reading(func() error { return nil }); err != nil {
			return err
		}
	}
}
