package registry

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Custody models (保管模式) in a unit's agreement. Distributed custody is stored as the empty string.
const (
	CustodyDistributed    = "distributed"             // the unit keeps custody, and the centre holds a backup
	CustodyAtRegistration = "central-at-registration" // records are due for transfer once they are registered
	CustodyAtTerm         = "central-at-term"         // they are due in the year in which their transfer term ends
)

// States of a transfer to the archive (移交进馆). The values are stored: add, never change.
const (
	TransferOpened     = "opened"     // waits for the unit's opening opinion
	TransferInspecting = "inspecting" // the stored bytes are being inspected
	TransferFailed     = "failed"     // they did not pass
	TransferInspected  = "inspected"  // waits for the unit's signature
	TransferSigned     = "signed"     // waits for the archive's
	TransferComplete   = "transferred"
	TransferWithdrawn  = "withdrawn"
)

// MaxTransferRecords is how many records one transfer takes.
const MaxTransferRecords = MaxRestoredRecords

const (
	transferLevel        = 4
	leftOutTransferLevel = 8
	maxTransferSteps     = 100
)

// transferFollows lists for each state those that it can follow.
var transferFollows = map[string][]string{
	TransferInspecting: {TransferOpened, TransferInspecting, TransferFailed, TransferInspected, TransferSigned},
	TransferFailed:     {TransferInspecting},
	TransferInspected:  {TransferInspecting},
	TransferSigned:     {TransferInspected},
	TransferComplete:   {TransferSigned},
	TransferWithdrawn:  {TransferOpened, TransferInspecting, TransferFailed, TransferInspected, TransferSigned},
}

// transferKey inverts the ID, so that a scan gives the newest transfer first.
func transferKey(kind byte, authority string, id []byte) []byte {
	return key(kind, authority, inverted(id))
}

func inverted(id []byte) []byte {
	out := bytes.Clone(id)
	for i := range out {
		out[i] = ^out[i]
	}
	return out
}

// LastTransferStep returns the newest step of a transfer that fits, or nil. Without a condition it is the step with the present state.
func LastTransferStep(x *registrypb.Transfer, fits func(*registrypb.TransferStep) bool) *registrypb.TransferStep {
	for _, s := range slices.Backward(x.GetSteps()) {
		if fits == nil || fits(s) {
			return s
		}
	}
	return nil
}

// TransferStatement is the transfer form that the unit and the authority both sign: see docs/formats/statements.md.
func TransferStatement(x *registrypb.Transfer) []byte {
	opinion := LastTransferStep(x, func(s *registrypb.TransferStep) bool { return len(s.GetReason()) > 0 })
	inspected := LastTransferStep(x, func(s *registrypb.TransferStep) bool { return s.GetState() == TransferInspected })
	b := Lines("dengbei/transfer/v1", [][2]string{
		{"authority", x.GetAuthority()}, {"id", hex.EncodeToString(x.GetId())}, {"unit", x.GetUnit()}, {"agreement", x.GetAgreement()},
		{"reason", hex.EncodeToString(opinion.GetReason())}, {"inspection", fmt.Sprintf("%d %x", inspected.GetNumber(), inspected.GetInspection())},
	}...)
	for _, r := range x.GetRecords() {
		b = appendLine(b, "record", r.GetNumber()+" "+cmp.Or(r.GetOpening(), "-"))
	}
	return b
}

// Transferable returns nil if a record could enter a transfer now. Versions of a series expire by the unit's own rule, and an annual report is
// no archive, so neither can. A superseded record can while it has left-out items.
func Transferable(r *registrypb.Record) error { return transferable(r, r.GetLeftOut()).Err() }

func transferable(r *registrypb.Record, leftOut []*registrypb.ItemRange) Result {
	switch {
	case r.GetTransferredAtMillis() != 0:
		return refuse(RejectTransferState, "record %s is in the archive's custody already", r.GetNumber())
	case len(r.GetTransfer()) > 0:
		return refuse(RejectTransferState, "record %s is in transfer %x", r.GetNumber(), r.GetTransfer())
	case r.GetSeries() != "" || r.GetContent().GetReportYear() != 0:
		return refuse(RejectTransferState, "record %s is a version of a series or an annual report", r.GetNumber())
	}
	return mayChangeCustody(r, leftOut)
}

