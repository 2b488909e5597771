package loss

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/registry/registrypb"
)

// exhaustion is the last salvage of a withheld file, which has found nothing more.
type exhaustion struct {
	head  digest.Digest   // the newest manifest then
	known map[uint64]bool // positions of the lost records that had their directories, and so have got all that it had of them
}

// isWithheld reports whether a file stays lost when it turns up, because it may have destroyed content.
func (r *round) isWithheld(name string) bool {
	_, inSet := r.files[name]
	return r.withheld[name] && (inSet && r.declared[name] || !r.isKnown(name))
}

// isExhausted reports whether a withheld file has given all that the repository, as it is now, needs of it.
func (r *round) isExhausted(name string) bool {
	return r.isWithheld(name) && r.exhausted[name].head == digestOf(r.head)
}

// findReturned notes the withheld files that are here and sound, however they came.
func (r *round) findReturned(ctx context.Context) error {
	r.found = slices.DeleteFunc(r.found, r.isWithheld)

	for _, name := range slices.Sorted(maps.Keys(r.withheld)) {
		if !r.isWithheld(name) {
			continue
		}
		if _, ok, err := (filestore.RepairingStore{Store: r.store}).Has(ctx, name); err != nil || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		} else if ok {
			r.returned = append(r.returned, name)
		}
	}
	return nil
}

// mayGain reports whether the returned files may have blobs that the repository needs.
func (r *round) mayGain() bool {
	return slices.ContainsFunc(r.returned, func(name string) bool { return r.changesFiles() || !r.isExhausted(name) })
}

// isUsable reports whether the repository is read with a file.
func (r *round) isUsable(name string) bool {
	_, inSet := r.files[name]
	_, returned := slices.BinarySearch(r.returned, name)
	return inSet && !returned
}

// salvageReturned copies what the kept records need out of the returned files, and adds the copies to the set.
func (r *round) salvageReturned(ctx context.Context) error {
	if !r.mayGain() {
		return nil
	}
	names, err := r.Repositories.SalvageOthers(ctx, r.id, r.store.Files, r.base, func(n chunkstore.Name) bool { return r.isUsable(n.String()) })
	if err != nil {
		return err
	}

	for _, name := range names {
		if r.files[name.String()], err = describe(ctx, r.store, name.String()); err != nil {
			return err
		}
	}
	return nil
}

// noteExhausted is called when the returned files have given nothing more.
func (r *round) noteExhausted() {
	if !r.mayGain() {
		return
	}
	x := exhaustion{head: digestOf(r.head), known: map[uint64]bool{}}
	for _, v := range r.verdicts {
		if v.known {
			x.known[v.record.GetSeq()] = true
		}
	}
	for _, name := range r.returned {
		r.exhausted[name] = x
	}
}

// spentFiles returns the returned files that may go. A pack stays until a holder has what it gave, and while a record that is not given
// up has lost its directories: they may come with the next carrier, and lead to more of it.
func (r *round) spentFiles() (spent []string, _ error) {
	lost, errLost := r.lostRecords()
	uncopied, err := r.Storage.Uncopied(r.repository, r.head.GetSequence())
	if err := errors.Join(errLost, err); err != nil {
		return nil, err
	}

	for _, name := range r.returned {
		mayNeed := func(rec *registrypb.Record) bool {
			return rec.GetGivenUpAtMillis() == 0 && !r.exhausted[name].known[rec.GetSeq()]
		}
		switch {
		case strings.HasPrefix(name, "index/"):
			spent = append(spent, name)
		case slices.ContainsFunc(lost, mayNeed):
		case len(uncopied) > 0:
			r.unasked = true
		default:
			spent = append(spent, name)
		}
	}
	return spent, nil
}

// dropReturned deletes the returned files that are spent, in a round that has registered no file.
func (r *round) dropReturned(ctx context.Context) error {
	if len(r.returned) == 0 {
		return nil
	}
	r.noteExhausted()
	surplus, err := r.spentFiles()
	if err != nil || len(surplus) == 0 {
		return err
	}

	return r.Storage.Exclusive(ctx, r.id, func(func(*registrypb.Command) error) error {
		if err := r.requireSameHead(); err != nil {
			return err
		}
		for _, text := range surplus {
			name, err := chunkstore.ParseName(text)
			if err != nil {
				return err
			}
			if err := volumes.IgnoreLock(r.store.Files.Erase(ctx, name)); err != nil {
				return err
			}
		}
		return nil
	})
}
