package integration

import (
	"fmt"
	"os"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/nodepb"
	"dengbei/replication/carrier"
)

// reportedCarrier returns a centre with one record on the carrier K-1, and a function that reports that carrier at a place.
func reportedCarrier(t *testing.T) (*servicetest.Centre, func(place string)) {
	c := servicetest.NewCentre(t)
	c.RegisteredRecords(t, "one")
	ctx := c.Caller(t, "wang", identity.Custodian)
	l := &servicetest.LoadStream{Ctx: ctx, Dir: t.TempDir(), Number: "K-1"}
	must(t, offsite.CarriersServer{Service: c.Offsite}.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: "K-1"}, l))

	report := func(place string) {
		must(t, c.Offsite.Register(ctx, carrier.Report{Carrier: l.Written, Place: place, Read: true, Faults: []string{"data/x: missing"}}))
	}
	report("shelf")
	return c, report
}

func allCarriers(t *testing.T, c *servicetest.Centre) *carrier.Inventory {
	t.Helper()
	all, err := c.Offsite.AllCarriers()
	must(t, err)
	return all
}

func TestCarrierReportsAreOpenedOnce(t *testing.T) {
	c, report := reportedCarrier(t)
	for i := range 40 {
		report(fmt.Sprint("shelf ", i))
	}
	list := func() { allCarriers(t, c) }
	afterReport, again := allocations(list), allocations(list)

	rec, err := c.Ledger.State().RecordBySeq(0)
	must(t, err)
	p := c.Block(t, rec.GetNumber())
	_, err = purge.Server{Service: c.Purge}.Approve(c.Caller(t, "deputy", identity.Registrar), &nodepb.ApprovePurgeRequest{Number: p.GetNumber(), Id: p.GetId()})
	must(t, err)
	for _, j := range c.Purge.Jobs() { // a purge drops them, since their faults may name the record's files
		_, err := j.Run(t.Context())
		must(t, err)
	}

	if anew := allocations(list); afterReport > anew/2 || again > anew/4 {
		t.Errorf("%d allocations after a report, then %d, and %d to open all reports after a purge", afterReport, again, anew)
	}
}

func TestKeptCarriersFollowTheRegistryAndNotTheCaller(t *testing.T) {
	t.Parallel()
	c, report := reportedCarrier(t)
	all := allCarriers(t, c)
	e := all.Find("K-1")
	e.Faults[0] = "changed"
	all.Add(time.Now(), carrier.Report{Carrier: e.Carrier, GivenUp: "changed"})
	all.Add(time.Now(), carrier.Report{Carrier: carrier.Carrier{Number: "K-2"}})
	if got := allCarriers(t, c).Entries(); len(got) != 1 || got[0].GivenUp != "" || got[0].Faults[0] != "data/x: missing" {
		t.Errorf("%d carriers, the first %+v; want K-1 as it was reported", len(got), got[0])
	}

	report("safe")
	if got := allCarriers(t, c).Find("K-1").Place; got != "safe" {
		t.Errorf("K-1 lies at %q; want the place of the new report", got)
	}
}

func TestAKeyThatComesLaterOpensCarrierReports(t *testing.T) {
	t.Parallel()
	c, _ := reportedCarrier(t)
	secrets := c.Keys.SealingSecrets()
	must(t, os.Remove(c.Config.Path("keys", "sealing.key")))
	c.ReloadKeys(t)
	if got := allCarriers(t, c).Entries(); len(got) != 0 {
		t.Fatalf("%d carriers without the key; want none", len(got))
	}

	must(t, c.Keys.AddRecovered(secrets))
	if allCarriers(t, c).Find("K-1") == nil {
		t.Error("K-1 is not listed although its key is back")
	}
}
