package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/render"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// oldItem is a row of an old catalogue with its one file.
type oldItem struct {
	code, title, file, content string
	answers                    []ingest.Answer
}

// importRecordOf numbers the rows with gaps, as the division of holdings does.
func importRecordOf(items ...oldItem) *ingest.ImportRecord {
	r := &ingest.ImportRecord{
		Import: "a1", Mark: &registrypb.Import{Plan: digest.Of(nil).Bytes(), Group: make([]byte, registry.ImportGroupBytes)},
		Name: "旧馆藏", ApprovedBy: []string{"甲", "乙"}, Record: intake.Record{Title: "J009 1990 永久", Form: "table"},
	}
	files := map[string]string{"目录.csv": "顺序号,档号,题名,日期,计算机文件名\n"}
	for n, it := range items {
		files["目录.csv"] += fmt.Sprintf("%d,%s,%s,19900305,%s\n", 3*n+2, it.code, it.title, it.file)
		files[it.file] = it.content
		r.Items = append(r.Items, ingest.ImportItem{Files: []string{it.file}, Answers: it.answers})
	}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		b := []byte(files[path])
		r.Record.Files = append(r.Record.Files, intake.File{Path: path, SizeBytes: int64(len(b)), SHA256: digest.Of(b), SM3: digest.OfSM3(b)})
	}
	r.Open = func(path string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(files[path])), nil }
	return r
}

func newImportingCentre(t *testing.T) *testCentre {
	t.Helper()
	c := newTestCentre(t)
	reportLevel(t, c.Centre)
	must(t, c.Units.EnterArchive(c.Caller(t, "registrar", identity.Registrar)))
	return c
}

// importRecord checks that nothing stays of a record that is not accepted.
func (c *testCentre) importRecord(t *testing.T, r *ingest.ImportRecord) ingest.ImportResult {
	t.Helper()
	result, err := c.Ingest.Import(t.Context(), r)
	must(t, err)
	if left := c.Ingest.PendingImports(); result.Accepted.IsZero() != (len(left) == 0) {
		t.Fatalf("after %+v the quarantine has %v", result, left)
	}
	return result
}

func (c *testCentre) registerImport(t *testing.T, result ingest.ImportResult) *registrypb.Record {
	t.Helper()
	if result.Accepted.IsZero() {
		t.Fatalf("not accepted: %+v", result)
	}
	c.Register(t)
	rec, err := c.Ingest.AwaitImport(t.Context(), result.Accepted)
	must(t, err)
	return rec
}

func faultKinds(result ingest.ImportResult) map[int]ingest.FaultKind {
	kinds := map[int]ingest.FaultKind{}
	for _, f := range result.Faults {
		kinds[f.Item] = f.Kind
	}
	return kinds
}

