//go:build e2e && linux

package simulation

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/nodepb"
)

// lagPeriod is a little more than the time between two counts of what holders lack.
const lagPeriod = 6 * time.Minute

// check compares the network with the model, once it is quiet.
func (w *world) check() {
	for _, check := range []func(){
		w.quiet, w.checkStates, w.checkCopies, w.checkConfirmed, w.checkDeleted, w.checkRemains, w.checkRestores, w.checkRights, w.checkPapers, w.checkCatalogues,
	} {
		w.eventually(check)
	}
	w.inTime(time.Minute, w.checkAnswers) // for the rate limit
	w.inTime(lagPeriod, w.checkAlarms)
}

// quiet holds when all replicas have the same log and no job fails.
func (w *world) quiet() {
	var size uint64
	for _, c := range filter(w.centres, (*centre).up) {
		s := c.status()
		size = cmp.Or(size, s.GetLogSize())
		expect(s.GetQuorum() && s.GetLogSize() == size && s.GetPublishedSize() == size, "the log is replicated and published",
			"%s has quorum %t, and %d of %d entries, %d published", c.Code, s.GetQuorum(), s.GetLogSize(), size, s.GetPublishedSize())
		for _, j := range s.GetJobs() {
			failing := j.GetLastErrorMillis() > j.GetLastSuccessMillis() && !j.GetSkipped()
			expect(!failing || !w.whole(), "no job keeps failing", "%s at %s: %s", j.GetName(), c.Code, j.GetLastError())
		}
	}
}

type listedRecord struct{ Number, Title, State string }

func (p *person) listRecords() []listedRecord {
	return decode[struct{ Records []listedRecord }](p.do("record list --limit 1000")).Records
}

// checkStates compares each record's state, and notes the versions that have expired.
func (w *world) checkStates() {
	listed := w.superior().registrar.listRecords()
	expect(len(listed) == len(w.records), "every record is listed", "%d of %d", len(listed), len(w.records))
	for _, l := range listed {
		r := w.record(l.Number)
		if gone := l.State == "destroyed" || l.State == "expired"; gone && r.kept() {
			expect(w.mayExpire(r), "only what was ordered or has expired is destroyed", "%s", r.number)
			r.destroyed = true
		}
		if r.usable() {
			expect(l.State == "certified" && !r.superseded || l.State == "superseded" && r.superseded, "a record has its state", "%+v", l)
		}
	}
}

// checkCopies looks for every kept file on the disks of its centre and of two others.
func (w *world) checkCopies() {
	at := map[string][]*centre{}
	for _, c := range filter(w.centres, (*centre).up) {
		for mark, paths := range w.marksAt(c) {
			if slices.ContainsFunc(paths, packPath.MatchString) {
				at[mark] = append(at[mark], c)
			}
		}
	}
	want := min(2, len(filter(w.holders(), func(c *centre) bool { return !c.draining })))
	for _, r := range filter(w.records, func(r *record) bool { return r.kept() && !w.mayExpire(r) }) {
		for _, f := range r.files {
			own, held := slices.Contains(at[f.mark], r.centre) || r.centre.remains[f.mark] != nil, len(filter(at[f.mark], (*centre).holds))
			expect(f.destroyed || own && held >= want, "what is kept has its copies", "%s of %s: at its centre %t, and at %d holders", f.mark, r.number, own, held)
		}
	}
	for _, c := range filter(w.centres, (*centre).hasUnits) {
		for _, x := range c.copies() {
			expect(x.Sequence == x.Newest, "holders catch up", "%+v", x)
		}
	}
}

type heldCopy struct {
	Repository, Centre string
	Sequence, Newest   uint64
}

// copies returns those on which a centre counts.
func (c *centre) copies() []heldCopy {
	return decode[struct{ Copies []heldCopy }](c.operator.do("backup holders")).Copies
}

