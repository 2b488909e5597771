package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"dengbei/node/internal/host/diskspace"
	"dengbei/node/internal/host/links"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

const (
	// refusalLasts is well above the ten seconds after which a leader asks again.
	refusalLasts = time.Minute

	// recoveryLasts is how long a centre that was enrolled again counts as recovering.
	recoveryLasts = 7 * 24 * time.Hour
)

// CatchUp holds transfers of Raft snapshots to the free space and the bandwidth calendar, and reports those that wait.
type CatchUp struct {
	Dir   string // on the disk that takes the snapshot
	Links *links.Links
	State func() *registry.State

	mu    sync.Mutex      // guards waits, held for an instant
	waits map[string]wait // by centre; "" for the disk
}

type wait struct {
	why error // nil if it has ended
	at  time.Time
}

// Room returns an error if fewer bytes are free. The registry may use the reserve.
func (c *CatchUp) Room(bytes int64) error {
	var why error
	if free, err := diskspace.Free(c.Dir); err == nil && free < bytes { // if it is not known, the write tells
		why = message.New("registry.snapshot_no_room", "path", c.Dir, "needed", fmt.Sprint(bytes/1e6+1))
	}
	return c.note("", why)
}

// Pace returns once bytes may flow to or from a member, or with an error in closed hours.
func (c *CatchUp) Pace(ctx context.Context, serverID string, sending bool, bytes int) error {
	centre, _, err := registry.ParseServerID(serverID)
	if err != nil {
		return err
	}
	direction := links.In
	if sending {
		direction = links.Out
	}
	switch err := c.Links.WaitForRegistry(ctx, direction, centre, bytes); {
	case errors.Is(err, replication.ErrPaused):
		return c.note(centre, message.New("registry.snapshot_link_closed", "centre", centre))
	case err != nil:
		return err
	}
	return c.note(centre, nil)
}

// Recovering reports whether a member has lately replaced a lost node of its centre.
func (c *CatchUp) Recovering(serverID string) bool {
	state := c.State()
	m, err := state.MemberByServerID(serverID)
	if err != nil {
		return false
	}
	all, _ := state.AllMembers() // without them the calendar applies
	return replacesLately(m, all, time.Now())
}

func replacesLately(m *registrypb.Member, all []*registrypb.Member, now time.Time) bool {
	return now.Sub(time.UnixMilli(m.GetEnrolledAtMillis())) < recoveryLasts && slices.ContainsFunc(all, func(other *registrypb.Member) bool {
		return other.GetCode() == m.GetCode() && other.GetSerial() < m.GetSerial()
	})
}

func (c *CatchUp) note(centre string, why error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waits == nil {
		c.waits = map[string]wait{}
	}
	c.waits[centre] = wait{why, time.Now()}
	return why
}

// Alarms returns why transfers wait.
func (c *CatchUp) Alarms(now time.Time) (found []error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, centre := range slices.Sorted(maps.Keys(c.waits)) {
		if w := c.waits[centre]; w.why != nil && now.Sub(w.at) < refusalLasts {
			found = append(found, w.why)
		}
	}
	return found
}
