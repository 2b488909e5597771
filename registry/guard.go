package registry

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Under its deletion guard a centre destroys nothing unless a person at another centre, its guardian, agrees. See docs/formats/guard.md.

const (
	guardLevel = 6
	guardDay   = 24 * 60 * 60 * 1000 // after each, a purge goes to one more guardian
)

// GuardStatement is what an authority signs of a step.
func GuardStatement(origin string, c *registrypb.GuardStep) []byte {
	b := Lines("dengbei/guard/v1", [][2]string{
		{"network", origin}, {"step", strings.ToLower(c.GetKind().String())}, {"centre", c.GetCentre()}, {"by", c.GetBy()},
		{"number", fmt.Sprint(c.GetNumber())}, {"officer", c.GetOfficer()}, {"id", hex.EncodeToString(c.GetId())},
		{"scope", hex.EncodeToString(c.GetScope())}, {"since", fmt.Sprint(c.GetSinceMillis())},
	}...)
	if c.GetNotesBreakIn() {
		b = appendLine(b, "break-in", "noted")
	}
	return b
}

// Guarded reports whether a guard is on.
func Guarded(g *registrypb.Guard) bool { return len(g.GetChangedAtMillis())%2 == 1 }

// GuardedAt reports whether a guard was on during the whole of a millisecond.
func GuardedAt(g *registrypb.Guard, millis int64) bool {
	before, changed := slices.BinarySearch(g.GetChangedAtMillis(), millis)
	return before%2 == 1 && !changed
}

func destroys(reason registrypb.OrderReason) bool {
	return reason == registrypb.OrderReason_ORDER_REASON_DISPOSAL || reason == purgeReason
}

// guardians returns the members above a centre, the nearest first, and then the other voters, the oldest first. Silence changes nothing:
// a captured leader could note it.
func guardians(table *DivisionTable, members []*registrypb.Member, centre string) []*registrypb.Member {
	rank := map[string]int{}
	for i, above := range table.Path(centre) {
		rank[above.Code] = i + 1
	}
	all := slices.DeleteFunc(members, func(m *registrypb.Member) bool {
		return !Active(m) || m.GetCode() == centre || !m.GetVoter() && rank[m.GetCode()] == 0
	})
	slices.SortFunc(all, func(a, b *registrypb.Member) int {
		return cmp.Or(rank[b.GetCode()]-rank[a.GetCode()], cmp.Compare(a.GetSerial(), b.GetSerial()))
	})
	return all
}

// inTurn returns the first guardian, and one more for each day for which a purge has waited since its approval.
func inTurn(all []*registrypb.Member, waitedMillis int64) []*registrypb.Member {
	return all[:min(1+max(waitedMillis, 0)/guardDay, int64(len(all)))]
}

// Guardians returns the members at which a person can agree to a centre's deletion, by a clock. p is nil unless that is a purge.
func (r *Reader) Guardians(centre string, p *registrypb.Purge, clockMillis int64) ([]*registrypb.Member, error) {
	var waited int64
	if p.GetApproval() != nil {
		approved, err := r.instant(p.GetApprovedAtMillis())
		if err != nil {
			return nil, err
		}
		waited = approved.waited(r.NowMillis(), clockMillis)
	}

	members, err := r.Members()
	all := guardians(r.Divisions(), slices.Clone(members), centre)
	if err != nil || len(all) > 0 {
		return inTurn(all, waited), err
	}

	if g, err := r.Guard(centre); err != nil || g.GetHoldersSinceMillis() == 0 {
		return nil, err
	}
	all, err = r.HoldingGuardians(centre)
	return inTurn(all, waited), err
}

// Guard returns the guard of a centre, nil if no step was ever about it.
func (r *Reader) Guard(centre string) (*registrypb.Guard, error) {
	g, err := one(r, "guard of "+centre, key(keyGuard, centre), &registrypb.Guard{})
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	return g, err
}

// GuardDecisions returns the refusal of an appraisal or block, if there is one, and then the agreements to its orders.
func (r *Reader) GuardDecisions(centre string, id []byte) ([]*registrypb.GuardStep, error) {
	return list(r, "decisions on a deletion", key(keyGuardDecision, centre, id), func() *registrypb.GuardStep { return &registrypb.GuardStep{} }, nil)
}

