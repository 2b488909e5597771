package integration

import (
	"errors"
	"slices"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

const wholeDay = 24 * time.Hour

func (c *testCentre) wantClockAlarms(t *testing.T, want ...message.Code) {
	t.Helper()
	var got []message.Code
	for _, err := range c.Cluster.ClockAlarms() {
		got = append(got, message.Of(err).Parts[0].Code)
	}
	if !slices.Equal(got, want) {
		t.Errorf("alarms about the clock: %v; want %v", got, want)
	}
}

func (c *testCentre) confirmDate(t *testing.T, day time.Time) error {
	return errorOf(c.NetworkServer().ConfirmDate(c.Caller(t, "registrar", identity.Registrar),
		&nodepb.ConfirmDateRequest{Day: day.In(beijing.Zone).Format(time.DateOnly)}))
}

func TestARegistryThatIsAYearAheadGoesOnWorking(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	records := c.RegisteredRecords(t, "secret", "mistaken", "asked for")
	c.wantClockAlarms(t)
	c.leadAhead(t, 366*wholeDay)
	c.wantClockAlarms(t, "registry.ahead")

	c.FinishPurge(t, c.Block(t, records[0].GetNumber()))
	c.ListItems(t)
	c.Catalogued(t)
	c.Indexed(t, c.Search)
	must(t, errorOf(c.Purge.Jobs()[1].Run(t.Context())))
	report, err := purge.Server{Service: c.Purge}.Report(c.Caller(t, "deputy", identity.Registrar), &nodepb.ShowPurgeRequest{Number: records[0].GetNumber()})
	must(t, err)
	if report.GetPurge().GetState() != "done" || servicetest.Has(c.Sound(t), "secret") {
		t.Errorf("the purge is %v; want it done, and the content gone", report.GetPurge())
	}

	prepared, err := c.RecordsServer().PrepareCancellation(c.Caller(t, "registrar", identity.Registrar),
		&nodepb.PrepareCancellationRequest{Number: records[1].GetNumber(), Reason: "误登"})
	must(t, err)
	must(t, errorOf(c.RecordsServer().Cancel(c.Caller(t, "deputy", identity.Registrar),
		&nodepb.CancelRequest{Number: records[1].GetNumber(), Seed: prepared.GetRecord().GetCancellation().GetSeed()})))

	// An approval works, and ends after its 30 days although the registry's time stands still.
	set := c.SettableClock()
	c.Permit(t, "unit")
	unit := c.Caller(t, "unit", identity.Registrant)
	request := c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{records[2].GetNumber()}})
	restore := &nodepb.RestoreRequest{Use: c.Approved(t, unit, request), Payload: true}
	uses := retrieval.UsesServer{Service: c.Retrieval}
	set(31 * wholeDay)
	if err := uses.Restore(restore, &servicetest.Received{Ctx: unit}); !errors.Is(err, registry.ErrUseExpired) {
		t.Errorf("a restore after the approval's term: %v; want ErrUseExpired", err)
	}
	set(0)
	must(t, uses.Restore(restore, &servicetest.Received{Ctx: unit}))
}

func TestADisposalInARegistryThatIsAheadWaitsByTheClock(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(time.Millisecond))
	set, disposal := c.SettableClock(), servicetest.NewItemDisposal(t, c.Centre)
	records := c.Expired(t, "goes", "stays")
	c.leadAhead(t, 366*wholeDay)
	d, err := disposal.Decide(appraisal.Destroy, records[0].GetNumber())
	must(t, err)
	fixture.Until(t, "the wait is over", func() bool { return time.Now().UnixMilli() > d.GetReleasableAtMillis() })

	set(-2 * time.Minute) // a note of the clock serves for one
	if _, err := disposal.Release(d); !errors.Is(err, registry.ErrDisposalWaits) {
		t.Errorf("a release before its time by the leader's clock: %v; want ErrDisposalWaits", err)
	}
	set(0)
	if d, err = disposal.Release(d); err != nil || d.GetState() != preservation.DisposalDone {
		t.Errorf("the disposal is %v, %v; want it done", d, err)
	}
}

func TestNoVersionExpiresByARegistryThatIsAhead(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(0))
	signed := c.Offer(t, &nodepb.ProposeUnitAgreementRequest{Use: true, Retention: &registrypb.RetentionRule{Daily: 1}})
	must(t, errorOf(units.RegistrantsServer{Service: c.Units}.Agree(c.Caller(t, "unit", identity.Registrant), signed)))
	for _, content := range []string{"第一版", "第二版"} {
		stream := c.Version(t, "db", content)
		must(t, c.Series.Submit(stream))
		c.Accept(t, servicetest.IDOf(t, stream.Reply))
		c.Register(t)
	}
	c.ListItems(t)
	c.leadAhead(t, 10*wholeDay)

	must(t, errorOf(c.Preservation.Reclaim(t.Context())))
	if expired, err := c.Ledger.State().Expired("330000/unit", "db"); err != nil || len(expired) != 1 {
		t.Errorf("the registry would let %d versions go, %v; want the first one, still kept", len(expired), err)
	}
}

