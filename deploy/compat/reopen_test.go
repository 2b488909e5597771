//go:build e2e

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// kind is a kind of stored data.
type kind struct {
	since, name string // since is the first release that has it
	store       func(*storedNetwork) (check func())
}

// kinds are stored in this order, and checked in it.
var kinds = []kind{
	{"0.1", "submissions", (*storedNetwork).submissions},
	{"0.2", "items", (*storedNetwork).items},
	{"0.2", "series", (*storedNetwork).series},
	{"0.2", "conversions", (*storedNetwork).conversions},
	{"0.2", "purges", (*storedNetwork).purges},
	{"0.2", "volumes", (*storedNetwork).volumes},
	{"0.2", "transfers", (*storedNetwork).transfers},
	{"0.3", "papers", (*storedNetwork).papers},
	{"0.3", "openings", (*storedNetwork).openings}, // of a transferred record
	{"0.3", "assignments", (*storedNetwork).assignments},
	{"0.3", "closures", (*storedNetwork).closures},
	{"0.3", "addresses", (*storedNetwork).addresses},
	{"0.3", "offline sets", (*storedNetwork).offlineSets},
	{"0.3", "linked identities", (*storedNetwork).linkedIdentities},
	{"0.3", "chains", (*storedNetwork).chains},
	{"0.4", "withheld items", atDistrict((*storedNetwork).withheldItems)},
	{"0.4", "recognised text", atDistrict((*storedNetwork).recognisedText)}, // it leaves OCR paused
	{"0.4", "imports", atDistrict((*storedNetwork).imports)},
	{"0.4", "deletion guard", atDistrict((*storedNetwork).deletionGuard)},
	{"0.4", "retired keys", atDistrict((*storedNetwork).retiredKeys)},
	{"0.4", "seedings", atDistrict((*storedNetwork).seedings)},
	{"0.5", "corrected items", (*storedNetwork).correctedItems},
	{"0.5", "controlled items", (*storedNetwork).controlledItems},
	{"0.5", "new scans", (*storedNetwork).newScans},
	{"0.5", "fonds names", (*storedNetwork).fondsNames},
	{"0.5", "left-out items", (*storedNetwork).leftOutItems},
	{"0.3", "device keys", (*storedNetwork).deviceKeys}, // last, because its rotation outdates the policy and the chain
}

// districtCode is a centre for the kinds that would disturb the others: a guard holds up purges, and retiring keys changes the repository.
const districtCode = "330106"

// atDistrict makes the district the home of a kind.
func atDistrict(store func(*storedNetwork) func()) func(*storedNetwork) func() {
	return func(c *storedNetwork) func() { return store(c.at(c.Centre(districtCode))) }
}

// TestReopen has a release store each kind of data that it knows. The county is stopped and all other nodes are killed, and then this
// tree reads the data and continues. All kinds share one network, because founding it costs more than most of them.
func TestReopen(t *testing.T) {
	eachRelease(t, func(t *testing.T, old build) {
		c := startStored(t, old)
		step := func(name string, run func()) bool {
			return t.Run(name, func(sub *testing.T) {
				c.t = sub
				defer func() { c.t = t }()
				run()
			})
		}
		checks := make([]func(), len(kinds))
		for i, k := range kinds {
			if old.since(k.since) && !step("store "+k.name, func() { checks[i] = k.store(c) }) {
				return
			}
		}
		records := map[*network.Centre][]record{} // titles are shown at some centres only
		for _, centre := range c.Centres {
			records[centre] = c.records(centre)
		}

		for _, centre := range c.Centres {
			if centre != c.county {
				centre.Kill(t)
			}
		}
		c.county.Stop(t)
		c.startUpgraded()

		for _, centre := range c.Centres {
			if got := c.records(centre); !slices.Equal(got, records[centre]) {
				t.Errorf("records at %s = %+v; want %+v", centre.Code, got, records[centre])
			}
		}
		for i, k := range kinds {
			if checks[i] != nil { // else it was not stored
				step("read "+k.name, checks[i])
			}
		}
		for _, centre := range c.Centres {
			c.run(centre, nil, "backup", "check", "--read-data")
			c.run(centre, nil, "logbook", "verify")
		}
	})
}

