package registry

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// KeptForEver stands for the end of a retention term that has none.
const KeptForEver = -1

// Limits of an appraisal, and of what is held.
const (
	// MaxAppraised is how many records one appraisal is about, at most: each gets a signature in the order.
	MaxAppraised = 500

	maxSealedAppraisal = 128 << 10
	maxHolds           = 64 // of one record, with those that were lifted
	maxItemHolds       = 256
	witnesses          = 2
)

// keptBeyond reports whether an appraisal has given a record a term that is not over at an instant.
func keptBeyond(r *registrypb.Record, millis int64) bool {
	return isBeyond(r.GetKeepUntilMillis(), millis)
}

func isBeyond(until, millis int64) bool { return until == KeptForEver || until > millis }

func disposalKey(authority string, id []byte) []byte { return key(keyDisposal, authority, id) }

func (t *tx) disposalKey(centre string, id []byte) []byte {
	return disposalKey(t.filedUnder(keyDisposal, centre, id), id)
}

func releaseKey(repository string, sequence uint64) []byte {
	return key(keyRelease, repository, byte(0), sequence)
}

func (t *tx) putAppraisal(c *registrypb.Appraisal) Result {
	if _, ok := t.member(c.GetAuthority()); !ok {
		return refuse(RejectNotMember, "appraisal by %q", c.GetAuthority())
	}
	if len(c.GetId()) != tlog.SeedSize || len(c.GetReport()) != sha256.Size || len(c.GetPreparedBy()) != sha256.Size || len(c.GetSealed()) == 0 ||
		!validMillis(c.GetWaitMillis()) || c.GetPreparedAtMillis() != 0 || len(c.GetRecords())+len(c.GetItems()) == 0 {
		return refuse(RejectMalformed, "appraisal %x of %s", c.GetId(), c.GetAuthority())
	}
	k := t.disposalKey(c.GetAuthority(), c.GetId())
	if known, ok := load(t, k, &registrypb.Disposal{}); ok {
		same := proto.CloneOf(known.GetAppraisal())
		same.PreparedAtMillis = 0
		if proto.Equal(same, c) { // a retry after a lost reply
			return Result{Existing: true}
		}
		return refuse(RejectMalformed, "another appraisal %x of %s", c.GetId(), c.GetAuthority())
	}
	for i, x := range c.GetRecords() {
		until := x.GetKeepUntilMillis()
		if i > 0 && x.GetSeq() <= c.GetRecords()[i-1].GetSeq() || until != 0 && until != KeptForEver && (!validMillis(until) || until <= t.meta.now) {
			return refuse(RejectMalformed, "appraisal %x: position %d, to be kept until %d", c.GetId(), x.GetSeq(), until)
		}
		r, ok := t.findRecord(x.GetSeq())
		if !ok || t.centreOf(r.GetAuthority()) != c.GetAuthority() {
			return refuse(RejectUnknownRecord, "appraisal by %s of position %d", c.GetAuthority(), x.GetSeq())
		}
		if refused := step(r, life.Appraise, life.Holds{life.Free: until != 0 || t.mayBeDoomed(r)}); refused.Reject != RejectNone {
			return refused
		}
	}
	if refused := t.checkAppraisedItems(c); refused.Reject != RejectNone {
		return refused
	}
	d := &registrypb.Disposal{Appraisal: proto.CloneOf(c)}
	d.Appraisal.PreparedAtMillis = t.meta.now
	t.store(k, d)
	return Result{}
}

// Held reports whether somebody keeps a record from being destroyed.
func Held(r *registrypb.Record) bool {
	return slices.ContainsFunc(r.GetHolds(), func(h *registrypb.HoldRecord) bool { return h.GetLiftedAtMillis() == 0 })
}

// ReleasableAt returns from when on the content of records may be destroyed, given that the disposal is approved.
func ReleasableAt(d *registrypb.Disposal) int64 {
	return d.GetApprovedAtMillis() + d.GetAppraisal().GetWaitMillis()
}

