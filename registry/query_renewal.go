package registry

import (
	"encoding/binary"
	"fmt"

	"dengbei/registry/registrypb"
)

// renewalLevel is the level from which on a time-stamp can be chosen as a renewal because it lasts longest. Earlier ones are not indexed,
// so that the links which earlier releases have shown stay.
const renewalLevel = 6

// renewals returns a time-stamp, which may be nil, and those that have renewed it by now.
func renewals(db keyReader, c *registrypb.Timestamp, now int64, holds func(*registrypb.Timestamp) bool) (chain []*registrypb.Timestamp, _ error) {
	for c != nil {
		if chain = append(chain, c); len(chain) == MaxTimestamps || now < c.GetRenewAtMillis() {
			break
		}
		next, err := longestRenewal(db, c, holds)
		if next == nil && err == nil {
			next, err = timestampAfter(db, c.GetSize(), c.GetValidUntilMillis(), holds)
		}
		if err != nil {
			return nil, err
		}
		if next.GetRegisteredAtMillis() >= c.GetValidUntilMillis() {
			break // too late: it renews nothing
		}
		c = next
	}
	return chain, nil
}

// longestRenewal returns the longest-lasting time-stamp that outlasts c, and was registered after c and before its renewal was due; nil if
// there is none. Its cost grows with the authorities' certificates, not with their tokens.
func longestRenewal(db keyReader, c *registrypb.Timestamp, holds func(*registrypb.Timestamp) bool) (best *registrypb.Timestamp, err error) {
	later := c.GetSize() + 1
	for seek := key(keyRenewal, uint64(c.GetValidUntilMillis())+1, later); seek != nil && err == nil; {
		from := seek
		seek = nil
		err = scan(db, []byte{keyRenewal}, from, func(k, _ []byte) (bool, error) {
			if len(k) != 17 {
				return false, ErrCorrupt
			}
			until, size := binary.BigEndian.Uint64(k[1:]), binary.BigEndian.Uint64(k[9:])
			if size < later {
				seek = key(keyRenewal, until, later)
				return false, nil
			}
			candidate, err := timestampFrom(db, size)
			if err != nil {
				return false, err
			}
			if candidate.GetRegisteredAtMillis() < c.GetRenewAtMillis() {
				if !holds(candidate) {
					return true, nil
				}
				best = candidate
			}
			seek = key(keyRenewal, until+1, later)
			return false, nil
		})
	}
	return best, err
}

// OldestTimestamps returns the oldest chain of [Reader.Timestamps] that has missed no renewal, without its proofs. It is the first to reach
// [MaxTimestamps].
func (r *Reader) OldestTimestamps(holds func(*registrypb.Timestamp) bool) (chain []*registrypb.Timestamp, _ error) {
	now := r.NowMillis()
	err := r.at(func(db keyReader) error {
		var last *registrypb.Timestamp
		for {
			first, err := timestampAfter(db, last.GetSize(), last.GetValidUntilMillis(), holds)
			if err != nil {
				return err
			}
			if chain, err = renewals(db, first, now, holds); err != nil || len(chain) == 0 {
				return err
			}
			if last = chain[len(chain)-1]; len(chain) == MaxTimestamps || now < last.GetValidUntilMillis() {
				return nil
			}
		}
	})
	if err != nil {
		return nil, fmt.Errorf("oldest time-stamps: %w", err)
	}
	return chain, nil
}
