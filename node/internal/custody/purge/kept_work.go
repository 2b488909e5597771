package purge

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// A purge deletes a record's lists, so the registry keeps the work on its other items. The scans of one that was given up
// stay where they are, blocked until it comes in again.

// derivedBlockID returns the ID of the block that a scan or conversion, at some position, gets with that of its original.
func derivedBlockID(original *registrypb.Purge, seq uint64) []byte {
	id := sha256.Sum256(fmt.Appendf(nil, "dengbei/purge-conversion/v1 %x %d", original.GetBlock().GetId(), seq))
	return id[:]
}

// classify names items of a blocked or purged record as classified, or with none all of it. What was kept of them is blanked.
func (s *Service) classify(ctx context.Context, p *registrypb.Purge, ordinals []uint32) error {
	return s.proposeWork(ctx, p, &registrypb.KeepWork{Classified: ordinals, Whole: len(ordinals) == 0})
}

func (s *Service) proposeWork(ctx context.Context, p *registrypb.Purge, c *registrypb.KeepWork) error {
	c.Authority, c.Seq, c.Id = s.c.Node.Centre, p.GetBlock().GetSeq(), p.GetBlock().GetId()
	_, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_KeepWork{KeepWork: c}})
	return err
}

// keep registers the work on all items of a blocked record but the classified ones, which c names. It comes before the approval, and may
// be repeated.
func (s *Service) keep(ctx context.Context, p *registrypb.Purge, c *registrypb.KeepWork) error {
	rec, err := s.c.Ledger.State().BehindBlock(p.GetBlock().GetSeq())
	if err != nil {
		return err
	}
	all, errWork := s.c.Continuity.ToKeep(ctx, rec)
	scans, errScans := s.keptScans(rec)
	if err := errors.Join(errWork, errScans); err != nil {
		return err
	}

	classified, sizeBytes := c.GetClassified(), proto.Size(c)
	for _, ordinal := range slices.Sorted(maps.Keys(all)) {
		if slices.Contains(classified, uint32(ordinal)) || slices.Contains(rec.GetPassedOn(), uint32(ordinal)) {
			continue
		}
		x, err := s.seal(ordinal, all[ordinal], scans)
		if err != nil {
			return err
		}

		if sizeBytes += proto.Size(x); sizeBytes > registry.MaxCommandBytes/2 {
			if err := s.proposeWork(ctx, p, c); err != nil {
				return err
			}
			c, sizeBytes = &registrypb.KeepWork{}, proto.Size(x)
		}
		c.Items = append(c.Items, x)
	}
	return s.proposeWork(ctx, p, c)
}

// keptScans returns the scans of a record's items that could pass on to later versions.
func (s *Service) keptScans(rec *registrypb.Record) (all []registry.Scans, _ error) {
	lineage := s.c.Ledger.State().Lineage()
	for _, scans := range lineage.Scans(rec) {
		behind, err := s.c.Ledger.State().BehindBlock(scans.Record.GetSeq())
		if err != nil {
			return nil, err
		}
		if storage.NotDestroyed(behind) == nil && (behind.GetEnded() == nil || s.c.Records.IsCancelledWithImport(behind)) {
			all = append(all, scans)
		}
	}
	return all, lineage.Err()
}

// seal uses the oldest key that is not retired: the officers' shares are the likeliest to hold it.
func (s *Service) seal(ordinal int, kept itemlist.Kept, scans []registry.Scans) (*registrypb.KeptWork, error) {
	current, err := s.c.Keys.Current(s.c.Ledger.State())
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(kept)
	if err != nil {
		return nil, err
	}

	x := &registrypb.KeptWork{Ordinal: uint32(ordinal)}
	for _, some := range scans {
		if place := slices.Index(some.Items, ordinal) + 1; place > 0 && registry.ItemDestroyedAt(some.Record, place) == 0 {
			x.Scans = append(x.Scans, some.Record.GetSeq())
		}
	}
	x.Sealed, err = identity.Seal(text, current.Keys[len(current.Keys)-1].Recipient())
	return x, err
}

// spared says why a record of scans outlives the purge of its items.
type spared struct {
	kept     bool // it is blocked only with them, has no classified item, and is needed for another
	returned bool // one of these has come in again
	awaited  bool // one of these was given up, and has not
}

