package fournature

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/structure"
	"dengbei/registry/intake"
	"dengbei/registry/internal/corpus"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func at() time.Time { return time.Date(2026, 3, 1, 1, 2, 3, 0, time.UTC) }

// sharedFormats are loaded once for all tests: under the race detector it takes long.
var sharedFormats = sync.OnceValue(func() *Formats { return new(Formats) })

// pack describes files as one record and serves their content.
func pack(t testing.TB, files map[string][]byte) Package {
	t.Helper()
	r := intake.Record{Title: "关于登记备份的请示"}
	for p, b := range files {
		r.Files = append(r.Files, intake.File{Path: p, SizeBytes: int64(len(b)), SHA256: digest.Of(b), SM3: digest.OfSM3(b)})
	}
	sub := &intake.Submission{Registrant: "330102-office", Authority: "330102", Records: []intake.Record{r}}
	id, _ := intake.ID(sub)
	return Package{ID: id, Submission: sub, Open: func(_ int, p string) (io.ReadCloser, error) {
		b, ok := files[p]
		if !ok {
			return nil, fs.ErrNotExist
		}
		return struct {
			io.Reader
			io.ReaderAt
			io.Closer
		}{bytes.NewReader(b), bytes.NewReader(b), io.NopCloser(nil)}, nil
	}}
}

