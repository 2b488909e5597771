package registry

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// MaxItemRoots bounds the roots in one command: every replica checks a signature for each.
const MaxItemRoots = 256

func (s *State) admitItemRoots(c *registrypb.PutItemRoots) error {
	if n := len(c.GetRoots()); n > MaxItemRoots {
		return fmt.Errorf("%d item roots, at most %d: %w", n, MaxItemRoots, ErrTooLarge)
	}
	return s.admitCode(c.GetAuthority())
}

// putItemRoots appends a leaf for each record's item list. A root that is registered already is skipped, so a retry changes nothing.
func (t *tx) putItemRoots(c *registrypb.PutItemRoots) Result {
	if _, ok := t.member(c.GetAuthority()); !ok {
		return refuse(RejectNotMember, "item roots of %q", c.GetAuthority())
	}
	if len(c.GetRoots()) == 0 {
		return refuse(RejectMalformed, "item roots of %s: none", c.GetAuthority())
	}
	var fresh []*registrypb.ItemRoot
	for i, x := range c.GetRoots() {
		if i > 0 && x.GetRecord() <= c.GetRoots()[i-1].GetRecord() {
			return refuse(RejectMalformed, "item roots of %s: position %d twice, or out of order", c.GetAuthority(), x.GetRecord())
		}
		switch r := t.checkItemRoot(c.GetAuthority(), x); {
		case r.Reject != RejectNone:
			return r
		case !r.Existing:
			fresh = append(fresh, x)
		}
	}
	if len(fresh) == 0 {
		return Result{Existing: true}
	}
	m := c.GetManifest()
	if m != nil {
		if refused := t.addItemBackup(c.GetAuthority(), m); refused.Reject != RejectNone {
			return refused
		}
	}
	for _, x := range fresh {
		rec := t.record(x.GetRecord())
		if m != nil || x.GetReplaces() != 0 {
			t.notePlace(rec)
		}
		stored := &registrypb.ItemRoot{
			Record: x.GetRecord(), Root: x.GetRoot(), Signature: x.GetSignature(), Replaces: x.GetReplaces(),
			Repository: rec.GetRepository(), Snapshot: rec.GetSnapshot(), Seq: t.meta.size, RegisteredAtMillis: t.meta.now,
		}
		if m != nil {
			stored.Repository, stored.Snapshot = m.GetRepository(), m.GetSnapshot()
		}
		t.set(seqKey(keyItemRoot, stored.GetSeq()), marshal(stored))
		t.set(seqKey(keyItemRootOf, rec.GetSeq()), binary.BigEndian.AppendUint64(nil, stored.GetSeq()))
		t.addLeaf(itemsLeaf(t.net.GetOrigin(), rec, stored))
	}
	return Result{}
}

// checkItemRoot refuses a root that cannot follow the record's present one, and reports one that is the present one as existing.
func (t *tx) checkItemRoot(authority string, x *registrypb.ItemRoot) Result {
	if len(x.GetRoot()) != sha256.Size || x.GetRepository() != "" || x.GetSnapshot() != "" || x.GetSeq() != 0 || x.GetRegisteredAtMillis() != 0 {
		return refuse(RejectMalformed, "item root of position %d", x.GetRecord())
	}
	rec, ok := t.findRecord(x.GetRecord())
	if !ok || rec.GetAuthority() != authority || StateOf(rec) == life.Destroyed {
		return refuse(RejectUnknownRecord, "item root of %s for position %d", authority, x.GetRecord())
	}
	at, _ := t.get(seqKey(keyItemRootOf, rec.GetSeq()))
	present, _ := load(t, seqKey(keyItemRoot, decodeCount(at)), &registrypb.ItemRoot{})
	if bytes.Equal(present.GetRoot(), x.GetRoot()) {
		return Result{Existing: true}
	}
	if present.GetSeq() != x.GetReplaces() {
		return refuse(RejectStaleManifest, "item root of %s: the present one is at position %d", rec.GetNumber(), present.GetSeq())
	}
	statement := tlog.ItemStatement(t.net.GetOrigin(), rec.GetNumber(), rec.GetSeq(), [sha256.Size]byte(x.GetRoot()))
	if !t.signed(authority, t.meta.size, statement, x.GetSignature()) {
		return refuse(RejectSignature, "item root of %s", rec.GetNumber())
	}
	return Result{}
}

