//go:build e2e

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// TestStoredTermCodes has a release register terms such as 1, which may be a code for 永久, and which it takes for years. Under this tree
// they give no deadline, even if the release has approved the destruction. Terms that say 年 keep theirs.
func TestStoredTermCodes(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.4" || b.name == "0.5" }, func(t *testing.T, old build) {
		specs, source := loneCity(), t.TempDir()
		specs[0].More = fmt.Sprintf("disposal_wait: 1ms\nimport: {folders: [%q]}\n", source)
		n := startReleased(t, old, specs)
		c := &storedNetwork{testNetwork: n, old: old, home: n.Centres[0], source: source}
		c.home.AddOfficer(t, "deputy", identity.Registrar, c.Path("deputy"))

		coded, years := c.registerTerms("coded", "1"), c.registerTerms("years", "1年")
		mixed, codedItem := c.registerTerms("mixed", "1", "10年", "永久"), c.registerTerms("coded item", "1", "永久")
		folder := c.register("folder", "--metadata", "保管期限=2", "--metadata", "年度=1998")

		packed, zipped := c.registerPacked("packed", "1"), c.registerPacked("packed.zip", "1", "--zip")
		packedYears, slip := c.registerPacked("packed years", "1年"), c.registerPacked("packed slip", "", "--retention", "2")
		imported := c.importCode("J001-WS·1990-D2-0001")

		approvedRecord := c.approveDestruction(c.registerTerms("approved", "1"))
		approvedItem := c.approveDestruction(c.registerTerms("approved item", "1", "永久") + "-0001")
		approvedYears := c.approveDestruction(c.registerTerms("approved years", "1年"))

		c.wantDue(coded, years, folder, packed, zipped, packedYears, slip, imported, mixed+"-0001", mixed+"-0002", codedItem+"-0001")
		c.awaitTermReminders(c.home.Registrant.ID, 7)

		// The release reads the items' terms at a start. This tree must not trust what it notes then.
		c.home.Stop(t)
		c.home.Start(t)
		c.awaitTermReminders(c.home.Code, 3)

		n.KillAll(t)
		n.startUpgraded()

		c.wantDue(years, packedYears, mixed+"-0002")
		c.awaitTermReminders(c.home.Registrant.ID, 2)
		c.awaitTermReminders(c.home.Code, 1) // the mixed record

		c.awaitShownTerms(map[string]string{
			coded + "-0001": "代码待核", mixed + "-0001": "代码待核", slip + "-0001": "代码待核", imported + "-0001": "代码待核",
			years + "-0001": "1", packedYears + "-0001": "1",
		})

		for _, id := range []string{coded, folder, mixed + "-0001"} {
			if _, err := c.appraise(id); err == nil || !strings.Contains(err.Error(), "has no retention term") {
				t.Errorf("the appraisal that destroys %s = %v; want it refused for its term", id, err)
			}
		}
		for _, id := range []string{approvedRecord, approvedItem} {
			if err := c.destroy(id); err == nil || !strings.Contains(err.Error(), "has no retention term") {
				t.Errorf("disposal release = %v; want it refused for its term", err)
			}
		}
		check(t, c.destroy(approvedYears))
	})
}

// registerTerms registers a catalogue with an item for each term, and returns its number.
func (c *storedNetwork) registerTerms(name string, terms ...string) string {
	dir := c.Path("in", name)
	catalogued(c.t, csvTable, name, vary("保管期限", textCell, terms...)).files.write(c.t, dir)

	return c.registerPackage(dir)
}

// registerPacked registers a transfer package that `dengbei pack` has made from a catalogue with one term.
func (c *storedNetwork) registerPacked(name, term string, flags ...string) string {
	dir, packed := c.Path("in", name), c.Path(name)
	catalogued(c.t, csvTable, name, vary("保管期限", textCell, term)).files.write(c.t, dir)
	pack := []string{"pack", dir, "--layout", "tree", "--unit", "某县劳动局", "--fonds", unitFonds, "--year", "1980", "--retention", "1年", "-o", packed}
	check(c.t, c.CLI(c.t.Context(), nil, append(pack, flags...)...))

	return c.registerPackage(packed)
}

