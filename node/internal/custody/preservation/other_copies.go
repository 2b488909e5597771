package preservation

import (
	"context"
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// addOtherCopies adds to the view of an order where its carriers are, and the copies for which nobody can confirm a deletion.
func (s *Service) addOtherCopies(ctx context.Context, v *nodepb.DisposalRelease, x *registrypb.Release) error {
	add := func(kind string, subjects ...string) {
		for _, subject := range subjects {
			v.OtherCopies = append(v.OtherCopies, &nodepb.OtherCopy{Kind: kind, Subject: subject})
		}
	}
	holders, err := s.formerHolders(v, x)
	if err != nil {
		return err
	}
	add("former_holder", holders...)
	all, err := s.offsite.AllCarriers()
	if err != nil {
		return err
	}
	carriers, err := s.offsite.AffectedCarriers(ctx, all, x)
	if err != nil {
		return err
	}
	v.CarrierPlaces = map[string]string{}
	for _, e := range carriers {
		if !e.Gone {
			v.CarrierPlaces[e.Number] = strings.TrimSpace(strings.ToUpper(e.Set) + " " + e.Place)
		} else if e.Destruction == nil {
			add("given_up_carrier", e.Number)
		}
	}
	hidden, _ := s.keys.OpenHidden(x.GetSealed()) // without the key, the order says that nothing was compared
	add("conversion", strings.Fields(hidden.Fields[hiddenConverted])...)
	given, err := s.givenOut(x)
	v.OtherCopies = append(v.OtherCopies, given...)
	return err
}

// formerHolders returns the centres that had an order's records and have given up their whole copy. They sign that before they delete.
func (s *Service) formerHolders(v *nodepb.DisposalRelease, x *registrypb.Release) (codes []string, _ error) {
	state := s.ledger.State()
	since, err := s.storedSince(x)
	if err != nil {
		return nil, err
	}
	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		code := m.GetCode()
		listed := slices.ContainsFunc(v.GetCopies(), func(c *nodepb.DisposalCopy) bool { return strings.HasPrefix(c.GetCentre(), code) })
		if listed || slices.Contains(codes, code) {
			continue
		}
		history, err := state.ReceiptHistory(x.GetRepository(), code)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(history, func(h *registrypb.Receipt) bool {
			return h.GetManifestSequence() < x.GetManifestSequence() && h.GetRegisteredAtMillis() >= since
		}) {
			codes = append(codes, code)
		}
	}
	return codes, nil
}

// givenOut counts the restores and exports of each record of an order while it had what the order destroyed.
func (s *Service) givenOut(x *registrypb.Release) (all []*nodepb.OtherCopy, _ error) {
	state := s.ledger.State()
	for _, seq := range slices.Concat(x.GetRecords(), x.GetItemRecords()) {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		c, whole := &nodepb.OtherCopy{Kind: "given_out", Subject: rec.GetNumber()}, slices.Contains(x.GetRecords(), seq)
		err = state.RecordEvents(seq, []life.Event{life.Restored}, func(e *registrypb.Event) {
			if whole || e.GetAtMillis() <= x.GetReleasedAtMillis() {
				c.Times, c.LastAtMillis = c.Times+1, e.GetAtMillis()
			}
		})
		if err != nil {
			return nil, err
		}
		if c.Times > 0 {
			all = append(all, c)
		}
	}
	return all, nil
}
