package purge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// What the centre has converted from a record has that record's titles and content, and nothing else. So every step of a purge is taken for
// these conversions too, and for new scans of its items. Each has a purge of its own, whose ID follows from that of the original.
// A unit's conversion may have other content, so it is only blocked with its original, and officers decide on its purge. The same
// goes for a cancelled import of the same items, and for a record with other versions of them.

// relative is a record that is blocked with another.
type relative struct {
	*registrypb.Record
	classified []uint32 // ordinals of the lines that may have the classified pages; nil for all
	isVersion  bool
}

// blockConversions blocks those of a record that is blocked, and so gets no further ones. It may be repeated. versions are further
// records to block with it.
func (s *Service) blockConversions(ctx context.Context, rec *registrypb.Record, versions ...relative) error {
	_, p, err := s.find(ctx, rec.GetNumber())
	if err != nil {
		return err
	}
	behind := s.c.Records.CatalogueCurrent(ctx)
	derived, err := s.derivedFrom(ctx, rec, p)
	if err := errors.Join(behind, err); err != nil {
		return fmt.Errorf("record %s is blocked, and its conversions are not: repeat this: %w", rec.GetNumber(), err)
	}

	isVersion := func(r relative) bool {
		return slices.ContainsFunc(versions, func(v relative) bool { return v.GetSeq() == r.GetSeq() })
	}
	var blocks []registry.Restriction
	for _, other := range slices.Concat(slices.DeleteFunc(derived, isVersion), versions) {
		some, err := s.blockWith(ctx, rec, p, other)
		if err != nil {
			return err
		}
		blocks = append(blocks, some...)
	}
	if err := s.c.Ledger.Restrict(ctx, blocks...); err != nil {
		return err
	}

	blocked, err := s.blockedWith(p)
	for _, b := range blocked {
		if b.separate || b.remainder { // it may have scans and conversions itself
			err = errors.Join(err, s.blockConversions(ctx, b.record))
		}
	}
	return err
}

// blockWith returns what is missing for a relative to be blocked with a record, and for its classified lines to be named.
func (s *Service) blockWith(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge, other relative) (all []registry.Restriction, _ error) {
	id := derivedBlockID(p, other.GetSeq())
	if registry.Blocked(other.Record) {
		own, err := s.c.Ledger.State().Purge(other.GetSeq())
		if err != nil {
			return nil, err
		}

		// Naming items must not narrow a block that an officer has entered for all of that record.
		mayName := own.GetApproval() == nil && (registry.KeepsWork(own) || bytes.Equal(own.GetBlock().GetId(), id))
		if !mayName || includes(own.GetClassified(), other.classified) {
			return nil, nil
		}
		return []registry.Restriction{s.naming(other.Record, own.GetBlock().GetId(), other.classified)}, nil
	}

	c, err := s.block(ctx, other.Record, reasonWith(rec, other), len(other.classified) > 0 && s.isForItems(p))
	if err != nil {
		return nil, err
	}
	c.Id = id
	if all = append(all, restrictionOf(other.Record, c)); len(other.classified) > 0 {
		all = append(all, s.naming(other.Record, id, other.classified))
	}
	return all, nil
}

func reasonWith(rec *registrypb.Record, other relative) string {
	reason := "原件 %s 的转换件 (converted from %[1]s)"
	switch {
	case other.GetScanOf() != nil && rec.GetScanOf() != nil:
		reason = "可能含有 %s 的页 (may have pages of %[1]s)"
	case other.GetScanOf() != nil:
		reason = "原件 %s 的新扫描件 (new scans of %[1]s)"
	case other.isVersion:
		reason = "含 %s 中的件的其他版本 (other versions of items of %[1]s)"
	case other.GetSeq() < rec.GetSeq():
		reason = "%s 的原登记 (cancelled registration of items of %[1]s)"
	}
	return fmt.Sprintf(reason, rec.GetNumber())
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

	found := map[uint64]relative{}
	for _, v := range classified {
		repeating, err := mayRepeat(state, lineage, v)
		if err != nil {
			return err
		}
		for _, x := range repeating {
			r := x.Record
			isSince := r.GetSeq() > rec.GetSeq() && r.GetRegisteredAtMillis() > rec.GetBlockedAtMillis()
			wasInspected := isSince && lineage.FirstPosition(r) == r.GetSeq() // nobody has looked at a remainder
			if r.GetSeq() != rec.GetSeq() && r.GetDestroyedAtMillis() == 0 && !wasInspected && state.Keeps(s.c.Node.Centre, r) && !s.wasUnblocked(r, p) {
				found[r.GetSeq()] = relative{r, append(found[r.GetSeq()].classified, uint32(x.Ordinal)), true}
			}
		}
	}

	var versions []relative
	for _, seq := range slices.Sorted(maps.Keys(found)) {
		x := found[seq]
		if x.classified = slices.Compact(slices.Sorted(slices.Values(x.classified))); x.classified[0] == 0 || !registry.KeepsWork(p) {
			x.classified = nil
		}
		versions = append(versions, x)
	}
	return errors.Join(lineage.Err(), s.blockConversions(ctx, rec, versions...))
}

