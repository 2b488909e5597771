package registry

import (
	"crypto/ed25519"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// testCustody has the unit of the test network sign an agreement with a custody model.
func testCustody(t testing.TB, s *State, at int64, custody string) []*registrypb.Command {
	proposed := testUnit(seriesUnit)
	proposed.Version = must(s.Unit(seriesUnit))(t).GetVersion() + 1
	proposed.Proposal = &registrypb.UnitAgreement{Id: "1", Version: proposed.GetVersion(), Custody: custody}
	agreed := testUnit(seriesUnit)
	agreed.Version, agreed.Agreement = proposed.GetVersion()+1, proto.CloneOf(proposed.GetProposal())
	agreed.Agreement.Signature = ed25519.Sign(testKey("registrant", seriesUnit), UnitAgreementStatement(seriesUnit, agreed.GetAgreement()))
	return []*registrypb.Command{cmd(at, proposed), cmd(at, agreed)}
}

// testTransferStep returns a step of a transfer of two records, without signatures.
func testTransferStep(transfer string, number uint32, state string) *registrypb.TransferStep {
	return &registrypb.TransferStep{
		Authority: shangcheng, Id: digestOf(transfer)[:eventIDBytes], Number: number, State: state, Sealed: digestOf(transfer, number, state),
		Unit: seriesUnit, Records: []uint64{0, 1}, Openings: []string{"OPEN", ""}, Reason: digestOf("reason"), Inspection: digestOf("inspection"),
	}
}

// testTransferOutcomes are a transfer that is opened, a step that is refused, and one that is not.
func testTransferOutcomes(t testing.TB, s *State, at int64) []*registrypb.Command {
	opened := testTransferStep("a", 1, TransferOpened)
	opened.Records = []uint64{must(s.RecordsBySubmission(shangcheng, testSubmission("old", 1, 1).GetSubmission()))(t)[0].GetSeq()}
	return append(testCustody(t, s, at, CustodyAtTerm), cmd(at, opened), cmd(at, testTransferStep("a", 2, TransferComplete)),
		cmd(at, testTransferStep("a", 2, TransferWithdrawn)))
}

func TestTransfer(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("s", 3, 1)))...)
	take := func(what string, c *registrypb.TransferStep, want error) {
		t.Helper()
		if got := l.apply(cmd(started, c))[0].Err(); !errors.Is(got, want) {
			t.Fatalf("%s: %v; want %v", what, got, want)
		}
	}
	statement := func(transfer string) []byte {
		return TransferStatement(must(l.s.Transfer(shangcheng, digestOf(transfer)[:eventIDBytes]))(t))
	}
	signed := func(transfer string, number uint32, by string, statement []byte) *registrypb.TransferStep {
		c := testTransferStep(transfer, number, TransferSigned)
		c.UnitSignature = ed25519.Sign(testKey("registrant", by), statement)
		return c
	}
	accepted := func(transfer string, number uint32, by string) *registrypb.TransferStep {
		c := testTransferStep(transfer, number, TransferComplete)
		c.Signature = sayAs(by, statement(transfer))
		return c
	}
	l.done(testCustody(t, l.s, started, "")...)
	take("distributed custody", testTransferStep("a", 1, TransferOpened), ErrTransferState)
	l.done(testCustody(t, l.s, started, CustodyAtTerm)...)
	take("opening", testTransferStep("a", 1, TransferOpened), nil)
	take("its retry", testTransferStep("a", 1, TransferOpened), nil)
	take("the same records again", testTransferStep("b", 1, TransferOpened), ErrTransferState)
	take("withdrawal", testTransferStep("a", 2, TransferWithdrawn), nil)
	take("a step after it", testTransferStep("a", 3, TransferInspecting), ErrTransferState)

	take("the freed records", testTransferStep("b", 1, TransferOpened), nil)
	silent := testTransferStep("b", 2, TransferInspecting)
	silent.Openings = nil
	take("an inspection before the unit's opinion", silent, ErrTransferState)
	take("opinion", testTransferStep("b", 2, TransferInspecting), nil)
	take("failure", testTransferStep("b", 3, TransferFailed), nil)
	take("a signature after it", signed("b", 4, seriesUnit, statement("b")), ErrTransferState)
	take("opinion", testTransferStep("b", 4, TransferInspecting), nil)
	take("success", testTransferStep("b", 5, TransferInspected), nil)
	earlier := statement("b")
	take("opinion", testTransferStep("b", 6, TransferInspecting), nil)
	take("success", testTransferStep("b", 7, TransferInspected), nil)
	take("acceptance before the unit has signed", accepted("b", 8, shangcheng), ErrTransferState)
	take("the signature of an earlier form", signed("b", 8, seriesUnit, earlier), ErrSignature)
	take("another unit's signature", signed("b", 8, wenzhou+"/rsj", statement("b")), ErrSignature)
	take("the unit's signature", signed("b", 8, seriesUnit, statement("b")), nil)
	take("another authority's signature", accepted("b", 9, hangzhou), ErrSignature)
	if r := must(l.s.RecordBySeq(0))(t); r.GetTransferredAtMillis() != 0 {
		t.Errorf("custody has passed before the archive has signed: %v", r)
	}
	take("acceptance", accepted("b", 9, shangcheng), nil)
	take("withdrawal after it", testTransferStep("b", 10, TransferWithdrawn), ErrTransferState)
	for seq, want := range []bool{true, true, false} {
		_, err := l.s.NewestEvent(uint64(seq), life.Transferred)
		if r := must(l.s.RecordBySeq(uint64(seq)))(t); (r.GetTransferredAtMillis() != 0) != want || (err == nil) != want {
			t.Errorf("record %d: transferred at %d, event %v; want it transferred: %t", seq, r.GetTransferredAtMillis(), err, want)
		}
	}
}

