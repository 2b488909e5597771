//go:build e2e

package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/registry/inspection/structure/structuretest"
)

// storedNetwork is the network of [TestReopen]. Each method for a kind of data stores some, and returns the check for after the upgrade.
type storedNetwork struct {
	*testNetwork
	old build

	home   *network.Centre // a voter, where commands run unless they name another centre
	city   *network.Centre // a voter, which holds the copies of home
	county *network.Centre // has no vote

	device      *device   // has the authority keys of home
	provider    *provider // signs the officers of home in
	drives      string    // directory for the offline sets of city, and the district's seeding
	source      string    // directory from which the district imports
	transferred string    // number of a record in the archive's custody
}

// at returns a copy whose commands run at another centre.
func (c *storedNetwork) at(centre *network.Centre) *storedNetwork {
	other := *c
	other.home = centre
	return &other
}

func (c *storedNetwork) asUnit(args ...string) {
	c.t.Helper()
	c.run(c.home, nil, append(args, "--credential", c.Path("registrants", c.home.Code))...)
}

// register submits a folder, and returns its number once it is certified and its items are listed.
func (c *storedNetwork) register(title string, flags ...string) string {
	c.t.Helper()
	_, numbers := c.submit(c.home, title, append(flags, "--wait", "registered")...)
	c.await(`{"state": "certified"}`, "item", "show", numbers[0]+"-0001")
	return numbers[0]
}

// await repeats a command until its output includes the JSON document want, and returns that output.
func (c *storedNetwork) await(want string, args ...string) string {
	c.t.Helper()
	var got json.RawMessage
	network.Until(c.t, 2*time.Minute, strings.Join(args, " "), func(ctx context.Context) error {
		err := c.CLI(ctx, &got, append(args, "--config", c.home.File)...)
		if err == nil && !includes(got, json.RawMessage(want)) {
			err = fmt.Errorf("got %s; want %s", got, want)
		}
		return err
	})
	return string(got)
}

// restored compares a record with the folder that it was submitted from.
func (c *storedNetwork) restored(number, title string) {
	c.t.Helper()
	target := filepath.Join(c.t.TempDir(), "restored")
	c.run(c.home, nil, "restore", number, "--reason", "upgrade", "--target", target)
	mustOutput(c.t, "", "diff", "-r", c.Path("in", title), filepath.Join(target, "data"))
}

// prove gets an item with its proof, and has a build's verifier compare them.
func (c *storedNetwork) prove(id, proof string, b build) {
	c.t.Helper()
	target := filepath.Join(c.t.TempDir(), "item")
	c.run(c.home, nil, "item", "get", id, "--reason", "verifier of "+b.name, "--target", target)
	mustOutput(c.t, "", b.program("dengbei-verify"), proof, "--policy", c.policy, "--files", target)
}

func (c *storedNetwork) proof(id, name string) (file string) {
	c.t.Helper()
	file = c.Path(name + ".item-proof")
	c.await(`{}`, "item", "proof", id, "-o", file)
	return file
}

func (c *storedNetwork) items() func() {
	id := c.register("退休审批") + "-0001"
	found := fmt.Sprintf(`{"items": [{"id": %q}]}`, id)
	c.await(found, "item", "list", "--text", "退休审批")
	shown, proof := c.await(`{}`, "item", "show", id), c.proof(id, "old")
	return func() {
		c.await(shown, "item", "show", id)
		c.await(found, "item", "list", "--text", "退休审批")
		c.prove(id, proof, current)
		c.prove(id, c.proof(id, "new"), c.old)
	}
}

func (c *storedNetwork) series() func() {
	numbers := map[string]string{}
	add := func(title string) string {
		c.addFile(title, "unchanged.txt", []byte(strings.Repeat("各版本共有的内容\n", 5000)))
		_, got := c.submit(c.home, title, "--series", "社保库", "--wait", "registered")
		numbers[title] = got[0]
		return fmt.Sprintf(`{"versions": [{"version": %d, "number": %q, "state": "certified"}]}`, len(numbers), got[0])
	}
	list := []string{"record", "series", "社保库", "--registrant", c.home.Registrant.ID}
	add("monday")
	listed := c.await(add("tuesday"), list...)
	return func() {
		c.await(listed, list...)
		c.await(add("wednesday"), list...)
		for title, number := range numbers {
			c.restored(number, title)
		}
	}
}

