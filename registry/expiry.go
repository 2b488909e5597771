package registry

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/internal/beijing"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// A retention rule counts ages, not versions, and keeps the first version of a period, not the last. So the date of a version is fixed
// when it is registered, and no flood of later ones can bring it forward.

// Limits of a retention rule. Apply rests on them: they never change.
const (
	MaxKeepDays   = 36_600
	MaxKeepWeeks  = 5_300
	MaxKeepMonths = 1_200
	MaxKeepYears  = 1_000
)

// checkRetention accepts nil, which is no rule.
func checkRetention(r *registrypb.RetentionRule) error {
	if r != nil && (r.GetDaily() == 0 || r.GetDaily() > MaxKeepDays || r.GetWeekly() > MaxKeepWeeks || r.GetMonthly() > MaxKeepMonths ||
		r.GetYearly() > MaxKeepYears) {
		return fmt.Errorf("retention rule of %d days, %d weeks, %d months and %d years: want 1 to %d days, and at most %d weeks, %d months and %d years: %w",
			r.GetDaily(), r.GetWeekly(), r.GetMonthly(), r.GetYearly(), MaxKeepDays, MaxKeepWeeks, MaxKeepMonths, MaxKeepYears, ErrMalformed)
	}
	return nil
}

// retentionOf returns the rule that binds a unit at an instant, or nil. One signed with a key that was replaced since does not: that may
// have been stolen.
func retentionOf(u *registrypb.Unit, r *registrypb.Registrant, millis int64) *registrypb.RetentionRule {
	a := Agreed(u, millis)
	if a.GetRetention() == nil || checkRetention(a.GetRetention()) != nil || !SignedBy(r, UnitAgreementStatement(u.GetId(), a), a.GetSignature()) {
		return nil
	}
	return a.GetRetention()
}

// KeptUntil returns until when, in milliseconds, a rule keeps a version. previous is the version before it, nil for the first.
func KeptUntil(rule *registrypb.RetentionRule, version, previous *registrypb.Record) int64 {
	at := time.UnixMilli(version.GetRegisteredAtMillis()).In(beijing.Zone)
	before := time.UnixMilli(previous.GetRegisteredAtMillis()).In(beijing.Zone)
	weekYear, week := at.ISOWeek()
	weekYearBefore, weekBefore := before.ISOWeek()
	newYear := previous == nil || at.Year() != before.Year()

	until := at.AddDate(0, 0, int(rule.GetDaily())).UnixMilli()
	if previous == nil || weekYear != weekYearBefore || week != weekBefore {
		until = max(until, at.AddDate(0, 0, 7*int(rule.GetWeekly())).UnixMilli())
	}
	if newYear || at.Month() != before.Month() {
		until = max(until, at.AddDate(0, int(rule.GetMonthly()), 0).UnixMilli())
	}
	if newYear {
		until = max(until, at.AddDate(int(rule.GetYearly()), 0, 0).UnixMilli())
	}
	return until
}

// expiry judges the versions of one series at an instant.
type expiry struct {
	rule    *registrypb.RetentionRule
	now     int64
	version func(number uint64) *registrypb.Record // nil for 0

	// settled is the newest version in force that is not lost and as old as the rule's days, 0 if there is none. Only earlier ones expire. So the
	// newest never does, and a bad version cannot displace the last good one before somebody has had those days to notice.
	settled uint64
}

func newExpiry(rule *registrypb.RetentionRule, now int64, newest uint64, version func(uint64) *registrypb.Record) expiry {
	e := expiry{rule: rule, now: now, version: version}
	latest := time.UnixMilli(now).In(beijing.Zone).AddDate(0, 0, -int(rule.GetDaily())).UnixMilli()
	for e.settled = newest; e.settled > 0; e.settled-- {
		if v := version(e.settled); StateOf(v) == life.Registered && !Lost(v) && v.GetRegisteredAtMillis() <= latest {
			break
		}
	}
	return e
}

// check returns why the content of a version has to stay.
func (e expiry) check(r *registrypb.Record) Result {
	if refused := step(r, life.Destroy, life.Holds{life.Appraised: true, life.Waited: true, life.Free: !Held(r)}); refused.Reject != RejectNone {
		return refused
	}
	if Lost(r) {
		return refuse(RejectWaiting, "record %s is lost, and only officers may have what is left of it deleted", r.GetNumber())
	}
	if r.GetVersion() == 0 || r.GetVersion() >= e.settled || keptBeyond(r, e.now) || KeptUntil(e.rule, r, e.version(r.GetVersion()-1)) > e.now {
		return refuse(RejectWaiting, "version %d of series %q, record %s, has not expired", r.GetVersion(), r.GetSeries(), r.GetNumber())
	}
	return Result{}
}

