package scantext

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	// maxFileBytes bounds what is read of one file's pages: about 50,000 full ones.
	maxFileBytes = 128 << 20

	// Each job asks about one record after another, and about each of them many times.
	maxListings  = 8
	listingValid = time.Minute
)

// Backups is the text in a centre's repositories. It is safe for concurrent use.
type Backups struct {
	centre  string
	ledger  *ledger.Ledger
	repos   *storage.Repositories
	storage *storage.Service

	mu       sync.Mutex         // guards listings, held for an instant
	listings map[uint64]listing // by record
}

// listing is where the backups of a record have the pages of each file.
type listing struct {
	snapshots []string
	madeAt    time.Time
	files     map[string][]storedFile // by digest
}

type storedFile struct {
	repository string
	blobs      []repository.ID
}

// NewBackups returns those of a centre.
func NewBackups(centre string, l *ledger.Ledger, repos *storage.Repositories, s *storage.Service) *Backups {
	return &Backups{centre: centre, ledger: l, repos: repos, storage: s, listings: map[uint64]listing{}}
}

// Pages returns the pages of a record's file that can be read from its backups, or nil. Damage is no error.
func (b *Backups) Pages(ctx context.Context, rec *registrypb.Record, file string) (pages []render.Scan, _ error) {
	l, err := b.list(ctx, rec)
	if err != nil {
		return nil, fmt.Errorf("recognised text of record %s: %w", rec.GetNumber(), err)
	}

	for _, f := range l.files[file] {
		content, err := b.read(ctx, f)
		if isTransient(ctx, err) {
			return nil, fmt.Errorf("recognised text of record %s: %w", rec.GetNumber(), err)
		}
		pages = Merge(pages, decode(file, content))
	}
	return pages, nil
}

// isTransient reports whether an error says nothing about the text. Nobody waits for a holder that may have a sound copy of it: reading
// the pages again costs less than an item that is not found meanwhile.
func isTransient(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || chunkstore.Unreached(err) || errors.Is(err, rpc.ErrVolume) ||
		errors.Is(err, rpc.ErrRecovering) || errors.Is(err, registry.ErrClosed))
}

func (b *Backups) list(ctx context.Context, rec *registrypb.Record) (listing, error) {
	backups, err := b.ledger.State().TextBackups(rec.GetSeq())
	if err != nil || len(backups) == 0 {
		return listing{}, err
	}
	l := listing{madeAt: time.Now(), files: map[string][]storedFile{}}
	for _, m := range backups {
		l.snapshots = append(l.snapshots, m.GetSnapshot())
	}

	b.mu.Lock()
	known := b.listings[rec.GetSeq()]
	b.mu.Unlock()
	if slices.Equal(known.snapshots, l.snapshots) && time.Since(known.madeAt) < listingValid {
		return known, nil
	}

	for _, m := range backups {
		nodes, err := b.directory(ctx, m, rec)
		if isTransient(ctx, err) {
			return listing{}, err
		}
		for _, n := range nodes {
			l.files[n.Name] = append(l.files[n.Name], storedFile{m.GetRepository(), n.Content})
		}
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.listings) >= maxListings {
		clear(b.listings)
	}
	b.listings[rec.GetSeq()] = l
	return l, nil
}

// directory returns a record's files in one backup.
func (b *Backups) directory(ctx context.Context, m *registrypb.Manifest, rec *registrypb.Record) ([]repository.Node, error) {
	own, err := b.repos.Registered(ctx, m.GetRepository())
	if err != nil {
		return nil, err
	}
	snapshot, err := digest.Parse(m.GetSnapshot())
	if err != nil {
		return nil, err
	}

	dir, err := restore.Find(ctx, own.Repo, snapshot, snapshotpath.TextOf(rec))
	if err != nil || dir.Subtree == nil {
		return nil, err
	}
	tree, err := own.Repo.LoadTree(ctx, *dir.Subtree)
	if err != nil {
		return nil, err
	}
	return tree.Nodes, nil
}

// read returns the blobs of a file that can be read, and the errors of the others.
func (b *Backups) read(ctx context.Context, f storedFile) (content []byte, failed error) {
	own, err := b.repos.Registered(ctx, f.repository)
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(f.blobs) && len(content) < maxFileBytes && ctx.Err() == nil; i++ {
		blob, err := own.Repo.LoadBlob(ctx, repository.DataBlob, f.blobs[i], nil)
		if err == nil {
			content = append(content, blob...)
		}
		failed = errors.Join(failed, err)
	}
	return content, errors.Join(failed, ctx.Err())
}

// Ready reports whether text can be backed up: this centre has its repositories.
func (b *Backups) Ready() (bool, error) {
	recovering, err := b.repos.Recovering()
	return !recovering, err
}

func (b *Backups) command(m *registrypb.Manifest, records []uint64) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_PutTextBackup{
		PutTextBackup: &registrypb.PutTextBackup{Authority: b.centre, Manifest: m, Records: records},
	}}
}

// File is the pages of one file of a record.
type File struct {
	Record *registrypb.Record
	SHA256 string
	Pages  []render.Scan
}

// Save takes files of at most [registry.MaxTextRecords] records into one backup of their repository. It calls choose for them when no
// order can come in between any more.
func (b *Backups) Save(ctx context.Context, repositoryID string, choose func() ([]File, error)) error {
	return b.storage.Rewrite(ctx, repositoryID, func(w *storage.Rewriter) error {
		files, err := choose()
		if err != nil || len(files) == 0 {
			return err
		}

		var batch storage.Batch
		taken, dirs := map[string]bool{}, map[uint64]string{}
		for _, f := range files {
			path := filePath(f.Record, f.SHA256)
			if taken[path] { // several items have the file
				continue
			}
			taken[path], dirs[f.Record.GetSeq()] = true, snapshotpath.TextOf(f.Record)
			content := encode(f.SHA256, f.Pages)
			batch.Files = append(batch.Files, storage.File{Path: path, Content: io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content)))})
		}

		batch.Paths = slices.Sorted(maps.Values(dirs))
		return w.AppendDerived(ctx, batch, func(m *registrypb.Manifest) *registrypb.Command {
			return b.command(m, slices.Sorted(maps.Keys(dirs)))
		})
	})
}
