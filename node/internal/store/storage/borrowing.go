package storage

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// borrowingQuiet is for how long a holder that was named is not watched: who has lost a disk asks for a million files.
const borrowingQuiet = time.Hour

// CopyOf names what one centre holds of a repository.
type CopyOf struct{ Holder, Repository string }

// fetching is what is known here of what a holder has still to fetch.
type fetching struct {
	mu        sync.Mutex      // guards the rest; held while manifests are read
	confirmed uint64          // manifest of its receipt
	read      uint64          // last manifest whose files are in later
	later     map[string]bool // files that were added after its receipt
	named     time.Time
}

// Lend opens a file for a peer, and names a holder that asks for what it has confirmed to have. It is served all the same: a copy that is
// mended matters more, and must not wait for a quorum.
func (s *Service) Lend(ctx context.Context, repository, name string) (replication.Content, int64, error) {
	content, size, err := s.holdings.OpenContent(ctx, repository, name)
	if errors.Is(err, fs.ErrNotExist) && s.repos.owns(repository) && !s.Incomplete(repository) && !s.repos.DeclaredLost(repository, name) {
		s.disks.request(repository) // only the owner can register a loss
	}
	if err != nil || ctx.Err() != nil { // a stream that was given up may outlive the receipt
		return content, size, err
	}
	caller := rpc.CallerOf(ctx).Subject
	switch borrows, err := s.Borrows(CopyOf{caller.Code, repository}, caller.Serial, name); {
	case borrows:
		s.incidents.Raise(alarm.Holder, message.New("copy.requested_again"), message.New("copy.ask_holder", "centre", caller.Code, "repository", repository))
	case err != nil && !errors.Is(err, registry.ErrClosed):
		s.log.Warn("whether a holder should have a file is not known", "peer", caller.Code, "repository", repository, "err", err)
	}
	return content, size, nil
}

// Borrows reports whether a file is among those that the receipt of a holder, as it is enrolled now, vouches for.
func (s *Service) Borrows(c CopyOf, serial uint64, name string) (bool, error) {
	receipts, err := s.ledger.State().Receipts(c.Repository)
	i := slices.IndexFunc(receipts, func(x *registrypb.Receipt) bool { return x.GetHolder() == c.Holder && x.GetHolderSerial() == serial })
	if i < 0 {
		return false, err
	}
	history, err := s.ledger.State().LossHistory(c.Repository)
	if err != nil || slices.ContainsFunc(history, func(f *registrypb.LostFile) bool { return f.GetName() == name }) {
		return false, err // its receipt may have left the file out
	}
	known, _ := s.fetching.LoadOrStore(c, &fetching{later: map[string]bool{}})
	f := known.(*fetching)
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.named) < borrowingQuiet {
		return false, nil
	}
	if confirmed := receipts[i].GetManifestSequence(); confirmed != f.confirmed {
		f.confirmed, f.read, f.later = confirmed, confirmed, map[string]bool{}
	}
	// Holders fetch in order, so that an honest one costs one look at each manifest.
	for !f.later[name] {
		added, err := s.addedBy(c.Repository, f.read+1)
		if errors.Is(err, registry.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err != nil {
			return false, err
		}
		for _, file := range added {
			f.later[file.Name] = true
		}
		f.read++
	}
	if f.later[name] {
		return false, nil
	}
	// This replica may be behind that of the holder: only a manifest that names the file accuses.
	for sequence := f.confirmed; sequence > 0; sequence-- {
		added, err := s.addedBy(c.Repository, sequence)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		if slices.ContainsFunc(added, func(file manifest.File) bool { return file.Name == name }) {
			f.named = time.Now()
			return true, nil
		}
	}
	return false, nil
}

// addedBy returns the files that one backup has added, if its manifest is here.
func (s *Service) addedBy(repository string, sequence uint64) ([]manifest.File, error) {
	m, err := s.ledger.State().Manifest(repository, sequence)
	if err != nil {
		return nil, err
	}
	sum, err := digest.FromBytes(digest.SHA256, m.GetDigest())
	if err != nil {
		return nil, err
	}
	text, err := s.docs.Get(repository, sum)
	if err != nil {
		return nil, err
	}
	d, err := manifest.Parse(text)
	return d.Added, err
}
