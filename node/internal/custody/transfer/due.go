package transfer

import (
	"context"
	"encoding/hex"
	"slices"
	"sync"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
)

// backlog holds the transfer terms of the records that are still in their units' custody. Terms are sealed, so each record is opened once
// and forgotten when it is transferred.
type backlog struct {
	mu       sync.Mutex // guards the fields below; held while records are read
	units    map[string]*unitBacklog
	assigned uint64 // the catalogue's last assignment when units was begun
}

type unitBacklog struct {
	next    uint64 // position up to which the catalogue was read
	waiting []term // oldest first

	unsaved int  // records read since the backlog was saved
	guessed bool // some terms could not be unsealed, so the backlog must not be saved
}

// term says by when a record is to be transferred under either model of central custody.
type term struct {
	seq                  uint64
	registered, deadline int64 // milliseconds
	source               int64 // of the centre's own conversion: the position of the record that it was made from, plus one
}

func (t term) until(custody string) int64 {
	if custody == registry.CustodyAtRegistration {
		return t.registered
	}
	return t.deadline
}

func (s *Service) custodyOf(u *registrypb.Unit) string {
	if s.dissolved(u) {
		return registry.CustodyAtRegistration
	}
	return registry.Agreed(u, time.Now().UnixMilli()).GetCustody()
}

// due returns the records of a unit that could enter a transfer and are to be transferred by an instant.
func (s *Service) due(ctx context.Context, unit, custody string, by time.Time) (due []term, err error) {
	s.backlog.mu.Lock()
	defer s.backlog.mu.Unlock()
	assigned, err := s.c.Catalogue.Assigned(ctx)
	if err != nil {
		return nil, err
	}
	if s.backlog.units == nil || s.backlog.assigned != assigned {
		s.backlog.units, s.backlog.assigned = map[string]*unitBacklog{}, assigned
	}
	b := s.backlog.units[unit]
	if b == nil {
		b = s.loadBacklog(unit)
		s.backlog.units[unit] = b
	}
	if err := s.follow(ctx, unit, b); err != nil {
		return nil, err
	}
	b.waiting = slices.DeleteFunc(b.waiting, func(t term) bool {
		if err != nil || t.until(custody) > by.UnixMilli() {
			return false
		}
		var rec *registrypb.Record
		if rec, err = s.c.Ledger.State().RecordBySeq(t.seq); err != nil {
			return false
		}
		var inCustody bool
		if inCustody, err = s.hasSourceInCustody(t); inCustody || err != nil {
			return inCustody
		}
		if registry.Transferable(rec) == nil && registry.CurrentUnit(rec) == unit {
			due = append(due, t)
		}
		return settled(rec)
	})
	s.saveBacklog(unit, b)
	return due, err
}

// hasSourceInCustody reports a conversion that the centre has made of what its archive has already. The unit has nothing to hand over.
func (s *Service) hasSourceInCustody(t term) (bool, error) {
	if t.source == 0 {
		return false, nil
	}
	source, err := s.c.Ledger.State().BehindBlock(uint64(t.source - 1))
	return source.GetTransferredAtMillis() != 0 || source.GetScanOf() != nil, err
}

// settled reports whether a record can never enter a transfer again. One that is blocked, or in a transfer that is not complete, may come back.
func settled(rec *registrypb.Record) bool {
	blocked := registry.Blocked(rec) && rec.GetPurgedAtMillis() == 0
	mayReturn := rec.GetTransferredAtMillis() == 0 && (registry.InTransfer(rec) || blocked)
	return !mayReturn && registry.Transferable(rec) != nil
}

// follow adds the records that the catalogue has learnt of since the last call.
func (s *Service) follow(ctx context.Context, unit string, b *unitBacklog) error {
	here, err := s.c.Ledger.State().Divisions().Of(s.c.Node.Centre)
	if err != nil {
		return err
	}
	for {
		f := catalogue.Filter{Authorities: s.c.Ledger.State().Kept(s.c.Node.Centre), Registrant: unit, Limit: call.MaxPageSize}
		if b.next > 0 {
			f.AfterSeq = new(b.next - 1)
		} else { // "after" cannot name the first position
			f.ToSeq = new(uint64(1))
		}
		rows, watermark, err := s.c.Catalogue.List(ctx, f)
		if err != nil || watermark == 0 {
			return err
		}
		for _, row := range rows {
			rec, err := s.c.Ledger.State().RecordBySeq(row.Seq)
			if err != nil {
				return err
			}
			if !settled(rec) {
				t, unsealed := s.termOf(rec, here.Level)
				b.waiting, b.guessed = append(b.waiting, t), b.guessed || !unsealed
			}
			b.next, b.unsaved = row.Seq+1, b.unsaved+1
		}
		if b.next = max(b.next, 1); f.AfterSeq != nil && len(rows) < call.MaxPageSize {
			return nil
		}
	}
}

// termOf counts from the year of registration if the record does not say when it was formed.
func (s *Service) termOf(rec *registrypb.Record, level registry.Level) (_ term, unsealed bool) {
	t := term{seq: rec.GetSeq(), registered: rec.GetRegisteredAtMillis()}
	var terms catalogue.Terms
	if hidden, err := s.c.Keys.OpenHidden(rec.GetContent().GetSealed()); err == nil {
		source, err := s.c.Records.SourceOf(hidden.Fields[keyring.HiddenBatch])
		if source != nil && source.Record != nil {
			t.source = int64(source.Record.GetSeq()) + 1
		}
		terms, unsealed = records.SealedTerms(hidden), err == nil
	}

	if terms.Formed == 0 {
		terms.Formed = registry.Year(rec.GetRegisteredAtMillis())
	}
	t.deadline = registry.Transfer(terms.Formed, terms.Digitised, level).UnixMilli()
	return t, unsealed
}

