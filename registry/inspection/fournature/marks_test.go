package fournature

import (
	"encoding/base64"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"

	"dengbei/registry/inspection/structure/structuretest"
)

// marked returns the result of X-2 for each file that has a mark.
func marked(t *testing.T, files map[string][]byte) map[string]Result {
	t.Helper()
	r, _ := inspectOne(t, pack(t, files), nil, "X-2")
	found := map[string]Result{}
	for _, f := range r.Marks() {
		found[f.Path] = f.Result
	}
	return found
}

func zipOfParts(t *testing.T, parts ...string) []byte {
	all := map[string]io.Reader{}
	for p := range slices.Chunk(parts, 2) {
		all[p[0]] = strings.NewReader(p[1])
	}
	return zipped(t, all)
}

func officePart(t *testing.T, name, content string) []byte {
	return zipOfParts(t, "[Content_Types].xml", "<Types/>", name, "<root>"+content+"</root>")
}

func mailWith(subject string, attachment []byte) []byte {
	subject, _ = simplifiedchinese.GBK.NewEncoder().String(subject)
	return fmt.Appendf(nil, "Subject: =?gb2312?B?%s?=\nContent-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: application/octet-stream; name=a\n"+
		"Content-Transfer-Encoding: base64\n\n%s\n--b--\n", base64.StdEncoding.EncodeToString([]byte(subject)), base64.StdEncoding.EncodeToString(attachment))
}

// inEachFormat writes a document in which ¶ ends a paragraph or row and ¦ a cell. Each character is a run, and the PDF draws them backwards.
func inEachFormat(t *testing.T, text string) map[string][]byte {
	write := func(char, paragraph, cell, row string) (out string) {
		for line := range strings.SplitSeq(text, "¶") {
			var runs, cells string
			for content := range strings.SplitSeq(line, "¦") {
				runs = ""
				for _, c := range content {
					runs += fmt.Sprintf(char, c)
				}
				cells += fmt.Sprintf(cell, runs)
			}
			if strings.Contains(line, "¦") {
				out += fmt.Sprintf(row, cells)
			} else {
				out += fmt.Sprintf(paragraph, runs)
			}
		}
		return out
	}
	drawn := ""
	for y, line := range strings.Split(text, "¶") {
		for x, c := range []rune(line) {
			if c != '¦' {
				drawn = fmt.Sprintf("BT /F 10 Tf %d %d Td <%04X> Tj ET\n", 10*x, 800-20*y, c) + drawn
			}
		}
	}
	return map[string][]byte{
		"txt":  []byte(write("%c", "%s\r\n", "%s\t", "%s\r\n")),
		"html": []byte("<html>" + write("<b>&#%d;</b>", "<p>%s", "<td>%s</td>", "<tr>%s</tr>")),
		"rtf":  []byte(`{\rtf1` + write(`{\u%d?}`, `\pard %s\par`, `\intbl %s\cell`, `%s\row`) + "}"),
		"docx": officePart(t, "word/document.xml", write("<r><t>%c</t></r>", "<p>%s</p>", "<tc><p>%s</p></tc>", "<tr>%s</tr>")),
		"pdf":  structuretest.DrawnPDF(drawn),
	}
}

func TestMarksAreFoundInEachFormat(t *testing.T) {
	files, want, texts := map[string][]byte{}, map[string]Result{}, map[string]string{}
	long := strings.Repeat("请遵照执行。¶", 20)
	for result, documents := range map[Result][]string{
		Open: {
			"000012¶机密★10年¶通知", "機 密 ☆ 長期", "秘密\uf0ab5年", "密级：机密¶报告", "机密★10年¶示例局文件", "密 级¦绝 密",
			"000012¶机密¶特急¶通知", "通知¶【機密】", "机　密　　某政发〔2024〕1号", "机¶密¶通知", "绝密★启用前", "机密★10年¶已解密", "示例：¶机密★10年", "机密文件 注意保存", "秘密（5年）",
			"机密 某政发〔2024〕1号", "某某局文件 机密", "国家机密", "涉密文件", long + "密级：机密文件",
			long + "密级¦机密¦缓急¦特急", long + "密级¦份数¶秘密¦3", long + "附件1¶秘密", "编号：12 密级：秘密 版本：A",
			long + "发电单位 某局 等级 特急·机密 某机发12号", long + "等级：加急 秘密", long + "密级及缓急：机密、特急", long + "缓急程度/密级：平急/机密",
			long + "密级/份号：0012/机密", long + "等级¦特提／绝密¦签批¦张三", long + "文号及密级¦份数¶某发3号/机密¦3",
			"密级¦□绝密 ☑机密 □秘密", "密级：公开□ 秘密☑ 机密□", "密级：（ ）绝密（√）机密", "是否涉密¦■是 □否", "机密¶等级¶绝密¶机密¶秘密",
		},
	} {
		for _, text := range documents {
			for ext, content := range inEachFormat(t, text) {
				name := fmt.Sprintf("%d.%s", len(files), ext)
				files[name], want[name], texts[name] = content, result, strings.TrimPrefix(text, long)
			}
		}
	}
	got := marked(t, files)
	for name := range files {
		if got[name] != want[name] {
			t.Errorf("%s, %s: %q; want %s", name, texts[name], got[name], want[name])
		}
	}
}

