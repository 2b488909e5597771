package integration

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// again starts a new import of the source on a node that has lost all files of its imports.
func (h *holdings) again() {
	h.t.Helper()
	h.forget("")
	h.plan("")
	h.start()
	h.run()
}

// addPage gives an item a further file.
func (h *holdings) addPage(n int, name, content string) {
	must(h.t, os.WriteFile(filepath.Join(filepath.Dir(h.file(n)), name), []byte(content), 0o600))
}

func (h *holdings) add(n int, content string) {
	h.write(n, content)
	h.row(n, fmt.Sprint("题名", n, "号"), "无")
}

func (h *holdings) changeTerms() {
	for n, row := range h.rows {
		h.rows[n] = strings.Replace(row, "永久", "30年", 1)
	}
	h.row(len(h.rows)+1, "", "")
	delete(h.rows, len(h.rows))
}

// purgeFirst purges the first imported record, once the log has all item lists, and returns its number.
func (h *holdings) purgeFirst() string {
	h.t.Helper()
	for _, rec := range h.records() {
		fixture.Until(h.t, "the record has its item list", func() bool { return errorOf(h.Ledger.State().ItemRootOf(rec.GetSeq())) == nil })
	}

	number := h.records()[0].GetNumber()
	h.FinishPurge(h.t, h.Block(h.t, number))
	return number
}

// letIn has two officers clear an item that one cannot, and returns what the second is told.
func (h *holdings) letIn(kind string, row uint32) string {
	h.t.Helper()
	all := h.problems(kind)
	key := all[slices.IndexFunc(all, func(p *nodepb.ImportProblem) bool { return p.GetRow() == row })].GetItem()
	req := &nodepb.AnswerImportRequest{Id: h.id, Items: []string{key}, Answer: "cleared", Reason: "已解密"}
	if err := errorOf(h.imports.Answer(h.ctx, req)); !errors.Is(err, rpc.ErrState) {
		h.t.Fatalf("one officer's answer for row %d: %v; want it refused", row, err)
	}

	req.KeptOut = []*nodepb.KeptOut{{Date: "2000-01-01", Rows: []uint32{row}}}
	if err := h.imports.CheckAnswer(h.ctx, req); !errors.Is(err, rpc.ErrState) {
		h.t.Fatalf("an answer with a false cause: %v; want it refused", err)
	}

	why, err := h.imports.KeptOut(h.ctx, &nodepb.KeptOutRequest{Id: h.id, Items: req.GetItems()})
	req.KeptOut = why.GetKeptOut()
	must(h.t, err, h.imports.CheckAnswer(h.ctx, req), errorOf(h.imports.Answer(h.ctx, req)))
	h.planAll()
	return dualcontrol.Sentence("zh-CN", "Imports/Answer", req, "330000", func(string) string { return "" })
}

// imported returns a centre that has registered all items of its source.
func imported(t *testing.T, items int, prepare func(*holdings)) *holdings {
	h := newHoldings(t, items)
	h.register()
	if prepare != nil {
		prepare(h)
	}
	h.again()
	return h
}

func TestAPurgedItemStaysOutWhateverItsRowAndPath(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 2, nil)
	purged := h.purgeFirst()

	h.changeTerms()
	h.write(2, "重新扫描的") // known by its code
	h.add(3, "正文1")     // known by its content
	h.add(4, "正文2")
	h.addPage(4, "002.txt", "另一页")
	h.add(5, "正文5")
	h.forget("")
	h.plan("")
	h.want("planned 0/3/2/0 after_deletion:2 after_deletion:3")
	h.start()
	h.run()
	h.want("done 1/0/4/0 after_deletion:2 after_deletion:3 after_deletion:4 after_deletion:5")
	h.wantOnce(5)
	h.wantNowhere("题名1号", "题名2号", "题名3号", "题名4号")

	for _, row := range []uint32{3, 5} {
		if told := h.letIn(importplan.KindAfterDeletion, row); !strings.Contains(told, purged) || !strings.Contains(told, "因涉密清除") {
			t.Errorf("the second officer is told %q; want the purge of %s", told, purged)
		}
		h.run()
	}
	h.want("done 3/0/2/0 after_deletion:2 after_deletion:4")
	h.wantOnce(2, 4, 5)
}

