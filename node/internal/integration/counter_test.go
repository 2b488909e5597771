package integration

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// counter is a centre that holds four items: an opened one of four pages in three files, an opened text, a closed one and a trade secret.
type counter struct {
	*testCentre
	t                  *testing.T
	record             *registrypb.Record
	officer, colleague context.Context
	uses               retrieval.UsesServer
	openings           opening.Server
}

func newCounter(t *testing.T) *counter {
	var scan bytes.Buffer
	must(t, png.Encode(&scan, image.NewGray(image.Rect(0, 0, 40, 80))))
	c := &counter{testCentre: newTestCentre(t), t: t}
	c.record = c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv":        "档号,题名,日期,保管期限,密级\nZ1-1001,章程,19900305,永久,\nZ1-1002,名册,19900305,永久,\nZ1-1003,处分,19900305,永久,\nZ1-1004,报价,19900305,永久,商业秘密\n",
		"Z1-1001/1.png": scan.String(), "Z1-1001/2.pdf": string(structuretest.TextPDF("海塘", "海塘水闸")), "Z1-1001/10.txt": "渡口",
		"Z1-1002.txt": "二", "Z1-1003.txt": "三", "Z1-1004.txt": "四",
	})
	c.ListItems(t)
	c.Indexed(t, c.Search)
	c.Transferred(t, c.record.GetNumber())
	c.officer, c.colleague = c.staffMember(t, "wang", identity.Custodian), c.staffMember(t, "zhao", identity.Registrar)
	c.uses, c.openings = retrieval.UsesServer{Service: c.Retrieval}, opening.Server{Service: c.Openings}
	must(t, c.open(1), c.open(2))
	return c
}

func (c *counter) id(ordinal int) string { return servicetest.ItemID(c.record, ordinal) }

func (c *counter) open(ordinal int) error {
	listed, err := c.openings.List(c.officer, &nodepb.ListOpeningsRequest{Ids: []string{c.id(ordinal)}})
	must(c.t, err)
	reviewed := []*nodepb.ReviewedItem{listed.GetItems()[0].GetItem()}
	return errorOf(c.openings.Decide(c.officer, &nodepb.DecideOpeningRequest{Items: reviewed, Decision: "opened", Reason: "期满"}))
}

func (c *counter) stop(ordinal int) (pending bool) {
	r, err := c.openings.Withdraw(c.colleague, &nodepb.WithdrawOpeningRequest{Ids: []string{c.id(ordinal)}, Reason: "隐私"})
	must(c.t, err)
	return r.GetPending()
}

func (c *counter) serveAs(id, reader string, ordinals ...int) (*nodepb.Use, error) {
	req := &nodepb.ServeReaderRequest{Id: id, Recipient: reader, Purpose: "编修"}
	for _, ordinal := range ordinals {
		req.Items = append(req.Items, c.id(ordinal))
	}
	return retrieval.ReadersServer{Service: c.Retrieval}.Serve(c.officer, req)
}

func (c *counter) serve(reader string, ordinals ...int) *nodepb.Use {
	c.t.Helper()
	u, err := c.serveAs(use.NewID(time.Now()), reader, ordinals...)
	must(c.t, err)
	return u
}

func (c *counter) page(ordinal int, req *nodepb.RecordPageRequest) (*nodepb.FilePageReply, error) {
	req.Number, req.Item = c.record.GetNumber(), c.id(ordinal)
	return c.Viewer.RecordPage(c.officer, req)
}

// listed returns the readers of a list, which it reads one by one. Those that the registry lacks have a star.
func (c *counter) listed(req *nodepb.ListUsesRequest) string {
	var readers []string
	req.Limit = 1
	for range 20 {
		r, err := c.uses.List(c.officer, req)
		must(c.t, err)
		for _, u := range r.GetUses() {
			readers = append(readers, u.GetRequest().GetRecipient()+map[bool]string{true: "*"}[u.GetPending()]+strings.Join(u.GetItemCodes(), ","))
		}
		if req.After = r.GetNextAfter(); req.GetAfter() == "" {
			break
		}
	}
	slices.Sort(readers)
	return strings.Join(readers, " ")
}

