package transfer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// maxShownFindings keeps the answer for a large transfer within one message.
const maxShownFindings = 300

func stateOf(x *registrypb.Transfer) string { return registry.LastTransferStep(x, nil).GetState() }

func lastStep(x *registrypb.Transfer, state string) *registrypb.TransferStep {
	return registry.LastTransferStep(x, func(s *registrypb.TransferStep) bool { return s.GetState() == state })
}

func opinionStep(x *registrypb.Transfer) *registrypb.TransferStep {
	return registry.LastTransferStep(x, func(s *registrypb.TransferStep) bool { return len(s.GetReason()) > 0 })
}

// statementDigest is empty while there is nothing to sign.
func statementDigest(x *registrypb.Transfer) string {
	switch stateOf(x) {
	case registry.TransferInspected, registry.TransferSigned, registry.TransferComplete:
		return fmt.Sprintf("%x", sha256.Sum256(registry.TransferStatement(x)))
	}
	return ""
}

// visible reports whether the caller may know of what belongs to a unit.
func visible(ctx context.Context, unit string) bool {
	caller := rpc.CallerOf(ctx).Subject
	return !caller.Has(identity.Registrant) || call.RegistrantOf(caller) == unit
}

// party reports whether the caller is an officer, or the unit that takes part in a transfer.
func party(ctx context.Context, x *registrypb.Transfer) bool {
	return visible(ctx, x.GetUnit()) && !(x.GetWithoutUnit() && rpc.CallerOf(ctx).Subject.Has(identity.Registrant))
}

// knowsRecords is false for a unit once a record of the transfer was assigned to another.
func (s *Service) knowsRecords(ctx context.Context, x *registrypb.Transfer) bool {
	return !slices.ContainsFunc(x.GetRecords(), func(in *registrypb.TransferredRecord) bool {
		rec, _ := s.c.Ledger.State().RecordBySeq(in.GetSeq()) // no unit keeps one that cannot be read
		return !recordinfo.MayKnowOf(ctx, rec)
	})
}

// admit refuses callers of other centres, and brings the replica up to date.
func (s *Service) admit(ctx context.Context) error {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return err
	}
	return s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)
}

func parseID(text string) ([]byte, error) {
	id, err := hex.DecodeString(text)
	if err != nil || len(id) != registry.UseIDBytes {
		return nil, fmt.Errorf("%.60q: want the %d hex digits of an ID: %w", text, 2*registry.UseIDBytes, rpc.ErrInvalid)
	}
	return id, nil
}

// find returns a transfer. For another unit it does not exist.
func (s *Service) find(ctx context.Context, text string) (*registrypb.Transfer, error) {
	if err := s.admit(ctx); err != nil {
		return nil, err
	}
	id, err := parseID(text)
	if err != nil {
		return nil, err
	}
	x, err := s.c.Ledger.State().Transfer(s.c.Node.Centre, id)
	if errors.Is(err, registry.ErrNotFound) || err == nil && (!party(ctx, x) || !s.knowsRecords(ctx, x)) {
		return nil, fmt.Errorf("transfer %x: %w", id, rpc.ErrNotFound)
	}
	return x, err
}

// unit returns a unit of this centre; without an ID, the calling one.
func (s *Service) unit(ctx context.Context, id string) (*registrypb.Unit, error) {
	if err := s.admit(ctx); err != nil {
		return nil, err
	}
	if caller := rpc.CallerOf(ctx).Subject; id == "" && caller.Has(identity.Registrant) {
		id = call.RegistrantOf(caller)
	}
	u, err := s.c.Ledger.State().Unit(id)
	if errors.Is(err, registry.ErrNotFound) || err == nil && (!visible(ctx, id) || s.c.Ledger.State().CentreOf(u.GetAuthority()) != s.c.Node.Centre) {
		return nil, fmt.Errorf("unit %.80q is none of this authority's, see `dengbei registrant list`: %w", id, rpc.ErrNotFound)
	}
	return u, err
}

// List implements [nodepb.CustodyServer].
func (s Server) List(ctx context.Context, req *nodepb.ListTransfersRequest) (_ *nodepb.ListTransfersReply, err error) {
	if err := s.admit(ctx); err != nil {
		return nil, err
	}
	var after []byte
	if req.GetAfter() != "" {
		if after, err = parseID(req.GetAfter()); err != nil {
			return nil, err
		}
	}
	reply := &nodepb.ListTransfersReply{}
	var page []*registrypb.Transfer
	state := s.c.Ledger.State()
	for _, centre := range state.Kept(s.c.Node.Centre) {
		limit := len(page) + call.DefaultPageSize
		err = errors.Join(err, state.Transfers(centre, after, false, func(x *registrypb.Transfer) bool {
			if party(ctx, x) {
				page = append(page, x)
			}
			return len(page) <= limit && ctx.Err() == nil
		}))
	}
	slices.SortFunc(page, func(a, b *registrypb.Transfer) int { return bytes.Compare(b.GetId(), a.GetId()) })
	if len(page) > call.DefaultPageSize {
		page = page[:call.DefaultPageSize]
		reply.NextAfter = hex.EncodeToString(page[len(page)-1].GetId())
	}
	for _, x := range page {
		reply.Transfers = append(reply.Transfers, s.summary(x))
	}
	return reply, errors.Join(err, ctx.Err())
}

