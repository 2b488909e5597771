package leftover

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// fate is what an order does to a submission once that is turned down. A unit's that waits is never touched.
type fate string

const (
	erase fate = "erase" // it was a delivery of the record itself, or the centre has made it of an item
	free  fate = "free"  // it still waits; its files go once an officer turns it down, and its description stays
	keep  fate = "keep"  // it has other content or is another unit's, so only an officer's word deletes it
)

type entry struct {
	ID   digest.Digest `json:"id"`
	Fate fate          `json:"fate"`
	Late bool          `json:"late,omitempty"` // it came after the order, so the inspection asks about it, and it is not withheld
	Unit string        `json:"unit,omitempty"` // that has sent it, and is told of a purge
}

func newEntry(sub *candidate, f fate) entry {
	if isDerived(&sub.Summary) {
		return entry{ID: sub.ID, Fate: f}
	}
	return entry{ID: sub.ID, Fate: f, Unit: sub.Registrant}
}

// List is what was found for an order in the quarantine of one server.
type List struct {
	Server     string    `json:"server"`
	Entries    []entry   `json:"submissions,omitempty"`
	Until      time.Time `json:"until,omitzero"`       // all that has not changed since then was compared
	Unsearched bool      `json:"unsearched,omitempty"` // a record or a submission could not be read
}

const (
	sealedList = "quarantine" // the sealed field of an order or a later search, with a [List] as JSON
	maxEntries = 100          // in one command, of which they take 15 KB
)

// IDs returns those of the listed submissions.
func (l *List) IDs() (ids []digest.Digest) {
	for _, e := range l.Entries {
		ids = append(ids, e.ID)
	}
	return ids
}

// Lists are those of one order. The first is that of the server which has issued it.
type Lists []*List

// Of returns the list of a server, which may be empty.
func (all Lists) Of(server string) *List {
	if i := slices.IndexFunc(all, func(l *List) bool { return l.Server == server }); i >= 0 {
		return all[i]
	}
	return &List{Server: server}
}

// with adds a stored list to that of its server.
func (all Lists) with(text string) (Lists, error) {
	var more List
	if err := json.Unmarshal([]byte(text), &more); err != nil {
		return nil, fmt.Errorf("read the submissions that are listed for an order: %w", err)
	}

	list := all.Of(more.Server)
	list.Entries, list.Unsearched = append(list.Entries, more.Entries...), list.Unsearched || more.Unsearched
	if more.Until.After(list.Until) {
		list.Until = more.Until
	}
	if !slices.Contains(all, list) {
		all = append(all, list)
	}
	return all, nil
}

// withholds reports whether a submission was there before the order, and has one of its items.
func (all Lists) withholds(id digest.Digest) bool {
	return slices.ContainsFunc(all, func(l *List) bool {
		return slices.ContainsFunc(l.Entries, func(e entry) bool { return e.ID == id && !e.Late })
	})
}

// SentBy returns the listed submissions of a unit.
func (all Lists) SentBy(unit string) (ids []digest.Digest) {
	for _, list := range all {
		for _, e := range list.Entries {
			if e.Unit == unit && !slices.Contains(ids, e.ID) {
				ids = append(ids, e.ID)
			}
		}
	}
	return ids
}

// ListsOf returns what was sealed with an order, and what was listed since. It is nil without the key, and for an order that names no record.
func (s *Service) ListsOf(order *registrypb.Release) (lists Lists, err error) {
	if len(order.GetRecords())+len(order.GetItemRecords()) == 0 {
		return nil, nil
	}
	hidden, err := s.c.Keys.OpenHidden(order.GetSealed())
	if err != nil && len(order.GetSealed()) > 0 {
		return nil, nil
	}

	if text := hidden.Fields[sealedList]; text != "" {
		lists, err = lists.with(text)
	} else { // release 0.6 has searched nothing
		lists = Lists{{}}
		lists[0].Server, err = s.issuerOf(order)
	}
	if err != nil {
		return nil, err
	}

	searches, err := s.c.Ledger.State().RemainsSearches(order)
	for i := 0; i < len(searches) && err == nil; i++ {
		if hidden, _ := s.c.Keys.OpenHidden(searches[i].GetSealed()); hidden.Fields[sealedList] != "" {
			lists, err = lists.with(hidden.Fields[sealedList])
		}
	}
	return lists, err
}

// issuerOf returns the server that the authority of an order had then.
func (s *Service) issuerOf(order *registrypb.Release) (string, error) {
	members, err := s.c.Ledger.State().AllMembers()
	var serial uint64
	for _, m := range members {
		if m.GetCode() == order.GetAuthority() && m.GetEnrolledAtMillis() <= order.GetReleasedAtMillis() {
			serial = max(serial, m.GetSerial())
		}
	}
	return registry.ServerID(order.GetAuthority(), serial), err
}
