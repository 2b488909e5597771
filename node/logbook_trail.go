package node

import (
	"errors"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// addTrail gives a list of logbooks the trail of a registration or receipt number, if one of them is of the record's centre.
func (n *Node) addTrail(reply *nodepb.ListLogbooksReply, about string) error {
	state := n.ledger.State()
	records, err := n.recordsOf(about)
	if errors.Is(err, registry.ErrNotFound) || err == nil && len(records) == 0 {
		return nil
	} else if err != nil {
		return err
	}
	centre := state.CentreOf(records[0].GetAuthority())
	if !slices.ContainsFunc(reply.GetLogbooks(), func(l *nodepb.Logbook) bool { return strings.HasPrefix(l.GetServerId(), centre) }) {
		return nil
	}
	t, err := n.services.Retrieval.Trail(records)
	if err != nil {
		return err
	}
	reviews, incomplete := dualcontrol.Mentioning(n.reviews.List(time.Now()), t.GetObjects())
	t.Objects, t.Incomplete, reply.Trail = append(t.Objects, reviews...), t.GetIncomplete() || incomplete, t
	return nil
}

// recordsOf returns the record of a registration number, or those of a receipt of this centre.
func (n *Node) recordsOf(number string) ([]*registrypb.Record, error) {
	if _, err := registry.ParseNumber(number); err == nil {
		rec, err := n.ledger.State().RecordByNumber(number)
		return []*registrypb.Record{rec}, err
	}
	if prefix, ok := intake.ReceiptPrefix(number); ok {
		if found := n.quarantine.List(intake.Filter{IDPrefix: prefix, Limit: 1}); len(found) > 0 {
			return n.ledger.State().RecordsBySubmission(n.cfg.Centre, found[0].ID.Bytes())
		}
	}
	return nil, nil
}
