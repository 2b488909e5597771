package purge

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// An order that is given again changes no row that a centre has signed for. The report has its answers among the later events.

// noteAgain adds what repeated and late orders say of copies that have no answer yet, and reports whether a centre still has to obey one.
func (all centres) noteAgain(owner string, copies []*nodepb.DisposalCopy) (awaited bool) {
	for _, x := range copies {
		awaited = awaited || !x.GetAway() && !isObeyed(x)

		id := x.GetCentre()
		if !strings.Contains(id, "-") { // the owner, which has not signed yet
			id = owner
		}
		if row := all[id]; !row.GetHadFiles() || !hasObeyed(row) {
			all.noteCopy(owner, x)
		}
	}
	return awaited
}

func isObeyed(x *nodepb.DisposalCopy) bool { return x.GetDeletedAtMillis() != 0 || x.GetIncomplete() }

// eventsOfReturns dates what has been found in the repositories since a purge, and the answers to the orders that were given again.
func (s *Service) eventsOfReturns(ctx context.Context, p *registrypb.Purge) (events []*nodepb.LaterEvent, _ error) {
	orders, err := s.ordersOf(p)
	if err != nil {
		return nil, err
	}

	for _, x := range orders {
		shown, err := s.c.Preservation.ShowRelease(ctx, x)
		if err != nil {
			return nil, err
		}
		events = append(events, shown.Facts.RepositoryEvents(x)...)
		if !registry.OrderedAgain(x.GetTerms()) {
			continue
		}

		// The open places name a centre that has obeyed, and may still have the content.
		for _, c := range slices.DeleteFunc(shown.GetCopies(), (*nodepb.DisposalCopy).GetIncomplete) {
			e := &nodepb.LaterEvent{AtMillis: c.GetDeletedAtMillis(), Kind: "deleted_again", Subject: c.GetCentre(), Detail: fmt.Sprint(x.GetManifestSequence())}
			if !isObeyed(c) {
				e.AtMillis, e.Kind = x.GetReleasedAtMillis(), "again_unconfirmed"
			}
			events = append(events, e)
		}
	}
	return events, nil
}
