package registry

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// A purge has three steps: one officer blocks the record, another approves, and a countersigned order blanks it. Each member then erases
// the old values from its files, and confirms that. See docs/formats/purge.md.

// MaxPurgeExports is how many exports of the registry a confirmation lists.
const MaxPurgeExports = 100

const purgeReason = registrypb.OrderReason_ORDER_REASON_PURGE

// Blocked reports whether a record is blocked or purged. A [Reader] returns such a record without its title and sealed values.
func Blocked(r *registrypb.Record) bool { return r.GetBlockedAtMillis() != 0 }

// blank takes the title and the sealed values out of a blocked record. The digests of its fields stay, so it still gives its leaf.
func blank(r *registrypb.Record) {
	if !Blocked(r) {
		return
	}
	if r.SealedCase, r.FirstSealed = nil, nil; r.Content != nil {
		r.Content.Title, r.Content.Sealed = "", nil
	}
	if r.Cancellation != nil {
		r.Cancellation.Sealed = nil
	}
	if r.Ended != nil {
		r.Ended.Sealed = nil
	}
}

func purgeKey(seq uint64) []byte { return seqKey(keyPurge, seq) }

// ownRecord returns a record for a command of its authority.
func (t *tx) ownRecord(authority string, seq uint64) (*registrypb.Record, Result) {
	if _, ok := t.member(authority); !ok {
		return nil, refuse(RejectNotMember, "purge by %q", authority)
	}
	r, ok := t.findRecord(seq)
	if !ok || t.centreOf(r.GetAuthority()) != authority {
		return nil, refuse(RejectUnknownRecord, "purge by %s of position %d", authority, seq)
	}
	return r, Result{}
}

func (t *tx) blockRecord(c *registrypb.BlockRecord) Result {
	r, refused := t.ownRecord(c.GetAuthority(), c.GetSeq())
	if refused.Reject != RejectNone {
		return refused
	}
	if len(c.GetId()) != tlog.SeedSize || len(c.GetReason()) != sha256.Size || len(c.GetBlockedBy()) != sha256.Size || len(c.GetSealed()) == 0 {
		return refuse(RejectMalformed, "block of record %s", r.GetNumber())
	}
	if known, _ := load(t, purgeKey(r.GetSeq()), &registrypb.Purge{}); Blocked(r) || bytes.Equal(known.GetBlock().GetId(), c.GetId()) {
		return Result{Existing: true}
	}
	r.BlockedAtMillis = max(t.meta.now, 1)
	t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	t.store(purgeKey(r.GetSeq()), &registrypb.Purge{Block: proto.CloneOf(c), BlockedAtMillis: r.GetBlockedAtMillis()})
	return Result{}
}

func (t *tx) decidePurge(c *registrypb.DecidePurge) Result {
	r, refused := t.ownRecord(c.GetAuthority(), c.GetSeq())
	if refused.Reject != RejectNone {
		return refused
	}
	known, ok := load(t, purgeKey(r.GetSeq()), &registrypb.Purge{})
	switch {
	case len(c.GetOfficer()) != sha256.Size || len(c.GetDecidedBy()) != sha256.Size || len(c.GetSealed()) == 0:
		return refuse(RejectMalformed, "decision on the purge of record %s", r.GetNumber())
	case !ok || !bytes.Equal(known.GetBlock().GetId(), c.GetId()), !c.GetUnblock() && !Blocked(r):
		return refuse(RejectNotBlocked, "record %s", r.GetNumber())
	case c.GetUnblock() && !Blocked(r), !c.GetUnblock() && known.GetApproval() != nil:
		return Result{Existing: true}
	case r.GetPurgedAtMillis() != 0:
		return refuse(RejectDestroyed, "record %s", r.GetNumber())
	case !c.GetUnblock() && bytes.Equal(c.GetOfficer(), known.GetBlock().GetBlockedBy()):
		return refuse(RejectNotBlocked, "record %s: one officer has blocked and approved", r.GetNumber())
	}
	p := proto.CloneOf(known)
	if c.GetUnblock() {
		p.Unblocking, p.UnblockedAtMillis, r.BlockedAtMillis = proto.CloneOf(c), t.meta.now, 0
		t.blankWork(r.GetSeq(), everyItem, noScan)
		t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	} else {
		p.Approval, p.ApprovedAtMillis = proto.CloneOf(c), t.meta.now
	}
	t.store(purgeKey(r.GetSeq()), p)
	return Result{}
}

