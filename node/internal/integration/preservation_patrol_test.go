package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// reportStream takes what an inspection sends.
type reportStream struct {
	nodepb.Records_InspectServer
	ctx  context.Context
	text []byte
}

func (s *reportStream) Context() context.Context { return s.ctx }

func (s *reportStream) Send(r *nodepb.ReportReply) error {
	s.text = append(s.text, r.GetReport()...)
	return nil
}

// looked says which records were inspected, in the order of their events, and what came of it.
func (c *testCentre) looked(t *testing.T, all []*registrypb.Record) string {
	t.Helper()
	for range 10 {
		if n, err := c.Outbox.Some(t.Context()); err != nil {
			t.Fatal(err)
		} else if n == 0 {
			break
		}
	}
	type look struct {
		at   int64
		text string
	}
	var looks []look
	for i, rec := range all {
		events, err := c.Ledger.State().Events(rec, 100)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			if e.GetRepository() == "" {
				looks = append(looks, look{e.GetAtMillis(), fmt.Sprint(i, " ", e.GetKind())})
			}
		}
	}
	slices.SortStableFunc(looks, func(a, b look) int { return int(a.at - b.at) })
	var out []string
	for _, l := range looks {
		out = append(out, l.text)
	}
	return strings.Join(out, ", ")
}

func TestPatrolLooksAtTheOldestFirst(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(cfg *config.Config) {
		cfg.Preservation = config.Preservation{Every: 240 * time.Hour, Hours: "20-6"}
	})
	all := c.RegisteredRecords(t, "one\n", "two\n", "three\n")
	ctx := c.Caller(t, "wang", identity.Custodian)
	const day = 24 * time.Hour
	night := time.Now().Truncate(day).Add(14 * time.Hour) // 22:00 in UTC+8
	round := func(now time.Time, most, want int) {
		t.Helper()
		left := most
		clock := func() time.Time { // a tick for each question, so that the night ends after so many records
			if left--; left < 0 {
				return now.Add(12 * time.Hour)
			}
			return now
		}
		if n, err := c.Preservation.ReinspectRound(t.Context(), clock, nil); n != want || err != nil {
			t.Errorf("round at %s: %d records, %v; want %d", now, n, err, want)
		}
	}
	round(night.Add(2*day), 100, 0)               // they were read back when they were stored
	round(night.Add(12*time.Hour+20*day), 100, 0) // not by day

	// An officer looks at the second one now, so that it comes last.
	s := &reportStream{ctx: ctx}
	if err := (preservation.InspectionServer{Service: c.Preservation}).Inspect(&nodepb.ShowRecordRequest{Number: all[1].GetNumber()}, s); err != nil {
		t.Fatal(err)
	}
	report, err := fournature.ParseReport(s.text)
	if err != nil || report.Scheme.Name != fournature.Preservation || report.Overall != fournature.Warn {
		t.Fatalf("report = %s, %v; want one for BC that warns: nobody else holds the record", s.text, err)
	}
	for _, i := range report.Items {
		if want := map[string]fournature.Result{"1-1a": "PASS", "1-14": "PASS", "2-7": "PASS", "3-2": "PASS", "X-8": "PASS", "X-9": "WARN", "X-10": "PASS", "X-11": "PASS"}[i.ID]; want != "" && want != i.Result {
			t.Errorf("item %s = %s %s %v; want %s", i.ID, i.Result, i.Code, i.Findings, want)
		}
	}
	round(night.Add(20*day), 3, 1) // question, record, and what it is noted with
	round(night.Add(20*day+time.Hour), 100, 2)
	round(night.Add(20*day+2*time.Hour), 100, 0)
	if got := c.looked(t, all); got != "1 FIXITY_OK, 0 FIXITY_OK, 2 FIXITY_OK, 1 FIXITY_OK" {
		t.Errorf("looked at %s", got)
	}
	round(night.Add(2*day), 100, 3) // the clock was ahead, and is corrected
	round(night.Add(2*day), 100, 0)
	c.looked(t, all)

	// A catalogue that is filled anew has the order from the events.
	for _, rec := range all {
		look, ok := preservation.LastLook(c.Config.Centre, c.Ledger.State(), c.Keys, c.Log, rec)
		if !ok || look.Failed || look.At <= rec.GetRegisteredAtMillis() {
			t.Errorf("lastLook(%s) = %v, %t; want that of its event", rec.GetNumber(), look, ok)
		}
	}
}

