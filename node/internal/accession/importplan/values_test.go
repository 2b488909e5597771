package importplan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// mapValues sets mappings that are written HEADING:VALUE=MEANS.
func (h *holdings) mapValues(all ...string) {
	h.settings.Values = nil
	for _, text := range all {
		heading, rest, _ := strings.Cut(text, ":")
		value, means, _ := strings.Cut(rest, "=")
		h.settings.Values = append(h.settings.Values, &nodepb.ImportValue{Heading: heading, Value: value, Means: means})
	}
}

// wantReadings compares the readings, each as "heading:value×rows=means".
func (h *holdings) wantReadings(p *Plan, want string) {
	h.Helper()
	var got []string
	for _, r := range p.Summary().GetReadings().GetValues() {
		got = append(got, fmt.Sprintf("%s:%s×%d=%s", r.Heading, r.Value, r.Rows, r.Means))
	}
	if strings.Join(got, " ") != want {
		h.Errorf("readings = %q; want %q", got, want)
	}
}

func metadataOf(it *Item) string {
	var all []string
	for _, e := range it.Metadata {
		all = append(all, e.Name+"="+e.Value)
	}
	return strings.Join(all, " ")
}

func TestCodesWaitUntilTheyAreMapped(t *testing.T) {
	h := newHoldings(t, "DH,TM,ND,BGQX,MJ\nA-1,甲,1985,1,F\nA-2,乙,1985,30,\nA-3,丙,2020,25,\nA-4,丁,1985,C,0\nA-5,戊,1985,10,4\n",
		"永久/A-1.jpg", "A-2.jpg", "A-3.jpg", "A-4.jpg", "A-5.jpg")
	p := h.plan()
	h.wantReadings(p, "BGQX:1×1= BGQX:10×1=10年 BGQX:25×1= BGQX:30×1=30年 BGQX:C×1= MJ:×2= MJ:0×1= MJ:4×1= MJ:F×1=公开")
	if got := slices.Concat(h.records(p)...); len(got) != 1 || got[0].Title != "乙" {
		t.Errorf("%d items wait; want only the one with a bare 30", len(got))
	}
	h.must(p.Close())

	h.mapValues("bgqx:1=永久", "保管期限:25=25年", "BGQX:C=长期", "MJ:0=公开", "MJ:4=机密")
	p = h.plan()
	h.wantReadings(p, "BGQX:1×1=永久 BGQX:25×1=25年 BGQX:30×1=30年 BGQX:C×1=长期 MJ:×2= MJ:0×1=公开 MJ:4×1=机密 MJ:F×1=公开")
	h.want(p, []string{"甲: 永久/A-1.jpg", "乙: A-2.jpg", "丙: A-3.jpg", "丁: A-4.jpg"}, []string{"classified 6"})
	h.wantErased("戊", "A-5")

	items := slices.Concat(h.records(p)...)
	if got, want := metadataOf(items[0]), "档号=A-1 题名=甲 年度=1985 保管期限=永久 密级=F 原表取值=BGQX=1"; got != want {
		t.Errorf("a mapped item has %s; want %s", got, want)
	}
	if got, want := metadataOf(items[2]), "档号=A-3 题名=丙 年度=2020 保管期限=25年"; got != want {
		t.Errorf("an item that release 0.4 read correctly has %s; want %s", got, want)
	}
	if s := p.Summary(); s.Readings.DueItems != 1 || !slices.Equal(s.ToConfirm, []string{"MJ:0=公开"}) {
		t.Errorf("%d items are due, and %q is to be confirmed; want 1, and the code for public", s.Readings.DueItems, s.ToConfirm)
	}
}

func TestMappingsThatAreRefused(t *testing.T) {
	for _, mapping := range []string{"密级:机密=公开", "密级:内部=公开", "是否涉密:T=公开", "保管期限:1=2", "保管期限:1=公开", "期间:1=永久", "保管期限:1="} {
		h := newHoldings(t, "档号,题名,保管期限,密级,是否涉密\nA-1,甲,1,机密,F\nA-2,乙,1,内部,T\n", "A-1.jpg")
		h.mapValues(mapping)
		if err := h.build(nil); !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("%s: %v; want it refused", mapping, err)
		}
	}
}

func TestDoubtfulRowsDoNotComeIn(t *testing.T) {
	for _, tt := range []struct{ headings, clean, doubtful, kind string }{
		{"是否涉密", "F", "T", KindQuestion},
		{"是否涉密", "0", "-1", KindQuestion},
		{"是否涉密", "否", "4", KindBadValue},
		{"SFSM", "否", "是", KindQuestion},
		{"WJMJ", "公开", "机密", KindClassified},
		{"备注", "非涉密", "涉密，不得扫描", KindQuestion},
		{"密级期限,密级", "10年,", ",NB", KindBadValue},
		{"划控", "是", "1", KindBadValue},
		{"商业秘密", "F", "2", KindBadValue},
		{"保管期限", "D15", "一", KindBadValue},
		{"日期,保管期限", "1899-12-30,30年", "18980305,30年", KindBadValue},
		{"成文日期,形成日期", "19980305,1998.3.6", "19980305,20010305", KindBadValue},
		{"QX,BGQX", "1,永久", "永久,1", KindBadValue},
	} {
		t.Run(tt.headings+"="+tt.doubtful, func(t *testing.T) {
			h := newHoldings(t, fmt.Sprintf("档号,题名,%s\nA-1,甲,%s\nA-2,乙,%s\n", tt.headings, tt.clean, tt.doubtful), "A-1.jpg", "A-2.jpg")
			h.want(h.plan(), []string{"甲: A-1.jpg"}, []string{tt.kind + " 3"})
		})
	}
}

