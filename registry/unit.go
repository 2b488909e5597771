package registry

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/registry/internal/beijing"
	"dengbei/registry/registrypb"
)

// What makes a version of a unit's entry. The values stand in the register: add, never change.
const (
	UnitEntered   = "entered"
	UnitCorrected = "corrected"
	UnitRenamed   = "renamed"
	UnitEnded     = "ended"    // dissolved, merged into others, or split into them
	UnitApplied   = "applied"  // 申请 of a voluntary unit
	UnitApproved  = "approved" // by the authority
	UnitRefused   = "refused"  // likewise; after an approval it withdraws that

	UnitProposed  = "proposed" // an agreement
	UnitAgreed    = "agreed"
	UnitWithdrawn = "withdrawn"
)

// What has become of a voluntary unit's application.
const (
	ApplicationOpen     = "open"
	ApplicationApproved = "approved"
	ApplicationRefused  = "refused"
)

// Limits of an entry.
const (
	maxSuccessors   = 64
	maxSealedUnit   = 32 << 10
	maxEveryDays    = 3660                // ten years
	unitClockMillis = 24 * 60 * 60 * 1000 // by how much a date may lie ahead: centres' clocks differ
)

// Unit returns the present entry of a unit. A registrant that nobody has entered counts as a unit in the scope [GovUnit], with version 0.
func (r *Reader) Unit(id string) (*registrypb.Unit, error) {
	u, err := one(r, fmt.Sprintf("unit %q", id), key(keyUnit, id), &registrypb.Unit{})
	if !errors.Is(err, ErrNotFound) {
		return u, err
	}
	g, err := r.Registrant(id)
	if err != nil {
		return nil, err
	}
	return unitOf(g), nil
}

func unitOf(g *registrypb.Registrant) *registrypb.Unit {
	return &registrypb.Unit{Id: g.GetId(), Authority: g.GetAuthority(), Name: g.GetName(), Fonds: g.GetFonds(), Scope: string(GovUnit)}
}

