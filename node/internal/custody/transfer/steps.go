package transfer

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// inspectionLasts is how long after its inspection a transfer can be accepted.
const inspectionLasts = 90 * 24 * time.Hour

// Sealed fields of a step.
const (
	sealedName         = "name"          // of its officer
	sealedReviewer     = "reviewer"      // account of the second officer, who has approved it
	sealedReviewerName = "reviewer_name" // may be empty
)

// take registers the next step of a transfer.
func (s *Service) take(ctx context.Context, x *registrypb.Transfer, c *registrypb.TransferStep, by, note string, declared ...Declared) (err error) {
	if len(note) > use.MaxText {
		return fmt.Errorf("a text of %d bytes, at most %d: %w", len(note), use.MaxText, rpc.ErrInvalid)
	}
	hidden := keyring.Hidden{Fields: map[string]string{ledger.EventBy: by, ledger.EventNote: note, recordinfo.SealedLayout: recordinfo.BriefLayout}}
	if name := s.c.Records.OfficerName(ctx); name != "" {
		hidden.Fields[sealedName] = name
	}
	if approver := call.Approver(ctx); approver != "" {
		hidden.Fields[sealedReviewer], hidden.Fields[sealedReviewerName] = approver, s.c.Records.AccountName(approver)
	}
	for _, d := range declared {
		for i, field := range declarations {
			hidden.Fields[field.sealed] = d[i]
		}
		note += d.lines()
	}
	if len(c.GetOpenings()) > 0 {
		hidden.Seed = make([]byte, tlog.SeedSize)
		rand.Read(hidden.Seed)
		sum := sha256.Sum256(slices.Concat(hidden.Seed, []byte(note)))
		c.Reason = sum[:]
	}
	c.Authority, c.Id, c.Number = s.c.Node.Centre, x.GetId(), uint32(len(x.GetSteps()))+1
	if c.Sealed, err = s.c.Keys.SealHidden(s.c.Ledger.State(), hidden); err != nil {
		return err
	}
	_, err = s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutTransferStep{PutTransferStep: c}})
	return err
}

