package node

import (
	"crypto/ed25519"
	"os"
	"slices"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// A merger takes whole nodes, so one repository has all losses of the table at once.
func TestMergerAfterLosses(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	holder, successor, county := newMergerNetwork(t)

	type backup struct {
		*registrypb.Record
		kind       lossKind
		everywhere bool
	}
	var backups []backup
	submit := county.newUnit()
	sound := submit("sound")
	county.propose(&registrypb.Command{Kind: &registrypb.Command_NameFonds{NameFonds: &registrypb.NameFonds{Authority: "330127", Fonds: "J001", Name: "县政府"}}})
	for _, kind := range lossKinds {
		for _, everywhere := range []bool{false, true} {
			backups = append(backups, backup{submit(largeText(byte(len(backups)), "text")), kind, everywhere})
		}
	}
	county.awaitCopy(backups[len(backups)-1].Record)
	shares := county.escrow()

	var spoils []func()
	for _, b := range backups {
		places := []*Node{county.node()}
		if b.everywhere {
			places = append(places, holder.node())
		}
		spoils = append(spoils, prepareSpoil(t, b.Record, b.kind, places...))
	}
	for _, spoil := range spoils {
		spoil()
	}
	await(t, "the losses", func() bool {
		return !slices.ContainsFunc(backups, func(b backup) bool {
			lost := county.node().readBack(t.Context(), b.Record) != nil
			return lost != (b.kind.needed && b.everywhere) || lost != registry.Lost(county.node().current(t, b.Record))
		})
	})
	county.awaitCopy(sound)

	closure := county.mergeInto(successor, holder, shares)
	county.stop()
	if names, err := successor.node().ledger.State().FondsNames(successor.cfg.Centre); names["J001"] != "县政府" {
		t.Errorf("the successor calls the fonds %v, %v; want the county's name", names, err)
	}
	lost := 0
	for _, b := range backups {
		if b.kind.needed && b.everywhere {
			if lost++; !registry.Lost(successor.node().current(t, b.Record)) {
				t.Errorf("the record without its %s is not lost at the successor", b.kind.name)
			}
			continue
		}
		fixture.Must(t, successor.node().readBack(t.Context(), b.Record))
		successor.awaitCopy(b.Record)
	}
	if int(closure.GetFaults()) != lost || int(closure.GetRecords()) != len(backups)+1-lost {
		t.Errorf("the takeover found %v; want %d records lost, and the others verified", closure, lost)
	}
}

// Only its own node can purge a centre's records or hand them over, so a removed centre is recovered first.
func TestRemovedCentreIsClosedIntoASuccessor(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	province, successor, county := newMergerNetwork(t)
	rec := county.newUnit()("classified")
	county.awaitCopy(rec)
	shares := county.escrow()
	secret, err := identity.Combine(shares[:2])
	fixture.Must(t, err)

	network := cluster.NetworkServer{Service: province.node().services.Cluster}
	for code, want := range map[string]bool{province.cfg.Centre: true, county.cfg.Centre: false} {
		stakes, err := network.PrepareRemoval(province.as("zhang"), &nodepb.PrepareRemovalRequest{Code: code})
		if err != nil || len(stakes.GetCopies()) != 1 || stakes.GetCopies()[0].GetLastOffsite() != want {
			t.Errorf("with %s go %v, %v; want one copy, the last off-site one: %t", code, stakes.GetCopies(), err, want)
		}
	}
	prepared, err := network.PrepareRemoval(province.as("zhang"), &nodepb.PrepareRemovalRequest{Code: county.cfg.Centre, Reason: "机构撤并"})
	fixture.Must(t, err)
	_, err = network.Remove(province.as("li"), &nodepb.RemoveRequest{Code: county.cfg.Centre, Id: prepared.GetMember().GetMember().GetRemoval().GetId()})
	fixture.Must(t, err)
	county.stop()

	_, refused := province.block(rec)
	fixture.Must(t, province.declare(county))
	wantRefusal(t, "a purge without the centre", refused, "deletion.removed_centre")

	machine := newLiveCentre(t, county.cfg.Centre)
	fixture.Must(t, machine.recoverWith(province.recoveryCode(replacement.WayInvite), nil))
	machine.start()
	awaitWhole(t, province, successor, machine)
	_, err = machine.node().Recover(t.Context(), &secret, nil, servicetest.Quiet)
	fixture.Must(t, err)
	fixture.Must(t, machine.node().ledger.Gaps().Confirm())
	machine.mergeInto(successor, province, machine.escrow())
	machine.stop()

	successor.purge(rec)
}

// The closed centre may have been the leader, so a takeover often begins during an election.
func TestTakeoverWithoutALeaderRaisesNoAlarm(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	voter, successor, county := newMergerNetwork(t)
	submit := county.newUnit()
	purged, lost := submit("classified"), submit(largeText(0, "text"))

	// After a purge and a loss, a takeover asks the leader before it looks for content to salvage.
	county.purge(purged)
	county.awaitCopy(lost)
	prepareSpoil(t, lost, dataLoss, county.node(), voter.node())()
	await(t, "the loss", func() bool {
		return county.node().readBack(t.Context(), lost) != nil && registry.Lost(county.node().current(t, lost))
	})
	county.awaitCopy(submit("sound"))
	county.mergeInto(successor, voter, county.escrow())

	// Without its stored result the takeover begins again.
	successor.stop()
	fixture.Must(t, os.Remove(datadir.Takeovers.File(successor.cfg, county.cfg.Centre)))
	voter.stop()
	successor.start()

	closure := func() *nodepb.CentreClosure {
		services := &successor.node().services
		list, err := recovery.ClosuresServer{Service: services.Recovery, Papers: services.Certificates}.List(successor.as("operator"), nil)
		fixture.Must(t, err)
		return list.GetClosures()[0]
	}
	await(t, "a failed try", func() bool { return closure().GetWaitsFor() != "" })

	voter.start()
	await(t, "the takeover", func() bool { return closure().GetState() == "checked" })
	for _, a := range successor.node().allAlarms(time.Now()) {
		if a.Kind == alarm.Failure {
			t.Errorf("the election has left an alarm: %v", a.Message)
		}
	}
}

func TestACentreConfirmsItsLaterDecisionsBeforeItCloses(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	province, successor, county := newMergerNetwork(t)
	county.escrow()
	county.mergeDivision(successor, province)
	offer := func() error {
		closures := recovery.ClosuresServer{Service: county.node().services.Recovery, Papers: county.node().services.Certificates}
		_, err := closures.Offer(county.as("operator"), &nodepb.OfferClosureRequest{Successor: successor.cfg.Centre})
		return err
	}

	gaps := county.node().ledger.Gaps()
	fixture.Must(t, gaps.Note(ledger.Gap{Cause: "loss", SinceMillis: 1, UntilMillis: 2}))
	wantRefusal(t, "the offer to close", offer(), "decisions.unconfirmed")

	fixture.Must(t, gaps.Confirm())
	fixture.Must(t, offer())
}

// newMergerNetwork returns a county, the centre that it can merge into, and the holder of the copies of both.
func newMergerNetwork(t *testing.T) (holder, successor, county *liveCentre) {
	centres, _ := newLiveNetwork(t, false)
	holder, successor, county = centres[0], centres[1], centres[0].admit("330127", false)
	awaitWhole(t, holder, successor, county)
	liftGuards(t, holder, successor, county)
	holder.holds(county)
	holder.holds(successor)
	return holder, successor, county
}

func (c *liveCentre) propose(command *registrypb.Command) {
	c.t.Helper()
	_, err := c.node().ledger.ProposeOne(c.t.Context(), command)
	fixture.Must(c.t, err)
}

func (c *liveCentre) block(rec *registrypb.Record) (*nodepb.RecordPurge, error) {
	return purge.Server{Service: c.node().services.Purge}.Block(c.as("zhang"), &nodepb.BlockRecordRequest{Number: rec.GetNumber(), Reason: "涉密"})
}

func (c *liveCentre) purge(rec *registrypb.Record) {
	blocked, err := c.block(rec)
	fixture.Must(c.t, err)
	_, err = purge.Server{Service: c.node().services.Purge}.Approve(c.as("li"), &nodepb.ApprovePurgeRequest{Number: rec.GetNumber(), Id: blocked.GetId()})
	fixture.Must(c.t, err)
	await(c.t, "the purge", func() bool { return c.node().current(c.t, rec).GetPurgedAtMillis() != 0 })
}

// holds agrees to hold another centre's copies.
func (c *liveCentre) holds(owner *liveCentre) {
	for _, by := range []*liveCentre{owner, c} {
		by.propose(&registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{
			Agreement: &registrypb.Agreement{Id: owner.cfg.Centre, Owner: owner.cfg.Centre, Holder: c.cfg.Centre}, By: by.cfg.Centre}}})
	}
}

