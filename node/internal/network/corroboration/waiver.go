package corroboration

import (
	"context"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// suspendedAfter is a difference between the wall clock and the monotonic one that shows a machine to have been suspended.
const suspendedAfter = 2 * time.Minute

// isWaived is called with s.mu held. A snapshot that is resumed with its memory must not bring a waiver back.
func (s *Service) isWaived() bool {
	if s.waivedAt.IsZero() {
		return false
	}

	drift := time.Since(s.waivedAt.Round(0)) - time.Since(s.waivedAt)
	return drift.Abs() < suspendedAfter
}

// Server answers the calls of the Corroboration service.
type Server struct {
	nodepb.UnimplementedCorroborationServer
	*Service
}

// Preconditions returns what is checked before a second officer is asked.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Corroboration_Waive_FullMethodName: call.CheckOf(s.checkWaive)}
}

// checkWaive wants an outage, so that no waiver is given in advance.
func (s *Service) checkWaive(ctx context.Context, _ *nodepb.WaiveCorroborationRequest) error {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return err
	}
	others, err := s.others()
	if err != nil {
		return err
	}
	published, err := s.publishedSize()
	if err != nil {
		return err
	}

	if others.none() || s.longestShown(ctx, others.servers, published) >= published {
		return message.New("certificate.not_alone").Wrap(rpc.ErrState)
	}
	return ctx.Err()
}

// Waive implements [nodepb.CorroborationServer].
func (s Server) Waive(ctx context.Context, req *nodepb.WaiveCorroborationRequest) (*nodepb.WaiveCorroborationReply, error) {
	if err := s.checkWaive(ctx, req); err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.waivedAt = time.Now()
	s.waivers.Add(1)
	return &nodepb.WaiveCorroborationReply{}, nil
}
