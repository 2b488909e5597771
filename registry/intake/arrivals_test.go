package intake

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
	"testing/iotest"
	"time"

	"dengbei/chunkstore/digest"
)

var errBreak = errors.New("the line broke")

// kill leaves a reception as the end of the process does: nothing more is written, and only the kernel closes what was open.
func (in *Incoming) kill() {
	in.syncs.Wait()
	in.closePart()
	in.q.Close()
}

// send puts what in wants, up to so many bytes, behind which the line breaks.
func send(t *testing.T, in *Incoming, files map[string]string, sizeBytes int) error {
	t.Helper()
	for {
		record, file, offset := in.Wanted()
		if record == len(in.sub.Records) {
			return nil
		}
		path := in.sub.Records[record].Files[file].Path
		rest := files[path][offset:]
		r := io.Reader(strings.NewReader(rest))
		if len(rest) > sizeBytes {
			r = io.MultiReader(strings.NewReader(rest[:sizeBytes]), iotest.ErrReader(errBreak))
		}
		sizeBytes -= len(rest)
		if err := in.Put(t.Context(), record, path, r); err != nil {
			return err
		}
	}
}

// A delivery gets in over any number of breaks and crashes, and each break costs nothing of what had arrived.
func TestResumeAfterBreaksAndCrashes(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	files := contents()
	for i := range 8 {
		b := make([]byte, random.IntN(300<<10))
		for j := range b {
			b[j] = byte(random.Uint32())
		}
		files[fmt.Sprintf("d%d/%d.bin", i%3, i)] = string(b)
	}
	dir := t.TempDir()
	q := openQuarantine(t, dir)
	sub := submission("x", files)
	_, sizeBytes := sub.Totals()
	here, crashed := int64(0), false
	for attempt := 0; ; attempt++ {
		q.settle = 16 << 10
		in, err := q.Resume(sub, []byte("signature"), at())
		if err != nil {
			t.Fatal(err)
		}
		if n := in.HereBytes(); n < here && !crashed {
			t.Fatalf("attempt %d: %d bytes are here, %d had arrived", attempt, n, here)
		} else if n == 0 && attempt > 20 {
			t.Fatal("crashes leave nothing of what had arrived long before")
		}
		err = send(t, in, files, random.IntN(100<<10))
		if err == nil {
			if err := in.Commit(t.Context()); err != nil {
				t.Fatal(err)
			}
			break
		}
		if !errors.Is(err, errBreak) {
			t.Fatal(err)
		}
		here = in.HereBytes()
		if crashed = random.IntN(3) == 0; crashed {
			in.kill()
			q = openQuarantine(t, dir)
		} else if !in.Suspend() {
			t.Fatal("Suspend keeps nothing")
		}
		if len(q.List(Filter{})) > 0 {
			t.Fatal("half a delivery is listed")
		}
	}
	id, _ := ID(sub)
	if err := q.Verify(t.Context(), id); err != nil {
		t.Error(err)
	}
	if s, err := q.Load(id); err != nil || s.SizeBytes != sizeBytes {
		t.Errorf("Load = %+v, %v; want %d bytes", s, err, sizeBytes)
	}
	if got := names(t, dir); len(got) != 1 {
		t.Errorf("the quarantine holds %q; want the submission alone", got)
	}
}

// What stands on disk is never taken for the content: other bytes are found out, wherever they come from.
func TestResumeTrustsNoPrefix(t *testing.T) {
	files := map[string]string{"a.txt": strings.Repeat("content ", 1000)}
	for _, tt := range []struct {
		name  string
		first string // what the sender's file held at the first attempt
		rot   func(path string) error
		want  error
	}{
		{"the file had changed, and changed back", strings.Repeat("CONTENT ", 1000), func(string) error { return nil }, ErrRule},
		{"the disk returns other bytes", files["a.txt"], func(p string) error {
			f, err := os.OpenFile(p, os.O_WRONLY, 0)
			if err == nil {
				_, err = f.WriteAt([]byte("x"), 10)
				f.Close()
			}
			return err
		}, digest.ErrMismatch},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			q := openQuarantine(t, dir)
			sub := submission("x", files)
			in, err := q.Resume(sub, nil, at())
			if err != nil {
				t.Fatal(err)
			}
			if err := send(t, in, map[string]string{"a.txt": tt.first}, 5000); !errors.Is(err, errBreak) {
				t.Fatal(err)
			}
			in.Suspend()
			if err := tt.rot(filepath.Join(dir, in.partName(), "records/0/data/a.txt")); err != nil {
				t.Fatal(err)
			}
			if in, err = q.Resume(sub, nil, at()); err != nil {
				t.Fatal(err)
			}
			if _, _, offset := in.Wanted(); offset != 5000 {
				t.Errorf("wanted from byte %d on; want 5000", offset)
			}
			if err = send(t, in, files, 1<<20); err == nil {
				err = in.Commit(t.Context())
			}
			if !errors.Is(err, tt.want) {
				t.Errorf("the rest is taken with %v; want %v", err, tt.want)
			}
			in.Suspend()
			if in, err = q.Resume(sub, nil, at()); err != nil {
				t.Fatal(err)
			}
			if err = send(t, in, files, 1<<20); err == nil {
				err = in.Commit(t.Context())
			}
			if err != nil {
				t.Errorf("the next attempt ends with %v", err)
			}
		})
	}
}

