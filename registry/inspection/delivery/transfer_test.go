package delivery

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/intake"
)

// validTransfer returns a transfer package of two items.
func validTransfer() map[string]string {
	files := map[string]string{
		"说明文件.TXT":  "移交单位：某局办公室\r\n内容描述：二〇二五年收文\r\n起止档号：J019-WS·2025·Y-0001 至 0002\r\n档案数量：2\r\n软硬件环境：通用\r\n",
		"其他/读我.txt": "anything",
	}
	var catalogue strings.Builder
	catalogue.WriteString(`<?xml version="1.0" encoding="UTF-8"?>` + "\n<文件目录>\n")
	size := 0
	for i := 1; i <= 2; i++ {
		code := fmt.Sprintf("J019-WS·2025·Y-%04d", i)
		fmt.Fprintf(&catalogue, "<文件><顺序号>%d</顺序号><档号>%s</档号><题名>通知%d</题名><保管期限>永久</保管期限><密级>公开</密级><备注></备注></文件>\n", i, code, i)
		folder := "J019/WS/" + code + "/"
		files[folder+"电子档案元数据.XML"] = `<?xml version="1.0" encoding="UTF-8"?><电子档案元数据><标识><档号>` + code + `</档号></标识><自定义项>原样</自定义项>` +
			`<电子属性><计算机文件名>正文.ofd</计算机文件名><计算机文件大小>4</计算机文件大小></电子属性></电子档案元数据>`
		files[folder+"正文.ofd"] = "text"
		size += len(files[folder+"电子档案元数据.XML"]) + 4
	}
	files["目录文件.XML"] = catalogue.String() + "</文件目录>\n"
	files["说明文件.TXT"] += fmt.Sprintf("文件容量：%d\r\n", size)
	return files
}

func TestTransfer(t *testing.T) {
	var items []Item
	d := read(t, validTransfer(), Options{Item: func(it *Item) error { items = append(items, *it); return nil }})
	if d.Form != FormTransfer || len(d.Faults) > 0 || d.Items != 2 || d.Title != "二〇二五年收文" {
		t.Fatalf("Read = %+v%s", d, faults(d))
	}
	if len(items) != 2 || value(items[1].Metadata, "自定义项") != "原样" || value(items[1].Metadata, "题名") != "通知2" || len(items[1].Files) != 1 {
		t.Errorf("items = %+v", items)
	}
	if value(d.Metadata, "保管期限") != "永久" || value(d.Metadata, "题名") != "" || value(d.Metadata, "移交单位") != "某局办公室" {
		t.Errorf("what all items have in common = %+v", d.Metadata)
	}
}

// TestGroupsInEntries: programs put elements that belong together into one of their own.
func TestGroupsInEntries(t *testing.T) {
	files := validTransfer()
	files["目录文件.XML"] = strings.Replace(files["目录文件.XML"], "<备注></备注>", "<责任者><姓名>某局</姓名></责任者>", 1)
	var first []intake.Element
	d := read(t, files, Options{Item: func(it *Item) error {
		if first == nil {
			first = it.Metadata
		}
		return nil
	}})
	if len(d.Faults) > 0 || value(first, "姓名") != "某局" {
		t.Errorf("item = %+v%s", first, faults(d))
	}
}

