package item

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/bits"
	"strconv"

	xtlog "golang.org/x/mod/sumdb/tlog"

	"dengbei/registry/tlog"
)

// Tree is the RFC 6962 Merkle tree over the lines of a list.
type Tree struct{ leaves []tlog.Hash }

func (t *Tree) add(line []byte) { t.leaves = append(t.leaves, xtlog.RecordHash(line)) }

// Count returns the number of lines.
func (t *Tree) Count() int { return len(t.leaves) }

// Root returns what is registered for the list.
func (t *Tree) Root() [32]byte { return root(t.Count(), hashOf(t.leaves)) }

// Prove returns the path from the line of an item, which must be in the list, to the root.
func (t *Tree) Prove(ordinal int) Path {
	return Path{Ordinal: ordinal, Count: t.Count(), Hash: hashOf(t.leaves), Hashes: pathOf(t.leaves, ordinal-1)}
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

func hashOf(leaves []tlog.Hash) tlog.Hash {
	switch len(leaves) {
	case 0:
		return sha256.Sum256(nil)
	case 1:
		return leaves[0]
	}
	k := split(len(leaves))
	return xtlog.NodeHash(hashOf(leaves[:k]), hashOf(leaves[k:]))
}

func pathOf(leaves []tlog.Hash, index int) []tlog.Hash {
	if len(leaves) == 1 {
		return nil
	}
	k := split(len(leaves))
	if index < k {
		return append(pathOf(leaves[:k], index), hashOf(leaves[k:]))
	}
	return append(pathOf(leaves[k:], index-k), hashOf(leaves[:k]))
}

// split returns the largest power of two below n.
func split(n int) int { return 1 << (bits.Len(uint(n-1)) - 1) }
