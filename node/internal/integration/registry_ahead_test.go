package integration

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"slices"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

const wholeYear = 366 * wholeDay

// expiring is something that was made and can be used once, and the refusal when it is too late for that.
type expiring struct {
	name string
	use  func() error
	late error
}

// makeExpiring makes one of each kind. None lasts longer than 30 days.
func (c *testCentre) makeExpiring(t *testing.T, cancelled, asked *registrypb.Record) []expiring {
	t.Helper()
	registrar, deputy := c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "deputy", identity.Registrar)

	joining := fixture.Joining(t, c.HeldCA(t), fixture.MemberOf(t, "330200"))
	invite := joining[0].GetInviteMember()
	invite.ExpiresAtMillis = c.Ledger.Date().Add(time.Hour).UnixMilli()
	var err error
	invite.Signature, err = c.HeldCA(t).Sign(registry.InvitationStatement(fixture.Origin, invite))
	must(t, err)
	c.Propose(t, joining[0])

	browsers := units.BrowsersServer{Service: c.Units}
	code, err := browsers.Invite(registrar, &nodepb.InviteBrowserRequest{Unit: "330000/new", Name: "某局"})
	must(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	public, _ := key.PublicKey.Bytes() // the key is valid

	cancellation, err := c.RecordsServer().PrepareCancellation(registrar, &nodepb.PrepareCancellationRequest{Number: cancelled.GetNumber(), Reason: "误登"})
	must(t, err)

	removal := &registrypb.PrepareRemoval{
		Code: "330100", Serial: 2, Id: make([]byte, 16), Reason: "撤并", Officer: "a", By: "330000", ExpiresAtMillis: c.Ledger.Date().Add(wholeDay).UnixMilli(),
	}
	remove := &registrypb.RemoveMember{Code: "330100", Serial: 2, Id: removal.GetId(), Officer: "b", By: "330000"}
	_, removal.Signature, err = c.Keys.SignStatement(func(origin string) []byte { return registry.PreparationStatement(origin, removal) })
	must(t, err)
	_, remove.Signature, err = c.Keys.SignStatement(func(origin string) []byte { return registry.RemovalStatement(origin, remove) })
	must(t, err)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PrepareRemoval{PrepareRemoval: removal}})

	placement := offsite.PlacementServer{Service: c.Offsite}
	rules, err := c.Ledger.State().Protection()
	must(t, err)
	protection, err := placement.Prepare(registrar, &nodepb.PrepareProtectionRequest{Protection: rules, Reason: "复核"})
	must(t, err)

	unit, uses := c.Caller(t, "unit", identity.Registrant), retrieval.UsesServer{Service: c.Retrieval}
	selection := &nodepb.Selection{Numbers: []string{asked.GetNumber()}}
	request, err := uses.Request(unit, c.Asks("330000/unit", selection))
	must(t, err)
	approved := c.Approved(t, unit, c.Asks("330000/unit", selection))

	return []expiring{
		{"an invitation", func() error { return errorOf(c.Ledger.ProposeOne(t.Context(), joining[1])) }, registry.ErrInvitationExpired},
		{"a code for a browser", func() error {
			return errorOf(browsers.Enrol(t.Context(), &nodepb.EnrolBrowserRequest{Code: code.GetSecret(), PublicKey: public}))
		}, registry.ErrInvitation},
		{"a cancellation", func() error {
			seed := cancellation.GetRecord().GetCancellation().GetSeed()
			return errorOf(c.RecordsServer().Cancel(deputy, &nodepb.CancelRequest{Number: cancelled.GetNumber(), Seed: seed}))
		}, registry.ErrPreparationExpired},
		{"a removal", func() error {
			return errorOf(c.Ledger.ProposeOne(t.Context(), &registrypb.Command{Kind: &registrypb.Command_RemoveMember{RemoveMember: remove}}))
		}, registry.ErrOrderExpired},
		{"rules of protection", func() error {
			return errorOf(placement.Decide(deputy, &nodepb.DecideProtectionRequest{Id: protection.GetPrepared().GetId()}))
		}, registrypb.ErrProtectionNotPrepared},
		{"a request for use", func() error {
			return errorOf(uses.Decide(c.Caller(t, "custodian", identity.Custodian), &nodepb.DecideUseRequest{Id: request.GetId(), Approve: true}))
		}, registry.ErrUseExpired},
		{"an approval", func() error {
			return uses.Restore(&nodepb.RestoreRequest{Use: approved, Payload: true}, &servicetest.Received{Ctx: unit})
		}, registry.ErrUseExpired},
	}
}

func wantExpired(t *testing.T, all []expiring) {
	t.Helper()
	for _, x := range all {
		if err := x.use(); !errors.Is(err, x.late) {
			t.Errorf("%s: %v; want %v", x.name, err, x.late)
		}
	}
}

