package structure

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
	"dengbei/registry/inspection/structure/structuretest"
)

func TestMarkInTheSubjectOfAnOutlookMessage(t *testing.T) {
	t.Setenv("DENGBEI_CORPUS", "") // the rest of a real document's stream would become part of the subject
	b := compound(t, "__substg1.0_0037001F", string(utf16le("[机密] 会议")))
	at := bytes.Index(b, utf16le("\x01CompObj"))
	b[at+64] = byte(copy(b[at:], utf16le(outlookStream+"\x00")))
	if _, _, r := examined(t, b); len(r.Marks) != 1 {
		t.Errorf("%+v; want a mark", r)
	}
}

func TestScansAreFoundInArchivesAndMail(t *testing.T) {
	scan := string(structuretest.ScannedTIFF())
	b := zipped(t, "a.txt", "text", "b.zip", string(zipped(t, "c.tif", scan)), "d.eml", "Content-Type: image/tiff; name=e.tif\n\n"+scan,
		"f.docx", string(zipped(t, "word/document.xml", "<a/>", "word/media/1.tif", scan)), "g.docx", string(zipped(t, "word/document.xml", "<a/>")),
		"h.ofd", string(zipped(t, "OFD.xml", "<a/>", "Page.xml", "<PathObject><AbbreviatedData/></PathObject>")),
		"i.ofd", string(zipped(t, "OFD.xml", "<a/>", "Page.xml", "<TextObject/>")), "j.jpg", "\x00\x00\x00\x18ftypheic")
	var got []Location
	err := Scans(t.Context(), File{Content: bytes.NewReader(b), Size: int64(len(b))}, func(at Location, _ *io.SectionReader) error {
		got = append(got, at)
		return nil
	})
	if want := []Location{{"b.zip/c.tif", ""}, {"d.eml", "e.tif"}, {"f.docx", ""}, {"h.ofd", ""}, {"i.ofd", ""}, {"j.jpg", ""}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("Scans visits %v, %v; want %v", got, err, want)
	}
}

func flatDocument(kind, master, body string) string {
	out := `<?xml version="1.0"?><office:document office:version="1.2" office:mimetype="application/vnd.oasis.opendocument.` + kind + `"`
	for _, ns := range [][2]string{{"office", "office"}, {"text", "text"}, {"table", "table"}, {"style", "style"}, {"draw", "drawing"}, {"svg", "svg-compatible"}} {
		out += ` xmlns:` + ns[0] + `="urn:oasis:names:tc:opendocument:xmlns:` + ns[1] + `:1.0"`
	}
	return out + `><office:automatic-styles><style:page-layout style:name="p"/></office:automatic-styles><office:master-styles>` +
		`<style:master-page style:name="Default" style:page-layout-name="p">` + master + `</style:master-page></office:master-styles>` +
		`<office:body><office:` + kind + `>` + body + `</office:` + kind + `></office:body></office:document>`
}

