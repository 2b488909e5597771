package handin

import (
	"cmp"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// wholeBytes is the size up to which a ZIP file is sent whole to be described. Of a larger one the browser sends only the pieces that reading
// its directory and catalogues touches.
const wholeBytes = 8 << 20

const (
	minPieceBytes = 8 << 10
	maxPieceBytes = 4 << 20
)

// Span is a range of a file that the browser is asked for.
type Span struct {
	Offset int64 `json:"offset"`
	Length int64 `json:"length"`
}

type piece struct {
	offset  int64
	content []byte
}

func (p piece) end() int64 { return p.offset + int64(len(p.content)) }

// partialFile reads the pieces of a file that the browser has sent, and notes what else was asked of it.
type partialFile struct {
	size   int64
	pieces []piece // by offset; none touches the next

	mu      sync.Mutex // guards missing
	missing []Span
}

// newPartialFile takes the parts of a form that are named "@" and an offset.
func newPartialFile(size int64, parts map[string][]byte) *partialFile {
	var all []piece
	for name, p := range parts {
		if digits, ok := strings.CutPrefix(name, "@"); ok {
			if offset, err := strconv.ParseUint(digits, 10, 62); err == nil {
				all = append(all, piece{int64(offset), p})
			}
		}
	}
	slices.SortFunc(all, func(a, b piece) int { return cmp.Compare(a.offset, b.offset) })
	f := &partialFile{size: size}
	for _, p := range all {
		if n := len(f.pieces) - 1; n < 0 || f.pieces[n].end() < p.offset {
			f.pieces = append(f.pieces, p)
		} else if last := &f.pieces[n]; last.end() < p.end() {
			last.content = append(last.content, p.content[last.end()-p.offset:]...)
		}
	}
	return f
}

// ReadAt implements [io.ReaderAt].
func (f *partialFile) ReadAt(b []byte, offset int64) (n int, err error) {
	if offset < 0 || offset >= f.size {
		return 0, io.EOF
	}
	want := min(int64(len(b)), f.size-offset)
	i, exact := slices.BinarySearchFunc(f.pieces, offset, func(p piece, offset int64) int { return cmp.Compare(p.offset, offset) })
	if !exact {
		i--
	}
	ahead := int64(minPieceBytes)
	if i >= 0 && offset <= f.pieces[i].end() {
		p := f.pieces[i]
		n = copy(b[:want], p.content[offset-p.offset:])
		ahead = min(max(ahead, 3*int64(len(p.content))), maxPieceBytes) // a long sequential read takes few rounds
	}
	if int64(n) < want {
		from := offset + int64(n)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.missing = append(f.missing, Span{from, min(max(ahead, want-int64(n)), f.size-from)})
		return n, errNotSent
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// open returns a reader that can also be read as a ZIP file.
func (f *partialFile) open() io.ReadCloser {
	return struct {
		*io.SectionReader
		io.Closer
	}{io.NewSectionReader(f, 0, f.size), io.NopCloser(nil)}
}

// wanted returns what was missing, in order and without overlap.
func (f *partialFile) wanted() (all []Span) {
	f.mu.Lock()
	defer f.mu.Unlock()
	slices.SortFunc(f.missing, func(a, b Span) int { return cmp.Compare(a.Offset, b.Offset) })
	for _, s := range f.missing {
		if n := len(all) - 1; n >= 0 && s.Offset <= all[n].Offset+all[n].Length {
			all[n].Length = max(all[n].Length, s.Offset+s.Length-all[n].Offset)
		} else {
			all = append(all, s)
		}
	}
	return all
}