func TestPatrolFindsWhatIsDamaged(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	all := c.RegisteredRecords(t, "one\n", "two\n")
	own, err := c.Repos.Registered(t.Context(), fixture.Owned)
	if err != nil {
		t.Fatal(err)
	}
	at := own.Repo.Locate(repository.DataBlob, repository.IDOf(digest.Of([]byte("one\n"))))[0]
	path := filepath.Join(own.Files.Dir(), "data", at.Pack.ID.Hex()[:2], at.Pack.ID.Hex())
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	put := func(b []byte) {
		t.Helper()
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, b, 0o400); err != nil {
			t.Fatal(err)
		}
	}
	broken := slices.Clone(whole)
	broken[at.Blob.Offset+20] ^= 1
	put(broken)
	later := func() time.Time { return time.Now().Add(366 * 24 * time.Hour) }
	if n, err := c.Preservation.ReinspectRound(t.Context(), later, nil); n != 2 || err != nil {
		t.Fatalf("round = %d, %v; want both records", n, err)
	}
	if got := c.looked(t, all); got != "0 FIXITY_FAILED, 1 FIXITY_OK" {
		t.Errorf("looked at %s", got)
	}
	number := all[0].GetNumber()
	if alarms := strings.Join(c.IncidentTexts(), "\n"); !strings.Contains(alarms, number) || strings.Contains(alarms, all[1].GetNumber()) {
		t.Errorf("alarms %q; want one about %s", alarms, number)
	}
	due := func() string {
		t.Helper()
		items, err := c.Preservation.DueInspections(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(items)
	}
	if got := due(); !strings.Contains(got, number) || strings.Contains(got, all[1].GetNumber()) {
		t.Errorf("due: %s; want %s alone", got, number)
	}
	if !c.Losses.Has(number) {
		t.Error("its registrant cannot hand it in again")
	}

	put(whole)
	s := &reportStream{ctx: c.Caller(t, "wang", identity.Custodian)}
	if err := (preservation.InspectionServer{Service: c.Preservation}).Inspect(&nodepb.ShowRecordRequest{Number: number}, s); err != nil {
		t.Fatal(err)
	}
	if got := due(); got != "[]" || c.Losses.Has(number) {
		t.Errorf("after it has come back, due: %s, lost: %t", got, c.Losses.Has(number))
	}

	// Another centre has a sound copy this time: the record passes, and the report says what happened.
	put(broken)
	c.HealWith(func(ctx context.Context, repository string, name chunkstore.Name, _ error) error {
		put(whole)
		c.Repos.Healer.Note(ctx, storage.Healed{Repository: repository, File: name.String(), Source: "330100-1"})
		return nil
	})
	report, err := c.Preservation.Reinspect(t.Context(), all[0], "wang", time.Now(), nil)
	if err != nil || report.Overall != fournature.Warn || !slices.Contains(preservation.ItemsWith(report, fournature.Warn), "X-8") {
		t.Errorf("look at what was healed = %+v, %v; want a warning in X-8", report, err)
	}
}

