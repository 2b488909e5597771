package node

import (
	"context"
	"errors"
	"fmt"
	"io"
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
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/fournature"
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
	d := newDesk(config.Config{Centre: "330102"}, q, nil, &ledger{fsm: fsm}, nil, nil, nil, slog.New(slog.DiscardHandler))
	want := func(step string, id digest.Digest) {
		t.Helper()
		if _, batch := d.nextBatch(t.Context()); len(batch) != 1 || batch[0].id != id {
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
	d := newDesk(config.Config{Centre: "330102"}, nil, nil, nil, nil, nil, nil, slog.New(slog.DiscardHandler))
	for i := range 30 {
		d.setBack(digest.Of([]byte{byte(i)}), chunkstore.ErrFull)
	}
	if all := d.Stuck(); len(all) != 21 || !strings.HasPrefix(all[20], "10 more submissions") {
		t.Errorf("Stuck = %d lines, the last %q; want 20 submissions, and that there are 10 more", len(all), all[len(all)-1])
	}
}

// A county hands its whole outbox over at once: it must fit into the messages of the peer port.
func TestCutGroupKeepsCallsSmall(t *testing.T) {
	command := func(n int) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutEscrow{PutEscrow: &registrypb.PutEscrow{Bundle: make([]byte, n)}}}
	}
	const large = 200 << 10
	var all []*registrypb.Command
	for range 64 {
		all = append(all, command(large))
	}
	all = append(all, command(registry.MaxCommandBytes), command(1))
	for range maxGroupCommands + 1 {
		all = append(all, command(1))
	}
	total := 0
	for rest := all; len(rest) > 0; {
		var group []*registrypb.Command
		group, rest = cutGroup(rest)
		size := 0
		for i, c := range group {
			if c != all[total+i] {
				t.Fatalf("command %d is not in its place", total+i)
			}
			size += proto.Size(c)
		}
		if len(group) == 0 || len(group) > maxGroupCommands || len(group) > 1 && size > maxGroupBytes {
			t.Fatalf("a group of %d commands, %d bytes", len(group), size)
		}
		if n := proto.Size(group[0]); n > registry.MaxCommandBytes && len(group) > 1 {
			t.Fatalf("a command of %d bytes goes with %d others; want it alone", n, len(group)-1)
		}
		total += len(group)
	}
	if total != len(all) {
		t.Errorf("groups hold %d commands; want %d", total, len(all))
	}
}

func TestProposeRefusesWhatNoLeaderAdmits(t *testing.T) {
	l := &ledger{} // asks nobody
	group, _ := cutGroup([]*registrypb.Command{{Kind: &registrypb.Command_PutEscrow{PutEscrow: &registrypb.PutEscrow{Bundle: make([]byte, 8<<20)}}}})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	outcomes, err := l.Propose(ctx, group...)
	if err != nil || len(outcomes) != 1 || outcomes[0].GetReason() != "COMMAND_TOO_LARGE" {
		t.Errorf("Propose = %v, %v; want one refusal COMMAND_TOO_LARGE", outcomes, err)
	}
}

