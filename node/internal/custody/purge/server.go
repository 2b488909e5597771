package purge

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Server answers the calls of the Purges service.
type Server struct {
	nodepb.UnimplementedPurgesServer
	*Service
}

// record returns a record of this centre for one of its officers, as the registry has it now, or without a quorum as this node does.
func (s *Service) record(ctx context.Context, number string) (*registrypb.Record, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	if _, err := registry.ParseNumber(number); err != nil { // the ID of a submission would stand for its first record
		return nil, err
	}
	if _, err := s.c.Ledger.TryAwait(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	rec, err := s.c.Records.FindRecord(ctx, &nodepb.ShowRecordRequest{Number: number, Level: nodepb.ReadLevel_LOCAL})
	if err == nil && !s.c.Ledger.State().Keeps(s.c.Node.Centre, rec) {
		return nil, s.errElsewhere(rec)
	}
	return rec, err
}

// errElsewhere says where a record of another centre is purged.
func (s *Service) errElsewhere(rec *registrypb.Record) error {
	centre := s.c.Ledger.State().CentreOf(rec.GetAuthority())
	if removed, err := s.c.Ledger.State().Removed(centre); err != nil {
		return err
	} else if removed {
		return message.New("deletion.removed_centre", "centre", centre).Wrap(rpc.ErrElsewhere)
	}
	return fmt.Errorf("record %s is purged by authority %s, at its node: %w", rec.GetNumber(), centre, rpc.ErrElsewhere)
}

// find is [Service.record] with the record's newest block.
func (s *Service) find(ctx context.Context, number string) (*registrypb.Record, *registrypb.Purge, error) {
	rec, err := s.record(ctx, number)
	if err != nil {
		return nil, nil, err
	}
	p, err := s.c.Ledger.State().Purge(rec.GetSeq())
	if errors.Is(err, registry.ErrNotFound) {
		err = message.New("about.record", "record", rec.GetNumber()).Wrap(registry.ErrNotBlocked)
	}
	return rec, p, err
}

// findRegistered is [Service.find] for the steps that need a quorum, and a block that the registry has.
func (s *Service) findRegistered(ctx context.Context, number string) (*registrypb.Record, *registrypb.Purge, error) {
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, nil, err
	}
	if err := s.c.Ledger.RegisterRestrictions(ctx); err != nil {
		return nil, nil, err
	}

	rec, p, err := s.find(ctx, number)
	if err == nil && s.isPending(rec, p) {
		err = message.New("unregistered.block", "record", rec.GetNumber()).Wrap(rpc.ErrState)
	}
	return rec, p, err
}

func (s *Service) isPending(rec *registrypb.Record, p *registrypb.Purge) bool {
	return s.c.Ledger.IsPending(ledger.Block, rec.GetNumber(), p.GetBlock().GetId())
}

func restrictionOf(rec *registrypb.Record, c *registrypb.BlockRecord) registry.Restriction {
	return registry.Restriction{Subject: rec.GetNumber(), Command: &registrypb.Command{Kind: &registrypb.Command_BlockRecord{BlockRecord: c}}}
}

func reasonOf(req *nodepb.BlockRecordRequest) (string, error) {
	reason := strings.TrimSpace(req.GetReason())
	if reason == "" {
		return "", message.New("decision.no_reason").Wrap(rpc.ErrInvalid)
	}
	if len(reason) > records.MaxCancellationReason {
		return "", fmt.Errorf("reason of %d bytes, at most %d: %w", len(reason), records.MaxCancellationReason, rpc.ErrInvalid)
	}
	return reason, nil
}

// Block implements [nodepb.PurgesServer]. Blocking a blocked record only adds to its classified items.
func (s Server) Block(ctx context.Context, req *nodepb.BlockRecordRequest) (*nodepb.RecordPurge, error) {
	reason, err := reasonOf(req)
	if err != nil {
		return nil, err
	}
	rec, err := s.record(ctx, req.GetNumber())
	if err != nil {
		return nil, err
	}
	if moved := s.movedSinceApproval(rec, req); moved != nil {
		return s.Block(ctx, moved)
	}
	if len(req.GetItems()) == 0 {
		if err := s.notOnlyForItems(rec); err != nil {
			return nil, err
		}
	}

	// A mistyped item leaves the whole record blocked, and the officer may put it right.
	c, err := s.block(ctx, rec, reason, len(req.GetItems()) > 0)
	if err != nil {
		return nil, err
	}
	if err := s.c.Ledger.Restrict(ctx, restrictionOf(rec, c)); err != nil {
		return nil, err
	}
	if err := errors.Join(s.nameItems(ctx, rec.GetNumber(), req.GetItems()), s.blockRelatives(ctx, rec)); err != nil {
		return nil, err
	}
	return s.Show(ctx, &nodepb.ShowPurgeRequest{Number: rec.GetNumber()})
}

