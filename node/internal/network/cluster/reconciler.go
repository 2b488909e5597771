package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// reconciler makes the Raft configuration what the registry says, while this node leads: members are added as non-voters, voters promoted
// once they are stable, those that were demoted or revoked let go. It removes nobody for being silent.
type reconciler struct {
	ledger     *ledger.Ledger
	raft       *consensus.Raft
	peers      *rpc.Peers
	divergence *divergence
	log        *slog.Logger
}

const reconcileEvery = time.Second

func (r *reconciler) job() job.Job {
	return job.Job{
		Name: "raft-membership", Delay: reconcileEvery, Every: reconcileEvery, Restless: true, When: r.raft.IsLeader,
		Failure: job.Warn("membership not reconciled"), Run: job.Plain(r.reconcile),
	}
}

func (r *reconciler) reconcile(ctx context.Context) error {
	members, err := r.ledger.State().AllMembers()
	if err != nil || len(members) == 0 {
		return err
	}
	health, err := r.raft.Health()
	if errors.Is(err, consensus.ErrNoHealth) {
		return nil // the next time
	}
	if err != nil {
		return err
	}
	have := map[string]consensus.MemberHealth{}
	for _, s := range health.Members {
		have[s.ID] = s
	}
	var absent []string
	for _, m := range members {
		if id := registry.MemberID(m); registry.Active(m) && have[id].ID == "" {
			absent = append(absent, id)
		}
	}
	joins, err := r.mayJoin(ctx, absent)
	failed := []error{err}
	for _, m := range members {
		s, in := have[registry.MemberID(m)]
		if registry.Active(m) && !in && !joins[registry.MemberID(m)] {
			continue
		}
		voters, err := r.settle(ctx, m, s, in, health)
		if err != nil {
			failed = append(failed, err)
		}
		if voters {
			break // health is that of the voters before
		}
	}
	return errors.Join(failed...)
}

// mayJoin returns which of the members may follow this leader with the state that they have: all, unless most voters were lost once and the
// network went on without what a member that was silent then may know. After that each has to answer first.
func (r *reconciler) mayJoin(ctx context.Context, ids []string) (map[string]bool, error) {
	may := make(map[string]bool, len(ids))
	if !r.raft.Forced() {
		for _, id := range ids {
			may[id] = true
		}
		return may, nil
	}
	for id, at := range PositionsOf(ctx, r.peers, ids) {
		if at.Err != nil {
			continue // once it answers
		}
		continues, err := r.raft.Continues(PlaceOf(at.PositionReply))
		if err != nil {
			return may, err
		}
		continues = continues || r.committedBefore(id, at.GetAppliedIndex())
		may[id] = continues
		if r.divergence.Refuse(id, !continues) {
			r.log.Error("a centre has a registry that the network went on without", "centre", id, "applied", at.GetAppliedIndex())
		}
	}
	return may, nil
}

// committedBefore reports whether the last recovery has checked a member's state. This log may begin too late to compare it.
func (r *reconciler) committedBefore(id string, applied uint64) bool {
	network, _ := r.ledger.State().Network() // one that cannot be read has no recovery
	return slices.ContainsFunc(network.GetRecoveries(), func(x *registrypb.NetworkRecovery) bool {
		c := x.GetContinuation()
		return x.GetAtMillis() == network.GetRecoveredAtMillis() && slices.Contains(c.GetFollowers(), id) && applied <= c.GetEndIndex()
	})
}

// settle makes of one member in Raft what it is in the registry. It returns whether it has touched the voters.
func (r *reconciler) settle(ctx context.Context, m *registrypb.Member, s consensus.MemberHealth, in bool, health *consensus.Health) (voters bool, err error) {
	id, votes := registry.MemberID(m), registry.Active(m) && m.GetVoter()
	switch {
	case in && s.Leader && (!votes || m.GetDrainingSinceMillis() != 0):
		_, err := handToHeir(ctx, r.raft, r.ledger.State(), health, r.log)
		if errors.Is(err, ErrNoHeir) && votes {
			return false, nil // it goes on until there is somebody
		}
		return !errors.Is(err, ErrNoHeir), err
	case in && s.Voter && !votes && !MajorityWithout(health, id):
		return false, fmt.Errorf("%s still votes: without it no majority of the voters would be healthy", id)
	case in && !registry.Active(m):
		r.log.Info("revoked member leaves Raft", "centre", id)
		return s.Voter, r.raft.Remove(ctx, id)
	case registry.Active(m) && !in:
		r.log.Info("member joins Raft", "centre", id)
		return false, r.raft.AddNonvoter(ctx, id)
	case votes && !s.Voter && s.Stable && s.CanVote:
		r.log.Info("member becomes a voter", "centre", id)
		return true, r.raft.AddVoter(ctx, id)
	case in && s.Voter && !votes:
		r.log.Info("voter becomes a non-voter", "centre", id)
		return true, r.raft.Demote(ctx, id)
	}
	return false, nil
}

// handToHeir hands leadership to the first heir that takes it: one may have failed since its health was measured.
func handToHeir(ctx context.Context, raft *consensus.Raft, state *registry.State, health *consensus.Health, log *slog.Logger) (string, error) {
	untried := &consensus.Health{Members: slices.Clone(health.Members)}
	var failed error
	for {
		next, err := Heir(state, untried)
		if err != nil {
			return "", cmp.Or(failed, err)
		}
		log.Info("leadership is handed over", "centre", next)
		if failed = raft.TransferLeadership(ctx, next); failed == nil {
			return next, nil
		}
		untried.Members = slices.DeleteFunc(untried.Members, func(m consensus.MemberHealth) bool { return m.ID == next })
	}
}

// Heir returns a voter that may lead in the present leader's place.
func Heir(state *registry.State, health *consensus.Health) (string, error) {
	for _, s := range health.Members {
		if s.Leader || !s.Voter || !s.Healthy {
			continue
		}
		m, err := state.MemberByServerID(s.ID)
		if err != nil {
			return "", err
		}
		if registry.Active(m) && m.GetVoter() && m.GetDrainingSinceMillis() == 0 {
			return s.ID, nil
		}
	}
	return "", ErrNoHeir
}

// ErrNoHeir means that no other voter can lead now.
var ErrNoHeir = errors.New("no other voter is healthy and stays: look at `dengbei network status`")

// MajorityWithout reports whether the healthy voters are a majority when one member votes no more.
func MajorityWithout(health *consensus.Health, id string) bool {
	voters, healthy := 0, 0
	for _, s := range health.Members {
		if !s.Voter || s.ID == id {
			continue
		}
		voters++
		if s.Healthy {
			healthy++
		}
	}
	return healthy > voters/2
}
