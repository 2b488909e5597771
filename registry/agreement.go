package registry

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

func (t *tx) putAgreement(c *registrypb.PutAgreement) Result {
	a := c.GetAgreement()
	if !validID(a.GetId()) || a.GetOwner() == a.GetHolder() || !validMillis(a.GetFromMillis()) || !validMillis(a.GetUntilMillis()) ||
		(a.GetClass() != "" && !validID(a.GetClass())) || (a.GetUntilMillis() != 0 && a.GetUntilMillis() <= a.GetFromMillis()) ||
		(c.GetBy() != a.GetOwner() && (c.GetBy() != a.GetHolder() || a.GetByMedia() != nil)) {
		return refuse(RejectMalformed, "agreement %q by %q", a.GetId(), c.GetBy())
	}
	k := key(keyAgreement, a.GetId())
	known, ok := load(t, k, &registrypb.Agreement{})
	for _, code := range []string{a.GetOwner(), a.GetHolder()} {
		needsNode := code == a.GetOwner() || a.GetByMedia() == nil
		mayJoinLater := ok && sameTerms(known, a) && code != c.GetBy() // a region's plan has proposed it
		if needsNode && !mayJoinLater && !t.everMember(code) {
			return refuse(RejectNotMember, "agreement %s: centre %q", a.GetId(), code)
		}
	}
	if ok && (!sameTerms(known, a) || known.GetEnded() && !a.GetEnded()) {
		return refuse(RejectAgreementExists, "agreement %s", a.GetId())
	}
	next := proto.CloneOf(a)
	next.OwnerApprovedAtMillis, next.HolderApprovedAtMillis = known.GetOwnerApprovedAtMillis(), known.GetHolderApprovedAtMillis()
	approved := &next.OwnerApprovedAtMillis
	if c.GetBy() == a.GetHolder() {
		approved = &next.HolderApprovedAtMillis
	}
	if *approved == 0 && !a.GetEnded() {
		*approved = max(t.meta.now, 1) // 0 would mean not yet
	}
	if a.GetByMedia() != nil { // its holder has signed before
		next.HolderApprovedAtMillis = *approved
	}
	if ok && proto.Equal(known, next) {
		return Result{Existing: true}
	}
	if !ok {
		if refused := t.checkNew(a); refused.Reject != RejectNone {
			return refused
		}
		t.fileAgreement(a)
	}
	if a.GetAmends() != "" && Approved(next) && !Approved(known) {
		t.amend(a)
	}
	t.store(k, next)
	return Result{}
}

// fileAgreement enters a new agreement under its parties.
func (t *tx) fileAgreement(a *registrypb.Agreement) {
	parties := key(keyParties, a.GetOwner(), a.GetHolder())
	ids, _ := t.value(parties)
	t.setValue(parties, append(append(bytes.Clone(ids), a.GetId()...), 0))
}

// OppositeSuffix ends the ID of the second direction of a mutual agreement.
const OppositeSuffix = "-r"

// Opposite returns the second direction of a mutual agreement, which nobody has approved.
func Opposite(a *registrypb.Agreement) *registrypb.Agreement {
	return &registrypb.Agreement{
		Id: a.GetId() + OppositeSuffix, Owner: a.GetHolder(), Holder: a.GetOwner(), Class: a.GetClass(),
		FromMillis: a.GetFromMillis(), UntilMillis: a.GetUntilMillis(), Ended: a.GetEnded(),
	}
}

// Mutual reports whether b is the second direction of a, however far each has got.
func Mutual(a, b *registrypb.Agreement) bool {
	opposite := Opposite(a)
	return a.GetAmends() == "" && a.GetByMedia() == nil && b.GetId() == opposite.GetId() && sameTerms(b, opposite) && a.GetEnded() == b.GetEnded()
}

// WaitsFor reports whether a centre is a party to an agreement that it has not approved, and that nobody has ended.
func WaitsFor(a *registrypb.Agreement, code string) bool {
	asOwner := a.GetOwner() == code && a.GetOwnerApprovedAtMillis() == 0
	asHolder := a.GetHolder() == code && a.GetHolderApprovedAtMillis() == 0
	return !a.GetEnded() && (asOwner || asHolder)
}

// sameTerms reports whether two agreements say the same, whoever has approved them.
func sameTerms(a, b *registrypb.Agreement) bool {
	return a.GetOwner() == b.GetOwner() && a.GetHolder() == b.GetHolder() && a.GetClass() == b.GetClass() &&
		a.GetFromMillis() == b.GetFromMillis() && a.GetUntilMillis() == b.GetUntilMillis() && a.GetAmends() == b.GetAmends() &&
		proto.Equal(a.GetByMedia(), b.GetByMedia())
}

