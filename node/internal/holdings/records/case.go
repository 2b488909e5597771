package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
)

// caseOf lets the catalogue find the records of a case.
func caseOf(k *keyring.Keys, rec *registrypb.Record) string {
	p, err := recordinfo.OpenCase(k, rec)
	if err != nil {
		return "" // sealed to others
	}
	return p.Case
}

// Names reports whether a part was handed in for a caller to see: it names his unit, or one whose records he may read.
func (s *Service) Names(caller identity.Subject, p recordinfo.CasePart) bool {
	return slices.ContainsFunc(p.Agencies, func(agency string) bool {
		code, _, _ := strings.Cut(agency, "/")
		return caller.Has(identity.Registrant) && agency == call.RegistrantOf(caller) || recordinfo.MayKnow(s.c.Ledger.State().Divisions(), caller, s.c.Node.Centre, code)
	})
}

// Bounds of one case.
const (
	maxCaseRecords = 2_000
	maxCaseParts   = 100 // of one agency, in an answer
)

// part is a registered record with what it says of its case.
type part struct {
	recordinfo.CasePart
	rec *registrypb.Record
}

// Case lists who takes part in a case, and whose records are registered.
func (s RecordsServer) Case(ctx context.Context, req *nodepb.CaseRequest) (*nodepb.CaseReply, error) {
	caller := rpc.CallerOf(ctx).Subject
	if req.GetId() == "" {
		return nil, fmt.Errorf("which case? give its ID: %w", rpc.ErrInvalid)
	}
	if err := s.readCatalogue(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	var parts []part
	for filter := (catalogue.Filter{Case: req.GetId(), Limit: call.MaxPageSize}); len(parts) < maxCaseRecords; {
		rows, _, err := s.c.Catalogue.List(ctx, filter)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			rec, err := s.c.Ledger.State().RecordBySeq(row.Seq)
			if err != nil {
				return nil, err
			}
			if p, err := recordinfo.OpenCase(s.c.Keys, rec); err == nil && p.Case == req.GetId() && (s.Names(caller, p) || registry.CurrentUnit(rec) == call.AskerOf(caller)) {
				parts = append(parts, part{p, rec})
			}
			filter.BeforeSeq = row.Seq
		}
		if len(rows) < call.MaxPageSize || filter.BeforeSeq == 0 {
			break
		}
	}
	slices.Reverse(parts)
	reply := &nodepb.CaseReply{}
	for _, together := range joined(parts) {
		reply.Cases = append(reply.Cases, jointCase(together))
	}
	return reply, nil
}

// joined separates parts that have no agency in common: two offices may number their cases alike.
func joined(parts []part) [][]part {
	with := map[string]string{} // agency → one that takes part in the same case, up to one that stands for all of them
	var first func(agency string) string
	first = func(agency string) string {
		if next, ok := with[agency]; ok && next != agency {
			with[agency] = first(next)
			return with[agency]
		}
		return agency
	}
	for _, p := range parts {
		for _, agency := range p.Agencies {
			with[first(agency)] = first(p.Agencies[0])
		}
	}
	var out [][]part
	place := map[string]int{}
	for _, p := range parts {
		of := first(p.Agencies[0])
		i, ok := place[of]
		if !ok {
			i = len(out)
			place[of], out = i, append(out, nil)
		}
		out[i] = append(out[i], p)
	}
	return out
}

// jointCase says of each agency that the parts of one case name who names it, and what it has registered.
func jointCase(parts []part) *nodepb.JointCase {
	by := map[string]*nodepb.Agency{}
	out := &nodepb.JointCase{}
	for _, p := range parts {
		for _, id := range p.Agencies {
			a := by[id]
			if a == nil {
				a = &nodepb.Agency{Registrant: id}
				by[id] = a
				out.Agencies = append(out.Agencies, a)
			}
			if from := p.rec.GetRegistrant(); from != id && !slices.Contains(a.GetNamedBy(), from) {
				a.NamedBy = append(a.NamedBy, from)
			}
		}
		a := by[p.rec.GetRegistrant()] // a description names its own registrant
		if a == nil {
			continue
		}
		if a.More = len(a.GetParts()) == maxCaseParts; !a.GetMore() {
			a.Parts = append(a.Parts, &nodepb.CasePart{Number: p.rec.GetNumber(), RegisteredAtMillis: p.rec.GetRegisteredAtMillis(), State: recordinfo.PhaseName(registry.StateOf(p.rec))})
		}
	}
	slices.SortFunc(out.Agencies, func(a, b *nodepb.Agency) int { return cmp.Compare(a.GetRegistrant(), b.GetRegistrant()) })
	return out
}
