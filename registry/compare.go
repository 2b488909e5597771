package registry

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// pin is a request for a view as soon as an entry is applied.
type pin struct {
	index uint64
	view  chan *View // takes one; nil if the state cannot be read
}

// ViewFrom returns a view of the state after the first entry from index on, or of the present state if that is later. Replicas group
// entries differently, and this lets two of them look at the same moment. It waits for the entry until ctx ends.
func (s *State) ViewFrom(ctx context.Context, index uint64) (*View, error) {
	s.applying.Lock()
	if s.Applied() >= index {
		defer s.applying.Unlock()
		return s.View()
	}
	p := &pin{index, make(chan *View, 1)}
	s.pins = append(s.pins, p)
	s.applying.Unlock()
	select {
	case v := <-p.view:
		if v == nil {
			return nil, ErrClosed
		}
		return v, nil
	case <-ctx.Done():
	}
	s.applying.Lock()
	defer s.applying.Unlock()
	s.pins = slices.DeleteFunc(s.pins, func(other *pin) bool { return other == p })
	select {
	case v := <-p.view:
		if v != nil {
			return v, nil
		}
	default:
	}
	return nil, ctx.Err()
}

// pinned reports whether a view is wanted after an entry. s.applying is held.
func (s *State) pinned(index uint64) bool {
	return slices.ContainsFunc(s.pins, func(p *pin) bool { return p.index <= index })
}

// servePins gives out the views that are due. s.applying is held.
func (s *State) servePins() {
	s.pins = slices.DeleteFunc(s.pins, func(p *pin) bool {
		if p.index > s.Applied() {
			return false
		}
		v, _ := s.View() // nil says that it failed
		p.view <- v
		return true
	})
}

// RangeDigest returns the SHA-256 of the keys and values from a key on, until they come to maxBytes, and the key after them, which is nil at
// the end of the state. Replicas with the same content return the same.
func (v *View) RangeDigest(from []byte, maxBytes int) (sum [32]byte, next []byte, err error) {
	h := sha256.New()
	err = v.reading(func() error {
		var sizes [8]byte
		return scan(v.db, nil, append([]byte(nil), from...), func(k, value []byte) (bool, error) {
			if maxBytes <= 0 {
				next = bytes.Clone(k)
				return false, nil
			}
			binary.BigEndian.PutUint64(sizes[:], uint64(len(k))<<32|uint64(len(value)))
			h.Write(sizes[:])
			h.Write(k)
			h.Write(value)
			maxBytes -= len(sizes) + len(k) + len(value)
			return true, nil
		})
	})
	return [32]byte(h.Sum(nil)), next, err
}