func (t *tx) decideAppraisal(c *registrypb.DecideAppraisal) Result {
	if _, ok := t.member(c.GetAuthority()); !ok {
		return refuse(RejectNotMember, "appraisal by %q", c.GetAuthority())
	}
	k := t.disposalKey(c.GetAuthority(), c.GetId())
	known, ok := load(t, k, &registrypb.Disposal{})
	if !ok || known.GetStopped() != nil && !c.GetStop() {
		return refuse(RejectNotAppraised, "appraisal %x of %s", c.GetId(), c.GetAuthority())
	}
	if c.GetStop() && known.GetStopped() != nil || !c.GetStop() && known.GetApproval() != nil {
		return Result{Existing: true}
	}
	if len(c.GetOfficer()) != sha256.Size || len(c.GetDecidedBy()) != sha256.Size || len(c.GetSealed()) == 0 {
		return refuse(RejectMalformed, "decision on appraisal %x of %s", c.GetId(), c.GetAuthority())
	}
	d := proto.CloneOf(known)
	if c.GetStop() {
		d.Stopped, d.StoppedAtMillis = proto.CloneOf(c), t.meta.now
		t.store(k, d)
		return Result{}
	}
	a := d.GetAppraisal()
	if bytes.Equal(a.GetPreparedBy(), c.GetOfficer()) {
		return refuse(RejectSameAppraiser, "appraisal %x of %s", c.GetId(), c.GetAuthority())
	}
	if !t.signed(c.GetAuthority(), t.meta.size, AppraisalStatement(t.net.GetOrigin(), a), c.GetSignature()) {
		return refuse(RejectSignature, "appraisal %x by %s", c.GetId(), c.GetAuthority())
	}
	d.Approval, d.ApprovedAtMillis = proto.CloneOf(c), t.meta.now
	t.store(k, d)
	for _, x := range a.GetRecords() {
		r := t.record(x.GetSeq())
		if !t.takesVerdicts(r) {
			continue
		}
		shorter := x.GetKeepUntilMillis() != KeptForEver && keptBeyond(r, x.GetKeepUntilMillis()) // than another appraisal has said meanwhile
		if !doomed(x) && !(shorter && t.strict()) {
			r.KeepUntilMillis = x.GetKeepUntilMillis()
			t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
		}
		t.addEvent(&registrypb.Event{Id: a.GetId()[:eventIDBytes], Kind: string(life.Appraise), Centre: a.GetAuthority(), AtMillis: t.meta.now,
			Seq: r.GetSeq()})
	}
	t.approveItems(a)
	return Result{}
}

// toHold returns a record for a centre that may be the one that holds it. Which centres answer for it or stand above it, Admit finds out.
func (t *tx) toHold(centre string, seq uint64, id, sealed []byte) (*registrypb.Record, Result) {
	if _, ok := t.member(centre); !ok {
		return nil, refuse(RejectNotMember, "hold by %q", centre)
	}
	if len(id) != eventIDBytes || len(sealed) == 0 {
		return nil, refuse(RejectMalformed, "hold %x by %s", id, centre)
	}
	r, ok := t.findRecord(seq)
	if !ok {
		return nil, refuse(RejectUnknownRecord, "hold of position %d", seq)
	}
	return r, Result{}
}

func holdOf(r *registrypb.Record, id []byte) *registrypb.HoldRecord {
	i := slices.IndexFunc(r.GetHolds(), func(h *registrypb.HoldRecord) bool { return bytes.Equal(h.GetId(), id) })
	if i < 0 {
		return nil
	}
	return r.GetHolds()[i]
}

// HasRoomForHold reports whether a record takes another hold of items, or of all of it. The former never use up the latter's room.
func HasRoomForHold(r *registrypb.Record, ofItems bool) bool {
	counts := map[bool]int{}
	for _, h := range r.GetHolds() {
		counts[len(h.GetItems()) > 0]++
	}
	if ofItems {
		return counts[true] < maxItemHolds
	}
	return counts[false] < maxHolds
}

