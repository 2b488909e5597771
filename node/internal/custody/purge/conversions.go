package purge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// What the centre has converted from a record has that record's titles and content, and nothing else. So every step of a purge is taken for
// these conversions too, and for new scans of its items. Each has a purge of its own, whose ID follows from that of the original.
// A unit's conversion may have other content, so it is only blocked with its original, and officers decide on its purge. The same
// goes for a cancelled import of the same items, and for a record with other versions of them.

// blockConversions blocks those of a record that is blocked, and so gets no further ones. It may be repeated. versions are further
// records to block with it.
func (s *Service) blockConversions(ctx context.Context, rec *registrypb.Record, versions ...*registrypb.Record) error {
	_, p, err := s.find(ctx, rec.GetNumber())
	if err != nil {
		return err
	}
	behind := s.c.Records.CatalogueCurrent(ctx)
	derived, err := s.derivedFrom(ctx, rec)
	if err := errors.Join(behind, err); err != nil {
		return fmt.Errorf("record %s is blocked, and its conversions are not: repeat this: %w", rec.GetNumber(), err)
	}

	var blocks []registry.Restriction
	isVersion := func(r *registrypb.Record) bool {
		return slices.ContainsFunc(versions, func(v *registrypb.Record) bool { return v.GetSeq() == r.GetSeq() })
	}
	for _, other := range slices.Concat(slices.DeleteFunc(derived, isVersion), versions) {
		reason := fmt.Sprintf("原件 %s 的转换件 (converted from %[1]s)", rec.GetNumber())
		if other.GetScanOf() != nil && rec.GetScanOf() != nil {
			reason = fmt.Sprintf("可能含有 %s 的页 (may have pages of %[1]s)", rec.GetNumber())
		} else if other.GetScanOf() != nil {
			reason = fmt.Sprintf("原件 %s 的新扫描件 (new scans of %[1]s)", rec.GetNumber())
		} else if isVersion(other) {
			reason = fmt.Sprintf("含 %s 中的件的其他版本 (other versions of items of %[1]s)", rec.GetNumber())
		} else if other.GetSeq() < rec.GetSeq() {
			reason = fmt.Sprintf("%s 的原登记 (cancelled registration of items of %[1]s)", rec.GetNumber())
		}
		c, err := s.block(ctx, other, reason)
		if err != nil {
			return err
		}
		c.Id = derivedBlockID(p, other.GetSeq())
		blocks = append(blocks, restrictionOf(other, c))
	}
	if err := s.c.Ledger.Restrict(ctx, blocks...); err != nil {
		return err
	}

	blocked, err := s.blockedWith(p)
	for _, b := range blocked {
		if b.separate { // it may have scans and conversions itself
			err = errors.Join(err, s.blockConversions(ctx, b.record))
		}
	}
	return err
}

// blockRelatives is [Service.blockConversions] with the other versions of a record's classified items, or of all its items if none is
// named. A version that came after the block was inspected against it.
func (s *Service) blockRelatives(ctx context.Context, rec *registrypb.Record) error {
	rec, p, err := s.find(ctx, rec.GetNumber())
	if err != nil {
		return err
	}

	state := s.c.Ledger.State()
	lineage := state.Lineage()
	classified := []registry.Version{{Record: rec}}
	if registry.KeepsWork(p) {
		classified = nil
		for _, ordinal := range p.GetClassified() {
			classified = append(classified, registry.Version{Record: rec, Ordinal: int(ordinal)})
		}
	}

	found := map[uint64]*registrypb.Record{}
	for _, v := range classified {
		repeating, err := mayRepeat(state, lineage, v)
		if err != nil {
			return err
		}
		for _, r := range repeating {
			isSince := r.GetSeq() > rec.GetSeq() && r.GetRegisteredAtMillis() > rec.GetBlockedAtMillis()
			if storage.NotDestroyed(r) == nil && !isSince && state.Keeps(s.c.Node.Centre, r) && !s.wasUnblocked(r, p) {
				found[r.GetSeq()] = r
			}
		}
	}

	var versions []*registrypb.Record
	for _, seq := range slices.Sorted(maps.Keys(found)) {
		versions = append(versions, found[seq])
	}
	return errors.Join(lineage.Err(), s.blockConversions(ctx, rec, versions...))
}

// wasUnblocked reports whether officers have ended the block that a record got with an original's.
func (s *Service) wasUnblocked(rec *registrypb.Record, original *registrypb.Purge) bool {
	own, _ := s.c.Ledger.State().Purge(rec.GetSeq()) // in doubt it is blocked
	return own.GetUnblocking() != nil && bytes.Equal(own.GetBlock().GetId(), derivedBlockID(original, rec.GetSeq()))
}

