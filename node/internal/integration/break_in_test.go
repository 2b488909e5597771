package integration

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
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
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/disaster/decisions"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/guard"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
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
	m, err := c.Ledger.State().Member(c.Config.Centre)
	must(c.t, err)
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

	serve := nodepb.Readers_Serve_FullMethodName
	if err := c.Decisions.Restrict(serve); !errors.Is(err, rpc.ErrState) || !strings.Contains(err.Error(), "during a break-in") || !reply.GetRestricted() {
		t.Errorf("serving a reader: %v, and restricted is %t; want the thief's opening to give out nothing", err, reply.GetRestricted())
	}

	if _, err := c.Decisions.Confirm(officer, &nodepb.ConfirmLaterDecisionsRequest{BreakIns: 2}); err == nil {
		t.Error("a second break-in was confirmed")
	}
	reply, err = c.Decisions.Confirm(officer, &nodepb.ConfirmLaterDecisionsRequest{BreakIns: reply.GetBreakIn().GetNumber()})
	if err != nil || reply.GetBreakIn() != nil {
		t.Fatalf("Confirm = %v, %v; want nothing left", reply, err)
	}
	must(t, c.Decisions.Restrict(serve))
	wantState(thiefs, "approved")
	if withheld, err := c.Search.Withheld(t.Context(), rec); err != nil || !withheld.Has(1) || withheld.Has(2) {
		t.Errorf("Withheld = %v, %v; want the marked item, whose clearing cannot be read", withheld, err)
	}

	if tasks, err := c.Decisions.Due(); err != nil || len(tasks) != 1 || tasks[0].GetKind() != "stolen_keys" {
		t.Errorf("the tasks are %v, %v; want only new keys, since the thief's retirement does not count", tasks, err)
	}
	c.retireKeys()
	if tasks, err := c.Decisions.Due(); err != nil || len(tasks) > 0 {
		t.Errorf("after the retirement the tasks are %v, %v; want none", tasks, err)
	}
}

func TestChangesOfABreakInThatLeaveNoEventAreListed(t *testing.T) {
	t.Parallel()
	c := newCapturedCentre(t)
	reportLevel(t, c.Centre)
	listed := servicetest.NewItemDisposal(t, c.Centre).Listed("table", map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限\nA,批复,甲科,19900305,10年\n", "A.txt": "正文",
	})
	c.Transferred(t, listed.GetNumber())
	officer, all := c.Caller(t, "registrar", identity.Registrar), append([]*registrypb.Record{listed}, c.Expired(t, "cancelled", "held", "blocked")...)
	c.Certify(t)
	cancellations, id := records.RecordsServer{Service: c.Records}, servicetest.ItemID(all[0], 1)
	prepared, err := cancellations.PrepareCancellation(officer, &nodepb.PrepareCancellationRequest{Number: all[1].GetNumber(), Reason: "重复"})
	must(t, err)
	c.Corrected(t, id, "题名=更正在前")

	c.breakIn()
	c.Corrected(t, id, "题名=更正在后")
	cancellation := &nodepb.CancelRequest{Number: all[1].GetNumber(), Seed: prepared.GetRecord().GetCancellation().GetSeed()}
	must(t, errorOf(cancellations.Cancel(c.Caller(t, "deputy", identity.Registrar), cancellation)))
	must(t, errorOf(preservation.DisposalsServer{Service: c.Preservation}.Hold(officer, &nodepb.HoldRecordRequest{Number: all[2].GetNumber(), Reason: "诉讼"})))
	c.Block(t, all[3].GetNumber())
	entry := &nodepb.ChangeUnitRequest{Id: "330000/water", Change: registry.UnitEntered, Name: new("水利局")}
	must(t, errorOf(units.RegistrantsServer{Service: c.Units}.Change(officer, entry)))
	c.enrolBrowser(entry.GetId())
	c.revert()

	reply, err := c.Decisions.Show(officer, nil)
	must(t, err)
	var got []string
	for _, d := range reply.GetBreakIn().GetDecisions() {
		got = append(got, strings.TrimSpace(fmt.Sprint(d.GetKind(), " ", d.GetSubject(), " ", d.GetNote())))
	}
	want := []string{
		"block " + all[3].GetNumber(), "browser 330000/water", "cancelled " + all[1].GetNumber() + " 重复",
		"correction " + all[0].GetNumber() + " " + id, "hold " + all[2].GetNumber() + " 诉讼", "unit 330000/water",
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the list is %q; want %q", got, want)
	}

	c.Restart(t)
	if title := c.ShownItem(t, id).GetTitle(); title != "更正在前" {
		t.Errorf("the title is %q; want the correction undone, as the list says", title)
	}
}

