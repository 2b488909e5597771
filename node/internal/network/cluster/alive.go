package cluster

import (
	"slices"
	"sync"
	"time"

	"dengbei/registry"
)

// Gossip's port may be closed, and a member that accepts no connection takes no part in it. So any contact shows that a member is alive.

// contacts is what this node has heard without gossip.
type contacts struct {
	mu       sync.Mutex           // guards the rest, held for an instant
	calledAt map[string]time.Time // by server ID
	silent   []string             // the members that do not answer the leader
	toldAt   time.Time            // by the leader
}

// NoteCall notes that a member has called this node.
func (s *Service) NoteCall(serverID string) {
	c := &s.contacts
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.calledAt == nil {
		c.calledAt = map[string]time.Time{}
	}
	c.calledAt[serverID] = time.Now()
}

func (c *contacts) noteSilent(serverIDs []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silent, c.toldAt = serverIDs, time.Now()
}

// Alive returns the server IDs of the other members that gossip, the leader or this node has heard from lately.
func (s *Service) Alive() (ids []string) {
	gossips := map[string]bool{}
	if s.gossip != nil { // a centre without ports has none
		for _, p := range s.gossip.Alive() {
			gossips[p.ServerID] = true
		}
	}
	members := s.members.Active()
	silent, isKnown := s.raft.Silent()
	servers, _ := s.raft.Servers() // a stopped Raft has none
	patience := s.raft.Patience()

	c := &s.contacts
	c.mu.Lock()
	defer c.mu.Unlock()
	if !isKnown && time.Since(c.toldAt) < patience {
		silent, isKnown = c.silent, true
	}
	if !isKnown { // without a leader, the witnesses call as seldom as the network is large
		patience += 2 * time.Duration(len(members)) * time.Second
	}

	answersLeader := map[string]bool{}
	for _, x := range servers {
		answersLeader[x.ID] = isKnown && !slices.Contains(silent, x.ID)
	}
	for _, m := range members {
		id := registry.MemberID(m)
		isAlive := gossips[id] || answersLeader[id] || time.Since(c.calledAt[id]) < patience
		if isAlive && id != s.serverID {
			ids = append(ids, id)
		}
	}
	return ids
}