func TestAnItemReadsAsOneDocument(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newCounter(t)
	for want, req := range map[string]*nodepb.RecordPageRequest{
		"1/4 1.png": {}, "3/4 2.pdf": {Page: 3}, "4/4 10.txt": {Page: 4}, "5/4 no-page": {Page: 5},
		"2/4 2.pdf page": {Find: "海塘"}, "3/4 2.pdf page": {Find: "海塘 水閘"}, "4/4 10.txt page": {Find: "渡口"}, "1/4 1.png nothing": {Find: "泵站"},
	} {
		r, err := c.page(1, req)
		must(t, err)
		got := fmt.Sprintf("%d/%d %s%s %s", r.GetPage(), r.GetPages(), strings.TrimPrefix(r.GetPath(), "Z1-1001/"), r.GetProblem(), r.GetFound())
		wantEqual(t, req.String(), strings.TrimSpace(got), want)
	}

	served, waiting := c.serve("读者", 1).GetId(), c.serve("读者", 3).GetId()
	copied, err := c.page(1, &nodepb.RecordPageRequest{Use: served, Copy: true, Rotation: 90})
	must(t, err)
	size, err := jpeg.DecodeConfig(bytes.NewReader(copied.GetJpeg()))
	if err != nil || size.Width != 2*size.Height || copied.GetCopy().GetRecipient() != "读者" {
		t.Errorf("the copy has %d×%d pixels and %v, %v; want it turned, without a strip, for the reader", size.Width, size.Height, copied.GetCopy(), err)
	}
	if views := c.views(t); len(views) != 8 || !strings.HasSuffix(views[7], " use "+served+" item "+c.id(1)+" item-page 1 copy") {
		t.Errorf("the audit log has %q; want each page that was drawn, and the copy last", views)
	}

	wantErrors(t, []refusal{
		{"a trade secret", errorOf(c.page(4, &nodepb.RecordPageRequest{Find: "四"})), rpc.ErrDenied},
		{"its number of pages", errorOf(c.page(4, &nodepb.RecordPageRequest{Page: 9})), rpc.ErrDenied},
		{"an odd angle", errorOf(c.page(1, &nodepb.RecordPageRequest{Rotation: 45})), rpc.ErrInvalid},
		{"a copy for nobody", errorOf(c.page(1, &nodepb.RecordPageRequest{Copy: true})), rpc.ErrInvalid},
		{"a copy of another item", errorOf(c.page(2, &nodepb.RecordPageRequest{Use: served, Copy: true})), rpc.ErrDenied},
		{"a copy before the approval", errorOf(c.page(3, &nodepb.RecordPageRequest{Use: waiting, Copy: true})), rpc.ErrDenied},
	})
}

func TestADocumentHasOnlyItsOwnPagesOfAVolume(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importVolume(t, volumePDF())
	h.ListItems(t)
	h.Indexed(t, h.Search)
	ids, err := h.Search.ByCode(h.ctx, "J012-001-005-002")
	must(t, err)

	for words, want := range map[string]string{"堤防": "2/2 page", "海塘": "1/2 nothing"} {
		r, err := h.Viewer.RecordPage(h.ctx, &nodepb.RecordPageRequest{Number: ids[0][:len(ids[0])-len("-0002")], Item: ids[0], Find: words})
		must(t, err)
		wantEqual(t, words, fmt.Sprint(r.GetPage(), "/", r.GetPages(), " ", r.GetFound()), want)
	}
}

func TestACopyHasANewScanOnceThatIsOpened(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newScanning(t)
	c.open(c.id(1))
	u, err := retrieval.ReadersServer{Service: c.Retrieval}.Serve(c.staff, &nodepb.ServeReaderRequest{
		Id: use.NewID(time.Now()), Items: []string{c.id(1)}, Recipient: "读者", Purpose: "查考",
	})
	must(t, err)
	scan := c.scan("新")
	page := func(request string) string {
		r, err := c.Viewer.RecordPage(c.staff, &nodepb.RecordPageRequest{Number: c.rec.GetNumber(), Item: c.id(1), Use: request, Copy: request != ""})
		if err != nil {
			return rpc.ReasonOf(err)
		}
		return fmt.Sprint(filepath.Base(r.GetPath()), " ", r.GetPages(), slices.Contains(r.GetNotes(), "scan-omitted"))
	}

	wantEqual(t, "for staff", page(""), "新.txt 1 false")
	wantEqual(t, "for the reader", page(u.GetId()), "DENIED")
	c.open(servicetest.ItemID(scan, 1))
	wantEqual(t, "after its review", page(u.GetId()), "新.txt 1 false")
}

func TestACopyOfASharedFileTakesAllItsItems(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,文件名\nZ1-1,章程,a.txt\nZ1-2,名册,a.txt\n", "a.txt": "一",
	})
	c.ListItems(t)
	c.Transferred(t, rec.GetNumber())
	officer, ids := c.Caller(t, "zhao", identity.Registrar), []string{servicetest.ItemID(rec, 1), servicetest.ItemID(rec, 2)}

	for named, want := range map[int]string{1: "DENIED", 2: "1/1"} {
		request := c.Approved(t, officer, &nodepb.UseRequest{
			Id: use.NewID(time.Now()), Selection: &nodepb.Selection{Items: ids[:named]}, Recipient: "读者", Purpose: "查考", Basis: "介绍信",
		})
		got := outcomeOf(c.Viewer.RecordPage(officer, &nodepb.RecordPageRequest{Number: rec.GetNumber(), Item: ids[0], Use: request, Copy: true}))
		wantEqual(t, fmt.Sprint("a request for ", named), got, want)
	}
}

