package retrieval

import (
	"encoding/hex"
	"slices"
	"strings"

	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// maxTrailed bounds the requests, restores, verifications and transfers that one trail looks through. Each request has to be decrypted.
const maxTrailed = 30000

// Trail returns the IDs under which audit logs have what happened to the records of one submission, of which there is at least one.
func (s *Service) Trail(records []*registrypb.Record) (*nodepb.RecordTrail, error) {
	state, first := s.ledger.State(), records[0]
	t, seqs, numbers := &nodepb.RecordTrail{}, map[uint64]bool{}, map[string]bool{}
	add := func(id []byte) { t.Objects = append(t.Objects, hex.EncodeToString(id)) }
	for _, rec := range records {
		seqs[rec.GetSeq()], numbers[rec.GetNumber()], t.Objects = true, true, append(t.Objects, rec.GetNumber())
		add(rec.GetSubmission())
	}
	ours := func(seq uint64) bool { return seqs[seq] }
	looked := 0
	next := func(id []byte, related bool) bool {
		if looked++; related {
			add(id)
		}
		t.Incomplete = looked > maxTrailed
		return !t.GetIncomplete()
	}
	stored := first.GetRegisteredAtMillis()
	if received := first.GetReceivedAtMillis(); received > 0 { // IDs go by the centre's clock, and the registry may have been ahead
		stored = min(stored, received)
	}
	centre, since := state.CentreOf(first.GetAuthority()), registry.VerificationsSince(max(0, stored-useClock.Milliseconds()))
	err := state.Transfers(centre, nil, false, func(x *registrypb.Transfer) bool {
		return next(x.GetId(), slices.ContainsFunc(x.GetRecords(), func(r *registrypb.TransferredRecord) bool { return ours(r.GetSeq()) }))
	})
	if err != nil {
		return nil, err
	}
	err = state.Restores(centre, since, func(r *registrypb.Restore) bool {
		related := len(r.GetRecords()) == 0 || slices.ContainsFunc(r.GetRecords(), ours) // a very large one lists none
		if related && len(r.GetUse()) > 0 {
			add(r.GetUse())
		} else if related {
			order, _ := s.keys.OpenHidden(r.GetOrder()) // without the account, the time alone decides
			t.Restores = append(t.Restores, &nodepb.UnrequestedRestore{By: order.Fields[ledger.EventBy], AtMillis: r.GetBeganAtMillis()})
		}
		return next(r.GetId(), related)
	})
	if err != nil {
		return nil, err
	}
	err = state.Uses(centre, since, false, func(u *registrypb.Use) bool {
		a, _ := s.openUse(u) // one that cannot be read names nothing
		named := slices.Concat(use.Numbers(a.made.GetSelection()), use.Numbers(a.request.GetSelection()))
		return next(u.GetId(), slices.ContainsFunc(named, func(n string) bool { return numbers[n] }))
	})
	if err != nil {
		return nil, err
	}
	err = state.Verifications(centre, since, false, func(v *registrypb.Verification) bool {
		return next(v.GetId(), slices.ContainsFunc(v.GetRecords(), ours))
	})
	if err != nil {
		return nil, err
	}
	disposals, err := state.Disposals(first.GetAuthority())
	for _, d := range disposals {
		if a := d.GetAppraisal(); slices.ContainsFunc(a.GetRecords(), func(r *registrypb.Appraised) bool { return ours(r.GetSeq()) }) ||
			slices.ContainsFunc(a.GetItems(), func(r *registrypb.AppraisedItems) bool { return ours(r.GetSeq()) }) {
			add(a.GetId())
		}
	}
	return t, err
}

// Requested returns the first two items or records of an access request or a transfer, with a blank between; nothing for any other ID.
func (s *Service) Requested(text string) string {
	id, err := useID(text)
	if err != nil {
		return ""
	}
	var named []string
	if u, err := s.knownUse(id); err == nil {
		a, _ := s.openUse(u.Use) // one that cannot be read names nothing
		named = slices.Concat(a.request.GetSelection().GetItems(), a.request.GetSelection().GetNumbers())
	} else if x, err := s.ledger.State().Transfer(s.cfg.Centre, id); err == nil {
		for _, r := range x.GetRecords() {
			named = append(named, r.GetNumber())
		}
	}
	return strings.Join(named[:min(len(named), 2)], " ")
}
