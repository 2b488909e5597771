package records

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/call"
	"dengbei/node/internal/checkpoint"
	"dengbei/node/internal/keyring"
	"dengbei/node/internal/ledger"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// RecordsOf returns what was registered of a submission: by the centre, or else by the first other one.
func RecordsOf(state *registry.State, centre string, id digest.Digest) ([]*registrypb.Record, error) {
	codes, err := state.AuthoritiesOf(id.Bytes())
	if err != nil {
		return nil, err
	}
	if len(codes) == 0 {
		return nil, message.New("about.submission", "id", id.Hex()).Wrap(registry.ErrNotFound)
	}
	if !slices.Contains(codes, centre) {
		centre = codes[0]
	}
	return state.RecordsBySubmission(centre, id.Bytes())
}

// FindRecord returns the record of a number, or the first of a submission ID.
func (s *Service) FindRecord(ctx context.Context, req *nodepb.ShowRecordRequest) (*registrypb.Record, error) {
	if err := s.ledger.Await(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	replaying := s.ledger.Replaying()
	rec, err := s.lookUp(req.GetNumber())
	if replaying && (errors.Is(err, registry.ErrNotFound) || errors.Is(err, rpc.ErrNotFound)) { // this node may have known it before
		if err = s.ledger.AwaitReplay(ctx); err == nil {
			rec, err = s.lookUp(req.GetNumber())
		}
	}
	if err != nil {
		return nil, err
	}
	if !MayKnowOf(ctx, rec) {
		return nil, message.New("about.record", "record", req.GetNumber()).Wrap(rpc.ErrNotFound)
	}
	if !s.RecordWithin(ctx, rec) {
		return nil, fmt.Errorf("record %s is outside the limits of this account: %w", req.GetNumber(), rpc.ErrDenied)
	}
	return rec, nil
}

// MayKnowOf keeps a unit to the records that it keeps.
func MayKnowOf(ctx context.Context, rec *registrypb.Record) bool {
	caller := rpc.CallerOf(ctx).Subject
	return !caller.Has(identity.Registrant) || registry.CurrentUnit(rec) == call.RegistrantOf(caller)
}

// lookUp returns a record by its number, or the first one of a submission.
func (s *Service) lookUp(number string) (*registrypb.Record, error) {
	state := s.ledger.State()
	rec, err := state.RecordByNumber(number)
	id, parseErr := digest.Parse(number)
	if !errors.Is(err, registry.ErrNumber) || parseErr != nil {
		return rec, err
	}
	records, err := RecordsOf(state, s.cfg.Centre, id)
	if err != nil {
		return nil, err
	}
	return records[0], nil
}

// Keeps reports whether this centre is responsible for a record.
func (s *Service) Keeps(rec *registrypb.Record) bool {
	return s.ledger.State().Keeps(s.cfg.Centre, rec)
}

// Opener returns what opens the hidden fields of a record for a caller: this node's keys for its own people, for those of
// the centres above the record's, and for the registrant itself; nothing for others, who learn what their own centre
// could tell them.
func (s *Service) Opener(caller identity.Subject, rec *registrypb.Record) *keyring.Keys {
	own := caller.Has(identity.Registrant) && registry.CurrentUnit(rec) == call.RegistrantOf(caller)
	if own || call.MayKnow(s.ledger.State().Divisions(), caller, s.cfg.Centre, rec.GetAuthority()) {
		return s.keys
	}
	return nil
}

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
	if s.ledger.State().Keeps(s.cfg.Centre, rec) {
		if v.CarrierSets, err = s.offsite.CarrierSets(rec); err != nil {
			return nil, err
		}
	}
	if err := s.conversions(ctx, rec, hidden, v); err != nil {
		return nil, err
	}
	if v.Versions, err = versions(s.ledger.State(), rec); err != nil || req.GetEvents() == 0 {
		return v, err
	}
	events, err := s.ledger.State().Events(rec, int(min(req.GetEvents(), ledger.MaxEvents)))
	caller := rpc.CallerOf(ctx).Subject
	for _, e := range events {
		k := s.Opener(caller, rec)
		if caller.Has(identity.Registrant) && e.GetKind() == string(life.Verified) && e.GetRepository() == "" {
			k = nil // a court may not want the registrant to know that it asks, and why
		}
		if registry.Blocked(rec) {
			k = nil // a note may name a file
		}
		v.Events = append(v.Events, ledger.EventOf(k, e))
	}
	return v, err
}

