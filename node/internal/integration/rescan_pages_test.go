package integration

import (
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
)

// scanStream is a call of ItemScans/Add.
type scanStream struct {
	nodepb.ItemScans_AddServer
	ctx      context.Context
	requests []*nodepb.AddScanRequest
	reply    *nodepb.AddScanReply
}

func (s *scanStream) Context() context.Context { return s.ctx }

func (s *scanStream) Recv() (next *nodepb.AddScanRequest, _ error) {
	if len(s.requests) == 0 {
		return nil, io.EOF
	}
	next, s.requests = s.requests[0], s.requests[1:]
	return next, nil
}

func (s *scanStream) Send(reply *nodepb.AddScanReply) error {
	s.reply = reply
	return nil
}

// sendScan submits a scan with a file for each name and content, and waits for its inspection.
func (c *scanning) sendScan(ctx context.Context, scan *nodepb.NewScan, files ...string) (digest.Digest, error) {
	scan.Reason = "原件有误"
	stream := &scanStream{ctx: ctx, requests: []*nodepb.AddScanRequest{{Part: &nodepb.AddScanRequest_Scan{Scan: scan}}}}
	for pair := range slices.Chunk(files, 2) {
		content := []byte(pair[1])
		scan.Files = append(scan.Files, &nodepb.ItemFile{
			Path: pair[0], SizeBytes: uint64(len(content)), Sha256: digest.Of(content).Hex(), Sm3: digest.OfSM3(content).Hex(),
		})
		stream.requests = append(stream.requests, &nodepb.AddScanRequest{Part: &nodepb.AddScanRequest_Data{Data: content}})
	}
	if err := (rescan.Server{Service: c.Rescan}).Add(stream); err != nil {
		return digest.Digest{}, err
	}

	id, err := digest.Parse(stream.reply.GetSubmission())
	must(c.t, err)
	fixture.Until(c.t, "the scan is inspected", func() bool { return c.State(c.t, id).Phase == intake.Inspected })
	return id, nil
}

func (c *scanning) changePage(ordinal int, action string, position uint32, file ...string) (digest.Digest, error) {
	return c.sendScan(c.staff, &nodepb.NewScan{Item: c.id(ordinal), Page: &nodepb.PageChange{Action: action, Position: position}}, file...)
}

// acceptScan has a second officer accept a scan, and returns the phase in which it ends.
func (c *scanning) acceptScan(id digest.Digest, err error) (phase intake.Phase) {
	c.t.Helper()
	must(c.t, err)
	must(c.t, c.Pipeline.Decide(id, "accept", c.Officer("deputy"), nil))
	fixture.Until(c.t, "the scan is settled", func() bool {
		phase = c.State(c.t, id).Phase
		return phase == intake.Returned || (phase == intake.Registered && !c.Lists.Arriving())
	})
	fixture.Until(c.t, "the scans are listed", func() bool {
		return c.Lists.EachCurrent(c.staff, c.Current(c.rec), (*itemlist.Current).Unlisted) == nil
	})
	return phase
}

// pageWarnings returns the findings of check 2-7 about the pages of a scan.
func (c *scanning) pageWarnings(id digest.Digest, err error) string {
	c.t.Helper()
	must(c.t, err)
	var found []string
	for _, check := range (&testCentre{c.Centre}).reportOf(c.t, id).Items {
		for _, f := range check.Findings {
			if check.ID == "2-7" && check.Result == fournature.Warn {
				found = append(found, fmt.Sprintf("%s %s/%s", f.Code, f.Params["count"], f.Params["pages"]))
			}
		}
	}
	return strings.Join(found, ", ")
}

// downloaded returns the positions and names of the files that a request gives.
func (c *scanning) downloaded(use string) string {
	c.t.Helper()
	stream := &itemStream{ctx: c.staff}
	must(c.t, c.Items().Get(&nodepb.GetItemsRequest{Use: use}, stream))

	var files []string
	for _, reply := range stream.replies {
		for _, f := range reply.GetItem().GetItem().GetFiles() {
			files = append(files, fmt.Sprint(f.GetPosition(), ":", path.Base(f.GetPath())))
		}
	}
	slices.Sort(files)
	return strings.Join(files, " ")
}

// newPagedItems has an item of three pages, one of a single page, a trade secret, and two that share a file.
func newPagedItems(t *testing.T) *scanning {
	return scanningAt(t, servicetest.NewCentre(t, servicetest.Waiting(0)), map[string]string{
		"目录.csv": "档号,题名,日期,保管期限,密级,页数,文件名\nA,章程,19900305,永久,,3,A\nB,通知,19900305,永久,,1,B.txt\n" +
			"C,报价,19900305,永久,商业秘密,1,C.txt\nD,纪要,19900305,永久,,,卷.pdf\nE,名册,19900305,永久,,,卷.pdf\n",
		"A/1.txt": "一", "A/2.txt": "倒置", "A/10.txt": "十", "B.txt": "二", "C.txt": "三", "卷.pdf": string(volumePDF()),
	})
}

