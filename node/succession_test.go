package node

import (
	"context"
	"crypto/ed25519"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/people/succession"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// A unit is split into b and c; then c is merged into d, and b is dissolved.
func TestRecordsFollowTheirUnitsSuccessors(t *testing.T) {
	t.Parallel()
	const a, b, cc, d = "330000/unit", "330000/b", "330000/c", "330000/d"
	type request = nodepb.AssignRecordsRequest
	c := newTestCentre(t)
	registrar := c.Caller(t, "registrar", identity.Registrar)
	registrants, custody := units.RegistrantsServer{Service: c.services.Units}, transfer.Server{Service: c.services.Transfers}
	as := func(unit string) context.Context { return c.Caller(t, unit[len("330000/"):], identity.Registrant) }
	is := func(err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("got %v; want %v", err, want)
		}
	}
	for _, id := range []string{b, cc, d} {
		c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: &registrypb.Registrant{
			Id: id, Authority: "330000", Name: "新局", PublicKey: c.Unit.Public().(ed25519.PublicKey), CredentialSha256: digest.Of([]byte(id)).Bytes(),
		}}}})
	}
	box := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, servicetest.CataloguedDelivery()) // three items, one a trade secret
	first := c.RegisteredRecords(t, "初稿")[0]
	amendment := c.Amending(t, first.GetNumber(), "定稿")
	var versions []digest.Digest
	for _, content := range []string{"周一", "周二"} {
		v := c.Version(t, "db", content)
		is(c.services.Series.Submit(v), nil)
		versions = append(versions, servicetest.IDOf(t, v.Reply))
		c.Accept(t, versions[len(versions)-1])
		c.Register(t)
	}
	c.ListItems(t)
	c.Certify(t)
	boxOnly := &nodepb.Selection{Numbers: []string{box.GetNumber()}}
	earlier := c.Approved(t, as(a), c.Asks(a, boxOnly))

	end := func(unit string, successors ...string) {
		t.Helper()
		_, err := registrants.Change(registrar, &nodepb.ChangeUnitRequest{Id: unit, Change: registry.UnitEnded, Successors: successors})
		is(err, nil)
	}
	assign := func(req *request) error {
		c.Catalogued(t)
		_, err := succession.SuccessionsServer{Service: c.services.Successions}.Assign(registrar, req)
		return err
	}
	type seen struct{ records, titled, items, browsed, texts, secrets, series int }
	sees := func(unit string, want seen) {
		t.Helper()
		c.Catalogued(t)
		c.Indexed(t, c.services.Search)
		listed := func(text string) int {
			r, err := c.RecordsServer().List(as(unit), &nodepb.ListRecordsRequest{Text: text})
			is(err, nil)
			return len(r.GetRecords())
		}
		found := func(text string) int {
			r, err := search.Server{Service: c.services.Search}.List(as(unit), &nodepb.ListItemsRequest{Text: text})
			if is(err, nil); len(r.GetHits()) != int(r.GetCount()) {
				t.Errorf("%s: %d hits, counted as %d", unit, len(r.GetHits()), r.GetCount())
			}
			return len(r.GetHits())
		}
		series, err := c.services.Series.List(as(unit), &nodepb.ListSeriesRequest{})
		is(err, nil)
		groups, err := search.Server{Service: c.services.Search}.Browse(as(unit), &nodepb.BrowseItemsRequest{})
		is(err, nil)
		got := seen{listed(""), listed("文书"), found(""), 0, found("宗地图"), found("单价"), len(series.GetNewest())}
		for _, g := range groups.GetGroups() {
			got.browsed += int(g.GetItems())
		}
		if got != want {
			t.Errorf("%s sees %+v; want %+v", unit, got, want)
		}
	}
	restores := func(unit string, secret bool) {
		t.Helper()
		got := c.Restored(t, as(unit), &nodepb.RestoreRequest{Use: c.Approved(t, as(unit), c.Asks(unit, boxOnly))}).Payload()
		if !strings.Contains(got, "宗地图") || strings.Contains(got, "单价") != secret {
			t.Errorf("%s restores %s; want the trade secret: %t", unit, got, secret)
		}
	}
	reminded := func(want bool) {
		t.Helper()
		items, err := c.services.Transfers.DueTerms(registrar, time.Now(), time.Now())
		if is(err, nil); slices.ContainsFunc(items, func(i *nodepb.DueItem) bool { return i.GetKind() == "succession" }) != want {
			t.Errorf("due: %v; want an ended unit: %t", items, want)
		}
	}

	is(assign(&request{Unit: a, To: b}), rpc.ErrState)
	end(a, b, cc)
	sees(b, seen{})
	reminded(true)
	_, err := custody.Open(registrar, &nodepb.OpenTransferRequest{Unit: a})
	is(err, registry.ErrTransferState)
	is(assign(&request{Unit: a, To: d}), rpc.ErrState)
	is(assign(&request{Unit: a, To: b, TradeSecrets: true}), rpc.ErrState)
	is(assign(&request{Unit: a, To: cc, Numbers: []string{first.GetNumber(), c.State(t, versions[1]).Numbers[0]}}), nil)
	is(assign(&request{Unit: a, To: b}), nil)
	if r, err := c.RecordsServer().List(as(a), &nodepb.ListRecordsRequest{Level: nodepb.ReadLevel_LOCAL}); err != nil || len(r.GetRecords()) > 0 {
		t.Errorf("while the catalogue is behind, the ended unit lists %v, %v", r, err)
	}
	sees(a, seen{})
	sees(b, seen{1, 1, 3, 3, 1, 0, 0})
	sees(cc, seen{4, 0, 3, 3, 0, 0, 1})
	reminded(false)
	if r, err := c.RecordsServer().List(registrar, &nodepb.ListRecordsRequest{Registrant: a}); err != nil || len(r.GetRecords()) != 5 {
		t.Errorf("an officer lists %d records of the ended unit, %v; want 5", len(r.GetRecords()), err)
	}
	is(retrieval.UsesServer{Service: c.services.Retrieval}.Restore(&nodepb.RestoreRequest{Use: earlier}, &servicetest.Received{Ctx: as(a)}), rpc.ErrNotFound)
	for unit, want := range map[string]error{a: rpc.ErrNotFound, b: rpc.ErrNotFound, cc: nil} {
		_, err := ingest.SubmissionsServer{Service: c.services.Ingest}.Show(as(unit), &nodepb.ShowSubmissionRequest{Id: amendment.Hex()})
		is(err, want)
	}
	restores(b, false)
	is(assign(&request{Unit: a, To: b, TradeSecrets: true}), nil)
	sees(b, seen{1, 1, 3, 3, 1, 1, 0})
	restores(b, true)

	// The two were mixed up. The approval for trade secrets does not pass on.
	is(assign(&request{Unit: a, To: cc, Numbers: boxOnly.GetNumbers()}), rpc.ErrNotFound)
	is(assign(&request{Unit: a, From: b, To: cc}), nil)
	is(assign(&request{Unit: a, From: cc, To: b, Numbers: []string{first.GetNumber()}}), nil)
	end(cc, d)
	is(assign(&request{Unit: cc, To: d}), nil)
	sees(cc, seen{})
	sees(d, seen{3, 1, 5, 5, 1, 0, 1})
	restores(d, false)

	_, err = registrants.Agree(as(d), c.Offer(t, &nodepb.ProposeUnitAgreementRequest{Id: d, Custody: registry.CustodyAtRegistration}))
	is(err, nil)
	x, err := custody.Open(registrar, &nodepb.OpenTransferRequest{Unit: d})
	if is(err, nil); x.GetCount() != 1 || x.GetWithoutUnit() {
		t.Errorf("the successor's transfer is %v", x)
	}
	is(assign(&request{Unit: cc, From: d, To: cc}), registry.ErrTransferState)

	end(b)
	reminded(true)
	x, err = custody.Open(registrar, &nodepb.OpenTransferRequest{Unit: b})
	is(err, nil)
	accept := func() error {
		now, err := custody.Show(registrar, &nodepb.ShowTransferRequest{Id: x.GetId()})
		is(err, nil)
		_, err = custody.Accept(registrar, &nodepb.AcceptTransferRequest{Id: x.GetId(), Unit: b, Count: 1, Statement: now.GetStatement()})
		return err
	}
	is(accept(), registry.ErrTransferState)
	_, err = custody.Withdraw(as(b), &nodepb.WithdrawTransferRequest{Id: x.GetId(), Reason: "不同意"})
	is(err, rpc.ErrNotFound)
	_, err = c.services.Transfers.Job().Run(t.Context())
	is(err, nil)
	is(accept(), nil)
	sees(b, seen{})
	reminded(false)
	form, err := custody.Form(registrar, &nodepb.TransferFormRequest{Id: x.GetId()})
	if is(err, nil); !strings.Contains(string(form.GetPage()), "单位已撤销") {
		t.Error("the form does not say why the unit has not signed")
	}
}

