//go:build e2e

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
	"dengbei/node/client/launch"
	"dengbei/node/nodepb"
)

// addressLevel is the format level from which on the registry takes a new address.
const addressLevel = 5

// TestMoveBesideARelease moves an upgraded county while another centre still runs a release that cannot read the change.
func TestMoveBesideARelease(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.level < addressLevel }, func(t *testing.T, old build) {
		n := startReleased(t, old, []network.Spec{{Code: "330100", Voter: true, Bare: true}, {Code: "330200", Bare: true},
			{Code: "330102", Name: "上城区", Voter: true}})
		city, late, county := n.Centres[0], n.Centres[1], n.Centres[2]
		upgrade := func(c *network.Centre) {
			c.Stop(t)
			c.Program = current.program("dengbei")
			c.Start(t)
		}
		upgrade(city)
		address := n.newAddress(county)
		upgrade(county)
		n.submit(county, "moved", "--wait", "published")
		if learned, err := os.ReadFile(city.Config.Path("peer-addresses.json")); !bytes.Contains(learned, []byte(address)) {
			t.Errorf("the city would forget the address: %v", err)
		}

		registered := knowsAddress(late, address)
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

// newAddress gives a centre another peer address from its next start on.
func (n *testNetwork) newAddress(c *network.Centre) string {
	ports, err := launch.FreePorts(1)
	check(n.t, err)
	address := fmt.Sprint("127.0.0.1:", ports[0])
	text, err := os.ReadFile(c.File)
	check(n.t, err)
	check(n.t, os.WriteFile(c.File, bytes.ReplaceAll(text, []byte(c.Config.Peer.Listen), []byte(address)), 0o600))
	c.Config.Peer.Listen = address
	return address
}

// knowsAddress returns a condition that fails with [os.ErrNotExist] while no member has the address in a centre's registry.
func knowsAddress(c *network.Centre, address string) func(context.Context) error {
	return func(ctx context.Context) error {
		all, err := c.Operator.Network.Members(ctx, &nodepb.MembersRequest{Level: nodepb.ReadLevel_LINEARIZABLE})
		if err == nil && !strings.Contains(all.String(), address) {
			return os.ErrNotExist
		}
		return err
	}
}

// addresses has the release move the county, and this tree move it again.
func (c *storedNetwork) addresses() func() {
	move := func() string {
		c.county.Stop(c.t)
		address := c.newAddress(c.county)
		c.county.Start(c.t)
		network.Until(c.t, 2*time.Minute, "the address is registered", knowsAddress(c.home, address))
		return address
	}
	address := move()
	return func() {
		network.Until(c.t, time.Minute, "the address is still registered", knowsAddress(c.home, address))
		move()
	}
}