// checkPurge checks the order of a purge, and returns the record if the order names it. One that does not is about another repository,
// which holds the record's item list or an earlier copy.
func (t *tx) checkPurge(c *registrypb.ReleaseRecords) ([]*registrypb.Record, Result) {
	terms := c.GetTerms().GetPurge()
	r, refused := t.ownRecord(c.GetAuthority(), terms.GetSeq())
	if refused.Reject != RejectNone {
		return nil, refused
	}
	p, _ := load(t, purgeKey(r.GetSeq()), &registrypb.Purge{})
	unknown := func(x *registrypb.PurgedText) bool {
		k := textKey(t.textOwner(c.GetAuthority(), x), x)
		return k == nil || !t.has(k)
	}
	switch {
	case r.GetPurgedAtMillis() != 0:
		return nil, refuse(RejectDestroyed, "record %s", r.GetNumber())
	case !Blocked(r) || p.GetApproval() == nil || !bytes.Equal(p.GetBlock().GetId(), c.GetId()):
		return nil, refuse(RejectNotBlocked, "record %s", r.GetNumber())
	case t.purgeHeld(r):
		return nil, refuse(RejectHeld, "record %s", r.GetNumber())
	case slices.ContainsFunc(terms.GetTexts(), unknown), len(c.GetRecords()) == 0 && len(terms.GetTexts()) > 0:
		return nil, refuse(RejectMalformed, "purge of record %s: a text that it cannot blank", r.GetNumber())
	}
	return t.orderedRecords(c, func(named *registrypb.Record) Result {
		if named.GetSeq() != r.GetSeq() {
			return refuse(RejectNotBlocked, "record %s in the purge of %s", named.GetNumber(), r.GetNumber())
		}
		return Result{}
	})
}

// applyPurge notes an order with its purge, and blanks the record if the order names it.
func (t *tx) applyPurge(c *registrypb.ReleaseRecords, sequence uint64) {
	terms := c.GetTerms().GetPurge()
	known, _ := load(t, purgeKey(terms.GetSeq()), &registrypb.Purge{})
	p := proto.CloneOf(known)
	p.Orders = append(p.Orders, &registrypb.PurgeOrder{Repository: c.GetManifest().GetRepository(), ManifestSequence: sequence})
	if len(c.GetRecords()) > 0 {
		r := t.record(terms.GetSeq())
		p.PurgedAtMillis, r.PurgedAtMillis = max(t.meta.now, 1), max(t.meta.now, 1)
		blank(r)
		for _, h := range r.GetHolds() {
			if h.GetLiftedAtMillis() == 0 { // it keeps an item that has moved, and lifting it takes the sealed seed
				continue
			}
			if h.Sealed = nil; h.Lifting != nil {
				h.Lifting.Sealed = nil
			}
		}
		t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
		if StateOf(r) != life.Destroyed {
			t.destroy(c.GetId(), r, c.GetRecords()[0].GetSignature(), [][]byte{p.GetBlock().GetReason(), p.GetBlock().GetBlockedBy(), p.GetApproval().GetDecidedBy()})
		}
		t.remove(unsignedKey(r.GetAuthority(), r.GetSeq())) // nobody can check the decision any more
		t.purgeReport(r)
		t.purgeEarlierWork(r, p)
		t.blankEvents(r.GetSeq())
		for _, x := range terms.GetTexts() {
			t.blankText(t.textOwner(c.GetAuthority(), x), x)
		}
	}
	t.store(purgeKey(terms.GetSeq()), p)
}

// purgeReport notes with every record of r's submission that their common inspection report is gone: it names r's files.
func (t *tx) purgeReport(r *registrypb.Record) {
	for seq := r.GetSeq() - uint64(r.GetOrdinal()); ; seq++ {
		other, ok := t.findRecord(seq)
		if !ok || other.GetAuthority() != r.GetAuthority() || !bytes.Equal(other.GetSubmission(), r.GetSubmission()) {
			return
		}
		other.ReportPurged = true
		t.set(seqKey(keyRecord, seq), marshal(other))
	}
}

func (t *tx) blankEvents(seq uint64) {
	var events []*registrypb.Event
	err := t.scan(seqKey(keyRecordEvent, seq), nil, func(_, v []byte) (bool, error) {
		e, err := decode("event", v, &registrypb.Event{})
		events = append(events, e)
		return true, err
	})
	if err != nil {
		halt("read the state", err)
	}
	for _, e := range events {
		e.Sealed = nil
		t.addEvent(e)
	}
}

// Replaceable reports whether a purged record or a cancelled amendment can still be amended. Its notice stays the one that ended it.
func Replaceable(r *registrypb.Record) bool {
	endedByPurge := r.GetPurgedAtMillis() != 0 && r.GetEnded().GetKind() == uint32(tlog.LeafDestruction)
	return (endedByPurge || isCancelledAmendment(r)) && r.GetReplacedBy() == ""
}

// mayAmend is [step] for an amendment by a registrant that has the right to, or has not.
func mayAmend(old *registrypb.Record, entitled bool) Result {
	if entitled && Replaceable(old) {
		return Result{}
	}
	return step(old, life.Amend, life.Holds{life.SameRegistrant: entitled})
}

