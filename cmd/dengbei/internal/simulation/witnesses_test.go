//go:build e2e && linux

package simulation

import (
	"context"
	"slices"
	"strings"
	"time"

	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

const oneCertificate = "no number has two certificates while a witness can be reached"

func witnessEvents() []event {
	return []event{
		{"put-back-only-voter", 3, (*world).putBackOnlyVoter}, {"put-back-cut-off", 3, (*world).putBackCutOff},
		{"put-back-voter", 2, (*world).putBackVoter}, {"put-back-non-voter", 2, (*world).putBackNonVoter},
		{"clone", 2, (*world).clone}, {"crash", 3, (*world).crash},
	}
}

// lostTime is an image, and what has happened since it was taken.
type lostTime struct {
	image   image
	blocked wanted  // and perhaps purged; the image would give it out
	waiting *record // for acceptance in the image, which would give it another record's number
}

// workPastImage takes an image of a centre. Then the network registers records, and blocks or purges an earlier one.
func (w *world) workPastImage(c *centre) lostTime {
	need(w.whole())
	purges := w.oneIn(3)
	u := pick(w, w.units, func(u *unit) bool { return u.active() && (u.centre == c || !c.hasUnits()) })
	w.settle()

	r := w.newWanted(u)
	r.approval = idOf(u.clerk.do("use request", r.number, "--purpose", "查阅"))
	u.centre.custodian.do("use approve", r.approval)

	waiting, dir := w.newRecord(u)
	waiting.deliver(dir)
	w.awaitIdle()
	lost := lostTime{image: w.takeImage(c), blocked: r, waiting: waiting}

	w.registerEverywhere()
	w.accept(waiting)()
	w.eventually(w.checkPapers) // later checks compare the certificates with these

	r.block()
	if purges && w.canPurge(r.record) {
		w.approvePurge(r.record)
		w.awaitGuardian(r.record)
	}
	w.eventually(w.checkCopies)
	w.awaitIdle()
	return lost
}

func (w *world) register(u *unit) *record {
	r, dir := w.newRecord(u)
	w.handIn(r, dir)()
	return r
}

// registerEverywhere registers a record at each centre that has a unit.
func (w *world) registerEverywhere() {
	for _, c := range w.owners() {
		if units := filter(w.units, func(u *unit) bool { return u.active() && u.centre == c }); len(units) > 0 {
			w.register(units[0])
		}
	}
}

// pickWitnessed chooses a centre that has a witness, and that could be recovered from its holders.
func (w *world) pickWitnessed(fits func(*centre) bool) *centre {
	need(len(w.running()) > 1)
	return pick(w, w.centres, func(c *centre) bool { return fits(c) && (!c.hasUnits() || len(c.holders()) > 0) })
}

func (w *world) isOnlyVoter(c *centre) bool { return c.votes() && len(w.voters()) == 1 }

// putBackOnlyVoter takes the registry back with its only voter, while the witnesses are online.
func (w *world) putBackOnlyVoter() {
	lost := w.workPastImage(w.pickWitnessed(w.isOnlyVoter))
	w.putBack(lost.image)
	w.replacePutBack(lost, nil)
}

// putBackCutOff puts the only voter back where it reaches no witness. Only on its officers' word may it then repeat a number.
// It must stop at the first contact.
func (w *world) putBackCutOff() {
	c := w.pickWitnessed(w.isOnlyVoter)
	lost := w.workPastImage(c)
	w.router.separate(c)
	w.putBack(lost.image)
	w.expectWithheld(lost.blocked, c)
	c.operator.do("node rollback --rule-out") // which is false

	var alone []*record
	r, dir := w.newRecord(lost.blocked.unit)
	if r.centre == c {
		r.deliver(dir)
		w.accept(r)
		w.eventually(func() { c.registrar.do("network certify-alone") })
		w.awaitNumber(r)
		w.eventually(func() { r.code = r.printedCode() })
		alone = append(alone, r)
	}
	c.registrar.do("record list")

	w.router.separate()
	w.awaitAlarm(c, alarm.PutBack)
	w.replacePutBack(lost, alone)

	for _, r := range alone {
		w.inTime(time.Minute, func() { w.expectAnswer(noMatch, r, r.code, "") })
		r.code = ""
		w.handIn(r, dir)()
	}
}

// vouchWhereCutOff has the officers of a member that reaches no other say that it was not put back, and let it certify alone.
// To a node, a move of the clock is a resume, which ends both. One that has run alone, or was long absent, asks even when the others are back.
func (w *world) vouchWhereCutOff() {
	running := filter(w.centres, func(c *centre) bool { return c.up() && c.Centre != nil && c.Running() })
	if len(w.centres) < 2 {
		return
	}
	inReach := len(running) > 1 && !w.router.isSeparated()

	for _, c := range running {
		// A machine that is being set up or has stopped refuses. If it mattered, the next question shows that.
		_ = catch(func() {
			asked := decode[struct{ Unconfirmed, Unwitnessed bool }](c.operator.do("node rollback"))
			if asked.Unwitnessed || asked.Unconfirmed && !inReach {
				c.operator.do("node rollback --rule-out")
			}
			if !inReach && w.isOnlyVoter(c) {
				c.registrar.do("network certify-alone") // refused unless a certificate waits
			}
		})
	}
}

type rollbackShown struct {
	ID       string
	Complete bool
	PutBack  struct {
		Compared bool
		Records  []struct{ Object string }
	} `json:"put_back"`
}

func (c *centre) rollback() rollbackShown {
	return decode[rollbackShown](c.operator.do("node rollback"))
}

// replacePutBack follows the handbook for an only voter that has stopped. alone is what it has registered without a witness.
func (w *world) replacePutBack(lost lostTime, alone []*record) {
	c := lost.image.of
	w.expectStopped(c, lost, alarm.PutBack)
	w.expectOthersWork(c)

	w.inTime(time.Minute, func() {
		expect(c.rollback().PutBack.Compared, "a server that was put back lists what only it has", "%s", c.Code)
	})
	var listed []string
	for _, r := range c.rollback().PutBack.Records {
		listed = append(listed, r.Object)
	}
	expect(slices.Equal(listed, numbers(alone)), oneCertificate, "%s alone has registered %v; want %v", c.Code, listed, numbers(alone))

	w.loseNow(recoveryPlan{leaderless: true}, c)
	w.goOn(lost)
}

// goOn has every centre draw its next number, and lets a purge of the lost time finish.
func (w *world) goOn(lost lostTime) {
	w.registerEverywhere()
	if lost.blocked.purged {
		w.awaitEarlierOrders()
	}
}

func (w *world) putBackVoter() {
	w.putBackMember(w.pickWitnessed(func(c *centre) bool { return c.votes() && !w.isOnlyVoter(c) }))
}

func (w *world) putBackNonVoter() {
	w.putBackMember(w.pickWitnessed(func(c *centre) bool { return !c.votes() }))
}

// putBackMember puts back a member that can catch up with a sound voter.
func (w *world) putBackMember(c *centre) {
	lost := w.workPastImage(c)
	w.awaitAuditHead(c)
	w.putBack(lost.image)

	w.expectWithheld(lost.blocked, c)
	w.awaitAlarm(c, alarm.Rollback)
	w.expectOthersWork(c)

	w.releaseNode(c)
	w.expectWithheld(lost.blocked, c)
	if lost.blocked.purged {
		w.awaitEarlierOrders()
	}

	w.awaitDisks() // before the next backups, with which a holder would fetch anyway
	w.noteRefetch(c)
	w.registerEverywhere()
}

// awaitAuditHead returns when the registry and the holders know a centre's audit log up to now. Only that shows a member its rollback.
func (w *world) awaitAuditHead(c *centre) {
	id := c.status().GetServerId()
	own := func() *nodepb.Logbook {
		all := ask(c.auditor, func(ctx context.Context, client *rpc.Client) (*nodepb.ListLogbooksReply, error) {
			return client.Logbooks.List(ctx, &nodepb.ListLogbooksRequest{})
		}).GetLogbooks()
		return filter(all, func(l *nodepb.Logbook) bool { return l.GetServerId() == id })[0]
	}

	// An officer's change has the head registered within seconds. Otherwise it takes a minute of real time.
	other := filter(w.running(), func(o *centre) bool { return o != c })[0]
	c.operator.do("backup pause", other.Code)
	c.operator.do("backup resume", other.Code)
	written := own().GetEntries()

	w.eventually(func() {
		log := own()
		head := log.GetHead().GetEntries()
		expect(head >= written, "the head of an audit log is registered", "%s", c.Code)

		for _, holder := range log.GetHolders() {
			code, _, _ := strings.Cut(holder, "-")
			copied := false
			must(logbook.Read(w.centre(code).Config.Path("logbooks", id), head-1, head, func(lines []byte) error {
				copied = len(lines) > 0
				return nil
			}))
			expect(copied, "an audit log is copied", "of %s at %s", id, holder)
		}
	})
}

// releaseNode follows the runbook for a member that has caught up after a rollback.
func (w *world) releaseNode(c *centre) {
	w.eventually(func() { expect(c.rollback().Complete, "a member finds out what a rollback has lost", "%s", c.Code) })
	c.operator.do("node release", c.rollback().ID)
	w.confirmGap(c)
	w.released = append(w.released, c.status().GetServerId())
	c.tolerated = append(c.tolerated, alarm.Healed) // for the files that come back after the release
}

// clone starts an older image of a member at another address. The original must go on, and the clone must stop.
func (w *world) clone() {
	lost := w.workPastImage(oneOf(w, append(w.running(), w.owners()...)...))
	w.withClone(lost.image, func(clone *centre) {
		w.expectStopped(clone, lost, alarm.Duplicate)
		w.registerEverywhere()
		w.expectOthersWork(clone)
	})

	w.awaitAddress(lost.image.of)
	w.touch(lost.image.of)
	if lost.blocked.purged {
		w.awaitEarlierOrders()
	}
}

// crash kills a centre and all voters right after a block. The centre is back first, and must answer as it did before.
func (w *world) crash() {
	need(w.whole())
	u := pick(w, w.units, (*unit).active)
	c := u.centre
	voters := filter(w.voters(), func(v *centre) bool { return v != c })

	blocked, kept := w.newWanted(u), w.newWanted(u)
	w.eventually(func() { // its item list follows the registration, and needs a quorum
		listed := reply{marks: marksOf(c.registrar.do("item list --limit 1000"))}
		expect(listed.shows(kept.record), "a record's items are listed", "%s", kept.number)
	})

	blocked.block()
	must(c.End())
	for _, v := range voters {
		must(v.End())
	}

	w.restart(c)
	w.expectWithheld(blocked, c)
	w.checkStatesAt(c)
	c.registrar.do(certificateCommand, kept.number)

	w.eventually(func() {
		expect(!slices.Contains(c.status().GetBusy(), "catalogue"), "a catalogue catches up without a quorum", "%s", c.Code)
	})
	for _, a := range w.askAbout(kept, c) {
		expect(a.err == nil && a.shows(kept.record), "a crashed node answers without a quorum", "`%s` of %s: %v", a.question, kept.number, a.err)
	}

	for _, v := range voters {
		w.restart(v)
	}
	w.register(u)
}
