package repo

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"dengbei/chunkstore/browse"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
)

func (r *commands) dumpCommand() *cobra.Command {
	var sel selection
	var archive, target string
	var safeNames bool
	cmd := &cobra.Command{
		Use:   "dump SNAPSHOT[:FOLDER] FILE|DIR",
		Short: "write a file, or a directory as an archive, to standard output",
		Long: `Write the content of a file in a snapshot to standard output, or to --target. A directory comes as an archive, tar or zip; / is all of
the snapshot. Paths in the archive begin at the snapshot's root, or at FOLDER.

What the repository lacks is left out of an archive and named, and the exit status is 3.`,
		Args: cobra.ExactArgs(2),
		RunE: r.run(func(cmd *cobra.Command, args []string) (err error) {
			write := restore.WriteTar
			switch {
			case archive == "zip":
				write = r.zipWriter(safeNames)
			case archive != "tar":
				return term.Usagef("--archive %q: want tar or zip", archive)
			case safeNames:
				return term.Usagef("--safe-names needs --archive zip")
			}
			if target == "" && term.IsTerminal(r.Out) {
				return term.Usagef("standard output is a terminal: redirect it, or give --target FILE")
			}
			repo, err := r.opener.open(cmd.Context(), reading, repository.Options{})
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, repo.close()) }()
			top, err := sel.one(cmd.Context(), repo.Repository, args[0])
			if err != nil {
				return err
			}
			found, err := browse.At(cmd.Context(), repo.Repository, top.Snapshot, top.Path+"/"+args[1])
			if err != nil {
				return err
			}
			if target == "" {
				return r.dump(cmd, repo, top, found, write, r.Out)
			}
			return writeWhole(target, func(w io.Writer) error { return r.dump(cmd, repo, top, found, write, w) })
		}),
	}
	f := cmd.Flags()
	f.StringVarP(&archive, "archive", "a", "tar", "`format` of archives: tar or zip")
	f.StringVarP(&target, "target", "t", "", "write to this `file`, which appears when it is whole")
	f.BoolVar(&safeNames, "safe-names", false, "in a ZIP file, change the names that Windows may refuse or confuse")
	sel.flags(cmd)
	return cmd
}

// archiveWriter writes a tree with its paths below prefix, and returns what it had to leave out.
type archiveWriter = func(ctx context.Context, repo *repository.Repository, tree repository.ID, prefix string, w io.Writer) ([]restore.Outcome, error)

// dump writes what was found. top is where paths in an archive begin.
func (r *commands) dump(cmd *cobra.Command, repo *opened, top, found *browse.Found, write archiveWriter, w io.Writer) error {
	if found.Tree.IsZero() {
		return restore.Dump(cmd.Context(), repo.Repository, found.Node, w)
	}
	prefix, err := filepath.Rel(top.Path, found.Path)
	if err != nil {
		return err
	}
	missing, err := write(cmd.Context(), repo.Repository, found.Tree, filepath.Join("/", prefix), w)
	for _, m := range missing {
		r.Note("missing: %s: %s", term.Safe(m.Path), term.Safe(m.Err.Error()))
	}
	if errors.Is(err, restore.ErrIncomplete) {
		return incomplete{err}
	}
	if err == nil {
		err = unlessWhole(top.Snapshot)
	}
	return err
}

// writeWhole makes a file that has its name only once write has succeeded, or left out what is [incomplete], and it is
// durable. What is there and is no file, such as /dev/null or a pipe, is written to.
func writeWhole(name string, write func(io.Writer) error) error {
	if st, err := os.Stat(name); err == nil && !st.Mode().IsRegular() {
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(write(f), f.Close())
	}
	var leftOut error
	err := durable.ExportStream(name, 0o600, true, func(w io.Writer) error {
		err := write(w)
		if errors.As(err, new(incomplete)) {
			leftOut, err = err, nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return leftOut
}
