package integration

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/logbook"
	"dengbei/node/rpc"
)

func openRollbacks(t *testing.T, dir string) *rollback.Store {
	t.Helper()
	s, err := rollback.Open(dir)
	must(t, err)
	return s
}

func auditHead(entries uint64) logbook.Position {
	return logbook.Position{Entries: entries, Chain: [32]byte{byte(entries)}}
}

func rollbackID(head logbook.Position) string { return hex.EncodeToString(head.Chain[:6]) }

func TestOnlyAnOlderDirectoryIsARollback(t *testing.T) {
	for _, tt := range []struct {
		name      string
		announced uint64
		want      bool
	}{
		{"an earlier copy", 5, true},
		{"a copy from a build that kept no head", 0, true},
		{"only the log was cut", 9, false},
		{"the log was cut and the registry is older", 12, false},
	} {
		dir := t.TempDir()
		s := openRollbacks(t, dir)
		if tt.announced > 0 {
			must(t, s.Announce(auditHead(tt.announced)))
		}
		if got, err := s.Detect(auditHead(9), time.Now()); got != tt.want || err != nil || openRollbacks(t, dir).Restricted() != tt.want {
			t.Errorf("%s: Detect = %t, %v, restricted after a restart: %t; want %t", tt.name, got, err, openRollbacks(t, dir).Restricted(), tt.want)
		}
	}
}

func TestRestrictionLastsUntilItsRelease(t *testing.T) {
	dir := t.TempDir()
	s, path := openRollbacks(t, dir), filepath.Join(dir, "rollback.json")
	must(t, os.Mkdir(path, 0o700))
	if _, err := s.Detect(auditHead(9), time.Now()); err == nil || !s.Restricted() {
		t.Errorf("Detect that cannot write = %v, restricted: %t; want an error and the restriction", err, s.Restricted())
	}
	must(t, os.Remove(path))
	_, err := s.Detect(auditHead(9), time.Now())
	must(t, err)
	s = openRollbacks(t, dir)
	for _, id := range []string{"", rollbackID(auditHead(5))} {
		if err := s.Release(id); !errors.Is(err, rpc.ErrState) || !s.Restricted() {
			t.Errorf("Release(%q) = %v; want ErrState", id, err)
		}
	}
	must(t, s.Release(rollbackID(auditHead(9))))
	if s.Restricted() || openRollbacks(t, dir).Restricted() {
		t.Error("the node is restricted after its release")
	}
	for _, damaged := range []string{"", "{}", `{"id":"09`} {
		must(t, os.WriteFile(path, []byte(damaged), 0o600))
		s, err := rollback.Open(dir)
		if err == nil || !s.Restricted() {
			t.Errorf("Open of %q = %v, restricted: %t; want an error and the restriction", damaged, err, s.Restricted())
		}
		must(t, s.Release("damaged"))
	}
}

func TestCompareListsWhatOnlyTheCopyHas(t *testing.T) {
	const id = "330102-2"
	receipt := func(submission string) logbook.Entry {
		return logbook.Entry{Action: rollback.ActionReceipt, Outcome: logbook.Done, Actor: "330102/unit", Object: submission}
	}
	call := func(method, object string, outcome logbook.Outcome) logbook.Entry {
		return logbook.Entry{Action: "dengbei.node.v1." + method, Outcome: outcome, Actor: "security@" + id, Object: object, Begun: 1}
	}
	write := func(dir string, entries ...logbook.Entry) logbook.Position {
		b, err := logbook.Open(dir, id)
		must(t, err)
		for _, e := range entries {
			_, err := b.Append(e)
			must(t, err)
		}
		end, err := b.Announce()
		must(t, err, b.Close())
		return end
	}
	source := func(dir string) rollback.Source {
		return func(after, last uint64, f func([]byte) error) error { return logbook.Read(dir, after, last, f) }
	}
	today, yesterday := t.TempDir(), t.TempDir()
	shared := write(today, receipt("old"), call("Accounts/Suspend", "old", logbook.Done))
	write(today, receipt("kept"), call("Accounts/Suspend", "kept", logbook.Done))
	must(t, os.CopyFS(yesterday, os.DirFS(today)))
	write(yesterday, receipt("since"))
	end := write(today, receipt("lost"), receipt("lost"), call("Accounts/Suspend", "a", logbook.Done), call("Accounts/Suspend", "b", logbook.Done),
		call("Accounts/Unlock", "b", logbook.Done), call("Accounts/Close", "c", logbook.Done), call("Accounts/Suspend", "d", logbook.Refused),
		call("Submissions/Watch", "lost", logbook.Done), call("Submissions/Submit", "lost", logbook.Done))

	for _, from := range []uint64{0, shared.Entries} {
		s := rollback.State{Head: end, Shared: from}
		lost, err := s.Compare(id, source(yesterday), source(today))
		if err != nil || !lost.Complete || len(lost.Receipts) != 1 || lost.Receipts[0].Object != "lost" || len(lost.Changes) != 4 ||
			!slices.Equal(lost.Suspended(), []string{"a", "c"}) {
			t.Errorf("from entry %d: %+v, %v; want one receipt, four changes, and a and c suspended", from, lost, err)
		}
		for name, copied := range map[string]rollback.Source{
			"a short copy": func(after, last uint64, f func([]byte) error) error { return source(today)(after, last-1, f) },
			"a changed copy": func(after, last uint64, f func([]byte) error) error {
				return source(today)(after, last, func(lines []byte) error {
					return f(bytes.Replace(lines, []byte(`"object":"a"`), []byte(`"object":"z"`), 1))
				})
			},
		} {
			if lost, err := s.Compare(id, source(yesterday), copied); err != nil || lost.Complete || len(lost.Receipts) != 1 {
				t.Errorf("%s from entry %d: %+v, %v; want the receipt in an incomplete list", name, from, lost, err)
			}
		}
	}
}
