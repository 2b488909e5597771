package registry

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// A thief can register manifests that nobody can read, so no later manifest could repair a chain. A revert cuts the chain instead. It
// leaves the transparency log as it is.

func (t *tx) noteUndo(u *registrypb.Undo) {
	r, _ := load(t, key(keyRepository, u.GetRepository()), &registrypb.Repository{})
	if Guarded(t.guard(r.GetOwner())) {
		u.AtMillis = t.meta.now
		t.set(key(keyUndo, r.GetOwner(), uint64(t.meta.now), t.count(key(keyUndoCount), 1)), marshal(u))
	}
}

// notePlace is called before a record expires, is relocated or gets another item list.
func (t *tx) notePlace(r *registrypb.Record) {
	root, _ := t.get(seqKey(keyItemRootOf, r.GetSeq()))
	t.noteUndo(&registrypb.Undo{
		Record: new(r.GetSeq()), Repository: r.GetRepository(), ManifestSequence: r.GetManifestSequence(), Snapshot: r.GetSnapshot(),
		RelocatedAtMillis: r.GetRelocatedAtMillis(), ItemRoot: decodeCount(root), Destroyed: r.GetDestroyedAtMillis() != 0,
	})
}

// keepProfile keeps the first profile that a guarded centre replaces on each day.
func (t *tx) keepProfile(centre string, replaced []byte) {
	if k := key(keyFormerProfile, centre, uint64(t.meta.now/guardDay)); replaced != nil && Guarded(t.guard(centre)) && !t.has(k) {
		t.set(k, replaced)
	}
}

// Undos calls visit with what a revert of a centre to an instant would take back, oldest first.
func (r *Reader) Undos(centre string, sinceMillis int64, visit func(*registrypb.Undo)) error {
	return r.reading(func() error {
		return scan(r.db, key(keyUndo, centre), key(keyUndo, centre, uint64(sinceMillis)), func(_, v []byte) (bool, error) {
			u, err := decode("undo", v, &registrypb.Undo{})
			visit(u)
			return true, err
		})
	})
}

// loadFrom returns the keys with a prefix whose next field is a number of at least from, and a copy of each value.
func loadFrom[T proto.Message](t *tx, prefix []byte, from uint64, empty T) (keys [][]byte, values []T) {
	err := t.scan(prefix, binary.BigEndian.AppendUint64(bytes.Clone(prefix), from), func(k, v []byte) (bool, error) {
		m, err := decode("value", v, proto.CloneOf(empty))
		keys, values = append(keys, bytes.Clone(k)), append(values, m)
		return true, err
	})
	if err != nil {
		halt("read the state", err)
	}
	return keys, values
}

// takeFrom removes and returns what [loadFrom] finds.
func takeFrom[T proto.Message](t *tx, prefix []byte, from uint64, empty T) []T {
	keys, values := loadFrom(t, prefix, from, empty)
	for _, k := range keys {
		t.remove(k)
	}
	return values
}

func (t *tx) revert(g *registrypb.Guard, since int64) Result {
	centre := g.GetCentre()
	if _, active := t.member(centre); active || t.centreOf(centre) != centre {
		return refuse(RejectActiveMember, "revert of centre %s, which has to be revoked and not enrolled again", centre)
	}
	if !Guarded(g) || since < slices.Max(g.GetChangedAtMillis()) || since > t.meta.now {
		return refuse(RejectMalformed, "revert of centre %s: its guard has not been on since that time", centre)
	}
	keys, undos := loadFrom(t, key(keyUndo, centre), uint64(since), &registrypb.Undo{})
	cuts := map[string]uint64{} // the first manifest that goes
	for _, u := range slices.Backward(undos) {
		if u.Record != nil {
			continue
		}
		if cuts[u.GetRepository()] = u.GetManifestSequence(); t.isFinal(u.GetRepository(), u.GetManifestSequence()) {
			return refuse(RejectDestroyed, "revert of centre %s: choose a time after its order of %s", centre, FormatTime(u.GetAtMillis()))
		}
	}
	members := t.members()
	for _, id := range slices.Sorted(maps.Keys(cuts)) {
		t.cutChain(id, cuts[id])
		t.cutReceipts(id, cuts[id], members)
	}
	for i, u := range slices.Backward(undos) {
		if t.remove(keys[i]); u.Record != nil {
			t.putBack(u)
		}
	}
	t.withdrawOrders(centre, since)
	t.withdrawLosses(centre, since, cuts)
	if _, former := loadFrom(t, key(keyFormerProfile, centre), uint64(since/guardDay), &registrypb.Profile{}); len(former) > 0 {
		t.set(key(keyProfile, centre, former[0].GetSerial()), marshal(former[0]))
	}
	return Result{}
}

