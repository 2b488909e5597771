package integration

import (
	"context"
	"crypto/ed25519"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

const unitID = "330000/unit"

// savedBacklog is the file in which the service keeps what a unit has yet to transfer.
type savedBacklog struct {
	Basis struct {
		LogSize  uint64         `json:"log_size"`
		LogRoot  string         `json:"log_root"`
		Assigned uint64         `json:"assigned"`
		Kept     string         `json:"kept"`
		Level    registry.Level `json:"level"`
		LeftOut  bool           `json:"left_out"`
		Sources  bool           `json:"sources"`
	} `json:"basis"`
	Next    uint64     `json:"next"`
	Waiting [][4]int64 `json:"waiting"`
}

func TestBacklogOutlivesARestart(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	const many = 256 // a smaller backlog is not saved
	c := servicetest.NewCentre(t)
	c.BeginLog(t)
	sealed, err := c.Keys.SealHidden(c.Ledger.State(), keyring.Hidden{})
	must(t, err)
	for _, id := range []string{"one", "two"} { // records without files, which take far less time to register
		r := fixture.Registration("330000", digest.Of([]byte(id)).Bytes(), many/2)
		for _, rec := range r.GetRecords() {
			rec.Sealed = sealed
		}
		r.RegistrantSignature = ed25519.Sign(c.Unit, registry.SubmissionStatement(r.GetSubmission()))
		c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: r}})
	}
	c.AgreeOnCustody(t, registry.CustodyAtRegistration)
	_, err = c.Catalogue.CatchUp(t.Context(), c.Ledger.State())
	must(t, err)
	dueAfterStart := func() *nodepb.DueForTransferReply {
		t.Helper()
		c.RewireServices(t)
		officer := c.Caller(t, "registrar", identity.Registrar)
		due, err := transfer.Server{Service: c.Transfers}.Due(officer, &nodepb.DueForTransferRequest{Unit: unitID})
		must(t, err)
		return due
	}
	due := dueAfterStart()
	var saved savedBacklog
	name := digest.Of([]byte(unitID)).Hex()
	must(t, datadir.LoadProgress(c.Config, c.Log, "backlog", name, &saved))
	if due.GetTotal() != many || len(saved.Waiting) != many || saved.Next != uint64(saved.Waiting[many-1][0])+1 {
		t.Fatalf("%d records are due, and the file has %+v; want %d, and the position after the last", due.GetTotal(), saved, many)
	}
	if again := dueAfterStart(); !proto.Equal(again, due) {
		t.Errorf("after a restart: %v; want %v", again, due)
	}

	saved.Waiting = saved.Waiting[:2] // which shows whether the file or the catalogue is read
	must(t, datadir.SaveProgress(c.Config, "backlog", name, saved))
	if got := dueAfterStart().GetTotal(); got != 2 {
		t.Errorf("%d records are due after a restart; want the two in the file", got)
	}
	saved.Basis.Assigned++
	must(t, datadir.SaveProgress(c.Config, "backlog", name, saved))
	if got := dueAfterStart().GetTotal(); got != many {
		t.Errorf("%d records are due after an assignment; want all %d read again", got, many)
	}
}