func centreForExpiring(t *testing.T) (*testCentre, []*registrypb.Record) {
	c := newTestCentre(t)
	records := c.RegisteredRecords(t, "mistaken", "asked for")
	c.Enrol(t, fixture.MemberOf(t, "330100"))
	c.Permit(t, "unit")
	return c, records
}

func TestLifetimesEndWhileTheRegistryIsAhead(t *testing.T) {
	t.Parallel()
	c, records := centreForExpiring(t)
	set := c.SettableClock()
	c.leadAhead(t, wholeYear)
	all := c.makeExpiring(t, records[0], records[1])

	set(31 * wholeDay)
	c.Ledger.TrustClock()
	wantExpired(t, all)

	set(0)
	for _, x := range all {
		if err := x.use(); err != nil {
			t.Errorf("%s within its lifetime: %v", x.name, err)
		}
	}
}

func TestWhatWasMadeUnderAWrongClockEndsWithItsCorrection(t *testing.T) {
	t.Parallel()
	c, records := centreForExpiring(t)
	set := c.SettableClock()
	set(wholeYear)
	must(t, c.confirmDate(t, c.Ledger.Now()))
	all := c.makeExpiring(t, records[0], records[1])

	set(0)
	wantExpired(t, all)

	// The leader notes the correction by itself, and nothing comes back with the date.
	jobs := c.Cluster.Jobs()
	must(t, errorOf(jobs[slices.IndexFunc(jobs, func(j job.Job) bool { return j.Name == "own-clock" })].Run(t.Context())))
	set(wholeYear)
	must(t, c.confirmDate(t, c.Ledger.Now()))
	wantExpired(t, all)
}

func TestAClockThatMayBeBehindEndsNothingForGood(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	set := c.SettableClock()
	want := func(what string, believed bool) {
		t.Helper()
		if c.Ledger.BelievesClock() != believed {
			t.Errorf("%s: the clock is believed: %t", what, !believed)
		}
	}

	set(-20 * wholeYear)
	want("before the founding", false)
	c.Propose(t, fixture.NoteKeys())
	if noted := time.UnixMilli(c.Ledger.State().LeaderClock()); time.Since(noted) > time.Hour {
		t.Errorf("the registry has noted the clock %s", noted)
	}

	set(0)
	c.Ledger.NoteClocks([]time.Duration{wholeYear, 0})
	want("one member agrees", true)
	c.Ledger.NoteClocks([]time.Duration{wholeYear})
	want("none agrees", false)
	c.Ledger.TrustClock()
	c.Ledger.NoteClocks([]time.Duration{wholeYear})
	want("an officer has confirmed it", true)
}

func TestNoCodeWorksWhileItsAgeCannotBeNoted(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(c *config.Config) { c.Level = 8 })
	c.leadAhead(t, wholeYear)

	browsers := units.BrowsersServer{Service: c.Units}
	code, err := browsers.Invite(c.Caller(t, "registrar", identity.Registrar), &nodepb.InviteBrowserRequest{Unit: "330000/new", Name: "某局"})
	must(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	public, _ := key.PublicKey.Bytes() // the key is valid

	if _, err := browsers.Enrol(t.Context(), &nodepb.EnrolBrowserRequest{Code: code.GetSecret(), PublicKey: public}); !errors.Is(err, registry.ErrInvitation) {
		t.Errorf("Enrol = %v; want ErrInvitation", err)
	}
}

func TestAnAcknowledgementThatIsDatedAheadEnds(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	file := durable.JSONFile[map[string]any]{Path: datadir.Acknowledged.Path(c.Config), Checksum: true}
	until := time.Now().AddDate(2, 0, 0)
	must(t, file.Save(map[string]any{"until": until, "network": map[string]int{"voters": 1, "members": 1}}))
	c.Rewire(t)

	if got := c.Offsite.VotersAcknowledgedUntil(time.Now()); got != 0 {
		t.Errorf("it lasts until %s", time.UnixMilli(got))
	}
	var stored map[string]any
	if _, err := file.Load(&stored); err != nil || stored["network"] != nil {
		t.Errorf("%v is stored, %v; want it ended", stored, err)
	}
}

func TestAnApprovalCoversNoLaterScanWhileTheRegistryIsAhead(t *testing.T) {
	t.Parallel()
	c := newScanning(t)
	(&testCentre{Centre: c.Centre}).leadAhead(t, wholeYear)
	approved := func() string {
		req := c.Asks("330000/unit", &nodepb.Selection{Items: []string{c.id(1)}})
		return c.Approved(t, c.staff, &nodepb.UseRequest{Id: req.GetId(), Selection: req.GetSelection(), Recipient: "王建国", Purpose: "查考", Basis: "介绍信"})
	}

	early := approved()
	c.scan("清晰")
	if err := c.Items().Get(&nodepb.GetItemsRequest{Use: early}, &itemStream{ctx: c.staff}); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("an approval from before the scan gives %v; want a refusal", err)
	}
	c.wantGiven(approved(), "清晰.txt=清晰")
}