// answer takes a step for the caller, and shows the transfer afterwards.
func (s *Service) answer(ctx context.Context, x *registrypb.Transfer, c *registrypb.TransferStep, note string, declared ...Declared) (*nodepb.CustodyTransfer, error) {
	err := s.take(ctx, x, c, call.AskerOf(rpc.CallerOf(ctx).Subject), strings.TrimSpace(note), declared...)
	if c.GetState() == registry.TransferInspecting { // also after an error, for the step may be registered
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
	if err != nil {
		return nil, err
	}
	after, err := s.c.Ledger.State().Transfer(s.c.Node.Centre, x.GetId())
	if err != nil || len(after.GetSteps()) < int(c.GetNumber()) {
		return nil, fmt.Errorf("look at transfer %x in a moment: %w", x.GetId(), errors.Join(rpc.ErrOutcomeUnknown, err))
	}
	return s.detail(ctx, after)
}

// Open implements [nodepb.CustodyServer].
func (s Server) Open(ctx context.Context, req *nodepb.OpenTransferRequest) (*nodepb.CustodyTransfer, error) {
	u, err := s.unit(ctx, req.GetUnit())
	if err != nil {
		return nil, err
	}
	if s.custodyOf(u) == "" && u.GetUntilMillis() != 0 {
		return nil, message.New("transfer.has_successor", "name", u.GetId()).Wrap(registry.ErrTransferState)
	}
	if s.custodyOf(u) == "" {
		return nil, message.New("transfer.no_agreement", "name", u.GetId()).Wrap(registry.ErrTransferState)
	}
	c := &registrypb.TransferStep{State: registry.TransferOpened, Unit: u.GetId(), WithoutUnit: s.dissolved(u)}
	if len(req.GetNumbers()) > 0 {
		c.Records, err = s.named(u.GetId(), req.GetNumbers())
	} else {
		c.Records, err = s.dueNow(ctx, u)
	}
	if err != nil {
		return nil, err
	}
	c.WithLeftOut = slices.ContainsFunc(c.GetRecords(), s.hasLeftOut)
	v, err := s.answer(ctx, &registrypb.Transfer{Id: ledger.NewDatedID(time.Now())}, c, "")
	if v.GetWithoutUnit() { // there is no opinion to wait for
		return s.Inspect(ctx, &nodepb.InspectTransferRequest{Id: v.GetId()})
	}
	return v, err
}

// named returns the positions of a unit's records in order.
func (s *Service) named(unit string, numbers []string) (positions []uint64, _ error) {
	if len(numbers) > registry.MaxTransferRecords {
		return nil, fmt.Errorf("%d records, at most %d in one transfer: %w", len(numbers), registry.MaxTransferRecords, rpc.ErrInvalid)
	}
	for _, number := range numbers {
		rec, err := s.c.Ledger.State().RecordByNumber(number)
		if err != nil {
			return nil, err
		}
		if registry.CurrentUnit(rec) != unit {
			return nil, message.New("transfer.other_unit", "record", rec.GetNumber(), "name", unit).Wrap(rpc.ErrNotFound)
		}
		positions = append(positions, rec.GetSeq())
	}
	slices.Sort(positions)
	return slices.Compact(positions), nil
}

// Opinion implements [nodepb.CustodyServer].
func (s Server) Opinion(ctx context.Context, req *nodepb.OpeningOpinionRequest) (*nodepb.CustodyTransfer, error) {
	x, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if !slices.Contains([]string{"", intake.OpeningOpen, intake.OpeningControlled}, req.GetOpening()) {
		return nil, fmt.Errorf("opening opinion %.20q: want OPEN or CONTROLLED: %w", req.GetOpening(), rpc.ErrInvalid)
	}
	c := &registrypb.TransferStep{State: registry.TransferInspecting, Openings: slices.Repeat([]string{req.GetOpening()}, len(x.GetRecords()))}
	for _, number := range req.GetControlled() {
		i := slices.IndexFunc(x.GetRecords(), func(r *registrypb.TransferredRecord) bool { return r.GetNumber() == number })
		if i < 0 {
			return nil, fmt.Errorf("record %.40q is not in this transfer: %w", number, rpc.ErrInvalid)
		}
		c.Openings[i] = intake.OpeningControlled
	}
	if slices.Contains(c.GetOpenings(), intake.OpeningControlled) && strings.TrimSpace(req.GetReason()) == "" {
		return nil, fmt.Errorf("a CONTROLLED opinion needs its reason: %w", rpc.ErrInvalid)
	}
	for i, r := range x.GetRecords() {
		if c.GetOpenings()[i] != intake.OpeningOpen {
			continue
		}
		if err := s.mayBeOpen(r); err != nil {
			return nil, err
		}
	}
	declared := Declared{strings.TrimSpace(req.GetDisclosure()), strings.TrimSpace(req.GetReclassification())}
	if err := declared.check(); err != nil {
		return nil, err
	}
	return s.answer(ctx, x, c, req.GetReason(), declared)
}

// mayBeOpen returns why a record cannot get the opinion OPEN.
func (s *Service) mayBeOpen(r *registrypb.TransferredRecord) error {
	blocked, err := s.blocked(r.GetSeq())
	if err != nil {
		return err
	}
	if blocked {
		return message.New("transfer.blocked", "record", r.GetNumber()).Wrap(rpc.ErrInvalid)
	}

	v, err := s.recordView(r.GetSeq())
	if v.GetRestricted() {
		return message.New("transfer.restricted", "record", r.GetNumber()).Wrap(rpc.ErrInvalid)
	}
	return err
}

// Inspect implements [nodepb.CustodyServer].
func (s Server) Inspect(ctx context.Context, req *nodepb.InspectTransferRequest) (*nodepb.CustodyTransfer, error) {
	x, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if req.GetConfirm() != "" && stateOf(x) != registry.TransferFailed {
		return nil, fmt.Errorf("nothing waits for a confirmation: %w", registry.ErrTransferState)
	}
	return s.answer(ctx, x, &registrypb.TransferStep{State: registry.TransferInspecting}, req.GetConfirm())
}

// Sign implements [nodepb.CustodyServer].
func (s Server) Sign(ctx context.Context, req *nodepb.SignTransferRequest) (*nodepb.CustodyTransfer, error) {
	x, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if stateOf(x) == registry.TransferSigned { // a retry after a lost reply
		return s.detail(ctx, x)
	}
	return s.answer(ctx, x, &registrypb.TransferStep{State: registry.TransferSigned, UnitSignature: req.GetSignature()}, "")
}

// Withdraw implements [nodepb.CustodyServer].
func (s Server) Withdraw(ctx context.Context, req *nodepb.WithdrawTransferRequest) (*nodepb.CustodyTransfer, error) {
	x, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if strings.TrimSpace(req.GetReason()) == "" {
		return nil, fmt.Errorf("a withdrawal needs its reason: %w", rpc.ErrInvalid)
	}
	return s.answer(ctx, x, &registrypb.TransferStep{State: registry.TransferWithdrawn}, req.GetReason())
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Custody_Accept_FullMethodName: call.CheckOf(s.CheckAccept),
		nodepb.Custody_Export_FullMethodName: call.CheckOf(s.CheckExport),
	}
}

