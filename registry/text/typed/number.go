package typed

import (
	"regexp"
	"strconv"
	"strings"
)

// number reads digits that a pattern has matched; 0 for none.
func number(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

var count = regexp.MustCompile(`^(?:共计?|合计)?([0-9]{1,15}|[0-9]{1,3}(?:,[0-9]{3}){1,4})(?:\.0+)?(?:[页頁件卷份张个册盒条人]|\([页件卷]\))?$`)

// ParseCount reads a whole number that is not negative: 12, 1,200, 2.00, 12页 or 共3件.
func ParseCount(s string) (int, bool) {
	if n, err := strconv.ParseUint(s, 10, 31); err == nil {
		return int(n), true
	}
	m := count.FindStringSubmatch(Compact(s))
	if m == nil {
		return 0, false
	}
	n, err := strconv.Atoi(strings.ReplaceAll(m[1], ",", ""))
	return n, err == nil
}

// ParseOrdinal reads the number of a class: 4, 四 or 第四类.
func ParseOrdinal(s string) (int, bool) {
	return ParseCount(arabic(strings.Trim(Compact(s), "第类部分、.()")))
}

var (
	numerals      = regexp.MustCompile(`[〇○零一二三四五六七八九十廿卅百][〇○零OoΟО0一二三四五六七八九十廿卅百]*`)
	numeralDigits = strings.NewReplacer("〇", "0", "○", "0", "零", "0", "O", "0", "o", "0", "Ο", "0", "О", "0", "一", "1", "二", "2", "三", "3", "四", "4",
		"五", "5", "六", "6", "七", "7", "八", "8", "九", "9", "廿", "2十", "卅", "3十", "百", "00")
)

// arabic rewrites Chinese numerals: years digit by digit, and numbers up to a hundred.
func arabic(s string) string {
	return numerals.ReplaceAllStringFunc(s, func(run string) string {
		digits := numeralDigits.Replace(run)
		tens, ones, ok := strings.Cut(digits, "十")
		switch {
		case !ok:
			return digits
		case len(tens) > 1 || len(ones) > 1:
			return run
		}
		return strconv.Itoa(10*max(number(tens), 1) + number(ones))
	})
}
