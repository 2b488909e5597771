package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

// repositoryFiles is the number of files at which a node begins its next repository.
const repositoryFiles = 25_000

// fill has the owner register so many packs. Its first backup after a start takes up all that lie in the repository, which is far
// quicker than a submission for each.
func fill(ctx context.Context, owner *network.Centre, packs int) error {
	for epoch := uint32(1); packs > 0; epoch, packs = epoch+1, packs-repositoryFiles {
		id := registry.RepositoryID(owner.Code, "standard", epoch)
		if err := register(ctx, owner, "first of "+id); err != nil {
			return err
		}

		if err := owner.End(); err != nil {
			return err
		}
		if err := writePacks(ctx, owner, id, min(packs, repositoryFiles)); err != nil {
			return err
		}
		if err := owner.Again(ctx); err != nil {
			return err
		}

		client, err := owner.Registrant.Client(ctx)
		if err != nil {
			return err
		}
		owner.Registrant.Redial(client)
		if err := register(ctx, owner, "last of "+id); err != nil {
			return err
		}
	}
	return nil
}

// register submits one record and waits for its number.
func register(ctx context.Context, owner *network.Centre, title string) error {
	p, err := owner.Registrant.Pack(title, map[string][]byte{"正文.txt": []byte(title)})
	if err != nil {
		return err
	}
	if _, err := owner.Registrant.Submit(ctx, p); err != nil {
		return err
	}

	return poll(ctx, 200*time.Millisecond, func() (bool, error) {
		s, err := owner.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: p.ID})
		return len(s.GetNumbers()) > 0, err
	})
}

// writePacks adds packs of one blob each to a repository of a stopped node.
func writePacks(ctx context.Context, owner *network.Centre, id string, packs int) error {
	password, errPassword := os.ReadFile(owner.Config.Path("keys", "repository-"+id+".password"))
	files, err := chunkstore.OpenOn(unsyncedDisk{}, owner.Config.Path("repositories", id))
	if err := errors.Join(errPassword, err); err != nil {
		return err
	}
	repo, err := repository.Open(ctx, packsOnly{files}, strings.TrimSpace(string(password)), repository.Options{})
	if err != nil {
		return err
	}

	session := repo.NewSession()
	for i := 0; i < packs && err == nil; i++ {
		if _, _, err = session.SaveBlob(ctx, repository.DataBlob, fmt.Append(nil, "pack ", i)); err == nil {
			err = session.Flush(ctx)
		}
	}
	return errors.Join(err, session.Close())
}

// packsOnly drops the index file that each flush writes. The owner indexes all packs at once.
type packsOnly struct{ *chunkstore.Files }

// Put stores nothing: packs are staged instead.
func (packsOnly) Put(_ context.Context, _ chunkstore.Name, r io.Reader) (int64, error) {
	return io.Copy(io.Discard, r)
}

// unsyncedDisk saves two syncs for each pack.
type unsyncedDisk struct{ chunkstore.LocalDisk }

// SyncDir does nothing.
func (unsyncedDisk) SyncDir(string) error { return nil }

// OpenFile implements [chunkstore.Disk].
func (d unsyncedDisk) OpenFile(path string, flag int, perm os.FileMode) (chunkstore.DiskFile, error) {
	f, err := d.LocalDisk.OpenFile(path, flag, perm)
	if err != nil {
		return nil, err
	}
	return unsyncedFile{f}, nil
}

type unsyncedFile struct{ chunkstore.DiskFile }

// Sync does nothing.
func (unsyncedFile) Sync() error { return nil }

// awaitReceipts waits until the holder has receipts for at least so many files, and returns their number.
func awaitReceipts(ctx context.Context, holder *network.Centre, want int) (files int, _ error) {
	err := poll(ctx, 2*time.Second, func() (bool, error) {
		list, err := holder.Operator.Backups.List(ctx, &nodepb.ListBackupsRequest{Registered: true})
		files = 0
		for _, r := range list.GetRepositories() {
			if r.GetSequence() > 1 { // the packs come with the second backup
				files += int(r.GetFiles())
			}
		}
		return files >= want, err
	})
	return files, err
}