func TestTheRegisterOfReaders(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newCounter(t)
	first := time.UnixMilli(c.serve("Li Ming", 1, 2).GetRequestedAtMillis()).In(beijing.Zone)
	c.serve("ＬＩ ming", 2)
	c.serve("Wu", 2)
	c.serve("Xu", 3) // it waits
	c.Approved(t, c.Caller(t, "unit", identity.Registrant), c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{c.record.GetNumber()}}))

	wantEqual(t, "a name", c.listed(&nodepb.ListUsesRequest{Text: "liming 编修"}), "Li Ming ＬＩ ming")
	wantEqual(t, "a code", c.listed(&nodepb.ListUsesRequest{Text: "z1-1001", WithCodes: true}), "Li MingZ1-1001,Z1-1002")
	wantEqual(t, "the year before", c.listed(&nodepb.ListUsesRequest{Year: uint32(first.Year() - 1)}), "")
	if first.YearDay() != time.Now().In(beijing.Zone).YearDay() {
		t.Skip("the totals are by day, and midnight has passed")
	}

	for ctx, want := range map[context.Context]string{c.officer: "3 3 1", c.Caller(t, "unit", identity.Registrant): "1 0 1"} {
		r, err := c.uses.List(ctx, &nodepb.ListUsesRequest{Year: uint32(first.Year()), Limit: 1})
		must(t, err)
		wantEqual(t, "visits, items and uncounted requests", fmt.Sprint(r.GetTotals().GetVisits(), r.GetTotals().GetItems(), r.GetTotals().GetUncountedRequests()), want)
	}
}

// regainQuorum starts Raft again and registers what waits in the outbox. The services keep the ledger without a quorum, and read the same state.
func (c *counter) regainQuorum() {
	_, outbox := c.restartLedger()
	must(c.t, outbox.Flush(c.t.Context()))
}

// restartLedger returns a ledger with a quorum, and its outbox, which knows only what is on disk.
func (c *counter) restartLedger() (*ledger.Ledger, *ledger.Outbox) {
	raft := fixture.SoleVoter(c.t, c.Config.Path("raft"), c.ServerID, c.FSM)
	l := ledger.New(raft, c.FSM, nil, c.ServerID, nil, c.Log)
	fixture.RunUntilEnd(c.t, l.Run)
	fixture.AwaitLead(c.t, raft)

	c.FSM.Restrict(nil)
	seal := func(h keyring.Hidden) ([]byte, error) { return c.Keys.SealHidden(l.State(), h) }
	outbox := ledger.NewOutbox(datadir.Outbox.Path(c.Config), c.Config.Centre, l, seal, c.Log)
	must(c.t, outbox.LoadRestrictions())
	return l, outbox
}

func TestTheCounterNeedsNoQuorum(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newCounter(t)
	before, approved := c.serve("A", 2), c.serve("B", 3)
	must(t, errorOf(c.uses.Decide(c.colleague, &nodepb.DecideUseRequest{Id: approved.GetId(), Approve: true})), c.Raft.Close())

	served, stopped := c.serve("C", 2), c.serve("D", 1)
	for _, u := range []*nodepb.Use{before, served, served, served} {
		got, err := c.getItems(c.officer, u.GetId())
		must(t, err)
		wantEqual(t, "the files", got, "Z1-1002.txt=二")
	}
	must(t, errorOf(c.page(1, &nodepb.RecordPageRequest{Use: stopped.GetId(), Copy: true})))
	if !c.stop(1) || c.open(1) == nil || errorOf(c.getItems(c.officer, approved.GetId())) != nil {
		t.Error("want the stop to be pending, no opening, and the approved item without a quorum")
	}

	refusals := func() {
		t.Helper()
		wantErrors(t, []refusal{
			{"the same form again", errorOf(c.serveAs(served.GetId(), "C", 2)), nil},
			{"a fourth download", errorOf(c.getItems(c.officer, served.GetId())), registry.ErrUseSpent},
			{"another reader under its ID", errorOf(c.serveAs(served.GetId(), "E", 2)), rpc.ErrState},
			{"its files", errorOf(c.getItems(c.officer, stopped.GetId())), rpc.ErrDenied},
			{"a copy of it", errorOf(c.page(1, &nodepb.RecordPageRequest{Use: stopped.GetId(), Copy: true})), rpc.ErrDenied},
		})
	}
	refusals()
	wantEqual(t, "the list", c.listed(&nodepb.ListUsesRequest{}), "A B C* D*")

	c.regainQuorum()
	must(t, os.Remove(datadir.Outbox.Path(c.Config))) // which is empty
	refusals()
	wantEqual(t, "the registry's list", c.listed(&nodepb.ListUsesRequest{}), "A B C D")
	late, err := c.uses.Show(c.officer, &nodepb.ShowUseRequest{Id: served.GetId()})
	if err != nil || len(late.GetRestores()) != 3 || late.GetRequestedAtMillis() != served.GetRequestedAtMillis() || late.GetUntilMillis() != served.GetUntilMillis() {
		t.Errorf("the registered request = %v, %v; want three restores, and the times of %v", late, err, served)
	}
}

