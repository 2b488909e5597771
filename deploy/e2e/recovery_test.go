//go:build e2e

package e2e

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/release"
)

// recoveryJobs are the pages that [TestEveryNetworkRecovers], [TestFounderIsPutBack] and [TestPartnerOfOneRecoversTheFounder] use.
var recoveryJobs = []string{
	"members/lost", "members/withdraw-loss", "members/later-decisions", "members/put-back", "members/withheld", "members/restrict",
	"members/certify-alone", "accounts/successor", "members/objections",
}

// TestTwoCentresRecoverInBrowser burns the founder of the smallest network: a county whose only partner is its city.
func TestTwoCentresRecoverInBrowser(t *testing.T) {
	const mostForms = 14 // two of them confirm the later decisions

	n := newConsoleNetwork(t, 2)
	var forms formLog
	forms.recordForms(n.b)
	n.b.axe, n.checksPages = n.axe, true
	n.build(pingjiang, yueyang)
	county, city := n.centres[0], n.centres[1]

	before, counted := len(forms.submitted()), n.forms
	old := n.burn(county)
	for _, who := range city.officers() {
		n.signIn(city, who)
	}
	n.declareLoss(city, county)
	n.recoverFrom(county, old, loss{at: city})
	n.awaitRecords(county)
	n.finishRecovery(county)
	n.enterLaterDecisions(county)
	n.wantRecords(county)

	sent := forms.submitted()[before:]
	t.Logf("%d forms from the loss to the first restored file: %v", len(sent), sent)
	if len(sent) > mostForms || len(sent) < n.forms-counted {
		t.Errorf("the browser has reported %d of %d forms; want all, and at most %d", len(sent), n.forms-counted, mostForms)
	}

	n.wantWorking()
}

// TestEveryNetworkRecovers loses each kind of member in turn, in networks of every size. A later loss needs the votes, the copies and the
// CA that the recovery before it has left.
func TestEveryNetworkRecovers(t *testing.T) {
	t.Parallel()

	t.Run("Five", func(t *testing.T) {
		n := newConsoleNetwork(t, 3)
		n.build(pingjiang, fenghuang, jiangyong, longshan, guidong)
		founder, voter, nonvoter := n.centres[0], n.centres[1], n.centres[4]

		n.lose(founder, loss{at: nonvoter, moves: true})
		n.lose(voter, loss{at: founder})
		n.lose(nonvoter, loss{at: founder})
	})

	t.Run("Three", func(t *testing.T) {
		n := newConsoleNetwork(t, 3)
		n.build(pingjiang, fenghuang, jiangyong)
		founder, voter := n.centres[0], n.centres[1]

		n.lose(voter, loss{at: founder})
		n.lose(founder, loss{at: voter, envelope: true})
	})

	t.Run("UpgradedWithOneVoter", func(t *testing.T) {
		n := newConsoleNetwork(t, 1)
		n.program = releasedProgram(t, "0.4")
		n.build(pingjiang, fenghuang, jiangyong)
		founder, nonvoter := n.centres[0], n.centres[2]

		n.lose(founder, loss{at: nonvoter, jumps: true})
		n.lose(nonvoter, loss{at: founder})
	})

	t.Run("TwoCounties", func(t *testing.T) {
		n := newConsoleNetwork(t, 1)
		n.build(pingjiang, fenghuang)
		founder, partner := n.centres[0], n.centres[1]

		n.lose(founder, loss{at: partner, jumps: true, killsSurvivor: true, killsMachine: true})
		n.lose(partner, loss{at: founder})
	})

	t.Run("CountyAndCity", func(t *testing.T) {
		n := newConsoleNetwork(t, 2)
		n.build(pingjiang, yueyang)
		county, city := n.centres[0], n.centres[1]

		n.lose(city, loss{at: county, killsSurvivor: true})
		n.lose(county, loss{at: city, withdrawsFirst: true})
		n.lose(county, loss{at: city}) // with the shares and the CA that its recovery has made
	})

	t.Run("One", func(t *testing.T) {
		needs(t, "xorriso")
		n := newConsoleNetwork(t, 1)
		n.build(pingjiang)

		n.lose(n.centres[0], loss{jumps: true})
	})
}

func releasedProgram(t *testing.T, version string) string {
	root, err := network.ModuleRoot()
	must(t, err)

	all := release.All()
	r := all[slices.IndexFunc(all, func(r release.Release) bool { return r.Version == version })]
	_, dir, err := r.Build(root, cmp.Or(os.Getenv(release.EnvBuilds), t.TempDir()))
	must(t, err)
	return filepath.Join(dir, "dengbei")
}
