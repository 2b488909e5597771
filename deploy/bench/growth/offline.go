package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/node/officer/staff"
)

// writeSet has the owner write and read back an offline set of one kind, encrypted or readable, in a folder below media.
func (a *archive) writeSet(ctx context.Context, n *network.Network, kind, media string, r *report.Report) error {
	to, pid := filepath.Join(media, kind), a.owner.PID()
	if err := errors.Join(os.MkdirAll(to, 0o700), process.ResetPeak(pid)); err != nil {
		return err
	}
	defer os.RemoveAll(to)
	if err := a.signIn(ctx); err != nil {
		return err
	}

	var flags []string
	if kind == "readable" {
		flags = []string{"--readable"}
	}
	took, err := a.runSet(ctx, n, kind, to, flags...)
	if err != nil {
		return err
	}
	_, peak, err := process.MemoryOf(pid)
	if err != nil {
		return err
	}
	if err := a.checkSet(ctx, n, kind); err != nil {
		return err
	}
	r.Add(report.Row{Name: kind + " set: time", Unit: "s", Ours: took.Seconds()})
	r.Add(report.Row{Name: kind + " set: peak memory of the owner", Unit: "MiB", Ours: process.MiB(peak)})
	return nil
}

// signIn renews the officers' sessions, which end while they are idle.
func (a *archive) signIn(ctx context.Context) error {
	return staff.SignIn(ctx, a.owner.Config, a.owner.Password)
}

// runSet writes what a set lacks.
func (a *archive) runSet(ctx context.Context, n *network.Network, name, to string, flags ...string) (time.Duration, error) {
	args := []string{"carrier", "set", "write", name, "--medium", "drive", "--to", to, "--own-disk", "--without-escrow"}
	return a.command(ctx, n, append(args, flags...)...)
}

// command runs one at the owner, without the time limit of [network.Network.CLI]. It returns how long that took once it was approved.
func (a *archive) command(ctx context.Context, n *network.Network, args ...string) (took time.Duration, err error) {
	args = append(args, "--config", a.owner.File)
	err = n.ByTwo(ctx, args, func() error {
		began := time.Now()
		said, err := exec.CommandContext(ctx, n.Programs.Dengbei, args...).CombinedOutput()
		if took = time.Since(began); err != nil {
			return fmt.Errorf("dengbei %s: %w: %s", args[0], err, said)
		}
		return nil
	})
	return took, err
}

// checkSet wants a set to have all records.
func (a *archive) checkSet(ctx context.Context, n *network.Network, name string) error {
	var list struct {
		Sets []struct {
			Name    string
			Records int
		}
	}
	if err := n.CLI(ctx, &list, "carrier", "set", "list", "--config", a.owner.File); err != nil {
		return err
	}
	for _, set := range list.Sets {
		if set.Name == name && set.Records == a.submitted {
			return nil
		}
	}
	return fmt.Errorf("the sets are %v; want %d records on this one", list.Sets, a.submitted)
}
