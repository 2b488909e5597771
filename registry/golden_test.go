package registry

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"dengbei/registry/registrypb"
)

// TestGoldenLog applies one log that must have the same outcome in every build: a release that changes it would fork
// the networks that run it. A new rule gets a new command kind or field; this log is added to, never edited.
func TestGoldenLog(t *testing.T) {
	l := newLog(t, append(testNetwork(),
		cmd(started+1, testSubmission("s1", 3, 1)), cmd(started+2, testSubmission("s2", 260, 2)), cmd(started+3, testReceipt(2, 3)))...)
	root := must(l.s.Root(263))(t)
	statement := statementFor(t, l.s, 5, shangcheng)
	results := l.apply(
		cmd(started+4, &registrypb.PublishCheckpoint{Size: 263, Root: root[:], Note: []byte("note")}),
		cmd(started+4, testSubmission("s1", 3, 1)),
		cmd(started+4, testSubmission("s3", 1, 9)),
		cmd(started+5, &registrypb.SignStatement{Authority: shangcheng, Vkey: testMember(shangcheng, false, 1).GetAuthorityVkey(),
			Signatures: []*registrypb.StatementSignature{statement}}),
		cmd(started+6, testInvitation(wenzhou, 2, true)), cmd(started+7, testEnrolment(wenzhou, 2)),
		cmd(started+9, &registrypb.PutEscrow{Code: shangcheng, Bundle: []byte("b"), Threshold: 2, Shares: 3}),
	)
	if results[1].Records[2].Number != goldenNumber {
		t.Errorf("number of the third record = %s; want %s", results[1].Records[2].Number, goldenNumber)
	}
	if got := hex.EncodeToString(root[:]); got != goldenRoot {
		t.Errorf("root of 263 records = %s; want %s", got, goldenRoot)
	}
	chain, _ := l.s.Chain()
	if got := hex.EncodeToString(chain[:]); got != goldenChain {
		t.Errorf("chain after the log = %s; want %s", got, goldenChain)
	}

	l.apply(cmd(started+10, testRepository(shangcheng, 2)), cmd(started+11, testRelocation("s1", 1)),
		cmd(started+12, testRelocation("s1", 1)), cmd(started+13, testRelocation("s2", 1)))
	chain, _ = l.s.Chain()
	if got := hex.EncodeToString(chain[:]); got != goldenRelocated {
		t.Errorf("chain after relocations = %s; want %s", got, goldenRelocated)
	}

	r := l.apply(cmd(started+14, amending("amendment", 3, results[1].Records[2])), cmd(started+15, amending("fork", 4, results[1].Records[2])))
	root = must(l.s.Root(l.s.Size()))(t)
	chain, _ = l.s.Chain()
	if got := hex.EncodeToString(root[:]) + " " + hex.EncodeToString(chain[:]); r[0].Err() != nil || got != goldenAmended {
		t.Errorf("root and chain after an amendment, %v = %s; want %s", r[0].Err(), got, goldenAmended)
	}

	old := results[1].Records[0]
	r = l.apply(cmd(started+16, testPreparation(old, "a")), cmd(started+17, testCancellation(old, "a", "a")),
		cmd(started+18, testCancellation(old, "a", "b")), cmd(started+19, testCancellation(old, "a", "b")))
	root = must(l.s.Root(l.s.Size()))(t)
	chain, _ = l.s.Chain()
	if got := hex.EncodeToString(root[:]) + " " + hex.EncodeToString(chain[:]); r[2].Err() != nil || got != goldenCancelled {
		t.Errorf("root and chain after a cancellation, %v = %s; want %s", r[2].Err(), got, goldenCancelled)
	}
}

