package storedbag

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"dengbei/chunkstore/repository"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// Destroyed returns the paths in the bag of the files that were destroyed by order, with their items. The result is never nil.
func (b *RegisteredBag) Destroyed(ctx context.Context) (map[string]bool, error) {
	return b.Check.destroyed(ctx, b.tree)
}

// destroyed reads the destruction notes of a bag. They can be believed: the owner writes one only for a signed order.
func (c BagCheck) destroyed(ctx context.Context, bag *repository.Tree) (map[string]bool, error) {
	destroyed := map[string]bool{}
	for i := range bag.Nodes {
		node := &bag.Nodes[i]
		if node.Type != repository.TypeFile || !item.IsNote(node.Name) {
			continue
		}
		if node.SizeBytes > maxBagManifestBytes {
			return nil, fmt.Errorf("%s has %d bytes, at most %d: %w", node.Name, node.SizeBytes, maxBagManifestBytes, rpc.ErrLost)
		}
		var text bytes.Buffer
		if err := c.Dump(ctx, node, &text); err != nil {
			return nil, fmt.Errorf("%s: %w", node.Name, err)
		}
		paths, err := item.ParseNote(text.Bytes())
		if err != nil {
			return nil, fmt.Errorf("%s: %w: %w", node.Name, rpc.ErrLost, err)
		}
		for _, path := range paths {
			destroyed[path] = true
		}
	}
	return destroyed, nil
}

// FilesToDestroy returns the SHA-256, by path in the bag, of the files that go with some items of a list. ordinals is ascending, and gone
// says which items went before. A file stays if a kept item has it too, and so does a container, which cannot be cut.
func FilesToDestroy(items []*item.Item, ordinals []uint32, gone func(ordinal uint32) bool) map[string]string {
	sums, staying := map[string]string{}, []string(nil)
	for i, it := range items {
		if it.Accompanying || gone(uint32(i+1)) {
			continue
		}
		_, goes := slices.BinarySearch(ordinals, uint32(i+1))
		for _, f := range it.Files {
			if path := PayloadDir + intake.StoredPath(cmp.Or(f.Container, f.Path)); goes && f.Container == "" {
				sums[path] = f.SHA256
			} else {
				staying = append(staying, path)
			}
		}
	}

	for _, path := range staying {
		delete(sums, path)
	}
	return sums
}
