package offsite

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// ShortfallsServer answers the calls of the Shortfalls service.
type ShortfallsServer struct {
	nodepb.UnimplementedShortfallsServer
	*Service
}

// Measure implements [nodepb.ShortfallsServer].
func (s ShortfallsServer) Measure(ctx context.Context, _ *nodepb.MeasureShortfallRequest) (*nodepb.KnownShortfall, error) {
	a, err := s.measureShortfall(ctx)
	if err != nil {
		return nil, err
	}
	return a.view(), nil
}

// Acknowledge implements [nodepb.ShortfallsServer]. It replaces the last acknowledgement.
func (s ShortfallsServer) Acknowledge(ctx context.Context, req *nodepb.KnownShortfall) (*nodepb.AcknowledgeShortfallReply, error) {
	s.acknowledging.Lock()
	defer s.acknowledging.Unlock()
	a, err := s.confirmShortfall(ctx, req)
	if err != nil {
		return nil, err
	}

	a.Until = time.Now().UTC().AddDate(1, 0, 0)
	if err := s.acknowledgementFile().Save(a); err != nil {
		return nil, err
	}
	s.acknowledged.Store(&a)
	return &nodepb.AcknowledgeShortfallReply{UntilMillis: a.Until.UnixMilli()}, nil
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Shortfalls_Acknowledge_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.KnownShortfall) error {
		_, err := s.confirmShortfall(ctx, req)
		return err
	})}
}

// confirmShortfall measures again, so that officers accept neither more nor less than they were shown.
func (s *Service) confirmShortfall(ctx context.Context, seen *nodepb.KnownShortfall) (acknowledgement, error) {
	a, err := s.measureShortfall(ctx)
	if err == nil && !proto.Equal(seen, a.view()) {
		err = message.New("protection.changed").Wrap(rpc.ErrState)
	}
	return a, err
}

func (s *Service) measureShortfall(ctx context.Context) (a acknowledgement, _ error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return a, err
	}
	safety, err := s.Safety(ctx)
	if err != nil {
		return a, err
	}

	for _, r := range append(safety.GetRepositories(), safety.GetOutlook()) {
		if len(r.GetShortfalls()) == 0 {
			continue
		}
		x, refusal := classShortfallOf(r)
		if refusal != nil {
			return a, refusal.Wrap(rpc.ErrState)
		}
		if !slices.Contains(a.Classes, x) {
			a.Classes = append(a.Classes, x)
		}
	}

	if a.Network, err = s.networkSize(); err != nil {
		return a, err
	}
	if len(a.Classes) == 0 && a.Network.Voters == 0 {
		return a, message.New("protection.nothing_short").Wrap(rpc.ErrState)
	}
	return a, nil
}

func (a acknowledgement) view() *nodepb.KnownShortfall {
	v := &nodepb.KnownShortfall{Voters: a.Network.Voters, Members: a.Network.Members}
	for _, x := range a.Classes {
		v.Classes = append(v.Classes, &nodepb.ClassShortfall{
			Class: x.Class, Copies: x.Copies, CopiesWanted: x.CopiesWanted, Remote: x.Remote, RemoteWanted: x.RemoteWanted, SetsMissing: x.SetsMissing,
		})
	}
	return v
}
