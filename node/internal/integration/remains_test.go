package integration

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/client/handover"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/nodepb"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
)

// leftovers is a centre with the record of [threeItems], whose first item goes.
type leftovers struct {
	purging
	disposals *servicetest.ItemDisposal
}

func newLeftovers(t *testing.T, files map[string]string) leftovers {
	c, rec := newCorrectable(t, files)
	return leftovers{purging{c.Centre, t, rec}, c}
}

// withChanges returns the files of [threeItems] with others in their place, or beside them.
func withChanges(changes map[string]string) map[string]string {
	files := threeItems()
	maps.Copy(files, changes)
	return files
}

func mistyped() map[string]string {
	return withChanges(map[string]string{"目录.csv": strings.Replace(threeItems()["目录.csv"], "通知", "通之", 1)})
}

func (c leftovers) waiting(files map[string]string) digest.Digest {
	c.t.Helper()
	rec := intake.Record{Title: "布防方案等"}
	if files["目录.csv"] != "" {
		rec.Form = "table"
	}
	id := c.Submitted(c.t, rec, files)
	must(c.t, c.Pipeline.Inspect(c.t.Context(), id))
	return id
}

func (c leftovers) decide(id digest.Digest, verdict string) error {
	req := &nodepb.DecideRequest{Id: id.Hex(), Verdict: verdict, Reasons: []string{"布防方案有错字"}}
	return errorOf(ingest.SubmissionsServer{Service: c.Ingest}.Decide(c.Caller(c.t, "registrar", identity.Registrar), req))
}

func (c leftovers) returned(files map[string]string) digest.Digest {
	c.t.Helper()
	id := c.waiting(files)
	must(c.t, c.decide(id, "return"))
	return id
}

// filesWith returns the files of the data directory that have a text in the clear.
func (c leftovers) filesWith(text string) (files []string) {
	must(c.t, datadir.Walk(c.Config.DataDir, func(file string, _ datadir.Declaration) error {
		if content, _ := os.ReadFile(filepath.Join(c.Config.DataDir, file)); bytes.Contains(content, []byte(text)) {
			files = append(files, file)
		}
		return nil
	}))
	return files
}

// shows reports whether a submission's page or the tasks have the title, and whether its report is given out.
func (c leftovers) shows(id digest.Digest) (title, report bool) {
	staff := c.Caller(c.t, "registrar", identity.Registrar)
	v, err := ingest.SubmissionsServer{Service: c.Ingest}.Show(staff, &nodepb.ShowSubmissionRequest{Id: id.Hex(), Packages: true, ForPrinting: true})
	must(c.t, err)
	if err = c.Ingest.MayDescribe(staff, id); err != nil && !errors.Is(err, registry.ErrBlocked) {
		c.t.Fatal(err)
	}

	tasks := slices.DeleteFunc(c.Ingest.DueSubmissions(staff), func(task *nodepb.DueItem) bool { return task.GetTarget() != id.Hex() })
	return strings.Contains(fmt.Sprint(v, tasks), "布防方案"), err == nil
}

func (c leftovers) purgeFirstItem() {
	c.t.Helper()
	must(c.t, c.block(1))
	c.purgeBlocked()
}

func (c leftovers) purgeBlocked() {
	c.t.Helper()
	must(c.t, c.approve(false, 1))
	for _, x := range c.submitRemainders() {
		if strings.HasPrefix(x.Batch, "dengbei/remainder/") {
			must(c.t, c.Pipeline.Inspect(c.t.Context(), x.ID))
		}
	}
	c.Register(c.t)
	c.ListItems(c.t)
	if v := c.order(); v.GetPurgedAtMillis() == 0 {
		c.t.Fatalf("the purge is %v; want it ordered", v)
	}
	must(c.t, errorOf(c.Purge.Jobs()[1].Run(c.t.Context())))
}

func (c leftovers) searchAgain() {
	c.t.Helper()
	must(c.t, errorOf(c.Remains.Job().Run(c.t.Context())))
}

func (c leftovers) report() string {
	report, err := purge.Server{Service: c.Purge}.Report(c.Caller(c.t, "registrar", identity.Registrar), &nodepb.ShowPurgeRequest{Number: c.rec.GetNumber()})
	must(c.t, err)
	return string(report.GetFile())
}