func TestQuestionsAndConfirmationsOutliveTheirImport(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 4, func(h *holdings) {
		h.row(1, "布防方案（机密）", "无")
		h.row(2, "人防图（机密）", "无")
		h.write(3, "机密★10年\n三\n")
	})
	h.answer("question", 3, "confirmed")
	h.want("done 1/0/3/0 classified:3 question:2 question:4")
	must(t, errorOf(h.imports.Discard(h.ctx, &nodepb.ImportRequest{Id: h.id})))

	// A tidier export has no remarks, and the first page of a scan is gone. Two items come again under other codes.
	h.add(1, "正文1")
	h.add(2, "另一次扫描")
	h.add(3, "三\n")
	h.add(5, "正文1")
	h.add(6, "正文2")
	h.again()
	h.want("done 1/0/5/0 classified:3 classified:7 question:2 question:4 question:6")
	h.wantOnce(4)

	h.answer("question", 4, "cleared")
	if told := h.letIn(importplan.KindClassified, 3); !strings.Contains(told, "第 3 行的件已于") || !strings.Contains(told, "经确认涉密") {
		t.Errorf("the second officer is told %q; want the confirmation", told)
	}
	profile, err := h.imports.Export()
	must(t, err)
	h.run()
	h.want("done 2/0/4/0 classified:7 question:2 question:3 question:6") // the confirmed item was asked about, too
	h.answer("question", 3, "cleared")
	h.run()
	h.wantOnce(2, 3, 4)

	if text := profile[0]; bytes.Contains(text, []byte("released")) || bytes.Contains(text, []byte("cleared")) {
		t.Errorf("a permission would return by itself after a recovery: %s", text)
	}
}

func TestAMarkIsAskedAboutOnceAfterANewPlan(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 2, func(h *holdings) { h.write(1, "机密★10年\n一\n") })
	h.again()
	h.want("done 1/0/1/0 question:2")

	h.answer("question", 2, "cleared")
	h.run()
	h.want("done 2/0/0/0")
}

func TestABlankPageOfAPurgedItemHoldsNoOther(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	const blank = "（此页空白）"
	h := imported(t, 1, func(h *holdings) { h.addPage(1, "002.txt", blank) })
	h.purgeFirst()

	// They are in three records of the plan. Copies of the purged item make none of its files common.
	for n := 2; n <= 10; n++ {
		if h.add(n, fmt.Sprint("正文", n)); n > 6 {
			h.write(n, "正文1")
		}
		h.addPage(n, "002.txt", blank)
	}
	h.again()
	h.want("done 5/0/5/0 after_deletion:10 after_deletion:11 after_deletion:2 after_deletion:8 after_deletion:9")
	h.wantOnce(2, 3, 4, 5, 6)

	h.Catalogued(t)
	h.add(11, "正文11")
	h.addPage(11, "002.txt", blank)
	h.again()
	h.wantOnce(2, 3, 4, 5, 6, 11)
}

func TestARunThatWasApprovedWithOCRWaitsForIt(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 1)
	h.register()
	h.Config.Viewer.Tesseract = "tesseract"
	h.plan("")
	h.start()

	h.Config.Viewer.Tesseract = ""
	h.restart()
	if err := h.imports.RunAll(h.ctx); err == nil || !strings.Contains(h.show().GetWhy(), "approved with OCR") {
		t.Errorf("without OCR: %v, and the import is %v", err, h.show())
	}
	h.want("waiting 0/1/0/0")

	h.Config.Viewer.Tesseract = "tesseract"
	h.restart()
	h.run()
	h.want("done 1/0/0/0")
}