func (t *tx) holdRecord(c *registrypb.HoldRecord) Result {
	r, refused := t.toHold(c.GetCentre(), c.GetSeq(), c.GetId(), c.GetSealed())
	if refused.Reject != RejectNone {
		return refused
	}
	if holdOf(r, c.GetId()) != nil { // a retry after a lost reply
		return Result{Existing: true}
	}
	if refused := step(r, life.Hold, nil); refused.Reject != RejectNone {
		return refused
	}
	validItems := slices.IsSorted(c.GetItems()) && !slices.Contains(c.GetItems(), 0) && len(c.GetItems()) <= maxAppraisedItems
	if !HasRoomForHold(r, len(c.GetItems()) > 0) || !validItems || c.GetHeldAtMillis() != 0 || c.GetLifting() != nil || c.GetLiftedAtMillis() != 0 {
		return refuse(RejectMalformed, "hold of record %s, which has had %d", r.GetNumber(), len(r.GetHolds()))
	}
	t.addHold(r, proto.CloneOf(c))
	t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	return Result{}
}

// addHold leaves it to the caller to store the record.
func (t *tx) addHold(r *registrypb.Record, h *registrypb.HoldRecord) {
	h.HeldAtMillis = t.meta.now
	r.Holds = append(r.Holds, h)
	t.addEvent(&registrypb.Event{Id: h.GetId(), Kind: string(life.Hold), Centre: h.GetCentre(), AtMillis: t.meta.now, Seq: r.GetSeq(),
		Sealed: h.GetSealed()})
}

func (t *tx) liftHold(c *registrypb.LiftHold) Result {
	r, refused := t.toHold(c.GetCentre(), c.GetSeq(), c.GetId(), c.GetSealed())
	if refused.Reject != RejectNone {
		return refused
	}
	h := holdOf(r, c.GetId())
	switch {
	case len(c.GetOfficer()) != sha256.Size:
		return refuse(RejectMalformed, "end of hold %x by %s", c.GetId(), c.GetCentre())
	case h == nil || t.centreOf(h.GetCentre()) != c.GetCentre():
		return refuse(RejectUnknownRecord, "record %s is not held by %s under %x", r.GetNumber(), c.GetCentre(), c.GetId())
	case h.GetLiftedAtMillis() != 0, bytes.Equal(h.GetLifting().GetOfficer(), c.GetOfficer()):
		return Result{Existing: true} // one officer counts once
	}
	outlivesPurge := r.GetPurgedAtMillis() != 0 // with its item
	if refused := step(r, life.Lift, nil); refused.Reject != RejectNone && !outlivesPurge {
		return refused
	}
	if h.GetLifting() == nil {
		h.Lifting = proto.CloneOf(c)
	} else {
		h.LiftedAtMillis = t.meta.now
	}
	t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	id := sha256.Sum256(slices.Concat(c.GetId(), c.GetOfficer()))
	t.addEvent(&registrypb.Event{Id: id[:eventIDBytes], Kind: string(life.Lift), Centre: c.GetCentre(), AtMillis: t.meta.now, Seq: r.GetSeq(),
		Sealed: c.GetSealed()})
	return Result{}
}

// releasing returns a disposal under which files may change now, and the repository that they are in.
func (t *tx) releasing(authority string, id []byte, m *registrypb.Manifest) (*registrypb.Disposal, *registrypb.Repository, Result) {
	if _, ok := t.member(authority); !ok {
		return nil, nil, refuse(RejectNotMember, "disposal by %q", authority)
	}
	if !validSummary(m) || !validID(m.GetRepository()) || m.GetSequence() != 0 || m.GetSnapshot() != "" {
		return nil, nil, refuse(RejectMalformed, "disposal %x by %s", id, authority)
	}
	d, ok := load(t, t.disposalKey(authority, id), &registrypb.Disposal{})
	if !ok || d.GetApproval() == nil || d.GetStopped() != nil || !destroysAnything(d.GetAppraisal()) {
		return nil, nil, refuse(RejectNotAppraised, "disposal %x of %s", id, authority)
	}
	if t.meta.now < ReleasableAt(d) && t.clock < releasableBy(d, t.instant(d.GetApprovedAtMillis()), t.clock) {
		return nil, nil, refuse(RejectWaiting, "disposal %x of %s, until %s", id, authority, FormatTime(ReleasableAt(d)))
	}
	p, ok := load(t, key(keyRepository, m.GetRepository()), &registrypb.Repository{})
	if !ok || p.GetOwner() != authority {
		return nil, nil, refuse(RejectUnknownRepository, "disposal %x: repository %q", id, m.GetRepository())
	}
	return d, p, Result{}
}

