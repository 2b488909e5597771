package logstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"runtime/debug"
	"slices"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"
)

// withoutPanic runs f, which reads bbolt's pages. bbolt trusts them, and panics or faults at a damaged one.
func withoutPanic(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("a page is damaged (%.200v): %w", p, ErrDamaged)
		}
	}()
	return f()
}

// checkPages checks the page tree and the free list of a bbolt file without mapping their pages. bbolt crashes the process at a damaged
// page, and would overwrite entries if the free list named theirs.
func checkPages(path string, wait time.Duration) error {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() == 0 { // bbolt makes an empty one anew
		return err
	}
	return withoutPanic(func() error {
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: wait})
		if _, system := errors.AsType[syscall.Errno](err); system || errors.Is(err, bbolterrors.ErrTimeout) {
			return err
		}
		if err != nil {
			return fmt.Errorf("%w: %w", err, ErrDamaged)
		}
		defer db.Close()
		return db.View(func(tx *bbolt.Tx) error {
			if tx.Size() > info.Size() {
				return fmt.Errorf("it has %d of %d bytes: %w", info.Size(), tx.Size(), ErrDamaged)
			}
			size := int64(db.Info().PageSize)
			t := pageTree{file: f, pageBytes: size, seen: make([]bool, tx.Size()/size)}
			if err := t.check(uint64(tx.Cursor().Bucket().Root()), nil, nil, true); err != nil {
				return err
			}
			return t.checkFreeList(uint64(tx.ID()))
		})
	})
}

// bbolt's file format, version 2, in the machine's byte order:
//
//	page:           id (8) · flags (2) · elements (2) · further pages (4) · elements · keys and values
//	branch element: offset of the key from the element (4) · its bytes (4) · child page (8)
//	leaf element:   flags (4) · offset of the key (4) · its bytes (4) · bytes of the value (4)
//	meta page: header · 32 bytes · the free list's page (8), all ones if none is stored · pages (8) · transaction (8)
//	free list: header · page numbers (8 each); if the header counts 0xFFFF, the first is their count
//
// The value of a bucket is its root page (8) and a counter (8). If the root is 0, the bucket's only page follows.
const (
	pageHeaderBytes, elementBytes = 16, 16
	branchPage, leafPage          = 1, 2
	bucketHeaderBytes             = 16
	bucketElement                 = 1
	freeListPage                  = 0x10
	metaPages                     = 2
	metaFreeList, metaTransaction = 48, 64
)

type pageTree struct {
	file      io.ReaderAt
	pageBytes int64
	seen      []bool // by page
}

// check checks the pages below one, whose keys must ascend within [from, below); nil is no bound. In raft-boltdb the top tree has
// buckets only, and no other tree has any.
func (t *pageTree) check(id uint64, from, below []byte, top bool) error {
	page, err := t.read(id)
	if err != nil {
		return err
	}
	return t.checkPage(page, id, from, below, top)
}

// checkPage panics at an offset outside the page.
func (t *pageTree) checkPage(page []byte, id uint64, from, below []byte, top bool) (err error) {
	order := binary.NativeEndian
	kind, count := order.Uint16(page[8:]), int(order.Uint16(page[10:]))
	if order.Uint64(page) != id || kind != leafPage && (kind != branchPage || count == 0) {
		return fmt.Errorf("page %d has a wrong header: %w", id, ErrDamaged)
	}
	element := func(i int) []byte { return page[pageHeaderBytes+i*elementBytes:] }
	keys := make([][]byte, count+1)
	keys[count] = below
	for i := range count {
		e, at := element(i), 0
		if kind == leafPage {
			at = 4
		}
		keys[i] = e[order.Uint32(e[at:]):][:order.Uint32(e[at+4:])]
	}
	for i, key := range keys[:count] {
		if len(key) == 0 || bytes.Compare(key, from) < 0 || keys[i+1] != nil && bytes.Compare(key, keys[i+1]) >= 0 {
			return fmt.Errorf("the keys of page %d are out of order: %w", id, ErrDamaged)
		}
		if e := element(i); kind == branchPage {
			err = t.check(order.Uint64(e[8:]), key, keys[i+1], top)
		} else {
			switch value := slices.Clip(e[order.Uint32(e[4:]):][len(key):][:order.Uint32(e[12:])]); {
			case (order.Uint32(e)&bucketElement != 0) != top:
				err = fmt.Errorf("page %d mixes buckets and values: %w", id, ErrDamaged)
			case top && order.Uint64(value) == 0:
				err = t.checkPage(value[bucketHeaderBytes:], 0, nil, nil, false)
			case top:
				err = t.check(order.Uint64(value[:bucketHeaderBytes]), nil, nil, false)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkFreeList checks that the free list of a transaction names no page that is in use, or twice. It comes after the tree.
func (t *pageTree) checkFreeList(transaction uint64) error {
	order, meta := binary.NativeEndian, make([]byte, metaTransaction+8)
	for i := range uint64(metaPages) { // they are written in turn, but a copy has the newer one first
		if _, err := t.file.ReadAt(meta, int64((transaction+i)%metaPages)*t.pageBytes); err != nil {
			return err
		}
		if order.Uint64(meta[metaTransaction:]) == transaction {
			break
		}
	}
	id := order.Uint64(meta[metaFreeList:])
	if id == math.MaxUint64 {
		return nil
	}
	page, err := t.read(id)
	if err != nil {
		return err
	}
	if order.Uint64(page) != id || order.Uint16(page[8:]) != freeListPage {
		return fmt.Errorf("page %d has a wrong header: %w", id, ErrDamaged)
	}
	count, list := uint64(order.Uint16(page[10:])), page[pageHeaderBytes:]
	if count == math.MaxUint16 {
		count, list = order.Uint64(list), list[8:]
	}
	for i := range count {
		free := order.Uint64(list[8*i:])
		if free < metaPages || free >= uint64(len(t.seen)) || t.seen[free] {
			return fmt.Errorf("the free list names page %d, which is not free: %w", free, ErrDamaged)
		}
		t.seen[free] = true
	}
	return nil
}

// read returns a page with its further pages. Each may be read once.
func (t *pageTree) read(id uint64) ([]byte, error) {
	var page []byte
	for next, last := id, id; next <= last; next++ {
		if next >= uint64(len(t.seen)) || t.seen[next] {
			return nil, fmt.Errorf("page %d is beyond the end, or used twice: %w", next, ErrDamaged)
		}
		t.seen[next] = true
		page = append(page, make([]byte, t.pageBytes)...)
		if _, err := t.file.ReadAt(page[int64(len(page))-t.pageBytes:], int64(next)*t.pageBytes); err != nil {
			return nil, err
		}
		last = id + uint64(binary.NativeEndian.Uint32(page[12:]))
	}
	return slices.Clip(page), nil
}