// CheckAccept refuses a request for [Server.Accept] before a second officer is asked to approve it.
func (s *Service) CheckAccept(ctx context.Context, req *nodepb.AcceptTransferRequest) error {
	_, err := s.acceptable(ctx, req)
	return err
}

// acceptable returns a transfer that the unit has signed, and whose inspection still holds.
func (s *Service) acceptable(ctx context.Context, req *nodepb.AcceptTransferRequest) (*registrypb.Transfer, error) {
	x, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if state := stateOf(x); x.GetWithoutUnit() {
		if u, _ := s.c.Ledger.State().Unit(x.GetUnit()); state != registry.TransferInspected || !s.dissolved(u) {
			return nil, message.New("transfer.not_ready").Wrap(registry.ErrTransferState)
		}
	} else if state != registry.TransferSigned {
		return nil, message.New("transfer.not_signed", "state", state).Wrap(registry.ErrTransferState)
	}
	if req.GetUnit() != x.GetUnit() || int(req.GetCount()) != len(x.GetRecords()) || req.GetStatement() != statementDigest(x) {
		return nil, message.New("transfer.changed").Wrap(registry.ErrTransferState)
	}
	inspected := lastStep(x, registry.TransferInspecting).GetAtMillis()
	if time.Since(call.TimeOf(inspected)) > inspectionLasts {
		return nil, message.New("transfer.inspection_old").Wrap(registry.ErrTransferState)
	}
	for _, r := range x.GetRecords() {
		e, err := s.c.Ledger.State().NewestEvent(r.GetSeq(), life.FixityOK, life.FixityFailed)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if s.c.Losses.Has(r.GetNumber()) || e.GetKind() == string(life.FixityFailed) && e.GetAtMillis() > inspected {
			return nil, message.New("transfer.damaged", "record", r.GetNumber()).Wrap(registry.ErrTransferState)
		}
	}
	return x, nil
}

// Accept implements [nodepb.CustodyServer].
func (s Server) Accept(ctx context.Context, req *nodepb.AcceptTransferRequest) (*nodepb.CustodyTransfer, error) {
	x, err := s.acceptable(ctx, req)
	if err != nil {
		return nil, err
	}
	signature, err := s.c.Keys.SignNow(s.c.Ledger.State(), func(string) []byte { return registry.TransferStatement(x) })
	if err != nil {
		return nil, err
	}
	return s.answer(ctx, x, &registrypb.TransferStep{State: registry.TransferComplete, Signature: signature}, "")
}
