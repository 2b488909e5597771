package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/tlog"
)

// A disk that was full for a moment must not leave a new network without its first entry until somebody restarts it.
func TestFoundingTriesAgain(t *testing.T) {
	o := newLeader(t)
	_, vkey, err := tlog.GenerateLogKey(testOrigin)
	if err != nil {
		t.Fatal(err)
	}
	b, err := proto.Marshal(founding(t, vkey).GetFoundNetwork())
	if err != nil {
		t.Fatal(err)
	}
	if err := writeDurable(foundingPath(o.cfg), b); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	tries := 0
	o.scheduler.Run(ctx, o.foundingJob(func(serverID string) error {
		if tries++; tries == 1 {
			return errors.New("no space left on device")
		}
		return o.raft.Bootstrap(serverID)
	}))
	if _, err := os.Stat(foundingPath(o.cfg)); !errors.Is(err, fs.ErrNotExist) || tries != 2 {
		t.Errorf("after %d tries the network is not founded: %v", tries, err)
	}
}
