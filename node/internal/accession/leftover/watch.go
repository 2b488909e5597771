package leftover

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/registrypb"
)

// Watch finds the submissions that the list of a registered order lacks: those that came later or had no room on it, and all for an order
// of release 0.6. It is for one goroutine.
type Watch struct {
	s     *Service
	order *registrypb.Release

	content  *content // nil until something is to be compared
	verdicts map[change]verdict
	listed   int // entries that the holds know of
}

// change is a submission between two of its steps.
type change struct {
	id      digest.Digest
	atNanos int64
}

type verdict struct {
	fate   fate
	unread bool
}

// Watch returns one that has compared nothing.
func (s *Service) Watch(order *registrypb.Release) *Watch {
	return &Watch{s: s, order: order, verdicts: map[change]verdict{}}
}

// Revision changes whenever a [Watch] may find something new.
func (s *Service) Revision() digest.Digest {
	all, _ := s.candidates()
	sum := digest.SHA256.New()
	for _, sub := range all {
		fmt.Fprintln(sum, sub.ID, sub.ChangedAt.UnixNano())
	}
	return digest.FromHash(digest.SHA256, sum)
}

// Extend lists what has arrived up to an instant and has an item of the order. register stores sealed fields as a search after the order,
// so nothing is erased before the registry names it.
func (w *Watch) Extend(ctx context.Context, arrivedBy time.Time, register func(fields map[string]string) error) error {
	for {
		lists, err := w.s.ListsOf(w.order)
		if err != nil {
			return err
		}
		own := lists.Of(w.s.c.ServerID)
		if len(own.Entries) != w.listed {
			w.listed = len(own.Entries)
			w.s.forgetLists()
		}

		more, err := w.find(ctx, own, arrivedBy)
		if more == nil || err != nil {
			return err
		}
		text, err := json.Marshal(more)
		if err != nil {
			return err
		}
		if err := register(map[string]string{sealedList: string(text)}); err != nil {
			return err
		}
	}
}

// find returns what is to be added to this server's list, or nil.
func (w *Watch) find(ctx context.Context, own *List, arrivedBy time.Time) (*List, error) {
	listed := map[digest.Digest]bool{}
	for _, e := range own.Entries {
		listed[e.ID] = true
	}
	all, unread := w.s.candidates()
	all = slices.DeleteFunc(all, func(sub candidate) bool {
		return listed[sub.ID] || sub.ChangedAt.Before(own.Until) || sub.ReceivedAt.After(arrivedBy)
	})

	more := &List{Server: own.Server, Until: arrivedBy.UTC(), Unsearched: unread}
	for _, sub := range all {
		v, err := w.verdictOn(ctx, &sub)
		if err != nil {
			return nil, err
		}
		if more.Unsearched = more.Unsearched || v.unread; v.fate == "" {
			continue
		}
		if len(more.Entries) == maxEntries {
			more.Until = time.Time{}
			break
		}
		more.Entries = append(more.Entries, w.entryOf(&sub, v.fate))
	}

	// The first comparison is registered even if it finds nothing, so that it is not repeated after each start.
	isFirst := own.Until.IsZero() && (len(all) > 0 || unread)
	if len(more.Entries) == 0 && !isFirst {
		return nil, nil
	}
	return more, nil
}

func (w *Watch) verdictOn(ctx context.Context, sub *candidate) (verdict, error) {
	key := change{sub.ID, sub.ChangedAt.UnixNano()}
	if v, known := w.verdicts[key]; known {
		return v, nil
	}
	if w.content == nil {
		c, err := w.s.contentAfter(ctx, w.order)
		if err != nil {
			return verdict{}, err
		}
		w.content = c
	}

	f, unread := w.s.judge(ctx, w.content, sub)
	if err := ctx.Err(); err != nil {
		return verdict{}, err
	}
	w.verdicts[key] = verdict{f, unread != nil || w.content.unread}
	return w.verdicts[key], nil
}

// entryOf erases nothing that came after the order: its unit is still to learn why it is turned down, or may go on sending it.
func (w *Watch) entryOf(sub *candidate, f fate) entry {
	e := newEntry(sub, f)
	e.Late = sub.ReceivedAt.UnixMilli() > w.order.GetReleasedAtMillis()
	if e.Late && f == erase {
		e.Fate = free
	}
	return e
}

// forgetLists has the holds read the lists of purges again.
func (s *Service) forgetLists() {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.blocks, func(_ string, b *block) bool { return b.listed != nil })
}
