package storage

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"

	"dengbei/chunkstore"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// Readable is [Repositories.Registered] for reading records, and also opens a repository whose files are still coming back: what is missing of it is
// fetched when it is read, before its turn. The password has to be here.
func (k *Repositories) Readable(ctx context.Context, id string) (*Repository, error) {
	own, err := k.Registered(ctx, id)
	if !errors.Is(err, rpc.ErrRecovering) {
		return own, err
	}
	if _, err := os.Stat(k.RecoveringMark(id)); err != nil {
		return nil, fmt.Errorf("%w: its password comes back with `dengbei recover`: %w", message.New("about.repository", "repository", id), rpc.ErrRecovering)
	}
	return k.openEarly(ctx, id)
}

// openEarly opens a repository that is being recovered. Unlike [Repositories.load] it holds no lock while it waits for holders.
func (k *Repositories) openEarly(ctx context.Context, id string) (*Repository, error) {
	k.mu.Lock()
	own := k.early.get(id)
	k.mu.Unlock()
	if own != nil {
		if current, err := k.isCurrent(own); current || err != nil {
			return own, err
		}
	}

	if _, err := k.createFiles(id); err != nil {
		return nil, message.New("about.repository", "repository", id).Wrap(err)
	}
	own, err := k.openRegistered(ctx, id, "", true)
	if errors.Is(err, rpc.ErrLost) { // a carrier may bring it
		return nil, fmt.Errorf("%w: %w: %v", message.New("about.repository", "repository", id), rpc.ErrRecovering, err)
	}
	if err != nil {
		return nil, err
	}

	k.mu.Lock()
	defer k.mu.Unlock()
	k.early.put(own)
	return own, nil
}

// isCurrent reports whether opening a repository again would find no further manifest or index. It asks no holder: the recovery does that.
func (k *Repositories) isCurrent(own *Repository) (bool, error) {
	if slices.ContainsFunc(own.lostIndexes, func(name chunkstore.Name) bool { _, err := own.Files.Stat(name); return err == nil }) {
		return false, nil
	}
	if !own.gap {
		return k.isNewest(own)
	}
	chain, err := k.ledger.State().ManifestChain(own.ID, math.MaxUint64)
	if err != nil {
		return false, err
	}

	tip := string(tipBytes(own.set))
	next := slices.IndexFunc(chain, func(m *registrypb.Manifest) bool { return string(m.GetParent()) == tip })
	if next < 0 {
		return false, nil
	}
	return !k.HasManifest(chain[next]), nil
}

// snapshotsNeeding returns the snapshots whose blobs may be named only in some missing index files, and would be taken for lost. A fire
// in the middle of a transfer leaves a holder the newest manifest without its index.
func (k *Repositories) snapshotsNeeding(ctx context.Context, id string, indexes []chunkstore.Name) (snapshots map[string]bool, _ error) {
	if len(indexes) == 0 {
		return nil, nil
	}
	chain, err := k.ledger.State().ManifestChain(id, math.MaxUint64)
	if err != nil {
		return nil, err
	}

	// A backup needs no later index, unless a rewrite or a loss has replaced the earlier ones.
	snapshots, indexes = map[string]bool{}, slices.Clone(indexes)
	for i := len(chain) - 1; i >= 0 && len(chain[i].GetDisposal()) == 0; i-- {
		snapshots["snapshots/"+chain[i].GetSnapshot()] = true
		text, err := k.Document(ctx, id, chain[i].GetDigest())
		if err != nil {
			continue // it is behind the gap
		}
		doc, err := manifest.Parse(text)
		if err != nil || chain[i].GetSnapshot() == "" {
			break
		}

		for _, f := range doc.Added {
			indexes = slices.DeleteFunc(indexes, func(name chunkstore.Name) bool { return name.String() == f.Name })
		}
		if len(indexes) == 0 {
			return snapshots, nil
		}
	}
	return nil, fmt.Errorf("an index is not back yet: %w", rpc.ErrRecovering)
}
