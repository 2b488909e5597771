package importplan

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// layout is how the files of generated holdings are named.
type layout int

const (
	pageImages       layout = iota // V/003.jpg
	prefixedPages                  // TIF/V/V-P003.tif
	pageDocuments                  // V/003.pdf
	itemDocuments                  // V/V-002.pdf
	itemNumbers                    // V/002.pdf
	itemFolders                    // V/V-002/001.jpg
	volumeDocument                 // V.pdf
	pagesAndDocument               // JPG/V/003.jpg and PDF/V.pdf
	namedByPath                    // 1985/V/002.pdf, which a column names on another machine
	pagesByPattern                 // 1985/007/003.jpg, in a catalogue without codes
	layouts
)

// pageStyle is how rows state their pages.
type pageStyle int

const (
	firstPages  pageStyle = iota // and a range in the last row
	wordedPages                  // 第4页
	pageRanges
	countsOnly
	pageStyles
)

// telling is what staff say about unnumbered leaves.
type telling int

const (
	notTold telling = iota
	toldOfAll
	toldOfEach
	tellings
)

// truth is holdings whose files are known, with the mistakes that were made in them.
type truth struct {
	*rand.Rand
	layout      layout
	style       pageStyle
	counts      bool // rows have 页数
	volumeTable bool
	pinyin      bool
	parts       bool // codes are in four columns
	mixed       bool // the row of each volume stands above its items
	totals      bool // it has 卷内页数
	fonds       int  // how many; each numbers its volumes from 1
	careful     bool // nobody has made a mistake, so staff may accept page differences

	before, after int // unnumbered leaves among the scans of each volume
	told          telling

	volumes []*trueVolume
	files   map[string]trueFile
}

type trueVolume struct {
	code, title, term string
	fonds             string
	classified        bool
	number, year      int
	pages             int
	items             []*trueItem

	touched    bool // it has a mistake
	consistent bool // which nobody could find without the originals
}

type trueItem struct {
	title       string
	first, last int
	leaves      int
	classified  bool

	// As the catalogue has it:
	number, statedFirst int
	term                string
	dropped             bool
}

type trueFile struct {
	volume *trueVolume
	items  []*trueItem // whose pages it has; none if it is the volume's own
	pages  int
}

func newTruth(seed uint64) *truth {
	g := &truth{Rand: rand.New(rand.NewPCG(seed, 1)), files: map[string]trueFile{}}
	g.layout, g.style = layout(g.IntN(int(layouts))), pageStyle(g.IntN(int(pageStyles)))
	if g.layout == pagesByPattern && g.style == countsOnly { // only page numbers show that a pattern leads to volumes
		g.style = firstPages
	}
	g.counts, g.volumeTable, g.pinyin = g.style == countsOnly || g.IntN(2) == 0, g.IntN(2) == 0, g.IntN(2) == 0
	g.parts, g.mixed = g.layout != pagesByPattern && g.IntN(3) == 0, !g.volumeTable && g.style != countsOnly && g.IntN(2) == 0
	g.totals, g.fonds, g.careful = g.hasVolumeRows() && g.IntN(3) == 0, 1, g.IntN(4) == 0
	if g.layout != pagesByPattern {
		g.fonds += g.IntN(3)
	}
	if g.isPaged() && g.IntN(2) == 0 {
		g.before, g.after, g.told = g.IntN(4), g.IntN(2), telling(g.IntN(int(tellings)))
	}

	for n := range 3 + g.IntN(4) {
		v := g.newVolume(fmt.Sprint("J01", 2+n%g.fonds), n/g.fonds+1)
		g.addFiles(v)
		if g.IntN(3) == 0 && !g.careful && !g.hasUntoldLeaves() { // two mistakes may cancel out
			g.spoil(v)
		}
		g.volumes = append(g.volumes, v)
	}
	return g
}

func (g *truth) hasVolumeRows() bool   { return g.volumeTable || g.mixed }
func (g *truth) hasUntoldLeaves() bool { return g.before+g.after > 0 && g.told == notTold }

