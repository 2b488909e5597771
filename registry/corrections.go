package registry

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Corrected descriptions lie beside a record's item list, which stays as it was certified. See docs/formats/corrections.md.

const (
	// correctionLevel is the level from which on items can be corrected.
	correctionLevel = 7
	// maxCorrectedItems bounds the items of one command.
	maxCorrectedItems = 100_000
)

func (s *State) admitCorrections(c *registrypb.CorrectItems) error {
	items := 0
	for _, x := range c.GetLists() {
		items += max(len(x.GetItems()), len(x.GetClosed()), len(x.GetExtended()))
	}
	if n := len(c.GetLists()); n > MaxItemRoots || items > maxCorrectedItems {
		return fmt.Errorf("corrections of %d items in %d records, at most %d in %d: %w", items, n, maxCorrectedItems, MaxItemRoots, ErrTooLarge)
	}
	return s.admitCode(c.GetAuthority())
}

func (t *tx) correctItems(c *registrypb.CorrectItems) Result {
	m, refused := t.derivedBackup("corrections", c.GetAuthority(), c.GetManifest(), len(c.GetLists()))
	if refused.Reject != RejectNone {
		return refused
	}
	if m.GetSequence() != 0 { // a retry after a lost reply
		return Result{Existing: true, Sequence: m.GetSequence()}
	}

	for i, x := range c.GetLists() {
		if i > 0 && x.GetRecord() <= c.GetLists()[i-1].GetRecord() || !validCorrections(x) {
			return refuse(RejectMalformed, "corrections of %s for position %d", c.GetAuthority(), x.GetRecord())
		}
		r, refused := t.derivedFrom("corrections", x.GetRecord(), m)
		if refused.Reject != RejectNone {
			return refused
		}
		if r.GetCorrections() != x.GetReplaces() {
			return refuse(RejectStaleManifest, "corrections of %s: the present ones are at position %d", r.GetNumber(), r.GetCorrections())
		}
		if !t.signed(c.GetAuthority(), t.meta.size, correctionsStatement(t.net.GetOrigin(), r, x), x.GetSignature()) {
			return refuse(RejectSignature, "corrections of %s", r.GetNumber())
		}
	}

	for _, x := range c.GetLists() {
		x = proto.CloneOf(x)
		x.Authority, x.Manifest, x.Seq, x.RegisteredAtMillis = c.GetAuthority(), bytes.Clone(m.GetDigest()), t.meta.size, t.meta.now
		t.set(seqKey(keyCorrections, x.GetSeq()), marshal(x))

		r := t.record(x.GetRecord())
		r.Corrections = x.GetSeq()
		t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
		t.addLeaf(correctionsLeaf(t.net.GetOrigin(), r, x))
	}
	return Result{Sequence: t.addManifest(m)}
}

func validCorrections(x *registrypb.Corrections) bool {
	assigned := x.GetAuthority() != "" || len(x.GetManifest()) > 0 || x.GetSeq() != 0 || x.GetRegisteredAtMillis() != 0
	if assigned || len(x.GetRoot()) != sha256.Size || len(x.GetItems()) == 0 {
		return false
	}

	foreign := func(ordinal uint32) bool { return ordinal == 0 || !hasOrdinal(x.GetItems(), ordinal) }
	for _, ordinals := range [][]uint32{x.GetItems(), x.GetClosed(), x.GetExtended()} {
		if !slices.IsSorted(ordinals) || slices.ContainsFunc(ordinals, foreign) {
			return false
		}
	}
	return true
}

func correctionsStatement(origin string, r *registrypb.Record, x *registrypb.Corrections) []byte {
	return tlog.CorrectionsStatement(origin, r.GetNumber(), r.GetSeq(), x.GetReplaces(), [sha256.Size]byte(x.GetRoot()))
}

func correctionsLeaf(origin string, r *registrypb.Record, x *registrypb.Corrections) []byte {
	return tlog.ItemsLeaf(correctionsStatement(origin, r, x), x.GetSignature(), FormatTime(r.GetRegisteredAtMillis()), FormatTime(x.GetRegisteredAtMillis()))
}

func decodeCorrections(v []byte) (*registrypb.Corrections, error) {
	x, err := decode("corrections", v, &registrypb.Corrections{})
	if err == nil && (len(x.GetRoot()) != sha256.Size || x.GetReplaces() >= x.GetSeq()) {
		return nil, ErrCorrupt
	}
	return x, err
}

func correctionsAt(db keyReader, seq uint64) (*registrypb.Corrections, error) {
	v, err := read(db, seqKey(keyCorrections, seq))
	if err != nil {
		return nil, err
	}
	return decodeCorrections(v)
}

func correctionsLeafAt(db keyReader, origin string, seq uint64) ([]byte, error) {
	x, err := correctionsAt(db, seq)
	if err != nil {
		return nil, err
	}
	r, err := recordAt(db, x.GetRecord())
	if err != nil {
		return nil, err
	}
	return correctionsLeaf(origin, r, x), nil
}

// CorrectionsOf returns the corrections of the record at a position, newest first.
func (r *Reader) CorrectionsOf(record uint64) (all []*registrypb.Corrections, err error) {
	err = r.at(func(db keyReader) error {
		rec, err := recordAt(db, record)
		if err != nil {
			return err
		}
		for seq := rec.GetCorrections(); seq != 0; {
			x, err := correctionsAt(db, seq)
			if err != nil {
				return err
			}
			all, seq = append(all, x), x.GetReplaces()
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("corrections of the record at %d: %w", record, err)
	}
	return all, nil
}

// Corrections returns at most limit corrections of any centre whose leaves stand at position seq or later, in the order of the log.
func (r *Reader) Corrections(seq uint64, limit int) (all []*registrypb.Corrections, err error) {
	if limit <= 0 {
		return nil, nil
	}
	err = r.at(func(db keyReader) error {
		return scan(db, []byte{keyCorrections}, seqKey(keyCorrections, seq), func(_, v []byte) (bool, error) {
			x, err := decodeCorrections(v)
			all = append(all, x)
			return len(all) < limit, err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("corrections from %d: %w", seq, err)
	}
	return all, nil
}
