package logstore

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/chunktest/ramdisk"
)

func TestMain(m *testing.M) {
	ramdisk.Use()
	os.Exit(m.Run())
}

// model is what a log has, by index.
type model map[uint64]raft.Log

func (m model) span() (first, last uint64) {
	for i := range m {
		if last = max(last, i); first == 0 || i < first {
			first = i
		}
	}
	return first, last
}

func (m model) with(entries []*raft.Log) model {
	next := maps.Clone(m)
	for _, e := range entries {
		next[e.Index] = *e
	}
	return next
}

func (m model) without(from, to uint64) model {
	next := maps.Clone(m)
	maps.DeleteFunc(next, func(i uint64, _ raft.Log) bool { return from <= i && i <= to })
	return next
}

// differs says how a store is not what the model has, nil if it is.
func (m model) differs(s raft.LogStore) error {
	first, errFirst := s.FirstIndex()
	last, errLast := s.LastIndex()
	if wantFirst, wantLast := m.span(); first != wantFirst || last != wantLast || errFirst != nil || errLast != nil {
		return fmt.Errorf("entries %d to %d (%v, %v); want %d to %d", first, last, errFirst, errLast, wantFirst, wantLast)
	}
	for i := max(first, 1) - 1; i <= last+1; i++ {
		var got raft.Log
		err := s.GetLog(i, &got)
		want, there := m[i]
		if !there && errors.Is(err, raft.ErrLogNotFound) {
			continue
		}
		if !there || err != nil || got.Index != i || got.Term != want.Term || got.Type != want.Type || !got.AppendedAt.Equal(want.AppendedAt) ||
			!bytes.Equal(got.Data, want.Data) || !bytes.Equal(got.Extensions, want.Extensions) {
			return fmt.Errorf("entry %d is of term %d (%v); want %d, there: %t", i, got.Term, err, want.Term, there)
		}
	}
	return nil
}

var filler = func() []byte {
	b := make([]byte, 2*maxRecordBytes)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}()

func entries(from, term uint64, sizes ...int) (all []*raft.Log) {
	for i, size := range sizes {
		e := &raft.Log{Index: from + uint64(i), Term: term, Type: raft.LogType(size % 3), Data: filler[term%100:][:size], Extensions: filler[:size%5]}
		if size%2 == 0 {
			e.AppendedAt = time.Unix(int64(term), int64(size))
		}
		all = append(all, e)
	}
	return all
}

// change draws what Raft may do to a log next. Each step has a term of its own, so that an entry that comes back is seen.
func (m model) change(r *rand.Rand, term uint64) (do func(*Store) error, after model) {
	first, last := m.span()
	within := first + r.Uint64N(last-first+1)
	from, sizes := last+1, []int{r.IntN(maxRecordBytes / 2), r.IntN(maxRecordBytes / 2), 0}[:1+r.IntN(3)]
	switch r.IntN(50) {
	case 0, 1: // a new leader has others
		return func(s *Store) error { return s.DeleteRange(within, last) }, m.without(within, last)
	case 2: // a snapshot was taken
		return func(s *Store) error { return s.DeleteRange(first, within) }, m.without(first, within)
	case 3: // one was installed
		from += 3
	case 4:
		sizes[0] = maxRecordBytes
	}
	more := entries(from, term, sizes...)
	return func(s *Store) error { return s.StoreLogs(more) }, m.with(more)
}

// machine is where a store lies. kill ends the store without a word, and opens it again.
type machine interface {
	open() (*Store, error)
	kill(*Store) (*Store, error)
}

type directory string

func (d directory) open() (*Store, error) { return Open(string(d), time.Second) }

func (d directory) kill(s *Store) (*Store, error) {
	if err := errors.Join(s.wal.file.Close(), s.bolt.Close()); err != nil {
		return nil, err
	}
	return d.open()
}

// disk stands in for both files, for the sake of power cuts and errors at every write.
type disk struct {
	random *rand.Rand
	faults int  // one write in so many fails; 0: none
	off    bool // the power is gone

	seen, synced boltState
	cache, media []byte // of the write-ahead log
	dirty        [][2]int
	prepared     bool
	syncs        int
}

type boltState struct {
	log  model
	salt []byte
}

var errDisk = errors.New("the disk fails")

func newDisk(seed uint64) *disk {
	return &disk{random: rand.New(rand.NewPCG(seed, 2)), seen: boltState{log: model{}}, synced: boltState{log: model{}}}
}

// fails decides on a write. One that fails may have reached the disk, and the power may be gone with it.
func (d *disk) fails() (fails, reached bool) {
	if d.off {
		return true, false
	}
	if d.faults == 0 || d.random.IntN(d.faults) > 0 {
		return false, true
	}
	d.off = d.random.IntN(2) == 0
	return true, d.random.IntN(2) == 0
}

func (d *disk) open() (*Store, error) {
	d.prepared, d.off = false, false
	return open(diskBolt{disk: d}, diskWAL{d})
}

