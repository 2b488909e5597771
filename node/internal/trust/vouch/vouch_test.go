package vouch

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest/ramdisk"
	"dengbei/node/logbook"
	"dengbei/registry/tlog"
)

func TestMain(m *testing.M) {
	ramdisk.Use()
	m.Run()
}

var errAway = errors.New("the quorum is away")

// registry is what all nodes of a test know.
type registry struct {
	heads map[string][]logbook.Head
	away  bool
	drop  bool // reads are answered, proposals are lost
	lose  bool // the answer to what was registered
}

func (r *registry) end(id string) logbook.Position {
	if all := r.heads[id]; len(all) > 0 {
		return all[len(all)-1].Position
	}
	return logbook.Position{}
}

func (r *registry) register(id string, end logbook.Position) error {
	if r.away || r.drop {
		return errAway
	}
	if last := r.end(id); last != end {
		if end.Entries <= last.Entries {
			return errors.New("it was turned back")
		}
		var sum [32]byte
		if all := r.heads[id]; len(all) > 0 {
			sum = all[len(all)-1].Sum
		}
		sum = tlog.LogbookSum(sum, end.Entries, end.Chain)
		r.heads[id] = append(r.heads[id], logbook.Head{Position: end, Heads: uint64(len(r.heads[id]) + 1), Sum: sum})
	}
	if r.lose {
		return errAway
	}
	return nil
}

// node is a Voucher on a directory of its own, which copies the logbook of another.
type node struct {
	*Voucher
	dir    string
	alarms []string
}

func start(t *testing.T, r *registry, dir, id string, peer *node) *node {
	t.Helper()
	n := &node{dir: dir}
	b, err := logbook.Open(filepath.Join(dir, id), id)
	if err != nil {
		t.Fatal(err)
	}
	n.Voucher = New(Config{
		Dir: dir, Book: b, Logger: slog.New(slog.DiscardHandler),
		Registered: func(context.Context) (logbook.Position, error) {
			if r.away {
				return logbook.Position{}, errAway
			}
			return r.end(id), nil
		},
		Register: func(_ context.Context, end logbook.Position) error { return r.register(id, end) },
		Kept: func() (map[string]logbook.Position, error) {
			return map[string]logbook.Position{"330102-2": r.end("330102-2")}, nil
		},
		Fetch: func(_ context.Context, serverID string, after, last uint64, f func([]byte) error) error {
			return logbook.Read(filepath.Join(peer.dir, serverID), after, last, f)
		},
		Room:  func() error { return nil },
		Alarm: func(_ string, err error) { n.alarms = append(n.alarms, err.Error()) },
	})
	t.Cleanup(func() { _ = n.cfg.Book.Close() }) // a test may have stopped it
	return n
}

func (n *node) stop(t *testing.T) {
	t.Helper()
	if err := n.cfg.Book.Close(); err != nil {
		t.Fatal(err)
	}
}

func (n *node) note(t *testing.T, actions ...string) {
	t.Helper()
	for _, a := range actions {
		if _, err := n.cfg.Book.Append(logbook.Entry{Action: a, Outcome: logbook.Done}); err != nil {
			t.Fatal(err)
		}
	}
}

