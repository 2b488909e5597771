package offsite

import (
	"context"
	"math"
	"slices"
	"strings"

	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

func (l *loading) readLosses(set manifest.Set) error {
	state := l.service.ledger.State()
	chain, err := state.ManifestChain(l.repository, math.MaxUint64)
	if err != nil {
		return err
	}

	l.set, l.chain = set, map[uint64]bool{}
	for _, m := range chain {
		l.chain[m.GetSequence()], l.newest = true, m.GetSequence()
	}
	l.history, err = state.LossHistory(l.repository)
	return err
}

// toWrite is [loading.brought] after losses. A skipped manifest brings nothing, since the one that skips it adds its files. A lost file
// that is back comes last with the manifest that says so: carriers that were written meanwhile lack it.
func (l *loading) toWrite(ctx context.Context, sequence uint64) ([]manifest.File, error) {
	if !l.chain[sequence] {
		return nil, nil
	}

	files, err := l.brought(ctx, sequence)
	for _, lost := range l.history {
		if f, ok := l.set.File(lost.GetName()); ok && err == nil && lost.GetFoundSequence() == sequence {
			files = append(files, f)
		}
	}
	return files, err
}

// leavesOut reports whether a file is lost, or is written with another manifest than this one.
func (l *loading) leavesOut(name string, sequence uint64) bool {
	i, ok := slices.BinarySearchFunc(l.history, name, func(f *registrypb.LostFile, name string) int { return strings.Compare(f.GetName(), name) })
	return ok && l.history[i].GetFoundSequence() != sequence
}
