package retrieval

import (
	"context"
	"encoding/hex"
	"fmt"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
)

// Order signs which files of a record were destroyed with their items. The registered orders name no files, but the snapshot whose notes do.
// It also names the files that stay in because they have an earlier version of a destroyed item.
func (s ItemsServer) Order(ctx context.Context, req *nodepb.ItemOrderRequest) (*nodepb.ItemOrderReply, error) {
	rec, err := s.recordWithItems(ctx, req.GetNumber())
	if err != nil {
		return nil, err
	}
	return s.ItemOrder(ctx, rec)
}

// ItemOrder is [ItemsServer.Order] without a caller.
func (s *Service) ItemOrder(ctx context.Context, rec *registrypb.Record) (*nodepb.ItemOrderReply, error) {
	if !s.ledger.State().Keeps(s.cfg.Centre, rec) {
		return nil, fmt.Errorf("the items of record %s are at centre %s: %w", rec.GetNumber(), rec.GetAuthority(), rpc.ErrElsewhere)
	}
	if err := storage.NotDestroyed(rec); err != nil {
		return nil, err
	}
	order := &certificate.Order{Number: rec.GetNumber(), Position: rec.GetSeq(), Handovers: certificates.Handovers(s.ledger.State(), rec)}
	for _, v := range rec.GetItemVerdicts() {
		if at := v.GetDestroyedAtMillis(); at != 0 {
			order.Destructions = append(order.Destructions,
				certificate.Destruction{Appraisal: hex.EncodeToString(v.GetAppraisal()), At: registry.FormatTime(at), Items: v.GetOrdinals()})
		}
	}
	remnants, err := s.lists.Remnants(ctx, rec)
	if err != nil {
		return nil, err
	}
	if len(order.Destructions)+len(remnants.Files) == 0 {
		return nil, fmt.Errorf("no item of record %s was destroyed: %w", rec.GetNumber(), rpc.ErrState)
	}
	bag, err := s.repos.OpenReadableBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	destroyed, err := bag.Destroyed(ctx)
	if err != nil {
		return nil, err
	}
	reply, line := &nodepb.ItemOrderReply{}, 0
	err = bag.Each(ctx, digest.SHA256, func(_ []byte, _ digest.Digest, path string) {
		if line++; destroyed[path] {
			order.AddLine(line)
			reply.Files++
		} else if remnants.Files[path] {
			order.AddRemnant(line)
		}
	})
	if err != nil {
		return nil, filestore.Unreadable(err)
	}
	order.ManifestSHA256 = bag.Want.ManifestSHA256.Hex()
	signature, err := s.keys.SignNow(s.ledger.State(), func(origin string) []byte {
		order.Origin = origin
		return order.Statement()
	})
	if err != nil {
		return nil, fmt.Errorf("sign the order for record %s: %w", rec.GetNumber(), err)
	}
	reply.Order = order.Encode(signature)
	return reply, nil
}
