package integration

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/papers/form"
)

var update = flag.Bool("update", false, "write the golden pages anew")

func check(id, zh, en string, nature fournature.Nature, result fournature.Result) form.Check {
	return form.Check{ID: id, Name: fournature.Message{Zh: zh, En: en}, Nature: nature, Result: result}
}

// handover is a delivery as it stands at the centre: the sender has filled in his part, the receiver has inspected.
func handover() *form.Handover {
	digests := []digest.Digest{digest.Of([]byte("package")), digest.OfSM3([]byte("package"))}
	looked := []form.Check{
		check("1-1a", "固化信息有效性检测：数字摘要", "Fixity information: digest", fournature.Authenticity, fournature.Pass),
		check("1-14", "信息包一致性检测", "Package identity", fournature.Authenticity, fournature.Pass),
		check("2-7", "电子文件内容数据完整性检测", "Content intact", fournature.Integrity, fournature.Pass),
		check("3-3", "内容数据格式检测", "Format of the content", fournature.Usability, fournature.Warn),
		check("4-2", "病毒感染检测", "Virus scan", fournature.Safety, fournature.Open),
	}
	received := append([]form.Check(nil), looked...)
	received[4].Result = fournature.Pass
	return &form.Handover{
		Name: "市人力社保局2025年度文书档案（第一批）", Content: "收文、发文，电子文件，PDF、OFD", Fonds: "J019", Years: "2025", Retention: "30年", Secrecy: "公开",
		Files: 412, Items: 200, Bytes: 12_345_678_901, Medium: "在线", Numbers: []string{"330100-2026-000017-3"},
		Packages: []form.Package{{Number: "1", Content: "2025年收文 <第一批>", Bytes: 12_345_678_901, Digests: digests}},
		Contents: []form.Content{{Code: "J019-WS·2025·D30-0001", Title: "关于做好年度考核工作的通知", Files: 3, Bytes: 1_499_999, Formats: []string{"PDF", "OFD"}}},
		Omitted:  199,
		Sender:   form.Party{Unit: "市人力社保局", Checks: looked},
		Receiver: form.Party{Unit: "市档案馆", Checks: received, Conclusion: "准予登记"},
	}
}

