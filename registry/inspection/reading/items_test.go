package reading

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/fournature"
)

// changed returns files with a text replaced in all of them.
func changed(all files, old, new string) files {
	out := files{}
	for name, content := range all {
		out[name] = strings.ReplaceAll(content, old, new)
	}
	return out
}

// moved returns files with one under another name, or without it if that is empty.
func moved(all files, from, to string) files {
	out := maps.Clone(all)
	out[to] = out[from]
	delete(out, from)
	delete(out, "")
	return out
}

func transferred() files {
	return files{
		"说明文件.TXT":    "移交单位：某局\n内容描述：收文\n档案数量：1\n",
		"目录文件.XML":    "<文件目录><文件><顺序号>1</顺序号><档号>A-1</档号><题名>通知</题名></文件></文件目录>",
		"A-1/元数据.xml": "<元数据><格式信息>TXT</格式信息><计算机文件名>正文.txt</计算机文件名><计算机文件大小>7</计算机文件大小></元数据>",
		"A-1/正文.txt":  "正文\n",
	}
}

// The items that only readers of forms look at. A plain folder shows which they are.
func TestEveryItemOfAFormPassesAndFails(t *testing.T) {
	good, table := transferred(), files{"目录.csv": "序号,题名,文件名,文件大小\n1,通知,a.txt,7\n2,决定,b.txt,7\n", "a.txt": "正文\n", "b.txt": "正文\n"}
	bag, packed := bagged(files{"a.txt": "正文\n", "b.txt": "附件\n"}), zipped(t, good)
	aCase := files{"办件.xml": "<办件><题名>许可</题名></办件>", "申请材料/a.txt": "申请\n", "过程材料/b.txt": "审批\n", "结果材料/c.txt": "决定\n"}
	examples := map[string]struct {
		form       string
		pass, fail files
	}{
		"1-10": {"table", table, changed(table, "a.txt,7", "a.txt,8")},
		"1-11": {"dat93", good, changed(good, "正文.txt", "附件.txt")},
		"1-12": {"dat93", good, moved(good, "说明文件.TXT", "")},
		"1-13": {"dat93", good, moved(good, "A-1/正文.txt", "B-1/正文.txt")},
		"2-6":  {"table", table, changed(table, "2,决定", "3,决定")},
		"2-10": {"dat93", good, moved(good, "A-1/元数据.xml", "")},
		"2-11": {"bagit", bag, moved(bag, "data/b.txt", "")},
		"3-1":  {"dat93", good, changed(good, "</元数据>", "")},
		"3-7":  {"dat93+zip", files{"a.zip": packed}, files{"a.zip": packed[:len(packed)/2]}},
		"X-12": {"case", aCase, moved(aCase, "结果材料/c.txt", "")},
	}
	for id, i := range inspected(t, packageOf("", files{"a.txt": "正文\n"})) {
		e, ok := examples[id]
		if ok != (i.Code == "no_form") {
			t.Errorf("item %s is %s (%s) without a form; it has examples: %t", id, i.Result, i.Code, ok)
		}
		if !ok {
			continue
		}
		for want, all := range map[fournature.Result]files{fournature.Pass: e.pass, fournature.Fail: e.fail} {
			if got := inspected(t, packageOf(e.form, all))[id]; got.Result != want {
				t.Errorf("item %s = %s (%s), %v; want %s", id, got.Result, got.Code, got.Findings, want)
			}
		}
	}
}

func TestDeclaredFormatsAreCompared(t *testing.T) {
	const text = "正文\n"
	eep := strings.Replace(encapsulate("公开", "a.txt", text), "<编码>", "<编码><格式信息>TXT</格式信息>", 1)
	beside := fmt.Sprintf("%s<反编码关键字>sha256</反编码关键字><编码数据>%s%s",
		eep[:strings.Index(eep, "<反编码关键字>")], digest.Of([]byte(text)).Hex(), eep[strings.Index(eep, "</编码数据>"):])
	alike := strings.Replace(encapsulate("公开", "a", text, "a", "GIF89a\x01\x00\x01\x00\x00\x00\x00;"), "<编码>", "<编码><格式信息>TXT</格式信息>", 1)
	if i := inspected(t, packageOf("eep", files{"a.xml": alike}))["1-10"]; i.Result != fournature.Warn {
		t.Errorf("two documents of one name: %s; want WARN", i.Result)
	}
	for declared, want := range map[string]fournature.Result{"TXT": fournature.Pass, "PDF": fournature.Fail} {
		as := func(all files) files { return changed(all, "TXT", declared) }
		for name, p := range map[string]fournature.Package{
			"a transfer package":    packageOf("dat93", as(transferred())),
			"one in a ZIP file":     packageOf("dat93+zip", files{"a.zip": zipped(t, as(transferred()))}),
			"a catalogue":           packageOf("table", as(files{"目录.csv": "题名,文件名,格式信息\n通知,a.txt,TXT\n", "a.txt": text})),
			"an embedded document":  packageOf("eep", as(files{"a.xml": eep})),
			"a file beside its EEP": packageOf("eep", as(files{"a.xml": beside, "a.txt": text})),
		} {
			if i := inspected(t, p)["1-10"]; i.Result != want {
				t.Errorf("%s that says %s: %s, %v; want %s", name, declared, i.Result, i.Findings, want)
			}
		}
	}
}
