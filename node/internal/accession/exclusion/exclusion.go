// Package exclusion keeps out what a centre has purged, refused, confirmed as classified or asked about. The registry has keyed digests of such
// an item's code and files, so neither a changed row nor a lost machine lets it in. docs/formats/exclusions.md has the format and the rules.
package exclusion

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Centre       string
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Repositories *storage.Repositories
	Catalogue    *catalogue.Catalogue
	Files        *filelist.Lists
	Lists        *itemlist.Lists
	Quarantine   *intake.Quarantine

	// ImportedItems returns the items that the files of imports still know of a purged record, and whether these are all.
	ImportedItems func(context.Context, *registrypb.Record) (_ []Tag, all bool, _ error)
}

// Service registers and finds the exclusions of a centre. It is safe for concurrent use.
type Service struct {
	c Config

	refusals refusals
	blocks   blocks
	revision atomic.Uint64

	catchingUp sync.Mutex // guards the rest
	purges     registry.Memo[[]uint64]
}

// New returns the service.
func New(c Config) *Service {
	return &Service{c: c, refusals: refusals{seen: map[digest.Digest]bool{}}}
}

// key is derived from a sealing key, and so comes back with a recovery and passes to a successor.
type key []byte

const sumBytes = 16

func keyOf(sealingSecret string) key {
	mac := hmac.New(sha256.New, []byte(sealingSecret))
	mac.Write([]byte("dengbei/exclusion/v1"))
	return mac.Sum(nil)
}

func (k key) sum(text []byte) []byte {
	mac := hmac.New(sha256.New, k)
	mac.Write(text)
	return mac.Sum(nil)[:sumBytes]
}

func (k key) name() []byte { return k.sum([]byte("name")) }

func (k key) digest(t Tag) []byte {
	return k.sum(binary.BigEndian.AppendUint64([]byte("tag "), uint64(t)))
}

func (k key) id(e *entry, part int) []byte {
	return k.sum(fmt.Appendf(nil, "id %d %s %d", e.note.GetReason(), e.subject, part))
}

// writingKey is the oldest that is not retired: the officers' shares are the likeliest to hold it.
func (s *Service) writingKey() (key, error) {
	current, err := s.c.Keys.Current(s.c.Ledger.State())
	if err != nil {
		return nil, err
	}
	return keyOf(current.Keys[len(current.Keys)-1].Secret()), nil
}

// entry is an exclusion before it is keyed.
type entry struct {
	subject string // with the reason, it gives the ID
	note    *registrypb.Exclusion
	tags    []Tag
}

// These keep a command well below [registry.MaxCommandBytes].
const (
	maxTagsInPart   = 4000
	maxCommandBytes = 128 << 10
)

// parts returns the exclusions of an entry. Part 0 comes last, so it stands for all of them.
func (k key) parts(e *entry) (parts []*registrypb.Exclusion) {
	tags := slices.Compact(slices.Sorted(slices.Values(e.tags)))
	for n := max(len(tags)-1, 0) / maxTagsInPart; n >= 0; n-- {
		var digests [][]byte
		for _, t := range tags[n*maxTagsInPart : min((n+1)*maxTagsInPart, len(tags))] {
			digests = append(digests, k.digest(t))
		}
		slices.SortFunc(digests, bytes.Compare) // the order of the tags would tell something of them

		parts = append(parts, &registrypb.Exclusion{
			Id: k.id(e, n), Digests: slices.Concat(digests...), Reason: e.note.GetReason(), Record: e.note.GetRecord(),
			Complete: e.note.GetComplete() && n == 0, File: e.note.GetFile(), Page: e.note.GetPage(),
		})
	}
	return parts
}

// register returns once this replica has the entries. It may be repeated.
func (s *Service) register(ctx context.Context, entries ...*entry) error {
	if len(entries) == 0 {
		return nil
	}
	k, err := s.writingKey()
	if err != nil {
		return err
	}

	if slices.ContainsFunc(entries, func(e *entry) bool { return !IsQuestion(e.note) }) {
		defer s.revision.Add(1)
	}

	var commands []*registrypb.ExcludeItems
	sizeBytes := maxCommandBytes
	for _, e := range entries {
		for _, part := range k.parts(e) {
			if sizeBytes >= maxCommandBytes {
				commands, sizeBytes = append(commands, &registrypb.ExcludeItems{Authority: s.c.Centre, Key: k.name()}), 0
			}
			last := commands[len(commands)-1]
			last.Items, sizeBytes = append(last.Items, part), sizeBytes+len(part.GetDigests())+4*sumBytes
		}
	}

	for _, c := range commands {
		if _, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ExcludeItems{ExcludeItems: c}}); err != nil {
			return fmt.Errorf("register items that are kept out: %w", err)
		}
	}
	return nil
}

