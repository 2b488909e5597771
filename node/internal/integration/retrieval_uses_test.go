package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// A unit gets its own records back once the archive has approved that, as often as it has, and nothing else.
func TestUseOfAUnitsOwnRecords(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	s := retrieval.UsesServer{Service: c.Retrieval}
	unit, archive, keeper := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "wang", identity.Custodian), c.Caller(t, "keeper",
		identity.Custodian)
	foreign := c.RecordsOf(t, c.HandIn(t, "330000/other", "secret", "", ""))[0].GetNumber()
	c.NewUnitKey(t)
	id := c.Accepted(t, "deed", "plan")
	c.Register(t)
	c.Catalogued(t)
	deed, plan := c.RecordsOf(t, id)[0].GetNumber(), c.RecordsOf(t, id)[1].GetNumber()
	own := &nodepb.Selection{All: true}

	for name, tt := range map[string]struct {
		ctx  context.Context
		give *nodepb.UseRequest
		want error
	}{
		"others' records":     {unit, c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{foreign}}), rpc.ErrNotFound},
		"another unit":        {unit, c.Asks("330000/unit", &nodepb.Selection{Unit: "330000/other"}), rpc.ErrDenied},
		"another's signature": {c.Caller(t, "other", identity.Registrant), c.Asks("330000/other", own), registry.ErrSignature},
		"an old signature":    {unit, &nodepb.UseRequest{Id: strings.Repeat("0", 32), Purpose: "x", Selection: own}, rpc.ErrInvalid},
		"no basis": {archive, &nodepb.UseRequest{Id: c.Asks("", own).GetId(), Purpose: "x", Recipient: "x", Selection: own},
			rpc.ErrInvalid},
	} {
		if _, err := s.Request(tt.ctx, tt.give); !errors.Is(err, tt.want) {
			t.Errorf("a request with %s: %v; want %v", name, err, tt.want)
		}
	}
	if err := s.Restore(&nodepb.RestoreRequest{Selection: own}, &servicetest.Received{Ctx: unit}); !errors.Is(err, rpc.ErrDenied) ||
		!strings.Contains(err.Error(), "use request") {
		t.Errorf("without a request: %v; want ErrDenied, and what to do", err)
	}

	asked, err := s.Request(unit, c.Asks("330000/unit", own))
	if err != nil || asked.GetState() != "open" || asked.GetBy() != "330000/unit" {
		t.Fatalf("Request = %v, %v", asked, err)
	}
	under := func(what ...string) *nodepb.RestoreRequest {
		return &nodepb.RestoreRequest{Use: asked.GetId(), Selection: &nodepb.Selection{Numbers: what}}
	}
	if err := s.Restore(under(), &servicetest.Received{Ctx: unit}); !errors.Is(err, registry.ErrUseNotApproved) {
		t.Errorf("before the approval: %v; want ErrUseNotApproved", err)
	}
	if due, err := c.Retrieval.DueUses(archive, time.Now()); err != nil || len(due) != 1 || due[0].GetCount() != 1 {
		t.Errorf("due are %v, %v; want the request", due, err)
	}
	if v, err := s.Decide(archive, &nodepb.DecideUseRequest{Id: asked.GetId(), Approve: true, Restores: 2}); err != nil ||
		v.GetState() != "approved" || v.GetDecidedBy() != "wang@330000" {
		t.Fatalf("Decide = %v, %v", v, err)
	}
	if p, err := s.Plan(unit, under()); err != nil || p.GetRecords() != 2 || p.GetFiles() != 2 || p.GetSizeBytes() != 8 || p.GetHereBytes() != 8 ||
		p.GetSeconds() <= 0 {
		t.Errorf("Plan = %v, %v; want two files of eight bytes, all here, and a time", p, err)
	}
	if r := c.Restored(t, unit, under()); r.Payload() != "正文.txt=deed 正文.txt=plan" || len(r.Files) != 14 || r.Start.GetSizeBytes() != 8 {
		t.Errorf("restored is %s, in %d files", r.Payload(), len(r.Files))
	}
	if err := s.Restore(under(foreign), &servicetest.Received{Ctx: unit}); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("more than was approved: %v; want ErrNotFound", err)
	}

	// Less than was approved, cut off and continued: that counts once.
	half := &servicetest.Received{Ctx: unit, Breaks: 4}
	if err := s.Restore(under(plan), half); err == nil || half.Start == nil {
		t.Fatalf("a line that breaks: %v, %v", half.Start, err)
	}
	if err := s.Restore(under(deed), &servicetest.Received{Ctx: unit}); !errors.Is(err, registry.ErrUseSpent) {
		t.Errorf("a third one: %v; want ErrUseSpent", err)
	}
	on := under(plan)
	on.Restore = half.Start.GetRestore()
	for name, change := range map[string]func(r *nodepb.RestoreRequest) context.Context{
		"another record": func(r *nodepb.RestoreRequest) context.Context {
			r.Selection = &nodepb.Selection{Numbers: []string{deed}}
			return unit
		},
		"another person": func(*nodepb.RestoreRequest) context.Context { return archive },
	} {
		other := under(plan)
		other.Restore = half.Start.GetRestore()
		if err := s.Restore(other, &servicetest.Received{Ctx: change(other)}); !errors.Is(err, rpc.ErrState) && !errors.Is(err, rpc.ErrDenied) {
			t.Errorf("continued with %s: %v", name, err)
		}
	}
	if r := c.Restored(t, unit, on); r.Payload() != "正文.txt=plan" {
		t.Errorf("continued, it is %s", r.Payload())
	}
	if err := s.Restore(on, &servicetest.Received{Ctx: unit}); !errors.Is(err, rpc.ErrState) {
		t.Errorf("continued once more: %v; want ErrState", err)
	}

	for n, err := c.Outbox.Some(t.Context()); n > 0; n, err = c.Outbox.Some(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
	}
	shown, err := s.Show(unit, &nodepb.ShowUseRequest{Id: asked.GetId()})
	if err != nil || shown.GetState() != "used-up" || len(shown.GetRestores()) != 2 || shown.GetRestores()[0].GetOutcome() != "2 files, 8 bytes" ||
		shown.GetRestores()[1].GetNumbers()[0] != plan {
		t.Errorf("Show = %v, %v; want both restores", shown, err)
	}
	history, err := c.RecordsServer().Show(archive, &nodepb.ShowRecordRequest{Number: deed, Events: 10})
	if err != nil || len(history.GetEvents()) != 1 || history.GetEvents()[0].GetBy() != "330000/unit" ||
		!strings.Contains(history.GetEvents()[0].GetNote(), "原件受潮") {
		t.Errorf("the record's history = %v, %v; want who has it, and why", history.GetEvents(), err)
	}
	if r := c.Restored(t, keeper, &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{plan}, Files: []string{fixture.SHA256("plan")}},
		Payload: true}); r.Payload() != "正文.txt=plan" || len(r.Files) != 1 {
		t.Errorf("one file for an keeper: %s", r.Payload())
	}
	if _, err := c.Outbox.Some(t.Context()); err != nil {
		t.Fatal(err)
	}
	list, err := s.Restores(archive, &nodepb.ListRestoresRequest{})
	if err != nil || len(list.GetRestores()) != 3 || list.GetRestores()[2].GetUse() != "" || !strings.Contains(list.GetRestores()[2].GetWhat(),
		"without a request") {
		t.Errorf("Restores = %v, %v; want the keeper's to be seen", list, err)
	}
	if err := c.Ledger.State().Uses("330000", nil, false, func(u *registrypb.Use) bool {
		if bytes.Contains(u.GetRequest(), []byte("unit")) || bytes.Contains(u.GetDecision().GetSealed(), []byte("wang")) {
			t.Error("the registry shows everybody who asks and who approves")
		}
		return true
	}); err != nil {
		t.Error(err)
	}
}

