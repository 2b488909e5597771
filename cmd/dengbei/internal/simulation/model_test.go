//go:build e2e && linux

package simulation

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/launch"
	"dengbei/node/status/alarm"
)

// model is what the events so far imply.
type model struct {
	centres    []*centre
	units      []*unit
	records    []*record
	appraisals []*appraisal
	transfers  []*transfer
	papers     []*paper
	sources    []*importSource
	refused    []*file   // of deliveries, confirmed as classified
	revoked    []*person // whose credentials have not been tried since they ended, or since a recovery
	former     []*person // all whose credentials have ended
	shareKeys  []string
	ca         *centre // that has the CA
	caShares   []share
	caReplaced []time.Time
	retired    []string // server IDs of the machines that were lost or closed
	released   []string // server IDs of those that went on after a rollback, with a gap in their audit log
	machines   int      // that were ever enrolled
}

type centre struct {
	*network.Centre
	harmed string          // the file that was last damaged here
	cloned *launch.Process // of a clone, which the network does not manage

	operator, security, auditor, registrar, custodian *person

	deputy        *person // a second registrar, where there are units
	deputyAccount string
	deputyKnownOn []int // the machines on which she has had that account
	enrolled      int   // orders the machines by age
	small         bool  // operator and registrar are its whole staff
	shares        []share
	volumes       []string
	carriers      []*carrier
	numbered      []string // the numbers of all carriers that it has written

	partners       []*centre            // that have agreed to hold its copies
	formerPartners []*centre            // whose agreements have ended; they may still have a copy
	agreements     map[*centre][]string // IDs of those in force, by partner; a merger can leave two

	silent     bool
	silentAt   time.Duration // world.passed
	draining   bool
	recovering bool      // its new machine lacks its keys or records
	lacks      []*centre // that had no records when it began to drain
	merged     bool

	hasLostFiles bool // so that the remains of a lost record may hide whose a blob is
	closed       bool

	lastID  string              // its server ID when it fell silent or closed
	remains map[string][]string // the marks on its disks, while it is so

	incidents []alarm.Kind // that must be raised
	tolerated []alarm.Kind // that the last event may have caused, depending on timing
	causes    []string     // errors that the last event has caused: each job that met one may have raised an incident
	lostLines string       // what the recovery in the last event has reported as lost
}

func (c *centre) up() bool       { return !c.silent && !c.closed }
func (c *centre) hasUnits() bool { return c.up() && (c.Code == county || c.Code == district) }

// wantedHolders is what the standard protection class asks for.
const wantedHolders = 2

// holders returns the running partners.
func (c *centre) holders() []*centre { return filter(c.partners, (*centre).up) }

// isRemote reports whether a centre lies outside the city of the county and the district.
func (c *centre) isRemote() bool { return c.Code[:4] != ningbo[:4] }

func (c *centre) isSuperior() bool { return c.Code == province || c.Code == ningbo }

func (c *centre) votes() bool { return c.Voter && !c.closed }

// located is what events happen to. They need its centre to run.
type located interface{ place() *centre }

func (c *centre) place() *centre    { return c }
func (u *unit) place() *centre      { return u.centre }
func (r *record) place() *centre    { return r.centre }
func (a *appraisal) place() *centre { return a.records[0].centre }
func (t *transfer) place() *centre  { return t.records[0].centre }

func (m *model) running() []*centre { return filter(m.centres, (*centre).up) }
func (m *model) owners() []*centre  { return filter(m.centres, (*centre).hasUnits) }
func (m *model) voters() []*centre  { return filter(m.centres, (*centre).votes) }

// ownersAt returns the running centres for which one has agreed to hold copies.
func (m *model) ownersAt(holder *centre) []*centre {
	return filter(m.owners(), func(o *centre) bool { return slices.Contains(o.partners, holder) })
}

// ownersEverAt also returns those whose agreement with the holder has ended.
func (m *model) ownersEverAt(holder *centre) []*centre {
	return filter(m.owners(), func(o *centre) bool { return slices.Contains(slices.Concat(o.partners, o.formerPartners), holder) })
}

// stores reports whether a centre has repositories, its own or held ones.
func (m *model) stores(c *centre) bool { return c.hasUnits() || len(m.ownersAt(c)) > 0 }

// canSpare reports whether the others have a quorum without a centre.
func (m *model) canSpare(c *centre) bool { return !c.votes() || len(m.voters()) >= 3 }

func (m *model) recordsOf(c *centre) []*record {
	return filter(m.records, func(r *record) bool { return r.centre == c })
}

