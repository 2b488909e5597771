// Command line measures off-site copies over a poor line: 10 Mbit/s, a round trip of 80 ms, and 1 % loss in each direction. The leader is
// behind it, and sends one record to two holders, while another centre registers.
//
// It needs root, and Debian's iproute2, vde-switch and vde-wirefilter.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"

	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/netns"
)

var (
	common     report.Flags
	megabytes  = flag.Int64("size", 0, "of the record, in MB; by default 500, with --quick 1")
	congestion = flag.String("congestion", "", "TCP congestion control of the leader; empty: the kernel's")
	parent     = flag.String("dir", "", "`directory` for the nodes' data; by default a temporary one")
)

const (
	leaderHost        = "192.0.2.10"
	lineBitsPerSecond = 10e6
	envDir            = "DENGBEI_LINE_DIR"
)

// layLine puts the line between the leader's port and the bridge. wirefilter delays and drops, since not every kernel has netem.
const layLine = `ip link add br1 up type bridge; ip link set leader master br1
	for i in 0 1; do
		ip tuntap add tap$i mode tap; ip link set tap$i master br$i up
		tc qdisc add dev tap$i root tbf rate 10mbit burst 16k latency 100ms
	done
	cd "$` + envDir + `"; exec </dev/null >line.log 2>&1
	vde_switch --daemon --hub --tap tap1 --sock "$PWD/vde"; sleep 1
	setsid -f sh -c 'sleep infinity | wirefilter -v "$PWD/vde:tap://tap0" -d 40 -l 1'`

func main() {
	common.Register(flag.CommandLine)
	flag.Parse()
	if *megabytes == 0 {
		*megabytes = 500
		if common.Quick {
			*megabytes = 1
		}
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	run := isolate
	if netns.Inside() {
		run = measure
	}
	err := run(ctx)
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// isolate builds the programs while there is a network, and runs the measurement without one.
func isolate(ctx context.Context) error {
	dir, err := os.MkdirTemp(*parent, "dengbei-line-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	programs, unbuilt := network.Build(ctx, dir)
	cmd, err := netns.Isolated(ctx, os.Args[1:]...)
	if err := errors.Join(unbuilt, err); err != nil {
		return err
	}
	cmd.Env = append(cmd.Env, envDir+"="+dir, network.EnvPrograms+"="+filepath.Dir(programs.Dengbei))
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}

func measure(ctx context.Context) (err error) {
	dir := os.Getenv(envDir)
	programs, unbuilt := network.Build(ctx, dir)
	host, err := netns.Add("leader", leaderHost)
	if err := errors.Join(unbuilt, err); err != nil {
		return err
	}
	const setting = "/proc/sys/net/ipv4/tcp_congestion_control"
	if *congestion != "" {
		if err := host.Run(fmt.Sprintf("echo %q >%s", *congestion, setting)); err != nil {
			return err
		}
	}
	control, err := host.Command(ctx, "cat", setting).Output()
	atLeader, input := filepath.Join(dir, "at-leader"), filepath.Join(dir, "input")
	script := fmt.Appendf(nil, "#!/bin/sh\nexec %s \"$@\"\n", host.Command(ctx, programs.Dengbei))
	if err := errors.Join(err, os.WriteFile(atLeader, script, 0o700), netns.Host{}.Run(layLine), writeInput(input)); err != nil {
		return err
	}
	n, err := network.Open(ctx, programs, []network.Spec{
		{Code: "330000", Longitude: 120.15, Latitude: 30.27, Voter: true, Timing: "wan", Host: leaderHost, Program: atLeader, Holders: []string{"330200", "330300"}},
		{Code: "330200", Longitude: 121.62, Latitude: 29.86, Voter: true, Timing: "wan", Host: netns.Home},
		{Code: "330300", Longitude: 120.70, Latitude: 27.99, Voter: true, Timing: "wan", Host: netns.Home},
	}, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Stop()) }()
	leader := n.Centres[0]
	submit := host.Command(ctx, programs.Dengbei, "submit", input, "--wait", "registered", "--config", leader.File, "--credential", n.Path("registrants", leader.Code))
	if out, err := submit.CombinedOutput(); err != nil {
		return fmt.Errorf("submit: %w: %s", err, out)
	}
	r := report.New("line")
	r.SetQuick(common.Quick)
	r.Note("%d MB, congestion control %s", *megabytes, strings.TrimSpace(string(control)))
	if err := watch(ctx, n, r); err != nil {
		return err
	}
	return r.Print(os.Stdout, common.JSON)
}

func writeInput(dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(dir, "scans.bin"))
	if err != nil {
		return err
	}
	_, err = io.CopyN(f, rand.Reader, *megabytes*1e6)
	return errors.Join(err, f.Close())
}
