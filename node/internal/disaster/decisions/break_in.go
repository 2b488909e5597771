package decisions

import (
	"cmp"
	"context"
	"encoding/hex"
	"maps"
	"slices"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

const (
	shownDecisions = 500
	maxNoteBytes   = 1200
)

// EventKinds names the events that are decisions. The names of all kinds are public: add, never rename.
func EventKinds() map[life.Event]string {
	return map[life.Event]string{
		life.MarkReviewed: "mark", life.OpeningDecided: "opening", life.Lift: "lift", life.Appraise: "appraisal", life.Prepare: "cancellation",
		life.Assigned: "assignment", life.Transferred: "transfer", life.VersionConfirmed: "version", life.WithdrawItems: "withdrawal",
		life.Hold: "hold",
	}
}

// breakIns are those of a centre that wait for the confirmation.
type breakIns struct {
	open   []*registrypb.BreakIn
	number uint32 // how many it has had
}

func (s *Server) breakIns() (breakIns, error) {
	all, err := s.Ledger.State().BreakIns(s.Member.GetCode())
	b := breakIns{number: uint32(len(all))}
	b.open = slices.DeleteFunc(all, func(x *registrypb.BreakIn) bool { return x.GetConfirmedAtMillis() != 0 })
	return b, err
}

func (b breakIns) cover(centre string, millis int64) bool {
	return slices.ContainsFunc(b.open, func(x *registrypb.BreakIn) bool { return x.GetCentre() == centre && registry.During(x, millis) })
}

// span returns the beginning of the first, and the end of the last.
func (b breakIns) span() (sinceMillis, untilMillis int64) {
	sinceMillis = b.open[0].GetSinceMillis()
	for _, x := range b.open {
		sinceMillis, untilMillis = min(sinceMillis, x.GetSinceMillis()), max(untilMillis, x.GetRevertedAtMillis())
	}
	return sinceMillis, untilMillis
}

// decision is one of a break-in, before it is opened.
type decision struct {
	kind     string
	atMillis int64
	use      *registrypb.Use // if it is about a request
	unit     string          // if it is about a unit
	seq      uint64          // of its record otherwise
	items    []uint32        // of that record
	sealed   []byte
}

// showBreakIn returns a page of the decisions, nil if no break-in waits. They come from the registry: the thief has written the audit log.
func (s *Server) showBreakIn(ctx context.Context, skip uint32) (*nodepb.BreakInDecisions, error) {
	b, err := s.breakIns()
	if err != nil || len(b.open) == 0 {
		return nil, err
	}

	var all []decision
	for _, find := range []func(breakIns) ([]decision, error){
		s.approvals, s.events, s.blocks, s.corrections, s.endings, s.unitChanges, s.browsers,
	} {
		found, err := find(b)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	slices.SortStableFunc(all, func(x, y decision) int { return cmp.Compare(x.atMillis, y.atMillis) })

	reply := &nodepb.BreakInDecisions{Number: b.number, Total: uint32(len(all))}
	reply.SinceMillis, reply.UntilMillis = b.span()
	all = all[min(skip, reply.GetTotal()):]
	for _, d := range all[:min(len(all), shownDecisions)] {
		v, err := s.open(d)
		if err != nil {
			return nil, err
		}
		reply.Decisions = append(reply.Decisions, v)
	}
	return reply, ctx.Err()
}

// approvals reads all requests, since the time in an ID is the requester's word. Those of a closed centre are void.
func (s *Server) approvals(b breakIns) (found []decision, _ error) {
	err := s.Ledger.State().Uses(s.Member.GetCode(), nil, false, func(u *registrypb.Use) bool {
		if registry.Suspended(u, b.open) {
			found = append(found, decision{kind: "access", atMillis: u.GetDecision().GetDecidedAtMillis(), use: u})
		}
		return true
	})
	return found, err
}

func (s *Server) events(b breakIns) (found []decision, _ error) {
	kinds := EventKinds()
	events, err := s.Ledger.State().EventsDuring(b.open, slices.Collect(maps.Keys(kinds)))
	for _, e := range events {
		at := cmp.Or(e.GetRegisteredAtMillis(), e.GetAtMillis())
		found = append(found, decision{kind: kinds[life.Event(e.GetKind())], atMillis: at, seq: e.GetSeq(), sealed: e.GetSealed()})
	}
	return found, err
}

func (s *Server) blocks(b breakIns) (found []decision, _ error) {
	purges, err := s.Ledger.State().Purges()
	for _, p := range purges {
		if x := p.GetBlock(); b.cover(x.GetAuthority(), p.GetBlockedAtMillis()) {
			found = append(found, decision{kind: "block", atMillis: p.GetBlockedAtMillis(), seq: x.GetSeq(), sealed: x.GetSealed()})
		}
		if u := p.GetUnblocking(); u != nil && b.cover(u.GetAuthority(), p.GetUnblockedAtMillis()) {
			found = append(found, decision{kind: "unblock", atMillis: p.GetUnblockedAtMillis(), seq: u.GetSeq(), sealed: u.GetSealed()})
		}
	}
	return found, err
}

func (s *Server) open(d decision) (*nodepb.BreakInDecision, error) {
	v := &nodepb.BreakInDecision{Kind: d.kind, AtMillis: d.atMillis, Subject: d.unit}
	var unopened error
	if d.use != nil {
		v.Subject = hex.EncodeToString(d.use.GetId())
		v.By, v.Note, unopened = s.Approval(d.use)
	} else if d.unit == "" {
		rec, err := s.Ledger.State().RecordBySeq(d.seq)
		if err != nil {
			return nil, err
		}
		if v.Subject = rec.GetNumber(); registry.Blocked(rec) { // a note may quote it
			v.Unreadable = true
			return v, nil
		}
		v.Note = itemIDs(rec.GetNumber(), d.items)
	}
	if len(d.sealed) > 0 {
		v.By, v.Note, unopened = s.unseal(d.sealed)
	}

	v.By, v.Note, v.Unreadable = call.Clip(v.GetBy(), 200), call.Clip(v.GetNote(), maxNoteBytes), unopened != nil
	return v, nil
}

func (s *Server) unseal(sealed []byte) (by, note string, _ error) {
	hidden, err := s.Keys.OpenHidden(sealed)
	f := hidden.Fields
	return cmp.Or(f[ledger.EventBy], f[keyring.HiddenDecidedBy], f[keyring.HiddenPreparedBy]), cmp.Or(f[ledger.EventNote], f[keyring.HiddenReason]), err
}
