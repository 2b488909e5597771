//go:build e2e

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// correctedItems corrects an item's title. This tree finds it, proves it, and adds a second correction to the stored list.
func (c *storedNetwork) correctedItems() func() {
	id := c.archivedItem("corrected")
	c.run(c.home, nil, "item", "correct", id, "--set", "题名=关于王建国调动的批复", "--reason", "题名有错字")

	shown := c.await(`{"title": "关于王建国调动的批复", "corrections": [{"reason": "题名有错字"}]}`, "item", "show", id)
	proof := c.proof(id, "corrected")

	return func() {
		c.await(shown, "item", "show", id)
		c.await(fmt.Sprintf(`{"items": [{"id": %q}]}`, id), "item", "list", "--text", "王建国")
		c.prove(id, proof, current)

		c.run(c.home, nil, "item", "correct", id, "--set", "责任者=区人事局", "--reason", "漏填")
		c.await(`{"title": "关于王建国调动的批复", "author": "区人事局", "corrections": [{"reason": "题名有错字"}, {"reason": "漏填"}]}`, "item", "show", id)
		c.proveVersion(id, "dengbei/item-proof/v2")
		c.proveVersion(id, "dengbei/item-proof/v1", "--as-registered")
	}
}

// controlledItems opens two items, and corrects the first to 不开放, and then the titles of both. This tree counts only the second as opened.
func (c *storedNetwork) controlledItems() func() {
	controlled, renamed := c.archivedItem("controlled"), c.archivedItem("renamed")
	rename := func(title string) {
		for _, id := range []string{controlled, renamed} {
			c.run(c.home, nil, "item", "correct", id, "--set", "题名="+title, "--reason", "题名有错字")
		}
	}

	rename("会议记要") // the public catalogue must not have the title of another kind's closed item
	c.run(c.home, nil, "item", "opening", "decide", "opened", controlled, renamed, "--reason", "已逐件查看")
	c.run(c.home, nil, "item", "correct", controlled, "--set", "开放利用意见=不开放", "--reason", "涉及个人信息")
	rename("会议纪要")

	return func() {
		opened := c.await(fmt.Sprintf(`{"items": [{"id": %q}]}`, renamed), "item", "opening", "list", "--state", "opened")
		if strings.Contains(opened, controlled) {
			c.t.Errorf("%s is still opened: %s", controlled, opened)
		}

		c.run(c.home, nil, "item", "opening", "decide", "opened", controlled, "--reason", "已再次查看")
		c.await(fmt.Sprintf(`{"items": [{"id": %q}]}`, controlled), "item", "opening", "list", "--state", "opened")
	}
}

// proveVersion checks that an item's proof has a format, and holds under the release's verifier.
func (c *storedNetwork) proveVersion(id, format string, flags ...string) {
	file := filepath.Join(c.t.TempDir(), "item-proof")
	c.await(`{}`, append([]string{"item", "proof", id, "-o", file}, flags...)...)

	proof, err := os.ReadFile(file)
	check(c.t, err)
	if got, _, _ := strings.Cut(string(proof), "\n"); got != format {
		c.t.Errorf("item proof %v has the format %q; want %q", flags, got, format)
	}

	mustOutput(c.t, "", c.old.program("dengbei-verify"), file, "--policy", c.policy)
}