// StillTransferable returns nil if a record still has what it entered a transfer with.
func StillTransferable(r *registrypb.Record, in *registrypb.TransferredRecord) error {
	return mayChangeCustody(r, in.GetLeftOut()).Err()
}

// TransferredInPart reports whether a record had ended when it was transferred, so that only its remaining items were.
func TransferredInPart(r *registrypb.Record) bool {
	return r.GetEnded() != nil && r.GetEnded().GetAtMillis() <= r.GetTransferredAtMillis()
}

// mayChangeCustody decides about some left-out items of a record or, without any, about all of it.
func mayChangeCustody(r *registrypb.Record, leftOut []*registrypb.ItemRange) Result {
	if Blocked(r) {
		return refuse(RejectTransferState, "record %s is blocked or purged", r.GetNumber())
	}
	if len(leftOut) == 0 || StateOf(r) != life.Superseded {
		return step(r, life.Transferred, nil)
	}
	if len(withoutRanges(leftOut, r.GetLeftOut())) > 0 {
		return refuse(RejectTransferState, "items of record %s were withdrawn", r.GetNumber())
	}
	if HasUndone(r) && len(withoutRanges(r.GetLeftOut(), leftOut)) > 0 {
		return refuse(RejectTransferState, "items of record %s have come back", r.GetNumber())
	}
	return Result{}
}

func (t *tx) putTransferStep(c *registrypb.TransferStep) Result {
	if len(c.GetId()) != eventIDBytes || !validCode(c.GetAuthority()) || c.GetNumber() == 0 || len(c.GetSealed()) == 0 || c.GetAtMillis() != 0 {
		return refuse(RejectMalformed, "step %d of transfer %x", c.GetNumber(), c.GetId())
	}
	if _, ok := t.member(c.GetAuthority()); !ok {
		return refuse(RejectNotMember, "transfer %x of %s", c.GetId(), c.GetAuthority())
	}
	k := transferKey(keyTransfer, c.GetAuthority(), c.GetId())
	x := &registrypb.Transfer{Authority: c.GetAuthority(), Id: c.GetId()}
	if known, ok := load(t, k, &registrypb.Transfer{}); ok {
		x = proto.CloneOf(known)
	}
	taken, state := uint32(len(x.GetSteps())), LastTransferStep(x, nil).GetState()
	if c.GetNumber() <= taken && bytes.Equal(x.GetSteps()[c.GetNumber()-1].GetSealed(), c.GetSealed()) { // a retry after a lost reply
		return Result{Existing: true}
	}
	follows := taken == 0 && c.GetState() == TransferOpened || slices.Contains(transferFollows[c.GetState()], state)
	if x.GetWithoutUnit() {
		follows = follows && c.GetState() != TransferSigned || c.GetState() == TransferComplete && state == TransferInspected
	}
	if !follows || c.GetNumber() != taken+1 || taken >= maxTransferSteps && c.GetState() != TransferWithdrawn {
		return refuse(RejectTransferState, "transfer %x is %s after %d steps", c.GetId(), cmp.Or(state, "unknown"), taken)
	}
	s := &registrypb.TransferStep{Number: c.GetNumber(), State: c.GetState(), Sealed: c.GetSealed(), AtMillis: t.meta.now}
	if refused := t.takeTransferStep(x, s, c); refused.Reject != RejectNone {
		return refused
	}
	x.Steps = append(x.Steps, s)
	t.store(k, x)
	return Result{}
}

// takeTransferStep checks what c brings for its state and puts that into x and s. It writes nothing unless it succeeds.
func (t *tx) takeTransferStep(x *registrypb.Transfer, s, c *registrypb.TransferStep) Result {
	switch c.GetState() {
	case TransferOpened:
		return t.openTransfer(x, c)
	case TransferInspecting:
		return takeOpinion(x, s, c)
	case TransferFailed, TransferInspected:
		if s.Inspection = c.GetInspection(); len(s.GetInspection()) != sha256.Size {
			return refuse(RejectMalformed, "inspection of transfer %x", x.GetId())
		}
	case TransferSigned:
		s.UnitSignature = c.GetUnitSignature()
		return t.signedByUnit(x, s.GetUnitSignature())
	case TransferComplete:
		s.Signature = c.GetSignature()
		return t.completeTransfer(x, s)
	case TransferWithdrawn:
		t.changeTransferred(x, func(r *registrypb.Record) { r.Transfer = nil })
		t.remove(transferKey(keyTransferOpen, x.GetAuthority(), x.GetId()))
	}
	return Result{}
}

