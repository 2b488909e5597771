package fournature

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
	"dengbei/registry/internal/corpus"
)

// example is a package for one item.
type example struct {
	files    map[string][]byte
	metadata []intake.Element
	change   func(*Package)
	options  Options
	scheme   string // of metadata
}

// fakeScanner answers as a daemon does.
type fakeScanner struct {
	made    time.Time
	err     error // of a scan
	verdict func([]byte) (string, error)
}

func (f fakeScanner) Version(context.Context) (Tool, time.Time, error) {
	return Tool{Name: "fake", Version: "1"}, f.made, nil
}

func (f fakeScanner) Scan(context.Context) (Scan, error) { return &fakeScan{f: f}, f.err }

type fakeScan struct {
	bytes.Buffer
	f fakeScanner
}

func (s *fakeScan) Verdict() (string, error) { return s.f.verdict(s.Bytes()) }
func (s *fakeScan) Close() error             { return nil }

func findsEvil(b []byte) (string, error) {
	if bytes.Contains(b, []byte("evil")) {
		return "Evil-Program", nil
	}
	return "", nil
}

// examples are, for each item that is checked here, a package that passes and one that does not.
func examples(t *testing.T) map[string][2]example {
	text := map[string][]byte{"a.txt": []byte("关于登记备份的通知\n")}
	elements := func(pairs ...string) (out []intake.Element) {
		for i := 0; i < len(pairs); i += 2 {
			out = append(out, intake.Element{Name: pairs[i], Value: pairs[i+1]})
		}
		return out
	}
	one := func(scheme string, pass, fail []intake.Element) [2]example {
		return [2]example{{files: text, metadata: pass, scheme: scheme}, {files: text, metadata: fail, scheme: scheme}}
	}
	file := func(name string, pass, fail []byte) [2]example {
		return [2]example{{files: map[string][]byte{name: pass}}, {files: map[string][]byte{name: fail}}}
	}
	changed := func(change func(*Package)) [2]example {
		return [2]example{{files: text}, {files: text, change: change}}
	}
	twice := func(p *Package) {
		p.Submission.Records = append(p.Submission.Records, p.Submission.Records[0])
		p.Submission.Records[1].Title = "另一件"
	}
	signed, roots, err := structuretest.SignedPDF("民政局")
	if err != nil {
		t.Fatal(err)
	}
	stamped, stampRoots, err := structuretest.StampedPDF()
	if err != nil {
		t.Fatal(err)
	}
	sealed, sealRoots, err := structuretest.SealedOFD("民政局", nil)
	if err != nil {
		t.Fatal(err)
	}
	broken, _, err := structuretest.SealedOFD("民政局", func(name string, b []byte) []byte { return bytes.Replace(b, []byte("通知"), []byte("决定"), 1) })
	if err != nil {
		t.Fatal(err)
	}
	moved := func(b []byte) []byte { return bytes.Replace(b, []byte("[0 0 200 200]"), []byte("[0 0 200 201]"), 1) }
	pdf, png := corpus.File(t, "pdfa-1b.pdf"), corpus.File(t, "image.png")
	declared := func(format string) example {
		return example{files: text, change: func(p *Package) {
			p.Items = func(_ int, visit func(Described) error) error {
				return visit(Described{Formats: []DeclaredFormat{{"a.txt", format}}})
			}
		}}
	}
	const id = "11010519491231002X" // the example of GB 11643-1999
	return map[string][2]example{
		"1-1a": changed(func(p *Package) { p.Submission.Records[0].Files[0].SM3 = digest.OfSM3(nil) }),
		"1-1b": {{files: map[string][]byte{"a.pdf": signed}, options: Options{Roots: roots}}, {files: map[string][]byte{"a.pdf": moved(signed)}}},
		"1-1c": {{files: map[string][]byte{"a.ofd": sealed}, options: Options{Roots: sealRoots}}, {files: map[string][]byte{"a.ofd": broken}}},
		"1-1d": {{files: map[string][]byte{"a.pdf": stamped}, options: Options{Roots: stampRoots}}, {files: map[string][]byte{"a.pdf": moved(stamped)}}},
		"1-2":  one("elements: [{name: 责任者, max: 5}]", elements("责任者", "民政局"), elements("责任者", "某某市某某区民政局")),
		"1-3":  one("elements: [{name: 日期, type: date}]", elements("日期", "2025-03-01"), elements("日期", "三月")),
		"1-4":  one("elements: [{name: 稿本, values: [M, U, F]}]", elements("稿本", "F"), elements("稿本", "X")),
		"1-5":  one("elements: [{name: 年度, type: year}]", elements("年度", "2025"), elements("年度", "2225")),
		"1-6":  one("", elements("责任者", "民政局"), elements("责任者", "民政\u202e局")),
		"1-7": one("archival_code: '[A-Z][0-9]{3}-WS·[0-9]{4}·(Y|D[0-9]+)-[0-9]{4}'",
			elements("档号", "J019-WS·2023·D30- 0005", "年度", "2023", "保管期限", "30年"), elements("档号", "J019-WS·2023·D30-0005", "年度", "2022", "保管期限", "永久")),
		"1-8":  {{files: text, metadata: elements("档号", "A-1")}, {files: text, metadata: elements("档号", "A-1"), change: twice}},
		"1-10": {declared("TXT"), declared("PDF")},
		"1-14": changed(func(p *Package) {
			p.Submission.Records[0].Title = "other"
			p.ID = digest.Of(nil)
		}),
		"2-1": changed(func(p *Package) { p.List = func(int) ([]string, error) { return []string{"a.txt", "b.txt"}, nil } }),
		"2-2": changed(func(p *Package) { p.Submission.Records[0].Files[0].SizeBytes++ }),
		"2-3": one("elements: [{name: 责任者, expected: true}]", elements("责任者", ""), nil),
		"2-4": one("elements: [{name: 责任者, required: true}]", elements("责任者", "民政局"), elements("责任者", " ")),
		"2-5": one("process: [形成, 归档]", elements("业务行为", "形成", "业务行为", "归档"), elements("业务行为", "形成")),
		"2-7": changed(func(p *Package) { p.Submission.Records[0].Files[0].Path = "lost.txt" }),
		"2-8": one("attachments: 附件", elements("附件", "a.txt"), elements("附件", "a.txt；b.txt")),
		"2-9": one("scope: [{when: {文种: 通知}, retention: 30年}]", elements("文种", "通知", "保管期限", "永久"), elements("文种", "通知", "保管期限", "10年")),
		"3-3": file("a.png", png, pdf),
		"3-4": file("a.pdf", pdf, pdf[:len(pdf)/2]),
		"3-5": {{files: map[string][]byte{"a.png": png}}, {files: map[string][]byte{"a.doc": corpus.File(t, "word97.doc")}}},
		"3-8": file("a.xml", []byte(`<?xml version="1.0"?><a/>`), []byte(`<?xml version="1.0"?><!DOCTYPE a [<!ENTITY x SYSTEM "other.xml">]><a>&x;</a>`)),
		"4-1": {{files: text, options: Options{Scanner: fakeScanner{made: at(), verdict: findsEvil}}}, {files: text, options: Options{Scanner: fakeScanner{made: at().AddDate(-1, 0, 0), verdict: findsEvil}}}},
		"4-2": {{files: text, options: Options{Scanner: fakeScanner{made: at(), verdict: findsEvil}}},
			{files: map[string][]byte{"a.txt": []byte("an evil text")}, options: Options{Scanner: fakeScanner{made: at(), verdict: findsEvil}}}},
		"X-1": changed(func(p *Package) { p.Submission.Records[0].Secrecy = intake.SecrecySecret }),
		"X-2": file("a.txt", []byte("本合同含商业秘密★\n注意保守秘密\n"), []byte("机密★10年\n关于某事的通知\n")),
		"X-3": {{files: map[string][]byte{"a.txt": []byte("号码 330102202305150002 与他人无关\n")}, change: func(p *Package) { p.Submission.Records[0].Opening = intake.OpeningOpen }},
			{files: map[string][]byte{"a.txt": []byte("号码 " + id + " 的当事人\n")}, change: func(p *Package) { p.Submission.Records[0].Opening = intake.OpeningOpen }}},
		"X-4": {{files: text, change: func(p *Package) { p.Submission.Records[0].Opening = intake.OpeningControlled }}, {files: text, change: func(p *Package) {
			twice(p)
			p.Submission.Records[0].Opening = intake.OpeningControlled
		}}},
		"X-5": one("", elements("保管期限", "30年"), elements("保管期限", "很久")),
		"X-6": {{files: text}, {files: text, change: func(p *Package) {
			p.Readings = []Reading{{Digests: digestsOf(t, "md5", strings.Repeat("0", 32))}}
		}}},
		"X-7": {{files: text}, {files: map[string][]byte{"con.txt": []byte("text text\n")}}},
	}
}

