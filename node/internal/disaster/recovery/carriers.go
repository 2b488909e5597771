package recovery

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/network/offsite"
	"dengbei/replication/carrier"
	"dengbei/replication/manifest"
)

// RestoreKeys takes the first step of a recovery. [Service.Begin] needs no secret after it, and so no shares after a restart.
func (s *Service) RestoreKeys(secret identity.Secret) error {
	s.recoverMu.Lock()
	defer s.recoverMu.Unlock()
	return NewSession(s, nil, Unobserved).Keys(&secret)
}

// BringCarrier is [RecoveryServer.Bring] for a carrier on this machine. It passes over files that are damaged there, and over a repository
// that is not coming back.
func (s *Service) BringCarrier(ctx context.Context, o *carrier.Opened) error {
	s.recoverMu.Lock()
	defer s.recoverMu.Unlock()
	if coming, err := s.isComingBack(o.Carrier.Repository); !coming {
		return err
	}

	files, _ := o.Contents() // Lacks finds what could not be listed
	for _, f := range files {
		if err := cmp.Or(s.bringFile(ctx, o, f), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) isComingBack(repository string) (bool, error) {
	_, err := os.Stat(s.repos.RecoveringMark(repository))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// bringFile fails only for a fault of this machine.
func (s *Service) bringFile(ctx context.Context, o *carrier.Opened, f carrier.Content) error {
	if f.Check() != nil {
		return nil
	}
	in, err := s.incoming(ctx, o.Carrier.Repository, f.File)
	if in == nil {
		return err
	}
	defer in.Close()

	from, err := o.Read(f)
	if err != nil {
		return in.Discard()
	}
	defer from.Close()
	for buf := make([]byte, min(f.SizeBytes, 512<<10)); in.Offset() < f.SizeBytes; {
		n, err := io.ReadFull(from, buf[:min(int64(len(buf)), f.SizeBytes-in.Offset())])
		if err != nil {
			return in.Discard()
		}
		if _, err := in.Write(buf[:n]); err != nil {
			return err
		}
	}

	if err := in.Commit(ctx); !errors.Is(err, digest.ErrMismatch) {
		return err
	}
	return nil
}

// Lacks reports whether a registered file of the repositories that are coming back is not here. It asks nobody, and marks nothing as lost.
func (s *Service) Lacks(ctx context.Context) (bool, error) {
	repositories, err := s.ledger.State().Repositories(s.cfg.Centre)
	for _, r := range repositories {
		if lacks, err := s.lacksOf(ctx, r.GetId()); lacks || err != nil {
			return lacks, err
		}
	}
	return false, err
}

func (s *Service) lacksOf(ctx context.Context, repository string) (bool, error) {
	if coming, err := s.isComingBack(repository); !coming {
		return false, err
	}
	chain, err := s.ledger.State().ManifestChain(repository, math.MaxUint64)
	if err != nil {
		return false, err
	}

	docs := make([]manifest.Document, len(chain))
	for i, m := range chain {
		d, err := digest.FromBytes(digest.SHA256, m.GetDigest())
		if err != nil {
			return false, err
		}
		text, err := s.docs.Get(repository, d)
		if err != nil {
			return true, nil
		}
		if docs[i], err = manifest.Parse(text); err != nil {
			return false, err
		}
	}
	set, err := manifest.Apply(manifest.Set{}, docs...)
	if err != nil {
		return false, err
	}

	store, err := s.holdings.Store(repository, true)
	if err != nil {
		return false, err
	}
	files := slices.DeleteFunc(slices.Collect(set.Files()), func(f manifest.File) bool {
		return offsite.Everywhere(f.Name) || s.repos.DeclaredLost(repository, f.Name)
	})
	files, err = absent(ctx, store, files)
	return len(files) > 0, err
}
