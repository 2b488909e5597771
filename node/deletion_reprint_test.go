package node

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/client/handover"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

func TestDeletionPapersOnlyGainLines(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	province, successor, county := newMergerNetwork(t)
	for _, c := range []*liveCentre{county, province} {
		c.stop()
		c.cfg.DisposalWait = 0
		c.start()
	}
	partner := province.admit("330200", false)
	awaitWhole(t, province, successor, county, partner)
	for _, by := range []*liveCentre{successor, partner} {
		by.propose(&registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: by.cfg.Centre,
			Agreement: &registrypb.Agreement{Id: "partner", Owner: successor.cfg.Centre, Holder: partner.cfg.Centre}}}})
	}

	submit := county.newUnit()
	expired := func(r *intake.Record) {
		r.Metadata = []intake.Element{{Name: "年度", Value: "2001"}, {Name: "保管期限", Value: "10年"}}
	}
	erased, unrelated := []digest.Digest{county.returned("classified"), county.returned("old")}, county.returned("unrelated")
	county.node().voucher.Soon() // a recovery finds them in the copies of the audit log
	classified, old, stays := submit("classified"), submit("old", expired), submit("stays")
	county.awaitCopy(stays)
	successor.awaitCopy(successor.newUnit()("its own"))

	// Both centres have a carrier K-1, and a medium of the successor has a registry export with the sealed title.
	county.writeCarrier("K-1")
	export := successor.writeCarrier("K-1")
	export.Number, export.Kind = "S-1", carrier.Encrypted
	export.Repository, export.From, export.To = "", carrier.Mark{}, carrier.Mark{}
	contents := &carrier.Contents{System: successor.node().ledger.State().Size()}
	fixture.Must(t, successor.node().services.Offsite.Register(successor.as("wang"), carrier.Report{Carrier: export, Contents: contents}))

	county.purge(classified)
	disposal := county.dispose(old)
	papersAt := func(c *liveCentre) []string {
		return []string{c.purgeReport(classified), c.certificateOfDestruction(disposal)}
	}
	await(t, "the confirmations", func() bool {
		papers := papersAt(county)
		return strings.Contains(papers[0], "网内各中心均已确认") && !strings.Contains(papers[1], "尚未确认<")
	})
	settle(t, province, successor, county, partner)
	signed := papersAt(county)
	for _, page := range signed {
		if !strings.Contains(page, "K-1<") || !strings.Contains(page, province.node().serverID+"<") || strings.Contains(page, `"provisional"`) {
			t.Fatalf("want the carrier and the holder on the paper, as registered facts: %s", page)
		}
	}
	wantUnchanged := func(step string, at *liveCentre) {
		t.Helper()
		for i, page := range papersAt(at) {
			if added := fixture.AddedLines(t, signed[i], page); added != "" {
				t.Errorf("after %s, paper %d has gained %s", step, i, added)
			}
		}
	}

	formerPartner := partner.node().serverID
	county = county.recoverThrough(province, successor, partner)
	partner = partner.recoverThrough(province, successor, county)
	settle(t, province, successor, county, partner)
	wantUnchanged("the recovery of the owner", county)
	isBack := county.node().services.Pipeline.Has
	if !isBack(unrelated) || slices.ContainsFunc(erased, isBack) {
		t.Errorf("after the recovery, the unrelated submission is back: %t; want it, and none that was erased", isBack(unrelated))
	}

	county.mergeInto(successor, province, county.escrow())
	county.stop()
	await(t, "the other centre's medium", func() bool { return strings.Contains(successor.purgeReport(classified), "S-1") })
	merged := papersAt(successor)
	if added := fixture.AddedLines(t, signed[0], merged[0]); !strings.Contains(added, "S-1") || !strings.Contains(added, "补记") {
		t.Errorf("after the merger, the report has gained %q; want S-1 with the date of its discovery", added)
	}
	if added := fixture.AddedLines(t, signed[1], merged[1]); added != "" || !strings.Contains(merged[1], "K-1_"+county.cfg.Centre) {
		t.Errorf("after the merger, the certificate has gained %q; want only the carrier's new number, among the later events", added)
	}

	signed = merged
	agreements, err := province.node().ledger.State().Agreements("", province.cfg.Centre)
	fixture.Must(t, err)
	for _, a := range agreements {
		ended := &registrypb.Agreement{Id: a.GetId(), Owner: a.GetOwner(), Holder: a.GetHolder(), Ended: true}
		province.propose(&registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: a.GetHolder(), Agreement: ended}}})
	}
	await(t, "the new holder", func() bool {
		receipts, _ := successor.node().ledger.State().Receipts(stays.GetRepository())
		return slices.ContainsFunc(receipts, func(r *registrypb.Receipt) bool { return r.GetHolder() == partner.cfg.Centre })
	})
	settle(t, province, successor, partner)
	wantUnchanged("the change of holder", successor)

	// Only the partner's replacement has got the county's repository.
	successor.purge(stays)
	shown, err := purge.Server{Service: successor.node().services.Purge}.Show(successor.as("li"), &nodepb.ShowPurgeRequest{Number: stays.GetNumber()})
	fixture.Must(t, err)
	had := map[string]bool{}
	for _, c := range shown.GetCentres() {
		had[c.GetCentre()] = c.GetHadFiles()
	}
	if had[formerPartner] || !had[partner.node().serverID] {
		t.Errorf("by a later purge, these had its files: %v; want %s, and not %s", had, partner.node().serverID, formerPartner)
	}
}

