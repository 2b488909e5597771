//go:build e2e

package e2e

import (
	"testing"

	"dengbei/deploy/e2e/network"
)

// TestOldSharesRecoverLaterRepositories splits a county's keys, and only then rolls its repository over and starts a series.
func TestOldSharesRecoverLaterRepositories(t *testing.T) {
	t.Parallel()
	n := network.Start(t, programs, []network.Spec{
		{Code: "330100", Name: "杭州市", Voter: true, Bare: true},
		{Code: "330000", Name: "浙江省", Voter: true, Bare: true},
		{Code: "330102", Name: "上城区", Holders: []string{"330100"}},
	})
	city, county := n.Centres[0], n.Centres[2]
	county.Stop(t)
	county.Configure(t, "repository_bytes: 1\n")
	county.Start(t)

	var all []*delivery
	register := func(title string) {
		d := deliver(t, county, title)
		handIn(t.Context(), []*delivery{d}, 1).wait(t)
		all = append(all, d)
		awaitOffsite(t, all, 1)
	}
	register("分存之前")
	escrow := splitEscrow(t, n, county)
	register("分存之后")
	for _, rows := range []string{"张三,100\n", "张三,100\n李四,200\n"} {
		all = append(all, submitVersion(t, n, county, rows))
	}
	awaitOffsite(t, all, 1)
	if got := repositories(t, n, county, county.Code); len(got) != 3 {
		t.Fatalf("repositories: %v; want the first, its successor and that of the series", got)
	}
	policy := n.Path("policy.txt")
	must(t, n.CLI(t.Context(), nil, "policy", "get", "-o", policy, "--config", city.File))

	county.Destroy(t)
	county.Replace(t, city)
	_, err := escrow.recover(t.Context(), n, county)
	must(t, err)
	for _, d := range all {
		restoreAndCompare(t, n, d, policy, "restored")
	}
	checkWithRestic(t, n, county)

	county.AutoApprove(t)
	next := submitVersion(t, n, county, "张三,100\n李四,250\n")
	must(t, n.CLI(t.Context(), nil, "policy", "get", "-o", policy, "--config", county.File)) // it has new keys
	restoreAndCompare(t, n, next, policy, "restored")
}

// submitVersion submits one file as the next version of a series, and waits for its certificate.
func submitVersion(t *testing.T, n *network.Network, c *network.Centre, rows string) *delivery {
	t.Helper()
	const name = "养老金.txt"
	var r struct {
		Submissions []struct {
			Submission struct{ ID string }
		}
	}
	must(t, n.CLI(t.Context(), &r, "submit", lay(t, map[string]string{name: rows}), "--series", "社保库", "--wait", "published",
		"--node", c.Config.Peer.Listen, "--credential", n.Path("registrants", c.Code)))
	return &delivery{centre: c, Parcel: &network.Parcel{ID: r.Submissions[0].Submission.ID, Files: map[string][]byte{name: []byte(rows)}}}
}
