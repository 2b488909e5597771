package fournature

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxDigits is the length of the longest number that is sought, a bank card's.
const maxDigits = 19

// writtenNumber reads a number as people write it, one group of digits after the other.
type writtenNumber struct {
	text     string
	from, to int // of the groups that were read
	digits   [maxDigits]byte
	length   int
	sizes    [maxDigits]byte
	groups   int
	dashed   bool // a dash stands between two groups
	broken   bool // the end of a line or of a cell does
}

// narrowAt returns the character at a place, a full-width one as ASCII, and the place after it. Past the end it is utf8.RuneError.
func narrowAt(s string, at int) (rune, int) {
	r, size := utf8.DecodeRuneInString(s[at:])
	return narrowRune(r), at + size
}

// narrowBefore is [narrowAt] backwards.
func narrowBefore(s string, at int) (rune, int) {
	r, size := utf8.DecodeLastRuneInString(s[:at])
	return narrowRune(r), at - size
}

func narrowRune(r rune) rune {
	if '！' <= r && r <= '～' {
		return r - '！' + '!'
	}
	return r
}

func isDigit(r rune) bool { return '0' <= r && r <= '9' }
func isLatin(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }
func isDash(r rune) bool  { return r == '-' || '‐' <= r && r <= '―' || r == '−' || r == '·' }

// nextDigit returns the place of the first digit from a place on, or the length of the text.
func nextDigit(s string, at int) int {
	for ; at < len(s); at++ {
		if isDigit(rune(s[at])) {
			break
		}
		if s[at] == "０"[0] {
			if r, _ := narrowAt(s, at); isDigit(r) {
				break
			}
		}
	}
	return at
}

// stepper reads one character, forwards or backwards.
type stepper func(s string, at int) (rune, int)

// skipDigits returns how many digits stand at a place, and the place beyond them.
func skipDigits(s string, at int, step stepper) (count, beyond int) {
	for r, next := step(s, at); isDigit(r); r, next = step(s, at) {
		count, at = count+1, next
	}
	return count, at
}

// skipGap passes over the few blanks, with one dash at most, that may stand between two groups.
func skipGap(s string, at int, step stepper) (beyond int, dashed, broken bool) {
	const maxGap = 3
	for range maxGap {
		switch r, next := step(s, at); {
		case isDash(r) && !dashed:
			at, dashed = next, true
		case unicode.IsSpace(r) || unicode.Is(unicode.Cf, r):
			at, broken = next, broken || r < ' '
		default:
			return at, dashed, broken
		}
	}
	return at, dashed, broken
}

func (n *writtenNumber) begin(text string, at int) { *n = writtenNumber{text: text, from: at, to: at} }

func (n *writtenNumber) firstGroupEnd() int {
	_, end := skipDigits(n.text, n.from, narrowAt)
	return end
}

// extend reads the next group, and reports whether there is one that fits. An X is a digit as the 18th character.
func (n *writtenNumber) extend() bool {
	at, dashed, broken := skipGap(n.text, n.to, narrowAt)
	before := n.length
	if before > 0 && n.digits[before-1] == 'X' {
		return false
	}
	for r, next := narrowAt(n.text, at); isDigit(r); r, next = narrowAt(n.text, at) {
		if n.length == maxDigits {
			return false
		}
		n.digits[n.length], at = byte(r), next
		n.length++
	}
	if r, next := narrowAt(n.text, at); n.length == 17 && strings.ContainsRune("Xx×Ⅹ", r) {
		n.digits[n.length], at = 'X', next
		n.length++
	}
	if n.length == before {
		return false
	}
	n.sizes[n.groups] = '0' + byte(n.length-before)
	n.to, n.groups, n.dashed, n.broken = at, n.groups+1, n.dashed || dashed, n.broken || broken
	return true
}

// shape returns the lengths of the groups, such as "684".
func (n *writtenNumber) shape() string { return string(n.sizes[:n.groups]) }

func (n *writtenNumber) secondGroupIsYear() bool {
	first := n.sizes[0] - '0'
	century := string(n.digits[first : first+2])
	return n.sizes[1] == '4' && (century == "19" || century == "20")
}

// follows reports whether one of the words stands shortly before the number, with no other number or end of a clause between them.
func (n *writtenNumber) follows(words []string) bool {
	const maxLabel = 10
	at, _, _ := skipGap(n.text, n.from, narrowBefore)
	end := at
	if strings.HasSuffix(n.text[:end], "+86") {
		at -= len("+86")
	}
	for range maxLabel {
		r, next := narrowBefore(n.text, at)
		if isDigit(r) || strings.ContainsRune(",;。、", r) {
			break
		}
		at = next
	}
	label := strings.Map(func(r rune) rune { return unicode.ToLower(narrowRune(r)) }, n.text[at:end])
	return label != "" && slices.ContainsFunc(words, func(word string) bool { return strings.Contains(label, word) })
}

// isDecimals reports whether the number follows a digit and a point, as in the cell of a table.
func (n *writtenNumber) isDecimals() bool {
	point, at := narrowBefore(n.text, n.from)
	digit, _ := narrowBefore(n.text, at)
	return point == '.' && isDigit(digit)
}

// isInWord reports whether the number is part of a word of letters and digits, such as a digest. Letters alone may stand before it.
func (n *writtenNumber) isInWord() bool {
	r, at := narrowBefore(n.text, n.from)
	for isLatin(r) {
		r, at = narrowBefore(n.text, at)
	}
	after, _ := narrowAt(n.text, n.to)
	return isDigit(r) || isLatin(after)
}

// isInCode reports whether groups with dashes are part of a longer code.
func (n *writtenNumber) isInCode() bool {
	before, dashBefore, _ := skipGap(n.text, n.from, narrowBefore)
	after, dashAfter, _ := skipGap(n.text, n.to, narrowAt)
	previous, _ := narrowBefore(n.text, before)
	next, _ := narrowAt(n.text, after)
	return (dashBefore || before == n.from) && (isDigit(previous) || isLatin(previous)) || dashAfter && (isDigit(next) || isLatin(next))
}

// isInRow reports whether groups with blanks are part of a row of figures. One figure beside them may be a serial or a year, and those
// that follow may be the next number of a list.
func (n *writtenNumber) isInRow() bool {
	const placeDigits = 6
	first := int(n.sizes[0] - '0')
	before, previousSize := figuresBeside(n.text, n.from, narrowBefore)
	after, nextSize := figuresBeside(n.text, n.to, narrowAt)
	gap, _, _ := skipGap(n.text, n.to, narrowAt)
	if next, _ := narrowAt(n.text, gap); after > 1 && nextSize == first && (first == placeDigits || next == rune(n.digits[0])) {
		after = 0
	}
	return previousSize == first || before+after > 1
}

// figuresBeside counts up to two figures on the same line that are no part of a word, and returns the length of the nearer one.
func figuresBeside(s string, at int, step stepper) (count, size int) {
	for ; count < 2; count++ {
		gap, _, broken := skipGap(s, at, step)
		digits, beyond := skipDigits(s, gap, step)
		if r, _ := step(s, beyond); broken || digits == 0 || unicode.IsLetter(r) {
			break
		}
		at, size = beyond, cmp.Or(size, digits)
	}
	return count, size
}