func (c *capturedCentre) enrolBrowser(unit string) {
	key, err := ecdh.P256().GenerateKey(nil)
	must(c.t, err)

	id := digest.Of([]byte("code")).Bytes()
	for _, change := range []*registrypb.ChangeBrowsers{
		{Code: &registrypb.BrowserCode{Sha256: id, UntilMillis: time.Now().Add(time.Hour).UnixMilli()}},
		{Enrol: &registrypb.Browser{Id: id, PublicKey: key.PublicKey().Bytes()}},
	} {
		change.Registrant, change.Authority = unit, c.Config.Centre
		c.Propose(c.t, &registrypb.Command{Kind: &registrypb.Command_ChangeBrowsers{ChangeBrowsers: change}})
	}
}

// A new command or event fails this test until the list of a break-in has it, or it is named here with the reason why not.
func TestNoKindOfDecisionIsForgottenAfterABreakIn(t *testing.T) {
	t.Parallel()
	commands := map[string]string{
		"listed": `decide_use put_event prepare_cancellation cancel_record change_left_out put_unit change_browsers decide_appraisal hold_record
			lift_hold correct_items put_transfer_step assign_records block_record decide_purge register_submission`,
		"undone by the revert": `put_repository relocate_submission rewrite_backup put_text_backup release_records put_deletion declare_loss give_up
			put_doubt put_item_roots put_profile`,
		"ends with the revoked server, or its recovery replaces it": `put_escrow rotate_keys retire_keys note_keys put_sm2_key put_authority_chain
			rotate_credential change_address put_declaration report_level drain_member confirm_decisions`,
		"the page names it as not listed":                  `put_registrant put_agreement put_region prepare_protection decide_protection name_fonds put_verification`,
		"has no effect until officers take a further step": `request_use put_appraisal prepare_removal`,
		"only keeps content out, or belongs to a block":    `exclude_items keep_work finish_work`,
		"completes the registration of an amendment":       `link_items`,
		"records what has happened, and decides nothing": `put_import_report put_receipt publish_checkpoint sign_statement put_passes put_timestamp note_silence report_copy
			put_drill put_plan put_logbook_head refund_restore put_restore put_arrival put_step confirm_purge put_remains_search confirm_log_key`,
		"needs the CA or another centre, and shows among the members": `found_network invite_member enrol_member move_ca change_vote remove_member
			reseal_record rotate_log_key recover_network put_guard_step rotate_ca rotate_gossip_key change_divisions consent_divisions close_centre
			decide_region`,
	}
	known := strings.Fields(strings.Join(slices.Collect(maps.Values(commands)), " "))
	kinds := (&registrypb.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("kind").Fields()
	for i := range kinds.Len() {
		if name := string(kinds.Get(i).Name()); !slices.Contains(known, name) {
			t.Errorf("command %s: list it after a break-in, or say here why not", name)
		}
	}

	others := slices.Concat(
		[]life.Event{life.Amend, life.Cancel},                       // listed by their notices
		[]life.Event{life.Destroy, life.DestroyItems},               // no revert goes back past them, unless it undoes them
		life.Events()[:slices.Index(life.Events(), life.Certify)+1], // the steps of a registration
		[]life.Event{ // decide nothing
			life.Verified, life.Restored, life.Drilled, life.FixityOK, life.FixityFailed, life.Carried, life.Audited, life.AuditFailed, life.Converted,
			life.TransferInspected, life.ConversionDiffers, life.ReloadFailed,
		},
	)
	for _, e := range life.Events() {
		if _, listed := decisions.EventKinds()[e]; listed == slices.Contains(others, e) {
			t.Errorf("event %s: list it after a break-in, or say here why not", e)
		}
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

func TestNoNewRecordIsStoredUnderStolenKeys(t *testing.T) {
	t.Parallel()
	c := newCapturedCentre(t)
	c.breakIn()
	c.revert()

	id := c.Submitted(t, intake.Record{Title: "名册"}, map[string]string{"名册.txt": "张三\n"})
	must(t, c.Pipeline.Inspect(t.Context(), id))
	must(t, c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil))
	c.Register(t)
	if phase, why := c.State(t, id).Phase, c.Pipeline.LastError(id); phase != intake.Accepted || !strings.Contains(why, "retired the old keys") {
		t.Fatalf("before new keys it is %s, because %q; want it to wait for them", phase, why)
	}

	c.retireKeys()
	c.ReloadKeys(t)
	c.Register(t)
	if phase := c.State(t, id).Phase; phase != intake.Registered {
		t.Errorf("with new keys it is %s, because %q; want it registered", phase, c.Pipeline.LastError(id))
	}
}
