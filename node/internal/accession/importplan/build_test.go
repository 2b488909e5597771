package importplan

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func TestMatching(t *testing.T) {
	for _, tt := range []struct {
		name, catalogue, pattern string
		files, items, problems   []string
	}{
		{
			name: "mistakes of an old catalogue",
			catalogue: "DH,ZTM,RQ,YS,BGQX,MJ\nA1-01,好,,2,永久,\nA1-02,缺文件,,1,永久,\nA1-03,重一,,1,永久,\nA1-03,重二,,1,永久,\nA1-04,少页,,2,永久,\n" +
				"A1-05,坏日期,19901345,1,永久,\nA1-06,,,1,永久,\nA1-07,曾定密,,1,永久,机密（已解密）\nA1-08,密件,,1,永久,机密\n",
			files: []string{"A1-01/1.jpg", "A1-01/2.jpg", "A1-01/Thumbs.db", "A1-01/@eaDir/1.jpg/x.jpg", "A1-03/1.jpg", "A1-04/1.jpg", "A1-05/1.jpg",
				"A1-06/1.jpg", "A1-07/1.jpg", "A1-08/1.jpg", "A1-09/1.jpg", "#recycle/A1-02/1.jpg"},
			items: []string{"好: A1-01/1.jpg A1-01/2.jpg"},
			problems: []string{"classified 10", "question 9", "no_files 3", "no_row 0 A1-09/1.jpg", "repeated_code 4", "repeated_code 5",
				"page_count 6", "bad_value 7", "bad_value 8"},
		},
		{
			name: "paths of the old server, folders and lists",
			catalogue: "题名,原文路径\n甲,D:\\档案\\1990\\0001\\a.PDF\n乙,\\\\srv\\scan\\1990\\0002\n丙,D:\\x\\c1.pdf;D:\\x\\c2.pdf\n丁,7\n" +
				"戊,D:\\档案\\1991\\0001\\a.pdf\n己,e.pdf\n庚,e.pdf\n辛,same.pdf\n壬,f;g、h.pdf\n",
			files: []string{"1990/0001/a.pdf", "1990/0002/1.jpg", "1990/0002/2.jpg", "c1.pdf", "c2.pdf", "007.tif", "e.pdf", "p/same.pdf", "q/same.pdf",
				"f;g、h.pdf"},
			items:    []string{"甲: 1990/0001/a.pdf", "乙: 1990/0002/1.jpg 1990/0002/2.jpg", "丙: c1.pdf c2.pdf", "丁: 007.tif", "壬: f;g、h.pdf"},
			problems: []string{"no_files 6", "no_files 9", "no_row 0 p/same.pdf", "no_row 0 q/same.pdf", "shared_file 7", "shared_file 8"},
		},
		{
			name: "a pattern, whatever the zeros", pattern: "{案卷号}/{JH}/*.jpg",
			catalogue: "AJH,JH,TM\n5,01,甲\n3,1,乙\n3,,丙\n",
			files:     []string{"图/005/0001/001.jpg", "图/005/0003/001.jpg", "图/003/1/001.jpg"},
			items:     []string{"甲: 图/005/0001/001.jpg", "乙: 图/003/1/001.jpg"},
			problems:  []string{"no_files 4", "no_row 0 图/005/0003/001.jpg"},
		},
		{
			name:      "volumes that were scanned page by page",
			catalogue: "档号,题名,页号\nZ1-7-1,甲,1\nZ1-7-2,乙,3\nZ1-7-3,丙,5-6\n",
			files:     []string{"Z1-7/001.jpg", "Z1-7/002.jpg", "Z1-7/004.jpg", "Z1-7/005.jpg", "Z1-7/006.jpg", "Z1-7/007.jpg"},
			problems:  []string{"volume 2", "volume 3", "volume 4"},
		},
		{
			name:      "an inserted leaf, a cover, and two items on one page",
			catalogue: "档号,题名,张号\nZ1-7-1,甲,第1页\nZ1-7-2,乙,3\nZ1-7-3,丙,3-4\n",
			files:     []string{"Z1-7/001.jpg", "Z1-7/002.jpg", "Z1-7/002-1.jpg", "Z1-7/003.jpg", "Z1-7/004.jpg", "Z1-7/FM001.jpg"},
			items:     []string{"甲: Z1-7/001.jpg Z1-7/002-1.jpg Z1-7/002.jpg", "乙: Z1-7/003.jpg", "丙: Z1-7/003.jpg Z1-7/004.jpg"},
			problems:  []string{"no_row 0 Z1-7/FM001.jpg"},
		},
		{
			name:      "a classified row without a page number, and a range that became a date",
			catalogue: "档号,题名,页号,密级\nZ1-7-1,甲,1,\nZ1-7-2,乙,,机密\nZ1-8-1,丙,1,\nZ1-8-2,丁,2024-02-03,\n",
			files:     []string{"Z1-7/001.jpg", "Z1-7/002.jpg", "Z1-7/003.jpg", "Z1-8/001.jpg", "Z1-8/002.jpg", "Z1-8/003.jpg"},
			problems:  []string{"classified 3", "volume 2", "volume 4", "volume 5"},
		},
		{
			name:      "page counts alone, and a mistyped first item",
			catalogue: "档号,题名,页数\nZ1-1-7-3,甲,2\nZ1-1-7-2,乙,1\nZ1-1-8-1,丙,2\nZ1-1-8-2,丁,1\n",
			files:     []string{"Z1-1-7/001.jpg", "Z1-1-7/002.jpg", "Z1-1-7/003.jpg", "Z1-1-8/001.jpg", "Z1-1-8/002.jpg", "Z1-1-8/003.jpg"},
			items:     []string{"丙: Z1-1-8/001.jpg Z1-1-8/002.jpg", "丁: Z1-1-8/003.jpg"},
			problems:  []string{"volume 2", "volume 3"},
		},
		{
			name:      "items that share a document wait for each other",
			catalogue: "档号,题名,页号\nZ1-7-1,甲,1\nZ1-7-2,乙（机密）,2\nZ1-8-1,丙,1\nZ1-8-2,丁,2\n",
			files:     []string{"Z1-7.pdf", "Z1-8.pdf"},
			items:     []string{"丙: Z1-8.pdf", "丁: Z1-8.pdf"},
			problems:  []string{"question 3", "shared_file 2", "unchecked 3", "unchecked 4"},
		},
		{
			name:      "a lost file, and that of another year",
			catalogue: "题名,原文路径\n甲,D:\\scan\\1998\\0002.pdf\n乙,D:\\scan\\东村\\0003.pdf\n丙,D:\\scan\\东村\\0004.pdf\n",
			files:     []string{"1999/0002.pdf", "西村/0003.pdf", "东村/0004.pdf"},
			items:     []string{"丙: 东村/0004.pdf"},
			problems:  []string{"no_files 2", "no_files 3", "no_row 0 1999/0002.pdf", "no_row 0 西村/0003.pdf"},
		},
		{
			name:      "folders of another fonds or term, and names that only begin with a code",
			catalogue: "全宗号,档号,题名,保管期限\nJ001,WS-1,甲,永久\n",
			files:     []string{"J001/WS-1.pdf", "J001/WS-1A.pdf", "J001/WS-1（作废）.pdf", "J001/短期/WS-1.pdf", "J002/WS-1.pdf"},
			items:     []string{"甲: J001/WS-1.pdf"},
			problems:  []string{"no_row 0 J001/WS-1A.pdf", "no_row 0 J001/WS-1（作废）.pdf", "no_row 0 J001/短期/WS-1.pdf", "no_row 0 J002/WS-1.pdf"},
		},
		{
			name:      "names in GBK",
			catalogue: "题名,文件名\n甲,档案/通知.jpg\n乙,目录.jpg\n",
			files:     []string{inGBK("档案/通知.jpg"), inGBK("目录.jpg"), "\xff\xff.jpg"},
			items:     []string{"甲: 档案/通知.jpg", "乙: 目录.jpg"},
			problems:  []string{"bad_file 0 \uFFFD.jpg"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHoldings(t, tt.catalogue, tt.files...)
			h.settings.Pattern = tt.pattern
			h.want(h.plan(), tt.items, tt.problems)
		})
	}
}