// newUnit enters a unit, and returns a function that registers a text of it in a backup of its own.
func (c *liveCentre) newUnit() (submit func(text string, change ...func(*intake.Record)) *registrypb.Record) {
	return c.newUnitAs("unit")
}

func (c *liveCentre) newUnitAs(name string) (submit func(text string, change ...func(*intake.Record)) *registrypb.Record) {
	t, code := c.t, c.cfg.Centre
	desk := &testCentre{c.node(), servicetest.Bare(c.cfg)}
	desk.share()
	desk.Unit = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c.propose(&registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: &registrypb.Registrant{
		Id: code + "/" + name, Authority: code, Name: "某单位", PublicKey: desk.Unit.Public().(ed25519.PublicKey), CredentialSha256: digest.Of(nil).Bytes(),
	}}}})

	return func(text string, change ...func(*intake.Record)) *registrypb.Record {
		sub := fixture.Submission(text)
		sub.Registrant, sub.Authority = code+"/"+name, code
		for _, f := range change {
			f(&sub.Records[0])
		}
		id := desk.Receive(t, sub, text)
		desk.Pipeline.Poke()
		await(t, "the inspection", func() bool { return desk.State(t, id).Phase == intake.Inspected })
		officer := desk.Officer("registrar")
		officer.Code = code
		fixture.Must(t, desk.Pipeline.Decide(id, "accept", officer, nil))

		var records []*registrypb.Record
		await(t, "the registration", func() bool {
			records, _ = desk.ledger.State().RecordsBySubmission(code, id.Bytes())
			return len(records) > 0
		})
		return records[0]
	}
}