func TestTransferWithABlockedOrCancelledRecordChangesNone(t *testing.T) {
	l := newLog(t, testNetwork()...)
	second := l.apply(cmd(started, testSubmission("s", 2, 1)))[0].Records[1]
	l.done(append(testCustody(t, l.s, started, CustodyAtRegistration), cmd(started, testTransferStep("a", 1, TransferOpened)),
		cmd(started, testTransferStep("a", 2, TransferInspecting)), cmd(started, testTransferStep("a", 3, TransferInspected)))...)
	signed, accepted := testTransferStep("a", 4, TransferSigned), testTransferStep("a", 5, TransferComplete)
	statement := TransferStatement(must(l.s.Transfer(shangcheng, signed.GetId()))(t))
	signed.UnitSignature, accepted.Signature = ed25519.Sign(testKey("registrant", seriesUnit), statement), sayAs(shangcheng, statement)
	block := &registrypb.BlockRecord{Authority: shangcheng, Seq: second.Seq, Id: digestOf("block"), Reason: digestOf("why"), BlockedBy: digestOf("a"), Sealed: []byte("x")}
	l.done(cmd(started, signed), cmd(started, block))
	if err := l.apply(cmd(started, accepted))[0].Err(); !errors.Is(err, ErrTransferState) {
		t.Errorf("acceptance of a blocked record: %v; want ErrTransferState", err)
	}
	unblock := &registrypb.DecidePurge{Authority: shangcheng, Seq: second.Seq, Id: block.GetId(), Officer: digestOf("b"), DecidedBy: digestOf("b"), Sealed: []byte("x"), Unblock: true}
	l.done(cmd(started, unblock), cmd(started, testPreparation(second, "a")), cmd(started, testCancellation(second, "a", "b")))
	if err := l.apply(cmd(started, accepted))[0].Err(); !errors.Is(err, ErrCancelled) || must(l.s.RecordBySeq(0))(t).GetTransferredAtMillis() != 0 {
		t.Errorf("acceptance: %v; want ErrCancelled, and the other record unchanged", err)
	}
}

