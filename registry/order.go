package registry

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Every deletion order is a ReleaseRecords. Its reason decides which records it may name; the rest is the same for all reasons.

// ordersLevel is the level from which on orders have terms, and units' agreements a retention rule.
const ordersLevel = 4

// orderValidMillis is how far an order's date may lie from the registry's time. Holders count their wait from that date too.
const orderValidMillis = 24 * 60 * 60 * 1000

// issuerLevel is the level from which an order may name the node that has issued it.
const issuerLevel = 7

// usesOrderTerms reports whether a command has a field that came with [ordersLevel].
func usesOrderTerms(c *registrypb.Command) bool {
	switch k := c.GetKind().(type) {
	case *registrypb.Command_ReleaseRecords:
		return k.ReleaseRecords.GetTerms() != nil
	case *registrypb.Command_RewriteBackup:
		return k.RewriteBackup.GetReason() != registrypb.OrderReason_ORDER_REASON_DISPOSAL
	case *registrypb.Command_PutDeletion:
		return k.PutDeletion.GetWholeCopy()
	case *registrypb.Command_PrepareProtection:
		p := k.PrepareProtection.GetProtection()
		return p != nil && p.CountersignDisposal != nil
	case *registrypb.Command_PutUnit:
		u := k.PutUnit.GetUnit()
		return u.GetAgreement().GetRetention() != nil || u.GetProposal().GetRetention() != nil
	}
	return false
}

// checkedOrder is an order that holds, with what it changes.
type checkedOrder struct {
	manifest *registrypb.Manifest // has a sequence if the order was applied before
	disposal *registrypb.Disposal // nil for another reason
	records  []*registrypb.Record
}

// ownRepository returns the repository that a manifest without a snapshot continues, if it is the authority's.
func (t *tx) ownRepository(authority string, m *registrypb.Manifest) (*registrypb.Repository, Result) {
	if _, ok := t.member(authority); !ok {
		return nil, refuse(RejectNotMember, "order by %q", authority)
	}
	if !validSummary(m) || !validID(m.GetRepository()) || m.GetSequence() != 0 || m.GetSnapshot() != "" {
		return nil, refuse(RejectMalformed, "order by %s", authority)
	}
	r, ok := load(t, key(keyRepository, m.GetRepository()), &registrypb.Repository{})
	if !ok || r.GetOwner() != authority {
		return nil, refuse(RejectUnknownRepository, "order by %s: repository %q", authority, m.GetRepository())
	}
	return r, Result{}
}

// orderTarget returns the repository in which files may change now for a reason, and for a disposal its appraisal.
func (t *tx) orderTarget(reason registrypb.OrderReason, authority string, id []byte, m *registrypb.Manifest) (
	d *registrypb.Disposal, r *registrypb.Repository, refused Result) {
	switch reason {
	case registrypb.OrderReason_ORDER_REASON_DISPOSAL:
		return t.releasing(authority, id, m)
	case registrypb.OrderReason_ORDER_REASON_EXPIRY, registrypb.OrderReason_ORDER_REASON_UNUSED_FILES, purgeReason:
		r, refused = t.ownRepository(authority, m)
		return nil, r, refused
	}
	return nil, nil, refuse(RejectMalformed, "order by %q for reason %d", authority, reason)
}

func (t *tx) rewriteBackup(c *registrypb.RewriteBackup) Result {
	_, repository, refused := t.orderTarget(c.GetReason(), c.GetAuthority(), c.GetId(), c.GetManifest())
	if refused.Reject != RejectNone {
		return refused
	}
	m, refused := t.manifest(repository, c.GetManifest())
	if refused.Reject != RejectNone {
		return refused
	}
	if m.GetSequence() != 0 { // a retry after a lost reply
		return Result{Existing: true, Sequence: m.GetSequence()}
	}
	return Result{Sequence: t.addManifest(m)}
}