func TestEveryItemPassesAndFails(t *testing.T) {
	english := regexp.MustCompile(`[a-z]{3,} [a-z]{3,}`)
	all := examples(t)
	for _, item := range Items() {
		pair, ok := all[item.ID]
		if ok != (item.check != nil) {
			t.Errorf("item %s is checked: %t; it has examples: %t", item.ID, item.check != nil, ok)
		}
		if !ok {
			continue
		}
		for i, e := range pair {
			t.Run(item.ID+[]string{" passes", " fails"}[i], func(t *testing.T) {
				p := pack(t, e.files)
				p.Submission.Records[0].Metadata = e.metadata
				p.ID, _ = intake.ID(p.Submission)
				if e.change != nil {
					e.change(&p)
				}
				scheme, err := ParseScheme([]byte("link: YJ\nversion: one\nblocking: [" + item.ID + "]\nlong_term: [fmt/12]\n"))
				if err != nil {
					t.Fatal(err)
				}
				o := e.options
				o.Now, o.Formats = at(), sharedFormats()
				if e.scheme != "" {
					if o.Metadata, err = ParseMetadataScheme([]byte("name: unit\nversion: \"1\"\napproval: 档案局\n" + e.scheme)); err != nil {
						t.Fatal(err)
					}
				}
				r, err := Inspect(t.Context(), p, scheme, o)
				if err != nil {
					t.Fatal(err)
				}
				if got := r.Items[0].Result; (got == Pass) != (i == 0) || i == 1 && got != Fail && got != Warn && (item.ID != "X-2" || got != Open) {
					t.Fatalf("item %s = %s (%s), %v", item.ID, got, r.Items[0].Code, r.Items[0].Findings)
				}
				for _, f := range r.Items[0].Findings {
					if strings.Contains(f.Message.Zh+f.Message.En, "{") || english.MatchString(f.Message.Zh) {
						t.Errorf("a parameter is missing, or in English, in %+v", f)
					}
				}
			})
		}
	}
}