// maxVersions bounds how far a chain of amendments is followed in either direction.
const maxVersions = 100

// versions returns the chain of amendments that a record stands in, oldest first, or nothing if it stands alone.
func versions(state *registry.State, rec *registrypb.Record) ([]*nodepb.Version, error) {
	var out []*nodepb.Version
	add := func(r *registrypb.Record) {
		out = append(out, &nodepb.Version{Number: r.GetNumber(), RegisteredAtMillis: r.GetRegisteredAtMillis(), State: PhaseName(registry.StateOf(r))})
	}
	var err error
	for r := rec; len(out) < maxVersions && r.GetContent().GetAmendment() != nil; {
		if r, err = state.RecordBySeq(r.GetContent().GetAmendment().GetSeq()); err != nil {
			return nil, err
		}
		add(r)
	}
	slices.Reverse(out)
	add(rec)
	successor := func(r *registrypb.Record) string { return r.GetEnded().GetSuccessor() + r.GetReplacedBy() } // it has one at most
	for r := rec; len(out) < 2*maxVersions && successor(r) != ""; {
		if r, err = state.RecordByNumber(successor(r)); err != nil {
			return nil, err
		}
		add(r)
	}
	if len(out) == 1 {
		return nil, nil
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
	state := s.ledger.State()
	v := &nodepb.Record{Record: rec, AppliedIndex: state.Applied(), Title: rec.GetContent().GetTitle()}
	if hidden != nil {
		v.Title, v.Files, v.SizeBytes = hidden.Title()
	}
	v.Undisclosed = v.GetFiles() == 0 // a record has a file
	if owner, err := state.Member(state.CentreOf(rec.GetAuthority())); err == nil {
		v.Copies = append(v.Copies, &nodepb.Copy{
			Centre: owner.GetCode(), ServerId: registry.MemberID(owner), Owner: true, VerifiedAtMillis: rec.GetRegisteredAtMillis(), Domain: owner.GetDomain(),
		})
	}
	copies, err := state.OffsiteCopies(rec)
	if err != nil {
		return nil, err
	}
	for _, c := range copies {
		x := &nodepb.Copy{Centre: c.GetHolder(), ServerId: registry.ServerID(c.GetHolder(), c.GetHolderSerial()), VerifiedAtMillis: c.GetVerifiedAtMillis()}
		if m, err := state.Member(c.GetHolder()); err == nil {
			x.Domain = m.GetDomain()
		}
		v.Copies = append(v.Copies, x)
	}
	v.Published = state.Published(rec.GetSeq())
	v.State = PhaseName(stateReached(rec, v.GetPublished()))
	v.Cancellation = CancellationOf(s.Opener(rpc.CallerOf(ctx).Subject, rec), rec)
	if !v.GetUndisclosed() {
		found, err := s.FindingsOf(rec)
		if err != nil {
			return nil, err
		}
		v.Suspect = string(found.Reasons[rec.GetVersion()])
	}
	v.ConversionDiffers, err = ConversionDiffers(state, rec.GetSeq())
	return v, err
}

// Certificate renders a record's certificate.
func (s RecordsServer) Certificate(ctx context.Context, req *nodepb.ShowRecordRequest) (*nodepb.CertificateReply, error) {
	rec, err := s.FindRecord(ctx, req)
	if err != nil {
		return nil, err
	}
	keys := s.Opener(rpc.CallerOf(ctx).Subject, rec)
	b, _, err := checkpoint.CertificateOf(s.ledger.State(), keys, rec)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.CertificateReply{Certificate: b, Number: rec.GetNumber(), Status: s.statusFor(rec, true)}
	reply.AuthorityName, _ = s.NamesOf(rec)
	if now := s.cfg.Current(); rec.GetAuthority() == s.cfg.Centre {
		if reply.Title = now.CertificateTitle; now.AuthorityName != reply.GetAuthorityName() {
			reply.AuthorityNameNow = now.AuthorityName
		}
	}
	if req.GetForPrinting() && keys != nil && !registry.Blocked(rec) {
		reply.Contents, reply.Check = rpc.ContentsMessage(s.Contents(ctx, rec)), s.PaperCheck(rec, rec.GetNumber())
	}
	if reply.Chain, err = s.ledger.State().ChainFile(rec.GetAuthority(), rec.GetStatementVkey()); err != nil {
		return nil, err
	}
	reply.ConversionDiffers, err = ConversionDiffers(s.ledger.State(), rec.GetSeq())
	return reply, err
}
