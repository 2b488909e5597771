package ledger

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestALossThatCannotBeWrittenDownCounts(t *testing.T) {
	const number = "330100-2026-000201-2"
	dir := filepath.Join(t.TempDir(), "lost")
	l, err := OpenLosses(dir, "330100", nil, nil, func(string) {})
	if err := errors.Join(err, os.WriteFile(dir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := l.Note(number, true); err == nil || !l.Noted(number) {
		t.Errorf("Note = %v, lost: %t; want an error, and the record lost", err, l.Noted(number))
	}
	if err := errors.Join(os.Remove(dir), l.Note(number, true)); err != nil {
		t.Fatal(err)
	}
	if l, err = OpenLosses(dir, "330100", nil, nil, func(string) {}); err != nil || !l.Noted(number) {
		t.Errorf("after a second attempt and a restart: %v; want the record lost", err)
	}
}
