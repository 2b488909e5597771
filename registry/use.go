package registry

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// UseIDBytes is the length of the ID of a request for use, and of a restore. It begins with the time, as that of a verification does.
const UseIDBytes = VerificationIDBytes

// MaxRestoredRecords is how many records a restore may name: each gets an event. Of a larger one the records' histories say nothing.
const MaxRestoredRecords = 1000

// What a leader admits about use.
const (
	maxUseText        = 32 << 10                      // sealed bytes of a request, a decision, or either half of a restore
	maxUseWaitMillis  = 90 * 24 * 60 * 60 * 1000      // until a request is decided on
	maxUseValidMillis = 5 * 366 * 24 * 60 * 60 * 1000 // of an approval
)

func useKey(centre string, id []byte) []byte     { return key(keyUse, centre, id) }
func restoreKey(centre string, id []byte) []byte { return key(keyRestore, centre, id) }

// ofUse returns the request that a command is about, for a centre that is a member.
func (t *tx) ofUse(centre string, id []byte) (*registrypb.Use, Result) {
	if len(id) != UseIDBytes || !validCode(centre) {
		return nil, refuse(RejectMalformed, "request for use %x at %q", id, centre)
	}
	if _, ok := t.member(centre); !ok {
		return nil, refuse(RejectNotMember, "request for use %x at %s", id, centre)
	}
	b, ok := t.get(useKey(centre, id))
	if !ok {
		return nil, refuse(RejectUnknownUse, "request for use %x at %s", id, centre)
	}
	u, err := decode("request for use", b, &registrypb.Use{})
	if err != nil {
		halt("read the state", err)
	}
	return u, Result{}
}

func (t *tx) requestUse(c *registrypb.Use) Result {
	_, known := t.ofUse(c.GetCentre(), c.GetId())
	switch {
	case known.Reject == RejectNone: // a retry after a lost reply
		return Result{Existing: true}
	case known.Reject != RejectUnknownUse:
		return known
	}
	if len(c.GetRequest()) == 0 || len(c.GetRequestedBy()) != sha256.Size || !validMillis(c.GetExpiresAtMillis()) ||
		c.GetExpiresAtMillis() <= t.meta.now ||
		c.GetRequestedAtMillis() != 0 || c.GetDecision() != nil || c.GetRestores() != 0 {
		return refuse(RejectMalformed, "request for use %x at %s", c.GetId(), c.GetCentre())
	}
	u := proto.CloneOf(c)
	u.RequestedAtMillis = t.meta.now
	t.set(useKey(u.GetCentre(), u.GetId()), marshal(u))
	t.set(key(keyUseWaiting, u.GetCentre(), u.GetId()), []byte{})
	return Result{}
}

// decideUse takes one decision about a request, and after an approval its withdrawal.
func (t *tx) decideUse(c *registrypb.DecideUse) Result {
	u, refused := t.ofUse(c.GetCentre(), c.GetId())
	if refused.Reject != RejectNone {
		return refused
	}
	if len(c.GetDecidedBy()) != sha256.Size || len(c.GetSealed()) == 0 || c.GetDecidedAtMillis() != 0 ||
		c.GetApproved() && (!validMillis(c.GetUntilMillis()) || c.GetUntilMillis() <= t.meta.now || c.GetRestores() == 0) {
		return refuse(RejectMalformed, "decision on request for use %x", c.GetId())
	}
	if bytes.Equal(u.GetDecision().GetSealed(), c.GetSealed()) { // a retry after a lost reply
		return Result{Existing: true}
	}
	if refused := mayDecideUse(u, c, t.meta.now); refused.Reject != RejectNone {
		return refused
	}
	u.Decision = proto.CloneOf(c)
	u.Decision.DecidedAtMillis = t.meta.now
	t.set(useKey(u.GetCentre(), u.GetId()), marshal(u))
	t.remove(key(keyUseWaiting, u.GetCentre(), u.GetId()))
	return Result{}
}