func TestStaffChangeOnePage(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newPagedItems(t)
	wantDownload := func(want string) {
		t.Helper()
		wantEqual(t, "the download", c.downloaded(c.approvedRequest(c.id(1))), want)
	}

	id, err := c.changePage(1, "replace", 2, "正.txt", "转正")
	wantEqual(t, "the warnings for a replaced page", c.pageWarnings(id, err), "")
	wantErrors(t, []refusal{{"its submitter's acceptance", c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil), rpc.ErrState}})
	c.acceptScan(id, err)
	wantDownload("1:1.txt 2:正.txt 3:10.txt")

	c.acceptScan(c.sendScan(c.staff, &nodepb.NewScan{Item: c.id(1)}, "附.txt", "附件"))
	c.acceptScan(c.changePage(1, "insert", 1, "封面.txt", "封面"))
	wantDownload("1:封面.txt 2:1.txt 3:正.txt 4:10.txt 5:附.txt")

	id, err = c.changePage(1, "remove", 3)
	wantEqual(t, "the warnings for a removed page", c.pageWarnings(id, err), "fewer_pages 4/5")
	c.acceptScan(id, err)
	wantDownload("1:封面.txt 2:1.txt 3:10.txt 4:附.txt")

	for i, want := range []string{"封面.txt", "A/1.txt", "A/10.txt", "附.txt"} {
		page, err := c.Viewer.RecordPage(c.staff, &nodepb.RecordPageRequest{Number: c.rec.GetNumber(), Item: c.id(1), Page: uint32(i + 1)})
		if err != nil || page.GetPages() != 4 || page.GetPath() != want {
			t.Errorf("the viewer's page %d is %q of %d, %v; want %s of four", i+1, page.GetPath(), page.GetPages(), err, want)
		}
	}
}

func TestAPageChangeIsRefused(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newPagedItems(t)
	peer := rpc.CallerOf(c.staff)
	peer.Limits = identity.Limits{Fonds: []string{"Z9"}}
	removeFirst := func(ctx context.Context, seen string) error {
		return errorOf(c.sendScan(ctx, &nodepb.NewScan{Item: c.id(1), Page: &nodepb.PageChange{Action: "remove", Position: 1, SeenSha256: seen}}))
	}

	wantErrors(t, []refusal{
		{"a page that is not there", errorOf(c.changePage(1, "replace", 4, "a.txt", "甲")), rpc.ErrInvalid},
		{"page 0", errorOf(c.changePage(1, "insert", 0, "a.txt", "甲")), rpc.ErrInvalid},
		{"no file", errorOf(c.changePage(1, "replace", 1)), rpc.ErrInvalid},
		{"two files", errorOf(c.changePage(1, "insert", 1, "a.txt", "甲", "b.txt", "乙")), rpc.ErrInvalid},
		{"an unknown action", errorOf(c.changePage(1, "turn", 1)), rpc.ErrInvalid},
		{"the same page", errorOf(c.changePage(1, "replace", 1, "a.txt", "一")), rpc.ErrState},
		{"a trade secret", errorOf(c.changePage(3, "insert", 1, "a.txt", "甲")), visibility.ErrTradeSecret},
		{"an account for another fonds", removeFirst(rpc.WithCaller(t.Context(), peer), ""), rpc.ErrDenied},
	})
	wantSaid(t, errorOf(c.changePage(2, "remove", 1)), "only file")
	wantSaid(t, errorOf(c.changePage(4, "insert", 2, "a.txt", "甲")), "shares a file")
	wantSaid(t, removeFirst(c.staff, digest.Of([]byte("别的页")).Hex()), "have changed meanwhile")
}

func TestAPageChangeIsForTheFilesThatItsItemHad(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newPagedItems(t)
	waiting, err := c.changePage(1, "replace", 2, "正.txt", "转正")
	added, errAdded := c.sendScan(c.staff, &nodepb.NewScan{Item: c.id(1)}, "误.txt", "他人的材料")
	c.acceptScan(added, errAdded)
	wantEqual(t, "a change that would drop a later scan", c.acceptScan(waiting, err), intake.Returned)

	waiting, err = c.changePage(1, "replace", 2, "正.txt", "转正")
	c.Catalogued(t)
	number := c.RecordsOf(t, added)[0].GetNumber()
	prepared, errPrepared := c.RecordsServer().PrepareCancellation(c.staff, &nodepb.PrepareCancellationRequest{Number: number, Reason: "传错了"})
	cancel := &nodepb.CancelRequest{Number: number, Seed: prepared.GetRecord().GetCancellation().GetSeed()}
	must(t, errPrepared, errorOf(c.RecordsServer().Cancel(c.Caller(t, "deputy", identity.Registrar), cancel)))
	wantEqual(t, "a change that would bring a cancelled scan back", c.acceptScan(waiting, err), intake.Returned)

	wantEqual(t, "the repeated change", c.acceptScan(c.changePage(1, "replace", 2, "正.txt", "转正")), intake.Registered)
	wantEqual(t, "the download", c.downloaded(c.approvedRequest(c.id(1))), "1:1.txt 2:正.txt 3:10.txt")
}

func TestAScanWithFewerPagesWarnsTheRegistrar(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newPagedItems(t)
	warnings := func(replaces bool, file ...string) string {
		return c.pageWarnings(c.sendScan(c.staff, &nodepb.NewScan{Item: c.id(1), Replaces: replaces}, file...))
	}

	wantEqual(t, "only the corrected page", warnings(true, "2.txt", "转正"), "fewer_pages 1/3, fewer_than_stated 1/3")
	wantEqual(t, "an added page", warnings(false, "4.txt", "漏页"), "")
	wantEqual(t, "all pages in one PDF", warnings(true, "全.pdf", string(structuretest.TextPDF("一", "二", "十"))), "")

	c.acceptScan(c.sendScan(c.staff, &nodepb.NewScan{Item: c.id(1), Replaces: true}, "全.pdf", string(volumePDF())))
	wantEqual(t, "a shorter PDF", warnings(true, "全.pdf", string(structuretest.TextPDF("一", "二", "三", "四"))), "fewer_pages 4/5")
}
