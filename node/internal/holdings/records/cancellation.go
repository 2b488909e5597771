package records

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// MaxCancellationReason bounds a reason in bytes: it is sealed into a command.
const MaxCancellationReason = 4 << 10

// PrepareCancellation registers an officer's wish to cancel a record of this centre's authority. It takes the place of an
// earlier one.
func (s RecordsServer) PrepareCancellation(ctx context.Context, req *nodepb.PrepareCancellationRequest) (*nodepb.Record, error) {
	rec, err := s.cancellable(ctx, req.GetNumber())
	if err != nil {
		return nil, err
	}
	c, err := s.preparation(ctx, rec, req.GetReason(), false)
	if err != nil {
		return nil, err
	}
	return s.proposeAbout(ctx, rec, c)
}

// hiddenWithImport is sealed with a cancellation whose items are to be imported again. So that outlives the import and the node.
const hiddenWithImport = "with_import"

// preparation returns the caller's half of a cancellation.
func (s *Service) preparation(ctx context.Context, rec *registrypb.Record, reason string, withImport bool) (_ *registrypb.Command, err error) {
	reason = strings.TrimSpace(reason)
	if rec.GetScanOf() != nil && rec.GetEnded() != nil && registry.MayHaveItemsInForce(rec) { // the log takes one notice for a record
		return nil, message.New("scan.came_back", "record", rec.GetNumber()).Wrap(rpc.ErrState)
	}
	if _, err := life.Next(registry.StateOf(rec), life.Prepare, life.Holds{life.Reasoned: reason != ""}); err != nil {
		return nil, fmt.Errorf("%w: %w: %w", message.New("about.record", "record", rec.GetNumber()), rpc.ErrState, err)
	}
	if len(reason) > MaxCancellationReason {
		return nil, fmt.Errorf("reason of %d bytes, at most %d: %w", len(reason), MaxCancellationReason, rpc.ErrInvalid)
	}
	by := call.AccountOf(rpc.CallerOf(ctx).Subject)
	hidden := keyring.Hidden{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{keyring.HiddenReason: reason, keyring.HiddenPreparedBy: by}}
	if rand.Read(hidden.Seed); withImport {
		hidden.Fields[hiddenWithImport] = "true"
	}
	c := &registrypb.PrepareCancellation{
		Authority: s.c.Node.Centre, Number: rec.GetNumber(), Seq: rec.GetSeq(), Seed: make([]byte, tlog.SeedSize),
		ExpiresAtMillis: s.c.Ledger.Date().Add(s.c.Node.CancellationValid).UnixMilli(),
	}
	rand.Read(c.Seed)
	if c.Reason, err = hidden.NoticeDigest(tlog.NoticeReason, reason); err != nil {
		return nil, err
	}
	if c.PreparedBy, err = hidden.NoticeDigest(tlog.NoticePreparedBy, by); err != nil {
		return nil, err
	}
	if c.Sealed, err = s.c.Keys.SealHidden(s.c.Ledger.State(), hidden); err != nil {
		return nil, err
	}
	s.NoteFirstStep(rec.GetSeq())
	return &registrypb.Command{Kind: &registrypb.Command_PrepareCancellation{PrepareCancellation: c}}, nil
}

// Cancel takes the decision of another officer, and ends the record.
func (s RecordsServer) Cancel(ctx context.Context, req *nodepb.CancelRequest) (*nodepb.Record, error) {
	rec, err := s.cancellable(ctx, req.GetNumber())
	if err != nil {
		return nil, err
	}
	prepared := rec.GetCancellation()
	if prepared == nil || !bytes.Equal(prepared.GetSeed(), req.GetSeed()) {
		return nil, message.New("about.record", "record", rec.GetNumber()).Wrap(registry.ErrNotPrepared)
	}
	c, err := s.decision(rec, prepared, call.AccountOf(rpc.CallerOf(ctx).Subject))
	if err != nil {
		return nil, err
	}
	return s.proposeAbout(ctx, rec, c)
}

// CancelImported takes both steps for an imported record, in a call that a second officer has approved.
func (s *Service) CancelImported(ctx context.Context, number, reason string) error {
	rec, err := s.cancellable(ctx, number)
	if err != nil {
		return err
	}
	first, err := s.preparation(ctx, rec, reason, true)
	if err != nil {
		return err
	}
	approver := call.AccountOf(identity.Subject{Account: call.Approver(ctx), Code: s.c.Node.Centre})
	second, err := s.decision(rec, first.GetPrepareCancellation(), approver)
	if err != nil {
		return err
	}

	if _, err := s.c.Ledger.ProposeOne(ctx, first); err != nil {
		return err
	}
	_, err = s.c.Ledger.ProposeOne(ctx, second)
	return err
}