func (t *tx) guard(centre string) *registrypb.Guard {
	if g, ok := load(t, key(keyGuard, centre), &registrypb.Guard{}); ok {
		return g
	}
	return &registrypb.Guard{Centre: centre}
}

func stepBy(code string) func(*registrypb.GuardStep) bool {
	return func(x *registrypb.GuardStep) bool { return x.GetBy() == code }
}

func (t *tx) putGuardStep(c *registrypb.GuardStep) Result {
	if _, ok := t.member(c.GetBy()); !ok || !t.everMember(c.GetCentre()) {
		return refuse(RejectNotMember, "guard of %.12q by %.12q", c.GetCentre(), c.GetBy())
	}
	if !t.signed(c.GetBy(), t.meta.size, GuardStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "guard of %s by %s", c.GetCentre(), c.GetBy())
	}
	g := proto.CloneOf(t.guard(c.GetCentre()))
	var last *registrypb.GuardStep
	if i := slices.IndexFunc(g.GetLast(), stepBy(c.GetBy())); i >= 0 {
		last = g.GetLast()[i]
	}
	if last.GetSignature() == c.GetSignature() { // a retry after a lost reply
		return Result{Existing: true}
	}
	decides, agrees := c.GetKind() == registrypb.GuardStep_REFUSE, c.GetKind() == registrypb.GuardStep_AGREE
	if c.GetNumber() != last.GetNumber()+1 || !validName(c.GetOfficer()) || c.GetAtMillis() != 0 ||
		!sizedIf(decides || agrees, c.GetId(), tlog.SeedSize) || !sizedIf(agrees, c.GetScope(), sha256.Size) {
		return refuse(RejectMalformed, "step %d of %s about the guard of %s", c.GetNumber(), c.GetBy(), c.GetCentre())
	}
	c = proto.CloneOf(c)
	c.AtMillis = t.meta.now
	if refused := t.takeGuardStep(g, c); refused.Reject != RejectNone {
		return refused
	}
	g.Last = append(slices.DeleteFunc(g.Last, stepBy(c.GetBy())), c)
	t.store(key(keyGuard, c.GetCentre()), g)
	return Result{}
}

func sizedIf(wanted bool, b []byte, size int) bool {
	return wanted && len(b) == size || !wanted && len(b) == 0
}

// takeGuardStep changes g by a step, if that is its centre's to take.
func (t *tx) takeGuardStep(g *registrypb.Guard, c *registrypb.GuardStep) Result {
	all := t.guardiansOf(c.GetCentre())
	rank := slices.IndexFunc(all, func(m *registrypb.Member) bool { return m.GetCode() == c.GetBy() })
	own, asked := c.GetBy() == c.GetCentre(), rank == 0 && g.GetOffAskedAtMillis() != 0
	above := rank == 0 || rank > 0 && t.divisions.table.Supervises(c.GetBy(), c.GetCentre())
	concerned := !own && (rank >= 0 || t.everHeld(c.GetBy(), c.GetCentre()))
	switch kind := c.GetKind(); {
	case kind == registrypb.GuardStep_ON && (own || asked):
		t.turnGuard(g, true)
	case kind == registrypb.GuardStep_ADD_HOLDERS && own:
		t.addHolders(g)
	case kind == registrypb.GuardStep_OFF && (asked || own && (len(all) == 0 || !Guarded(g))):
		t.turnGuard(g, false)
	case kind == registrypb.GuardStep_OFF && own:
		g.OffAskedAtMillis = t.meta.now
	case (kind == registrypb.GuardStep_AGREE || kind == registrypb.GuardStep_REFUSE) && rank >= 0: // whose turn it is, the order shows
		t.store(key(keyGuardDecision, c.GetCentre(), c.GetId(), c.GetScope()), c)
	case kind == registrypb.GuardStep_STOP && concerned:
		g.Stops = append(slices.DeleteFunc(g.Stops, stepBy(c.GetBy())), c)
	case kind == registrypb.GuardStep_RESUME && above:
		g.Stops, g.ResumedAtMillis = nil, t.meta.now
	case kind == registrypb.GuardStep_RESUME && slices.ContainsFunc(g.GetStops(), stepBy(c.GetBy())):
		g.Stops = slices.DeleteFunc(g.Stops, stepBy(c.GetBy()))
	case kind == registrypb.GuardStep_REVERT && above:
		g.Stops = append(slices.DeleteFunc(g.Stops, stepBy(c.GetBy())), c) // the thief's retention rules are still in force
		noteBreakIn(g, c)
		return t.revert(g, c.GetSinceMillis())
	default:
		return refuse(RejectMalformed, "step %d about the guard of %s is not for centre %s to take now", kind, c.GetCentre(), c.GetBy())
	}
	return Result{}
}

