package integration

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/store/guard"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// capturedCentre is a guarded centre without a superior. Another voter is its guardian.
type capturedCentre struct {
	*servicetest.Centre
	t     *testing.T
	since int64
}

func newCapturedCentre(t *testing.T) *capturedCentre {
	c := &capturedCentre{Centre: servicetest.NewCentre(t), t: t}
	_, err := guard.Server{Service: c.Guard}.TurnOn(c.Caller(t, "registrar", identity.Registrar), nil)
	must(t, err)
	return c
}

// breakIn begins after all that is registered.
func (c *capturedCentre) breakIn() {
	c.since = c.Ledger.State().NowMillis() + 1
	fixture.Until(c.t, "the next millisecond", func() bool { return time.Now().UnixMilli() >= c.since })
}

// retireKeys names a sealing key that the centre loses with the revert.
func (c *capturedCentre) retireKeys() {
	stranger, err := c.Keys.NewSealing()
	must(c.t, err)
	m := c.RegisteredMember()
	x := &registrypb.RetireKeys{Code: m.GetCode(), Serial: m.GetSerial(), RetiredRecipient: m.GetSealingRecipient(), SealingRecipient: stranger}
	_, x.Signature, err = c.Keys.SignStatement(func(origin string) []byte { return registry.RetirementStatement(origin, x) })
	must(c.t, err)
	c.Propose(c.t, &registrypb.Command{Kind: &registrypb.Command_RetireKeys{RetireKeys: x}})
}

// revert revokes the server, reverts, and enrols it again with the keys of before, all in one entry.
func (c *capturedCentre) revert() {
	t, ca, code := c.t, c.HeldCA(c.t), c.Config.Centre
	sign := func(statement []byte) []byte {
		signature, err := ca.Sign(statement)
		must(t, err)
		return signature
	}
	stolen, err := filepath.Glob(c.Config.Path("keys", "sealing?*.key"))
	must(t, err)
	for _, path := range stolen {
		must(t, os.Remove(path))
	}
	c.ReloadKeys(t)

	c.Enrol(t, fixture.MemberOf(t, "330100"))
	guardian, err := c.Ledger.State().Member("330100")
	must(t, err)

	move := &registrypb.MoveCA{Code: guardian.GetCode(), Serial: guardian.GetSerial()}
	move.Signature = sign(registry.CAStatement(fixture.Origin, registry.MemberID(guardian), 1))
	invite := &registrypb.InviteMember{TokenSha256: digest.Of([]byte("again")).Bytes(), Code: code, Voter: true, Replaces: c.ServerID, ExpiresAtMillis: 4e12}
	invite.Signature = sign(registry.InvitationStatement(fixture.Origin, invite))
	step := &registrypb.GuardStep{Kind: registrypb.GuardStep_REVERT, Centre: code, By: "330100", Number: 1, Officer: "wang", SinceMillis: c.since, NotesBreakIn: true}
	step.Signature = base64.StdEncoding.EncodeToString(ed25519.Sign(fixture.AuthorityOf("330100"), registry.GuardStatement(fixture.Origin, step)))
	enrol := &registrypb.EnrolMember{TokenSha256: invite.GetTokenSha256(), Member: proto.CloneOf(c.Decisions.Member)}
	enrol.Member.Serial, enrol.Member.EnrolledAtMillis = 0, 0
	enrol.Signature = sign(registry.EnrolmentStatement(fixture.Origin, enrol))

	now := time.Now().UnixMilli()
	entry, err := registry.EncodeEntry(
		&registrypb.Command{AtMillis: now, Kind: &registrypb.Command_MoveCa{MoveCa: move}},
		&registrypb.Command{AtMillis: now, Kind: &registrypb.Command_InviteMember{InviteMember: invite}},
		&registrypb.Command{AtMillis: now, Kind: &registrypb.Command_PutGuardStep{PutGuardStep: step}},
		&registrypb.Command{AtMillis: now, Kind: &registrypb.Command_EnrolMember{EnrolMember: enrol}},
	)
	must(t, err)
	results, _, err := c.Raft.Propose(t.Context(), entry)
	must(t, err)
	for _, r := range results.([]registry.Result) {
		must(t, r.Err())
	}
	c.Decisions.Member, err = c.Ledger.State().Member(code)
	must(t, err)
}

