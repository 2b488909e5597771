package integration

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// restrict blocks and holds the record without a quorum.
func (c *counter) restrict() *nodepb.RecordPurge {
	number := c.record.GetNumber()
	c.Catalogued(c.t)
	must(c.t, c.Raft.Close())
	p, errBlock := purge.Server{Service: c.Purge}.Block(c.colleague, &nodepb.BlockRecordRequest{Number: number, Reason: "涉密", Items: []string{c.id(3)}})
	holds, errHold := preservation.DisposalsServer{Service: c.Preservation}.Hold(c.colleague, &nodepb.HoldRecordRequest{Number: number, Reason: "诉讼"})
	must(c.t, errBlock, errHold)

	if !p.GetPending() || len(p.GetClassifiedItems()) != 1 || !holds.GetHolds()[0].GetPending() {
		c.t.Errorf("without a quorum: %v and %v; want both pending, and one classified item", p, holds)
	}
	return p
}

func (c *counter) wantRestricted(outbox *ledger.Outbox, reminders string) {
	c.t.Helper()
	records, errRecords := c.Ledger.State().Records(c.record.GetSeq(), 1)
	purges, errPurges := c.Ledger.State().Purges()
	due, err := outbox.Due()
	must(c.t, errRecords, errPurges, err)

	if rec := records[0]; !registry.Blocked(rec) || !registry.Held(rec) || rec.GetContent().GetSealed() != nil || len(purges) != 1 {
		c.t.Errorf("record %v with %d blocks; want it blocked, blank and held", rec, len(purges))
	}
	kinds := map[string]int{}
	for _, item := range due {
		kinds[item.GetKind()]++
	}
	wantEqual(c.t, "the reminders", fmt.Sprint(kinds), reminders)
}

// proposeOrder proposes a deletion order for the record, which the registry would refuse as malformed.
func (c *counter) proposeOrder(l *ledger.Ledger) error {
	order := &registrypb.ReleaseRecords{ItemRecords: []uint64{c.record.GetSeq()}}
	return errorOf(l.Propose(c.t.Context(), &registrypb.Command{Kind: &registrypb.Command_ReleaseRecords{ReleaseRecords: order}}))
}

func TestRestrictionsSurviveARestartAndComeBeforeADeletion(t *testing.T) {
	t.Parallel()
	c := newCounter(t)
	served, purges := c.serve("A", 2), purge.Server{Service: c.Purge}
	before, err := c.Ledger.State().Digest()
	must(t, err)

	p := c.restrict()
	c.wantRestricted(c.Base.Outbox, "map[unregistered:3]")
	wantErrors(t, []refusal{
		{"a download", errorOf(c.getItems(c.officer, served.GetId())), registry.ErrBlocked},
		{"a page", errorOf(c.page(2, &nodepb.RecordPageRequest{})), registry.ErrBlocked},
		{"restic", c.Purge.NotInBackup(c.record.GetRepository(), c.record.GetManifestSequence()), registry.ErrBlocked},
	})
	if errorOf(purges.Report(c.officer, &nodepb.ShowPurgeRequest{Number: p.GetNumber()})) == nil {
		t.Error("a report on a block that is not registered was signed")
	}
	if after, err := c.Ledger.State().Digest(); err != nil || after != before {
		t.Errorf("the replica's digest has changed, %v", err)
	}

	l, outbox := c.restartLedger()
	c.wantRestricted(outbox, "map[unregistered:3]")
	must(t, c.proposeOrder(l), os.Remove(datadir.Outbox.Path(c.Config))) // which is empty
	c.wantRestricted(outbox, "map[]")
	if p, err := l.State().Purge(c.record.GetSeq()); err != nil || fmt.Sprint(p.GetClassified()) != "[3]" {
		t.Errorf("the registered block = %v, %v; want item 3 classified", p, err)
	}
}

func TestRefusedRestrictionsStayInForce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newCounter(t)
	c.restrict()
	files, err := filepath.Glob(datadir.Outbox.Path(c.Config, "*.restriction"))
	must(t, err)
	for _, file := range files {
		must(t, os.WriteFile(file, []byte("damaged"), 0o600))
	}

	l, outbox := c.restartLedger()
	must(t, outbox.Flush(t.Context()))
	c.wantRestricted(outbox, "map[refused_restriction:3]")
	wantErrors(t, []refusal{{"a deletion", c.proposeOrder(l), registry.ErrHeld}})

	hold := &registrypb.HoldRecord{Id: make([]byte, 16), Centre: c.Config.Centre, Seq: c.record.GetSeq(), Sealed: []byte{1}}
	again := &registrypb.Command{Kind: &registrypb.Command_HoldRecord{HoldRecord: hold}}
	must(t, l.Restrict(t.Context(), registry.Restriction{Subject: c.record.GetNumber(), Command: again}))
	c.wantRestricted(outbox, "map[refused_restriction:2]")
}

