package registry

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/internal/division"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// divisionState is the stored table with its index. Every check of rights reads it, so the state keeps it in memory.
type divisionState struct {
	stored *registrypb.DivisionState
	table  *DivisionTable
}

func newDivisionState(stored *registrypb.DivisionState) (*divisionState, error) {
	table, err := BuiltinDivisions().With(stored.GetRows())
	if err != nil {
		return nil, err
	}
	return &divisionState{stored, table.WithFormer(stored.GetFormer()).WithClosed(keepersOf(stored.GetClosures()))}, nil
}

func (s *State) loadDivisions() error {
	stored, err := one(&s.Reader, "divisions", key(keyDivisions), &registrypb.DivisionState{})
	if errors.Is(err, ErrNotFound) {
		stored, err = &registrypb.DivisionState{}, nil
	}
	if err != nil {
		return err
	}
	d, err := newDivisionState(stored)
	if err != nil {
		return fmt.Errorf("divisions: %w (%v)", ErrCorrupt, err)
	}
	s.divisions.Store(d)
	return nil
}

// Divisions returns the network's table of divisions: the built-in one with the registered changes.
func (r *Reader) Divisions() *DivisionTable { return r.divisions.Load().table }

// DivisionState returns what is registered beside the built-in table.
func (r *Reader) DivisionState() *registrypb.DivisionState {
	return proto.CloneOf(r.divisions.Load().stored)
}

// admitted returns the divisions that commands may name. Builds below level 4 know Zhejiang alone, so the other provinces count only once
// the table was changed, which no such build takes part in.
func (r *Reader) admitted() *DivisionTable {
	if d := r.divisions.Load(); d.stored.GetSequence() > 0 {
		return d.table
	}
	return division.Zhejiang()
}

// DivisionEntry is [DivisionTable.Entry] for a centre that is invited: the rows that must be registered before it.
func (r *Reader) DivisionEntry(code, name, parent, parentName string) ([]*registrypb.Division, error) {
	if d, err := r.Divisions().Of(code); err == nil && !d.InUse() {
		return nil, r.admitCentre(code)
	}
	return entryBeside(r.Divisions(), r.admitted(), code, name, parent, parentName)
}

// FoundingDivisions is [DivisionTable.Entry] for the founder of a network: the rows that the founding carries.
func FoundingDivisions(code, name, parent, parentName string) ([]*registrypb.Division, error) {
	return entryBeside(BuiltinDivisions(), division.Zhejiang(), code, name, parent, parentName)
}

func entryBeside(t, admitted *DivisionTable, code, name, parent, parentName string) ([]*registrypb.Division, error) {
	rows, err := t.Entry(code, name, parent, parentName)
	if err == nil && len(rows) == 0 && division.Admit(admitted, code) != nil {
		province, err := t.Of(code) // a built-in one
		return []*registrypb.Division{province.Row()}, err
	}
	return rows, err
}

// DivisionsStatement is what the authority of the centre with the CA signs to change the table:
//
//	dengbei/divisions/v1
//	network <name of the log>
//	sequence <number of the change, from 1>
//	rows <SHA-256, hex, of a line "division <code> <level> <parent> <until> <successor> <name>" for each row>
func DivisionsStatement(origin string, c *registrypb.ChangeDivisions) []byte {
	return Lines("dengbei/divisions/v1", [2]string{"network", origin}, [2]string{"sequence", strconv.FormatUint(c.GetSequence(), 10)},
		[2]string{"rows", divisionsDigest(c.GetRows())})
}

// DivisionConsentStatement is what the authority of a member signs to consent to the change that waits:
//
//	dengbei/division-consent/v1
//	network <name of the log>
//	centre <server ID>
//	sequence <number of the last change>
//	rows <digest of the waiting rows, as in the divisions statement>
func DivisionConsentStatement(origin, serverID string, s *registrypb.DivisionState) []byte {
	return Lines("dengbei/division-consent/v1", [2]string{"network", origin}, [2]string{"centre", serverID},
		[2]string{"sequence", strconv.FormatUint(s.GetSequence(), 10)}, [2]string{"rows", divisionsDigest(s.GetWaiting())})
}

