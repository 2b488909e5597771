package typed

import (
	"regexp"
	"strconv"
	"strings"
)

var (
	republicYear = regexp.MustCompile(`(?:中[华華])?民[国國]? *(元|[1-9][0-9]?|1[0-9]{2})([^0-9]|$)`)
	shortEndYear = regexp.MustCompile(`([-~至到]) *([0-9]{1,3}年)`)
	yearTwice    = regexp.MustCompile(`([0-9]{4})(年?) *\((?:公元)?([0-9]{4})年?\)`)
	// A season, or a day of the lunar calendar, gives only the year.
	notGregorian = regexp.MustCompile(`年(?:[春夏秋冬]|[农農阴陰旧舊正腊臘闰閏]|[0-9]+月初)[^-~至到]*`)
)

// commonEra rewrites the years of the Republic (民国) in a text with Arabic numerals. Its first year is 1912.
func commonEra(s string) string {
	if !strings.Contains(s, "民") {
		return s
	}
	s = republicYear.ReplaceAllStringFunc(shortEndYear.ReplaceAllString(s, "${1}民国$2"), func(year string) string {
		m := republicYear.FindStringSubmatch(year)
		return strconv.Itoa(1911+max(number(m[1]), 1)) + m[2]
	})
	if m := yearTwice.FindStringSubmatch(s); m != nil && m[1] == m[3] {
		s = strings.Replace(s, m[0], m[1]+m[2], 1)
	}
	return notGregorian.ReplaceAllString(s, "年")
}

var (
	periodSign     = regexp.MustCompile(` *起?[-~至到]+ *`)
	endWithoutYear = regexp.MustCompile(`^([0-9]{1,2})(?:[/.月]([0-9]{1,2}))?([月日]?)$`)
)

// ParsePeriod reads 2019-2023, 1985.1-1985.12, 2023年1至3月 or 2023.1.1-1.31, and returns its beginning and the year in which it ends.
// A single date is no period.
func ParsePeriod(s string) (start Date, lastYear int, ok bool) {
	if len(s) > maxValueBytes || hasIllegibleYear(s) {
		return Date{}, 0, false
	}
	s = commonEra(arabic(dateSigns.Replace(strings.TrimSuffix(strings.TrimSpace(Narrow(s)), "止"))))
	for _, at := range periodSign.FindAllStringIndex(s, -1) {
		from, to := s[:at[0]], s[at[1]:]
		if start, ok = oneDate(from); !ok {
			continue
		}
		if end, ok := oneDate(to); ok && end.Year >= start.Year {
			return start, end.Year, true
		}
		m := endWithoutYear.FindStringSubmatch(to)
		if m == nil || start.Month == 0 || strings.Contains(from, "-") {
			continue
		}
		end := Date{start.Year, number(m[1]), number(m[2])}
		if start.Day > 0 && m[2] == "" && m[3] != "月" {
			end.Month, end.Day = start.Month, end.Month
		}
		if end.Month < start.Month {
			end.Year++
		}
		if end.valid() {
			return start, end.Year, true
		}
	}
	return Date{}, 0, false
}
