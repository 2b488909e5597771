package registry

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// maxPreparationMillis bounds how long a prepared cancellation waits for its decision.
const maxPreparationMillis = 90 * 24 * 60 * 60 * 1000

func (t *tx) prepareCancellation(c *registrypb.PrepareCancellation) Result {
	r, refused := t.toCancel(c.GetAuthority(), c.GetSeq())
	if refused.Reject != RejectNone {
		return refused
	}
	if r.GetNumber() != c.GetNumber() {
		return refuse(RejectUnknownRecord, "cancellation of %q at position %d", c.GetNumber(), c.GetSeq())
	}
	if len(c.GetSeed()) != tlog.SeedSize || len(c.GetPreparedBy()) != sha256.Size || len(c.GetSealed()) == 0 ||
		!validMillis(c.GetExpiresAtMillis()) || c.GetExpiresAtMillis() <= t.meta.now || c.GetPreparedAtMillis() != 0 {
		return refuse(RejectMalformed, "cancellation of %s", c.GetNumber())
	}
	if refused := step(r, life.Prepare, life.Holds{life.Reasoned: len(c.GetReason()) == sha256.Size}); refused.Reject != RejectNone {
		return refused
	}
	if bytes.Equal(r.GetCancellation().GetSeed(), c.GetSeed()) { // a retry after a lost reply
		return Result{Existing: true}
	}
	r.Cancellation = proto.CloneOf(c)
	r.Cancellation.PreparedAtMillis = t.meta.now
	t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	t.addEvent(&registrypb.Event{ // a later preparation takes this one's place, but not out of the history
		Id: c.GetSeed()[:eventIDBytes], Kind: string(life.Prepare), Centre: c.GetAuthority(), AtMillis: t.meta.now, Seq: r.GetSeq(), Sealed: c.GetSealed(),
	})
	return Result{}
}

func (t *tx) cancelRecord(c *registrypb.CancelRecord) Result {
	r, refused := t.toCancel(c.GetAuthority(), c.GetSeq())
	if refused.Reject != RejectNone {
		return refused
	}
	if out := mayCancel(r, c, t.meta.now); out.Reject != RejectNone || out.Existing {
		return out
	}
	if !t.signed(c.GetAuthority(), t.meta.size, tlog.CancellationStatement(t.net.GetOrigin(), r.GetNumber(), r.GetSeq()), c.GetSignature()) {
		return refuse(RejectSignature, "cancellation of %s by %s", r.GetNumber(), c.GetAuthority())
	}
	prepared := r.GetCancellation()
	t.end(r, &registrypb.Notice{
		Kind: uint32(tlog.LeafCancellation), Authority: c.GetAuthority(), Seed: prepared.GetSeed(), Signature: c.GetSignature(),
		Hidden: [][]byte{prepared.GetReason(), prepared.GetPreparedBy(), c.GetDecidedBy()}, Sealed: c.GetSealed(),
	})
	t.undoAmendment(r)
	return Result{}
}

// mayCancel says whether a decision cancels r now, or did so already.
func mayCancel(r *registrypb.Record, c *registrypb.CancelRecord, now int64) Result {
	prepared := r.GetCancellation()
	this := prepared != nil && bytes.Equal(prepared.GetSeed(), c.GetSeed()) && prepared.GetAuthority() == c.GetAuthority()
	if this && StateOf(r) == life.Cancelled { // a retry after a lost reply
		return Result{Existing: true}
	}
	if len(c.GetOfficer()) != sha256.Size || len(c.GetDecidedBy()) != sha256.Size || len(c.GetSealed()) == 0 || c.GetSignature() == "" {
		return refuse(RejectMalformed, "cancellation of %s", r.GetNumber())
	}
	return step(r, life.Cancel, life.Holds{
		life.Prepared:     this,
		life.InTime:       now < prepared.GetExpiresAtMillis(),
		life.OtherOfficer: !bytes.Equal(prepared.GetPreparedBy(), c.GetOfficer()),
	})
}

