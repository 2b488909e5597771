package superior

import (
	"context"

	"dengbei/node/nodepb"
)

// Shares are this centre's shares. They know their holders, so no appointment is asked for.
type Shares interface {
	CollectFile(ctx context.Context, holder string) (*nodepb.ShareFile, error)
	TryAs(holder string, shares [][]byte) (*nodepb.TryShareReply, error)
	PresentAs(ctx context.Context, holder string, share []byte) (*nodepb.PresentReply, error)
}

// CollectShare implements [nodepb.DutiesServer].
func (s DutiesServer) CollectShare(ctx context.Context, req *nodepb.DutyRequest) (*nodepb.ShareFile, error) {
	return relay(ctx, s, req, "", nil, func(ctx context.Context, holder string) (*nodepb.ShareFile, error) {
		return s.Shares.CollectFile(ctx, holder)
	})
}

// TryShare implements [nodepb.DutiesServer].
func (s DutiesServer) TryShare(ctx context.Context, req *nodepb.TryLowerShareRequest) (*nodepb.TryShareReply, error) {
	return relay(ctx, s, req, "", nil, func(_ context.Context, holder string) (*nodepb.TryShareReply, error) {
		return s.Shares.TryAs(holder, req.GetShares())
	})
}

// PresentShare implements [nodepb.DutiesServer].
func (s DutiesServer) PresentShare(ctx context.Context, req *nodepb.PresentLowerShareRequest) (*nodepb.PresentReply, error) {
	return relay(ctx, s, req, "", nil, func(ctx context.Context, holder string) (*nodepb.PresentReply, error) {
		return s.Shares.PresentAs(ctx, holder, req.GetShare())
	})
}