// wasUnblocked reports whether officers have ended the block that a record got with an original's.
func (s *Service) wasUnblocked(rec *registrypb.Record, original *registrypb.Purge) bool {
	own, _ := s.c.Ledger.State().Purge(rec.GetSeq()) // in doubt it is blocked
	return own.GetUnblocking() != nil && bytes.Equal(own.GetBlock().GetId(), derivedBlockID(original, rec.GetSeq()))
}

// derivedFrom returns the new scans, conversions and cancelled imports that are blocked with a record. The scans of items that go on are not.
func (s *Service) derivedFrom(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge) (derived []relative, _ error) {
	lineage, forItems := s.c.Ledger.State().Lineage(), s.isForItems(p)
	isGivenUp := func(ordinal int) bool { return slices.Contains(p.GetGivenUp(), uint32(ordinal)) }
	for _, scans := range lineage.Scans(rec) {
		x := relative{Record: scans.Record, classified: classifiedScans(scans, p)}
		if len(x.classified) == len(scans.Items) {
			x.classified = nil
		}
		if !forItems || hasClassified(scans, p) || slices.ContainsFunc(scans.Items, isGivenUp) {
			derived = append(derived, x)
		}
	}

	conversions, err := s.c.Records.ConversionRecords(ctx, rec)
	earlier, errEarlier := s.cancelledImports(ctx, rec.GetSeq())
	for _, r := range slices.Concat(conversions, earlier) {
		derived = append(derived, relative{Record: r})
	}

	derived = slices.DeleteFunc(derived, func(r relative) bool {
		return !s.c.Ledger.State().Keeps(s.c.Node.Centre, r.Record) || s.wasUnblocked(r.Record, p)
	})
	return derived, errors.Join(lineage.Err(), errEarlier, err)
}

// classifiedScans returns the places, from 1, of the scans of the items that a purge names.
func classifiedScans(scans registry.Scans, p *registrypb.Purge) (places []uint32) {
	for i, ordinal := range scans.Items {
		if registry.KeepsWork(p) && slices.Contains(p.GetClassified(), uint32(ordinal)) {
			places = append(places, uint32(i+1))
		}
	}
	return places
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
	purge     *registrypb.Purge
	record    *registrypb.Record
	separate  bool // it takes an approval of its own: a unit's conversion, another registration of the items, or scans that another record has too
	remainder bool // of the original, and so it has nothing else
}

func (s *Service) blockedWith(original *registrypb.Purge) (all []derivedBlock, _ error) {
	state := s.c.Ledger.State()
	purges, err := state.Purges()
	for _, p := range purges {
		seq := p.GetBlock().GetSeq()
		if p.GetPurgedAtMillis() != 0 || p.GetUnblocking() != nil || !bytes.Equal(p.GetBlock().GetId(), derivedBlockID(original, seq)) {
			continue
		}

		b, err := s.derivedBlockOf(original, p)
		if err != nil {
			return nil, err
		}
		all = append(all, b)
	}
	return all, err
}

