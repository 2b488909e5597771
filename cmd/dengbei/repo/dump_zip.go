package repo

import (
	"context"
	"io"

	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/cmd/dengbei/term"
	"dengbei/registry/intake"
)

// writeZip writes an archive that Windows can unpack, and says which files have other names for that.
func (r *commands) writeZip(ctx context.Context, repo *repository.Repository, tree repository.ID, prefix string, w io.Writer) ([]restore.Outcome, error) {
	var names intake.ZipNames
	missing, err := restore.WriteZipRenamed(ctx, repo, tree, prefix, w, func(name string, isDir bool) string {
		if isDir {
			return names.Folder(name)
		}
		return names.File(name)
	})

	for _, f := range names.Renamed() {
		r.Note("renamed: %s: %s", term.Safe(f.Registered), term.Safe(f.Path))
	}
	return missing, err
}