// derivedFrom returns a record's new scans, conversions and cancelled imports, as far as they are not blocked yet.
func (s *Service) derivedFrom(ctx context.Context, rec *registrypb.Record) (derived []*registrypb.Record, _ error) {
	lineage := s.c.Ledger.State().Lineage()
	for _, scans := range lineage.Scans(rec) {
		derived = append(derived, scans.Record)
	}
	conversions, err := s.c.Records.ConversionRecords(ctx, rec)
	earlier, errEarlier := s.cancelledImports(ctx, rec.GetSeq())

	derived = slices.DeleteFunc(slices.Concat(derived, conversions, earlier), func(r *registrypb.Record) bool {
		return registry.Blocked(r) || !s.c.Ledger.State().Keeps(s.c.Node.Centre, r)
	})
	return derived, errors.Join(lineage.Err(), errEarlier, err)
}

// cancelledImports returns the cancelled records from which an imported one has its items or files.
func (s *Service) cancelledImports(ctx context.Context, seq uint64) (all []*registrypb.Record, _ error) {
	rec, err := s.c.Ledger.State().BehindBlock(seq)
	if err != nil || rec.GetImport() == nil || rec.GetPurgedAtMillis() != 0 {
		return nil, err
	}
	seqs, _ := s.c.Files.Sharing(ctx, rec, maxSharing) // nothing may hold a block up; the report says what was not compared
	for _, p := range rec.GetPredecessors() {
		seqs = append(seqs, p.GetSeq())
	}
	for _, link := range rec.GetContinues() {
		seqs = append(seqs, link.GetOther())
	}

	for _, earlier := range slices.Compact(slices.Sorted(slices.Values(seqs))) {
		other, err := s.c.Ledger.State().RecordBySeq(earlier)
		if err != nil {
			return nil, err
		}
		if earlier < seq && other.GetImport() != nil && registry.StateOf(other) == life.Cancelled {
			all = append(all, other)
		}
	}
	return all, nil
}

// derivedBlock is that of a record which is blocked with its original, and not purged.
type derivedBlock struct {
	purge    *registrypb.Purge
	record   *registrypb.Record
	separate bool // it takes an approval of its own: a unit's conversion, another registration of the items, or scans that another record has too
}

func (s *Service) blockedWith(original *registrypb.Purge) (all []derivedBlock, _ error) {
	state := s.c.Ledger.State()
	purges, err := state.Purges()
	for _, p := range purges {
		seq := p.GetBlock().GetSeq()
		if p.GetPurgedAtMillis() != 0 || p.GetUnblocking() != nil || !bytes.Equal(p.GetBlock().GetId(), derivedBlockID(original, seq)) {
			continue
		}

		rec, errRecord := state.RecordBySeq(seq)
		behind, errBehind := state.BehindBlock(seq)
		o, err := s.c.Lists.Original(behind)
		if err := errors.Join(errRecord, errBehind, err); err != nil {
			return nil, err
		}
		isElsewhere := func(part recordinfo.Original) bool {
			return o.Scans && part.Record.GetSeq() != original.GetBlock().GetSeq() && storage.NotDestroyed(part.Record) == nil
		}
		all = append(all, derivedBlock{p, rec, o.ByUnit || o.Record == nil || slices.ContainsFunc(o.Parts(), isElsewhere)})
	}
	return all, err
}

// decideConversions has an officer approve the purges of a record's conversions and scans, or with a reason end their blocks.
func (s *Service) decideConversions(ctx context.Context, original *registrypb.Purge, by, unblock string) error {
	all, err := s.blockedWith(original)
	if err != nil {
		return err
	}

	var commands []*registrypb.Command
	for _, b := range all {
		c, err := s.decision(b.purge, by, unblock)
		if err != nil {
			return err
		}
		c.Unblock = unblock != ""
		if follows, err := s.follows(b, c); err != nil {
			return err
		} else if !follows {
			continue
		}

		if b.separate {
			if err := s.decideConversions(ctx, b.purge, by, unblock); err != nil {
				return err
			}
		}
		commands = append(commands, &registrypb.Command{Kind: &registrypb.Command_DecidePurge{DecidePurge: c}})
	}
	return s.proposeAll(ctx, commands)
}

// follows reports whether the decision on an original holds for a record that is blocked with it.
func (s *Service) follows(b derivedBlock, c *registrypb.DecidePurge) (bool, error) {
	approved := b.purge.GetApproval() != nil
	if c.GetUnblock() {
		return !b.separate || !approved, nil
	}
	apart := b.separate || len(b.purge.GetClassified()) > 0 // an officer has begun a purge of its own
	if approved || apart || s.isHeld(b.record) || bytes.Equal(c.GetOfficer(), b.purge.GetBlock().GetBlockedBy()) {
		return false, nil
	}
	x, err := s.spared(b.record)
	return !x.kept, err
}

// isHeld reports a hold on any version of a record's items, or on their scans.
func (s *Service) isHeld(rec *registrypb.Record) bool {
	return s.c.Ledger.State().Lineage().Held(registry.Version{Record: rec})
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
