package ingest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// forgotten reports whether a submission that this centre has registered is unknown to the registry. It can be so after most voters were
// lost, if the centre from which the network went on had not heard of it, and nobody else answered who had.
func (s *Service) forgotten(id digest.Digest) (bool, error) {
	state := s.ledger.State()
	network, err := state.Network()
	if errors.Is(err, registry.ErrNotFound) || err == nil && network.GetRecoveredAtMillis() == 0 {
		return false, nil // a replica that is behind
	}
	if err != nil {
		return false, err
	}

	if _, err = state.Outcome(s.cfg.Centre, id.Bytes()); !errors.Is(err, registry.ErrNotFound) {
		return false, err
	}
	return true, nil
}

// namedForgotten are told by name; there are few, those of the last moments before the loss.
const namedForgotten = 20

// TellForgotten raises an alarm with what the registry has forgotten of this centre, once after each recovery of the network that it has not
// looked at, and returns the time of the newest it has.
func (s *Service) TellForgotten(ctx context.Context, looked int64) (int64, error) {
	network, err := s.ledger.State().Network()
	if errors.Is(err, registry.ErrNotFound) || err == nil && network.GetRecoveredAtMillis() == looked {
		return looked, nil
	}
	if err == nil {
		err = s.ledger.Await(ctx, nodepb.ReadLevel_LEADER) // a replica that is behind does not know either
	}
	if err != nil {
		return looked, err
	}
	var named []string
	count := 0
	for _, sub := range s.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Registered}}) {
		gone, err := s.forgotten(sub.ID)
		if err != nil {
			return looked, err
		}
		if !gone {
			continue
		}
		if count++; count <= namedForgotten {
			named = append(named, fmt.Sprintf("%s of %s", sub.ID.Hex(), sub.Registrant))
		}
	}
	if count > 0 {
		s.incidents.Raise(alarm.Lost, message.New("registry.registrations_lost"),
			fmt.Errorf("%w: %w; %w", message.New("registry.lost_submissions", "n", fmt.Sprint(count), "list", strings.Join(named, ", ")),
				message.New("registry.numbers_void"), message.New("registry.submit_again")))
	}
	return network.GetRecoveredAtMillis(), nil
}

// forgottenJob compares this centre's registrations with the registry after each recovery of the network.
func (s *Service) forgottenJob() job.Job {
	var looked int64
	return job.Job{
		Name: "lost-registrations", Every: time.Minute, Failure: job.Log(slog.LevelInfo, "registrations are not compared with the registry yet"),
		Run: job.Plain(func(ctx context.Context) (err error) {
			looked, err = s.TellForgotten(ctx, looked)
			return err
		}),
	}
}
