package node

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
	"google.golang.org/grpc"

	"dengbei/node/identity"
	"dengbei/node/internal/beijing"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/ledger"
	"dengbei/node/internal/opening"
	"dengbei/node/internal/transfer"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/structure/structuretest"
)

type receivedFile struct {
	grpc.ServerStream
	ctx context.Context
	bytes.Buffer
}

func (r *receivedFile) Context() context.Context { return r.ctx }

func (r *receivedFile) Send(p *nodepb.FilePiece) error {
	_, err := r.Write(p.GetData())
	return err
}

type receivedExport struct{ receivedFile }

func (r *receivedExport) Send(p *nodepb.ExportTransferReply) error {
	return r.receivedFile.Send(&nodepb.FilePiece{Data: p.GetData()})
}

func TestTransferCarriesWhatArticle21Asks(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	officer, s := c.Caller(t, "custodian", identity.Custodian), transfer.Server{Service: c.services.Transfers}
	ofd, _, err := structuretest.SealedOFD("某局", nil)
	fixture.Must(t, err)
	c.RealReports = true
	listed := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限,政府信息公开情况,密级变更情况,文件名\nA,章程,某局,20010305,永久,主动公开,从未定密,甲.txt\nB,纪要,某局,20010305,永久,,2011年已解密,乙.txt\n", "甲.txt": "一", "乙.txt": "二",
	})
	sealed := c.Delivered(t, intake.Record{Title: "公文"}, map[string]string{"公文.ofd": string(ofd)})
	c.ListItems(t)
	x, err := s.Show(officer, &nodepb.ShowTransferRequest{Id: c.transferred(t, listed.GetNumber(), sealed.GetNumber())})
	fixture.Must(t, err)
	for i, want := range []string{"", "undeclared seal_signature"} {
		var codes []string
		for _, f := range x.GetRecords()[i].GetFindings() {
			if strings.Contains(f.GetChinese(), "第二十一条") {
				codes = append(codes, f.GetCode())
			}
		}
		if strings.Join(codes, " ") != want {
			t.Errorf("record %d has %v; want %q", i, codes, want)
		}
	}
	export := &receivedExport{receivedFile{ctx: officer}}
	fixture.Must(t, s.Export(&nodepb.ExportTransferRequest{Id: x.GetId(), Layout: "bag"}, export))
	for _, want := range []string{"政府信息公开情况,密级变更情况\n", ",主动公开,从未定密\n", ",依申请公开,2011年已解密\n", "<政府信息公开情况>主动公开<", "2001,永久,,", "2001,永久,限制,控制,", string(ofd)} {
		if !strings.Contains(export.String(), want) {
			t.Errorf("the export lacks %.40q", want)
		}
	}
	// A has no opening opinion, and the sealed file no 密级变更情况. B was declassified, which makes its opinion CONTROLLED.
	if n, err := s.Count(officer, func(int64) bool { return true }); err != nil || n != (transfer.Counts{Items: 3, Undeclared: 2, Sealed: 1}) {
		t.Errorf("without an opening opinion: %+v, %v", n, err)
	}
}

func TestOnlyOpenedItemsArePublished(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	officer, s := c.Caller(t, "registrar", identity.Registrar), opening.Server{Service: c.services.Openings}
	const number = "11010519491231002X"
	aged := time.Now().In(beijing.Zone).AddDate(-25, 0, 0)
	rec := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限,密级\nA,=章程<b>,甲科,19900305,永久,\nB,名册" + number + ",甲科," + aged.AddDate(0, 0, -3).Format("20060102") + ",永久,\n" +
			"C,规划,甲科," + aged.AddDate(0, 0, 3).Format("20060102") + ",永久,\nD,报价,甲科,19900305,永久,商业秘密\n",
		"A.txt": "一", "B.txt": "二", "C.txt": "三", "D.txt": "四",
	})
	c.ListItems(t)
	list := func(state string, want int) (items []*nodepb.ReviewedItem) {
		t.Helper()
		_, failed := s.Job().Run(t.Context())
		due, _ := s.Due(time.Now(), time.Now())
		r, err := s.List(officer, &nodepb.ListOpeningsRequest{State: state})
		if err = errors.Join(err, failed); err != nil || len(r.GetItems()) != want || state == "due" && len(due) != min(want, 1) {
			t.Fatalf("%s: %v, %v, reminders %v; want %d", state, r, err, due, want)
		}
		for _, x := range r.GetItems() {
			items = append(items, x.GetItem())
		}
		return items
	}
	published := func(titles ...string) {
		t.Helper()
		file := &receivedFile{ctx: officer}
		fixture.Must(t, s.Publish(&nodepb.PublishCatalogueRequest{Fields: []string{"title"}}, file))
		z, err := zip.NewReader(bytes.NewReader(file.Bytes()), int64(file.Len()))
		fixture.Must(t, err)
		page, _ := fs.ReadFile(z, "index.html")
		workbook, _ := fs.ReadFile(z, "catalogue.xlsx")
		book, err := excelize.OpenReader(bytes.NewReader(workbook))
		fixture.Must(t, err)
		defer book.Close()
		rows, _ := book.GetRows("Sheet1")
		if !slices.Equal(slices.Concat(rows[1:]...), titles) || bytes.Count(page, []byte("<td>")) != len(titles) || bytes.Contains(page, []byte("<b>")) {
			t.Errorf("published %q and %s; want %q", rows, page, titles)
		}
	}
	open := func(items ...*nodepb.ReviewedItem) error {
		_, err := s.Decide(officer, &nodepb.DecideOpeningRequest{Items: items, Decision: "opened", Reason: "期满"})
		return err
	}
	list("", 0)
	c.transferred(t, rec.GetNumber())
	due := list("due", 2)
	list("early", 1)
	published()
	if !slices.Contains(due[1].GetWarnings(), "personal_catalogue") {
		t.Errorf("no warning of the identity number: %v", due[1])
	}
	for _, blind := range []*nodepb.ReviewedItem{{Id: due[1].GetId(), Title: due[1].GetTitle()}, {Id: servicetest.ItemID(rec, 4)}, {Id: rec.GetNumber()}} {
		if err := open(blind); !errors.Is(err, rpc.ErrState) {
			t.Errorf("opening %v: %v", blind, err)
		}
	}
	unsigned := ledger.AboutRecord(rec)
	fixture.Must(t, c.base.Outbox.Fill(unsigned, life.OpeningDecided, map[string]string{"decision": `{"state":"opened","items":[3]}`}))
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: unsigned}})
	fixture.Must(t, open(due...))
	c.Rotate(t)
	list("due", 0)
	published("=章程<b>", "名册****")

	_, err := s.Withdraw(officer, &nodepb.WithdrawOpeningRequest{Ids: []string{due[1].GetId()}, Reason: "涉及隐私"})
	fixture.Must(t, err)
	if err := open(due[1]); !errors.Is(err, rpc.ErrState) {
		t.Errorf("a decision that was prepared before the withdrawal: %v", err)
	}
	published("=章程<b>")
	c.block(t, rec.GetNumber())
	published()
}
