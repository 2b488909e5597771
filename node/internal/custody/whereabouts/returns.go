package whereabouts

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Package preservation searches the repositories after an order. What it finds there is appended like any other discovery.

// Values of a fact of kindReturned. They are stored: add, never rename.
const (
	returnFound   = "found"
	returnDeleted = "deleted"
)

// Return is one time that the content of an order was back in its repository.
type Return struct {
	After           uint64 // the newest manifest when it was found
	FoundAtMillis   int64
	DeletedAtMillis int64 // 0 while it lasts
}

// Traced is a repository in which an order could not find all, and a late one has left nothing.
type Traced struct {
	Repository string
	Order      uint64 // the manifest of the late one
	AtMillis   int64
}

// OpenReturn returns the return that has not ended, or nil.
func (all *Facts) OpenReturn() *Return {
	if i := slices.IndexFunc(all.Returns, func(r Return) bool { return r.DeletedAtMillis == 0 }); i >= 0 {
		return &all.Returns[i]
	}
	return nil
}

// TracedBy returns the manifest of the late order that has left nothing in an untraced repository, or 0.
func (all *Facts) TracedBy(repository string) uint64 {
	if i := slices.IndexFunc(all.Traced, func(t Traced) bool { return t.Repository == repository }); i >= 0 {
		return all.Traced[i].Order
	}
	return 0
}

// ListsMediaOf reports whether each medium that may have the content of another order is listed here too.
func (all *Facts) ListsMediaOf(other *Facts) bool {
	isMissing := func(m Medium) bool {
		listed := all.medium(m.identity)
		return m.Finding != Cleared && (listed == nil || listed.Finding == Cleared)
	}
	return other.UnknownMedia == "" && !slices.ContainsFunc(other.Media, isMissing)
}

// RepositoryEvents dates the returns into the repository of the order, their ends, and what was traced.
func (all *Facts) RepositoryEvents(order *registrypb.Release) (events []*nodepb.LaterEvent) {
	repository := order.GetRepository()
	for _, r := range all.Returns {
		events = append(events, &nodepb.LaterEvent{AtMillis: r.FoundAtMillis, Kind: "returned", Subject: repository})
		if r.DeletedAtMillis != 0 {
			events = append(events, &nodepb.LaterEvent{AtMillis: r.DeletedAtMillis, Kind: "returned_deleted", Subject: repository})
		}
	}
	if registry.OrderedAgain(order.GetTerms()) { // it has the open places of the first order, whose events say that they have ended
		return events
	}

	for _, t := range all.Traced {
		events = append(events, &nodepb.LaterEvent{AtMillis: t.AtMillis, Kind: "traced", Subject: t.Repository, Detail: fmt.Sprint(t.Order)})
	}
	return events
}

func sequenceOf(text string) uint64 {
	sequence, _ := strconv.ParseUint(text, 10, 64) // this package has written it
	return sequence
}

func (all *Facts) knowsReturn(f fact) bool {
	open := all.OpenReturn()
	if f.Value == returnFound {
		return open != nil
	}
	return open == nil || open.After != sequenceOf(f.Subject)
}

func (all *Facts) addReturn(f fact, atMillis int64) {
	if f.Value == returnFound {
		all.Returns = append(all.Returns, Return{After: sequenceOf(f.Subject), FoundAtMillis: atMillis})
		return
	}
	all.OpenReturn().DeletedAtMillis = atMillis
}

// NoteReturn registers that the content of an order is back in its repository, whose newest manifest is head, unless that is known.
func (s *Service) NoteReturn(ctx context.Context, order *registrypb.Release, head uint64) error {
	return s.note(ctx, order, fact{Kind: kindReturned, Subject: fmt.Sprint(head), Value: returnFound})
}

// EndReturn registers that what had come back is deleted.
func (s *Service) EndReturn(ctx context.Context, order *registrypb.Release, r Return) error {
	return s.note(ctx, order, fact{Kind: kindReturned, Subject: fmt.Sprint(r.After), Value: returnDeleted})
}

// NoteTraced registers that a late order has left nothing of another order's content in its repository.
func (s *Service) NoteTraced(ctx context.Context, order, late *registrypb.Release) error {
	return s.note(ctx, order, fact{Kind: kindTraced, Subject: late.GetRepository(), Value: fmt.Sprint(late.GetManifestSequence())})
}

// note appends a discovery, unless it is known.
func (s *Service) note(ctx context.Context, order *registrypb.Release, f fact) error {
	if err := s.Update(ctx, order); err != nil { // only what follows the first evaluation has a date
		return err
	}
	s.updating.Lock()
	defer s.updating.Unlock()

	entries, stored, err := s.read(order)
	if err != nil {
		return err
	}
	if !isEvaluated(entries) {
		return fmt.Errorf("this replica lacks the first list of the copies of order %d in %s", order.GetManifestSequence(), order.GetRepository())
	}
	if factsOf(entries).knows(f) {
		return nil
	}
	return s.register(ctx, order, stored, entry{AtMillis: s.c.Ledger.Now().UnixMilli(), Facts: []fact{f}})
}
