// Package netns gives tests and benchmarks several hosts on one Linux machine. They have no route out, and end with the process that has
// made them. It needs root, util-linux and iproute2.
package netns

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
)

const envInside = "DENGBEI_NETNS"

// Home is the address of the process that [Isolated] has started, on the bridge br0.
const Home = "192.0.2.1"

// Inside reports whether [Isolated] has started this process.
func Inside() bool { return os.Getenv(envInside) == "1" }

// Isolated returns a command that runs this program again, with its own network and process IDs.
func Isolated(ctx context.Context, args ...string) (*exec.Cmd, error) {
	self, err := os.Executable()
	const prepare = `echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6 || true
		ip link set lo up; ip link add br0 address 02:00:00:00:00:01 up type bridge; ip address add ` + Home + `/24 dev br0; "$@"`
	cmd := exec.CommandContext(ctx, "unshare", append([]string{"--net", "--pid", "--kill-child", "--mount-proc", "sh", "-ec", prepare, "sh", self}, args...)...)
	cmd.Env = append(os.Environ(), envInside+"=1")
	return cmd, err
}

// Host is a network namespace. The zero Host is that of this process.
type Host struct{ pid int }

// Add makes a host whose device eth0 is on the bridge. port names the other end.
func Add(port, address string) (Host, error) {
	if !Inside() {
		return Host{}, errors.New("hosts are made only in an isolated process")
	}
	holder := exec.Command("unshare", "--net", "sh", "-c", "echo; exec sleep infinity")
	ready, err := holder.StdoutPipe()
	if err == nil {
		err = holder.Start()
	}
	if err == nil {
		_, err = ready.Read([]byte{0})
	}
	if err != nil {
		return Host{}, err
	}
	h := Host{holder.Process.Pid}
	return h, errors.Join(Host{}.Run(fmt.Sprintf("ip link add %s master br0 up type veth peer name eth0 netns %d", port, h.pid)),
		h.Run("ip link set lo up; ip link set eth0 up; ip address add "+address+"/24 dev eth0"))
}

// Command returns one that runs on the host.
func (h Host) Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	if h.pid == 0 {
		return exec.CommandContext(ctx, program, args...)
	}
	return exec.CommandContext(ctx, "nsenter", append([]string{"--net", "--target", strconv.Itoa(h.pid), program}, args...)...)
}

// Run runs a shell script on the host.
func (h Host) Run(script string) error {
	if out, err := h.Command(context.Background(), "sh", "-ec", script).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return nil
}

// WriteWrapper writes a script that runs a program on the host.
func (h Host) WriteWrapper(script, program string) error {
	return os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\nexec %s \"$@\"\n", h.Command(context.Background(), program)), 0o700)
}

// Limit gives the host's line a rate in both directions. port is as in [Add].
func (h Host) Limit(port string, mbit int) error {
	const shape = "tc qdisc add dev %s root tbf rate %dmbit burst 16k latency 100ms"
	return errors.Join(h.Run(fmt.Sprintf(shape, "eth0", mbit)), Host{}.Run(fmt.Sprintf(shape, port, mbit)))
}
