package item

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Metadata elements that an import gives to some items. docs/formats/items.md specifies them.
const (
	// SharedPagesElement is that of an item whose files other items of its record have too. Its value is the item's first and last page
	// in each such file that has several, as "3-4" and counted from 1, or [UnknownPages].
	SharedPagesElement = "共用文件页码"
	UnknownPages       = "不详"

	// DigitisationElement has the value [NotDigitised] in a catalogue entry that was registered without files.
	DigitisationElement = "数字化状态"
	NotDigitised        = "未数字化"
)

var fondsInCode = regexp.MustCompile(`^([A-Za-z]?[0-9]{1,4})-`)

// FondsInCode returns the fonds of an imported item that states none: the first part of a code such as Z109-1-001, unless that is
// the item's year. It returns "" for any other code.
func FondsInCode(code string, year int) string {
	if m := fondsInCode.FindStringSubmatch(code); m != nil && m[1] != strconv.Itoa(year) {
		return strings.ToUpper(m[1])
	}
	return ""
}

// IsNotDigitised reports a catalogue entry that was registered as having no files yet.
func (it *Item) IsNotDigitised() bool {
	return len(it.Files) == 0 && slices.Contains(it.Metadata, Element{DigitisationElement, NotDigitised})
}
