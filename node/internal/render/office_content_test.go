package render

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"dengbei/chunkstore/chunktest"
)

func redPicture(t *testing.T) string {
	img := image.NewRGBA(image.Rect(0, 0, 8, 8))
	copy(img.Pix, bytes.Repeat([]byte{0xE0, 0x10, 0x10, 0xFF}, 64))
	var b strings.Builder
	if err := png.Encode(&b, img); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// importing begins a DOCX file with an imported part.
func importing(parts map[string]string, name, content string) {
	const main = "word/document.xml"
	parts[main] = strings.Replace(parts[main], "<w:body>", `<w:body><w:altChunk r:id="aFChunk"/>`, 1)
	attach(parts, main, "aFChunk", name, content)
}

// contentCase is a file with content that is easily lost.
type contentCase struct {
	officeCase
	text    string // that search must find, and the result must have on a page or in a comment
	picture bool   // the result must have one
}

func wordContent(t *testing.T) map[string]contentCase {
	const w = ` xmlns:w="` + ooxml + `wordprocessingml/2006/main"`
	letter := docxFile(t, "", wordLine(wordRun("此致")))
	imported := func(name, content, text string, picture bool) contentCase {
		return contentCase{officeCase{Writer, edited(t, letter, func(parts map[string]string) { importing(parts, name, content) })}, text, picture}
	}
	equation := func(code, text string) contentCase {
		field := strings.Replace(wordField(wordCode(code), ""), `<w:r><w:fldChar w:fldCharType="separate"/></w:r>`+wordRun(""), "", 1)
		return contentCase{officeCase{Writer, docxFile(t, "", wordLine(wordRun("等次为")+field+wordRun("级")))}, text, false}
	}
	page := `<html><h1>批复</h1><p>同意拨付<b>48</b>万元<ol><li>甲<li>乙</ol><table><tr><td rowspan=2>合计<td>12<tr><td>36</table><img src="%s">`
	mht := "MIME-Version: 1.0\nContent-Type: multipart/related; boundary=b\n\n--b\nContent-Type: text/html; charset=utf-8\n\n" +
		fmt.Sprintf(page, "a.files/seal.png") + "\n--b\nContent-Type: image/png\nContent-Location: file:///C:/a.files/seal.png\n" +
		"Content-Transfer-Encoding: base64\n\n" + inBase64(redPicture(t)) + "\n--b--\n"
	commented := edited(t, docxFile(t, "", wordLine(wordRun("拟拨款")+`<w:r><w:commentReference w:id="0"/></w:r>`)), func(parts map[string]string) {
		attach(parts, "word/document.xml", "comments", "word/comments.xml",
			`<w:comments`+w+`><w:comment w:id="0" w:author="某甲">`+wordLine(wordRun("请重新核算"))+wordLine(wordRun("另报"))+`</w:comment></w:comments>`)
	})
	word2003 := `<?xml version="1.0" encoding="UTF-8"?><w:wordDocument xmlns:w="http://schemas.microsoft.com/office/word/2003/wordml" ` +
		`xmlns:wx="http://schemas.microsoft.com/office/word/2003/auxHint" xmlns:aml="http://schemas.microsoft.com/aml/2001/core" ` +
		`xmlns:o="urn:schemas-microsoft-com:office:office" xmlns:v="urn:schemas-microsoft-com:vml">` +
		`<o:DocumentProperties><o:Author>某甲</o:Author></o:DocumentProperties><w:lists><w:listDef w:listDefId="0"><w:lvl w:ilvl="0">` +
		`<w:start w:val="1"/><w:nfc w:val="37"/><w:lvlText w:val="%1、"/></w:lvl></w:listDef><w:list w:ilfo="1"><w:ilst w:val="0"/></w:list></w:lists>` +
		`<w:body><wx:sect>` + wordLine(`<w:pPr><w:listPr><w:ilvl w:val="0"/><w:ilfo w:val="1"/></w:listPr></w:pPr>`+wordRun("行政")+wordRun("许可")+
		`<w:r><w:footnote>`+wordLine(wordRun("见附件"))+`</w:footnote></w:r><w:r><aml:annotation aml:author="某乙" w:type="Word.Comment"><aml:content>`+
		wordLine(wordRun("已阅"))+`</aml:content></aml:annotation></w:r><w:r><w:pict><w:binData w:name="wordml://1.png">`+inBase64(redPicture(t))+
		`</w:binData><v:shape style="width:40pt;height:40pt"><v:imagedata src="wordml://1.png"/></v:shape></w:pict></w:r>`) +
		`<w:sectPr><w:hdr w:type="odd">` + wordLine(wordRun("某某局")) + `</w:hdr></w:sectPr></wx:sect></w:body></w:wordDocument>`
	flat := `<pkg:package xmlns:pkg="http://schemas.microsoft.com/office/2006/xmlPackage"><pkg:part pkg:name="/_rels/.rels" ` +
		`pkg:contentType="application/vnd.openxmlformats-package.relationships+xml"><pkg:xmlData>` + relationships("officeDocument", "word/document.xml") +
		`</pkg:xmlData></pkg:part><pkg:part pkg:name="/word/document.xml" ` +
		`pkg:contentType="application/vnd.openxmlformats-officedocument.wordprocessingml.document.main+xml"><pkg:xmlData><w:document` + w + `><w:body>` +
		wordLine(wordRun("行政")+wordRun("许可")) + `</w:body></w:document></pkg:xmlData></pkg:part></pkg:package>`
	return map[string]contentCase{
		"imported HTML":   imported("word/a.html", fmt.Sprintf(page, "data:image/png;base64,"+inBase64(redPicture(t))), "同意拨付48万元", true),
		"imported MHT":    imported("word/a.mht", mht, "同意拨付48万元", true),
		"imported RTF":    imported("word/a.rtf", `{\rtf1\ansicpg936 \'cd\'ac\'d2\'e2{\deleted 9}48\par}`, "同意48", false),
		"imported DOCX":   imported("word/a.docx", string(docxFile(t, "", wordLine(wordField(wordCode("DATE"), "2009年")))), "2009年", false),
		"imported text":   imported("word/a.txt", "\xcd\xac\xd2\xe2\r\n<p>", "同意", false),
		"circled":         equation(`eq \o\ac(○,优)`, "等次为(优)级"),
		"fraction":        equation(`EQ 3\f(1,2)`, "等次为3(1/2)级"),
		"phonetic guide":  equation(`EQ \* jc2 \* "Font:宋体" \* hps10 \o\ad(\s\up 9(jia),甲)`, "甲"),
		"circled in RTF":  {officeCase{Writer, []byte(`{\rtf1\ansicpg936 a{\field{\*\fldinst eq \\o\\ac(\'a1\'f0,\'d3\'c5)}{\fldrslt}}b\par}`)}, "a(优)b", false},
		"comment in DOCX": {officeCase{Writer, commented}, "请重新核算", false},
		"Word 2003 XML":   {officeCase{Writer, []byte(word2003)}, "行政许可", true},
		"flat OPC":        {officeCase{Writer, []byte(flat)}, "行政许可", false},
	}
}

func workbookContent(t *testing.T) map[string]contentCase {
	const sheet, long = "Sheet1", "某某县住房和城乡建设局"
	book := func(change func(x *excelize.File) []error) officeCase {
		x := excelize.NewFile()
		defer x.Close()
		var b bytes.Buffer
		rows := []error{x.SetSheetRow(sheet, "A1", &[]any{"姓名", "乡镇", "金额"}), x.SetSheetRow(sheet, "A2", &[]any{"某乙", "西乡", 275})}
		for _, err := range append(append(rows, change(x)...), x.Write(&b)) {
			if err != nil {
				t.Fatal(err)
			}
		}
		return officeCase{Calc, b.Bytes()}
	}
	pictured := book(func(x *excelize.File) []error {
		return []error{x.SetCellFormula(sheet, "D2", `_xlfn.DISPIMG("ID_1",1)`)}
	})
	pictured.content = edited(t, pictured.content, func(parts map[string]string) {
		attach(parts, "xl/workbook.xml", "cellImage", "xl/cellimages.xml",
			`<cellImages><cellImage><pic><nvPicPr><cNvPr name="ID_1"/></nvPicPr><blipFill><blip embed="image"/></blipFill></pic></cellImage></cellImages>`)
		attach(parts, "xl/cellimages.xml", "image", "xl/media/image1.png", redPicture(t))
	})
	excel2003 := `<?xml version="1.0"?><Workbook xmlns="urn:schemas-microsoft-com:office:spreadsheet" ` +
		`xmlns:ss="urn:schemas-microsoft-com:office:spreadsheet"><Worksheet ss:Name="s"><Table><Row ss:Hidden="1"><Cell><Data ss:Type="String">` + long +
		`</Data></Cell><Cell ss:Formula="=RAND()"><Data ss:Type="Number">15</Data></Cell></Row></Table></Worksheet></Workbook>`
	return map[string]contentCase{
		"filtered row in XLSX": {book(func(x *excelize.File) []error {
			return []error{x.AutoFilter(sheet, "A1:C2", []excelize.AutoFilterOptions{{Column: "B", Expression: "x == 东乡"}}), x.SetRowVisible(sheet, 2, false)}
		}), "某乙", false},
		"comment in XLSX": {book(func(x *excelize.File) []error {
			return []error{x.AddComment(sheet, excelize.Comment{Cell: "C2", Author: "某甲", Text: "金额有误"})}
		}), "金额有误", false},
		"narrow cells in XLSX": {book(func(x *excelize.File) []error {
			money, err := x.NewStyle(&excelize.Style{NumFmt: 4})
			return []error{
				err, x.SetSheetRow(sheet, "A3", &[]any{long, strings.Repeat("请按期报送材料。", 12), 123456789.5}), x.SetRowHeight(sheet, 3, 15),
				x.SetCellStyle(sheet, "C3", "C3", money),
			}
		}), long, false},
		"chart and text box": {book(func(x *excelize.File) []error {
			return []error{
				x.AddChart(sheet, "A4", &excelize.Chart{Type: excelize.Col, Series: []excelize.ChartSeries{{Values: "Sheet1!$C$2:$C$2"}}}),
				x.AddShape(sheet, &excelize.Shape{Cell: "A24", Type: "rect", Paragraph: []excelize.RichTextRun{{Text: "以此为准"}}}),
			}
		}), "以此为准", false},
		"picture in a cell": {pictured, "某乙", true},
		"Excel 2003 XML":    {officeCase{Calc, []byte(excel2003)}, long, false},
	}
}

func slideContent(t *testing.T) map[string]contentCase {
	const slide = "ppt/slides/slide1.xml"
	paragraph := func(text string) string { return `<a:p><a:r><a:t>` + text + `</a:t></a:r></a:p>` }
	deck := func(kind, name string, content func(slide string) string) officeCase {
		return officeCase{Impress, edited(t, pptxFile(t, paragraph("工作汇报"), "<a:p/>"), func(parts map[string]string) {
			attach(parts, slide, kind, name, content(parts[slide]))
		})}
	}
	notes := func(text string) officeCase {
		return deck("notesSlide", "ppt/notesSlides/n.xml", func(slide string) string {
			return strings.NewReplacer("p:sld", "p:notes", "<p:nvPr></p:nvPr>", `<p:nvPr><p:ph type="body" idx="1"/></p:nvPr>`, "工作汇报", text,
				`cx="8000000" cy="900000"`, `cx="5400000" cy="4000000"`).Replace(slide)
		})
	}
	comments := func(list string) officeCase {
		return deck("comments", "ppt/comments/c.xml", func(string) string {
			return `<cmLst xmlns="` + ooxml + `presentationml/2006/main" xmlns:a="` + ooxml + `drawingml/2006/main">` + list + `</cmLst>`
		})
	}
	return map[string]contentCase{
		"notes in PPTX":   {notes("此处强调进度"), "此处强调进度", false},
		"long notes":      {notes(strings.Repeat("各单位要加强组织领导。", 150) + "汇报完毕"), "汇报完毕", false},
		"comment in PPTX": {comments(`<cm authorId="0" dt="2009-03-05T08:00:00" idx="1"><pos x="9" y="9"/><text>数字待核</text></cm>`), "数字待核", false},
		"thread":          {comments(`<cm created="2021-03-05T08:00:00"><txBody>` + paragraph("数字待核") + `</txBody></cm>`), "数字待核", false},
	}
}

// printed converts like the node, but without a start of LibreOffice for each file.
func (o officeTest) printed(cases map[string]contentCase) map[string][]byte {
	results := map[string][]byte{}
	run := func(prepare func(name string, c officeCase) (officeCase, bool)) {
		var names []string
		var inputs []officeCase
		for name, c := range cases {
			if input, ok := prepare(name, c.officeCase); ok {
				names, inputs = append(names, name), append(inputs, input)
			}
		}
		for i, pdf := range o.convert("pdf", inputs...) {
			path := filepath.Join(o.dir, "result.pdf")
			o.check(os.WriteFile(path, pdf, 0o600))
			o.check(annotate(path, o.measure(cases[names[i]].content)))
			annotated, err := os.ReadFile(path)
			o.check(err)
			results[names[i]] = annotated
		}
	}
	o.comments = true
	run(func(_ string, c officeCase) (officeCase, bool) { return o.frozen(c), c.tool != Impress })
	o.comments = false
	run(func(_ string, c officeCase) (officeCase, bool) { return o.frozen(c), c.tool == Impress })
	o.comments = true
	run(func(name string, c officeCase) (officeCase, bool) {
		if c.tool != Calc || !o.compare(c, results[name]).NeedsRoom() {
			return c, false
		}
		r, err := o.r.Widen(o.Context(), bytes.NewReader(c.content), int64(len(c.content)))
		o.check(err)
		c.content, err = io.ReadAll(r)
		o.check(err)
		return c, true
	})
	return results
}

func TestContentIsConvertedAndFound(t *testing.T) {
	chunktest.Long(t)
	o, cases := newOfficeTest(t), wordContent(t)
	maps.Copy(cases, workbookContent(t))
	maps.Copy(cases, slideContent(t))
	for _, saved := range []struct{ formats, names string }{
		{"doc rtf odt", "comment in DOCX"}, {"xls ods", "filtered row in XLSX,comment in XLSX,narrow cells in XLSX"}, {"ppt odp", "notes in PPTX,comment in PPTX"},
	} {
		names := strings.Split(saved.names, ",")
		var inputs []officeCase
		for _, name := range names {
			inputs = append(inputs, cases[name].officeCase)
		}
		for format := range strings.FieldsSeq(saved.formats) {
			for i, b := range o.convert(format, inputs...) {
				cases[names[i]+" as "+format] = contentCase{officeCase{inputs[i].tool, b}, cases[names[i]].text, false}
			}
		}
	}
	// LibreOffice saves a phonetic guide as an EQ field, which becomes a circled character of the same length.
	doc := o.convert("doc", cases["phonetic guide"].officeCase)[0]
	from, to := bytes.Index(doc, wideText(`\* jc`)), bytes.Index(doc, wideText("甲)"))
	copy(doc[from:], wideText(fmt.Sprintf("%*s", (to-from)/2, `\o\ac(○,`)))
	cases["circled in DOC"] = contentCase{officeCase{Writer, doc}, "等次为(甲)级", false}

	results := o.printed(cases)
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		c, pdf := cases[name], results[name]
		text := o.pdftotext(pdf) + fmt.Sprint(o.measure(pdf).Comments)
		if d := o.compare(c.officeCase, pdf); d.What != "" || !strings.Contains(text, c.text) || c.picture && !bytes.Contains(pdf, []byte("/Subtype/Image")) {
			t.Errorf("%s: %v with %.200q; want %s, and a picture: %t", name, d, text, c.text, c.picture)
		}
		got, err := o.r.Extract(t.Context(), "file", bytes.NewReader(c.content), int64(len(c.content)), nil, Part{})
		if err != nil || !strings.Contains(got.Text, c.text) || got.Partial {
			t.Errorf("%s: search has %.200q, partial %t, %v; want %s", name, got.Text, got.Partial, err, c.text)
		}
	}
	for name, want := range map[string]string{"imported HTML": "changed", "comment in DOCX": "comments", "notes in PPTX": "comments"} {
		if d := o.compare(cases[name].officeCase, results["thread"]); d.What != want {
			t.Errorf("%s against a result without it: %v; want %s", name, d, want)
		}
	}
	if page, _ := pageOf(t, o.r, "a.docx", cases["comment in DOCX"].content, View{Page: 2}); page.Pages != 2 || page.Notes.TextOnly {
		t.Errorf("the viewer has %d pages, %+v; want the letter's page and one with its comment", page.Pages, page.Notes)
	}
}

func TestCommentsKeepAResultValid(t *testing.T) {
	chunktest.Long(t)
	o, c := newOfficeTest(t), slideContent(t)["notes in PPTX"]
	converter := Converter{
		LibreOffice: "soffice", VeraPDF: os.Getenv("DENGBEI_VERAPDF"), Original: o.measure(c.content), Timeout: 5 * time.Minute, MemoryBytes: 2 << 30,
	}
	result, err := converter.ToPDFA(t.Context(), Impress, bytes.NewReader(o.frozen(c.officeCase).content), filepath.Join(o.dir, "converter"))
	o.check(err)
	pdf, err := os.ReadFile(result)
	o.check(err)
	if d := o.compare(c.officeCase, pdf); d.What != "" || !bytes.Contains(pdf, []byte("/AP")) {
		t.Errorf("Compare = %v; want the notes, with an appearance", d)
	}
	if !converter.Installed(VeraPDF) {
		t.Skip("needs veraPDF")
	}
	found, err := converter.Validate(t.Context(), []string{result}, filepath.Join(o.dir, "validator"))
	o.check(err)
	o.check(found[0].Err)
}