func TestADamagedWithdrawalStaysInForce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newCounter(t)
	decide := func(u *nodepb.Use, approve bool) {
		must(t, errorOf(c.uses.Decide(c.colleague, &nodepb.DecideUseRequest{Id: u.GetId(), Approve: approve, Reason: "复核"})))
	}
	registered := c.serve("A", 3)
	decide(registered, true)
	must(t, c.Raft.Close())
	waiting := c.serve("B", 3)
	decide(waiting, true)

	both := []*nodepb.Use{registered, waiting}
	for _, u := range both {
		decide(u, false)
		files, err := filepath.Glob(datadir.Outbox.Path(c.Config, "*-"+u.GetId()+".use"))
		must(t, err, os.WriteFile(files[len(files)-1], []byte("damaged"), 0o600))
	}
	wantRefused := func(when string) {
		for _, u := range both {
			v, err := c.uses.Show(c.officer, &nodepb.ShowUseRequest{Id: u.GetId()})
			if must(t, err); v.GetState() != "refused" || errorOf(c.getItems(c.officer, u.GetId())) == nil {
				t.Errorf("%s, the request of %s is %s; want it refused, and no files", when, v.GetRequest().GetRecipient(), v.GetState())
			}
		}
	}
	wantRefused("without a quorum")

	c.regainQuorum()
	must(t, os.RemoveAll(datadir.Outbox.Path(c.Config)))
	wantRefused("in the registry")
}

func TestTheOutboxAfterALongOutage(t *testing.T) {
	t.Parallel()
	c := newCounter(t)
	waiting, long := c.serve("A", 3), time.Now().AddDate(0, 0, -40).UnixMilli()
	must(t, c.Raft.Close())
	c.serve("B", 2)
	c.stop(1)

	// B's request becomes one of 40 days ago, under the ID of A's. The stop's file is damaged.
	kept, _, err := c.Base.Outbox.PendingUses()
	must(t, err)
	u := kept[0]
	u.Id, err = hex.DecodeString(waiting.GetId())
	must(t, err)
	u.ExpiresAtMillis, u.Decision.UntilMillis = long+1, long+1
	u.Decision.Sealed, err = c.Keys.SealHidden(c.Ledger.State(), keyring.Hidden{Fields: map[string]string{"opened": "yes", "served_at": fmt.Sprint(long)}})
	must(t, err)
	files, err := filepath.Glob(filepath.Join(datadir.Outbox.Path(c.Config), "*"))
	must(t, err)
	for _, file := range files {
		must(t, os.WriteFile(file, []byte("damaged"), 0o600))
	}
	restore := &registrypb.Restore{Id: ledger.NewDatedID(time.Now()), Centre: u.GetCentre(), Use: u.GetId(), Order: u.GetRequest(), BeganAtMillis: long}
	must(t, c.Base.Outbox.KeepUse(u), c.Base.Outbox.Restore(restore))

	c.regainQuorum()
	r, err := c.uses.List(c.officer, &nodepb.ListUsesRequest{})
	must(t, err, errorOf(c.Ledger.State().Restore(u.GetCentre(), restore.GetId())))
	states := map[string]string{}
	for _, u := range r.GetUses() {
		states[u.GetRequest().GetRecipient()] = fmt.Sprint(u.GetState(), " ", u.GetRequestedAtMillis() == long)
	}
	wantEqual(t, "the requests", fmt.Sprint(states), "map[A:open false B:expired true]")
	if opened, err := c.Openings.Opened(t.Context(), c.record); err != nil || len(opened) > 0 {
		t.Errorf("after a damaged stop, %v are opened, %v; want none", opened, err)
	}
}
