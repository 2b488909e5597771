package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/internal/host/diskspace"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/internal/host/reserve"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// writeEntry is for [oversight.Config].
func (n *Node) writeEntry(e logbook.Entry, write func() error) error {
	switch {
	case slices.Contains([]string{oversight.ActionStart, oversight.ActionStop, rollback.Action}, e.Action):
		return n.reserve.Use(write)
	case !declaration.Has("/"+e.Action, nodepb.MethodRule_ON_FULL_DISK):
		return write()
	case e.Outcome == logbook.Begun || e.Outcome == logbook.Done || e.Begun != 0:
		return n.reserve.Use(write)
	}
	return n.reserve.UseHalf(write) // strangers must not use it up with failed sign-ins
}

// reserveJob fills the reserve at the start, and again once there is room.
func (n *Node) reserveJob() job.Job {
	return job.Job{
		Name: "reserve-space", Every: 10 * time.Second, Failure: job.Log(slog.LevelDebug, "the reserve for a full disk is not complete"),
		Run: job.Plain(func(context.Context) error { return n.reserve.Fill() }),
	}
}

// roomRetry is how often a write that found the disk full is repeated.
const roomRetry = time.Second

// makeRoomToStart lends most of the reserve to the files that a start writes, so that officers can sign in after a restart too.
func (n *Node) makeRoomToStart() {
	if isNearlyFull(n.cfg) {
		n.reserve.Release(reserve.Bytes / 4)
	}
}

func isNearlyFull(cfg config.Config) bool {
	free, err := diskspace.Free(cfg.DataDir)
	return err == nil && free < reserve.Bytes
}

// awaitRoom is for [registry.Options].
func (n *Node) awaitRoom(err error) {
	select {
	case <-n.stopping:
		if !n.reserve.Release(0) {
			exitUnwritable(err)
		}
	case <-time.After(roomRetry):
		n.toldFull.Do(func() { n.incidents.Raise(alarm.Space, message.New("registry.disk_full"), err) })
	}
}

func exitUnwritable(err error) {
	exit(fmt.Errorf("the registry's state cannot be written: %w; check the disk for space and errors, and start the node again", err))
}

// exit ends the process as a crash would, which loses nothing, but with the reason in place of a stack trace.
func exit(err error) {
	fmt.Fprintln(os.Stderr, "dengbei:", err)
	os.Exit(3)
}