// PurgeStatement is what a member signs when it confirms a purge: see docs/formats/purge.md.
func PurgeStatement(origin string, c *registrypb.ConfirmPurge) []byte {
	b := Lines("dengbei/purge/v1", [][2]string{
		{"network", origin}, {"member", ServerID(c.GetCode(), c.GetSerial())}, {"record", strconv.FormatUint(c.GetSeq(), 10)},
		{"erased", strconv.FormatInt(c.GetErasedAtMillis(), 10)},
	}...)
	for _, at := range c.GetExportedAtMillis() {
		b = appendLine(b, "exported", strconv.FormatInt(at, 10))
	}
	return b
}

func (t *tx) confirmPurge(c *registrypb.ConfirmPurge) Result {
	m, ok := t.member(c.GetCode())
	if !ok || m.GetSerial() != c.GetSerial() {
		return refuse(RejectNotMember, "purge confirmed by %q", ServerID(c.GetCode(), c.GetSerial()))
	}
	if !validMillis(c.GetErasedAtMillis()) || c.GetErasedAtMillis() == 0 || len(c.GetExportedAtMillis()) > MaxPurgeExports {
		return refuse(RejectMalformed, "purge confirmed by %s", MemberID(m))
	}
	if p, _ := load(t, purgeKey(c.GetSeq()), &registrypb.Purge{}); p.GetPurgedAtMillis() == 0 {
		return refuse(RejectNotBlocked, "position %d is not purged", c.GetSeq())
	}
	k := key(keyPurgeConfirmation, c.GetSeq(), c.GetCode(), c.GetSerial())
	if t.has(k) {
		return Result{Existing: true}
	}
	if !signedWith(m.GetReceiptKey(), PurgeStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "purge confirmed by %s", MemberID(m))
	}
	t.set(k, marshal(c))
	return Result{}
}

// Purge returns the newest block of the record at a position, or an error matching [ErrNotFound] if it never had one.
func (r *Reader) Purge(seq uint64) (*registrypb.Purge, error) {
	local := r.restrictions()
	p, err := one(r, fmt.Sprintf("purge of the record at %d", seq), purgeKey(seq), &registrypb.Purge{})
	if len(local) == 0 || err != nil && !errors.Is(err, ErrNotFound) {
		return p, err
	}

	rec, errRecord := r.RecordBySeq(seq)
	if errRecord != nil {
		return nil, errRecord
	}
	if p = local.applyToPurge(rec, p); p == nil {
		return nil, err
	}
	return p, nil
}

// Purges is [Reader.Purge] for all records that ever were blocked, by position.
func (r *Reader) Purges() ([]*registrypb.Purge, error) {
	local := r.restrictions()
	all, err := list(r, "purges", key(keyPurge), func() *registrypb.Purge { return &registrypb.Purge{} }, nil)
	if err != nil {
		return nil, err
	}
	return local.applyToPurges(r, all)
}

// PurgeConfirmations returns who has confirmed the purge of the record at a position.
func (r *Reader) PurgeConfirmations(seq uint64) ([]*registrypb.ConfirmPurge, error) {
	return list(r, "confirmations of a purge", seqKey(keyPurgeConfirmation, seq), func() *registrypb.ConfirmPurge { return &registrypb.ConfirmPurge{} }, nil)
}

// PurgeOrders returns the orders of a purge, oldest first.
func (r *Reader) PurgeOrders(p *registrypb.Purge) (orders []*registrypb.Release, _ error) {
	for _, o := range p.GetOrders() {
		x, err := one(r, "order of a purge", releaseKey(o.GetRepository(), o.GetManifestSequence()), &registrypb.Release{})
		if err != nil {
			return nil, err
		}
		orders = append(orders, x)
	}
	return orders, nil
}

// BehindBlock returns the record at a position as if it were not blocked. It is for the owner's node, and must reach no caller.
func (r *Reader) BehindBlock(seq uint64) (*registrypb.Record, error) {
	local := r.restrictions()
	rec, err := one(r, fmt.Sprintf("record at %d", seq), seqKey(keyRecord, seq), &registrypb.Record{})
	if err != nil {
		return nil, err
	}
	local.applyToRecord(rec)
	if rec.GetPurgedAtMillis() == 0 {
		rec.BlockedAtMillis = 0
	}
	return rec, r.reading(func() error { return track(rec, func(k []byte) ([]byte, error) { return read(r.db, k) }) })
}

// SubmissionBlocked returns an error matching [ErrBlocked] if a record of an authority's submission is blocked or purged. The description
// and the inspection report of a submission name the files of all its records.
func (r *Reader) SubmissionBlocked(authority string, submission []byte) error {
	records, err := r.RecordsBySubmission(authority, submission)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if i := slices.IndexFunc(records, Blocked); i >= 0 {
		return fmt.Errorf("submission %x holds record %s: %w", submission, records[i].GetNumber(), ErrBlocked)
	}
	return err
}
