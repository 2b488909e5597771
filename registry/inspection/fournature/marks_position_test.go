package fournature

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/inspection/structure/structuretest"
)

func TestAMarkSaysWhereItStands(t *testing.T) {
	const text, mark, explicit, stored = "<p>正文</p>", "<p>机密★10年</p>", `<p><br type="page"/></p>`, "<p><lastRenderedPageBreak/>正文</p>"
	word := func(body string) []byte {
		return officePart(t, "word/document.xml", `<body xmlns="http://schemas.openxmlformats.org/wordprocessingml/2006/main">`+body+"</body>")
	}
	const section = "<p><pPr><sectPr/></pPr>正文</p>"
	gbk, _ := simplifiedchinese.GBK.NewEncoder().String("<?xml version='1.0' encoding='GBK'?>\n<a 密级='机密'/>")
	cases := map[string]struct {
		content []byte
		want    string
	}{
		"first.docx":      {word(mark + explicit + text), "page 1: "},
		"breaks.docx":     {word(text + explicit + stored + stored + "<p><pageBreakBefore/>正文</p>" + `<p><pageBreakBefore val="0"/></p>` + mark), "page 4: "},
		"row.docx":        {word(text + "<tr><tc>" + stored + "</tc><tc>" + stored + "</tc></tr>" + mark), "page 2: "},
		"section.docx":    {word(section + mark + "<sectPr/>"), "page 2: "},
		"continuous.docx": {word(section + mark + `<sectPr><type val="continuous"/></sectPr>`), "page 1: "},
		"two.docx":        {word(mark + explicit + text + explicit + mark), "page 1: page 3: "},
		"header.docx":     {officePart(t, "word/header1.xml", "<hdr>"+mark+mark+"</hdr>"), "header, footer or watermark: "},
		"comment.docx":    {officePart(t, "word/comments.xml", "<comment>"+mark+"</comment>"), "note, comment or text box: "},
		"property.docx":   {officePart(t, "docProps/custom.xml", `<property name="密级"><lpwstr>机密</lpwstr></property>`), "docProps/custom.xml: "},
		"a.rtf":           {[]byte(`{\rtf1 a\page b\sect\sbknone c\par\pagebb \u26426?\u23494?\par}`), "page 3: "},
		"a.odt": {officePart(t, "content.xml", `<style name="P"><paragraph-properties break-before="page"/></style><body><text>`+
			text+`<p style-name="P">正文</p><p><soft-page-break/>正文</p>`+mark+"</text></body>"), "page 3: "},
		"a.odp": {officePart(t, "content.xml", "<body><presentation><page/><page>"+mark+"</page></presentation></body>"), "page 2: "},
		"a.pptx": {zipOfParts(t, "[Content_Types].xml", "<Types/>", "ppt/slides/slide1.xml", "<sp>"+mark+"</sp>", "ppt/slides/slide2.xml", "<sp/>",
			"ppt/presentation.xml", `<p xmlns:r="r"><sldIdLst><sldId id="256" r:id="b"/><sldId id="257" r:id="a"/></sldIdLst></p>`,
			"ppt/_rels/presentation.xml.rels", `<r><Relationship Id="a" Type="x/slide" Target="slides/slide1.xml"/>`+
				`<Relationship Id="b" Type="x/slide" Target="slides/slide2.xml"/></r>`), "page 2: "},
		"running.pdf":   {structuretest.TextPDF("封面", "机密", "机密", "机密"), "page 2: 2 more"},
		"a.txt":         {[]byte("通知\r\n\r\n机密\r\n"), "line 3: "},
		"a.html":        {[]byte("<html>\n<p>通知</p>\n<p>\n机密\n</p>"), "line 4: "},
		"meta.html":     {[]byte("<html>\n<meta name='密级' content='机密'>\n<input type='hidden' name='密级' value='秘密'>"), "line 2: line 3: "},
		"unticked.xml":  {[]byte("<?xml version='1.0'?><html><input type='radio' name='密级' value='机密'/></html>"), ""},
		"subject.eml":   {mailWith("【机密】会议", nil), "subject of the e-mail: "},
		"attached.eml":  {mailWith("通知", structuretest.TextPDF("封面", "机密")), "attachment a: page 2: "},
		"named.xml":     {[]byte("<?xml version='1.0'?><a>\n<field name='密级'>机密</field>\n<f title='密级' value='JM'/></a>"), "line 2: line 3: "},
		"pair.xml":      {[]byte("<a><f><name>密级</name>\n<value>秘密</value></f></a>"), "line 2: "},
		"attribute.xml": {[]byte(gbk), "line 2: "},
		"public.xml":    {[]byte("<?xml version='1.0'?><a 密级='公开'><f name='密级'>无</f><题名>机密文件管理办法</题名></a>"), ""},
		"分布表（机密）.txt":   {[]byte("正文"), "name"},
	}
	files := map[string][]byte{}
	for name, c := range cases {
		files[name] = c.content
	}
	r, _ := inspectOne(t, pack(t, files), nil, "X-2")
	got := map[string]string{}
	for _, f := range r.Marks() {
		place, _, _ := strings.Cut(f.Message.En, "the document has")
		switch f.Code {
		case "secrecy_more":
			place = f.Params["count"] + " more"
		case "secrecy_mark_path":
			place = "name"
		}
		got[f.Path] += place
	}
	for name, c := range cases {
		if got[name] != c.want {
			t.Errorf("%s: %q; want %q", name, got[name], c.want)
		}
	}
}

func TestTitlesHaveMarksAndSentencesNone(t *testing.T) {
	files, want, texts := map[string][]byte{}, map[string]Result{}, map[string]string{}
	for result, documents := range map[Result][]string{
		Open: {
			"储备物资分布情况（机密）", "【机密】储备物资分布情况", "某某县¶分布情况[绝密]", "分布情况〔秘密级〕", "分布情况（内部 机密）", "分布情况（機密文件）", "分布情况——机密",
			"关于储备物资（秘密）的报告", "【涉密】会议纪要", "分布情况（机密，注意保存）", "序号¦材料¶1¦分布表（机密）", strings.Repeat("请遵照执行。¶", 20) + "附件：分布表（秘密）",
		},
		"": {
			"第二条 市级机关可以确定机密级和秘密级国家秘密；县级机关须经授权。", "不得确定绝密级国家秘密。", "知悉机密级国家秘密、工作秘密的人员", "标志的形式为“机密★20年”。",
			"首页应当标注机密★10年字样。", "泄露第二等级（机密）的，依法处理。", "最高的等级是（绝密）", "分布情况（非涉密）", "报价单（商业秘密）", "读书笔记（秘密花园）", "国家秘密（机密、秘密）管理办法",
		},
	} {
		for _, text := range documents {
			for ext, content := range inEachFormat(t, text) {
				name := fmt.Sprintf("%d.%s", len(files), ext)
				files[name], want[name], texts[name] = content, result, text
			}
		}
	}
	got := marked(t, files)
	for name := range files {
		if got[name] != want[name] {
			t.Errorf("%s, %s: %q; want %q", name, texts[name], got[name], want[name])
		}
	}
}