func verify(t *testing.T, r *registry, dir string) (entries uint64, found []logbook.Finding) {
	t.Helper()
	v := logbook.NewVerifier("330102-2", r.heads["330102-2"]...)
	if err := logbook.Read(filepath.Join(dir, "330102-2"), 0, 1<<60, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			if err := v.Line(bytes.TrimSuffix(line, []byte("\n"))); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	entries, found, err := v.End()
	if err != nil {
		t.Fatal(err)
	}
	return entries, found
}

// Every head that is announced is registered, whatever gets lost on the way, and nothing is while nothing is new.
func TestEveryAnnouncedHeadIsRegistered(t *testing.T) {
	r := &registry{heads: map[string][]logbook.Head{}}
	dir := t.TempDir()
	n := start(t, r, dir, "330102-2", nil)
	do := func(want error, heads int) {
		t.Helper()
		if err := n.register(t.Context()); !errors.Is(err, want) || want == nil && err != nil {
			t.Fatalf("register = %v; want %v", err, want)
		}
		if got := len(r.heads["330102-2"]); got != heads {
			t.Fatalf("%d heads are registered; want %d", got, heads)
		}
	}
	n.note(t, "start")
	do(nil, 1)
	do(nil, 1)
	n.note(t, "a")
	r.drop = true
	do(errAway, 1)
	n.note(t, "b")
	do(errAway, 1)
	r.drop, r.away = false, true
	do(errAway, 1)
	r.away = false
	do(nil, 2)
	do(nil, 3) // b came behind the head that waited
	n.note(t, "c")
	r.lose = true
	do(errAway, 4)
	n.stop(t) // before it knows

	r.lose = false
	n = start(t, r, dir, "330102-2", nil)
	do(nil, 4)
	n.note(t, "d")
	r.drop = true
	if err := n.register(t.Context()); !errors.Is(err, errAway) {
		t.Fatal(err)
	}
	n.stop(t) // announced, and not registered

	r.drop = false
	n = start(t, r, dir, "330102-2", nil)
	do(nil, 5)
	do(nil, 5)
	if entries, found := verify(t, r, dir); entries != 10 || len(found) > 0 || len(n.alarms) > 0 {
		t.Errorf("%d entries, %v, alarms %q; want 10 that hold", entries, found, n.alarms)
	}

	// The network was lost, and goes on from a registry of the day before.
	n.stop(t)
	r.heads["330102-2"] = r.heads["330102-2"][:2]
	n = start(t, r, dir, "330102-2", nil)
	do(nil, 5)
	if _, found := verify(t, r, dir); len(found) > 0 || len(n.alarms) > 0 {
		t.Errorf("with an older registry: %v, alarms %q", found, n.alarms)
	}
}

// A machine that was set back to yesterday's disk says so and goes on, and the copy has everything.
func TestTurnedBackMachine(t *testing.T) {
	r := &registry{heads: map[string][]logbook.Head{}}
	dir := t.TempDir()
	n := start(t, r, dir, "330102-2", nil)
	holder := start(t, r, t.TempDir(), "330000-1", n)
	n.note(t, "start", "a")
	if err := n.register(t.Context()); err != nil {
		t.Fatal(err)
	}
	yesterday := t.TempDir()
	n.stop(t)
	if err := os.CopyFS(yesterday, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	n = start(t, r, dir, "330102-2", nil)
	n.note(t, "b", "c", "d")
	if err := n.register(t.Context()); err != nil {
		t.Fatal(err)
	}
	holder.copy(t.Context())
	n.stop(t)

	n = start(t, r, yesterday, "330102-2", nil)
	n.note(t, "start")
	if err := n.register(t.Context()); err != nil {
		t.Fatal(err)
	}
	if len(n.alarms) != 1 || !strings.Contains(n.alarms[0], "entry 7") {
		t.Errorf("alarms %q; want one about entry 7", n.alarms)
	}
	n.note(t, "e")
	n.stop(t)
	n = start(t, r, yesterday, "330102-2", nil)
	n.note(t, "f")
	if err := n.register(t.Context()); err != nil || len(n.alarms) > 0 {
		t.Errorf("after another start: %v, alarms %q", err, n.alarms)
	}
	if entries, found := verify(t, r, yesterday); entries != 12 || len(found) != 1 || found[0].Entry != 5 {
		t.Errorf("the logbook has %d entries, %v; want 12, and a gap at 5", entries, found)
	}
	holder.Voucher.cfg.Fetch = func(_ context.Context, serverID string, after, last uint64, f func([]byte) error) error {
		return logbook.Read(filepath.Join(yesterday, serverID), after, last, f)
	}
	holder.copy(t.Context())
	if entries, found := verify(t, r, holder.dir); entries != 12 || len(found) > 0 || len(holder.alarms) > 0 {
		t.Errorf("the copy has %d entries, %v, alarms %q; want all 12", entries, found, holder.alarms)
	}

	// A later holder cannot get the lost entries. It says so once, and copies the rest.
	later := start(t, r, t.TempDir(), "330100-3", n)
	for range 2 {
		later.copy(t.Context())
		clear(later.later)
	}
	if entries, found := verify(t, r, later.dir); entries != 12 || len(found) != 1 || len(later.alarms) != 1 {
		t.Errorf("a later copy has %d entries, %v, alarms %q; want 12, the gap and one alarm", entries, found, later.alarms)
	}
}

// Whoever writes his logbook anew is found out by who has a copy.
func TestRewrittenLogbookIsNotCopied(t *testing.T) {
	r := &registry{heads: map[string][]logbook.Head{}}
	n := start(t, r, t.TempDir(), "330102-2", nil)
	holder := start(t, r, t.TempDir(), "330000-1", n)
	n.note(t, "start", "a", "b")
	if err := n.register(t.Context()); err != nil {
		t.Fatal(err)
	}
	holder.copy(t.Context())

	forged := start(t, r, t.TempDir(), "330102-2", nil)
	forged.note(t, "start", "a", "x", "y", "z", "z")
	end, err := forged.cfg.Book.Announce()
	if err == nil {
		err = r.register("330102-2", end)
	}
	if err != nil {
		t.Fatal(err)
	}
	n.dir = forged.dir
	holder.copy(t.Context())
	holder.copy(t.Context())
	if len(holder.alarms) != 1 || !strings.Contains(holder.alarms[0], "entry 5") {
		t.Errorf("alarms %q; want one, about the first entry that does not fit", holder.alarms)
	}
	if end := holder.copies["330102-2"].End(); end.Entries != 4 {
		t.Errorf("the copy has %d entries; want the 4 true ones", end.Entries)
	}
	if _, found := verify(t, r, forged.dir); len(found) == 0 {
		t.Error("the forged logbook passes")
	}
}

func TestHolders(t *testing.T) {
	members := []string{"330000-1", "330100-2", "330200-3", "330102-4", "330282-5"}
	got := Holders("330102-4", members)
	if len(got) != 2 || slices.Contains(got, "330102-4") {
		t.Fatalf("Holders = %v; want two others", got)
	}
	rest := slices.DeleteFunc(slices.Clone(members), func(id string) bool { return id == got[0] })
	if now := Holders("330102-4", rest); now[0] != got[1] {
		t.Errorf("without %s they are %v; want %s still among them", got[0], now, got[1])
	}
	if alone := Holders("330000-1", members[:1]); len(alone) != 0 {
		t.Errorf("Holders of the only member = %v", alone)
	}
}

// A machine that is reverted together with its memory finds another head in the registry than the one it remembers.
func TestRollbackWithoutARestart(t *testing.T) {
	r := &registry{heads: map[string][]logbook.Head{}}
	n := start(t, r, t.TempDir(), "330102-2", nil)
	var reported []logbook.Position
	failure := errAway
	n.cfg.RolledBack = func(head logbook.Position) (bool, error) {
		reported = append(reported, head)
		return true, failure
	}
	n.note(t, "start")
	if err := n.register(t.Context()); err != nil {
		t.Fatal(err)
	}
	later := logbook.Position{Entries: 9, Chain: [32]byte{9}}
	if err := r.register("330102-2", later); err != nil {
		t.Fatal(err)
	}
	if err := n.register(t.Context()); err == nil || n.cfg.Book.End().Entries != 2 {
		t.Errorf("while the rollback cannot be stored: %v, %d entries; want an error and the evidence kept", err, n.cfg.Book.End().Entries)
	}
	failure = nil
	for range 2 {
		if err := n.register(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if len(reported) != 2 || reported[1] != later || len(n.alarms) > 0 {
		t.Errorf("reported %v, alarms %q; want the later head twice and no alarm of the voucher's own", reported, n.alarms)
	}
}