func TestTransferRefusesStepsOutOfTurn(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	number := c.RegisteredRecords(t, "one")[0].GetNumber()
	s, officer := transfer.Server{Service: c.Transfers}, c.Caller(t, "registrar", identity.Registrar)
	unit, other := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "other", identity.Registrant)
	open := &nodepb.OpenTransferRequest{Unit: unitID, Numbers: []string{number}}
	wantSaid(t, errorOf(s.Open(officer, open)), "no agreement on central custody")
	c.AgreeOnCustody(t, registry.CustodyAtRegistration)
	x, err := s.Open(officer, open)
	must(t, err)
	id := x.GetId()
	sign := func(ctx context.Context) error {
		signature := ed25519.Sign(c.Unit, registry.TransferStatement(x.GetRegistered()))
		return errorOf(s.Sign(ctx, &nodepb.SignTransferRequest{Id: id, Signature: signature}))
	}
	accept := func(statement string) error {
		return errorOf(s.Accept(officer, &nodepb.AcceptTransferRequest{Id: id, Unit: unitID, Count: 1, Statement: statement}))
	}
	wantSaid(t, errorOf(s.Open(officer, open)), "is in transfer")
	wantErrors(t, []refusal{{"a signature before the opinion", sign(unit), registry.ErrTransferState}})
	opinion := &nodepb.OpeningOpinionRequest{Id: id, Opening: intake.OpeningOpen, Controlled: []string{number}}
	wantSaid(t, errorOf(s.Opinion(unit, opinion)), "needs its reason")
	opinion.Reason = "个人信息"
	must(t, errorOf(s.Opinion(unit, opinion)), errorOf(s.Job().Run(t.Context())))
	x, err = s.Show(unit, &nodepb.ShowTransferRequest{Id: id})
	must(t, err)

	wantErrors(t, []refusal{
		{"another unit looks", errorOf(s.Show(other, &nodepb.ShowTransferRequest{Id: id})), rpc.ErrNotFound},
		{"another unit signs", sign(other), rpc.ErrNotFound},
		{"another unit gives an opinion", errorOf(s.Opinion(other, opinion)), rpc.ErrNotFound},
		{"another unit withdraws", errorOf(s.Withdraw(other, &nodepb.WithdrawTransferRequest{Id: id, Reason: "x"})), rpc.ErrNotFound},
		{"another unit prints the form", errorOf(s.Form(other, &nodepb.TransferFormRequest{Id: id})), rpc.ErrNotFound},
		{"another unit asks what is due", errorOf(s.Due(other, &nodepb.DueForTransferRequest{Unit: unitID})), rpc.ErrNotFound},
		{"an acceptance before the signature", accept(x.GetStatement()), registry.ErrTransferState},
	})
	for ctx, want := range map[context.Context]int{unit: 1, other: 0} {
		list, errList := s.List(ctx, &nodepb.ListTransfersRequest{})
		due, err := s.DueSteps(ctx)
		if must(t, errList, err); len(list.GetTransfers()) != want || len(due) != want {
			t.Errorf("%s sees %v, and is reminded of %v; want %d", rpc.CallerOf(ctx).Subject, list, due, want)
		}
	}

	must(t, sign(unit))
	export := s.Export(&nodepb.ExportTransferRequest{Id: id, Layout: "bag"}, &receivedExport{receivedFile{ctx: officer}})
	wantErrors(t, []refusal{{"an export before the acceptance", export, registry.ErrTransferState}})
	wantSaid(t, accept("00"), "has changed")
	must(t, accept(x.GetStatement()))
}

type receivedExport struct{ receivedFile }

func (r *receivedExport) Send(p *nodepb.ExportTransferReply) error {
	return r.receivedFile.Send(&nodepb.FilePiece{Data: p.GetData()})
}

func TestTransferCarriesWhatArticle21Asks(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	officer, s := c.Caller(t, "custodian", identity.Custodian), transfer.Server{Service: c.Transfers}
	ofd, _, err := structuretest.SealedOFD("某局", nil)
	fixture.Must(t, err)
	c.RealReports = true
	listed := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限,政府信息公开情况,密级变更情况,文件名\nA,章程,某局,20010305,永久,主动公开,从未定密,甲.txt\nB,纪要,某局,20010305,永久,,2011年已解密,乙.txt\n", "甲.txt": "一", "乙.txt": "二",
	})
	sealed := c.Delivered(t, intake.Record{Title: "公文"}, map[string]string{"公文.ofd": string(ofd)})
	c.ListItems(t)
	x, err := s.Show(officer, &nodepb.ShowTransferRequest{Id: c.Transferred(t, listed.GetNumber(), sealed.GetNumber())})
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