// checkOrder checks everything of an order but its countersignature. It writes nothing: the countersigner calls it too.
func (t *tx) checkOrder(c *registrypb.ReleaseRecords) (o checkedOrder, refused Result) {
	reason := c.GetTerms().GetReason()
	if len(c.GetItemRecords()) > 0 && (c.GetTerms() == nil || reason != registrypb.OrderReason_ORDER_REASON_DISPOSAL) {
		return o, refuse(RejectMalformed, "order %x of %s: only a disposal with terms destroys items", c.GetId(), c.GetAuthority())
	}
	if reason == registrypb.OrderReason_ORDER_REASON_SURPLUS_COPY {
		return t.checkSurplusCopy(c)
	}
	var repository *registrypb.Repository
	if o.disposal, repository, refused = t.orderTarget(reason, c.GetAuthority(), c.GetId(), c.GetManifest()); refused.Reject != RejectNone {
		return o, refused
	}
	m := proto.CloneOf(c.GetManifest())
	m.Disposal = c.GetId()
	var stale Result
	if o.manifest, stale = t.manifest(repository, m); o.manifest.GetSequence() != 0 {
		return o, Result{}
	}
	if refused := t.checkTerms(c); refused.Reject != RejectNone {
		return o, refused
	}
	switch {
	case c.GetTerms().GetLate():
		refused = t.checkLate(o.disposal, c)
	case c.GetTerms().GetRepeats() != 0:
		refused = t.checkRepeat(c)
	case reason == registrypb.OrderReason_ORDER_REASON_DISPOSAL:
		o.records, refused = t.checkDisposal(o.disposal, c)
	case reason == registrypb.OrderReason_ORDER_REASON_EXPIRY:
		o.records, refused = t.checkExpiry(repository, c)
	case reason == purgeReason:
		o.records, refused = t.checkPurge(c)
	default:
		if refused = namesNoRecord(c); refused.Reject == RejectNone {
			refused = t.sparesLostRecords(c)
		}
	}
	if refused.Reject == RejectNone {
		refused = t.mayMove(c)
	}
	if refused.Reject != RejectNone {
		return o, refused
	}
	return o, stale // after what people can do something about
}

// checkTerms checks the date of an order that has terms, and the authority's signature.
func (t *tx) checkTerms(c *registrypb.ReleaseRecords) Result {
	terms := c.GetTerms()
	if terms == nil {
		return Result{}
	}
	issued, ofCopy := terms.GetIssuedAtMillis(), terms.GetReason() == registrypb.OrderReason_ORDER_REASON_SURPLUS_COPY
	if len(c.GetId()) != tlog.SeedSize || ofCopy != (terms.GetHolder() != "") || (terms.GetReason() == purgeReason) != (terms.GetPurge() != nil) ||
		issued < t.meta.now-orderValidMillis || issued > t.meta.now+orderValidMillis || len(terms.GetIssuerSignature()) > ed25519.SignatureSize {
		return refuse(RejectMalformed, "order %x of %s, issued at %d", c.GetId(), c.GetAuthority(), issued)
	}
	if !t.signed(c.GetAuthority(), t.meta.size, OrderStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "order %x by %s", c.GetId(), c.GetAuthority())
	}
	return Result{}
}

func namesNoRecord(c *registrypb.ReleaseRecords) Result {
	if len(c.GetRecords())+len(c.GetMoved()) > 0 {
		return refuse(RejectMalformed, "order %x of %s: for its reason it may name no record and no snapshot", c.GetId(), c.GetAuthority())
	}
	return Result{}
}

// orderedRecords returns the records that an order names, if may lets the content of each go.
func (t *tx) orderedRecords(c *registrypb.ReleaseRecords, may func(*registrypb.Record) Result) ([]*registrypb.Record, Result) {
	records := make([]*registrypb.Record, len(c.GetRecords()))
	for i, x := range c.GetRecords() {
		if i > 0 && x.GetSeq() <= c.GetRecords()[i-1].GetSeq() {
			return nil, refuse(RejectMalformed, "order %x: position %d twice, or out of order", c.GetId(), x.GetSeq())
		}
		r, ok := t.findRecord(x.GetSeq())
		if !ok || t.centreOf(r.GetAuthority()) != c.GetAuthority() || r.GetRepository() != c.GetManifest().GetRepository() {
			return nil, refuse(RejectUnknownRecord, "order %x of %s: position %d in repository %s", c.GetId(), c.GetAuthority(), x.GetSeq(),
				c.GetManifest().GetRepository())
		}
		if refused := may(r); refused.Reject != RejectNone {
			return nil, refused
		}
		if !t.signed(c.GetAuthority(), t.meta.size, tlog.DestructionStatement(t.net.GetOrigin(), r.GetNumber(), r.GetSeq()), x.GetSignature()) {
			return nil, refuse(RejectSignature, "destruction of %s by %s", r.GetNumber(), c.GetAuthority())
		}
		records[i] = r
	}
	return records, Result{}
}