// covered reports whether an agreement in force lets holder keep repository r.
func (t *tx) covered(holder string, r *registrypb.Repository) bool {
	ids, _ := t.value(key(keyParties, r.GetOwner(), holder))
	for id := range bytes.SplitSeq(ids, []byte{0}) {
		a, ok := load(t, key(keyAgreement, id), &registrypb.Agreement{})
		if ok && InForce(a, t.meta.now) && Covers(a, r.GetClass()) {
			return true
		}
	}
	return false
}

// Approved reports whether both parties have approved an agreement.
func Approved(a *registrypb.Agreement) bool {
	return a.GetOwnerApprovedAtMillis() != 0 && a.GetHolderApprovedAtMillis() != 0
}

// InForce reports whether an agreement binds at an instant.
func InForce(a *registrypb.Agreement, millis int64) bool {
	return Approved(a) && !a.GetEnded() && a.GetFromMillis() <= millis && (a.GetUntilMillis() == 0 || millis < a.GetUntilMillis())
}

// Covers reports whether an agreement lets its holder's node fetch a protection class. One that names none is about all.
func Covers(a *registrypb.Agreement, class string) bool {
	return a.GetByMedia() == nil && ofClass(a, class)
}

// amend has an agreement that both have approved take the place of the one that it amends, from its first day on.
func (t *tx) amend(a *registrypb.Agreement) {
	k := key(keyAgreement, a.GetAmends())
	old, _ := load(t, k, &registrypb.Agreement{})
	old = proto.CloneOf(old)
	switch from := a.GetFromMillis(); {
	case from <= max(t.meta.now, old.GetFromMillis()):
		old.Ended = true
	case old.GetUntilMillis() == 0 || from < old.GetUntilMillis():
		old.UntilMillis = from
	}
	t.store(k, old)
}

// checkNew refuses an agreement that is not registered yet, and cannot be.
func (t *tx) checkNew(a *registrypb.Agreement) Result {
	if a.GetAmends() != "" {
		old, ok := load(t, key(keyAgreement, a.GetAmends()), &registrypb.Agreement{})
		if !ok || old.GetOwner() != a.GetOwner() || old.GetHolder() != a.GetHolder() || (old.GetByMedia() == nil) != (a.GetByMedia() == nil) {
			return refuse(RejectMalformed, "agreement %s amends %.64q, which is none between the same two", a.GetId(), a.GetAmends())
		}
	}
	h := a.GetByMedia()
	switch {
	case h == nil:
	case !validCode(a.GetHolder()) || len(h.GetReceiptKey()) != ed25519.PublicKeySize || h.GetEveryDays() == 0 || h.GetEveryDays() > maxEveryDays:
		return refuse(RejectMalformed, "agreement %s: code, key or days of its holder by media", a.GetId())
	case !ed25519.Verify(h.GetReceiptKey(), OfferStatement(a), h.GetSignature()):
		return refuse(RejectSignature, "agreement %s is not what its holder has offered", a.GetId())
	}
	return Result{}
}

// OfferStatement is what a holder by media signs with its receipt key, in the place of an approval at a node: see docs/formats/shipment.md.
func OfferStatement(a *registrypb.Agreement) []byte {
	h := a.GetByMedia()
	return Lines("dengbei/offer/v1", [][2]string{
		{"id", a.GetId()}, {"amends", a.GetAmends()}, {"owner", a.GetOwner()}, {"holder", a.GetHolder()}, {"class", a.GetClass()},
		{"from", fmt.Sprint(a.GetFromMillis())}, {"until", fmt.Sprint(a.GetUntilMillis())}, {"name", h.GetName()},
		{"place", fmt.Sprint(h.GetLongitudeE6(), h.GetLatitudeE6())}, {"zone", h.GetHazardZone()}, {"site", h.GetSite()},
		{"days", fmt.Sprint(h.GetEveryDays())},
	}...)
}

// Ships is [Covers] for an agreement with a holder by media.
func Ships(a *registrypb.Agreement, class string) bool {
	return a.GetByMedia() != nil && ofClass(a, class)
}

func ofClass(a *registrypb.Agreement, class string) bool {
	return a.GetClass() == "" || a.GetClass() == class
}

// ArrivalStatement is what a holder by media signs: a receipt, and which list it answers.
func ArrivalStatement(c *registrypb.PutArrival) []byte {
	return appendLine(ReceiptStatement(c.GetReceipt()), "listed", fmt.Sprint(c.GetListedAtMillis()))
}