func TestUnfinished(t *testing.T) {
	dir := t.TempDir()
	q := openQuarantine(t, dir)
	files := map[string]string{"a.txt": "content"}
	sub := submission("x", files)
	in, err := q.Resume(sub, nil, at())
	if err != nil {
		t.Fatal(err)
	}
	if all, err := q.Unfinished(); err != nil || len(all) != 0 {
		t.Errorf("while it arrives, Unfinished = %v, %v", all, err)
	}
	if err := q.Discard(in.id); !errors.Is(err, ErrBusy) {
		t.Errorf("Discard while it arrives = %v; want ErrBusy", err)
	}
	if err := send(t, in, files, 3); !errors.Is(err, errBreak) {
		t.Fatal(err)
	}
	in.Suspend()
	all, err := q.Unfinished()
	if err != nil || len(all) != 1 || all[0].ID != in.id || all[0].Registrant != sub.Registrant || all[0].SizeBytes != sub.DiskBytes() || time.Since(all[0].At) > time.Hour {
		t.Errorf("Unfinished = %+v, %v", all, err)
	}
	if n := q.UnfinishedBytes(in.id); n < 3 || n > 3+8*BlockBytes {
		t.Errorf("3 bytes that are here take %d", n)
	}
	other, err := q.Resume(submission("y", files), nil, at())
	if err != nil || !errors.Is(send(t, other, files, 3), errBreak) || !other.Suspend() {
		t.Fatal("no second delivery broke off:", err)
	}
	rotten := filepath.Join(dir, other.partName())
	if err := os.WriteFile(filepath.Join(rotten, arrivalsName), []byte("rot"), 0o600); err != nil {
		t.Fatal(err)
	}
	if all, err := q.Unfinished(); !errors.Is(err, ErrDamaged) || len(all) != 1 {
		t.Errorf("beside one that cannot be read, Unfinished = %v, %v; want the other, and ErrDamaged", all, err)
	}
	if err := os.RemoveAll(rotten); err != nil {
		t.Fatal(err)
	}
	// A line that a power cut tore is dropped, and what stands before it counts.
	path := filepath.Join(dir, in.partName(), arrivalsName)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, append(bytes.Clone(whole), `{"record":0,"file":0,"si`...), 0o600); err != nil {
		t.Fatal(err)
	}
	if in, err = q.Resume(sub, nil, at()); err != nil || in.HereBytes() != 3 {
		t.Fatalf("behind a torn line %d bytes are here, %v; want 3", in.HereBytes(), err)
	}
	in.Suspend()
	if err := q.Discard(in.id); err != nil || len(names(t, dir)) != 0 {
		t.Errorf("after Discard = %v lie %v", err, names(t, dir))
	}
}

func TestDescriptionsAreKeptForTheirRegistrant(t *testing.T) {
	dir := t.TempDir()
	q := openQuarantine(t, dir)
	text := []byte("a long description")
	sum := digest.Of(text)
	if err := q.KeepDescription("330102/one", sum, text[:6]); err != nil {
		t.Fatal(err)
	}
	if got := q.KeptDescription("330102/one", sum); string(got) != "a long" || q.KeptDescriptionBytes("330102/one", sum) != 6 {
		t.Errorf("kept is %q", got)
	}
	if got := q.KeptDescription("330102/two", sum); got != nil {
		t.Errorf("another registrant finds %q", got)
	}
	for i := range 2 * keptDescriptions {
		if err := q.KeepDescription("330102/two", digest.Of([]byte{byte(i)}), text); err != nil {
			t.Fatal(err)
		}
	}
	if got := names(t, dir); len(got) != 1+keptDescriptions {
		t.Errorf("%d descriptions are kept; want one, and %d of who sends many", len(got), keptDescriptions)
	}
	if err := q.DiscardDescriptions(time.Now().Add(time.Hour)); err != nil || len(names(t, dir)) != 0 {
		t.Errorf("DiscardDescriptions = %v leaves %q", err, names(t, dir))
	}
}
