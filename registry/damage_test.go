package registry

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
)

// storedState makes a closed state with two tables and a WAL, and returns the digest that it had at each index.
func storedState(t *testing.T) (dir string, digests map[uint64][32]byte) {
	t.Helper()
	dir = t.TempDir()
	f := openFSM(t, dir)
	l := &log{t, f.State()}
	digests = map[uint64][32]byte{0: must(l.s.Digest())(t)}
	l.done(testNetwork()...)
	for i := range 7 {
		digests[l.s.Applied()] = must(l.s.Digest())(t)
		if i == 2 || i == 4 {
			if err := liveOf(l.s).Flush(); err != nil {
				t.Fatal(err)
			}
		}
		if i < 6 {
			l.done(cmd(started, testSubmission(i, 3, i+1)))
		}
	}
	closeFSM(t, f)
	return dir, digests
}

func copyState(t *testing.T, from string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "state")
	if err := os.CopyFS(dir, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func spoil(t *testing.T, path, how string, random *rand.Rand) {
	t.Helper()
	b := must(os.ReadFile(path))(t)
	switch at := random.IntN(max(len(b), 1)); {
	case how == "delete":
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		return
	case len(b) == 0:
	case how == "flip":
		b[at] ^= 1 << random.IntN(8)
	case how == "first block":
		b[20] ^= 1
	case how == "zero":
		clear(b[at:min(at+512, len(b))])
	case how == "truncate":
		b = b[:at]
	case how == "last byte":
		b = b[:len(b)-1]
	}
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// Whatever file is damaged, the state says so or is what it was after some entry, from where Raft goes on.
func TestDamagedFileGivesNoWrongState(t *testing.T) {
	from, digests := storedState(t)
	files := append(must(filepath.Glob(filepath.Join(from, "state-*", "*")))(t), filepath.Join(from, pointerFile))
	for i, file := range files {
		for j, how := range []string{"flip", "flip", "zero", "truncate", "last byte", "delete"} {
			t.Run(filepath.Base(file)+" "+how, func(t *testing.T) {
				dir := copyState(t, from)
				spoil(t, strings.Replace(file, from, dir, 1), how, rand.New(rand.NewPCG(uint64(i), uint64(j))))
				found := make(chan *DamageError, 1)
				f, err := NewFSM(dir, Options{Damaged: func(d *DamageError) { found <- d }})
				if err != nil {
					if d, ok := errors.AsType[*DamageError](err); !ok || !strings.HasPrefix(d.Path, dir) {
						t.Errorf("NewFSM: %v; want a DamageError with a path", err)
					}
					return
				}
				defer closeFSM(t, f)
				if got, err := f.State().Digest(); err != nil {
					if d := <-found; filepath.Base(d.Path) != filepath.Base(file) {
						t.Errorf("reported: %v; want %s", d, file)
					}
				} else if want, ok := digests[f.AppliedIndex()]; ok && got != want || !ok && f.State().Size() > 0 {
					t.Errorf("the state opens at entry %d with other content than it had", f.AppliedIndex())
				}
			})
		}
	}
}

func TestDamageIsFoundWhileRunning(t *testing.T) {
	from, _ := storedState(t)
	for name, meet := range map[string]func(*testing.T, *FSM){
		"read": func(_ *testing.T, f *FSM) { _, _ = f.State().Digest() },
		"apply": func(t *testing.T, f *FSM) {
			again := raftLog(t, f.AppliedIndex()+1, cmd(started, testSubmission(0, 3, 1)))
			if got := f.Apply(again); got != nil {
				t.Errorf("Apply = %v; want no result", got)
			}
		},
		"compaction": func(t *testing.T, f *FSM) { _ = liveOf(f.State()).Compact(t.Context(), []byte{0}, []byte{0xff}, false) },
		"snapshot": func(t *testing.T, f *FSM) {
			s, to := must(f.Snapshot())(t), &sink{}
			defer s.Release()
			if err := s.Persist(to); err == nil || to.closed {
				t.Errorf("Persist = %v; want the snapshot cancelled", err)
			}
			other := openFSM(t, t.TempDir())
			if err := other.Restore(io.NopCloser(bytes.NewReader(to.Bytes()))); !errors.Is(err, ErrCorrupt) {
				t.Errorf("Restore of a snapshot with a damaged table: %v; want ErrCorrupt", err)
			}
		},
	} {
		for _, how := range []string{"first block", "truncate"} {
			t.Run(fmt.Sprint(name, " ", how), func(t *testing.T) {
				dir, found := copyState(t, from), make(chan *DamageError, 1)
				f := must(NewFSM(dir, Options{Damaged: func(d *DamageError) { found <- d }}))(t)
				defer closeFSM(t, f)
				applied := f.AppliedIndex()
				awaitIdle(t, liveOf(f.State()).DB)
				for _, table := range must(filepath.Glob(filepath.Join(dir, "state-*", "*.sst")))(t) {
					spoil(t, table, how, rand.New(nearStart{}))
				}
				meet(t, f)
				select {
				case d := <-found:
					if !isTable(d.Path) || !strings.Contains(d.Path, statePrefix) || d.Applied != applied {
						t.Errorf("reported: %v at entry %d; want a table of the state at %d", d, d.Applied, applied)
					}
				default:
					t.Fatal("no damage was reported")
				}
				f.Apply(&raft.Log{Index: applied + 2, Type: raft.LogConfiguration})
				_, errRead := f.State().Network()
				if _, err := f.Snapshot(); err == nil || !errors.Is(errRead, ErrRebuilding) || f.AppliedIndex() != applied {
					t.Errorf("afterwards Snapshot: %v, Network: %v, at entry %d; want errors, at %d", err, errRead, f.AppliedIndex(), applied)
				}
			})
		}
	}
}

// awaitIdle waits until Pebble has read what it reads after opening, so that the test is the first to meet the damage.
func awaitIdle(t *testing.T, db *pebble.DB) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		m := db.Metrics()
		if m.Table.InitialStatsCollectionComplete && m.Table.PendingStatsCollectionCount == 0 && m.Compact.NumInProgress == 0 && m.Flush.NumInProgress == 0 {
			return
		}
	}
	t.Fatal("Pebble is still at work after a minute")
}

// nearStart is a source of randomness with which a file is cut near its start.
type nearStart struct{}

func (nearStart) Uint64() uint64 { return 1 << 50 }
