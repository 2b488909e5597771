package intake

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
)

const pageBytes = 1000

// pages are enough files to be batched, and to be synced with their file system.
func pages() map[string]string {
	files := map[string]string{}
	for i := range 5 * digest.Lanes {
		files[fmt.Sprintf("d/%02d", i)] = fmt.Sprintf("%0*d", pageBytes, i)
	}
	return files
}

func flipped(content string) string { return string(content[0]^1) + content[1:] }

func resume(t *testing.T, q *Quarantine, sub *Submission) *Incoming {
	t.Helper()
	in, err := q.Resume(sub, nil, at())
	must(t, err)
	t.Cleanup(func() { in.Suspend() })
	return in
}

func TestWrongFileOfABatchIsRefusedBeforeTheEnd(t *testing.T) {
	q, files := openQuarantine(t, t.TempDir()), pages()
	q.settle = 1
	sub, sent := submission("x", files), maps.Clone(files)
	sent["d/03"] = flipped(files["d/03"])
	in := resume(t, q, sub)
	var err error
	for i := 0; i <= digest.Lanes && err == nil; i++ {
		name := fmt.Sprintf("d/%02d", i)
		err = in.Put(t.Context(), 0, name, strings.NewReader(sent[name]))
		in.syncs.Wait()
		in.mu.Lock()
		in.settleLater() // the last one may have begun before the file was whole
		in.mu.Unlock()
		in.syncs.Wait()
	}
	if rule, ok := errors.AsType[*RuleError](err); !ok || rule.Rule != RuleDigest || rule.Item != "d/03" {
		t.Fatalf("Put after a full batch = %v; want a refusal of d/03", err)
	}
	in.Suspend()

	in = resume(t, q, sub)
	if _, file, _ := in.Wanted(); file != 3 || in.HereBytes() != 3*pageBytes {
		t.Fatalf("wanted from file %d on, with %d bytes here; want all from the refused one on", file, in.HereBytes())
	}
	must(t, send(t, in, files, 1<<20))
	must(t, in.Commit(t.Context()))
	must(t, q.Verify(t.Context(), in.id))
}

func TestReadBackOfABatchNamesFileAndCause(t *testing.T) {
	const name = "d/17"
	for _, stage := range []string{"nothing", "upload", "declared SM3", "disk"} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprint(stage, " ", restart), func(t *testing.T) {
				dir, files := t.TempDir(), pages()
				q, sub := openQuarantine(t, dir), ordered(submission("x", files))
				switch stage {
				case "upload":
					files[name] = flipped(files[name])
				case "declared SM3":
					sub.Records[0].Files[17].SM3 = digest.OfSM3(nil)
				}
				in := resume(t, q, sub)
				if err := send(t, in, files, 30*pageBytes+10); !errors.Is(err, errBreak) {
					t.Fatal(err)
				}
				if stage == "disk" {
					must(t, os.WriteFile(filepath.Join(dir, in.partName(), payloadPath(0, name)), []byte(flipped(files[name])), 0o600))
				}
				if restart {
					in.Suspend()
					must(t, q.Close())
					q = openQuarantine(t, dir)
					in = resume(t, q, sub)
				}
				must(t, send(t, in, files, 1<<20))
				err := in.Commit(t.Context())
				if stage == "nothing" {
					must(t, err)
					for i, f := range sub.Records[0].Files {
						if q.Checksums(in.id)[0][i] != digest.ChecksumOf([]byte(files[f.Path])) {
							t.Errorf("the checksum of %s is not that of its content", f.Path)
						}
					}
					return
				}
				bySender := stage == "declared SM3" || stage == "upload" && !restart
				if !errors.Is(err, digest.ErrMismatch) || !strings.Contains(err.Error(), name) || errors.Is(err, ErrRule) != bySender {
					t.Errorf("Commit = %v; want a mismatch of %s, by the sender: %t", err, name, bySender)
				}
				if in.Suspend() != bySender || q.Checksums(in.id) != nil {
					t.Errorf("the other files must stay only if the sender is to blame, and no checksum")
				}
			})
		}
	}
}

func TestChecksumsAreKeptUntilTheInspection(t *testing.T) {
	q := openQuarantine(t, t.TempDir())
	id := receive(t, q, submission("x", pages()), pages())
	if q.checksums.files != len(pages()) {
		t.Errorf("%d checksums are kept; want %d", q.checksums.files, len(pages()))
	}
	must(t, q.SetState(id, func(s *State) error {
		s.Phase, s.Report = Inspected, id
		return nil
	}))
	if q.Checksums(id) != nil || q.checksums.files != 0 {
		t.Errorf("%d checksums outlive the inspection", q.checksums.files)
	}
	q.checksums.files = MaxFiles
	if q.Checksums(receive(t, q, submission("y", pages()), pages())) != nil {
		t.Error("checksums are kept beyond the limit")
	}
}
