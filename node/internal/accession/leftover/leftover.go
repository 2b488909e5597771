// Package leftover finds the submissions in the quarantine that have an item which is blocked, purged or destroyed. It withholds them during a
// block and after a purge. After an order it erases those that were the item's own deliveries, and names the others.
//
// They are found before the order, while the items can still be read, and the order is sealed with their list.
// docs/formats/remains.md has the rules.
package leftover

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Centre       string
	ServerID     string
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Repositories *storage.Repositories
	Lists        *itemlist.Lists
	Exclusions   *exclusion.Service
	Quarantine   *intake.Quarantine
}

// Service is safe for concurrent use.
type Service struct {
	c Config

	named sync.Map // has the ID of each submission that keeps a paper open

	mu     sync.Mutex        // guards blocks, and is held while their records are read
	blocks map[string]*block // by [blockKey]
}

// New returns the service.
func New(c Config) *Service { return &Service{c: c} }

// fate is what an order does to a submission once that is turned down. One that waits is never touched.
type fate string

const (
	erase fate = "erase" // it was a delivery of the record itself
	free  fate = "free"  // it still waits; its files go once an officer turns it down, and its description stays
	keep  fate = "keep"  // it has other content or is another unit's, so only an officer's word deletes it
)

type entry struct {
	ID   digest.Digest `json:"id"`
	Fate fate          `json:"fate"`
}

// List is what was found in the quarantine before an order.
type List struct {
	Server     string  `json:"server"` // whose quarantine it was
	Entries    []entry `json:"submissions,omitempty"`
	Overflows  bool    `json:"overflows,omitempty"`  // more were found than an order can name
	Unsearched bool    `json:"unsearched,omitempty"` // a record or a submission could not be read
}

const (
	sealedList = "quarantine" // the sealed field of an order, with a [List] as JSON
	maxEntries = 100          // they take 10 KB of the order
)

// Seal searches the quarantine for what an order is about to delete, and adds the result to the order's sealed values.
func (s *Service) Seal(ctx context.Context, order *registrypb.ReleaseRecords, losses ...Loss) error {
	text, err := json.Marshal(s.find(ctx, losses))
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	hidden, err := s.c.Keys.OpenHidden(order.GetSealed())
	if err != nil {
		return err
	}
	hidden.Fields[sealedList] = string(text)
	order.Sealed, err = s.c.Keys.SealHidden(s.c.Ledger.State(), hidden)
	return err
}

// ListOf returns what was sealed with an order. It is nil without the key, and for an order that names no record or was made by release 0.6.
func (s *Service) ListOf(order *registrypb.Release) *List {
	if len(order.GetRecords())+len(order.GetItemRecords()) == 0 {
		return nil
	}

	hidden, err := s.c.Keys.OpenHidden(order.GetSealed())
	var list List
	if err != nil || json.Unmarshal([]byte(hidden.Fields[sealedList]), &list) != nil {
		return nil
	}
	return &list
}

// isCandidate leaves out what belongs to a record, and the steps of an import or a remainder, whose own jobs compare and erase them.
func isCandidate(sub *intake.Summary) bool {
	return sub.Phase != intake.Registered && !recordinfo.IsImport(sub.Batch) && !recordinfo.IsRemainder(sub.Batch)
}

func isTurnedDown(sub *intake.Summary) bool {
	return sub.Phase == intake.Returned || sub.Phase == intake.Refused
}

func (s *Service) find(ctx context.Context, losses []Loss) *List {
	unregistered := slices.DeleteFunc(intake.Phases(), func(p intake.Phase) bool { return p == intake.Registered })
	candidates := s.c.Quarantine.List(intake.Filter{Phases: unregistered, Except: func(sub *intake.Summary) bool { return !isCandidate(sub) }})
	unfinished, err := s.c.Quarantine.Unfinished()
	list := &List{Server: s.c.ServerID, Unsearched: err != nil || len(s.c.Quarantine.Damaged()) > 0}
	if len(candidates)+len(unfinished) == 0 {
		return list
	}

	c := s.contentOf(ctx, losses...)
	list.Unsearched = list.Unsearched || c.unread
	note := func(id digest.Digest, f fate, err error) {
		list.Unsearched = list.Unsearched || err != nil
		switch {
		case f == "":
		case len(list.Entries) == maxEntries:
			list.Overflows = true
		default:
			list.Entries = append(list.Entries, entry{id, f})
		}
	}

	for _, sub := range candidates {
		f, err := s.fateOf(ctx, c, &sub, true)
		note(sub.ID, f, err)
	}
	for _, u := range unfinished {
		f, err := s.fateOfUnfinished(ctx, c, u)
		note(u.ID, f, err)
	}
	return list
}
