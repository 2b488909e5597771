package importplan

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/status/message"
	"dengbei/registry/text/typed"
)

// settleVolumes gives the items of each volume their pages, or finds why the volume does not add up.
func (m *matcher) settleVolumes(ctx context.Context) error {
	for i := 1; i < len(m.volumes); i++ {
		slices.SortStableFunc(m.volumes[i].items, func(a, b volumeItem) int { return cmp.Compare(a.number, b.number) })
	}
	if err := m.decideNumbering(ctx); err != nil {
		return err
	}

	for i := 1; i < len(m.volumes); i++ {
		v := &m.volumes[i]
		for _, it := range v.items {
			if r := &m.rows[it.row]; m.isClassified(r) || r.keptOut {
				v.keptOut = it.row
			}
		}

		v.unfit = cmp.Or(m.fitPages(v), m.fitItems(v))
		if v.unfit == nil && len(v.documents) > 0 && v.isStated() {
			if err := m.fitDocuments(ctx, v); err != nil {
				return err
			}
		}
	}

	countsLeaves := m.totalsCountLeaves()
	for i := 1; i < len(m.volumes); i++ {
		v := &m.volumes[i]
		if v.onlyByTotal && countsLeaves {
			v.checked = false
		}
		v.hasRestricted = (v.mayBeShifted() || v.onlyByTotal && len(v.items) > 1) && m.hasRestrictedItem(v)
	}
	return nil
}

func (m *matcher) lineOf(it volumeItem) string { return strconv.Itoa(m.rows[it.row].line()) }

// isPaged reports whether a volume's files of a format are pages, and so those with a suffix leaves behind them.
func (m *matcher) isPaged(v *volume, f format) bool {
	if !m.numbering.pages[f] {
		return false
	}
	for other := range sidecar + 1 {
		scans := (f == image || f == tiffFile) && (other == image || other == tiffFile)
		if (other == f || scans) && m.numbering.pages[other] && !v.numbered[other].empty() {
			return true
		}
	}
	return m.match != matchCode
}

// tolerates reports whether officers have accepted pages that are missing or miscounted. Beside a secret, no boundary may be in doubt.
func (m *matcher) tolerates(v *volume) bool {
	return m.settings.GetAcceptPageDifferences() && v.keptOut == 0 &&
		!slices.ContainsFunc(v.items, func(it volumeItem) bool { return m.rows[it.row].marked })
}

// ranges returns the items of a volume with their first and last pages, or why its rows do not give these. end is the last page
// that the files have.
func (m *matcher) ranges(v *volume, end int32) ([]volumeItem, *message.Message) {
	items := slices.Clone(v.items)
	if why := cmp.Or(m.checkRows(v), m.setFirstPages(v, items)); why != nil {
		return nil, why
	}

	for n := range items {
		it, isLast := &items[n], n == len(items)-1
		next := end + 1
		if !isLast {
			next = items[n+1].first
		}
		if next < it.first && !isLast {
			return nil, message.New("import_plan.volume_order", "n", m.lineOf(items[n+1]), "value", m.lineOf(*it))
		}

		m.rows[it.row].miscounted = false // it may have been tried with other files
		stated := it.last
		if it.last == 0 {
			it.last = max(it.first, next-1)
		}
		switch counted := it.first + it.count - 1; {
		case it.last > next && !isLast:
			return nil, message.New("import_plan.volume_overlap", "n", m.lineOf(*it), "value", m.lineOf(items[n+1]))
		case it.count == 0, v.hasPages(it.first, it.last, it.count):
		case counted == next && stated == 0 && !isLast: // it ends on the page where the next begins
			it.last = next
		case isLast && stated == 0 && counted < it.last && !m.toleratesSurplus(v):
			return nil, surplus(counted, end)
		case m.tolerates(v):
			m.rows[it.row].miscounted = true
		default:
			return nil, message.New("import_plan.volume_count", "n", m.lineOf(*it), "want", itoa(it.count), "value", itoa(it.last-it.first+1))
		}
	}
	return items, m.checkTotal(v, items[len(items)-1].last)
}

// toleratesSurplus reports whether a volume may have more scans than pages. Unless staff have looked at it, these may stand in front.
func (m *matcher) toleratesSurplus(v *volume) bool {
	return m.tolerates(v) && (v.confirmed || len(v.items) == 1)
}

func surplus(stated, scanned int32) *message.Message {
	return message.New("import_plan.volume_surplus", "want", itoa(stated), "n", itoa(scanned))
}

// inserted counts the pages in a range that have a leaf behind them.
func (v *volume) inserted(first, last int32) (n int32) {
	for page := first; page <= last && v.scans.first > 0; page++ {
		for f := range sidecar {
			if v.suffixed[f].has(page + v.scans.first - 1) {
				n++
				break
			}
		}
	}
	return n
}

