package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
)

// noteGap stands for a recovery or release that ends now.
func (n *Node) noteGap(t *testing.T) {
	t.Helper()
	until := max(time.Now().UnixMilli(), n.ledger.State().NowMillis())
	fixture.Must(t, n.ledger.Gaps().Note(ledger.Gap{Cause: "test", SinceMillis: 1, UntilMillis: until}))
	fixture.Until(t, "a later millisecond", func() bool { return n.ledger.Now().UnixMilli() > until })
}

func TestOnlyOfficersSeeWhatALostBlockWouldHide(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t)
	c, n := all[0], all[0].node()
	submit := c.newUnit()
	old := submit("before the recovery")
	c.awaitCertificate(old)
	n.noteGap(t)
	fresh := submit("since the recovery")
	c.awaitCertificate(fresh)

	const refusal = "decisions.unconfirmed"
	peer := identity.Peer{Subject: identity.Subject{Code: c.cfg.Centre, Account: "unit", Roles: []identity.Role{identity.Registrant}}, Verified: true}
	unit, officer := rpc.WithCaller(t.Context(), peer), c.asRegistrar()
	begin := func(caller context.Context, short string) error {
		end, err := n.oversee(rpc.Call{Method: access.Full(short), Caller: rpc.CallerOf(caller)}, nil)
		if err != nil {
			return err
		}
		return end(nil, nil)
	}
	for _, short := range strings.Fields("Records/List Records/Find ItemSearch/List Items/Show Viewer/RecordFiles Series/Versions Uses/Show Custody/Show") {
		wantRefusal(t, "a unit's "+short, begin(unit, short), refusal)
		wantRefusal(t, "a program's "+short, n.services.Decisions.RestrictProgram(access.Full(short)), refusal)
		fixture.Must(t, begin(officer, short))
	}
	for _, short := range strings.Fields("Items/Proof Verifications/Ask Verifications/Show Custody/Form Imports/Report") {
		wantRefusal(t, "an officer's "+short, begin(officer, short), refusal)
	}
	fixture.Must(t, begin(unit, "Submissions/Submit"))
	wantRefusal(t, "/verify", n.readyForPublic(t.Context()), refusal)

	listing, submissions := records.RecordsServer{Service: n.services.Records}, ingest.SubmissionsServer{Service: n.services.Ingest}
	_, err := listing.List(officer, &nodepb.ListRecordsRequest{ForExport: true})
	wantRefusal(t, "an export", err, refusal)
	ofOld := &nodepb.ShowRecordRequest{Number: old.GetNumber()}
	_, err = listing.Show(unit, ofOld)
	wantRefusal(t, "the unit's old record", err, refusal)
	_, err = n.services.Certificates.Certificate(officer, ofOld)
	wantRefusal(t, "its certificate", err, refusal)
	if shown, err := listing.Show(officer, ofOld); shown.GetTitle() == "" {
		t.Errorf("an officer is shown %v, %v; want its title", shown, err)
	}

	_, err = n.services.Certificates.Certificate(unit, &nodepb.ShowRecordRequest{Number: fresh.GetNumber()})
	fixture.Must(t, err)
	listed, err := submissions.List(unit, &nodepb.ListSubmissionsRequest{})
	if rows := listed.GetSubmissions(); len(rows) != 2 || rows[0].GetTitle() != "" || rows[1].GetTitle() == "" {
		t.Fatalf("the unit's submissions are %v, %v; want a title only for the new one", rows, err)
	}
	_, err = submissions.Show(unit, &nodepb.ShowSubmissionRequest{Id: listed.GetSubmissions()[0].GetId(), Packages: true})
	wantRefusal(t, "the packages of the old one", err, refusal)

	n.confirmShown(officer, t)
	fixture.Must(t, begin(unit, "Records/List"))
	_, err = n.services.Certificates.Certificate(unit, ofOld)
	fixture.Must(t, err)
}

func TestOfferToCloseEndsWithARelease(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	province, successor, closing := newMergerNetwork(t)
	closing.escrow()
	closing.mergeDivision(successor, province)

	closures := func(c *liveCentre) recovery.ClosuresServer {
		return recovery.ClosuresServer{Service: c.node().services.Recovery, Papers: c.node().services.Certificates}
	}
	offer := func() error {
		_, err := closures(closing).Offer(closing.as("operator"), &nodepb.OfferClosureRequest{Successor: successor.cfg.Centre})
		return err
	}
	fixture.Must(t, offer())

	closing.node().noteGap(t)
	await(t, "the withdrawal", func() bool {
		return closing.node().ledger.State().Closure(closing.cfg.Centre).GetOffer().GetSuccessor() == ""
	})
	_, err := closures(successor).Accept(successor.as("operator"), &nodepb.AcceptClosureRequest{Code: closing.cfg.Centre})
	wantRefusal(t, "the takeover", err, "closure.no_offer")

	closing.node().confirmShown(closing.asRegistrar(), t)
	fixture.Must(t, offer())
}
