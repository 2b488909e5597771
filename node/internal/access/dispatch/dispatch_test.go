package dispatch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
)

var errGone = errors.New("gone")

// file is one that was certified with a content, and has another by now, or none.
func file(path, certified, now string) *File {
	return &File{Path: path, SizeBytes: int64(len(certified)), SHA256: digest.Of([]byte(certified)), SM3: digest.OfSM3([]byte(certified)),
		Read: func(_ context.Context, from int64, write func([]byte) error) error {
			if now == "" && certified != "" {
				return errGone
			}
			for b := []byte(now)[from:]; len(b) > 0; {
				n := min(len(b), 1<<20)
				if err := write(b[:n]); err != nil {
					return err
				}
				b = b[n:]
			}
			return nil
		}}
}

func record(number string, end error, files ...*File) *Record {
	return &Record{Number: number, Files: func(yield func(*File, error) bool) {
		for _, f := range files {
			if !yield(f, nil) {
				return
			}
		}
		if end != nil {
			yield(nil, end)
		}
	}}
}

func all(records ...*Record) iter.Seq2[*Record, error] {
	return func(yield func(*Record, error) bool) {
		for _, r := range records {
			if !yield(r, nil) {
				return
			}
		}
	}
}

// notes is a recipient that notes what it gets, and breaks off after so many bytes.
type notes struct {
	bytes.Buffer
	data  int
	after int
}

var errBreak = errors.New("the line broke")

func (n *notes) File(number string, f *File, offset int64) error {
	fmt.Fprintf(n, " %s/%s@%d:", number, f.Path, offset)
	return nil
}

func (n *notes) Data(b []byte) error {
	if n.data += len(b); n.after > 0 && n.data > n.after {
		return errBreak
	}
	if len(b) > 10 {
		fmt.Fprintf(n, "%d", len(b))
		return nil
	}
	_, err := n.Write(b)
	return err
}

func (n *notes) Missing(number, path string, why error) error {
	fmt.Fprintf(n, " %s/%s missing", number, path)
	if errors.Is(why, digest.ErrMismatch) {
		fmt.Fprint(n, " (differs)")
	}
	return nil
}

func TestSend(t *testing.T) {
	big := strings.Repeat("0123456789abcdef", held/16+1)
	rotten := big[:len(big)-1] + "!"
	records := []*Record{
		record("1", nil, file("a", "aa", "aa"), file("b", "bb", "xx"), file("c", "cc", ""), file("d", "", "")),
		record("2", errGone, file("a", "22", "22")),
		record("3", nil, file("long", "certified", "certified and more"), &File{Path: "e", Err: errGone}, file("z", "33", "33")),
	}
	half := file("b", "bb", "xx")
	half.SM3 = digest.OfSM3([]byte("bb"))
	half.SHA256 = digest.Of([]byte("xx")) // one algorithm may be broken one day
	for _, tt := range []struct {
		name    string
		records []*Record
		behind  Place
		want    string
		err     error
	}{
		{"everything", records, Place{},
			" 1/a@0:aa 1/b missing (differs) 1/c missing 1/d@0: 2/a@0:22 2/ missing 3/long missing (differs) 3/e missing 3/z@0:33", nil},
		{"behind a file", records, Place{Number: "1", Path: "c"}, " 1/d@0: 2/a@0:22 2/ missing 3/long missing (differs) 3/e missing 3/z@0:33", nil},
		{"behind the last file of a record", records, Place{Number: "2", Path: "a"}, " 2/ missing 3/long missing (differs) 3/e missing 3/z@0:33",
			nil},
		{"behind a record, in the middle of a file", records[2:], Place{Number: "3", Path: "e", Offset: 1}, " 3/z@1:3", nil},
		{"behind a whole record", records[:2], Place{Number: "1", Offset: 1}, " 2/a@1:2 2/ missing", nil},
		{"in the middle of the first file", records[:1], Place{Offset: 2}, " 1/a@2: 1/b missing (differs) 1/c missing 1/d@0:", nil},
		{"behind everything", records, Place{Number: "3", Path: "z"}, "", nil},
		{"behind a file that is not there", records, Place{Number: "1", Path: "x"}, "", ErrPlace},
		{"behind a record that is not there", records, Place{Number: "9", Path: "x"}, "", ErrPlace},
		{"behind more bytes than there are", records, Place{Offset: 3}, "", ErrPlace},
		{"with only one digest right", []*Record{record("1", nil, half)}, Place{}, " 1/b missing (differs)", nil},
		{"a large file", []*Record{record("1", nil, file("big", big, big))}, Place{Offset: held}, fmt.Sprintf(" 1/big@%d:16", held), nil},
		{"a large file that differs at its end", []*Record{record("1", nil, file("big", big, rotten))}, Place{}, " 1/big missing (differs)", nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := &notes{}
			tally, err := Send(t.Context(), all(tt.records...), tt.behind, n)
			if n.String() != tt.want || !errors.Is(err, tt.err) {
				t.Errorf("Send gives%s, %v; want%s, %v", n, err, tt.want, tt.err)
			}
			if missing := strings.Count(tt.want, "missing"); tally.Missing != uint64(missing) || (tally.First == nil) != (missing == 0) {
				t.Errorf("tally %+v; want %d missing", tally, missing)
			}
		})
	}
}

