package registry

import (
	"bytes"
	"crypto/ed25519"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// defaultPatienceSeconds holds as long as a network has registered no rules. Apply rests on it: it never changes.
const defaultPatienceSeconds = 14 * 24 * 60 * 60

// putDeclaration takes a centre's word for where it is and what room it has: copies are given up because there are others elsewhere, so it
// is signed like a receipt.
func (t *tx) putDeclaration(d *registrypb.Declaration) Result {
	m, refused := t.enrolled(d.GetCode(), d.GetSerial())
	if refused.Reject != RejectNone {
		return refused
	}
	if d.GetDeclaredAtMillis() != 0 {
		return refuse(RejectMalformed, "declaration of %s", MemberID(m))
	}
	k := key(keyDeclaration, d.GetCode())
	known, ok := load(t, k, &registrypb.Declaration{})
	next := proto.CloneOf(d)
	next.DeclaredAtMillis = known.GetDeclaredAtMillis()
	if ok && proto.Equal(known, next) {
		return Result{Existing: true, Member: MemberID(m)}
	}
	if !ed25519.Verify(m.GetReceiptKey(), DeclarationStatement(t.net.GetOrigin(), d), d.GetSignature()) {
		return refuse(RejectSignature, "declaration of %s", MemberID(m))
	}
	next.DeclaredAtMillis = t.meta.now
	t.store(k, next)
	return Result{Member: MemberID(m)}
}

func (t *tx) prepareProtection(c *registrypb.PrepareProtection) Result {
	p := c.GetProtection()
	if len(c.GetId()) != eventIDBytes || c.GetOfficer() == "" || strings.TrimSpace(c.GetReason()) == "" || !validMillis(c.GetExpiresAtMillis()) ||
		c.GetExpiresAtMillis() <= t.meta.now || c.GetPreparedAtMillis() != 0 || p.GetPatienceSeconds() == 0 || len(p.GetClasses()) == 0 ||
		len(p.GetOrder()) > 0 || p.GetPreparedBy()+p.GetDecidedBy()+p.GetReason() != "" || p.GetSinceMillis() != 0 {
		return refuse(RejectMalformed, "rules of protection")
	}
	known, _ := load(t, key(keyProtectionOrder), &registrypb.PrepareProtection{})
	if bytes.Equal(known.GetId(), c.GetId()) {
		return Result{Existing: true}
	}
	if !t.ordered(c.GetBy(), ProtectionStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "rules of protection prepared by %q", c.GetBy())
	}
	next := proto.CloneOf(c)
	next.PreparedAtMillis = t.meta.now
	t.store(key(keyProtectionOrder), next)
	return Result{}
}

func (t *tx) decideProtection(c *registrypb.DecideProtection) Result {
	inForce, _ := load(t, key(keyProtection), &registrypb.Protection{})
	prepared, _ := load(t, key(keyProtectionOrder), &registrypb.PrepareProtection{})
	switch {
	case len(c.GetId()) != eventIDBytes || c.GetOfficer() == "":
		return refuse(RejectMalformed, "decision on rules of protection")
	case bytes.Equal(inForce.GetOrder(), c.GetId()): // a retry after a lost reply
		return Result{Existing: true}
	case !bytes.Equal(prepared.GetId(), c.GetId()) || t.meta.now >= prepared.GetExpiresAtMillis():
		return refuse(RejectNoProtection, "decision %x", c.GetId())
	case prepared.GetOfficer() == c.GetOfficer():
		return refuse(RejectSameProtector, "decision of %s", c.GetOfficer())
	case !t.ordered(c.GetBy(), ProtectionDecisionStatement(t.net.GetOrigin(), c), c.GetSignature()):
		return refuse(RejectSignature, "rules of protection decided by %q", c.GetBy())
	}
	next := proto.CloneOf(prepared.GetProtection())
	next.Order, next.SinceMillis = c.GetId(), t.meta.now
	next.PreparedBy, next.DecidedBy, next.Reason = prepared.GetOfficer(), c.GetOfficer(), prepared.GetReason()
	t.store(key(keyProtection), next)
	if next.CountersignDisposal != nil {
		t.countersignDisposal(next.GetCountersignDisposal())
	}
	return Result{}
}

// noteSilence measures silence by the registry's own time, so that no leader gives a centre up sooner than the rules say.
// While that stands still, the noted clocks have to do.
func (t *tx) noteSilence(c *registrypb.NoteSilence) Result {
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	if refused.Reject != RejectNone {
		return refused
	}
	k := key(keySilence, c.GetCode())
	known, _ := load(t, k, &registrypb.Silence{})
	silent := known.GetSinceMillis() != 0 && known.GetSerial() == c.GetSerial()
	patience := uint64(defaultPatienceSeconds)
	if p, ok := load(t, key(keyProtection), &registrypb.Protection{}); ok {
		patience = p.GetPatienceSeconds()
	}
	next := &registrypb.Silence{Code: c.GetCode(), Serial: c.GetSerial()}
	switch {
	case c.GetHeard() && silent:
	case !c.GetHeard() && !silent:
		next.SinceMillis = max(t.meta.now, 1)
	case !c.GetHeard() && known.GetGivenUpAtMillis() == 0 && uint64(t.waitedSince(known.GetSinceMillis()))/1000 >= patience:
		next.SinceMillis, next.GivenUpAtMillis = known.GetSinceMillis(), t.meta.now
	default:
		return Result{Existing: true, Member: MemberID(m)}
	}
	t.store(k, next)
	return Result{Member: MemberID(m)}
}

// putDoubt takes an owner's word about a copy. It is signed, and cannot be said again after a later one: a copy is let go for it.
func (t *tx) putDoubt(d *registrypb.Doubt) Result {
	if !validID(d.GetRepository()) || !validCode(d.GetHolder()) || !validMillis(d.GetAtMillis()) {
		return refuse(RejectMalformed, "doubt about the copy of %q at %q", d.GetRepository(), d.GetHolder())
	}
	r, ok := load(t, key(keyRepository, d.GetRepository()), &registrypb.Repository{})
	if !ok {
		return refuse(RejectUnknownRepository, "doubt about a copy of %q", d.GetRepository())
	}
	owner, ok := t.member(r.GetOwner())
	if !ok {
		return refuse(RejectNotMember, "doubt of %s", r.GetOwner())
	}
	if _, refused := t.enrolled(d.GetHolder(), d.GetHolderSerial()); refused.Reject != RejectNone {
		return refused
	}
	if len(owner.GetReceiptKey()) != ed25519.PublicKeySize || !ed25519.Verify(owner.GetReceiptKey(), DoubtStatement(t.net.GetOrigin(), d), d.GetSignature()) {
		return refuse(RejectSignature, "doubt about the copy of %s at %s", d.GetRepository(), d.GetHolder())
	}
	k := key(keyDoubt, d.GetRepository(), byte(0), d.GetHolder())
	if known, ok := load(t, k, &registrypb.Doubt{}); ok && known.GetAtMillis() >= d.GetAtMillis() {
		return Result{Existing: true}
	}
	t.store(k, proto.CloneOf(d))
	return Result{}
}