func TestFittingAgreesWithTheCommand(t *testing.T) {
	var recipients []age.Recipient
	for range 3 {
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
	fit, err := fitting(sub, "某单位", recipients, nil)
	if err != nil {
		t.Fatal(err)
	}
	c := &registrypb.RegisterSubmission{Submission: make([]byte, 32), Authority: "330102", Registrant: sub.Registrant, Class: "standard", RegistrantSignature: make([]byte, 64)}
	size := func(records int) int {
		t.Helper()
		for i := len(c.Records); i < records; i++ {
			rec := &sub.Records[i]
			hidden := hiddenValues{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{}}
			for _, id := range hiddenFields() {
				hidden.Fields[id.String()] = digest.Of(nil).Hex()
			}
			hidden.Fields[tlog.FieldRegistrant.String()] = hiddenRegistrant(sub.Registrant, "某单位")
			hidden.Fields[tlog.FieldTitle.String()] = rec.Title
			hidden.Fields[tlog.FieldPayload.String()] = hiddenPayload(rec)
			hidden.Fields[hiddenEndorsement] = strings.Repeat("A", 88) + " " + strings.Repeat("A", 96)
			plain, err := hidden.encode()
			if err != nil {
				t.Fatal(err)
			}
			n := &registrypb.NewRecord{OpenSeed: make([]byte, tlog.SeedSize), Path: bagPath(digest.Of(nil), i)[1:], Report: make([]byte, 32), ReportBytes: 1 << 16}
			if rec.Opening == intake.OpeningOpen {
				n.Title = rec.Title
			}
			if n.Sealed, err = identity.Seal(plain, recipients...); err != nil {
				t.Fatal(err)
			}
			if n.Hidden, err = hidden.digests(); err != nil {
				t.Fatal(err)
			}
			n.DecisionSignature = hidden.Fields[hiddenEndorsement]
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
	if fit, err := fitting(sub, "某单位", recipients, long); err != nil || !registry.CaseFits(long, fit) || registry.CaseFits(long, fit+1) {
		t.Errorf("fitting with a long case = %d, %v; want as many records as may have a copy of it", fit, err)
	}
}

// An officer decides by the table of package life.
func TestDecideHoldsTheGuards(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.received(t, "one")
	registrar, unit := c.officer("registrar"), c.officer("unit")
	for _, tt := range []struct {
		name    string
		verdict string
		by      identity.Subject
		reasons []string
		want    string
	}{
		{"before the inspection", "accept", registrar, nil, "it is RECEIVED"},
		{"what failed the inspection", "accept", registrar, nil, "the inspection failed"},
		{"a return without a reason", "return", registrar, nil, "no reason is given"},
		{"by who handed it in", "refuse", unit, []string{"x"}, "who hands in does not decide"},
		{"no verdict", "forget", registrar, nil, "want accept, return or refuse"},
		{"a return with a reason", "return", registrar, []string{"附件缺第3页"}, ""},
	} {
		err := c.desk.Decide(id, tt.verdict, tt.by, tt.reasons)
		if tt.want == "" && err != nil || tt.want != "" && !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: Decide = %v; want %q", tt.name, err, tt.want)
		}
		if tt.name == "before the inspection" {
			c.inspected(t, id, "FAIL")
		}
	}
	if s := c.phase(t, id, intake.Returned); s.DecidedBy != "registrar@330000-1" {
		t.Errorf("decided by %q", s.DecidedBy)
	}
}

// What only a person can judge holds a submission up until an officer has said so, in the report.
func TestConfirmedItemsBecomePartOfTheReport(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.received(t, "one")
	registrar, unit := c.officer("registrar"), c.officer("unit")
	sub, _, err := c.quarantine.Submission(id)
	if err != nil {
		t.Fatal(err)
	}
	scheme, err := fournature.ParseScheme([]byte("link: YJ\nversion: desk\nblocking: [1-1a, 4-7]\n"))
	if err != nil {
		t.Fatal(err)
	}
	report, err := fournature.Inspect(t.Context(), fournature.Package{ID: id, Submission: sub,
		Open: func(record int, path string) (io.ReadCloser, error) { return c.quarantine.Open(id, record, path) }}, scheme, fournature.Options{Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	text, err := report.Encode()
	if err != nil {
		t.Fatal(err)
	}
	sum, err := c.quarantine.PutReport(id, text)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.desk.setState(id, func(s *intake.State) error {
		s.Phase, s.Report, s.Inspection = intake.Inspected, sum, string(report.Overall)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if err := c.desk.Decide(id, "accept", registrar, nil); !errors.Is(err, rpc.ErrState) {
		t.Errorf("accepted while an item waits for a person: %v", err)
	}
	for name, row := range map[string]struct {
		item, result, reason string
		officer              identity.Subject
		want                 error
	}{
		"by who handed it in":         {"4-7", "pass", "x", unit, rpc.ErrDenied},
		"an item that has its result": {"1-1a", "pass", "x", registrar, rpc.ErrInvalid},
		"no reason":                   {"4-7", "pass", " ", registrar, rpc.ErrInvalid},
		"no result":                   {"4-7", "", "x", registrar, rpc.ErrInvalid},
	} {
		if err := c.desk.Confirm(id, row.item, row.result, row.officer, row.reason); !errors.Is(err, row.want) {
			t.Errorf("%s: Confirm = %v; want %v", name, err, row.want)
		}
	}
	if err := c.desk.Confirm(id, "4-7", "pass", registrar, "两人经办"); err != nil {
		t.Fatal(err)
	}
	s, err := c.quarantine.Load(id)
	if err != nil {
		t.Fatal(err)
	}
	kept, err := c.quarantine.Report(id)
	if err != nil || digest.Of(kept) != s.Report || s.Inspection != string(fournature.Pass) || !strings.Contains(string(kept), "两人经办") {
		t.Fatalf("inspection %s, report %s, %v; want PASS and the officer's reason", s.Inspection, kept, err)
	}
	if err := c.desk.Decide(id, "accept", registrar, nil); err != nil {
		t.Errorf("Decide = %v after the item was confirmed", err)
	}
	if err := c.desk.Confirm(id, "4-7", "fail", registrar, "x"); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Confirm after the decision = %v; want %v", err, rpc.ErrState)
	}

	// A crash came between the report and the state.
	torn := c.received(t, "two")
	c.inspected(t, torn, "PENDING")
	if _, err := c.quarantine.PutReport(torn, text); err != nil {
		t.Fatal(err)
	}
	if err := c.desk.Confirm(torn, "4-7", "pass", registrar, "x"); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Confirm of a report that the state does not name = %v; want %v", err, rpc.ErrState)
	}
	c.phase(t, torn, intake.Received)
}

func TestPolicyOverrulesNoOfficer(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	policy := AutoApproval{Name: "daily", Registrant: "*", Results: []string{"PASS"}, ValidUntil: time.Now().Add(time.Hour)}
	if err := c.signApproval(policy); err != nil {
		t.Fatal(err)
	}
	decide := func(id digest.Digest, s intake.State) {
		t.Helper()
		sub, _, err := c.quarantine.Submission(id)
		if err == nil {
			err = c.desk.decideByPolicy(id, sub, s)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	ordinary := c.received(t, "ordinary")
	decide(ordinary, c.inspected(t, ordinary, "PASS"))
	c.phase(t, ordinary, intake.Accepted)

	id := idOf(t, c.submit(t, "one"))
	before := c.inspected(t, id, "PASS")
	c.inspected(t, id, "FAIL") // by an officer's word, while the policy is read
	decide(id, before)
	c.phase(t, id, intake.Inspected)

	if err := c.desk.Decide(id, "return", c.officer("registrar"), []string{"4-2"}); err != nil {
		t.Fatal(err)
	}
	c.submit(t, "one")
	decide(id, c.inspected(t, id, "PASS"))
	c.phase(t, id, intake.Inspected)
}

// A unit whose deliveries are slow to inspect holds up no other, and has both inspectors while no other waits.
func TestUnitsTakeTurnsAtTheInspection(t *testing.T) {
	d := newDesk(config.Config{}, nil, nil, nil, nil, nil, nil, slog.New(slog.DiscardHandler))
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

func TestInspectionEndsInTime(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.desk.inspectionTime = 0
	id := c.received(t, "slow")
	if err := c.desk.inspect(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	if s := c.phase(t, id, intake.Returned); s.Reasons[0].Item != "TIME" {
		t.Errorf("returned because of %+v; want the time", s.Reasons)
	}
}
