package render

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/image/font/gofont/gomono"
	"golang.org/x/sys/unix"
	"golang.org/x/text/encoding/charmap"

	"dengbei/chunkstore/chunktest"
)

// awkwardPDF is a file of one page. Object 5 is Helvetica, and more are numbered from 6.
type awkwardPDF struct {
	content, resources, page, catalog string
	more                              []string
}

func pdfaStream(keys, content string) string {
	return fmt.Sprintf("<<%s/Length %d>>\nstream\n%s\nendstream", keys, len(content), content)
}

func (a awkwardPDF) bytes() []byte {
	objects := append([]string{
		"<</Type/Catalog/Pages 2 0 R" + a.catalog + ">>", "<</Type/Pages/Kids[3 0 R]/Count 1>>",
		"<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Contents 4 0 R/Resources<<" + a.resources + ">>" + a.page + ">>",
		pdfaStream("", a.content), "<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>",
	}, a.more...)
	file, table := []byte("%PDF-1.7\n"), ""
	for i, o := range objects {
		table += fmt.Sprintf("%010d 00000 n \n", len(file))
		file = fmt.Appendf(file, "%d 0 obj\n%s\nendobj\n", i+1, o)
	}
	return fmt.Appendf(file, "xref\n0 %d\n0000000000 65535 f \n%strailer\n<</Size %[1]d/Root 1 0 R>>\nstartxref\n%[3]d\n%%%%EOF\n", len(objects)+1, table, len(file))
}

// unembedded returns a page in a Chinese font that the file does not embed.
func unembedded(encoding, codes string) awkwardPDF {
	return awkwardPDF{content: "BT/F 30 Tf 60 700 Td<" + codes + ">Tj ET", resources: "/Font<</F 6 0 R>>", more: []string{
		"<</Type/Font/Subtype/Type0/BaseFont/SimSun/Encoding/" + encoding + "/DescendantFonts[7 0 R]>>",
		"<</Type/Font/Subtype/CIDFontType2/BaseFont/SimSun/CIDSystemInfo<</Registry(Adobe)/Ordering(GB1)/Supplement 4>>/FontDescriptor 8 0 R>>",
		"<</Type/FontDescriptor/FontName/SimSun/Flags 6/FontBBox[0 -200 1000 900]/ItalicAngle 0/Ascent 880/Descent -120/CapHeight 880/StemV 90>>",
	}}
}

