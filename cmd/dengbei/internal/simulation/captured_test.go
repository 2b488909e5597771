//go:build e2e && linux

package simulation

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/repository"
	"dengbei/node/alarm"
)

// TestCopiesOutliveACapturedCounty runs a copy of a county's data directory, with all its keys and accounts, and has it give every kind of
// deletion order. It then follows docs/operations/runbook/taken-over.md. It is in this package for the clock.
func TestCopiesOutliveACapturedCounty(t *testing.T) {
	needNodes(t)
	c := &capture{world: &world{ctx: t.Context(), log: t.Output(), router: newRouter(), random: rand.New(rand.NewPCG(1, 0))}}
	failure := catch(func() {
		for _, step := range []func(){c.found, c.before, c.takeOver, c.askToDestroy, c.orderTheRest, c.replaceKeys, c.stopAndRevert, c.recoverCounty} {
			step()
		}
	})
	if err := c.close(failure != nil); err != nil || failure != nil {
		t.Fatal(failure, err)
	}
}

type capture struct {
	*world
	owner, guardian, holder *centre

	good    []*record // one to dispose of, one to purge, a version, and one that stays
	held    []string  // every file of the holders' copies
	breakIn time.Time
}

type guardsShown struct {
	Requests []struct{ ID, Reason string }
	Orders   []struct {
		Repository string
		WholeCopy  bool `json:"whole_copy"`
	}
}

func (c *centre) guards() guardsShown {
	return decode[guardsShown](c.registrar.do("disposal guard show"))
}

func (c *capture) add(expired bool) {
	r, dir := c.newRecord(c.firstUnit())
	for slices.ContainsFunc(r.files, func(f *file) bool { return f.expired != expired }) {
		r, dir = c.newRecord(c.firstUnit())
	}
	c.handIn(r, dir)()
}

func (c *capture) before() {
	c.owner, c.guardian, c.holder = c.centre(county), c.centre(ningbo), c.centre(hangzhou)
	c.owner.registrar.do("disposal guard on")
	c.add(true)
	c.add(false)
	c.version()
	c.add(false)
	c.eventually(c.checkCopies)
	c.pass(day)
	c.good, c.breakIn = slices.Clone(c.records), today()
	c.held = append(storedFiles(c.holder), storedFiles(c.centre(province))...)
	expect(len(c.held) >= 2*3*len(c.good), "the holders have copies", "%v", c.held)
}

// storedFiles returns the packs, index files and snapshots of the county at a centre.
func storedFiles(at *centre) (all []string) {
	must(filepath.WalkDir(at.Config.DataDir, func(path string, d fs.DirEntry, _ error) error {
		_, rest, _ := strings.Cut(path, "/"+county+"-")
		if parts := strings.Split(rest, "/"); len(parts) > 2 && slices.Contains([]string{"data", "index", "snapshots"}, parts[1]) && !d.IsDir() {
			all = append(all, path)
		}
		return nil
	}))
	return all
}

// takeOver leaves only the copy, so that no genuine node undoes anything.
func (c *capture) takeOver() {
	dir, stolen := c.owner.Config.DataDir, c.path("stolen")
	must(c.owner.End())
	must(exec.CommandContext(c.ctx, "cp", "-a", dir, stolen).Run())
	must(os.RemoveAll(dir))
	must(os.Rename(stolen, dir))
	c.start(c.owner)
	c.eventually(func() { c.owner.registrar.do("disposal guard off") })
	c.awaitAlarm(c.guardian, alarm.Deletion)
}

// replaceKeys gives the county keys and shares that only the thief has.
func (c *capture) replaceKeys() {
	genuine := c.owner.shares
	c.retire(c.owner)
	c.owner.shares = genuine
}

func (c *capture) awaitRequest(at *centre, reason string) (id string) {
	c.eventually(func() {
		all := at.guards().Requests
		expect(len(all) == 1 && all[0].Reason == reason, "a person is asked", "%s at %s: %v", reason, at.Code, all)
		id = all[0].ID
	})
	return id
}

func (c *capture) askToDestroy() {
	c.appraise()
	c.pass(disposalWait + day)
	c.eventually(func() {
		_, err := c.owner.registrar.try("disposal release", c.appraisals[0].id, "--witness", "甲", "--witness", "乙")
		expect(strings.Contains(fmt.Sprint(err), "until a person at centre "+ningbo), "a disposal waits for a person", "%v", err)
	})
	c.guardian.registrar.do("disposal guard refuse", c.awaitRequest(c.guardian, "disposal"))

	c.good[1].block()
	c.owner.deputy.do("record approve-purge", c.good[1].number)
	c.awaitAlarm(c.guardian, alarm.Purge)
	c.awaitRequest(c.guardian, "purge")
	above := c.centre(province)
	expect(len(above.guards().Requests) == 0, "the next superior is asked only after a day", "")
	c.pass(day + time.Hour)
	c.awaitAlarm(above, alarm.Purge)
	above.registrar.do("disposal guard refuse", c.awaitRequest(above, "purge"))
}

