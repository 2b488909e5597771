package registry

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// Restriction is a command that counts at one node before it is registered: a block and its classified items, a hold, or the revocation of
// a unit's browser or credential. That node's [Reader] answers as if it were applied. Apply, snapshots, exports and digests never see it.
type Restriction struct {
	Subject string // the number of the record, or the ID of the unit
	Command *registrypb.Command
}

// restrictions are commands by their subject, oldest first. A map is not changed once readers have it.
type restrictions map[string][]*registrypb.Command

// Restrict replaces the restrictions of this state and of those that are restored later. They are kept in memory only, and the
// caller must not change them.
func (f *FSM) Restrict(all []Restriction) {
	bySubject := restrictions{}
	for _, x := range all {
		bySubject[x.Subject] = append(bySubject[x.Subject], x.Command)
	}
	f.State().local.Store(&bySubject)

	s := f.State() // a restore may have come between
	s.roster.Add(1)
	s.revisions.of([]byte(PurgesRevision)).Add(1)
	s.announce()
}

// restrictions must be called before the database is read: one is dropped only when the database has what it says.
func (r *Reader) restrictions() restrictions {
	if all := r.local.Load(); all != nil {
		return *all
	}
	return nil
}

// RevokedCredential returns the digest that takes the place of a revoked credential's. No key has it.
func RevokedCredential(credentialSHA256 []byte) []byte {
	sum := sha256.Sum256(slices.Concat([]byte("dengbei/revoked/v1\n"), credentialSHA256))
	return sum[:]
}

func (all restrictions) applyToRecord(r *registrypb.Record) {
	for _, c := range all[r.GetNumber()] {
		if c.GetBlockRecord() != nil && !Blocked(r) {
			r.BlockedAtMillis = c.GetAtMillis()
		}
		if h := c.GetHoldRecord(); h != nil && holdOf(r, h.GetId()) == nil {
			h = proto.CloneOf(h)
			h.HeldAtMillis = c.GetAtMillis()
			r.Holds = append(r.Holds, h)
		}
	}
}

func (all restrictions) applyToRegistrant(r *registrypb.Registrant) {
	for _, c := range all[r.GetId()] {
		if i := browserIndex(r, c.GetChangeBrowsers().GetRevoke()); i >= 0 {
			r.Browsers = slices.Delete(r.Browsers, i, i+1)
		}
		if next := c.GetPutRegistrant().GetRegistrant(); bytes.Equal(next.GetCredentialSha256(), RevokedCredential(r.GetCredentialSha256())) {
			r.CredentialSha256, r.PublicKey, r.Browsers = bytes.Clone(next.GetCredentialSha256()), bytes.Clone(next.GetPublicKey()), nil
			r.CredentialUntilMillis = next.GetCredentialUntilMillis()
		}
	}
}

// applyToPurge returns the newest block of a record from the registered one. Either may be nil.
func (all restrictions) applyToPurge(rec *registrypb.Record, p *registrypb.Purge) *registrypb.Purge {
	for _, c := range all[rec.GetNumber()] {
		if b := c.GetBlockRecord(); b != nil && (p == nil || p.GetUnblocking() != nil) {
			p = &registrypb.Purge{Block: proto.CloneOf(b), BlockedAtMillis: c.GetAtMillis()}
			p.Block.Seq = rec.GetSeq()
		}
		if w := c.GetKeepWork(); w != nil && p != nil && p.GetApproval() == nil {
			p.Classified = joinOrdinals(p.GetClassified(), w.GetClassified())
		}
	}
	return p
}

// applyToPurges is [restrictions.applyToPurge] for a list by position.
func (all restrictions) applyToPurges(r *Reader, purges []*registrypb.Purge) ([]*registrypb.Purge, error) {
	for subject := range all {
		if _, err := ParseNumber(subject); err != nil { // a unit
			continue
		}
		rec, err := r.RecordByNumber(subject)
		if errors.Is(err, ErrNotFound) {
			continue
		} else if err != nil {
			return nil, err
		}

		i, found := slices.BinarySearchFunc(purges, rec.GetSeq(), func(p *registrypb.Purge, seq uint64) int { return cmp.Compare(p.GetBlock().GetSeq(), seq) })
		if found {
			purges[i] = all.applyToPurge(rec, purges[i])
		} else if p := all.applyToPurge(rec, nil); p != nil {
			purges = slices.Insert(purges, i, p)
		}
	}
	return purges, nil
}
