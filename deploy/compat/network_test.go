//go:build e2e

package compat

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/registry"
)

// testNetwork is a network founded by a release. Commands run with the programs in Programs.
type testNetwork struct {
	*network.Network
	t      *testing.T
	policy string // file, fetched from the release
}

func startReleased(t *testing.T, old build, specs []network.Spec) *testNetwork {
	t.Helper()
	for i := range specs {
		specs[i].Program = old.program("dengbei")
	}
	n := &testNetwork{Network: network.Start(t, old.programs(), specs), t: t}
	n.policy = n.Path("policy.txt")
	n.run(n.Centres[0], nil, "policy", "get", "-o", n.policy)
	return n
}

// startUpgraded starts all centres, which must be down, with this tree's program. Commands use it too from then on.
func (n *testNetwork) startUpgraded() {
	n.Programs = current.programs()
	for _, centre := range n.Centres {
		centre.Program = n.Programs.Dengbei
	}

	n.StartAll(n.t)
}

// run gives a command at a centre, and decodes what it prints into into, unless that is nil.
func (n *testNetwork) run(c *network.Centre, into any, args ...string) {
	n.t.Helper()
	check(n.t, n.CLI(n.t.Context(), into, append(args, "--config", c.File)...))
}

// addFile writes a file into the folder that submit sends under a title.
func (n *testNetwork) addFile(title, name string, content []byte) {
	n.t.Helper()
	file := n.Path("in", title, name)
	check(n.t, os.MkdirAll(filepath.Dir(file), 0o700))
	check(n.t, os.WriteFile(file, content, 0o600))
}

// submit submits a folder of two files as the centre's unit, and returns the submission's ID and its registration numbers.
func (n *testNetwork) submit(c *network.Centre, title string, flags ...string) (id string, numbers []string) {
	n.t.Helper()
	return n.submitAs(c, n.Path("registrants", c.Code), title, flags...)
}

// submitAs is submit for the unit whose credential is in a directory.
func (n *testNetwork) submitAs(c *network.Centre, credential, title string, flags ...string) (id string, numbers []string) {
	n.t.Helper()
	dir := n.Path("in", title)
	n.addFile(title, "正文.txt", []byte(strings.Repeat(title+"\n", 5000)))
	n.addFile(title, "附件/1.txt", []byte(title))
	var out struct {
		Submissions []struct {
			ID         string
			Submission struct{ Numbers []string }
		}
	}
	n.run(c, &out, append([]string{"submit", dir, "--credential", credential}, flags...)...)
	return out.Submissions[0].ID, out.Submissions[0].Submission.Numbers
}

// registration is what every centre shows of a record, and never changes.
type registration struct {
	Number, Authority, Registrant, Submission string
	Seq                                       uint64
	RegisteredAt                              string `json:"registered_at"`
}

// record adds what only the centres responsible for it show.
type record struct {
	registration
	Title        string
	Files, Bytes int64
}

// records lists the registry at a centre, oldest first, and checks that each authority's numbers have no gap.
func (n *testNetwork) records(c *network.Centre) []record {
	n.t.Helper()
	var out struct{ Records []record }
	n.run(c, &out, "record", "list", "--limit", "1000", "--level", "linearizable")
	slices.Reverse(out.Records)
	last := map[string]uint64{}
	for _, r := range out.Records {
		number, err := registry.ParseNumber(r.Number)
		check(n.t, err)
		series := fmt.Sprint(number.Authority, number.Year)
		if last[series]++; number.Serial != last[series] {
			n.t.Fatalf("at %s, %s comes where serial %d is due", c.Code, r.Number, last[series])
		}
	}
	return out.Records
}

// certificates fetches the certificates of records into a new directory, and returns the record's number for each file.
func (n *testNetwork) certificates(dir string, records []record) map[string]string {
	n.t.Helper()
	check(n.t, os.Mkdir(n.Path(dir), 0o700))
	files := map[string]string{}
	for _, r := range records {
		file := n.Path(dir, r.Number)
		network.Until(n.t, 2*time.Minute, "certificate "+r.Number, func(ctx context.Context) error {
			return n.CLI(ctx, nil, "certificate", "get", r.Number, "-o", file, "--config", n.Centre(r.Authority).File)
		})
		files[file] = r.Number
	}
	return files
}

// verify has the verifier of each build prove the certificates under the policy that the release gave out.
func (n *testNetwork) verify(certificates map[string]string, builds ...build) {
	n.t.Helper()
	defer func(p network.Programs) { n.Programs = p }(n.Programs)
	for _, b := range builds {
		n.Programs = b.programs()
		verdicts, err := n.Verify(n.t.Context(), n.policy, slices.Collect(maps.Keys(certificates)))
		check(n.t, err)
		for file, number := range certificates {
			if v := verdicts[file]; !v.Holds || v.Proven.Number != number {
				n.t.Errorf("dengbei-verify of %s on %s: holds %t, number %q: %s", b.name, file, v.Holds, v.Proven.Number, v.Error)
			}
		}
	}
}

// restore restores all records of a centre and compares those that came from submit with their folders.
func (n *testNetwork) restore(c *network.Centre, numbers map[string]string) {
	n.t.Helper()
	target := n.Path("restored-" + c.Code)
	n.run(c, nil, "restore", "--all", "--reason", "upgrade", "--target", target, "--policy", n.policy)
	for title, number := range numbers {
		mustOutput(n.t, "", "diff", "-r", n.Path("in", title), filepath.Join(target, number, "data"))
	}
}
