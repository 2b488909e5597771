package node

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/hex"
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
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/ledger"
	"dengbei/node/internal/offsite"
	"dengbei/node/internal/retrieval"
	"dengbei/node/internal/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// received is the recipient of a restore, whose line breaks after so many bytes, if any.
type received struct {
	nodepb.Uses_RestoreServer
	ctx    context.Context
	breaks int

	start   *nodepb.RestoreStart
	files   []*nodepb.RestoredFile
	content []bytes.Buffer
	missing []*nodepb.MissingFile
	end     *nodepb.RestoreEnd
}

func (r *received) Context() context.Context { return r.ctx }

func (r *received) Send(m *nodepb.RestoreReply) error {
	switch p := m.GetPart().(type) {
	case *nodepb.RestoreReply_Start:
		r.start = p.Start
	case *nodepb.RestoreReply_File:
		r.files, r.content = append(r.files, p.File), append(r.content, bytes.Buffer{})
	case *nodepb.RestoreReply_Data:
		if r.breaks > 0 && r.breaks <= len(p.Data) {
			return errors.New("the line broke")
		}
		r.content[len(r.content)-1].Write(p.Data)
	case *nodepb.RestoreReply_Missing:
		r.missing = append(r.missing, p.Missing)
	case *nodepb.RestoreReply_End:
		r.end = p.End
	}
	return nil
}

// payload is what came of what was handed in, in the order in which it came.
func (r *received) payload() string {
	var out []string
	for i, f := range r.files {
		if strings.HasPrefix(f.GetPath(), retrieval.BagPayload) {
			out = append(out, f.GetPath()[len(retrieval.BagPayload):]+"="+r.content[i].String())
		}
	}
	for _, m := range r.missing {
		out = append(out, "no "+m.GetPath()+" "+m.GetReason())
	}
	return strings.Join(out, " ")
}

// restored restores something and confirms it.
func (c *testCentre) restored(t *testing.T, ctx context.Context, req *nodepb.RestoreRequest) *received {
	t.Helper()
	if req.GetUse() == "" {
		c.permit(t, "unit")
	}
	r, s := &received{ctx: ctx}, retrieval.UsesServer{Service: c.Node.retrieval}
	if err := s.Restore(req, r); err != nil {
		t.Fatal(err)
	}
	confirm := &nodepb.ConfirmRestoreRequest{Restore: r.start.GetRestore(), List: digest.Of(nil).Hex()}
	for _, f := range r.files {
		if strings.HasPrefix(f.GetPath(), retrieval.BagPayload) {
			confirm.Files, confirm.SizeBytes = confirm.Files+1, confirm.SizeBytes+f.GetSizeBytes()
		}
	}
	if _, err := s.Confirm(ctx, confirm); err != nil {
		t.Fatal(err)
	}
	return r
}

// asks is a request as a unit of the centre makes it.
func (c *testCentre) asks(unit string, what *nodepb.Selection) *nodepb.UseRequest {
	r := &nodepb.UseRequest{Id: hex.EncodeToString(ledger.NewDatedID(time.Now())), Selection: what, Purpose: "原件受潮"}
	r.Signature = ed25519.Sign(c.unit, use.Statement("330000", unit, r))
	return r
}