// isPaged reports whether only page numbers tell which scans are an item's.
func (g *truth) isPaged() bool {
	return !slices.Contains([]layout{itemDocuments, itemNumbers, itemFolders, namedByPath}, g.layout)
}

// statesEnds reports whether the catalogue says where each volume ends.
func (g *truth) statesEnds() bool { return g.style != wordedPages || g.counts || g.totals }

func (g *truth) newVolume(fonds string, number int) *trueVolume {
	v := &trueVolume{number: number, year: 1980 + g.IntN(3), term: []string{"永久", "长期", "30年"}[g.IntN(3)]}
	v.code, v.title = fmt.Sprintf("%s-1-%03d", fonds, number), fmt.Sprint(fonds, "第", number, "卷")
	v.fonds, v.classified = fonds, g.hasVolumeRows() && g.IntN(15) == 0

	for n := range 2 + g.IntN(4) {
		it := &trueItem{title: fmt.Sprint(v.title, "之", n+1), number: n + 1, first: v.pages + 1, term: v.term, classified: g.IntN(25) == 0}
		v.pages += 1 + g.IntN(4)
		it.last, it.statedFirst = v.pages, it.first
		v.items = append(v.items, it)
	}
	return v
}

func (g *truth) itemPath(v *trueVolume, it *trueItem) string {
	return fmt.Sprintf("%d/%s/%03d.pdf", v.year, v.code, slices.Index(v.items, it)+1)
}

func (g *truth) addFiles(v *trueVolume) {
	add := func(pages int, items []*trueItem, format string, args ...any) {
		g.files[fmt.Sprintf(format, args...)] = trueFile{v, items, pages}
	}

	addScan := func(scan int, items []*trueItem) {
		switch g.layout {
		case pageImages:
			add(1, items, "%s/%03d.jpg", v.code, scan)
		case prefixedPages:
			add(1, items, "TIF/%s/%[1]s-P%03d.tif", v.code, scan)
		case pageDocuments:
			add(1, items, "%s/%03d.pdf", v.code, scan)
		case pagesAndDocument:
			add(1, items, "JPG/%s/%03d.jpg", v.code, scan)
		case pagesByPattern:
			add(1, items, "%d/%03d/%03d.jpg", v.year, v.number, scan)
		}
	}
	scans := g.before + v.pages + g.after
	for scan := range scans {
		addScan(scan+1, nil)
	}

	for n, it := range v.items {
		own, pages := []*trueItem{it}, it.last-it.first+1
		switch g.layout {
		case itemDocuments:
			add(pages, own, "%s/%[1]s-%03d.pdf", v.code, n+1)
		case itemNumbers:
			add(pages, own, "%s/%03d.pdf", v.code, n+1)
		case namedByPath:
			add(pages, own, "%s", g.itemPath(v, it))
		}

		for page := it.first; page <= it.last; page++ {
			addScan(g.before+page, own)
			switch g.layout {
			case pageImages:
				if g.style != countsOnly && g.IntN(15) == 0 {
					add(1, own, "%s/%03d%s.jpg", v.code, g.before+page, []string{"-1", "A", "背"}[g.IntN(3)])
					it.leaves++
				}
			case itemFolders:
				add(1, own, "%s/%[1]s-%03d/%03d.jpg", v.code, n+1, page-it.first+1)
			}
		}
	}

	switch g.layout {
	case volumeDocument, pagesAndDocument:
		add(scans, v.items, "PDF/%s.pdf", v.code)
	case pageImages:
		for _, name := range []string{"FM001", "ML001", "ML002", "备考表"}[:g.IntN(5)] {
			if scans == v.pages {
				add(1, nil, "%s/%s.jpg", v.code, name)
			}
		}
	}
}

