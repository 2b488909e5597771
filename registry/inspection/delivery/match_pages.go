package delivery

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// pageRange is the pages of an item in its volume. last is 0 if it reaches to the next item.
type pageRange struct {
	first, last int
	row         *row
}

// byPages serves volumes that were scanned page by page: an item has the pages from its 页号 up to that of the next. The name of a page looks like
// the code of an item, so with onlyPlain a volume is left alone unless it has more pages than items.
func (m *matcher) byPages(onlyPlain bool) {
	byVolume := map[string][]pageRange{}
	var volumes []*row // one for each, which collects its files
	volumeOf := map[*row]string{}
	for _, r := range m.rows {
		first, last, ok := pagesOf(r.Entry)
		if len(r.files) > 0 || !ok {
			continue
		}
		p, volume := pageRange{first, last, r}, cmp.Or(volumeCode(r.Entry), looseKey(r.volume))
		if byVolume[volume] == nil {
			v := &row{catalogue: r.catalogue}
			volumes, volumeOf[v] = append(volumes, v), volume
		}
		byVolume[volume] = append(byVolume[volume], p)
	}
	m.byCode(volumes, func(v *row) string { return volumeOf[v] })
	for _, v := range volumes {
		items, pages := byVolume[volumeOf[v]], map[int]int{} // page by file
		numbers := map[int]bool{}
		for _, i := range v.files {
			m.listed[i] = false
			if page, ok := PageOf(m.files[i].Path, volumeOf[v]); ok {
				pages[i], numbers[page] = page, true
			}
		}
		slices.SortStableFunc(items, func(a, b pageRange) int { return a.first - b.first })
		distinct := len(slices.CompactFunc(slices.Clone(items), func(a, b pageRange) bool { return a.first == b.first })) == len(items)
		// Without codes, only a TIFF file can be a whole item.
		single := items[0].row.volume != "" && !slices.ContainsFunc(v.files, func(i int) bool { return strings.HasPrefix(strings.ToLower(path.Ext(m.files[i].Path)), ".tif") })
		if !distinct || len(numbers) == 0 || onlyPlain && len(numbers) <= len(items) && !single {
			continue
		}
		for n, p := range items {
			if p.row.paged = true; n+1 < len(items) && (p.last == 0 || p.last >= items[n+1].first) {
				p.last = items[n+1].first - 1
			}
			for page := max(p.first, 1); page <= p.last && p.row.missingPage == 0; page++ {
				if !numbers[page] {
					p.row.missingPage = page
				}
			}
		}
		for i, page := range pages {
			at, _ := slices.BinarySearchFunc(items, page+1, func(p pageRange, page int) int { return p.first - page })
			if at > 0 && (items[at-1].last == 0 || page <= items[at-1].last) {
				m.take(items[at-1].row, i)
			}
		}
	}
}

// pagesOf returns the first page of an entry in its volume, and the last or 0.
func pagesOf(e *table.Entry) (first, last int, ok bool) {
	pages := wordsOf(e.Value("页号")).loose
	if len(pages) == 0 {
		return 0, 0, false
	}
	if first, _ = typed.ParseCount(pages[0]); len(pages) > 1 {
		last, _ = typed.ParseCount(pages[1])
	} else if n, _ := typed.ParseCount(e.Value("页数")); n > 0 {
		last = first + n - 1
	}
	return first, last, true
}

// volumeCode returns the code of an entry's volume, from its own column or from the entry's code.
func volumeCode(e *table.Entry) string {
	code := typed.CodeKey(e.Value(table.Code))
	return cmp.Or(typed.CodeKey(e.Value(table.VolumeCode)), code[:max(strings.LastIndexByte(code, '-'), 0)])
}

// PageOf returns the number of an image that follows directly on the code of its volume, as in Z1-7/003.jpg or Z1-7-P003.tif.
func PageOf(file, volume string) (int, bool) {
	if !slices.Contains([]string{".jpg", ".jpeg", ".tif", ".tiff", ".jp2", ".png", ".bmp"}, strings.ToLower(path.Ext(file))) {
		return 0, false
	}
	words, key := wordsOf(withoutExtension(file)).loose, wordsOf(volume).loose
	for _, after := range []int{1, 2} {
		if end := len(words) - after; end >= len(key) && slices.Equal(words[end-len(key):end], key) && (after == 1 || words[end][0] > '9') {
			return typed.ParseCount(words[len(words)-1])
		}
	}
	return 0, false
}
