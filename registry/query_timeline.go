package registry

import (
	"encoding/binary"
	"errors"
	"fmt"

	xtlog "golang.org/x/mod/sumdb/tlog"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// maxStampedAtOnce bounds the checkpoints that come under one time-stamp: every replica hashes them while it applies it.
const maxStampedAtOnce = 1 << 16

// MaxTimestamps is how many time-stamps prove the time of one checkpoint, each renewing the one before. A certificate has room for so many of
// [MaxTokenBytes].
const MaxTimestamps = 12

// AuthorityKey returns the key with this Ed25519 verifier key, and the SM2 key that its authority has beside it, if any.
func (r *Reader) AuthorityKey(vkey string) (tlog.AuthorityKey, error) {
	beside, err := one(r, "SM2 key", sm2Place(vkey), &registrypb.SM2Key{})
	if errors.Is(err, ErrNotFound) {
		err = nil
	}
	return besideKey(vkey, beside), err
}

// Timeline is what a time-stamp taken now would cover.
type Timeline struct {
	LogSize uint64 // of the newest checkpoint in it; 0: nothing is published
	Size    uint64 // leaves
	Root    tlog.Hash
	New     int                   // checkpoints that no time-stamp covers yet
	More    bool                  // there are others, for the next time-stamp
	Last    *registrypb.Timestamp // the newest registered one, nil if there is none
}

// Timeline returns the timeline with the checkpoints that were published since the last time-stamp.
func (r *Reader) Timeline() (Timeline, error) {
	var out Timeline
	err := r.at(func(db keyReader) error {
		l, err := openTimeline(func(k []byte) ([]byte, error) { return read(db, k) })
		if err != nil {
			return err
		}
		if l.size > 0 { // the newest token is its last leaf
			if out.Last, err = timestampFrom(db, l.size-1); err != nil {
				return err
			}
		}
		err = scan(db, []byte{keyCheckpoint}, key(keyCheckpoint, l.logSize+1), func(_, v []byte) (bool, error) {
			if out.New == maxStampedAtOnce {
				out.More = true
				return false, nil
			}
			cp, err := decode("checkpoint", v, &registrypb.Checkpoint{})
			if err != nil {
				return false, err
			}
			out.New++
			l.logSize = cp.GetSize()
			return true, l.add(cp.GetNote())
		})
		if err != nil {
			return err
		}
		out.LogSize, out.Size = l.logSize, l.size
		out.Root, err = l.root()
		return err
	})
	if err != nil {
		return Timeline{}, fmt.Errorf("timeline: %w", err)
	}
	return out, nil
}

// timestampFrom returns the first time-stamp that covers size leaves or more.
func timestampFrom(db keyReader, size uint64) (c *registrypb.Timestamp, err error) {
	err = scan(db, []byte{keyTimestamp}, key(keyTimestamp, size), func(_, v []byte) (_ bool, err error) {
		c, err = decode("time-stamp", v, &registrypb.Timestamp{})
		return false, err
	})
	if err == nil && c == nil {
		err = ErrNotFound
	}
	return c, err
}

// Stamped is a time-stamp with the proof that it covers one leaf of the timeline.
type Stamped struct {
	*registrypb.Timestamp
	Index  uint64 // of that leaf
	Hashes []tlog.Hash
}

// Timestamps returns what proves when the published checkpoint of a size was there: the first time-stamp that covers it and then, each
// over the one before, those that renewed it, as far as the registry's time makes them necessary. The list only ever grows at its end.
// It is empty while there is none. Time-stamps that holds does not accept are passed over.
func (r *Reader) Timestamps(logSize uint64, holds func(*registrypb.Timestamp) bool) ([]Stamped, error) {
	var out []Stamped
	now := r.NowMillis()
	err := r.at(func(db keyReader) error {
		v, err := read(db, key(keyStamped, logSize))
		if errors.Is(err, ErrNotFound) {
			return nil
		}
		if err == nil && len(v) != 8 {
			err = ErrCorrupt
		}
		if err != nil {
			return err
		}
		l, err := openTimeline(func(k []byte) ([]byte, error) { return read(db, k) })
		if err != nil {
			return err
		}
		index := binary.BigEndian.Uint64(v)
		first, err := timestampAfter(db, index, 0, holds)
		if err != nil {
			return err
		}
		chain, err := renewals(db, first, now, holds)
		if err != nil {
			return err
		}
		for _, c := range chain {
			proof, err := xtlog.ProveRecord(int64(c.GetSize()), int64(index), l)
			if err != nil {
				return err
			}
			out = append(out, Stamped{c, index, proof})
			index = c.GetSize() // where the token itself stands
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("time-stamps of checkpoint %d: %w", logSize, err)
	}
	return out, nil
}

// timestampAfter returns the first time-stamp over a position of the timeline that lasts longer than until and holds, nil if there is none.
func timestampAfter(db keyReader, index uint64, until int64, holds func(*registrypb.Timestamp) bool) (found *registrypb.Timestamp, err error) {
	err = scan(db, []byte{keyTimestampEnd}, key(keyTimestampEnd, index+1), func(k, v []byte) (bool, error) {
		if len(k) != 9 || len(v) != 8 {
			return false, ErrCorrupt
		}
		if int64(binary.BigEndian.Uint64(v)) <= until {
			return true, nil
		}
		c, err := timestampFrom(db, binary.BigEndian.Uint64(k[1:]))
		if err == nil && holds(c) {
			found = c
		}
		return found == nil, err
	})
	return found, err
}

func (s *State) admitTimestamp(c *registrypb.Timestamp) error {
	if s.checkTime == nil {
		return fmt.Errorf("time-stamp by %.12q: this node does not check any: %w", c.GetAuthority(), ErrSignature)
	}
	if err := s.checkTime(c); err != nil {
		return fmt.Errorf("time-stamp by %.12q: %w", c.GetAuthority(), err)
	}
	return nil
}
