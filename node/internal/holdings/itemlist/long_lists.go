package itemlist

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/store/storage"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A line counts only once the whole list has been hashed. The long lists that were used last stay in memory, so that work on one item
// costs the same in any record.

const (
	longListLines    = 1000     // a shorter list is read again at once
	maxLongListBytes = 48 << 20 // of all that stay
)

// checkedList is a list that has the registered root.
type checkedList struct {
	root      *registrypb.ItemRoot
	tree      *item.Tree
	lines     map[int][]byte // by ordinal
	sizeBytes int
}

// longLists are whole ones, the last used first.
type longLists struct {
	mu  sync.Mutex // guards all
	all []*checkedList
}

func (c *longLists) get(root *registrypb.ItemRoot) *checkedList {
	c.mu.Lock()
	defer c.mu.Unlock()

	at := slices.IndexFunc(c.all, func(list *checkedList) bool { return proto.Equal(list.root, root) })
	if at < 0 {
		return nil
	}
	list := c.all[at]
	c.all = slices.Insert(slices.Delete(c.all, at, at+1), 0, list)
	return list
}

func (c *longLists) put(list *checkedList) {
	c.mu.Lock()
	defer c.mu.Unlock()

	all, sizeBytes := []*checkedList{list}, list.sizeBytes
	for _, other := range c.all {
		if sizeBytes += other.sizeBytes; sizeBytes <= maxLongListBytes && other.root.GetRecord() != list.root.GetRecord() {
			all = append(all, other)
		}
	}
	c.all = all
}

func (c *longLists) forget(rec *registrypb.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = slices.DeleteFunc(c.all, func(list *checkedList) bool { return list.root.GetRecord() == rec.GetSeq() })
}

// readLines returns the list of a record with at least the lines at some ordinals, as far as it has them. Callers must not change it.
func (l *Lists) readLines(ctx context.Context, rec *registrypb.Record, ordinals []int) (*checkedList, error) {
	root, _ := l.ledger.State().ItemRootOf(rec.GetSeq()) // without one, reading says why
	readable := l.ledger.State().Keeps(l.cfg.Centre, rec) && storage.NotDestroyed(rec) == nil
	if known := l.long.get(root); known != nil && readable {
		return known, nil
	}

	wanted := slices.Sorted(slices.Values(ordinals))
	list := &checkedList{lines: map[int][]byte{}}
	var err error
	list.root, list.tree, err = l.read(ctx, rec, func(ordinal int, line []byte) error {
		_, isWanted := slices.BinarySearch(wanted, ordinal)
		if list.sizeBytes += len(line); isWanted || list.sizeBytes <= maxLongListBytes {
			list.lines[ordinal] = bytes.Clone(line)
		}
		return nil
	})
	if err == nil && len(list.lines) >= longListLines && list.sizeBytes <= maxLongListBytes {
		l.long.put(list)
	}
	return list, err
}