func (t *tx) putOrder(c *registrypb.ReleaseRecords) Result {
	o, refused := t.checkOrder(c)
	if refused.Reject != RejectNone {
		return refused
	}
	if o.manifest.GetSequence() != 0 { // a retry after a lost reply
		return Result{Existing: true, Sequence: o.manifest.GetSequence()}
	}
	if refused := t.checkGuard(c); refused.Reject != RejectNone {
		return refused
	}
	if refused := t.checkCountersignature(c); refused.Reject != RejectNone {
		return refused
	}
	repository, reason := c.GetManifest().GetRepository(), c.GetTerms().GetReason()
	release := &registrypb.Release{Id: c.GetId(), Authority: c.GetAuthority(), Repository: repository, ReleasedAtMillis: t.meta.now, Sealed: c.GetSealed()}
	if c.GetTerms() != nil {
		release.Terms, release.Signature, release.Moved, release.Rewritten = c.GetTerms(), c.GetSignature(), c.GetMoved(), c.GetRewritten()
	}
	if reason == registrypb.OrderReason_ORDER_REASON_SURPLUS_COPY {
		release.ManifestSequence = c.GetManifest().GetSequence()
		t.set(copyOrderKey(c.GetTerms().GetHolder(), repository), marshal(release))
		return Result{Sequence: release.GetManifestSequence()}
	}
	release.ManifestSequence = t.addManifest(o.manifest)
	a := o.disposal.GetAppraisal()
	hidden := [][]byte{a.GetReport(), a.GetPreparedBy(), o.disposal.GetApproval().GetDecidedBy()}
	if o.disposal == nil { // no report and no officer stands behind it, so the notice commits to the order
		sum := sha256.Sum256(OrderStatement(t.net.GetOrigin(), c))
		hidden = [][]byte{sum[:], sum[:], sum[:]}
	}
	for i, r := range o.records {
		release.Records = append(release.Records, r.GetSeq())
		if reason != purgeReason {
			t.notePlace(r)
			r.Expired = reason == registrypb.OrderReason_ORDER_REASON_EXPIRY
			t.destroy(c.GetId(), r, c.GetRecords()[i].GetSignature(), hidden)
		}
	}
	if reason == purgeReason {
		t.applyPurge(c, release.GetManifestSequence())
	}
	release.ItemRecords = c.GetItemRecords()
	t.destroyItems(a, c.GetItemRecords())
	for _, x := range c.GetMoved() {
		t.set(movedKey(repository, x.GetFrom()), append(binary.BigEndian.AppendUint64(nil, c.GetRewritten()), x.GetTo()...))
	}
	t.set(releaseKey(repository, release.GetManifestSequence()), marshal(release))
	if o.disposal != nil {
		d := proto.CloneOf(o.disposal)
		d.Releases = append(d.Releases, proto.CloneOf(release))
		t.store(t.disposalKey(c.GetAuthority(), c.GetId()), d)
	}
	return Result{Sequence: release.GetManifestSequence()}
}

// CheckOrder returns why this replica would refuse an order at an instant in milliseconds, whatever its countersignature. It changes
// nothing. A centre asks it before it countersigns.
func (s *State) CheckOrder(c *registrypb.ReleaseRecords, atMillis int64) (err error) {
	if c.GetTerms() == nil {
		return fmt.Errorf("order of %.12q without terms: %w", c.GetAuthority(), ErrMalformed)
	}
	if err := s.Admit(&registrypb.Command{AtMillis: atMillis, Kind: &registrypb.Command_ReleaseRecords{ReleaseRecords: c}}); err != nil {
		return err
	}
	if err := s.gate.enter(); err != nil {
		return err
	}
	defer s.gate.leave()
	s.applying.Lock()
	defer s.applying.Unlock()
	var t *tx
	defer func() {
		if p := recover(); p != nil { // a read has failed, and unlike in Apply no entry is skipped for it
			err = fmt.Errorf("check an order: %v: %w", p, ErrCorrupt)
		}
		if t != nil && t.seeker != nil {
			err = first(err, t.seeker.Close())
		}
	}()
	t = newTx(s)
	t.meta.now, t.clock = max(t.meta.now, atMillis), atMillis
	_, refused := t.checkOrder(proto.CloneOf(c))
	return first(refused.Err(), t.checkGuard(c).Err())
}

// ReleasesAfter returns the orders about a repository whose manifests have numbers above after, oldest first.
func (r *Reader) ReleasesAfter(repository string, after uint64) (orders []*registrypb.Release, err error) {
	err = r.reading(func() error {
		return scan(r.db, key(keyRelease, repository, byte(0)), append(releaseKey(repository, after), 0), func(_, v []byte) (bool, error) {
			x, err := decode("order", v, &registrypb.Release{})
			orders = append(orders, x)
			return true, err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("orders about %s: %w", repository, err)
	}
	return orders, nil
}