func TestClassifiedRowsLeaveNothing(t *testing.T) {
	h := newHoldings(t, "档号,题名,密级,文件名\nB1-1,隐一,,\nB1-1,隐二,,\nB1-1,隐三,秘密★10年,\nB1-2,隐四,,hide4.jpg;z-hide5.jpg\nB1-3,隐五,绝密,z-hide5.jpg\nB1-4,明,公开,B1-4\n",
		"B1-1/hide1.jpg", "hide4.jpg", "z-hide5.jpg", "B1-3/hide6.jpg", "B1-4/1.jpg")
	h.settings.Columns = []*nodepb.ImportColumn{{Heading: "密级", Field: "备注"}}
	p := h.plan()
	h.want(p, []string{"明: B1-4/1.jpg"}, []string{"classified 2", "classified 3", "classified 4", "classified 5", "classified 6"})
	h.wantErased("隐", "hide", "B1-1", "B1-2", "B1-3")
	preview, err := Preview(t.Context(), h.cfg, h.settings)
	if h.must(err); len(preview.Sheets[0].Samples) != 1 || strings.Contains(preview.String(), "hide") {
		t.Errorf("Preview = %v; want the last row alone", preview)
	}
}

func TestMarkAboveTheHeadingsIsAQuestion(t *testing.T) {
	h := newHoldings(t, "机密★10年\n档号,题名,页数\nA1-1,甲,1\n", "A1-1.jpg")
	h.want(h.plan(), nil, []string{"question 3"})
}

