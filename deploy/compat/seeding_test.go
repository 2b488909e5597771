//go:build e2e

package compat

import (
	"fmt"
	"os"
	"path/filepath"
)

// seedings writes the first copy for the county to a drive. Under this tree the county still waits for the drive, loads it, and confirms
// the copy.
func (c *storedNetwork) seedings() func() {
	const class = "important" // has a repository of its own, so no purge waits for the drive's destruction
	c.register("seeded", "--class", class)

	holder := c.at(c.county)
	drive := filepath.Join(c.drives, "seed")
	check(c.t, os.Mkdir(drive, 0o700))

	c.run(c.home, nil, "agreement", "propose", "seeded", "--owner", c.home.Code, "--holder", c.county.Code, "--class", class)
	c.await(`{}`, "carrier", "seed", "announce", c.county.Code)
	c.run(c.county, nil, "agreement", "approve", "seeded")
	c.await(`{"state": "done"}`, "carrier", "seed", "write", c.county.Code, "--own-disk", "--to", drive)

	awaited := fmt.Sprintf(`{"seedings": [{"owner": %q, "holder": %q, "announced": false}]}`, c.home.Code, c.county.Code)
	holder.await(awaited, "carrier", "seed", "list")

	return func() {
		holder.await(awaited, "carrier", "seed", "list")
		c.await(awaited, "carrier", "seed", "list")

		var loaded struct {
			Files struct{ Taken, Damaged, Refused int }
		}
		c.run(c.county, &loaded, "carrier", "seed", "load", drive)
		if f := loaded.Files; f.Taken == 0 || f.Damaged+f.Refused > 0 {
			c.t.Errorf("the drive's files are %+v; want some taken, and none damaged or refused", f)
		}

		c.await(fmt.Sprintf(`{"holders": [{"holder": %q, "lacking_bytes": 0}]}`, c.county.Code), "carrier", "seed", "list")
	}
}