// importCode imports an item that has its term only in its archival code, and returns the number of its record.
func (c *storedNetwork) importCode(code string) string {
	catalogue := filepath.Join(c.source, "目录.csv")
	check(c.t, os.WriteFile(catalogue, []byte("档号,题名\n"+code+",存量通知\n"), 0o600))
	check(c.t, os.WriteFile(filepath.Join(c.source, code+".txt"), []byte("存量"), 0o600))

	var planned struct{ ID string }
	c.run(c.home, &planned, "import", "plan", "--folder", c.source, "--catalogue", catalogue, "--wait")
	c.run(c.home, nil, "import", "start", planned.ID)

	var found struct{ Items [1]struct{ Record string } }
	check(c.t, json.Unmarshal([]byte(c.await(`{"count": 1}`, "item", "list", "--text", "存量通知")), &found))

	return found.Items[0].Record
}

func (c *storedNetwork) registerPackage(path string, flags ...string) string {
	var sent struct {
		Submissions [1]struct{ Submission struct{ Numbers [1]string } }
	}
	c.run(c.home, &sent, append([]string{"submit", path, "--wait", "registered", "--credential", c.Path("registrants", c.home.Code)}, flags...)...)
	number := sent.Submissions[0].Submission.Numbers[0]
	c.proof(number+"-0001", number)

	return number
}

// appraise proposes to destroy a record or an item.
func (c *storedNetwork) appraise(id string) (appraisal string, _ error) {
	list := filepath.Join(c.t.TempDir(), "list.csv")
	check(c.t, os.WriteFile(list, []byte("登记号,鉴定意见\n"+id+",销毁\n"), 0o600))

	var made struct{ ID string }
	err := c.CLI(c.t.Context(), &made,
		"disposal", "appraise", list, "--archive", "甲/市档案馆", "--unit", "乙/某局", "--opinion", "期满", "--config", c.home.File)

	return made.ID, err
}

func (c *storedNetwork) approveDestruction(id string) (appraisal string) {
	appraisal, err := c.appraise(id)
	check(c.t, err)
	c.run(c.home, nil, "disposal", "approve", appraisal, "--credential", c.Path("deputy"))

	return appraisal
}

func (c *storedNetwork) destroy(appraisal string) error {
	return c.CLI(c.t.Context(), nil, "disposal", "release", appraisal, "--witness", "丙", "--witness", "丁", "--config", c.home.File)
}

// wantDue checks that exactly these records and items are due for disposal.
func (c *storedNetwork) wantDue(want ...string) {
	c.t.Helper()

	var due struct{ Records, Items []struct{ Number string } }
	c.run(c.home, &due, "disposal", "due")

	var got []string
	for _, d := range slices.Concat(due.Records, due.Items) {
		got = append(got, d.Number)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		c.t.Errorf("disposal due = %q; want %q", got, want)
	}
}

// awaitShownTerms waits until the search has these terms, by item.
func (c *storedNetwork) awaitShownTerms(want map[string]string) {
	c.t.Helper()

	network.Until(c.t, 2*time.Minute, "the terms in the index", func(ctx context.Context) error {
		var found struct {
			Items []struct{ ID, Retention string }
		}
		if err := c.CLI(ctx, &found, "item", "list", "--config", c.home.File); err != nil {
			return err
		}

		got := map[string]string{}
		for _, it := range found.Items {
			got[it.ID] = it.Retention
		}
		for id, term := range want {
			if got[id] != term {
				return fmt.Errorf("item %s has the term %q; want %q", id, got[id], term)
			}
		}
		return nil
	})
}

// awaitTermReminders waits until the inbox counts so many records whose term has ended. Those of which only items are due count for
// the centre, and the others for their unit.
func (c *storedNetwork) awaitTermReminders(unitOrCentre string, want int) {
	c.t.Helper()

	network.Until(c.t, 2*time.Minute, "the reminders of terms", func(ctx context.Context) error {
		var inbox struct {
			Items []struct {
				Kind, Subject string
				Count         int
			}
		}
		if err := c.CLI(ctx, &inbox, "due", "--config", c.home.File); err != nil {
			return err
		}

		got := 0
		for _, reminder := range inbox.Items {
			if reminder.Kind == "retention" && reminder.Subject == unitOrCentre {
				got += reminder.Count
			}
		}
		if got != want {
			return fmt.Errorf("%s has %d in %+v; want %d", unitOrCentre, got, inbox.Items, want)
		}
		return nil
	})
}
