package typed

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Date is a day, or as much of it as is known: Day, or Month and Day, may be zero.
type Date struct{ Year, Month, Day int }

// String is "2024-03-05", "2024-03" or "2024", and "" for the zero Date.
func (d Date) String() string {
	switch {
	case d.Year == 0:
		return ""
	case d.Month == 0:
		return strconv.Itoa(d.Year)
	case d.Day == 0:
		return fmt.Sprintf("%d-%02d", d.Year, d.Month)
	}
	return fmt.Sprintf("%d-%02d-%02d", d.Year, d.Month, d.Day)
}

// Start returns when the day, month or year begins.
func (d Date) Start(zone *time.Location) time.Time {
	return time.Date(d.Year, time.Month(max(d.Month, 1)), max(d.Day, 1), 0, 0, 0, 0, zone)
}

func (d Date) valid() bool {
	return isYear(d.Year) && d.Month <= 12 && (d.Day == 0 || d.Month > 0 && d.Start(time.UTC).Day() == d.Day)
}

// firstYear is that of the Ming dynasty. Hardly any record is older, so an earlier year is a slip of the keyboard.
const firstYear = 1368

func isYear(n int) bool { return n >= firstYear && n <= 9999 }

// emptyDate matches a date without digits or of zeros, and those that FoxPro, Access, Excel, SQL Server, .NET and Unix store for none.
var emptyDate = regexp.MustCompile(`^(?:[-/.: 0]*|1970[-/]0?1[-/]0?1[ T]0?8:00:00.*|(?:` +
	`1899123[01]|1899[-/.年]12[-/.月]3[01]日?|12/3[01]/1899|9999[-/.]?12[-/.]?31|0?1/0?1/1900|` +
	`(?:1900|1753|0001|0100)(?:010[01]|[-/.年]0?1[-/.月]0?[01]日?))(?:[ T][^-~至到]*|0{6})?)$`)

// IsEmptyDate reports what databases write where there is no date, such as 1899-12-30 or 0000-00-00.
func IsEmptyDate(s string) bool {
	return s != "0" && emptyDate.MatchString(strings.TrimSpace(Narrow(s)))
}

// hasIllegibleYear reports a date such as 194□0000 (DA/T 18).
func hasIllegibleYear(s string) bool {
	before, _, found := strings.Cut(strings.TrimLeft(s, "[ "), "□")
	return found && len(before) < 4
}

// maxValueBytes is more than any date, count or term takes.
const maxValueBytes = 128

var (
	timeOfDay = regexp.MustCompile(`(?i)(?:[ T]+|(日) *)(?:上午|下午)? *[0-9]{1,2}[:时点][0-9:.分秒]* *(?:[AP]M|Z|[+-][0-9:]{2,5})?$`)
	weekday   = regexp.MustCompile(`[ ,(]*(?:星期|周)[一二三四五六日天]\)?$`)
	digitDate = regexp.MustCompile(`^([0-9]{4})(?:([0-9]{2})(?:([0-9]{2})(?:T?[0-2][0-9][0-5][0-9](?:[0-5][0-9])?Z?)?)?)?$`)
	yearFirst = regexp.MustCompile(`^([0-9]{4})(?:[-/.年 ]+([0-9]{1,2})(?:[-/.月 ]+([0-9]{1,2}))?)? *(?:[年月日号.]|月份)?$`)
	yearLast  = regexp.MustCompile(`^([0-9]{1,2})[-/.]([0-9]{1,2})[-/.]([0-9]{4})$`)
	dateRange = regexp.MustCompile(`^(.{4,}?) *(?:[-~至到]|--) *([0-9]{4}.*)$`)
	dateSigns = strings.NewReplacer("。", ".", "·", ".", "、", ".", "—", "-", "–", "-", `\`, "/", "□", "0", "元月", "1月", "[", "", "]", "")
)

// ParseDate reads 20240305, 2024-03-05, 2024.3.5, 2024年3月5日, 二〇二四年三月五日 or 民国三十六年五月, with or without a time of day. Zeros stand for an unknown
// month or day (DA/T 18). Of a period it returns the beginning. 3/5/2024 and 120305 are ambiguous and refused, as is what [IsEmptyDate].
func ParseDate(s string) (Date, bool) {
	if len(s) > maxValueBytes || IsEmptyDate(s) || hasIllegibleYear(s) {
		return Date{}, false
	}
	s = strings.TrimSpace(Narrow(s))
	if d, ok := oneDate(s); ok { // most are
		return d, true
	}
	s = commonEra(arabic(dateSigns.Replace(weekday.ReplaceAllString(s, ""))))
	if d, ok := oneDate(weekday.ReplaceAllString(timeOfDay.ReplaceAllString(s, "$1"), "")); ok {
		return d, true
	}
	for _, layout := range []string{"2-Jan-2006", "2 Jan 2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006"} {
		if at, err := time.Parse(layout, s); err == nil && isYear(at.Year()) {
			return Date{at.Year(), int(at.Month()), at.Day()}, true
		}
	}
	if m := dateRange.FindStringSubmatch(s); m != nil {
		if _, ok := oneDate(m[2]); ok {
			return oneDate(m[1])
		}
	}
	start, _, ok := ParsePeriod(s)
	return start, ok
}

func oneDate(s string) (Date, bool) {
	var d Date
	if m := digitDate.FindStringSubmatch(s); m != nil {
		d = Date{number(m[1]), number(m[2]), number(m[3])}
		if _, err := time.Parse("060102", s); err == nil && d.Year < 2000 { // 190506 is more likely in 2019 than in 1905
			return Date{}, false
		}
	} else if m := yearFirst.FindStringSubmatch(s); m != nil {
		d = Date{number(m[1]), number(m[2]), number(m[3])}
	} else if m := yearLast.FindStringSubmatch(s); m != nil {
		if a, b := number(m[1]), number(m[2]); min(a, b) > 0 && (a == b || max(a, b) > 12) {
			d = Date{number(m[3]), min(a, b), max(a, b)}
		}
	}
	if !d.valid() {
		return Date{}, false
	}
	return d, true
}

// ParseYear reads 2024, 2024年, 2024年度, 二〇二四 or 民国三十六年.
func ParseYear(s string) (int, bool) {
	s = strings.TrimSuffix(strings.TrimSuffix(commonEra(arabic(Compact(s))), "度"), "年")
	if n, ok := ParseCount(s); ok && isYear(n) {
		return n, true
	}
	return 0, false
}