func TestAShortYearCastsDoubtOnItsColumn(t *testing.T) {
	h := newHoldings(t, "档号,题名,日期\nA-1,甲,198503\nA-2,乙,190506\nA-3,丙,200305\n", "A-1.jpg", "A-2.jpg", "A-3.jpg")
	h.want(h.plan(), []string{"甲: A-1.jpg"}, []string{"bad_value 3", "bad_value 4"})
}

func TestCodesAboveTheHeadings(t *testing.T) {
	h := newHoldings(t, "保管期限：1\n档号,题名,年度\nA-1,甲,1985\n", "A-1.jpg")
	p := h.plan()
	h.want(p, nil, []string{"bad_value 3"})
	h.must(p.Close())

	h.mapValues("保管期限:1=永久")
	if got := h.records(h.plan())[0][0]; got.Retention != "永久" {
		t.Errorf("the item has %s; want it permanent", metadataOf(got))
	}

	h = newHoldings(t, "密级：2\n档号,题名,年度\nA-1,甲,1985\n", "A-1.jpg")
	h.want(h.plan(), nil, []string{"question 3"})
}

func TestTheCodesOfAVolumeHoldForItsItems(t *testing.T) {
	h := newHoldings(t, "DH,TM,AJDH\nA-1-1,甲,A-1\nA-2-1,乙,A-2\nA-3-1,丙,A-3\n", "A-1-1.pdf", "A-2-1.pdf", "A-3-1.pdf")
	h.write("AJ.csv", "AJDH,AJTM,BGQX,MJ\nA-1,一卷,永久,\nA-2,二卷,1,\nA-3,三卷,永久,4\n")
	h.settings.Catalogues = append(h.settings.Catalogues, h.path("AJ.csv"))
	h.want(h.plan(), []string{"甲: A-1-1.pdf"}, []string{"bad_value 3", "bad_value 4"})
}

func TestARegisteredGuessIsListed(t *testing.T) {
	h := newHoldings(t, "档号,题名,保管期限\nA-1,甲,1\n", "A-1.jpg")
	h.mapValues("保管期限:1=1年") // as release 0.4 read it
	p := h.plan()
	it := h.records(p)[0][0]
	h.known[it.Key] = Known{Standing: Imported, Record: "R1", Fingerprint: it.Fingerprint}
	h.must(p.Close())

	h.mapValues()
	h.want(h.plan(), nil, []string{"changed 2"})
}

func TestTitlesAndPathsOfSeveralColumns(t *testing.T) {
	h := newHoldings(t, "男方,女方,文件夹,文件名\n某甲,某乙,1998\\,1.jpg;2.jpg\n某丙,某丁,1999,1.jpg\n某戊,某己,1999,\n", "1998/1.jpg", "1998/2.jpg", "1999/1.jpg", "1999/2.jpg")
	h.settings.TitleFrom, h.settings.PathFrom = "{男方}与{女方}结婚登记", "{文件夹}/{文件名}"
	p := h.plan()
	h.want(p, []string{"某甲与某乙结婚登记: 1998/1.jpg 1998/2.jpg", "某丙与某丁结婚登记: 1999/1.jpg"}, []string{"no_files 4", "no_row 0 1999/2.jpg"})
	if got, want := metadataOf(h.records(p)[0][1]), "男方=某丙 女方=某丁 文件夹=1999 原表文件名=1.jpg 题名=某丙与某丁结婚登记 计算机文件名=1999/1.jpg"; got != want {
		t.Errorf("the item has %s; want %s", got, want)
	}

	h.settings.TitleFrom = "{男方}与{配偶}"
	if err := h.build(nil); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("a title of a column that is not there: %v; want it refused", err)
	}
}

func TestExamplesHaveTheirFirstAndLastPages(t *testing.T) {
	h := newHoldings(t, "档号,题名,密级\nA-1,甲,\nA-2,乙,内部\nA-3,丙,\nA-4,丁,机密\n", "A-1/2.jpg", "A-1/10.jpg", "A-1/说明.txt", "A-2.jpg", "A-4.jpg")
	h.write("A-3.pdf", pdfWith(7))
	source, err := OpenSource(t.Context(), h.cfg, h.settings.Folder)
	h.must(err)
	defer source.Close()

	examples, err := h.plan().Examples(t.Context(), source)
	h.must(err)
	var got []string
	for _, x := range examples {
		got = append(got, fmt.Sprintf("%s %s:%d %s:%d", x.Title, x.FirstPath, x.FirstPage, x.LastPath, x.LastPage))
	}
	if want := []string{"甲 A-1/2.jpg:1 A-1/10.jpg:1", "丙 A-3.pdf:1 A-3.pdf:7"}; !slices.Equal(got, want) {
		t.Errorf("examples = %q; want %q", got, want)
	}
}
