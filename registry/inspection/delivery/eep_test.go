package delivery

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/chunkstore/digest"
)

// eepOf returns an encapsulated package with one document.
func eepOf(keyword, name, size, data string) string {
	return fmt.Sprintf(`<?xml version="1.0" encoding="UTF-8"?>
<电子文件封装包 xmlns="http://www.saac.gov.cn/standards/ERM/encapsulation"><封装包格式描述>本EEP根据DA/T 48-2009生成</封装包格式描述><版本>2009</版本>
<被签名对象 eep版本="2009"><封装包类型>原始型</封装包类型><封装包创建时间>2025-03-01T08:00:00</封装包创建时间><封装包创建单位>某局</封装包创建单位>
<封装内容><文件实体块><文件实体><档号>J019-0001</档号><内容描述><题名>通知</题名><密级>公开</密级></内容描述><文件数据><文档>
<文档数据 文档数据ID="1"><编码 编码ID="1"><电子属性><计算机文件名>%s</计算机文件名><计算机文件大小>%s</计算机文件大小></电子属性>
<反编码关键字>%s</反编码关键字><编码数据 编码数据ID="修改0-文档1">%s</编码数据></编码></文档数据></文档></文件数据></文件实体></文件实体块></封装内容></被签名对象>
<电子签名块><电子签名><签名标识符>修改0-签名1</签名标识符><签名结果>xxxx</签名结果></电子签名></电子签名块></电子文件封装包>`, name, size, keyword, data)
}

func TestEEP(t *testing.T) {
	inside := eepOf("base64", "正文.ofd", "300000", base64.StdEncoding.EncodeToString(bytes.Repeat([]byte("abc"), 100_000)))
	beside := eepOf("sha256-base64Binary", "附件/正文.ofd", "4", base64.StdEncoding.EncodeToString(digest.Of([]byte("text")).Bytes()))
	gb, err := simplifiedchinese.GB18030.NewEncoder().String(strings.Replace(inside, "UTF-8", "GB18030", 1))
	if err != nil {
		t.Fatal(err)
	}
	for name, row := range map[string]struct {
		files map[string]string
		want  string
	}{
		"content inside":             {map[string]string{"a.xml": inside}, ""},
		"in lines, as MIME has it":   {map[string]string{"a.xml": strings.ReplaceAll(inside, "YWJj", "YW Jj\r\n")}, ""},
		"in GB18030":                 {map[string]string{"a.eep": gb}, ""},
		"content beside it":          {map[string]string{"a.xml": beside, "附件/正文.ofd": "text"}, ""},
		"digest in hex":              {map[string]string{"a.xml": eepOf("SHA256", "x", "4", digest.Of([]byte("text")).Hex()), "x": "text"}, ""},
		"changed content beside it":  {map[string]string{"a.xml": beside, "附件/正文.ofd": "TEXT"}, "eep_file_differs!"},
		"a changed file, by SHA-256": {map[string]string{"a.xml": strings.Replace(beside, "sha256", "SHA-256", 1), "附件/正文.ofd": "TEXT"}, "eep_file_differs!"},
		"no content beside it":       {map[string]string{"a.xml": beside}, "eep_content_missing!"},
		"no content inside":          {map[string]string{"a.xml": eepOf("base64", "x", "1", "")}, "eep_content_missing!"},
		"a file too many":            {map[string]string{"a.xml": inside, "b.pdf": "x"}, "item_file_undescribed"},
		"another size":               {map[string]string{"a.xml": strings.Replace(inside, "300000", "300001", 1)}, "item_file_size!"},
		"content that is no Base64":  {map[string]string{"a.xml": eepOf("base64", "x", "3", "YW#j")}, "eep_content_damaged!"},
		"content cut off":            {map[string]string{"a.xml": eepOf("base64", "x", "3", "YWJjY")}, "eep_content_damaged!"},
		"a digest that is none":      {map[string]string{"a.xml": eepOf("sha256", "x", "3", "YWJj")}, "eep_digest!"},
		"no title":                   {map[string]string{"a.xml": strings.Replace(inside, "通知", "", 1)}, "eep_element_missing!"},
		"another type":               {map[string]string{"a.xml": strings.Replace(inside, "原始型", "普通型", 1)}, "eep_type!"},
		"another signature":          {map[string]string{"a.xml": strings.Replace(inside, "修改0-签名1", "签名1", 1)}, "eep_signature_id"},
		"a classified one":           {map[string]string{"a.xml": strings.Replace(inside, "公开", "绝密", 1)}, "item_classified!"},
		"half of it":                 {map[string]string{"a.xml": inside[:len(inside)/2]}, "xml_syntax!"},
		"an entity":                  {map[string]string{"a.xml": strings.Replace(inside, "<电子文件封装包", "<!DOCTYPE a><电子文件封装包", 1)}, "xml_dtd!"},
		"metadata without end":       {map[string]string{"a.xml": strings.Replace(inside, "通知", strings.Repeat("长", maxMetadataBytes/3+1), 1)}, "document_large!"},
	} {
		t.Run(name, func(t *testing.T) {
			d := read(t, row.files, Options{})
			if codes(d) != row.want || d.Form != FormEEP {
				t.Errorf("%s: faults = %q; want %q%s", d.Form, codes(d), row.want, faults(d))
			}
			if row.want == "" && (d.Title != "通知" || d.Items != 1) {
				t.Errorf("Read = %+v", d)
			}
		})
	}
	if d := read(t, map[string]string{"a.txt": ""}, Options{Form: FormEEP}); codes(d) != "eep_missing!" {
		t.Errorf("without one: %s", codes(d))
	}
}