func doomed(x *registrypb.Appraised) bool { return x.GetKeepUntilMillis() == 0 }

// checkDisposal checks an order under an appraisal, and returns the records that it destroys.
func (t *tx) checkDisposal(d *registrypb.Disposal, c *registrypb.ReleaseRecords) (records []*registrypb.Record, refused Result) {
	if w := c.GetWitnesses(); len(w) != witnesses || len(w[0]) != sha256.Size || len(w[1]) != sha256.Size || bytes.Equal(w[0], w[1]) ||
		len(c.GetSealed()) == 0 {
		return nil, refuse(RejectMalformed, "disposal %x of %s: it takes %d witnesses", c.GetId(), c.GetAuthority(), witnesses)
	}
	if refused := t.ordersFiles(d, c); refused.Reject != RejectNone {
		return nil, refused
	}
	if refused := t.checkItemOrder(d.GetAppraisal(), c); refused.Reject != RejectNone {
		return nil, refused
	}
	return t.orderedRecords(c, func(r *registrypb.Record) Result {
		listed := slices.ContainsFunc(d.GetAppraisal().GetRecords(), func(x *registrypb.Appraised) bool { return x.GetSeq() == r.GetSeq() && doomed(x) })
		listed = listed && !(t.strict() && keptBeyond(r, t.meta.now)) && !isBeyond(ItemsKeptUntil(r), t.meta.now) && !t.keptByVersions(r)
		return step(r, life.Destroy, life.Holds{life.Appraised: listed, life.Waited: true, life.Free: !t.held(r)})
	})
}

// ordersFiles checks that it is the authority that wants just these files deleted, under an appraisal that is not spent. An order may name no
// record: their content can lie in other repositories too.
func (t *tx) ordersFiles(d *registrypb.Disposal, c *registrypb.ReleaseRecords) Result {
	if !t.strict() {
		return Result{}
	}
	left := func(x *registrypb.Appraised) bool {
		r := t.record(x.GetSeq())
		return doomed(x) && StateOf(r) != life.Destroyed && !Held(r) && !keptBeyond(r, t.meta.now) && !isBeyond(ItemsKeptUntil(r), t.meta.now)
	}
	if len(c.GetRecords())+len(c.GetItemRecords()) == 0 && !slices.ContainsFunc(d.GetAppraisal().GetRecords(), left) && !t.hasItemsLeft(d.GetAppraisal()) {
		return refuse(RejectNotAppraised, "disposal %x of %s has nothing to destroy", c.GetId(), c.GetAuthority())
	}
	if !t.signed(c.GetAuthority(), t.meta.size, OrderStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "order under disposal %x by %s", c.GetId(), c.GetAuthority())
	}
	return Result{}
}

// destroy notes that the content of a record is gone by the order or appraisal id. One that had ended before keeps the notice that ended it.
// hidden are the digests of the notice's hidden fields.
func (t *tx) destroy(id []byte, r *registrypb.Record, signature string, hidden [][]byte) {
	r.Disposal, r.DestroyedAtMillis = id, t.meta.now
	if r.GetEnded() != nil {
		t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	} else {
		seed := sha256.Sum256(binary.BigEndian.AppendUint64(append([]byte("dengbei/destruction/v1\n"), id...), r.GetSeq()))
		t.end(r, &registrypb.Notice{Kind: uint32(tlog.LeafDestruction), Authority: t.centreOf(r.GetAuthority()), Seed: seed[:], Signature: signature, Hidden: hidden})
	}
	t.addEvent(&registrypb.Event{Id: id[eventIDBytes:], Kind: string(life.Destroy), Centre: t.centreOf(r.GetAuthority()), AtMillis: t.meta.now,
		Seq: r.GetSeq()})
}

