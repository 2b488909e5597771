package certificate_test

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	xtlog "golang.org/x/mod/sumdb/tlog"

	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

// plainTree follows RFC 6962 section 2.1. It returns the hash of a tree and the audit path of one leaf.
func plainTree(leaves []tlog.Hash, index int) (tlog.Hash, []tlog.Hash) {
	if len(leaves) == 1 {
		return leaves[0], nil
	}

	k := 1 << (bits.Len(uint(len(leaves)-1)) - 1)
	left, inLeft := plainTree(leaves[:k], index)
	right, inRight := plainTree(leaves[k:], index-k)
	if index < k {
		return xtlog.NodeHash(left, right), append(inLeft, right)
	}
	return xtlog.NodeHash(left, right), append(inRight, left)
}

func TestItemTreeAgreesWithThePlainRecursion(t *testing.T) {
	random := rand.New(rand.NewPCG(6962, 1))
	counts := []int{255, 256, 257, 1023, 1024, 1025}
	for n := 1; n <= 70; n++ {
		counts = append(counts, n, 1+random.IntN(500))
	}

	for _, count := range counts {
		var lines []string
		var leaves []tlog.Hash
		for range count {
			line := fmt.Sprint(random.Uint64())
			lines, leaves = append(lines, line), append(leaves, xtlog.RecordHash([]byte(line)))
		}
		tree, err := item.Read(strings.NewReader(strings.Join(lines, "\n")), nil)
		if err != nil {
			t.Fatal(err)
		}

		for _, index := range []int{0, count / 2, random.IntN(count), random.IntN(count), count - 1} {
			got := tree.Prove(index + 1)
			hash, path := plainTree(leaves, index)
			if got.Count != count || got.Hash != hash || !slices.Equal(got.Hashes, path) {
				t.Fatalf("Prove(%d) of %d lines = %v; want hash %v and path %v", index+1, count, got, hash, path)
			}
			if root, err := got.Root([]byte(lines[index])); err != nil || root != tree.Root() {
				t.Fatalf("line %d of %d leads to %x, %v; want %x", index+1, count, root, err, tree.Root())
			}
		}
	}
}

func TestRootOfAnEmptyItemList(t *testing.T) {
	tree, err := item.Read(strings.NewReader(""), nil)
	if err != nil {
		t.Fatal(err)
	}
	const want = "cdcf5512368157e97dae8722fd6f9c2d477d30417d634a6b640045a029518265"
	if got := fmt.Sprintf("%x", tree.Root()); got != want {
		t.Errorf("Root() = %s; want %s", got, want)
	}
}