func divisionsDigest(rows []*registrypb.Division) string {
	var b []byte
	for _, r := range rows {
		b = appendLine(b, "division", fmt.Sprintf("%s %d %s %d %s %s", r.GetCode(), r.GetLevel(), r.GetParent(), r.GetUntil(), r.GetSuccessor(), r.GetName()))
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// foundDivisions returns the table that a founding begins with, or nil if that is the built-in one.
func foundDivisions(c *registrypb.FoundNetwork) (*divisionState, error) {
	if len(c.GetDivisions()) == 0 {
		return nil, nil
	}
	return newDivisionState(&registrypb.DivisionState{Sequence: 1, Rows: mergeRows(nil, c.GetDivisions())})
}

// mergeRows returns old with rows added or replaced, by code.
func mergeRows(old, rows []*registrypb.Division) []*registrypb.Division {
	all := slices.Concat(rows, old)
	slices.SortStableFunc(all, division.ByCode)
	return slices.CompactFunc(all, func(a, b *registrypb.Division) bool { return a.GetCode() == b.GetCode() })
}

func (t *tx) storeDivisions(d *divisionState) {
	t.keepFormerNames(d)
	t.set(key(keyDivisions), marshal(d.stored))
	t.divisions = d
}

// changeDivisions puts rows into force, or lets them wait for the members that they move.
func (t *tx) changeDivisions(c *registrypb.ChangeDivisions) Result {
	now := t.divisions
	switch sequence := now.stored.GetSequence(); {
	case !t.ordered(c.GetBy(), DivisionsStatement(t.net.GetOrigin(), c), c.GetSignature()):
		return refuse(RejectSignature, "change %d of the divisions", c.GetSequence())
	case c.GetSequence() == sequence && c.GetSignature() == now.stored.GetSignature():
		return Result{Existing: true}
	case c.GetSequence() != sequence+1:
		return refuse(RejectMalformed, "change %d of the divisions, which have had %d", c.GetSequence(), sequence)
	}
	next, err := now.table.With(c.GetRows())
	if err != nil {
		return refuse(RejectMalformed, "change %d of the divisions: %v", c.GetSequence(), err)
	}
	// Consent was given to a place in the table as it was, so none outlasts a change.
	stored := &registrypb.DivisionState{Sequence: c.GetSequence(), Rows: now.stored.GetRows(), Signature: c.GetSignature(), Closures: now.stored.GetClosures()}
	switch {
	case len(c.GetRows()) == 0:
	case t.lacksConsent(next, nil):
		stored.Waiting, next = c.GetRows(), now.table
	default:
		stored.Rows = mergeRows(stored.GetRows(), c.GetRows())
		if !slices.EqualFunc(c.GetRows(), now.stored.GetWaiting(), func(a, b *registrypb.Division) bool { return proto.Equal(a, b) }) {
			stored.Waiting = now.stored.GetWaiting()
		}
	}
	t.storeDivisions(&divisionState{stored, next})
	return Result{}
}

func (t *tx) consentDivisions(c *registrypb.ConsentDivisions) Result {
	m, ok := t.member(c.GetCode())
	if !ok {
		return refuse(RejectNotMember, "consent of %.12q to a change of the divisions", c.GetCode())
	}
	now := t.divisions
	if c.GetSequence() == now.stored.GetSequence() && slices.Contains(now.stored.GetConsented(), MemberID(m)) {
		return Result{Existing: true}
	}
	next, err := now.table.With(now.stored.GetWaiting())
	switch {
	case err != nil || c.GetSequence() != now.stored.GetSequence() || !now.table.Moves(next, c.GetCode()):
		return refuse(RejectMalformed, "no change %d of the divisions waits for centre %s", c.GetSequence(), c.GetCode())
	case tlog.VerifyStatement(m.GetAuthorityVkey(), DivisionConsentStatement(t.net.GetOrigin(), MemberID(m), now.stored), c.GetSignature()) != nil:
		return refuse(RejectSignature, "consent of %s to a change of the divisions", MemberID(m))
	}
	stored := proto.CloneOf(now.stored)
	stored.Consented = append(stored.Consented, MemberID(m))
	if t.lacksConsent(next, stored.GetConsented()) {
		next = now.table
	} else {
		stored.Rows, stored.Waiting = mergeRows(stored.GetRows(), stored.GetWaiting()), nil
	}
	t.storeDivisions(&divisionState{stored, next})
	return Result{}
}

// lacksConsent reports whether next moves an active member that has not consented. The centre with the CA has signed the change itself.
func (t *tx) lacksConsent(next *DivisionTable, consented []string) (lacks bool) {
	err := t.scan(key(keyPlace), nil, func(k, v []byte) (bool, error) {
		code := string(bytes.TrimPrefix(k, key(keyPlace)))
		serial, active := decodePlace(v)
		id := ServerID(code, serial)
		lacks = active && id != t.net.GetCaHolder() && !slices.Contains(consented, id) && t.divisions.table.Moves(next, code)
		return !lacks, nil
	})
	if err != nil {
		halt("read the state", err)
	}
	return lacks
}