func TestVolumesBesideItems(t *testing.T) {
	h := newHoldings(t, "档号,题名\nZ1-7-1,甲\nZ1-7-2,乙\nZ1-8-1,丙\nZ1-9-1,丁\n",
		"Z1-7/1/1.jpg", "Z1-7/2/1.jpg", "Z1-7/3/1.jpg", "Z1-8/1/1.jpg", "Z1-8/封面.jpg", "Z1-9/1/1.jpg")
	h.write("案卷目录.csv", "档号,题名,保管期限,密级\nZ1-7,七卷,长期,\nZ1-8,八卷,长期,\nZ1-9,隐卷,长期,秘密\nZ1-10,空卷,长期,\n")
	h.settings.Catalogues = append(h.settings.Catalogues, h.path("案卷目录.csv"))
	p := h.plan()
	h.want(p, []string{"甲: Z1-7/1/1.jpg", "乙: Z1-7/2/1.jpg", "丙: Z1-8/1/1.jpg", "八卷: Z1-8/封面.jpg"},
		[]string{"classified 4", "question 5", "no_files 5", "no_row 0 Z1-7/3/1.jpg"})
	if it := h.records(p)[0][0]; it.Fonds != "Z1" || it.Retention != "长期" || !strings.Contains(fmt.Sprint(it.Metadata), "案卷级题名 七卷") {
		t.Errorf("the first item is %+v; want the term and the title of its volume", it)
	}
	if rows := p.Summary().Sums.Total.Rows; rows != 8 {
		t.Errorf("%d rows; want 8", rows)
	}
	h.wantErased("隐卷")
}

func TestStaffSayWhichTableHasTheVolumes(t *testing.T) {
	h := newHoldings(t, "档号,题名\nZ1-7-1,甲\n", "Z1-7/Z1-7-1.pdf")
	h.write("AJ.csv", "DH,AJTM,MJ\nZ1-7,隐卷,机密\n")
	h.settings.Catalogues = append(h.settings.Catalogues, h.path("AJ.csv"))
	p := h.plan()
	if h.want(p, nil, []string{"classified 2", "question 2"}); fmt.Sprint(p.Summary().GetRule().GetVolumeTables()) != "[AJ.csv]" {
		t.Errorf("the rule is %v; want AJ.csv as volumes", p.Summary().GetRule())
	}

	h.settings.VolumeTables = []string{"目录.csv"}
	if got := h.plan().Summary().GetRule().GetVolumeTables(); fmt.Sprint(got) != "[目录.csv]" {
		t.Errorf("the tables of volumes are %v; want the named one", got)
	}
}

