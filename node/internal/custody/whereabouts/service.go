// Package whereabouts registers where the content of a disposal or purge was: on which machines and media, and in which copies that were
// given out. It evaluates that once, right after the order, and afterwards only appends what is discovered. Papers print the result.
//
// Confirmations are not its job: each centre signs its own deletion, and witnesses the destruction of a carrier. See docs/formats/whereabouts.md.
package whereabouts

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Centre       string
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Repositories *storage.Repositories
	Offsite      *offsite.Service
}

// Service is safe for concurrent use.
type Service struct {
	c        Config
	updating sync.Mutex // held during an evaluation and its registration
}

// New returns the service. Nothing runs before its job is started.
func New(c Config) *Service { return &Service{c: c} }

// sealedEntry is the sealed field of a search of copies, with an [entry] as JSON.
const sealedEntry = "copies"

// Of returns what is registered about an order. Until that has happened, as before the last member is upgraded, and wherever its key is
// missing, the result is a provisional evaluation.
func (s *Service) Of(ctx context.Context, order *registrypb.Release) (*Facts, error) {
	entries, _, err := s.read(order)
	if err != nil {
		return nil, err
	}
	if isEvaluated(entries) {
		return factsOf(entries), nil
	}

	missing, err := s.missing(ctx, order, entries)
	if err != nil {
		return nil, err
	}
	facts := factsOf(append(entries, missing...))
	facts.Provisional = true
	return facts, nil
}

// Update registers the evaluation of an order of this centre, or else what has been discovered since.
func (s *Service) Update(ctx context.Context, order *registrypb.Release) error {
	s.updating.Lock()
	defer s.updating.Unlock()

	entries, stored, err := s.read(order)
	if err != nil {
		return err
	}
	missing, err := s.missing(ctx, order, entries)
	if err != nil {
		return err
	}

	for i, e := range missing {
		if err := s.register(ctx, order, stored+i, e); err != nil {
			return err
		}
	}
	return nil
}

// read returns the entries of an order that this centre can open, and how many there are in all.
func (s *Service) read(order *registrypb.Release) (entries []entry, stored int, _ error) {
	all, err := s.c.Ledger.State().CopySearches(order)
	if err != nil {
		return nil, 0, err
	}

	for _, search := range all {
		hidden, err := s.c.Keys.OpenHidden(search.GetSealed())
		if err != nil { // its facts are found again, and appended under the present key
			continue
		}
		var e entry
		if err := json.Unmarshal([]byte(hidden.Fields[sealedEntry]), &e); err != nil {
			return nil, 0, fmt.Errorf("list %d of the copies of order %d in %s: %w", search.GetNumber(), order.GetManifestSequence(), order.GetRepository(), err)
		}
		entries = append(entries, e)
	}
	return entries, len(all), nil
}

// missing returns the entries that have to follow those of an order.
func (s *Service) missing(ctx context.Context, order *registrypb.Release, entries []entry) ([]entry, error) {
	found, err := s.discover(ctx, order)
	if err != nil {
		return nil, err
	}

	first := !isEvaluated(entries)
	if first {
		centres, err := s.evaluateCentres(order)
		if err != nil {
			return nil, err
		}
		found = slices.Concat(centres, found)
	}
	return split(factsOf(entries).unknown(found), s.c.Ledger.Now().UnixMilli(), first), nil
}

func (s *Service) register(ctx context.Context, order *registrypb.Release, number int, e entry) error {
	text, err := json.Marshal(e)
	if err != nil {
		return err
	}
	sealed, err := s.c.Keys.SealHidden(s.c.Ledger.State(), keyring.Hidden{Fields: map[string]string{sealedEntry: string(text)}})
	if err != nil {
		return err
	}

	outcome, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutRemainsSearch{PutRemainsSearch: &registrypb.RemainsSearch{
		Authority: s.c.Centre, Repository: order.GetRepository(), ManifestSequence: order.GetManifestSequence(), OfCopies: true,
		Number: uint32(number), Sealed: sealed,
	}}})
	if err == nil && outcome.GetExisting() { // this replica was behind, so the entry must be worked out again
		return fmt.Errorf("list %d of the copies of order %d in %s was registered meanwhile", number, order.GetManifestSequence(), order.GetRepository())
	}
	return err
}
