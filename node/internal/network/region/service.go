// Package region lets a superior bring its centres into the network with one review: it invites them, and proposes who holds for whom.
//
// The superior makes the tokens, and registers only their hashes with its plan. They become invitations when the centre with the CA
// approves the plan, which the superior's own review does if it has the CA. A plan binds only the centres whose officers have reviewed
// it. Every other party accepts its agreements itself, whenever it has joined. The package stores nothing outside the registry.
package region

import (
	"context"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
)

// Config is what a [Service] works with.
type Config struct {
	Centre  string
	Serial  uint64 // of this enrolment
	Ledger  *ledger.Ledger
	Cluster *cluster.Service
}

// Service describes this centre's region, and decides on those of others where the CA is. It is safe for concurrent use.
type Service struct{ c Config }

// New returns the service.
func New(c Config) *Service { return &Service{c} }

// Server has the handlers of the gRPC service Regions.
type Server struct {
	nodepb.UnimplementedRegionsServer
	*Service
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Regions_Describe_FullMethodName: func(ctx context.Context, req proto.Message) error {
			return s.checkPlan(ctx, req.(*nodepb.DescribeRegionRequest).GetPlan())
		},
		nodepb.Regions_Approve_FullMethodName: call.CheckOf(s.checkApproval),
	}
}

// catchUp refuses an officer of another centre, and waits until this replica has all that is committed.
func (s *Service) catchUp(ctx context.Context) error {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return err
	}
	return s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)
}
