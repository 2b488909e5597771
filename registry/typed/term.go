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
)

// String is 永久, 长期, 短期 or as 30年, and "" for zero.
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
	}
	return strconv.Itoa(int(t)) + "年"
}

var (
	termYears = regexp.MustCompile(`^(?:定期|长期|短期)?D?0?([1-9][0-9]{0,2})年?(?:定期|期)?$`)
	termNoise = strings.NewReplacer("(", "", ")", "", "【", "", "】", "", "[", "", "]", "", "-", "", ":", "", "保存", "", "保管", "", "長", "长")
)

// ParseTerm reads a retention term as in 国家档案局令第8号 or DA/T 13: 永久, Y, 30年, 定期（30年）, 三十年, D30 or 30.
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
	}
	m := termYears.FindStringSubmatch(arabic(s))
	if m == nil {
		return 0, false
	}
	return Term(number(m[1])), true
}