func TestMarksInFilesThatLibreOfficeWrites(t *testing.T) {
	chunktest.Long(t)
	program, err := exec.LookPath("soffice")
	if err != nil {
		t.Skip(err)
	}
	const box = `<draw:frame svg:x="5cm" svg:y="5cm" svg:width="4cm" svg:height="2cm"><draw:text-box><text:p>机密</text:p></draw:text-box></draw:frame>`
	const wordArt = `{\shp{\*\shpinst\shpright4000\shpbottom2000{\sp{\sn shapeType}{\sv 136}}{\sp{\sn gtextUNICODE}{\sv \u26426?\u23494?}}{\sp{\sn fGtext}{\sv 1}}}}`
	prose := strings.Repeat("<text:p>机密级文件应当登记，不得泄露国家秘密。</text:p>", 20)
	table := func(before, value string) string {
		return `<table:table>` + before + `<table:table-column table:number-columns-repeated="2"/><table:table-row><table:table-cell><text:p>密级</text:p>` +
			`</table:table-cell><table:table-cell><text:p>` + value + `</text:p></table:table-cell></table:table-row></table:table>`
	}
	header, profile := "<style:header><text:p>机密</text:p></style:header>", t.TempDir()
	for formats, sources := range map[string]map[string]string{
		"doc docx rtf pdf": {
			"none.fodt": flatDocument("text", "", prose+table("", "☑公开 □机密")), "head.fodt": flatDocument("text", "", "<text:p>机 密</text:p>"+prose),
			"form.fodt": flatDocument("text", "", prose+table("", "机密")), "box.fodt": flatDocument("text", "", prose+"<text:p>"+box+"</text:p>"),
			"header.fodt": strings.Replace(flatDocument("text", header, prose), "Default", "Standard", 1),
		},
		"doc odt": {"watermark.rtf": `{\rtf1{\header ` + wordArt + `\par}text\par}`, "second.rtf": `{\rtf1 text\par\page \u26426?\u23494?\par}`},
		"xls xlsx ods": {
			"none.fods": flatDocument("spreadsheet", "", table("", "公开")), "header.fods": flatDocument("spreadsheet", header, table("", "")),
			"box.fods":  flatDocument("spreadsheet", "", table("<table:shapes>"+box+"</table:shapes>", "")),
			"tick.fods": flatDocument("spreadsheet", "", table("", "□公开 ☑机密")),
		},
		"ppt pptx odp": {"second.fodp": flatDocument("presentation", "", "<draw:page/><draw:page>"+box+"</draw:page>")},
	} {
		dir := t.TempDir()
		var files []string
		for name, content := range sources {
			files = append(files, filepath.Join(dir, name))
			if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for format := range strings.FieldsSeq(formats) {
			args := append([]string{"-env:UserInstallation=file://" + profile, "--headless", "--convert-to", format, "--outdir", dir}, files...)
			if out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			for name := range sources {
				name, _, _ = strings.Cut(name, ".")
				b, err := os.ReadFile(filepath.Join(dir, name+"."+format))
				if _, _, r := examined(t, b); err != nil || (len(r.Marks) == 0) != (name == "none") || name == "second" && r.Marks[0].Page != 2 {
					t.Errorf("%s.%s: marks %v, %v", name, format, r.Marks, err)
				}
			}
		}
	}
}

func TestAttachmentsOfDocumentsAreSearched(t *testing.T) {
	attaching := func(content string) []byte { // without the optional /Type, as Poppler writes it
		return pdf("", catalogue, pages, page, stream("", content), "<</Type/Filespec/EF<</F 4 0 R>>>>")
	}
	if _, _, r := examined(t, attaching("机密\n通知\n")); len(r.Marks) != 1 {
		t.Errorf("%+v; want the attachment's mark", r)
	}
	scan := string(structuretest.ScannedTIFF())
	for name, b := range map[string][]byte{
		"PDF":  attaching(scan),
		"OFD":  zipped(t, "OFD.xml", "<a/>", "Doc_0/Attachs/a.tif", scan),
		"DOCX": zipped(t, "word/document.xml", "<a/>", "word/embeddings/a.pdf", string(attaching(scan))),
	} {
		var last []byte
		err := Scans(t.Context(), File{Content: bytes.NewReader(b), Size: int64(len(b))}, func(_ Location, r *io.SectionReader) (err error) {
			last, err = io.ReadAll(r)
			return err
		})
		if err != nil || string(last) != scan {
			t.Errorf("%s: the attached scan is not visited: %v", name, err)
		}
	}
}

func TestChineseBytesInSimpleFonts(t *testing.T) {
	for shown, want := range map[string]string{
		"<bbfac3dca1ef3130c4ea> Tj":     "机密★10年",
		"[<bb> 0 <fac3> 0 <dc>] TJ":     "机密",
		"<bef7b14b> Tj":                 "机密",
		"<bbfac3dccec4bcfeb9dcc0ed> Tj": "", // 机密文件管理
		"(Gr\xfc\xdfe aus K\xf6ln) Tj":  "",
	} {
		for _, font := range []string{"/BaseFont/#D0#A1#B1#EA#CB#CE/Encoding/WinAnsiEncoding", "/BaseFont/F1"} {
			b := pdf("", catalogue, pages, "<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Contents 4 0 R/Resources<</Font<</F 5 0 R>>>>>>",
				stream("", "BT /F 16 Tf 60 780 Td "+shown+" ET"), "<</Type/Font/Subtype/TrueType"+font+">>")
			_, _, r := examined(t, b)
			if want == "" && len(r.Marks) > 0 || want != "" && !slices.Equal(r.Marks, []Mark{{Text: want, Page: 1}}) {
				t.Errorf("%s in %s: %+v; want %q", shown, font, r.Marks, want)
			}
		}
	}
}
