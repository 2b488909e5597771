package witnessing

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// keptKeys is for how many of a server's keys a position is kept. One that was put back knows only the key of that time.
const keptKeys = 4

// kept is what this member has about a server. Its parts are replaced, never changed.
type kept struct {
	Positions []*nodepb.SignedPosition `json:"positions,omitempty"` // the newest last
	PutBack   bool                     `json:"put_back,omitempty"`  // by its own word
	Forked    []byte                   `json:"forked,omitempty"`    // a checkpoint over records that it has registered while it was put back
	Notice    *nodepb.LossNoticeReply  `json:"notice,omitempty"`

	Restrictions []*nodepb.SignedRestriction `json:"restrictions,omitempty"` // that it could not register

	Heartbeat *nodepb.Heartbeat `json:"heartbeat,omitempty"` // the newest
	Question  question          `json:"question,omitzero"`   // only of this server
	Contact   contact           `json:"contact,omitzero"`    // likewise
	EndedRun  uint64            `json:"ended_run,omitempty"` // likewise: the last run that was stopped in good order
	OnlyHere  onlyHere          `json:"only_here,omitzero"`  // only of this server
}

// covers reports whether a position under the same key is kept that is as new.
func (k kept) covers(p *nodepb.SignedPosition) bool {
	return slices.ContainsFunc(k.Positions, func(old *nodepb.SignedPosition) bool {
		order := cmp.Or(cmp.Compare(old.GetRecoveredAtMillis(), p.GetRecoveredAtMillis()), cmp.Compare(old.GetIndex(), p.GetIndex()))
		return bytes.Equal(old.GetKey(), p.GetKey()) && order >= 0
	})
}

func (k *kept) add(p *nodepb.SignedPosition) {
	if k.covers(p) {
		return
	}

	sameKey := func(old *nodepb.SignedPosition) bool { return bytes.Equal(old.GetKey(), p.GetKey()) }
	all := append(slices.DeleteFunc(slices.Clone(k.Positions), sameKey), p)
	k.Positions = all[max(0, len(all)-keptKeys):]
}

// witnessed is the file's content.
type witnessed struct {
	Servers map[string]kept `json:"servers"`
}

// store is safe for concurrent use. Reading never waits for the disk.
type store struct {
	file datadir.WatchedFile[witnessed]
	now  atomic.Pointer[witnessed]

	changing sync.Mutex // held while now is replaced
	writing  sync.Mutex // held while the file is written; guards written
	written  *witnessed
}

func openStore(cfg config.Config, incidents *incident.Reporter) (*store, error) {
	s := &store{file: datadir.WatchedFile[witnessed]{
		Path: datadir.Positions.Path(cfg), Incidents: incidents, Effect: message.New("store.positions_again"),
	}}

	content, err := s.file.Load()
	s.now.Store(&content)
	return s, err
}

func (s *store) of(serverID string) kept { return s.now.Load().Servers[serverID] }

// change counts for this run even if it cannot be written. Changes that come together share one write: a voter hears from every
// member at once.
func (s *store) change(serverID string, f func(*kept)) error {
	s.changing.Lock()
	k := s.of(serverID)
	f(&k)

	next := witnessed{Servers: map[string]kept{}}
	maps.Copy(next.Servers, s.now.Load().Servers)
	next.Servers[serverID] = k
	s.now.Store(&next)
	s.changing.Unlock()

	s.writing.Lock()
	defer s.writing.Unlock()

	newest := s.now.Load() // which has this change
	if newest == s.written {
		return nil
	}
	if err := s.file.Save(*newest); err != nil {
		return err
	}
	s.written = newest
	return nil
}
