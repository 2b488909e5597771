package registry

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// StateOf returns how far a registered record got, as far as the record itself tells: [life.Registered] also for one that
// has its certificate.
func StateOf(r *registrypb.Record) life.State {
	if r.GetDestroyedAtMillis() != 0 {
		return life.Destroyed
	}
	switch tlog.LeafKind(r.GetEnded().GetKind()) {
	case tlog.LeafCancellation:
		return life.Cancelled
	case tlog.LeafSupersession, tlog.LeafDestruction: // the latter of a version whose expiry was reverted
		return life.Superseded
	default:
		return life.Registered
	}
}

// NoticeValues returns the values of the open fields of the notice that ended r, in the order of [tlog.NoticeFields].
func NoticeValues(origin string, r *registrypb.Record) []string {
	n := r.GetEnded()
	values := []string{
		tlog.NoticeOrigin:    origin,
		tlog.NoticeNumber:    r.GetNumber(),
		tlog.NoticeAt:        FormatTime(n.GetAtMillis()),
		tlog.NoticeAuthority: n.GetAuthority(),
		tlog.NoticePosition:  strconv.FormatUint(r.GetSeq(), 10),
		tlog.NoticeDecision:  n.GetSignature(),
	}
	if tlog.LeafKind(n.GetKind()) == tlog.LeafSupersession {
		values = append(values, n.GetSuccessor(), n.GetSubmission())
	}
	return values
}

// NoticeLeaf returns the leaf of the notice that ended r.
func NoticeLeaf(origin string, r *registrypb.Record) ([]byte, error) {
	values := NoticeValues(origin, r)
	salts := make([][tlog.SaltSize]byte, len(values))
	if err := tlog.Salts(salts, r.GetEnded().GetSeed(), 0); err != nil {
		return nil, err
	}
	digests := tlog.AppendFieldDigests(nil, salts, values)
	for i, d := range r.GetEnded().GetHidden() {
		if len(d) != sha256.Size {
			return nil, fmt.Errorf("hidden field %d of a notice, of %d bytes: %w", i, len(d), ErrMalformed)
		}
		digests = append(digests, [32]byte(d))
	}
	return tlog.Leaf(tlog.LeafKind(r.GetEnded().GetKind()), tlog.Commit(digests)), nil
}

// end appends the notice to the log and keeps it with the record that it ends, which belongs to the caller.
func (t *tx) end(r *registrypb.Record, n *registrypb.Notice) {
	n.Seq, n.AtMillis = t.meta.size, t.meta.now
	r.Ended = n
	leaf, err := NoticeLeaf(t.net.GetOrigin(), r)
	if err != nil {
		halt("commit to a notice", err) // its lengths were checked
	}
	t.set(seqKey(keyEnded, n.GetSeq()), binary.BigEndian.AppendUint64(nil, r.GetSeq()))
	t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	t.dropReport(r)
	t.addLeaf(leaf)
}

// addLeaf appends a leaf that is no registration to the log.
func (t *tx) addLeaf(leaf []byte) {
	t.leaves = append(t.leaves, leaf)
	t.set(seqKey(keyLeaf, t.meta.size), leaf)
	t.meta.size++
	t.count(key(keyNotices), 1)
}

