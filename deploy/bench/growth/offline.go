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
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/staff"
)

// writeSet has the owner write and read back an offline set of one kind, encrypted or readable, in a folder below media.
func (a *archive) writeSet(ctx context.Context, n *network.Network, kind, media string, r *report.Report) error {
	to, pid := filepath.Join(media, kind), a.owner.PID()
	if err := errors.Join(os.MkdirAll(to, 0o700), process.ResetPeak(pid)); err != nil {
		return err
	}
	defer os.RemoveAll(to)
	for _, role := range []identity.Role{identity.Operator, identity.Custodian} { // their idle sessions have ended during the filling
		if _, err := staff.Target(a.owner.Config, role).SignIn(ctx, &nodepb.SignInRequest{Password: a.owner.Password}); err != nil {
			return err
		}
	}
	args := []string{"carrier", "set", "write", kind, "--medium", "drive", "--to", to, "--own-disk", "--without-escrow", "--config", a.owner.File}
	if kind == "readable" {
		args = append(args, "--readable")
	}
	began := time.Now()
	err := n.ByTwo(ctx, args, func() error { // without the time limit of n.CLI
		if said, err := exec.CommandContext(ctx, n.Programs.Dengbei, args...).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, said)
		}
		return nil
	})
	if err != nil {
		return err
	}
	took := time.Since(began)
	_, peak, err := process.MemoryOf(pid)
	if err != nil {
		return err
	}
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
		if set.Name == kind && set.Records == a.submitted {
			r.Add(report.Row{Name: kind + " set: time", Unit: "s", Ours: took.Seconds()})
			r.Add(report.Row{Name: kind + " set: peak memory of the owner", Unit: "MiB", Ours: process.MiB(peak)})
			return nil
		}
	}
	return fmt.Errorf("the sets are %v; want %d records on this one", list.Sets, a.submitted)
}