// Wherever the line breaks, both halves together are the whole.
func TestSendGoesOnAfterABreak(t *testing.T) {
	big := strings.Repeat("x", held+5<<20)
	give := func() iter.Seq2[*Record, error] {
		return all(record("1", nil, file("a", "aa", "aa"), file("b", big, big)))
	}
	n := &notes{after: 3 << 20}
	if _, err := Send(t.Context(), give(), Place{}, n); !errors.Is(err, errBreak) {
		t.Fatalf("Send = %v; want what the recipient said", err)
	}
	rest := &notes{}
	if _, err := Send(t.Context(), give(), Place{Number: "1", Path: "a", Offset: 3 << 20}, rest); err != nil || rest.data != len(big)-3<<20 {
		t.Errorf("the rest has %d bytes, %v; want %d", rest.data, err, len(big)-3<<20)
	}

	// A file that changes between the two readings is no file that was given out.
	changing := file("b", big, big)
	read, times := changing.Read, 0
	changing.Read = func(ctx context.Context, from int64, write func([]byte) error) error {
		if times++; times == 2 {
			return errors.Join(write([]byte("x")), errGone)
		}
		return read(ctx, from, write)
	}
	if _, err := Send(t.Context(), all(record("1", nil, changing)), Place{}, &notes{}); !errors.Is(err, ErrBroken) {
		t.Errorf("Send = %v; want ErrBroken", err)
	}
}

func TestOptions(t *testing.T) {
	wrongSM3, onlySM3 := file("b", "bb", "bb"), file("c", "cc", "xx")
	wrongSM3.SM3, onlySM3.SHA256 = digest.OfSM3(nil), digest.Digest{}
	for o, b := range map[Options]string{{Ahead: 2}: " missing (differs)", {Ahead: 9, SkipSM3: true}: "@0:bb"} {
		var got notes
		r := record("1", errGone, file("a", "aa", "aa"), wrongSM3, onlySM3, file("d", "dd", "xx"), file("e", "ee", "ee"))
		_, err := o.Send(t.Context(), all(r), Place{Offset: 1}, &got)
		if want := " 1/a@1:a 1/b" + b + " 1/c missing (differs) 1/d missing (differs) 1/e@0:ee 1/ missing"; err != nil || got.String() != want {
			t.Errorf("%+v: %q, %v; want %q", o, got.String(), err, want)
		}
	}
}

// Files are loaded together; only what that does not yield as certified is read alone.
func TestLoad(t *testing.T) {
	stored, read := map[digest.Digest]string{}, ""
	in := func(f *File, blobs ...string) *File {
		for _, blob := range blobs {
			f.Blobs, stored[digest.Of([]byte(blob))] = append(f.Blobs, digest.Of([]byte(blob))), blob
		}
		alone := f.Read
		f.Read = func(ctx context.Context, from int64, write func([]byte) error) error {
			read += f.Path
			return alone(ctx, from, write)
		}
		return f
	}
	wrongSM3 := in(file("f", "ff", "ff"), "ff")
	wrongSM3.SM3 = digest.OfSM3(nil)
	r := record("1", nil, in(file("a", "aa", "aa"), "aa"), in(file("b", "b1b2", "b1b2"), "b1", "b2"), in(file("c", "cc", "cb"), "cb"),
		in(file("d", "d1d2", "d1d3"), "d1", "d3"), in(file("e", "e1e2", "e1e2"), "e1", "e2"), wrongSM3)
	delete(stored, digest.Of([]byte("e2"))) // reading it alone heals it
	r.Load = func(_ context.Context, room []byte, blobs []digest.Digest) [][]byte {
		contents := make([][]byte, len(blobs))
		for i, id := range blobs {
			if n := copy(room, stored[id]); n > 0 {
				contents[i], room = room[:n], room[n:]
			}
		}
		return contents
	}
	for o, f := range map[Options][2]string{{}: {" missing (differs)", "cdef"}, {SkipSM3: true}: {"@0:ff", "cde"}} {
		var got notes
		read = ""
		_, err := o.Send(t.Context(), all(r), Place{}, &got)
		want := " 1/a@0:aa 1/b@0:b1b2 1/c missing (differs) 1/d missing (differs) 1/e@0:e1e2 1/f" + f[0]
		if err != nil || got.String() != want || read != f[1] {
			t.Errorf("%+v: %q, %v, read alone %q; want %q, %q", o, got.String(), err, read, want, f[1])
		}
	}
	var got notes
	_, err := Options{SkipSM3: true, Stream: true}.Send(t.Context(), all(r), Place{}, &got)
	if want := "1/c missing (differs) 1/d@0:d1d3"; err != nil || !strings.Contains(got.String(), want) {
		t.Errorf("%q, %v; want %q: the recipient compares a file of several blobs", got.String(), err, want)
	}
}

func TestStreamReadsALargeFileOnce(t *testing.T) {
	big, reads := strings.Repeat("x", held+1), 0
	broken, manifest := file("a", big, big), file("b", big, "y"+big[1:])
	broken.Read = func(_ context.Context, _ int64, write func([]byte) error) error {
		reads++
		return errors.Join(write([]byte("x")), errGone)
	}
	manifest.SM3 = digest.Digest{} // the recipient is told no digest of it
	var got notes
	tally, err := Options{Stream: true}.Send(t.Context(), all(record("1", nil, broken, manifest, file("c", "cc", "cc"))), Place{}, &got)
	if want := " 1/a@0:x 1/a missing 1/b missing (differs) 1/c@0:cc"; err != nil || got.String() != want || reads != 1 || tally.Files != 1 {
		t.Errorf("%q, %v, %+v after %d reads; want %q", got.String(), err, tally, reads, want)
	}
}
