// Package remains searches an owner's data directory after a disposal or purge, store by store as package datadir declares them, and registers
// what it has found. Papers only show that. A place that still has something is searched again until it is clear.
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
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node       config.Config
	ServerID   string
	Keys       *keyring.Keys
	Ledger     *ledger.Ledger
	Lists      *itemlist.Lists
	Index      *itemindex.Index
	ScanText   *scantext.Store
	Quarantine *intake.Quarantine
	Leftovers  *leftover.Service
}

// Service is safe for concurrent use.
type Service struct {
	c       Config
	started time.Time // a temporary file from before it belongs to no running work

	searching sync.Mutex // held during a search and its registration
}

// New returns the service. Nothing runs before its job is started.
func New(c Config) *Service { return &Service{c: c, started: time.Now()} }

// Kinds of places that keep a paper open. They are public: add, never rename.
const (
	openSubmission = "submission" // its receipt number
	openStore      = "store"      // its path in the data directory
)

// sealedSearch is the sealed field of a search, with a [nodepb.PlaceSearch] as JSON.
const sealedSearch = "search"

// Show returns the registered searches after an order, and the places in which content is known to remain.
func (s *Service) Show(order *registrypb.Release) (searches []*nodepb.PlaceSearch, open []*nodepb.OtherCopy, _ error) {
	list := s.c.Leftovers.ListOf(order)
	if list == nil {
		return nil, nil, nil
	}
	searches, err := s.searchesAfter(order)
	if err != nil {
		return nil, nil, err
	}

	known := outcomesOf(searches)
	for _, id := range list.IDs() {
		number := intake.ReceiptNumber(id.Hex())
		if isOpen(known, number) {
			open = append(open, &nodepb.OtherCopy{Kind: openSubmission, Subject: number})
		}
	}

	for _, d := range datadir.Declarations() {
		isNamed := d.Store == datadir.Quarantine && !list.Overflows // by its submissions
		if known[string(d.Store)] == found && !isNamed {
			open = append(open, &nodepb.OtherCopy{Kind: openStore, Subject: string(d.Store)})
		}
	}
	return searches, open, nil
}

func (s *Service) searchesAfter(order *registrypb.Release) (searches []*nodepb.PlaceSearch, _ error) {
	all, err := s.c.Ledger.State().RemainsSearches(order)
	if err != nil {
		return nil, err
	}

	for _, stored := range all {
		search := &nodepb.PlaceSearch{}
		if hidden, err := s.c.Keys.OpenHidden(stored.GetSealed()); err == nil { // without its key it clears no place
			if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal([]byte(hidden.Fields[sealedSearch]), search); err != nil {
				return nil, err
			}
		}
		searches = append(searches, search)
	}
	return searches, nil
}

// outcomesOf returns the newest outcome of each store and submission.
func outcomesOf(searches []*nodepb.PlaceSearch) map[string]string {
	known := map[string]string{}
	for _, search := range searches {
		for _, p := range slices.Concat(search.GetPlaces(), search.GetSubmissions()) {
			known[p.GetName()] = p.GetOutcome()
		}
	}
	return known
}

// isOpen reports whether a place is still to be searched. Any other outcome is final.
func isOpen(known map[string]string, name string) bool {
	return known[name] == "" || known[name] == found
}

// Search erases what an order of this centre takes from the data directory, searches that, and registers the result unless it is known.
// It reports whether nothing is left to do. For a purge, the caller has erased the stores that every centre has.
func (s *Service) Search(ctx context.Context, order *registrypb.Release) (done bool, _ error) {
	list := s.c.Leftovers.ListOf(order)
	if list == nil || s.c.Ledger.State().CentreOf(order.GetAuthority()) != s.c.Node.Centre {
		return true, nil
	}

	s.searching.Lock()
	defer s.searching.Unlock()
	earlier, err := s.searchesAfter(order)
	if err != nil {
		return false, err
	}
	if len(earlier) > 0 && earlier[0].GetCentre() != s.c.ServerID { // what stays on another machine cannot be searched from here
		return true, nil
	}

	changes, done, err := s.search(ctx, order, list, outcomesOf(earlier))
	if err != nil || len(changes.GetPlaces())+len(changes.GetSubmissions()) == 0 {
		return done, err
	}
	if err := s.register(ctx, order, len(earlier), changes); err != nil {
		return false, err
	}
	return done, nil
}

func (s *Service) register(ctx context.Context, order *registrypb.Release, number int, search *nodepb.PlaceSearch) error {
	search.Centre, search.AtMillis = s.c.ServerID, s.c.Ledger.Now().UnixMilli()
	text, err := protojson.Marshal(search)
	if err != nil {
		return err
	}
	sealed, err := s.c.Keys.SealHidden(s.c.Ledger.State(), keyring.Hidden{Fields: map[string]string{sealedSearch: string(text)}})
	if err != nil {
		return err
	}

	_, err = s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutRemainsSearch{PutRemainsSearch: &registrypb.RemainsSearch{
		Authority: s.c.Node.Centre, Repository: order.GetRepository(), ManifestSequence: order.GetManifestSequence(), Number: uint32(number), Sealed: sealed,
	}}})
	return err
}

// Job searches after each order until nothing is left to do. After a start it goes through all orders once, because the data directory
// may have been put back.
func (s *Service) Job() job.Job {
	w := &watcher{Service: s, seen: map[string]uint64{}}
	return job.Job{
		Name: "remains", Every: 5 * time.Second, Retry: job.Backoff{First: 5 * time.Second, Max: 5 * time.Minute},
		Failure: job.Warn("the search for what a disposal or purge has left is not finished"), Run: job.Plain(w.run),
	}
}

type watcher struct {
	*Service
	seen map[string]uint64 // the last order of each repository
	open []*registrypb.Release
}

func (w *watcher) run(ctx context.Context) (failed error) {
	state := w.c.Ledger.State()
	repositories, err := state.Repositories(w.c.Node.Centre)
	if err != nil {
		return err
	}
	for _, r := range repositories {
		orders, err := state.ReleasesAfter(r.GetId(), w.seen[r.GetId()])
		if err != nil {
			return err
		}
		for _, order := range orders {
			if w.seen[r.GetId()] = order.GetManifestSequence(); isPurge(order) || isDisposal(order) {
				w.open = append(w.open, order)
			}
		}
	}

	w.open = slices.DeleteFunc(w.open, func(order *registrypb.Release) bool {
		if w.awaitsErasure(order) {
			return false
		}
		done, err := w.Search(ctx, order)
		if !ledger.Waits(err) {
			failed = errors.Join(failed, err)
		}
		return done
	})
	return failed
}

// awaitsErasure reports a purge that this server has not confirmed. The job that erases it makes the first search.
func (w *watcher) awaitsErasure(order *registrypb.Release) bool {
	if !isPurge(order) {
		return false
	}
	all, err := w.c.Ledger.State().PurgeConfirmations(order.GetTerms().GetPurge().GetSeq())
	return err != nil || !slices.ContainsFunc(all, func(c *registrypb.ConfirmPurge) bool {
		return registry.ServerID(c.GetCode(), c.GetSerial()) == w.c.ServerID
	})
}

func isPurge(order *registrypb.Release) bool {
	return order.GetTerms().GetReason() == registrypb.OrderReason_ORDER_REASON_PURGE
}

func isDisposal(order *registrypb.Release) bool {
	return order.GetTerms().GetReason() == registrypb.OrderReason_ORDER_REASON_DISPOSAL
}