func (t *tx) putArrival(c *registrypb.PutArrival) Result {
	r := c.GetReceipt()
	if !validID(r.GetRepository()) || !validID(c.GetAgreement()) || !validMillis(r.GetVerifiedAtMillis()) ||
		max(r.GetVerifiedAtMillis(), c.GetListedAtMillis()) > t.meta.now+unitClockMillis {
		return refuse(RejectMalformed, "receipt of %q for %q", r.GetHolder(), r.GetRepository())
	}
	repository, _ := load(t, key(keyRepository, r.GetRepository()), &registrypb.Repository{})
	a, _ := load(t, key(keyAgreement, c.GetAgreement()), &registrypb.Agreement{})
	if !InForce(a, t.meta.now) || !Ships(a, repository.GetClass()) || a.GetOwner() != repository.GetOwner() || a.GetOwner() != c.GetOwner() ||
		a.GetHolder() != r.GetHolder() {
		return refuse(RejectNoAgreement, "receipt of %.6s for %s", r.GetHolder(), r.GetRepository())
	}
	if !t.describes(r) {
		return refuse(RejectUnknownManifest, "receipt of %s for manifest %.32x of %s", r.GetHolder(), r.GetManifest(), r.GetRepository())
	}
	if !ed25519.Verify(a.GetByMedia().GetReceiptKey(), ArrivalStatement(c), r.GetSignature()) {
		return refuse(RejectSignature, "receipt of %s for %s", r.GetHolder(), r.GetRepository())
	}
	k := key(keyArrival, r.GetRepository(), byte(0), r.GetHolder())
	known, _ := load(t, k, &registrypb.PutArrival{})
	if cmp.Or(cmp.Compare(c.GetListedAtMillis(), known.GetListedAtMillis()), cmp.Compare(r.GetVerifiedAtMillis(), known.GetReceipt().GetVerifiedAtMillis())) <= 0 {
		return Result{Existing: true}
	}
	c = proto.CloneOf(c)
	c.Receipt.RegisteredAtMillis = t.meta.now
	t.store(k, c)
	return Result{}
}

// Arrival returns the newest receipt of a holder by media for a repository, or an error matching [ErrNotFound].
func (r *Reader) Arrival(repository, holder string) (*registrypb.PutArrival, error) {
	return one(r, fmt.Sprintf("receipt of %s for %s", holder, repository), key(keyArrival, repository, byte(0), holder), &registrypb.PutArrival{})
}

// UnitAgreementStatement is what a unit signs of its agreement with its centre: see docs/formats/statements.md.
func UnitAgreementStatement(unit string, a *registrypb.UnitAgreement) []byte {
	b := Lines("dengbei/unit-agreement/v1", [][2]string{
		{"unit", unit}, {"id", a.GetId()}, {"version", fmt.Sprint(a.GetVersion())}, {"until", fmt.Sprint(a.GetUntilMillis())},
		{"use", fmt.Sprint(a.GetUse())}, {"drills", fmt.Sprint(a.GetDrills())},
	}...)
	if r := a.GetRetention(); r != nil {
		b = appendLine(b, "keep", fmt.Sprintf("%d %d %d %d", r.GetDaily(), r.GetWeekly(), r.GetMonthly(), r.GetYearly()))
	}
	if a.GetCustody() != "" {
		b = appendLine(b, "custody", a.GetCustody())
	}
	return b
}

// agrees reports whether the next version of a unit's entry has no other agreement than the one before, or than the proposal with the unit's signature.
func (t *tx) agrees(known, u *registrypb.Unit) bool {
	if p := u.GetProposal(); p != nil && p.GetVersion() != u.GetVersion() && !proto.Equal(p, known.GetProposal()) {
		return false // an old signature would fit it
	}
	a := u.GetAgreement()
	if a == nil || proto.Equal(a, known.GetAgreement()) {
		return true
	}
	statement := UnitAgreementStatement(u.GetId(), a)
	r, ok := load(t, key(keyRegistrant, u.GetId()), &registrypb.Registrant{})
	return ok && u.GetProposal() == nil && bytes.Equal(statement, UnitAgreementStatement(u.GetId(), known.GetProposal())) &&
		SignedBy(r, statement, a.GetSignature())
}

// Agreed returns the agreement of a unit that binds at an instant, nil if none does.
func Agreed(u *registrypb.Unit, millis int64) *registrypb.UnitAgreement {
	if until := u.GetAgreement().GetUntilMillis(); until != 0 && until <= millis {
		return nil
	}
	return u.GetAgreement()
}
