package purge

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// What the centre has converted from a record has that record's titles and content, and nothing else. So every step of a purge is taken for
// these conversions too, and for new scans of its items. Each has a purge of its own, whose ID follows from that of the original.

func conversionBlockID(original *registrypb.Purge, seq uint64) []byte {
	id := sha256.Sum256(fmt.Appendf(nil, "dengbei/purge-conversion/v1 %x %d", original.GetBlock().GetId(), seq))
	return id[:]
}

// blockConversions blocks those of a record that is blocked, and so gets no further ones. It may be repeated.
func (s *Service) blockConversions(ctx context.Context, rec *registrypb.Record) error {
	_, p, err := s.find(ctx, rec.GetNumber())
	if err != nil {
		return err
	}
	behind := s.c.Records.CatalogueCurrent(ctx)
	derived, err := s.derivedFrom(ctx, rec)
	if err := errors.Join(behind, err); err != nil {
		return fmt.Errorf("record %s is blocked, and its conversions are not: repeat this: %w", rec.GetNumber(), err)
	}

	var commands []*registrypb.Command
	for _, other := range derived {
		reason := fmt.Sprintf("原件 %s 的转换件 (converted from %[1]s)", rec.GetNumber())
		if other.GetScanOf() != nil {
			reason = fmt.Sprintf("原件 %s 的新扫描件 (new scans of %[1]s)", rec.GetNumber())
		}
		c, err := s.block(ctx, other, reason)
		if err != nil {
			return err
		}
		c.Id = conversionBlockID(p, other.GetSeq())
		commands = append(commands, &registrypb.Command{Kind: &registrypb.Command_BlockRecord{BlockRecord: c}})
	}
	return s.proposeAll(ctx, commands)
}

// derivedFrom returns a record's new scans, and the centre's conversions of it and of those, as far as they are not blocked yet.
func (s *Service) derivedFrom(ctx context.Context, rec *registrypb.Record) (derived []*registrypb.Record, _ error) {
	scans, err := recordinfo.ScanRecords(s.c.Ledger.State(), rec)
	if err != nil {
		return nil, err
	}

	for _, original := range append(scans, rec) {
		if original != rec && !registry.Blocked(original) {
			derived = append(derived, original)
		}
		rows, err := s.c.Records.ConversionsOf(ctx, original)
		if err != nil {
			return nil, err
		}

		for _, row := range rows {
			converted, err := s.c.Ledger.State().RecordBySeq(row.Seq)
			if err != nil {
				return nil, err
			}
			hidden, _ := s.c.Keys.OpenHidden(converted.GetContent().GetSealed()) // it has nothing sealed if it is blocked already
			if _, own := recordinfo.ConvertedItem(hidden.Fields[keyring.HiddenBatch]); own {
				derived = append(derived, converted)
			}
		}
	}
	return derived, nil
}

// decideConversions approves the purges of a record's conversions, or with a reason ends their blocks. One under a hold stays blocked.
func (s *Service) decideConversions(ctx context.Context, original *registrypb.Purge, unblock string) error {
	state := s.c.Ledger.State()
	purges, err := state.Purges()
	if err != nil {
		return err
	}
	var commands []*registrypb.Command
	for _, p := range purges {
		seq := p.GetBlock().GetSeq()
		if !bytes.Equal(p.GetBlock().GetId(), conversionBlockID(original, seq)) || p.GetPurgedAtMillis() != 0 {
			continue
		}
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return err
		}
		c, err := s.decision(ctx, p, unblock)
		if err != nil {
			return err
		}
		c.Unblock = unblock != ""
		if registry.Blocked(rec) && (c.Unblock || !registry.Held(rec) && !bytes.Equal(c.GetOfficer(), p.GetBlock().GetBlockedBy())) {
			commands = append(commands, &registrypb.Command{Kind: &registrypb.Command_DecidePurge{DecidePurge: c}})
		}
	}
	return s.proposeAll(ctx, commands)
}

func (s *Service) proposeAll(ctx context.Context, commands []*registrypb.Command) error {
	for some := range slices.Chunk(commands, 64) {
		outcomes, err := s.c.Ledger.Propose(ctx, some...)
		for _, o := range outcomes {
			err = errors.Join(err, ledger.OutcomeError(o))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