func startStored(t *testing.T, old build) *storedNetwork {
	c := &storedNetwork{old: old}
	city := network.Spec{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246}
	home := network.Spec{Code: "330102", Name: "上城区", Voter: true, Longitude: 120.170, Latitude: 30.250, Bare: !old.since("0.2")}
	county := network.Spec{Code: "330127", Name: "淳安县", Longitude: 119.042, Latitude: 29.609}
	city.Holders, home.Holders, county.Holders = []string{home.Code, county.Code}, []string{city.Code}, []string{city.Code, home.Code}
	specs := []network.Spec{city, home, county}
	if old.since("0.3") {
		c.device, c.provider, c.drives = startDevice(t), startProvider(t), t.TempDir()
		specs[0].More = "carriers: {folders: [" + c.drives + "]}\n"
		specs[1].More = c.device.configuration() + c.provider.configuration()
		specs = append(specs, network.Spec{Code: closingCode, Name: "拱墅区", Holders: []string{home.Code}})
	}
	if old.since("0.4") {
		c.source = t.TempDir()
		carriers := fmt.Sprintf("carriers: {folders: [%q]}\n", c.drives)
		imports := fmt.Sprintf("import: {folders: [%q]}\n", c.source)
		specs[2].More = carriers
		specs = append(specs, network.Spec{Code: districtCode, Name: "西湖区", Holders: []string{city.Code}, More: carriers + imports})
	}
	for i := range specs {
		specs[i].Timing = "wan" // neither of two voters may be taken for lost on a busy machine
	}
	c.testNetwork = startReleased(t, old, specs)
	c.city, c.home, c.county = c.Centres[0], c.Centres[1], c.Centres[2]
	if old.since("0.4") {
		c.useFakeTesseract(c.Centre(districtCode))
	}
	return c
}

// submissions stores a record with its certificate at the city and at the county. The county also gets an account, a waiting submission
// and a carrier.
func (c *storedNetwork) submissions() func() {
	county, owners := c.county, []*network.Centre{c.city, c.county}
	owned := func(at *network.Centre, want int) []record {
		all := slices.DeleteFunc(c.records(at), func(r record) bool { return r.Authority != c.city.Code && r.Authority != county.Code })
		if len(all) != want {
			c.t.Fatalf("%s lists %d records of the city and the county; want %d", at.Code, len(all), want)
		}
		return all
	}
	deputy := c.Path("county-deputy")
	county.AddOfficer(c.t, "deputy", identity.Registrar, deputy)
	c.run(county, nil, "account", "sign-out", "--credential", deputy)
	c.run(county, nil, "policy", "auto-approve", "--name", "most", "--accept", "PASS,WARN", "--except-batch", "人工办理")
	waiting, _ := c.submit(county, "waiting", "--batch", "人工办理")
	numbers := map[*network.Centre]string{}
	for _, owner := range owners {
		_, got := c.submit(owner, "old-"+owner.Code, "--wait", "offsite=2")
		numbers[owner] = got[0]
	}
	owned(c.home, len(owners))
	owned(county, len(owners))
	certificates := c.certificates("old-certificates", owned(c.city, len(owners)))
	checkCarrier := c.at(county).carrier()

	return func() {
		var found struct{ Records []record }
		c.run(county, &found, "record", "list", "--text", "old-"+county.Code)
		if len(found.Records) != 1 || found.Records[0].Number != numbers[county] {
			c.t.Errorf("search by title = %+v; want %s", found.Records, numbers[county])
		}
		c.at(county).asUnit("record", "find", c.Path("in", "old-"+county.Code, "正文.txt"))
		c.verify(certificates, current)
		for _, owner := range owners {
			c.restore(owner, map[string]string{"old-" + owner.Code: numbers[owner]})
		}
		checkCarrier()

		check(c.t, c.Alone(c.t.Context(), county.Password+"\n", nil, "account", "sign-in", "--credential", deputy, "--config", county.File))
		c.run(county, nil, "record", "accept", waiting, "--credential", deputy)
		c.submit(county, "waiting", "--batch", "人工办理", "--wait", "offsite=2")
		for _, owner := range owners {
			c.submit(owner, "new-"+owner.Code, "--wait", "offsite=2")
		}
		c.verify(c.certificates("new-certificates", owned(c.city, 2*len(owners)+1)), c.old, current)
	}
}

func (c *storedNetwork) carrier() func() {
	disc := c.Path("K-2026-001")
	c.run(c.home, nil, "carrier", "write", disc)
	written := c.Path("written") // after an upgrade from 0.1 the node adds a snapshot with item lists
	check(c.t, os.CopyFS(written, os.DirFS(c.home.Config.Path("repositories", c.home.Code+"-standard-1", "snapshots"))))
	return func() {
		c.run(c.home, nil, "carrier", "check", disc)
		var joined struct{ Repositories []struct{ Path string } }
		check(c.t, c.CLI(c.t.Context(), &joined, "carrier", "join", disc, "--to", c.Path("joined")))
		if len(joined.Repositories) != 1 {
			c.t.Fatalf("the release's carrier has %+v; want one repository", joined)
		}
		mustOutput(c.t, "", "diff", "-r", filepath.Join(joined.Repositories[0].Path, "snapshots"), written)
	}
}