func awkwardPDFs() map[string]awkwardPDF {
	const text, font = "BT/F 16 Tf 60 700 Td(Notice 2005)Tj ET ", "/Font<</F 5 0 R>>"
	paid := pdfaStream("/Subtype/Form/BBox[0 0 100 50]/Resources<<"+font+">>", "1 0 0 rg 0 0 100 10 re f BT/F 14 Tf 5 20 Td(Paid 4711)Tj ET")
	annotated := func(objects ...string) awkwardPDF {
		return awkwardPDF{content: text, resources: font, page: "/Annots[6 0 R]", more: objects}
	}
	field := annotated("<</Type/Annot/Subtype/Widget/F 4/FT/Tx/T(a)/V(Paid 4711)/Rect[300 600 400 650]/AP<</N 7 0 R>>>>", paid)
	field.catalog = "/AcroForm<</Fields[6 0 R]>>"
	embedded := namedFonts("Notice 2005", "ABCDEE+"+gbk("宋体"))
	embedded.more = []string{
		strings.Replace(embedded.more[0], "/Flags", "/FontFile2 7 0 R/Flags", 1),
		pdfaStream(fmt.Sprint("/Length1 ", len(gomono.TTF)), string(gomono.TTF)),
	}
	return map[string]awkwardPDF{
		"CMYK transparency": {
			content: "0 1 1 0 k " + text + "/G gs /X Do", resources: font + "/ExtGState<</G<</ca 0.5/BM/Multiply>>>>/XObject<</X 6 0 R>>",
			page: "/Group<</S/Transparency/CS/DeviceCMYK>>",
			more: []string{pdfaStream("/Subtype/Form/BBox[0 0 595 842]/Group<</S/Transparency/I true/CS/DeviceCMYK>>", "0 0 1 0 k 50 600 200 50 re f")},
		},
		"spot colour": {content: "/S cs 1 scn /G gs " + text, resources: font + "/ExtGState<</G<</OP true/op true/OPM 1>>>>" +
			"/ColorSpace<</S[/Separation/Red/DeviceCMYK<</FunctionType 2/Domain[0 1]/N 1/C0[0 0 0 0]/C1[0 1 1 0]>>]>>"},
		"note":                      annotated("<</Type/Annot/Subtype/Text/F 28/Rect[300 700 320 720]/T(a\\) quit)/Contents<FEFF540C610F>>>"),
		"highlight":                 annotated("<</Type/Annot/Subtype/Highlight/F 4/C[1 1 0]/Rect[60 695 120 715]/QuadPoints[60 715 120 715 60 695 120 695]/Contents(why?)>>"),
		"stamp that is not printed": annotated("<</Type/Annot/Subtype/Stamp/Rect[300 600 400 650]/AP<</N 7 0 R>>>>", paid),
		"link to a program":         annotated("<</Type/Annot/Subtype/Link/F 4/Border[0 0 0]/Rect[300 600 400 650]/A<</S/Launch/F(a.doc)>>>>"),
		"form field":                field,
		"layer and attachment": {
			content: "/OC/L BDC " + text + "EMC", resources: font + "/Properties<</L 6 0 R>>",
			catalog: "/OCProperties<</OCGs[6 0 R]/D<<>>>>/Names<</EmbeddedFiles<</Names[(a)<</Type/Filespec/F(a.txt)/EF<</F 7 0 R>>>>]>>>>",
			more:    []string{"<</Type/OCG/Name(a)>>", pdfaStream("/Type/EmbeddedFile", "x")},
		},
		"fonts that are only named": namedFonts("Notice 20180620", "Times New Roman", "Times New Roman,Bold", "TimesNewRomanPS-BoldItalicMT", "ArialMT",
			"Arial,Italic", "Arial-BoldMT", "Arial Narrow,Bold", "CourierNewPSMT", "Book Antiqua", "Century Gothic,Bold"),
		"GBK in simple fonts":           namedFonts(gbk("关于表彰先进集体的决定 2005"), gbk("小标宋"), gbk("仿宋_GB2312"), "FZHTJW"),
		"an embedded font named in GBK": embedded,

		"GBK":   unembedded("GBK-EUC-H", "B5C7BCC7B5B5B0B8E94632303035"),    // 登记档案镕2005
		"UCS-2": unembedded("UniGB-UCS2-H", "767B8BB068636848003200305E74"), // 登记档案20年
	}
}

// realConverter returns the installed tools, and skips the test without one of those given.
func realConverter(t *testing.T, ghostscript string, needs ...Tool) Converter {
	t.Helper()
	c := Converter{
		LibreOffice: "soffice", Ghostscript: ghostscript, VeraPDF: cmp.Or(os.Getenv("DENGBEI_VERAPDF"), "verapdf"), Timeout: 5 * time.Minute,
		MemoryBytes: 2 << 30, FallbackFont: New(Config{}).FallbackFont(),
	}
	for _, tool := range needs {
		if !c.Installed(tool) || c.FallbackFont == "" {
			t.Skipf("needs %s and a Chinese TrueType font", tool.Package())
		}
	}
	return c
}

func TestAwkwardPDFsBecomePDFA(t *testing.T) {
	chunktest.Long(t)
	r := open(t, Config{Timeout: 5 * time.Minute})
	for release, program := range map[string]string{"system": "gs", "current": os.Getenv("DENGBEI_CURRENT_GS")} {
		t.Run(release, func(t *testing.T) {
			c, dir := realConverter(t, program, Ghostscript, VeraPDF), t.TempDir()
			measure := func(b []byte) Measure {
				m, err := r.Measure(t.Context(), "a.pdf", bytes.NewReader(b), int64(len(b)))
				if err != nil {
					t.Fatal(err)
				}
				return m
			}
			convert := func(name string, pdf awkwardPDF) (path string, err error) {
				original := measure(pdf.bytes())
				if c.Original = original; (len(original.Comments) == 1) != (name == "note" || name == "highlight") {
					t.Errorf("%s has the comments %v", name, original.Comments)
				}
				frozen, err := r.Freeze(t.Context(), Ghostscript, bytes.NewReader(pdf.bytes()), int64(len(pdf.bytes())))
				if err != nil {
					return "", err
				}
				if path, err = c.ToPDFA(t.Context(), Ghostscript, frozen, filepath.Join(dir, name)); err != nil {
					return "", err
				}
				b, err := os.ReadFile(path)
				result := measure(b)
				if d := Compare(Ghostscript, original, result); d.What != "" || !slices.Equal(result.Comments, original.Comments) {
					err = fmt.Errorf("difference %v, comments %v", d, result.Comments)
				}
				return path, err
			}
			args := []string{"--flavour", "2b", "--format", "text", "--verbose"} // one start of Java for all
			for name, pdf := range awkwardPDFs() {
				path, err := convert(name, pdf)
				if args = append(args, strings.TrimPrefix(path, dir+"/")); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			}
			validator, _ := c.program(VeraPDF)
			if ended, err := c.run(t.Context(), dir, validator, args); err != nil || strings.Count(ended.output, "PASS ") != len(awkwardPDFs()) {
				t.Errorf("veraPDF: %v\n%s", err, ended.output)
			}
			garbled := namedFonts(encoded(charmap.Windows1251, "Уведомление о порядке хранения"), "Arial")
			if _, err := convert("unknown encoding", garbled); causeOf(err) != CauseUnembedded {
				t.Errorf("text in an unknown encoding: %v; want %s", err, CauseUnembedded)
			}
			if !strings.Contains(c.FallbackFont, "wqy-microhei") {
				return // another font may have these characters
			}
			for name, codes := range map[string]string{"not in the font": "767B8BB0686368483400", "not in the collection": "767BD86DDCE9"} {
				if _, err := convert(name, unembedded("UniGB-UTF16-H", codes)); causeOf(err) != CauseGlyph {
					t.Errorf("a character that is %s: %v; want %s", name, err, CauseGlyph)
				}
			}
		})
	}
}