// hasPages reports whether a count agrees with a range, with or without its inserted leaves.
func (v *volume) hasPages(first, last, count int32) bool {
	return count == last-first+1 || count > last-first+1 && v.inserted(first, last) > 0
}

// isNumberedByPage reports codes that end in the first page (DA/T 13), as the page numbers or else the page counts show.
func (v *volume) isNumberedByPage() bool {
	next := int32(1)
	for _, it := range v.items {
		if it.number != cmp.Or(it.first, next) {
			return false
		}
		next += it.count
	}
	return true
}

// checkRows finds a row that is lacking or twice there: its pages would go to a neighbour.
func (m *matcher) checkRows(v *volume) *message.Message {
	if stated := m.volumeNumber(v, fieldItems); stated != 0 && int(stated) != len(v.items) {
		return message.New("import_plan.volume_items", "want", itoa(stated), "n", strconv.Itoa(len(v.items)))
	}

	byPage := v.isNumberedByPage()
	for n := 1; n < len(v.items) && !byPage; n++ {
		before, it := v.items[n-1], v.items[n]
		closed := before.last != 0 && before.last+1 == it.first || before.count != 0 && before.first != 0 && before.first+before.count == it.first
		if it.number != 0 && it.number != before.number+1 && (!closed || it.number == before.number) {
			return message.New("import_plan.volume_gap", "n", m.lineOf(it), "value", m.lineOf(before))
		}
	}
	return nil
}

// setFirstPages checks that each item has a first page. Where no row has a 页号, they follow from the page counts.
func (m *matcher) setFirstPages(v *volume, items []volumeItem) *message.Message {
	byCounts, next := !v.hasPageNumbers(), int32(1)
	for n := range items {
		it := &items[n]
		switch {
		case byCounts && (it.count == 0 || next+it.count > maxPage):
			return message.New("import_plan.volume_no_pages")
		case byCounts && n == 0 && it.number > 1: // the pages before it are those of other items
			return message.New("import_plan.volume_first", "n", m.lineOf(*it))
		case byCounts:
			it.first, it.last, next = next, next+it.count-1, next+it.count
		case it.first == 0 || it.unreadPage:
			return message.New("import_plan.volume_page", "n", m.lineOf(*it))
		}
	}
	return nil
}

// volumeNumber returns a count that the volume's own row states, or 0.
func (m *matcher) volumeNumber(v *volume, field string) int32 {
	if v.row == 0 {
		return 0
	}
	return smallNumber(m.rows[v.row].value(field))
}

// statedTotal returns the pages of a volume as its own row or that of an item states them, or 0.
func (m *matcher) statedTotal(v *volume) int32 {
	for _, n := range append([]int32{v.row}, v.allRows()...) {
		if r := &m.rows[n]; n != 0 && r.sheet.totalColumn != "" && smallNumber(r.value(r.sheet.totalColumn)) > 0 {
			return smallNumber(r.value(r.sheet.totalColumn))
		}
	}
	return m.volumeNumber(v, fieldPages)
}

func (m *matcher) checkTotal(v *volume, last int32) *message.Message {
	stated, final := m.statedTotal(v), v.items[len(v.items)-1]
	openEnded := final.last == 0 && final.count == 0
	switch {
	case stated == 0, v.hasPages(1, last, stated):
		return nil
	case stated == last+int32(v.leaves.Before+v.leaves.After) && (v.confirmed || !openEnded): // it counts the leaves too
		return nil
	case stated < last && openEnded && !m.toleratesSurplus(v):
		return surplus(stated, last)
	case m.tolerates(v):
		return nil
	}
	return message.New("import_plan.volume_total", "want", itoa(stated), "n", itoa(last))
}

// fitPages compares the files that are pages with the rows.
func (m *matcher) fitPages(v *volume) *message.Message {
	var pages, all numbers
	for f := range sidecar + 1 {
		if m.isPaged(v, f) {
			all.addAll(&v.numbered[f])
			all.addAll(&v.suffixed[f])
			if f != sidecar || pages.empty() { // the text of a page does not stand for its image
				pages.addAll(&v.numbered[f])
			}
		}
	}
	if all.empty() {
		return nil
	}
	if v.prefixesDiffer {
		return message.New("import_plan.volume_prefixes")
	}

	v.scans, v.scanned = v.pageScansOf(&all), all.highest()
	end, scanned := v.scans.page(v.scans.last), v.scans.pages(&pages)
	items, why := m.ranges(v, end)
	if why != nil {
		return why
	}
	if last := items[len(items)-1].last; last < end {
		return surplus(last, end)
	}
	if page := v.scans.pages(&all).firstOutside(allPages(items)); page != 0 {
		return message.New("import_plan.volume_stray", "n", itoa(page))
	}
	for _, it := range items {
		page := allPages([]volumeItem{it}).firstOutside(scanned)
		if page != 0 && (page == it.first || !m.tolerates(v)) {
			return message.New("import_plan.volume_missing", "n", m.lineOf(it), "value", itoa(page))
		}
		m.rows[it.row].missingPage = page
	}

	v.checked = m.isChecked(v, items, end)
	v.items, v.pagesFit = items, true
	return m.checkSharedPages(v)
}

