//go:build e2e && linux

package simulation

import (
	"slices"

	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

// wanted is a record that people ask for, with all that they need to get it.
type wanted struct {
	*record
	approval string // of its unit's request; without one two officers restore it, which takes no quorum
}

func (w *world) newWanted(u *unit) wanted {
	r := w.register(u)
	w.eventually(func() { r.code = r.printedCode() })
	return wanted{record: r}
}

// reply is what a server has given out for one question.
type reply struct {
	question string
	marks    []string
	err      error
}

// clerkAt returns the unit's clerk as a caller of one server of its centre.
func (u *unit) clerkAt(server *centre) *person {
	clerk := *u.clerk
	clerk.centre = server
	return &clerk
}

// askAbout tries the commands that give out a record's title or content.
func (w *world) askAbout(r wanted, server *centre) (replies []reply) {
	try := func(p *person, output, command string, args ...string) {
		out, err := p.try(command, args...)
		marks := marksOf(out)
		for mark := range w.marksIn(output) {
			marks = append(marks, mark)
		}
		replies = append(replies, reply{command, marks, err})
	}

	if dir := w.path("restored"); r.approval == "" {
		try(server.custodian, dir, "restore", r.number, "--reason", "查阅", "--target", dir, "--policy", r.policy)
	} else if server.Code == r.centre.Code {
		try(r.unit.clerkAt(server), dir, "restore", "--use", r.approval, "--target", dir, "--policy", r.policy)
	}
	try(server.registrar, "", "record show", r.number)
	try(server.registrar, "", "record list --limit 1000")
	try(server.registrar, "", "item list --limit 1000")
	return replies
}

func (a reply) shows(r *record) bool {
	return slices.Contains(a.marks, r.title) || slices.Contains(a.marks, r.files[0].mark)
}

// expectWithheld asks once, since a blocked record must not be given out for a moment.
func (w *world) expectWithheld(r wanted, server *centre) {
	const rule = "a server does not forget a block"
	for _, a := range w.askAbout(r, server) {
		expect(!a.shows(r.record), rule, "`%s` at %s shows %s", a.question, server.Code, r.number)
	}

	got, page := server.askVerify(r.number, r.code, "")
	expect(got != genuine && len(marksOf(page)) == 0, rule, "/verify at %s says %q of %s", server.Code, got, r.number)
}

// isClosed reports whether a server has refused a call because it is stopped or behind.
func isClosed(err error) bool {
	return slices.Contains([]string{"STATE", "REBUILDING"}, rpc.Reason(err))
}

// expectStopped wants a server to refuse all work from the first question on, and also once it has raised its alarm.
func (w *world) expectStopped(server *centre, lost lostTime, kind alarm.Kind) {
	w.expectRefusals(server, lost)
	w.awaitAlarm(server, kind)
	w.expectRefusals(server, lost)
}

func (w *world) expectRefusals(server *centre, lost lostTime) {
	const rule = "a stopped server gives nothing out"
	r := lost.blocked

	if server.Code == r.centre.Code {
		_, err := server.registrar.try("record accept", lost.waiting.submission)
		expect(isClosed(err), oneCertificate, "`record accept` at the stopped %s: %v", server.Code, err)

		next, dir := w.newRecord(r.unit)
		_, err = r.unit.clerkAt(server).try("submit", next.submitArgs(dir)...)
		expect(isClosed(err), "a stopped server signs no receipt", "%s: %v", server.Code, err)
	}

	for _, a := range w.askAbout(r, server) {
		expect(isClosed(a.err) && len(a.marks) == 0, rule, "`%s` at %s shows %v: %v", a.question, server.Code, a.marks, a.err)
	}
	_, err := server.registrar.try(certificateCommand, r.number)
	expect(isClosed(err), rule, "a certificate at %s: %v", server.Code, err)

	got, page := server.askVerify(r.number, r.code, "")
	expect(got != genuine && len(marksOf(page)) == 0, rule, "/verify at %s says %q of %s", server.Code, got, r.number)
}

// expectOthersWork wants all but one server to answer as before, with or without a quorum.
func (w *world) expectOthersWork(server *centre) {
	stops := []alarm.Kind{alarm.PutBack, alarm.Duplicate, alarm.LeftOut, alarm.Rollback}
	for _, c := range filter(w.running(), func(c *centre) bool { return c != server }) {
		for _, a := range c.alarms() {
			expect(!slices.Contains(stops, a.Kind), "nobody else is stopped", "%s at %s: %s", a.Kind, c.Code, a.Text)
		}
		_, err := c.registrar.try("record list")
		expect(err == nil, "nobody else is stopped", "%s: %v", c.Code, err)

		if c.hasUnits() {
			w.eventually(func() { w.checkStatesAt(c) })
		}
	}
}
