package integration

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
	"google.golang.org/grpc"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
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

func TestOnlyOpenedItemsArePublished(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	officer, s := c.Caller(t, "registrar", identity.Registrar), opening.Server{Service: c.Openings}
	const number = "11010519491231002X"
	aged := time.Now().In(beijing.Zone).AddDate(-25, 0, 0)
	rec := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限,密级\nA,=章程<b>,某甲３３０１０６　５５０３１２　０４１,19900305,永久,\nB,名册" + number + ",甲科," + aged.AddDate(0, 0, -3).Format("20060102") + ",永久,\n" +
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
	published := func(field string, titles ...string) {
		t.Helper()
		file := &receivedFile{ctx: officer}
		fixture.Must(t, s.Publish(&nodepb.PublishCatalogueRequest{Fields: []string{field}}, file))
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
		searched, _ := fs.ReadFile(z, "rows.js")
		var cells [][]string
		fixture.Must(t, json.Unmarshal(bytes.TrimSuffix(bytes.TrimPrefix(searched, []byte("addRows(")), []byte(");\n")), &cells))
		if !slices.Equal(slices.Concat(cells...), titles) || cells == nil {
			t.Errorf("the search has %s; want %q", searched, titles)
		}
	}
	open := func(items ...*nodepb.ReviewedItem) error {
		_, err := s.Decide(officer, &nodepb.DecideOpeningRequest{Items: items, Decision: "opened", Reason: "期满"})
		return err
	}
	list("", 0)
	c.Transferred(t, rec.GetNumber())
	due := list("due", 2)
	list("early", 1)
	published("title")
	for _, x := range due {
		if !slices.Contains(x.GetWarnings(), "personal_catalogue") {
			t.Errorf("no warning of the identity number: %v", x)
		}
	}
	for _, blind := range []*nodepb.ReviewedItem{{Id: due[1].GetId(), Title: due[1].GetTitle()}, {Id: servicetest.ItemID(rec, 4)}, {Id: rec.GetNumber()}} {
		if err := open(blind); !errors.Is(err, rpc.ErrState) {
			t.Errorf("opening %v: %v", blind, err)
		}
	}
	decide := func(ctx context.Context, decision, reason string) error {
		return errorOf(s.Decide(ctx, &nodepb.DecideOpeningRequest{Items: due, Decision: decision, Reason: reason}))
	}
	withdrawal := &nodepb.WithdrawOpeningRequest{Ids: []string{due[0].GetId()}, Reason: "涉及隐私"}
	wantErrors(t, []refusal{
		{"an unknown decision", decide(officer, "maybe", "期满"), rpc.ErrInvalid},
		{"a decision without a reason", decide(officer, "opened", " "), rpc.ErrInvalid},
		{"a decision on no item", open(), rpc.ErrInvalid},
		{"a decision by another centre", decide(officerOf(t, "330100"), "opened", "期满"), rpc.ErrDenied},
		{"the withdrawal of what is not open", errorOf(s.Withdraw(officer, withdrawal)), rpc.ErrState},
	})
	unsigned := ledger.AboutRecord(rec)
	fixture.Must(t, c.Outbox.Fill(unsigned, life.OpeningDecided, map[string]string{"decision": `{"state":"opened","items":[3]}`}))
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: unsigned}})
	fixture.Must(t, open(due...))
	c.Rotate(t)
	list("due", 0)
	published("title", "=章程<b>", "名册****")
	published("author", "某甲****", "甲科")

	_, err := s.Withdraw(officer, &nodepb.WithdrawOpeningRequest{Ids: []string{due[1].GetId()}, Reason: "涉及隐私"})
	fixture.Must(t, err)
	if err := open(due[1]); !errors.Is(err, rpc.ErrState) {
		t.Errorf("a decision that was prepared before the withdrawal: %v", err)
	}
	published("title", "=章程<b>")

	// A corrected item stays opened, and is left out of a catalogue with the corrected field until its review.
	first := due[0].GetId()
	c.Corrected(t, first, "题名=条例")
	published("title")
	published("author", "某甲****")
	list("opened", 1)
	seen := list("due", 1)
	c.Corrected(t, first, "责任者=乙科")
	if err := open(seen...); !errors.Is(err, rpc.ErrState) {
		t.Errorf("a decision that was prepared before the correction: %v", err)
	}
	fixture.Must(t, open(list("due", 1)...))
	list("due", 0)
	published("title", "条例")

	c.Corrected(t, first, "密级=内部")
	published("title")
	fixture.Must(t, open(list("due", 1)...))
	published("title", "条例")

	c.Block(t, rec.GetNumber())
	published("title")
}
