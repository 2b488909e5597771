package importplan

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/item"
)

// earlier is holdings whose registry has the item lists too.
type earlier struct {
	*holdings
	lists     map[string]*List
	traits    map[Trait][]Registration
	elsewhere bool // they came from another source
}

func (h *holdings) registerAll(p *Plan) *earlier {
	e := &earlier{holdings: h, lists: map[string]*List{}, traits: map[Trait][]Registration{}}
	for n, items := range h.records(p) {
		var list []*itemlist.Versions
		number := fmt.Sprint("R", n)
		for i, it := range h.register(items, number) {
			f := (&delivery.Item{Metadata: items[i].Metadata}).Fields()
			it.Fonds, it.Year, it.Retention, it.Restricted = f.Fonds, f.Year, items[i].Retention, f.Restricted
			for i := range it.Files {
				content, err := os.ReadFile(h.path(it.Files[i].Path))
				h.must(err)
				it.Files[i].SHA256 = fmt.Sprintf("%x", sha256.Sum256(content))
			}

			key := items[i].Key
			known := h.known[key]
			known.Ordinal = i + 1
			h.known[key], list = known, append(list, &itemlist.Versions{First: it, Now: it, Files: [][]item.File{it.Files}})
			sizes, specific := TraitsOf(it)
			for _, trait := range append(specific, sizes) {
				e.traits[trait] = append(e.traits[trait], Registration{Key: key, Record: number, Ordinal: i + 1})
			}
		}
		e.lists[number] = NewList(list, nil)
	}
	return e
}

func (e *earlier) IsEmpty() bool                     { return len(e.lists) == 0 }
func (e *earlier) List(record string) (*List, error) { return e.lists[record], nil }

func (*earlier) Doubt(Key, *item.Item, Registration) (Doubt, error) { return Doubt{}, nil }
func (*earlier) Continues(*item.Item, Registration) (bool, error)   { return false, nil }

func (e *earlier) Alike(trait Trait) ([]Registration, error) {
	for i := range e.traits[trait] {
		e.traits[trait][i].SameSource = !e.elsewhere
	}
	return e.traits[trait], nil
}

func (e *earlier) plan() *Plan {
	e.Helper()
	source, err := OpenSourceOf(e.Context(), e.cfg, e.settings)
	e.must(err)
	defer source.Close()
	e.must(Build(e.Context(), e.file, source, e.settings, e, nil))

	p, err := Open(e.file)
	e.must(err)
	e.Cleanup(func() { p.Close() })
	e.checkSums(p)
	return p
}

// lines makes a table of rows that blanks separate.
func lines(rows string) string { return strings.ReplaceAll(rows, " ", "\n") + "\n" }

func TestCodesAndPatternsAreProposed(t *testing.T) {
	for _, tt := range []struct{ name, rows, codeFrom, files, want string }{
		{"four parts", "全宗号,目录号,案卷号,件号,题名 J1,1,2,1,甲 J1,1,2,2,乙", "", "J1/01/002/1/1.jpg J1/01/002/2/1.jpg", "J1 J1-1-2-1 1;J1 J1-1-2-2 1;"},
		{"as staff say", "QZH,MLH,AJH,JH,TM J1,1,2,1,甲", "{QZH}-{目录号:2}-{案卷号:3}-{件号:3}", "J1-1-2-1.pdf", "J1 J1-01-002-001 1;"},
		{"folders without fonds and term", "全宗号,年度,保管期限,件号,题名 J1,1998,永久,1,甲 J1,1999,永久,1,乙", "", "1998/001.jpg 1999/001.jpg",
			"J1 J1-1998-永久-1 1;J1 J1-1999-永久-1 1;{年度}/{件号}"},
		{"the term above the year", "全宗号,年度,保管期限,件号,题名 J1,1998,永久,1,甲", "", "永久/1998/1.pdf", "J1 J1-1998-永久-1 1;{保管期限}/{年度}/{件号}"},
		{"pages are not items", "全宗号,目录号,案卷号,件号,题名,起页号 J1,1,7,1,甲,1 J1,1,7,2,乙,3-3", "", "7/1.jpg 7/2.jpg 7/3.jpg", "J1 J1-1-7-1 2;J1 J1-1-7-2 1;{案卷号}"},
		{"the volume's code", "案卷档号,顺序号,题名 J1-1-7,1,甲 J1-1-8,1,乙", "", "J1-1-7/1.pdf J1-1-8/1.pdf", "J1 J1-1-7-1 1;J1 J1-1-8-1 1;"},
		{"a running number is no part", "序号,案卷档号,题名,张页号 1,J1-1-7,甲,1-1 2,J1-1-8,乙,1-1", "", "J1-1-7/1.jpg J1-1-8/1.jpg", "J1 J1-1-7-1 1;J1 J1-1-8-1 1;"},
		{"the volume's fonds", "案卷档号,档号,题名 J1-1-7,WS-1,甲", "", "WS-1.pdf", "J1 WS-1 1;"},
		{"a filing number", "归档号,案卷档号,案卷题名,页数 17,J1-1-7,甲,1", "", "J1-1-7/1.jpg J1-1-7/封面.jpg", "J1 J1-1-7 2;"},
		{"parts that are not enough", "全宗号,年度,件号,题名,文件名 J1,1998,1,甲,a.pdf J1,1998,1,乙,b.pdf", "", "a.pdf b.pdf", "J1  1;J1  1;"},
		{"one code in two fonds", "全宗号,档号,题名 J1,WS-1,甲 J2,WS-1,乙", "{全宗号}-{档号}", "J1/WS-1.pdf J2/WS-1.pdf", "J1 J1-WS-1 1;J2 J2-WS-1 1;"},
		{"the first page", "档号,题名,页数 J1-1-7-1,甲,2 J1-1-7-3,乙,1", "", "J1-1-7-1.jpg J1-1-7-2.jpg J1-1-7-3.jpg", "J1 J1-1-7-1 2;J1 J1-1-7-3 1;"},
		{"a row above", "档号,件号,题名 J1-1-7,,卷 ,1,甲 ,2,乙", "", "J1-1-7/1.pdf J1-1-7/2.pdf", "J1 J1-1-7-1 1;J1 J1-1-7-2 1;"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHoldings(t, lines(tt.rows), strings.Fields(tt.files)...)
			h.settings.CodeFrom = tt.codeFrom
			p, got := h.plan(), ""
			for _, it := range slices.Concat(h.records(p)...) {
				got += fmt.Sprintf("%s %s %d;", it.Fonds, it.Code, len(it.Files))
			}
			if got += p.Summary().Rule.Pattern; got != tt.want || len(h.problems(p)) > 0 {
				t.Errorf("fonds, codes, files and pattern = %q, problems %q; want %q", got, h.problems(p), tt.want)
			}
		})
	}
}

