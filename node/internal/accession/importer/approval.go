package importer

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// checkApproval refuses to start a plan whose readings the second officer is not shown, or whose catalogues have changed.
func (s *Service) checkApproval(ctx context.Context, t *task, plan *importplan.Plan, req *nodepb.StartImportRequest) error {
	planned := plan.Summary()
	switch {
	case req.GetReadings() == nil && slices.ContainsFunc(planned.GetReadings().GetValues(), (*nodepb.ImportReading).GetMapped):
		return message.New("imports.readings_unseen").Wrap(rpc.ErrState) // a client of release 0.4 sends none
	case req.GetReadings() != nil && !proto.Equal(req.GetReadings(), planned.GetReadings()), !slices.Equal(req.GetToConfirm(), planned.GetToConfirm()):
		return errPlanChanged
	}

	if outdated := t.current().Outcome.Outdated; outdated != nil {
		return outdated.Wrap(rpc.ErrState)
	}
	cfg := s.c.Node.Current()
	err := new(importplan.CatalogueWatch).Check(ctx, &cfg, plan, 0)
	if outdated, ok := errors.AsType[importplan.OutdatedError](err); ok {
		return outdated.Message.Wrap(rpc.ErrState)
	} else if errors.Is(err, importplan.ErrAway) { // the run waits for the source, and compares the catalogues then
		return nil
	}
	return err
}

// copyCheckInterval is how often the catalogues are compared while a record is copied, which may last into the next night.
const copyCheckInterval = time.Minute

// checkCatalogues returns an error unless the catalogues were those of the plan within maxAge. A change also stops the import, durably.
func (r *run) checkCatalogues(ctx context.Context, maxAge time.Duration) error {
	cfg := r.c.Node.Current()
	err := r.catalogues.Check(ctx, &cfg, r.plan, maxAge)
	if outdated, ok := errors.AsType[importplan.OutdatedError](err); ok {
		return errors.Join(err, r.t.updateFor(ctx, func(st *state) { st.Outcome.Outdated = outdated.Message }))
	}
	return err
}
