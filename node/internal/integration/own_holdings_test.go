package integration

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

// enrolOther enrols another centre, and returns a function that registers some records of it.
func enrolOther(t *testing.T, c *servicetest.Centre, code string) func(records int) {
	t.Helper()
	m, unit := fixture.MemberOf(t, code), fixture.AuthorityOf("unit of "+code)
	m.Voter, m.SealingRecipient = false, newSealingKey(t).Recipient().String()
	c.Enrol(t, m)
	c.Propose(t, fixture.PutUnit(code, unit.Public().(ed25519.PublicKey)))
	c.Propose(t, fixture.PutRepository(code))

	return func(records int) {
		for ; records > 0; records -= 500 {
			id := sha256.Sum256(fmt.Append(nil, c.Ledger.State().Size()))
			s := fixture.Registration(code, id[:], min(records, 500))
			s.RegistrantSignature = ed25519.Sign(unit, registry.SubmissionStatement(id[:]))
			c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: s}})
		}
	}
}

// allocations counts those of all goroutines, so a test that uses it must not be parallel.
func allocations(work func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	work()
	runtime.ReadMemStats(&after)
	return int(after.Mallocs - before.Mallocs)
}

func findFirstSteps(t *testing.T, c *servicetest.Centre) {
	t.Helper()
	for job, next := c.Records.FirstStepsJob(), time.Second; next != 0; {
		var err error
		next, err = job.Run(t.Context())
		must(t, err)
	}
}

// Decoding a record takes dozens of allocations, so work that takes fewer than three for each has not read them.
func TestWorkReadsNoRecordsOfOtherCentres(t *testing.T) {
	fixture.Slow(t)
	const others = 4000
	v := newVault(t)
	c := &testCentre{Centre: v.Centre}
	c.RegisteredRecords(t, "one", "two")
	c.ListItems(t)
	c.Certify(t)
	v.fill("first", 0)
	c.copyHolder(t, "330100")
	v = vaultOf(t, c.Centre, v.dir)
	c.AwayHolder(t, "330300")
	register := enrolOther(t, c.Centre, "330200")
	c.Export = func(string) (uint64, error) { return c.Ledger.State().Size(), nil }
	c.RewireServices(t)

	sets := 0
	work := []struct {
		name string
		run  func()
	}{
		{"an offline set", func() {
			sets++
			v.fill(fmt.Sprint("s", sets), 0)
		}},
		{"the page of offline sets", func() { v.wantSet("first", 2) }},
		{"a whole drill", func() {
			if r := c.DrillReport(t, true); r.Result() != drill.Back || r.Trials[0].Records != 2 {
				t.Errorf("whole drill: %+v; want 2 records back", r.Trials)
			}
		}},
		{"the check of a recovery", func() {
			r := recovery.NewSession(c.Recovery, nil, servicetest.Quiet)
			if err := r.Verify(c.Caller(t, "operator", identity.Operator)); err != nil || r.Report.GetRecords() != 2 {
				t.Errorf("Verify = %v, report %v; want 2 records", err, r.Report)
			}
		}},
		{"the history of submissions", func() { must(t, c.Ingest.RestoreHistory(t.Context())) }},
		{"the count of what copies lack", func() { must(t, c.Offsite.NoteLag(t.Context(), time.Now())) }},
		{"the search for first steps at a county", func() {
			c.Config.Centre = "330102"
			c.RewireServices(t)
			findFirstSteps(t, c.Centre)
			c.Config.Centre = "330000"
			c.RewireServices(t)
		}},
	}

	var alone []int
	for _, w := range work {
		alone = append(alone, allocations(w.run))
	}
	register(others)
	for i, w := range work {
		if got := allocations(w.run); got > alone[i]+3*others {
			t.Errorf("%s: %d allocations, and %d with %d records of another centre", w.name, alone[i], got, others)
		}
	}
}

func TestRecordsOfSomeAuthoritiesComeInTheOrderOfTheLog(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	register := []func(int){enrolOther(t, c, "330100"), enrolOther(t, c, "330200"), enrolOther(t, c, "330300")}
	for i, records := range []int{1, 2, 3, 300, 1, 1, 1, 5, 2} {
		register[i%3](records)
	}

	state := c.Ledger.State()
	all, err := state.Records(0, 1000)
	must(t, err)
	var got, want []uint64
	for _, rec := range all {
		if rec.GetAuthority() != "330300" {
			want = append(want, rec.GetSeq())
		}
	}
	for rec, err := range ledger.Records(t.Context(), state, "330200", "330100") {
		must(t, err)
		got = append(got, rec.GetSeq())
	}
	if len(got) != 310 || !slices.Equal(got, want) {
		t.Errorf("positions %v; want %v", got, want)
	}

	if got, err := ledger.NewestPositions(state, 7, "330200", "330100"); err != nil || !slices.Equal(got, want[303:]) {
		t.Errorf("newest positions %v, %v; want %v", got, err, want[303:])
	}
}

func TestAFirstStepOnARecordOfACentreBelowIsFound(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	enrolOther(t, c, "330102")(1001)
	seq, id := c.Ledger.State().Size()-1, bytes.Repeat([]byte{1}, 16)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_HoldRecord{HoldRecord: &registrypb.HoldRecord{Id: id, Centre: "330000", Seq: seq, Sealed: id}}})
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_LiftHold{LiftHold: &registrypb.LiftHold{
		Id: id, Centre: "330000", Seq: seq, Sealed: id, Officer: make([]byte, sha256.Size),
	}}})

	findFirstSteps(t, c)
	if items, err := c.Records.DueSecondSteps(time.Now(), time.Now()); err != nil || len(items) != 1 || items[0].GetKind() != "lift" {
		t.Errorf("due %v, %v; want the end of the hold", items, err)
	}
}
