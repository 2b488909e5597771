package fournature

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func printed(t *testing.T, r *Report) string {
	t.Helper()
	var b bytes.Buffer
	if err := r.RenderHTML(&b, LangZh); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func itemOf(r *Report, id string) *ItemResult {
	return &r.Items[slices.IndexFunc(r.Items, func(i ItemResult) bool { return i.ID == id })]
}

func TestStatementIsCitedAndPassesNothing(t *testing.T) {
	r := inspect(t, pack(t, map[string][]byte{"a.txt": []byte("正文\n")}))
	before, _ := r.Encode()
	r.Cite(Statement{Scanner: "旧的做法", Officer: "王芳", Date: "2026-01-01"})
	if open := r.OpenItems(); !slices.Equal(open, []string{"4-7"}) {
		t.Errorf("open with a statement on the scanner alone: %v", open)
	}
	r.Cite(Statement{Scanner: "另机查杀", Process: "两人经办", Officer: "李明", Date: "2026-03-01"})
	for _, id := range []string{"4-1", "4-2", "4-7"} {
		if i := itemOf(r, id); !i.Stated() || i.Settled() != Open || len(i.Findings) != 1 {
			t.Errorf("%+v; want it unchecked, with one citation", i)
		}
	}
	if r.Overall != Open || overall(r.Items) != Open || len(r.OpenItems()) > 0 {
		t.Errorf("overall %s, open %v; want MANUAL and none", r.Overall, r.OpenItems())
	}
	page := printed(t, r)
	for _, want := range []string{"未发现问题，3 项未检测", "<td>未检测</td>", "本中心常设声明（李明，2026-03-01）：两人经办"} {
		if !strings.Contains(page, want) || strings.Contains(page, "人工确认") {
			t.Errorf("the page lacks %q, or still asks for a person", want)
		}
	}
	r.Cite(Statement{})
	if after, _ := r.Encode(); !bytes.Equal(before, after) {
		t.Errorf("after the withdrawal:\n%s\nwant\n%s", after, before)
	}
}

func TestStatementCoversOnlyWhatDidNotRun(t *testing.T) {
	for name, change := range map[string]func(*ItemResult){
		"the scanner failed":      func(i *ItemResult) { i.find("scan_failed", Open, -1, "", nil) },
		"it found a virus":        func(i *ItemResult) { i.find("virus_found", Fail, 0, "a.txt", nil) },
		"the scheme waits for it": func(i *ItemResult) { i.Blocking = true },
		"an officer failed it":    func(i *ItemResult) { i.Confirmations = []Confirmation{{Result: Fail}} },
	} {
		r := inspect(t, pack(t, map[string][]byte{"a.txt": []byte("正文\n")}))
		change(itemOf(r, "4-2"))
		r.Cite(Statement{Scanner: "另机查杀", Officer: "李明", Date: "2026-03-01"})
		if slices.ContainsFunc(itemOf(r, "4-2").Findings, Finding.cites) || !itemOf(r, "4-1").Stated() {
			t.Errorf("%s: %v", name, found(r))
		}
	}
}

func TestUnreadFilesAreNamed(t *testing.T) {
	files := map[string][]byte{"read.txt": []byte("正文\n")}
	for n := range maxUnexamined + 2 {
		files[fmt.Sprintf("%03d.bin", n)] = []byte{0, 1, 2}
	}
	scheme := Scheme{Link: Transfer, Version: "1", Others: []string{"X-2"}}
	r, err := Inspect(t.Context(), pack(t, files), scheme, Options{Formats: sharedFormats(), NameUnread: true})
	if err != nil {
		t.Fatal(err)
	}
	i := itemOf(r, "X-2")
	if len(i.Findings) != maxUnexamined+1 || i.Findings[0].Path != "000.bin" || i.Findings[maxUnexamined].Params["count"] != "2" || !i.Routine() {
		t.Errorf("%+v; want the first files by name, the rest counted, and a routine item", i)
	}
	if page := printed(t, r); !strings.Contains(page, "000.bin; 001.bin") || strings.Contains(page, "read.txt") {
		t.Errorf("the page does not name just the unread files:\n%s", page)
	}
}

func TestPageCountsOnlyWhatWasCounted(t *testing.T) {
	p := pack(t, map[string][]byte{"a.txt": []byte("正文\n")})
	const noCatalogue = "没有自带的目录文件"
	if !strings.Contains(printed(t, inspect(t, p)), noCatalogue) {
		t.Error("the page of a plain folder does not say that it has no catalogue")
	}
	p.Readings = []Reading{{Items: []string{"1-12"}}}
	r := inspect(t, p)
	if page := printed(t, r); strings.Contains(page, "，0 个文件") || strings.Contains(page, "，0 字节") || strings.Contains(page, noCatalogue) {
		t.Errorf("the page has a count of 0, or denies the catalogue that 1-12 has read:\n%s", page)
	}
	if r.Tools[0].Version = "1"; !strings.Contains(printed(t, r), "1 个信息包，0 个文件，0 字节") {
		t.Error("a report of an earlier release does not print as it did")
	}
}