func schemeOf(t testing.TB, link string) Scheme {
	t.Helper()
	s, err := SchemeOf(link)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func inspect(t testing.TB, p Package) *Report {
	t.Helper()
	r, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{Now: at(), Formats: sharedFormats()})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// found lists "item code result path" of all findings.
func found(r *Report) []string {
	var out []string
	for _, i := range r.Items {
		for _, f := range i.Findings {
			out = append(out, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", i.ID, f.Code, f.Result, f.Path)))
		}
	}
	return out
}

func TestInspectGoodPackage(t *testing.T) {
	files := map[string][]byte{}
	for _, n := range []string{"印章已损.ofd", "pdfa-1b.pdf", "image.png", "text.odt", "word97.doc"} {
		files[n] = corpus.File(t, n)
	}
	files["说明.txt"] = []byte("本卷共五件,均为电子原件。\n")
	p := pack(t, files)
	p.List = func(int) ([]string, error) {
		var names []string
		for n := range files {
			names = append(names, n)
		}
		return names, nil
	}
	r := inspect(t, p)
	if got := found(r); r.Overall != Warn || !slices.Equal(got, []string{"1-1c seal_broken WARN 印章已损.ofd", "3-4 content_undecoded MANUAL word97.doc"}) { // it was altered after it was sealed
		t.Fatalf("overall = %s, findings %v; want WARN for the seal alone", r.Overall, got)
	}
	want := map[string]string{"印章已损.ofd": "dengbei ofd", "pdfa-1b.pdf": "pronom fmt/354", "image.png": "pronom fmt/12",
		"text.odt": "pronom fmt/291", "word97.doc": "pronom fmt/40", "说明.txt": "pronom x-fmt/111"}
	for _, f := range r.Files {
		if got := f.Registry + " " + f.ID; got != want[f.Path] || f.Size != int64(len(files[f.Path])) {
			t.Errorf("format of %s = %s, %d bytes; want %s, %d", f.Path, got, f.Size, want[f.Path], len(files[f.Path]))
		}
	}
	if len(r.Files) != len(want) {
		t.Errorf("%d files in the report; want %d", len(r.Files), len(want))
	}
	if data := r.Tools[1].Data; !strings.Contains(data, "DROID_SignatureFile") {
		t.Errorf("signature version = %q", data)
	}
}

func TestReceivedFilesGetTheSameReport(t *testing.T) {
	files := map[string][]byte{"完好.txt": []byte("完好"), "损坏.txt": []byte("原件"), "空.txt": nil, "缺.txt": []byte("缺")}
	p := pack(t, files)
	files["损坏.txt"] = []byte("改动")
	delete(files, "缺.txt")
	want := inspect(t, p)
	p.Received = true
	if got := inspect(t, p); !reflect.DeepEqual(got, want) || !slices.Contains(found(got), "1-1a digest_differs FAIL 损坏.txt") {
		t.Errorf("findings %v; want the same report as with both digests computed: %v", found(got), found(want))
	}
}

func TestChecksumsStandInForDigests(t *testing.T) {
	files := map[string][]byte{"完好.txt": []byte("intact"), "损坏.txt": []byte("damaged"), "未知.txt": []byte("unknown")}
	p := pack(t, files)
	p.Received, p.Checksums = true, [][]digest.Checksum{make([]digest.Checksum, len(files))}
	for i, f := range p.Submission.Records[0].Files {
		if f.Path != "未知.txt" {
			p.Checksums[0][i] = digest.ChecksumOf(files[f.Path])
		}
	}
	files["损坏.txt"][0] ^= 1
	files["未知.txt"][0] ^= 1
	plain := p
	plain.Received = false
	if got, want := inspect(t, p), inspect(t, plain); !reflect.DeepEqual(got, want) || len(found(got)) != 4 {
		t.Errorf("findings %v; want both digests of two files, as in %v", found(got), found(want))
	}

	// What was examined counts, even if the disk returns the right bytes afterwards.
	open := p.Open
	p.Open = func(record int, path string) (io.ReadCloser, error) {
		if path != "损坏.txt" {
			return open(record, path)
		}
		defer func() { files[path][0] = 'd' }()
		return io.NopCloser(bytes.NewReader(bytes.Clone(files[path]))), nil
	}
	_, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{Formats: sharedFormats(), Workers: 1})
	if !errors.Is(err, digest.ErrMismatch) || !strings.Contains(err.Error(), "损坏.txt") {
		t.Errorf("Inspect = %v; want a mismatch of 损坏.txt", err)
	}
}

func TestInspectFindings(t *testing.T) {
	png := corpus.File(t, "image.png")
	odt := corpus.File(t, "text.odt")
	for name, row := range map[string]struct {
		files   map[string][]byte
		change  func(*Package)
		overall Result
		want    []string
	}{
		"a missing file": {map[string][]byte{"a.txt": []byte("text text"), "b.png": png}, func(p *Package) {
			open := p.Open
			p.Open = func(r int, path string) (io.ReadCloser, error) {
				if path == "b.png" {
					return nil, fmt.Errorf("%s: %w", path, intake.ErrNotFound)
				}
				return open(r, path)
			}
		}, Fail, []string{"2-1 count_differs FAIL", "2-7 file_missing FAIL b.png"}},
		"a changed byte": {map[string][]byte{"b.png": png}, func(p *Package) {
			p.Submission.Records[0].Files[0].SHA256 = digest.Of([]byte("other"))
			p.Submission.Records[0].Files[0].SM3 = digest.OfSM3([]byte("other"))
			p.ID, _ = intake.ID(p.Submission)
		}, Fail, []string{"1-1a digest_differs FAIL b.png", "1-1a digest_differs FAIL b.png"}},
		"another SM3 only": {map[string][]byte{"b.png": png}, func(p *Package) {
			p.Submission.Records[0].Files[0].SM3 = digest.OfSM3([]byte("other"))
			p.ID, _ = intake.ID(p.Submission)
		}, Fail, []string{"1-1a digest_differs FAIL b.png"}},
		"another size": {map[string][]byte{"b.png": png}, func(p *Package) {
			p.Submission.Records[0].Files[0].SizeBytes++
			p.ID, _ = intake.ID(p.Submission)
		}, Fail, []string{"2-2 bytes_differ FAIL b.png"}},
		"another ID": {map[string][]byte{"b.png": png}, func(p *Package) { p.ID = digest.Of(nil) }, Fail, []string{"1-14 identity_differs FAIL"}},
		"a file beyond the description": {map[string][]byte{"b.png": png}, func(p *Package) {
			p.List = func(int) ([]string, error) { return []string{"b.png", "z.exe"}, nil }
		}, Fail, []string{"2-1 count_differs FAIL", "2-1 file_extra FAIL z.exe"}},
		"secrecy MM": {map[string][]byte{"b.png": png}, func(p *Package) {
			p.Submission.Records[0].Secrecy = "MM"
			p.ID, _ = intake.ID(p.Submission)
		}, Fail, []string{"X-1 secrecy_refused FAIL"}},
		"mark words": {map[string][]byte{"绝密/b.png": png}, func(p *Package) {
			p.Submission.Records[0].Title = "机密文件"
			p.ID, _ = intake.ID(p.Submission)
		}, Warn, []string{"X-2 secrecy_mark_title WARN", "X-2 secrecy_mark_path WARN 绝密/b.png"}},
		"a path out of the package": {map[string][]byte{"b.png": png}, func(p *Package) { p.Submission.Records[0].Files[0].Path = "../b.png" }, Fail,
			[]string{"1-14 description_invalid FAIL", "2-1 count_differs FAIL", "2-7 file_missing FAIL ../b.png", "X-7 path_unsafe FAIL ../b.png"}},
		"a device name":           {map[string][]byte{"aux.png": png}, nil, Warn, []string{"X-7 path_device_name WARN aux.png"}},
		"an empty file":           {map[string][]byte{"a.txt": nil}, nil, Warn, []string{"2-7 file_empty WARN a.txt"}},
		"an unknown format":       {map[string][]byte{"a.qqq": {0, 1, 2, 3, 250, 251, 252, 253}}, nil, Warn, []string{"3-3 format_unknown WARN a.qqq", "3-4 not_examined MANUAL a.qqq", "3-8 not_searched MANUAL a.qqq"}},
		"a wrong extension":       {map[string][]byte{"a.pdf": png}, nil, Warn, []string{"3-3 format_extension WARN a.pdf"}},
		"an OFD called zip":       {map[string][]byte{"a.zip": corpus.File(t, "印章已损.ofd")}, nil, Warn, []string{"1-1c seal_broken WARN a.zip", "3-3 format_extension WARN a.zip"}},
		"a PDF without header":    {map[string][]byte{"a.pdf": corpus.File(t, "no-header.pdf")}, nil, Warn, []string{"3-3 format_unknown WARN a.pdf"}},
		"a PDF without xref":      {map[string][]byte{"a.pdf": corpus.File(t, "no-xref.pdf")}, nil, Warn, []string{"3-4 structure_damaged WARN a.pdf", "3-8 not_searched MANUAL a.pdf"}},
		"a PDF cut off":           {map[string][]byte{"a.pdf": corpus.File(t, "pdfa-1b.pdf")[:30000]}, nil, Warn, []string{"3-4 structure_damaged WARN a.pdf", "3-8 not_searched MANUAL a.pdf"}},
		"a PNG cut off":           {map[string][]byte{"b.png": png[:len(png)-500]}, nil, Warn, []string{"3-3 format_unknown WARN b.png", "3-4 structure_damaged WARN b.png"}},
		"an ODT cut off":          {map[string][]byte{"a.odt": odt[:len(odt)-100]}, nil, Pending, []string{"3-4 structure_damaged WARN a.odt", "3-8 structure_left MANUAL a.odt"}},
		"a container that is one": {map[string][]byte{"a.odt": odt}, nil, Open, nil},
	} {
		t.Run(name, func(t *testing.T) {
			p := pack(t, row.files)
			if row.change != nil {
				row.change(&p)
			}
			r := inspect(t, p)
			if got := found(r); r.Overall != row.overall || !slices.Equal(got, row.want) {
				t.Fatalf("overall = %s, findings %q; want %s, %q", r.Overall, got, row.overall, row.want)
			}
		})
	}
}

func TestEveryItemIsAccountedForAndNoneIsInvented(t *testing.T) {
	p := pack(t, map[string][]byte{"b.png": corpus.File(t, "image.png")})
	for _, link := range []string{Archiving, Transfer, Preservation} {
		s := schemeOf(t, link)
		r, err := Inspect(t.Context(), p, s, Options{Now: at(), Formats: sharedFormats()})
		if err != nil {
			t.Fatal(err)
		}
		byID := map[string]Item{}
		for _, i := range Items() {
			byID[i.ID] = i
		}
		seen := map[string]int{}
		for _, i := range r.Items {
			seen[i.ID]++
			if i.Result == Pass && byID[i.ID].check == nil {
				t.Errorf("%s: item %s passed without a check", link, i.ID)
			}
			if i.Result != Pass && (i.Reason == nil || i.Code == "") {
				t.Errorf("%s: item %s = %s without a reason", link, i.ID, i.Result)
			}
			if i.Blocking != slices.Contains(s.Blocking, i.ID) {
				t.Errorf("%s: item %s blocks: %t", link, i.ID, i.Blocking)
			}
		}
		for _, id := range slices.Concat(s.Blocking, s.Others) {
			if seen[id] != 1 {
				t.Errorf("%s: item %s is reported %d times; want once", link, id, seen[id])
			}
		}
	}
}

func TestOverall(t *testing.T) {
	for name, row := range map[string]struct {
		items []ItemResult
		want  Result
	}{
		"nothing":                {nil, Pending},
		"nothing looked at":      {[]ItemResult{{Result: Skip}, {Result: Open}}, Pending},
		"open without blocking":  {[]ItemResult{{Result: Pass}, {Result: Open}}, Open},
		"open beside a warning":  {[]ItemResult{{Result: Warn}, {Result: Open}}, Warn},
		"confirmed":              {[]ItemResult{{Result: Pass}, {Result: Open, Confirmations: []Confirmation{{Result: Pass}}}}, Pass},
		"open, with a warning":   {[]ItemResult{{Result: Pass}, {Result: Open, Findings: []Finding{{Result: Open}, {Result: Warn}}}}, Warn},
		"blocking open":          {[]ItemResult{{Result: Warn}, {Result: Open, Blocking: true}}, Pending},
		"fail above all":         {[]ItemResult{{Result: Open, Blocking: true}, {Result: Fail}, {Result: Warn}}, Fail},
		"warn":                   {[]ItemResult{{Result: Pass}, {Result: Warn}, {Result: Skip}}, Warn},
		"a non-blocking failure": {[]ItemResult{{Result: Fail}}, Fail},
	} {
		if got := overall(row.items); got != row.want {
			t.Errorf("%s: overall = %s; want %s", name, got, row.want)
		}
	}
}

func TestBlockingItemThatNobodyLookedAtKeepsTheReportPending(t *testing.T) {
	s, err := ParseScheme([]byte("link: YJ\nversion: local\nblocking: [4-2]\nothers: [1-1a]\n"))
	if err != nil {
		t.Fatal(err)
	}
	r, err := Inspect(t.Context(), pack(t, map[string][]byte{"b.png": corpus.File(t, "image.png")}), s, Options{Now: at(), Formats: sharedFormats()})
	if err != nil {
		t.Fatal(err)
	}
	if r.Overall != Pending || r.Scheme != s.Name() || s.Name().Digest.IsZero() {
		t.Fatalf("overall %s by %+v; want PENDING by %+v", r.Overall, r.Scheme, s.Name())
	}
}

func TestSchemesAreStrict(t *testing.T) {
	for name, text := range map[string]string{
		"no link":               "version: x\nblocking: [1-1a]",
		"another link":          "link: XX\nversion: x\nblocking: [1-1a]",
		"no version":            "link: YJ\nblocking: [1-1a]",
		"no items":              "link: YJ\nversion: x",
		"an item nobody knows":  "link: YJ\nversion: x\nblocking: [1-9]",
		"an item twice":         "link: YJ\nversion: x\nblocking: [1-1a]\nothers: [1-1a]",
		"a field nobody knows":  "link: YJ\nversion: x\nblocking: [1-1a]\nother: [1-14]",
		"two documents":         "link: YJ\nversion: x\nblocking: [1-1a]\n---\nlink: GD",
		"more than can be read": strings.Repeat("#", maxSchemeBytes+1),
		"nothing":               "",
	} {
		if _, err := ParseScheme([]byte(text)); !errors.Is(err, ErrScheme) {
			t.Errorf("%s: ParseScheme = %v; want ErrScheme", name, err)
		}
	}
	if _, err := SchemeOf("../YJ"); !errors.Is(err, ErrScheme) {
		t.Errorf("SchemeOf an unknown link = %v", err)
	}
	if _, err := Inspect(t.Context(), pack(t, nil), Scheme{}, Options{}); !errors.Is(err, ErrScheme) {
		t.Errorf("Inspect without a scheme = %v", err)
	}
}

func TestDiskErrorEndsTheInspection(t *testing.T) {
	p := pack(t, map[string][]byte{"b.png": []byte("x")})
	broken := errors.New("input/output error")
	p.Open = func(int, string) (io.ReadCloser, error) { return nil, broken }
	if _, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{}); !errors.Is(err, broken) {
		t.Fatalf("Inspect = %v; want the disk's error", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Inspect(ctx, pack(t, map[string][]byte{"b.png": []byte("x")}), schemeOf(t, Transfer), Options{}); !errors.Is(err, context.Canceled) {
		t.Fatalf("Inspect after cancel = %v", err)
	}
}

// TestPatienceEnds: digests are compared however long it takes; what was not looked into is for a person, and never a pass.
func TestPatienceEnds(t *testing.T) {
	p := pack(t, map[string][]byte{"a.pdf": corpus.File(t, "pdfa-1b.pdf"), "b.png": corpus.File(t, "image.png")})
	r, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{Now: at(), Formats: sharedFormats(), Patience: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range r.Items {
		want := map[string]Result{"1-1a": Pass, "2-7": Pass, "3-3": Open, "3-4": Open, "3-8": Open, "X-2": Open}[i.ID]
		if want != "" && (i.Result != want || want == Open && i.Findings[0].Code != "structure_left") {
			t.Errorf("item %s = %s %v; want %s", i.ID, i.Result, i.Findings, want)
		}
	}
	if r.Overall != Pending {
		t.Errorf("overall = %s; want %s", r.Overall, Pending)
	}
}

// TestSlowFileHoldsUp: a file that can be made to take long has not been shown to be without a password.
func TestSlowFileHoldsUp(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c := new(capture)
	c.Write(corpus.File(t, "pdfa-1b.pdf"))
	_, problems, _ := lookInside(ctx, "a.pdf", c, nil, sharedFormats(), lookOptions{})
	if !slices.ContainsFunc(problems, func(p problem) bool { return p.item == "3-8" && p.result == Open }) {
		t.Errorf("problems = %v; want 3-8 open", problems)
	}
}

// TestLargeFileWithinAContainer: of a file that can be read once only the edges are here, and a password is looked for all the same.
func TestLargeFileWithinAContainer(t *testing.T) {
	pdf := func(trailer string) string {
		return "%PDF-1.7\n" + strings.Repeat("x", 3*edgeBytes) + "\ntrailer\n<<" + trailer + ">>\nstartxref\n9\n%%EOF\n"
	}
	noise := make([]byte, 3*edgeBytes)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for name, row := range map[string]struct {
		content string
		want    Result
	}{
		"a PDF":                 {pdf("/Root 1 0 R"), Open},
		"a PDF with a password": {pdf("/Root 1 0 R/Encrypt 5 0 R"), Fail},
		"an office document":    {string(zipped(t, map[string]io.Reader{"word/document.xml": bytes.NewReader(noise)})), Open},
		"a film":                {"\x00\x00\x00\x18ftypmp42" + string(noise), Open},
	} {
		c, got := new(capture), Pass
		c.Write([]byte(row.content))
		_, problems, _ := lookInside(t.Context(), "a", c, nil, sharedFormats(), lookOptions{})
		for _, p := range problems {
			if p.item == "3-8" {
				got = p.result
			}
		}
		if got != row.want {
			t.Errorf("%s: 3-8 is %s; want %s: %v", name, got, row.want, problems)
		}
	}
}

// TestManyFilesWithinContainers: packed, a million files take some megabytes, and a delivery can have a hundred thousand records of them.
func TestManyFilesWithinContainers(t *testing.T) {
	in := &inspection{opt: Options{Formats: sharedFormats()}, contained: noted{}, looking: t.Context(), room: 10_000}
	in.p.Submission = &intake.Submission{Records: make([]intake.Record, 3)}
	opened := 0
	in.p.Inside = func(_ context.Context, _ int, visit func(Inner) error) error {
		for {
			err := visit(Inner{Path: "x.zip/a.txt", Open: func() (io.ReadCloser, error) {
				opened++
				return io.NopCloser(strings.NewReader("text")), nil
			}})
			if err != nil {
				return err
			}
		}
	}
	if err := in.within(t.Context(), &reader{capture: new(capture), buf: make([]byte, 1024)}); err != nil {
		t.Fatal(err)
	}
	item := ItemResult{ID: "3-8", Result: Pass}
	in.contents(&item)
	if opened == 0 || opened > 100 || len(in.formats) != opened || item.Result != Open {
		t.Errorf("%d files opened, %d in the report; what nobody looked at is %s", opened, len(in.formats), item.Result)
	}
}

func TestReportIsDeterministic(t *testing.T) {
	files := map[string][]byte{}
	for i := range 60 {
		files[fmt.Sprintf("秘密 %d.txt", i)] = fmt.Appendf(nil, "file number %d with some text", i)
	}
	var first []byte
	for i := range 5 {
		p := pack(t, files)
		slices.SortFunc(p.Submission.Records[0].Files, func(a, b intake.File) int { return strings.Compare(b.Path, a.Path) })
		r, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{Now: at(), Workers: 1 + i, Formats: sharedFormats()})
		if err != nil {
			t.Fatal(err)
		}
		b, err := r.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if first == nil {
			first = b
		}
		if !bytes.Equal(b, first) {
			t.Fatalf("report %d differs from the first", i)
		}
	}
	r, err := ParseReport(first)
	if err != nil {
		t.Fatal(err)
	}
	if again, _ := r.Encode(); !bytes.Equal(again, first) {
		t.Fatal("a parsed report encodes to other bytes")
	}
	for _, bad := range []string{"", "{}", `{"schema":2}`, string(first) + "x", `{"schema":1,"other":1}`} {
		if _, err := ParseReport([]byte(bad)); !errors.Is(err, ErrSyntax) {
			t.Errorf("ParseReport(%.20q) = %v; want ErrSyntax", bad, err)
		}
	}
}

func TestFindingsAreBounded(t *testing.T) {
	i := ItemResult{Result: Pass}
	for range MaxFindings + 5 {
		i.find("file_empty", Warn, 0, "", nil)
	}
	if len(i.Findings) != MaxFindings || i.Omitted != 5 || i.Result != Warn {
		t.Fatalf("%d findings, %d omitted, %s", len(i.Findings), i.Omitted, i.Result)
	}
	in := &inspection{p: pack(t, map[string][]byte{"a.png": []byte("text"), "b.png": []byte("text")}), opt: Options{Formats: sharedFormats()}}
	if err := in.read(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i := range in.seen {
		if in.seen[i].problems != nil || len(in.contained) == 0 { // there may be a million files
			t.Errorf("%s keeps what was found in it", in.seen[i].file.Path)
		}
	}
}

// TestEveryCodeHasATextInBothLanguages takes the codes from the sources, so a new one cannot be forgotten.
func TestEveryCodeHasATextInBothLanguages(t *testing.T) {
	want := []string{"member", "attachment", "page", "line", "part", "sheet", "cell", "element",
		"finding.secrecy_mark_scan", "finding.secrecy_scan_unread", "finding.secrecy_more", "finding." + codePurged, "finding." + codeConfirmed,
		"variant.row", "variant.sheet", "variant.sheet_row", "variant.code_short", "variant.certificate_expired", "variant.not_in_form",
		"left." + textUnread, "finding." + textUnread, "finding." + statementCode, "page.looked", "page.looked_files", "page.looked_records"}
	for _, i := range Items() {
		want = append(want, "item."+i.ID)
		if i.needs != needNothing {
			want = append(want, "left."+string(i.needs))
		}
	}
	want = append(want, "finding."+pagesRead, "finding."+pagesNotRead, "finding."+scansUnsearched)
	want = append(want, "variant.damage_accepted", "finding.secrecy_damage_unread", "finding."+codeInUse, "finding."+codeRefused)
	want = append(want, "finding."+CodeItemDestroyed, "finding."+CodeItemGuessed, "finding."+CodeItemKeeps, "finding."+CodeCaseRepeated)
	want = append(want, "finding."+CodeFewerPages, "finding."+CodeFewerThanStated, "finding."+CodeItemLacksFiles)
	want = append(want, "finding."+codeNamed, "finding."+codeBlocked)
	for _, w := range []intake.PathWarning{intake.WarnDeviceName, intake.WarnWindowsName, intake.WarnControlChars, intake.WarnInvisible} {
		want = append(want, "finding.path_"+string(w))
	}
	for _, c := range structure.Codes() {
		want = append(want, "finding."+string(c))
		if remarks[c].item == "" {
			t.Errorf("remark %s belongs to no item", c)
		}
	}
	for _, result := range []Result{Pass, Warn, Fail, Skip, Open, Pending} {
		want = append(want, "page.result."+string(result))
	}
	for _, m := range regexp.MustCompile(`\.T "([a-z]+)"`).FindAllStringSubmatch(pageHTML, -1) {
		want = append(want, "page."+m[1])
	}
	want = append(want, codesInSources(t)...)
	for lang, texts := range catalogue() {
		used := map[string]bool{}
		for _, code := range want {
			used[code] = true
			if texts[code] == "" {
				t.Errorf("%s has no text for %s", lang, code)
			}
		}
		for code := range texts {
			if !used[code] {
				t.Errorf("%s has a text for %s, which nothing gives", lang, code)
			}
		}
	}
	for code := range catalogue()[LangEn] {
		if p, q := parameters(catalogue()[LangEn][code]), parameters(catalogue()[LangZh][code]); !slices.Equal(p, q) {
			t.Errorf("%s takes %v in English and %v in Chinese", code, p, q)
		}
	}
}