func TestRecordsOfAUnitThatEndedWithoutASuccessorAreAssigned(t *testing.T) {
	t.Parallel()
	const ended, next, gone = "330000/unit", "330000/next", "330000/gone"
	c := newTestCentre(t)
	registrar, registrants := c.Caller(t, "registrar", identity.Registrar), units.RegistrantsServer{Service: c.services.Units}
	change := func(id, change string) {
		t.Helper()
		req := &nodepb.ChangeUnitRequest{Id: id, Change: change}
		if change == registry.UnitEntered {
			req.Name = &id
		}
		if _, err := registrants.Change(registrar, req); err != nil {
			t.Fatal(err)
		}
	}
	assign := func(to string) error {
		c.Catalogued(t)
		_, err := succession.SuccessionsServer{Service: c.services.Successions}.Assign(registrar, &nodepb.AssignRecordsRequest{Unit: ended, To: to})
		return err
	}
	rec := c.RegisteredRecords(t, "文书")[0]
	change(next, registry.UnitEntered)
	change(gone, registry.UnitEntered)
	change(gone, registry.UnitEnded)

	if err := assign(next); !errors.Is(err, rpc.ErrState) {
		t.Errorf("before the unit has ended: %v; want ErrState", err)
	}
	change(ended, registry.UnitEnded)
	if err := assign(gone); !errors.Is(err, rpc.ErrState) {
		t.Errorf("to a unit that has ended: %v; want ErrState", err)
	}
	if err := assign(next); err != nil || registry.CurrentUnit(c.current(t, rec)) != next {
		t.Errorf("%v, and %s keeps the record; want %s", err, registry.CurrentUnit(c.current(t, rec)), next)
	}
}