func (s *Service) spared(scans *registrypb.Record) (x spared, _ error) {
	if scans.GetScanOf() == nil || !registry.Blocked(scans) {
		return x, nil
	}
	state := s.c.Ledger.State()
	own, errOwn := state.Purge(scans.GetSeq())
	scanned, errScanned := state.RecordBySeq(scans.GetScanOf().GetSeq())
	if err := errors.Join(errOwn, errScanned); err != nil || own.GetApproval() != nil || len(own.GetClassified()) > 0 {
		return x, err
	}

	lineage, withItems := state.Lineage(), false
	versions := append(lineage.Related(scanned), scanned)
	for _, rec := range versions {
		at := slices.IndexFunc(lineage.Scans(rec), func(some registry.Scans) bool { return some.Record.GetSeq() == scans.GetSeq() })
		if at < 0 || !registry.Blocked(rec) {
			continue
		}
		p, errPurge := state.Purge(rec.GetSeq())
		entries, errEntries := state.KeptWork(rec.GetSeq())
		if err := errors.Join(errPurge, errEntries); err != nil {
			return spared{}, err
		}
		if s.followsNamedItems(p, versions) {
			continue
		}
		if hasClassified(lineage.Scans(rec)[at], p) {
			return spared{}, nil
		}

		withItems = withItems || bytes.Equal(own.GetBlock().GetId(), derivedBlockID(p, scans.GetSeq()))
		for _, entry := range entries {
			if slices.Contains(entry.GetScans(), scans.GetSeq()) {
				newest := lineage.Newest(registry.Version{Record: rec, Ordinal: int(entry.GetOrdinal())})
				isBack := !registry.Blocked(newest.Record)
				isAwaited := !isBack && slices.Contains(p.GetGivenUp(), entry.GetOrdinal())
				x.kept, x.returned, x.awaited = true, x.returned || isBack, x.awaited || isAwaited
			}
		}
	}
	if !withItems {
		return spared{}, lineage.Err()
	}
	return x, lineage.Err()
}

// followsNamedItems reports a block that a record has only for the classified items of one of some others, and on which nobody has
// decided. It names no item, and yet does not say that all are classified.
func (s *Service) followsNamedItems(p *registrypb.Purge, others []*registrypb.Record) bool {
	if p.GetApproval() != nil || len(p.GetClassified()) > 0 {
		return false
	}
	return slices.ContainsFunc(others, func(other *registrypb.Record) bool {
		original, _ := s.c.Ledger.State().Purge(other.GetSeq()) // most were never blocked
		return registry.KeepsWork(original) && bytes.Equal(p.GetBlock().GetId(), derivedBlockID(original, p.GetBlock().GetSeq()))
	})
}

func isClassified(p *registrypb.Purge, ordinal uint32) bool {
	return !registry.KeepsWork(p) || slices.Contains(p.GetClassified(), ordinal)
}

func hasClassified(scans registry.Scans, p *registrypb.Purge) bool {
	return slices.ContainsFunc(scans.Items, func(ordinal int) bool { return ordinal != 0 && isClassified(p, uint32(ordinal)) })
}

// countWork returns what the purge of a record will lose and keep, by the registry alone. p is nil before its block.
func (s *Service) countWork(rec *registrypb.Record, p *registrypb.Purge) (lost, kept *nodepb.StaffWork, _ error) {
	records, err := s.keptScans(rec)
	if err != nil {
		return nil, nil, err
	}
	corrected, appraised, err := s.workedOn(rec)
	if err != nil {
		return nil, nil, err
	}

	ifLost := map[bool]*nodepb.StaffWork{true: {}, false: {}}
	ifLost[!registry.KeepsWork(p)].RecordTerm = rec.GetKeepUntilMillis() != 0
	for ordinal := range corrected {
		ifLost[isClassified(p, ordinal)].Corrected++
	}
	for ordinal := range appraised {
		ifLost[isClassified(p, ordinal)].Appraised++
	}
	for _, scans := range records {
		for i, ordinal := range scans.Items {
			if ordinal != 0 && registry.ItemDestroyedAt(scans.Record, i+1) == 0 {
				ifLost[isClassified(p, uint32(ordinal))].Scans++
			}
		}
	}
	return ifLost[true], ifLost[false], nil
}

// workedOn returns the ordinals of a record's items that were corrected, and that were given a term, in this version or an earlier one.
func (s *Service) workedOn(rec *registrypb.Record) (corrected, appraised map[uint32]bool, _ error) {
	lineage := s.c.Ledger.State().Lineage()
	corrected, appraised = map[uint32]bool{}, map[uint32]bool{}

	for _, other := range append(lineage.Related(rec), rec) {
		note := func(items map[uint32]bool, ordinals []uint32) {
			for _, ordinal := range ordinals {
				v := registry.Version{Record: other, Ordinal: int(ordinal)}
				for _, x := range append(lineage.Later(v), v) {
					if x.Record.GetSeq() == rec.GetSeq() {
						items[uint32(x.Ordinal)] = true
					}
				}
			}
		}

		h, err := s.c.Lists.History(other.GetSeq())
		if err != nil {
			return nil, nil, err
		}
		for ordinal := range h.Corrected {
			note(corrected, []uint32{uint32(ordinal)})
		}
		for _, v := range other.GetItemVerdicts() {
			if v.GetKeepUntilMillis() != 0 {
				note(appraised, v.GetOrdinals())
			}
		}
	}
	return corrected, appraised, lineage.Err()
}
