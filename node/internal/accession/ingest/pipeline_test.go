package ingest

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/status/alarm"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// acceptedSubmission puts a submission of one small file into q and accepts it.
func acceptedSubmission(t *testing.T, q *intake.Quarantine, title, class string, at time.Time) digest.Digest {
	t.Helper()
	sub := &intake.Submission{Registrant: "330102/unit", Authority: "330102", Class: class, Records: []intake.Record{{Title: title, Files: []intake.File{{
		Path: "正文.txt", SizeBytes: int64(len(title)), SHA256: digest.Of([]byte(title)), SM3: digest.OfSM3([]byte(title)),
	}}}}}
	in, err := q.Receive(sub, []byte("signature"), at)
	if err != nil {
		t.Fatal(err)
	}
	if err := in.Put(t.Context(), 0, "正文.txt", strings.NewReader(title)); err != nil {
		t.Fatal(err)
	}
	if err := in.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	id, err := intake.ID(sub)
	if err != nil {
		t.Fatal(err)
	}
	report, err := q.PutReport(id, []byte("{}"))
	if err != nil {
		t.Fatal(err)
	}
	for _, phase := range []intake.Phase{intake.Inspected, intake.Accepted} {
		if err := q.SetState(id, func(s *intake.State) error {
			s.Phase, s.Report = phase, report
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	return id
}

// What cannot be registered must not hold up what can.
func TestNextBatchPassesOverWhatIsStuck(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "quarantine")
	q, err := intake.OpenQuarantine(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer q.Close()
	at := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	damaged := acceptedSubmission(t, q, "damaged", "standard", at)
	first := acceptedSubmission(t, q, "first", "full", at.Add(time.Second))
	second := acceptedSubmission(t, q, "second", "standard", at.Add(2*time.Second))
	if err := os.WriteFile(filepath.Join(dir, damaged.Hex(), "submission.json"), []byte("rot"), 0o600); err != nil {
		t.Fatal(err)
	}
	fsm, err := registry.NewFSM(t.TempDir(), registry.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer fsm.Close()
	log := slog.New(slog.DiscardHandler)
	d := NewPipeline(PipelineConfig{
		Node: config.Config{Centre: "330102"}, Quarantine: q, Ledger: ledger.New(nil, fsm, nil, "", nil, nil), Log: log,
		Incidents: incident.NewReporter(log, &alarm.Board{}),
	})
	want := func(step string, id digest.Digest) {
		t.Helper()
		if _, batch := d.NextBatch(t.Context()); len(batch) != 1 || batch[0].ID != id {
			t.Fatalf("%s: a batch of %d; want submission %s alone", step, len(batch), id.Hex())
		}
	}
	want("a damaged one comes first", first)
	if s, err := q.Load(damaged); err != nil || s.Phase != intake.Returned || len(s.Reasons) != 1 {
		t.Errorf("the damaged one is %s, %v, %v; want it returned with a reason", s.Phase, s.Reasons, err)
	}
	d.backClasses["full"] = time.Now().Add(time.Hour)
	want("a class that fails comes first", second)
	d.backClasses["full"] = time.Now()
	want("the class had its rest", first)
}

// The status of a centre whose disk is full is still short enough to be read.
func TestStuckNamesAFew(t *testing.T) {
	d := NewPipeline(PipelineConfig{Node: config.Config{Centre: "330102"}, Log: slog.New(slog.DiscardHandler)})
	for i := range 30 {
		d.setBack(digest.Of([]byte{byte(i)}), chunkstore.ErrFull)
	}
	if all := d.Stuck(); len(all) != 21 || !strings.HasPrefix(all[20].Error(), "10 more submissions") {
		t.Errorf("Stuck = %d lines, the last %q; want 20 submissions, and that there are 10 more", len(all), all[len(all)-1])
	}
}

func TestFittingAgreesWithTheCommand(t *testing.T) {
	var recipients []age.Recipient
	for range 3 {
		//lint:ignore SA1019 the released formats have X25519 keys
		k, err := age.GenerateX25519Identity()
		if err != nil {
			t.Fatal(err)
		}
		recipients = append(recipients, k.Recipient())
	}
	sub := &intake.Submission{Registrant: "330102/unit", Authority: "330102"}
	for i := range 1000 {
		r := intake.Record{Title: strings.Repeat("题\"", i%40+1), Files: []intake.File{{SizeBytes: 1 << 40}}}
		if i%2 == 0 {
			r.Opening = intake.OpeningOpen
		}
		if i%3 == 0 {
			r.Amends = "330102-2026-000003-4"
		}
		sub.Records = append(sub.Records, r)
	}
	fit, err := fitting(sub, "某单位", "", recipients, nil)
	if err != nil {
		t.Fatal(err)
	}
	c := &registrypb.RegisterSubmission{Submission: make([]byte, 32), Authority: "330102", Registrant: sub.Registrant, Class: "standard", RegistrantSignature: make([]byte, 64)}
	size := func(records int) int {
		t.Helper()
		for i := len(c.Records); i < records; i++ {
			rec := &sub.Records[i]
			hidden := keyring.Hidden{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{}}
			for _, id := range keyring.HiddenFields() {
				hidden.Fields[id.String()] = digest.Of(nil).Hex()
			}
			hidden.Fields[tlog.FieldRegistrant.String()] = hiddenRegistrant(sub.Registrant, "某单位")
			hidden.Fields[tlog.FieldTitle.String()] = rec.Title
			hidden.Fields[recordinfo.SealedLayout] = recordinfo.BriefLayout
			hidden.Fields[recordinfo.SealedIssuer], hidden.Fields[keyring.HiddenBatch] = "", sub.Batch
			hidden.Fields[tlog.FieldPayload.String()] = hiddenPayload(rec)
			hidden.Fields[keyring.HiddenEndorsement] = strings.Repeat("A", 88) + " " + strings.Repeat("A", 96)
			hidden.SealTerms(rec, rec.Terms())
			plain, err := hidden.Encode()
			if err != nil {
				t.Fatal(err)
			}
			n := &registrypb.NewRecord{OpenSeed: make([]byte, tlog.SeedSize), Path: snapshotpath.Bag(digest.Of(nil), i)[1:], Report: make([]byte, 32), ReportBytes: 1 << 16}
			if rec.Opening == intake.OpeningOpen {
				n.Title = rec.Title
			}
			if n.Sealed, err = identity.Seal(plain, recipients...); err != nil {
				t.Fatal(err)
			}
			if n.Hidden, err = hidden.Digests(); err != nil {
				t.Fatal(err)
			}
			n.DecisionSignature = hidden.Fields[keyring.HiddenEndorsement]
			if rec.Amends != "" {
				n.Amendment = &registrypb.Amendment{Number: rec.Amends, Seq: 1 << 40, Seed: make([]byte, tlog.SeedSize), Signature: n.DecisionSignature}
			}
			c.Records = append(c.Records, n)
		}
		return proto.Size(c)
	}
	const spare = 16 << 10 // the reserve and a record
	if got := size(fit); fit == 0 || got > registry.MaxCommandBytes || got < registry.MaxCommandBytes-spare {
		t.Errorf("%d records make a command of %d bytes; want a little below %d", fit, got, registry.MaxCommandBytes)
	}
	long := make([]byte, 40<<10)
	if fit, err := fitting(sub, "某单位", "", recipients, long); err != nil || !registry.CaseFits(long, fit) || registry.CaseFits(long, fit+1) {
		t.Errorf("fitting with a long case = %d, %v; want as many records as may have a copy of it", fit, err)
	}
}

// A unit whose deliveries are slow to inspect holds up no other, and has both inspectors while no other waits.
func TestUnitsTakeTurnsAtTheInspection(t *testing.T) {
	d := NewPipeline(PipelineConfig{Node: config.Config{}, Log: slog.New(slog.DiscardHandler)})
	var waiting []intake.Summary
	names := map[digest.Digest]string{}
	for _, name := range []string{"a1", "a2", "a3", "b1"} {
		id := digest.Of([]byte(name))
		names[id] = name
		waiting = append(waiting, intake.Summary{ID: id, Registrant: name[:1], Phase: intake.Received})
	}
	for _, want := range []string{"a1", "b1", "a2", "a3", ""} {
		id, ok := d.claim(waiting, "")
		if names[id] != want || ok != (want != "") {
			t.Errorf("claim = %q, %t; want %q", names[id], ok, want)
		}
		if want == "b1" {
			d.release(id)
		}
	}
}