// spoil makes one mistake in a volume.
func (g *truth) spoil(v *trueVolume) {
	n := g.IntN(len(v.items))
	it, isLast := v.items[n], n == len(v.items)-1
	v.touched = true

	switch g.IntN(5) {
	case 0:
		g.mistypePage(v, n)
	case 1:
		it.dropped = true
		v.consistent = isLast && !g.counts && g.style != pageRanges && !g.volumeTable
	case 2:
		own := slices.DeleteFunc(slices.Sorted(maps.Keys(g.files)), func(path string) bool { return g.files[path].volume != v })
		delete(g.files, own[g.IntN(len(own))])
		v.consistent = g.after > 0 && !g.statesEnds() // without its end sheet, the last page is taken for that
	case 3:
		it.number = len(v.items) + 1 + g.IntN(9)
	case 4:
		it.term = []string{"1", "2", "3", "l0年"}[g.IntN(4)]
	}
}

func (g *truth) mistypePage(v *trueVolume, n int) {
	it := v.items[n]
	for range 10 {
		if it.statedFirst = []int{it.first - 1, it.first + 1, it.first * 11, 1 + g.IntN(v.pages)}[g.IntN(4)]; it.statedFirst != it.first {
			break
		}
	}
	if n == 0 {
		return
	}

	// The rows still give each page to an item, and nothing else that they state says otherwise.
	inOrder := it.statedFirst >= v.items[n-1].first && it.statedFirst <= min(it.last+1, v.pages)
	if g.style == pageRanges {
		inOrder = it.statedFirst == it.first-1
	}
	v.consistent = inOrder && (!g.counts || it.leaves+v.items[n-1].leaves > 0)
}

func (g *truth) pageCell(v *trueVolume, it *trueItem) string {
	switch isLast := it == v.items[len(v.items)-1]; {
	case g.style == pageRanges, isLast && g.style == firstPages:
		return fmt.Sprint(it.statedFirst, "-", it.last)
	case g.style == wordedPages:
		return fmt.Sprint("第", it.statedFirst, "页")
	}
	return strconv.Itoa(it.statedFirst)
}

// table collects the columns that some holdings have.
type table struct {
	pinyin   bool
	headings []string
	rows     [][]string
}

func (t *table) add(chinese, pinyin, cell string) {
	if len(t.rows) == 1 {
		t.headings = append(t.headings, map[bool]string{false: chinese, true: pinyin}[t.pinyin])
	}
	t.rows[len(t.rows)-1] = append(t.rows[len(t.rows)-1], cell)
}

// addCode adds the columns that identify an item, or with the number 0 its volume.
func (g *truth) addCode(t *table, v *trueVolume, number int) {
	own := strings.TrimSuffix(fmt.Sprintf("%03d", number), "000")
	switch {
	case g.layout == pagesByPattern:
		t.add("案卷号", "AJH", strconv.Itoa(v.number))
		if number > 0 || g.mixed {
			t.add("顺序号", "SXH", own)
		}
	case g.parts:
		t.add("全宗号", "QZH", v.fonds)
		t.add("目录号", "MLH", "1")
		t.add("案卷号", "AJH", fmt.Sprintf("%03d", v.number))
		if number > 0 || g.mixed {
			t.add("件号", "JH", own)
		}
	default:
		t.add("档号", "DH", strings.TrimSuffix(v.code+"-"+own, "-"))
	}
}

func levelCell(classified bool) string { return map[bool]string{true: "机密"}[classified] }

func (v *trueVolume) total() string {
	pages := v.pages
	for _, it := range v.items {
		pages += it.leaves
	}
	return strconv.Itoa(pages)
}