// addItemBackup registers the backup that holds item lists and no record.
func (t *tx) addItemBackup(authority string, m *registrypb.Manifest) Result {
	if !validManifest(m) || !validID(m.GetRepository()) || m.GetSequence() != 0 {
		return refuse(RejectMalformed, "backup of item lists by %s", authority)
	}
	repository, ok := load(t, key(keyRepository, m.GetRepository()), &registrypb.Repository{})
	if !ok || repository.GetOwner() != authority {
		return refuse(RejectUnknownRepository, "item lists of %s: repository %q", authority, m.GetRepository())
	}
	m, refused := t.manifest(repository, m)
	if refused.Reject == RejectNone && m.GetSequence() == 0 {
		t.addManifest(m)
	}
	return refused
}

func itemsLeaf(origin string, rec *registrypb.Record, x *registrypb.ItemRoot) []byte {
	statement := tlog.ItemStatement(origin, rec.GetNumber(), rec.GetSeq(), [sha256.Size]byte(x.GetRoot()))
	return tlog.ItemsLeaf(statement, x.GetSignature(), FormatTime(rec.GetRegisteredAtMillis()), FormatTime(x.GetRegisteredAtMillis()))
}

// decodeItemRoot decodes a stored root and points it to the snapshot that has its list now.
func decodeItemRoot(db keyReader, v []byte) (*registrypb.ItemRoot, error) {
	x, err := decode("item root", v, &registrypb.ItemRoot{})
	if err != nil {
		return nil, err
	}
	if len(x.GetRoot()) != sha256.Size {
		return nil, ErrCorrupt
	}
	place := &registrypb.Record{Repository: x.GetRepository(), Snapshot: x.GetSnapshot()}
	err = track(place, func(k []byte) ([]byte, error) { return read(db, k) })
	x.Snapshot = place.GetSnapshot()
	return x, err
}

func itemRootAt(db keyReader, seq uint64) (*registrypb.ItemRoot, error) {
	v, err := read(db, seqKey(keyItemRoot, seq))
	if err != nil {
		return nil, err
	}
	return decodeItemRoot(db, v)
}

// ItemRootOf returns the newest item root of the record at a position, or an error matching [ErrNotFound].
func (r *Reader) ItemRootOf(record uint64) (x *registrypb.ItemRoot, err error) {
	err = r.at(func(db keyReader) error {
		at, err := read(db, seqKey(keyItemRootOf, record))
		if err == nil {
			x, err = itemRootAt(db, decodeCount(at))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("item root of the record at %d: %w", record, err)
	}
	return x, nil
}

// ItemRoots returns at most limit item roots of any centre whose leaves stand at position seq or later, in the order of the log.
func (r *Reader) ItemRoots(seq uint64, limit int) (out []*registrypb.ItemRoot, err error) {
	if limit <= 0 {
		return nil, nil
	}
	err = r.at(func(db keyReader) error {
		return scan(db, []byte{keyItemRoot}, seqKey(keyItemRoot, seq), func(_, v []byte) (bool, error) {
			x, err := decodeItemRoot(db, v)
			out = append(out, x)
			return len(out) < limit, err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("item roots from %d: %w", seq, err)
	}
	return out, nil
}

// ItemsLeaf returns the leaf that the item root or the corrections at a position give, or an error matching [ErrNotFound] if none stands there.
func (r *Reader) ItemsLeaf(origin string, seq uint64) (leaf []byte, err error) {
	err = r.at(func(db keyReader) error {
		x, err := itemRootAt(db, seq)
		if errors.Is(err, ErrNotFound) {
			leaf, err = correctionsLeafAt(db, origin, seq)
			return err
		}
		if err != nil {
			return err
		}
		rec, err := recordAt(db, x.GetRecord())
		if err == nil {
			leaf = itemsLeaf(origin, rec, x)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("item root at %d: %w", seq, err)
	}
	return leaf, nil
}

// WithoutItemRoot returns the positions of an authority's records that have no item root, among those after a registration number; the
// zero number is before the first. It also returns the last number that it looked at.
func (r *Reader) WithoutItemRoot(authority string, after Number) (records []uint64, last Number, err error) {
	last = after
	err = r.at(func(db keyReader) error {
		next := Number{Authority: authority, Year: after.Year, Serial: after.Serial + 1}
		return scan(db, key(keyNumber, authority), numberKey(next), func(k, v []byte) (bool, error) {
			const yearAt = 1 + 6
			if len(k) != yearAt+2+8 || len(v) != 8 {
				return false, ErrCorrupt
			}
			last = Number{Authority: authority, Year: int(binary.BigEndian.Uint16(k[yearAt:])), Serial: binary.BigEndian.Uint64(k[yearAt+2:])}
			_, err := read(db, seqKey(keyItemRootOf, decodeCount(v)))
			if errors.Is(err, ErrNotFound) {
				records, err = append(records, decodeCount(v)), nil
			}
			return true, err
		})
	})
	if err != nil {
		return nil, after, fmt.Errorf("records of %s without item root: %w", authority, err)
	}
	return records, last, nil
}
