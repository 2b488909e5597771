//go:build e2e

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// TestSplitVolumesOfClosedRecords has release 0.5 divide unchecked volumes by year, and then purge one part and block another. Under this
// tree the rest of both volumes waits for an officer, and a volume that is whole does not.
func TestSplitVolumesOfClosedRecords(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.5" }, func(t *testing.T, old build) {
		specs, source := loneCity(), t.TempDir()
		specs[0].More = fmt.Sprintf("import: {folders: [%q]}\n", source)
		n := startReleased(t, old, specs)
		c := &storedNetwork{testNetwork: n, old: old, home: n.Centres[0], source: source}
		c.home.AddOfficer(t, "deputy", identity.Registrar, c.Path("deputy"))

		holdings := files{{"目录.csv", []byte("档号,题名,年度,保管期限,页号\n" +
			"Z1-1-7-1,清除,1990,永久,1\nZ1-1-7-2,清除之后,1995,永久,3\n" +
			"Z1-1-8-1,封存之前,1995,永久,1\nZ1-1-8-2,封存,1991,永久,3\n" +
			"Z1-1-9-1,完整甲,1995,永久,1\nZ1-1-9-2,完整乙,1992,永久,3\n")}}
		for i := range 12 {
			name := fmt.Sprintf("Z1-1-%d/%d.txt", 7+i/4, 1+i%4)
			holdings = append(holdings, files{{name, []byte("扫描页 " + name)}}...)
		}
		holdings.write(t, source)

		var planned struct{ ID string }
		c.run(c.home, &planned, "import", "plan", "--folder", source, "--catalogue", filepath.Join(source, "目录.csv"), "--wait")
		c.run(c.home, nil, "import", "start", planned.ID)
		items := c.awaitTitles("清除", "清除之后", "封存之前", "封存", "完整甲", "完整乙")

		purged, blocked := items["清除"].Record, items["封存"].Record
		c.run(c.home, nil, "record", "purge", purged, "--reason", "保密局通知")
		c.run(c.home, nil, "record", "approve-purge", purged, "--credential", c.Path("deputy"))
		c.await(`{"state": "done"}`, "record", "purge-report", purged)
		c.run(c.home, nil, "record", "purge", blocked, "--reason", "保密局通知")
		c.awaitTitles("清除之后", "封存之前", "完整甲", "完整乙")

		n.KillAll(t)
		n.startUpgraded()

		c.awaitTitles("完整甲", "完整乙")
		var tasks json.RawMessage
		c.run(c.home, &tasks, "due", "--credential", c.Path("deputy"))
		for _, title := range []string{"清除之后", "封存之前"} {
			if !includes(tasks, fmt.Appendf(nil, `{"items": [{"kind": "mark", "subject": %q}]}`, items[title].ID)) {
				t.Errorf("no task asks about %s: %s", items[title].ID, tasks)
			}
			err := c.CLI(t.Context(), nil, "item", "get", items[title].ID, "--reason", "查考", "--target", c.Path(title), "--config", c.home.File)
			if err == nil || !strings.Contains(err.Error(), "withheld") {
				t.Errorf("item get %s = %v; want it withheld", title, err)
			}
		}

		c.run(c.home, nil, "record", "unblock", blocked, "--reason", "经审查不涉密", "--credential", c.Path("deputy"))
		c.awaitTitles("封存之前", "封存", "完整甲", "完整乙")
	})
}

type titledItem struct{ ID, Record, Title string }

// awaitTitles waits until the search finds exactly the items with some titles, and returns them by title.
func (c *storedNetwork) awaitTitles(want ...string) map[string]titledItem {
	c.t.Helper()

	byTitle := map[string]titledItem{}
	network.Until(c.t, time.Minute, "the items in the index", func(ctx context.Context) error {
		var found struct{ Items []titledItem }
		if err := c.CLI(ctx, &found, "item", "list", "--config", c.home.File); err != nil {
			return err
		}

		var got []string
		for _, it := range found.Items {
			got, byTitle[it.Title] = append(got, it.Title), it
		}
		if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			return fmt.Errorf("got %q; want %q", got, want)
		}
		return nil
	})
	return byTitle
}

// TestInheritedLabelOutlastsItsCatalogue destroys a record of release 0.5 whose volume is a trade secret. Its conversion stays one.
func TestInheritedLabelOutlastsItsCatalogue(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.5" }, func(t *testing.T, old build) {
		specs := loneCity()
		specs[0].More = "disposal_wait: 1ms\nkeep_converted: 1ms\n"
		n := startReleased(t, old, specs)
		c := &storedNetwork{testNetwork: n, old: old, home: n.Centres[0]}
		c.home.AddOfficer(t, "deputy", identity.Registrar, c.Path("deputy"))

		dir := c.Path("in", "original")
		files{
			{"AJ.csv", []byte("档号,题名,保管期限,密级\nA-1,甲卷,10年,商业秘密\n")},
			{"卷内目录.csv", []byte("档号,题名,年度,保管期限\nA-1-1,配方,1980,10年\n")},
			{"A-1-1.txt", []byte("桂皮七份")},
		}.write(t, dir)
		original := c.registerPackage(dir)
		id, _ := c.submit(c.home, "conversion", "--converts", original)
		c.await(`{"state": "inspected"}`, "submission", "show", id)
		c.run(c.home, nil, "record", "accept", id) // the policy leaves it to an officer
		conversion := c.register("conversion", "--converts", original) + "-0001"
		c.wantItem(conversion, labelAndTerm{})

		n.KillAll(t)
		n.startUpgraded()

		check(t, c.destroy(c.approveDestruction(original)))
		c.await(`{"state": "destroyed"}`, "record", "show", original)
		c.home.Stop(t)
		c.home.Start(t)
		c.wantItem(conversion, labelAndTerm{TradeSecret: true})
	})
}
