package registry

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
)

// The numbers of Record.left_out and Record.holds.
const leftOutField, holdsField = 76, 99

// exceptionalRecords has the positions for [State.ExceptionalRecords]. The state has no index of them, and logs of earlier releases
// could not give it one, so each State finds them once and then follows its writes.
type exceptionalRecords struct {
	scanning sync.Mutex // guards scanned, and is held during the scan
	scanned  bool

	mu   sync.Mutex // guards seqs
	seqs map[uint64]bool
}

// follow takes the writes of a batch that has been committed.
func (x *exceptionalRecords) follow(writes []keyValue) {
	for _, w := range writes {
		if w.key[0] == keyRecord {
			x.note(w.key, w.value)
		}
	}
}

// note takes the key and the value of a record.
func (x *exceptionalRecords) note(k, v []byte) {
	if !hasField(v, leftOutField, holdsField) {
		return
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	if x.seqs == nil {
		x.seqs = map[uint64]bool{}
	}
	x.seqs[binary.BigEndian.Uint64(k[1:])] = true
}

// hasField spares decoding the message.
func hasField(message []byte, fields ...protowire.Number) bool {
	for len(message) > 0 {
		number, _, n := protowire.ConsumeField(message)
		if n < 0 || slices.Contains(fields, number) {
			return n > 0
		}
		message = message[n:]
	}
	return false
}

// ExceptionalRecords returns, ascending, the positions of the records that counts by state and term may get wrong: those that have had a
// hold, or items in force after they ended. The first call reads all records.
func (s *State) ExceptionalRecords() ([]uint64, error) {
	x := &s.exceptional
	x.scanning.Lock()
	defer x.scanning.Unlock()

	if !x.scanned {
		err := s.reading(func() error {
			return scan(s.db, []byte{keyRecord}, nil, func(k, v []byte) (bool, error) {
				x.note(k, v)
				return true, nil
			})
		})
		if err != nil {
			return nil, err
		}
		x.scanned = true
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Sorted(maps.Keys(x.seqs)), nil
}
