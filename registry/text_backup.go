package registry

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"dengbei/registry/registrypb"
)

// The text that OCR has read in a record's scans is kept in backups of the record's repository. It is no part of the record: the state
// only knows which backups have some. See docs/formats/recognised-text.md.

// textLevel is the level from which on a backup can hold recognised text. An earlier build would leave it behind in a purge.
const textLevel = 7

// MaxTextRecords is of how many records one backup holds text, at most.
const MaxTextRecords = 1024

func (s *State) admitTextBackup(c *registrypb.PutTextBackup) error {
	if n := len(c.GetRecords()); n > MaxTextRecords {
		return fmt.Errorf("text of %d records, at most %d: %w", n, MaxTextRecords, ErrTooLarge)
	}
	return s.admitCode(c.GetAuthority())
}

func (t *tx) putTextBackup(c *registrypb.PutTextBackup) Result {
	m, refused := t.derivedBackup("recognised text", c.GetAuthority(), c.GetManifest(), len(c.GetRecords()))
	if refused.Reject != RejectNone {
		return refused
	}
	if m.GetSequence() != 0 { // a retry after a lost reply
		return Result{Existing: true, Sequence: m.GetSequence()}
	}

	for i, seq := range c.GetRecords() {
		if i > 0 && seq <= c.GetRecords()[i-1] {
			return refuse(RejectMalformed, "recognised text of %s: position %d twice, or out of order", c.GetAuthority(), seq)
		}
		if _, refused := t.derivedFrom("recognised text", seq, m); refused.Reject != RejectNone {
			return refused
		}
	}

	for _, seq := range c.GetRecords() {
		t.set(key(keyTextBackup, seq, m.GetDigest()), []byte{})
	}
	sequence := t.addManifest(m)

	after, ok := t.get(key(keyTextAfter, m.GetParent()))
	if !ok {
		after = binary.BigEndian.AppendUint64(nil, sequence-1)
	}
	t.set(key(keyTextAfter, m.GetDigest()), bytes.Clone(after))
	return Result{Sequence: sequence}
}

// WithoutText returns the sequence of a manifest, less the backups of recognised text that its chain ends with. A copy up to there has all
// the records that the manifest has. A nil manifest gives 0.
func (r *Reader) WithoutText(m *registrypb.Manifest) (sequence uint64, err error) {
	sequence = m.GetSequence()
	err = r.reading(func() error {
		after, err := read(r.db, key(keyTextAfter, m.GetDigest()))
		if err == nil {
			sequence = decodeCount(after)
		}
		return err
	})
	if err != nil && !errors.Is(err, ErrNotFound) {
		return 0, fmt.Errorf("manifest %d of %s: %w", m.GetSequence(), m.GetRepository(), err)
	}
	return sequence, nil
}

// TextBackups returns the manifests of the backups with recognised text of the record at a position, each with the snapshot that has
// taken the place of its own. It leaves out those that a revert has cut off.
func (r *Reader) TextBackups(record uint64) ([]*registrypb.Manifest, error) {
	var digests []string
	prefix := seqKey(keyTextBackup, record)
	err := r.reading(func() error {
		return scan(r.db, prefix, nil, func(k, _ []byte) (bool, error) {
			digests = append(digests, string(k[len(prefix):]))
			return true, nil
		})
	})
	if err != nil {
		return nil, fmt.Errorf("recognised text of the record at %d: %w", record, err)
	}

	var all []*registrypb.Manifest
	for _, digest := range digests {
		m, err := r.DerivedBackup([]byte(digest))
		if errors.Is(err, ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("recognised text of the record at %d: %w", record, err)
		}
		all = append(all, m)
	}
	return all, nil
}
