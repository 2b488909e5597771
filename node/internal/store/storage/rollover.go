package storage

import (
	"errors"

	"dengbei/registry"
)

// maxFiles ends a repository of small submissions, whose cost is in its number of files rather than its size: each manifest's root
// takes a hash for every file. A backup adds at least four.
const maxFiles = 25_000

const firstEpoch = 1

// currentEpoch returns the epoch of the repository that takes the next snapshot of a class. It may not exist yet. k.mu is held.
func (k *Repositories) currentEpoch(class string) (uint32, error) {
	for epoch := max(k.epochs[class], firstEpoch); ; epoch++ {
		done, err := k.finished(class, epoch)
		if err != nil {
			return 0, err
		}
		if !done {
			return epoch, nil
		}
		k.epochs[class] = epoch + 1
	}
}

// finished reports whether a repository takes no more snapshots: it is closed, retired or full, or has a successor. The last keeps a repository
// finished after a disposal has made it smaller.
func (k *Repositories) finished(class string, epoch uint32) (bool, error) {
	id, state := registry.RepositoryID(k.cfg.Centre, class, epoch), k.ledger.State()
	if why, err := k.Closed(id); why != "" || err != nil {
		return why != "", err
	}
	if _, err := state.Repository(registry.RepositoryID(k.cfg.Centre, class, epoch+1)); !errors.Is(err, registry.ErrNotFound) {
		return err == nil, err
	}
	if retired, err := k.retired(id); retired || err != nil {
		return retired, err
	}
	head, err := state.Head(id)
	if errors.Is(err, registry.ErrNotFound) {
		return false, nil
	}
	limit := k.cfg.RepositoryBytes
	return head.GetFiles() >= maxFiles || limit > 0 && head.GetSizeBytes() >= uint64(limit), err
}
