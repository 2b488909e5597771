package consensus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// Server is one member of the group.
type Server struct {
	ID    string
	Voter bool
}

// Bootstrap makes serverID the only voter of a new group; done once in a network's life, on its first node. It returns an error
// matching [ErrBootstrapped] if this node has a Raft state.
func (r *Raft) Bootstrap(serverID string) error {
	err := r.raft.BootstrapCluster(raft.Configuration{Servers: []raft.Server{
		{Suffrage: raft.Voter, ID: raft.ServerID(serverID), Address: raft.ServerAddress(serverID)},
	}}).Error()
	if errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("bootstrap: %w", ErrBootstrapped)
	}
	if err != nil {
		return fmt.Errorf("bootstrap: %w", err)
	}
	return nil
}

// AddNonvoter adds a member that replicates and does not vote. Repeating it changes nothing; a voter stays one.
func (r *Raft) AddNonvoter(ctx context.Context, serverID string) error {
	return r.change(ctx, "add non-voter", serverID, func(d time.Duration) raft.IndexFuture {
		return r.raft.AddNonvoter(raft.ServerID(serverID), raft.ServerAddress(serverID), 0, d)
	})
}

// AddVoter adds a voter, or promotes a non-voter, which should have caught up first.
func (r *Raft) AddVoter(ctx context.Context, serverID string) error {
	return r.change(ctx, "add voter", serverID, func(d time.Duration) raft.IndexFuture {
		return r.raft.AddVoter(raft.ServerID(serverID), raft.ServerAddress(serverID), 0, d)
	})
}

// Demote makes a voter a non-voter. Revoke its voter credential afterwards.
func (r *Raft) Demote(ctx context.Context, serverID string) error {
	return r.change(ctx, "demote", serverID, func(d time.Duration) raft.IndexFuture {
		return r.raft.DemoteVoter(raft.ServerID(serverID), 0, d)
	})
}

// Remove takes a member out of the group.
func (r *Raft) Remove(ctx context.Context, serverID string) error {
	return r.change(ctx, "remove", serverID, func(d time.Duration) raft.IndexFuture {
		return r.raft.RemoveServer(raft.ServerID(serverID), 0, d)
	})
}

// change runs a membership change on the leader. Its errors are Propose's, and Raft's own for a change that makes no sense, such as
// removing the last voter, which was not appended.
func (r *Raft) change(ctx context.Context, what, serverID string, do func(time.Duration) raft.IndexFuture) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if r.isClosed() {
		return fmt.Errorf("%s %s: %w", what, serverID, ErrClosed)
	}
	if err := r.wait(ctx, do(timeLeft(ctx))); err != nil {
		return fmt.Errorf("%s %s: %w", what, serverID, changeError(ctx, err))
	}
	return nil
}

func changeError(ctx context.Context, err error) error {
	for _, known := range []error{
		raft.ErrNotLeader, raft.ErrLeadershipTransferInProgress, raft.ErrEnqueueTimeout, raft.ErrLeadershipLost, raft.ErrRaftShutdown,
		context.Canceled, context.DeadlineExceeded,
	} {
		if errors.Is(err, known) {
			return proposeError(ctx, err)
		}
	}
	return err
}

// Servers returns the members as this node knows them, in Raft's order.
func (r *Raft) Servers() ([]Server, error) {
	f := r.raft.GetConfiguration()
	if err := f.Error(); err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	return serversOf(f.Configuration()), nil
}

// IsLeader reports whether this node believes that it leads; only [Raft.ReadIndex] asks the others.
func (r *Raft) IsLeader() bool { return r.raft.State() == raft.Leader && !r.resigned() }

// Leader returns the server ID of the leader as far as this node knows, or "".
func (r *Raft) Leader() string {
	_, id := r.raft.LeaderWithID()
	if string(id) == r.cfg.ServerID && r.resigned() {
		return ""
	}
	return string(id)
}

// AppliedIndex returns the last entry that the local state machine is done with.
func (r *Raft) AppliedIndex() uint64 { return r.fsm.applied() }

// CommitIndex returns the last entry this node knows to be committed.
func (r *Raft) CommitIndex() uint64 { return r.raft.CommitIndex() }

// Term returns the current term.
func (r *Raft) Term() uint64 { return r.raft.CurrentTerm() }

// LastContact returns when this node last heard from a leader; zero if never. On the leader it is now.
func (r *Raft) LastContact() time.Time {
	if r.IsLeader() {
		return time.Now()
	}
	return r.raft.LastContact()
}

// Snapshot takes a snapshot now and cuts the log. It returns an error matching [ErrNothingNew] if there is nothing to take.
func (r *Raft) Snapshot() error {
	err := r.raft.Snapshot().Error()
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return fmt.Errorf("snapshot: %w", ErrNothingNew)
	}
	if err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	return nil
}

// watchLeadership drains Raft's notices, on which its loop blocks.
func (r *Raft) watchLeadership(notify <-chan bool) {
	for {
		select {
		case leading := <-notify:
			r.cfg.Logger.Info("leadership of this node changed", "centre", r.cfg.ServerID, "leading", leading)
			if leading && r.overseer != nil {
				r.overseer.begin()
			}
		case <-r.stop:
			return
		}
	}
}