// toCancel returns the record at a position for an authority that is a member and may answer for it.
func (t *tx) toCancel(authority string, seq uint64) (*registrypb.Record, Result) {
	if !validCode(authority) {
		return nil, refuse(RejectMalformed, "cancellation by %q", authority)
	}
	if _, ok := t.member(authority); !ok {
		return nil, refuse(RejectNotMember, "cancellation by %s", authority)
	}
	r, ok := t.findRecord(seq)
	if !ok {
		return nil, refuse(RejectUnknownRecord, "cancellation at position %d", seq)
	}
	if !t.answersFor(authority, r) {
		return nil, refuse(RejectUnknownRecord, "cancellation of %s by %s", r.GetNumber(), authority)
	}
	return r, Result{}
}

// answersFor reports whether an authority can end a record as far as the state tells: it registered the record, or two officers have removed
// the centre of the one that did. Which authority has taken over that one's division, Admit finds out: divisions change with the build.
func (t *tx) answersFor(authority string, r *registrypb.Record) bool {
	if centre := t.centreOf(r.GetAuthority()); centre == authority || centre != r.GetAuthority() {
		return centre == authority
	}
	v, _ := t.value(key(keyPlace, r.GetAuthority()))
	newest, _ := decodePlace(v)
	m, _ := load(t, memberKey(r.GetAuthority(), newest), &registrypb.Member{})
	return m.GetRemovedBy() != ""
}

// answersFor reports what [tx.answersFor] will.
func (r *Reader) answersFor(authority string, rec *registrypb.Record) (bool, error) {
	if rec.GetAuthority() == authority {
		return true, nil
	}
	return r.Removed(rec.GetAuthority())
}

func (s *State) admitPreparation(c *registrypb.PrepareCancellation, now int64) error {
	if c.GetExpiresAtMillis() > now+maxPreparationMillis {
		return fmt.Errorf("cancellation of %.80q that waits for more than %d days: %w", c.GetNumber(), maxPreparationMillis/(24*60*60*1000), ErrMalformed)
	}
	r, err := s.responsible(c.GetAuthority(), c.GetSeq())
	if err != nil {
		return err
	}
	return step(r, life.Prepare, life.Holds{life.Reasoned: true}).Err()
}

func (s *State) admitCancellation(c *registrypb.CancelRecord, now int64) error {
	r, err := s.responsible(c.GetAuthority(), c.GetSeq())
	if err != nil {
		return err
	}
	if err := mayCancel(r, c, now).Err(); err != nil {
		return err
	}
	return s.admitNotice(c.GetAuthority(), c.GetSignature(), func(origin string) []byte {
		return tlog.CancellationStatement(origin, r.GetNumber(), r.GetSeq())
	})
}

// responsible returns the record at a position if the authority answers for it: it registered the record, or has taken over
// the division of the one that did.
func (s *State) responsible(authority string, seq uint64) (*registrypb.Record, error) {
	r, err := s.RecordBySeq(seq)
	if errors.Is(err, ErrNotFound) {
		return nil, fmt.Errorf("position %d: %w", seq, ErrUnknownRecord)
	}
	if err != nil {
		return nil, err
	}
	if d, err := s.admitted().Current(r.GetAuthority()); !s.Keeps(authority, r) && (err != nil || d.Code != authority) {
		return nil, fmt.Errorf("record %s of %s: %.12q does not answer for it: %w", r.GetNumber(), r.GetAuthority(), authority, ErrUnknownRecord)
	}
	if answers, err := s.answersFor(authority, r); err != nil || !answers {
		return nil, cmp.Or(err, fmt.Errorf("record %s: centre %s answers for it itself, until two officers have removed it: %w", r.GetNumber(), r.GetAuthority(), ErrUnknownRecord))
	}
	return r, nil
}
