package config

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"dengbei/node/internal/host/beijing"
)

// slowestLink is the least that a link may be limited to: below it streams break off for silence.
const slowestLink = 64 << 10

// Link limits what off-site copies may take of the lines to other centres, in both directions each. Restores and recoveries are never held up.
// Of the rules without a centre, and of those for one centre, the first holds whose days and hours fit.
type Link struct {
	// Centre is the code of the centre at the other end. Empty: all lines together.
	Centre string `yaml:"centre"`

	// Days are those of the week, from 1 for Monday to 7, such as 1-5. Empty: all.
	Days string `yaml:"days"`

	// Hours are in UTC+8, such as 8-18. Empty: all.
	Hours string `yaml:"hours"`

	// BytesPerSecond is the limit, at least 65536.
	BytesPerSecond int64 `yaml:"bytes_per_second"`

	// Closed says that nothing is copied then.
	Closed bool `yaml:"closed"`
}

// Fits reports whether the rule is for an instant.
func (l Link) Fits(at time.Time) bool {
	at = at.In(beijing.Zone)
	from, until, err := span(l.Days, 1, 7)
	day := (int(at.Weekday())+6)%7 + 1
	if err != nil || l.Days != "" && !between(day, from, until) {
		return false
	}
	from, until, err = hoursOf(l.Hours)
	return err == nil && (from == until || between(at.Hour(), from, until-1))
}

// between reports whether n lies in a span that may go over the end, such as from 20 to 5.
func between(n, from, until int) bool {
	if from <= until {
		return from <= n && n <= until
	}
	return n >= from || n <= until
}

// hoursOf reads hours such as 20-6: the first, and the one after the last. Equal ones stand for the whole day.
func hoursOf(s string) (from, until int, err error) {
	if s == "" {
		return 0, 0, nil
	}
	if !strings.Contains(s, "-") {
		return 0, 0, fmt.Errorf("hours %q, want two hours such as 20-6", s)
	}
	if from, until, err = span(s, 0, 24); err != nil || from == 24 {
		return 0, 0, fmt.Errorf("hours %q, want two hours such as 20-6", s)
	}
	return from, until % 24, nil
}

// span reads a number or two, such as 6 or 1-5.
func span(s string, low, high int) (from, until int, err error) {
	if s == "" {
		return 0, 0, nil
	}
	a, b, two := strings.Cut(s, "-")
	if from, err = strconv.Atoi(a); err == nil {
		if until = from; two {
			until, err = strconv.Atoi(b)
		}
	}
	if err == nil && (from < low || from > high || until < low || until > high) {
		err = strconv.ErrRange
	}
	return from, until, err
}

func (l Link) validate() error {
	if l.Centre != "" && !code.MatchString(l.Centre) {
		return invalid("centre", "centre %q is not a six-digit GB/T 2260 code", l.Centre)
	}
	if _, _, err := span(l.Days, 1, 7); err != nil {
		return invalid("days", "days %q, want days of the week such as 1-5, Monday is 1", l.Days)
	}
	if _, _, err := hoursOf(l.Hours); err != nil {
		return invalid("hours", "%v", err)
	}
	switch {
	case l.Closed && l.BytesPerSecond != 0:
		return invalid("closed", "closed and bytes_per_second %d: give one of them", l.BytesPerSecond)
	case !l.Closed && l.BytesPerSecond < slowestLink:
		return invalid("bytes_per_second", "bytes_per_second %d, want at least %d, or closed: true", l.BytesPerSecond, slowestLink)
	}
	return nil
}

// Quota bounds what this centre keeps for another one.
type Quota struct {
	// Owner is the code of the other centre. Empty: each that has no quota of its own.
	Owner string `yaml:"owner"`

	// Bytes is how large its repositories may be here together. A backup that would make them larger is not fetched.
	Bytes int64 `yaml:"bytes"`
}

// QuotaOf returns how much may be kept for a centre, 0 for no limit.
func (c Config) QuotaOf(owner string) int64 {
	var others int64
	for _, q := range c.Quotas {
		switch q.Owner {
		case owner:
			return q.Bytes
		case "":
			others = q.Bytes
		}
	}
	return others
}

func validateQuotas(all []Quota) error {
	seen := map[string]bool{}
	for i, q := range all {
		switch {
		case q.Owner != "" && !code.MatchString(q.Owner):
			return invalid(fmt.Sprint(i, ".owner"), "owner %q is not a six-digit GB/T 2260 code", q.Owner)
		case seen[q.Owner]:
			return invalid(fmt.Sprint(i, ".owner"), "owner %q has two", q.Owner)
		case q.Bytes <= 0:
			return invalid(fmt.Sprint(i, ".bytes"), "bytes %d of owner %q: want more than 0; end the agreement if nothing is to be kept", q.Bytes, q.Owner)
		}
		seen[q.Owner] = true
	}
	return nil
}