// The golden pages are those of release 0.3: what was signed then prints the same.
func TestPagesAreAsBefore(t *testing.T) {
	for _, lang := range form.Languages() {
		var page bytes.Buffer
		if err := form.Render(&page, handover(), lang, form.Kinds()...); err != nil {
			t.Fatal(err)
		}
		golden := filepath.Join("testdata", "form", lang+".html")
		if *update {
			if err := os.WriteFile(golden, page.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(golden)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(page.Bytes(), want) {
			t.Errorf("the page in %s differs from %s; go test ./registry/internal/integration -update writes it anew, look at it in a browser", lang, golden)
		}
	}
}

// What nobody knows is for a pen, and what nobody has looked at has no result.
func TestUnknownStaysBlank(t *testing.T) {
	var page bytes.Buffer
	if err := form.Render(&page, &form.Handover{}, "en", form.Kinds()...); err != nil {
		t.Fatal(err)
	}
	for _, invented := range []string{"passed<", "passed,", ">0<", "0.000", "1970"} {
		if strings.Contains(page.String(), invented) {
			t.Errorf("the page of an unknown delivery has %q", invented)
		}
	}
	if left := regexp.MustCompile(`<td[^>]*></td>`).FindAllString(page.String(), -1); len(left) < 30 {
		t.Errorf("%d cells are blank; want all", len(left))
	}
}

func TestVerdicts(t *testing.T) {
	h := &form.Handover{}
	h.Sender.Checks = []form.Check{
		check("1-1a", "", "", fournature.Authenticity, fournature.Pass), check("1-7", "", "", fournature.Authenticity, fournature.Open),
		check("2-1", "", "", fournature.Integrity, fournature.Fail), check("2-7", "", "", fournature.Integrity, fournature.Warn),
		check("3-3", "", "", fournature.Usability, fournature.Skip), check("4-2", "", "", fournature.Safety, fournature.Open),
	}
	var page bytes.Buffer
	if err := form.Render(&page, h, "en", form.Transfer); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"<th>Accuracy</th><td>1 items inspected, passed; 1 more not inspected</td><td></td>",
		"<th>Completeness</th><td>2 items inspected, not all passed</td><td></td>",
		"<th>Usability</th><td></td><td></td>",
		"<th>Safety</th><td></td><td></td>",
	} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

// TestChecksAreSettled: where an officer had to say, the forms have his word.
func TestChecksAreSettled(t *testing.T) {
	item := fournature.ItemResult{ID: "4-7", Result: fournature.Open, Confirmations: []fournature.Confirmation{{Result: fournature.Fail}}}
	if checks := form.ChecksOf(&fournature.Report{Items: []fournature.ItemResult{item}}); checks[0].Result != fournature.Fail {
		t.Errorf("result = %s; want %s", checks[0].Result, fournature.Fail)
	}
}

func printed(t *testing.T, h *form.Handover, forms ...form.Kind) string {
	t.Helper()
	var page strings.Builder
	if err := form.Render(&page, h, "en", forms...); err != nil {
		t.Fatal(err)
	}
	return page.String()
}

func TestBriefFormsAbridgeOnlyWhatTheirAnnexHas(t *testing.T) {
	const note = "This page abridges"
	h := handover()
	h.Brief, h.Bytes, h.Packages[0].Bytes, h.Contents[0].Bytes = true, 1200, 1200, 300
	all, usual := h.Forms()
	if page := printed(t, h, usual...); strings.Count(page, "<section") != 2 || strings.Contains(page, note) {
		t.Errorf("the usual forms are not two whole sheets: %s", page)
	}
	if page := printed(t, h, all...); strings.Contains(page, "0.000") || !strings.Contains(page, "1.2 kB (1200 bytes)") {
		t.Errorf("small sizes are not readable: %s", page)
	}
	h.Name = strings.Repeat("档", 300)
	h.Packages = append(slices.Repeat(h.Packages, 40), form.Package{Content: "the last package"})
	short, annex := printed(t, h, usual...), printed(t, h, form.Lists)
	if strings.Count(short, note) != 2 || strings.Contains(short, "the last package") {
		t.Errorf("the usual forms are not abridged, or do not say so: %s", short)
	}
	for _, want := range []string{"<td colspan=\"3\">" + h.Name, "the last package", h.Contents[0].Title} {
		if !strings.Contains(annex, want) {
			t.Errorf("the annex lacks %.40q", want)
		}
	}
}

func TestTransferFormNamesAReturn(t *testing.T) {
	h := handover()
	h.Numbers, h.Receiver.Conclusion = nil, "已退回补正: 缺附件"
	if !strings.Contains(printed(t, h, form.Transfer), h.Receiver.Conclusion) {
		t.Error("the transfer form of a returned delivery reads as an acceptance")
	}
}

func TestCoveredCheckIsNeverPassed(t *testing.T) {
	cited := []fournature.Finding{{Code: "standing_statement", Params: map[string]string{"date": "2027-01-05"}}}
	checks := form.ChecksOf(&fournature.Report{Items: []fournature.ItemResult{{ID: "4-2", Result: fournature.Open, Findings: cited}}})
	h := &form.Handover{Brief: true, Receiver: form.Party{Checks: form.ChecksWith(form.ResultsOf[string](checks))}}
	page := printed(t, h, form.Transfer, form.Inspection)
	if strings.Count(page, "not checked, covered by the centre&#39;s standing statement of 2027-01-05") != 2 || strings.Contains(page, "passed") {
		t.Errorf("want it not checked on both forms: %s", page)
	}
}

func TestRenderRefuses(t *testing.T) {
	if err := form.Render(&bytes.Buffer{}, handover(), "fr", form.Transfer); !errors.Is(err, form.ErrLanguage) {
		t.Errorf("French: %v; want ErrLanguage", err)
	}
	if err := form.Render(&bytes.Buffer{}, handover(), "en", "receipt"); err == nil {
		t.Error("a form that does not exist is rendered")
	}
}
