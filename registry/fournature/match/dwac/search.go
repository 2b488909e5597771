package dwac

import (
	"encoding/binary"
	"io"
)

// search goes through one file.
type search struct {
	r       io.ByteReader
	d       *Dwac
	marks   *marks
	results chan<- Result
	at      int64 // how far it is
	read    int64 // how much of r was read
}

// shown is what siegfried's readers can do besides giving one byte after the other, which takes longer than all that is done with it here.
type shown interface {
	Slice(offset int64, length int) ([]byte, error)    // from the beginning
	EofSlice(offset int64, length int) ([]byte, error) // up to so many bytes before the end
}

// partBytes is how much of a file is looked at together.
const partBytes = 8 << 10

// part returns what follows in the order in which it is read.
func (s *search) part() ([]byte, error) {
	file, ok := s.r.(shown)
	if !ok {
		c, err := s.r.ReadByte()
		if err != nil {
			return nil, err
		}
		s.read++
		s.marks.part[0] = c
		return s.marks.part[:1], nil
	}
	if _, forwards := s.r.(io.Seeker); forwards {
		return file.Slice(s.at, partBytes)
	}
	b, err := file.EofSlice(s.at, partBytes)
	turned := s.marks.part[:len(b)]
	for ; len(b) >= 8; b = b[8:] {
		binary.BigEndian.PutUint64(turned[len(b)-8:], binary.LittleEndian.Uint64(b))
	}
	for i, c := range b {
		turned[len(b)-1-i] = c
	}
	return turned, err
}

// run reports what a finds until nothing is begun behind the last offset. It returns false at the end of the file.
func (s *search) run(a *automaton, last int64) bool {
	state := uint32(0)
	for {
		b, err := s.part()
		if err != nil && err != io.EOF {
			return false
		}
		for len(b) > 0 {
			if state == 0 {
				n := min(int64(a.idle(b)), max(0, last-s.at))
				b, s.at = b[n:], s.at+n
			}
			state, b = a.next(state, b[0]), b[1:]
			s.at++
			for _, t := range a.found(state) {
				if s.counts(&t) && !s.report(&t) {
					return false
				}
			}
			if s.at > last && state == 0 {
				return true
			}
		}
		if err != nil {
			return false
		}
	}
}

// counts reports whether a target that ends here is where it may be, and behind the place before it.
func (s *search) counts(t *target) bool {
	start := s.at - int64(t.length)
	if t.last >= 0 && start > t.last {
		return false
	}
	if t.index[1] == 0 {
		return true
	}
	before := s.marks.ends[s.d.places[t.index[0]]+t.index[1]-1]
	return before != 0 && start >= before
}

// report reports a target that ends here, unless r ends before: siegfried limits some readers.
func (s *search) report(t *target) bool {
	if file, ok := s.r.(io.Seeker); ok && s.read < s.at-1 { // if it gives the last byte, it gives those before
		if at, err := file.Seek(s.at-1, io.SeekStart); err == nil && at == s.at-1 {
			s.read = at
		}
	}
	for ; s.read < s.at; s.read++ {
		if _, err := s.r.ReadByte(); err != nil {
			return false
		}
	}
	if place := s.d.places[t.index[0]] + t.index[1]; s.marks.ends[place] == 0 {
		s.marks.ends[place] = s.at
		s.marks.set = append(s.marks.set, place)
	}
	s.results <- Result{Index: t.index, Offset: s.at - int64(t.length), Length: t.length}
	return true
}
