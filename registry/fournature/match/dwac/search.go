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
	at      int64  // how far it is
	read    int64  // how much of r was read
	ahead   []byte // what follows, as far as it was fetched
	err     error  // of fetching it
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
	return turn(s.marks.part[:len(b)], b), err
}

// turn fills turned with the bytes of b, of which there are as many, from the last to the first.
func turn(turned, b []byte) []byte {
	const step = 32
	to := turned
	for ; len(b) >= step && len(to) >= step; b, to = b[:len(b)-step], to[step:] {
		last := (*[step]byte)(b[len(b)-step:])
		binary.BigEndian.PutUint64(to, binary.LittleEndian.Uint64(last[24:]))
		binary.BigEndian.PutUint64(to[8:], binary.LittleEndian.Uint64(last[16:]))
		binary.BigEndian.PutUint64(to[16:], binary.LittleEndian.Uint64(last[8:]))
		binary.BigEndian.PutUint64(to[24:], binary.LittleEndian.Uint64(last[:]))
	}
	for i, c := range b {
		to[len(b)-1-i] = c
	}
	return turned
}

// run reports what a finds until nothing is begun behind the last offset. It returns false at the end of the file.
func (s *search) run(a *automaton, last int64) bool {
	s.marks.sieve = *a.first
	for _, found := range s.marks.set {
		s.expect(a, found)
	}
	for state := uint32(0); ; {
		for b := s.ahead; len(b) > 0; {
			if state == 0 {
				n := min(int64(s.marks.sieve.idle(b)), max(0, last-s.at))
				b, s.at = b[n:], s.at+n
			}
			state, b = a.next(state, b[0]), b[1:]
			s.at++
			for _, t := range a.found(state) {
				if s.counts(&t) && !s.report(a, &t) {
					return false
				}
			}
			if s.at > last && state == 0 {
				s.ahead = b
				return true
			}
		}
		if s.err != nil {
			return false
		}
		if s.ahead, s.err = s.part(); s.err != nil && s.err != io.EOF {
			return false
		}
	}
}

// expect lets the place behind one that was found through the sieve, if a looks for it.
func (s *search) expect(a *automaton, found SeqIndex) {
	if next := (SeqIndex{found[0], found[1] + 1}); next[1] < len(s.d.seqs[next[0]].Choices) && a.later[next] {
		s.marks.sieve.add(s.d.seqs[next[0]].Choices[next[1]])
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
	before := s.marks.ends[s.d.place(t.index)-1]
	return before != 0 && start >= before
}

// report reports a target that ends here, unless r ends before: siegfried limits some readers.
func (s *search) report(a *automaton, t *target) bool {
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
	if place := s.d.place(t.index); s.marks.ends[place] == 0 {
		s.marks.ends[place] = s.at
		s.marks.set = append(s.marks.set, t.index)
		s.expect(a, t.index)
	}
	s.results <- Result{Index: t.index, Offset: s.at - int64(t.length), Length: t.length}
	return true
}
