package records

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/item"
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
	if !s.c.Ledger.State().Keeps(s.c.Node.Centre, rec) {
		return nil
	}
	if rebuilding, _, err := s.c.Catalogue.Rebuilding(ctx); err != nil || rebuilding {
		return err // the record itself comes from the state, and is shown without them
	}
	first := rec.GetSeq()
	rows, _, err := s.c.Catalogue.List(ctx, catalogue.Filter{Converts: rec.GetNumber(), AfterSeq: &first, Limit: maxConversions})
	for _, row := range rows {
		v.Conversions = append(v.Conversions, row.Number)
	}
	return err
}

// KeptAsOriginal returns an error while a record has to stay, for a fault of its conversion may still show.
func (s *Service) KeptAsOriginal(rec *registrypb.Record) error {
	e, err := s.c.Ledger.State().NewestEvent(rec.GetSeq(), life.Converted)
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if until := time.UnixMilli(e.GetAtMillis()).Add(s.c.Node.Current().KeepConverted); err == nil && until.After(time.Now()) {
		err = fmt.Errorf("record %s was converted, and stays as the original until %s (keep_converted): %w", rec.GetNumber(),
			registry.FormatTime(until.UnixMilli()), rpc.ErrState)
	}
	return err
}

// CatalogueCurrent returns nil once the catalogue knows every record: one that it lacks may be a conversion.
func (s *Service) CatalogueCurrent(ctx context.Context) error {
	size := s.c.Ledger.State().Size()
	if err := s.AwaitCatalogue(ctx, size); err != nil {
		return err
	}
	watermark, err := s.c.Catalogue.Watermark(ctx)
	if err == nil && watermark < size {
		err = fmt.Errorf("the catalogue has read %d of %d entries: %w", watermark, size, registry.ErrRebuilding)
	}
	return err
}

// ConversionsOf returns every record that has the content of a record in other formats, oldest first, also those that have ended.
func (s *Service) ConversionsOf(ctx context.Context, rec *registrypb.Record) (all []catalogue.Row, err error) {
	const page = 1000
	for after := rec.GetSeq(); ; after = all[len(all)-1].Seq {
		rows, _, err := s.c.Catalogue.List(ctx, catalogue.Filter{Converts: rec.GetNumber(), AfterSeq: &after, Limit: page})
		if all = append(all, rows...); err != nil || len(rows) < page {
			return all, err
		}
	}
}

// ConversionRecords returns the conversions of a record and of its new scans.
func (s *Service) ConversionRecords(ctx context.Context, rec *registrypb.Record) (all []*registrypb.Record, _ error) {
	lineage := s.c.Ledger.State().Lineage()
	var scans []*registrypb.Record
	for _, x := range lineage.Scans(rec) {
		scans = append(scans, x.Record)
	}
	if err := lineage.Err(); err != nil {
		return nil, err
	}

	for _, source := range append(scans, rec) {
		rows, err := s.ConversionsOf(ctx, source)
		for i := 0; i < len(rows) && err == nil; i++ {
			var conversion *registrypb.Record
			conversion, err = s.c.Ledger.State().RecordBySeq(rows[i].Seq)
			all = append(all, conversion)
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// ItemConversions returns the records in force that this centre has converted an item to.
func (s *Service) ItemConversions(ctx context.Context, id item.ID) ([]catalogue.Row, error) {
	rows, _, err := s.c.Catalogue.List(ctx, catalogue.Filter{Authorities: s.c.Ledger.State().Kept(s.c.Node.Centre), Batch: recordinfo.ConversionBatch(id), Ended: catalogue.InForce})
	return rows, err
}

// AddConversions says what an item of one of this centre's records was converted from, and what it and its scans were converted to, as far
// as the caller may know.
func (s *Service) AddConversions(ctx context.Context, c *itemlist.Current, v *nodepb.Item) error {
	hidden, _ := s.c.Keys.OpenHidden(c.Record.GetContent().GetSealed()) // its list was read with the same keys
	source, err := s.SourceOf(hidden.Fields[keyring.HiddenBatch])
	if err != nil {
		return err
	}
	if source != nil {
		v.Converts = source.Item.String()
	}

	if rebuilding, _, err := s.c.Catalogue.Rebuilding(ctx); err != nil || rebuilding {
		return err
	}
	for _, r := range c.Renditions {
		if err := s.addConversionsOf(ctx, r, v); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) addConversionsOf(ctx context.Context, r itemlist.Rendition, v *nodepb.Item) error {
	rows, err := s.ItemConversions(ctx, r.ID)
	for _, row := range rows {
		if converted, err := s.c.Ledger.State().RecordBySeq(row.Seq); err == nil && s.RecordWithin(ctx, converted) {
			differs, err := recordinfo.ConversionDiffers(s.c.Ledger.State(), row.Seq)
			if err != nil {
				return err
			}
			v.Conversions = append(v.Conversions, &nodepb.ItemConversion{
				Record: row.Number, Files: row.Files, SizeBytes: row.Bytes, RegisteredAtMillis: row.RegisteredAt, ConversionDiffers: differs,
				Replaced: s.c.Lists.Outdates(ctx, r, converted),
			})
		}
	}
	return err
}

// DifferingConversions returns the numbers of those among some records for which [ConversionDiffers] holds, as many as fit into a reply.
func (s *Service) DifferingConversions(seqs []uint64) (numbers []string, _ error) {
	const maxNumbers = 100_000
	state := s.c.Ledger.State()
	for _, seq := range seqs {
		differs, err := recordinfo.ConversionDiffers(state, seq)
		if differs && len(numbers) < maxNumbers {
			var rec *registrypb.Record
			rec, err = state.RecordBySeq(seq)
			numbers = append(numbers, rec.GetNumber())
		}
		if err != nil {
			return nil, err
		}
	}
	return numbers, nil
}