// What an officer asks for in somebody's place another one approves.
func TestUseThroughAnOfficer(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	s := retrieval.UsesServer{Service: c.Retrieval}
	wang, li := c.Caller(t, "wang", identity.Custodian), c.Caller(t, "li", identity.Custodian)
	c.HandIn(t, "330000/jia", "one", "", "")
	two := c.RecordsOf(t, c.HandIn(t, "330000/yi", "two", "施工-7", "", "330000/jia"))[0].GetNumber()
	three := c.RecordsOf(t, c.HandIn(t, "330000/jia", "three", "施工-7", "", "330000/yi"))[0].GetNumber()
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutUnit{PutUnit: &registrypb.PutUnit{Unit: &registrypb.Unit{
		Id: "330000/jia", Version: 1, Change: registry.UnitEntered, Authority: "330000", Name: "甲局", Fonds: "J001", Scope: string(registry.GovUnit),
		FromMillis: time.Now().UnixMilli(), NamedFromMillis: time.Now().UnixMilli(), Sealed: []byte("sealed"),
	}}}})
	c.ListItems(t)
	c.Catalogued(t)
	ask := func(what *nodepb.Selection) *nodepb.Use {
		t.Helper()
		v, err := s.Request(wang, &nodepb.UseRequest{Id: c.Asks("", what).GetId(), Selection: what, Purpose: "审理需要", Recipient: "某法院",
			Basis: "利用申请〔2026〕12号"})
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	for _, tt := range []struct {
		what *nodepb.Selection
		want string
	}{
		{&nodepb.Selection{Case: "施工-7"}, "two three"}, {&nodepb.Selection{Fonds: "J001"}, "one three"}, {&nodepb.Selection{Unit: "330000/yi"},
			"two"},
		{&nodepb.Selection{Fonds: "J001", Case: "施工-7"}, "three"}, {&nodepb.Selection{All: true}, "one two three"},
		{&nodepb.Selection{Numbers: []string{three, two}}, "two three"},
	} {
		v := ask(tt.what)
		if _, err := s.Decide(wang, &nodepb.DecideUseRequest{Id: v.GetId(), Approve: true}); !errors.Is(err, registry.ErrUseOwn) {
			t.Errorf("who asked approves: %v; want ErrUseOwn", err)
		}
		if _, err := s.Decide(li, &nodepb.DecideUseRequest{Id: v.GetId(), Approve: true}); err != nil {
			t.Fatal(err)
		}
		got := c.Restored(t, wang, &nodepb.RestoreRequest{Use: v.GetId(), Payload: true}).Payload()
		if want := "正文.txt=" + strings.ReplaceAll(tt.want, " ", " 正文.txt="); got != want {
			t.Errorf("%s: restored is %s; want %s", use.Words(tt.what), got, want)
		}
	}

	v := ask(&nodepb.Selection{Unit: "330000/yi"})
	if _, err := s.Decide(li, &nodepb.DecideUseRequest{Id: v.GetId()}); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("a refusal without a reason: %v; want ErrInvalid", err)
	}
	if _, err := s.Decide(li, &nodepb.DecideUseRequest{Id: v.GetId(), Approve: true}); err != nil {
		t.Fatal(err)
	}
	if x, err := s.Decide(wang, &nodepb.DecideUseRequest{Id: v.GetId(), Reason: "法院撤回"}); err != nil || x.GetState() != "withdrawn" ||
		x.GetReason() != "法院撤回" {
		t.Errorf("a withdrawal = %v, %v", x, err)
	}
	if err := s.Restore(&nodepb.RestoreRequest{Use: v.GetId()}, &servicetest.Received{Ctx: li}); !errors.Is(err, registry.ErrUseNotApproved) {
		t.Errorf("after it: %v; want ErrUseNotApproved", err)
	}
	for account, want := range map[string]int{"yi": 2, "jia": 0} { // those about its records alone
		if r, err := s.List(c.Caller(t, account, identity.Registrant), &nodepb.ListUsesRequest{}); err != nil || len(r.GetUses()) != want {
			t.Errorf("%s sees %d requests, %v; want %d", account, len(r.GetUses()), err, want)
		}
	}
	var pages int
	for q := (&nodepb.ListUsesRequest{Limit: 3}); pages == 0 || q.After != ""; pages++ {
		r, err := s.List(li, q)
		if err != nil || len(r.GetUses()) > 3 || pages > 9 {
			t.Fatalf("page %d: %v, %v", pages, r, err)
		}
		q.After = r.GetNextAfter()
	}
	if pages != 3 {
		t.Errorf("%d pages; want 3", pages)
	}
}

