package loss

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"slices"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/registry/intake"
)

// view is the repository as its next manifest will list it.
type view struct {
	repo    *repository.Repository
	lost    map[string]bool // files of the set that no centre has
	renewed map[string]bool // files that no receipt so far vouches for, and packs whose index is such a file
}

// setFiles shows only the files of a set, so that no leftover of a backup makes a record seem whole.
type setFiles struct {
	repository.Files
	has func(name string) bool
}

func (f setFiles) List(ctx context.Context, kind chunkstore.Kind) iter.Seq2[chunkstore.Entry, error] {
	return func(yield func(chunkstore.Entry, error) bool) {
		for e, err := range f.Files.List(ctx, kind) {
			if (err != nil || f.has(e.Name.String())) && !yield(e, err) {
				return
			}
		}
	}
}

// repair indexes the packs that a lost index has named, and copies what damaged packs still yield. It adds the new files to the set.
func (r *round) repair(ctx context.Context) (view, error) {
	v := view{lost: map[string]bool{}, renewed: map[string]bool{}}
	for name := range r.declared {
		v.lost[name] = !slices.Contains(r.found, name)
	}
	for _, name := range r.missing {
		v.lost[name] = true
	}

	var err error
	v.repo, err = r.Repositories.OpenThrough(ctx, r.id, setFiles{r.store.Files, r.isUsable})
	if err != nil {
		return v, err
	}
	if r.changesFiles() {
		if err := r.salvage(ctx, v); err != nil {
			return v, err
		}
	}

	for name := range r.files {
		_, known := r.base.File(name)
		v.renewed[name] = v.renewed[name] || !known || slices.Contains(r.found, name)
	}
	return v, nil
}

func (r *round) salvage(ctx context.Context, v view) error {
	session := v.repo.NewSession()
	defer session.Close()
	if _, err := session.Adopt(ctx); err != nil {
		return err
	}

	var endangered []repository.Location
	for l := range v.repo.Blobs() {
		if v.lost[l.Pack.String()] && !r.declared[l.Pack.String()] {
			endangered = append(endangered, l)
		}
	}
	for _, l := range endangered {
		if _, ok := r.soundPlace(v, v.repo.Locate(l.Blob.Type, l.Blob.ID)); !ok {
			if err := copyBlob(ctx, v.repo, session, l); err != nil {
				return err
			}
		}
	}
	if err := session.Flush(ctx); err != nil {
		return err
	}
	if err := r.restoreDeclaration(ctx, v, session); err != nil {
		return err
	}

	for _, e := range session.Added() {
		if _, ok := r.files[e.Name.String()]; ok { // an adopted pack, which a copy without the new index cannot read
			v.renewed[e.Name.String()] = true
			continue
		}
		f, err := describe(ctx, r.store, e.Name.String())
		if err != nil {
			return fmt.Errorf("read back %s: %w", e.Name, err)
		}
		r.files[f.Name] = f
	}
	return nil
}

// restoreDeclaration stores bagit.txt again if its pack is lost. All records share that one blob, and would be lost with it.
func (r *round) restoreDeclaration(ctx context.Context, v view, session *repository.Session) error {
	tags := intake.TagFiles(nil, nil)
	text := tags[slices.IndexFunc(tags, func(f intake.TagFile) bool { return f.Name == "bagit.txt" })].Content

	places := v.repo.Locate(repository.DataBlob, repository.IDOf(digest.Of(text)))
	if slices.ContainsFunc(places, func(l repository.Location) bool { return !v.lost[l.Pack.String()] }) {
		return nil
	}
	if err := session.SaveBlobAgain(ctx, repository.DataBlob, text); err != nil {
		return err
	}
	return session.Flush(ctx)
}

// copyBlob stores a blob of a lost pack again, if what is left of that pack has it intact.
func copyBlob(ctx context.Context, repo *repository.Repository, session *repository.Session, l repository.Location) error {
	envelope := make([]byte, l.Blob.Length)
	err := repo.Files().ReadRange(ctx, l.Pack, int64(l.Blob.Offset), envelope)
	if ctx.Err() != nil || chunkstore.Unreached(err) {
		return errors.Join(ctx.Err(), err)
	}
	if err != nil {
		return nil
	}
	if _, err := repo.OpenEnvelope(slices.Clone(envelope), l.Blob); err != nil {
		return nil
	}
	return session.SaveEnvelope(ctx, l.Blob, envelope)
}

// soundPlace returns the name of a sound pack of the set among the places of a blob. It prefers one that holders have already.
func (r *round) soundPlace(v view, places []repository.Location) (pack string, ok bool) {
	for _, l := range places {
		name := l.Pack.String()
		if _, inSet := r.files[name]; inSet && !v.lost[name] && (!ok || !v.renewed[name]) {
			pack, ok = name, true
		}
	}
	return pack, ok
}

// isMissing reports whether an error of reading says that something is gone, and not that this machine cannot tell.
func isMissing(err error) bool {
	gone := []error{fs.ErrNotExist, io.ErrUnexpectedEOF, repository.ErrNoBlob, repository.ErrDamaged}
	return !chunkstore.Unreached(err) && slices.ContainsFunc(gone, func(e error) bool { return errors.Is(err, e) })
}
