package registry

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// A revert undoes what a thief has done to a centre's repositories. His decisions cannot be told from those of its officers, so they stay,
// and the break-in marks them for the officers to confirm. See docs/formats/guard.md.

// breakInLevel is the level from which a guard keeps its break-ins, and a record can be sealed again.
const breakInLevel = 7

func usesBreakIns(c *registrypb.Command) bool {
	return c.GetPutGuardStep().GetNotesBreakIn() || c.GetResealRecord() != nil || c.GetPutEvent().GetRegisteredAtMillis() != 0
}

func breakInOf(revert *registrypb.GuardStep) *registrypb.BreakIn {
	return &registrypb.BreakIn{Centre: revert.GetCentre(), SinceMillis: revert.GetSinceMillis(), RevertedAtMillis: revert.GetAtMillis()}
}

// noteBreakIn adds that of a revert to a guard.
func noteBreakIn(g *registrypb.Guard, revert *registrypb.GuardStep) {
	if !revert.GetNotesBreakIn() {
		return
	}
	for _, earlier := range g.GetBreakIns() {
		if earlier.GetConfirmedAtMillis() >= revert.GetSinceMillis() { // the thief may have confirmed it
			earlier.ConfirmedAtMillis = 0
		}
	}
	g.BreakIns = append(g.BreakIns, breakInOf(revert))
}

// During reports whether an instant of the registry's time lies within a break-in.
func During(b *registrypb.BreakIn, millis int64) bool {
	return b.GetSinceMillis() <= millis && millis <= b.GetRevertedAtMillis()
}

// Suspended reports whether a request was approved during one of its centre's break-ins that is not confirmed. It then gives out nothing.
func Suspended(u *registrypb.Use, breakIns []*registrypb.BreakIn) bool {
	return u.GetDecision().GetApproved() && slices.ContainsFunc(breakIns, func(b *registrypb.BreakIn) bool {
		return b.GetCentre() == u.GetCentre() && b.GetConfirmedAtMillis() == 0 && During(b, u.GetDecision().GetDecidedAtMillis())
	})
}

// BreakIns returns those of a centre and of the centres that it has taken over. A revert beside a member of an earlier release has left
// none in the guard, and stands for an unconfirmed one until deletions are resumed.
func (r *Reader) BreakIns(centre string) (all []*registrypb.BreakIn, _ error) {
	for _, code := range r.Kept(centre) {
		g, err := r.Guard(code)
		if err != nil {
			return nil, err
		}
		all = append(all, g.GetBreakIns()...)

		for _, stop := range g.GetStops() {
			if code == centre && stop.GetKind() == registrypb.GuardStep_REVERT && !stop.GetNotesBreakIn() { // a closure has passed the others on
				all = append(all, breakInOf(stop))
			}
		}
	}
	return all, nil
}

// confirmBreakIns wants their exact number, so that no confirmation covers a break-in that its officers have not seen.
func (t *tx) confirmBreakIns(c *registrypb.ConfirmDecisions) Result {
	if c.GetBreakIns() == 0 {
		return Result{Existing: true}
	}

	var guards []*registrypb.Guard
	total := 0
	for _, code := range t.divisions.table.Kept(c.GetCode()) {
		if g := t.guard(code); len(g.GetBreakIns()) > 0 {
			guards, total = append(guards, proto.CloneOf(g)), total+len(g.GetBreakIns())
		}
	}
	if uint64(total) != uint64(c.GetBreakIns()) {
		return refuse(RejectMalformed, "decisions of %s after %d break-ins, of %d", c.GetCode(), c.GetBreakIns(), total)
	}

	result := Result{Existing: true}
	for _, g := range guards {
		for _, b := range g.GetBreakIns() {
			if b.GetConfirmedAtMillis() == 0 {
				b.ConfirmedAtMillis, result = max(t.meta.now, 1), Result{}
			}
		}
		t.store(key(keyGuard, g.GetCentre()), g)
	}
	return result
}