func (c *storedNetwork) conversions() func() {
	if _, err := exec.LookPath("gs"); err != nil {
		c.t.Skip("needs Ghostscript")
	}
	c.addFile("contract", "contract.pdf", structuretest.TextPDF("甲方转让酿造配方。"))
	original := c.register("contract") + "-0001"
	c.run(c.home, nil, "record", "convert", original, "--wait")
	const run = `{"converted": 1, "run": {"state": "done", "registered": 1}}`
	c.await(run, "record", "conversions")
	shown := c.await(`{"conversions": []}`, "item", "show", original)
	all := c.records(c.home)
	result := all[len(all)-1].Number + "-0001"
	converted, proof := c.await(fmt.Sprintf(`{"converts": %q, "state": "certified"}`, original), "item", "show", result), c.proof(result, "converted")

	rechecked := 1
	if c.old.since("0.4") { // it has compared the result under the present rules
		rechecked = 0
	}

	return func() {
		c.await(run, "record", "conversions")
		c.await(fmt.Sprintf(`{"recheck": {"equal": %d, "differing": 0, "uncompared": 0}}`, rechecked), "record", "conversions")
		c.await(shown, "item", "show", original)
		c.await(converted, "item", "show", result)
		c.prove(result, proof, current)
	}
}

// purges leaves one record purged and one blocked.
func (c *storedNetwork) purges() func() {
	deputy := c.Path("deputy")
	c.home.AddOfficer(c.t, "deputy", identity.Registrar, deputy)
	approve := func(number string) { c.run(c.home, nil, "record", "approve-purge", number, "--credential", deputy) }
	purged, blocked := c.register("purged"), c.register("blocked")
	for _, number := range []string{purged, blocked} {
		c.run(c.home, nil, "record", "purge", number, "--reason", "保密局通知")
	}
	approve(purged)
	report := c.await(`{"state": "done"}`, "record", "purge-report", purged)
	return func() {
		c.await(report, "record", "purge-report", purged)
		for _, r := range []struct{ title, number, reason string }{{"purged", purged, "RECORD_DESTROYED"}, {"blocked", blocked, "RECORD_BLOCKED"}} {
			c.await(`{"count": 0}`, "item", "list", "--text", r.title)
			err := c.CLI(c.t.Context(), nil, "restore", r.number, "--reason", "upgrade", "--target", c.Path(r.title), "--config", c.home.File)
			if err == nil || !strings.Contains(err.Error(), r.reason) {
				c.t.Errorf("restore of the %s record = %v; want %s", r.title, err, r.reason)
			}
		}

		// The upgrade has turned the guard on.
		c.await(fmt.Sprintf(`{"centres": [{"centre": %q, "on": true}]}`, c.home.Code), "disposal", "guard", "show", c.home.Code)
		approve(blocked)
		c.agreeToPurge(blocked)
	}
}

// volumes moves the repositories of home and the city's copies of them out of the data directories.
func (c *storedNetwork) volumes() func() {
	_, before := c.submit(c.home, "moved", "--wait", "offsite=1")
	both := []*network.Centre{c.city, c.home}
	for _, centre := range both {
		disk := c.Path("disk-" + centre.Code)
		check(c.t, os.Mkdir(disk, 0o700))
		centre.Configure(c.t, fmt.Sprintf("volumes: [{name: disk2, path: %q}]\n", disk))
		c.run(centre, nil, "backup", "volume", "add", "disk2")
		c.run(centre, nil, "backup", "volume", "drain", "data")
	}
	drained := func() {
		for _, centre := range both {
			c.at(centre).await(`{"volumes": [{"name": "data", "state": "drained", "repositories": 0}, {"name": "disk2", "state": "ready"}],
				"repositories": [{"id": "330102-standard-1", "volume": "disk2"}]}`, "backup", "volume", "list")
		}
	}
	drained()
	return func() {
		c.restored(before[0], "moved")
		c.submit(c.home, "added", "--wait", "offsite=1")
		drained()
	}
}

