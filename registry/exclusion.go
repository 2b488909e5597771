package registry

import (
	"bytes"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// Exclusions only restrict, so no command removes one, and a revert leaves them. See docs/formats/exclusions.md.

const (
	exclusionLevel = 7
	refusalLevel   = 8
)

func levelOfExclusions(c *registrypb.ExcludeItems) uint32 {
	if slices.ContainsFunc(c.GetItems(), func(x *registrypb.Exclusion) bool { return x.GetReason() == registrypb.Exclusion_REFUSED }) {
		return refusalLevel
	}
	return exclusionLevel
}

// exclusionBytes is the length of an exclusion's ID, of each of its digests, and of the name of their key.
const exclusionBytes = 16

func (t *tx) excludeItems(c *registrypb.ExcludeItems) Result {
	authority := c.GetAuthority()
	if _, ok := t.member(authority); !ok {
		return refuse(RejectNotMember, "exclusions of %.12q", authority)
	}
	if len(c.GetKey()) != exclusionBytes || len(c.GetItems()) == 0 {
		return refuse(RejectMalformed, "exclusions of %s", authority)
	}
	for _, x := range c.GetItems() {
		if refused := t.checkExclusion(authority, x); refused.Reject != RejectNone {
			return refused
		}
	}

	existing := true
	add := func(k, v []byte) {
		if !t.has(k) {
			t.set(k, v)
			existing = false
		}
	}
	add(key(keyExclusionKey, authority, c.GetKey()), []byte{})
	for _, x := range c.GetItems() {
		stored := proto.CloneOf(x)
		stored.Digests, stored.AtMillis = nil, t.meta.now
		add(key(keyExclusion, authority, x.GetId()), marshal(stored))

		for digest := range slices.Chunk(x.GetDigests(), exclusionBytes) {
			add(key(keyExcludedDigest, authority, digest, byte(x.GetReason()), x.GetId()), []byte{})
		}
	}
	return Result{Existing: existing}
}

func (t *tx) checkExclusion(authority string, x *registrypb.Exclusion) Result {
	known := x.GetReason() >= registrypb.Exclusion_PURGED && x.GetReason() <= registrypb.Exclusion_REFUSED
	if !known || len(x.GetId()) != exclusionBytes || len(x.GetDigests())%exclusionBytes != 0 || x.GetAtMillis() != 0 {
		return refuse(RejectMalformed, "exclusion of %s", authority)
	}
	if x.GetReason() != registrypb.Exclusion_PURGED {
		return Result{}
	}

	r, refused := t.ownRecord(authority, x.GetRecord())
	if refused.Reject == RejectNone && !Blocked(r) {
		return refuse(RejectNotBlocked, "exclusion of record %s", r.GetNumber())
	}
	return refused
}

// ExclusionKeys returns the names of the keys under which a centre, or one that it has taken over, has excluded items.
func (r *Reader) ExclusionKeys(centre string) ([][]byte, error) {
	return keptAll(r, centre, func(code string) (names [][]byte, _ error) {
		prefix := key(keyExclusionKey, code)
		err := r.reading(func() error {
			return scan(r.db, prefix, nil, func(k, _ []byte) (bool, error) {
				names = append(names, bytes.Clone(k[len(prefix):]))
				return true, nil
			})
		})
		return names, err
	})
}

// Exclusion returns one of a centre by its ID, without its digests, or an error matching [ErrNotFound].
func (r *Reader) Exclusion(centre string, id []byte) (*registrypb.Exclusion, error) {
	return keptOne(r, centre, func(code string) (*registrypb.Exclusion, error) {
		return one(r, "exclusion", key(keyExclusion, code, id), &registrypb.Exclusion{})
	})
}

// ExclusionsWith returns those of a centre that have a digest: up to limit for each code that it keeps, the gravest reasons first.
// Those of a record whose block has ended do not count.
func (r *Reader) ExclusionsWith(centre string, digest []byte, limit int) ([]*registrypb.Exclusion, error) {
	return keptAll(r, centre, func(code string) (found []*registrypb.Exclusion, _ error) {
		err := r.at(func(db keyReader) error {
			return scan(db, key(keyExcludedDigest, code, digest), nil, func(k, _ []byte) (bool, error) {
				x, err := exclusionInForce(db, code, k[len(k)-exclusionBytes:])
				if x != nil {
					found = append(found, x)
				}
				return len(found) < limit, err
			})
		})
		return found, err
	})
}

// exclusionInForce returns nil for an exclusion whose record was unblocked before its purge was ordered.
func exclusionInForce(db keyReader, code string, id []byte) (*registrypb.Exclusion, error) {
	v, err := read(db, key(keyExclusion, code, id))
	if errors.Is(err, ErrNotFound) {
		err = ErrCorrupt
	}
	if err != nil {
		return nil, err
	}

	x, err := decode("exclusion", v, &registrypb.Exclusion{})
	if err != nil || x.GetReason() != registrypb.Exclusion_PURGED {
		return x, err
	}
	rec, err := recordAt(db, x.GetRecord())
	if err != nil || !Blocked(rec) {
		return nil, err
	}
	return x, nil
}
