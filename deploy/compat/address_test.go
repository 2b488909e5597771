//go:build e2e

package compat

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/launch"
	"dengbei/node/nodepb"
)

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
