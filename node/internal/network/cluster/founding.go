package cluster

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/consensus"
	"dengbei/node/internal/host/job"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// FoundingJob writes the first command of a new network's log, on the node that founds it. bootstrap makes this node the first voter.
func (s *Service) FoundingJob(bootstrap func(serverID string) error) job.Job {
	b, unreadable := os.ReadFile(FoundingPath(s.cfg))
	if errors.Is(unreadable, fs.ErrNotExist) {
		return job.Job{}
	}
	command := &registrypb.FoundNetwork{}
	if unreadable == nil {
		unreadable = proto.Unmarshal(b, command)
	}
	const soon = 200 * time.Millisecond
	bootstrapped := false
	return job.Job{
		Name: "founding", Once: true, Retry: job.Backoff{First: soon, Max: 10 * time.Second},
		Failure: job.Alarm(alarm.Failure, message.New("network.not_founded")),
		Run: func(ctx context.Context) (time.Duration, error) {
			if unreadable != nil {
				s.incidents.Raise(alarm.Failure, message.New("network.founding_unreadable"), unreadable)
				return 0, job.Final(unreadable)
			}
			if !bootstrapped {
				if err := bootstrap(s.serverID); err != nil && !errors.Is(err, consensus.ErrBootstrapped) {
					return 0, err
				}
				bootstrapped = true
			}
			_, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_FoundNetwork{FoundNetwork: command}})
			if err != nil && !errors.Is(err, registry.ErrFounded) {
				return soon, job.Handled(err) // expected until this node has won its first election
			}
			if err := os.Remove(FoundingPath(s.cfg)); err != nil {
				s.log.Warn("founding file stays", "err", err)
			}
			s.log.Info("network founded", "centre", s.serverID)
			return 0, nil
		},
	}
}
