package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// ConsultJob asks the other voters what they have signed, at every start. A disk that was put back to an earlier day looks like any other,
// and so does the first one of a centre that was enrolled again; a leader that forks the log would find a willing cosigner there.
func (s *Service) ConsultJob() job.Job {
	ask := func(ctx context.Context, ids []string) map[string]Position { return PositionsOf(ctx, s.peers, ids) }
	return job.Job{
		Name: "consult-voters", Once: true, Retry: job.Backoff{First: 200 * time.Millisecond, Max: 10 * time.Second},
		Failure: job.Log(slog.LevelDebug, "other centres not consulted yet"),
		Run: job.Plain(func(ctx context.Context) error {
			err := s.ConsultOnce(ctx, ask)
			if errors.Is(err, rpc.ErrDiverged) && ctx.Err() == nil { // each time: it comes back after it was acknowledged
				s.incidents.Raise(alarm.Diverged, message.New("log.diverged"), err)
			}
			return err
		}),
	}
}

// ConsultOnce asks the other voters through ask, and lets the cosigner sign if a majority has answered. What a member
// claims against this log only raises an alarm, since it proves nothing.
func (s *Service) ConsultOnce(ctx context.Context, ask func(context.Context, []string) map[string]Position) error {
	voters, others, err := s.witnessesOfTheLog()
	if err != nil {
		return err
	}
	var failures []error
	answers, voting := ask(ctx, append(voters, others...)), 1
	for _, id := range voters {
		if err := answers[id].Err; err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", id, err))
		} else {
			voting++
		}
	}
	if 2*voting <= len(voters)+1 {
		return fmt.Errorf("%d of %d other voters answer: %w", voting-1, len(voters), errors.Join(failures...))
	}
	// Whoever has signed something had it committed: now this replica has it too, or another log.
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	var signed []checkpoint.Promise
	for id, at := range answers {
		if at.Err != nil {
			continue
		}
		if err := Agrees(s.ledger.State(), at.PositionReply); errors.Is(err, rpc.ErrDiverged) {
			s.incidents.Raise(alarm.Diverged, message.New("witness.contradicts", "centre", id), err)
			continue
		} else if err != nil {
			return err
		}
		signed = append(signed, checkpoint.Promise{Size: at.GetCosignedSize(), Root: at.GetCosignedRoot()}, checkpoint.Promise{Size: at.GetPublishedSize(), Root: at.GetPublishedRoot()})
	}
	return s.cosigner.Learn(signed)
}

// witnessesOfTheLog lists the other voters that the registry here knows, and those that enrolment named: a forged registry would leave them
// out. After most voters were lost, until the first checkpoint, others are the members without a vote: they may know what only the lost ones
// have published.
func (s *Service) witnessesOfTheLog() (voters, others []string, err error) {
	state := s.ledger.State()
	network, err := state.Network()
	if err != nil {
		return nil, nil, err
	}
	published, err := state.LatestCheckpoint()
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, nil, err
	}
	recovered := network.GetRecoveredAtMillis()
	recovering := recovered != 0 && published.GetPublishedAtMillis() <= recovered
	members, err := state.Members()
	if err != nil {
		return nil, nil, err
	}
	for _, m := range members {
		switch id := registry.MemberID(m); {
		case id == s.serverID:
		case m.GetVoter():
			voters = append(voters, id)
		case recovering:
			others = append(others, id)
		}
	}
	for _, m := range s.network.GetMembers() {
		id := registry.MemberID(m)
		if _, err := state.MemberByServerID(id); m.GetVoter() && id != s.serverID && errors.Is(err, registry.ErrNotFound) {
			voters = append(voters, id)
		}
	}
	return voters, others, nil
}
