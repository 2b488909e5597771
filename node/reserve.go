package node

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"dengbei/node/internal/job"
	"dengbei/node/internal/rollback"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/oversight"
)

// onFullDisk are the calls whose entries in the audit log may use the reserve: what it takes to find an account and shut it out.
var onFullDisk = []string{
	nodepb.Accounts_SignIn_FullMethodName, nodepb.Accounts_List_FullMethodName, nodepb.Accounts_Sessions_FullMethodName,
	nodepb.Accounts_Suspend_FullMethodName, nodepb.Accounts_Revoke_FullMethodName,
}

// writeEntry is for [oversight.Config].
func (n *Node) writeEntry(e logbook.Entry, write func() error) error {
	switch {
	case slices.Contains([]string{oversight.ActionStart, oversight.ActionStop, rollback.Action}, e.Action):
		return n.reserve.Use(write)
	case !slices.Contains(onFullDisk, "/"+e.Action):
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
