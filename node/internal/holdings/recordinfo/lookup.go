// Package recordinfo reads what several services state about one record or submission: its sealed fields, phase, standing, names and
// contents. It decides what a caller may know of them, and changes nothing.
package recordinfo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Config is what a [Reader] works with.
type Config struct {
	Node         config.Config
	Keys         *keyring.Keys
	Accounts     *account.Store
	Ledger       *ledger.Ledger
	Repositories *storage.Repositories
	Quarantine   *intake.Quarantine
	Items        Items

	// Delivered visits the items of a submission in the quarantine, or none if its inspection does not let them be read.
	Delivered func(ctx context.Context, id digest.Digest, visit func(record int, it *item.Item)) error

	// RecordsOfFonds asks the item index at which positions records may have items of some fonds.
	RecordsOfFonds func(ctx context.Context, numbers []string) (func(seq uint64) bool, error)
}

// Items reads the item list of a record. A visit that needs no more items returns [io/fs.SkipAll].
type Items interface {
	Each(ctx context.Context, rec *registrypb.Record, visit func(item.ID, *item.Item) error) error
	EachRegistered(ctx context.Context, rec *registrypb.Record, visit func(item.ID, *item.Item) error) error

	// ClosedByInheritance returns nil if no item has a stricter label or opinion from its volume than it was registered with.
	ClosedByInheritance(ctx context.Context, rec *registrypb.Record) (func(ordinal int) bool, error)
}

// Reader looks records up for callers. It is safe for concurrent use.
type Reader struct {
	c Config

	mu    sync.Mutex // guards kinds, held for an instant
	kinds map[digest.Digest][]itemKind
}

// New returns the reader.
func New(c Config) *Reader { return &Reader{c: c} }

// RecordsOf returns what was registered of a submission: by the centre, or else by the first other one.
func RecordsOf(state *registry.State, centre string, id digest.Digest) ([]*registrypb.Record, error) {
	codes, err := state.AuthoritiesOf(id.Bytes())
	if err != nil {
		return nil, err
	}
	if len(codes) == 0 {
		return nil, message.New("about.submission", "id", id.Hex()).Wrap(registry.ErrNotFound)
	}
	if !slices.Contains(codes, centre) {
		centre = codes[0]
	}
	return state.RecordsBySubmission(centre, id.Bytes())
}

// FindRecord returns the record of a number, or the first of a submission ID.
func (s *Reader) FindRecord(ctx context.Context, req *nodepb.ShowRecordRequest) (*registrypb.Record, error) {
	if err := s.c.Ledger.Await(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	rec, err := s.lookUp(req.GetNumber())
	if err != nil {
		return nil, err
	}
	if !MayKnowOf(ctx, rec) {
		return nil, message.New("about.record", "record", req.GetNumber()).Wrap(rpc.ErrNotFound)
	}
	if !s.RecordWithin(ctx, rec) {
		return nil, fmt.Errorf("record %s is outside the limits of this account: %w", req.GetNumber(), rpc.ErrDenied)
	}
	if rpc.CallerOf(ctx).Subject.Has(identity.Registrant) { // officers have to find the records whose blocks were lost
		if err := s.c.Ledger.CheckRecord(s.c.Node.Centre, rec); err != nil {
			return nil, err
		}
	}
	return rec, nil
}

// MayKnowOf keeps a unit to the records that it keeps.
func MayKnowOf(ctx context.Context, rec *registrypb.Record) bool {
	caller := rpc.CallerOf(ctx).Subject
	return !caller.Has(identity.Registrant) || registry.CurrentUnit(rec) == call.RegistrantOf(caller)
}

// lookUp returns a record by its number, or the first one of a submission.
func (s *Reader) lookUp(number string) (*registrypb.Record, error) {
	state := s.c.Ledger.State()
	rec, err := state.RecordByNumber(number)
	id, parseErr := digest.Parse(number)
	if !errors.Is(err, registry.ErrNumber) || parseErr != nil {
		return rec, err
	}
	records, err := RecordsOf(state, s.c.Node.Centre, id)
	if err != nil {
		return nil, err
	}
	return records[0], nil
}

// LastCorrection is [LastCorrection] at this centre.
func (s *Reader) LastCorrection(rec *registrypb.Record) uint64 {
	return LastCorrection(s.c.Ledger.State(), s.c.Keys, rec)
}

// Keeps reports whether this centre is responsible for a record.
func (s *Reader) Keeps(rec *registrypb.Record) bool {
	return s.c.Ledger.State().Keeps(s.c.Node.Centre, rec)
}

// Opener returns what opens the hidden fields of a record for a caller: this node's keys for its own people, for those of
// the centres above the record's, and for the registrant itself; nothing for others, who learn what their own centre
// could tell them.
func (s *Reader) Opener(caller identity.Subject, rec *registrypb.Record) *keyring.Keys {
	own := caller.Has(identity.Registrant) && registry.CurrentUnit(rec) == call.RegistrantOf(caller)
	if own || MayKnow(s.c.Ledger.State().Divisions(), caller, s.c.Node.Centre, rec.GetAuthority()) {
		return s.c.Keys
	}
	return nil
}

// MayKnow reports whether a caller is an officer who may know what the node of a centre can open of an authority's records.
func MayKnow(divisions *registry.DivisionTable, caller identity.Subject, centre, authority string) bool {
	return !caller.Has(identity.Registrant) && (caller.Code == centre || divisions.Reads(caller.Code, authority))
}

// AnswersFor returns the authority that speaks for the records of a code: its own, or the one that took its division over once its centre was removed.
func (s *Reader) AnswersFor(code string) (string, error) {
	code = s.c.Ledger.State().CentreOf(code)
	now, err := s.c.Ledger.State().Divisions().Current(code)
	if err != nil || now.Code == code || code == s.c.Node.Centre {
		return code, nil //nolint:nilerr // of a code that nobody knows it is nobody else
	}
	removed, err := s.c.Ledger.State().Removed(code)
	if err != nil || !removed {
		return code, err
	}
	return now.Code, nil
}

// TitleOf returns what this node may know of a record's title and totals.
func TitleOf(k *keyring.Keys, rec *registrypb.Record) (title string, files, sizeBytes uint64) {
	title = rec.GetContent().GetTitle()
	hidden, err := k.OpenHidden(rec.GetContent().GetSealed())
	if err != nil {
		return title, 0, 0
	}
	return hidden.Title()
}
