package integration

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/render"
	"dengbei/node/internal/trust/approval"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
)

// scanFindings gives a submission turns until it has a report, and returns what X-2 says of its scans.
func (c *testCentre) scanFindings(t *testing.T, id digest.Digest) string {
	t.Helper()
	for turn := 0; turn < 50 && c.State(t, id).Phase == intake.Received; turn++ {
		c.inspectOnce(t, id)
	}
	items := c.reportOf(t, id).Items
	item := items[slices.IndexFunc(items, func(i fournature.ItemResult) bool { return i.ID == "X-2" })]
	found := []string{string(item.Result)}
	for _, f := range item.Findings {
		if p := f.Params; f.Code != "text_unread" {
			found = append(found, strings.Join(strings.Fields(strings.Join([]string{f.Code, p["member"], p["page"], p["read"], p["pages"]}, " ")), " "))
		}
	}
	return strings.Join(found, ", ")
}

func TestTheFirstTwoPagesOfEachItemAreRead(t *testing.T) {
	t.Parallel()
	const catalogue = "档号,题名\nJ001-WS-0002,通知\nJ001-WS-0003,报告\n"
	plain, marked := scanOf("通知"), scanOf("机密")
	pages := zipOf(t, "目录.csv", catalogue, "J001-WS-0002/1.tif", plain, "J001-WS-0002/10.tif", marked, "J001-WS-0002/2.tif", marked,
		"J001-WS-0003/1.tif", scanOf("通知\f\f绝密\f绝密"))
	const second, tenth, unread = "secrecy_mark_scan J001-WS-0002/2.tif 1, ", "secrecy_mark_scan J001-WS-0002/10.tif 1, ", "secrecy_scan_unread J001-WS-0003/1.tif 2, "
	for _, tt := range []struct {
		form  string
		every bool
		want  []string
	}{
		{"table+zip", false, []string{second, unread, "pages_read 3 7"}},
		{"zip", false, []string{tenth, second, unread, "pages_read 4 7"}},
		{"table+zip", true, []string{tenth, second, "secrecy_mark_scan J001-WS-0003/1.tif 3, ", unread, "pages_read 6 7"}},
	} {
		c := newTestCentre(t)
		c.Config.Inspection.OCREveryPage = tt.every
		c.restartWithOCR(t, new(int))
		id := c.Hand(t, "330000/unit", intake.Record{Title: "扫描件", Form: tt.form}, "a.zip", pages, time.Now())
		if got, want := c.scanFindings(t, id), "MANUAL, "+strings.Join(tt.want, ""); got != want {
			t.Errorf("%s, every page %t: %s; want %s", tt.form, tt.every, got, want)
		}
	}
}

func (c *testCentre) acceptWarnings(t *testing.T) {
	t.Helper()
	fixture.Must(t, c.Cluster.SignApproval(approval.Policy{Name: "all", Registrant: "*", Results: []string{"WARN"}, ValidUntil: time.Now().Add(time.Hour)}))
}

func TestUnreadPagesHoldUpAPolicyButNoOfficer(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	withoutOCR := c.Received(t, scanOf("通知\f通知\f机密"))
	if got := c.scanFindings(t, withoutOCR); got != "MANUAL, pages_not_read" {
		t.Errorf("without OCR: %s", got)
	}
	c.Pipeline.OCR = readScanOf
	inPart := c.Received(t, scanOf("报告\f通知\f机密"))
	if got := c.scanFindings(t, inPart); got != "MANUAL, pages_read 2 3" {
		t.Errorf("without a policy: %s", got)
	}

	c.acceptWarnings(t)
	for _, id := range []digest.Digest{withoutOCR, inPart} {
		if phase := c.inspectOnce(t, id).Phase; phase != intake.Inspected {
			t.Errorf("a scan with pages that nothing has searched is %s", phase)
		}
	}
	fixture.Must(t, c.Pipeline.Decide(inPart, "accept", c.Officer("registrar"), nil))
	fixture.Must(t, c.Pipeline.Confirm(withoutOCR, "X-2", "pass", c.Officer("registrar"), "已逐页查看"))
	if phase := c.inspectOnce(t, withoutOCR).Phase; phase != intake.Accepted {
		t.Errorf("a scan that an officer has searched is %s", phase)
	}
}

func TestEveryPageIsReadForAPolicy(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	c.acceptWarnings(t)
	c.restartWithOCR(t, new(int))
	for text, want := range map[string]intake.Phase{"通知\f通知\f机密": intake.Inspected, "通知\f通知\f通知": intake.Accepted} {
		id := c.Received(t, scanOf(text))
		if got := c.scanFindings(t, id); !strings.HasSuffix(got, "pages_read 3 3") || c.State(t, id).Phase != want {
			t.Errorf("%q: %s, %s; want all pages read, %s", text, got, c.State(t, id).Phase, want)
		}
	}

	pages := zipOf(t, "目录.csv", "档号,题名\nJ001-WS-0002,通知\n", "J001-WS-0002/1.tif", scanOf("一"), "J001-WS-0002/2.tif", scanOf("二"), "J001-WS-0002/3.tif", scanOf("三"))
	id := c.Hand(t, "330000/unit", intake.Record{Title: "扫描件", Form: "table+zip"}, "a.zip", pages, time.Now())
	if got := c.scanFindings(t, id); got != "MANUAL, pages_read 3 3" {
		t.Errorf("a package: %s", got)
	}

	id = c.Received(t, string(structuretest.ScannedTIFF()[:1000])+"text:通知")
	if got := c.scanFindings(t, id); got != "MANUAL, pages_read 1 1, scans_unsearched" || c.State(t, id).Phase != intake.Inspected {
		t.Errorf("a damaged picture that OCR has read without complaint: %s, %s", got, c.State(t, id).Phase)
	}

	c.Pipeline.OCR = func(context.Context, string, io.ReaderAt, int64, render.HeadQuery) (render.Heads, error) {
		return render.Heads{}, nil // as for a format that it does not take
	}
	id = c.Received(t, scanOf("报告"))
	if got := c.scanFindings(t, id); got != "MANUAL, scans_unsearched" || c.State(t, id).Phase != intake.Inspected {
		t.Errorf("a picture that OCR has passed over: %s, %s", got, c.State(t, id).Phase)
	}
}

