package compat

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/launch"
	"dengbei/node/nodepb"
)

// TestMoveBesideARelease moves an upgraded county while another centre still runs the release.
func TestMoveBesideARelease(t *testing.T) {
	eachRelease(t, func(t *testing.T, old build) {
		n := startReleased(t, old, []network.Spec{{Code: "330100", Voter: true, Bare: true}, {Code: "330200", Bare: true},
			{Code: "330102", Name: "上城区", Voter: true}})
		city, late, county := n.Centres[0], n.Centres[1], n.Centres[2]
		upgrade := func(c *network.Centre) {
			c.Stop(t)
			c.Program = current.program("dengbei")
			c.Start(t)
		}
		upgrade(city)
		ports, err := launch.FreePorts(1)
		check(t, err)
		address := fmt.Sprint("127.0.0.1:", ports[0])
		text, err := os.ReadFile(county.File)
		check(t, errors.Join(err, os.WriteFile(county.File, bytes.ReplaceAll(text, []byte(county.Config.Peer.Listen), []byte(address)), 0o600)))
		county.Config.Peer.Listen = address
		upgrade(county)
		n.submit(county, "moved", "--wait", "published")
		if learned, err := os.ReadFile(city.Config.Path("peer-addresses.json")); !bytes.Contains(learned, []byte(address)) {
			t.Errorf("the city would forget the address: %v", err)
		}

		registered := func(ctx context.Context) error {
			all, err := late.Operator.Network.Members(ctx, &nodepb.MembersRequest{Level: nodepb.ReadLevel_LINEARIZABLE})
			if err == nil && !strings.Contains(all.String(), address) {
				return os.ErrNotExist
			}
			return err
		}
		network.Until(t, time.Minute, "the release goes on without the change", func(ctx context.Context) error {
			if n.StillLeads(t, city) != city { // a release cannot reach a leader that has moved
				n.run(county, nil, "network", "transfer-leadership", "--to", city.Code)
			}
			err := registered(ctx)
			if errors.Is(err, os.ErrNotExist) {
				return nil
			}
			return cmp.Or(err, errors.New("the change is registered"))
		})
		upgrade(late)
		network.Until(t, time.Minute, "the address is registered", registered)
	})
}
