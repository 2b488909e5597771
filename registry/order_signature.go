package registry

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// reasonWords are the reasons as statements spell them.
var reasonWords = map[registrypb.OrderReason]string{
	registrypb.OrderReason_ORDER_REASON_DISPOSAL:     "disposal",
	registrypb.OrderReason_ORDER_REASON_EXPIRY:       "expiry",
	registrypb.OrderReason_ORDER_REASON_UNUSED_FILES: "unused-files",
	registrypb.OrderReason_ORDER_REASON_SURPLUS_COPY: "surplus-copy",
	registrypb.OrderReason_ORDER_REASON_PURGE:        "purge",
}

func orderStatementV2(origin string, c *registrypb.ReleaseRecords) []byte {
	terms := c.GetTerms()
	b := Lines("dengbei/order/v2", [][2]string{
		{"network", origin}, {"authority", c.GetAuthority()}, {"reason", reasonWords[terms.GetReason()]}, {"id", hex.EncodeToString(c.GetId())},
		{"issued", strconv.FormatInt(terms.GetIssuedAtMillis(), 10)}, {"repository", c.GetManifest().GetRepository()},
		{"manifest", hex.EncodeToString(c.GetManifest().GetDigest())}, {"holder", terms.GetHolder()},
		{"rewritten", strconv.FormatUint(c.GetRewritten(), 10)},
	}...)
	for _, x := range c.GetRecords() {
		b = appendLine(b, "record", strconv.FormatUint(x.GetSeq(), 10))
	}
	for _, seq := range c.GetItemRecords() {
		b = appendLine(b, "items", strconv.FormatUint(seq, 10))
	}
	for _, x := range c.GetMoved() {
		b = appendLine(b, "moved", x.GetFrom()+" "+x.GetTo())
	}
	if lost := terms.GetRepeats(); lost != 0 {
		b = appendLine(b, "repeats", strconv.FormatUint(lost, 10))
	}
	if terms.GetLate() {
		b = appendLine(b, "late", "content")
	}
	if purge := terms.GetPurge(); purge != nil {
		b = appendLine(b, "purge", strconv.FormatUint(purge.GetSeq(), 10))
		for _, x := range purge.GetTexts() {
			b = appendLine(b, "blank", x.GetKind()+" "+hex.EncodeToString(x.GetId()))
		}
	}
	return b
}

// CountersignatureStatement is what the authority of the centre by signs under another authority's order: see docs/formats/order.md.
func CountersignatureStatement(origin, by string, c *registrypb.ReleaseRecords) []byte {
	sum := sha256.Sum256(OrderStatement(origin, c))
	b := Lines("dengbei/countersignature/v1", [2]string{"network", origin}, [2]string{"by", by}, [2]string{"order", hex.EncodeToString(sum[:])})
	if person := c.GetTerms().GetAgreedBy(); person != "" {
		b = appendLine(b, "agreed", person)
	}
	return b
}

// countersigners returns the members of which one countersigns an authority's orders: the nearest above it, else the other voters. One
// that the network has given up as silent is passed over, unless all are. A lone centre has none.
func countersigners(table *DivisionTable, members []*registrypb.Member, authority string, silence func(code string) *registrypb.Silence) []*registrypb.Member {
	all := slices.DeleteFunc(slices.Clone(members), func(m *registrypb.Member) bool {
		return !Active(m) || m.GetCode() == authority || !m.GetVoter() && !table.Supervises(m.GetCode(), authority)
	})
	heard := slices.DeleteFunc(slices.Clone(all), func(m *registrypb.Member) bool {
		s := silence(m.GetCode())
		return s.GetSerial() == m.GetSerial() && s.GetGivenUpAtMillis() != 0
	})
	if len(heard) == 0 {
		return all
	}
	for _, above := range slices.Backward(table.Path(authority)) {
		if i := slices.IndexFunc(heard, func(m *registrypb.Member) bool { return m.GetCode() == above.Code }); i >= 0 {
			return heard[i : i+1]
		}
	}
	return heard
}

