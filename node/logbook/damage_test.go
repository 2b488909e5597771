package logbook

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
)

// forgetfulFile loses what was not synced when a sync fails, as Linux does.
type forgetfulFile struct {
	*os.File
	synced int64
	full   bool
}

func (f *forgetfulFile) Sync() error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if f.full {
		_, err := f.WriteAt(make([]byte, info.Size()-f.synced), f.synced)
		return errors.Join(err, syscall.ENOSPC)
	}
	f.synced = info.Size()
	return nil
}

func TestWritingResumesAfterAFailedSync(t *testing.T) {
	dir := t.TempDir()
	b := open(t, dir)
	disk := &forgetfulFile{File: b.file.(*os.File)}
	b.file = disk
	note := func() error {
		n, err := b.Append(entry("start"))
		if err != nil {
			return err
		}
		return b.Sync(n)
	}
	for i, full := range []bool{false, true, true, false, false} {
		disk.full = full
		if err := note(); errors.Is(err, ErrUnwritable) != full {
			t.Fatalf("entry %d, disk full %t: %v", i+1, full, err)
		}
	}
	all := lines(t, dir)
	if found := verify(t, NewVerifier(node), all); len(found) > 0 || b.Synced().Entries != 4 {
		t.Errorf("found %v, %d entries are synced; want a whole log of 4", found, b.Synced().Entries)
	}
}

func TestCheckFiles(t *testing.T) {
	dir := t.TempDir()
	b := open(t, dir)
	b.segment = 1
	for range 3 {
		if _, err := b.Append(entry("start")); err != nil {
			t.Fatal(err)
		}
	}
	err := b.Continue(Position{Entries: 9})
	_, unwritten := b.Append(Entry{Action: "repair", Outcome: Done, Reason: ReasonTurnedBack})
	if err := errors.Join(err, unwritten, CheckFiles(t.Context(), dir, node)); err != nil {
		t.Fatalf("a log that went on after a rollback: %v", err)
	}
	second, err := os.ReadFile(b.path(2))
	if err != nil {
		t.Fatal(err)
	}
	for _, damaged := range []string{strings.Replace(string(second), "start", "stars", 1), string(second[:20]), ""} {
		if err := os.WriteFile(b.path(2), []byte(damaged), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := CheckFiles(t.Context(), dir, node); !errors.Is(err, ErrMalformed) || !strings.Contains(err.Error(), "entry 2 ") {
			t.Errorf("second file %q: %v; want ErrMalformed at entry 2", damaged, err)
		}
	}
}
