// Package leftover finds the submissions in the quarantine that have an item which is blocked, purged or destroyed. It withholds them during a
// block and after a purge. After an order it erases those that were the item's own deliveries, and names the others.
//
// They are found before the order, while the items can still be read, and the order is sealed with their list. What that list lacks is
// found afterwards by the digests that are left. docs/formats/remains.md has the rules.
package leftover

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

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

// isCandidate leaves out what belongs to a record, and the steps of an import or a remainder, whose own jobs compare and erase them.
func isCandidate(sub *intake.Summary) bool {
	return sub.Phase != intake.Registered && !recordinfo.IsImport(sub.Batch) && !recordinfo.IsRemainder(sub.Batch)
}

func isTurnedDown(sub *intake.Summary) bool {
	return sub.Phase == intake.Returned || sub.Phase == intake.Refused
}

// isBare reports a submission of which a recovery has brought back only the state. It has nothing of any item.
func (s *Service) isBare(sub *intake.Summary) bool {
	return sub.Freed && s.c.Quarantine.DescriptionBytes(sub.ID) == 0
}

// candidate is a submission that may have an item. Of a delivery that broke off, only the ID, the registrant and the times are known.
type candidate struct {
	intake.Summary
	brokeOff bool
}

// candidates returns those in the quarantine, and whether it has others that cannot be read.
func (s *Service) candidates() (all []candidate, unread bool) {
	unregistered := slices.DeleteFunc(intake.Phases(), func(p intake.Phase) bool { return p == intake.Registered })
	for _, sub := range s.c.Quarantine.List(intake.Filter{Phases: unregistered, Except: func(sub *intake.Summary) bool { return !isCandidate(sub) }}) {
		if !s.isBare(&sub) {
			all = append(all, candidate{Summary: sub})
		}
	}

	unfinished, err := s.c.Quarantine.Unfinished()
	for _, u := range unfinished {
		all = append(all, candidate{intake.Summary{ID: u.ID, Registrant: u.Registrant, ReceivedAt: u.At, ChangedAt: u.At}, true})
	}
	return all, err != nil || len(s.c.Quarantine.Damaged()) > 0
}

func (s *Service) judge(ctx context.Context, c *content, sub *candidate) (fate, error) {
	if sub.brokeOff {
		return s.fateOfUnfinished(ctx, c, &sub.Summary)
	}
	return s.fateOf(ctx, c, &sub.Summary, true)
}

func (s *Service) find(ctx context.Context, losses []Loss) *List {
	list := &List{Server: s.c.ServerID, Until: time.Now().UTC()}
	var all []candidate
	if all, list.Unsearched = s.candidates(); len(all) == 0 {
		return list
	}

	c := s.contentOf(ctx, losses...)
	list.Unsearched = list.Unsearched || c.unread
	for _, sub := range all {
		f, err := s.judge(ctx, c, &sub)
		list.Unsearched = list.Unsearched || err != nil
		if f == "" {
			continue
		}
		if len(list.Entries) < maxEntries {
			list.Entries = append(list.Entries, newEntry(&sub, f))
			continue
		}

		// The rest is listed after the order, when only its files can give it away.
		list.Until = time.Time{}
		if f, _ := s.judge(ctx, c.withoutNames(), &sub); f == "" {
			list.Unsearched = true
		}
	}
	return list
}