// TestTransferAsSaved: offices save the same package in other encodings, and pack it in a folder of its own.
func TestTransferAsSaved(t *testing.T) {
	gb := func(s string) (string, error) {
		return simplifiedchinese.GB18030.NewEncoder().String(strings.ReplaceAll(s, "UTF-8", "GB18030"))
	}
	for name, encode := range map[string]func(string) (string, error){
		"GB18030":                gb,
		"UTF-8 with a mark":      func(s string) (string, error) { return "\xEF\xBB\xBF" + s, nil },
		"UTF-16":                 unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String,
		"UTF-16, big end first":  unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String,
		"UTF-8 that says GB2312": func(s string) (string, error) { return strings.ReplaceAll(s, "UTF-8", "gb2312"), nil },
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{}
			for p, c := range validTransfer() {
				if strings.HasSuffix(strings.ToUpper(p), "XML") || strings.HasSuffix(p, "TXT") {
					var err error
					if c, err = encode(c); err != nil {
						t.Fatal(err)
					}
				}
				files["移交/"+strings.ReplaceAll(p, ".XML", ".xml")] = c
			}
			d := read(t, map[string]string{"移交.zip": zipped(t, files)}, Options{})
			if d.Form != "dat93+zip" || d.Items != 2 || strings.Contains(strings.ReplaceAll(codes(d), "transfer_bytes!", ""), "!") || d.Title != "二〇二五年收文" {
				t.Errorf("Read = %+v%s", d, faults(d))
			}
		})
	}
}

// TestLongEntry: what one entry of a catalogue says is compared with what its item says, element by element.
func TestLongEntry(t *testing.T) {
	files := validTransfer()
	var many strings.Builder
	for i := range 3 * intake.MaxElements {
		fmt.Fprintf(&many, "<x%d>a</x%d>", i, i)
	}
	files["目录文件.XML"] = strings.Replace(files["目录文件.XML"], "<备注></备注>", many.String(), 1)
	read(t, files, Options{Item: func(it *Item) error {
		if len(it.Metadata) > 2*intake.MaxElements {
			t.Errorf("an item of %d elements", len(it.Metadata))
		}
		return nil
	}})
}

