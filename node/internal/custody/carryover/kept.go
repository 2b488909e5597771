package carryover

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
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// A purge deletes a record's lists, so the registry keeps the work on its other items. Their scans stay where they are, blocked.

// DerivedBlockID returns the ID of the block that a scan or conversion, at some position, gets with that of its original.
func DerivedBlockID(original *registrypb.Purge, seq uint64) []byte {
	id := sha256.Sum256(fmt.Appendf(nil, "dengbei/purge-conversion/v1 %x %d", original.GetBlock().GetId(), seq))
	return id[:]
}

// Classify names items of a blocked or purged record as classified, or with none all of it. What was kept of them is blanked.
func (s *Service) Classify(ctx context.Context, p *registrypb.Purge, ordinals []uint32) error {
	return s.propose(ctx, p, &registrypb.KeepWork{Classified: ordinals, Whole: len(ordinals) == 0})
}

func (s *Service) propose(ctx context.Context, p *registrypb.Purge, c *registrypb.KeepWork) error {
	c.Authority, c.Seq, c.Id = s.c.Centre, p.GetBlock().GetSeq(), p.GetBlock().GetId()
	_, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_KeepWork{KeepWork: c}})
	return err
}

// Keep registers the work on all items of a blocked record but the classified ones. It comes before the approval, and may be repeated.
func (s *Service) Keep(ctx context.Context, p *registrypb.Purge, classified []uint32) error {
	rec, err := s.c.Ledger.State().BehindBlock(p.GetBlock().GetSeq())
	if err != nil {
		return err
	}
	var all works
	if mayHaveWork(rec) {
		if all, err = s.worksOf(ctx, rec); err != nil {
			return err
		}
	}

	c, sizeBytes := &registrypb.KeepWork{Classified: classified}, 0
	for _, ordinal := range slices.Sorted(maps.Keys(all)) {
		if !all[ordinal].counts(rec, ordinal) || slices.Contains(classified, uint32(ordinal)) || slices.Contains(rec.GetPassedOn(), uint32(ordinal)) {
			continue
		}
		x, err := s.seal(ordinal, all[ordinal])
		if err != nil {
			return err
		}

		if sizeBytes += proto.Size(x); sizeBytes > registry.MaxCommandBytes/2 {
			if err := s.propose(ctx, p, c); err != nil {
				return err
			}
			c, sizeBytes = &registrypb.KeepWork{}, proto.Size(x)
		}
		c.Items = append(c.Items, x)
	}
	return s.propose(ctx, p, c)
}

// seal uses the oldest key that is not retired: the officers' shares are the likeliest to hold it.
func (s *Service) seal(ordinal int, w *work) (*registrypb.KeptWork, error) {
	current, err := s.c.Keys.Current(s.c.Ledger.State())
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(w)
	if err != nil {
		return nil, err
	}

	x := &registrypb.KeptWork{Ordinal: uint32(ordinal)}
	for _, place := range w.Scans {
		x.Scans = append(x.Scans, place.Seq)
	}
	x.Sealed, err = identity.Seal(text, current.Keys[len(current.Keys)-1].Recipient())
	return x, err
}

// kept returns what the purge of the record at a position keeps.
func (s *Service) kept(seq uint64) (works, error) {
	entries, err := s.c.Ledger.State().KeptWork(seq)
	all := works{}
	for _, x := range entries {
		if len(x.GetSealed()) == 0 {
			continue
		}

		w := &work{}
		text, err := s.c.Keys.Unseal(x.GetSealed())
		if err == nil {
			err = json.Unmarshal(text, w)
		}
		if err != nil {
			return nil, fmt.Errorf("open the work on item %d of the purged record at %d: %w", x.GetOrdinal(), seq, err)
		}
		all[int(x.GetOrdinal())] = w
	}
	return all, err
}

// Spares reports whether a record of scans is blocked only with its original, has no classified item, and is still needed for another.
func (s *Service) Spares(scans *registrypb.Record) (bool, error) {
	if scans.GetScanOf() == nil || !registry.Blocked(scans) {
		return false, nil
	}
	state := s.c.Ledger.State()
	own, errOwn := state.Purge(scans.GetSeq())
	original, errOriginal := state.Purge(scans.GetScanOf().GetSeq())
	if errors.Is(errOriginal, registry.ErrNotFound) {
		return false, nil
	} else if err := errors.Join(errOwn, errOriginal); err != nil {
		return false, err
	}

	withOriginal := bytes.Equal(own.GetBlock().GetId(), DerivedBlockID(original, scans.GetSeq()))
	if !withOriginal || own.GetApproval() != nil || len(own.GetClassified()) > 0 || hasClassified(scans, original) {
		return false, nil
	}
	entries, err := state.KeptWork(scans.GetScanOf().GetSeq())
	return slices.ContainsFunc(entries, func(x *registrypb.KeptWork) bool { return slices.Contains(x.GetScans(), scans.GetSeq()) }), err
}

func isClassified(p *registrypb.Purge, ordinal uint32) bool {
	return !registry.KeepsWork(p) || slices.Contains(p.GetClassified(), ordinal)
}

func hasClassified(scans *registrypb.Record, p *registrypb.Purge) bool {
	return slices.ContainsFunc(scans.GetScanOf().GetOrdinals(), func(ordinal uint32) bool { return isClassified(p, ordinal) })
}

// Count returns what the purge of a record will lose and keep, by the registry alone. p is nil before its block.
func (s *Service) Count(rec *registrypb.Record, p *registrypb.Purge) (lost, kept *nodepb.StaffWork, _ error) {
	lists, errLists := s.c.Ledger.State().CorrectionsOf(rec.GetSeq())
	records, errScans := s.scanRecords(rec)
	if err := errors.Join(errLists, errScans); err != nil {
		return nil, nil, err
	}

	var corrected, appraised []uint32
	for _, list := range lists {
		corrected = append(corrected, list.GetItems()...)
	}
	for _, v := range rec.GetItemVerdicts() {
		if v.GetKeepUntilMillis() != 0 {
			appraised = append(appraised, v.GetOrdinals()...)
		}
	}

	ifLost := map[bool]*nodepb.StaffWork{true: {}, false: {}}
	ifLost[!registry.KeepsWork(p)].RecordTerm = rec.GetKeepUntilMillis() != 0
	for _, ordinal := range slices.Compact(slices.Sorted(slices.Values(corrected))) {
		ifLost[isClassified(p, ordinal)].Corrected++
	}
	for _, ordinal := range slices.Compact(slices.Sorted(slices.Values(appraised))) {
		ifLost[isClassified(p, ordinal)].Appraised++
	}
	for _, scans := range records {
		ifLost[hasClassified(scans, p)].Scans += uint32(len(scans.GetScanOf().GetOrdinals()) - len(registry.DestroyedItems(scans)))
	}
	return ifLost[true], ifLost[false], nil
}
