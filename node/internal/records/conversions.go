package records

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/node/internal/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// A conversion (转换, 迁移) is a record of its own: it is inspected, decided on and registered like any other, and names the record whose content
// it has in other formats. That one stays as it is.

// maxConversions bounds how many conversions of a record are listed.
const maxConversions = 100

// conversions says what a record was converted from, and to, as far as the caller may know.
func (s *Service) conversions(ctx context.Context, rec *registrypb.Record, hidden *keyring.Hidden, v *nodepb.Record) error {
	if hidden == nil {
		return nil
	}
	v.Converts = hidden.Fields[keyring.SealedConverts]
	if rec.GetAuthority() != s.cfg.Centre {
		return nil
	}
	if rebuilding, _, err := s.catalogue.Rebuilding(ctx); err != nil || rebuilding {
		return err // the record itself comes from the state, and is shown without them
	}
	first := rec.GetSeq()
	rows, _, err := s.catalogue.List(ctx, catalogue.Filter{Converts: rec.GetNumber(), AfterSeq: &first, Limit: maxConversions})
	for _, row := range rows {
		v.Conversions = append(v.Conversions, row.Number)
	}
	return err
}

// KeptAsOriginal returns an error while a record has to stay, for a fault of its conversion may still show.
func (s *Service) KeptAsOriginal(rec *registrypb.Record) error {
	e, err := s.ledger.State().NewestEvent(rec.GetSeq(), life.Converted)
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if until := time.UnixMilli(e.GetAtMillis()).Add(s.cfg.KeepConverted); err == nil && until.After(time.Now()) {
		err = fmt.Errorf("record %s was converted, and stays as the original until %s (keep_converted): %w", rec.GetNumber(),
			registry.FormatTime(until.UnixMilli()), rpc.ErrState)
	}
	return err
}