func TestRowsWithoutFilesComeInOnRequest(t *testing.T) {
	h := newHoldings(t, "档号,题名,文件名\nA1-1,甲,\nA1-2,乙,\nA1-3,丙,lost.pdf\n,丁,\n", "A1-1.pdf")
	h.want(h.plan(), []string{"甲: A1-1.pdf"}, []string{"no_files 3", "no_files 4", "no_files 5"})

	h.settings.WithoutFiles = true
	p := h.plan()
	h.want(p, []string{"甲: A1-1.pdf", "乙:", "丁:"}, []string{"no_files 4"})
	if got := fmt.Sprint(h.records(p)[0][1].Metadata); !strings.Contains(got, "未数字化") {
		t.Errorf("the entry is %s; want it marked", got)
	}

	h.register(slices.Concat(h.records(p)...), "R1")
	if s := h.plan().Summary(); s.Sums.Registered.Items != 3 {
		t.Errorf("after the registration: %v; want three registered", s)
	}

	h = newHoldings(t, "档号,题名,页号\nZ1-7-1,甲,1\n", "Z1-7/扫描件.pdf")
	h.settings.WithoutFiles = true
	h.want(h.plan(), nil, []string{"no_files 2", "no_row 0 Z1-7/扫描件.pdf"})
}

func TestDivision(t *testing.T) {
	catalogue, files := "档号,题名\n", []string{}
	for n := range 7 {
		code := fmt.Sprintf("J001-WS·%d-Y-%04d", 1990+n%2, n)
		catalogue, files = catalogue+code+",通知\n", append(files, code+"/1.jpg")
	}
	h := newHoldings(t, catalogue, files...)
	h.write("J001-WS·1991-Y-0003/2.jpg", "larger than a record")
	h.settings.MaxRecordItems, h.settings.MaxRecordBytes = 3, 10
	p := h.plan()
	var got []string
	for _, items := range h.records(p) {
		got = append(got, fmt.Sprint(title(items[0]), len(items)))
	}
	want := "J001 1990年 永久 存量档案（第1批）3,J001 1991年 永久 存量档案（第1批）1,J001 1991年 永久 存量档案（第2批）1," +
		"J001 1991年 永久 存量档案（第3批）1,J001 1990年 永久 存量档案（第2批）1"
	if s := p.Summary(); strings.Join(got, ",") != want || s.WaitingRecords != 5 || len(s.Groups) != 2 || s.Groups[1].Records != 3 {
		t.Errorf("records %q, summary %v; want %q", got, s, want)
	}
}

func TestPageCounts(t *testing.T) {
	var packed bytes.Buffer
	w := zlib.NewWriter(&packed)
	io.WriteString(w, "2 0 <</Kids[3 0 R]/Count 4/Type/Pages>> <</Type/Pages/Parent 2 0 R/Count 1>>")
	w.Close()
	// Two directories with a width each.
	const tiff = "II*\x00\x08\x00\x00\x00" + "\x01\x00\x00\x01\x03\x00\x01\x00\x00\x00\x09\x00\x00\x00\x1a\x00\x00\x00" +
		"\x01\x00\x00\x01\x03\x00\x01\x00\x00\x00\x09\x00\x00\x00\x00\x00\x00\x00"
	h := newHoldings(t, "档号,题名,页数\nA1-1,甲,3\nA1-2,乙,2\nA1-3,丙,2\nA1-4,丁,2\nA1-5,戊,3\nA1-6,己,9\nA1-7,庚,1\n", "A1-6.pdf")
	for name, content := range map[string]string{
		"A1-1.pdf": "%PDF-1.4\n2 0 obj\n<< /Type /Pages /Kids [3 0 R] /Count 3 >>\nendobj", "A1-2.pdf": "%PDF-1.4\n<< /Count 3\n/Type /Pages >>",
		"A1-3.pdf": "%PDF-1.5\n<</Type/ObjStm>>\nstream\r\n" + packed.String(), "A1-4.tif": tiff, "A1-5.tif": tiff, "A1-7.jpg": "",
	} {
		h.write(name, content)
	}
	problems := []string{"page_count 3", "page_count 4", "page_count 6", "bad_file 8 A1-7.jpg"}
	h.want(h.plan(), []string{"甲: A1-1.pdf", "丁: A1-4.tif", "己: A1-6.pdf"}, problems)
	h.settings.AcceptPageDifferences = true
	h.want(h.plan(), []string{"甲: A1-1.pdf", "乙: A1-2.pdf", "丙: A1-3.pdf", "丁: A1-4.tif", "戊: A1-5.tif", "己: A1-6.pdf"}, problems)
}

