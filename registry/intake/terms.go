package intake

import (
	"strings"
	"time"

	"dengbei/registry/internal/beijing"
	"dengbei/registry/text/typed"
)

// Elements that terms are computed from, by their DA/T 46 names. The completion of a case (办件) has none there.
const (
	elementYear      = "年度"
	elementDate      = "日期"
	elementRetention = "保管期限"
	elementDigitised = "数字化对象形态"
	elementCompleted = "办结时间"
)

// Permanent is the retention term 永久.
const Permanent = -1

// Terms are what deadlines of a record are computed from, as its metadata says. What they do not say, or not in a known way, is zero.
type Terms struct {
	Formed      int       // year
	Retention   int       // years, or [Permanent]
	Digitised   bool      // a digital copy of holdings on paper or film
	CompletedAt time.Time // when the case was completed that it comes from
}

// Terms reads the terms of r.
func (r *Record) Terms() Terms {
	t := Terms{Digitised: r.element(elementDigitised) != "", CompletedAt: parseDay(r.element(elementCompleted))}
	if year, ok := typed.ParseYear(r.element(elementYear)); ok {
		t.Formed = year
	} else if day, ok := typed.ParseDate(r.element(elementDate)); ok {
		t.Formed = day.Year
	}
	if term := typed.StatedTerm(r.element(elementRetention)); term > 0 || term == typed.Permanent {
		t.Retention = int(term)
	}
	return t
}

func (r *Record) element(name string) string {
	for _, e := range r.Metadata {
		if e.Name == name {
			return strings.TrimSpace(e.Value)
		}
	}
	return ""
}

// parseDay returns the beginning of a date; zero if it is none.
func parseDay(s string) time.Time {
	if day, ok := typed.ParseDate(s); ok {
		return day.Start(beijing.Zone)
	}
	return time.Time{}
}

// completedAt returns when the first of the cases was completed that s holds, zero if it holds none.
func (s *Submission) completedAt() (first time.Time) {
	for i := range s.Records {
		if at := s.Records[i].Terms().CompletedAt; !at.IsZero() && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	return first
}
