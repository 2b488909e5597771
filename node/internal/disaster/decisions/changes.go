package decisions

import (
	"slices"
	"strings"

	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

// These changes of a break-in leave no event. The registry dates each of them itself.

const (
	readAtOnce = 256
	shownItems = 30 // their IDs fit into a note
)

// corrections finds those that a revert has cut off. Genuine ones have to be made again, and the thief's can leave an item closed.
func (s *Server) corrections(b breakIns) (found []decision, _ error) {
	for from := uint64(0); ; {
		page, err := s.Ledger.State().Corrections(from, readAtOnce)
		if len(page) == 0 {
			return found, err
		}

		for _, x := range page {
			if from = x.GetSeq() + 1; b.cover(x.GetAuthority(), x.GetRegisteredAtMillis()) {
				found = append(found, decision{kind: "correction", atMillis: x.GetRegisteredAtMillis(), seq: x.GetRecord(), items: x.GetItems()})
			}
		}
	}
}

func itemIDs(number string, ordinals []uint32) string {
	var ids []string
	for _, ordinal := range ordinals[:min(len(ordinals), shownItems)] {
		ids = append(ids, item.ID{Record: number, Ordinal: int(ordinal)}.String())
	}
	if len(ordinals) > shownItems {
		ids = append(ids, "…")
	}
	return strings.Join(ids, " ")
}

// endings finds the records that were cancelled or amended. A cancellation may have been prepared before the break-in.
func (s *Server) endings(b breakIns) (found []decision, _ error) {
	kinds := map[tlog.LeafKind]string{tlog.LeafCancellation: "cancelled", tlog.LeafSupersession: "amendment"}
	for from := uint64(0); ; {
		page, err := s.Ledger.State().Ended(from, readAtOnce)
		if len(page) == 0 {
			return found, err
		}

		for _, rec := range page {
			n := rec.GetEnded()
			from = n.GetSeq() + 1
			if kind := kinds[tlog.LeafKind(n.GetKind())]; kind != "" && b.cover(n.GetAuthority(), n.GetAtMillis()) {
				found = append(found, decision{kind: kind, atMillis: n.GetAtMillis(), seq: rec.GetSeq(), sealed: n.GetSealed()})
			}
		}
	}
}

// unitChanges finds the versions of units' entries, which include their agreements.
func (s *Server) unitChanges(b breakIns) (found []decision, _ error) {
	state := s.Ledger.State()
	var codes []string
	for _, kept := range state.Kept(s.Member.GetCode()) {
		area, _ := state.Divisions().Area(kept) // an unknown code has none
		codes = slices.Concat(codes, area, []string{kept})
	}
	slices.Sort(codes)
	units, err := state.Units(slices.Compact(codes))
	if err != nil {
		return nil, err
	}

	for _, u := range units {
		versions, err := state.UnitVersions(u.GetId())
		if err != nil {
			return nil, err
		}
		for _, v := range versions {
			if b.cover(v.GetAuthority(), v.GetRegisteredAtMillis()) {
				found = append(found, decision{kind: "unit", atMillis: v.GetRegisteredAtMillis(), unit: v.GetId(), sealed: v.GetSealed()})
			}
		}
	}
	return found, nil
}

// browsers finds those that can still sign in for a unit.
func (s *Server) browsers(b breakIns) (found []decision, _ error) {
	registrants, err := s.Ledger.State().Registrants("")
	for _, r := range registrants {
		for _, x := range r.GetBrowsers() {
			if b.cover(r.GetAuthority(), x.GetEnrolledAtMillis()) {
				found = append(found, decision{kind: "browser", atMillis: x.GetEnrolledAtMillis(), unit: r.GetId()})
			}
		}
	}
	return found, err
}