// needsCountersignature reports whether an order that is registered at an instant needs one, given that there is a centre to give it.
func needsCountersignature(n *registrypb.Network, reason registrypb.OrderReason, millis int64) bool {
	since := n.GetCountersignDisposalSinceMillis()
	return reason != registrypb.OrderReason_ORDER_REASON_DISPOSAL || since != 0 && since <= millis
}

// Countersigners returns the members of which one has to countersign an authority's order now; none if it needs no countersignature.
func (r *Reader) Countersigners(authority string, reason registrypb.OrderReason) ([]*registrypb.Member, error) {
	n, err := r.Network()
	if err != nil || !needsCountersignature(n, reason, maxMillis) {
		return nil, err
	}
	members, err := r.Members()
	if err != nil {
		return nil, err
	}
	silences, err := r.Silences()
	if err != nil {
		return nil, err
	}
	return countersigners(r.Divisions(), members, authority, func(code string) *registrypb.Silence { return silences[code] }), nil
}

func (t *tx) checkCountersignature(c *registrypb.ReleaseRecords) Result {
	terms := c.GetTerms()
	if destroys(terms.GetReason()) && Guarded(t.guard(c.GetAuthority())) {
		return t.checkAgreed(c)
	}
	by := terms.GetCountersigner()
	needed := needsCountersignature(t.net, terms.GetReason(), t.meta.now)
	if !needed && by == "" {
		return Result{}
	}
	able := countersigners(t.divisions.table, t.members(), c.GetAuthority(), func(code string) *registrypb.Silence {
		s, _ := load(t, key(keySilence, code), &registrypb.Silence{})
		return s
	})
	if len(able) == 0 && by == "" && terms != nil {
		return Result{}
	}
	if !slices.ContainsFunc(able, func(m *registrypb.Member) bool { return m.GetCode() == by }) ||
		!t.signed(by, t.meta.size, CountersignatureStatement(t.net.GetOrigin(), by, c), terms.GetCountersignature()) {
		return refuse(RejectSignature, "order %x of %s needs the countersignature of the nearest centre above it, or else of another voter", c.GetId(),
			c.GetAuthority())
	}
	return Result{}
}

// countersignDisposal turns the protection rule on or off.
func (t *tx) countersignDisposal(on bool) {
	if on == (t.net.GetCountersignDisposalSinceMillis() != 0) {
		return
	}
	t.changeNetwork(func(n *registrypb.Network) {
		if n.CountersignDisposalSinceMillis = 0; on {
			n.CountersignDisposalSinceMillis = max(t.meta.now, 1)
		}
	})
}

// VerifyOrder verifies the signatures of an order as the state keeps it, and returns an error matching [ErrSignature] if one is wrong or
// missing. A holder asks it before it deletes, because a state that came in a snapshot has never passed through its own Apply.
func (r *Reader) VerifyOrder(x *registrypb.Release) error {
	if err := r.verifyOrder(x); err != nil {
		return fmt.Errorf("order %d of %s: %w", x.GetManifestSequence(), x.GetRepository(), err)
	}
	return nil
}