func TestDecisionsOfABreakInAreListedAndItsApprovalsWait(t *testing.T) {
	t.Parallel()
	c := newCapturedCentre(t)
	officer, unit, ocr := c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "unit", identity.Registrant), c.WithOCR()
	rec := scannedRecord(t, c.Centre, "海塘", servicetest.MarkedPage)
	c.Transferred(t, rec.GetNumber())
	c.Certify(t)
	ocr.ReadAll(t)
	all := &nodepb.Selection{Numbers: []string{rec.GetNumber()}}
	earlier := c.Approved(t, unit, c.Asks("330000/unit", all))

	c.breakIn()
	thiefs := c.Approved(t, unit, c.Asks("330000/unit", all))
	openings := opening.Server{Service: c.Openings}
	due, err := openings.List(officer, &nodepb.ListOpeningsRequest{})
	must(t, err)
	shown := due.GetItems()[len(due.GetItems())-1].GetItem()
	_, err = openings.Decide(officer, &nodepb.DecideOpeningRequest{Decision: "opened", Reason: "到期", Items: []*nodepb.ReviewedItem{shown}})
	must(t, err)
	c.retireKeys()
	marks := ledger.SignedEvents[string]{Outbox: c.Outbox, Keys: c.Keys, Kind: life.MarkReviewed, Domain: "dengbei/mark/v1"}
	cleared, err := marks.New(rec.GetSeq(), "cleared", "registrar", "")
	must(t, err)
	c.Propose(t, cleared)
	c.revert()

	reply, err := c.Decisions.Show(officer, nil)
	must(t, err)
	var got []string
	for _, d := range reply.GetBreakIn().GetDecisions() {
		got = append(got, fmt.Sprint(d.GetKind(), " ", d.GetSubject(), " ", d.GetUnreadable()))
	}
	want := []string{"access " + thiefs + " false", "opening " + rec.GetNumber() + " false", "mark " + rec.GetNumber() + " true"}
	if !slices.Equal(got, want) {
		t.Errorf("the list is %q; want %q", got, want)
	}
	if rest, err := c.Decisions.Show(officer, &nodepb.ShowLaterDecisionsRequest{Skip: 2}); err != nil || len(rest.GetBreakIn().GetDecisions()) != 1 {
		t.Errorf("after the first two: %v, %v; want one", rest, err)
	}

	uses := retrieval.UsesServer{Service: c.Retrieval}
	wantState := func(id, state string) {
		t.Helper()
		if u, err := uses.Show(unit, &nodepb.ShowUseRequest{Id: id}); err != nil || u.GetState() != state {
			t.Errorf("request %s is %q, %v; want %s", id, u.GetState(), err, state)
		}
	}
	wantState(earlier, "approved")
	wantState(thiefs, "suspended")
	err = uses.Restore(&nodepb.RestoreRequest{Use: thiefs}, &servicetest.Received{Ctx: unit})
	if !errors.Is(err, registry.ErrUseNotApproved) || !strings.Contains(err.Error(), "Later decisions") {
		t.Errorf("a restore under the thief's approval: %v; want a refusal that names the page", err)
	}
	if _, err := c.Search.Withheld(t.Context(), rec); err == nil {
		t.Error("an answer that cannot be read is passed over before the confirmation")
	}

	if _, err := c.Decisions.Confirm(officer, &nodepb.ConfirmLaterDecisionsRequest{BreakIns: 2}); err == nil {
		t.Error("a second break-in was confirmed")
	}
	reply, err = c.Decisions.Confirm(officer, &nodepb.ConfirmLaterDecisionsRequest{BreakIns: reply.GetBreakIn().GetNumber()})
	if tasks, errDue := c.Decisions.Due(); err != nil || errDue != nil || reply.GetBreakIn() != nil || len(tasks) > 0 {
		t.Fatalf("Confirm = %v, %v, with the tasks %v, %v; want nothing left", reply, err, tasks, errDue)
	}
	wantState(thiefs, "approved")
	if withheld, err := c.Search.Withheld(t.Context(), rec); err != nil || !withheld.Has(1) || withheld.Has(2) {
		t.Errorf("Withheld = %v, %v; want the marked item, whose clearing cannot be read", withheld, err)
	}
}

func TestRecordThatOnlyTheThiefCanOpenIsNotTakenForSafe(t *testing.T) {
	t.Parallel()
	c := newCapturedCentre(t)
	c.breakIn()
	c.retireKeys()
	id := c.Accepted(t, "late")
	c.Register(t)
	c.revert()

	c.EmptyQuarantine(t)
	c.Accepted(t, "late")
	c.Register(t)
	if s := c.Phase(t, id, intake.Returned); !strings.Contains(s.Reasons[0].Way, "new number") {
		t.Errorf("it is returned with %v; want the way to a new number", s.Reasons)
	}
}