func TestASilentHolderIsGivenUpWhileTheRegistryIsAhead(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	set := c.SettableClock()
	early, late := c.Enrol(t, fixture.MemberOf(t, "330100")), c.Enrol(t, fixture.MemberOf(t, "330200"))
	givenUpAfter := func(d time.Duration, silent ...string) (n int) {
		t.Helper()
		set(d)
		c.Ledger.TrustClock()
		health := &consensus.Health{}
		for _, id := range silent {
			health.Members = append(health.Members, consensus.MemberHealth{Server: consensus.Server{ID: id}, Condition: consensus.Condition{LastContact: wholeDay}})
		}

		notes, err := offsite.Silences(c.Ledger.State(), health, c.Ledger.Now())
		must(t, err)
		for _, note := range notes {
			c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_NoteSilence{NoteSilence: note}})
		}

		known, err := c.Ledger.State().Silences()
		must(t, err)
		for _, s := range known {
			if s.GetGivenUpAtMillis() != 0 {
				n++
			}
		}
		return n
	}

	givenUpAfter(wholeYear, early) // under the wrong clock
	for _, tt := range []struct{ days, want int }{{0, 0}, {13, 0}, {15, 2}} {
		if n := givenUpAfter(time.Duration(tt.days)*wholeDay, early, late); n != tt.want {
			t.Errorf("%d are given up %d days after the correction; want %d", n, tt.days, tt.want)
		}
	}
}

func TestChecksThatAreDatedAheadDoNotCountWhenTheirDateComes(t *testing.T) {
	t.Parallel()
	c, _ := centreWithCopy(t)
	ahead := time.Now().Add(40 * wholeDay)
	from, until := ahead.Add(-wholeDay), ahead.Add(wholeDay)
	must(t, c.Storage.KeepScrubbed(fixture.Owned, storage.ScrubProgress{Next: ahead.Add(wholeDay), Whole: ahead}))
	must(t, datadir.SaveProgress(c.Config, datadir.Audited, fixture.Owned, map[string]any{"330100": map[string]any{"round": time.Now(), "proven": ahead}}))

	// No check runs: the scrub only looks for work, and the holder has answered in this round.
	scrub, err := c.Storage.ScrubState(fixture.Owned)
	must(t, err, c.Offsite.AuditRound(t.Context(), time.Now().Add(-time.Hour), []byte{1}))
	if !scrub.Whole.IsZero() || scrub.Next.After(time.Now()) {
		t.Errorf("the scrub is at %+v; want it due, without a date", scrub)
	}
	for _, pass := range []life.Event{life.FixityOK, life.Audited} {
		if only, err := c.Offsite.OnlyMisdated(fixture.Owned, pass, from, until); !only || err != nil {
			t.Errorf("the pass %s counts as a check of its period: %v", pass, err)
		}
	}

	// That date has come.
	came := time.Now().Add(-time.Second)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutPasses{PutPasses: &registrypb.PutPasses{Centre: "330000", Passes: []*registrypb.Pass{
		{Kind: string(life.FixityOK), Repository: fixture.Owned, ManifestSequence: 1, AtMillis: came.UnixMilli()},
	}}}})
	must(t, c.Storage.KeepScrubbed(fixture.Owned, storage.ScrubProgress{Next: came, Misdated: came}))
	c.wantVerdict(t, "fixity", drill.NotMeasured)
	must(t, c.Storage.KeepScrubbed(fixture.Owned, storage.ScrubProgress{Next: came, Misdated: came, Whole: time.Now()}))
	c.wantVerdict(t, "fixity", drill.Met)
}

func TestAReceiptOfAWrongYearNeverLooksRecent(t *testing.T) {
	t.Parallel()
	c, _ := centreWithCopy(t)
	c.leadAhead(t, wholeYear)
	receipts, err := c.Ledger.State().Receipts(fixture.Owned)
	must(t, err)
	r := receipts[0]
	r.VerifiedAtMillis, r.RegisteredAtMillis = c.Ledger.State().NowMillis(), 0
	r.Signature = ed25519.Sign(fixture.ReceiptKeyOf("330100"), registry.ReceiptStatement(r))
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: r}}})

	must(t, c.Offsite.AuditRound(t.Context(), time.Now(), []byte{1}))
	repository, err := c.Ledger.State().Repository(fixture.Owned)
	must(t, err)
	holders, err := c.Offsite.SoundHolders(repository)
	if err != nil || len(holders) != 1 || holders[0].GetConfirmedAtMillis() != 0 {
		t.Errorf("the holders are %v, %v; want one, without the receipt's date", holders, err)
	}
}

func TestAuditsRunIfEveryCheckpointIsDatedAhead(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.leadAhead(t, wholeYear)
	c.RegisteredRecords(t, "one")
	c.Certify(t)
	if _, seed, err := c.Offsite.RoundSeed(time.Now(), wholeDay); seed == nil || err != nil {
		t.Errorf("the round has no seed: %v", err)
	}
}