// Whatever another reader could take for content belongs to one document, which is looked at.
func TestNoContentIsHidden(t *testing.T) {
	const hidden = "aGlkZGVu"
	inside := func(data string) string { return eepOf("base64", "x", "3", data) }
	before := func(s string) string { return strings.Replace(inside(hidden), "<编码数据 ", s+"<编码数据 ", 1) }
	for name, eep := range map[string]string{
		"two in one document":     inside(hidden + "</编码数据><编码数据>YWJj"),
		"a decoy in a comment":    before("<!-- <编码数据>YWJj< -->"),
		"a decoy in CDATA":        before("<a><![CDATA[<编码数据>YWJj<]]></a>"),
		"a comment in the middle": inside("YWJj<!-- -->" + hidden),
		"an element around it":    inside("YWJj<a>" + hidden + "</a>"),
		"outside of any document": strings.Replace(inside("YWJj"), "</编码>", "</编码><编码数据>"+hidden+"</编码数据>", 1),
		"far behind a digest":     eepOf("sha256", "x", "3", digest.Of([]byte("abc")).Hex()+strings.Repeat(" ", 1<<17)+hidden),
	} {
		if d := read(t, map[string]string{"a.xml": eep, "x": "abc"}, Options{}); !d.Failed() {
			t.Errorf("%s passes: %s", name, codes(d))
		}
	}
}

// TestClaimsAgain: so do not encapsulated packages that state a digest again and again.
func TestClaimsAgain(t *testing.T) {
	sum, other := digest.Of([]byte("x")).Hex(), digest.Of([]byte("y")).Hex()
	all := eepOf("sha256", "a.txt", "1", sum)
	one := all[strings.Index(all, "<编码 ") : strings.Index(all, "</编码>")+len("</编码>")]
	many := strings.Repeat(one, 100) + strings.Repeat(strings.Replace(one, sum, other, 1), 100)
	files := tree(map[string]string{"1.xml": strings.Replace(all, one, many, 1), "a.txt": "x"})
	claims := 0
	_, err := Read(t.Context(), files, Options{Claim: func(int, string, []byte) { claims++ }})
	if err != nil || claims != 2 {
		t.Errorf("%d claims, %v; want 2", claims, err)
	}
}

func FuzzEEP(f *testing.F) {
	f.Add([]byte(eepOf("base64", "x", "3", "YWJj")))
	f.Add([]byte(eepOf("sha256", "x", "3", "<a><编码数据/>")))
	f.Fuzz(func(t *testing.T, b []byte) {
		files := map[string]string{"a.xml": string(b) + "<!--电子文件封装包-->", "x": "abc"}
		d := read(t, files, Options{Form: FormEEP})
		_, err := Classified(t.Context(), tree(files), nil)
		err = errors.Join(err, Documents(t.Context(), tree(files), func(e Embedded) error {
			size := int64(0)
			content, err := e.Open()
			if err == nil {
				size, err = io.Copy(io.Discard, content)
			}
			if !d.Failed() && (err != nil || size != e.SizeBytes) {
				t.Errorf("the package passes, and %s gives %d bytes of %d, %v", e.Path, size, e.SizeBytes, err)
			}
			return nil
		}))
		if err != nil {
			t.Error(err)
		}
	})
}

