package integration

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/job"
	"dengbei/registry"
	"dengbei/registry/catalogue"
)

// Every upgrade from an earlier form of the catalogue fills it again.
func TestRebuildOfTheCatalogueIsNoFailureOfTheLag(t *testing.T) {
	chunktest.Long(t)
	t.Parallel()
	c := servicetest.NewCentre(t)
	c.Accepted(t, "one")
	c.Register(t)
	empty, err := catalogue.Open(filepath.Join(t.TempDir(), "catalogue.db"), catalogue.Options{Size: c.Ledger.State().Size})
	if err != nil {
		t.Fatal(err)
	}
	defer empty.Close()
	c.Catalogue = empty
	c.Rewire(t)

	jobs := c.Offsite.Jobs()
	lag := jobs[slices.IndexFunc(jobs, func(j job.Job) bool { return j.Name == "copy-lag" })]
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	run, met := lag.Run, false
	lag.When, lag.Every, lag.Run = nil, 100*time.Millisecond, func(ctx context.Context) (time.Duration, error) {
		if met { // the scheduler has dealt with it
			cancel()
		}
		next, err := run(ctx)
		met = met || errors.Is(err, registry.ErrRebuilding)
		return next, err
	}
	c.Scheduler.Run(ctx, lag)
	if alarms := c.Alarms.Incidents(); !met || len(alarms) > 0 {
		t.Errorf("the job met the rebuild: %t, and the alarms are %v; want it met, and none", met, alarms)
	}
}