// mayMove checks that following a snapshot to the one that took its place comes to an end.
func (t *tx) mayMove(c *registrypb.ReleaseRecords) Result {
	repository := c.GetManifest().GetRepository()
	from := map[string]bool{}
	for _, x := range c.GetMoved() {
		if !validHex(x.GetFrom(), 64) || !validHex(x.GetTo(), 64) || from[x.GetFrom()] || t.has(movedKey(repository, x.GetFrom())) ||
			t.has(movedKey(repository, x.GetTo())) {
			return refuse(RejectMalformed, "disposal %x: snapshot %q is to take the place of %q", c.GetId(), x.GetTo(), x.GetFrom())
		}
		from[x.GetFrom()] = true
	}
	if slices.ContainsFunc(c.GetMoved(), func(x *registrypb.MovedSnapshot) bool { return from[x.GetTo()] }) {
		return refuse(RejectMalformed, "disposal %x: a snapshot that takes another one's place is itself replaced", c.GetId())
	}
	if len(c.GetMoved()) > 0 {
		if _, ok := load(t, manifestKey(repository, c.GetRewritten()), &registrypb.Manifest{}); !ok {
			return refuse(RejectUnknownManifest, "disposal %x: manifest %d of %s", c.GetId(), c.GetRewritten(), repository)
		}
	}
	return Result{}
}

func movedKey(repository, snapshot string) []byte {
	return key(keyMoved, repository, byte(0), snapshot)
}

// track points a record to the snapshot that has it now: what shared a snapshot with destroyed records lies in another one since.
func track(r *registrypb.Record, get func(k []byte) ([]byte, error)) error {
	for {
		v, err := get(movedKey(r.GetRepository(), r.GetSnapshot()))
		if errors.Is(err, ErrNotFound) {
			return nil
		}
		if err == nil && len(v) != 8+64 {
			err = ErrCorrupt
		}
		if err != nil {
			return err
		}
		r.ManifestSequence, r.Snapshot = max(r.GetManifestSequence(), binary.BigEndian.Uint64(v)), string(v[8:])
	}
}