func TestWhoMayRestore(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	s := retrieval.UsesServer{Service: c.Retrieval}
	foreign := c.RecordsOf(t, c.HandIn(t, "330000/other", "foreign", "", ""))[0].GetNumber()
	c.NewUnitKey(t)
	id := c.Accepted(t, "own", "more")
	c.Register(t)
	c.Catalogued(t)
	own, more := c.RecordsOf(t, id)[0].GetNumber(), c.RecordsOf(t, id)[1].GetNumber()
	unit, wang := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "wang", identity.Custodian)
	approved := func(ctx context.Context, r *nodepb.UseRequest) string {
		t.Helper()
		v, err := s.Request(ctx, r)
		if err == nil {
			v, err = s.Decide(c.Caller(t, "li", identity.Custodian), &nodepb.DecideUseRequest{Id: v.GetId(), Approve: true, Restores: 100})
		}
		if err != nil {
			t.Fatal(err)
		}
		return v.GetId()
	}
	c.Permit(t, "unit")
	ofUnit := approved(unit, c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{own}}))
	ofOfficer := approved(wang, &nodepb.UseRequest{Id: c.Asks("", nil).GetId(), Selection: &nodepb.Selection{Numbers: []string{foreign}},
		Purpose: "x", Recipient: "x", Basis: "x"})
	elsewhere := rpc.WithCaller(t.Context(), identity.Peer{Verified: true, Subject: identity.Subject{Network: "test", Code: "330100", Serial: 2,
		Account: "keeper", Roles: []identity.Role{identity.Custodian}}})
	for _, tt := range []struct {
		name   string
		who    context.Context
		use    string
		number string
		want   error
	}{
		{"the unit, without a request", unit, "", own, rpc.ErrDenied},
		{"the unit, under its request", unit, ofUnit, own, nil},
		{"the unit, more of its own than it asked for", unit, ofUnit, more, rpc.ErrDenied},
		{"the unit, others' records under its request", unit, ofUnit, foreign, rpc.ErrNotFound},
		{"the unit, under a request that is not its own", unit, ofOfficer, foreign, registry.ErrUnknownUse},
		{"another unit, under the unit's", c.Caller(t, "other", identity.Registrant), ofUnit, own, registry.ErrUnknownUse},
		{"the archive, without a request, behind its review", wang, "", own, nil},
		{"the archive, under the unit's, to hand it over", wang, ofUnit, own, nil},
		{"the archive, what was not approved", wang, ofOfficer, own, rpc.ErrDenied},
		{"who runs the node, without a request", c.Caller(t, "operator", identity.Operator), "", own, rpc.ErrDenied},
		{"who runs another centre's node", elsewhere, "", own, rpc.ErrDenied},
		{"who runs another centre's node, under a request", elsewhere, ofUnit, own, rpc.ErrDenied},
	} {
		req, r := &nodepb.RestoreRequest{Use: tt.use, Selection: &nodepb.Selection{Numbers: []string{tt.number}}, Payload: true},
			&servicetest.Received{Ctx: tt.who}
		if err := s.Restore(req, r); !errors.Is(err, tt.want) || (len(r.Files) > 0) != (tt.want == nil) {
			t.Errorf("%s: %d files, %v; want %v", tt.name, len(r.Files), err, tt.want)
		}
		if _, err := s.Plan(tt.who, req); !errors.Is(err, tt.want) {
			t.Errorf("%s, as a plan: %v; want %v", tt.name, err, tt.want)
		}
	}
}