// kill is a power cut if a fault said so: some sectors that were not synced have reached the disk then.
func (d *disk) kill(*Store) (*Store, error) {
	if d.off {
		const sector = 512
		for _, span := range d.dirty {
			for at := span[0]; at < span[1]; at += sector {
				if d.random.IntN(40) > 0 {
					copy(d.media[at:at+sector], d.cache[at:])
				}
			}
		}
		d.seen, d.cache, d.dirty = d.synced, slices.Clone(d.media), nil
	}
	return d.open()
}

type diskBolt struct {
	bolt // what the store only passes on
	*disk
}

// commit is bbolt's: after an error it shows the change if only the last sync failed, whatever the disk has.
func (b diskBolt) commit(next boltState) error {
	b.syncs += 2
	fails, reached := b.fails()
	if reached {
		b.synced = next
	}
	if !fails || !b.off && b.random.IntN(2) == 0 {
		b.seen = next
	}
	if fails {
		return errDisk
	}
	return nil
}

func (b diskBolt) StoreLogs(e []*raft.Log) error {
	return b.commit(boltState{b.seen.log.with(e), b.seen.salt})
}
func (b diskBolt) DeleteRange(from, to uint64) error {
	return b.commit(boltState{b.seen.log.without(from, to), b.seen.salt})
}
func (b diskBolt) Set(_, salt []byte) error   { return b.commit(boltState{b.seen.log, salt}) }
func (b diskBolt) Get([]byte) ([]byte, error) { return b.seen.salt, nil }
func (b diskBolt) Close() error               { return nil }

func (b diskBolt) FirstIndex() (uint64, error) {
	first, _ := b.seen.log.span()
	return first, nil
}

func (b diskBolt) LastIndex() (uint64, error) {
	_, last := b.seen.log.span()
	return last, nil
}

func (b diskBolt) GetLog(i uint64, into *raft.Log) error {
	e, ok := b.seen.log[i]
	if *into = e; !ok {
		return raft.ErrLogNotFound
	}
	return nil
}

type diskWAL struct{ *disk }

func (w diskWAL) Content() ([]byte, error) { return w.cache, nil }
func (w diskWAL) Close() error             { return nil }

func (w diskWAL) Prepare() error {
	if w.prepared {
		return nil
	}
	fails, reached := w.fails()
	if reached {
		w.cache, w.media, w.dirty = make([]byte, walBytes), make([]byte, walBytes), nil
	}
	if w.prepared = !fails; fails {
		return errDisk
	}
	return nil
}

func (w diskWAL) WriteAt(b []byte, at int64) (int, error) {
	fails, reached := w.fails()
	if reached {
		copy(w.cache[at:at+int64(len(b))], b)
		w.dirty = append(w.dirty, [2]int{int(at), int(at) + len(b)})
	}
	if fails {
		return 0, errDisk
	}
	return len(b), nil
}

