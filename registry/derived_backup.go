package registry

import "dengbei/registry/registrypb"

// A derived backup has no record, but files that belong to records of its repository: recognised text, or corrections.

// derivedBackup checks the manifest of one that has files of so many records. The result has a sequence if it is registered already.
func (t *tx) derivedBackup(what, authority string, m *registrypb.Manifest, records int) (*registrypb.Manifest, Result) {
	if _, ok := t.member(authority); !ok {
		return nil, refuse(RejectNotMember, "%s of %q", what, authority)
	}
	if !validManifest(m) || !validID(m.GetRepository()) || m.GetSequence() != 0 || records == 0 {
		return nil, refuse(RejectMalformed, "%s of %s", what, authority)
	}
	repository, ok := load(t, key(keyRepository, m.GetRepository()), &registrypb.Repository{})
	if !ok || repository.GetOwner() != authority {
		return nil, refuse(RejectUnknownRepository, "%s of %s: repository %q", what, authority, m.GetRepository())
	}
	return t.manifest(repository, m)
}

// derivedFrom returns a record whose files the backup may have. No order would take them out of another repository, or after the
// record's own order.
func (t *tx) derivedFrom(what string, seq uint64, m *registrypb.Manifest) (*registrypb.Record, Result) {
	r, ok := t.findRecord(seq)
	if !ok || r.GetRepository() != m.GetRepository() {
		return nil, refuse(RejectUnknownRecord, "%s of position %d in repository %s", what, seq, m.GetRepository())
	}
	if Blocked(r) || r.GetDestroyedAtMillis() != 0 {
		return nil, refuse(RejectDestroyed, "%s of record %s, which is blocked or destroyed", what, r.GetNumber())
	}
	return r, Result{}
}

// DerivedBackup returns a manifest by its digest, with the snapshot that has taken the place of its own. The error matches
// [ErrNotFound] if a revert has cut it off.
func (r *Reader) DerivedBackup(digest []byte) (*registrypb.Manifest, error) {
	m, err := r.ManifestByDigest(digest)
	if err != nil {
		return nil, err
	}
	place := &registrypb.Record{Repository: m.GetRepository(), Snapshot: m.GetSnapshot()}
	err = r.reading(func() error { return track(place, func(k []byte) ([]byte, error) { return read(r.db, k) }) })
	m.Snapshot = place.GetSnapshot()
	return m, err
}