// checkExpiry checks an order of expiry by the registry's own time, and returns its records.
func (t *tx) checkExpiry(repository *registrypb.Repository, c *registrypb.ReleaseRecords) ([]*registrypb.Record, Result) {
	if repository.GetSeries() == nil {
		return nil, refuse(RejectUnknownRepository, "order %x: repository %s is for no series, and nothing in it expires", c.GetId(), repository.GetId())
	}
	if len(c.GetRecords()) == 0 {
		return nil, refuse(RejectMalformed, "order %x of %s names no version", c.GetId(), c.GetAuthority())
	}
	unit, name := repository.GetSeries().GetUnit(), repository.GetSeries().GetName()
	u, _ := load(t, key(keyUnit, unit), &registrypb.Unit{})
	registrant, _ := load(t, key(keyRegistrant, unit), &registrypb.Registrant{})
	rule := retentionOf(u, registrant, t.meta.now)
	if rule == nil {
		return nil, refuse(RejectNoAgreement, "order %x: unit %s has signed no retention rule that binds now", c.GetId(), unit)
	}
	series, _ := load(t, seriesKey(unit, name), &registrypb.Series{})
	e := newExpiry(rule, t.meta.now, series.GetVersions(), func(number uint64) *registrypb.Record {
		if seq, ok := t.get(versionKey(unit, name, number)); ok {
			return t.record(decodeCount(seq))
		}
		return nil
	})
	for number := series.GetVersions(); number > 0 && len(c.GetMoved()) > 0; number-- { // each version has a snapshot of its own, which stays
		v := e.version(number)
		named := slices.ContainsFunc(c.GetRecords(), func(x *registrypb.ReleasedRecord) bool { return x.GetSeq() == v.GetSeq() })
		moved := slices.ContainsFunc(c.GetMoved(), func(x *registrypb.MovedSnapshot) bool { return x.GetFrom() == v.GetSnapshot() })
		if moved && !named && StateOf(v) != life.Destroyed {
			return nil, refuse(RejectMalformed, "order %x moves the snapshot of record %s, which stays", c.GetId(), v.GetNumber())
		}
	}
	return t.orderedRecords(c, e.check)
}

// admitExpiry wants a retention rule to have stood for the waiting time before anything expires by it, like an approved appraisal.
func (s *State) admitExpiry(c *registrypb.ReleaseRecords, now int64) error {
	if c.GetTerms().GetReason() != registrypb.OrderReason_ORDER_REASON_EXPIRY {
		return nil
	}
	if n := len(c.GetRecords()); n > MaxAppraised {
		return fmt.Errorf("expiry of %d versions, at most %d in one order: %w", n, MaxAppraised, ErrTooLarge)
	}
	repository, err := s.Repository(c.GetManifest().GetRepository())
	if errors.Is(err, ErrNotFound) || err == nil && repository.GetSeries() == nil {
		return nil // Apply refuses it
	}
	if err != nil {
		return err
	}
	return s.ruleHasWaited(repository.GetSeries().GetUnit(), now)
}

func (s *State) ruleHasWaited(unit string, now int64) error {
	entries, err := s.UnitVersions(unit)
	if err != nil || len(entries) == 0 {
		return err
	}
	rule, since := entries[len(entries)-1].GetAgreement().GetRetention(), now
	for _, u := range slices.Backward(entries) {
		if !proto.Equal(u.GetAgreement().GetRetention(), rule) {
			break
		}
		since = u.GetRegisteredAtMillis()
	}
	if from := since + s.wait.Milliseconds(); rule != nil && from > now {
		return fmt.Errorf("the retention rule of %s counts from %s (disposal_wait): %w", unit, FormatTime(from), ErrDisposalWaits)
	}
	return nil
}

// Expired returns the versions of a series whose content may go by the registry's time, oldest first.
func (s *State) Expired(unit, name string) ([]*registrypb.Record, error) {
	u, err := s.Unit(unit)
	if err != nil {
		return nil, err
	}
	registrant, err := s.Registrant(unit)
	if err != nil {
		return nil, err
	}
	now := s.NowMillis()
	rule := retentionOf(u, registrant, now)
	if rule == nil {
		return nil, nil
	}
	if err := s.ruleHasWaited(unit, now); errors.Is(err, ErrDisposalWaits) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	versions, err := s.Versions(unit, name, 0, 0)
	if err != nil {
		return nil, err
	}
	e := newExpiry(rule, now, uint64(len(versions)), func(number uint64) *registrypb.Record {
		if number == 0 {
			return nil
		}
		return versions[number-1]
	})
	return slices.DeleteFunc(slices.Clone(versions), func(r *registrypb.Record) bool { return e.check(r).Reject != RejectNone }), nil
}