// TestStandardsPageListsEveryItem holds the table of items on the page of standards against the one in the program.
func TestStandardsPageListsEveryItem(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/standards.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^\| ([1-4X]-[0-9]+[a-d]?) \| [^|]+ \| ([^|]+) \|$`).FindAllStringSubmatch(string(page), -1) {
		rows[m[1]] = m[2]
	}
	var readers []byte
	sources, _ := filepath.Glob("../delivery/*.go")
	for _, name := range sources {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		readers = append(readers, b...)
	}
	for _, item := range Items() {
		want := cmp.Or(map[input]string{needStore: "`Stored.Reading`", needMedium: "`CarrierReading`"}[item.needs], "–")
		if item.needs == needForm {
			reader, _, _ := strings.Cut(strings.TrimPrefix(rows[item.ID], "`"), "`")
			if !bytes.Contains(readers, []byte(") "+reader+"(")) {
				t.Errorf("item %s: registry/inspection/delivery has no method %q", item.ID, reader)
			}
			want = "`" + reader + "`"
		} else if item.check != nil {
			name := runtime.FuncForPC(reflect.ValueOf(item.check).Pointer()).Name()
			want = "`" + name[strings.LastIndexByte(name, '.')+1:] + "`"
		}
		if rows[item.ID] != want || item.Kind == Automatic && want == "–" {
			t.Errorf("item %s: the page has %q; want %q", item.ID, rows[item.ID], want)
		}
		delete(rows, item.ID)
	}
	for id := range rows {
		t.Errorf("the page has item %s, which the program does not know", id)
	}
}

func TestScannerThatFails(t *testing.T) {
	text := map[string][]byte{}
	for _, n := range []string{"a", "b", "c", "d", "e"} {
		text[n+".txt"] = []byte("text text\n")
	}
	hangs := errors.New("i/o timeout")
	for name, row := range map[string]struct {
		scanner fakeScanner
		want    string
	}{
		"it does not begin":    {fakeScanner{made: at(), err: hangs}, "scan_failed"},
		"it does not end":      {fakeScanner{made: at(), verdict: func([]byte) (string, error) { return "", hangs }}, "scan_failed"},
		"it takes no so large": {fakeScanner{made: at(), verdict: func([]byte) (string, error) { return "", ErrScanLimit }}, "scan_too_large"},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := Inspect(t.Context(), pack(t, text), schemeOf(t, Transfer), Options{Now: at(), Workers: 1, Formats: sharedFormats(), Scanner: row.scanner})
			if err != nil {
				t.Fatal(err)
			}
			i := r.Items[slices.IndexFunc(r.Items, func(i ItemResult) bool { return i.ID == "4-2" })]
			if r.Overall != Pending || i.Result != Open || len(i.Findings) != len(text) || i.Findings[0].Code != row.want {
				t.Fatalf("overall %s, item %+v; want every file open and the report pending", r.Overall, i)
			}
			err = r.Confirm("4-2", Confirmation{Result: Pass, Officer: "330102/chen", Role: "registrar", Reason: "用备用引擎检测", At: at()})
			if err != nil || r.Overall != Open {
				t.Fatalf("Confirm = %v, overall %s; want MANUAL, for 4-7", err, r.Overall)
			}
			if err := r.Confirm("4-2", Confirmation{Result: Fail, Officer: "330102/chen", Role: "registrar", Reason: "有误", At: at()}); err != nil || r.Overall != Fail {
				t.Fatalf("Confirm = %v, overall %s; want FAIL", err, r.Overall)
			}
		})
	}
	r := inspect(t, pack(t, text))
	for item, c := range map[string]Confirmation{"1-1a": {Result: Pass, Reason: "x"}, "9-9": {Result: Pass, Reason: "x"}, "4-7": {Result: Pass}, "4-2": {Result: Warn, Reason: "x"}} {
		if err := r.Confirm(item, c); err == nil {
			t.Errorf("Confirm(%s, %+v) was taken", item, c)
		}
	}
}

func TestPage(t *testing.T) {
	r := inspect(t, pack(t, map[string][]byte{"<b>.txt": []byte("text text\n")}))
	if err := r.Confirm("4-7", Confirmation{Result: Pass, Officer: "330102/chen", Role: "registrar", Reason: "两人经办", At: at()}); err != nil {
		t.Fatal(err)
	}
	for lang, want := range map[string][]string{LangZh: {"四性检测报告", "待人工确认", "两人经办"}, LangEn: {"Four-nature", "MANUAL", "registrar"}} {
		var b bytes.Buffer
		if err := r.RenderHTML(&b, lang); err != nil {
			t.Fatal(err)
		}
		for _, item := range r.Items {
			want = append(want, "<td>"+item.ID+"</td>")
		}
		for _, w := range want {
			if !strings.Contains(b.String(), w) {
				t.Errorf("%s: %q is not on the page", lang, w)
			}
		}
		if strings.Contains(b.String(), "<b>.txt") || strings.Contains(b.String(), "page.") || strings.Contains(b.String(), "http") {
			t.Errorf("%s: a name is taken for markup, a text is missing, or the page asks for something", lang)
		}
	}
	if err := r.RenderHTML(new(bytes.Buffer), "fr"); !errors.Is(err, ErrLanguage) {
		t.Errorf("RenderHTML in French = %v", err)
	}
}

func TestPersonalNumbers(t *testing.T) {
	for s, want := range map[string]string{
		"11010519491231002X":            identityNumber,
		"身份证11010519491231002x号":        identityNumber,
		"110105194912310021":            identityNumber,
		"11010519491331002X":            "",
		"卡号6222021234567890128":         bankCard,
		"6222021234567890127":           "",
		"发票号码24332000000123456789":      "",
		"J019-WS·2023·D30·003-0005":     "",
		"62220212345678901286222021234": "",
	} {
		if got := personal(s); got != want {
			t.Errorf("personal(%q) = %q; want %q", s, got, want)
		}
	}
}

// TestFormatPageNamesEveryField holds the page of the report's format against the report.
func TestFormatPageNamesEveryField(t *testing.T) {
	page, err := os.ReadFile("../../../docs/formats/inspection-report.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range []any{Report{}, SchemeName{}, Tool{}, ItemResult{}, Finding{}, Confirmation{}, FileFormat{}} {
		for f := range reflect.TypeOf(v).Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if !strings.Contains(string(page), "`"+name+"`") {
				t.Errorf("field %q of %T is not on the page", name, v)
			}
		}
	}
}

// TestPageOfSchemesHolds reads the schemes that the page for centres shows.
func TestPageOfSchemesHolds(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/rules/inspection.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(page, -1)
	if len(blocks) != 4 {
		t.Fatalf("%d blocks of YAML; want the configuration, a scheme, a metadata scheme, and the configuration for what is kept", len(blocks))
	}
	if _, err := ParseScheme(blocks[1][1]); err != nil {
		t.Error(err)
	}
	if _, err := ParseMetadataScheme(blocks[2][1]); err != nil {
		t.Error(err)
	}
}

// TestLongTitles: the titles of a million items are remembered, to find those that come twice, and each may have 64 KiB.
func TestLongTitles(t *testing.T) {
	m, err := DefaultMetadataScheme()
	if err != nil {
		t.Fatal(err)
	}
	d := newDescribing(m, time.Unix(0, 0), nil)
	for range 2 {
		if err := d.add(&Described{Elements: []intake.Element{{Name: elementTitle, Value: strings.Repeat("题", 1000)}}}); err != nil {
			t.Fatal(err)
		}
	}
	for key := range d.codes[elementTitle] {
		if len(key) > 64 {
			t.Errorf("a title is kept in %d bytes", len(key))
		}
	}
	if i := d.items["1-8"]; i == nil || len(i.Findings) != 1 {
		t.Errorf("1-8 = %+v; want one finding", i)
	}
}

func TestDeepRIFF(t *testing.T) {
	lists := func(n int) []byte {
		b := []byte("RIFF....AVI ")
		for i := range n {
			b = append(binary.LittleEndian.AppendUint32(append(b, "LIST"...), uint32(4+12*(n-1-i))), "hdrl"...)
		}
		binary.LittleEndian.PutUint32(b[4:], uint32(len(b)-8))
		return b
	}
	row := bytes.Repeat([]byte("LIST\x04\x00\x00\x00rec "), 1000)
	for name, tt := range map[string]struct {
		b    []byte
		want bool
	}{"nested": {lists(1000), true}, "as AVI files are": {lists(3), false}, "one after the other": {append([]byte("RIFF....AVI "), row...), false}, "cut off": {[]byte("RIFF"), false}} {
		c := new(capture)
		c.Write(tt.b)
		if got := isDeepRIFF(c.window(nil)); got != tt.want {
			t.Errorf("%s: isDeepRIFF = %t", name, got)
		}
	}
}