// transfers leaves one transfer complete, and one that only the unit has signed.
func (c *storedNetwork) transfers() func() {
	c.agreeOnCustody()
	c.transferred = c.register("transferred")
	complete, signed := c.signTransfer(c.transferred), c.signTransfer(c.register("signed"))
	shown := c.acceptTransfer(complete)

	return func() {
		c.await(shown, "record", "transfer", "show", complete)
		c.await(`{"items": 2}`, "record", "export", "--transfer", complete, "--layout", "bag", "-o", c.Path("transfer.zip"))
		c.acceptTransfer(signed)
	}
}

func (c *storedNetwork) agreeOnCustody() {
	c.run(c.home, nil, "registrant", "agreement", "propose", c.home.Registrant.ID, "2", "--use", "--custody", "central-at-registration")
	c.asUnit("registrant", "agreement", "sign", "2", "--use", "--custody", "central-at-registration")
}

func (c *storedNetwork) signTransfer(number string) (id string) {
	var opened struct{ ID string }
	c.run(c.home, &opened, "record", "transfer", "open", c.home.Registrant.ID, number)

	c.asUnit("record", "transfer", "opinion", opened.ID, "open", "--wait")
	c.asUnit("record", "transfer", "sign", opened.ID)

	return opened.ID
}

func (c *storedNetwork) acceptTransfer(id string) (shown string) {
	c.run(c.home, nil, "record", "transfer", "accept", id)
	return c.await(`{"state": "transferred"}`, "record", "transfer", "show", id)
}

// archivedItem registers a record, transfers it to the archive, and returns the ID of its first item.
func (c *storedNetwork) archivedItem(title string) string {
	number := c.register(title)
	c.acceptTransfer(c.signTransfer(number))

	return number + "-0001"
}

// papers wants the forms of a submission and of a transfer to print as they were signed.
func (c *storedNetwork) papers() func() {
	id, numbers := c.submit(c.home, "printed", "--wait", "registered")
	c.await(`{"state": "certified"}`, "item", "show", numbers[0]+"-0001")
	var list struct{ Transfers []struct{ ID string } }
	c.run(c.home, &list, "record", "transfer", "list")
	complete := list.Transfers[len(list.Transfers)-1].ID // the oldest
	signedParts := func() (parts []string) {
		for _, args := range [][]string{{"submission", "form", id}, {"record", "transfer", "form", complete}} {
			file := filepath.Join(c.t.TempDir(), "form.html")
			c.run(c.home, nil, append(args, "-o", file)...)
			page, err := os.ReadFile(file)
			check(c.t, err)
			parts = append(parts, string(page[:bytes.LastIndex(page, []byte("</section>"))]))
		}
		return parts
	}
	signed := signedParts()
	return func() {
		if got := signedParts(); !slices.Equal(got, signed) {
			c.t.Errorf("the forms are\n%s\nwant\n%s", got, signed)
		}
	}
}

// includes reports whether got has every value of want. Its objects may have more fields, and its lists more elements in any order.
func includes(got, want json.RawMessage) bool {
	var gotFields, wantFields map[string]json.RawMessage
	var gotList, wantList []json.RawMessage
	switch {
	case json.Unmarshal(want, &wantFields) == nil && json.Unmarshal(got, &gotFields) == nil:
		for name, w := range wantFields {
			if !includes(gotFields[name], w) {
				return false
			}
		}
		return true
	case json.Unmarshal(want, &wantList) == nil && json.Unmarshal(got, &gotList) == nil:
		for _, w := range wantList {
			if !slices.ContainsFunc(gotList, func(g json.RawMessage) bool { return includes(g, w) }) {
				return false
			}
		}
		return true
	}
	return string(got) == string(want)
}

func TestIncludes(t *testing.T) {
	const got = `{"a": [{"b": 1, "c": "x"}, {"b": 2}], "d": null}`
	for part, want := range map[string]bool{
		got: true, `{"a": [{"b": 2}, {"c": "x"}]}`: true,
		`{"a": [{"b": 2, "c": "x"}]}`: false, `{"a": [{"b": "1"}]}`: false, `{"e": {}}`: false, `{"d": [1]}`: false,
	} {
		if includes(json.RawMessage(got), json.RawMessage(part)) != want {
			t.Errorf("includes(%s, %s) = %t", got, part, !want)
		}
	}
}
