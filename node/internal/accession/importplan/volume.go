package importplan

import (
	"cmp"
	"math/big"
	"regexp"
	"slices"
	"strconv"

	"dengbei/node/status/message"
	"dengbei/registry/text/typed"
)

// volume is the rows of one 案卷, with what the source has below its name.
type volume struct {
	row   int32 // in the table of volumes; 0 if it has none
	items []volumeItem

	// What staff have said:
	leaves    typed.Leaves
	confirmed bool // they have named it

	// Of its files:
	namedBefore, namedAfter formats              // its own ones, but for those in front that have a number
	numbered, suffixed      [sidecar + 1]numbers // by format
	documents               []string             // that have all its pages
	prefix                  *string              // before the numbers of its pages
	prefixesDiffer          bool
	hasItemFolders          bool
	hasUnknownFiles         bool

	// What [matcher.settleVolumes] has found:
	unfit         *message.Message // why it is set aside
	keptOut       int32            // a row that is classified, or was purged
	pagesFit      bool             // the items have their ranges
	rangesHold    bool             // these are also the pages of the documents
	scans         pageScans        // with pagesFit
	checked       bool             // the catalogue confirms the ranges
	onlyByTotal   bool             // it does so only by the pages of the whole volume
	scanned       int32            // its pages and numbered leaves
	hasRestricted bool             // see [matcher.hasRestrictedItem]; false if its ranges are beyond doubt

	listed bool // as unchecked
}

// volumeItem is a row in a volume. Its numbers are 0 if it does not state them.
type volumeItem struct {
	row         int32
	number      int32 // in its volume
	first, last int32 // 页号
	count       int32 // 页数
	unreadPage  bool  // its 页号 is no number or range
}

// numbers is a set of small numbers.
type numbers struct{ bits big.Int }

func (s *numbers) add(n int32)           { s.bits.SetBit(&s.bits, int(n), 1) }
func (s *numbers) addAll(other *numbers) { s.bits.Or(&s.bits, &other.bits) }
func (s *numbers) has(n int32) bool      { return s.bits.Bit(int(n)) == 1 }
func (s *numbers) equal(t *numbers) bool { return s.bits.Cmp(&t.bits) == 0 }
func (s *numbers) empty() bool           { return s.bits.Sign() == 0 }
func (s *numbers) highest() int32        { return int32(max(s.bits.BitLen()-1, 0)) }

// firstOutside returns the lowest number that another set lacks, or 0.
func (s *numbers) firstOutside(other *numbers) int32 {
	return int32(new(big.Int).AndNot(&s.bits, &other.bits).TrailingZeroBits())
}

func (s *numbers) count() (n int) {
	for i := range s.highest() + 1 {
		if s.has(i) {
			n++
		}
	}
	return n
}

var (
	pageRange  = regexp.MustCompile(`^(?:第|[Pp]\.?)?([0-9]{1,5})(?:\.0+)?[页张]?(?:(?:[-~至到]|--)(?:第|[Pp])?([0-9]{1,5})[页张]?)?$`)
	lastNumber = regexp.MustCompile(`[^0-9]([0-9]{1,5})$`)
)

func smallNumber(text string) int32 {
	if n, ok := typed.ParseCount(text); ok && n <= maxPage {
		return int32(n)
	}
	return 0
}

func endOfCode(code string) string {
	if m := lastNumber.FindStringSubmatch(typed.Code(code)); m != nil {
		return m[1]
	}
	return ""
}

// firstPage returns that of a row's 页号 as it is written, or "".
func (r *row) firstPage() string {
	if m := pageRange.FindStringSubmatch(typed.Code(r.value(fieldPageNumber))); m != nil {
		return m[1]
	}
	return ""
}

func newVolumeItem(r *row, n int32) volumeItem {
	it := volumeItem{row: n, count: smallNumber(r.value(fieldPages))}
	for _, number := range []string{endOfCode(r.statedCode()), r.value(fieldItemNumber), r.value(fieldSequence), endOfCode(r.madeCode())} {
		if it.number = smallNumber(number); it.number != 0 || number != "" && r.statedCode() != "" {
			break
		}
	}

	cell := typed.Code(r.value(fieldPageNumber))
	if m := pageRange.FindStringSubmatch(cell); m != nil {
		it.first, it.last = smallNumber(m[1]), smallNumber(cmp.Or(m[2], r.value(r.sheet.lastPageColumn)))
		it.unreadPage = it.first == 0 || (m[2] != "" || it.last != 0) && it.last < it.first
	} else {
		it.unreadPage = cell != ""
	}
	return it
}

// see notes a file.
func (v *volume) see(path string, f volumeFile) {
	const maxDocuments = 16
	switch f.role {
	case numberedFile:
		v.numbered[f.format].add(f.number)
		if v.prefix == nil {
			v.prefix = new(f.prefix)
		}
		v.prefixesDiffer = v.prefixesDiffer || *v.prefix != f.prefix
	case suffixedFile:
		v.suffixed[f.format].add(f.number)
	case ownFile:
		if f.behind {
			v.namedAfter[f.format]++
		} else if f.number == 0 {
			v.namedBefore[f.format]++
		}
	case unknownFile:
		v.hasUnknownFiles = true
	case itemFile:
		v.hasItemFolders = true
	case wholeFile:
		if len(v.documents) < maxDocuments {
			v.documents = append(v.documents, path)
		}
	}
}

func (v *volume) hasPageNumbers() bool {
	return slices.ContainsFunc(v.items, func(it volumeItem) bool { return it.first > 0 || it.unreadPage })
}

// isStated reports whether the catalogues, or its only document, show it to be a volume. If not, its items only have codes that begin alike.
func (v *volume) isStated() bool {
	return v.row != 0 || v.hasPageNumbers() || len(v.documents) > 0 && v.items[0].count > 0 && !v.hasItemFiles()
}

func (v *volume) itemNumbers() *numbers {
	var all numbers
	for _, it := range v.items {
		all.add(it.number)
	}
	return &all
}

// hasItemFiles reports whether the items have other files than the documents of the whole volume.
func (v *volume) hasItemFiles() bool {
	for f := range sidecar {
		if !v.numbered[f].empty() || !v.suffixed[f].empty() {
			return true
		}
	}
	return v.hasItemFolders
}

// hasUnknownPages reports a document in which nobody knows where each item is.
func (v *volume) hasUnknownPages() bool {
	return len(v.documents) > 0 && v.keptOut == 0 && !v.rangesHold
}

// rowsOn returns the rows that have a page. It needs pagesFit.
func (v *volume) rowsOn(page int32) (rows []int32) {
	at, _ := slices.BinarySearchFunc(v.items, page, func(it volumeItem, page int32) int { return int(it.last - page) })
	for ; at < len(v.items) && v.items[at].first <= page; at++ {
		rows = append(rows, v.items[at].row)
	}
	return rows
}

func (v *volume) allRows() (rows []int32) {
	for _, it := range v.items {
		rows = append(rows, it.row)
	}
	return rows
}

func itoa(n int32) string { return strconv.Itoa(int(n)) }