// block returns the caller's block of a record. See [Service.isForItems].
func (s *Service) block(ctx context.Context, rec *registrypb.Record, reason string, forItems bool) (_ *registrypb.BlockRecord, err error) {
	if title, _, _ := recordinfo.TitleOf(s.c.Keys, rec); title != "" { // the reason outlives the purge
		reason = strings.ReplaceAll(reason, title, "……")
	}
	by := call.AccountOf(rpc.CallerOf(ctx).Subject)
	hidden := keyring.Hidden{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{keyring.HiddenReason: reason, keyring.HiddenPreparedBy: by}}
	brief, cancel := context.WithTimeout(ctx, 5*time.Second) // a damaged report is fetched from a holder
	defer cancel()
	figures, err := json.Marshal(s.c.Records.ReadFigures(brief, rec))
	if err != nil {
		return nil, err
	}
	hidden.Fields[recordinfo.SealedFigures] = string(figures)
	hidden.Fields[keyring.HiddenEnteredAt] = fmt.Sprint(s.c.Ledger.Now().UnixMilli())
	hidden.Fields[keyring.HiddenOfficerName] = s.c.Records.OfficerName(ctx)
	if forItems {
		hidden.Fields[sealedForItems] = "true"
	}
	c := &registrypb.BlockRecord{Authority: s.c.Node.Centre, Seq: rec.GetSeq(), Id: make([]byte, tlog.SeedSize)}
	rand.Read(hidden.Seed)
	rand.Read(c.Id)
	if c.Reason, err = hidden.NoticeDigest(tlog.NoticeReason, reason); err != nil {
		return nil, err
	}
	if c.BlockedBy, err = hidden.NoticeDigest(tlog.NoticePreparedBy, by); err != nil {
		return nil, err
	}
	if c.Sealed, err = s.c.Keys.SealHidden(s.c.Ledger.State(), hidden); err != nil {
		return nil, err
	}
	return c, nil
}

// Approve implements [nodepb.PurgesServer].
func (s Server) Approve(ctx context.Context, req *nodepb.ApprovePurgeRequest) (*nodepb.RecordPurge, error) {
	rec, p, err := s.findRegistered(ctx, req.GetNumber())
	if err != nil {
		return nil, err
	}
	if !registry.Blocked(rec) || req.GetId() != hex.EncodeToString(p.GetBlock().GetId()) {
		return nil, fmt.Errorf("record %s is not blocked, or under another block: %w", rec.GetNumber(), registry.ErrNotBlocked)
	}
	if err := s.checkNotHeld(ctx, rec, p, req); err != nil {
		return nil, err
	}
	by := call.AccountOf(rpc.CallerOf(ctx).Subject)
	c, err := s.decision(p, by, "")
	if err != nil {
		return nil, err
	}
	if bytes.Equal(c.GetOfficer(), p.GetBlock().GetBlockedBy()) {
		return nil, fmt.Errorf("%w: the officer who has blocked it cannot approve: %w",
			message.New("about.record", "record", rec.GetNumber()), registry.ErrNotBlocked)
	}
	if err := s.keepWork(ctx, rec, p, req); err != nil {
		return nil, err
	}
	if p, err = s.c.Ledger.State().Purge(rec.GetSeq()); err != nil { // with the items that she has named
		return nil, err
	}
	if err := s.blockRelatives(ctx, rec); err != nil { // the block may have been cut short
		return nil, err
	}
	if err := s.decideConversions(ctx, p, by, ""); err != nil {
		return nil, err
	}
	return s.propose(ctx, rec, &registrypb.Command{Kind: &registrypb.Command_DecidePurge{DecidePurge: c}})
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Purges_Unblock_FullMethodName: call.CheckOf(s.CheckUnblock)}
}

// CheckUnblock returns why a block cannot be ended, before a second officer is asked.
func (s *Service) CheckUnblock(ctx context.Context, req *nodepb.BlockRecordRequest) error {
	if _, err := reasonOf(req); err != nil {
		return err
	}
	switch rec, err := s.record(ctx, req.GetNumber()); {
	case err != nil:
		return err
	case rec.GetPurgedAtMillis() != 0:
		return fmt.Errorf("record %s is purged already: %w", rec.GetNumber(), rpc.ErrState)
	case !registry.Blocked(rec):
		return fmt.Errorf("record %s is not blocked: %w", rec.GetNumber(), rpc.ErrState)
	case rec.GetScanOf() != nil:
		return s.notSpared(rec)
	}
	return nil
}

