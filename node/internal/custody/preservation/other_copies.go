package preservation

import (
	"context"
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// addRelease adds an order to the view of its disposal, with the copies for which nobody can confirm a deletion.
func (s *Service) addRelease(ctx context.Context, v *nodepb.Disposal, x *registrypb.Release) error {
	r, err := s.ShowRelease(ctx, x)
	if err != nil {
		return err
	}
	v.Releases = append(v.Releases, r.DisposalRelease)

	add := func(kind string, subjects ...string) {
		for _, subject := range subjects {
			r.OtherCopies = append(r.OtherCopies, &nodepb.OtherCopy{Kind: kind, Subject: subject})
		}
	}
	add("given_up_carrier", r.givenUp...)
	hidden, _ := s.keys.OpenHidden(x.GetSealed()) // without the key, the order says that nothing was compared
	add("conversion", strings.Fields(hidden.Fields[hiddenConverted])...)
	add("version", strings.Fields(hidden.Fields[hiddenVersions])...)
	for _, g := range r.Facts.GivenOut {
		r.OtherCopies = append(r.OtherCopies,
			&nodepb.OtherCopy{Kind: "given_out", Subject: g.Number, Times: uint32(len(g.AtMillis)), LastAtMillis: slices.Max(g.AtMillis)})
	}

	var away []string
	for _, c := range r.GetCopies() {
		if c.GetAway() {
			away = append(away, c.GetCentre())
		}
	}
	left, err := s.Departures(away, x.GetReleasedAtMillis())
	v.Later = slices.Concat(v.Later, left, r.Facts.Discoveries(), r.Facts.RepositoryEvents(x))
	return err
}

// RegisterWhereabouts stores the machines and media of some orders right after them. If that fails, the job of package whereabouts does it.
func (s *Service) RegisterWhereabouts(ctx context.Context, orders []*registrypb.Release) {
	for _, x := range orders {
		if err := s.whereabouts.Update(ctx, x); err != nil {
			s.log.Info("the machines and media of an order are registered later", "repository", x.GetRepository(), "err", err)
		}
	}
}