func (t *tx) changeTransferred(x *registrypb.Transfer, change func(*registrypb.Record)) {
	for _, in := range x.GetRecords() {
		r := t.record(in.GetSeq())
		change(r)
		t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	}
}

func (t *tx) openTransfer(x *registrypb.Transfer, c *registrypb.TransferStep) Result {
	if n := len(c.GetRecords()); n == 0 || n > MaxTransferRecords {
		return refuse(RejectMalformed, "transfer of %d records, want 1 to %d", n, MaxTransferRecords)
	}
	u, _ := load(t, key(keyUnit, c.GetUnit()), &registrypb.Unit{})
	agreement := Agreed(u, t.meta.now)
	if x.WithoutUnit = c.GetWithoutUnit(); x.GetWithoutUnit() {
		if agreement = nil; !t.unitEnded(c.GetUnit()) {
			return refuse(RejectTransferState, "unit %s has not ended", c.GetUnit())
		}
	} else if agreement.GetCustody() == "" {
		return refuse(RejectTransferState, "unit %s has no agreement on central custody", c.GetUnit())
	}
	x.Unit, x.Agreement = c.GetUnit(), agreement.GetId()
	for i, seq := range c.GetRecords() {
		if i > 0 && seq <= c.GetRecords()[i-1] {
			return refuse(RejectMalformed, "transfer %x: position %d is out of order", c.GetId(), seq)
		}
		r, ok := t.findRecord(seq)
		if !ok || t.centreOf(r.GetAuthority()) != c.GetAuthority() || CurrentUnit(r) != c.GetUnit() {
			return refuse(RejectUnknownRecord, "transfer from %s of position %d", c.GetUnit(), seq)
		}

		in := &registrypb.TransferredRecord{Seq: seq, Number: r.GetNumber()}
		if c.GetWithLeftOut() {
			in.LeftOut = r.GetLeftOut()
		}
		if refused := transferable(r, in.GetLeftOut()); refused.Reject != RejectNone {
			return refused
		}
		x.Records = append(x.Records, in)
	}
	t.changeTransferred(x, func(r *registrypb.Record) { r.Transfer = x.GetId() })
	t.set(transferKey(keyTransferOpen, x.GetAuthority(), x.GetId()), []byte{})
	return Result{}
}

// takeOpinion begins an inspection. Only a repeated one, or one without the unit, may come without the unit's opinion.
func takeOpinion(x *registrypb.Transfer, s, c *registrypb.TransferStep) Result {
	if len(c.GetOpenings()) == 0 {
		if len(x.GetSteps()) == 1 && !x.GetWithoutUnit() {
			return refuse(RejectTransferState, "transfer %x waits for the unit's opening opinion", x.GetId())
		}
		return Result{}
	}
	unknown := func(opening string) bool { return opening != "" && opening != "OPEN" && opening != "CONTROLLED" }
	if len(c.GetOpenings()) != len(x.GetRecords()) || len(c.GetReason()) != sha256.Size || slices.ContainsFunc(c.GetOpenings(), unknown) {
		return refuse(RejectMalformed, "opening opinion of transfer %x", x.GetId())
	}
	for i, r := range x.GetRecords() {
		r.Opening = c.GetOpenings()[i]
	}
	s.Reason = c.GetReason()
	return Result{}
}

// signedByUnit checks a signature against the keys that the unit has now, and notes the key in x.
func (t *tx) signedByUnit(x *registrypb.Transfer, signature []byte) Result {
	unit, _ := load(t, key(keyRegistrant, x.GetUnit()), &registrypb.Registrant{})
	statement := TransferStatement(x)
	if !SignedBy(unit, statement, signature) {
		return refuse(RejectSignature, "unit %s has not signed this transfer form with its present key", x.GetUnit())
	}
	x.UnitKey = unit.GetPublicKey()
	if b := SigningBrowser(unit, statement, signature); b != nil {
		x.UnitKey = b.GetPublicKey()
	}
	return Result{}
}

