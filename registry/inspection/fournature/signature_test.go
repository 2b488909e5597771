package fournature

import (
	"bytes"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/richardlehane/match/dwac"
)

// shownFile reads a file as siegfried's readers do: byte by byte up to a limit, and in parts.
type shownFile struct {
	content []byte // in the order in which it is read
	read    int
	limit   int
}

func (f *shownFile) ReadByte() (byte, error) {
	if f.read >= min(f.limit, len(f.content)) {
		return 0, io.EOF
	}
	f.read++
	return f.content[f.read-1], nil
}

func (f *shownFile) Slice(off int64, length int) ([]byte, error) {
	if off >= int64(len(f.content)) {
		return nil, io.EOF
	}
	if rest := f.content[off:]; length > len(rest) {
		return rest, io.EOF
	}
	return f.content[off:][:length], nil
}

func (f *shownFile) EofSlice(off int64, length int) ([]byte, error) {
	b, err := f.Slice(off, length)
	b = slices.Clone(b)
	slices.Reverse(b)
	return b, err
}

// fromStart is a shownFile that is read from its beginning.
type fromStart struct{ *shownFile }

func (f fromStart) Seek(offset int64, _ int) (int64, error) {
	f.read = int(offset)
	return offset, nil
}

// expected looks for sequences the slow way. Behind the offset at which it was asked, only wanted places count, and may begin anywhere.
func expected(text []byte, seqs []dwac.Seq, asked int, wanted []dwac.SeqIndex) (all []dwac.Result) {
	ends := map[dwac.SeqIndex]int{}
	for end := 1; end <= len(text); end++ {
		for length := end; length > 0; length-- {
			start := end - length
			for i, s := range seqs {
				for j, choice := range s.Choices {
					later := end > asked
					if later && (start < asked || !slices.ContainsFunc(wanted, func(w dwac.SeqIndex) bool { return w[0] == i && w[1] <= j })) ||
						!later && s.MaxOffsets[j] >= 0 && int64(start) > s.MaxOffsets[j] {
						continue
					}
					if before := ends[dwac.SeqIndex{i, j - 1}]; j > 0 && (before == 0 || start < before) {
						continue
					}
					for _, b := range choice {
						if bytes.Equal(b, text[start:end]) {
							if ends[dwac.SeqIndex{i, j}] == 0 {
								ends[dwac.SeqIndex{i, j}] = end
							}
							all = append(all, dwac.Result{Index: [2]int{i, j}, Offset: int64(start), Length: length})
						}
					}
				}
			}
			if length > 5 { // nothing is longer
				length = 6
			}
		}
	}
	return all
}

// TestSignatureSearch compares the search that recognises formats with one that is too simple to be wrong.
func TestSignatureSearch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	text := func(length int) []byte {
		b := make([]byte, length)
		for i := range b {
			b[i] = "ab\x01\xe2"[r.IntN(4)]
		}
		return b
	}
	asked := 0
	for range 400 {
		var seqs []dwac.Seq
		var wild []dwac.SeqIndex
		last := int64(0)
		for i := range 1 + r.IntN(5) {
			var s dwac.Seq
			from := []int64{0, 5, 300, 400, -1}[r.IntN(5)]
			for range 1 + r.IntN(3) {
				var c dwac.Choice
				for range 1 + r.IntN(2) {
					c = append(c, text(1+r.IntN(5)))
				}
				if s.MaxOffsets, s.Choices = append(s.MaxOffsets, from), append(s.Choices, c); from < 0 {
					wild = append(wild, dwac.SeqIndex{i, len(s.Choices) - 1})
				} else if from += int64(r.IntN(20)); r.IntN(4) == 0 {
					from = -1
				}
			}
			seqs, last = append(seqs, s), max(last, slices.Max(s.MaxOffsets))
		}
		if len(wild) > 0 {
			wild = wild[r.IntN(len(wild)):][:1]
		}
		file := &shownFile{content: text(r.IntN(600)), limit: 1 << 20}
		if r.IntN(4) == 0 { // most files have long parts without anything
			copy(file.content[len(file.content)/2:], bytes.Repeat([]byte("."), 250))
		}
		var reader io.ByteReader = file
		switch r.IntN(3) {
		case 0:
			reader = fromStart{file}
		case 1:
			reader = bytes.NewReader(file.content)
		}
		results, want := dwac.New(seqs).Index(reader)
		var got []dwac.Result
		from := len(file.content)
		for found := range results {
			if found.Index[0] < 0 {
				from = int(found.Offset)
				asked++
				want <- wild
				continue
			}
			got = append(got, found)
		}
		if from < len(file.content) && int64(from) <= last {
			t.Fatalf("asked at %d, where something may begin up to %d", from, last)
		}
		if e := expected(file.content, seqs, from, wild); !slices.Equal(got, e) {
			t.Fatalf("sequences %v in %q, asked at %d for %v: found\n%v; want\n%v", seqs, file.content, from, wild, got, e)
		}
	}
	if asked < 50 {
		t.Errorf("asked %d times only", asked)
	}
}

// TestSignatureSearchKeepsLimits: what a reader does not give is not found, although it is shown.
func TestSignatureSearchKeepsLimits(t *testing.T) {
	file := &shownFile{content: []byte("..ab..ab.."), limit: 5}
	results, _ := dwac.New([]dwac.Seq{{MaxOffsets: []int64{20}, Choices: []dwac.Choice{{[]byte("ab")}}}}).Index(fromStart{file})
	var got []dwac.Result
	for found := range results {
		got = append(got, found)
	}
	if want := []dwac.Result{{Offset: 2, Length: 2}}; !slices.Equal(got, want) {
		t.Errorf("found %v; want %v", got, want)
	}
}