// recoverThrough replaces a centre's machine with the help of the first of the other members.
func (c *liveCentre) recoverThrough(others ...*liveCentre) *liveCentre {
	t := c.t
	secret, err := identity.Combine(c.escrow()[:2])
	fixture.Must(t, err)
	c.stop()
	await(t, "the declaration of the loss", func() bool { return others[0].declare(c) == nil })

	machine := newLiveCentre(t, c.cfg.Centre)
	fixture.Must(t, machine.recoverWith(others[0].recoveryCode(replacement.WayInvite), nil))
	machine.start()
	awaitWhole(t, append(others, machine)...)
	_, err = machine.node().Recover(t.Context(), &secret, nil, servicetest.Quiet)
	fixture.Must(t, err)
	fixture.Must(t, machine.node().ledger.Gaps().Confirm())
	return machine
}

// returned has the unit of [liveCentre.newUnit] submit a text, and a registrar return it.
func (c *liveCentre) returned(text string) digest.Digest {
	t, code := c.t, c.cfg.Centre
	desk := &testCentre{c.node(), servicetest.Bare(c.cfg)}
	desk.share()
	desk.Unit = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

	sub := fixture.Submission(text)
	sub.Registrant, sub.Authority, sub.Records[0].Title = code+"/unit", code, "草稿"
	id := desk.Receive(t, sub, text)
	desk.Pipeline.Poke()
	await(t, "the inspection", func() bool { return desk.State(t, id).Phase == intake.Inspected })

	// The desk has bypassed the API, which gives the receipt.
	fixture.Must(t, desk.Pipeline.SetState(id, func(s *intake.State) error { s.Receipt = []byte("receipt"); return nil }))
	fixture.Must(t, desk.Pipeline.Audit(logbook.Entry{Action: rollback.ActionReceipt, Outcome: logbook.Done, Actor: sub.Registrant, Object: id.Hex()}))

	officer := desk.Officer("registrar")
	officer.Code = code
	fixture.Must(t, desk.Pipeline.Decide(id, "return", officer, []string{"题名有误"}))
	return id
}

func (c *liveCentre) writeCarrier(number string) carrier.Carrier {
	server := offsite.CarriersServer{Service: c.node().services.Offsite}
	l := &servicetest.LoadStream{Ctx: c.as("wang"), Dir: c.t.TempDir(), Number: number}
	fixture.Must(c.t, server.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: number}, l))
	fixture.Must(c.t, server.Register(l.Ctx, carrier.Report{Carrier: l.Written}))
	return l.Written
}

// dispose destroys a record whose term has ended, and returns the ID of its appraisal.
func (c *liveCentre) dispose(rec *registrypb.Record) string {
	t, server := c.t, preservation.DisposalsServer{Service: c.node().services.Preservation}
	d, err := server.Appraise(c.as("zhang"), &nodepb.AppraiseRequest{Report: servicetest.ReportOn(t, rec)})
	fixture.Must(t, err)
	_, err = server.Approve(c.as("li"), &nodepb.DecideDisposalRequest{Id: d.GetId()})
	fixture.Must(t, err)

	await(t, "the disposal", func() bool {
		released, _ := server.Release(c.as("li"), &nodepb.ReleaseDisposalRequest{Id: d.GetId(), Witnesses: []string{"甲", "乙"}}) // it waits for the holder
		return len(released.GetReleases()) > 0
	})
	return d.GetId()
}