// trackAll is track for a list, most of whose repositories have no such snapshot.
func trackAll(db keyReader, records []*registrypb.Record) error {
	moved := map[string]bool{}
	for _, r := range records {
		some, known := moved[r.GetRepository()]
		if !known {
			err := scan(db, key(keyMoved, r.GetRepository(), byte(0)), nil, func(_, _ []byte) (bool, error) {
				some = true
				return false, nil
			})
			if err != nil {
				return err
			}
			moved[r.GetRepository()] = some
		}
		if some {
			if err := track(r, func(k []byte) ([]byte, error) { return read(db, k) }); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *tx) putDeletion(c *registrypb.Deletion) Result {
	if !validID(c.GetRepository()) || !validMillis(c.GetDeletedAtMillis()) || c.GetRegisteredAtMillis() != 0 || !validLock(c) || !validRemains(c) {
		return refuse(RejectMalformed, "deletion by %q in %q", c.GetHolder(), c.GetRepository())
	}
	holder, ok := t.member(c.GetHolder())
	if !ok || holder.GetSerial() != c.GetHolderSerial() {
		return refuse(RejectNotMember, "deletion by %q", ServerID(c.GetHolder(), c.GetHolderSerial()))
	}
	if c.GetWholeCopy() {
		return t.giveUpCopy(holder, c)
	}
	if !t.has(releaseKey(c.GetRepository(), c.GetManifestSequence())) {
		return refuse(RejectNotAppraised, "manifest %d of %s releases nothing", c.GetManifestSequence(), c.GetRepository())
	}
	k := key(keyDeletion, c.GetRepository(), byte(0), c.GetManifestSequence(), c.GetHolder())
	if known, ok := load(t, k, &registrypb.Deletion{}); ok && known.GetHolderSerial() == c.GetHolderSerial() && !replacesDeferral(c, known) {
		return Result{Existing: true, Sequence: c.GetManifestSequence()}
	}
	if !signedWith(holder.GetReceiptKey(), DeletionStatement(c), c.GetSignature()) {
		return refuse(RejectSignature, "deletion by %s in %s", c.GetHolder(), c.GetRepository())
	}
	c = proto.CloneOf(c)
	c.RegisteredAtMillis = t.meta.now
	t.store(k, c)
	return Result{Sequence: c.GetManifestSequence()}
}

func (s *State) admitAppraisal(c *registrypb.Appraisal) error {
	if n := len(c.GetRecords()); n > MaxAppraised {
		return fmt.Errorf("appraisal of %d records, at most %d: appraise them in several: %w", n, MaxAppraised, ErrTooLarge)
	}
	if c.GetWaitMillis() < s.wait.Milliseconds() {
		return fmt.Errorf("appraisal that waits %d ms before anything is destroyed; the leader of the network wants %s (disposal_wait): %w",
			c.GetWaitMillis(), s.wait, ErrMalformed)
	}
	return first(s.admitCode(c.GetAuthority()), admitSealed(c.GetSealed()), admitAppraisedItems(c))
}

func admitSealed(b []byte) error {
	if len(b) > maxSealedAppraisal {
		return fmt.Errorf("%d sealed bytes, at most %d: say it in fewer words, or appraise fewer records at once: %w", len(b), maxSealedAppraisal,
			ErrTooLarge)
	}
	return nil
}

func (s *State) admitAppraisalDecision(c *registrypb.DecideAppraisal) error {
	return first(s.admitCode(c.GetAuthority()), admitSealed(c.GetSealed()))
}

func (s *State) admitRelease(c *registrypb.ReleaseRecords, now int64) error {
	if c.GetSignature() == "" {
		return fmt.Errorf("order of %.12q that its authority has not signed: upgrade that node: %w", c.GetAuthority(), ErrSignature)
	}
	return first(s.admitCode(c.GetAuthority()), admitID("repository", c.GetManifest().GetRepository()), admitSealed(c.GetSealed()), s.admitExpiry(c, now))
}

// admitHold lets the authority of a record hold it, and every centre above that.
func (s *State) admitHold(centre string, seq uint64, sealed []byte) error {
	r, err := s.RecordBySeq(seq)
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("position %d: %w", seq, ErrUnknownRecord)
	}
	if err != nil {
		return err
	}
	if d, err := s.admitted().Current(r.GetAuthority()); r.GetAuthority() != centre && (err != nil || d.Code != centre) &&
		!s.admitted().Supervises(centre, r.GetAuthority()) && !s.admitted().Reads(centre, r.GetAuthority()) {
		return fmt.Errorf("record %s is held by authority %s or a centre above it, not by %.12q: %w", r.GetNumber(), r.GetAuthority(), centre,
			ErrUnknownRecord)
	}
	if len(sealed) > maxSealedEvent {
		return fmt.Errorf("hold with %d sealed bytes, at most %d: %w", len(sealed), maxSealedEvent, ErrTooLarge)
	}
	return nil
}

// Disposal returns an appraisal of an authority with what came of it.
func (r *Reader) Disposal(authority string, id []byte) (*registrypb.Disposal, error) {
	return keptOne(r, authority, func(code string) (*registrypb.Disposal, error) {
		return one(r, fmt.Sprintf("appraisal %x of %.12q", id, authority), disposalKey(code, id), &registrypb.Disposal{})
	})
}

// Disposals returns all appraisals of an authority and of the centres that it has taken over, by code and ID.
func (r *Reader) Disposals(authority string) ([]*registrypb.Disposal, error) {
	if !validCode(authority) {
		return nil, nil
	}
	return keptAll(r, authority, func(code string) ([]*registrypb.Disposal, error) {
		return list(r, "appraisals", key(keyDisposal, code), func() *registrypb.Disposal { return &registrypb.Disposal{} }, nil)
	})
}

// Releases returns the orders about a repository, oldest first.
func (r *Reader) Releases(repository string) ([]*registrypb.Release, error) {
	return list(r, "orders about "+repository, key(keyRelease, repository, byte(0)), func() *registrypb.Release { return &registrypb.Release{} }, nil)
}

// Deletions returns who has deleted what an order released, by holder.
func (r *Reader) Deletions(repository string, sequence uint64) ([]*registrypb.Deletion, error) {
	return list(r, "deletions in "+repository, key(keyDeletion, repository, byte(0), sequence),
		func() *registrypb.Deletion { return &registrypb.Deletion{} }, func(d *registrypb.Deletion) bool { return !d.GetLocked() })
}
