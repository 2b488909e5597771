package preservation

import (
	"context"

	"dengbei/node/internal/accession/leftover"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// losses returns the records and items that a destruction takes.
func (d *Destruction) losses() (all []leftover.Loss) {
	for _, rec := range d.Records {
		all = append(all, leftover.Loss{Record: rec})
	}

	for _, cut := range d.cuts {
		loss := leftover.Loss{Record: cut.record}
		for _, x := range d.Items {
			if x.GetSeq() == cut.record.GetSeq() {
				loss.Ordinals = append(loss.Ordinals, registry.ItemsToDestroy(cut.record, x)...)
			}
		}
		all = append(all, loss)
	}
	return all
}

// searchRemains searches the data directory right after the orders of a disposal, so that its first certificate has the result.
func (s *Service) searchRemains(ctx context.Context, d *registrypb.Disposal) {
	for _, order := range d.GetReleases() {
		if err := s.remains.Search(ctx, order); err != nil {
			s.log.Warn("the data directory is searched for destroyed content later", "repository", order.GetRepository(), "err", err)
		}
	}
}

// addSearches adds the owner's searches to the view of an order, with the places that they have left open.
func (s *Service) addSearches(v *nodepb.DisposalRelease, order *registrypb.Release) error {
	searches, open, err := s.remains.Show(order)
	v.Searches, v.OtherCopies = searches, append(v.OtherCopies, open...)
	return err
}
