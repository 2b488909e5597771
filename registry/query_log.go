package registry

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sort"

	"github.com/cockroachdb/pebble/v2"
	xtlog "golang.org/x/mod/sumdb/tlog"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// RecordBySeq returns the record at a position of the log.
func (r *Reader) RecordBySeq(seq uint64) (*registrypb.Record, error) {
	var rec *registrypb.Record
	err := r.glance(func(db keyReader) (err error) {
		rec, err = recordAt(db, seq)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("record at %d: %w", seq, err)
	}
	return rec, nil
}

// decodeRecord returns a stored record as readers get it.
func decodeRecord(db keyReader, v []byte) (*registrypb.Record, error) {
	rec, err := decode("record", v, &registrypb.Record{})
	if m, ok := db.(moment); ok {
		m.local.applyToRecord(rec)
	}
	blank(rec)
	return rec, err
}

func recordAt(db keyReader, seq uint64) (*registrypb.Record, error) {
	v, err := read(db, seqKey(keyRecord, seq))
	if err != nil {
		return nil, err
	}
	rec, err := decodeRecord(db, v)
	if err == nil {
		err = track(rec, func(k []byte) ([]byte, error) { return read(db, k) })
	}
	if err != nil {
		return nil, err
	}
	v, err = read(db, seqKey(keyStatement, seq))
	if errors.Is(err, ErrNotFound) {
		return rec, nil
	}
	if err != nil {
		return nil, err
	}
	return rec, addStatement(rec, v)
}

// addStatement fills in the authority's signature, which is stored apart as v.
func addStatement(rec *registrypb.Record, v []byte) error {
	s, err := decode("statement", v, &registrypb.SignStatement{})
	if err == nil && len(s.GetSignatures()) == 1 {
		rec.StatementSignature, rec.StatementVkey = s.GetSignatures()[0].GetSignature(), s.GetVkey()
	}
	return err
}

// RecordByNumber returns the record with a registration number as printed; [ErrNumber] if it is not one.
func (r *Reader) RecordByNumber(number string) (*registrypb.Record, error) {
	n, err := ParseNumber(number)
	if err != nil {
		return nil, err
	}
	var rec *registrypb.Record
	err = r.glance(func(db keyReader) error {
		seq, err := read(db, numberKey(n))
		if err != nil {
			return err
		}
		if len(seq) != 8 {
			return ErrCorrupt
		}
		rec, err = recordAt(db, binary.BigEndian.Uint64(seq))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("record %s: %w", number, err)
	}
	return rec, nil
}

// Outcome returns what a submission got from an authority, as the result of its command was.
func (r *Reader) Outcome(authority string, submission []byte) (Result, error) {
	var o outcome
	err := r.reading(func() error {
		v, err := read(r.db, key(keySubmission, submission, authority))
		if err == nil {
			o, err = decodeOutcome(v)
		}
		return err
	})
	if err != nil {
		return Result{}, fmt.Errorf("submission %x: %w", submission, err)
	}
	return o.result(), nil
}

// RecordsBySubmission returns the records that an authority has registered of a submission, in its order.
func (r *Reader) RecordsBySubmission(authority string, submission []byte) ([]*registrypb.Record, error) {
	o, err := r.Outcome(authority, submission)
	if err != nil {
		return nil, err
	}
	return r.Records(o.Records[0].Seq, len(o.Records))
}

// AuthoritiesOf returns which authorities have registered records under a submission's ID, by code. An ID is the digest of
// a description that names one authority, but only that one can hold it to this: any other may have used it too.
func (r *Reader) AuthoritiesOf(submission []byte) (codes []string, err error) {
	err = r.at(func(db keyReader) error {
		return scan(db, key(keySubmission, submission), nil, func(k, _ []byte) (bool, error) {
			codes = append(codes, string(k[1+len(submission):]))
			return true, nil
		})
	})
	if err != nil {
		return nil, fmt.Errorf("submission %x: %w", submission, err)
	}
	return codes, nil
}

// Records returns at most limit records from position seq on.
func (r *Reader) Records(seq uint64, limit int) ([]*registrypb.Record, error) {
	var out []*registrypb.Record
	err := r.at(func(db keyReader) error {
		if limit <= 0 {
			return nil
		}
		err := scan(db, []byte{keyRecord}, seqKey(keyRecord, seq), func(_, v []byte) (bool, error) {
			rec, err := decodeRecord(db, v)
			out = append(out, rec)
			return len(out) < limit, err
		})
		if err == nil {
			err = trackAll(db, out)
		}
		if err != nil || len(out) == 0 {
			return err
		}
		// Side by side with the records: a look-up for each costs more than reading it.
		left := out
		return scan(db, []byte{keyStatement}, seqKey(keyStatement, out[0].GetSeq()), func(k, v []byte) (bool, error) {
			for len(left) > 0 && bytes.Compare(seqKey(keyStatement, left[0].GetSeq()), k) < 0 {
				left = left[1:]
			}
			if len(left) == 0 {
				return false, nil
			}
			if !bytes.Equal(seqKey(keyStatement, left[0].GetSeq()), k) {
				return true, nil
			}
			return true, addStatement(left[0], v)
		})
	})
	if err != nil {
		return nil, fmt.Errorf("records from %d: %w", seq, err)
	}
	return out, nil
}

// PositionsOf gives the position of each record that an authority has registered to f, newest first, until f returns false. It reads no
// record. f must not call the reader.
func (r *Reader) PositionsOf(authority string, f func(seq uint64) bool) error {
	if !validCode(authority) {
		return nil
	}
	prefix := key(keyNumber, authority) // numbers rise with the position, since the registry's time never runs back
	err := r.reading(func() error {
		return scanBack(r.db, prefix, prefixEnd(prefix), func(v []byte) (bool, error) {
			if len(v) != 8 {
				return false, ErrCorrupt
			}
			return f(binary.BigEndian.Uint64(v)), nil
		})
	})
	if err != nil {
		return fmt.Errorf("records of %s: %w", authority, err)
	}
	return nil
}

// Unsigned returns at most limit records of an authority from position seq on whose statement is not signed yet.
func (r *Reader) Unsigned(authority string, seq uint64, limit int) ([]*registrypb.Record, error) {
	if !validCode(authority) {
		return nil, nil
	}
	var out []*registrypb.Record
	err := r.at(func(db keyReader) error {
		if limit <= 0 {
			return nil
		}
		return scan(db, key(keyUnsigned, authority), unsignedKey(authority, seq), func(k, _ []byte) (bool, error) {
			if len(k) != 1+6+8 {
				return false, ErrCorrupt
			}
			rec, err := recordAt(db, binary.BigEndian.Uint64(k[7:]))
			out = append(out, rec)
			return len(out) < limit, err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("unsigned records of %s: %w", authority, err)
	}
	return out, nil
}

// LatestCheckpoint returns the last published checkpoint.
func (r *Reader) LatestCheckpoint() (*registrypb.Checkpoint, error) {
	var c *registrypb.Checkpoint
	err := r.at(func(db keyReader) error {
		it, err := newIter(db, &pebble.IterOptions{LowerBound: []byte{keyCheckpoint}, UpperBound: []byte{keyCheckpoint + 1}})
		if err != nil {
			return err
		}
		if it.Last() {
			c, err = decode("checkpoint", it.Value(), &registrypb.Checkpoint{})
		}
		return errors.Join(err, it.Close())
	})
	if err == nil && c == nil {
		err = ErrNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("latest checkpoint: %w", err)
	}
	return c, nil
}

// CheckpointCovering returns the first published checkpoint whose log holds position seq.
func (r *Reader) CheckpointCovering(seq uint64) (*registrypb.Checkpoint, error) {
	var c *registrypb.Checkpoint
	err := r.reading(func() error {
		if seq == math.MaxUint64 {
			return ErrNotFound
		}
		return scan(r.db, []byte{keyCheckpoint}, key(keyCheckpoint, seq+1), func(_, v []byte) (_ bool, err error) {
			c, err = decode("checkpoint", v, &registrypb.Checkpoint{})
			return false, err
		})
	})
	if err == nil && c == nil {
		err = ErrNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("checkpoint with position %d: %w", seq, err)
	}
	return c, nil
}

// CheckpointAt returns the last checkpoint that was published by an instant: once that has passed, it is always the same one.
func (r *Reader) CheckpointAt(millis int64) (*registrypb.Checkpoint, error) {
	latest, err := r.LatestCheckpoint()
	if err != nil || latest.GetPublishedAtMillis() <= millis {
		return latest, err
	}
	var found *registrypb.Checkpoint
	later := func(position int) bool { // registry time never runs back
		c, e := r.CheckpointCovering(uint64(position))
		err = errors.Join(err, e)
		if c.GetPublishedAtMillis() > millis {
			return true
		}
		found = c
		return false
	}
	sort.Search(int(latest.GetSize()), later)
	if err == nil && found == nil {
		err = fmt.Errorf("checkpoint by %s: %w", FormatTime(millis), ErrNotFound)
	}
	return found, err
}

// Published reports whether a checkpoint with position seq was published.
func (r *Reader) Published(seq uint64) bool { return seq < r.head().checkpoint }

// tree runs f on the log's tree if it holds size leaves.
func (r *Reader) tree(size uint64, f func(tlog.Store) error) error {
	return r.at(func(db keyReader) error {
		if size > r.Size() {
			return fmt.Errorf("log of size %d has no size %d: %w", r.Size(), size, tlog.ErrOutOfRange)
		}
		return f(treeStore{db})
	})
}

// Root returns the root hash over the first size leaves.
func (r *Reader) Root(size uint64) (root [32]byte, err error) {
	err = r.tree(size, func(st tlog.Store) (err error) {
		root, err = tlog.Root(st, int64(size))
		return err
	})
	return root, err
}

// ProveRecord returns the audit path of position seq in the log of the given size.
func (r *Reader) ProveRecord(size, seq uint64) (proof []tlog.Hash, err error) {
	err = r.tree(size, func(st tlog.Store) (err error) {
		if seq >= size {
			return fmt.Errorf("prove record %d in a log of size %d: %w", seq, size, tlog.ErrOutOfRange)
		}
		proof, err = tlog.ProveRecord(st, int64(size), int64(seq))
		return err
	})
	return proof, err
}

// ProveTree returns the proof that the log of the given size begins with that of oldSize.
func (r *Reader) ProveTree(size, oldSize uint64) (proof []tlog.Hash, err error) {
	err = r.tree(size, func(st tlog.Store) (err error) {
		if oldSize > size {
			return fmt.Errorf("prove size %d consistent with %d: %w", size, oldSize, tlog.ErrOutOfRange)
		}
		proof, err = tlog.ProveTree(st, int64(size), int64(oldSize))
		return err
	})
	return proof, err
}

// TileData returns the hashes of a full or partial tile (C2SP tlog-tiles) of the log of the given size.
func (r *Reader) TileData(size uint64, tile xtlog.Tile) (data []byte, err error) {
	err = r.tree(size, func(st tlog.Store) (err error) {
		data, err = tlog.TileData(st, int64(size), tile)
		return err
	})
	return data, err
}

// Leaf returns the log's entry at a position.
func (r *Reader) Leaf(seq uint64) ([]byte, error) {
	var leaf []byte
	err := r.reading(func() (err error) {
		leaf, err = read(r.db, seqKey(keyLeaf, seq))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("leaf %d: %w", seq, err)
	}
	return leaf, nil
}

// Leaves calls f for the leaves from one position to before another, in order, until it returns an error or the log ends. The
// leaf is valid during the call only.
func (r *Reader) Leaves(from, to uint64, f func(seq uint64, leaf []byte) error) error {
	return r.reading(func() error {
		return scan(r.db, []byte{keyLeaf}, seqKey(keyLeaf, from), func(k, v []byte) (bool, error) {
			if len(k) != 9 {
				return false, ErrCorrupt
			}
			seq := binary.BigEndian.Uint64(k[1:])
			if seq >= to {
				return false, nil
			}
			return true, f(seq, v)
		})
	})
}

// EntryBundle returns bundle n of the log of the given size with its first width entries (C2SP tlog-tiles): each entry
// behind its length in two big-endian bytes.
func (r *Reader) EntryBundle(size, n uint64, width int) ([]byte, error) {
	out := make([]byte, 0, tlog.TileWidth*(2+tlog.LeafSize))
	err := r.tree(size, func(tlog.Store) error {
		if width < 1 || width > tlog.TileWidth || n > size/tlog.TileWidth || n*tlog.TileWidth+uint64(width) > size {
			return fmt.Errorf("bundle %d of %d entries in a log of size %d: %w", n, width, size, tlog.ErrOutOfRange)
		}
		left := width
		return scan(r.db, []byte{keyLeaf}, seqKey(keyLeaf, n*tlog.TileWidth), func(_, v []byte) (bool, error) {
			out = append(binary.BigEndian.AppendUint16(out, uint16(len(v))), v...)
			left--
			return left > 0, nil
		})
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}
