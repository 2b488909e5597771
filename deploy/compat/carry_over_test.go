//go:build e2e

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"dengbei/node/identity"
)

const correctedTitle = "关于王建国调动的批复"

// carriedWork corrects an imported item, takes the import back and repeats it, so that the correction is carried over. It then takes over
// a new scan from the source. This tree shows both, and passes the correction on once more.
func (c *storedNetwork) carriedWork() func() {
	c.source = c.t.TempDir()
	c.home.Stop(c.t)
	c.home.Configure(c.t, fmt.Sprintf("import: {folders: [%q]}\n", c.source))
	c.home.Start(c.t)
	catalogue := c.writeHoldings("会议纪要")

	imported := c.importAll(catalogue)
	var found struct{ Items [1]struct{ ID string } }
	c.run(c.home, &found, "item", "list", "--year", "1990")
	c.run(c.home, nil, "item", "correct", found.Items[0].ID, "--set", "题名="+correctedTitle, "--reason", "题名有错字")

	corrected := fmt.Sprintf(`{"count": 1, "items": [{"title": %q}]}`, correctedTitle)
	repeat := func() string {
		c.await(corrected, "item", "list", "--year", "1990")
		c.run(c.home, nil, "import", "cancel", imported, "--reason", "目录有误")
		c.await(`{"count": 0}`, "item", "list", "--year", "1990")
		imported = c.importAll(catalogue)
		return c.await(corrected, "item", "list", "--year", "1990")
	}
	check(c.t, json.Unmarshal([]byte(repeat()), &found))

	c.writeHoldings("重新扫描的会议纪要")
	c.run(c.home, nil, "import", "plan", imported, "--wait")
	c.run(c.home, nil, "import", "take-over", imported, "--reason", "重新扫描", "--only-new") // or that release undoes the correction
	shown := c.await(`{"scans": [{"replaces": true}]}`, "item", "show", found.Items[0].ID)
	c.await(`{}`, "import", "show", imported, "--wait")

	return func() {
		c.await(shown, "item", "show", found.Items[0].ID)
		repeat()
	}
}

// workedOnItem transfers a record, and corrects and scans its first item.
func (c *storedNetwork) workedOnItem(title string) (number string) {
	c.agreeOnCustody()
	id := c.archivedItem(title)
	c.run(c.home, nil, "item", "correct", id, "--set", "题名="+correctedTitle, "--set", "密级=内部", "--reason", "涉及个人信息")

	c.addScan("scans", "2.png", earlierScan)
	var sent struct{ Submission string }
	c.run(c.home, &sent, "item", "scan", id, c.Path("in", "scans", "2.png"), "--reason", "漏页", "--as", "custodian")
	c.await(`{"state": "inspected"}`, "submission", "show", sent.Submission)
	c.run(c.home, nil, "record", "accept", sent.Submission)
	c.await(`{"scans": [{"reason": "漏页"}]}`, "item", "show", id)

	return strings.TrimSuffix(id, "-0001")
}

// amend submits the folder of a record again. A deputy passes some checks.
func (c *storedNetwork) amend(title, number string, checks ...string) (amendment string) {
	id, _ := c.submit(c.home, title, "--amends", number)
	c.await(`{"state": "inspected"}`, "submission", "show", id)
	for _, check := range checks {
		c.run(c.home, nil, "submission", "confirm", id, check, "--result", "pass", "--reason", "不涉密", "--credential", c.Path("deputy"))
	}
	c.run(c.home, nil, "record", "accept", id)
	return c.register(title, "--amends", number)
}

// awaitWork wants the first item of a record to have what [storedNetwork.workedOnItem] has done to that of an earlier one.
func (c *storedNetwork) awaitWork(number, earlier string) {
	const want = `{"title": %q, "earlier_versions": [%q], "scans": [{"reason": "漏页"}]}`
	if shown := c.await(fmt.Sprintf(want, correctedTitle, earlier+"-0001"), "item", "show", number+"-0001"); !strings.Contains(shown, "内部") {
		c.t.Errorf("the item has no label: %s", shown)
	}
	c.await(fmt.Sprintf(`{"count": 1, "items": [{"id": %q}]}`, number+"-0001"), "item", "list", "--text", "王建国")
}

// amendedWork has a unit amend a held record that staff have worked on, so that the release shows none of it. This tree shows all.
func (c *storedNetwork) amendedWork() func() {
	number := c.workedOnItem("amended")
	c.run(c.home, nil, "disposal", "hold", number, "--reason", "诉讼")
	c.addFile("amended", "附件/2.txt", []byte("补交"))
	amendment := c.amend("amended", number)

	return func() {
		c.awaitWork(amendment, number)
		c.await(`{"held": true}`, "item", "show", amendment+"-0001")
	}
}

// unfinishedCarryOver purges a record for its second item. The release keeps the first one's scan from the amendment until that is
// transferred. This tree gives the item the original.
func (c *storedNetwork) unfinishedCarryOver() func() {
	deputy := c.Path("deputy")
	c.home.AddOfficer(c.t, "deputy", identity.Registrar, deputy)
	c.addFile("purged", "涉及.txt", []byte("布防"))
	number := c.workedOnItem("purged")

	c.run(c.home, nil, "record", "purge", number+"-0002", "--reason", "保密局通知")
	c.run(c.home, nil, "record", "approve-purge", number+"-0002", "--credential", deputy)
	c.await(`{"state": "done"}`, "record", "purge-report", number)
	check(c.t, os.Remove(c.Path("in", "purged", "涉及.txt")))
	amendment := c.amend("purged", number, "X-2")

	return func() { c.awaitWork(amendment, number) }
}

// importAll imports a source with one item, and returns the import's ID.
func (c *storedNetwork) importAll(catalogue string) string {
	var planned struct{ ID string }
	c.run(c.home, &planned, "import", "plan", "--folder", c.source, "--catalogue", catalogue, "--wait")
	c.run(c.home, nil, "import", "start", planned.ID, "--wait")
	c.await(`{"count": 1}`, "item", "list", "--year", "1990")
	return planned.ID
}