func TestALargeStepOfALoneClockWaitsForAnOfficer(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	set := c.SettableClock()
	records := c.RegisteredRecords(t, "secret", "other")

	set(366 * wholeDay)
	waiting := c.Accepted(t, "meanwhile")
	must(t, errorOf(c.Pipeline.RegisterOnce(t.Context())))
	c.Phase(t, waiting, intake.Snapshotted)
	c.wantClockAlarms(t, "node.date_in_doubt")
	if due, err := c.Cluster.DueDate(time.Time{}, time.Time{}); err != nil || len(due) != 1 {
		t.Errorf("tasks: %v, %v; want the date", due, err)
	}

	c.FinishPurge(t, c.Block(t, records[0].GetNumber()))
	must(t, c.Restore(t, records[1].GetNumber()))
	if err := c.confirmDate(t, time.Now()); !errors.Is(err, rpc.ErrState) {
		t.Errorf("the true date under a wrong clock: %v; want ErrState", err)
	}
	if ahead := time.Until(time.UnixMilli(c.Ledger.State().NowMillis())); ahead > time.Minute {
		t.Fatalf("the registry is %s ahead", ahead)
	}

	must(t, c.confirmDate(t, c.Ledger.Now()))
	c.wantClockAlarms(t)
	c.Pipeline.RetryNow()
	c.Register(t)
	if at := time.UnixMilli(c.RecordsOf(t, waiting)[0].GetRegisteredAtMillis()); time.Until(at) < 365*wholeDay {
		t.Errorf("registered at %s; want the confirmed date", at)
	}
}

func TestWhoConfirmsAStepOfTheClock(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	set := c.SettableClock()
	for _, tt := range []struct {
		name     string
		step     time.Duration
		answers  [][]time.Duration // of each comparison
		inDoubt  bool
		believed time.Duration
	}{
		{"half an hour needs nobody", 30 * time.Minute, [][]time.Duration{{-30 * time.Minute}}, false, 30 * time.Minute},
		{"a weekend, alone", 3 * wholeDay, [][]time.Duration{nil}, false, 3 * wholeDay},
		{"a long holiday, alone", 9 * wholeDay, [][]time.Duration{nil}, true, 0},
		{"a long holiday that one of two confirms", 9 * wholeDay, [][]time.Duration{{-9 * wholeDay, 0}}, false, 9 * wholeDay},
		{"a wrong time zone", 8 * time.Hour, [][]time.Duration{{-8 * time.Hour}}, true, 0},
		{"the partner contradicts, and goes off", 2 * wholeDay, [][]time.Duration{{-2 * wholeDay}, nil}, true, 0},
		{"the partner confirms a part", 40 * wholeDay, [][]time.Duration{{-37 * wholeDay}}, true, 3 * wholeDay},
	} {
		set(0)
		c.Ledger.TrustClock()
		set(tt.step)
		for _, offsets := range tt.answers {
			c.Ledger.NoteClocks(offsets)
		}
		if inDoubt, believed := c.Ledger.DateInDoubt(), time.Until(c.Ledger.Date()).Round(10*time.Minute); inDoubt != tt.inDoubt || believed != tt.believed {
			t.Errorf("%s: in doubt %t, with %s believed; want %t and %s", tt.name, inDoubt, believed, tt.inDoubt, tt.believed)
		}
	}
}

// A credential that is dated ahead shuts out every unit and centre whose clock is right.
func TestRenewalWaitsForADateInDoubt(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	set := c.SettableClock()
	renews := func() bool {
		dir := datadir.CredentialsDir(c.Config)
		before, err := identity.Load(dir, cluster.NodeCredential)
		must(t, err)
		must(t, c.Cluster.RenewDue(t.Context(), c.Ledger.Now()))
		after, err := identity.Load(dir, cluster.NodeCredential)
		must(t, err)
		return !after.Leaf.Equal(before.Leaf)
	}

	set(identity.CredentialLifetime + wholeDay)
	if !renews() {
		t.Error("a credential that has ended by the clock stays, so that no officer could confirm the date")
	}

	set(identity.CredentialLifetime - 100*wholeDay)
	if renews() {
		t.Error("a credential that still works was renewed under a date in doubt")
	}

	must(t, c.confirmDate(t, c.Ledger.Now()))
	if !renews() {
		t.Error("a credential that is due stays after the date was confirmed")
	}
}

func TestChecksFollowThoseThatAreDatedAhead(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.RegisteredRecords(t, "one")[0]
	var registered []string
	check := func(kind life.Event, at time.Time) {
		t.Helper()
		e := &registrypb.Event{Repository: rec.GetRepository(), ManifestSequence: rec.GetManifestSequence(), Id: ledger.NewDatedID(at), AtMillis: at.UnixMilli()}
		must(t, c.Outbox.Fill(e, kind, nil))
		for range 2 { // as after a lost reply
			must(t, c.Outbox.Keep(e))
			must(t, errorOf(c.Outbox.Some(t.Context())))
		}
		registered = append(registered, string(e.GetId()))
	}

	began := time.Now().Add(-time.Hour)
	check(life.FixityFailed, began.Add(40*wholeDay))
	check(life.FixityOK, began)
	c.wantVerdict(t, "fixity", drill.Met)
	check(life.FixityOK, began.Add(80*wholeDay))
	check(life.FixityOK, began.Add(time.Second))
	check(life.FixityFailed, began.Add(2*time.Second))
	c.wantVerdict(t, "fixity", drill.NotMet)

	var read []string
	must(t, c.Ledger.State().RepositoryEvents(rec.GetRepository(), []life.Event{life.FixityOK, life.FixityFailed}, func(e *registrypb.Event) bool {
		read = append(read, string(e.GetId()))
		return true
	}))
	if !slices.Equal(read, registered) {
		t.Errorf("the checks are read as %x; want the order of the log, %x", read, registered)
	}
}