func TestParts(t *testing.T) {
	aCase := func() map[string]string {
		return map[string]string{
			"办件元数据.xml":       "<办件><办件编号>330102-1</办件编号><题名>食品经营许可</题名><办结时间>2025-10-12</办结时间><承办单位>市监局</承办单位></办件>",
			"申请材料/申请表.pdf":    "a",
			"过程材料/审批单.pdf":    "b",
			"结果材料/决定书.ofd":    "c",
			"电子证照/许可证.ofd":    "d",
			"电子证照/许可证元数据.xml": "<证照/>",
		}
	}
	d := read(t, aCase(), Options{})
	if d.Form != FormCase || len(d.Faults) > 0 || d.Title != "食品经营许可" || value(d.Metadata, "办件编号") != "330102-1" {
		t.Errorf("a case: %+v%s", d, faults(d))
	}
	for gone, want := range map[string]string{"结果材料/决定书.ofd": "part_missing!", "申请材料/申请表.pdf": "part_missing!", "电子证照/许可证元数据.xml": "licence_metadata_missing!", "办件元数据.xml": "parts_metadata_missing!"} {
		files := aCase()
		delete(files, gone)
		if d := read(t, files, Options{Form: FormCase}); codes(d) != want {
			t.Errorf("without %s: %s", gone, codes(d))
		}
	}
	document := map[string]string{
		"公文元数据.xml": "<公文><题名>通知</题名><稿本代码>F</稿本代码><文件类别代码>T</文件类别代码><公文来源>一类</公文来源></公文>",
		"正本.ofd":    "a", "发文处理单.pdf": "b", "修改痕迹/草稿1.doc": "c",
	}
	if d := read(t, document, Options{}); d.Form != FormDocument || len(d.Faults) > 0 {
		t.Errorf("a document: %s%s", d.Form, faults(d))
	}
	document["公文元数据.xml"] = strings.Replace(document["公文元数据.xml"], ">F<", ">M U<", 1)
	document["其他.bin"] = "x"
	if d := read(t, document, Options{}); codes(d) != "part_unknown code_unknown!" {
		t.Errorf("a document with other codes: %s", codes(d))
	}
}

func FuzzParts(f *testing.F) {
	f.Add([]byte("<办件><题名>许可</题名><格式信息>OFD</格式信息><计算机文件名>正本.ofd</计算机文件名><计算机文件大小>1</计算机文件大小></办件>"), true)
	f.Add([]byte(`<?xml version="1.0" encoding="GBK"?><公文><稿本代码>F</稿本代码><密级>公开</密级></公文>`), false)
	f.Fuzz(func(t *testing.T, b []byte, isCase bool) {
		name := map[bool]string{true: "办件.xml", false: "公文.xml"}[isCase]
		files := map[string]string{name: string(b), "正本.ofd": "a", "电子证照/许可证.ofd": "b"}
		read(t, files, Options{})
		if _, err := Classified(t.Context(), tree(files), nil); err != nil {
			t.Error(err)
		}
	})
}

// TestContentFilterMeasures: what is left out is measured, however the reader below cuts it.
func TestContentFilterMeasures(t *testing.T) {
	c := &contentFilter{in: bufio.NewReaderSize(strings.NewReader(`<a><p:编码数据 x="1">YWJj`+"\n"+`ZGU=</p:编码数据><编码数据/></a>`), 16)}
	out, err := io.ReadAll(c)
	if err != nil || string(out) != `<a><p:编码数据 x="1"></p:编码数据><编码数据/></a>` || len(c.found) != 2 || c.found[0].size != 5 || c.found[0].wrong {
		t.Errorf("passed on %q, %v, found %+v", out, err, c.found)
	}
}
