package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"dengbei/chunkstore/chunktest"
	"dengbei/deploy/e2e/network"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/objectstore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// The owner and one of two holders lie in a bucket with object lock.
func TestLockedBucket(t *testing.T) {
	chunktest.Long(t)
	t.Parallel()
	store, ctx := network.NewMinIO(t), t.Context()
	if store == nil {
		t.Skip("MinIO is not installed: object lock is NOT tried")
	}
	store.Await(t)
	store.Lock(t)
	w := newOrderNetwork(t, func(c *config.Config) { c.Volumes = []config.Volume{store.Volume("s3", "owner", 1<<40)} })
	server, operator := volumes.Server{Service: w.services.Volumes}, w.Caller(t, "operator", identity.Operator)
	if _, err := server.Add(operator, &nodepb.AddVolumeRequest{Name: "s3"}); !errors.Is(err, rpc.ErrState) || !strings.Contains(err.Error(), "object lock") {
		t.Fatalf("Add by one officer = %v; want it refused for its object lock", err)
	}
	_, err := server.Add(operator, &nodepb.AddVolumeRequest{Name: "s3", ObjectLockDays: 1})
	fixture.Must(t, errors.Join(err, w.services.Volumes.Drain(config.DataVolume, false)))
	locked := w.addHolder(t, "330100", 0)
	w.addHolder(t, "330200", 0)
	locked.base.Outbox, locked.cfg.ScrubEvery, locked.cfg.ScrubRate = w.base.Outbox, time.Hour, 1<<30
	locked.rewireServices(t)
	fixture.Must(t, locked.base.Holdings.Volumes.Load(ctx, fixture.Origin, objectstore.Open, locked.log))
	held := volumes.NewService(locked.base.Holdings.Volumes, locked.base.Storage)
	fixture.Must(t, errors.Join(held.Add(ctx, store.Volume("s3", "holder", 1<<40)), held.Drain(config.DataVolume, false)))
	records := w.Expired(t, "classified", "stays", string(noise(1, 2_500_000)))
	id := records[0].GetRepository()
	w.settle(t)

	for prefix, n := range map[string]*Node{"owner": w.Node, "holder": locked} {
		// The chunker's polynomial is random, and with it the number and size of the packs.
		pack := slices.MaxFunc(store.Versions(t, prefix), func(a, b minio.ObjectInfo) int { return cmp.Compare(a.Size, b.Size) })
		store.Rot(t, pack.Key)
		fixture.Must(t, n.base.Storage.KeepScrubbed(id, storage.ScrubProgress{Next: time.Now()}))
		_, err := n.base.Storage.ScrubOldest(ctx)
		fixture.Must(t, err)
		network.Until(t, time.Minute, "the object is stored again", func(context.Context) error {
			if got := len(store.Versions(t, pack.Key)); got != 2 {
				return fmt.Errorf("%s has %d versions", pack.Key, got)
			}
			return nil
		})
		if at, err := n.base.Storage.ScrubState(id); err != nil || at.Whole.IsZero() {
			t.Fatalf("the scrub at the %s is at %+v, %v; want it finished", prefix, at, err)
		}
	}

	p, purges, deputy := w.Block(t, records[0].GetNumber()), purge.Server{Service: w.services.Purge}, w.Caller(t, "deputy", identity.Registrar)
	_, err = purges.Approve(deputy, &nodepb.ApprovePurgeRequest{Number: p.GetNumber(), Id: p.GetId()})
	fixture.Must(t, err)
	for range 2 {
		_, err := w.services.Purge.Jobs()[0].Run(ctx)
		fixture.Must(t, err)
		w.settle(t)
	}
	waiting := func(want ...string) {
		t.Helper()
		w.pass(t, time.Minute)
		w.settle(t)
		report, err := purges.Report(deputy, &nodepb.ShowPurgeRequest{Number: p.GetNumber(), Lang: "en"})
		fixture.Must(t, err)
		for _, c := range report.GetPurge().GetCentres() {
			waits := slices.Contains(want, c.GetCentre()[:6])
			if (c.GetDeletedAtMillis() == 0) != waits || (c.GetLockedUntilMillis() > time.Now().UnixMilli()) != waits {
				t.Errorf("%v; want only %q to wait, with a date", c, want)
			}
		}
		if got := strings.Count(string(report.GetFile()), "object lock until"); got != len(want) {
			t.Errorf("the report names %d locks; want %d", got, len(want))
		}
		if due, _ := locked.base.Storage.DueDeletions(time.Time{}, time.Time{}); (len(due) == 1) != slices.Contains(want, "330100") {
			t.Errorf("the holder's to-do list has %v while %q wait", due, want)
		}
	}
	before := len(store.Versions(t, ""))
	waiting("330000", "330100")
	locked.base.Repos = storage.NewRepositories(locked.base.Holdings, locked.incidents, locked.log) // as after a restart
	locked.rewireServices(t)
	waiting("330000", "330100")
	if after := len(store.Versions(t, "")); after != before {
		t.Errorf("the attempts have made %d versions of %d", after, before)
	}
	w.Expired(t, "registered meanwhile")
	if own := w.Sound(t); servicetest.Has(own, "classified") || !servicetest.Has(own, "stays") {
		t.Error("the repository shows the purged record, or lacks the other")
	}

	move := func(s *volumes.Service) *nodepb.VolumesReply {
		jobs := s.Jobs()
		_, errMove := jobs[slices.IndexFunc(jobs, func(j job.Job) bool { return j.Name == "volume-moves" })].Run(ctx)
		status, err := s.Status(ctx)
		fixture.Must(t, errors.Join(errMove, err))
		return status
	}
	fixture.Must(t, errors.Join(w.services.Volumes.Drain(config.DataVolume, true), w.services.Volumes.Drain("s3", false)))
	if x := move(w.services.Volumes).GetRepositories()[0]; x.GetVolume() != config.DataVolume || !strings.Contains(x.GetFailure(), "object lock keeps them until") {
		t.Errorf("after the move: %v; want it in the data directory, and the date of the lock", x)
	}
	store.Unlock(t, "holder")
	waiting("330000")
	store.Unlock(t, "owner")
	waiting()
	if v := move(volumes.NewService(w.base.VolumeSet, w.base.Storage)).GetVolumes()[1]; v.GetState() != "drained" || len(store.Versions(t, "owner")) != 1 {
		t.Errorf("%v has %d versions; want it drained, with only its mark", v, len(store.Versions(t, "owner")))
	}
	fixture.Must(t, locked.base.Storage.SweepAll(ctx))
	for _, v := range store.Versions(t, "holder") {
		if !v.IsLatest || v.IsDeleteMarker {
			t.Errorf("an old version of %s is left", v.Key)
		}
	}
}
