package storage_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/host/throughput"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/volumes"
)

func TestASlowVolumeIsReportedAndHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	o, h, _ := storagetest.NewScrubbed(t, strings.Repeat("x", 3_600_000)) // half an hour at the scrub's pace
	o.Config.ScrubRate = 0
	o.WireStorage(nil)
	_, err := o.Holdings.Store(fixture.Owned, true)
	fixture.Must(t, err)
	admin := volumes.NewService(o.Holdings.Volumes, o.Storage)
	fixture.Must(t, admin.Add(t.Context(), config.Volume{Name: "second", Path: t.TempDir()}))
	fixture.Must(t, admin.Drain(config.DataVolume, false))
	other := o.WithoutManifest(t, h)
	_, err = o.Holdings.Store(other, true)
	fixture.Must(t, err)
	for i, id := range []string{fixture.Owned, other} {
		fixture.Must(t, o.Storage.KeepScrubbed(id, storage.ScrubProgress{Next: time.Now().Add(time.Duration(i-2) * time.Minute)}))
	}
	earlier := throughput.Open(o.Config, o.Log, "scrub-"+config.DataVolume, time.Hour)
	earlier.Add(time.Now().Add(-120*time.Minute), 0, nil)
	earlier.Add(time.Now().Add(-110*time.Minute), 7200*3.5, nil)

	fixture.RunUntilEnd(t, func(ctx context.Context) { _, _ = o.Storage.ScrubOldest(ctx) })
	fixture.Until(t, "the second volume is read, and the first reported", func() bool {
		at, err := o.Storage.ScrubState(other)
		return err == nil && !at.Whole.IsZero() && len(o.Storage.SlowScrubs()) > 0
	})
	if got, want := fmt.Sprint(o.Storage.SlowScrubs()), "reads 3 B a second on volume data, and needs 1.0 kB"; !strings.Contains(got, want) {
		t.Errorf("SlowScrubs = %s; want %q", got, want)
	}
}
