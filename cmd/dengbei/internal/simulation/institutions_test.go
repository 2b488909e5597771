//go:build e2e && linux

package simulation

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

func institutionEvents() []event {
	return []event{
		{"add-unit", 2, withCA((*world).addUnit)}, {"rename-unit", 2, (*world).renameUnit}, {"merge-unit", 2, withCA((*world).mergeUnit)}, {"end-unit", 1, (*world).endUnit},
		{"rename-county", 1, withCA((*world).renameCounty)}, {"merge-county", 3, withCA((*world).mergeCounty)}, {"close-county", 9, (*world).closeCounty},
		{"assign-records", 9, (*world).assignRecords}, {"archive-records", 6, (*world).archiveRecords},
		{"replace-officer", 2, withCA((*world).replaceOfficer)}, {"replace-credential", 1, withCA((*world).replaceCredential)},
		{"rotate-keys", 3, (*world).rotateKeys}, {"retire-keys", 2, (*world).retireKeys}, {"rotate-ca", 1, withCA((*world).rotateCA)},
	}
}

// withCA marks an event that needs the centre with the CA.
func withCA(run func(*world)) func(*world) {
	return func(w *world) {
		need(w.ca.up())
		run(w)
	}
}

func (w *world) addCentre(node *network.Centre) *centre {
	c := &centre{Centre: node, agreements: map[*centre][]string{}}
	w.centres = append(w.centres, c)
	w.firstOfficers(c)
	w.split(c)
	if c.hasDeputy() {
		w.hire(c)
	}
	return c
}

// hasDeputy reports whether the second registrar is a person with a credential of her own.
func (c *centre) hasDeputy() bool { return c.hasUnits() && !c.small }

func (w *world) hire(c *centre) {
	c.deputyAccount, c.deputyKnownOn = w.name("deputy"), nil
	w.equipDeputy(c)
}

func (w *world) equipDeputy(c *centre, flags ...string) {
	c.deputy, c.deputyKnownOn = w.newPerson(c), append(c.deputyKnownOn, c.enrolled)
	c.operator.do("account add --role registrar", append(flags, c.deputyAccount, "--out", c.deputy.target.CredentialDir)...)
	c.deputy.password = decode[struct {
		Password string `json:"one_time_password"`
	}](c.registrar.do("account reset", c.deputyAccount)).Password
	c.deputy.signIn()
}

func (w *world) revoke(p *person) {
	if p != nil {
		w.revoked, w.former = append(w.revoked, p), append(w.former, p)
	}
}

func (w *world) replaceOfficer() { w.replaceDeputy(pick(w, w.centres, (*centre).hasDeputy)) }

func (w *world) replaceDeputy(c *centre) {
	c.operator.do("account close", c.deputyAccount)
	w.revoke(c.deputy)
	w.hire(c)
}

func (w *world) addUnit() { w.newUnit(pick(w, w.centres, (*centre).hasUnits)) }

func (w *world) newUnit(c *centre) *unit {
	u := &unit{id: c.Code + "/" + w.name("unit"), centre: c}
	w.units = append(w.units, u)
	w.equip(u, "--name", w.name("某局"))
	return u
}

// equip gives a unit a credential, with which it signs an agreement.
func (w *world) equip(u *unit, flags ...string) {
	w.revoke(u.clerk)
	u.clerk = w.newPerson(u.centre)
	u.centre.registrar.do("registrant add", append(flags, u.id, "--out", u.clerk.target.CredentialDir)...)
	terms := []string{w.name("协议"), "--use", "--custody", "central-at-registration", "--keep-daily", strconv.Itoa(keepDays)}
	u.centre.registrar.do("registrant agreement propose", append([]string{u.id}, terms...)...)
	u.clerk.do("registrant agreement sign", terms...)
}

func (w *world) replaceCredential() { w.equip(pick(w, w.units, (*unit).active), "--replace") }

// replaceCredentials replaces those that people keep themselves, and that were issued before an instant. Nodes renew the others.
func (w *world) replaceCredentials(before time.Time) {
	for _, c := range filter(w.centres, (*centre).hasDeputy) {
		if c.deputy.issued.Before(before) {
			w.replaceDeputy(c)
		}
	}
	for _, u := range filter(w.units, func(u *unit) bool { return u.clerk != nil && u.clerk.issued.Before(before) }) {
		if u.ended {
			u.clerk = nil
		} else {
			w.equip(u, "--replace")
		}
	}
}

// missedCAs is after how many replacements of the CA people get a new credential. It leaves a margin to the seven that one outlasts.
const missedCAs = 4

// replaceExpired replaces the credentials that have run out, or do so before the clock moves again.
func (w *world) replaceExpired() {
	w.replaceCredentials(today().Add(3*day - identity.CredentialLifetime))
	if n := len(w.caReplaced); n >= missedCAs {
		w.replaceCredentials(w.caReplaced[n-missedCAs])
	}
}

func (w *world) renameUnit() {
	u := pick(w, w.units, (*unit).active)
	u.centre.registrar.do("registrant rename", u.id, w.name("某委"))
}

// unitToEnd picks a unit with records.
func (w *world) unitToEnd() *unit {
	return pick(w, w.records, func(r *record) bool { return r.unit.active() }).unit
}

