//go:build e2e

package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// TestReopenAfterFailure is [TestReopen] for the data that a release stores because of a failure, or that only a failure makes a node
// read. Each kind would disturb the others, so it has a network of its own, whose last centre is home.
func TestReopenAfterFailure(t *testing.T) {
	for _, tt := range []struct {
		kind
		centres func() []network.Spec
	}{
		{kind{"0.5", "text backups", (*storedNetwork).textBackups}, loneCity},
		{kind{"0.5", "exclusions and remains", (*storedNetwork).exclusionsAndRemains}, cityAndDistrict},
		{kind{"0.5", "readers without a quorum", (*storedNetwork).pendingReaders}, cityAndDistrict},
		{kind{"0.5", "recovered network", (*storedNetwork).recoveredNetwork}, loneCity},
		{kind{"0.5", "break-ins", (*storedNetwork).breakIns}, cityAndDistrict},
		{kind{"0.6", "restrictions without a quorum", (*storedNetwork).pendingRestrictions}, cityAndDistrict},
		{kind{"0.6", "carried work", (*storedNetwork).carriedWork}, loneCity},
		{kind{"0.6", "amended work", (*storedNetwork).amendedWork}, loneCity},
		{kind{"0.6", "an unfinished carry-over", (*storedNetwork).unfinishedCarryOver}, loneCity},
		{kind{"0.6", "acknowledged shortfall", (*storedNetwork).acknowledgedShortfall}, cityAndDistrict},
	} {
		t.Run(tt.name, func(t *testing.T) {
			eachReleaseIf(t, func(b build) bool { return b.since(tt.since) }, func(t *testing.T, old build) {
				n := startReleased(t, old, tt.centres())
				c := &storedNetwork{testNetwork: n, old: old, city: n.Centres[0], home: n.Centres[len(n.Centres)-1]}
				read := tt.store(c)

				n.KillAll(t)
				n.startUpgraded()
				read()
			})
		})
	}
}

func loneCity() []network.Spec {
	return []network.Spec{{Code: "330100", Name: "杭州市", Voter: true, Majority: true, Longitude: 120.209, Latitude: 30.246}}
}

func cityAndDistrict() []network.Spec {
	city := loneCity()[0]
	city.Bare = true

	return []network.Spec{city, {Code: districtCode, Name: "西湖区", Holders: []string{city.Code}}}
}

// lose kills home, and deletes the stores that match the patterns.
func (c *storedNetwork) lose(patterns ...string) {
	c.home.Kill(c.t)

	for _, pattern := range patterns {
		paths, err := filepath.Glob(c.home.Config.Path(pattern))
		if err != nil || len(paths) == 0 {
			c.t.Fatalf("the data directory has no %s: %v", pattern, err)
		}
		for _, path := range paths {
			check(c.t, os.RemoveAll(path))
		}
	}
}

// textBackups leaves recognised text only in the repository. This tree must find the page without reading it again.
func (c *storedNetwork) textBackups() func() {
	c.useFakeTesseract(c.home)
	_, err := c.home.Registrar.FullText.Pause(c.t.Context(), &nodepb.PauseFullTextRequest{})
	check(c.t, err)

	c.addScan("read", "1.png", earlierScan)
	number := c.register("read")
	c.proof(number+"-0001", "read") // its item list is backed up, so the next backup is that of its text
	var before struct{ Repositories [1]struct{ Sequence uint64 } }
	c.run(c.home, &before, "backup", "list")

	_, err = c.home.Registrar.FullText.Resume(c.t.Context(), &nodepb.PauseFullTextRequest{})
	check(c.t, err)
	c.await(fmt.Sprintf(`{"repositories": [{"sequence": %d}]}`, before.Repositories[0].Sequence+1), "backup", "list")
	readings := c.readings(earlierScan)
	c.lose("text", "items")

	return func() {
		c.await(fmt.Sprintf(`{"items": [{"record": %q}]}`, number), "item", "list", "--text", earlierScan.text())

		if got := c.readings(earlierScan); got != readings {
			c.t.Errorf("OCR has read the page %d times; want only the release's %d", got, readings)
		}
	}
}

// exclusionsAndRemains purges a record that may remain on a given-up volume, and loses the catalogue, so that only the registry knows
// the purged files. Under this tree the purge is still open, and a delivery with one of its files waits for an officer.
func (c *storedNetwork) exclusionsAndRemains() func() {
	content := []byte("不应移交的名单")
	c.addFile("purged", "名单.txt", content)
	_, numbers := c.submit(c.home, "purged", "--wait", "offsite=1")
	number := numbers[0]
	c.at(c.city).loseVolume()

	deputy := c.Path("deputy")
	c.home.AddOfficer(c.t, "deputy", identity.Registrar, deputy)
	c.run(c.home, nil, "record", "purge", number, "--reason", "保密局通知")
	c.run(c.home, nil, "record", "approve-purge", number, "--credential", deputy)
	report := c.await(`{"state": "open"}`, "record", "purge-report", number)
	c.lose("catalogue.db*")

	return func() {
		c.await(report, "record", "purge-report", number)

		c.addFile("again", "附表.txt", content)
		id, _ := c.submit(c.home, "again")
		c.await(`{"state": "inspected", "open_questions": 1}`, "submission", "show", id)
	}
}

// loseVolume moves the repositories to a volume, takes that away, and gives it up.
func (c *storedNetwork) loseVolume() {
	disk := c.Path("disk")
	check(c.t, os.Mkdir(disk, 0o700))
	c.home.Configure(c.t, fmt.Sprintf("volumes: [{name: disk2, path: %q}]\n", disk))
	c.run(c.home, nil, "backup", "volume", "add", "disk2")
	c.run(c.home, nil, "backup", "volume", "move", districtCode+"-standard-1", "disk2")
	c.await(`{"repositories": [{"volume": "disk2"}]}`, "backup", "volume", "list")

	check(c.t, os.Rename(disk, disk+".away"))
	c.await(`{}`, "backup", "volume", "give-up", "disk2")
}

// pendingReaders serves a reader while the only voter is down. This tree registers the request.
func (c *storedNetwork) pendingReaders() func() {
	c.agreeOnCustody()
	id := c.archivedItem("served")
	c.run(c.home, nil, "item", "opening", "decide", "opened", id, "--reason", "已逐件查看")
	c.await(fmt.Sprintf(`{"items": [{"id": %q}]}`, id), "item", "opening", "list", "--state", "opened")
	c.proof(id, "served")
	c.city.Kill(c.t)

	var served struct{ Use string }
	c.run(c.home, &served, "item", "serve", id, "--recipient", "王建国", "--purpose", "核定工龄", "--target", c.Path("copies"))
	c.await(`{"pending": true}`, "use", "show", served.Use)

	return func() {
		network.Until(c.t, 2*time.Minute, "the request is registered", func(ctx context.Context) error {
			var use struct{ Pending bool }
			err := c.CLI(ctx, &use, "use", "show", served.Use, "--config", c.home.File)
			if use.Pending {
				return errors.New("it is pending")
			}
			return err
		})
		c.await(`{"recipient": "王建国", "purpose": "核定工龄", "begun": 1}`, "use", "show", served.Use)
	}
}