func (c *liveCentre) purgeReport(rec *registrypb.Record) string {
	report, err := purge.Server{Service: c.node().services.Purge}.Report(c.as("li"), &nodepb.ShowPurgeRequest{Number: rec.GetNumber()})
	fixture.Must(c.t, err)
	return string(report.GetFile())
}

func (c *liveCentre) certificateOfDestruction(id string) string {
	d, err := preservation.DisposalsServer{Service: c.node().services.Preservation}.Show(c.as("li"), &nodepb.ShowDisposalRequest{Id: id})
	fixture.Must(c.t, err)
	papers, err := handover.DisposalPapers(c.node().ledger.State().Divisions(), d)
	fixture.Must(c.t, err)

	var page strings.Builder
	fixture.Must(c.t, appraisal.Render(&page, papers, "zh-CN", appraisal.PaperCertificate))
	return page.String()
}

// An order that is issued without its facts stands for one of release 0.6.
func TestStoredOrderIsEvaluatedOnce(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	rec := w.Expired(t, doomedText, "stays")[0]
	holder := w.addHolder(t, "330100", oneDay)
	w.settle(t)
	w.orderOnly(t, rec)
	w.settle(t)

	orders, err := w.base.Repos.Destructions(fixture.Owned)
	fixture.Must(t, err)
	want := fmt.Sprintf("[{%s owner} {%s holder}]", w.serverID, holder.serverID)
	for round, wantEntries := range []int{0, 1, 1} {
		facts, err := w.services.Whereabouts.Of(t.Context(), orders[0])
		fixture.Must(t, err)
		entries, err := w.ledger.State().CopySearches(orders[0])
		if got := fmt.Sprint(facts.Machines); err != nil || got != want || len(entries) != wantEntries || facts.Provisional != (wantEntries == 0) {
			t.Errorf("after %d runs of the job: %s in %d entries, provisional: %t, %v; want %s in %d", round, got, len(entries), facts.Provisional, err,
				want, wantEntries)
		}
		w.discover(t)
	}
}

func TestHolderThatGaveUpItsCopyKeepsItsLineWhenItTakesOneAgain(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	rec := w.Expired(t, doomedText, "stays")[0]
	leaving := w.addHolder(t, "330100", oneDay)
	w.addHolder(t, "330200", oneDay)
	w.settle(t)
	agreement := func(id string, ended bool, parties ...string) {
		for _, by := range parties {
			w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: by,
				Agreement: &registrypb.Agreement{Id: id, Owner: "330000", Holder: id[:6], Ended: ended}}}})
		}
	}

	agreement("330100", true, "330000")
	w.addHolder(t, "330300", oneDay)
	for range 3 { // for the new copy, the order, and the holder's wait
		w.reclaim(t)
		w.pass(t, oneDay)
	}
	if files, _ := leaving.onDisk(t, fixture.Owned); len(files) > 0 {
		t.Fatalf("%s still has %v; want its copy given up", leaving.serverID, files)
	}
	paper := byPurge(t, w, rec)
	signed := paper()

	w.pass(t, oneDay)
	agreement("330100-again", false, "330000", "330100")
	agreement("330200", true, "330000")
	w.settle(t)
	files, _ := leaving.onDisk(t, fixture.Owned)
	if added := fixture.AddedLines(t, signed.page, paper().page); added != "" || len(files) == 0 || !signed.deleted[leaving.serverID] {
		t.Errorf("with %d files at the holder again, the paper has gained %q; want its time of deletion, and no change", len(files), added)
	}
}

func TestDisposalStoresTheNamesOfItsOfficers(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(0))
	c.employ(t, map[string]string{"registrar": "张敏", "deputy": "李强"})
	id := c.Destroyed(t, c.Expired(t, "goes")...).GetId()
	successor := account.Assignment{Name: "deputy", FullName: "继任者", Role: identity.Registrar, Replace: true}
	fixture.Must(t, errorOf(c.accounts.Assign(successor, time.Now())))

	d, err := preservation.DisposalsServer{Service: c.services.Preservation}.Show(c.Caller(t, "deputy", identity.Registrar), &nodepb.ShowDisposalRequest{Id: id})
	fixture.Must(t, err)
	got := []string{d.GetPreparedByName(), d.GetApprovedByName(), d.GetReleases()[0].GetReleasedByName()}
	if want := []string{"张敏", "李强", "李强"}; !slices.Equal(got, want) {
		t.Errorf("the officers are %v; want %v", got, want)
	}
}
