package registry

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
)

// holdsField is the number of Record.holds.
const holdsField = 99

// heldRecords has the positions of the records that have had a hold. The state has no index of them, and logs of earlier releases could
// not give it one, so each State finds them once and then follows its writes.
type heldRecords struct {
	scanning sync.Mutex // guards scanned, and is held during the scan
	scanned  bool

	mu   sync.Mutex // guards seqs
	seqs map[uint64]bool
}

// follow takes the writes of a batch that has been committed.
func (h *heldRecords) follow(writes []keyValue) {
	for _, w := range writes {
		if w.key[0] == keyRecord {
			h.note(w.key, w.value)
		}
	}
}

// note takes the key and the value of a record.
func (h *heldRecords) note(k, v []byte) {
	if !hasField(v, holdsField) {
		return
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if h.seqs == nil {
		h.seqs = map[uint64]bool{}
	}
	h.seqs[binary.BigEndian.Uint64(k[1:])] = true
}

// hasField spares decoding the message.
func hasField(message []byte, field protowire.Number) bool {
	for len(message) > 0 {
		number, _, n := protowire.ConsumeField(message)
		if n < 0 || number == field {
			return n > 0
		}
		message = message[n:]
	}
	return false
}

// RecordsWithHolds returns the positions of the records for which a hold was ever entered, ascending. The first call reads all records.
func (s *State) RecordsWithHolds() ([]uint64, error) {
	h := &s.held
	h.scanning.Lock()
	defer h.scanning.Unlock()

	if !h.scanned {
		err := s.reading(func() error {
			return scan(s.db, []byte{keyRecord}, nil, func(k, v []byte) (bool, error) {
				h.note(k, v)
				return true, nil
			})
		})
		if err != nil {
			return nil, err
		}
		h.scanned = true
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.seqs)), nil
}
