package fournature

import (
	"iter"
	"strings"
	"time"

	"dengbei/registry/internal/secrecy"
)

// markIn returns the first secrecy mark in a text, or "".
func markIn(text string) string {
	if !strings.Contains(text, "密") || !strings.Contains(text, "★") && !strings.Contains(text, "☆") { // hardly any text has one
		return ""
	}
	return secrecy.Starred(text)
}

// hasLooseStar reports a star that does not end a mark of any kind.
func hasLooseStar(text string) bool {
	return strings.Count(text, "★")+strings.Count(text, "☆") > strings.Count(text, "密★")+strings.Count(text, "密☆")
}

// ofState leaves out words for secrets that are not the state's: they are marked too, and may be handed in.
func ofState(s string) string { return otherSecrets.Replace(s) }

var otherSecrets = strings.NewReplacer("商业秘密", "", "商业机密", "", "工作秘密", "")

// markWord returns the first word of a secrecy mark in a title or name, or "".
func markWord(s string) string {
	s = ofState(s)
	for _, w := range []string{"绝密", "机密", "秘密"} {
		if strings.Contains(s, w) {
			return w
		}
	}
	return ""
}

// longNumbers gives each run of 15 digits or more, with an X that follows it.
func longNumbers(s string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for at := 0; at < len(s); at++ {
			from := at
			for at < len(s) && '0' <= s[at] && s[at] <= '9' {
				at++
			}
			if at-from < 15 || at-from != 18 && from > 1 && s[from-1] == '.' && '0' <= s[from-2] && s[from-2] <= '9' { // the decimals of a cell
				continue
			}
			to := at
			if to < len(s) && (s[to] == 'X' || s[to] == 'x') {
				to++
			}
			if !yield(s[from:to]) {
				return
			}
		}
	}
}

// Kinds of numbers that point to a person, as reports call them.
const (
	identityNumber = "identity number"
	bankCard       = "bank card number"
)

// personal names the kind of the first number in s that points to a person, or is empty. The number itself is nobody's business.
func personal(s string) string {
	for n := range longNumbers(s) {
		switch {
		case isIdentity(strings.ToUpper(n)):
			return identityNumber
		case isBankCard(n):
			return bankCard
		}
	}
	return ""
}

// MaskPersonal replaces the identity and bank card numbers in a text, also those in full-width digits, and reports whether it has any.
func MaskPersonal(text string) (string, bool) {
	narrow := strings.Map(func(r rune) rune {
		if '０' <= r && r <= '９' || r == 'Ｘ' || r == 'ｘ' {
			return r - '０' + '0'
		}
		return r
	}, text)
	var pairs []string
	for n := range longNumbers(narrow) {
		if personal(n) != "" {
			pairs = append(pairs, n, "****")
		}
	}
	if len(pairs) == 0 {
		return text, false
	}
	return strings.NewReplacer(pairs...).Replace(narrow), true
}

// isIdentity knows the numbers of GB 11643-1999: a place, a day of birth, a serial and the check character.
func isIdentity(n string) bool {
	if len(n) != 18 || n[0] == '0' || n[0] > '8' || strings.IndexByte(n, 'X') >= 0 && strings.IndexByte(n, 'X') != 17 {
		return false
	}
	born, err := time.Parse("20060102", n[6:14])
	if err != nil || born.Year() < 1850 || born.Year() > 2100 {
		return false
	}
	sum, weight := 0, 1
	for i := 16; i >= 0; i-- { // ISO 7064, MOD 11-2
		weight = weight * 2 % 11
		sum += int(n[i]-'0') * weight
	}
	return "10X98765432"[sum%11] == n[17]
}

// isBankCard knows the cards of China UnionPay and their check digit (ISO/IEC 7812-1, annex B).
func isBankCard(n string) bool {
	if len(n) < 16 || len(n) > 19 || !strings.HasPrefix(n, "62") || n[len(n)-1] > '9' {
		return false
	}
	sum := 0
	for i := range n {
		d := int(n[len(n)-1-i] - '0')
		if i%2 == 1 {
			if d *= 2; d > 9 {
				d -= 9
			}
		}
		sum += d
	}
	return sum%10 == 0
}
