package ingest

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/life"
)

// DueSubmissions has one item for each registrant and kind, within the caller's limits: a list of thousands helps nobody.
func (s *Service) DueSubmissions(ctx context.Context) []*nodepb.DueItem {
	items := map[[2]string]*nodepb.DueItem{}
	add := func(kind string, text *message.Message, sub intake.Summary, since, until time.Time) {
		title, isTask := s.taskTitle(&sub)
		if !isTask {
			return
		}

		item := items[[2]string{kind, sub.Registrant}]
		if item == nil {
			items[[2]string{kind, sub.Registrant}] = call.Remind(&nodepb.DueItem{
				Kind: kind, Subject: sub.Registrant, Count: 1, SinceMillis: since.UnixMilli(), UntilMillis: call.MillisOf(until),
				Target: sub.ID.Hex(), Title: title,
			}, text)
			return
		}
		call.CountAnother(item)
		item.SinceMillis, item.UntilMillis = min(item.SinceMillis, since.UnixMilli()), min(item.UntilMillis, call.MillisOf(until))
	}
	for _, sub := range s.info.Unsettled() {
		switch open := s.pipeline.questionsOf(&sub); {
		case !s.info.SubmissionWithin(ctx, sub.ID, sub.Registrant):
		case open.count > 0: // it cannot be accepted before they are answered
			add("secrecy", message.New("due.secrecy"), sub, open.since, open.since.Add(answerTime))
		case sub.Phase == life.Inspected:
			add("decision", message.New("due.decision"), sub, sub.ChangedAt, time.Time{})
		case sub.Phase == life.Returned:
			add("correction", message.New("due.correction"), sub, sub.ChangedAt, time.Time{})
		case sub.Phase == life.Announced:
			add("parts", message.New("due.parts"), sub, sub.ChangedAt, s.returnedAt(sub.ID))
		}
	}
	return slices.SortedFunc(maps.Values(items), func(a, b *nodepb.DueItem) int {
		return cmp.Or(cmp.Compare(b.GetKind(), a.GetKind()), cmp.Compare(a.GetSubject(), b.GetSubject())) // decisions first: they wait for who reads this
	})
}