const (
	goldenNumber    = "330102-2026-000003-4"
	goldenRoot      = "0de8c8e98c17521982c90be0c92c8c0feaef6cf1cafb8edc74cfeb44677ea85e"
	goldenChain     = "eb860c615845a3a29c4e288f421b97c1a61eb927880f965914340dad6d53320e"
	goldenCancelled = "f415205212b88c3c4fc46332575f589847db60fb04169b2df3a190911cc9135f 17a9975c56c8345bf7aa6b289352eaa0d54d9a35351c09222a41b1f77417e227"
	goldenAmended   = "8b91a933bf6d1712f3f9a0c98364ea762d6f0360dfa507b4cbbc7b464095abdc e7943cbca7ab4cfd47d140cdc79063a29aea27dc0a7a924966f7a66a0d7beed3"
	goldenRelocated = "21d71ce92b1c2985d151ad33b10fcf53a9815ce26e17674c857919a7caafce3f"
)

var newLogName = flag.String("new-log", "", "write another golden log of this name; one that is there is never written again")

// TestCommittedLogsReplay applies the bytes that earlier builds have committed. Beside each log stands what came of it, entry by entry:
// a build that gives anything else would fork the networks that hold such entries. When there is a new kind of command, add a log:
//
//	go test ./registry -run TestCommittedLogsReplay -new-log 0002
func TestCommittedLogsReplay(t *testing.T) {
	if *newLogName != "" {
		writeGoldenLog(t, filepath.Join("internal", "testdata", "logs", *newLogName))
	}
	logs, err := filepath.Glob(filepath.Join("internal", "testdata", "logs", "*.log"))
	if err != nil || len(logs) == 0 {
		t.Fatalf("no logs in testdata: %v", err)
	}
	for _, path := range logs {
		t.Run(filepath.Base(path), func(t *testing.T) {
			log, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			outcome, err := os.ReadFile(strings.TrimSuffix(path, ".log") + ".outcome")
			if err != nil {
				t.Fatal(err)
			}
			got, want := replayed(t, log), strings.Split(string(outcome), "\n")
			if len(got) != len(want) {
				t.Fatalf("%d entries; want %d", len(got), len(want))
			}
			for i := range got {
				if got[i] != want[i] {
					t.Fatalf("%s; want %s", got[i], want[i])
				}
			}
		})
	}
}

// replayed applies a log as it stands in a file, for each entry its index, 1 if it only changes the membership, its length and its
// bytes, and returns a line for each.
func replayed(t *testing.T, log []byte) (lines []string) {
	t.Helper()
	s := openStateOn(t, vfs.NewMem(), "state")
	for len(log) > 0 {
		e := LogEntry{Index: binary.BigEndian.Uint64(log), Configuration: log[8] == 1}
		n := 13 + int(binary.BigEndian.Uint32(log[9:]))
		e.Data, log = log[13:n], log[n:]
		s.Apply([]LogEntry{e})
		chain, index := s.Chain()
		root := must(s.Root(s.Size()))(t)
		lines = append(lines, fmt.Sprintf("entry %d: size %d, chain %x, root %x", index, s.Size(), chain[:8], root[:8]))
	}
	return lines
}

// writeGoldenLog writes a log in which every refusal occurs.
func writeGoldenLog(t *testing.T, path string) {
	t.Helper()
	var log []byte
	for seed := range uint64(16) { // the shortest of some: all outcomes come sooner in one than in another
		s := openStateOn(t, vfs.NewMem(), "state")
		entries, _ := newScribe(t, seed, s).write(300)
		var next []byte
		for _, e := range entries {
			next = binary.BigEndian.AppendUint64(next, e.Index)
			next = append(next, map[bool]byte{true: 1}[e.Configuration])
			next = append(binary.BigEndian.AppendUint32(next, uint32(len(e.Data))), e.Data...)
		}
		if log == nil || len(next) < len(log) {
			log = next
		}
	}
	for name, content := range map[string][]byte{".log": log, ".outcome": []byte(strings.Join(replayed(t, log), "\n"))} {
		f, err := os.OpenFile(path+name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.Write(content)
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
	}
}