func TestWhatAPolicyAcceptsWithoutOCR(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	c.acceptWarnings(t)
	const types, body = "<Types/>", "<document><body><p><t>通知</t></p></body></document>"
	const ruled = "BT /F 16 Tf 72 400 Td <901A77E5> Tj ET 72 600 450 2 re f "
	pdfOutline := "72 780 m " + strings.Repeat("75 785 80 790 85 792 c 80 775 75 770 72 780 c ", 15) + "f"
	ofdOutline := `<ofd:PathObject Boundary="20 10 9 9"><ofd:AbbreviatedData>M 0 0 ` + strings.Repeat("Q 2 2 5 5 Q 2 5 0 0 ", 15) + "C</ofd:AbbreviatedData></ofd:PathObject>"
	for name, tt := range map[string]struct {
		content string
		want    intake.Phase
	}{
		"ruled.pdf":   {string(structuretest.DrawnPDF(ruled)), intake.Accepted},
		"drawn.pdf":   {string(structuretest.DrawnPDF(ruled + pdfOutline)), intake.Inspected},
		"drawn.ofd":   {string(structuretest.DrawnOFD(ofdOutline, "通知")), intake.Inspected},
		"text.pdf":    {string(structuretest.TextPDF("通知")), intake.Accepted},
		"text.ofd":    {string(structuretest.TextOFD("通知")), intake.Accepted},
		"text.docx":   {zipOf(t, "[Content_Types].xml", types, "word/document.xml", body, "docProps/thumbnail.tif", scanOf("")), intake.Accepted},
		"text.rtf":    {`{\rtf1 notice}`, intake.Accepted},
		"pasted.docx": {zipOf(t, "[Content_Types].xml", types, "word/document.xml", body, "word/media/1.tif", scanOf("")), intake.Inspected},
		"pasted.rtf":  {`{\rtf1 {\pict\jpegblip ffd8}}`, intake.Inspected},
		"scans.zip":   {zipOf(t, "a.txt", "通知", "1.tif", scanOf("")), intake.Inspected},
		"photo.heic":  {"\x00\x00\x00\x10ftypheic\x00\x00\x00\x00", intake.Inspected},
	} {
		id := c.Hand(t, "330000/unit", intake.Record{Title: name}, name, tt.content, time.Now())
		if got := c.inspectOnce(t, id); got.Phase != tt.want || got.Inspection == "PENDING" {
			t.Errorf("%s is %s with the result %s; want %s", name, got.Phase, got.Inspection, tt.want)
		}
	}
}

func TestTheJournalOfRelease03KeepsItsMarks(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.restartWithOCR(t, new(int))
	for journal, want := range map[string]string{
		`"read":true,"mark":"绝密"}`: "MANUAL, secrecy_mark_scan 1, secrecy_mark_scan 2, pages_read 2 2",
		`"read":true}`:             "MANUAL, secrecy_mark_scan 2, pages_read 2 2",
		`"read":false}`:            "MANUAL, secrecy_mark_scan 2, pages_read 2 2",
	} {
		id := c.Hand(t, "330000/unit", intake.Record{Title: "扫描件"}, "a.tif", scanOf(strings.Repeat("文", len(journal))+"\f机密"), time.Now())
		line := "\n" + `{"record":0,"path":"a.tif","index":1,` + journal
		fixture.Must(t, os.WriteFile(c.Config.Path("quarantine", id.Hex(), "records", "ocr.jsonl"), []byte(line), 0o600))
		if got := c.scanFindings(t, id); got != want {
			t.Errorf("after %s: %s; want %s", journal, got, want)
		}
	}
}

func TestScansAreReadSideBySide(t *testing.T) {
	t.Parallel()
	if render.HeadReaders() < 2 {
		t.Skip("needs two processors")
	}
	c := newTestCentre(t)
	var calls atomic.Int32
	both := make(chan struct{})
	c.Pipeline.OCRTurn = time.Hour
	c.Pipeline.OCR = func(ctx context.Context, name string, content io.ReaderAt, size int64, q render.HeadQuery) (render.Heads, error) {
		if calls.Add(1) == 2 {
			close(both)
		}
		select {
		case <-both:
		case <-time.After(3 * time.Minute):
			t.Error("one scan waits for the other")
		}
		return readScanOf(ctx, name, content, size, q)
	}
	if got := c.scanFindings(t, c.Received(t, scanOf("通知"), scanOf("报告"))); got != "MANUAL, pages_read 2 2" {
		t.Error(got)
	}
}