// What is damaged is not given out, the rest is; what a loaded carrier has comes from there.
func TestRestoreOfPart(t *testing.T) {
	t.Parallel()
	media := t.TempDir()
	c := newTestCentre(t, func(cfg *config.Config) { cfg.Carriers.Loaded = []string{media} })
	s, keeper := retrieval.UsesServer{Service: c.Retrieval}, c.Caller(t, "keeper", identity.Custodian)
	var numbers []string
	var packs []chunkstore.Name
	var own *storage.Repository
	known := map[chunkstore.Name]bool{}
	for i := range 3 { // each with packs of its own
		text := fmt.Sprint("record ", i, strings.Repeat("x", i))
		numbers = append(numbers, c.RecordsOf(t, c.registered1(t, text))[0].GetNumber())
		var err error
		if own, err = c.Repos.Class(t.Context(), storage.DefaultClass); err != nil {
			t.Fatal(err)
		}
		at := own.Repo.Locate(repository.DataBlob, repository.IDOf(digest.Of([]byte(text))))
		if len(at) != 1 || known[at[0].Pack] {
			t.Fatalf("record %d lies in %v", i, at)
		}
		known[at[0].Pack] = true
		packs = append(packs, at[0].Pack)
	}
	c.Permit(t, "unit")
	l := &servicetest.LoadStream{Ctx: keeper, Dir: media + "/usb/K-1", Number: "K-1"}
	if err := os.MkdirAll(l.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := (offsite.CarriersServer{Service: c.Offsite}).Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: l.Number}, l); err != nil {
		t.Fatal(err)
	}
	if err := own.Files.Remove(t.Context(), packs[1]); err != nil {
		t.Fatal(err)
	}
	all := &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: numbers}, Payload: true}
	p, err := s.Plan(keeper, all)
	if err != nil || p.GetElsewhereBytes() == 0 || len(p.GetCarriers()) != 1 || p.GetFiles() != 3 {
		t.Errorf("Plan = %v, %v; want that some comes from the carrier", p, err)
	}
	if err := own.Files.Remove(t.Context(), packs[1]); err != nil { // which the plan has brought back
		t.Fatal(err)
	}
	r := c.Restored(t, keeper, all)
	if got := r.Payload(); got != "正文.txt=record 0 正文.txt=record 1x 正文.txt=record 2xx" || len(r.End.GetHealed()) != 1 ||
		r.End.GetHealed()[0].GetSource() != "carrier K-1" {
		t.Errorf("restored is %s, healed %v; want everything, with one pack from the carrier", got, r.End.GetHealed())
	}

	if err := os.RemoveAll(media + "/usb"); err != nil {
		t.Fatal(err)
	}
	if err := own.Files.Remove(t.Context(), packs[2]); err != nil {
		t.Fatal(err)
	}
	lost := &servicetest.Received{Ctx: keeper}
	// If the lists of the record lie in the same pack, all of it is missing; else only its file.
	rest := []string{"正文.txt=record 0 正文.txt=record 1x no  LOST", "正文.txt=record 0 正文.txt=record 1x no data/正文.txt LOST"}
	if err := s.Restore(all, lost); err != nil || !slices.Contains(rest, lost.Payload()) {
		t.Fatalf("without the carrier restored is %s, %v; want the rest, and what is missing", lost.Payload(), err)
	}
	if ask := strings.Join(lost.Missing[0].GetAsk(), "; "); !strings.Contains(ask, "330000/unit") || !c.Losses.Has(numbers[2]) ||
		c.Losses.Has(numbers[0]) {
		t.Errorf("to be asked are %q; want the registrant, and the record noted as lost", ask)
	}
	if err := s.Restore(&nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: numbers[:1], Files: []string{"x"}}},
		&servicetest.Received{Ctx: keeper}); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("a file that no record has: %v; want ErrNotFound", err)
	}
}

// registered1 registers a record by itself.
func (c *testCentre) registered1(t *testing.T, text string) digest.Digest {
	t.Helper()
	id := c.Accepted(t, text)
	c.Register(t)
	return id
}