// IsCancelledWithImport reports whether [Service.CancelImported] has ended a record. Without the key it does not know, and says no.
func (s *Service) IsCancelledWithImport(rec *registrypb.Record) bool {
	hidden, err := s.c.Keys.OpenHidden(rec.GetEnded().GetSealed())
	return err == nil && hidden.Fields[hiddenWithImport] != ""
}

// decision returns the second officer's half of a cancellation.
func (s *Service) decision(rec *registrypb.Record, prepared *registrypb.PrepareCancellation, by string) (*registrypb.Command, error) {
	hidden, err := s.c.Keys.OpenHidden(prepared.GetSealed())
	if err != nil {
		return nil, fmt.Errorf("%w: the prepared cancellation cannot be read here, prepare it again: %w: %w",
			message.New("about.record", "record", rec.GetNumber()), rpc.ErrState, err)
	}
	reason, err := hidden.NoticeDigest(tlog.NoticeReason, hidden.Fields[keyring.HiddenReason])
	if err != nil || !bytes.Equal(reason, prepared.GetReason()) {
		return nil, fmt.Errorf("%w: the log holds another reason than the one sealed with it, prepare it again: %w",
			message.New("about.record", "record", rec.GetNumber()), rpc.ErrState)
	}
	hidden.Fields[keyring.HiddenDecidedBy] = by
	c := &registrypb.CancelRecord{Authority: s.c.Node.Centre, Seq: rec.GetSeq(), Seed: prepared.GetSeed()}
	if c.Officer, err = hidden.NoticeDigest(tlog.NoticePreparedBy, by); err != nil {
		return nil, err
	}
	if c.DecidedBy, err = hidden.NoticeDigest(tlog.NoticeDecidedBy, by); err != nil {
		return nil, err
	}
	if c.Sealed, err = s.c.Keys.SealHidden(s.c.Ledger.State(), hidden); err != nil {
		return nil, err
	}
	state := s.c.Ledger.State()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	now, err := s.c.Keys.Signing()
	if err != nil {
		return nil, err
	}
	if c.Signature, err = now.SignFor(state, state.Size(), tlog.CancellationStatement(network.GetOrigin(), rec.GetNumber(), rec.GetSeq())); err != nil {
		return nil, err
	}
	return &registrypb.Command{Kind: &registrypb.Command_CancelRecord{CancelRecord: c}}, nil
}

// cancellable returns a record for an officer of the authority that answers for it, as fresh as the registry has it.
func (s *Service) cancellable(ctx context.Context, number string) (*registrypb.Record, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	rec, err := s.FindRecord(ctx, &nodepb.ShowRecordRequest{Number: number, Level: nodepb.ReadLevel_LINEARIZABLE})
	if err != nil {
		return nil, err
	}
	if answers, err := s.AnswersFor(rec.GetAuthority()); err != nil {
		return nil, err
	} else if answers != s.c.Node.Centre {
		return nil, fmt.Errorf("record %s is cancelled by authority %s, at its node: %w", rec.GetNumber(), answers, rpc.ErrElsewhere)
	}
	return rec, nil
}

// proposeAbout proposes a command about a record and returns the record after it.
func (s *Service) proposeAbout(ctx context.Context, rec *registrypb.Record, c *registrypb.Command) (*nodepb.Record, error) {
	if _, err := s.c.Ledger.ProposeOne(ctx, c); err != nil {
		return nil, err
	}
	rec, err := s.c.Ledger.State().RecordBySeq(rec.GetSeq())
	if err != nil {
		return nil, err
	}
	return s.recordView(ctx, rec)
}

// CancellationOf shows what k opens of a record's cancellation, nil if there is none.
func CancellationOf(k *keyring.Keys, rec *registrypb.Record) *nodepb.Cancellation {
	prepared := rec.GetCancellation()
	if prepared == nil {
		return nil
	}
	sealed := prepared.GetSealed()
	if registry.StateOf(rec) == life.Cancelled {
		sealed = rec.GetEnded().GetSealed()
	}
	hidden, err := k.OpenHidden(sealed)
	if err != nil {
		hidden.Fields = nil // others learn that there is one
	}
	return &nodepb.Cancellation{
		Reason: hidden.Fields[keyring.HiddenReason], PreparedBy: hidden.Fields[keyring.HiddenPreparedBy], DecidedBy: hidden.Fields[keyring.HiddenDecidedBy],
		PreparedAtMillis: prepared.GetPreparedAtMillis(), ExpiresAtMillis: prepared.GetExpiresAtMillis(),
	}
}