func mayDecideUse(u *registrypb.Use, c *registrypb.DecideUse, now int64) Result {
	switch before := u.GetDecision(); {
	case before != nil && (!before.GetApproved() || c.GetApproved()):
		return refuse(RejectUseDecided, "request for use %x", c.GetId())
	case before == nil && now >= u.GetExpiresAtMillis():
		return refuse(RejectUseExpired, "request for use %x", c.GetId())
	case c.GetApproved() && bytes.Equal(c.GetDecidedBy(), u.GetRequestedBy()):
		return refuse(RejectUseOwn, "request for use %x", c.GetId())
	}
	return Result{}
}

// MayDecideUse returns the refusal that the registry would give to a decision on a request at an instant, or nil.
func MayDecideUse(u *registrypb.Use, c *registrypb.DecideUse, atMillis int64) error {
	return mayDecideUse(u, c, atMillis).Err()
}

// putRestore keeps that a restore has begun, which takes one off what was approved, and what came of it. The first outcome stays.
func (t *tx) putRestore(c *registrypb.Restore) Result {
	if len(c.GetId()) != UseIDBytes || !validCode(c.GetCentre()) || len(c.GetOrder()) == 0 || !validMillis(c.GetBeganAtMillis()) ||
		c.GetBeganAtMillis() == 0 ||
		!validMillis(c.GetEndedAtMillis()) || (len(c.GetOutcome()) == 0) != (c.GetEndedAtMillis() == 0) {
		return refuse(RejectMalformed, "restore %x at %q", c.GetId(), c.GetCentre())
	}
	if _, ok := t.member(c.GetCentre()); !ok {
		return refuse(RejectNotMember, "restore %x at %s", c.GetId(), c.GetCentre())
	}
	k := restoreKey(c.GetCentre(), c.GetId())
	if b, ok := t.get(k); ok {
		r, err := decode("restore", b, &registrypb.Restore{})
		if err != nil {
			halt("read the state", err)
		}
		if len(c.GetOutcome()) == 0 || len(r.GetOutcome()) > 0 {
			return Result{Existing: true}
		}
		r.Outcome, r.EndedAtMillis = c.GetOutcome(), c.GetEndedAtMillis()
		t.set(k, marshal(r))
		return Result{}
	}
	for _, seq := range c.GetRecords() {
		if r, ok := t.findRecord(seq); !ok || t.centreOf(r.GetAuthority()) != c.GetCentre() {
			return refuse(RejectUnknownRecord, "restore %x at %s of position %d", c.GetId(), c.GetCentre(), seq)
		}
	}
	if refused := t.spendUse(c); refused.Reject != RejectNone {
		return refused
	}
	t.set(k, marshal(c))
	kind := life.Restored
	if c.GetDrill() {
		kind = life.Drilled
	}
	for _, seq := range c.GetRecords() {
		t.addEvent(&registrypb.Event{Id: c.GetId(), Kind: string(kind), Centre: c.GetCentre(), AtMillis: c.GetBeganAtMillis(), Seq: seq})
	}
	return Result{}
}

// spendUse takes a restore off the approval under which it begins, if it needs one.
func (t *tx) spendUse(c *registrypb.Restore) Result {
	if len(c.GetUse()) == 0 {
		return Result{}
	}
	u, refused := t.ofUse(c.GetCentre(), c.GetUse())
	if refused.Reject == RejectNone {
		refused = mayRestore(u, t.meta.now)
	}
	if refused.Reject != RejectNone {
		return refused
	}
	if Suspended(u, t.guard(u.GetCentre()).GetBreakIns()) {
		return refuse(RejectUseNotApproved, "request for use %x was approved during a break-in", u.GetId())
	}
	if u.GetRestores() >= u.GetDecision().GetRestores() {
		return refuse(RejectUseSpent, "request for use %x", u.GetId())
	}
	u.Restores++
	t.set(useKey(u.GetCentre(), u.GetId()), marshal(u))
	return Result{}
}

func mayRestore(u *registrypb.Use, now int64) Result {
	switch d := u.GetDecision(); {
	case !d.GetApproved():
		return refuse(RejectUseNotApproved, "request for use %x", u.GetId())
	case now >= d.GetUntilMillis():
		return refuse(RejectUseExpired, "request for use %x", u.GetId())
	}
	return Result{}
}

// MayRestore says whether a restore that has begun under a request may go on at an instant. The error matches that of the refusal that the
// registry would give to a new one.
func MayRestore(u *registrypb.Use, atMillis int64) error { return mayRestore(u, atMillis).Err() }