func (c leftovers) certificate(d *nodepb.Disposal) string {
	d, err := c.disposals.Server.Show(c.Caller(c.t, "registrar", identity.Registrar), &nodepb.ShowDisposalRequest{Id: d.GetId()})
	must(c.t, err)
	papers, err := handover.DisposalPapers(c.Ledger.State().Divisions(), d)
	must(c.t, err)

	var html strings.Builder
	must(c.t, appraisal.Render(&html, papers, "zh-CN", appraisal.PaperCertificate))
	return html.String()
}

// wantLine checks that a paper has a name in a row with an outcome.
func (c leftovers) wantLine(paper, outcome, name string) {
	c.t.Helper()
	for line := range strings.Lines(paper) {
		if strings.Contains(line, `data-outcome="`+outcome+`"`) && strings.Contains(line, name) {
			return
		}
	}
	c.t.Errorf("the paper does not list %s as %s:\n%s", name, outcome, paper)
}

func receiptOf(id digest.Digest) string { return intake.ReceiptNumber(id.Hex()) }

func TestAReviewsResultWithTheRecordIsWithheldAndThenErased(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	for transfer, number := range map[string]string{"a": c.rec.GetNumber(), "b": "330000-2001-000009-9"} {
		result, err := proto.Marshal(&nodepb.CustodyTransfer{Records: []*nodepb.TransferRecord{{Number: number}}})
		must(t, err)
		r := review.Review{ID: strings.Repeat(transfer, 12), Act: review.Act{By: "registrar", Method: "Custody/Accept", Request: "id: " + transfer}}
		outcome := review.Outcome{At: time.Now().Add(-time.Minute), Result: "dengbei.node.v1.CustodyTransfer:" + base64.StdEncoding.EncodeToString(result)}
		must(t, errorOf(c.Reviews.Finish(r, review.Done, outcome, false)))
	}

	reviews := dualcontrol.Server{Service: dualcontrol.New(dualcontrol.Config{
		Centre: c.Config.Centre, Log: c.Log, Store: c.Reviews, Accounts: c.Accounts, BlockedSince: c.Info.BlockedSince,
		Name: func(string) string { return "" }, StandIn: func() string { return "" },
	})}
	givesResult := func(transfer string) bool {
		reply, err := reviews.List(c.Caller(t, "registrar", identity.Registrar), &nodepb.ListReviewsRequest{Id: strings.Repeat(transfer, 12)})
		must(t, err)
		return len(reply.GetReviews()[0].GetResult()) > 0
	}
	must(t, c.block(1))
	wantEqual(t, "the results are given during the block", fmt.Sprint(givesResult("a"), givesResult("b")), "false true")

	c.purgeBlocked()
	if left := c.Reviews.List(time.Now()); len(left) != 1 || left[0].Request != "id: b" {
		t.Errorf("the reviews are %v; want only that of the other transfer", left)
	}
}

func TestAReturnedBatchWhoseFilesWereAllMadeAnewIsNamed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	blurred := map[string]string{"A.txt": "三号高地，模糊", "B.txt": "周一开会，模糊", "C.txt": "当夜无事，模糊"}
	remade, other := c.returned(withChanges(blurred)), c.returned(map[string]string{"A.txt": "另一份文件"})

	renamed := c.returned(map[string]string{"目录.csv": "档号,题名,文件名\nA,布防方案,甲.txt\nZ,别的,乙.txt\n", "甲.txt": "三号高地，草稿", "乙.txt": "不属于本批"})

	c.purgeFirstItem()
	c.wantLine(c.report(), "found", receiptOf(renamed))
	must(t, c.decide(renamed, "refuse"))
	if title, report := c.shows(remade); title || report {
		t.Errorf("after the purge, its title is shown: %t, and its report: %t", title, report)
	}
	c.wantLine(c.report(), "found", receiptOf(remade))
	wantEqual(t, "one with only the path is named", strings.Contains(c.report(), receiptOf(other)), false)

	must(t, c.decide(remade, "refuse"))
	c.searchAgain()
	wantEqual(t, "the files with its text", fmt.Sprint(c.filesWith("三号高地")), "[]")
}