func TestKeysOfAUnitAreRevokedWithoutAQuorum(t *testing.T) {
	t.Parallel()
	const unit = "330000/unit"
	c := newTestCentre(t)
	officer, browsers := c.staffMember(t, "zhao", identity.Registrar), units.BrowsersServer{Service: c.Units}
	current := func() *registrypb.Registrant {
		r, err := c.Ledger.State().Registrant(unit)
		must(t, err)
		return r
	}

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	public, errKey := key.PublicKey.Bytes()
	csr, errCSR := identity.CSR(key)
	code, err := browsers.Invite(officer, &nodepb.InviteBrowserRequest{Unit: unit, Additional: true})
	must(t, errKey, errCSR, err, errorOf(browsers.Enrol(officer, &nodepb.EnrolBrowserRequest{Code: code.GetSecret(), PublicKey: public, Name: "前台"})))
	old := current()

	c.FailProposals(rpc.ErrNoLeader)
	left, err := browsers.Revoke(officer, &nodepb.RevokeBrowserRequest{Unit: unit, Id: hex.EncodeToString(old.GetBrowsers()[0].GetId()[:6])})
	if err != nil || len(left.GetBrowsers()) > 0 {
		t.Errorf("Revoke = %v, %v; want no browser left", left, err)
	}
	req := &nodepb.AddRegistrantRequest{Id: unit, Name: old.GetName(), Replace: true, Csr: csr, PublicKey: bytes.Repeat([]byte{7}, 32)}
	replace := func() error { return errorOf(units.RegistrationServer{Service: c.Units}.AddRegistrant(officer, req)) }
	wantErrors(t, []refusal{{"a replacement", replace(), rpc.ErrNoLeader}})
	if r := current(); bytes.Equal(r.GetPublicKey(), old.GetPublicKey()) || bytes.Equal(r.GetCredentialSha256(), old.GetCredentialSha256()) {
		t.Error("the replaced keys still count")
	}
	if e, err := (units.RegistrantsServer{Service: c.Units}).Show(officer, &nodepb.ShowUnitRequest{Id: unit}); !e.GetLapsed() {
		t.Errorf("the unit is shown as %v, %v; want that it cannot submit", e, err)
	}

	c.FailProposals(nil)
	must(t, replace(), c.Base.Outbox.Flush(t.Context()), os.Remove(datadir.Outbox.Path(c.Config)))
	if !bytes.Equal(current().GetPublicKey(), req.GetPublicKey()) {
		t.Error("the revocation has ended the new key")
	}
}

func TestTwoOfficersServeAReaderWithoutAQuorum(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newCounter(t)
	earlier := c.serve("A", 3)
	must(t, c.Raft.Close())
	served, waiting := c.serve("B", 3), c.serve("C", 3)
	decision := func(u *nodepb.Use, approve bool) *nodepb.DecideUseRequest {
		return &nodepb.DecideUseRequest{Id: u.GetId(), Approve: approve, Reason: "查阅", Restores: 2}
	}
	wantApproved := func(want int) {
		t.Helper()
		if due, err := c.Retrieval.DueApproved(c.officer, time.Now()); err != nil || len(due) != want {
			t.Errorf("approvals in the inbox = %v, %v; want %d", due, err, want)
		}
	}

	wantErrors(t, []refusal{
		{"her own approval", errorOf(c.uses.Decide(c.officer, decision(served, true))), registry.ErrUseOwn},
		{"a download before the approval", errorOf(c.getItems(c.officer, served.GetId())), registry.ErrUseNotApproved},
	})
	must(t, errorOf(c.uses.Decide(c.colleague, decision(served, true))), errorOf(c.uses.Decide(c.colleague, decision(earlier, true))))
	wantEqual(t, "those that wait", c.listed(&nodepb.ListUsesRequest{Waiting: true}), "C*")
	must(t, errorOf(c.page(3, &nodepb.RecordPageRequest{Use: earlier.GetId(), Copy: true, Page: 99})))
	wantApproved(2)
	must(t, errorOf(c.page(3, &nodepb.RecordPageRequest{Use: earlier.GetId(), Copy: true})))
	wantApproved(1)

	must(t, errorOf(c.getItems(c.officer, served.GetId())), errorOf(c.uses.Decide(c.colleague, decision(served, false))))
	wantErrors(t, []refusal{
		{"a download after the withdrawal", errorOf(c.getItems(c.officer, served.GetId())), registry.ErrUseNotApproved},
		{"another approval", errorOf(c.uses.Decide(c.colleague, decision(served, true))), registry.ErrUseDecided},
	})

	c.regainQuorum()
	for u, want := range map[*nodepb.Use]string{earlier: "approved 0", served: "withdrawn 1", waiting: "open 0"} {
		got, err := c.uses.Show(c.officer, &nodepb.ShowUseRequest{Id: u.GetId()})
		if err != nil || fmt.Sprint(got.GetState(), " ", got.GetBegun()) != want || got.GetPending() || got.GetRequestedAtMillis() != u.GetRequestedAtMillis() {
			t.Errorf("the registered request = %v, %v; want %s, with the time of %v", got, err, want, u)
		}
	}
}