// A holder that is away for an hour, or a full disk, makes no record a damaged one.
func TestPatrolPassesOverWhatNobodyCanTell(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	all := c.RegisteredRecords(t, "one\n")
	c.LosePacks(t)
	later := func() time.Time { return time.Now().Add(366 * 24 * time.Hour) }
	for _, why := range []error{rpc.ErrAway, chunkstore.ErrFull, filestore.ErrUnhealed, syscall.EMFILE} {
		c.HealWith(func(_ context.Context, _ string, name chunkstore.Name, cause error) error {
			return fmt.Errorf("%s could not be fetched: %w: %w", name, why, cause)
		})
		if n, err := c.Preservation.ReinspectRound(t.Context(), later, nil); n != 0 || !errors.Is(err, why) {
			t.Errorf("round = %d, %v; want none, and %v", n, err, why)
		}
		if got := c.looked(t, all); got != "" || len(c.Losses.Alarms()) > 0 {
			t.Errorf("looked at %s, alarms %v; want nothing noted", got, c.Losses.Alarms())
		}
	}
}

// TestNewFindingsAreNoFailedFixity: the record was registered with a report that did not see the damage in its picture.
func TestNewFindingsAreNoFailedFixity(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	all := c.RegisteredRecords(t, "\x89PNG\r\n\x1a\ncut off")
	inspect := func(reason string) (settled, due bool) {
		t.Helper()
		s := &reportStream{ctx: c.Caller(t, "wang", identity.Custodian)}
		if err := (preservation.InspectionServer{Service: c.Preservation}).Inspect(&nodepb.ShowRecordRequest{Number: all[0].GetNumber(), Settle: reason}, s); err != nil {
			t.Fatal(err)
		}
		if got := c.looked(t, all); strings.Contains(got, "FAILED") || !strings.Contains(string(s.text), "new_on_unchanged") {
			t.Fatalf("events %s, report %s", got, s.text)
		}
		items, err := c.Preservation.DueInspections(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if look, _ := preservation.LastLook(c.Config.Centre, c.Ledger.State(), c.Keys, c.Log, all[0]); look.Failed != (len(items) > 0) {
			t.Errorf("a rebuilt catalogue has %+v, and due is %v", look, items)
		}
		return strings.Contains(string(s.text), "原件如此"), len(items) > 0 && strings.Contains(items[0].GetText(), "unchanged bytes")
	}
	for i, step := range []struct {
		reason  string
		settled bool
	}{{"", false}, {"原件如此", true}, {"", true}} {
		if settled, due := inspect(step.reason); settled != step.settled || due == step.settled {
			t.Errorf("inspection %d: settled %t, due %t; want settled %t", i, settled, due, step.settled)
		}
	}
}

// TestLongNameIsKept: a bag inside the record still finds its file by the full name.
func TestLongNameIsKept(t *testing.T) {
	t.Parallel()
	c, name := newTestCentre(t), "data/"+strings.Repeat("长", 200)+".txt"
	files := [][2]string{
		{"bagit.txt", "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n"}, {name, "one"},
		{"manifest-sha256.txt", digest.Of([]byte("one")).Hex() + "  " + name + "\n"},
	}
	sub := fixture.Submission("one")
	sub.Records[0].Form, sub.Records[0].Files = "bagit", nil
	for _, f := range files {
		b := []byte(f[1])
		sub.Records[0].Files = append(sub.Records[0].Files, intake.File{Path: f[0], SizeBytes: int64(len(b)), SHA256: digest.Of(b), SM3: digest.OfSM3(b)})
	}
	id, signature := c.Sign(t, sub)
	in, err := c.Quarantine.Receive(sub, signature, time.Now())
	for _, f := range files {
		if err == nil {
			err = in.Put(t.Context(), 0, f[0], strings.NewReader(f[1]))
		}
	}
	if err != nil || in.Commit(t.Context()) != nil {
		t.Fatalf("not received: %v", err)
	}
	c.Accept(t, id)
	c.Register(t)
	c.Certify(t)
	c.Catalogued(t)
	report, err := c.Preservation.Reinspect(t.Context(), c.RecordsOf(t, id)[0], "wang", time.Now(), nil)
	if err != nil || report.Files[1].Path != name || !slices.Contains(preservation.ItemsWith(report, fournature.Pass), "1-1a") {
		t.Errorf("re-inspection = %+v, %v", report, err)
	}
}