func TestBrokenTransfers(t *testing.T) {
	const first, second = "J019/WS/J019-WS·2025·Y-0001/", "J019/WS/J019-WS·2025·Y-0002/"
	replace := func(file, old, now string) func(map[string]string) {
		return func(f map[string]string) {
			if !strings.Contains(f[file], old) {
				panic(file + " has no " + old)
			}
			f[file] = strings.Replace(f[file], old, now, 1)
		}
	}
	bomb := `<!DOCTYPE x [<!ENTITY a "aaaaaaaaaa"><!ENTITY b "&a;&a;&a;&a;&a;&a;&a;&a;">]>`
	for name, row := range map[string]struct {
		spoil func(map[string]string)
		want  string
	}{
		"no explanation":                     {func(f map[string]string) { delete(f, "说明文件.TXT") }, "transfer_file_missing!"},
		"no catalogue":                       {func(f map[string]string) { delete(f, "目录文件.XML") }, "transfer_file_missing!"},
		"no unit":                            {replace("说明文件.TXT", "移交单位", "单位"), "transfer_line_missing!"},
		"a wrong count":                      {replace("说明文件.TXT", "档案数量：2", "档案数量：3"), "transfer_count!"},
		"wrong bytes":                        {replace("说明文件.TXT", "文件容量：", "文件容量：1"), "transfer_bytes!"},
		"an entry without a folder":          {func(f map[string]string) { delete(f, first+"正文.ofd"); delete(f, first+"电子档案元数据.XML") }, "transfer_folder_missing!"},
		"a folder without an entry":          {func(f map[string]string) { f["J019/WS/J019-WS·2025·Y-0003/x.ofd"] = "x" }, "transfer_folder_strange!"},
		"two folders of one item":            {func(f map[string]string) { f["J020/WS/J019-WS·2025·Y-0001/x.ofd"] = "x" }, "transfer_folder_twice!"},
		"no metadata":                        {func(f map[string]string) { delete(f, first+"电子档案元数据.XML") }, "transfer_metadata_missing!"},
		"no content":                         {func(f map[string]string) { delete(f, first+"正文.ofd") }, "transfer_content_missing!"},
		"another code in the metadata":       {replace(first+"电子档案元数据.XML", "0001", "0009"), "transfer_code_differs!"},
		"a code twice":                       {replace("目录文件.XML", "0002", "0001"), "catalogue_code_twice!"},
		"an entry without a code":            {replace("目录文件.XML", "<档号>J019-WS·2025·Y-0001</档号>", ""), "catalogue_code_missing!"},
		"a gap":                              {replace("目录文件.XML", "<顺序号>2", "<顺序号>3"), "catalogue_sequence"},
		"an empty catalogue":                 {func(f map[string]string) { f["目录文件.XML"] = "<文件目录/>" }, "catalogue_empty!"},
		"a catalogue cut off":                {func(f map[string]string) { f["目录文件.XML"] = f["目录文件.XML"][:300] }, "xml_syntax!"},
		"a version of XML that there is not": {func(f map[string]string) { f["目录文件.XML"] = `<?xml version="0"?>` + f["目录文件.XML"] }, "xml_syntax!"},
		"an external entity": {func(f map[string]string) {
			f["目录文件.XML"] = `<!DOCTYPE x [<!ENTITY e SYSTEM "file:///etc/passwd">]><文件目录><文件><档号>&e;</档号></文件></文件目录>`
		}, "xml_dtd!"},
		"entities that grow":                {func(f map[string]string) { f[second+"电子档案元数据.XML"] = bomb + "<x>&b;</x>" }, "xml_dtd!"},
		"elements without end":              {func(f map[string]string) { f["目录文件.XML"] = strings.Repeat("<a>", 1000) }, "xml_deep!"},
		"metadata that are no text":         {func(f map[string]string) { f[first+"电子档案元数据.XML"] = "\xff\x01\xff\x80" }, "document_encoding!"},
		"a classified item":                 {replace("目录文件.XML", "公开", "机密★10年"), "item_classified!"},
		"a classified catalogue":            {replace("目录文件.XML", "<文件目录>", "<文件目录><密级>机密</密级>"), "item_classified!"},
		"a classified entry without a code": {replace("目录文件.XML", "<档号>J019-WS·2025·Y-0001</档号>", "<密级>绝密</密级>"), "item_classified!"},
		"a classified explanation":          {replace("说明文件.TXT", "软硬件环境：通用", "密级：机密"), "item_classified!"},
		"an item that denies it": {func(f map[string]string) {
			replace("目录文件.XML", "公开", "机密")(f)
			replace(first+"电子档案元数据.XML", "<自定义项>原样</自定义项>", "<密级>公开</密级>")(f)
		}, "item_classified!"},
		"a classified item of many elements": {replace(first+"电子档案元数据.XML", "<自定义项>原样</自定义项>", strings.Repeat("<自定义项>原样</自定义项>", intake.MaxElements)+"<密级>机密</密级>"), "item_classified!"},
		"a file that metadata name":          {replace(first+"电子档案元数据.XML", "正文.ofd", "附件.ofd"), "item_file_missing!"},
		"a file of another size":             {func(f map[string]string) { f[first+"正文.ofd"] = "longer" }, "item_file_size!"},
		"a file that metadata do not name":   {func(f map[string]string) { f[first+"附件.ofd"] = "x" }, "item_file_undescribed"},
	} {
		t.Run(name, func(t *testing.T) {
			files := validTransfer()
			row.spoil(files)
			if d := read(t, files, Options{Form: FormTransfer}); !strings.Contains(codes(d), row.want) {
				t.Errorf("faults = %s; want %s%s", codes(d), row.want, faults(d))
			}
		})
	}
}

func FuzzTransfer(f *testing.F) {
	files := validTransfer()
	for _, p := range slices.Sorted(maps.Keys(files)) {
		f.Add(files["说明文件.TXT"], files["目录文件.XML"], files[p])
	}
	f.Fuzz(func(t *testing.T, explanation, catalogue, metadata string) {
		files := validTransfer()
		files["说明文件.TXT"], files["目录文件.XML"], files["J019/WS/J019-WS·2025·Y-0001/电子档案元数据.XML"] = explanation, catalogue, metadata
		read(t, files, Options{Form: FormTransfer})
	})
}