// checkConfirmed waits for all centres to confirm each purge and destruction, and keeps its paper.
func (w *world) checkConfirmed() {
	if !w.whole() {
		return
	}
	for _, r := range filter(w.records, func(r *record) bool { return r.purged && !w.hasPaper(purgeCommand, r.number) }) {
		out := r.centre.registrar.do(purgeCommand, r.number)
		expect(decode[struct{ State string }](out).State == "done", "a purge finishes", "%s", out)
		w.keepPaper(purgeCommand, r.number, r)
	}
	for _, a := range filter(w.appraisals, func(a *appraisal) bool { return a.done && !w.hasPaper(destructionCommand, a.id) }) {
		orders := a.orders()
		for _, order := range orders {
			for _, c := range order.Copies {
				expect(c.DeletedAt != "" || c.Away && slices.Contains(w.retired, c.Centre), "every centre confirms a destruction", "%s: %+v", a.id, order)
			}
			ofFirstOwner := func(c confirmation) bool { return c.Centre[:len(county)] == order.Repository[:len(county)] }
			expect(slices.ContainsFunc(order.Copies, ofFirstOwner), "a destruction names a centre that has closed", "%s: %+v", a.id, order)
		}
		if len(orders) > 0 {
			w.keepPaper(destructionCommand, a.id, a.records...)
		}
	}
}

func (w *world) checkRestores() {
	for _, c := range filter(w.centres, (*centre).hasUnits) {
		w.restore(c.registrar, filter(w.records, func(r *record) bool { return r.centre == c && w.stable(r) && !r.tradeSecret }))
	}
	for _, u := range filter(w.units, func(u *unit) bool { return u.active() && u.centre.up() }) {
		w.restore(u.clerk, filter(w.records, func(r *record) bool { return r.unit == u && r.usable() && r.tradeSecret && !r.withheld }))
	}
}

// restore gets records by an access request, verifies their certificates, and compares their files with the model.
func (w *world) restore(p *person, records []*record) {
	if len(records) == 0 {
		return
	}
	if i := slices.IndexFunc(records, func(r *record) bool { return r.policy != records[0].policy }); i > 0 {
		w.restore(p, records[i:])
		records = records[:i]
	}
	args, dir := append(numbers(records), "--purpose", "查阅"), filepath.Join(w.dir, "office", "restored")
	receiver := p
	if p == p.centre.registrar {
		args, receiver = append(args, "--recipient", "某法院", "--basis", "调查函"), p.centre.custodian
	}
	id := idOf(p.do("use request", args...))
	p.centre.custodian.do("use approve", id)
	must(os.RemoveAll(dir))
	receiver.do("restore --layout records", "--use", id, "--target", dir, "--policy", records[0].policy)
	for _, r := range records {
		for _, f := range r.files {
			got, err := os.ReadFile(filepath.Join(dir, r.number, "data", f.name))
			expect(f.destroyed && err != nil || !f.destroyed && string(got) == f.content, "exactly what is kept is restored", "%s of %s: %v", f.name, r.number, err)
		}
	}
}

// checkRights compares what units, superiors, other centres and revoked credentials see.
func (w *world) checkRights() {
	for _, u := range filter(w.units, func(u *unit) bool { return u.clerk != nil && u.centre.up() }) {
		w.checkSees(u.id, u.clerk, func(r *record) bool { return r.unit == u }, "item list --limit 1000", "record list --limit 1000")
	}
	for _, c := range filter(w.centres, (*centre).up) {
		commands := []string{"record list --limit 1000"}
		if c.hasUnits() {
			commands = append(commands, "item list --limit 1000")
		}
		w.checkSees(c.Code, c.registrar, func(r *record) bool { return r.centre == c || c.Code == province || c.Code == ningbo }, commands...)
	}
	for _, p := range filter(w.revoked, func(p *person) bool { return p.centre.up() }) {
		p.signedIn = today() // with the session that it has
		_, err := p.try("record list")
		if err != nil && p.password != "" {
			_, err = p.node().SignIn(w.ctx, &nodepb.SignInRequest{Password: p.password})
		}
		expect(err != nil, "a credential that has ended opens nothing", "%s", p.target.CredentialDir)
	}
	w.revoked = filter(w.revoked, func(p *person) bool { return p.centre.silent })
}

