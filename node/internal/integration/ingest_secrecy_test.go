package integration

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/render"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/logbook"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
)

// scanOf returns an image from which the OCR of restartWithOCR reads a text. It fails on an empty one.
func scanOf(text string) string { return string(structuretest.ScannedTIFF()) + "text:" + text }

// readScanOf is OCR for images from scanOf, with a form feed between pages. It reads one page in each call for every page.
func readScanOf(_ context.Context, _ string, content io.ReaderAt, size int64, q render.HeadQuery) (render.Heads, error) {
	b, err := io.ReadAll(io.NewSectionReader(content, 0, size))
	_, text, _ := strings.Cut(string(b), "text:")
	if text == "" {
		return render.Heads{}, errors.New("the worker has crashed")
	}
	pages := strings.Split(text, "\f")
	heads := render.Heads{Pages: len(pages)}
	if q.Every {
		heads.Next = (q.From + 1) % len(pages)
	}
	for n, page := range pages {
		if q.Every && n == q.From || !q.Every && n < 2 && (!q.Later || len(pages) > 1) {
			heads.Heads = append(heads.Heads, render.Head{Page: n + 1, Text: page, Failure: map[string]string{"": "tesseract has crashed"}[page]})
		}
	}
	return heads, err
}

func (c *testCentre) restartWithOCR(t *testing.T, calls *int) {
	c.Rewire(t)
	c.Pipeline.OCRTurn = 0
	c.Pipeline.OCR = func(ctx context.Context, name string, content io.ReaderAt, size int64, q render.HeadQuery) (render.Heads, error) {
		*calls++
		return readScanOf(ctx, name, content, size, q)
	}
}

func (c *testCentre) inspectOnce(t *testing.T, id digest.Digest) intake.State {
	t.Helper()
	if err := c.Pipeline.Inspect(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	return c.State(t, id)
}

func TestADoubtfulMarkWaitsForAnAnswer(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.restartWithOCR(t, new(int))
	if err := c.Cluster.SignApproval(approval.Policy{Name: "all", Registrant: "*", Results: []string{"WARN"}, ValidUntil: time.Now().Add(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	for n, content := range []string{"机密\n通知\n", "机密★10年\n", scanOf("机密太10年"), scanOf("机密★10年"), scanOf("")} {
		id := c.Received(t, content)
		s := c.inspectOnce(t, id)
		if err := c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil); s.Inspection != "PENDING" || !errors.Is(err, rpc.ErrState) {
			t.Errorf("file %d is %s, accept: %v; want it held", n, s.Inspection, err)
		}
		if err := c.Pipeline.Confirm(id, "X-2", "pass", c.Officer("registrar"), "不涉密"); err != nil || c.inspectOnce(t, id).Phase != intake.Accepted {
			t.Errorf("file %d is not accepted after the answer: %v", n, err)
		}
	}
}

func TestClassifiedFilesAreDeletedAtOnce(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for content, answer := range map[string]func(digest.Digest) error{
		"机密★10年\n": func(id digest.Digest) error {
			return c.Pipeline.Decide(id, "refuse", c.Officer("registrar"), []string{"涉密"})
		},
		"机密\n": func(id digest.Digest) error {
			return c.Pipeline.Confirm(id, "X-2", "fail", c.Officer("registrar"), "涉密")
		},
		"秘密\n": func(id digest.Digest) error { // a crash follows the first write
			defer c.Ingest.FreeSecret()
			text, _ := c.Quarantine.Report(id)
			report, err := fournature.ParseReport(text)
			if err != nil {
				return err
			}
			_ = report.Confirm("X-2", fournature.Confirmation{Result: fournature.Fail, Reason: "涉密"})
			text, _ = report.Encode()
			_, err = c.Quarantine.PutReport(id, text)
			return err
		},
	} {
		id := c.Received(t, content)
		var audited []string
		c.Pipeline.Audit = func(e logbook.Entry) error { audited = append(audited, e.Object); return nil }
		c.inspectOnce(t, id)
		if err := answer(id); err != nil || !slices.Equal(audited, []string{id.Hex()}) {
			t.Fatalf("%q: %v, audit log %q; want one entry", content, err, audited)
		}
		if _, err := os.Stat(c.Config.Path("quarantine", id.Hex(), "records")); !errors.Is(err, os.ErrNotExist) || c.State(t, id).Phase != intake.Refused {
			t.Errorf("%q is %s, its files: %v", content, c.State(t, id).Phase, err)
		}
	}
}

func TestOCRTakesTurnsAndResumes(t *testing.T) {
	t.Parallel()
	c, calls := newTestCentre(t), 0
	id := c.Received(t, scanOf("机密"), scanOf("通知"), scanOf("报告"))
	for turn, want := range []string{"", "", "PENDING"} {
		c.restartWithOCR(t, &calls)
		if s := c.inspectOnce(t, id); s.Inspection != want || calls != turn+1 {
			t.Fatalf("turn %d: %q after %d scans; want %q", turn, s.Inspection, calls, want)
		}
	}
}

func TestWhatAnEarlierReleaseLeftWaitingIsSearchedAgain(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	left := func(content string, phases ...intake.Phase) digest.Digest {
		id := c.Received(t, content)
		sum, err := c.Quarantine.PutReport(id, []byte(`{"schema":1,"overall":"PASS"}`))
		for _, phase := range phases {
			err = errors.Join(err, c.Pipeline.SetState(id, func(s *intake.State) error {
				s.Phase, s.Report, s.Inspection, s.DecidedBy = phase, sum, "PASS", "policy all"
				return nil
			}))
		}
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	waiting, accepted, plain := left("机密\n", intake.Inspected), left(scanOf("机密"), intake.Inspected, intake.Accepted), left("通知\n", intake.Inspected, intake.Accepted)
	c.restartWithOCR(t, new(int))
	if err := c.Pipeline.Decide(waiting, "accept", c.Officer("registrar"), nil); !errors.Is(err, rpc.ErrState) {
		t.Errorf("accept before the search: %v", err)
	}
	for id, want := range map[digest.Digest]string{waiting: "PENDING", accepted: "PENDING", plain: "PASS"} {
		for range 2 {
			c.Register(t)
			c.inspectOnce(t, id)
		}
		if s := c.State(t, id); s.Inspection != want || (s.Phase == intake.Registered) != (id == plain) {
			t.Errorf("it is %s with %s; want %s", s.Phase, s.Inspection, want)
		}
	}
}

func TestLargeDeliveriesOfScansLetOthersPass(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for _, name := range []string{"一", "二", "三"} {
		c.Received(t, slices.Repeat([]string{scanOf(name)}, 10)...)
	}
	small := c.Received(t, "通知\n")
	var calls atomic.Int32
	c.Pipeline.OCRTurn = 0
	c.Pipeline.OCR = func(ctx context.Context, _ string, _ io.ReaderAt, _ int64, _ render.HeadQuery) (render.Heads, error) {
		if calls.Add(1) > 6 { // the rest takes for ever
			<-ctx.Done()
		}
		return render.Heads{}, nil
	}
	ctx, stop := context.WithTimeout(t.Context(), 3*time.Minute)
	var running sync.WaitGroup
	running.Go(func() { _, _ = c.Ingest.Jobs()[0].Run(ctx) })
	defer running.Wait()
	defer stop()
	for changed := c.Pipeline.Changed(); c.State(t, small).Phase != intake.Inspected; changed = c.Pipeline.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
			t.Fatal("the small submission waits behind the scans")
		}
	}
}
