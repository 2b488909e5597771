package registry

import (
	"crypto/sha256"

	"dengbei/registry/registrypb"
)

// relocateSubmission moves the records of a submission to the backup that holds their bytes now. It names where they were
// thought to be, so that an old command that comes late moves nothing back.
func (t *tx) relocateSubmission(c *registrypb.RelocateSubmission) Result {
	m := c.GetManifest()
	if len(c.GetSubmission()) != sha256.Size || !validHex(c.GetLostSnapshot(), 64) || !validManifest(m) || !validID(m.GetRepository()) || m.GetSequence() != 0 {
		return refuse(RejectMalformed, "relocation of submission %x", c.GetSubmission())
	}
	done := key(keySubmission, c.GetSubmission(), c.GetAuthority())
	v, ok := t.get(done)
	if !ok {
		return refuse(RejectUnknownRecord, "submission %x of %q", c.GetSubmission(), c.GetAuthority())
	}
	o, err := decodeOutcome(v)
	if err != nil {
		halt("read the state", err)
	}
	if _, ok := t.member(o.authority); !ok {
		return refuse(RejectNotMember, "submission %x: authority %s", c.GetSubmission(), o.authority)
	}
	repository, ok := load(t, key(keyRepository, m.GetRepository()), &registrypb.Repository{})
	if !ok || repository.GetOwner() != o.authority {
		return refuse(RejectUnknownRepository, "submission %x: repository %q", c.GetSubmission(), m.GetRepository())
	}
	records := make([]*registrypb.Record, o.count)
	for i := range records {
		records[i] = t.record(o.seq + uint64(i))
	}
	switch at := records[0]; {
	case at.GetRepository() == m.GetRepository() && at.GetSnapshot() == m.GetSnapshot():
		r := o.result()
		r.Existing = true
		return r
	case at.GetSnapshot() != c.GetLostSnapshot():
		return refuse(RejectStaleManifest, "submission %x lies in snapshot %s", c.GetSubmission(), at.GetSnapshot())
	}
	manifest, refused := t.manifest(repository, m)
	if refused.Reject != RejectNone {
		return refused
	}
	if refused := mayStore(repository, manifest, records[0].GetRegistrant(), records[0].GetSeries()); refused.Reject != RejectNone {
		return refused
	}
	if o.sequence = manifest.GetSequence(); o.sequence == 0 {
		o.sequence = t.addManifest(manifest)
	}
	for _, r := range records {
		t.notePlace(r)
		r.Repository, r.ManifestSequence, r.Snapshot, r.RelocatedAtMillis = repository.GetId(), o.sequence, m.GetSnapshot(), t.meta.now
		t.endLoss(r)
		t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
		if k := seqKey(keyItemRootOf, r.GetSeq()); t.has(k) { // its item list was lost with it; the new snapshot has another
			t.remove(k)
		}
	}
	t.set(done, o.encode())
	return o.result()
}

// record returns the record at a position that is known to have one.
func (t *tx) record(seq uint64) *registrypb.Record {
	r, ok := t.findRecord(seq)
	if !ok {
		halt("read the state", ErrCorrupt)
	}
	return r
}
