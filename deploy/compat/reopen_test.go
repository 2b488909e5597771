package compat

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// TestReopen has a release fill a network, stops it with one voter killed, and opens it with this tree.
func TestReopen(t *testing.T) {
	eachRelease(t, func(t *testing.T, old build) {
		n := startReleased(t, old, network.Five()[:4])
		killed, county := n.Centre("330100"), n.Centre("330102")
		owners := []*network.Centre{killed, county}
		deputy := n.Path("deputy")
		county.AddOfficer(t, "deputy", identity.Registrar, deputy)
		n.run(county, nil, "account", "sign-out", "--credential", deputy)
		n.run(county, nil, "policy", "auto-approve", "--name", "most", "--accept", "PASS,WARN", "--except-batch", "人工办理")
		waiting, _ := n.submit(county, "waiting", "--batch", "人工办理")
		numbers := map[*network.Centre]string{}
		for _, c := range owners {
			_, got := n.submit(c, "old-"+c.Code, "--wait", "offsite=2")
			numbers[c] = got[0]
		}
		records := map[*network.Centre][]record{} // titles are shown at some centres only
		for _, c := range n.Centres {
			if records[c] = n.records(c); len(records[c]) != len(owners) {
				t.Fatalf("the release lists %d records at %s; want %d", len(records[c]), c.Code, len(owners))
			}
		}
		certificates := n.certificates("old-certificates", records[killed])

		disc := n.Path("K-2026-001")
		n.run(county, nil, "carrier", "write", disc)
		written := n.Path("written") // after an upgrade from 0.1 the node adds a snapshot with item lists
		check(t, os.CopyFS(written, os.DirFS(county.Config.Path("repositories", county.Code+"-standard-1", "snapshots"))))

		killed.Kill(t)
		for _, c := range n.Centres {
			if c != killed {
				c.Stop(t)
			}
			c.Program = current.program("dengbei")
		}
		n.Programs = current.programs()
		n.StartAll(t)

		for _, c := range n.Centres {
			if got := n.records(c); !slices.Equal(got, records[c]) {
				t.Errorf("records at %s = %+v; want %+v", c.Code, got, records[c])
			}
			n.run(c, nil, "backup", "check", "--read-data")
		}
		var found struct{ Records []record }
		n.run(county, &found, "record", "list", "--text", "old-330102")
		if len(found.Records) != 1 || found.Records[0].Number != numbers[county] {
			t.Errorf("search by title = %+v; want %s", found.Records, numbers[county])
		}
		n.run(county, nil, "record", "find", n.Path("in", "old-330102", "正文.txt"), "--credential", n.Path("registrants", county.Code))
		n.verify(certificates, current)
		for _, c := range owners {
			n.restore(c, map[string]string{"old-" + c.Code: numbers[c]})
		}

		n.run(county, nil, "carrier", "check", disc)
		var joined struct{ Repositories []struct{ Path string } }
		check(t, n.CLI(t.Context(), &joined, "carrier", "join", disc, "--to", n.Path("joined")))
		if len(joined.Repositories) != 1 {
			t.Fatalf("the release's carrier has %+v; want one repository", joined)
		}
		mustOutput(t, "", "diff", "-r", filepath.Join(joined.Repositories[0].Path, "snapshots"), written)

		check(t, n.Alone(t.Context(), county.Password+"\n", nil, "account", "sign-in", "--credential", deputy, "--config", county.File))
		n.run(county, nil, "record", "accept", waiting, "--credential", deputy)
		n.submit(county, "waiting", "--batch", "人工办理", "--wait", "offsite=2")
		for _, c := range owners {
			n.submit(c, "new-"+c.Code, "--wait", "offsite=2")
		}
		all := n.records(killed)
		if want := 2*len(owners) + 1; len(all) != want {
			t.Errorf("%d records in the end; want %d", len(all), want)
		}
		n.verify(n.certificates("new-certificates", all), old, current)
		for _, c := range n.Centres {
			n.run(c, nil, "logbook", "verify")
		}
	})
}