// dueThisYear is what a unit with central custody has to transfer by the end of this year.
func (s *Service) dueThisYear(ctx context.Context, u *registrypb.Unit) ([]term, error) {
	if s.custodyOf(u) == "" {
		return nil, nil
	}
	if err := s.c.Records.AwaitCatalogue(ctx, s.c.Ledger.State().Size()); err != nil {
		return nil, err
	}
	return s.due(ctx, u.GetId(), s.custodyOf(u), registry.EndOfYear(registry.Year(time.Now().UnixMilli())).Add(time.Second))
}

// dueNow returns the positions of as many due records as one transfer takes.
func (s *Service) dueNow(ctx context.Context, u *registrypb.Unit) (positions []uint64, _ error) {
	due, err := s.dueThisYear(ctx, u)
	if err == nil && len(due) == 0 {
		err = message.New("transfer.nothing_due", "name", u.GetId()).Wrap(registry.ErrTransferState)
	}
	for _, t := range due[:min(len(due), registry.MaxTransferRecords)] {
		positions = append(positions, t.seq)
	}
	return positions, err
}

// Due implements [nodepb.CustodyServer].
func (s Server) Due(ctx context.Context, req *nodepb.DueForTransferRequest) (*nodepb.DueForTransferReply, error) {
	u, err := s.unit(ctx, req.GetUnit())
	if err != nil {
		return nil, err
	}
	due, err := s.dueThisYear(ctx, u)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.DueForTransferReply{Total: uint64(len(due)), Custody: s.custodyOf(u)}
	for _, t := range due[:min(len(due), registry.MaxTransferRecords)] {
		v, err := s.recordView(t.seq)
		if err != nil {
			return nil, err
		}
		rec, err := s.c.Ledger.State().RecordBySeq(t.seq)
		if err != nil {
			return nil, err
		}
		s.showPart(ctx, v, &registrypb.TransferredRecord{Seq: t.seq, LeftOut: registry.RemainingItems(rec)}, nil)
		v.DueMillis = t.until(reply.GetCustody())
		reply.Records = append(reply.Records, v)
	}
	return reply, nil
}

// DueTerms is [records.Service.DueTerms], in which the transfer reminders of units that have or had central custody count only what is not
// transferred yet.
func (s *Service) DueTerms(ctx context.Context, now, horizon time.Time) ([]*nodepb.DueItem, error) {
	items, err := s.c.Units.DueTerms(ctx, now, horizon)
	if err != nil {
		return nil, err
	}
	units, err := s.c.Units.Units("")
	if err != nil {
		return nil, err
	}
	for _, u := range units {
		i := slices.IndexFunc(items, func(i *nodepb.DueItem) bool { return i.GetKind() == "transfer" && i.GetSubject() == u.GetId() })
		if u.GetUntilMillis() != 0 {
			ended, err := s.dueEnded(ctx, u)
			if err != nil {
				return items, err
			}
			if items = append(items, ended...); i >= 0 {
				items = slices.Delete(items, i, i+1)
			}
			continue
		}
		if s.custodyOf(u) == "" && (i < 0 || !s.hadCentralCustody(u)) {
			continue
		}
		due, err := s.due(ctx, u.GetId(), s.custodyOf(u), horizon)
		if err != nil {
			return items, err
		}
		if i >= 0 {
			items = slices.Delete(items, i, i+1)
		}
		if len(due) > 0 {
			item := call.Remind(&nodepb.DueItem{Kind: "transfer", Subject: u.GetId(), Count: uint32(len(due)), UntilMillis: horizon.UnixMilli()},
				message.New("due.transfer"))
			for _, t := range due {
				item.UntilMillis = min(item.GetUntilMillis(), t.until(s.custodyOf(u)))
			}
			if s.custodyOf(u) == registry.CustodyAtRegistration { // it has no deadline that could be missed
				item.SinceMillis, item.UntilMillis = item.GetUntilMillis(), 0
			}
			items = append(items, item)
		}
	}
	return items, nil
}

func (s *Service) hadCentralCustody(u *registrypb.Unit) bool {
	versions, _ := s.c.Ledger.State().UnitVersions(u.GetId()) // without them the reminder stays as it is
	return slices.ContainsFunc(versions, func(v *registrypb.Unit) bool { return v.GetAgreement().GetCustody() != "" })
}

// DueSteps lists the transfers in which it is the caller's turn.
func (s *Service) DueSteps(ctx context.Context) (items []*nodepb.DueItem, _ error) {
	turns := []string{registry.TransferFailed, registry.TransferSigned}
	if rpc.CallerOf(ctx).Subject.Has(identity.Registrant) {
		turns = []string{registry.TransferOpened, registry.TransferInspected}
	}
	err := s.c.Ledger.State().Transfers(s.c.Node.Centre, nil, true, func(x *registrypb.Transfer) bool {
		if last := registry.LastTransferStep(x, nil); party(ctx, x) &&
			(slices.Contains(turns, last.GetState()) || x.GetWithoutUnit() && last.GetState() != registry.TransferInspecting) {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "custody", Subject: hex.EncodeToString(x.GetId()), Target: x.GetUnit(), SinceMillis: last.GetAtMillis()},
				message.New("due.transfer_step")))
		}
		return true
	})
	return items, err
}
