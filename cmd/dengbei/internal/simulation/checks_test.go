//go:build e2e && linux

package simulation

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
)

func (w *world) awaitQuiet() { w.hourly(w.quiet) }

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
			expect(!failing || !w.whole() || c.recovering, "no job keeps failing", "%s at %s: %s", j.GetName(), c.Code, j.GetLastError())
		}
	}
}

// awaitIdle returns when all replicas have one state, and no node reports work on it. The witnesses then have every position.
// A longer step would be an absence, and the officers' word on each would give the nodes new work for ever.
func (w *world) awaitIdle() {
	w.eventuallyInSteps(time.Minute, func() {
		var applied uint64
		for _, c := range slices.Repeat(w.running(), 2) { // the last centre's work may have given the first one more
			s := c.status()
			applied = cmp.Or(applied, s.GetAppliedIndex())
			expect(len(s.GetBusy()) == 0, "a node finishes its work", "%s is busy with %q", c.Code, s.GetBusy())
			expect(s.GetQuorum() && s.GetAppliedIndex() == applied, "all replicas reach one state", "%s has quorum %t", c.Code, s.GetQuorum())
		}
	})
}

type listedRecord struct{ Number, Title, State string }

func (p *person) listRecords() []listedRecord {
	return decode[struct{ Records []listedRecord }](p.do("record list --limit 1000")).Records
}

// checkStates compares each record's state, and notes the versions that have expired.
func (w *world) checkStates() {
	for _, c := range w.owners() {
		w.checkStatesAt(c)
	}
}

func (w *world) checkStatesAt(c *centre) {
	listed := filter(c.registrar.listRecords(), func(l listedRecord) bool { return w.record(l.Number).centre == c })
	expect(len(listed) == len(w.recordsOf(c)), "every record is listed", "%d of %d at %s", len(listed), len(w.recordsOf(c)), c.Code)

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

// checkConfirmed waits for all centres to confirm each purge and destruction, and keeps its paper.
func (w *world) checkConfirmed() {
	if !w.whole() {
		return
	}
	for _, r := range filter(w.records, func(r *record) bool { return r.purged && !w.hasPaper(purgeCommand, r.number) }) {
		out := r.centre.registrar.do(purgeCommand, r.number)
		report := decode[struct {
			State  string
			Places []openPlace `json:"open_places"`
		}](out)
		r.centre.eraseNamed(report.Places)
		expect(report.State == "done" || report.State == "open" && r.centre.hasLostFiles, "a purge finishes", "%s", out)
		w.keepPaper(purgeCommand, r.number, r)
	}
	for _, a := range filter(w.appraisals, func(a *appraisal) bool { return a.done && !w.hasPaper(destructionCommand, a.id) }) {
		orders := a.orders()
		for _, order := range orders {
			a.place().eraseNamed(order.Others)
			for _, c := range order.Copies {
				obeyed := c.DeletedAt != "" || c.Incomplete && a.place().hasLostFiles
				expect(obeyed || c.Away && slices.Contains(w.retired, c.Centre), "every centre confirms a destruction", "%s: %+v", a.id, order)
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
	touched := filter(w.records, w.touched.hasContent)
	for _, c := range filter(w.centres, (*centre).hasUnits) {
		w.restore(c.registrar, filter(touched, func(r *record) bool { return r.centre == c && w.stable(r) && !r.tradeSecret }))
	}
	for _, u := range filter(w.units, func(u *unit) bool { return u.active() && u.centre.up() }) {
		w.restore(u.clerk, filter(touched, func(r *record) bool { return r.unit == u && r.usable() && r.tradeSecret && !r.withheld }))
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
	for _, u := range filter(w.units, func(u *unit) bool { return u.clerk != nil && u.centre.up() && w.touched.hasLists(u.centre) }) {
		w.checkSees(u.id, u.clerk, func(r *record) bool { return r.unit == u }, "item list --limit 1000", "record list --limit 1000")
	}
	for _, c := range filter(w.running(), func(c *centre) bool { return w.touched.hasLists(c) || len(w.touched.records) > 0 }) {
		commands := []string{"record list --limit 1000"}
		if c.hasUnits() {
			commands = append(commands, "item list --limit 1000")
		}
		w.checkSees(c.Code, c.registrar, func(r *record) bool { return r.centre == c || c.isSuperior() }, commands...)
	}
	for _, p := range filter(w.revoked, func(p *person) bool { return p.centre.up() }) {
		p.signedIn = today() // with the session that it has
		_, err := p.try("record list")
		p.disconnect() // or it would go on being refused
		if err != nil && p.password != "" {
			_, err = p.node().SignIn(w.ctx, &nodepb.SignInRequest{Password: p.password})
		}
		expect(err != nil, "a credential that has ended opens nothing", "%s", p.target.CredentialDir)

		// A node counts refusals for ten minutes of real time, so these add to those of earlier events.
		p.centre.tolerated = append(p.centre.tolerated, alarm.Strangers)
	}
	w.revoked = filter(w.revoked, func(p *person) bool { return p.centre.silent })
}

func (w *world) checkSees(who string, p *person, may func(*record) bool, commands ...string) {
	for _, command := range commands {
		seen := marksOf(p.do(command))
		for _, r := range w.records {
			sees := slices.Contains(seen, r.title)
			expect(!sees || may(r) && !r.blocked, "nobody sees more than the rights say", "%s sees %s in `%s`", who, r.number, command)
			titled := !r.imported || strings.HasPrefix(command, "item")
			expect(sees || !may(r) || !r.current() || !titled, "everybody sees what the rights say", "%s lacks %s in `%s`", who, r.number, command)
		}
	}
}