func TestCustodyIsSignedAndNeedsLevel4(t *testing.T) {
	const released = "dengbei/unit-agreement/v1\nunit u\nid 1\nversion 0\nuntil 0\nuse false\ndrills false\n"
	for custody, want := range map[string]string{"": released, CustodyAtTerm: released + "custody central-at-term\n"} {
		a := &registrypb.UnitAgreement{Id: "1", Custody: custody}
		if got := string(UnitAgreementStatement("u", a)); got != want {
			t.Errorf("statement with custody %q = %q; want %q", custody, got, want)
		}
		if got := levelOf(cmd(started, &registrypb.Unit{Proposal: a})); (got == 4) != (custody != "") {
			t.Errorf("level of a proposal with custody %q = %d", custody, got)
		}
	}
}

// signedTransferOfAPart takes the remaining items of the first record as far as the unit's signature, and returns the acceptance.
func (l *log) signedTransferOfAPart(name string) *registrypb.TransferStep {
	opened, signed, accepted := testTransferStep(name, 1, TransferOpened), testTransferStep(name, 4, TransferSigned), testTransferStep(name, 5, TransferComplete)
	if opened.WithLeftOut = true; levelOf(cmd(started, opened)) != 8 {
		l.t.Error("members of level 7 would get the command")
	}
	l.done(cmd(started, opened), cmd(started, testTransferStep(name, 2, TransferInspecting)), cmd(started, testTransferStep(name, 3, TransferInspected)))

	statement := TransferStatement(must(l.s.Transfer(shangcheng, signed.GetId()))(l.t))
	signed.UnitSignature, accepted.Signature = ed25519.Sign(testKey("registrant", seriesUnit), statement), sayAs(shangcheng, statement)
	l.done(cmd(started, signed))
	return accepted
}

func TestNoCancellationGivesTheArchiveItemsWithoutATransfer(t *testing.T) {
	// The amendment replaces the third item, and the other two are about to be transferred.
	begin := func() (l *log, acceptance *registrypb.TransferStep, cancel func()) {
		l = newLog(t, testNetwork()...)
		first := l.apply(cmd(started, testSubmission("s", 2, 1)))[0].Records[0]
		l.done(testCustody(t, l.s, started, CustodyAtRegistration)...)
		amendment := l.apply(cmd(started, continuing("amendment", 2, first, itemRanges(1, 2), sureLink(first.Seq, 1, 3, 1))))[0].Records[0]
		return l, l.signedTransferOfAPart("a"), func() {
			l.done(cmd(started, testPreparation(amendment, "a")), cmd(started, testCancellation(amendment, "a", "b")))
		}
	}

	l, acceptance, cancel := begin()
	l.done(cmd(started, acceptance))
	cancel()
	if !l.version(0, 1).InForce() || l.version(0, 3).InForce() {
		t.Errorf("the archive has the items %v; want the two that were transferred", RemainingItems(l.version(0, 0).Record))
	}

	l, acceptance, cancel = begin()
	cancel()
	l.want("a form without the item that has come back", ErrTransferState, started, acceptance)
	l.done(cmd(started, testTransferStep("a", 5, TransferWithdrawn)))
	l.done(cmd(started, l.signedTransferOfAPart("b")))
	if !l.version(0, 3).InForce() {
		t.Error("the item that has come back was not transferred with the others")
	}
}

func TestTransferOfLeftOutItems(t *testing.T) {
	l := newLog(t, testNetwork()...)
	amendment := amending("amendment", 2, l.apply(cmd(started, testSubmission("s", 2, 1)))[0].Records[0])
	amendment.Records[0].Amendment.LeftOut = itemRanges(1, 3)
	l.done(append(testCustody(t, l.s, started, CustodyAtRegistration), cmd(started, amendment))...)
	l.want("the released command", ErrSuperseded, started, testTransferStep("a", 1, TransferOpened))

	outdated := l.signedTransferOfAPart("a")
	l.done(cmd(started, testLeftOut(shangcheng, 0, true, 2, 2)))
	l.want("after the withdrawal of an item", ErrTransferState, started, outdated)

	l.done(cmd(started, testTransferStep("a", 5, TransferWithdrawn)))
	l.done(cmd(started, l.signedTransferOfAPart("b")))
	if must(l.s.RecordBySeq(0))(t).GetTransferredAtMillis() == 0 {
		t.Error("the superseded record is not in the archive's custody")
	}
}
