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
	add("version", strings.Fields(hidden.Fields[hiddenVersions])...)
	given, err := s.givenOut(x)
	v.OtherCopies = append(v.OtherCopies, given...)
	return err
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
