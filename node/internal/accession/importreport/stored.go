package importreport

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/papers/reconciliation"
	"dengbei/registry/registrypb"
)

// Store registers the signed report of a finished import, unless its two sides differ: a new plan may still explain that.
func (s Signer) Store(ctx context.Context, finished *nodepb.ImportStatus, signed []byte) error {
	report, err := reconciliation.Parse(signed)
	if err != nil || report.Verdict() != reconciliation.Agrees {
		return err
	}

	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write(signed); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}

	readers, err := keyring.Readers(s.Ledger.State(), s.Centre)
	if err != nil {
		return err
	}
	stored := &registrypb.ImportReport{Centre: s.Centre, Import: finished.GetId(), EndedAtMillis: finished.GetEndedAtMillis()}
	if stored.Sealed, err = identity.Seal(packed.Bytes(), readers...); err != nil {
		return err
	}

	_, err = s.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutImportReport{PutImportReport: stored}})
	return err
}

// Stored returns the registered report of a finished import. It returns nil if there is none, or if a later run or answer has changed the sums.
func (s Signer) Stored(finished *nodepb.ImportStatus) ([]byte, error) {
	stored, err := s.Ledger.State().ImportReport(s.Centre, finished.GetId())
	if errors.Is(err, registry.ErrNotFound) {
		return nil, nil
	}
	if err != nil || stored.GetEndedAtMillis() != finished.GetEndedAtMillis() {
		return nil, err
	}

	packed, err := s.Keys.Unseal(stored.GetSealed())
	if err != nil { // a recovery with old shares lacks the key, and the plan can still give a new report
		return nil, nil
	}
	signed, err := unpack(packed)
	if err != nil {
		return nil, fmt.Errorf("open the report of import %s: %w", finished.GetId(), err)
	}
	report, err := reconciliation.Parse(signed)
	if err != nil {
		return nil, err
	}

	now := sourceOf(Figures{Status: finished})
	ofSource := slices.DeleteFunc(report.Problems, func(p reconciliation.Problem) bool { return p.Kind == reconciliation.KindDamaged })
	if report.Source != now.Source || !slices.Equal(ofSource, now.Problems) {
		return nil, nil
	}
	return signed, nil
}

func unpack(packed []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(r, reconciliation.MaxSize+1))
}
