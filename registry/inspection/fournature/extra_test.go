package fournature

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/intake"
	"dengbei/registry/internal/corpus"
)

func inspectOne(t *testing.T, p Package, m *MetadataScheme, item string) (*Report, *ItemResult) {
	t.Helper()
	r, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{Now: at(), Formats: sharedFormats(), Metadata: m})
	if err != nil {
		t.Fatal(err)
	}
	return r, &r.Items[slices.IndexFunc(r.Items, func(i ItemResult) bool { return i.ID == item })]
}

func TestAPrintedMarkWaitsForAPerson(t *testing.T) {
	const mark = "机密★10年 通知\n"
	wide, err := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(mark)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, text string
		want       Result
	}{
		{"a.txt", mark, Pending}, {"wide.txt", wide, Pending}, {"机密★10年.txt", "正文\n", Pending}, {"保守秘密.txt", "正文\n", Warn},
		{"trade.txt", "商业秘密★3年\n", Open},
	} {
		r, _ := inspectOne(t, pack(t, map[string][]byte{tt.name: []byte(tt.text)}), nil, "X-2")
		if r.Overall != tt.want {
			t.Errorf("%s: %s; want %s", tt.name, r.Overall, tt.want)
		}
		if err := r.Confirm("X-2", Confirmation{Result: Pass, Reason: "已解密"}); r.Overall == Pending {
			t.Errorf("%s: pending after an officer's word: %v", tt.name, err)
		}
	}
}

func TestTextThatWasNotReadDoesNotPass(t *testing.T) {
	for _, name := range []string{"no-xref.pdf", "word97.doc", "image.png"} { // TestTextOfPDF has the sound PDFs with unread text
		p := pack(t, map[string][]byte{name: corpus.File(t, name)})
		p.Submission.Records[0].Opening = intake.OpeningOpen
		for _, item := range []string{"X-2", "X-3"} {
			if _, i := inspectOne(t, p, nil, item); i.Result != Open || i.Code != "text_unread" || i.Blocking {
				t.Errorf("%s: %+v; want it left to a person, without blocking", name, i)
			}
		}
	}
}

func TestNoTextPassesUnread(t *testing.T) {
	const mark, plain, head = "<p>机密★10年 通知</p>", "<p>正文</p>", `<?xml version="1.0"?><a>`
	container := func(entries ...string) []byte {
		all := map[string]io.Reader{}
		for e := range slices.Chunk(entries, 2) {
			all[e[0]] = strings.NewReader(e[1])
		}
		return zipped(t, all)
	}
	office := func(entries ...string) []byte {
		return container(append(entries, "[Content_Types].xml", "<Types/>")...)
	}
	for name, row := range map[string]struct {
		content []byte
		want    string
	}{
		"plain.docx":    {office("word/document.xml", plain), "PASS "},
		"header.docx":   {office("word/document.xml", "<p>"+strings.Repeat("正文", 20_000)+"</p>", "word/header1.xml", mark), "MANUAL secrecy_mark_text"},
		"picture.docx":  {office("word/document.xml", "<p/>"), "MANUAL text_unread"},
		"slides.pptx":   {office("ppt/slides/slide1.xml", mark), "MANUAL secrecy_mark_text"},
		"inline.xlsx":   {office("xl/worksheets/sheet1.xml", mark), "MANUAL secrecy_mark_text"},
		"ordinary.zip":  {container("a.txt", mark, "content.xml", plain), "MANUAL secrecy_mark_text"},
		"apart.docx":    {office("word/document.xml", "<p><t>★</t><t>正文</t><t>机密</t></p>"), "MANUAL text_unread"},
		"wide.txt":      {[]byte("机\u3000密\u3000★"), "MANUAL secrecy_mark_text"},
		"cut.xml":       {[]byte(head + "<p>&#x673A;&#x5BC6;★</p>"), "MANUAL secrecy_mark_text"},
		"malformed.xml": {[]byte(head + plain + "<<" + mark + "</a>"), "MANUAL secrecy_mark_text"},
		"escaped.rtf":   {[]byte(`{\rtf1\ansicpg936 \'bb\'fa\'c3\'dc\'a1\'ef}`), "MANUAL secrecy_mark_text"},
		"plain.rtf":     {[]byte(`{\rtf1 text}`), "MANUAL text_unread"},
		"unknown.bin":   {[]byte("\x00\x01" + mark), "MANUAL text_unread"},
	} {
		_, i := inspectOne(t, pack(t, map[string][]byte{name: row.content}), nil, "X-2")
		got := string(i.Result) + " " + i.Code
		for _, f := range i.Findings {
			got += f.Code
		}
		if got != row.want {
			t.Errorf("%s: %s; want %s", name, got, row.want)
		}
	}
}

func TestItemsOfACatalogueAreSearched(t *testing.T) {
	p := pack(t, map[string][]byte{"a.txt": []byte("正文\n")})
	p.Submission.Records[0].Opening = intake.OpeningOpen
	p.Items = func(_ int, visit func(Described) error) error {
		return visit(Described{Path: "目录.csv:5000", Elements: []intake.Element{
			{Name: "题名", Value: "机密★10年 通知"}, {Name: "备注", Value: "11010519491231002X"}}})
	}
	for item, want := range map[string]Result{"X-2": Open, "X-3": Fail} {
		if _, i := inspectOne(t, p, nil, item); i.Result != want || i.Findings[0].Path != "目录.csv:5000" || want == Open && !i.Blocking {
			t.Errorf("%+v; want %s for the row", i, want)
		}
	}
}

func TestAUnitsListOfFormats(t *testing.T) {
	const head = "name: unit\nversion: \"1\"\n"
	if _, err := ParseMetadataScheme([]byte(head)); !errors.Is(err, ErrMetadataScheme) {
		t.Errorf("a scheme that nobody has approved: %v", err)
	}
	for rest, want := range map[string]Result{"approval: 档案局\nformats: [x-fmt/111]": Pass, "approval: 档案局\nformats: [ofd]": Fail, "advisory: true\nformats: [ofd]": Warn} {
		m, err := ParseMetadataScheme([]byte(head + rest))
		if err != nil {
			t.Fatal(err)
		}
		if _, i := inspectOne(t, pack(t, map[string][]byte{"a.txt": []byte("正文\n")}), m, "3-3"); i.Result != want {
			t.Errorf("%q: %s; want %s", rest, i.Result, want)
		}
	}
}