func causeOf(err error) Cause {
	if known, ok := errors.AsType[*ToolError](err); ok {
		return known.Cause
	}
	return ""
}

func TestValidate(t *testing.T) {
	chunktest.Long(t)
	c := realConverter(t, "gs", Writer, VeraPDF)
	path, err := c.ToPDFA(t.Context(), Writer, strings.NewReader(`{\rtf1 \u26723?\u-27307? 2005}`), filepath.Join(t.TempDir(), "work"))
	valid, _ := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	invalid := string(awkwardPDFs()["note"].bytes())
	together := validateAll(t, c, invalid, string(valid), invalid)
	version := together[1]
	if !slices.Equal(together, []string{"pdfa", version, "pdfa"}) || !strings.Contains(version, ".") {
		t.Errorf("a valid file between invalid ones: %q", together)
	}
	if got := validateAll(t, c, "no PDF", string(valid)); !slices.Equal(got, []string{"validator", version}) {
		t.Errorf("a valid file after one that veraPDF cannot read: %q", got)
	}
}

func TestFailureNamesItsCause(t *testing.T) {
	chunktest.Long(t)
	const withFile = `[ -e source.pdf ] || exit 0; `
	for script, want := range map[string]Cause{
		withFile + "cat source.pdf; exit 1": "",
		withFile + "dd if=/dev/urandom iflag=fullblock of=/dev/null bs=360M count=1; kill -SEGV $$": CauseMemory,
		withFile + "kill -9 $$":                                          CauseMemory,
		withFile + "echo Disk quota exceeded >&2":                        CauseDiskFull,
		"cat source.pdf 2>/dev/null; echo /proc not mounted >&2; exit 1": CauseCannotStart,
	} {
		_, err := convertWith(t, time.Minute, t.TempDir(), script)
		if err == nil || causeOf(err) != want || strings.Contains(err.Error(), "content") || strings.Contains(err.Error(), "/proc") != (want == CauseCannotStart) {
			t.Errorf("%s: %v; want the cause %q, and nothing of the document", script, err, want)
		}
	}
}

func TestRealConvertersNameTheCause(t *testing.T) {
	chunktest.Long(t)
	for tool, content := range map[Tool][]byte{Writer: []byte(`{\rtf1 text}`), Ghostscript: awkwardPDFs()["UCS-2"].bytes()} {
		for _, want := range []Cause{CauseTime, CauseMemory, CauseDiskFull} {
			t.Run(fmt.Sprint(tool, "/", want), func(t *testing.T) {
				c, dir := realConverter(t, "gs", tool), t.TempDir()
				switch want {
				case CauseTime:
					c.Timeout = time.Millisecond
				case CauseMemory:
					c.MemoryBytes = 12 << 20
				default:
					if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=128k"); err != nil {
						t.Skip("cannot mount a small file system:", err)
					}
					defer unix.Unmount(dir, unix.MNT_DETACH)
				}
				if _, err := c.ToPDFA(t.Context(), tool, bytes.NewReader(content), filepath.Join(dir, "work")); causeOf(err) != want {
					t.Errorf("ToPDFA: %v; want %s", err, want)
				}
			})
		}
	}
}
