//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// TestCAFromEscrow destroys the machine with the CA, of which nobody has a copy. Another voter recovers it from the officers' shares, and
// has to replace it.
func TestCAFromEscrow(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three processes and destroys one: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Bare: true},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246, Bare: true},
		{Code: "330200", Name: "宁波市", Voter: true, Longitude: 121.622, Latitude: 29.860, Bare: true},
	})
	ctx, founder, city := t.Context(), n.Centres[0], n.Centres[1]
	at := func(c *network.Centre, args ...string) error {
		return n.CLI(ctx, nil, append(args, "--config", c.File)...)
	}
	refused := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v; want an error with %q", err, want)
		}
	}
	alarm := func(want string) {
		t.Helper()
		if got := alarmsOf(t, city, "keys"); (len(got) == 0) != (want == "") || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("alarms about keys: %q; want %q", got, want)
		}
	}
	own := splitEscrow(t, n, founder)
	var officers []string
	for _, file := range own.officers {
		text, err := os.ReadFile(file)
		must(t, err)
		officers = append(officers, "--officer", strings.Fields(string(text))[3])
	}
	split := func(c *network.Centre, dir string) error {
		return at(c, append([]string{"escrow", "split", "--ca", "--out", n.Path(dir)}, officers...)...)
	}
	take := func(dir string, shares ...int) error {
		args := []string{"network", "take-ca"}
		for _, i := range shares {
			args = append(args, "--share", n.Path(dir, fmt.Sprintf("share-%d.age", i)), "--identity", own.officers[i-1])
		}
		return at(city, args...)
	}
	refused(split(city, "elsewhere"), "the network's CA is at centre 330000")
	must(t, split(founder, "ca-shares"))
	var plan struct{ Escrow struct{ Split int } }
	must(t, n.CLI(ctx, &plan, "plan", "show", "--config", founder.File))
	if plan.Escrow.Split != 1 {
		t.Errorf("the recovery plan names split %d; want 1, which has the centre's keys", plan.Escrow.Split)
	}
	agreed(t, n)
	founder.Destroy(t)

	city.Stop(t)
	refused(take("escrow", 1, 3), "open none of the 1 bundles of the CA")
	refused(take("ca-shares", 1), "share")
	must(t, take("ca-shares", 1, 3))
	city.Start(t)
	network.Until(t, time.Minute, "the CA has moved", func(context.Context) error {
		if _, err := os.Stat(city.Config.Path("ca", "taken")); err == nil {
			return os.ErrExist
		}
		return nil
	})
	alarm("key rotate-ca")
	refused(at(city, "network", "invite", "330102"), "key rotate-ca")
	refused(split(city, "too-early"), "key rotate-ca")
	deputy := []string{"account", "add", "deputy", "--role", "registrar", "--out", n.Path("deputy")}
	refused(at(n.Centres[2], deputy...), "key rotate-ca")

	must(t, at(city, "key", "rotate-ca"), os.CopyFS(n.Path("ca"), os.DirFS(city.Config.Path("ca"))))
	private(t, n.Path("ca"))
	must(t, at(city, "key", "rotate-ca", "--copy", n.Path("ca")))
	alarm("escrow split --ca")
	must(t, split(city, "new-ca-shares"))
	alarm("")
	must(t, at(city, "network", "invite", "330102"), at(n.Centres[2], deputy...))
	city.Stop(t)
	refused(take("ca-shares", 1, 3), "a CA that was replaced since")
}
