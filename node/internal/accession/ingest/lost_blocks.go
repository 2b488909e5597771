package ingest

import (
	"context"
	"errors"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// MayDescribe is [Service.NotBlocked], and also refuses a unit while a recovery may have lost the block of one of the records.
func (s *Service) MayDescribe(ctx context.Context, id digest.Digest) error {
	if err := s.NotBlocked(id); err != nil {
		return err
	}
	return s.checkLostBlock(ctx, id)
}

func (s *Service) checkLostBlock(ctx context.Context, id digest.Digest) error {
	if !rpc.CallerOf(ctx).Subject.Has(identity.Registrant) || s.ledger.CheckDecisions(s.cfg.Centre) == nil {
		return nil
	}

	records, err := recordinfo.RecordsOf(s.ledger.State(), s.cfg.Centre, id)
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return s.ledger.CheckRecord(s.cfg.Centre, records[0])
}

// viewFor leaves out the title as a block would, where one may be lost. The unit still learns how far its submission is.
func (s *Service) viewFor(ctx context.Context, id digest.Digest) (*nodepb.Submission, error) {
	v, err := s.view(id)
	if err == nil && s.checkLostBlock(ctx, id) != nil {
		v.Title = ""
	}
	return v, err
}