func (w *world) checkSees(who string, p *person, may func(*record) bool, commands ...string) {
	for _, command := range commands {
		seen := marksOf(p.do(command))
		for _, r := range w.records {
			sees := slices.Contains(seen, r.title)
			expect(!sees || may(r) && !r.blocked, "nobody sees more than the rights say", "%s sees %s in `%s`", who, r.number, command)
			expect(sees || !may(r) || !r.current(), "everybody sees what the rights say", "%s lacks %s in `%s`", who, r.number, command)
		}
	}
}

type raised struct {
	ID, Text string
	Kind     alarm.Kind
	Times    int // of an incident; 0 for a condition
}

func (c *centre) alarms() []raised {
	return decode[struct{ Alarms []raised }](c.operator.do("alarm list")).Alarms
}

func (w *world) awaitAlarm(c *centre, kind alarm.Kind) {
	w.eventually(func() { c.expectAlarm(c.alarms(), kind) })
}

func (c *centre) expectAlarm(all []raised, kind alarm.Kind) {
	expect(slices.ContainsFunc(all, func(a raised) bool { return a.Kind == kind }), "a cause raises its alarm", "%s at %s", kind, c.Code)
}

func (c *centre) expectNoCondition(kind alarm.Kind) {
	for _, a := range c.alarms() {
		expect(a.Kind != kind || a.Times > 0, "an alarm ends with its cause", "%s at %s: %s", kind, c.Code, a.Text)
	}
}

// causes returns the conditions that a centre must report, and those that the model cannot decide.
func (w *world) causes(c *centre) (certain, possible []alarm.Kind) {
	if c.draining {
		certain = append(certain, alarm.Draining)
	}
	for _, r := range filter(w.records, func(r *record) bool { return r.centre == c && r.failed && r.usable() }) {
		if !slices.ContainsFunc(w.laterVersions(r), func(later *record) bool { return !later.failed && later.usable() }) {
			certain = append(certain, alarm.Version)
		}
	}
	switch {
	case !w.hasRecords(c):
	case len(filter(w.holders(), func(h *centre) bool { return !slices.Contains(h.lacks, c) })) < 2:
		certain = append(certain, alarm.Shortfall)
	case len(filter(w.holders(), func(h *centre) bool { return !h.draining })) < 2: // if the centre has begun another repository since
		possible = append(possible, alarm.Shortfall)
	}
	return certain, possible
}

// checkAlarms wants an alarm for each cause and a cause for each alarm. It acknowledges the incidents.
func (w *world) checkAlarms() {
	for _, c := range filter(w.centres, (*centre).up) {
		certain, possible := w.causes(c)
		all := c.alarms()
		for _, kind := range slices.Concat(certain, c.incidents) {
			c.expectAlarm(all, kind)
		}
		for _, a := range all {
			// A move of the clock skips the daily audits, so one broken connection looks like months without proof. See checkSchedules.
			skipped := a.Kind == alarm.Holder && strings.Contains(a.Text, "has not proved for a long time")
			expect(skipped || slices.Contains(slices.Concat(certain, possible, c.incidents, c.tolerated), a.Kind), "an alarm has its cause", "%s at %s: %s", a.Kind, c.Code, a.Text)
		}
		for _, a := range filter(all, func(a raised) bool { return a.Times > 0 }) {
			officer := c.operator
			if a.Kind.Subject() == alarm.Security {
				officer = c.auditor
			}
			officer.do("alarm acknowledge", a.ID)
		}
		c.incidents, c.tolerated = nil, nil
	}
}
