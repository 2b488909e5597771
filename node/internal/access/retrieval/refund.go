package retrieval

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// keysAreBack refuses a restore before it is registered, if the recovery has yet to bring back the keys for its first record.
func (s *Service) keysAreBack(ctx context.Context, found *selection) error {
	if len(found.records) == 0 {
		return nil
	}
	rec, err := s.ledger.State().RecordBySeq(found.records[0])
	if err != nil {
		return err
	}
	if _, err := s.repos.Readable(ctx, rec.GetRepository()); errors.Is(err, rpc.ErrRecovering) {
		return err
	}
	return nil
}

// isFailure tells what the centre could not deliver from what it must not.
func isFailure(why error) bool {
	return !errors.Is(why, rpc.ErrDenied) && !errors.Is(why, registry.ErrItemDestroyed) && !errors.Is(why, registry.ErrDestroyed) &&
		!errors.Is(why, registry.ErrBlocked)
}

// refund keeps a restore that has failed at this centre from counting against its request.
func (s *Service) refund(ctx context.Context, r *registrypb.Restore) {
	if len(r.GetUse()) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
	defer cancel()
	c := &registrypb.RefundRestore{Centre: r.GetCentre(), Id: r.GetId()}
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RefundRestore{RefundRestore: c}}); err != nil {
		s.log.Warn("a failed restore still counts against its request", "err", err)
	}
}

// countAgain returns r, or a new restore in the place of a refunded one: continuing that would cost nothing.
func (s *Service) countAgain(ctx context.Context, r *registrypb.Restore, g *grant) (*registrypb.Restore, error) {
	if g.use == nil {
		return r, nil
	}
	refunds, err := s.ledger.State().Refunds(g.use.Use)
	if !slices.ContainsFunc(refunds, func(x *registrypb.RefundRestore) bool { return bytes.Equal(x.GetId(), r.GetId()) }) {
		return r, err
	}
	r = proto.CloneOf(r)
	r.Id, r.BeganAtMillis = ledger.NewDatedID(time.Now()), time.Now().UnixMilli()
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutRestore{PutRestore: r}})
	return r, err
}
