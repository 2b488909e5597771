package item

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"

	xtlog "golang.org/x/mod/sumdb/tlog"

	"dengbei/registry/tlog"
)

// Tree is the RFC 6962 Merkle tree over the lines of a list. It keeps its inner nodes, so a proof takes logarithmic time.
type Tree struct {
	count int
	nodes storedHashes
}

// storedHashes are those of all complete subtrees, in the order of [xtlog.StoredHashIndex].
type storedHashes []tlog.Hash

// ReadHashes implements [xtlog.HashReader]. It never fails, so neither does what reads the tree through it.
func (s storedHashes) ReadHashes(indexes []int64) ([]tlog.Hash, error) {
	hashes := make([]tlog.Hash, len(indexes))
	for i, index := range indexes {
		hashes[i] = s[index]
	}
	return hashes, nil
}

func (t *Tree) add(line []byte) {
	added, _ := xtlog.StoredHashes(int64(t.count), line, &t.nodes)
	t.nodes = append(t.nodes, added...)
	t.count++
}

// Count returns the number of lines.
func (t *Tree) Count() int { return t.count }

// Root returns what is registered for the list.
func (t *Tree) Root() [32]byte { return root(t.count, t.hash()) }

func (t *Tree) hash() tlog.Hash {
	hash, _ := xtlog.TreeHash(int64(t.count), &t.nodes)
	return hash
}

// Prove returns the path from the line of an item, which must be in the list, to the root.
func (t *Tree) Prove(ordinal int) Path {
	hashes, _ := xtlog.ProveRecord(int64(t.count), int64(ordinal)-1, &t.nodes)
	return Path{Ordinal: ordinal, Count: t.count, Hash: t.hash(), Hashes: hashes}
}

// Path proves that a line is in a list.
type Path struct {
	Ordinal int         // of the line, from 1
	Count   int         // lines in the list
	Hash    tlog.Hash   // of the whole tree
	Hashes  []tlog.Hash // from the line's sibling up
}

// Root returns the root of the list that has line at this place, or an error matching [ErrMalformed] if the path is of another line.
func (p Path) Root(line []byte) ([32]byte, error) {
	if err := xtlog.CheckRecord(p.Hashes, int64(p.Count), p.Hash, int64(p.Ordinal)-1, xtlog.RecordHash(line)); err != nil {
		return [32]byte{}, fmt.Errorf("%w: the item is not number %d of the %d in its list", ErrMalformed, p.Ordinal, p.Count)
	}
	return root(p.Count, p.Hash), nil
}

// root binds the number of lines to the tree's hash. Without it, one path would hold for several places in lists of several lengths.
func root(count int, hash tlog.Hash) [32]byte {
	return sha256.Sum256([]byte("dengbei/item-list/v1\n" + strconv.Itoa(count) + "\n" + hex.EncodeToString(hash[:]) + "\n"))
}
