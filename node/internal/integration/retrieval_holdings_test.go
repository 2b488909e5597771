package integration

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/succession"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// staffMember makes an account, and returns the context of its calls.
func (c *testCentre) staffMember(t *testing.T, name string, role identity.Role) context.Context {
	t.Helper()
	must(t, errorOf(c.Accounts.Assign(account.Assignment{Name: name, Role: role}, time.Now())))
	return c.Caller(t, name, role)
}

func withLimits(ctx context.Context, limits identity.Limits) context.Context {
	p := rpc.CallerOf(ctx)
	p.Limits = limits
	return rpc.WithCaller(ctx, p)
}

// viewOf gives the outcome of a view, and what the list of files has said of it.
func (c *testCentre) viewOf(ctx context.Context, number, path string) string {
	got := outcomeOf(c.Viewer.RecordPage(ctx, &nodepb.RecordPageRequest{Number: number, Path: path}))
	list, _ := c.Viewer.RecordFiles(ctx, &nodepb.RecordFilesRequest{Number: number, Text: path})
	for _, f := range list.GetFiles() {
		if f.GetPath() == path {
			got += " " + f.GetClosed()
		}
	}
	return strings.TrimSpace(got)
}

func TestStaffViewTheHoldingsAndNothingElse(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(0))
	c.RealReports = true
	registrar, custodian := c.Caller(t, "zhao", identity.Registrar), c.Caller(t, "wang", identity.Custodian)
	d := servicetest.NewItemDisposal(t, c.Centre)
	otherYear, packed := strings.NewReplacer("2024", "2023").Replace, map[string]string{}
	for path, content := range servicetest.CataloguedDelivery() {
		packed[otherYear(path)] = otherYear(content)
	}
	table, zipped := d.Listed("table", servicetest.CataloguedDelivery()), d.Listed("table+zip", servicetest.Zipped(t, packed))
	secret := d.Listed("", map[string]string{"a.txt": "配方"}, intake.Element{Name: "密级", Value: "商业秘密"})
	mixed, blocked := d.Listed("table", servicetest.MixedDelivery()), d.Listed("", map[string]string{"a.txt": "误收"})
	backedUp := d.Listed("", map[string]string{"a.txt": "备份"})
	const open, closed = "Z109-WS·2024·Y-0001.txt", "Z109-WS·2024·D10-0003.txt"
	check := func(name string, ctx context.Context, rec *registrypb.Record, path, want string) {
		t.Helper()
		if got := c.viewOf(ctx, rec.GetNumber(), path); got != want {
			t.Errorf("%s: %s; want %s", name, got, want)
		}
	}
	check("before the transfer", custodian, table, open, "DENIED request")
	c.Transferred(t, table.GetNumber(), zipped.GetNumber(), secret.GetNumber(), mixed.GetNumber(), blocked.GetNumber())
	check("a registrar", registrar, table, open, "1/1")
	check("a custodian, inside a container", custodian, zipped, "移交.zip/"+otherYear(open), "1/1")
	views := c.views(t)
	if len(views) != 2 || !strings.HasPrefix(views[0], "zhao ") || !strings.HasSuffix(views[0], " item "+servicetest.ItemID(table, 1)) {
		t.Errorf("the audit log has %q; want two views with person and item", views)
	}
	c.Block(t, blocked.GetNumber())
	d.Destroy(servicetest.ItemID(mixed, 3))
	check("only backed up", custodian, backedUp, "a.txt", "DENIED request")
	check("a secret row", custodian, table, closed, "DENIED trade-secret")
	check("a secret row in a container", custodian, zipped, "移交.zip/"+otherYear(closed), "DENIED trade-secret")
	check("that container", custodian, zipped, "移交.zip", "DENIED trade-secret")
	check("the catalogue with that row", custodian, table, "目录.csv", "DENIED request")
	check("a secret record", registrar, secret, "a.txt", "DENIED trade-secret")
	check("a blocked record", custodian, blocked, "a.txt", rpc.ReasonOf(registry.ErrBlocked))
	check("a destroyed item", custodian, mixed, "通知.txt", rpc.ReasonOf(registry.ErrItemDestroyed)+" unavailable")
	check("other units' officer", withLimits(custodian, identity.Limits{Units: []string{"330000/other"}}), table, open, "DENIED")
	check("another centre", officerOf(t, "340000"), table, open, "DENIED")
	check("the unit that has transferred it", c.Caller(t, "unit", identity.Registrant), table, open, "DENIED request")
	if got := c.views(t); len(got) != 2 {
		t.Errorf("refusals were logged as views: %q", got)
	}
	for _, method := range []string{"Viewer/RecordPage", "Readers/Check", "Readers/Serve", "Items/Get"} {
		if access.Of(access.Full(method)).Has(access.Token) {
			t.Errorf("an API token may call %s", method)
		}
	}
	for ordinal, want := range map[int]string{1: "", 3: "trade-secret"} {
		if x, err := c.Items().Show(custodian, &nodepb.ShowItemRequest{Id: servicetest.ItemID(table, ordinal)}); err != nil || x.GetClosed() != want {
			t.Errorf("item %d is closed for %q, %v; want %q", ordinal, x.GetClosed(), err, want)
		}
	}
}

