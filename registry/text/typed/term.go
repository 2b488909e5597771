package typed

import (
	"regexp"
	"strconv"
	"strings"
)

// Term is a retention term (保管期限): a number of years, or one of the constants. Zero is none.
type Term int

// Terms that are no number of years.
const (
	Permanent Term = -1 // 永久
	Long      Term = -2 // 长期, as until 2006 and in courts
	Short     Term = -3 // 短期

	// AfterEvent starts or ends with an event, as 合同终止后10年. It cannot be counted from the date of a record.
	AfterEvent Term = -4

	// Ambiguous is a number that may be a database's code and no count of years, as 1 is for 永久 in many archive programs.
	Ambiguous Term = -5
)

// String is 永久, 长期, 短期, 事件发生后起算, 代码待核 or as 30年, and "" for zero.
func (t Term) String() string {
	switch t {
	case 0:
		return ""
	case Permanent:
		return "永久"
	case Long:
		return "长期"
	case Short:
		return "短期"
	case AfterEvent:
		return "事件发生后起算"
	case Ambiguous:
		return "代码待核"
	}
	return strconv.Itoa(int(t)) + "年"
}

var (
	termYears = regexp.MustCompile(`^(?:定期|长期|短期)?D?0?([1-9][0-9]{0,2})年?(?:定期|期)?$`)
	termEvent = regexp.MustCompile(`\pL.+[后後起+].*[0-9两半]个?[年月]|[0-9]年.*\pL[后後起]|起算|期满|届满|到期|终止|终了|结束|解除|报废|注销|失效|离职|寿命|存续|有效期|使用期|^直?至\pL`)
	termCode  = regexp.MustCompile(`^-?[0-9]+$`)
	termNoise = strings.NewReplacer("(", "", ")", "", "【", "", "】", "", "[", "", "]", "", "-", "", ":", "", "保存", "", "保管", "", "長", "长")
)

// ParseTerm reads a retention term as in 国家档案局令第8号 or DA/T 13: 永久, Y, 30年, 定期（30年）, 三十年, D30 or 30.
// One such as 合同终止后10年 is [AfterEvent].
func ParseTerm(s string) (Term, bool) {
	if len(s) > maxValueBytes {
		return 0, false
	}
	switch s = termNoise.Replace(strings.ToUpper(Compact(s))); s {
	case "永久", "永", "Y", "YJ", "永久Y", "Y永久":
		return Permanent, true
	case "长期", "长":
		return Long, true
	case "短期", "短":
		return Short, true
	case Ambiguous.String():
		return Ambiguous, true
	}
	m := termYears.FindStringSubmatch(arabic(s))
	switch {
	case m != nil:
		return Term(number(m[1])), true
	case !termEvent.MatchString(arabic(s)):
		return 0, false
	case strings.Contains(s, "永久"):
		return Permanent, true
	}
	return AfterEvent, true
}

// StatedTerm is [ParseTerm] for a value in a description, which may come from a database. A number that does not say that it counts
// years is [Ambiguous], except for the usual terms 10 and 30. It returns zero for what is no term.
func StatedTerm(s string) Term {
	term, ok := ParseTerm(s)
	if bare := Compact(s); termCode.MatchString(bare) && (!ok || bare[0] == '-') { // such as 0, 9999 and -10
		return Ambiguous
	}
	if term <= 0 || term == 10 || term == 30 || strings.Contains(s, "年") {
		return term
	}

	// D15 is the form of DA/T 13, but programs also number their few terms D1, D2 and so on.
	const mostCodes = 4
	if term > mostCodes && strings.ContainsAny(Narrow(s), "Dd期") {
		return term
	}
	return Ambiguous
}