func (r *Reader) verifyOrder(x *registrypb.Release) error {
	n, err := r.Network()
	if err != nil {
		return err
	}
	repository, err := r.Repository(x.GetRepository())
	if err != nil {
		return err
	}
	m, err := r.Manifest(x.GetRepository(), x.GetManifestSequence())
	if err != nil {
		return err
	}
	keys, err := r.Authorities()
	if err != nil {
		return err
	}
	terms, owner := x.GetTerms(), x.GetAuthority()
	if !r.everOwned(owner, repository) {
		return fmt.Errorf("it is not the owner's: %w", ErrSignature)
	}
	g, err := r.Guard(owner)
	if err != nil {
		return err
	}
	needsPerson := destroys(terms.GetReason()) && GuardedAt(g, x.GetReleasedAtMillis())
	needed := needsPerson || needsCountersignature(n, terms.GetReason(), x.GetReleasedAtMillis()-1)
	if terms == nil { // of such an order the state keeps only the signature under its appraisal
		d, err := r.Disposal(owner, x.GetId())
		if err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
		if needed || !everSigned(keys, owner, AppraisalStatement(n.GetOrigin(), d.GetAppraisal()), d.GetApproval().GetSignature()) {
			return fmt.Errorf("it has no terms, and no signed appraisal may stand for them: %w", ErrSignature)
		}
		return nil
	}
	if terms.GetReason() == registrypb.OrderReason_ORDER_REASON_EXPIRY && repository.GetSeries() == nil {
		return fmt.Errorf("nothing expires outside a series: %w", ErrUnknownRepository)
	}
	c := &registrypb.ReleaseRecords{Authority: owner, Id: x.GetId(), Terms: terms, Moved: x.GetMoved(), Rewritten: x.GetRewritten(),
		Manifest: &registrypb.Manifest{Repository: x.GetRepository(), Digest: m.GetDigest()}, ItemRecords: x.GetItemRecords()}
	for _, seq := range x.GetRecords() {
		c.Records = append(c.Records, &registrypb.ReleasedRecord{Seq: seq})
	}
	if !everSigned(keys, owner, OrderStatement(n.GetOrigin(), c), x.GetSignature()) {
		return fmt.Errorf("authority %s has not signed it: %w", owner, ErrSignature)
	}
	if by := terms.GetCountersigner(); by != "" {
		if needsPerson && terms.GetAgreedBy() == "" {
			return fmt.Errorf("nobody at centre %.12q has agreed to it: %w", by, ErrSignature)
		}
		if by == owner || !everSigned(keys, by, CountersignatureStatement(n.GetOrigin(), by, c), terms.GetCountersignature()) {
			return fmt.Errorf("centre %.12q has not countersigned it: %w", by, ErrSignature)
		}
		return nil
	}
	if !needed {
		return nil
	}
	if needsPerson {
		if err := r.hadNoHolder(g, x.GetReleasedAtMillis()); err != nil {
			return err
		}
	}
	return r.wasLone(owner, x.GetReleasedAtMillis())
}

// wasLone returns an error matching [ErrSignature] if some member could have countersigned for an authority at an instant.
func (r *Reader) wasLone(authority string, millis int64) error {
	members, err := r.Members()
	for _, m := range members {
		voted := m.GetVoter() && !slices.ContainsFunc(m.GetVoteChangedAtMillis(), func(at int64) bool { return at >= millis })
		if m.GetCode() != authority && m.GetEnrolledAtMillis() < millis && (voted || r.Divisions().Supervises(m.GetCode(), authority)) {
			return fmt.Errorf("it has no countersignature, and centre %s could have given one: %w", m.GetCode(), ErrSignature)
		}
	}
	return err
}

// everSigned reports whether an authority has signed a statement with a key that it has or had: keys may change while a holder waits.
func everSigned(keys tlog.PolicySpec, code string, statement []byte, signature string) bool {
	return slices.ContainsFunc(keys.Authorities, func(a tlog.PolicyAuthority) bool {
		k := tlog.AuthorityKey{VKey: a.VKey}
		if i := slices.IndexFunc(keys.SM2, func(b tlog.AuthorityKey) bool { return b.VKey == a.VKey }); i >= 0 && strings.Contains(signature, " ") {
			k.SM2 = keys.SM2[i].SM2
		}
		return a.Code == code && k.Verify(0, statement, signature) == nil
	})
}

func signedWith(key, statement, signature []byte) bool {
	return len(key) == ed25519.PublicKeySize && ed25519.Verify(key, statement, signature)
}

// SignedWithReceiptKey reports whether a member has signed a statement with a receipt key that it has or had.
func SignedWithReceiptKey(m *registrypb.Member, statement, signature []byte) bool {
	return signedWith(m.GetReceiptKey(), statement, signature) ||
		slices.ContainsFunc(m.GetFormerReceiptKeys(), func(key []byte) bool { return signedWith(key, statement, signature) })
}