// awaitCopy waits until a record has an off-site copy, and the centre has nothing left to certify or list.
func (c *liveCentre) awaitCopy(rec *registrypb.Record) {
	await(c.t, "a copy of "+rec.GetNumber(), func() bool {
		state := c.node().ledger.State()
		copies, _ := state.OffsiteCopies(c.node().current(c.t, rec))
		return len(copies) > 0 && state.Closable(c.cfg.Centre) == nil
	})
}

func (c *liveCentre) escrow() []identity.Share {
	secret, shares, err := identity.Split("test", c.cfg.Centre, 3, 2)
	fixture.Must(c.t, err)
	fixture.Must(c.t, c.node().Escrow(c.t.Context(), secret, 2, 3))
	return shares
}

// mergeDivision has the province merge the centre's division, and the centre consent.
func (c *liveCentre) mergeDivision(successor, province *liveCentre) {
	t, code := c.t, c.cfg.Centre
	division, err := province.node().ledger.State().Divisions().Of(code)
	fixture.Must(t, err)
	row := division.Row()
	row.Until, row.Successor = 2026, successor.cfg.Centre
	_, err = cluster.DivisionsServer{Service: province.node().services.Cluster}.Import(province.as("operator"),
		&nodepb.ImportDivisionsRequest{Rows: []*registrypb.Division{row}})
	fixture.Must(t, err)
	fixture.Must(t, c.node().ledger.Await(t.Context(), nodepb.ReadLevel_LINEARIZABLE))
	divisions := cluster.DivisionsServer{Service: c.node().services.Cluster}
	waiting, err := divisions.List(t.Context(), &nodepb.ListDivisionsRequest{RegisteredOnly: true})
	fixture.Must(t, err)
	_, err = divisions.Consent(c.as("operator"), &nodepb.ConsentDivisionsRequest{Sequence: waiting.GetSequence(), Place: waiting.GetMoves()[0].GetTo()})
	fixture.Must(t, err)
}

// mergeInto has the province merge the centre's division, closes the centre, and waits until the successor has verified its records.
func (c *liveCentre) mergeInto(successor, province *liveCentre, shares []identity.Share) (closure *nodepb.CentreClosure) {
	t, code := c.t, c.cfg.Centre
	c.mergeDivision(successor, province)

	closures := func(c *liveCentre) recovery.ClosuresServer {
		return recovery.ClosuresServer{Service: c.node().services.Recovery, Papers: c.node().services.Certificates}
	}
	_, err := closures(c).Offer(c.as("operator"), &nodepb.OfferClosureRequest{Successor: successor.cfg.Centre})
	fixture.Must(t, err)

	fixture.Must(t, successor.node().ledger.Await(t.Context(), nodepb.ReadLevel_LINEARIZABLE)) // its replica may not have the merger yet
	for i, account := range []string{"operator", "registrar"} {
		text, err := shares[i].Encode()
		fixture.Must(t, err)
		_, err = successor.node().services.Recovery.PresentAs(t.Context(), account, text)
		fixture.Must(t, err)
	}
	_, err = closures(successor).Accept(successor.as("operator"), &nodepb.AcceptClosureRequest{Code: code})
	fixture.Must(t, err)

	await(t, "the takeover", func() bool {
		list, err := closures(successor).List(successor.as("operator"), nil)
		fixture.Must(t, err)
		closure = list.GetClosures()[0]
		return closure.GetState() == "checked"
	})
	return closure
}
