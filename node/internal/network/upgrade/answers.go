package upgrade

import (
	"fmt"
	"sync"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Answers are what the members' programs have last said of themselves during this run. The zero value is ready, since Raft starts
// before the services. It is safe for concurrent use, and no method blocks.
type Answers struct {
	mu     sync.Mutex
	tooOld map[string]bool // by server ID; a member that has not answered is absent
}

// note reports whether the answer differs from the one before.
func (a *Answers) note(serverID string, tooOld bool) (changed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()

	before, known := a.tooOld[serverID]
	if a.tooOld == nil {
		a.tooOld = map[string]bool{}
	}
	a.tooOld[serverID] = tooOld
	return !known || before != tooOld
}

func (a *Answers) of(serverID string) (tooOld, known bool) {
	a.mu.Lock()
	defer a.mu.Unlock()

	tooOld, known = a.tooOld[serverID]
	return tooOld, known
}

// MayCall refuses the calls of a member whose program is too old.
func (a *Answers) MayCall(serverID string) error {
	if tooOld, _ := a.of(serverID); tooOld {
		return errTooOld(serverID)
	}
	return nil
}

// MayConnect refuses a Raft connection to or from a member whose program is too old. One that the registry knows with such a program
// has to answer first. To Raft this is a partition, so no committed entry is lost.
func (a *Answers) MayConnect(m *registrypb.Member) error {
	id := registry.MemberID(m)
	if _, known := a.of(id); !known && registry.LevelOf(m) < registry.MinLevel {
		return fmt.Errorf("%s has not yet said that it was upgraded: %w", id, registry.ErrLevel)
	}
	return a.MayCall(id)
}