func TestMapping(t *testing.T) {
	h := newHoldings(t, "导出表\nF1,F2,F3,F4,文号\nA1-1,甲,x,公开,7\nA1-2,乙,y,机密,8\n", "A1-1.jpg", "A1-2.jpg")
	preview, err := Preview(t.Context(), h.cfg, h.settings)
	h.must(err)
	if s := preview.Sheets[0]; s.HeadingRow != 2 || s.Rows != 2 || len(s.Columns) != 5 || len(s.Samples) != 1 || len(s.Unread) != 1 {
		t.Errorf("Preview of unknown headings = %v", preview)
	}
	if err := h.build(nil); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("Build without a mapping: %v; want it invalid", err)
	}
	h.settings.Columns = []*nodepb.ImportColumn{{Heading: "F1", Field: "档号"}, {Heading: "F2", Field: "题名"}, {Heading: "F4", Field: "密级"}, {Heading: "文号"}}
	preview, err = Preview(t.Context(), h.cfg, h.settings)
	h.must(err)
	if s := preview.Sheets[0]; preview.Match != matchCode || len(s.Unread) > 0 || s.Columns[4].Field != "" || fmt.Sprint(s.Samples[0].Files) != "[A1-1.jpg]" {
		t.Errorf("Preview with a mapping = %v", preview)
	}
	p := h.plan()
	h.want(p, []string{"甲: A1-1.jpg"}, []string{"classified 4"})
	if got, want := fmt.Sprint(h.records(p)[0][0].Metadata), "[{档号 A1-1} {题名 甲} {F3 x} {密级 公开} {原表文号 7}]"; got != want {
		t.Errorf("metadata %s; want %s", got, want)
	}
}

func TestCatalogueWithoutCodesNamesTheColumn(t *testing.T) {
	err := newHoldings(t, "题名,责任者\n甲,乙\n", "甲.jpg").build(nil)
	if !errors.Is(err, rpc.ErrInvalid) || !strings.Contains(err.Error(), "without a column 档号") {
		t.Errorf("Build: %v; want it to name the missing column", err)
	}
}

func TestWrongSettings(t *testing.T) {
	for name, change := range map[string]func(*nodepb.ImportSettings){
		"no catalogue":        func(s *nodepb.ImportSettings) { s.Catalogues = nil },
		"a catalogue twice":   func(s *nodepb.ImportSettings) { s.Catalogues = append(s.Catalogues, s.Catalogues[0]) },
		"an absent catalogue": func(s *nodepb.ImportSettings) { s.Catalogues[0] += "x" },
		"an image":            func(s *nodepb.ImportSettings) { s.Catalogues[0] = s.Folder + "/A1-1.jpg" },
		"an unknown way":      func(s *nodepb.ImportSettings) { s.Match = "title" },
		"no pattern":          func(s *nodepb.ImportSettings) { s.Match = matchPattern },
		"an open brace":       func(s *nodepb.ImportSettings) { s.Pattern = "{档号}/{件号" },
		"an absent column":    func(s *nodepb.ImportSettings) { s.Pattern = "{件号}" },
		"an unknown field":    func(s *nodepb.ImportSettings) { s.Columns = []*nodepb.ImportColumn{{Heading: "题名", Field: "名"}} },
		"an unknown heading":  func(s *nodepb.ImportSettings) { s.Columns = []*nodepb.ImportColumn{{Heading: "名", Field: "题名"}} },
		"an absent table":     func(s *nodepb.ImportSettings) { s.VolumeTables = []string{"AJ.dbf"} },
		"unknown numbers":     func(s *nodepb.ImportSettings) { s.Numbers = "sheets" },
		"too large records":   func(s *nodepb.ImportSettings) { s.MaxRecordItems = maxRecordItems + 1 },
	} {
		h := newHoldings(t, "档号,题名\nA1-1,甲\n", "A1-1.jpg")
		if change(h.settings); !errors.Is(h.build(nil), rpc.ErrInvalid) {
			t.Errorf("Build with %s: %v; want it invalid", name, h.build(nil))
		}
	}
}
