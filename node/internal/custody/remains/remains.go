// Package remains searches an owner's data directory after a disposal or purge, store by store as package datadir declares them, and registers
// what it has found. Papers only show that. A place that still has something is searched again until it is clear, and the quarantine is
// watched for as long as the paper is open.
//
// The repositories are not its job: each centre signs for those with its deletion. See docs/formats/remains.md.
package remains

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"dengbei/node/config"
	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	ServerID     string
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Repositories *storage.Repositories
	Lists        *itemlist.Lists
	Index        *itemindex.Index
	ScanText     *scantext.Store
	Quarantine   *intake.Quarantine
	Leftovers    *leftover.Service

	// ForgetInPlans erases all purged and destroyed items from the plans of imports, and reports whether it could read every plan.
	ForgetInPlans func(context.Context) (bool, error)

	// AwaitsCopies reports whether the paper of an order is open for a copy or another place.
	AwaitsCopies func(context.Context, *registrypb.Release) (bool, error)
}

// Service is safe for concurrent use.
type Service struct {
	c       Config
	started time.Time // a temporary file from before it belongs to no running work

	searching             sync.Mutex // held during a search and its registration; guards the rest
	watches               map[orderID]*leftover.Watch
	plansSearchedAtMillis int64 // by the registry's time
}

type orderID struct {
	repository string
	sequence   uint64
}

// New returns the service. Nothing runs before its job is started.
func New(c Config) *Service {
	return &Service{c: c, started: time.Now(), watches: map[orderID]*leftover.Watch{}}
}

// stage is how far the search after an order is.
type stage int

const (
	searching stage = iota // something is found, or the search has failed
	watching               // nothing is found, but the paper is open
	finished
)

// Search erases what an order of this centre takes from the data directory, searches that, and registers the result unless it is known.
// For a purge, the caller has erased the stores that every centre has.
func (s *Service) Search(ctx context.Context, order *registrypb.Release) error {
	_, err := s.advance(ctx, order)
	return err
}

func (s *Service) advance(ctx context.Context, order *registrypb.Release) (stage, error) {
	namesRecords := len(order.GetRecords())+len(order.GetItemRecords()) > 0
	if !namesRecords || s.c.Ledger.State().CentreOf(order.GetAuthority()) != s.c.Node.Centre {
		return finished, nil
	}

	s.searching.Lock()
	defer s.searching.Unlock()
	h, err := s.historyOf(order)
	if h == nil || err != nil { // its key may still come, with a recovery or a takeover
		return searching, err
	}
	paperOpen, until, err := s.openUntil(ctx, order, h)
	if err != nil {
		return searching, err
	}

	id := orderID{order.GetRepository(), order.GetManifestSequence()}
	if s.watches[id] == nil {
		s.watches[id] = s.c.Leftovers.Watch(order)
	}
	errList := s.watches[id].Extend(ctx, until, func(fields map[string]string) error { return s.register(ctx, order, fields) })

	// What is listed already is erased in any case, but no result is registered from half a list.
	search, done, err := s.search(ctx, order, paperOpen)
	if err := errors.Join(errList, err); err != nil {
		return searching, err
	}
	if err := s.registerSearch(ctx, order, search); err != nil || !done {
		return searching, err
	}

	if paperOpen {
		return watching, nil
	}
	delete(s.watches, id)
	return finished, nil
}

// search returns what is to be added to an order's paper, and whether nothing is found here. A server that has taken the place of
// another cannot reach its disks, so it names that one for people to destroy, and searches its own.
func (s *Service) search(ctx context.Context, order *registrypb.Release, paperOpen bool) (changes *nodepb.PlaceSearch, done bool, _ error) {
	h, err := s.historyOf(order)
	if h == nil || err != nil {
		return nil, false, err
	}

	self := s.c.ServerID
	left := slices.DeleteFunc(h.unfinished(), func(server string) bool { return server == self })
	if len(left) == 0 && !slices.Contains(h.servers(), self) {
		return nil, true, nil
	}

	changes, done, err = s.searchStores(ctx, order, h.lists.Of(self), h.outcomesAt(self), paperOpen)
	if err != nil {
		return nil, false, err
	}
	if h.unread { // the others may have finished, and a paper takes nothing back
		return changes, done, nil
	}
	for _, server := range left {
		changes.Places = append(changes.Places, &nodepb.SearchedPlace{Name: server, Outcome: former})
	}
	return changes, done, nil
}

// openUntil reports whether the paper of an order is open, and up to when it was.
func (s *Service) openUntil(ctx context.Context, order *registrypb.Release, h *history) (open bool, until time.Time, err error) {
	if len(h.unfinished()) > 0 {
		return true, time.Now(), nil
	}
	if open, err := s.c.AwaitsCopies(ctx, order); open || err != nil {
		return true, time.Now(), err
	}

	state, last := s.c.Ledger.State(), order.GetReleasedAtMillis()
	for _, search := range h.searches {
		last = max(last, search.GetAtMillis())
	}
	deletions, err := state.Deletions(order.GetRepository(), order.GetManifestSequence())
	for _, d := range deletions {
		last = max(last, d.GetRegisteredAtMillis())
	}
	if err != nil || !isPurge(order) {
		return false, time.UnixMilli(last), err
	}

	members, errMembers := state.AllMembers()
	confirmations, err := state.PurgeConfirmations(order.GetTerms().GetPurge().GetSeq())
	for _, m := range members {
		if m.GetEnrolledAtMillis() > order.GetReleasedAtMillis() {
			continue
		}
		c := confirmationOf(confirmations, registry.MemberID(m))
		if c == nil && registry.Active(m) {
			return true, time.Now(), errors.Join(errMembers, err)
		}
		last = max(last, c.GetErasedAtMillis())
	}
	return false, time.UnixMilli(last), errors.Join(errMembers, err)
}

func confirmationOf(all []*registrypb.ConfirmPurge, server string) *registrypb.ConfirmPurge {
	for _, c := range all {
		if registry.ServerID(c.GetCode(), c.GetSerial()) == server {
			return c
		}
	}
	return nil
}

func (s *Service) registerSearch(ctx context.Context, order *registrypb.Release, search *nodepb.PlaceSearch) error {
	if len(search.GetPlaces())+len(search.GetSubmissions()) == 0 {
		return nil
	}

	search.Centre, search.AtMillis = s.c.ServerID, s.c.Ledger.Now().UnixMilli()
	text, err := protojson.Marshal(search)
	if err != nil {
		return err
	}
	return s.register(ctx, order, map[string]string{sealedSearch: string(text)})
}

// register appends sealed fields to the searches after an order.
func (s *Service) register(ctx context.Context, order *registrypb.Release, fields map[string]string) error {
	earlier, err := s.c.Ledger.State().RemainsSearches(order)
	if err != nil {
		return err
	}
	sealed, err := s.c.Keys.SealHidden(s.c.Ledger.State(), keyring.Hidden{Fields: fields})
	if err != nil {
		return err
	}

	_, err = s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutRemainsSearch{PutRemainsSearch: &registrypb.RemainsSearch{
		Authority: s.c.Node.Centre, Repository: order.GetRepository(), ManifestSequence: order.GetManifestSequence(),
		Number: uint32(len(earlier)), Sealed: sealed,
	}}})
	return err
}

func isPurge(order *registrypb.Release) bool {
	return order.GetTerms().GetReason() == registrypb.OrderReason_ORDER_REASON_PURGE
}