// checkSharedPages refuses a page that an item has together with one that stays out.
func (m *matcher) checkSharedPages(v *volume) *message.Message {
	isOut := func(it volumeItem) bool { return m.isClassified(&m.rows[it.row]) || m.rows[it.row].keptOut }
	for n := 1; n < len(v.items); n++ {
		if before, it := v.items[n-1], v.items[n]; before.last == it.first && isOut(before) != isOut(it) {
			return message.New("import_plan.volume_secret_page", "n", itoa(it.first))
		}
	}
	return nil
}

// fitItems compares the files that are numbered like items with the rows. If one is lacking or left over, the others may have shifted.
func (m *matcher) fitItems(v *volume) *message.Message {
	var files numbers
	for f := range sidecar + 1 {
		if !m.isPaged(v, f) {
			files.addAll(&v.numbered[f])
			files.addAll(&v.suffixed[f])
		}
	}

	// A code of four parts may be that of an item in a volume, so images beyond the last row may be pages.
	const partsWithVolume = 4
	mayBePages := !v.numbered[image].empty() && strings.Count(typed.Code(m.rows[v.items[0].row].code()), "-") >= partsWithVolume-1
	if n := files.firstOutside(v.itemNumbers()); n != 0 && (v.isStated() || mayBePages) {
		return message.New("import_plan.volume_stray_item", "n", itoa(n))
	}
	if files.empty() || !v.isStated() {
		return nil
	}

	for n, it := range v.items {
		r := &m.rows[it.row]
		// The file of a secret is often not there, and holdings that are listed without files are scanned in part.
		if !files.has(it.number) && !v.hasItemFolders && !v.pagesFit && !m.isClassified(r) && !r.keptOut && !m.settings.GetWithoutFiles() {
			return message.New("import_plan.volume_missing_item", "n", m.lineOf(it))
		}

		long := it.last > it.first || it.first > 0 && n+1 < len(v.items) && v.items[n+1].first > it.first+1
		if long && !m.tolerates(v) && !m.isPaged(v, image) && v.numbered[image].has(it.number) && !v.suffixed[image].has(it.number) {
			return message.New("import_plan.volume_one_image", "n", m.lineOf(it))
		}
	}
	return nil
}

// fitDocuments finds out which pages of the whole volume's documents belong to each item. They are all registered, or none.
func (m *matcher) fitDocuments(ctx context.Context, v *volume) error {
	if v.keptOut != 0 {
		if !v.hasItemFiles() {
			v.unfit = message.New("import_plan.volume_secret_document")
		}
		return nil
	}

	var counts []int32
	for _, path := range v.documents {
		pages := 0
		if f := formatOf(path); f == image {
			pages = 1
		} else if f == tiffFile || f == pdfFile {
			var err error
			if pages, err = pagesIn(ctx, m.source, path, f); err != nil {
				return err
			}
		}
		counts = append(counts, int32(min(pages, maxPage)))
	}
	pages := max(slices.Max(counts)-int32(v.leaves.Before+v.leaves.After), 0)
	if slices.Min(counts) == 0 || !v.hasPageNumbers() && v.items[0].count == 0 {
		return nil // nobody knows where an item is, so each is shown only with all
	}

	items, why := v.items, (*message.Message)(nil)
	if !v.pagesFit {
		v.scanned = slices.Max(counts)
		items, why = m.ranges(v, pages)
	}
	if why == nil && items[len(items)-1].last < pages {
		why = surplus(items[len(items)-1].last, pages)
	} else if why == nil && (slices.Min(counts) != slices.Max(counts) || items[len(items)-1].last != pages || allPages(items).count() != int(pages)) {
		why = message.New("import_plan.volume_document", "want", itoa(items[len(items)-1].last), "n", itoa(pages))
	}

	if why == nil {
		v.checked = v.checked || !v.pagesFit && m.isChecked(v, items, pages)
		v.items, v.rangesHold = items, true
	} else if !v.hasItemFiles() && !m.tolerates(v) {
		v.unfit = why
	}
	return nil
}