func TestMarksAreFoundInEachPlace(t *testing.T) {
	word := func(body string) []byte { return officePart(t, "word/document.xml", body) }
	big5, _ := traditionalchinese.Big5.NewEncoder().String("機密\n關於檔案管理的通知，請各單位遵照辦理。")
	headed := word("<p>机密</p>")
	cases := map[string]struct {
		content []byte
		want    Result
	}{
		"watermark.docx": {word(`<hdr><textpath string="机密★10年"/></hdr>`), Open},
		"symbol.docx":    {word(`<p>机密<sym font="Wingdings" char="F0AB"/>10年</p>`), Open},
		"box.docx":       {word(strings.Repeat("<p>正文</p>", 30) + "<p>正文<txbxContent><p>秘密</p></txbxContent>正文</p>"), Open},
		"wps-tick.docx":  {word(`<p><sym char="00A3"/>公开<sym char="0052"/>秘密</p>`), Open},
		"field.docx":     {word(`<p>□公开<ffData><checkBox><default val="0"/><checked/></checkBox></ffData>秘密</p>`), Open},
		"unticked.docx":  {word(`<p><ffData><checkBox><default val="0"/></checkBox></ffData>秘密</p>`), ""},
		"deleted.docx":   {word("<p><del>机密</del></p>"), ""},
		"catalogue.docx": {inEachFormat(t, "档号¦题名¦密级¶1¦通知¦机密")["docx"], Open},
		"column.docx":    {inEachFormat(t, "绝密¦机密¦秘密¶¦√¦")["docx"], Open},
		"yes.docx":       {inEachFormat(t, "题名¦是否涉密¶通知¦是")["docx"], Open},
		"header.odt":     {officePart(t, "styles.xml", "<master-page><header><p>机<s/>密</p></header></master-page>"), Open},
		"header.xlsx":    {officePart(t, "xl/worksheets/sheet1.xml", `<headerFooter><oddHeader>&amp;L&amp;"黑体"&amp;16机密&amp;C报表</oddHeader></headerFooter>`), Open},
		"shape.pptx":     {officePart(t, "ppt/slides/slide1.xml", "<sp><p>汇报</p></sp><sp><p>机密</p></sp>"), Open},
		"page.ofd":       {structuretest.TextOFD("封面", "机 密"), Open},
		"watermark.pdf":  {structuretest.DrawnPDF("BT /F 9 Tf <6B636587> Tj .7 .7 -.7 .7 0 0 Tm <673A> Tj 9 0 Td <5BC6> Tj ET"), Open},
		"watermark.rtf":  {[]byte(`{\rtf1{\header{\shp{\*\shpinst{\sp{\sn gtextUNICODE}{\sv \'bb\'fa\'c3\'dc}}}}}}`), Open},
		"big5.txt":       {[]byte(big5), Open},
		"subject.eml":    {mailWith("转发：【机密】会议安排", nil), Open},
		"mention.eml":    {mailWith("机密文件管理办法", nil), ""},
		"attached.eml":   {mailWith("通知", headed), Open},
		"nested.zip":     {zipOfParts(t, "a.eml", string(mailWith("通知", zipOfParts(t, "a.docx", string(headed))))), Open},
		"已解密.txt":        {[]byte("机密★10年"), Open},
	}
	files := map[string][]byte{}
	for name, c := range cases {
		files[name] = c.content
	}
	got := marked(t, files)
	for name, c := range cases {
		if got[name] != c.want {
			t.Errorf("%s: %q; want %q", name, got[name], c.want)
		}
	}
}

func TestAMarkNamesItsPageUnderAnyScheme(t *testing.T) {
	p := pack(t, map[string][]byte{"a.zip": zipOfParts(t, "收文/b.pdf", string(structuretest.TextPDF("封面", "机密")))})
	r, err := Inspect(t.Context(), p, Scheme{Link: Transfer, Version: "1", Blocking: []string{"X-7"}}, Options{Formats: sharedFormats()})
	if err != nil {
		t.Fatal(err)
	}
	if m := r.Marks(); r.Overall != Pending || len(m) != 1 || m[0].Params["member"] != "收文/b.pdf" || m[0].Params["page"] != "2" {
		t.Errorf("%s with %+v; want it pending for page 2 of the member", r.Overall, m)
	}
}

func TestRecognisedMark(t *testing.T) {
	for text, want := range map[string]bool{
		"机 密 太 10 年": true, "000012 机密女10年 特急": true, "| 绝密大": true, "秘密k1O年": true, "机密\t某政发": true, "密 级 : 秘密": true,
		"保守 国家 秘密": false, "机密 级 文件 应当 登记": false, "手机 密码": false, "秘密花园": false,
	} {
		if got := RecognisedMark("通知\n" + text); (got != "") != want {
			t.Errorf("RecognisedMark(%q) = %q", text, got)
		}
	}
}