func (s *State) admitUse(c *registrypb.Use, now int64) error {
	if n := len(c.GetRequest()); n > maxUseText {
		return fmt.Errorf("request for use of %d sealed bytes, at most %d: %w", n, maxUseText, ErrTooLarge)
	}
	if c.GetExpiresAtMillis() > now+maxUseWaitMillis {
		return fmt.Errorf("request for use that waits for more than %d days: %w", maxUseWaitMillis/(24*60*60*1000), ErrMalformed)
	}
	return s.admitCode(c.GetCentre())
}

func (s *State) admitUseDecision(c *registrypb.DecideUse, now int64) error {
	if n := len(c.GetSealed()); n > maxUseText {
		return fmt.Errorf("decision on a request for use of %d sealed bytes, at most %d: %w", n, maxUseText, ErrTooLarge)
	}
	if c.GetUntilMillis() > now+maxUseValidMillis {
		return fmt.Errorf("approval of a request for use for more than five years: %w", ErrMalformed)
	}
	return s.admitCode(c.GetCentre())
}

func (s *State) admitRestore(c *registrypb.Restore) error {
	if n := max(len(c.GetOrder()), len(c.GetOutcome())); n > maxUseText {
		return fmt.Errorf("restore with %d sealed bytes, at most %d: %w", n, maxUseText, ErrTooLarge)
	}
	if n := len(c.GetRecords()); n > MaxRestoredRecords {
		return fmt.Errorf("restore that names %d records, at most %d: %w", n, MaxRestoredRecords, ErrTooLarge)
	}
	return s.admitCode(c.GetCentre())
}

// Use returns a request for use at a centre by its ID.
func (r *Reader) Use(centre string, id []byte) (*registrypb.Use, error) {
	if !validCode(centre) || len(id) != UseIDBytes {
		return nil, fmt.Errorf("request for use %x: %w", id, ErrNotFound)
	}
	return one(r, fmt.Sprintf("request for use %x", id), useKey(centre, id), &registrypb.Use{})
}

// Restore returns a restore at a centre by its ID.
func (r *Reader) Restore(centre string, id []byte) (*registrypb.Restore, error) {
	if !validCode(centre) || len(id) != UseIDBytes {
		return nil, fmt.Errorf("restore %x: %w", id, ErrNotFound)
	}
	return one(r, fmt.Sprintf("restore %x", id), restoreKey(centre, id), &registrypb.Restore{})
}

// Uses gives the requests for use at a centre to f, oldest first, from the one behind the ID after on (nil = the first), until f returns
// false. With waiting only those that wait for a decision, or have waited too long.
func (r *Reader) Uses(centre string, after []byte, waiting bool, f func(*registrypb.Use) bool) error {
	kind := byte(keyUse)
	if waiting {
		kind = keyUseWaiting
	}
	return r.behind(kind, centre, after, func(db keyReader, id, b []byte) (more bool, err error) {
		if waiting {
			if b, err = read(db, useKey(centre, id)); err != nil {
				return false, err
			}
		}
		u, err := decode("request for use", b, &registrypb.Use{})
		return err == nil && f(u), err
	})
}

// Restores is [Reader.Uses] for restores.
func (r *Reader) Restores(centre string, after []byte, f func(*registrypb.Restore) bool) error {
	return r.behind(keyRestore, centre, after, func(_ keyReader, _, b []byte) (bool, error) {
		x, err := decode("restore", b, &registrypb.Restore{})
		return err == nil && f(x), err
	})
}

// behind scans what a centre has under one kind of key, which ends with an ID.
func (r *Reader) behind(kind byte, centre string, after []byte, f func(db keyReader, id, v []byte) (bool, error)) error {
	if !validCode(centre) {
		return nil
	}
	var from []byte
	if after != nil {
		from = append(key(kind, centre, after), 0)
	}
	err := r.at(func(db keyReader) error {
		return scan(db, key(kind, centre), from, func(k, v []byte) (bool, error) { return f(db, bytes.Clone(k[1+len(centre):]), v) })
	})
	if err != nil {
		return fmt.Errorf("use at %s: %w", centre, err)
	}
	return nil
}