// mergeUnit ends a unit in favour of a new one, and at times of an existing one too.
func (w *world) mergeUnit() {
	u := w.unitToEnd()
	others := filter(w.units, func(o *unit) bool { return o != u && o.active() && o.centre == u.centre })
	if len(others) > 0 {
		u.successors = append(u.successors, oneOf(w, others...))
	}
	if len(others) == 0 || w.oneIn(2) {
		u.successors = append(u.successors, w.newUnit(u.centre))
	}
	args := []string{u.id}
	for _, s := range u.successors {
		args = append(args, "--successor", s.id)
	}
	u.centre.registrar.do("registrant end", args...)
	u.ended = true
}

func (w *world) endUnit() {
	need(len(filter(w.units, (*unit).active)) > 1)
	u := w.unitToEnd()
	u.centre.registrar.do("registrant end", u.id)
	u.ended = true
}

func (w *world) endTransfers(of func(*transfer) bool) {
	for _, t := range filter(w.transfers, func(t *transfer) bool { return !t.done && of(t) }) {
		w.endTransfer(t)
	}
}

// assignRecords divides an ended unit's records among its successors.
func (w *world) assignRecords() {
	u := pick(w, w.records, func(r *record) bool { return r.usable() && slices.ContainsFunc(r.unit.successors, (*unit).active) }).unit
	w.endTransfers(func(t *transfer) bool { return t.unit == u })
	successors, left := filter(u.successors, (*unit).active), func(r *record) bool { return r.unit == u }
	assign := func(to *unit, records []*record, named ...string) {
		args := append([]string{u.id, "--to", to.id}, named...)
		u.centre.registrar.do("registrant assign", args...)
		approved := slices.ContainsFunc(records, func(r *record) bool { return r.tradeSecret && r.usable() }) && w.oneIn(2)
		if approved {
			u.centre.registrar.do("registrant assign --trade-secrets", args...)
		}
		for _, r := range records {
			r.unit, r.withheld = to, r.tradeSecret && !approved
		}
	}
	if single := filter(w.records, func(r *record) bool { return left(r) && r.current() && !r.linked }); len(successors) > 1 && len(single) > 1 {
		assign(successors[1], single[:1], single[0].number)
	}
	assign(successors[0], filter(w.records, left))
}

// archiveRecords transfers records of a unit that ended without a successor.
func (w *world) archiveRecords() {
	u := pick(w, w.records, func(r *record) bool {
		return transferable(r) && r.unit != nobody && r.unit.ended && len(r.unit.successors) == 0
	}).unit
	t := w.openTransfer(u)
	w.eventually(func() {
		out := u.centre.registrar.do("record transfer show", t.id)
		expect(decode[struct{ State string }](out).State != "inspecting", "an inspection ends", "%s", out)
	})
	u.centre.registrar.do("record transfer accept", t.id)
	w.accepted(t)
	t.done = true
	for _, r := range t.records {
		r.unit = nobody
	}
}

func (w *world) renameCounty() {
	w.ca.operator.do("network division set", oneOf(w, county, district), "--name", w.name("新")+"区")
}

func (w *world) mergeCounty() {
	c := w.centre(county)
	need(!c.merged && c.up() && w.centre(district) != nil)
	w.ca.operator.do("network division set", county, "--until", strconv.Itoa(today().Year()), "--successor", district)
	w.eventually(func() { c.operator.do("network division consent") })
	c.merged = true
}

// closeCounty passes the merged county's records to the district, where a new unit succeeds its units.
func (w *world) closeCounty() {
	c, successor := w.centre(county), w.centre(district)
	need(c.merged && !c.closed && w.whole() && c != w.ca && w.canSpare(c))
	w.endTransfers(func(t *transfer) bool { return t.unit.centre == c })

	w.check()
	if c.Voter {
		w.eventually(func() { w.ca.operator.do("network demote", c.Code) })
		c.Voter = false
	}
	c.lastID = c.status().GetServerId()
	w.retired = append(w.retired, c.lastID)
	c.operator.do("network division close")
	w.present(successor, c.shares)
	w.fetchClosed(successor, c)
	w.switchOff(c) // nobody wipes its disks
	must(w.net.Remove(c.Centre))
	w.split(successor) // it has new passwords
	c.closed = true
	w.inheritCarriers(successor, c)
	successor.hasLostFiles = successor.hasLostFiles || c.hasLostFiles
	successor.inheritPartners(c)
	for _, s := range filter(w.sources, func(s *importSource) bool { return s.centre == c }) {
		s.centre, s.id = successor, "" // imports are not taken over
	}
	w.verifyAgain(c)
	for _, r := range w.records {
		r.centre = successor
	}
	listed := string(successor.registrar.do("record transfer list"))
	for _, t := range w.transfers {
		expect(strings.Contains(listed, t.id), "the successor has a closed centre's transfers", "%s", t.id)
	}
	heir := w.newUnit(successor)
	for _, u := range filter(w.units, func(u *unit) bool { return u.centre == c }) {
		if u.centre, u.clerk = successor, nil; u.active() {
			successor.registrar.do("registrant end", u.id, "--successor", heir.id)
			u.ended, u.successors = true, []*unit{heir}
		}
	}
}

// fetchClosed has a successor fetch a closed centre's records. It must miss only those that were lost before.
func (w *world) fetchClosed(successor, closed *centre) {
	type closure struct {
		State  string
		Faults int
	}
	want := closure{"checked", len(filter(w.recordsOf(closed), func(r *record) bool { return r.lost }))}

	w.eventually(func() {
		out, err := successor.operator.try("network division take-over", closed.Code)
		expect(len(out) > 0 && slices.Contains(decode[struct{ Centres []closure }](out).Centres, want), "a merger loses nothing", "%v: %s", err, out)
	})
}
