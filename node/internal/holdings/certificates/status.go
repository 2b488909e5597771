package certificates

import (
	"context"
	"fmt"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Status says whether a record counts. If it does not, the answer holds the file that proves it, rendered from the state: the
// same at every centre.
func (s *Server) Status(ctx context.Context, req *nodepb.ShowRecordRequest) (*nodepb.RecordStatus, error) {
	rec, err := s.Info.FindRecord(ctx, req)
	if err != nil {
		return nil, err
	}
	out := s.statusFor(rec, s.Ledger.State().Published(rec.GetSeq()))
	if out.Provisional, err = s.Corroboration.Provisional(rec); err != nil {
		return nil, err
	}
	if rec.GetEnded() == nil {
		return out, nil
	}
	out.File, err = StatusFile(s.Ledger.State(), rec)
	return out, err
}

// statusFor says how far a record got, given whether a published checkpoint covers it.
func (s *Server) statusFor(rec *registrypb.Record, published bool) *nodepb.RecordStatus {
	return &nodepb.RecordStatus{
		Number: rec.GetNumber(), State: recordinfo.PhaseName(recordinfo.StateReached(rec, published)), LogSize: s.Ledger.State().Size(),
		EndedAtMillis: rec.GetEnded().GetAtMillis(), Successor: rec.GetEnded().GetSuccessor(),
		Changes: recordinfo.StandingOf(rec).Events(rec.GetNumber()),
	}
}

// StatusFile renders the status file of a record that has ended.
func StatusFile(state *registry.State, rec *registrypb.Record) ([]byte, error) {
	ended := rec.GetEnded()
	cp, policy, err := checkpoint.CoveredBy(state, ended.GetSeq())
	if err != nil {
		return nil, fmt.Errorf("notice about record %s: %w", rec.GetNumber(), err)
	}
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	proof, err := state.ProveRecord(cp.GetSize(), ended.GetSeq())
	if err != nil {
		return nil, err
	}
	return certificate.BuildStatus(certificate.StatusInput{
		Policy: policy, Kind: tlog.LeafKind(ended.GetKind()), Values: registry.NoticeValues(network.GetOrigin(), rec), Seed: ended.GetSeed(),
		Hidden: ended.GetHidden(), Index: ended.GetSeq(), Hashes: proof, Checkpoint: cp.GetNote(),
	})
}