// newScans leaves one new scan of an item registered, and one that waits for a registrar. This tree accepts it, and gives out both.
func (c *storedNetwork) newScans() func() {
	id := c.archivedItem("rescanned")
	submit := func(name string, s scan) (submission string) {
		c.addScan("scans", name, s)

		var sent struct{ Submission string }
		c.run(c.home, &sent, "item", "scan", id, c.Path("in", "scans", name), "--reason", name, "--as", "custodian")
		c.await(`{"state": "inspected"}`, "submission", "show", sent.Submission)

		return sent.Submission
	}

	c.run(c.home, nil, "record", "accept", submit("2.png", earlierScan))
	shown := c.await(`{"scans": [{"reason": "2.png"}]}`, "item", "show", id)
	waiting := submit("3.png", laterScan)

	return func() {
		c.await(shown, "item", "show", id)
		c.run(c.home, nil, "record", "accept", waiting)

		var item struct{ Scans []struct{ ID string } }
		both := c.await(`{"scans": [{"reason": "2.png"}, {"reason": "3.png"}]}`, "item", "show", id)
		check(c.t, json.Unmarshal([]byte(both), &item))
		for _, s := range item.Scans {
			c.proof(s.ID, s.ID) // a scan is given out with its proof
		}

		target := c.Path("rescanned")
		c.run(c.home, nil, "item", "get", id, "--reason", "upgrade", "--target", target)
		for _, name := range []string{"2.png", "3.png"} {
			got, err := filepath.Glob(filepath.Join(target, "*", name))
			if err != nil || len(got) != 1 {
				c.t.Fatalf("the item comes with %q, %v; want one %s", got, err, name)
			}
			mustOutput(c.t, "", "cmp", c.Path("in", "scans", name), got[0])
		}
	}
}

// fondsNames names the unit's fonds. This tree shows the name in the tree of holdings.
func (c *storedNetwork) fondsNames() func() {
	const fonds, name = "J001", "上城区水利局"
	c.run(c.home, nil, "item", "fonds", fonds, name)

	return func() {
		tree, err := c.home.Registrar.ItemSearch.Browse(c.t.Context(), &nodepb.BrowseItemsRequest{})
		check(c.t, err)

		if !slices.ContainsFunc(tree.GetGroups(), func(g *nodepb.ItemGroup) bool { return g.GetName() == fonds && g.GetFondsName() == name }) {
			c.t.Errorf("the fonds are %v; want %s named %s", tree.GetGroups(), fonds, name)
		}
	}
}

// leftOutItems has an amendment leave out two items, and withdraws the first. This tree finds only the second, and withdraws it too.
func (c *storedNetwork) leftOutItems() func() {
	number, amendment := c.amendWithoutTwoItems()
	first, second := number+"-0001", number+"-0002"
	c.run(c.home, nil, "item", "withdraw", first, "--reason", "误收")

	search := []string{"item", "list", "--text", "omitted"}
	found := fmt.Sprintf(`{"count": 1, "items": [{"id": %q, "left_out_by": %q}]}`, second, amendment)
	c.await(found, search...)

	return func() {
		c.await(found, search...)

		c.run(c.home, nil, "item", "withdraw", second, "--reason", "误收")
		c.await(`{"count": 0}`, search...)
	}
}

// amendWithoutTwoItems registers a record, and an amendment that leaves out its first two items.
func (c *storedNetwork) amendWithoutTwoItems() (number, amendment string) {
	for _, name := range []string{"omitted-1.txt", "omitted-2.txt"} {
		c.addFile("amended", name, []byte(name))
	}
	number = c.register("amended")

	check(c.t, os.RemoveAll(c.Path("in", "amended")))
	id, _ := c.submit(c.home, "amended", "--amends", number)
	c.await(`{"state": "inspected"}`, "submission", "show", id)
	c.run(c.home, nil, "record", "accept", id) // the policy leaves it to an officer
	return number, c.register("amended", "--amends", number)
}

// TestDeferredItemsReturn has 0.6 register an amendment beside a member on 0.4, whose registry could not note left-out items.
func TestDeferredItemsReturn(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.4" }, func(t *testing.T, old build) {
		n := startReleased(t, old, append(loneCity(), network.Spec{Code: districtCode, Name: "西湖区", Bare: true}))
		between := released[slices.IndexFunc(released, func(b build) bool { return b.name == "0.6" })]
		c := &storedNetwork{testNetwork: n, old: between, home: n.Centres[0]}
		c.home.Stop(t)
		c.Programs, c.home.Program = between.programs(), between.program("dengbei")
		c.home.Start(t)
		c.Settle(t)

		number, amendment := c.amendWithoutTwoItems()
		search := []string{"item", "list", "--text", "omitted"}
		c.await(`{"count": 0}`, search...)

		n.KillAll(t)
		n.startUpgraded()
		c.await(fmt.Sprintf(`{"count": 2, "items": [{"id": %q, "left_out_by": %q}]}`, number+"-0001", amendment), search...)
	})
}