func TestCustodyComesWithAnOriginalOrByAssignment(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	reportLevel(t, c.Centre)
	registrar := c.Caller(t, "registrar", identity.Registrar)
	original, other := c.RegisteredRecords(t, "原件")[0].GetNumber(), c.RegisteredRecords(t, "另一份")[0].GetNumber()
	converted := c.convertedAs(t, original, "原件", "Notice", "present")
	closed := func(number string) string {
		x, err := c.Items().Show(registrar, &nodepb.ShowItemRequest{Id: number + "-0001"})
		must(t, err)
		return x.GetClosed()
	}
	before := closed(converted)
	if c.Transferred(t, original); before != "request" || closed(converted) != "" || closed(other) != "request" {
		t.Errorf("a conversion is closed for %q before its original's transfer, and for %q after it", before, closed(converted))
	}
	c.HandIn(t, "330000/archive", "馆藏", "", "")
	ended := &nodepb.ChangeUnitRequest{Id: "330000/unit", Change: registry.UnitEnded, Successors: []string{"330000/archive"}}
	must(t, errorOf(units.RegistrantsServer{Service: c.Units}.Change(registrar, ended)))
	c.Catalogued(t)
	assignment := &nodepb.AssignRecordsRequest{Unit: "330000/unit", To: "330000/archive"}
	must(t, errorOf(succession.SuccessionsServer{Service: c.Successions}.Assign(registrar, assignment)))
	if got := closed(other); got != "" {
		t.Errorf("what was assigned to the archive is closed for %q", got)
	}
}

func TestTheArchivesOwnUnit(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(cfg *config.Config) { cfg.UnitsViewOwn = true })
	const archive = "330000/archive"
	custodian, unit := c.staffMember(t, "wang", identity.Custodian), c.Caller(t, "archive", identity.Registrant)
	registrar := c.staffMember(t, "zhao", identity.Registrar)
	must(t, c.Accounts.SetStaffing(account.Small))
	reportLevel(t, c.Centre)
	must(t, errorOf(units.BrowsersServer{Service: c.Units}.Invite(custodian, &nodepb.InviteBrowserRequest{Unit: archive, Name: "某单位"})))
	rec := c.RecordsOf(t, c.HandIn(t, archive, "馆藏", "", ""))[0]
	view := func(ctx context.Context) string {
		return outcomeOf(c.Viewer.RecordPage(ctx, &nodepb.RecordPageRequest{Number: rec.GetNumber(), Path: "正文.txt"}))
	}
	if got := view(custodian); got != rpc.ReasonOf(rpc.ErrNotPublished) {
		t.Errorf("while no item list says what is secret: %s", got)
	}
	c.ListItems(t)
	if got := view(custodian); got != "1/1" {
		t.Errorf("with the list: %s", got)
	}
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{
		Registrant: &registrypb.Registrant{
			Id: archive, Authority: "330000", Name: "某单位", PublicKey: c.Unit.Public().(ed25519.PublicKey), CredentialSha256: make([]byte, 32),
		}, Replace: true,
	}}})
	uses, what := retrieval.UsesServer{Service: c.Retrieval}, &nodepb.Selection{Numbers: []string{rec.GetNumber()}}
	if got := view(unit); got != "DENIED" {
		t.Errorf("its browser views by units_view_own: %s", got)
	}
	asked, err := uses.Request(unit, c.Asks(archive, what))
	if err != nil || !slices.Equal(asked.GetApprovers(), []string{"zhao@330000"}) {
		t.Fatalf("its request = %v, %v; want it to wait for the officer who has not issued its link", asked, err)
	}
	approval := &nodepb.DecideUseRequest{Id: asked.GetId(), Approve: true}
	wantErrors(t, []refusal{
		{"the issuer's approval", errorOf(uses.Decide(custodian, approval)), registry.ErrUseOwn},
		{"her colleague's", errorOf(uses.Decide(registrar, approval)), nil},
	})
}

