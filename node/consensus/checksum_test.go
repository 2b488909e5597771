package consensus

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/consensus/logstore"
	"dengbei/node/identity"
)

// marked is a number whose bytes are found nowhere else in a log.
const marked = 0x5a6b7c8d9eafb0c1

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// flipMarked changes one bit of the marked number wherever a file has it, also under a running member.
func flipMarked(t *testing.T, file string) {
	t.Helper()
	b, err := os.ReadFile(file)
	must(t, err)
	if !bytes.Contains(b, number(marked)) {
		t.Fatalf("%s does not have the entry", file)
	}
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	must(t, err)
	_, err = f.Write(bytes.ReplaceAll(b, number(marked), number(marked^1)))
	must(t, errors.Join(err, f.Close()))
}

// markedLog leaves a stopped voter whose log has the marked number and 1, and returns its raft.db.
func markedLog(t *testing.T, n *network, snapshot bool) string {
	t.Helper()
	m := n.start("330000", identity.Voter)
	must(t, m.Bootstrap(m.id))
	propose(t, awaitLeader(t, m), marked)
	propose(t, m, 1)
	if snapshot {
		must(t, m.Snapshot())
	}
	m.stop(t, m.Close)
	return filepath.Join(n.dir, "330000", "raft", logstore.BoltFile)
}

func namesFileAndRemedy(err error, file string) bool {
	return errors.Is(err, logstore.ErrDamaged) && strings.Contains(err.Error(), file) && strings.Contains(err.Error(), "enrol this centre again") &&
		strings.Contains(err.Error(), "only voter")
}

func TestDamagedEntryStopsTheStart(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	file := markedLog(t, n, false)
	flipMarked(t, file)
	if _, err := n.tryStart("330000", identity.Voter); !namesFileAndRemedy(err, file) {
		t.Errorf("Start = %v; want the file and the remedy", err)
	}
	o, err := OpenOffline(filepath.Dir(file))
	must(t, err)
	defer o.Close()
	if err := o.Entries(1, func(Entry) error { return nil }); !namesFileAndRemedy(err, file) {
		t.Errorf("Entries = %v; want the file and the remedy", err)
	}
}

func TestSnapshotReplacesADamagedEntry(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	n.adapt = func(c *Config) { c.TrailingLogs = 100 }
	flipMarked(t, markedLog(t, n, true))
	leader, joiner := n.start("330000", identity.Voter), n.start("330100", identity.Voter)
	must(t, awaitLeader(t, leader).AddNonvoter(t.Context(), joiner.id))
	sees(t, joiner, propose(t, leader, 1), marked+2)
}

func TestRunningLeaderDoesNotSendADamagedEntry(t *testing.T) {
	t.Parallel()
	n, fatal := newNetwork(t), make(chan error, 1)
	n.adapt = func(c *Config) {
		c.fatal = func(err error) {
			select {
			case fatal <- err:
			default:
			}
		}
	}
	file := markedLog(t, n, false)
	leader, joiner := n.start("330000", identity.Voter), n.start("330100", identity.Voter)
	propose(t, awaitLeader(t, leader), 1)
	flipMarked(t, file)
	must(t, leader.AddNonvoter(t.Context(), joiner.id))
	until(t, "the leader finds the damage", func() bool { return len(fatal) > 0 })
	if err := <-fatal; !namesFileAndRemedy(err, file) || joiner.fsm.sum() != 0 {
		t.Errorf("the leader ends with %v, the new member has %#x; want the file and the remedy, and nothing", err, joiner.fsm.sum())
	}
}

// A leader of an older build passes a checksum on without checking it, and gives none to its own entries.
func TestFollowerChecksWhatArrives(t *testing.T) {
	e := raft.Log{Index: 5, Term: 2, Data: number(7)}
	if err := new(transport).refusal([]*raft.Log{&e}); err != nil {
		t.Errorf("an entry without a checksum: %v", err)
	}
	e.Extensions = checksum(&e)
	if got := fmt.Sprintf("%x", e.Extensions); got != "68f65057" {
		t.Errorf("checksum = %s; stored logs have 68f65057", got)
	}
	for name, change := range map[string]func(*raft.Log){
		"nothing": func(*raft.Log) {}, "index": func(e *raft.Log) { e.Index++ }, "term": func(e *raft.Log) { e.Term++ },
		"type": func(e *raft.Log) { e.Type = raft.LogNoop }, "data": func(e *raft.Log) { e.Data = number(6) },
	} {
		e := e
		change(&e)
		if err := new(transport).refusal([]*raft.Log{&e}); (err == nil) != (name == "nothing") {
			t.Errorf("%s changed: %v", name, err)
		}
	}
}

