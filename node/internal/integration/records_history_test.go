package integration

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// wantHistory compares the kinds and counts in a record's history, which it reads in small pages.
func (c *testCentre) wantHistory(t *testing.T, rec *registrypb.Record, want ...string) {
	t.Helper()
	c.looked(t, nil)
	var got []string
	ctx, req := c.Caller(t, "wang", identity.Custodian), &nodepb.ShowRecordRequest{Number: rec.GetNumber(), Events: 2}
	for range 10 {
		page, err := c.RecordsServer().Show(ctx, req)
		fixture.Must(t, err)
		for _, e := range slices.Backward(page.GetEvents()) {
			got = slices.Insert(got, 0, fmt.Sprint(e.GetKind(), " ", e.GetCount()))
		}
		if req.EventsBefore = page.GetEarlierEvents(); req.GetEventsBefore() == "" {
			break
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("history = %q; want %q", got, want)
	}
}

func TestHistoryIsWholeAfterThirtyYearsOfEvents(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.RegisteredRecords(t, "one\n")[0]
	var commands []*registrypb.Command
	add := func(day int, kind life.Event, e *registrypb.Event, by string) {
		e.Id, e.AtMillis = fmt.Appendf(nil, "%016d", len(commands)), time.Now().AddDate(0, 0, day).UnixMilli()
		if e.Kind, e.Centre = string(kind), c.Config.Centre; by != "" {
			fixture.Must(t, c.Outbox.Fill(e, kind, map[string]string{ledger.EventBy: by, ledger.EventNote: "inspection BC 1: PASS"}))
		}
		commands = append(commands, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}})
	}
	for day := 1; day <= 30*365; day++ {
		add(day, life.Audited, &registrypb.Event{Repository: rec.GetRepository(), ManifestSequence: rec.GetManifestSequence()}, "")
		if day%365 == 0 {
			add(day, life.FixityOK, ledger.AboutRecord(rec), ledger.SystemActor)
		}
	}
	add(100, life.Restored, ledger.AboutRecord(rec), "wang")
	add(400, life.FixityFailed, ledger.AboutRecord(rec), ledger.SystemActor)
	add(5000, life.FixityOK, ledger.AboutRecord(rec), "wang")

	c.SettableClock()(30 * wholeYear) // a pass of a day to come would be left out
	c.Ledger.TrustClock()
	_, err := c.Ledger.Propose(t.Context(), commands...)
	fixture.Must(t, err)
	c.wantHistory(t, rec, "AUDITED 10950", "RESTORED 0", "FIXITY_OK 29", "FIXITY_FAILED 0", "FIXITY_OK 0", "FIXITY_OK 0")
}

func TestExportGivesRoutinePassesAsAnInterval(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.RealReports = true
	rec := c.Delivered(t, intake.Record{Title: "文书"}, map[string]string{"甲.txt": "一"})
	c.ListItems(t)
	first := time.Now().UTC()
	last := first.Add(time.Hour)
	passes := &registrypb.PutPasses{Centre: c.Config.Centre}
	for _, at := range []time.Time{first, first.Add(time.Minute), last} {
		passes.Passes = append(passes.Passes, &registrypb.Pass{Kind: string(life.Drilled), Seq: rec.GetSeq(), AtMillis: at.UnixMilli()})
	}
	_, err := c.Ledger.ProposeOne(t.Context(), &registrypb.Command{Kind: &registrypb.Command_PutPasses{PutPasses: passes}})
	fixture.Must(t, err)

	export := &receivedExport{receivedFile{ctx: c.Caller(t, "custodian", identity.Custodian)}}
	req := &nodepb.ExportTransferRequest{Id: c.Transferred(t, rec.GetNumber()), Layout: "bag"}
	fixture.Must(t, transfer.Server{Service: c.Transfers}.Export(req, export))
	if want := "<eventDateTime>" + first.Format(time.RFC3339) + "/" + last.Format(time.RFC3339) + "<"; !strings.Contains(export.String(), want) {
		t.Errorf("the export lacks %q", want)
	}
}

// nextMillisecond keeps events apart, which are ordered by their times.
func nextMillisecond() { time.Sleep(time.Millisecond) }

func TestPassAfterAFailureIsAnEvent(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.RegisteredRecords(t, "one\n")[0]
	for _, passes := range []bool{true, false, true, true, true} { // all wait in the outbox together
		nextMillisecond()
		if about := (&registrypb.Event{Repository: rec.GetRepository(), ManifestSequence: rec.GetManifestSequence()}); passes {
			c.Outbox.Pass(life.FixityOK, about, "all is well")
		} else {
			c.Outbox.Note(life.FixityFailed, about, ledger.SystemActor, "")
		}
	}
	c.wantHistory(t, rec, "FIXITY_OK 3", "FIXITY_FAILED 0", "FIXITY_OK 0")
	if events, err := c.Ledger.State().Events(rec, 10); err != nil || len(events) != 2 {
		t.Errorf("%d events are stored, %v; want 2", len(events), err)
	}
	var log []byte
	fixture.Must(t, logbook.Read(c.Logbook.Dir(), 0, c.Logbook.End().Entries, func(lines []byte) error { log = append(log, lines...); return nil }))
	if n := bytes.Count(log, []byte("all is well")); n != 4 {
		t.Errorf("the audit log has %d passes; want 4", n)
	}
}

func TestCountedInspectionKeepsItsDate(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.RegisteredRecords(t, "one\n")[0]
	var last time.Time
	for range 3 { // the first warns that there is no copy, which is a change
		nextMillisecond()
		last = time.Now()
		_, err := c.Preservation.Reinspect(t.Context(), rec, ledger.SystemActor, last, nil)
		fixture.Must(t, err)
		c.looked(t, nil)
	}
	c.wantHistory(t, rec, "FIXITY_OK 0", "FIXITY_OK 2")
	if got := c.looked(t, []*registrypb.Record{rec}); got != "0 FIXITY_OK" {
		t.Errorf("stored are %s; want one event", got)
	}
	if look, _ := preservation.LastLook(c.Config.Centre, c.Ledger.State(), c.Keys, c.Log, rec); look.At < last.UnixMilli() || look.Failed {
		t.Errorf("a new catalogue gets %v; want the inspection at %d", look, last.UnixMilli())
	}
}