func TestAReaderIsServed(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,日期,保管期限,密级,文件名\nZ1-WS·1990-Y-A-1001,章程,19900305,永久,,a.txt\nZ1-WS·1990-Y-A-1002,名册,19900305,永久,,b.txt\n" +
			"Z1-3,报价,19900305,永久,商业秘密,c.txt\nZ1-4,附件,19900305,永久,,c.txt\nZ1-5,内部,19900305,永久,限制,d.txt\n",
		"a.txt": "一", "b.txt": "二", "c.txt": "三", "d.txt": "四",
	})
	c.ListItems(t)
	c.Indexed(t, c.Search)
	c.Transferred(t, rec.GetNumber())
	id := func(ordinal int) string { return servicetest.ItemID(rec, ordinal) }
	custodian := c.staffMember(t, "wang", identity.Custodian)
	readers, uses, openings := retrieval.ReadersServer{Service: c.Retrieval}, retrieval.UsesServer{Service: c.Retrieval}, opening.Server{Service: c.Openings}
	listed, err := openings.List(custodian, &nodepb.ListOpeningsRequest{Ids: []string{id(1), id(4)}})
	must(t, err)
	reviewed := []*nodepb.ReviewedItem{listed.GetItems()[0].GetItem(), listed.GetItems()[1].GetItem()}
	must(t, errorOf(openings.Decide(custodian, &nodepb.DecideOpeningRequest{Items: reviewed, Decision: "opened", Reason: "期满"})))
	form := func(items ...string) *nodepb.ServeReaderRequest {
		return &nodepb.ServeReaderRequest{Id: use.NewID(time.Now()), Items: items, Recipient: "读者", Purpose: "编修"}
	}

	first := form("z1-ws.1990-y-a-1001", id(1))
	served, err := readers.Serve(custodian, first)
	if err != nil || !served.GetOpened() || served.GetDecidedBy() != "" || len(served.GetApprovers()) > 0 {
		t.Fatalf("an opened item = %v, %v; want no officer as its approver", served, err)
	}
	if got, err := c.getItems(custodian, served.GetId()); err != nil || got != "a.txt=一" {
		t.Errorf("its copies: %s, %v", got, err)
	}
	if again, err := readers.Serve(custodian, first); err != nil || again.GetBegun() != 1 {
		t.Errorf("the same form again = %v, %v; want the same request", again, err)
	}
	publicOnly := withLimits(custodian, identity.Limits{PublicOnly: true})
	if got := c.viewOf(publicOnly, rec.GetNumber(), "d.txt"); !strings.HasPrefix(got, "DENIED") {
		t.Errorf("a restricted item, with a clearance for public ones: %s", got)
	}
	wantErrors(t, []refusal{
		{"nobody to approve", errorOf(readers.Serve(custodian, form(id(1), id(2)))), rpc.ErrState},
		{"a trade secret", errorOf(readers.Serve(custodian, form(id(3)))), rpc.ErrDenied},
		{"an opened item with a secret's file", errorOf(readers.Serve(custodian, form(id(4)))), rpc.ErrDenied},
		{"a part of a code", errorOf(readers.Serve(custodian, form("Z1-WS·1990"))), rpc.ErrNotFound},
		{"no item", errorOf(readers.Serve(custodian, form())), rpc.ErrInvalid},
		{"another centre", errorOf(readers.Serve(officerOf(t, "340000"), form(id(1)))), rpc.ErrDenied},
		{"an opened item within the limits", errorOf(readers.Serve(publicOnly, form(id(1)))), nil},
		{"a request with limits", errorOf(readers.Serve(publicOnly, form(id(2)))), rpc.ErrDenied},
		{"another item under that request", errorOf(c.getItems(custodian, served.GetId(), id(2))), rpc.ErrDenied},
	})

	registrar := c.staffMember(t, "zhao", identity.Registrar)
	waiting, err := readers.Serve(custodian, form(id(1), "Z1-WS·1990-Y-A-1002"))
	if err != nil || waiting.GetState() != "open" || !slices.Equal(waiting.GetApprovers(), []string{"zhao@330000"}) {
		t.Fatalf("with an item that is not opened = %v, %v; want it to wait for the registrar", waiting, err)
	}
	byUnit, err := uses.Request(c.Caller(t, "unit", identity.Registrant), c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{rec.GetNumber()}}))
	must(t, err)
	if u, err := uses.Show(custodian, &nodepb.ShowUseRequest{Id: byUnit.GetId()}); err != nil || u.GetTitles()[rec.GetNumber()] != "文书" ||
		!slices.Equal(u.GetApprovers(), []string{"wang@330000"}) {
		t.Errorf("the unit's request = %v, %v; want its title, and the custodian", u, err)
	}
	for ctx, want := range map[context.Context]string{custodian: "[request 0 zhao@330000 use 1 requests]", registrar: "[use 1 requests]"} {
		due, err := c.Retrieval.DueUses(ctx, time.Now())
		var got []string
		for _, i := range due {
			got = append(got, fmt.Sprint(i.GetKind(), " ", i.GetCount(), " ", strings.Fields(i.GetText())[0]))
		}
		if slices.Sort(got); err != nil || fmt.Sprint(got) != want {
			t.Errorf("due: %s, %v; want %s", got, err, want)
		}
	}
	approve := func(ctx context.Context, u *nodepb.Use) error {
		return errorOf(uses.Decide(ctx, &nodepb.DecideUseRequest{Id: u.GetId(), Approve: true}))
	}
	sameID := form(id(1))
	sameID.Id = waiting.GetId()
	wantErrors(t, []refusal{
		{"an opened item under the waiting request's ID", errorOf(readers.Serve(custodian, sameID)), rpc.ErrState},
		{"the copies before the approval", errorOf(c.getItems(custodian, waiting.GetId())), registry.ErrUseNotApproved},
		{"the requester's approval", approve(custodian, waiting), registry.ErrUseOwn},
		{"a registrar's approval for a unit", approve(registrar, byUnit), rpc.ErrDenied},
		{"a registrar's approval for a custodian", approve(registrar, waiting), nil},
	})
	if got, err := c.getItems(custodian, waiting.GetId()); err != nil || got != "a.txt=一 b.txt=二" {
		t.Errorf("the copies after the approval: %s, %v", got, err)
	}
	wantErrors(t, []refusal{
		{"the withdrawal", errorOf(openings.Withdraw(custodian, &nodepb.WithdrawOpeningRequest{Ids: []string{id(1)}, Reason: "隐私"})), nil},
		{"the first request after it", errorOf(c.getItems(custodian, served.GetId())), rpc.ErrDenied},
		{"the approved request after it", errorOf(c.getItems(custodian, waiting.GetId())), registry.ErrUseNotApproved},
	})
	if u, err := readers.Serve(custodian, form(id(1))); err != nil || u.GetState() != "open" {
		t.Errorf("a withdrawn item = %v, %v; want a request", u, err)
	}
}