// Item is one of an import that an officer is asked about, or has confirmed as classified.
type Item struct {
	Key    importplan.Key
	Reason registrypb.Exclusion_Reason
	Files  []digest.Digest

	File, Page uint32 // of the mark, from 1; 0 = not known
}

func (it Item) entry() *entry {
	return &entry{
		subject: "item " + it.Key.String(), note: &registrypb.Exclusion{Reason: it.Reason, File: it.File, Page: it.Page},
		tags: append(fileTags(it.Files), TagOf(it.Key)),
	}
}

// Exclude registers items. One that is registered for the same reason only gains the files that are new.
func (s *Service) Exclude(ctx context.Context, items ...Item) error {
	entries := make([]*entry, len(items))
	for i, it := range items {
		entries[i] = it.entry()
	}
	return s.register(ctx, entries...)
}

// View reads the exclusions under the keys that were in use when it was made.
type View struct {
	s       *Service
	keys    []key
	pending []*entry // of refusals and blocks, which the registry lacks

	// MissingKeys counts those that the centre lacks, as before it has taken over a closed centre. Their exclusions cannot be found.
	MissingKeys int
}

// View returns one for a plan, a record or a delivery.
func (s *Service) View() (*View, error) {
	// These come first, or one that is registered meanwhile would be missed.
	v := &View{s: s, pending: append(s.refusals.pending(), s.blocks.inForce(s.c.Ledger.State())...)}
	names, err := s.c.Ledger.State().ExclusionKeys(s.c.Centre)
	if err != nil || len(names) == 0 {
		return v, err
	}

	own := map[string]key{}
	for _, secret := range s.c.Keys.SealingSecrets() {
		k := keyOf(secret)
		own[string(k.name())] = k
	}

	for _, name := range names {
		if k := own[string(name)]; k != nil {
			v.keys = append(v.keys, k)
		} else {
			v.MissingKeys++
		}
	}
	return v, nil
}

func (v *View) isEmpty() bool { return len(v.keys)+len(v.pending) == 0 }

// registered returns the exclusion of an entry, or nil.
func (v *View) registered(e *entry) (*registrypb.Exclusion, error) {
	for _, k := range v.keys {
		x, err := v.s.c.Ledger.State().Exclusion(v.s.c.Centre, k.id(e, 0))
		if !errors.Is(err, registry.ErrNotFound) {
			return x, err
		}
	}
	return nil, nil
}

// Has reports whether an item was excluded for a reason.
func (v *View) Has(item importplan.Key, reason registrypb.Exclusion_Reason) (bool, error) {
	x, err := v.registered(Item{Key: item, Reason: reason}.entry())
	return x != nil, err
}

// maxWithTag bounds the exclusions that are read for one tag: a blank page may be in thousands.
const maxWithTag = 16

func (v *View) registeredWith(t Tag) (found []*registrypb.Exclusion, _ error) {
	for _, k := range v.keys {
		some, err := v.s.c.Ledger.State().ExclusionsWith(v.s.c.Centre, k.digest(t), maxWithTag)
		if err != nil {
			return nil, err
		}
		found = append(found, some...)
	}
	return found, nil
}

// with returns the exclusions that hold a tag back.
func (v *View) with(t Tag) ([]*registrypb.Exclusion, error) {
	found, err := v.registeredWith(t)
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, v.s.isHarmless)

	for _, e := range v.pending {
		if _, has := slices.BinarySearch(e.tags, t); has {
			found = append(found, e.note)
		}
	}
	return found, nil
}

// OfItem returns the exclusions that have an item's key. code is empty if it has none.
func (v *View) OfItem(item importplan.Key, code string) ([]*registrypb.Exclusion, error) {
	found, err := v.with(TagOf(item))
	if err != nil || code == "" || len(v.keys) == 0 {
		return found, err
	}

	byCode, err := v.with(tagOfDigest(filelist.CodeKey(code))) // as the catalogue had it for an earlier purge
	return Distinct(append(found, byCode...)), err
}

// Distinct removes repeated exclusions, and puts the gravest reasons first. That of an item precedes that of its record.
func Distinct(all []*registrypb.Exclusion) []*registrypb.Exclusion {
	order := func(a, b *registrypb.Exclusion) int {
		if a.GetReason() != b.GetReason() {
			return int(a.GetReason() - b.GetReason())
		}
		if isOfOneItem(a) != isOfOneItem(b) {
			return cmp.Compare(b.GetFile(), a.GetFile())
		}
		return bytes.Compare(a.GetId(), b.GetId())
	}
	slices.SortFunc(all, order)
	return slices.CompactFunc(all, func(a, b *registrypb.Exclusion) bool { return order(a, b) == 0 })
}

// IsQuestion reports an exclusion that one officer can clear. The others take two.
func IsQuestion(x *registrypb.Exclusion) bool {
	return x.GetReason() == registrypb.Exclusion_ROW_QUESTION || x.GetReason() == registrypb.Exclusion_FILE_QUESTION || IsRefusal(x)
}
