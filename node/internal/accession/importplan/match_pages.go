package importplan

import (
	"cmp"
	"math/big"
	"slices"

	"dengbei/registry/delivery"
)

// maxPage is more than a volume has.
const maxPage = 20_000

// pagedVolumes serves volumes that were scanned page by page: an item has the pages from its 页号 up to that of the next.
type pagedVolumes struct {
	keys *delivery.Keys // to a place in all
	all  []pagedVolume  // the first is a dummy
}

type pagedVolume struct {
	key   string
	items []pageRange
	seen  big.Int // a bit for each page that has an image
	count int     // of those
	paged bool
}

// pageRange is the pages of a row. last is 0 if they reach to the end.
type pageRange struct{ first, last, row int32 }

// add enters a row if it has a page number. Its volume is called by the filled pattern, or else by its code.
func (v *pagedVolumes) add(r *row, n int32, pattern string) bool {
	first, last, ok := r.sheet.Pages(int(r.entry))
	if !ok || r.sheet.Volumes || max(first, last) > maxPage {
		return false
	}
	key := cmp.Or(pattern, r.sheet.Volume(int(r.entry)))
	at := v.keys.Add(key, int32(len(v.all)))
	if int(at) == len(v.all) {
		v.all = append(v.all, pagedVolume{key: key})
	}
	if at > 0 {
		v.all[at].items = append(v.all[at].items, pageRange{int32(first), int32(last), n})
	}
	return at > 0
}

// page returns the volume of a file and its number there, or nil.
func (v *pagedVolumes) page(path string) (*pagedVolume, int32) {
	if at, _ := v.keys.Find(path); at > 0 {
		if page, ok := delivery.PageOf(path, v.all[at].key); ok && page <= maxPage {
			return &v.all[at], int32(page)
		}
	}
	return nil, 0
}

// see notes a file of the source.
func (v *pagedVolumes) see(path string) {
	if volume, page := v.page(path); volume != nil && volume.seen.Bit(int(page)) == 0 {
		volume.seen.SetBit(&volume.seen, int(page), 1)
		volume.count++
	}
}

// settle decides which volumes were scanned page by page, and where their items end.
func (v *pagedVolumes) settle(m *matcher) {
	for i := 1; i < len(v.all); i++ {
		volume := &v.all[i]
		items := volume.items
		slices.SortStableFunc(items, func(a, b pageRange) int { return int(a.first - b.first) })
		distinct := len(slices.CompactFunc(slices.Clone(items), func(a, b pageRange) bool { return a.first == b.first }))
		// The name of a page looks like the code of an item, so there must be about as many as the page numbers say.
		volume.paged = volume.count > len(items) && 2*volume.count > len(items)+int(items[len(items)-1].first) && 2*distinct > len(items)
		if m.match == matchPattern {
			volume.paged = volume.count > 0 && len(items) > 1
		} else if m.rows[items[0].row].code() == "" {
			volume.paged = volume.count > 0
		}
		for n := range items {
			p := &items[n]
			if !volume.paged {
				if m.match == matchPattern {
					m.link(items[0].row, p.row, false)
				}
				continue
			}
			if n+1 < len(items) {
				next := items[n+1]
				if next.first == p.first || p.last >= next.first && m.rows[p.row].classified {
					m.link(p.row, next.row, false)
				}
				if p.last == 0 || p.last >= next.first {
					p.last = next.first - 1
				}
			}
			for page := p.last; page >= max(p.first, 1); page-- {
				if volume.seen.Bit(int(page)) == 0 {
					m.rows[p.row].missingPage = page
				}
			}
		}
	}
}

// find reports whether a file is a page of such a volume, and returns its row or 0.
func (v *pagedVolumes) find(path string) (row int32, isPage bool) {
	volume, page := v.page(path)
	if volume == nil || !volume.paged {
		return 0, false
	}
	at, _ := slices.BinarySearchFunc(volume.items, page+1, func(p pageRange, page int32) int { return int(p.first - page) })
	if at > 0 && (volume.items[at-1].last == 0 || page <= volume.items[at-1].last) {
		return volume.items[at-1].row, true
	}
	return 0, true
}