func TestARunWaitsForTheKeyOfAnExclusion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 1)
	h.register()
	h.plan("")
	h.start()

	unknown := make([]byte, 16)
	h.Propose(t, &registrypb.Command{Kind: &registrypb.Command_ExcludeItems{ExcludeItems: &registrypb.ExcludeItems{
		Authority: "330000", Key: unknown, Items: []*registrypb.Exclusion{{Id: unknown, Reason: registrypb.Exclusion_CONFIRMED}},
	}}})
	if err := h.imports.RunAll(h.ctx); err == nil {
		t.Error("the import has run")
	}
	h.plan(h.id)
	if why := h.show().GetWhy(); !strings.Contains(why, "lacks an earlier key") {
		t.Errorf("the new plan says %q; want the missing key", why)
	}

	h.start()
	h.run()
	h.want("done 1/0/0/0")
}

// keptOutOf inspects a delivery, and returns its questions about files that were kept out.
func keptOutOf(t *testing.T, c *servicetest.Centre, id digest.Digest) []fournature.Question {
	t.Helper()
	must(t, c.Pipeline.Inspect(t.Context(), id))
	text, err := c.Quarantine.Report(id)
	must(t, err)
	report, err := fournature.ParseReport(text)
	must(t, err)
	return slices.DeleteFunc(report.Questions(), func(q fournature.Question) bool { return !q.KeptOut() })
}

func TestADeliveryOfAPurgedFileTakesTwoOfficers(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	reportLevel(t, c)
	purged := c.RegisteredRecords(t, "布防")[0].GetNumber()
	waiting := c.Received(t, "布防", "别的")
	if asked := keptOutOf(t, c, waiting); len(asked) > 0 {
		t.Fatalf("before the purge: %+v", asked)
	}
	c.FinishPurge(t, c.Block(t, purged))

	first, second := c.Officer("registrar"), c.Officer("deputy")
	if err := c.Pipeline.Decide(waiting, "accept", first, nil); !errors.Is(err, rpc.ErrState) {
		t.Fatalf("accepting what was inspected before the purge: %v; want it inspected again", err)
	}
	if asked := keptOutOf(t, c, waiting); len(asked) != 1 || asked[0].Record != 0 || !strings.Contains(asked[0].Message.Zh, purged) {
		t.Fatalf("the questions are %+v; want one that names %s", asked, purged)
	}

	must(t, c.Pipeline.Confirm(waiting, "X-2", "pass", first, "已解密"))
	if err := c.Pipeline.Decide(waiting, "accept", first, nil); !errors.Is(err, rpc.ErrState) || !c.State(t, waiting).OfficerOnly {
		t.Fatalf("one officer clears and accepts: %v; want it refused, and no policy to decide", err)
	}
	must(t, c.Pipeline.Decide(waiting, "accept", second, nil))

	zipped := servicetest.Zipped(t, map[string]string{"甲/旧件.txt": "布防", "乙.txt": "其他"})["移交.zip"]
	sub := fixture.Submission(zipped)
	sub.Records[0].Files[0].Path = "附件.zip"
	found, err := c.Exclusions.InDelivery(t.Context(), sub, func(int, string) (io.ReadCloser, error) { return memoryFile{strings.NewReader(zipped)}, nil })
	if err != nil || len(found) != 1 || found[0].Member != "甲/旧件.txt" {
		t.Errorf("in a ZIP file: %+v, %v; want its member", found, err)
	}
}

type memoryFile struct{ *strings.Reader }

func (memoryFile) Close() error { return nil }

func TestAConfirmedFileOfADeliveryStaysOutAfterAKeyRetirement(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi", "bing")
	reportLevel(t, c.Centre)
	const secret = "机密★10年\n方案\n"
	id := c.Received(t, secret)
	keptOutOf(t, c.Centre, id)
	must(t, c.Pipeline.Confirm(id, "X-2", "fail", c.Officer("registrar"), "未解密"), c.Exclusions.CatchUp(t.Context()))
	c.Phase(t, id, intake.Refused)

	c.split("jia", "yi", "bing")
	c.retire("jia", "yi", "bing")
	c.collectBundle("jia", "yi", "bing")
	c.runJob()
	if c.status().GetKeysRetiredAtMillis() == 0 {
		t.Fatal("the keys are not retired")
	}
	if asked := keptOutOf(t, c.Centre, c.Received(t, "别的", secret)); len(asked) != 1 || asked[0].Code != "secrecy_confirmed" {
		t.Errorf("the questions are %+v; want one about the confirmed file", asked)
	}
}
