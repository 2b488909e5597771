//go:build e2e

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/registry/inspection/structure/structuretest"
)

// TestStoredItemsInherit has a release register items whose label and term only their volume states. Under this tree they have both, even
// if the release has approved their destruction.
func TestStoredItemsInherit(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.4" || b.name == "0.5" }, func(t *testing.T, old build) {
		specs := loneCity()
		specs[0].More = "disposal_wait: 1ms\n"
		n := startReleased(t, old, specs)
		c := &storedNetwork{testNetwork: n, old: old, home: n.Centres[0]}
		c.home.AddOfficer(t, "deputy", identity.Registrar, c.Path("deputy"))

		table := c.registerPackage(c.writeVolumes("A", "AJ.csv", "商业秘密"), "--metadata", "保管期限=10年")
		approved := c.approveDestruction(table)

		packed := c.Path("packed")
		check(t, c.CLI(t.Context(), nil, "pack", c.writeVolumes("B", "案卷目录.csv", "商业秘密"), "--layout", "tree",
			"--unit", "某县劳动局", "--fonds", unitFonds, "--year", "1980", "--retention", "10年", "-o", packed))
		packed = c.registerPackage(packed)
		c.wantItem(table+"-0001", labelAndTerm{false, "10"})
		c.wantItem(packed+"-0001", labelAndTerm{false, "10"})
		c.await(`{"count": 2}`, "item", "list", "--text", "封存", "--retention", "10")

		n.KillAll(t)
		n.startUpgraded()

		for _, number := range []string{table, packed} {
			c.wantItem(number+"-0001", labelAndTerm{true, "permanent"})
			c.wantItem(number+"-0002", labelAndTerm{false, "10"})
			c.await(`{"count": 1, "items": [{"trade_secret": true}]}`, "item", "list", "--record", number, "--retention", "permanent")
		}

		c.wantDue(table+"-0002", packed+"-0002")
		if err := c.destroy(approved); err == nil || !strings.Contains(err.Error(), "has no retention term") {
			t.Errorf("disposal release = %v; want it refused for its term", err)
		}
		if _, err := c.appraise(packed + "-0001"); err == nil || !strings.Contains(err.Error(), "kept for ever") {
			t.Errorf("the appraisal that destroys an item of the permanent volume = %v; want it refused", err)
		}
	})
}

// TestOpenedItemsInherit has a release open an item of a restricted volume without a warning. This tree wants a new review.
func TestOpenedItemsInherit(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.5" }, func(t *testing.T, old build) {
		n := startReleased(t, old, loneCity())
		c := &storedNetwork{testNetwork: n, old: old, home: n.Centres[0]}

		c.agreeOnCustody()
		number := c.registerPackage(c.writeVolumes("A", "AJ.csv", "内部"), "--metadata", "保管期限=10年")
		restricted, public := number+"-0001", number+"-0002"
		c.acceptTransfer(c.signTransfer(number))
		c.run(c.home, nil, "item", "opening", "decide", "opened", restricted, public, "--reason", "已逐件查看")

		n.KillAll(t)
		n.startUpgraded()

		opened := c.await(fmt.Sprintf(`{"items": [{"id": %q}]}`, public), "item", "opening", "list", "--state", "opened")
		if strings.Contains(opened, restricted) {
			t.Errorf("%s is still opened: %s", restricted, opened)
		}

		c.run(c.home, nil, "item", "opening", "decide", "opened", restricted, "--reason", "已再次查看")
		c.await(fmt.Sprintf(`{"items": [{"id": %q}]}`, restricted), "item", "opening", "list", "--state", "opened")
	})
}

// TestConversionsInherit has a release convert and open an item of a restricted, permanent volume. The conversion follows its item.
func TestConversionsInherit(t *testing.T) {
	if _, err := exec.LookPath("gs"); err != nil {
		t.Skip("needs Ghostscript")
	}

	eachReleaseIf(t, func(b build) bool { return b.name == "0.5" }, func(t *testing.T, old build) {
		n := startReleased(t, old, loneCity())
		c := &storedNetwork{testNetwork: n, old: old, home: n.Centres[0]}
		c.home.AddOfficer(t, "reader", identity.Registrar, c.Path("reader"))
		c.agreeOnCustody()

		dir := c.writeVolumes("A", "AJ.csv", "内部")
		check(t, os.Remove(filepath.Join(dir, "A-1-1.txt")))
		c.addFile("A", "A-1-1.pdf", structuretest.TextPDF("甲方转让酿造配方。"))
		original := c.registerPackage(dir, "--metadata", "保管期限=10年")

		c.run(c.home, nil, "record", "convert", original+"-0001", "--wait")
		conversion := c.records(c.home)[1].Number
		c.proof(conversion+"-0001", "conversion")
		c.wantDue(original, conversion)

		c.acceptTransfer(c.signTransfer(original))
		c.acceptTransfer(c.signTransfer(conversion))
		c.run(c.home, nil, "item", "opening", "decide", "opened", original+"-0002", conversion+"-0001", "--reason", "已逐件查看")

		n.KillAll(t)
		n.startUpgraded()

		opened := c.await(fmt.Sprintf(`{"items": [{"id": "%s-0002"}]}`, original), "item", "opening", "list", "--state", "opened")
		if strings.Contains(opened, conversion) {
			t.Errorf("%s is still opened: %s", conversion, opened)
		}

		c.run(c.home, nil, "account", "limit", "reader", "--public-only")
		listed := c.await(fmt.Sprintf(`{"records": [{"number": %q}]}`, original), "record", "list", "--credential", c.Path("reader"))
		if strings.Contains(listed, conversion) {
			t.Errorf("an account for public records sees %s: %s", conversion, listed)
		}

		c.wantDue(original + "-0002")
	})
}

type labelAndTerm struct {
	TradeSecret bool `json:"trade_secret"`
	Retention   string
}

func (c *storedNetwork) wantItem(id string, want labelAndTerm) {
	c.t.Helper()

	var got labelAndTerm
	if c.run(c.home, &got, "item", "show", id); got != want {
		c.t.Errorf("item %s = %+v; want %+v", id, got, want)
	}
}

// writeVolumes writes a delivery with an item in a permanent volume with a label, and one in a public volume of ten years.
func (c *storedNetwork) writeVolumes(prefix, volumeTable, label string) (dir string) {
	text := func(s string) []byte { return []byte(strings.ReplaceAll(s, "#", prefix)) }

	dir = c.Path("in", prefix)
	files{
		{volumeTable, text("档号,题名,保管期限,密级\n#-1,甲卷,永久," + label + "\n#-2,乙卷,10年,公开\n")},
		{"卷内目录.csv", text("档号,题名,年度\n#-1-1,封存的通知,1980\n#-2-1,普通的通知,1980\n")},
		{prefix + "-1-1.txt", text("# 甲")},
		{prefix + "-2-1.txt", text("# 乙")},
	}.write(c.t, dir)

	return dir
}