// Units returns the units of some divisions by ID, given the codes that their IDs begin with; see [Area]. Units that are no more are
// among them.
func (r *Reader) Units(codes []string) ([]*registrypb.Unit, error) {
	var out []*registrypb.Unit
	err := r.at(func(db keyReader) error {
		for _, code := range codes {
			entered := map[string]bool{}
			err := scan(db, key(keyUnit, code, "/"), nil, func(_, v []byte) (bool, error) {
				u, err := decode("unit", v, &registrypb.Unit{})
				entered[u.GetId()] = true
				out = append(out, u)
				return true, err
			})
			if err != nil {
				return err
			}
			err = scan(db, key(keyRegistrant, code, "/"), nil, func(_, v []byte) (bool, error) {
				g, err := decode("registrant", v, &registrypb.Registrant{})
				if !entered[g.GetId()] {
					out = append(out, unitOf(g))
				}
				return true, err
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("units: %w", err)
	}
	slices.SortFunc(out, func(a, b *registrypb.Unit) int { return cmp.Compare(a.GetId(), b.GetId()) })
	return out, nil
}

// UnitVersions returns every version of a unit's entry, oldest first.
func (r *Reader) UnitVersions(id string) ([]*registrypb.Unit, error) {
	return list(r, "versions of unit "+id, key(keyUnitVersion, id, byte(0)), func() *registrypb.Unit { return &registrypb.Unit{} }, nil)
}

// Report returns the annual report of a registrant for a year that is in force, or an error matching [ErrNotFound].
func (r *Reader) Report(year uint32, registrant string) (*registrypb.Record, error) {
	var rec *registrypb.Record
	err := r.at(func(db keyReader) error {
		seq, err := read(db, reportKey(year, registrant))
		if err == nil && len(seq) != 8 {
			err = ErrCorrupt
		}
		if err == nil {
			rec, err = recordAt(db, binary.BigEndian.Uint64(seq))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("report of %s for %d: %w", registrant, year, err)
	}
	return rec, nil
}

// MayHandIn says whether a unit could hand records in at an instant: it exists then, and if it is voluntary its application is approved.
func (r *Reader) MayHandIn(id string, atMillis int64) error {
	u, err := one(r, fmt.Sprintf("unit %q", id), key(keyUnit, id), &registrypb.Unit{})
	switch {
	case errors.Is(err, ErrNotFound): // a registrant that nobody has entered
		return nil
	case err != nil:
		return err
	case u.GetUntilMillis() != 0 && u.GetUntilMillis() <= atMillis:
		successors := "nobody"
		if len(u.GetSuccessors()) > 0 {
			successors = strings.Join(u.GetSuccessors(), ", ")
		}
		return fmt.Errorf("unit %s ended on %s, succeeded by %s: %w", id, dayOf(u.GetUntilMillis()), successors, ErrUnitEnded)
	case Scope(u.GetScope()) == Voluntary && u.GetApplication() != ApplicationApproved:
		return fmt.Errorf("application of unit %s: %s: %w", id, cmp.Or(u.GetApplication(), "none"), ErrNotApproved)
	}
	return nil
}

// dayOf prints the day of an instant in Shanghai.
func dayOf(millis int64) string { return time.UnixMilli(millis).In(beijing.Zone).Format(time.DateOnly) }

// admitUnit holds a version of an entry against the present one, which Apply makes sure that it follows on.
func (s *State) admitUnit(u *registrypb.Unit, now int64) error {
	known, err := s.Unit(u.GetId())
	if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	if known != nil && known.GetVersion() == u.GetVersion() {
		return nil // a lost reply is asked for; Apply knows whether it is that
	}
	if err := first(admitID("unit", u.GetId()), s.admitResponsible(u.GetId(), u.GetAuthority()), s.admitCentre(u.GetAuthority()),
		admitText("fonds", u.GetFonds(), 255), admitUnitName(u), admitUnitDates(u, now), s.admitSuccessors(u), admitChange(known, u)); err != nil {
		return err
	}
	if !slices.Contains(Scopes(), Scope(u.GetScope())) {
		return fmt.Errorf("scope %.40q of unit %s: want one of %v: %w", u.GetScope(), u.GetId(), Scopes(), ErrMalformed)
	}
	if code := u.GetCreditCode(); code != "" && !validCreditCode(code) {
		return fmt.Errorf("credit code %.40q of unit %s: want 18 characters with their check character (GB 32100), compare it with the unit's "+
			"certificate, or leave it out: %w", code, u.GetId(), ErrMalformed)
	}
	if p := u.GetProposal(); p != nil {
		if err := first(admitName("the agreement of "+u.GetId(), p.GetId()), checkRetention(p.GetRetention()), checkCustody(p.GetCustody())); err != nil {
			return err
		}
	}
	if u.GetEveryDays() > maxEveryDays {
		return fmt.Errorf("unit %s hands in every %d days, at most %d: %w", u.GetId(), u.GetEveryDays(), maxEveryDays, ErrMalformed)
	}
	if len(u.GetSealed()) > maxSealedUnit {
		return fmt.Errorf("unit %s with %d sealed bytes, at most %d: %w", u.GetId(), len(u.GetSealed()), maxSealedUnit, ErrTooLarge)
	}
	return nil
}

func admitUnitName(u *registrypb.Unit) error {
	if u.GetName() != "" {
		return admitName("unit "+u.GetId(), u.GetName())
	}
	if Scope(u.GetScope()) != Voluntary || len(u.GetSealed()) == 0 {
		return fmt.Errorf("unit %s has no name: only that of a natural person, who is voluntary, is sealed: %w", u.GetId(), ErrMalformed)
	}
	return nil
}

func admitUnitDates(u *registrypb.Unit, now int64) error {
	latest := max(u.GetNamedFromMillis(), u.GetFromMillis(), u.GetUntilMillis())
	if latest > now+unitClockMillis {
		return fmt.Errorf("unit %s: %s has not come yet, enter it when it has: %w", u.GetId(), dayOf(latest), ErrMalformed)
	}
	if until := u.GetUntilMillis(); until != 0 && until < u.GetFromMillis() {
		return fmt.Errorf("unit %s ends on %s, before it begins on %s: %w", u.GetId(), dayOf(until), dayOf(u.GetFromMillis()), ErrMalformed)
	}
	return nil
}

// admitSuccessors wants other units of the same authority that exist.
func (s *State) admitSuccessors(u *registrypb.Unit) error {
	if len(u.GetSuccessors()) > maxSuccessors || len(u.GetSuccessors()) > 0 && u.GetUntilMillis() == 0 {
		return fmt.Errorf("unit %s with %d successors: want at most %d, of a unit that ended: %w", u.GetId(), len(u.GetSuccessors()), maxSuccessors, ErrMalformed)
	}
	for _, id := range u.GetSuccessors() {
		successor, err := s.Unit(id)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
		if err != nil || id == u.GetId() || successor.GetAuthority() != u.GetAuthority() || successor.GetUntilMillis() != 0 {
			return fmt.Errorf("unit %s is succeeded by %.80q: want another unit of authority %s that exists, enter it first: %w",
				u.GetId(), id, u.GetAuthority(), ErrUnknownRegistrant)
		}
	}
	return nil
}

// admitChange says whether a version can follow on the present one, which is nil if the unit is not known.
func admitChange(known, u *registrypb.Unit) error {
	exists := known != nil && known.GetUntilMillis() == 0
	application, want := known.GetApplication(), u.GetApplication()
	possible := exists && want == application
	switch u.GetChange() {
	case UnitEntered:
		possible = want == "" && (!exists || known.GetVersion() == 0)
	case UnitCorrected, UnitProposed, UnitAgreed:
	case UnitWithdrawn:
		possible = known != nil && want == application // also of one that is no more
	case UnitRenamed:
		possible = possible && (u.GetName() == "" || u.GetName() != known.GetName())
	case UnitEnded:
		possible = possible && u.GetUntilMillis() != 0
	case UnitApplied:
		possible = exists && Scope(u.GetScope()) == Voluntary && (application == "" || application == ApplicationRefused) && want == ApplicationOpen
	case UnitApproved:
		possible = exists && application == ApplicationOpen && want == ApplicationApproved
	case UnitRefused:
		possible = exists && (application == ApplicationOpen || application == ApplicationApproved) && want == ApplicationRefused
	default:
		return fmt.Errorf("unit %s: change %.40q: %w", u.GetId(), u.GetChange(), ErrMalformed)
	}
	if !possible {
		return fmt.Errorf("unit %s cannot be %s: %s: %w", u.GetId(), u.GetChange(), standingOf(known), ErrUnitState)
	}
	return nil
}

// standingOf says what stands in the way of a change.
func standingOf(u *registrypb.Unit) string {
	switch {
	case u == nil:
		return "it is not in the register, enter it first"
	case u.GetUntilMillis() != 0:
		return "it ended on " + dayOf(u.GetUntilMillis())
	case Scope(u.GetScope()) == Voluntary:
		return "it is there, and its application: " + cmp.Or(u.GetApplication(), "none")
	default:
		return "it is there, in the scope " + u.GetScope() + ", which needs no application"
	}
}
