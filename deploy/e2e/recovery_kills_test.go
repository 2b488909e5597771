//go:build e2e

package e2e

import (
	"context"
	"path/filepath"
	"time"
)

// recoverWithKills is [consoleNetwork.recoverFrom] on a server that loses power at each step. The centre is the one with the CA.
func (n *consoleNetwork) recoverWithKills(c *consoleCentre, old *started, l loss) {
	code := n.recoveryCode(l)
	n.replaceServer(c, l)

	// During the form, when it has the registry, and after it.
	for _, file := range []string{"raft", "node.yaml"} {
		n.fillRecovery(c, old, l, code)
		n.killAt(c, file, func() { n.submit(".main") })
	}
	n.await(c, "../setup/", `document.querySelector("[href$=officers]")`)
	n.confirmOfficers(c, "[name=account0]", "staff1", "[name=account1]", "staff2") // only the shares open the old accounts

	// While the files come back. The recovery then goes on without the shares.
	n.killAt(c, "repositories/"+c.code+"-standard-*/data/*/*", func() { n.presentShares(c, old) })
	n.awaitRecords(c)

	// Before the new shares are collected.
	n.await(c, "share", `document.querySelector("#collect")`)
	n.restart(c)
}

// killAt kills a server as soon as a step makes a file in its directory, and starts it again. The pages are too slow to tell the moment.
func (n *consoleNetwork) killAt(c *consoleCentre, pattern string, step func()) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), 3*time.Minute)
	defer cancel()

	killed := make(chan bool, 1)
	go func() {
		defer close(killed)
		for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
			if found, _ := filepath.Glob(filepath.Join(c.dir, pattern)); len(found) > 0 { // the patterns are valid
				c.kill()
				killed <- true
				return
			}
		}
	}()

	step()
	if !<-killed {
		n.t.Fatalf("%s has made no %s", c.code, pattern)
	}
	n.run(c.started)
}

func (n *consoleNetwork) presentShares(c *consoleCentre, old *started) {
	for _, who := range c.officers() {
		n.reload(c.started, who, "share", `document.querySelector("[name=share]")`)
		n.b.chooseShare(old.shares[who])
		n.submit("#share button")
	}
}