func TestABlockWithholdsSubmissionsWithItsItemAndDeletesNothing(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	returned := c.returned(mistyped())
	rescanned := c.returned(withChanges(map[string]string{"A.txt": "三号高地，模糊"}))
	zipped := c.waiting(servicetest.Zipped(t, map[string]string{"甲.txt": "三号高地", "乙.txt": "别的"}))
	neighbour := c.waiting(map[string]string{"B.txt": "周一开会"})
	accepted := c.waiting(map[string]string{"抄件.txt": "三号高地"})
	must(t, c.Pipeline.SetState(accepted, func(s *intake.State) error { s.Phase = intake.Accepted; return nil }))
	before := c.filesWith("三号高地")

	must(t, c.block(1))
	c.Register(t)
	for _, id := range []digest.Digest{returned, rescanned, zipped, accepted} {
		if title, report := c.shows(id); title || report || c.State(t, id).Phase == intake.Registered {
			t.Errorf("%s is %s during the block; title shown: %t, report: %t", receiptOf(id), c.State(t, id).Phase, title, report)
		}
	}
	if title, report := c.shows(neighbour); !title || !report {
		t.Error("a submission with only a harmless neighbour is withheld")
	}
	for _, task := range c.Ingest.DueSubmissions(c.Caller(t, "registrar", identity.Registrar)) {
		if task.GetKind() == "correction" {
			t.Errorf("the unit is still asked to submit again: %v", task)
		}
	}
	if err := c.decide(zipped, "accept"); !errors.Is(err, rpc.ErrState) || !strings.Contains(err.Error(), c.rec.GetNumber()) {
		t.Errorf("accepting a withheld submission: %v; want it refused for the block", err)
	}

	unblock := &nodepb.BlockRecordRequest{Number: c.rec.GetNumber(), Reason: "不涉密"}
	must(t, errorOf(purge.Server{Service: c.Purge}.Unblock(c.Caller(t, "deputy", identity.Registrar), unblock)))
	if title, report := c.shows(returned); !title || !report || len(before) == 0 || !slices.Equal(c.filesWith("三号高地"), before) {
		t.Errorf("after the block, title shown: %t, report: %t, and the files are %v; want %v", title, report, c.filesWith("三号高地"), before)
	}
}

func TestAPurgeErasesEarlierDeliveriesAndLeftoverFiles(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	returned := c.returned(mistyped())
	rescanned := c.returned(withChanges(map[string]string{"A.txt": "布防方案，扫描模糊"}))

	sub := fixture.Submission("三号高地", "还没传完")
	_, signature := c.Sign(t, sub)
	in, err := c.Quarantine.Resume(sub, signature, time.Now())
	must(t, err)
	must(t, in.Put(t.Context(), 0, sub.Records[0].Files[0].Path, strings.NewReader("三号高地")))
	in.Suspend()

	crashed := time.Now().Add(-time.Hour)
	for _, path := range []string{c.Config.Path(".tmp-pages-1"), datadir.ConversionWork.Path(c.Config, "0.pdf")} {
		must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("三号高地"), 0o600), os.Chtimes(path, crashed, crashed))
	}
	if files := c.filesWith("三号高地"); len(files) != 4 {
		t.Fatalf("before the purge, the text is in %v; want four files", files)
	}

	c.purgeFirstItem()
	if files := slices.Concat(c.filesWith("三号高地"), c.filesWith("布防方案")); len(files) > 0 || c.show().GetState() != "done" {
		t.Errorf("the purge is %s, and has left %v", c.show().GetState(), files)
	}
	c.wantLine(c.report(), "erased", receiptOf(returned))
	c.wantLine(c.report(), "erased", receiptOf(rescanned))
	for _, place := range []string{"待检区", "临时文件", "识别出的文字", "全文索引"} {
		c.wantLine(c.report(), "clear", place)
	}

	c.searchAgain()
	if searches := c.show().GetSearches(); len(searches) != 1 {
		t.Errorf("the searches are %v; want the first alone", searches)
	}
}

