package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/netns"
)

// isolate runs this program again in a network of its own.
func isolate(ctx context.Context, programs network.Programs, dir string) error {
	cmd, err := netns.Isolated(ctx, append(os.Args[1:], "--dir", dir)...)
	if err != nil {
		return err
	}
	cmd.Env = append(cmd.Env, network.EnvPrograms+"="+filepath.Dir(programs.Dengbei))
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}

// hosts are those of the founder, who leads, and of the last member; none without --mbit.
type hosts []netns.Host

var hostNames = [2]string{"leader", "member"}

func addHosts(specs []network.Spec, programs network.Programs, dir string) (all hosts, _ error) {
	for i := range specs {
		specs[i].Host = netns.Home
	}
	for i, s := range []*network.Spec{&specs[0], &specs[len(specs)-1]} {
		s.Host, s.OnHost = fmt.Sprint("192.0.2.", 10+i), filepath.Join(dir, "at-"+hostNames[i])
		host, err := netns.Add(hostNames[i], s.Host)
		if err != nil {
			return nil, err
		}
		if err := host.WriteWrapper(s.OnHost, programs.Dengbei); err != nil {
			return nil, err
		}
		all = append(all, host)
	}
	return all, nil
}

// counters returns the bytes that each host has sent and received, with headers.
func (h hosts) counters() (bytes [2][2]float64, _ error) {
	for i := range h {
		table, err := os.ReadFile("/proc/self/net/dev")
		if err != nil {
			return bytes, err
		}
		_, row, _ := strings.Cut(string(table), hostNames[i]+":")
		fields := strings.Fields(row)
		if len(fields) < 9 {
			return bytes, fmt.Errorf("no device %s", hostNames[i])
		}
		for way, field := range []string{fields[0], fields[8]} { // the bridge's end receives what the host sends
			if bytes[i][way], err = strconv.ParseFloat(field, 64); err != nil {
				return bytes, err
			}
		}
	}
	return bytes, nil
}

// traffic reports what passes the hosts' lines during a phase.
func (h hosts) traffic(r *report.Report, phase string, run func() error) error {
	before, err := h.counters()
	if err != nil {
		return err
	}
	began := time.Now()
	if err := run(); err != nil {
		return err
	}
	after, err := h.counters()
	for i := range h {
		for way, name := range []string{"sent", "received"} {
			kbit := (after[i][way] - before[i][way]) * 8 / 1000
			r.Add(report.Row{Name: phase + " " + hostNames[i] + ": " + name, Ours: kbit / time.Since(began).Seconds(), Unit: "kbit/s"})
		}
	}
	return err
}