// everHeld reports whether an owner has ever agreed on copies with a holder. Ending that takes no right away.
func (t *tx) everHeld(holder, owner string) bool {
	return slices.ContainsFunc(t.agreementsBetween(owner, holder), Approved)
}

func (t *tx) turnGuard(g *registrypb.Guard, on bool) {
	if g.OffAskedAtMillis = 0; on != Guarded(g) {
		g.ChangedAtMillis = append(g.ChangedAtMillis, t.meta.now)
	}
}

// noteRevocation suspends the waiting orders of a guarded centre: they may be a thief's.
func (t *tx) noteRevocation(centre string) {
	if g := proto.CloneOf(t.guard(centre)); Guarded(g) {
		g.RevokedAtMillis, g.ResumedAtMillis, g.OffAskedAtMillis = t.meta.now, 0, 0
		t.store(key(keyGuard, centre), g)
	}
}

// passGuard keeps a closure from ending a guard, a stop or a suspension.
func (t *tx) passGuard(from, to string) {
	old, g := t.guard(from), proto.CloneOf(t.guard(to))
	if !Guarded(old) && len(old.GetStops()) == 0 {
		return
	}
	t.turnGuard(g, Guarded(old) || Guarded(g))
	g.Stops = append(g.Stops, old.GetStops()...)
	if old.GetRevokedAtMillis() != 0 && old.GetResumedAtMillis() == 0 {
		g.RevokedAtMillis, g.ResumedAtMillis = max(g.GetRevokedAtMillis(), old.GetRevokedAtMillis()), 0
	}
	t.store(key(keyGuard, to), g)
}

// checkGuard refuses an order that people at another centre have stopped or refused.
func (t *tx) checkGuard(c *registrypb.ReleaseRecords) Result {
	if stops := t.guard(c.GetAuthority()).GetStops(); len(stops) > 0 {
		return refuse(RejectWaiting, "centre %s has stopped the orders of %s", stops[0].GetBy(), c.GetAuthority())
	}
	if t.has(key(keyGuardDecision, c.GetAuthority(), c.GetId())) {
		return refuse(RejectSignature, "order %x of %s was refused", c.GetId(), c.GetAuthority())
	}
	return Result{}
}

// checkAgreed is [tx.checkCountersignature] for a disposal or purge under a guard.
func (t *tx) checkAgreed(c *registrypb.ReleaseRecords) Result {
	terms := c.GetTerms()
	var waited int64
	if terms.GetPurge() != nil {
		if p, _ := load(t, purgeKey(terms.GetPurge().GetSeq()), &registrypb.Purge{}); p.GetApproval() != nil {
			waited = t.waitedSince(p.GetApprovedAtMillis())
		}
	}

	able, by := inTurn(t.guardiansOf(c.GetAuthority()), waited), terms.GetCountersigner()
	if len(able) == 0 && terms != nil && by+terms.GetAgreedBy() == "" {
		return Result{}
	}
	if terms.GetAgreedBy() == "" || !slices.ContainsFunc(able, func(m *registrypb.Member) bool { return m.GetCode() == by }) ||
		!t.signed(by, t.meta.size, CountersignatureStatement(t.net.GetOrigin(), by, c), terms.GetCountersignature()) {
		return refuse(RejectSignature, "order %x of %s needs the agreement of a person at the countersigning centre", c.GetId(), c.GetAuthority())
	}
	return Result{}
}