func TestItemsWithoutACodeAreKnownOnceTheyHaveOne(t *testing.T) {
	h := newHoldings(t, lines("全宗号,年度,件号,题名 J1,1998,1,甲 J1,1998,2,乙"), "J1/1998/1/1.jpg")
	h.settings.CodeFrom, h.settings.WithoutFiles = noCodes, true
	e := h.registerAll(h.plan())

	h.settings.CodeFrom = ""
	h.want(e.plan(), nil, nil)
	h.settings.CodeFrom = "{全宗号}-{年度}-{件号:4}"
	h.want(e.plan(), nil, []string{"changed 2", "changed 3"})

	for standing, kind := range map[Standing]string{Ended: KindAfterDeletion, Confirmed: KindClassified} {
		for key := range h.known {
			h.known[key] = Known{Standing: standing}
		}
		h.want(h.plan(), nil, []string{kind + " 2", kind + " 3"})
	}

	for key := range h.known {
		h.known[key] = Known{Standing: Cleared}
	}
	for _, it := range h.records(h.plan())[0] {
		if !h.known[it.Key].isLost() || it.Code != "" {
			t.Errorf("an item of a lost record is %+v; want it as it was", it)
		}
	}
}

func TestRowsOfAnotherFondsAreOtherItems(t *testing.T) {
	h := newHoldings(t, lines("全宗号,档号,题名 J1,WS-1,总结"), "WS-1.pdf")
	e := h.registerAll(h.plan())
	h.write("目录.csv", lines("全宗号,档号,题名 J2,WS-1,总结"))
	h.want(e.plan(), nil, []string{"changed 2"})

	e.elsewhere = true
	h.want(e.plan(), nil, []string{"already_registered 2", "gone 0"})
	h.settings.CodeFrom = "{全宗号}-{档号}"
	h.want(e.plan(), []string{"总结: WS-1.pdf"}, []string{"gone 0"})
}

func TestVagueDates(t *testing.T) {
	h := newHoldings(t, lines("档号,题名,年度,日期 A-1,甲,1958,无日期 A-2,乙,,1958年3月上旬 A-3,丙,,1950年代 A-4,丁,1958,19581345 A-5,戊,1958,3月5日 A-6,己,1958,1958/1959"),
		"A-5.pdf", "A-6.pdf", "A-1.pdf", "A-2.pdf", "A-3.pdf", "A-4.pdf")
	p := h.plan()
	h.want(p, []string{"甲: A-1.pdf", "乙: A-2.pdf", "戊: A-5.pdf", "己: A-6.pdf"}, []string{"bad_value 4", "bad_value 5"})
	if it := h.records(p)[0][1]; it.Year != 1958 || it.element("原表日期") != "1958年3月上旬" {
		t.Errorf("the item is %+v; want its year, and the date as written", it)
	}
}

func TestACatalogueAloneNeedsNoFiles(t *testing.T) {
	h := newHoldings(t, lines("档号,题名,KFZT A-1,甲,控制"))
	h.settings.Folder, h.settings.WithoutFiles = h.path("empty"), true
	h.must(os.Mkdir(h.settings.Folder, 0o755))
	if it := h.records((&earlier{holdings: h}).plan())[0][0]; it.element(fieldOpening) != "控制" {
		t.Errorf("the item is %+v; want it controlled", it)
	}
}
