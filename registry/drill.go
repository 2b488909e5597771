package registry

import (
	"crypto/sha256"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// What a drill can have tried. The values stand in the state: add, never change.
const (
	DrillOfCopies = "copies"
	DrillOfKeys   = "keys"
)

// What a leader admits.
const (
	maxReportBytes = 192 << 10
	maxPlanLines   = 60 // contacts, shares and notes together: they have to fit on two pages
)

// putDrill keeps the report of a drill. The first one under an ID stays.
func (t *tx) putDrill(c *registrypb.Drill) Result {
	if len(c.GetId()) != eventIDBytes || !validCode(c.GetCentre()) || !validID(c.GetKind()) || len(c.GetDigest()) != sha256.Size ||
		len(c.GetSealed()) == 0 || c.GetRegisteredAtMillis() != 0 {
		return refuse(RejectMalformed, "drill %x of %q", c.GetId(), c.GetCentre())
	}
	if _, ok := t.member(c.GetCentre()); !ok {
		return refuse(RejectNotMember, "drill %x of %s", c.GetId(), c.GetCentre())
	}
	k := drillKey(c.GetCentre(), c.GetId())
	if t.has(k) { // a retry after a lost reply
		return Result{Existing: true}
	}
	d := proto.CloneOf(c)
	d.RegisteredAtMillis = t.meta.now
	t.set(k, marshal(d))
	return Result{}
}

func drillKey(centre string, id []byte) []byte { return key(keyDrill, centre, id) }

// putPlan replaces what a centre's people have added to its plan.
func (t *tx) putPlan(c *registrypb.Plan) Result {
	if !validCode(c.GetCentre()) || c.GetChangedAtMillis() != 0 {
		return refuse(RejectMalformed, "plan of %q", c.GetCentre())
	}
	if _, ok := t.member(c.GetCentre()); !ok {
		return refuse(RejectNotMember, "plan of %s", c.GetCentre())
	}
	p := proto.CloneOf(c)
	p.ChangedAtMillis = t.meta.now
	t.set(key(keyPlan, c.GetCentre()), marshal(p))
	return Result{}
}

func (s *State) admitDrill(c *registrypb.Drill) error {
	if c.GetKind() != DrillOfCopies && c.GetKind() != DrillOfKeys {
		return fmt.Errorf("drill of %.40q: want %s or %s: %w", c.GetKind(), DrillOfCopies, DrillOfKeys, ErrMalformed)
	}
	if n := len(c.GetSealed()); n > maxReportBytes {
		return fmt.Errorf("drill report of %d sealed bytes, at most %d: %w", n, maxReportBytes, ErrTooLarge)
	}
	return s.admitCode(c.GetCentre())
}

func (s *State) admitPlan(c *registrypb.Plan) error {
	lines := append(append(append([]string(nil), c.GetContacts()...), c.GetShares()...), c.GetNotes()...)
	if len(lines) > maxPlanLines {
		return fmt.Errorf("plan with %d contacts, shares and notes, at most %d: it has to fit on two pages: %w", len(lines), maxPlanLines, ErrTooLarge)
	}
	for _, l := range lines {
		if !validName(l) {
			return fmt.Errorf("plan: %.80q: want a line of at most 255 bytes: %w", l, ErrMalformed)
		}
	}
	return s.admitCode(c.GetCentre())
}

// Drill returns the report of a centre's drill by its ID.
func (r *Reader) Drill(centre string, id []byte) (*registrypb.Drill, error) {
	if !validCode(centre) || len(id) != eventIDBytes {
		return nil, fmt.Errorf("drill %x: %w", id, ErrNotFound)
	}
	return one(r, fmt.Sprintf("drill %x", id), drillKey(centre, id), &registrypb.Drill{})
}

// Drills returns the reports of a centre's drills, oldest first.
func (r *Reader) Drills(centre string) ([]*registrypb.Drill, error) {
	if !validCode(centre) {
		return nil, nil
	}
	return list(r, "drills of "+centre, key(keyDrill, centre), func() *registrypb.Drill { return &registrypb.Drill{} }, nil)
}

// Plan returns what the people of a centre have added to its recovery plan. The error matches [ErrNotFound] if they have not.
func (r *Reader) Plan(centre string) (*registrypb.Plan, error) {
	if !validCode(centre) {
		return nil, fmt.Errorf("plan of %.20q: %w", centre, ErrNotFound)
	}
	return one(r, "plan of "+centre, key(keyPlan, centre), &registrypb.Plan{})
}
