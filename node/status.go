package node

import (
	"context"
	"errors"
	"strings"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func (n *Node) jobStatus() (all []*nodepb.JobStatus) {
	for _, s := range n.scheduler.Status() {
		j := &nodepb.JobStatus{
			Name: s.Name, Running: s.Running, Skipped: s.Skipped, Failures: s.Failures,
			LastSuccessMillis: call.MillisOf(s.LastSuccess), LastErrorMillis: call.MillisOf(s.LastFailure),
		}
		if s.LastError != nil {
			j.LastError = jobErrorText(s.LastError)
		}
		all = append(all, j)
	}
	return all
}

// jobErrorText cuts an error to a length at which those of all jobs fit into one reply.
func jobErrorText(err error) string {
	const maxBytes = 1000
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), maxBytes)], "?")
}

// replicaStatus fills in figures of one moment: centres are compared by them.
func replicaStatus(state *registry.State, s *nodepb.StatusReply, whole bool) error {
	view, err := state.View()
	if err != nil {
		return err
	}
	defer view.Close()
	s.AppliedIndex, s.LogSize = view.Applied(), view.Size()
	if s.Registrations, err = view.Registrations(); err != nil || !whole {
		return err
	}
	root, err := view.Root(s.GetLogSize())
	if err != nil {
		return err
	}
	cp, err := view.LatestCheckpoint()
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	chain, _ := view.Chain()
	s.LogRoot, s.StateChain, s.PublishedSize = root[:], chain[:], cp.GetSize()
	return nil
}

// Status says how this node is. What it holds and what is wrong with it is for its own people and those of the centres
// above.
func (s networkService) Status(ctx context.Context, _ *nodepb.StatusRequest) (*nodepb.StatusReply, error) {
	n := s.n
	state := n.ledger.State()
	reply := &nodepb.StatusReply{Network: n.network.GetNetwork(), ServerId: n.serverID, Code: n.cfg.Centre, Leader: n.raft.Leader(), Quorum: n.services.Cluster.HasQuorum()}
	code := rpc.CallerOf(ctx).Subject.Code
	whole := code == n.cfg.Centre || state.Divisions().Supervises(code, n.cfg.Centre)
	if successor := state.Closure(n.cfg.Centre).GetOffer().GetSuccessor(); successor != "" && successor == code {
		whole = true // it checks that no submission waits here
	}
	err := replicaStatus(state, reply, whole)
	if err != nil {
		return nil, err
	}
	if !whole {
		return reply, nil
	}
	caller := rpc.CallerOf(ctx) // the texts name records and accounts
	detailed := code == n.cfg.Centre && caller.Limits.None() && (caller.Session != "" || !caller.Subject.Officer())
	for _, a := range n.allAlarms(time.Now()) {
		if !detailed {
			a.Text = a.Kind.What("en")
		}
		reply.Alarms = append(reply.Alarms, a.Text)
	}
	if detailed {
		reply.Jobs, reply.Busy = n.jobStatus(), n.busy(ctx)
	}
	reply.Queues = n.services.Pipeline.Queues(time.Now())
	reply.VotersAcknowledgedUntilMillis = n.services.Offsite.VotersAcknowledgedUntil(time.Now())
	reply.LowerCentres = n.services.LowerCentres.Summary(time.Now())
	for _, q := range reply.GetQueues() {
		reply.WaitingSubmissions += uint64(q.GetWaiting())
	}
	if reply.Recovering, err = n.base.Repos.Recovering(); err != nil {
		return nil, err
	}
	for _, x := range n.base.Replicator.Status() {
		r, err := state.Repository(x.Repository)
		if err != nil {
			continue // a status may outlive an agreement
		}
		h := &nodepb.HoldingStatus{
			Repository: x.Repository, Owner: r.GetOwner(), Files: uint64(x.Files), Missing: uint64(x.Files - x.FilesDone),
			ReceiptedSequence: x.Sequence, RegisteredSequence: x.Target,
		}
		if x.LastError != nil {
			h.LastError = x.LastError.Error()
		}
		reply.Holdings = append(reply.Holdings, h)
	}
	return reply, nil
}