func TestAnImportedRecordIsInTheArchivesCustody(t *testing.T) {
	t.Parallel()
	c := newImportingCentre(t)
	registrar := c.Caller(t, "registrar", identity.Registrar)
	r := importRecordOf(oldItem{code: "J009-1", title: "章程", file: "a/1.txt", content: "一"}, oldItem{code: "J009-2", title: "名册", file: "a/2.txt", content: "二"})
	result := c.importRecord(t, r)
	if again := c.importRecord(t, r); again.Accepted != result.Accepted {
		t.Errorf("the same record again: %+v; want the same submission", again)
	}

	submissions := ingest.SubmissionsServer{Service: c.Ingest}
	listed, err := submissions.List(registrar, &nodepb.ListSubmissionsRequest{})
	waiting := slices.ContainsFunc(c.Pipeline.Queues(time.Now()), func(q *nodepb.QueueStatus) bool { return q.GetWaiting() > 0 })
	if err != nil || len(listed.GetSubmissions()) > 0 || len(c.Info.Unsettled()) > 0 || waiting || c.Pipeline.Busy() {
		t.Errorf("before its registration it is among the centre's work: %v, %v", listed, err)
	}
	sub := fixture.Submission("x")
	sub.Batch = recordinfo.ImportBatch(r.Import, r.Mark)
	_, signature := c.Sign(t, sub)
	id := result.Accepted.Hex()
	wantErrors(t, []refusal{
		{"a unit uses its batch", errorOf(c.Ingest.Admit(c.Caller(t, "unit", identity.Registrant), sub, signature)), intake.ErrRule},
		{"an officer decides", errorOf(submissions.Decide(registrar, &nodepb.DecideRequest{Id: id, Verdict: "accept"})), rpc.ErrNotFound},
		{"an officer views it", errorOf(c.Viewer.SubmissionPage(registrar, &nodepb.SubmissionPageRequest{Id: id, Path: "a/1.txt"})), rpc.ErrNotFound},
	})

	ofUnit := c.Accepted(t, "later, and more urgent")
	rec := c.registerImport(t, result)
	if first := c.RecordsOf(t, ofUnit)[0]; first.GetSeq() > rec.GetSeq() || first.GetSnapshot() == rec.GetSnapshot() {
		t.Errorf("a unit's record is at %d, the imported one at %d; want it first and in a snapshot of its own", first.GetSeq(), rec.GetSeq())
	}
	if rec.GetRegistrant() != "330000/archive" || rec.GetTransferredAtMillis() == 0 || !bytes.Equal(rec.GetImport().GetPlan(), r.Mark.GetPlan()) {
		t.Errorf("record %v; want it the archive's, under the plan", rec)
	}
	shown, err := submissions.Show(registrar, &nodepb.ShowSubmissionRequest{Id: id})
	if err != nil || shown.GetDecidedBy() != "policy 存量导入 旧馆藏（甲、乙）" {
		t.Errorf("decided by %q, %v; want the import and both officers", shown.GetDecidedBy(), err)
	}

	c.ListItems(t)
	c.Catalogued(t)
	reply, err := c.Certificates.Certificate(registrar, &nodepb.ShowRecordRequest{Number: rec.GetNumber()})
	must(t, err)
	sheet, err := certificate.SheetOf(c.Verify(t, reply.GetCertificate()), certificate.Page{Imported: reply.GetImported()})
	if err != nil || !strings.Contains(sheet.Lead, "档案馆馆藏的《J009 1990 永久》") || strings.Contains(sheet.Lead, "移交") {
		t.Errorf("its certificate says %+v, %v; want that it is of the archive's holdings, which no unit has handed in", sheet, err)
	}
	page, err := c.Viewer.RecordPage(c.staffMember(t, "wang", identity.Custodian), &nodepb.RecordPageRequest{Number: rec.GetNumber(), Path: "a/1.txt"})
	if got := outcomeOf(page, err); got != "1/1" {
		t.Errorf("a custodian views it: %s", got)
	}
	due, err := opening.Server{Service: c.Openings}.List(registrar, &nodepb.ListOpeningsRequest{State: "due"})
	if err != nil || len(due.GetItems()) != 2 {
		t.Errorf("due for opening review: %v, %v; want both items", due, err)
	}
	terms, err := c.Units.DueTerms(t.Context(), time.Time{}, time.Now().AddDate(100, 0, 0))
	if err != nil || slices.ContainsFunc(terms, func(d *nodepb.DueItem) bool {
		return d.GetKind() == "transfer" && d.GetSubject() == rec.GetRegistrant()
	}) {
		t.Errorf("reminders %v, %v; want none of a transfer from the archive", terms, err)
	}
	must(t, c.Units.Permitted([]uint64{rec.GetSeq()}))

	c.FinishPurge(t, c.Block(t, rec.GetNumber()))
	if _, err := c.Ingest.Import(t.Context(), r); !errors.Is(err, registry.ErrBlocked) {
		t.Errorf("the purged record is imported again: %v; want %v", err, registry.ErrBlocked)
	}
}

func TestImportTracesFaultsToItems(t *testing.T) {
	t.Parallel()
	c := newImportingCentre(t)
	ofUnit := c.Delivered(t, intake.Record{Title: "已登记", Metadata: []intake.Element{{Name: "档号", Value: "J009-3"}}}, map[string]string{"a.txt": "三"})
	c.Catalogued(t)
	const secret = "<a><密级>机密</密级></a>"
	items := []oldItem{
		{code: "J009-1", title: "章程", file: "1.txt", content: "一"},
		{code: "J009-2", title: "实体", file: "2.xml", content: `<?xml version="1.0"?><!DOCTYPE a [<!ENTITY x SYSTEM "b.xml">]><a>&x;</a>`},
		{code: "J009-3", title: "重复", file: "3.txt", content: "三"},
		{code: "J009-4", title: "通知（机密★10年）", file: "4.txt", content: "四"},
		{code: "J009-5", title: "", file: "5.txt", content: "五"},
		{code: "J009-6", title: "元数据", file: "6/元数据.xml", content: secret},
		{code: "J009-7", title: "压缩包", file: "7.zip", content: zipOf(t, "元数据.xml", secret)},
	}
	result := c.importRecord(t, importRecordOf(items...))
	if got, want := faultKinds(result), (map[int]ingest.FaultKind{5: ingest.FaultClassified, 6: ingest.FaultClassified}); !maps.Equal(got, want) {
		t.Fatalf("at the gate: %v; want %v", got, want)
	}
	if len(result.Faults[0].Findings)+len(result.Faults[1].Findings) > 0 {
		t.Errorf("something is said of classified items: %+v", result.Faults)
	}

	result = c.importRecord(t, importRecordOf(items[:5]...))
	want := map[int]ingest.FaultKind{1: ingest.FaultInspection, 2: ingest.FaultRegistered, 3: ingest.FaultQuestion, 4: ingest.FaultInspection}
	if got := faultKinds(result); !maps.Equal(got, want) {
		t.Fatalf("in the inspection: %v; want %v", got, want)
	}
	if entity, twice := result.Faults[0].Findings[0], result.Faults[1].Findings[0]; entity.Path != "2.xml" || twice.Record != ofUnit.GetNumber() {
		t.Errorf("findings %+v and %+v; want the file, and the unit's record", entity, twice)
	}

	changed := importRecordOf(items[0], items[3])
	changed.Record.Files[1].SHA256 = digest.Of(nil)
	if got := faultKinds(c.importRecord(t, changed)); !maps.Equal(got, map[int]ingest.FaultKind{1: ingest.FaultChanged}) {
		t.Errorf("with a file that has changed: %v", got)
	}
	away := errors.New("the source is away")
	changed.Open = func(string) (io.ReadCloser, error) { return nil, away }
	if _, err := c.Ingest.Import(t.Context(), changed); !errors.Is(err, away) {
		t.Errorf("without its source: %v; want %v", err, away)
	}

	var questions []string
	for _, f := range result.Faults[2].Findings {
		questions = append(questions, f.Question)
	}
	items[3].answers = []ingest.Answer{ingest.NewAnswer(questions, c.Officer("registrar"), "已解密", time.Now())}
	c.registerImport(t, c.importRecord(t, importRecordOf(items[3], items[0]))) // in another row
}

