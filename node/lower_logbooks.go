package node

import (
	"context"
	"fmt"

	"google.golang.org/grpc"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// lowerLogbooksService hands the copies of lower centres' logbooks out to the officer of this centre who is their auditor.
type lowerLogbooksService struct {
	nodepb.UnimplementedLowerLogbooksServer
	n *Node
}

// List names no other holders, for she reads nowhere else.
func (s lowerLogbooksService) List(ctx context.Context, req *nodepb.ListLogbooksRequest) (*nodepb.ListLogbooksReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	return s.n.listLogbooks(func(id string) bool { return s.n.services.Superior.Audits(rpc.CallerOf(ctx).Subject, id) }, nil, req.GetAbout())
}

// Read implements [nodepb.LowerLogbooksServer].
func (s lowerLogbooksService) Read(req *nodepb.ReadLogbookRequest, stream grpc.ServerStreamingServer[nodepb.ReadLogbookReply]) error {
	if caller := rpc.CallerOf(stream.Context()).Subject; !s.n.services.Superior.Audits(caller, req.GetServerId()) {
		return fmt.Errorf("%s is not the appointed auditor of %.20q: %w", caller, req.GetServerId(), rpc.ErrDenied)
	}
	return s.n.sendLogbook(req.GetServerId(), req, stream)
}
