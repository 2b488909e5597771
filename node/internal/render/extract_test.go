package render

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"dengbei/registry/inspection/structure/structuretest"
)

type extractCase struct {
	name, content string
	want          string // a part of the text
	partial       bool
}

func checkExtracts(t *testing.T, r *Renderer, cases []extractCase) {
	t.Helper()
	for _, tt := range cases {
		got, err := fullTextOf(t, r, tt.name, []byte(tt.content))
		if err != nil || !strings.Contains(got.Text, tt.want) || got.Partial != tt.partial {
			t.Errorf("Extract(%s) = %.300q, partial %t, %v; want %q, %t", tt.name, got.Text, got.Partial, err, tt.want, tt.partial)
		}
	}
}

func inBase64(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

func mailAttaching(name, content string) string {
	return "MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=b\n\n--b\n\n请查收\n--b\nContent-Type: application/octet-stream; name=" + name +
		"\nContent-Transfer-Encoding: base64\n\n" + inBase64(content) + "\n--b--\n"
}

func docxShowing(t *testing.T, picture string) string {
	return string(zipOf(t, map[string]string{
		"word/document.xml": "<document><p><r><t>见附图</t></r></p></document>", "word/media/image1.png": picture,
		"word/_rels/document.xml.rels": relationships("image", "media/image1.png"),
	}))
}

func TestExtractReadsContainersAndMarkup(t *testing.T) {
	zipped := func(name, content string) string {
		return string(zipOf(t, map[string]string{name: content, "z.txt": "说明"}))
	}
	ofd, scan := string(structuretest.TextOFD("任职通知")), string(structuretest.ScannedTIFF())
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	fmt.Fprint(w, ofd)
	w.Close()
	deep := ofd
	for range 10 {
		deep = zipped("a.zip", deep)
	}
	checkExtracts(t, open(t, Config{}), []extractCase{
		{"nested.zip", zipped("b.zip", zipped("c.ofd", ofd)), "c.ofd\n任职通知", false},
		{"a.ofd.gz", compressed.String(), "任职通知", false},
		{"damaged member.zip", zipped("a.ofd", ofd[:99]), "说明", true},
		{"scan.zip", zipped("a.tif", scan), "说明", true},
		{"deep.zip", deep, "说明", true},
		{"eep.xml", `<?xml version="1.0"?><电子文件封装包><编码><编码数据>` + inBase64("正文") + `</编码数据></编码></电子文件封装包>`, "正文", false},
		{"a.eml", mailAttaching("a.zip", zipped("a.ofd", ofd)), "任职通知", false},
		{"scan.eml", mailAttaching("a.tif", scan), "请查收", true},
		{"a.htm", `<p>欧<span title="a>b">阳</span><!-- x --><script>a<b</script>&#26126;33<b>01</b><td>12<td><p>34`, "欧阳明3301\t12\t34", false},
		{"scan.html", `<p>见图<img src="data:image/tiff;base64,` + inBase64(scan) + `">`, "见图", true},
		{"a.xml", `<人员 单位="水利局"><姓>欧阳</姓><名><![CDATA[<p>明]]></名></人员>`, "欧阳\n明\n人员\t水利局", false},
		{"attached.xml", "<附件>" + inBase64(ofd) + "</附件>", "任职通知", false},
		{"scan.docx", docxShowing(t, scan), "见附图", true},
		{"scan.ofd", string(ofdOf(t, `<ImageObject Boundary="0 0 90 90"/><TextObject><TextCode>副本</TextCode></TextObject>`, nil)), "副本", true},
		{"attached.ofd", string(ofdOf(t, "", map[string]string{
			"Document.xml": `<Document><Pages><Page BaseLoc="Template.xml"/></Pages><Attachments>List.xml</Attachments></Document>`,
			"List.xml":     `<Attachments><Attachment><FileLoc>a.ofd</FileLoc></Attachment></Attachments>`, "a.ofd": ofd,
		})), "任职通知", false},
		{"private use.txt", "刘\uE863、王\uE863、李\uE863", "王\uE863", false},
		{"long.txt", strings.Repeat("a", MaxTextBytes+1), "a", true},
		{"a.bin", "\x01\x02\x00\x00\x03\x04\x00\x00", "", true},
	})
}

func TestAPartHasOnlyItsOwnScans(t *testing.T) {
	r, file := open(t, Config{}), structuretest.ScannedTIFF()
	known := []Scan{{Index: 0, Page: 1, Lines: []string{"海塘"}, Legible: true}, {Index: 1, Page: 2, Lines: []string{"水闸"}, Legible: true}}
	known[0].Engine, known[1].Engine = PPOCREngine, PPOCREngine
	for _, tt := range []struct {
		part Part
		want Extract
	}{
		{Part{Pages: 2, Own: Range{First: 2, Last: 2}}, Extract{Text: "水闸", Ranged: true, Scanned: 1, PageEnds: []int{7}}},
		{Part{Pages: 2, Own: Range{First: 1, Last: 2}, Closed: []Range{{First: 2, Last: 2}}}, Extract{Text: "海塘", Ranged: true, Partial: true, Scanned: 2, PageEnds: []int{7, 7}}},
		{Part{Pages: 3, Own: Range{First: 2, Last: 3}}, Extract{Text: "海塘\n水闸", Scanned: 2, PageEnds: []int{7, 14}}},
	} {
		if got, err := r.Extract(t.Context(), "a.tif", bytes.NewReader(file), int64(len(file)), known, tt.part); err != nil || !reflect.DeepEqual(got, tt.want) {
			t.Errorf("Extract(%+v) = %+v, %v; want %+v", tt.part, got, err, tt.want)
		}
	}
}
