package ingest

import (
	"cmp"
	"maps"
	"slices"

	"dengbei/node/internal/call"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/registry/life"
)

// DueSubmissions has one item for each registrant and kind: a list of thousands helps nobody.
func (s *Service) DueSubmissions() []*nodepb.DueItem {
	all := s.info.Unsettled()
	items := map[[2]string]*nodepb.DueItem{}
	for _, sub := range all {
		var kind string
		var text *message.Message
		switch {
		case sub.Phase == life.Inspected:
			kind, text = "decision", message.New("due.decision")
		case sub.Phase == life.Returned:
			kind, text = "correction", message.New("due.correction")
		case sub.Phase == life.Announced:
			kind, text = "parts", message.New("due.parts")
		default:
			continue
		}
		item := items[[2]string{kind, sub.Registrant}]
		if item == nil {
			item = call.Remind(&nodepb.DueItem{Kind: kind, Subject: sub.Registrant, SinceMillis: sub.ChangedAt.UnixMilli()}, text)
			items[[2]string{kind, sub.Registrant}] = item
		}
		item.Count++
		item.SinceMillis = min(item.SinceMillis, sub.ChangedAt.UnixMilli())
		if until := s.returnedAt(sub.ID).UnixMilli(); sub.Phase == life.Announced && (item.GetUntilMillis() == 0 || until < item.GetUntilMillis()) {
			item.UntilMillis = until
		}
	}
	return slices.SortedFunc(maps.Values(items), func(a, b *nodepb.DueItem) int {
		return cmp.Or(cmp.Compare(b.GetKind(), a.GetKind()), cmp.Compare(a.GetSubject(), b.GetSubject())) // decisions first: they wait for who reads this
	})
}