// Sync is Linux's: what it failed to write, it does not try again.
func (w diskWAL) Sync() error {
	w.syncs++
	fails, reached := w.fails()
	for _, span := range w.dirty {
		if reached {
			copy(w.media[span[0]:span[1]], w.cache[span[0]:])
		}
	}
	if !w.off {
		w.dirty = nil
	}
	if fails {
		return errDisk
	}
	return nil
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestStoreIsALog(t *testing.T) {
	for name, on := range map[string]machine{"files": directory(t.TempDir()), "the stand-in": newDisk(1)} {
		t.Run(name, func(t *testing.T) {
			s, err := on.open()
			must(t, err)
			r, want := rand.New(rand.NewPCG(1, 1)), model{}
			for step := range uint64(600) {
				do, after := want.change(r, step+1)
				must(t, do(s))
				switch want = after; r.IntN(60) {
				case 0, 1:
					s, err = on.kill(s)
				case 2:
					must(t, s.Close())
					s, err = on.open()
				}
				must(t, err)
				if err := want.differs(s); err != nil {
					t.Fatalf("step %d: %v", step, err)
				}
			}
			must(t, s.Close())
		})
	}
}

// Whatever write fails, and wherever the power goes, also while the store is opened: the log has what it confirmed, and of what it did not all or nothing.
func TestFaultsAtEveryWrite(t *testing.T) {
	seeds := uint64(9)
	if os.Getenv(chunktest.EnvLong) == "1" {
		seeds = 40
	}

	failed, kept := 0, 0
	for seed := range seeds {
		d, r := newDisk(seed), rand.New(rand.NewPCG(seed, 1))
		d.faults = []int{4, 12, 100}[seed%3]
		s, err := d.open()
		must(t, err)
		may := []model{{}} // what was confirmed, and what failed since; the first is what the store shows
		for step := range uint64(300) {
			do, after := may[0].change(r, step+1)
			switch err := do(s); {
			case err == nil:
				may = []model{after}
			case errors.Is(err, errDisk):
				may = append(may, after)
			default:
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
			if d.off || r.IntN(30) == 0 {
				if r.IntN(3) == 0 {
					_ = s.Close() // it may fail too
				}
				for s, err = d.kill(s); errors.Is(err, errDisk); {
					s, err = d.kill(s)
				}
				if err != nil {
					t.Fatalf("seed %d, step %d: %v", seed, step, err)
				}
			}
			found := slices.IndexFunc(may, func(m model) bool { return m.differs(s) == nil })
			if found < 0 {
				t.Fatalf("seed %d, step %d: %v", seed, step, may[0].differs(s))
			}
			if may[0], may[found] = may[found], may[0]; len(may) > 1 {
				failed, kept = failed+1, kept+min(found, 1)
			}
		}
	}
	if kept == 0 || kept == failed {
		t.Errorf("of %d changes that failed %d were kept; want both outcomes tried", failed, kept)
	}
}

// A change of the salt that fails may have been made: a record with the old one would be confirmed, and not count.
func TestAppendAfterTheSaltFailed(t *testing.T) {
	for seed := range uint64(30) {
		d, all := newDisk(seed), entries(1, 1, 10, 10)
		s, err := d.open()
		must(t, err)
		must(t, s.StoreLog(all[0]), s.renew())
		d.faults = 1
		if err := s.retire(); err == nil {
			t.Fatal("no error of the disk")
		}
		d.faults, d.off = 0, false
		must(t, s.StoreLog(all[1]))
		s, err = d.kill(s)
		must(t, err)
		must(t, model{}.with(all).differs(s))
	}
}

func TestSmallAppendsSyncOnce(t *testing.T) {
	const appends = 1000
	d := newDisk(1)
	s, err := d.open()
	must(t, err)
	for i := range uint64(appends) {
		must(t, s.StoreLogs(entries(i+1, 1, 1024)))
	}
	if most := appends + appends/50; d.syncs > most {
		t.Errorf("%d syncs for %d appends; want %d at most", d.syncs, appends, most)
	}
}

// written returns a store whose last three entries are in a record each, of two pages.
func written(t testing.TB) (directory, *Store, model) {
	dir := directory(t.TempDir())
	s, err := dir.open()
	must(t, err)
	all := entries(1, 1, 5000, 5000, 5000, 5000)
	for _, e := range all {
		must(t, s.StoreLog(e))
	}
	return dir, s, model{}.with(all)
}

func TestDamageIsNoShorterLog(t *testing.T) {
	flip := func(at int) func(string) error {
		return func(path string) error {
			b, err := os.ReadFile(path)
			b[at] ^= 1
			return errors.Join(err, os.WriteFile(path, b, 0o600))
		}
	}
	for name, damage := range map[string]func(path string) error{
		"missing":                 os.Remove,
		"cut":                     func(path string) error { return os.Truncate(path, 2*pageBytes) },
		"the first record's salt": flip(0),
		"a length in the second":  flip(2*pageBytes + headerBytes - 4),
		"data in the second":      flip(3 * pageBytes),
	} {
		dir, s, _ := written(t)
		must(t, damage(filepath.Join(string(dir), WALFile)))
		if _, err := dir.kill(s); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: Open = %v; want ErrDamaged", name, err)
		}
	}
}

// Builds that know raft-boltdb alone read the log of a node that was stopped in order.
func TestClosedStoreIsInBolt(t *testing.T) {
	dir, s, want := written(t)
	if _, err := Open(string(dir), time.Millisecond); !errors.Is(err, ErrLocked) {
		t.Errorf("a second Open = %v; want ErrLocked", err)
	}
	must(t, s.Close(), os.Remove(filepath.Join(string(dir), WALFile)))
	b, err := openBolt(string(dir), time.Second)
	must(t, err)
	must(t, want.differs(b), b.Close())
	s, err = dir.open()
	must(t, err)
	must(t, want.differs(s), s.Close())
}

func TestReadersMissNothingWhileEntriesAreSpilled(t *testing.T) {
	_, s, _ := written(t)
	stop := make(chan struct{})
	var readers sync.WaitGroup
	readers.Go(func() {
		for n := uint64(0); ; n++ {
			select {
			case <-stop:
				return
			default:
			}
			var e raft.Log
			last, err := s.LastIndex()
			if err := errors.Join(err, s.GetLog(last-n%4, &e)); err != nil || e.Index != last-n%4 {
				t.Errorf("entry %d of %d = %d, %v", last-n%4, last, e.Index, err)
				return
			}
		}
	})
	for i := range uint64(300) {
		must(t, s.StoreLogs(entries(5+i, 1, maxRecordBytes/2)))
	}
	close(stop)
	readers.Wait()
	must(t, s.Close())
}

func FuzzEntries(f *testing.F) {
	d := newDisk(1)
	w := wal{file: diskWAL{d}, salt: filler[:saltBytes]}
	must(f, w.file.Prepare(), w.append(entries(1, 1, 10, 0, 33)))
	body, _ := record(d.media, 0, w.salt)
	f.Add(body)
	f.Fuzz(func(t *testing.T, body []byte) {
		all, ok := appendEntries(nil, body)
		if !ok || recordSize(all) > maxRecordBytes {
			return
		}
		w.restart(w.salt)
		must(t, w.append(all))
		if again, _ := record(d.media, 0, w.salt); !bytes.Equal(again, body) {
			t.Errorf("entries %x are written as %x", body, again)
		}
	})
}
