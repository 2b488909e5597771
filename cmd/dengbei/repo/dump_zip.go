package repo

import (
	"context"
	"io"

	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/cmd/dengbei/term"
	"dengbei/registry/intake"
)

// zipWriter returns a writer that says which files have other names in the archive, and which names are awkward on Windows.
func (r *commands) zipWriter(safeNames bool) archiveWriter {
	names := intake.ZipNames{KeepAwkward: !safeNames, Distinct: true}
	var onWindows intake.ZipNames
	rename := func(name string, isDir bool) string {
		choose := (*intake.ZipNames).File
		if isDir {
			choose = (*intake.ZipNames).Folder
		}

		actual := choose(&names, name)
		if choose(&onWindows, actual) != actual {
			r.Note("warning: %s: Windows may refuse or confuse this name; --safe-names changes it", term.Safe(actual))
		}
		return actual
	}

	return func(ctx context.Context, repo *repository.Repository, tree repository.ID, prefix string, w io.Writer) ([]restore.Outcome, error) {
		missing, err := restore.WriteZipRenamed(ctx, repo, tree, prefix, w, rename)
		for _, f := range names.Renamed() {
			r.Note("renamed: %s: %s", term.Safe(f.Registered), term.Safe(f.Path))
		}
		return missing, err
	}
}
