package registry

import (
	"encoding/binary"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// putUnit adds the next version to a unit's entry. That it follows on the newest one is all that is checked of what it says: Admit held
// the rest against that version.
func (t *tx) putUnit(c *registrypb.PutUnit) Result {
	u := c.GetUnit()
	if !validUnit(u) {
		return refuse(RejectMalformed, "unit %q of %q", u.GetId(), u.GetAuthority())
	}
	if _, ok := t.member(u.GetAuthority()); !ok {
		return refuse(RejectNotMember, "unit %s: authority %s", u.GetId(), u.GetAuthority())
	}
	known, ok := load(t, key(keyUnit, u.GetId()), &registrypb.Unit{})
	next := proto.CloneOf(u)
	next.RegisteredAtMillis = known.GetRegisteredAtMillis()
	if ok && proto.Equal(known, next) { // a retry after a lost reply
		return Result{Existing: true}
	}
	if u.GetVersion() != known.GetVersion()+1 {
		return refuse(RejectStaleUnit, "unit %s has version %d", u.GetId(), known.GetVersion())
	}
	if owner, ok := t.get(key(keyCreditCode, u.GetCreditCode())); ok && string(owner) != u.GetId() && u.GetUntilMillis() == 0 {
		return refuse(RejectCreditCode, "unit %s: %s is that of %s", u.GetId(), u.GetCreditCode(), owner)
	}
	if !t.agrees(known, u) {
		return refuse(RejectSignature, "unit %s has not signed this agreement", u.GetId())
	}
	next.RegisteredAtMillis = t.meta.now
	t.moveCreditCode(known, next)
	t.store(key(keyUnit, next.GetId()), next)
	t.set(unitVersionKey(next.GetId(), next.GetVersion()), marshal(next))
	t.followUnit(next)
	return Result{}
}

// validUnit checks what the state relies on.
func validUnit(u *registrypb.Unit) bool {
	code, short, _ := strings.Cut(u.GetId(), "/")
	for _, id := range append([]string{u.GetId(), u.GetChange(), u.GetScope()}, u.GetSuccessors()...) {
		if !validID(id) {
			return false
		}
	}
	return validCode(code) && short != "" && validCode(u.GetAuthority()) && u.GetVersion() > 0 && u.GetRegisteredAtMillis() == 0 &&
		validMillis(u.GetNamedFromMillis()) && validMillis(u.GetFromMillis()) && validMillis(u.GetUntilMillis()) &&
		(u.GetCreditCode() == "" || validID(u.GetCreditCode()))
}

func unitVersionKey(id string, version uint64) []byte {
	return key(keyUnitVersion, id, byte(0), version)
}

// moveCreditCode lets a code stand for the unit that has it now. One that is no more gives its code free.
func (t *tx) moveCreditCode(from, to *registrypb.Unit) {
	if old := from.GetCreditCode(); old != "" && from.GetUntilMillis() == 0 {
		t.remove(key(keyCreditCode, old))
	}
	if code := to.GetCreditCode(); code != "" && to.GetUntilMillis() == 0 {
		t.set(key(keyCreditCode, code), []byte(to.GetId()))
	}
}

// followUnit keeps registrants in step with the register: what is registered from now on is so under the unit's present name, and whoever
// a unit was merged into, or split into, may amend its records.
func (t *tx) followUnit(u *registrypb.Unit) {
	t.changeRegistrant(u.GetId(), u.GetAuthority(), func(r *registrypb.Registrant) {
		if u.GetName() != "" {
			r.Name = u.GetName()
		}
		r.Fonds = u.GetFonds()
	})
	for _, id := range u.GetSuccessors() {
		t.changeRegistrant(id, u.GetAuthority(), func(r *registrypb.Registrant) {
			r.Succeeds = join(r.GetSucceeds(), []string{u.GetId()})
		})
	}
}

// changeRegistrant changes a registrant of an authority, if there is one.
func (t *tx) changeRegistrant(id, authority string, change func(*registrypb.Registrant)) {
	known, ok := load(t, key(keyRegistrant, id), &registrypb.Registrant{})
	if !ok || known.GetAuthority() != authority {
		return
	}
	next := proto.CloneOf(known)
	if change(next); !proto.Equal(known, next) {
		t.store(key(keyRegistrant, id), next)
	}
}

// mayReport refuses an annual report for a year of which the registrant has one already, unless it takes that one's place. A report
// comes alone, and only a report for the same year amends it.
func (t *tx) mayReport(c *registrypb.RegisterSubmission, amended map[int]*registrypb.Record) Result {
	for i, content := range c.GetRecords() {
		year, old := content.GetReportYear(), amended[i]
		if old != nil && old.GetContent().GetReportYear() != year || year > 9999 || year > 0 && len(c.GetRecords()) > 1 {
			return refuse(RejectMalformed, "submission %x with a report for %d", c.GetSubmission(), year)
		}
		if year == 0 {
			continue
		}
		if seq, ok := t.get(reportKey(year, c.GetRegistrant())); ok && (old == nil || !slices.Equal(seq, binary.BigEndian.AppendUint64(nil, old.GetSeq()))) {
			return refuse(RejectReported, "%s for %d", c.GetRegistrant(), year)
		}
	}
	return Result{}
}

// reportKey is where the position of a registrant's report for a year lies.
func reportKey(year uint32, registrant string) []byte {
	return key(keyReport, uint16(year), registrant)
}

// noteReport remembers a record that is a report.
func (t *tx) noteReport(r *registrypb.Record) {
	if year := r.GetContent().GetReportYear(); year > 0 {
		t.set(reportKey(year, r.GetRegistrant()), binary.BigEndian.AppendUint64(nil, r.GetSeq()))
	}
}

// dropReport forgets a report that is in force no more, unless another has its place.
func (t *tx) dropReport(r *registrypb.Record) {
	year := r.GetContent().GetReportYear()
	if year == 0 {
		return
	}
	k := reportKey(year, r.GetRegistrant())
	if seq, ok := t.get(k); ok && slices.Equal(seq, binary.BigEndian.AppendUint64(nil, r.GetSeq())) {
		t.remove(k)
	}
}