func TestAPurgeStaysOpenForASubmissionWithOtherContent(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	waiting := c.waiting(map[string]string{"抄件.txt": "三号高地", "工资.txt": "另一件档案"})
	returned := c.returned(withChanges(map[string]string{"D.txt": "尚未移交的一件"}))

	c.purgeFirstItem()
	if title, report := c.shows(waiting); title || report || len(c.filesWith("另一件档案")) != 1 || len(c.filesWith("三号高地")) != 2 {
		t.Errorf("the waiting submission shows its title: %t, its report: %t; the text is in %v", title, report, c.filesWith("三号高地"))
	}
	if v := c.show(); v.GetState() != "open" || len(v.GetOpenPlaces()) != 2 {
		t.Errorf("the purge is %v; want it open for two submissions", v)
	}
	first := c.show().GetSearches()[0].String()
	c.wantLine(c.report(), "found", receiptOf(waiting))
	c.wantLine(c.report(), "found", receiptOf(returned))

	// A return deletes the files, and leaves the unit its reason. Only the refusal after it erases the description.
	must(t, c.decide(waiting, "return"))
	c.searchAgain()
	if files := c.filesWith("三号高地"); len(files) != 1 || len(c.filesWith("尚未移交的一件")) != 1 || c.show().GetState() != "open" {
		t.Errorf("after the return the purge is %s, and the text is in %v", c.show().GetState(), files)
	}
	must(t, c.decide(waiting, "refuse"), c.decide(returned, "refuse"))
	c.searchAgain()

	v := c.show()
	if files := append(c.filesWith("布防方案"), c.filesWith("三号高地")...); len(files) > 0 || v.GetState() != "done" || len(v.GetSearches()) != 2 || v.GetSearches()[0].String() != first {
		t.Errorf("after the refusals the title is in %v, and the purge is %v; want it done by one more search", files, v)
	}
}

func TestAPurgeLeavesSubmissionsWithACommonPage(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, map[string]string{
		"目录.csv": "档号,题名,日期,保管期限\nA,布防方案,19900305,10年\n", "A/1.txt": "三号高地", "A/2.txt": "此页无正文",
	})
	files := map[string]string{"目录.csv": "档号,题名,日期,保管期限\n"}
	for _, code := range []string{"B", "C", "D", "E"} {
		files["目录.csv"] += code + ",第" + code + "件,19900305,10年\n"
		files[code+"/1.txt"], files[code+"/2.txt"] = "正文"+code, "此页无正文"
	}
	c.Delivered(t, intake.Record{Title: "其他档案"}, files)
	c.ListItems(t)
	returned := c.returned(map[string]string{"1.txt": "别的正文", "2.txt": "此页无正文"})

	c.purgeFirstItem()
	if title, report := c.shows(returned); !title || !report || c.State(t, returned).Freed || c.show().GetState() != "done" {
		t.Errorf("title shown: %t, report: %t, state %+v, purge %v", title, report, c.State(t, returned).Summary, c.show())
	}
}

func TestADisposalErasesItsOwnDeliveriesAndNamesOthers(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	returned := c.returned(mistyped())
	waiting := c.waiting(map[string]string{"抄件.txt": "三号高地", "工资.txt": "另一件档案"})
	neighbour := c.returned(map[string]string{"B.txt": "周一开会"})

	d := c.disposals.Destroy(servicetest.ItemID(c.rec, 1))
	paper := c.certificate(d)
	c.wantLine(paper, "erased", receiptOf(returned))
	c.wantLine(paper, "found", receiptOf(waiting))
	c.wantLine(paper, "stays", "登记簿")
	if files := c.filesWith("三号高地"); len(files) != 1 || !strings.Contains(paper, "尚有副本未确认销毁") || c.State(t, neighbour).Freed {
		t.Errorf("the text is in %v; want it only in the waiting submission, and the certificate open:\n%s", files, paper)
	}
	if _, report := c.shows(waiting); !report {
		t.Error("a disposal withholds a waiting submission")
	}

	must(t, c.decide(waiting, "return"))
	c.searchAgain()
	paper = c.certificate(d)
	c.wantLine(paper, "freed", receiptOf(waiting))
	if files := c.filesWith("三号高地"); len(files) > 0 || strings.Contains(paper, "尚有副本未确认销毁") {
		t.Errorf("after the return the text is in %v, and the certificate is:\n%s", files, paper)
	}
}