// isFinal reports whether a manifest is an order that a person has agreed to, or that a holder has obeyed.
func (t *tx) isFinal(repository string, sequence uint64) bool {
	x, ok := load(t, releaseKey(repository, sequence), &registrypb.Release{})
	if !ok {
		return false
	}
	_, deletions := loadFrom(t, key(keyDeletion, repository, byte(0), sequence), 0, &registrypb.Deletion{})
	return destroys(x.GetTerms().GetReason()) ||
		slices.ContainsFunc(deletions, func(d *registrypb.Deletion) bool { return d.GetHolder() != x.GetAuthority() })
}

// cutChain removes the manifests of a repository from a number on, with their orders.
func (t *tx) cutChain(id string, from uint64) {
	for _, m := range takeFrom(t, key(keyManifest, id, byte(0)), from, &registrypb.Manifest{}) {
		t.remove(key(keyDocument, m.GetDigest()))
	}
	for _, x := range takeFrom(t, key(keyRelease, id, byte(0)), from, &registrypb.Release{}) {
		for _, moved := range x.GetMoved() {
			t.remove(movedKey(id, moved.GetFrom()))
		}
	}
	takeFrom(t, key(keyDeletion, id, byte(0)), from, &registrypb.Deletion{})
	takeFrom(t, key(keyRepositoryTally, id, byte(0)), from, &registrypb.Tally{}) // other records will get these numbers
	t.remove(key(keyHead, id))
	if m, ok := load(t, manifestKey(id, from-1), &registrypb.Manifest{}); ok {
		t.setValue(key(keyHead, id), append(binary.BigEndian.AppendUint64(nil, from-1), m.GetDigest()...))
	}
}

// cutReceipts leaves each holder its newest receipt for a manifest that stays.
func (t *tx) cutReceipts(id string, from uint64, members []*registrypb.Member) {
	for _, m := range members {
		history, newest := key(keyHistory, id, byte(0), m.GetCode()), key(keyReceipt, id, byte(0), m.GetCode())
		takeFrom(t, history, from, &registrypb.Receipt{})
		if x, _ := load(t, newest, &registrypb.Receipt{}); x.GetManifestSequence() < from {
			continue
		}
		t.remove(newest)
		if _, left := loadFrom(t, history, 0, &registrypb.Receipt{}); len(left) > 0 {
			t.store(newest, left[len(left)-1])
		}
	}
	keys, arrivals := loadFrom(t, key(keyArrival, id, byte(0)), 0, &registrypb.PutArrival{})
	for i, a := range arrivals {
		if a.GetReceipt().GetManifestSequence() >= from {
			t.remove(keys[i])
		}
	}
}

// putBack gives a record its former place. A version that had expired keeps its notice, which is in the log.
func (t *tx) putBack(u *registrypb.Undo) {
	r := t.record(u.GetRecord())
	r.Repository, r.ManifestSequence, r.Snapshot, r.RelocatedAtMillis = u.GetRepository(), u.GetManifestSequence(), u.GetSnapshot(), u.GetRelocatedAtMillis()
	if !u.GetDestroyed() {
		r.Expired, r.Disposal, r.DestroyedAtMillis = false, nil, 0
	}
	t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	if t.remove(seqKey(keyItemRootOf, r.GetSeq())); u.GetItemRoot() != 0 {
		t.set(seqKey(keyItemRootOf, r.GetSeq()), binary.BigEndian.AppendUint64(nil, u.GetItemRoot()))
	}
}

// withdrawOrders takes back what would go on by itself: orders about surplus copies, doubts, and approvals of purges. Blocks stay, for a
// record may really be classified.
func (t *tx) withdrawOrders(centre string, since int64) {
	for _, x := range loadAll(t, keyCopyOrder, &registrypb.Release{}) {
		if x.GetAuthority() == centre && x.GetReleasedAtMillis() >= since {
			t.remove(copyOrderKey(x.GetTerms().GetHolder(), x.GetRepository()))
		}
	}
	for _, d := range loadAll(t, keyDoubt, &registrypb.Doubt{}) { // the owner dates them, so all go; its audits find real ones again
		if t.centreOf(FirstOwner(d.GetRepository())) == centre {
			t.remove(key(keyDoubt, d.GetRepository(), byte(0), d.GetHolder()))
		}
	}
	for _, p := range loadAll(t, keyPurge, &registrypb.Purge{}) {
		if p.GetApproval().GetAuthority() == centre && p.GetApprovedAtMillis() >= since {
			p.Approval, p.ApprovedAtMillis = nil, 0
			t.store(purgeKey(p.GetBlock().GetSeq()), p)
		}
	}
}
