package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/conversion"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/papers/appraisal"
)

func TestConversionLeavesTheOriginal(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	original := c.RegisteredRecords(t, "an old format\n")[0]
	const content = "a new format\n"
	sub := fixture.Submission(content)
	sub.Records[0].Converts = original.GetNumber()
	id := c.Receive(t, sub, content)
	c.Accept(t, id)
	c.Register(t)
	converted := c.RecordsOf(t, id)[0]
	// A crash before the submission's state was kept: all of it is done again.
	if err := c.Pipeline.NoteConversions(id, []string{converted.GetNumber()}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Outbox.Some(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.Catalogued(t)

	ctx := c.Caller(t, "unit", identity.Registrant)
	show := func(number string) *nodepb.Record {
		t.Helper()
		v, err := c.RecordsServer().Show(ctx, &nodepb.ShowRecordRequest{Number: number, Events: 10})
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	v := show(original.GetNumber())
	if v.GetState() != "certified" || !slices.Equal(v.GetConversions(), []string{converted.GetNumber()}) || v.GetConverts() != "" {
		t.Errorf("the original is %s, converted to %v; want it in force, and %s", v.GetState(), v.GetConversions(), converted.GetNumber())
	}
	if e := v.GetEvents(); len(e) != 1 || e[0].GetKind() != string(life.Converted) || e[0].GetBy() != "330000/unit" {
		t.Errorf("events of the original = %v; want one conversion", e)
	}
	if v := show(converted.GetNumber()); v.GetConverts() != original.GetNumber() || len(v.GetVersions()) > 0 {
		t.Errorf("the new record was converted from %q, versions %v; want %s, and no amendment", v.GetConverts(), v.GetVersions(), original.GetNumber())
	}
	if err := c.Restore(t, original.GetNumber()); err != nil {
		t.Errorf("restore the original: %v", err)
	}

	sub = fixture.Submission("another\n")
	sub.Records[0].Converts = registry.Number{Authority: "330000", Year: 2020, Serial: 1}.String()
	_, signature := c.Sign(t, sub)
	if _, err := c.Ingest.Admit(ctx, sub, signature); !errors.Is(err, registry.ErrUnknownRecord) {
		t.Errorf("admit of what was converted from nothing = %v; want ErrUnknownRecord", err)
	}
}

func TestAnOriginalOutlivesItsTermAfterAConversion(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	records := c.Expired(t, "lately", "long ago")
	for i, want := range []error{rpc.ErrState, nil} {
		c.Pipeline.NoteConversion(records[i].GetNumber(), "another", "330000/unit", time.Now().AddDate(-2-2*i, 0, 0))
		if _, err := c.Outbox.Some(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Preservation.Appraised(t.Context(), appraisal.Verdict{Number: records[i].GetNumber()}); !errors.Is(err, want) {
			t.Errorf("converted %d years ago: %v; want %v", 2+2*i, err, want)
		}
	}
}

func TestCentresOwnConversion(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(cfg *config.Config) {
		cfg.Conversion = config.Conversion{Formats: []string{"DOCX", ".pdf"}, LibreOffice: filepath.Join(cfg.DataDir, "none"), Ghostscript: filepath.Join(cfg.DataDir, "none")}
	})
	original := item.ID{Record: c.RegisteredRecords(t, "an old format\n")[0].GetNumber(), Ordinal: 1}
	registrar := c.Caller(t, "registrar", identity.Registrar)
	err := c.Conversion.CheckStart(registrar, &nodepb.StartConversionRequest{All: true})
	if err == nil || !strings.Contains(err.Error(), "`apt install ghostscript libreoffice-writer`") {
		t.Errorf("convert without converters: %v; want what to install", err)
	}

	const content = "a new format\n"
	sub := fixture.Submission(content)
	sub.Batch, sub.Records[0].Converts = recordinfo.ConversionBatch(original), original.Record
	_, signature := c.Sign(t, sub)
	if _, err := c.Ingest.Admit(c.Caller(t, "unit", identity.Registrant), sub, signature); !errors.Is(err, intake.ErrRule) {
		t.Errorf("a unit submits as the centre: %v; want it refused", err)
	}
	id, err := c.Ingest.SubmitDerived(t.Context(), sub, func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil })
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Viewer.SubmissionPage(registrar, &nodepb.SubmissionPageRequest{Id: id.Hex(), Path: sub.Records[0].Files[0].Path}); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("a registrar views a conversion in the quarantine: %v; want it denied, as its original is", err)
	}
	c.Accept(t, id)
	c.Register(t)
	c.Catalogued(t)
	if rows, err := c.Records.ItemConversions(t.Context(), original); err != nil || len(rows) != 1 || rows[0].Number != c.RecordsOf(t, id)[0].GetNumber() {
		t.Errorf("conversions of %s = %v, %v; want the new record", original, rows, err)
	}

	sub.Records[0].Title = "turned down"
	if id, err = c.Ingest.SubmitDerived(t.Context(), sub, func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }); err == nil {
		err = errors.Join(c.Pipeline.Inspect(t.Context(), id), c.Pipeline.Decide(id, "refuse", c.Officer("registrar"), []string{"illegible"}))
	}
	if err == nil {
		_, err = c.Conversion.Jobs()[1].Run(t.Context())
	}
	if _, left := c.Quarantine.Summary(id); err != nil || left {
		t.Errorf("a refused conversion stays in the quarantine: %t, %v", left, err)
	}
}

