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
	"dengbei/deploy/e2e/network"
	"dengbei/node/status/alarm"
)

// TestCopiesOutliveACapturedCounty runs a copy of a county's data directory, with all its keys and accounts, and has it give every kind of
// deletion order. It then follows docs/operations/runbook/taken-over.md. It is in this package for the clock.
func TestCopiesOutliveACapturedCounty(t *testing.T) {
	needNodes(t)
	c := &capture{world: newWorld(t.Context(), usualLayout(), t.Output())}
	failure := catch(func() {
		for _, step := range []func(){c.found, c.before, c.takeOver, c.claimLosses, c.askToDestroy, c.orderTheRest, c.decide, c.replaceKeys,
			c.stopAndRevert, c.recoverCounty, c.checkDecisions, c.resume} {
			step()
		}
	})
	if err := c.close(failure != nil && os.Getenv(network.EnvKeep) == "1"); err != nil || failure != nil {
		t.Fatal(failure, err)
	}
}

type capture struct {
	*world
	owner, guardian, holder *centre

	good    []*record // one to dispose of, one to purge, a version, and one that stays
	held    []string  // every file of the holders' copies
	breakIn time.Time

	approvals []string // of the break-in: the thief's, and a genuine one
	late      *record  // sealed to the thief's key
	lateDir   string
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
	c.owner.registrar.do("disposal hold", c.records[3].number, "--reason", "涉诉")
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

// claimLosses deletes the county's own packs, and tries to get them registered as lost without the holders.
func (c *capture) claimLosses() {
	o := c.owner
	for _, path := range storedFiles(o) {
		if strings.Contains(path, "-1/data/") {
			must(os.Remove(path))
		}
	}

	for _, claim := range [][]string{{"--give-up-holder", hangzhou + "," + province}, {"--give-up", c.good[3].number}} {
		_, err := o.registrar.try("backup lost --reason 火灾", claim...)
		expect(err != nil && strings.Contains(err.Error(), claim[1][:6]), "nothing is given up that is there", "%v: %v", claim, err)
	}
	c.restore(c.firstUnit().clerk, c.good)
	c.eventually(func() { o.operator.do("backup check --read-data") })
	lost := decode[struct{ Records []struct{ Number string } }](o.registrar.do("backup lost")).Records
	expect(len(lost) == 0, "what a holder has is not lost", "%v", lost)
	c.eventually(c.checkCopies)
	c.wantEveryFile()
}

// decide approves access and lifts a hold.
func (c *capture) decide() {
	for range 2 {
		id := idOf(c.owner.registrar.do("use request", c.good[3].number, "--purpose", "查阅", "--recipient", "某法院", "--basis", "调查函"))
		c.owner.custodian.do("use approve", id, "--days", "365")
		c.approvals = append(c.approvals, id)
	}
	c.good[3].lift()
}

// replaceKeys gives the county keys and shares that only the thief has. A unit then delivers a record.
func (c *capture) replaceKeys() {
	genuine := c.owner.shares
	c.retire(c.owner)
	c.owner.shares = genuine
	c.late, c.lateDir = c.newRecord(c.firstUnit())
	c.handIn(c.late, c.lateDir)()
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
	c.awaitQuiet()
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
	c.agree(c.owner, c.guardian)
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
	shown := decode[struct {
		AuditLogAt []string `json:"audit_log_at"`
	}](c.guardian.registrar.do("disposal guard show", county))
	expect(len(shown.AuditLogAt) == 2, "the guardian is told who has the audit log", "%v", shown)
	for _, code := range shown.AuditLogAt {
		files, err := filepath.Glob(c.centre(code).Config.Path("logbooks", county+"-*", "*.jsonl"))
		shows := func(path string) bool { return strings.Contains(readFile(path), "Guards/TurnOff") }
		expect(err == nil && slices.ContainsFunc(files, shows), "its copy shows the break-in", "at %s: %v, %v", code, files, err)
	}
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
	report, junk := decode[struct{ Lost, Mismatches, Confirm []string }](out), c.records[len(c.good):]
	expect(len(report.Mismatches) == 0 && len(report.Lost) == len(junk), "only what came after the break-in is lost", "%v: %s", err, out)
	expect(strings.Contains(strings.Join(report.Confirm, "\n"), "during the break-in"), "the report leads to the decisions of the break-in", "%s", out)
	c.confirmGap(o)
	o.registrar.do("record unblock", c.good[1].number, "--reason", "系入侵者所为")
	o.registrar.do("disposal stop", c.appraisals[0].id, "--reason", "系入侵者所为")
	c.good[1].blocked = false
	c.eventually(func() { c.centre(province).operator.do("key rotate-gossip") })
}

func (c *capture) checkDecisions() {
	o := c.owner
	restore := func(id string) error {
		_, err := o.custodian.try("restore", "--use", id, "--target", c.path("restored"), "--policy", c.good[3].policy)
		return err
	}
	for _, id := range c.approvals {
		err := restore(id)
		expect(strings.Contains(fmt.Sprint(err), "during a break-in"), "an approval of the break-in gives out nothing", "%v", err)
	}

	type decision struct{ Kind, Subject string }
	shown := decode[struct {
		BreakIn struct{ Decisions []decision } `json:"break_in"`
	}](o.registrar.do("node later-decisions")).BreakIn
	for _, want := range []decision{{"access", c.approvals[0]}, {"access", c.approvals[1]}, {"lift", c.good[3].number}, {"appraisal", c.good[0].number}} {
		expect(slices.Contains(shown.Decisions, want), "the decisions of the break-in are listed", "%v in %v", want, shown)
	}
	expect(strings.Contains(string(o.registrar.do("due")), `"break_in"`), "the inbox asks for them", "")

	o.custodian.do("use refuse", c.approvals[0], "--reason", "系入侵者所为")
	o.registrar.do("disposal hold", c.good[3].number, "--reason", "涉诉")
	o.registrar.do("node later-decisions --checked 1")
	thiefs, genuine := restore(c.approvals[0]), restore(c.approvals[1])
	expect(thiefs != nil && genuine == nil, "only the approval that was kept works again", "%v, %v", thiefs, genuine)
}

func (c *capture) resume() {
	o := c.owner
	c.guardian.registrar.do("disposal guard resume", county)
	c.retire(o)
	c.eventually(func() { c.restore(c.firstUnit().clerk, c.good) })

	c.firstUnit().clerk.do("submit", c.late.submitArgs(c.lateDir)...)
	c.eventually(func() { c.restore(c.firstUnit().clerk, []*record{c.late}) })
	listed := string(o.registrar.do("record list"))
	expect(strings.Contains(listed, c.late.title), "a record that was sealed to the thief's key has its title again", "%.500s", listed)

	c.add(false)
	c.pass(disposalWait + day)
	c.restore(c.firstUnit().clerk, append(c.good, c.records[len(c.records)-1]))
	o.operator.do("backup check --read-data")
	c.centre(province).operator.do("backup check --read-data")
}
