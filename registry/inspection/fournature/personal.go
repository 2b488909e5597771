package fournature

import (
	"iter"
	"slices"
	"strings"
	"sync"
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

// Kinds of numbers that point to a person, as reports call them.
const (
	identityNumber = "identity number"
	bankCard       = "bank card number"
	mobileNumber   = "mobile number"

	// possibleIdentity has the shape of an identity number, but so have some case numbers and measurements. No report names it.
	possibleIdentity = "possible identity number"
)

// personal names the kind of the first number in s that forbids opening, or is empty. The number itself is nobody's business.
// A mobile number does not: published notices name whom to call. Nor does a possible identity number, of which the opening review warns.
func personal(s string) string {
	for n := range personalNumbers(s) {
		if n.kind != mobileNumber && n.kind != possibleIdentity {
			return n.kind
		}
	}
	return ""
}

// MaskPersonal replaces the identity, bank card and mobile numbers in a text, also those in groups or in full-width digits, and reports
// whether it has any.
func MaskPersonal(text string) (string, bool) {
	var masked strings.Builder
	end := 0
	for n := range personalNumbers(text) {
		masked.WriteString(text[end:n.from])
		masked.WriteString("****")
		end = n.to
	}
	if end == 0 {
		return text, false
	}
	return masked.String() + text[end:], true
}

// personalNumber is where a text has one.
type personalNumber struct {
	kind     string
	from, to int
}

// personalNumbers gives the numbers in a text that point to a person. Of several that begin at one place, the longest counts.
func personalNumbers(text string) iter.Seq[personalNumber] {
	return func(yield func(personalNumber) bool) {
		namesLicences := sync.OnceValue(func() bool { return strings.Contains(text, "注册号") || strings.Contains(text, "执照") })
		var n writtenNumber
		for at, end := nextDigit(text, 0), 0; at < len(text); at = nextDigit(text, at) {
			found := personalNumber{from: at}
			n.begin(text[end:], at-end) // a number that was found is no context of the next
			at = end + n.firstGroupEnd()
			for n.extend() && (n.mayBeUsual() || n.follows(personalLabels)) {
				if kind := n.kind(namesLicences); kind != "" {
					found.kind, found.to = kind, end+n.to
				}
			}
			if found.kind == "" {
				kind, length := spreadsheetIdentity(text[found.from:])
				found.kind, found.to = kind, found.from+length
			}
			if found.kind == "" {
				continue
			}
			if !yield(found) {
				return
			}
			at, end = found.to, found.to
		}
	}
}

// Words before a number that say what it is. 编号 alone says nothing: the old identity cards print it.
var (
	identityLabels = []string{"身份证", "身份号"}
	cardLabels     = []string{"银行卡", "卡号"}
	personalLabels = []string{"身份证", "身份号", "证件", "卡号", "银行卡", "账号", "帐号", "电话", "手机", "联系", "tel", "mobile", "+86"}
	otherLabels    = []string{"档号", "文号", "字号", "字第", "登记号", "注册号", "流水号", "单号", "票号", "代码", "档案编号", "文件编号", "合同编号", "项目编号"}
)

// usualGroups has the lengths of the groups in which each kind is written. Any other grouping needs a label, or a registration number of
// this network, an archival code or a row of figures would pass a check digit by chance.
var usualGroups = map[string][]string{
	identityNumber: {"684", "6831", "64224", "642231", "6444", "44442", "33444", "3384", "22284", "663", "62223", "69", "4443", "33333", "3363"},
	bankCard:       {"4444", "44441", "44442", "44443", "4447"},
	mobileNumber:   {"344"},
}

// mayBeUsual reports whether the groups so far may begin one of usualGroups. It saves reading on in tables of figures.
func (n *writtenNumber) mayBeUsual() bool {
	const mostGroups = 6
	return n.groups == 1 || n.groups <= mostGroups && n.sizes[0] > '1' && n.sizes[1] > '1' && !n.broken
}

// kind returns what the groups that were read so far are, or "".
func (n *writtenNumber) kind(namesLicences func() bool) string {
	const shortest = 11
	if n.length < shortest {
		return ""
	}
	digits, kind, checked := string(n.digits[:n.length]), "", true
	switch {
	case isIdentity(digits):
		kind = identityNumber
	case isBankCard(digits):
		kind = bankCard
	case isOldIdentity(digits):
		kind, checked = identityNumber, false
	case isMobile(digits):
		kind, checked = mobileNumber, false
	case hasIdentityShape(digits):
		kind, checked = identityNumber, false
		if mayBeCaseNumber(digits) && !n.follows(personalLabels) {
			kind = possibleIdentity
		}
	default:
		return n.mistypedKind()
	}
	isID := kind == identityNumber || kind == possibleIdentity
	groupings := usualGroups[kind]
	if isID {
		groupings = usualGroups[identityNumber]
	}

	switch {
	case n.groups == 1 && n.length == 18 || n.follows(personalLabels) && !n.isDecimals():
		return kind
	case n.isDecimals():
		return ""
	case n.groups == 1 && checked:
		return kind
	case n.follows(otherLabels), n.isInWord(), isLicence(digits) && namesLicences():
		return ""
	case n.groups == 1 && isID:
		return kind
	case n.broken, !slices.Contains(groupings, n.shape()), n.dashed && n.isInCode(), !n.dashed && n.isInRow():
		return ""
	case !isID && n.dashed && n.secondGroupIsYear(): // an archival code: fonds, year and so on
		return ""
	}
	return kind
}

// mistypedKind returns what its label says of a number in one piece that has lost or gained a digit, or has an impossible one.
func (n *writtenNumber) mistypedKind() string {
	const shortest = 14
	switch {
	case n.groups > 1, n.length < shortest, n.isDecimals(), n.follows(otherLabels):
		return ""
	case n.follows(identityLabels):
		return identityNumber
	case n.follows(cardLabels) && string(n.digits[:2]) == "62":
		return bankCard
	}
	return ""
}

// isProvince knows the first two digits of a place. Residents of Taiwan, Hong Kong and Macao have the last four.
func isProvince(code string) bool {
	return strings.Contains("11 12 13 14 15 21 22 23 31 32 33 34 35 36 37 41 42 43 44 45 46 50 51 52 53 54 61 62 63 64 65 71 81 82 83", code)
}

// isOldIdentity knows the numbers of GB 11643-1989: a place, a day of birth in the 1900s and a serial. They have no check character.
func isOldIdentity(n string) bool {
	if len(n) != 15 || n[14] == 'X' || n[0] > '6' || !isProvince(n[:2]) {
		return false
	}
	_, err := time.Parse("20060102", "19"+n[6:12])
	return err == nil
}

// isLicence knows the check digit of a business licence's registration number (ISO 7064, MOD 11,10), which also has a place and 15 digits.
func isLicence(n string) bool {
	if len(n) != 15 {
		return false
	}
	product := 10
	for i := range 14 {
		product = ((product+int(n[i]-'0')+9)%10 + 1) * 2 % 11
	}
	return (product+int(n[14]-'0'))%10 == 1
}

func isMobile(n string) bool { return len(n) == 11 && n[0] == '1' && n[1] >= '3' && n[10] != 'X' }

// isIdentity knows the numbers of GB 11643-1999: a place, a day of birth, a serial and the check character.
func isIdentity(n string) bool {
	if !hasDayOfBirth(n) || n[0] == '0' || n[0] > '8' {
		return false
	}
	sum, weight := 0, 1
	for i := 16; i >= 0; i-- { // ISO 7064, MOD 11-2
		weight = weight * 2 % 11
		sum += int(n[i]-'0') * weight
	}
	return "10X98765432"[sum%11] == n[17]
}

// hasIdentityShape is [isIdentity] whatever the check character. A mistyped or rounded number still tells where and when somebody was born.
func hasIdentityShape(n string) bool { return hasDayOfBirth(n) && isProvince(n[:2]) }

func hasDayOfBirth(n string) bool {
	if len(n) != 18 {
		return false
	}
	born, err := time.Parse("20060102", n[6:14])
	return err == nil && born.Year() >= 1850 && born.Year() <= 2100
}

// mayBeCaseNumber reports whether 18 digits with a wrong check digit may be the place, day and serial by which an office's system numbers
// its cases. Those have no X, no day before 2000, and hardly ever the zeros at the end that a spreadsheet leaves.
func mayBeCaseNumber(n string) bool {
	return n[6] == '2' && n[17] != 'X' && !strings.HasSuffix(n, "000")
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
