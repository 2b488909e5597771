package storedbag

import (
	"bytes"
	"context"
	"fmt"

	"dengbei/chunkstore/repository"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

// Destroyed returns the paths in the bag of the files that were destroyed by order, with their items. The result is never nil.
func (b *RegisteredBag) Destroyed(ctx context.Context) (map[string]bool, error) {
	return b.Check.destroyed(ctx, b.tree)
}

// destroyed reads the destruction notes of a bag. They can be believed: only a signed order points a record to a snapshot that has one.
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
