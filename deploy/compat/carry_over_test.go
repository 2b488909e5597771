//go:build e2e

package compat

import (
	"fmt"
)

// carriedWork corrects an imported item, takes the import back and repeats it, so that the correction is carried over. This tree shows it,
// and carries it over once more.
func (c *storedNetwork) carriedWork() func() {
	const title = "关于王建国调动的批复"
	c.source = c.t.TempDir()
	c.home.Stop(c.t)
	c.home.Configure(c.t, fmt.Sprintf("import: {folders: [%q]}\n", c.source))
	c.home.Start(c.t)
	catalogue := c.writeHoldings("会议纪要")

	imported := c.importAll(catalogue)
	var found struct{ Items [1]struct{ ID string } }
	c.run(c.home, &found, "item", "list", "--year", "1990")
	c.run(c.home, nil, "item", "correct", found.Items[0].ID, "--set", "题名="+title, "--reason", "题名有错字")

	corrected := fmt.Sprintf(`{"count": 1, "items": [{"title": %q}]}`, title)
	repeat := func() string {
		c.await(corrected, "item", "list", "--year", "1990")
		c.run(c.home, nil, "import", "cancel", imported, "--reason", "目录有误")
		c.await(`{"count": 0}`, "item", "list", "--year", "1990")
		imported = c.importAll(catalogue)
		return c.await(corrected, "item", "list", "--year", "1990")
	}
	listed := repeat()

	return func() {
		c.await(listed, "item", "list", "--year", "1990")
		repeat()
	}
}

// importAll imports a source with one item, and returns the import's ID.
func (c *storedNetwork) importAll(catalogue string) string {
	var planned struct{ ID string }
	c.run(c.home, &planned, "import", "plan", "--folder", c.source, "--catalogue", catalogue, "--wait")
	c.run(c.home, nil, "import", "start", planned.ID, "--wait")
	c.await(`{"count": 1}`, "item", "list", "--year", "1990")
	return planned.ID
}
