package integration

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/render"
)

func TestInspectionWaitsForTheRenderService(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.Pipeline.OCR = func(context.Context, string, io.ReaderAt, int64, render.HeadQuery) (render.Heads, error) {
		return render.Heads{}, render.ErrUnavailable
	}
	id := c.Received(t, scanOf("通知"))
	if err := c.Pipeline.Inspect(t.Context(), id); !errors.Is(err, render.ErrUnavailable) {
		t.Fatalf("Inspect = %v; want the outage", err)
	}

	c.Pipeline.OCR = readScanOf
	if got := c.scanFindings(t, id); got != "MANUAL, pages_read 1 1" {
		t.Error(got)
	}
}

func TestTextWaitsForTheRenderService(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	scannedRecord(t, c, "海塘")
	cfg := c.SearchConfig(&c.Services.Parts)
	cfg.Text = func(context.Context, string, io.ReaderAt, int64, []render.Scan, render.Part) (render.Extract, error) {
		return render.Extract{}, render.ErrUnavailable
	}
	s := search.New(cfg)

	for attempt := range 5 {
		c.Indexed(t, s)
		pending, err := cfg.Index.Pending(t.Context(), time.Now().Add(time.Hour), 10)
		if err != nil || len(pending) != 2 {
			t.Fatalf("after attempt %d, %d items wait, %v; want both", attempt+1, len(pending), err)
		}
		for i := range pending {
			pending[i].RetryAt = time.UnixMilli(1)
		}
		must(t, cfg.Index.PutText(t.Context(), pending))
	}
}
