//go:build e2e && linux

package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/status/alarm"
)

func guardEvents() []event { return []event{{"revert", 6, (*world).revert}} }

type guardsShown struct {
	Centres []struct {
		Centre    string
		Suspended bool
	}
	Requests []struct{ ID, Reason string }
	Orders   []struct {
		Repository string
		WholeCopy  bool `json:"whole_copy"`
		Stopped    bool
	}
}

func (c *centre) guards() guardsShown {
	return decode[guardsShown](c.registrar.do("disposal guard show"))
}

// liftGuards turns the guards of new centres off, unless the layout keeps them.
func (w *world) liftGuards(centres ...*network.Centre) {
	if !w.layout.guard {
		must(w.net.LiftGuards(w.ctx, centres...))
	}
}

// guardianOf returns the centre whose officers must agree to another's deletions, or nil.
func (w *world) guardianOf(c *centre) *centre {
	if !w.layout.guard {
		return nil
	}
	for _, code := range []string{ningbo, province} {
		if above := w.centre(code); above != nil && above != c {
			return above
		}
	}

	others := filter(w.voters(), func(v *centre) bool { return v != c })
	for _, holders := range [][]*centre{c.partners, c.formerPartners} {
		if len(others) == 0 {
			others = holders
		}
	}
	if len(others) == 0 {
		return nil
	}
	return slices.MinFunc(others, func(a, b *centre) int { return a.enrolled - b.enrolled })
}

// canDelete reports whether those run for whom a centre's deletion would wait.
func (w *world) canDelete(c *centre) bool {
	guardian := w.guardianOf(c)
	return (guardian == nil || guardian.up()) && (len(c.partners) == 0 || len(c.holders()) > 0)
}

// agreeToRequests has the guardians agree to all that they are asked.
func (w *world) agreeToRequests() {
	for _, c := range w.owners() {
		guardian := w.guardianOf(c)
		if guardian == nil || !guardian.up() {
			continue
		}
		for _, request := range guardian.guards().Requests {
			guardian.registrar.do("disposal guard agree", request.ID)
		}
	}
}

// askAgain is a little more than the time after which an owner repeats a request, which a guardian's new machine does not have.
const askAgain = 11 * time.Minute

// awaitOrder takes an approved purge past the guard.
func (w *world) awaitOrder(r *record) {
	w.awaitGuardian(r)
	w.awaitEarlierOrders()
}

func (w *world) awaitGuardian(r *record) {
	if !w.layout.guard {
		return
	}
	w.inTime(askAgain, func() {
		w.agreeToRequests()
		out := r.centre.registrar.do(purgeCommand, r.number)
		expect(slices.Contains([]string{"ordered", "open", "done"}, decode[struct{ State string }](out).State), "an agreed purge is ordered", "%s", out)
	})
}

// awaitEarlierOrders lets the orders come due that the guard delays at the holders. Their files may have what was just deleted.
func (w *world) awaitEarlierOrders() {
	if w.layout.guard && slices.ContainsFunc(w.running(), func(c *centre) bool { return len(c.guards().Orders) > 0 }) {
		w.pass(disposalWait + day)
	}
}

// resumeOrders ends the stop that the revocation of a guarded centre puts on its waiting orders.
func (w *world) resumeOrders(c *centre) {
	at := w.guardianOf(c)
	if at == nil {
		return
	}

	shown := at.guards()
	for _, order := range shown.Orders {
		if order.Stopped && strings.HasPrefix(order.Repository, c.Code) {
			w.awaitAlarm(at, alarm.Deletion)
		}
	}
	for _, g := range shown.Centres {
		if g.Centre == c.Code && g.Suspended {
			at.registrar.do("disposal guard resume", c.Code)
		}
	}
}

// revert has a thief work at a guarded centre, and then follows the runbook. Only the record of that time may be lost.
func (w *world) revert() {
	need(w.whole())
	u := pick(w, w.units, func(u *unit) bool {
		return u.active() && w.guardianOf(u.centre) != nil && u.centre != w.ca && w.canSpare(u.centre)
	})
	c, guardian := u.centre, w.guardianOf(u.centre)
	wanted := oneOf(w, filter(w.recordsOf(c), func(r *record) bool { return r.current() && !r.tradeSecret })...)

	w.settle()
	clock.step(2 * time.Second)
	since := today().Format(time.DateTime)

	late, dir := w.newRecord(u)
	w.handIn(late, dir)()
	approval := idOf(c.registrar.do("use request", wanted.number, "--purpose", "查阅", "--recipient", "某法院", "--basis", "调查函"))
	c.custodian.do("use approve", approval)
	if w.oneIn(2) {
		late.block()
	}

	guardian.registrar.do("disposal guard stop", c.Code)
	w.destroyMachines(c)
	token := w.invite(c, true)
	w.eventually(func() { guardian.registrar.do("disposal guard revert", c.Code, "--since", since) })
	w.enrol(c, token)
	w.recoverCentre(c, recoveryPlan{mayLose: []*record{late}})
	w.awaitVotes()
	late.reverted = true
	expect(late.lost, "a record of a break-in counts as lost", "%s", late.number)

	_, err := c.custodian.try("restore", "--use", approval, "--target", w.path("restored"), "--policy", wanted.policy)
	expect(strings.Contains(fmt.Sprint(err), "during a break-in"), "an approval of the break-in gives out nothing", "%v", err)
	c.custodian.do("use refuse", approval, "--reason", "系入侵者所为")

	w.confirmDecisions()
	guardian.registrar.do("disposal guard resume", c.Code)
	w.retire(c)
	w.importLost(c)
}