func TestImportSplitsARecordForWhatNamesNoItem(t *testing.T) {
	t.Parallel()
	c := newImportingCentre(t)
	items := []oldItem{{code: "J009-1", title: "章程", file: "1.txt", content: "一"}, {code: "J009-2", title: "名册", file: "2.txt", content: "二"}}
	marked := func(items ...oldItem) ingest.ImportResult {
		r := importRecordOf(items...)
		r.Record.Title = "机密★10年"
		return c.importRecord(t, r)
	}
	if both, one := marked(items...), marked(items[1]); !both.Split || faultKinds(one)[0] != ingest.FaultQuestion {
		t.Errorf("of two items %+v, of one %+v; want a split, and then a question", both, one)
	}
}

func TestImportKeepsScansAndAnswers(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newImportingCentre(t)
	var calls atomic.Int32
	c.Pipeline.OCRTurn = 0
	c.Pipeline.OCR = func(ctx context.Context, name string, content io.ReaderAt, size int64, q render.HeadQuery) (render.Heads, error) {
		calls.Add(1)
		return readScanOf(ctx, name, content, size, q)
	}
	plain := oldItem{code: "J009-1", title: "章程", file: "1.tif", content: scanOf("章程")}
	marked := oldItem{code: "J009-2", title: "通知", file: "2.tif", content: scanOf("机密★10年")}
	first := c.importRecord(t, importRecordOf(plain, marked))
	if faultKinds(first)[1] != ingest.FaultQuestion || len(first.Faults) != 1 || first.Faults[0].Findings[0].Page != 1 || calls.Load() != 2 {
		t.Fatalf("%+v after %d scans; want a question about page 1 of the second", first.Faults, calls.Load())
	}
	rest := importRecordOf(plain)
	rest.Scans = first.Scans
	if c.registerImport(t, c.importRecord(t, rest)); calls.Load() != 2 {
		t.Errorf("%d scans were read in two rounds; want each once", calls.Load())
	}

	at := time.Date(2026, 3, 5, 8, 0, 0, 0, time.UTC)
	marked.answers = []ingest.Answer{ingest.NewAnswer([]string{first.Faults[0].Findings[0].Question}, c.Officer("registrar"), "已解密", at)}
	other := marked
	other.content = scanOf("机密★10年\n另一份")
	if got := c.importRecord(t, importRecordOf(other)); faultKinds(got)[0] != ingest.FaultQuestion {
		t.Errorf("another file under the old answer: %+v; want it asked again", got)
	}
	result := c.importRecord(t, importRecordOf(marked))
	c.registerImport(t, result)
	text, err := c.Ingest.RegisteredReport(t.Context(), result.Accepted)
	must(t, err)
	report, err := fournature.ParseReport(text)
	must(t, err)
	if q := report.Questions(); len(q) != 1 || q[0].Answer == nil || *q[0].Answer != marked.answers[0].Word {
		t.Errorf("the registered report has the questions %+v; want one with %+v", q, marked.answers[0].Word)
	}
}

func TestWhatACrashLeavesOfAnImportIsErased(t *testing.T) {
	t.Parallel()
	c := newImportingCentre(t)
	must(t, c.Cluster.SignApproval(approval.Policy{Name: "all", Registrant: "*", Results: []string{"PASS", "WARN"}, ValidUntil: time.Now().Add(time.Hour)}))
	r := importRecordOf()
	left := func(content string) digest.Digest {
		sub := fixture.Submission(content)
		sub.Registrant, sub.Batch = registry.ArchiveUnit("330000"), recordinfo.ImportBatch(r.Import, r.Mark)
		return c.Receive(t, sub, content)
	}
	found, awaited := left("by an inspector"), left("by the import")
	must(t, c.Pipeline.Inspect(t.Context(), found))
	if pending := c.Ingest.PendingImports(); !slices.Equal(pending, []digest.Digest{awaited}) {
		t.Errorf("pending are %v; want only %s", pending, awaited)
	}
	if _, err := c.Ingest.AwaitImport(t.Context(), awaited); !errors.Is(err, ingest.ErrImportAgain) || c.Pipeline.Waiting() > 0 {
		t.Errorf("await = %v with %d waiting; want it erased, to be imported again", err, c.Pipeline.Waiting())
	}
}
