//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/launch"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// TestWrongAddresses has a county advertise what must not count, and at last what does.
func TestWrongAddresses(t *testing.T) {
	t.Parallel()
	n := network.Start(t, programs, []network.Spec{{Code: "330100", Voter: true, Bare: true}, {Code: "330102", Bare: true}})
	city, county, free := n.Centres[0], n.Centres[1], freeAddresses(t, 4)
	launcher := launch.New()
	defer launcher.Close()
	cfg, file := county.Config, n.Path("other.yaml")
	run := func(dir, advertised string) *launch.Process {
		text := strings.NewReplacer(cfg.DataDir, dir, `advertise: "`+cfg.Peer.Listen, `advertise: "`+advertised,
			cfg.Peer.Listen, free[0], cfg.Gossip.Listen, free[1], cfg.Web.Listen, free[2]).Replace(textOf(t, county.File))
		must(t, os.WriteFile(file, []byte(text), 0o600))
		p, err := launcher.Node(programs.Dengbei, file, n.Path("logs", "other.log"))
		must(t, err)
		return p
	}
	wantAt := func(address string) {
		t.Helper()
		network.Until(t, time.Minute, "the county is known at "+address, func(ctx context.Context) error {
			r, err := city.Operator.Reachability.Show(ctx, &nodepb.ShowReachabilityRequest{})
			if err == nil && (r.GetPeers()[0].GetOutgoing().GetAddress() != address || r.GetPeers()[0].GetProvisional()) {
				err = fmt.Errorf("%v", r)
			}
			return err
		})
	}
	wantRefused := func(p *launch.Process, kind, why string) {
		t.Helper()
		client, err := rpc.Dial(t.Context(), rpc.Target{Address: free[0], CredentialDir: cfg.Path("credentials"), Name: "node"})
		must(t, err)
		defer client.Close()
		network.Until(t, time.Minute, "the alarm", func(ctx context.Context) error {
			r, err := client.Operation.Alarms(ctx, &nodepb.AlarmsRequest{})
			if !slices.ContainsFunc(r.GetAlarms(), func(a *nodepb.Alarm) bool { return a.GetKind() == kind && strings.Contains(a.GetText(), why) }) {
				return fmt.Errorf("%v: %v", r, err)
			}
			return nil
		})
		wantAt(cfg.Peer.Listen)
		must(t, p.Kill())
	}
	county.Stop(t)
	must(t, exec.Command("cp", "-a", cfg.DataDir, n.Path("copy")).Run())
	county.Start(t)
	wantRefused(run(n.Path("copy"), free[0]), "duplicate", "another machine still runs as that centre")
	county.Stop(t)
	wantRefused(run(cfg.DataDir, free[3]), "address", "330100-1 cannot connect to 330102-2 at "+free[3])
	wantRefused(run(cfg.DataDir, city.Config.Peer.Listen), "address", "something else answers")
	moved := run(cfg.DataDir, free[0])
	wantAt(free[0])
	must(t, moved.Kill())
	county.Start(t)
	wantAt(cfg.Peer.Listen)

	_, err := city.Operator.Reachability.CallBack(t.Context(), &nodepb.CallBackRequest{TokenSha256: make([]byte, 32), PeerAddress: free[3]})
	if rpc.Reason(err) != "INVITATION" {
		t.Errorf("a call-back without an invitation: %v", err)
	}
}