func TestDroppedTailIsLogged(t *testing.T) {
	for _, tt := range []struct {
		name string
		at   int // of the flipped bit in the only record; negative: none
		last uint64
	}{{"nothing", -1, 2}, {"the salt", 3, 1}, {"the data", 64, 1}} {
		dir, crashed := t.TempDir(), t.TempDir()
		s, err := openStore(dir, time.Second, slog.New(slog.DiscardHandler))
		must(t, err)
		must(t, errors.Join(s.StoreLog(&raft.Log{Index: 1}), s.StoreLog(&raft.Log{Index: 2, Data: number(7)}), os.CopyFS(crashed, os.DirFS(dir)), s.Close()))
		wal := filepath.Join(crashed, logstore.WALFile)
		if b, err := os.ReadFile(wal); tt.at >= 0 {
			b[tt.at] ^= 1
			must(t, errors.Join(err, os.WriteFile(wal, b, 0o600)))
		}
		var log bytes.Buffer
		s, err = openStore(crashed, time.Second, slog.New(slog.NewTextHandler(&log, nil)))
		must(t, err)
		if last, _ := s.LastIndex(); last != tt.last || strings.Contains(log.String(), wal+" index=2") != (tt.at >= 0) {
			t.Errorf("%s damaged: the log ends at %d, want %d; logged %q", tt.name, last, tt.last, &log)
		}
		must(t, s.Close())
	}
}

var damageTrials = flag.Int("damage-trials", 300, "how often TestDamagedLogGivesNoChangedEntry damages raft.db")

func TestDamagedLogGivesNoChangedEntry(t *testing.T) {
	t.Parallel()
	quiet, random := slog.New(slog.DiscardHandler), rand.New(rand.NewPCG(1, 2))
	var entries []*raft.Log
	for i := range uint64(100) {
		entries = append(entries, &raft.Log{Index: i + 1, Term: 3, Data: bytes.Repeat(number(i), 1+random.IntN(20))})
	}
	dir := t.TempDir()
	s, err := openStore(dir, time.Second, quiet)
	must(t, err)
	must(t, errors.Join(s.StoreLogs(entries), s.SetUint64(currentTerm, 3), s.Close()))
	sound, err := os.ReadFile(s.file)
	must(t, err)
	used, found := len(bytes.TrimRight(sound, "\x00")), 0
	for trial := range *damageTrials {
		b, at := bytes.Clone(sound), random.IntN(used)
		switch trial % 6 {
		case 0:
			clear(b[at&^511:][:512])
		case 1:
			b = b[:max(at, 1)]
		case 2, 3: // in a page's header, or in the first places of its keys
			at = at&^4095 + at%96
			fallthrough
		default:
			b[at] ^= 1 << random.IntN(8)
		}
		// A file of its own, because bbolt keeps the lock on one that it panicked at.
		dir := filepath.Join(dir, fmt.Sprint(trial))
		must(t, errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, logstore.BoltFile), b, 0o600)))
		s, err := openStore(dir, time.Second, quiet)
		if err == nil {
			for _, want := range entries {
				var got raft.Log
				if err = s.GetLog(want.Index, &got); err != nil {
					break
				}
				if got.Term != want.Term || got.Type != want.Type || !bytes.Equal(got.Data, want.Data) {
					t.Errorf("trial %d, byte %d: entry %d is %+v", trial, at, want.Index, got)
				}
			}
			must(t, s.Close())
		}
		// Start refuses a log that lacks an entry, or ends before the state.
		if err != nil && !namesFileAndRemedy(err, logstore.BoltFile) && !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("trial %d, byte %d: %v; want the file and the remedy", trial, at, err)
		}
		if err != nil {
			found++
		}
		must(t, os.RemoveAll(dir))
	}
	if t.Logf("%d of %d trials hit bytes in use", found, *damageTrials); found == 0 {
		t.Error("no damage was found")
	}
}
