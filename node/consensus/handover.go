package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// TransferLeadership hands leadership to serverID, or to any voter that takes it if serverID is empty. A voter that does not answer,
// cannot write or has diverged is never made leader.
func (r *Raft) TransferLeadership(ctx context.Context, serverID string) error {
	if r.isClosed() {
		return fmt.Errorf("transfer leadership: %w", ErrClosed)
	}
	heirs := []string{serverID}
	if serverID == "" {
		heirs = r.heirs()
	}
	var failed error
	for _, id := range heirs {
		err := r.transfer(ctx, id)
		if err == nil {
			return nil
		}
		failed = errors.Join(failed, fmt.Errorf("transfer leadership to %q: %w", id, err))
	}
	return cmp.Or(failed, errors.New("transfer leadership: there is no other voter"))
}

// heirs returns the other voters, the healthy ones first. Raft would choose by the length of the log alone, dead or alive.
func (r *Raft) heirs() []string {
	servers, _ := r.Servers() // none if Raft has stopped
	health, _ := r.Health()   // nil if it is not known
	var healthy, rest []string
	for _, s := range servers {
		switch {
		case !s.Voter || s.ID == r.cfg.ServerID:
		case health != nil && slices.ContainsFunc(health.Members, func(m MemberHealth) bool { return m.ID == s.ID && m.Healthy }):
			healthy = append(healthy, s.ID)
		default:
			rest = append(rest, s.ID)
		}
	}
	return append(healthy, rest...)
}

// transfer first asks whether the voter is there, for Raft takes no proposals while it tries. An unfit voter refuses by itself.
func (r *Raft) transfer(ctx context.Context, serverID string) error {
	id, address, term := raft.ServerID(serverID), raft.ServerAddress(serverID), r.Term()
	if !r.IsLeader() || r.Term() != term { // a heartbeat must carry a term in which this member has led
		return ErrNotLeader
	}
	if serverID == r.cfg.ServerID {
		return errors.New("it leads already")
	}
	patience, cancel := context.WithTimeout(ctx, r.cfg.Timing.Heartbeat)
	defer cancel()
	answer := make(chan bool, 1)
	go func() { answer <- r.heartbeat(id, address, term) }() // ends with the transport at the latest
	select {
	case confirmed := <-answer:
		if confirmed {
			return r.wait(ctx, r.raft.LeadershipTransferToServer(id, address))
		}
	case <-patience.Done():
	}
	return cmp.Or(ctx.Err(), errors.New("it does not answer, or cannot write"))
}