// A unit gets its own records back once the archive has approved that, as often as it has, and nothing else.
func TestUseOfAUnitsOwnRecords(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	s := retrieval.UsesServer{Service: c.Node.retrieval}
	unit, archive, keeper := c.caller(t, "unit", identity.Registrant), c.caller(t, "wang", identity.Custodian), c.caller(t, "keeper",
		identity.Custodian)
	foreign := c.recordsOf(t, c.handIn(t, "330000/other", "secret", "", ""))[0].GetNumber()
	c.newUnitKey(t)
	id := c.accepted(t, "deed", "plan")
	c.register(t)
	c.catalogued(t)
	deed, plan := c.recordsOf(t, id)[0].GetNumber(), c.recordsOf(t, id)[1].GetNumber()
	own := &nodepb.Selection{All: true}

	for name, tt := range map[string]struct {
		ctx  context.Context
		give *nodepb.UseRequest
		want error
	}{
		"others' records":     {unit, c.asks("330000/unit", &nodepb.Selection{Numbers: []string{foreign}}), rpc.ErrNotFound},
		"another unit":        {unit, c.asks("330000/unit", &nodepb.Selection{Unit: "330000/other"}), rpc.ErrDenied},
		"another's signature": {c.caller(t, "other", identity.Registrant), c.asks("330000/other", own), registry.ErrSignature},
		"an old signature":    {unit, &nodepb.UseRequest{Id: strings.Repeat("0", 32), Purpose: "x", Selection: own}, rpc.ErrInvalid},
		"no basis": {archive, &nodepb.UseRequest{Id: c.asks("", own).GetId(), Purpose: "x", Recipient: "x", Selection: own},
			rpc.ErrInvalid},
	} {
		if _, err := s.Request(tt.ctx, tt.give); !errors.Is(err, tt.want) {
			t.Errorf("a request with %s: %v; want %v", name, err, tt.want)
		}
	}
	if err := s.Restore(&nodepb.RestoreRequest{Selection: own}, &received{ctx: unit}); !errors.Is(err, rpc.ErrDenied) ||
		!strings.Contains(err.Error(), "use request") {
		t.Errorf("without a request: %v; want ErrDenied, and what to do", err)
	}

	asked, err := s.Request(unit, c.asks("330000/unit", own))
	if err != nil || asked.GetState() != "open" || asked.GetBy() != "330000/unit" {
		t.Fatalf("Request = %v, %v", asked, err)
	}
	under := func(what ...string) *nodepb.RestoreRequest {
		return &nodepb.RestoreRequest{Use: asked.GetId(), Selection: &nodepb.Selection{Numbers: what}}
	}
	if err := s.Restore(under(), &received{ctx: unit}); !errors.Is(err, registry.ErrUseNotApproved) {
		t.Errorf("before the approval: %v; want ErrUseNotApproved", err)
	}
	if due, err := c.retrieval.DueUses(time.Now(), time.Time{}); err != nil || len(due) != 1 || due[0].GetCount() != 1 {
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
	if r := c.restored(t, unit, under()); r.payload() != "正文.txt=deed 正文.txt=plan" || len(r.files) != 14 || r.start.GetSizeBytes() != 8 {
		t.Errorf("restored is %s, in %d files", r.payload(), len(r.files))
	}
	if err := s.Restore(under(foreign), &received{ctx: unit}); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("more than was approved: %v; want ErrNotFound", err)
	}

	// Less than was approved, cut off and continued: that counts once.
	half := &received{ctx: unit, breaks: 4}
	if err := s.Restore(under(plan), half); err == nil || half.start == nil {
		t.Fatalf("a line that breaks: %v, %v", half.start, err)
	}
	if err := s.Restore(under(deed), &received{ctx: unit}); !errors.Is(err, registry.ErrUseSpent) {
		t.Errorf("a third one: %v; want ErrUseSpent", err)
	}
	on := under(plan)
	on.Restore = half.start.GetRestore()
	for name, change := range map[string]func(r *nodepb.RestoreRequest) context.Context{
		"another record": func(r *nodepb.RestoreRequest) context.Context {
			r.Selection = &nodepb.Selection{Numbers: []string{deed}}
			return unit
		},
		"another person": func(*nodepb.RestoreRequest) context.Context { return archive },
	} {
		other := under(plan)
		other.Restore = half.start.GetRestore()
		if err := s.Restore(other, &received{ctx: change(other)}); !errors.Is(err, rpc.ErrState) && !errors.Is(err, rpc.ErrDenied) {
			t.Errorf("continued with %s: %v", name, err)
		}
	}
	if r := c.restored(t, unit, on); r.payload() != "正文.txt=plan" {
		t.Errorf("continued, it is %s", r.payload())
	}
	if err := s.Restore(on, &received{ctx: unit}); !errors.Is(err, rpc.ErrState) {
		t.Errorf("continued once more: %v; want ErrState", err)
	}

	for n, err := c.outbox.Some(t.Context()); n > 0; n, err = c.outbox.Some(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
	}
	shown, err := s.Show(unit, &nodepb.ShowUseRequest{Id: asked.GetId()})
	if err != nil || shown.GetState() != "used-up" || len(shown.GetRestores()) != 2 || shown.GetRestores()[0].GetOutcome() != "2 files, 8 bytes" ||
		shown.GetRestores()[1].GetNumbers()[0] != plan {
		t.Errorf("Show = %v, %v; want both restores", shown, err)
	}
	history, err := c.Node.recordsService().Show(archive, &nodepb.ShowRecordRequest{Number: deed, Events: 10})
	if err != nil || len(history.GetEvents()) != 1 || history.GetEvents()[0].GetBy() != "330000/unit" ||
		!strings.Contains(history.GetEvents()[0].GetNote(), "原件受潮") {
		t.Errorf("the record's history = %v, %v; want who has it, and why", history.GetEvents(), err)
	}
	if r := c.restored(t, keeper, &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{plan}, Files: []string{fixture.SHA256("plan")}},
		Payload: true}); r.payload() != "正文.txt=plan" || len(r.files) != 1 {
		t.Errorf("one file for an keeper: %s", r.payload())
	}
	if _, err := c.outbox.Some(t.Context()); err != nil {
		t.Fatal(err)
	}
	list, err := s.Restores(archive, &nodepb.ListRestoresRequest{})
	if err != nil || len(list.GetRestores()) != 3 || list.GetRestores()[2].GetUse() != "" || !strings.Contains(list.GetRestores()[2].GetWhat(),
		"without a request") {
		t.Errorf("Restores = %v, %v; want the keeper's to be seen", list, err)
	}
	if err := c.ledger.State().Uses("330000", nil, false, func(u *registrypb.Use) bool {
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
	s := retrieval.UsesServer{Service: c.Node.retrieval}
	wang, li := c.caller(t, "wang", identity.Custodian), c.caller(t, "li", identity.Custodian)
	c.handIn(t, "330000/jia", "one", "", "")
	two := c.recordsOf(t, c.handIn(t, "330000/yi", "two", "施工-7", "", "330000/jia"))[0].GetNumber()
	three := c.recordsOf(t, c.handIn(t, "330000/jia", "three", "施工-7", "", "330000/yi"))[0].GetNumber()
	c.propose(t, &registrypb.Command{Kind: &registrypb.Command_PutUnit{PutUnit: &registrypb.PutUnit{Unit: &registrypb.Unit{
		Id: "330000/jia", Version: 1, Change: registry.UnitEntered, Authority: "330000", Name: "甲局", Fonds: "J001", Scope: string(registry.GovUnit),
		FromMillis: time.Now().UnixMilli(), NamedFromMillis: time.Now().UnixMilli(), Sealed: []byte("sealed"),
	}}}})
	c.catalogued(t)
	ask := func(what *nodepb.Selection) *nodepb.Use {
		t.Helper()
		v, err := s.Request(wang, &nodepb.UseRequest{Id: c.asks("", what).GetId(), Selection: what, Purpose: "审理需要", Recipient: "某法院",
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
		got := c.restored(t, wang, &nodepb.RestoreRequest{Use: v.GetId(), Payload: true}).payload()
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
	if err := s.Restore(&nodepb.RestoreRequest{Use: v.GetId()}, &received{ctx: li}); !errors.Is(err, registry.ErrUseNotApproved) {
		t.Errorf("after it: %v; want ErrUseNotApproved", err)
	}
	for account, want := range map[string]int{"yi": 2, "jia": 0} { // those about its records alone
		if r, err := s.List(c.caller(t, account, identity.Registrant), &nodepb.ListUsesRequest{}); err != nil || len(r.GetUses()) != want {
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
	s := retrieval.UsesServer{Service: c.Node.retrieval}
	foreign := c.recordsOf(t, c.handIn(t, "330000/other", "foreign", "", ""))[0].GetNumber()
	c.newUnitKey(t)
	id := c.accepted(t, "own", "more")
	c.register(t)
	c.catalogued(t)
	own, more := c.recordsOf(t, id)[0].GetNumber(), c.recordsOf(t, id)[1].GetNumber()
	unit, wang := c.caller(t, "unit", identity.Registrant), c.caller(t, "wang", identity.Custodian)
	approved := func(ctx context.Context, r *nodepb.UseRequest) string {
		t.Helper()
		v, err := s.Request(ctx, r)
		if err == nil {
			v, err = s.Decide(c.caller(t, "li", identity.Custodian), &nodepb.DecideUseRequest{Id: v.GetId(), Approve: true, Restores: 100})
		}
		if err != nil {
			t.Fatal(err)
		}
		return v.GetId()
	}
	c.permit(t, "unit")
	ofUnit := approved(unit, c.asks("330000/unit", &nodepb.Selection{Numbers: []string{own}}))
	ofOfficer := approved(wang, &nodepb.UseRequest{Id: c.asks("", nil).GetId(), Selection: &nodepb.Selection{Numbers: []string{foreign}},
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
		{"another unit, under the unit's", c.caller(t, "other", identity.Registrant), ofUnit, own, registry.ErrUnknownUse},
		{"the archive, without a request, behind its review", wang, "", own, nil},
		{"the archive, under the unit's, to hand it over", wang, ofUnit, own, nil},
		{"the archive, what was not approved", wang, ofOfficer, own, rpc.ErrDenied},
		{"who runs the node, without a request", c.caller(t, "operator", identity.Operator), "", own, rpc.ErrDenied},
		{"who runs another centre's node", elsewhere, "", own, rpc.ErrDenied},
		{"who runs another centre's node, under a request", elsewhere, ofUnit, own, rpc.ErrDenied},
	} {
		req, r := &nodepb.RestoreRequest{Use: tt.use, Selection: &nodepb.Selection{Numbers: []string{tt.number}}, Payload: true},
			&received{ctx: tt.who}
		if err := s.Restore(req, r); !errors.Is(err, tt.want) || (len(r.files) > 0) != (tt.want == nil) {
			t.Errorf("%s: %d files, %v; want %v", tt.name, len(r.files), err, tt.want)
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
	s, keeper := retrieval.UsesServer{Service: c.Node.retrieval}, c.caller(t, "keeper", identity.Custodian)
	var numbers []string
	var packs []chunkstore.Name
	var own *storage.Repository
	known := map[chunkstore.Name]bool{}
	for i := range 3 { // each with packs of its own
		text := fmt.Sprint("record ", i, strings.Repeat("x", i))
		numbers = append(numbers, c.recordsOf(t, c.registered1(t, text))[0].GetNumber())
		var err error
		if own, err = c.repos.Class(t.Context(), storage.DefaultClass); err != nil {
			t.Fatal(err)
		}
		at := own.Repo.Locate(repository.DataBlob, repository.IDOf(digest.Of([]byte(text))))
		if len(at) != 1 || known[at[0].Pack] {
			t.Fatalf("record %d lies in %v", i, at)
		}
		known[at[0].Pack] = true
		packs = append(packs, at[0].Pack)
	}
	c.permit(t, "unit")
	l := &loadStream{ctx: keeper, dir: media + "/usb/K-1", number: "K-1"}
	if err := os.MkdirAll(l.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := (offsite.CarriersServer{Service: c.Node.offsite}).Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: l.number}, l); err != nil {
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
	r := c.restored(t, keeper, all)
	if got := r.payload(); got != "正文.txt=record 0 正文.txt=record 1x 正文.txt=record 2xx" || len(r.end.GetHealed()) != 1 ||
		r.end.GetHealed()[0].GetSource() != "carrier K-1" {
		t.Errorf("restored is %s, healed %v; want everything, with one pack from the carrier", got, r.end.GetHealed())
	}

	if err := os.RemoveAll(media + "/usb"); err != nil {
		t.Fatal(err)
	}
	if err := own.Files.Remove(t.Context(), packs[2]); err != nil {
		t.Fatal(err)
	}
	lost := &received{ctx: keeper}
	// If the lists of the record lie in the same pack, all of it is missing; else only its file.
	rest := []string{"正文.txt=record 0 正文.txt=record 1x no  LOST", "正文.txt=record 0 正文.txt=record 1x no data/正文.txt LOST"}
	if err := s.Restore(all, lost); err != nil || !slices.Contains(rest, lost.payload()) {
		t.Fatalf("without the carrier restored is %s, %v; want the rest, and what is missing", lost.payload(), err)
	}
	if ask := strings.Join(lost.missing[0].GetAsk(), "; "); !strings.Contains(ask, "330000/unit") || !c.losses.Has(numbers[2]) ||
		c.losses.Has(numbers[0]) {
		t.Errorf("to be asked are %q; want the registrant, and the record noted as lost", ask)
	}
	if err := s.Restore(&nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: numbers[:1], Files: []string{"x"}}},
		&received{ctx: keeper}); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("a file that no record has: %v; want ErrNotFound", err)
	}
}

// registered1 registers a record by itself.
func (c *testCentre) registered1(t *testing.T, text string) digest.Digest {
	t.Helper()
	id := c.accepted(t, text)
	c.register(t)
	return id
}