// leaveUnusedFiles backs up junk behind the node's back. The next backup drops that snapshot, and registers its packs.
func (c *capture) leaveUnusedFiles() {
	const id = county + "-standard-1"
	junk, noise := c.path("junk"), make([]byte, 300_000)
	rand.NewChaCha8([32]byte{}).Read(noise)
	writeFile(junk, string(noise))
	must(c.owner.End())
	files, err := chunkstore.Open(c.owner.Config.Path("repositories", id))
	must(err)
	password := strings.TrimSpace(readFile(c.owner.Config.Path("keys", "repository-"+id+".password")))
	repo, err := repository.Open(c.ctx, files, password, repository.Options{})
	must(err)
	_, err = archive.Backup(c.ctx, repo, archive.Options{Time: today(), Roots: []archive.Root{{Path: "/junk", Source: junk}}})
	must(err)
	c.start(c.owner)
	c.eventually(c.quiet)
}

// orderTheRest has the node's own jobs order what needs no person: a junk version lets the good one expire, an unregistered backup
// leaves unused files, and an ended agreement makes a copy surplus.
func (c *capture) orderTheRest() {
	c.version()
	c.leaveUnusedFiles()
	c.add(false)
	c.pass(max(keepDays+1, 8) * day)
	awaitOrders := func(what string, holds func(guardsShown) bool) {
		c.eventually(func() {
			shown := c.holder.guards()
			expect(holds(shown), "orders wait at the holder", "%s: %+v", what, shown)
		})
	}
	awaitOrders("expiry and unused files", func(g guardsShown) bool { return len(g.Orders) == 2 })
	c.agree(c.guardian)
	for _, a := range decode[[]struct{ ID, Owner, Holder string }](c.owner.operator.do("agreement list")) {
		if a.Owner == county && a.Holder == hangzhou {
			c.owner.operator.do("agreement end", a.ID)
		}
	}
	awaitOrders("surplus copy", func(g guardsShown) bool {
		clock.pass(4 * time.Minute) // towards the hourly job
		return g.Orders[0].WholeCopy || g.Orders[1].WholeCopy
	})
	c.eventually(func() {
		told := string(c.holder.operator.do("alarm list"))
		expect(strings.Contains(told, "unusual amount"), "the holder's officers are told", "%s", told)
	})
}

func (c *capture) wantEveryFile() {
	for _, path := range c.held {
		_, err := os.Stat(path)
		expect(err == nil, "the holders keep every file", "%v", err)
	}
}

func (c *capture) stopAndRevert() {
	c.holder.custodian.do("disposal guard stop", county)
	c.pass(disposalWait + day)
	c.wantEveryFile()
	token := decode[struct{ Token string }](c.centre(province).operator.do("network invite --replace", county)).Token // while the copy runs
	c.guardian.registrar.do("disposal guard revert", county, "--since", c.breakIn.Format(time.DateTime))
	_ = c.owner.End() // it may have ended at its revocation
	must(os.RemoveAll(c.owner.Config.DataDir))
	_, err := c.command(token, "node", "enrol", "--config", c.owner.File, "--token", "-")
	must(err)
}

func (c *capture) recoverCounty() {
	o := c.owner
	c.start(o)
	c.firstOfficers(o)
	c.eventually(func() { o.registrar.do("record list --level linearizable") })
	c.present(o, o.shares)
	out, err := o.operator.try("recover")
	report, junk := decode[struct{ Lost, Mismatches []string }](out), c.records[len(c.good):]
	expect(len(report.Mismatches) == 0 && len(report.Lost) == len(junk), "only what came after the break-in is lost", "%v: %s", err, out)
	o.registrar.do("record unblock", c.good[1].number, "--reason", "系入侵者所为")
	o.registrar.do("disposal stop", c.appraisals[0].id, "--reason", "系入侵者所为")
	c.retire(o)
	c.good[1].blocked = false
	c.eventually(func() { c.restore(c.firstUnit().clerk, c.good) })

	c.guardian.registrar.do("disposal guard resume", county)
	c.add(false)
	c.pass(disposalWait + day)
	c.restore(c.firstUnit().clerk, append(c.good, c.records[len(c.records)-1]))
	o.operator.do("backup check --read-data")
	c.centre(province).operator.do("backup check --read-data")
}