// Registrations returns how many records are registered: the other leaves of the log are notices, policies, item roots and heads of logbooks.
func (r *Reader) Registrations() (uint64, error) {
	size := r.Size()
	err := r.reading(func() error {
		v, err := read(r.db, key(keyNotices))
		if errors.Is(err, ErrNotFound) {
			return nil
		}
		if err == nil && len(v) != 8 {
			err = ErrCorrupt
		}
		if err == nil {
			size -= min(size, binary.BigEndian.Uint64(v))
		}
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("count registrations: %w", err)
	}
	return size, nil
}

// Ended returns the records that notices ended, at most limit, in the order of the notices from position seq on.
func (r *Reader) Ended(seq uint64, limit int) ([]*registrypb.Record, error) {
	var out []*registrypb.Record
	err := r.at(func(db keyReader) error {
		if limit <= 0 {
			return nil
		}
		return scan(db, []byte{keyEnded}, seqKey(keyEnded, seq), func(_, v []byte) (bool, error) {
			if len(v) != 8 {
				return false, ErrCorrupt
			}
			rec, err := recordAt(db, binary.BigEndian.Uint64(v))
			out = append(out, rec)
			return len(out) < limit, err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("records ended from %d: %w", seq, err)
	}
	return out, nil
}

// step asks the table of package life whether something may happen to a registered record.
func step(r *registrypb.Record, e life.Event, holds life.Holds) Result {
	_, err := life.Next(StateOf(r), e, holds)
	var refused *life.RefusedError
	if !errors.As(err, &refused) {
		return Result{}
	}
	if code, ok := guardRejects[refused.Guard]; ok { // a record that has ended may be held, too
		return refuse(code, "record %s", r.GetNumber())
	}
	switch refused.From {
	case life.Destroyed:
		return refuse(RejectDestroyed, "record %s", r.GetNumber())
	case life.Superseded:
		return refuse(RejectSuperseded, "record %s has made room for %s", r.GetNumber(), r.GetEnded().GetSuccessor())
	case life.Cancelled:
		return refuse(RejectCancelled, "record %s", r.GetNumber())
	}
	return refuse(RejectMalformed, "record %s: %s", r.GetNumber(), err)
}

// guardRejects gives the guards of registered records their codes; what is missing is malformed.
var guardRejects = map[life.Guard]Reject{
	life.SameRegistrant: RejectOtherRegistrant,
	life.Prepared:       RejectNotPrepared,
	life.InTime:         RejectExpired,
	life.OtherOfficer:   RejectSameOfficer,
	life.Appraised:      RejectNotAppraised,
	life.Waited:         RejectWaiting,
	life.Free:           RejectHeld,
}

// MayAmend says whether a registrant could amend the record with this number now. The error matches that of the refusal
// that the registry would give.
func (r *Reader) MayAmend(registrant *registrypb.Registrant, number string) (*registrypb.Record, error) {
	old, err := r.MayConvert(registrant, number)
	if err != nil {
		return nil, err
	}
	return old, mayAmend(old, true).Err()
}

// MayConvert returns the record with this number if a registrant may hand its content in again, in other formats: it is the registrant's own, or
// that of one whose place it took. The errors are those of [Reader.MayAmend] but for records that have ended.
func (r *Reader) MayConvert(registrant *registrypb.Registrant, number string) (*registrypb.Record, error) {
	old, err := r.RecordByNumber(number)
	if errors.Is(err, ErrNotFound) {
		return nil, fmt.Errorf("record %s: %w", number, ErrUnknownRecord)
	}
	if err != nil {
		return nil, err
	}
	if !succeeds(registrant, old) { // first: it is not for others to know what became of the record
		return nil, fmt.Errorf("record %s: %w", number, ErrOtherRegistrant)
	}
	if answers, err := r.answersFor(registrant.GetAuthority(), old); err != nil || !answers {
		return nil, cmp.Or(err, fmt.Errorf("record %s of centre %s, which answers for it until two officers have removed it: %w", number, old.GetAuthority(), ErrOtherRegistrant))
	}
	return old, nil
}

// succeeds reports whether a record is a registrant's own, or that of one whose place it took.
func succeeds(r *registrypb.Registrant, old *registrypb.Record) bool {
	if len(old.GetAssignments()) > 0 {
		return r.GetId() == CurrentUnit(old)
	}
	return r.GetId() == old.GetRegistrant() || slices.Contains(r.GetSucceeds(), old.GetRegistrant())
}

// amended returns the records that a submission takes the place of, by the ordinals of those that do; nil if none does.
func (t *tx) amended(c *registrypb.RegisterSubmission, by *registrypb.Registrant) (map[int]*registrypb.Record, Result) {
	var all map[int]*registrypb.Record
	var seen map[uint64]bool
	for i, content := range c.GetRecords() {
		a := content.GetAmendment()
		if a == nil {
			continue
		}
		old, ok := t.findRecord(a.GetSeq())
		if !ok || old.GetNumber() != a.GetNumber() {
			return nil, refuse(RejectUnknownRecord, "submission %x amends %q", c.GetSubmission(), a.GetNumber())
		}
		entitled := succeeds(by, old) || c.GetRemainderOf() == old.GetNumber()
		if r := mayAmend(old, entitled && t.answersFor(c.GetAuthority(), old)); r.Reject != RejectNone {
			return nil, r
		}
		if seen[a.GetSeq()] || len(a.GetSeed()) != tlog.SeedSize || !mayLeaveOut(old, a.GetLeftOut()) {
			return nil, refuse(RejectMalformed, "submission %x amends %s", c.GetSubmission(), a.GetNumber())
		}
		statement := tlog.SupersessionStatement(t.net.GetOrigin(), a.GetNumber(), a.GetSeq(), submissionField(c.GetSubmission(), uint32(i)))
		if !t.signed(c.GetAuthority(), t.meta.size, statement, a.GetSignature()) {
			return nil, refuse(RejectSignature, "submission %x amends %s", c.GetSubmission(), a.GetNumber())
		}
		if all == nil {
			all, seen = map[int]*registrypb.Record{}, map[uint64]bool{}
		}
		all[i], seen[a.GetSeq()] = old, true
	}
	return all, Result{}
}

// supersede ends the records whose place those of a submission took.
func (t *tx) supersede(c *registrypb.RegisterSubmission, amended map[int]*registrypb.Record, r Result) {
	for i, content := range c.GetRecords() {
		if old := amended[i]; Replaceable(old) {
			old.ReplacedBy = r.Records[i].Number
			t.set(seqKey(keyRecord, old.GetSeq()), marshal(old))
		} else if old != nil {
			old.LeftOut = content.GetAmendment().GetLeftOut()
			t.end(old, &registrypb.Notice{
				Kind: uint32(tlog.LeafSupersession), Authority: c.GetAuthority(), Seed: content.GetAmendment().GetSeed(),
				Signature: content.GetAmendment().GetSignature(), Successor: r.Records[i].Number, Submission: submissionField(c.GetSubmission(), uint32(i)),
			})
		}
	}
}

// findRecord returns the record at a position, if there is one. It belongs to the caller.
func (t *tx) findRecord(seq uint64) (*registrypb.Record, bool) {
	v, ok := t.get(seqKey(keyRecord, seq))
	if !ok {
		return nil, false
	}
	r := &registrypb.Record{}
	err := proto.Unmarshal(v, r)
	if err == nil {
		err = track(r, func(k []byte) ([]byte, error) {
			v, ok := t.seek(k)
			if !ok {
				return nil, ErrNotFound
			}
			return v, nil
		})
	}
	if err != nil {
		halt("read the state", err)
	}
	return r, true
}

// admitAmendments checks the authority's word for each record that a submission takes the place of.
func (s *State) admitAmendments(c *registrypb.RegisterSubmission) error {
	for i, content := range c.GetRecords() {
		a := content.GetAmendment()
		if a == nil {
			continue
		}
		if _, err := ParseNumber(a.GetNumber()); err != nil {
			return fmt.Errorf("record %d of submission %x: %w", i, c.GetSubmission(), err)
		}
		if err := s.admitNotice(c.GetAuthority(), a.GetSignature(), func(origin string) []byte {
			return tlog.SupersessionStatement(origin, a.GetNumber(), a.GetSeq(), submissionField(c.GetSubmission(), uint32(i)))
		}); err != nil {
			return fmt.Errorf("record %d of submission %x amends %s: %w", i, c.GetSubmission(), a.GetNumber(), err)
		}
	}
	return nil
}

// admitNotice checks the signature of an authority that ends a record.
func (s *State) admitNotice(authority, signature string, statement func(origin string) []byte) error {
	if !tlog.ValidSignature(signature) {
		return fmt.Errorf("decision of %s is not the base64 of a signature: %w", authority, ErrMalformed)
	}
	n, err := s.Network()
	if err != nil {
		return err
	}
	m, err := s.Member(authority)
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("decision of %s: %w", authority, ErrNotMember)
	}
	if err != nil {
		return err
	}
	k, err := s.AuthorityKey(m.GetAuthorityVkey())
	if err != nil {
		return err
	}
	if err := k.Verify(s.Size(), statement(n.GetOrigin()), signature); err != nil {
		return fmt.Errorf("decision of %s: %w (%w)", authority, ErrSignature, err)
	}
	return nil
}