// dated gives the registry's time to a decision of a guarded centre. The centre dates the event itself, and a thief could set its clock back.
func (t *tx) dated(e *registrypb.Event) *registrypb.Event {
	decides := slices.Contains([]life.Event{life.OpeningDecided, life.MarkReviewed}, life.Event(e.GetKind()))
	if !decides || t.net.GetLevel() < breakInLevel || !Guarded(t.guard(e.GetCentre())) {
		return e
	}
	e = proto.CloneOf(e)
	e.RegisteredAtMillis = t.meta.now
	return e
}

// EventDuring reports whether an event is of the centre and the time of a break-in.
func EventDuring(b *registrypb.BreakIn, e *registrypb.Event) bool {
	return e.GetCentre() == b.GetCentre() && During(b, cmp.Or(e.GetRegisteredAtMillis(), e.GetAtMillis()))
}

// EventsDuring returns the events of some kinds that happened to single records during some break-ins. It reads the events of all records.
func (r *Reader) EventsDuring(breakIns []*registrypb.BreakIn, kinds []life.Event) (found []*registrypb.Event, _ error) {
	err := r.reading(func() error {
		return scan(r.db, key(keyRecordEvent), nil, func(_, v []byte) (bool, error) {
			e, err := decode("event", v, &registrypb.Event{})
			during := func(b *registrypb.BreakIn) bool { return EventDuring(b, e) }
			if err == nil && slices.Contains(kinds, life.Event(e.GetKind())) && slices.ContainsFunc(breakIns, during) {
				found = append(found, e)
			}
			return true, err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("events of a break-in: %w", err)
	}
	return found, nil
}

// ResealingStatement is what an authority signs when it seals the fields of another centre's record again.
func ResealingStatement(origin string, c *registrypb.ResealRecord) []byte {
	sum := sha256.Sum256(c.GetSealed())
	return Lines("dengbei/reseal/v1", [][2]string{
		{"network", origin}, {"by", c.GetBy()}, {"record", fmt.Sprint(c.GetSeq())}, {"sealed", hex.EncodeToString(sum[:])},
	}...)
}

// resealRecord cannot see what is sealed. So it takes only the records of a break-in, and keeps what was sealed first.
func (t *tx) resealRecord(c *registrypb.ResealRecord) Result {
	r, ok := t.findRecord(c.GetSeq())
	if !ok {
		return refuse(RejectUnknownRecord, "resealing of position %d", c.GetSeq())
	}

	keeper, active := t.member(t.centreOf(r.GetAuthority()))
	during := func(b *registrypb.BreakIn) bool { return During(b, r.GetRegisteredAtMillis()) }
	switch {
	case !active:
		return refuse(RejectNotMember, "resealing of record %s: its centre is not enrolled", r.GetNumber())
	case c.GetBy() == keeper.GetCode() || !t.divisions.table.Reads(c.GetBy(), r.GetAuthority()):
		return refuse(RejectMalformed, "resealing of record %s by %.12q, which is not above its centre", r.GetNumber(), c.GetBy())
	case !t.signed(c.GetBy(), t.meta.size, ResealingStatement(t.net.GetOrigin(), c), c.GetSignature()):
		return refuse(RejectSignature, "resealing of record %s by %s", r.GetNumber(), c.GetBy())
	case len(c.GetSealed()) == 0 || !slices.ContainsFunc(t.guard(r.GetAuthority()).GetBreakIns(), during):
		return refuse(RejectMalformed, "resealing of record %s, which is of no break-in", r.GetNumber())
	case r.GetPurgedAtMillis() != 0:
		return refuse(RejectDestroyed, "record %s", r.GetNumber())
	case slices.Equal(c.GetSealed(), r.GetContent().GetSealed()): // a retry after a lost reply
		return Result{Existing: true}
	}

	if len(r.GetFirstSealed()) == 0 {
		r.FirstSealed = r.GetContent().GetSealed()
	}
	r.Content.Sealed, r.ResealedFor = c.GetSealed(), keeper.GetSerial()
	t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	return Result{}
}