func TestConversionStops(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(cfg *config.Config) { cfg.Conversion.Ghostscript = os.Args[0] }) // any program: it never runs
	s, ctx, all := conversion.Server{Service: c.Conversion}, c.Caller(t, "registrar", identity.Registrar), &nodepb.StartConversionRequest{All: true}
	run, err := s.Start(ctx, all)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Start(ctx, all); !errors.Is(err, rpc.ErrState) {
		t.Errorf("a second run beside the first: %v; want it refused", err)
	}
	if _, err := s.Stop(ctx, &nodepb.StopConversionRequest{Id: "another"}); !errors.Is(err, rpc.ErrState) {
		t.Errorf("stop another run: %v; want it refused", err)
	}
	if _, err := s.Stop(ctx, &nodepb.StopConversionRequest{Id: run.GetId()}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Jobs()[0].Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if run, err = s.Show(ctx, &nodepb.ShowConversionRequest{}); err != nil || run.GetState() != "stopped" {
		t.Errorf("run %v, %v; want it stopped", run, err)
	}
	if _, err := s.Start(ctx, all); err != nil {
		t.Errorf("the next run: %v", err)
	}
}

// All of a result's description is in its proof.
func TestConversionOfAMemberDoesNotNameItsContainer(t *testing.T) {
	chunktest.Long(t)
	if _, err := exec.LookPath("soffice"); err != nil {
		t.Skip(err)
	}
	c := newTestCentre(t, func(cfg *config.Config) { cfg.Viewer.Timeout = 5 * time.Minute })
	const name = "王五赵六处分决定"
	packed := servicetest.Zipped(t, map[string]string{name + "/王五.rtf": `{\rtf1\ansi Notice}`})["移交.zip"]
	sub := fixture.Submission(packed)
	sub.Records[0].Title, sub.Records[0].Form, sub.Records[0].Files[0].Path = name, "zip", name+".zip"
	id, signature := c.Sign(t, sub)
	in, err := c.Quarantine.Receive(sub, signature, time.Now())
	fixture.Must(t, err)
	fixture.Must(t, errors.Join(in.Put(t.Context(), 0, name+".zip", strings.NewReader(packed)), in.Commit(t.Context())))
	fixture.Must(t, errors.Join(c.Pipeline.Inspect(t.Context(), id), c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil)))
	c.Register(t)
	c.ListItems(t)
	c.Catalogued(t)

	_, err = conversion.Server{Service: c.Conversion}.Start(c.Caller(t, "registrar", identity.Registrar), &nodepb.StartConversionRequest{All: true})
	fixture.Must(t, err)
	ctx, stop := context.WithTimeout(t.Context(), 10*time.Minute)
	defer stop()
	done := make(chan error, 1)
	go func() { _, err := c.Conversion.Jobs()[0].Run(ctx); stop(); done <- err }()
	results := func() []intake.Summary {
		return c.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Received}})
	}
	for len(results()) == 0 && ctx.Err() == nil {
		time.Sleep(50 * time.Millisecond)
	}
	stop()
	if err := <-done; len(results()) != 1 {
		run, _ := conversion.Server{Service: c.Conversion}.Show(c.Caller(t, "registrar", identity.Registrar), &nodepb.ShowConversionRequest{})
		t.Fatalf("no result: %v, %v", run, err)
	}
	result, _, err := c.Quarantine.Submission(results()[0].ID)
	fixture.Must(t, err)
	if text := fmt.Sprint(result.Records); strings.Contains(text, "赵六") || !strings.Contains(text, "王五.rtf") {
		t.Errorf("the result is described as %s; want the member's name alone", text)
	}
}

func TestRunReturnsStopped(t *testing.T) {
	t.Parallel()
	open := func(run string) *conversion.Service {
		cfg := config.Config{DataDir: t.TempDir()}
		if run != "" {
			must(t, datadir.SaveProgress(cfg, "conversion", "run", json.RawMessage(run)))
		}
		s, err := conversion.Open(conversion.Config{Node: cfg})
		must(t, err)
		return s
	}
	text, active, err := open(`{"id":"lost","total":9,"registered":3,"pending":[{}]}`).ExportRun()
	if err != nil || !active {
		t.Fatalf("ExportRun: active %t, %v", active, err)
	}
	type run struct {
		ID         string
		Stopped    bool
		Registered int
	}
	imported := func(s *conversion.Service) (r run, active bool) {
		must(t, s.ImportRun(text))
		now, active, err := s.ExportRun()
		must(t, err, json.Unmarshal(now, &r))
		return r, active
	}
	if r, active := imported(open("")); active || r != (run{"lost", true, 3}) || strings.Contains(string(text), `"pending"`) {
		t.Errorf("imported %+v from %s, active: %t; want it stopped, with its counts", r, text, active)
	}
	if r, _ := imported(open(`{"id":"own"}`)); r.ID != "own" {
		t.Errorf("run %s; want the node's own to stay", r.ID)
	}
}