// Unblock implements [nodepb.PurgesServer].
func (s Server) Unblock(ctx context.Context, req *nodepb.BlockRecordRequest) (*nodepb.RecordPurge, error) {
	if err := s.CheckUnblock(ctx, req); err != nil {
		return nil, err
	}
	rec, p, err := s.findRegistered(ctx, req.GetNumber())
	if err != nil {
		return nil, err
	}
	by := call.AccountOf(rpc.CallerOf(ctx).Subject)
	c, err := s.decision(p, by, strings.TrimSpace(req.GetReason()))
	if err != nil {
		return nil, err
	}
	if err := s.decideConversions(ctx, p, by, strings.TrimSpace(req.GetReason())); err != nil {
		return nil, err
	}
	c.Unblock = true
	return s.propose(ctx, rec, &registrypb.Command{Kind: &registrypb.Command_DecidePurge{DecidePurge: c}})
}

// decision returns an officer's decision on a block.
func (s *Service) decision(p *registrypb.Purge, by, reason string) (*registrypb.DecidePurge, error) {
	b := p.GetBlock()
	hidden, err := s.c.Keys.OpenHidden(b.GetSealed())
	if err != nil {
		return nil, fmt.Errorf("the block cannot be read with this centre's keys: %w: %w", rpc.ErrState, err)
	}
	hidden.Fields = map[string]string{keyring.HiddenDecidedBy: by, keyring.HiddenReason: reason}
	if account, centre, _ := strings.Cut(by, "@"); centre == s.c.Node.Centre {
		hidden.Fields[keyring.HiddenOfficerName] = s.c.Records.AccountName(account)
	}
	c := &registrypb.DecidePurge{Authority: s.c.Node.Centre, Seq: b.GetSeq(), Id: b.GetId()}
	if c.Officer, err = hidden.NoticeDigest(tlog.NoticePreparedBy, by); err != nil {
		return nil, err
	}
	if c.DecidedBy, err = hidden.NoticeDigest(tlog.NoticeDecidedBy, by); err != nil {
		return nil, err
	}
	c.Sealed, err = s.c.Keys.SealHidden(s.c.Ledger.State(), hidden)
	return c, err
}

// propose registers a step of a purge, and shows the purge after it.
func (s Server) propose(ctx context.Context, rec *registrypb.Record, c *registrypb.Command) (*nodepb.RecordPurge, error) {
	if _, err := s.c.Ledger.ProposeOne(ctx, c); err != nil {
		return nil, err
	}
	return s.Show(ctx, &nodepb.ShowPurgeRequest{Number: rec.GetNumber()})
}

// Show implements [nodepb.PurgesServer].
func (s Server) Show(ctx context.Context, req *nodepb.ShowPurgeRequest) (*nodepb.RecordPurge, error) {
	if req.GetPreview() {
		return s.preview(ctx, req.GetNumber())
	}
	rec, p, err := s.find(ctx, req.GetNumber())
	if err != nil {
		return nil, err
	}
	v, err := s.view(ctx, rec, p)
	if err == nil {
		s.addPlan(ctx, v, rec, p)
	}
	return v, err
}

// NotInBackup returns an error matching [registry.ErrBlocked] if a repository, as it is after a manifest, may hold a blocked record.
func (s *Service) NotInBackup(repository string, sequence uint64) error {
	state := s.c.Ledger.State()
	purges, err := state.Purges()
	for _, p := range purges {
		rec, err := state.RecordBySeq(p.GetBlock().GetSeq())
		if err != nil {
			return err
		}
		holds := slices.ContainsFunc(p.GetOrders(), func(o *registrypb.PurgeOrder) bool {
			return o.GetRepository() == repository && o.GetManifestSequence() > sequence
		})
		if p.GetPurgedAtMillis() == 0 && registry.Blocked(rec) {
			all, err := s.repositoriesOf(rec)
			if err != nil {
				return err
			}
			holds = slices.ContainsFunc(all, func(r *registrypb.Repository) bool { return r.GetId() == repository })
		}
		if holds && registry.Blocked(rec) {
			return fmt.Errorf("repository %s holds record %s: %w", repository, rec.GetNumber(), registry.ErrBlocked)
		}
	}
	return err
}
