package integration

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/registry/tlog"
)

// A disk that was full for a moment must not leave a new network without its first entry until somebody restarts it.
func TestFoundingTriesAgain(t *testing.T) {
	t.Parallel()
	o := servicetest.NewLeader(t)
	_, vkey, err := tlog.GenerateLogKey(fixture.Origin)
	if err != nil {
		t.Fatal(err)
	}
	b, err := proto.Marshal(fixture.Founding(t, vkey).GetFoundNetwork())
	if err != nil {
		t.Fatal(err)
	}
	if err := datadir.WriteFile(cluster.FoundingPath(o.Config), b); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	tries := 0
	o.Scheduler.Run(ctx, o.Cluster.FoundingJob(func(serverID string) error {
		if tries++; tries == 1 {
			return errors.New("no space left on device")
		}
		return o.Raft.Bootstrap(serverID)
	}))
	if _, err := os.Stat(cluster.FoundingPath(o.Config)); !errors.Is(err, fs.ErrNotExist) || tries != 2 {
		t.Errorf("after %d tries the network is not founded: %v", tries, err)
	}
}
