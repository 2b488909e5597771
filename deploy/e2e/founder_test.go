//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// TestFounderBurns destroys the machine with the network's CA, as the README says what to do then: another voter takes the CA
// from the copy that was kept off-line, and invites the founder's centre again, and a new one.
func TestFounderBurns(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three processes and destroys one: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246},
		{Code: "330200", Name: "宁波市", Voter: true, Longitude: 121.622, Latitude: 29.860},
	})
	founder, city := n.Centres[0], n.Centres[1]
	saved := n.Path("ca")
	if err := os.CopyFS(saved, os.DirFS(founder.Config.Path("ca"))); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(saved+"/ca.key", 0o600); err != nil {
		t.Fatal(err)
	}
	founder.Destroy(t)

	city.Stop(t)
	if err := n.CLI(t.Context(), nil, "network", "take-ca", saved, "--config", city.File); err != nil {
		t.Fatal(err)
	}
	city.Start(t)
	var members struct {
		CAHolder string `json:"ca_holder"`
	}
	network.Until(t, time.Minute, "the network knows where its CA is", func(ctx context.Context) error {
		err := n.CLI(ctx, &members, "network", "members", "--config", n.Centres[2].File)
		if err == nil && members.CAHolder != city.ServerID() {
			err = fmt.Errorf("it is at %s", members.CAHolder)
		}
		return err
	})
	founder.Replace(t, city)
	for _, args := range [][]string{
		{"network", "invite", "330102", "--config", city.File},
		{"registrant", "add", "330000/other", "--name", "某单位", "--fonds", "J002", "--out", n.Path("other"), "--config", founder.File},
		{"account", "add", "deputy", "--role", "registrar", "--out", n.Path("deputy"), "--config", founder.File},
	} {
		if err := n.CLI(t.Context(), nil, args...); err != nil {
			t.Error(err)
		}
	}
}