// Show implements [nodepb.CustodyServer].
func (s Server) Show(ctx context.Context, req *nodepb.ShowTransferRequest) (*nodepb.CustodyTransfer, error) {
	x, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	return s.detail(ctx, x)
}

// opened returns who has taken a step and why; nothing if the key is lost.
func (s *Service) opened(step *registrypb.TransferStep) (by, note string) {
	hidden, err := s.c.Keys.OpenHidden(step.GetSealed())
	if err != nil {
		return "", ""
	}
	return hidden.Fields[ledger.EventBy], hidden.Fields[ledger.EventNote]
}

// summary shows a transfer without its records and without what is sealed.
func (s *Service) summary(x *registrypb.Transfer) *nodepb.CustodyTransfer {
	v := &nodepb.CustodyTransfer{Id: hex.EncodeToString(x.GetId()), State: stateOf(x), Unit: x.GetUnit(), UnitName: x.GetUnit(), Count: uint32(len(x.GetRecords())),
		WithoutUnit: x.GetWithoutUnit()}
	if r, err := s.c.Ledger.State().Registrant(x.GetUnit()); err == nil {
		name, _ := s.c.Keys.NameOf(s.c.Ledger.State(), r) // the ID stands in for a name that cannot be opened
		v.UnitName = cmp.Or(name, x.GetUnit())
	}
	for _, step := range x.GetSteps() {
		v.Steps = append(v.Steps, &nodepb.CustodyStep{State: step.GetState(), AtMillis: step.GetAtMillis()})
	}
	return v
}

// detail shows all of a transfer.
func (s *Service) detail(ctx context.Context, x *registrypb.Transfer) (*nodepb.CustodyTransfer, error) {
	v := s.summary(x)
	v.Registered, v.Statement = proto.CloneOf(x), statementDigest(x)
	for i, step := range v.GetRegistered().GetSteps() {
		v.Steps[i].By, v.Steps[i].Note = s.opened(step)
		step.Sealed = nil
	}
	reason, declared := s.Stated(x)
	v.Reason, v.Disclosure, v.Reclassification = reason, declared[0], declared[1]
	room := maxShownFindings
	for _, in := range x.GetRecords() {
		r, err := s.recordView(in.GetSeq())
		if err != nil {
			return nil, err
		}
		o, err := s.outcomeOf(x, in.GetSeq())
		if err != nil {
			return nil, err
		}
		s.showPart(ctx, r, in, o.Part)
		r.Opening, r.Result = cmp.Or(in.GetOpening(), o.Opening), string(o.Result)
		shown := o.Findings[:min(len(o.Findings), max(room, 1))]
		room, r.FindingsOmitted = room-len(shown), uint32(o.Omitted+len(o.Findings)-len(shown))
		for _, f := range shown {
			r.Findings = append(r.Findings, &nodepb.TransferFinding{Item: f.Item, Code: f.Code, Result: string(f.Result), Path: f.Path,
				Chinese: f.Message.Zh, English: f.Message.En})
		}
		v.Records = append(v.Records, r)
	}
	return v, nil
}

// recordView shows what is known of a record before its inspection. One whose label cannot be read counts as restricted.
func (s *Service) recordView(seq uint64) (*nodepb.TransferRecord, error) {
	rec, err := s.c.Ledger.State().RecordBySeq(seq)
	if err != nil {
		return nil, err
	}
	v := &nodepb.TransferRecord{Number: rec.GetNumber(), Restricted: true}
	if hidden, err := s.c.Keys.OpenHidden(rec.GetContent().GetSealed()); err == nil {
		v.Title, v.Files, v.SizeBytes = hidden.Title()
		v.Title = clip(v.GetTitle())
		v.Restricted = cmp.Or(hidden.Fields[keyring.SealedLabel], intake.SecrecyPublic) != intake.SecrecyPublic
	} else {
		kept := s.c.Records.KeptFigures(seq)
		v.Files, v.SizeBytes = kept.Files, kept.SizeBytes
	}
	return v, nil
}
