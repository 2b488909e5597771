package importplan

import (
	"context"
	"slices"

	"dengbei/node/nodepb"
)

// What the number of a file below its volume stands for, as in Z1-7/003.jpg.
const (
	numbersPages = "pages"
	numbersItems = "items"
)

// numbering says for each format whether numbers stand for pages. It is decided once for a plan: a volume that would fit only the other
// meaning has a mistake, and is set aside.
type numbering struct {
	pages   [sidecar + 1]bool
	used    [sidecar + 1]bool
	samples [sidecar + 1][]string // numbered files whose pages can be counted
}

func (n *numbering) see(path string, f volumeFile) {
	const maxSamples = 16
	if f.role != numberedFile {
		return
	}
	n.used[f.format] = true
	if (f.format == tiffFile || f.format == pdfFile) && len(n.samples[f.format]) < maxSamples {
		n.samples[f.format] = append(n.samples[f.format], path)
	}
}

// decideNumbering follows the settings, or else what the volumes show.
func (m *matcher) decideNumbering(ctx context.Context) (err error) {
	for f := range sidecar + 1 {
		switch {
		case m.match != matchCode: // the pattern or the path has led to the volume, so nothing names an item
			m.numbering.pages[f] = true
		case m.settings.GetNumbers() != "":
			m.numbering.pages[f] = m.settings.GetNumbers() == numbersPages
		case m.numbering.used[f]:
			if m.numbering.pages[f], err = m.countsPages(ctx, f); err != nil {
				return err
			}
		}
	}
	return nil
}

// countsPages reports whether the numbers of a format's files stand for pages.
func (m *matcher) countsPages(ctx context.Context, f format) (bool, error) {
	single, several, err := m.samplePages(ctx, f)
	if err != nil || several > single {
		return false, err
	}

	var asPages, asItems, files, items, statedPages int
	for i := 1; i < len(m.volumes); i++ {
		v := &m.volumes[i]
		own := &v.numbered[f]
		if own.empty() {
			continue
		}

		var scans numbers // a volume may have its coloured pages in another format
		scans.addAll(own)
		if f == image || f == tiffFile {
			scans.addAll(&v.numbered[image+tiffFile-f])
		}
		v.scans = v.pageScansOf(&scans)
		ranges, why := m.ranges(v, v.scans.page(v.scans.last))
		fitsPages := why == nil && allPages(ranges).equal(v.scans.pages(&scans))
		fitsItems := *v.prefix == "" && own.equal(v.itemNumbers())

		if fitsItems && !own.equal(allPages(ranges)) {
			asItems++
		} else if fitsPages && !fitsItems {
			asPages++
		}
		files, items = files+own.count(), items+len(v.items)
		if v.hasPageNumbers() && (f == image || single > 0 && several == 0) {
			statedPages++
		}
	}

	// Files of one page each that the rows do not explain are taken for pages: if that is wrong, nothing is registered wrongly.
	if asPages != asItems {
		return asPages > asItems, nil
	}
	return statedPages > 0 || several == 0 && files > items+items/4+1, nil
}

func allPages(ranges []volumeItem) *numbers {
	var all numbers
	for _, it := range ranges {
		for page := it.first; page <= it.last; page++ {
			all.add(page)
		}
	}
	return &all
}

// samplePages counts the sampled files of a format that have one page, and those with several.
func (m *matcher) samplePages(ctx context.Context, f format) (single, several int, _ error) {
	for _, path := range m.numbering.samples[f] {
		switch n, err := pagesIn(ctx, m.source, path, f); {
		case err != nil:
			return 0, 0, err
		case n == 1:
			single++
		case n > 1:
			several++
		}
	}
	return single, several, nil
}

// formatNames are those of [nodepb.ImportRule], by format.
var formatNames = []string{"image", "tiff", "pdf", "document", "text"}

// rule says how the files were found.
func (m *matcher) rule() *nodepb.ImportRule {
	rule := &nodepb.ImportRule{Match: m.match, Pattern: m.pattern, CodeFrom: m.codeForms, ChecksVolumes: true}
	for f, name := range formatNames {
		if m.numbering.used[f] && m.numbering.pages[f] {
			rule.PageFormats = append(rule.PageFormats, name)
		} else if m.numbering.used[f] && slices.ContainsFunc(m.volumes[1:], func(v volume) bool { return v.isStated() }) {
			rule.ItemFormats = append(rule.ItemFormats, name)
		}
	}

	for _, s := range m.sheets {
		if s.Volumes && s.Taken {
			rule.VolumeTables = append(rule.VolumeTables, s.place())
		}
	}
	return rule
}
