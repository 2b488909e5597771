package consensus

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"dengbei/node/internal/host/tick"
)

// Condition is how a member says that it is.
type Condition struct {
	LastContact time.Duration // since it heard from the leader; negative if it never has
	LastTerm    uint64        // of the newest entry in its log
	LastIndex   uint64        // of that entry
	CanVote     bool          // it has what a voter needs
	Fault       Fault         // empty if it has none
}

// Health is how the leader finds the group. The terms are those of Raft autopilot.
type Health struct {
	Healthy          bool // all members are
	FailureTolerance int  // how many voters more may fail before there is no majority
	Members          []MemberHealth
}

// MemberHealth is how the leader finds one member.
type MemberHealth struct {
	Server
	Condition
	Leader  bool
	Healthy bool      // it heard from the leader lately, lacks few entries and has no fault
	Since   time.Time // Healthy has been so since then, as long as this leader knows
	Stable  bool      // it has been healthy for long enough to become a voter
	Behind  uint64    // entries that it lacks
}

// maxBehind is how many entries a healthy member may lack.
const maxBehind = 256

// Condition returns how this member is, but for CanVote, which is not Raft's to know.
func (r *Raft) Condition() Condition {
	stats := r.raft.Stats()
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(stats[name], 10, 64) // Raft has printed it
		return n
	}
	c := Condition{LastIndex: number("last_log_index"), LastTerm: number("last_log_term"), LastContact: -1, Fault: r.fault()}
	if index := number("last_snapshot_index"); index > c.LastIndex {
		c.LastIndex, c.LastTerm = index, number("last_snapshot_term")
	}
	heard := r.LastContact()
	if beat := r.trans.heard.Load(); beat != nil && beat.After(heard) { // Raft notes none while it installs a snapshot
		heard = *beat
	}
	if !heard.IsZero() {
		c.LastContact = max(time.Since(heard), 0)
	}
	return c
}

// Health returns how this node, which must lead, finds the members, by ID. It returns an error matching [ErrNoHealth] if it does not lead
// or does not know yet.
func (r *Raft) Health() (*Health, error) {
	if r.overseer == nil || !r.IsLeader() {
		return nil, ErrNoHealth
	}
	return r.overseer.health()
}

// Silent returns the members that did not answer this leader lately. They are not known on another node, nor before its first look.
func (r *Raft) Silent() (ids []string, known bool) {
	if r.overseer == nil || !r.IsLeader() {
		return nil, false
	}

	o := r.overseer
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.silent, !o.since.IsZero()
}

// Patience is how long a member may be silent before it counts as away.
func (r *Raft) Patience() time.Duration { return 3 * r.cfg.Timing.Heartbeat }

// overseer asks the members how they are while this node leads. It only watches: who is a member, and who votes, is decided elsewhere.
type overseer struct {
	r   *Raft
	led chan struct{} // a value when this node begins to lead

	mu      sync.Mutex // guards the rest, held for an instant
	since   time.Time  // of the first look in this leadership; zero while another one leads
	members map[string]*watched
	silent  []string // replaced with each look
}

// watched is one member as it was at the last look.
type watched struct {
	Condition
	answered time.Time // zero = never
	healthy  bool
	since    time.Time
}

// patience is how long a healthy member may be silent, and how long it is healthy before it is stable.
func (o *overseer) patience() time.Duration { return o.r.Patience() }

func (o *overseer) begin() {
	select {
	case o.led <- struct{}{}:
	default:
	}
}

// run looks at the members as often as one may fail to hear from the leader before it wants another.
func (o *overseer) run() {
	for {
		select {
		case <-o.r.streams.ctx.Done():
			return
		case <-o.led:
		case <-tick.After(o.r.cfg.Timing.Heartbeat):
		}
		if o.r.IsLeader() {
			o.look()
		} else {
			o.forget()
		}
	}
}

// forget leaves nothing for a later leadership: it would be out of date.
func (o *overseer) forget() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.since, o.members = time.Time{}, map[string]*watched{}
}

func (o *overseer) look() {
	servers, err := o.r.Servers()
	if err != nil {
		return // Raft has stopped
	}
	own := o.r.Condition() // before the others': they may have more by then, not less
	ctx, cancel := context.WithTimeout(o.r.streams.ctx, o.r.cfg.Timing.Heartbeat)
	defer cancel()
	answers := make([]*Condition, len(servers))
	var asked sync.WaitGroup
	for i, s := range servers {
		asked.Go(func() {
			c, err := own, error(nil)
			if s.ID != o.r.cfg.ServerID {
				c, err = o.r.cfg.Ask(ctx, s.ID)
			}
			if err == nil {
				answers[i] = &c
			}
		})
	}
	asked.Wait()
	o.mu.Lock()
	defer o.mu.Unlock()
	now, before := time.Now(), o.members
	if o.since.IsZero() {
		o.since = now
	}
	o.members, o.silent = make(map[string]*watched, len(servers)), nil
	for i, s := range servers {
		m, known := before[s.ID]
		if !known {
			m = &watched{Condition: Condition{LastContact: -1}}
		}
		if answers[i] != nil {
			m.Condition, m.answered = *answers[i], now
		}
		if now.Sub(m.answered) > o.patience() {
			o.silent = append(o.silent, s.ID)
		}
		contact := m.contact(now)
		healthy := m.Fault == "" && contact >= 0 && contact <= o.patience() && m.LastTerm == own.LastTerm && m.LastIndex+maxBehind >= own.LastIndex
		if !known || healthy != m.healthy {
			m.healthy, m.since = healthy, now
		}
		o.members[s.ID] = m
	}
}

// contact is how long ago the member heard from the leader, as far as it has told.
func (m *watched) contact(now time.Time) time.Duration {
	if m.LastContact < 0 {
		return m.LastContact
	}
	return m.LastContact + now.Sub(m.answered)
}

func (o *overseer) health() (*Health, error) {
	servers, err := o.r.Servers()
	if err != nil {
		return nil, err
	}
	newest, now := o.r.raft.LastIndex(), time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.since.IsZero() {
		return nil, ErrNoHealth
	}
	// What was stable under the leader before is not known: for the first while, healthy is enough.
	settling := now.Sub(o.since) < o.patience()
	h, voters, healthy := &Health{Healthy: true}, 0, 0
	for _, s := range servers {
		m := MemberHealth{Server: s, Condition: Condition{LastContact: -1}, Leader: s.ID == o.r.cfg.ServerID, Since: now}
		if w := o.members[s.ID]; w != nil { // else it came after the last look
			m.Condition, m.Healthy, m.Since = w.Condition, w.healthy, w.since
			m.LastContact = w.contact(now)
			m.Stable = w.healthy && (settling || now.Sub(w.since) >= o.patience())
		}
		m.Behind = newest - min(newest, m.LastIndex)
		if m.Voter {
			voters++
		}
		if m.Voter && m.Healthy {
			healthy++
		}
		h.Healthy = h.Healthy && m.Healthy
		h.Members = append(h.Members, m)
	}
	h.FailureTolerance = max(healthy-(voters/2+1), 0)
	slices.SortFunc(h.Members, func(a, b MemberHealth) int { return cmp.Compare(a.ID, b.ID) })
	return h, nil
}