func (t *tx) completeTransfer(x *registrypb.Transfer, s *registrypb.TransferStep) Result {
	if x.GetWithoutUnit() {
		if !t.unitEnded(x.GetUnit()) {
			return refuse(RejectTransferState, "unit %s was entered again: withdraw transfer %x", x.GetUnit(), x.GetId())
		}
	} else if refused := t.signedByUnit(x, LastTransferStep(x, nil).GetUnitSignature()); refused.Reject != RejectNone { // its key may have been stolen
		return refused
	}
	if !t.signed(x.GetAuthority(), t.meta.size, TransferStatement(x), s.GetSignature()) {
		return refuse(RejectSignature, "transfer %x by %s", x.GetId(), x.GetAuthority())
	}
	for _, in := range x.GetRecords() {
		if refused := mayChangeCustody(t.record(in.GetSeq()), in.GetLeftOut()); refused.Reject != RejectNone {
			return refused
		}
	}
	m, _ := t.member(x.GetAuthority())
	x.Vkey = m.GetAuthorityVkey()
	t.changeTransferred(x, func(r *registrypb.Record) {
		r.TransferredAtMillis = t.meta.now
		if x.GetWithoutUnit() {
			t.assignToArchive(r, x)
		}
		t.addEvent(&registrypb.Event{Id: x.GetId(), Kind: string(life.Transferred), Centre: x.GetAuthority(), AtMillis: t.meta.now, Seq: r.GetSeq(),
			Sealed: s.GetSealed()})
	})
	t.remove(transferKey(keyTransferOpen, x.GetAuthority(), x.GetId()))
	return Result{}
}

func (s *State) admitTransferStep(c *registrypb.TransferStep) error {
	if n := len(c.GetSealed()); n > maxSealedEvent {
		return fmt.Errorf("step of a transfer with %d sealed bytes, at most %d: %w", n, maxSealedEvent, ErrTooLarge)
	}
	return s.admitCode(c.GetAuthority())
}

func checkCustody(custody string) error {
	if custody != "" && custody != CustodyAtRegistration && custody != CustodyAtTerm {
		return fmt.Errorf("custody %.40q: want %s, %s or %s: %w", custody, CustodyDistributed, CustodyAtRegistration, CustodyAtTerm, ErrMalformed)
	}
	return nil
}

// usesTransfers reports whether a command needs a build that knows custody.
func usesTransfers(c *registrypb.Command) bool {
	u := c.GetPutUnit().GetUnit()
	return c.GetPutTransferStep() != nil || u.GetAgreement().GetCustody() != "" || u.GetProposal().GetCustody() != ""
}

// Transfer returns a transfer at a centre by its ID.
func (r *Reader) Transfer(centre string, id []byte) (*registrypb.Transfer, error) {
	if !validCode(centre) || len(id) != eventIDBytes {
		return nil, fmt.Errorf("transfer %x: %w", id, ErrNotFound)
	}
	return keptOne(r, centre, func(code string) (*registrypb.Transfer, error) {
		return one(r, fmt.Sprintf("transfer %x", id), transferKey(keyTransfer, code, id), &registrypb.Transfer{})
	})
}

// Transfers gives the transfers at a centre to f, newest first, from the one before the ID after on (nil = the newest), until f returns false.
// With open it leaves out those that are complete or withdrawn. f must not call the reader.
func (r *Reader) Transfers(centre string, after []byte, open bool, f func(*registrypb.Transfer) bool) error {
	kind := byte(keyTransfer)
	if open {
		kind = keyTransferOpen
	}
	return r.behind(kind, centre, inverted(after), func(db keyReader, id, b []byte) (more bool, err error) {
		if open {
			if b, err = read(db, key(keyTransfer, centre, id)); err != nil {
				return false, err
			}
		}
		x, err := decode("transfer", b, &registrypb.Transfer{})
		return err == nil && f(x), err
	})
}

// TransferInspection returns the event with a record's result in the newest inspection of a transfer, which must have had one. While that is not
// registered, the event has only the ID, time and record to register it with, and found is false.
func (r *Reader) TransferInspection(x *registrypb.Transfer, seq uint64) (e *registrypb.Event, found bool, err error) {
	begun := LastTransferStep(x, func(s *registrypb.TransferStep) bool { return s.GetState() == TransferInspecting })
	id := sha256.Sum256(binary.BigEndian.AppendUint32(bytes.Clone(x.GetId()), begun.GetNumber()))
	e = &registrypb.Event{Id: id[:eventIDBytes], AtMillis: begun.GetAtMillis(), Seq: seq}
	stored, err := one(r, "transfer inspection", eventKey(e), &registrypb.Event{})
	if errors.Is(err, ErrNotFound) {
		return e, false, nil
	}
	return stored, err == nil, err
}
