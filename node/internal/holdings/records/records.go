package records

import (
	"context"
	"errors"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Show returns a record with its copies.
func (s RecordsServer) Show(ctx context.Context, req *nodepb.ShowRecordRequest) (*nodepb.Record, error) {
	rec, err := s.FindRecord(ctx, req)
	if err != nil {
		return nil, err
	}
	hidden := s.hidden(ctx, rec)
	v, err := s.recordViewWith(ctx, rec, hidden)
	if err != nil {
		return nil, err
	}
	if s.c.Ledger.State().Keeps(s.c.Node.Centre, rec) {
		if v.CarrierSets, err = s.c.Offsite.CarrierSets(rec); err != nil {
			return nil, err
		}
		standings, _ := s.c.Offsite.Standings(rec) // without them the record is shown all the same
		for _, c := range v.GetCopies() {
			if i := slices.IndexFunc(standings, func(x *nodepb.CopyStanding) bool { return x.GetCentre() == c.GetCentre() }); i >= 0 {
				c.Standing = standings[i]
			}
		}
	}
	if err := s.conversions(ctx, rec, hidden, v); err != nil {
		return nil, err
	}
	if v.Versions, err = versions(s.c.Ledger.State(), rec); err != nil || req.GetEvents() == 0 {
		return v, err
	}
	lines, earlier, err := s.c.Ledger.History(s.c.Keys, rec, req.GetEventsBefore(), int(min(req.GetEvents(), ledger.MaxEvents)))
	v.EarlierEvents = &earlier
	caller := rpc.CallerOf(ctx).Subject
	closed := registry.Blocked(rec) || s.WhollyWithin(ctx, rec) != nil
	for _, line := range lines {
		e, k := line.Event, s.Opener(caller, rec)
		if caller.Has(identity.Registrant) && e.GetKind() == string(life.Verified) && e.GetRepository() == "" {
			k = nil // a court may not want the registrant to know that it asks, and why
		}
		if closed {
			k = nil // a note may name a file
		}
		v.Events = append(v.Events, ledger.LineOf(k, line))
	}
	return v, err
}

// maxVersions bounds how much of a chain of amendments is shown in either direction.
const maxVersions = 100

// versions returns the chain of amendments that a record stands in, oldest first, or nothing if it stands alone.
func versions(state *registry.State, rec *registrypb.Record) (out []*nodepb.Version, _ error) {
	earlier, errEarlier := state.Amended(rec)
	later, err := state.Amendments(rec)
	if err = errors.Join(errEarlier, err); err != nil || len(earlier)+len(later) == 0 {
		return nil, err
	}

	earlier, later = earlier[:min(len(earlier), maxVersions)], later[max(0, len(later)-maxVersions):]
	slices.Reverse(earlier)
	for _, r := range slices.Concat(earlier, []*registrypb.Record{rec}, later) {
		out = append(out, &nodepb.Version{Number: r.GetNumber(), RegisteredAtMillis: r.GetRegisteredAtMillis(), State: recordinfo.PhaseName(registry.StateOf(r))})
	}
	return out, nil
}

// hidden returns the hidden fields of a record, nil if the caller may not know them or this node cannot open them. Opening takes as long
// as all the rest of showing a record.
func (s *Service) hidden(ctx context.Context, rec *registrypb.Record) *keyring.Hidden {
	h, err := s.Opener(rpc.CallerOf(ctx).Subject, rec).OpenHidden(rec.GetContent().GetSealed())
	if err != nil {
		return nil
	}
	return &h
}

func (s *Service) recordView(ctx context.Context, rec *registrypb.Record) (*nodepb.Record, error) {
	return s.recordViewWith(ctx, rec, s.hidden(ctx, rec))
}

func (s *Service) recordViewWith(ctx context.Context, rec *registrypb.Record, hidden *keyring.Hidden) (*nodepb.Record, error) {
	state := s.c.Ledger.State()
	v := &nodepb.Record{Record: rec, AppliedIndex: state.Applied(), Title: rec.GetContent().GetTitle()}
	if hidden != nil {
		v.Title, v.Files, v.SizeBytes = hidden.Title()
	}
	if hidden != nil && !registry.Blocked(rec) {
		var err error
		if v.Caveats, err = recordinfo.CaveatsOf(*hidden); err != nil {
			return nil, err
		}
	}
	v.Undisclosed = v.GetFiles() == 0 // a record has a file
	v.Lost, v.Held = s.c.Losses.Of(rec), state.Lineage().Held(registry.Version{Record: rec})
	if owner, err := state.Member(state.CentreOf(rec.GetAuthority())); err == nil && !v.GetLost() {
		v.Copies = append(v.Copies, &nodepb.Copy{
			Centre: owner.GetCode(), ServerId: registry.MemberID(owner), Owner: true, VerifiedAtMillis: rec.GetRegisteredAtMillis(), Domain: owner.GetDomain(),
		})
	}
	copies, err := state.OffsiteCopies(rec)
	if err != nil {
		return nil, err
	}
	if v.GetLost() { // which the registry may not know yet
		copies = nil
	}
	for _, c := range copies {
		x := &nodepb.Copy{Centre: c.GetHolder(), ServerId: registry.ServerID(c.GetHolder(), c.GetHolderSerial()), VerifiedAtMillis: c.GetVerifiedAtMillis()}
		if m, err := state.Member(c.GetHolder()); err == nil {
			x.Domain = m.GetDomain()
		}
		v.Copies = append(v.Copies, x)
	}
	if v.Provisional, err = s.c.Provisional(rec); err != nil {
		return nil, err
	}
	v.Published = state.Published(rec.GetSeq())
	v.State = recordinfo.PhaseName(recordinfo.StateReached(rec, v.GetPublished()))
	if v.Cancellation = CancellationOf(s.Opener(rpc.CallerOf(ctx).Subject, rec), rec); v.Cancellation != nil {
		v.Cancellation.ExpiresAtMillis = s.c.Ledger.State().PreparedUntil(rec.GetCancellation(), s.c.Ledger.Now().UnixMilli()) // people go by the clock
	}
	if !v.GetUndisclosed() {
		found, err := s.FindingsOf(rec)
		if err != nil {
			return nil, err
		}
		v.Suspect = string(found.Reasons[rec.GetVersion()])
		if percent, isKnown := found.NewPercent[rec.GetVersion()]; isKnown {
			v.NewPercent = &percent
		}
		v.Overdue, _ = found.Overdue(s.c.Ledger.State(), rec, s.c.Ledger.Date()) // the alarm reports an error
	}
	v.ConversionDiffers, err = recordinfo.ConversionDiffers(state, rec.GetSeq())
	return v, err
}