func (m *model) hasRecords(c *centre) bool {
	return slices.ContainsFunc(m.records, func(r *record) bool { return r.centre == c })
}

func (m *model) centre(code string) *centre {
	for _, c := range m.centres {
		if c.Code == code {
			return c
		}
	}
	return nil
}

// whole reports whether every centre is at work.
func (m *model) whole() bool {
	return !slices.ContainsFunc(m.centres, func(c *centre) bool { return c.silent || c.draining })
}

type unit struct {
	id         string
	centre     *centre
	clerk      *person // nil once its last credential has ended
	ended      bool
	successors []*unit
}

// nobody stands for the unit of records that no unit may use.
var nobody = &unit{ended: true}

func (u *unit) active() bool { return !u.ended }

// file is the one file of an item.
type file struct {
	name, content string
	mark          string // a word that only this content has
	titleMark     string // one that only the item's title has; a version has none
	expired       bool   // its retention term has ended
	opened        bool
	replaced      bool     // by an item of an amendment
	corrections   []string // the marks that have been added to its title; the last is in force
	destroyed     bool
}

type record struct {
	number, submission string
	title              string // a mark
	centre             *centre
	unit               *unit // that has the rights to it; nobody once they have passed to the archive
	files              []*file
	registered         time.Time
	policy             string // world.policy at that time; empty if it is not known
	converted          time.Time
	conversions        []*record // that its unit has submitted
	original           *record   // of such a conversion
	cleared            bool      // its last block came with the present one of its original, and has ended
	code               string    // for /verify, from its first certificate
	answered           answer    // by /verify, when it was last asked

	tradeSecret bool
	withheld    bool  // a trade secret that was assigned without its own approval
	version     bool  // of its unit's series
	failed      bool  // a version that no officer has confirmed, and whose export failed
	series      *unit // that submitted it
	confirmed   bool  // a failed export that counts as good

	exportedElsewhere bool // its sealed title is in the registry export on another centre's medium

	linked bool // to an amendment or conversion, with which it is assigned

	imported  bool     // only its items have the title
	submitted []string // the arguments with which its unit has submitted it
	submitter *unit

	lost, givenUp bool
	reverted      bool // holders keep what they got of it, and no order names that
	leftOut       bool // superseded, while its items stay in the holdings

	checked   string // its fingerprint at the last check
	blockedOn int    // the machine, as in centre.enrolled

	held, blocked, superseded bool
	appraised, inTransfer     bool
	inCustody                 bool
	destroyed, purged         bool
}

func (r *record) kept() bool   { return !r.destroyed && !r.purged }
func (r *record) usable() bool { return r.kept() && !r.blocked && !r.lost }

// onHold reports whether a hold keeps the record from a disposal: its own, or that of its original.
func (r *record) onHold() bool { return r.held || r.original != nil && r.original.onHold() }

// current reports whether the record can be amended, converted or transferred.
func (r *record) current() bool { return r.usable() && !r.superseded && !r.version }

// inForce reports whether an item is in the holdings. An amendment leaves there the items that it does not replace.
func (r *record) inForce(f *file) bool {
	return r.usable() && !f.destroyed && !f.replaced && (!r.superseded || r.leftOut)
}

func (m *model) record(number string) *record {
	i := slices.IndexFunc(m.records, func(r *record) bool { return strings.HasPrefix(number, r.number) })
	expect(i >= 0, "only what was submitted is registered", "%s", number)
	return m.records[i]
}

// filesOf returns the files of a record's number or an item's ID.
func (m *model) filesOf(id string) []*file {
	r := m.record(id)
	if id == r.number {
		return r.files
	}
	n, err := strconv.Atoi(id[len(r.number)+1:])
	must(err)
	return r.files[n-1 : n]
}

// keepDays is the retention rule of every series.
const keepDays = 3

func (m *model) laterVersions(r *record) []*record {
	return filter(m.records, func(later *record) bool {
		return later.series == r.series && slices.Index(m.records, later) > slices.Index(m.records, r)
	})
}

// mayExpire reports whether a later version is old enough to replace r. A failed export replaces only another failed one.
func (m *model) mayExpire(r *record) bool {
	return r.version && r.unit == r.series && !r.held && slices.ContainsFunc(m.laterVersions(r), func(later *record) bool {
		return (!later.failed || r.failed) && later.kept() && today().Sub(later.registered) >= keepDays*day
	})
}

type appraisal struct {
	id       string
	records  []*record
	approved time.Time
	done     bool
}

type transfer struct {
	id      string
	unit    *unit
	records []*record
	signed  time.Time
	done    bool
}
