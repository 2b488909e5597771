package registry

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

const assignmentLevel = 5

// MaxAssignedRecords is how many records one command assigns.
const MaxAssignedRecords = 1000

// CurrentUnit returns the unit that keeps a record now: its registrant, until the record is assigned to a successor. Every check of a
// unit's rights asks here. After a transfer without its unit it is the archive's code, which is no unit's ID.
func CurrentUnit(r *registrypb.Record) string {
	if a := LastAssignment(r); a != nil {
		return a.GetTo()
	}
	return r.GetRegistrant()
}

// ReadsTradeSecrets reports whether a unit may have the content of a record's trade secrets. A successor needs an approval for them.
func ReadsTradeSecrets(unit string, r *registrypb.Record) bool {
	return unit == CurrentUnit(r) && (unit == r.GetRegistrant() || LastAssignment(r).GetTradeSecrets())
}

// LastAssignment returns the assignment of a record that is in force, or nil.
func LastAssignment(r *registrypb.Record) *registrypb.RecordAssignment {
	if all := r.GetAssignments(); len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// Assignable reports whether from keeps a record as the unit itself, or by an assignment of that unit's records.
func Assignable(r *registrypb.Record, unit, from string) bool {
	return CurrentUnit(r) == from && (from == unit || LastAssignment(r).GetUnit() == unit)
}

// InTransfer reports whether a record is in a transfer that is neither complete nor withdrawn.
func InTransfer(r *registrypb.Record) bool {
	return len(r.GetTransfer()) > 0 && r.GetTransferredAtMillis() == 0
}

func (t *tx) unitEnded(id string) bool {
	u, _ := load(t, key(keyUnit, id), &registrypb.Unit{})
	return u.GetUntilMillis() != 0
}

// assignRecords assigns all records or none. Who counts as a successor is for their authority to say.
func (t *tx) assignRecords(c *registrypb.AssignRecords) Result {
	a := c.GetAssignment()
	if len(c.GetId()) != eventIDBytes || !validCode(c.GetAuthority()) || !validID(a.GetUnit()) || !validID(a.GetTo()) || len(c.GetRecords()) == 0 ||
		a.GetTradeSecrets() && c.GetFrom() != a.GetTo() {
		return refuse(RejectMalformed, "assignment %x", c.GetId())
	}
	if _, ok := t.member(c.GetAuthority()); !ok {
		return refuse(RejectNotMember, "assignment %x of %s", c.GetId(), c.GetAuthority())
	}
	if a.GetTo() != a.GetUnit() && (!t.unitEnded(a.GetUnit()) || t.unitEnded(a.GetTo())) {
		return refuse(RejectStaleUnit, "unit %s has not ended, or %s has", a.GetUnit(), a.GetTo())
	}
	var changed []*registrypb.Record
	for i, seq := range c.GetRecords() {
		switch r, ok := t.findRecord(seq); {
		case i > 0 && seq <= c.GetRecords()[i-1]:
			return refuse(RejectMalformed, "assignment %x: position %d is out of order", c.GetId(), seq)
		case !ok || t.centreOf(r.GetAuthority()) != c.GetAuthority():
			return refuse(RejectUnknownRecord, "assignment by %s of position %d", c.GetAuthority(), seq)
		case proto.Equal(LastAssignment(r), a): // a retry after a lost reply
		case !Assignable(r, a.GetUnit(), c.GetFrom()):
			return refuse(RejectUnknownRecord, "record %s is kept by %s", r.GetNumber(), CurrentUnit(r))
		case InTransfer(r) && c.GetFrom() != a.GetTo():
			return refuse(RejectTransferState, "record %s is in transfer %x", r.GetNumber(), r.GetTransfer())
		default:
			changed = append(changed, r)
		}
	}
	for _, r := range changed {
		t.assign(r, a)
		t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
		e := &registrypb.Event{Id: c.GetId(), Kind: string(life.Assigned), Centre: c.GetAuthority(), AtMillis: t.meta.now, Seq: r.GetSeq()}
		if !Blocked(r) {
			e.Sealed = c.GetSealed()
		}
		t.addEvent(e)
	}
	return Result{Existing: len(changed) == 0}
}

// assign changes a record, which the caller stores.
func (t *tx) assign(r *registrypb.Record, a *registrypb.RecordAssignment) {
	r.Assignments = append(r.Assignments, a)
	t.set(key(keyOrigin, a.GetTo(), byte(0), r.GetRegistrant()), []byte{})
	t.noteForIndexes(r)
}

// noteForIndexes gives a record a place in [Reader.Assigned]. Places grow with the time, so a registry that was set back does not use one again.
func (t *tx) noteForIndexes(r *registrypb.Record) {
	last, _ := t.get(key(keyLastAssigned))
	place := max(decodeCount(last)+1, uint64(t.meta.now)*MaxAssignedRecords)
	t.set(key(keyLastAssigned), binary.BigEndian.AppendUint64(nil, place))
	t.set(seqKey(keyAssigned, place), binary.BigEndian.AppendUint64(nil, r.GetSeq()))
}

// assignToArchive takes a record, which the caller stores, and the versions that it has superseded from the ended unit of a transfer.
func (t *tx) assignToArchive(r *registrypb.Record, x *registrypb.Transfer) {
	a := &registrypb.RecordAssignment{Unit: x.GetUnit(), To: x.GetAuthority()}
	t.assign(r, a)
	for r.GetContent().GetAmendment() != nil {
		if r = t.record(r.GetContent().GetAmendment().GetSeq()); CurrentUnit(r) == x.GetUnit() {
			t.assign(r, a)
			t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
		}
	}
}

// assignmentsOf lets an authority's conversion have the keeper of its original, which [tx.mayConvert] has found.
func (t *tx) assignmentsOf(original string) []*registrypb.RecordAssignment {
	if original == "" {
		return nil
	}
	number, _ := ParseNumber(original)
	seq, _ := t.get(numberKey(number))
	return t.record(decodeCount(seq)).GetAssignments()
}

func (s *State) admitAssignment(c *registrypb.AssignRecords) error {
	if len(c.GetRecords()) > MaxAssignedRecords || len(c.GetSealed()) > maxSealedEvent {
		return fmt.Errorf("assignment of more than %d records or %d sealed bytes: %w", MaxAssignedRecords, maxSealedEvent, ErrTooLarge)
	}
	_, err := s.Unit(c.GetAssignment().GetTo())
	return first(s.admitCode(c.GetAuthority()), err)
}

// Assigned lets an index follow assignments, which have no leaf in the log. It returns at most limit records that were assigned after a
// place (0 = the start), and the place to go on from. That is 0 if this registry never had the given one.
// Records whose left-out items have changed are among them.
func (r *Reader) Assigned(after uint64, limit int) (records []*registrypb.Record, next uint64, err error) {
	err = r.at(func(db keyReader) error {
		return scan(db, key(keyAssigned), seqKey(keyAssigned, after), func(k, v []byte) (bool, error) {
			place := decodeCount(k[1:])
			if next < after && place != after {
				return false, nil
			}
			if next = place; place == after {
				return true, nil
			}
			rec, err := recordAt(db, decodeCount(v))
			records = append(records, rec)
			return len(records) < limit, err
		})
	})
	return records, next, err
}

// Origins returns the registrants of the records that were ever assigned to a unit.
func (r *Reader) Origins(unit string) (ids []string, err error) {
	prefix := key(keyOrigin, unit, byte(0))
	err = r.at(func(db keyReader) error {
		return scan(db, prefix, nil, func(k, _ []byte) (bool, error) {
			ids = append(ids, string(k[len(prefix):]))
			return true, nil
		})
	})
	return ids, err
}
