package itemlist

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

// Holder is one of the items that share a file.
type Holder struct {
	Ordinal                 int
	First, Last             int          // its pages in a file that has those of all holders, from 1; 0 if it states none
	Leaves                  typed.Leaves // of that file
	Restricted, TradeSecret bool
}

func holderOf(ordinal int, it *item.Item) Holder {
	h := Holder{Ordinal: ordinal, Restricted: it.Restricted, TradeSecret: it.TradeSecret}
	for _, e := range it.Metadata {
		if e.Name == item.SharedPagesElement { // the last counts, since an import adds its own behind the catalogue's
			h.First, h.Last = parsePages(e.Value)
		} else if e.Name == LeavesElement {
			h.Leaves, _ = typed.ParseLeaves(e.Value)
		}
	}
	return h
}

// HolderOf returns a row of a delivery as a holder of its files.
func HolderOf(ordinal int, row *delivery.Item) Holder {
	return holderOf(ordinal, newItem(row.Fields(), delivery.Fields{}, row.Metadata))
}

// SharedPages reports whether an entry states that it shares its files, and how many of their pages are its own; 0 if that is not known.
func (e *Entry) SharedPages() (own int, isShared bool) {
	if h := holderOf(e.ID.Ordinal, e.Item); h.Last != 0 {
		return h.Last - h.First + 1, true
	}
	return 0, slices.ContainsFunc(e.Item.Metadata, func(x item.Element) bool { return x.Name == item.SharedPagesElement })
}

func parsePages(text string) (first, last int) {
	from, to, _ := strings.Cut(text, "-")
	first, errFirst := strconv.Atoi(from)
	last, errLast := strconv.Atoi(to)
	if errFirst != nil || errLast != nil || first < 1 || last < first {
		return 0, 0
	}
	return first, last
}

// StricterThan reports a label that closes the item to somebody who may see the other.
func (h Holder) StricterThan(other Holder) bool {
	return h.TradeSecret && !other.TradeSecret || h.Restricted && !other.Restricted
}

// Holders are the items that have a file or a page, in the order of their list.
type Holders []Holder

// Find returns the holder with an ordinal.
func (all Holders) Find(ordinal int) (Holder, bool) {
	i, ok := slices.BinarySearchFunc(all, ordinal, func(h Holder, ordinal int) int { return h.Ordinal - ordinal })
	if !ok {
		return Holder{}, false
	}
	return all[i], true
}

// Pages returns the number of pages of a file in which the holders' ranges count, or 0 if one of them states none.
func (all Holders) Pages() (pages int) {
	after := 0
	for _, h := range all {
		if h.Last == 0 {
			return 0
		}
		pages, after = max(pages, h.Last), max(after, h.Leaves.After)
	}
	return pages + after
}

// On returns those whose range has a page.
func (all Holders) On(page int) Holders {
	return slices.DeleteFunc(slices.Clone(all), func(h Holder) bool { return page < h.First || page > h.Last })
}

// Sharing has the files that several items of a record have, by [item.File.FullPath]. It must not be changed.
type Sharing map[string]Holders

// Others returns the ordinals of the items with which an item shares a file, in order.
func (s Sharing) Others(ordinal int) (others []int) {
	for _, holders := range s {
		if _, ok := holders.Find(ordinal); !ok {
			continue
		}
		for _, h := range holders {
			if h.Ordinal != ordinal && !h.IsReplacedElsewhere() {
				others = append(others, h.Ordinal)
			}
		}
	}
	slices.Sort(others)
	return slices.Compact(others)
}

// MayLeave is the rule for giving out files: they leave with an item only if that is allowed for each other item that has one of them.
// refusal says why it is not.
func (s Sharing) MayLeave(id item.ID, files []item.File, refusal func(other item.ID, h Holder) error) error {
	for _, f := range files {
		for _, h := range s[f.FullPath()] {
			if h.Ordinal == id.Ordinal {
				continue
			}
			other := item.ID{Record: id.Record, Ordinal: h.Ordinal}
			if why := refusal(other, h); why != nil {
				return message.New("shared.file", "item", id.String(), "other", other.String()).Wrap(why)
			}
		}
	}
	return nil
}

// Sharing returns the shared files of a record.
func (l *Lists) Sharing(ctx context.Context, rec *registrypb.Record) (Sharing, error) {
	root, _ := l.ledger.State().ItemRootOf(rec.GetSeq()) // without one, reading says why
	now, _ := l.ledger.State().RecordBySeq(rec.GetSeq())
	version := listVersion{string(root.GetRoot()), recordinfo.LastCorrection(l.ledger.State(), l.keys, now)}
	if shared, ok := l.sharing.get(version); ok {
		return shared, nil
	}

	// A correction changes no file and no range of pages, so a record that shares none is not read again for it.
	uncorrected := l.withoutCorrections(version, now)
	if shared, ok := l.sharing.get(uncorrected); ok && len(shared) == 0 {
		return shared, nil
	}

	shared, first, replaced := Sharing{}, map[string]Holder{}, replacedPages{}
	err := l.Each(ctx, rec, func(id item.ID, it *item.Item) error {
		h := holderOf(id.Ordinal, it)
		replaced.note(it)
		for _, f := range it.Files {
			path := f.FullPath()
			switch earlier, seen := first[path]; {
			case !seen:
				first[path] = h
			case shared[path] == nil && earlier != h:
				shared[path] = Holders{earlier, h}
			case shared[path] != nil && shared[path][len(shared[path])-1] != h:
				shared[path] = append(shared[path], h)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	replaced.addTo(shared, first)
	if len(shared) == 0 {
		version = uncorrected
	}
	l.sharing.put(version, shared)
	return shared, nil
}

// withoutCorrections returns the version that a list would have without its record's own corrections.
func (l *Lists) withoutCorrections(version listVersion, rec *registrypb.Record) listVersion {
	if rec.GetCorrections() != 0 {
		rec = proto.CloneOf(rec)
		rec.Corrections = 0
		version.corrections = recordinfo.LastCorrection(l.ledger.State(), l.keys, rec)
	}
	return version
}

// listCache keeps what follows from the lists that were used last, which is asked for again with each page and each item.
type listCache[T any] struct {
	mu     sync.Mutex // guards byRoot
	byRoot map[listVersion]T
}

// listVersion changes whenever the items of a record may have.
type listVersion struct {
	root        string
	corrections uint64
}

const maxCachedLists = 32

func (c *listCache[T]) get(version listVersion) (T, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, ok := c.byRoot[version]
	return v, ok && version.root != ""
}

func (c *listCache[T]) put(version listVersion, v T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byRoot == nil || len(c.byRoot) >= maxCachedLists {
		c.byRoot = map[listVersion]T{}
	}
	c.byRoot[version] = v
}