func (s *Service) derivedBlockOf(original, p *registrypb.Purge) (b derivedBlock, _ error) {
	state := s.c.Ledger.State()
	first, errFirst := state.RecordBySeq(original.GetBlock().GetSeq())
	rec, errRecord := state.RecordBySeq(p.GetBlock().GetSeq())
	behind, errBehind := state.BehindBlock(p.GetBlock().GetSeq())
	o, err := s.c.Lists.Original(behind)
	if err := errors.Join(errFirst, errRecord, errBehind, err); err != nil {
		return b, err
	}

	lineage := state.Lineage()
	isOriginal := func(r *registrypb.Record) bool { return lineage.FirstPosition(r) == lineage.FirstPosition(first) }
	if b.purge, b.record, b.remainder = p, rec, isOriginal(rec) && rec.GetSeq() > first.GetSeq(); b.remainder {
		b.separate = registry.KeepsWork(original) && !includes(classifiedLater(lineage, first, original, rec), namedIn(p))
		return b, lineage.Err()
	}

	if b.separate = o.ByUnit || o.Record == nil; !o.Scans {
		return b, lineage.Err()
	}
	for i, scanned := range lineage.Scanned(registry.Version{Record: rec}) {
		isElsewhere := !isOriginal(scanned.Record) && scanned.Record.GetDestroyedAtMillis() == 0
		b.separate = b.separate || isElsewhere && isClassified(p, uint32(i+1))
	}

	// An officer may have named further scans, for a purge of their own.
	var ofOriginal []uint32
	for _, scans := range lineage.Scans(first) {
		if scans.Record.GetSeq() == rec.GetSeq() {
			ofOriginal = classifiedScans(scans, original)
		}
	}
	b.separate = b.separate || registry.KeepsWork(original) && !includes(ofOriginal, p.GetClassified())
	return b, lineage.Err()
}

// namedIn returns the ordinals that a purge names, or the 0 that stands for all.
func namedIn(p *registrypb.Purge) []uint32 {
	if !registry.KeepsWork(p) {
		return []uint32{0}
	}
	return p.GetClassified()
}

// classifiedLater returns the ordinals that the classified items of a record have in a later one.
func classifiedLater(lineage *registry.Lineage, rec *registrypb.Record, p *registrypb.Purge, later *registrypb.Record) (ordinals []uint32) {
	for _, ordinal := range p.GetClassified() {
		for _, v := range lineage.Later(registry.Version{Record: rec, Ordinal: int(ordinal)}) {
			if v.Record.GetSeq() == later.GetSeq() {
				ordinals = append(ordinals, uint32(v.Ordinal))
			}
		}
	}
	return ordinals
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

		if !c.GetUnblock() {
			if b.purge, err = s.followItems(ctx, original, b); err != nil {
				return err
			}
		}
		if b.separate || b.remainder {
			if err := s.decideConversions(ctx, b.purge, by, unblock); err != nil {
				return err
			}
		}
		commands = append(commands, &registrypb.Command{Kind: &registrypb.Command_DecidePurge{DecidePurge: c}})
	}
	return s.proposeAll(ctx, commands)
}

// followItems does for a record that is purged with an original what the approval has done for that: it keeps the work on its other
// items, or none if all of the original is classified. It returns the record's purge after that.
func (s *Service) followItems(ctx context.Context, original *registrypb.Purge, b derivedBlock) (_ *registrypb.Purge, err error) {
	switch {
	case !registry.KeepsWork(b.purge):
		return b.purge, nil
	case !registry.KeepsWork(original):
		err = s.classify(ctx, b.purge, nil)
	case b.record.GetScanOf() == nil:
		err = s.keep(ctx, b.purge, &registrypb.KeepWork{Classified: b.purge.GetClassified()})
	}
	if err != nil {
		return nil, err
	}
	return s.c.Ledger.State().Purge(b.record.GetSeq())
}

// follows reports whether the decision on an original holds for a record that is blocked with it.
func (s *Service) follows(b derivedBlock, c *registrypb.DecidePurge) (bool, error) {
	approved := b.purge.GetApproval() != nil
	if c.GetUnblock() {
		return !b.separate || !approved, nil
	}
	if approved || b.separate || s.isHeld(b.record, namedIn(b.purge)) || bytes.Equal(c.GetOfficer(), b.purge.GetBlock().GetBlockedBy()) {
		return false, nil
	}
	x, err := s.spared(b.record)
	return !x.kept, err
}

// isHeld reports a hold on any version of some items of a record, or on their scans. The ordinal 0 stands for all.
func (s *Service) isHeld(rec *registrypb.Record, ordinals []uint32) bool {
	lineage := s.c.Ledger.State().Lineage()
	return slices.ContainsFunc(ordinals, func(ordinal uint32) bool { return lineage.Held(registry.Version{Record: rec, Ordinal: int(ordinal)}) })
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