// addRow adds that of an item, or in a mixed table that of a volume, which has the number 0.
func (g *truth) addRow(t *table, v *trueVolume, it *trueItem) {
	t.rows = append(t.rows, nil)
	g.addCode(t, v, it.number)
	t.add("文件题名", "WJTM", it.title)
	t.add("年度", "ND", strconv.Itoa(v.year))
	t.add("保管期限", "BGQX", it.term)
	t.add("密级", "MJ", levelCell(it.classified))
	t.add("责任者", "ZRZ", "某局")

	ofItem := func(cell string) string { return map[bool]string{true: cell}[it.number > 0] }
	if g.style != countsOnly {
		t.add("页号", "YH", ofItem(g.pageCell(v, it)))
	}
	if g.counts {
		t.add("页数", "YS", ofItem(strconv.Itoa(it.last-it.first+1+it.leaves)))
	}
	if g.layout == namedByPath {
		t.add("原文路径", "YWLJ", ofItem(`D:\scan\`+strings.ReplaceAll(g.itemPath(v, it), "/", `\`)))
	}
	if g.mixed && g.totals {
		t.add("卷内页数", "JNYS", map[bool]string{true: v.total()}[it.number == 0])
	}
}

func (g *truth) itemTable() *table {
	t := &table{pinyin: g.pinyin}
	for _, v := range g.volumes {
		if g.mixed {
			g.addRow(t, v, &trueItem{title: v.title, term: v.term, classified: v.classified})
		}
		for _, it := range v.items {
			if !it.dropped {
				g.addRow(t, v, it)
			}
		}
	}
	return t
}

// shortTable is a vendor's list of the same items, without their term and author.
func (g *truth) shortTable() *table {
	t := g.itemTable()
	for column, heading := range slices.Backward(t.headings) {
		if slices.Contains([]string{"保管期限", "BGQX", "责任者", "ZRZ"}, heading) {
			t.headings = slices.Delete(t.headings, column, column+1)
			for n := range t.rows {
				t.rows[n] = slices.Delete(t.rows[n], column, column+1)
			}
		}
	}
	return t
}

func (g *truth) tableOfVolumes() *table {
	t := &table{pinyin: g.pinyin}
	for _, v := range g.volumes {
		t.rows = append(t.rows, nil)
		g.addCode(t, v, 0)
		t.add("题名", "TM", v.title)
		t.add("年度", "ND", strconv.Itoa(v.year))
		t.add("件数", "JS", strconv.Itoa(len(v.items)))
		t.add("密级", "MJ", levelCell(v.classified))
		if g.totals {
			t.add("卷内页数", "JNYS", v.total())
		}
	}
	return t
}

// encode returns a table as CSV in UTF-8 or GBK, as HTML, or in dBASE III, with the extension.
func (t *table) encode(format int) (extension, content string) {
	lines := func(begin, between, end string) (text string) {
		for _, cells := range append([][]string{t.headings}, t.rows...) {
			text += begin + strings.Join(cells, between) + end
		}
		return text
	}

	switch format {
	case 0:
		return ".csv", lines("", ",", "\n")
	case 1:
		return ".csv", inGBK(lines("", ",", "\r\n"))
	case 2:
		return ".xls", "<html><meta charset=utf-8><table>" + lines("<tr><td>", "</td><td>", "</td></tr>") + "</table></html>"
	}
	return ".dbf", t.dbase()
}

func (t *table) dbase() string {
	const width, codePageGBK = 60, 0x7a
	head := make([]byte, 32)
	head[0], head[1], head[2], head[3], head[29] = 3, 99, 1, 1, codePageGBK
	binary.LittleEndian.PutUint32(head[4:], uint32(len(t.rows)))
	binary.LittleEndian.PutUint16(head[8:], uint16(33+32*len(t.headings)))
	binary.LittleEndian.PutUint16(head[10:], uint16(1+width*len(t.headings)))

	b := bytes.NewBuffer(head)
	for _, heading := range t.headings {
		field := make([]byte, 32)
		copy(field, inGBK(heading))
		field[11], field[16] = 'C', width
		b.Write(field)
	}
	b.WriteByte('\r')

	for _, cells := range t.rows {
		b.WriteByte(' ')
		for _, cell := range cells {
			b.WriteString(inGBK(cell) + strings.Repeat(" ", width-len(inGBK(cell))))
		}
	}
	return b.String() + "\x1a"
}
