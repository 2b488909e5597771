// Package move keeps the old data directory from starting after a planned move to another machine. The directory is marked before it is
// copied, and the mark is then removed from the copy.
package move

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/status/message"
)

// mark tells the old directory from a copy. Host names, addresses and paths would not: a new machine often takes them over.
type mark struct {
	Inode uint64 `json:"inode"` // of the enrolment file, which nothing replaces in a marked directory

	Contents map[string]extent `json:"contents,omitempty"` // by name in the data directory; releases up to 0.6 wrote none
}

func markFile(cfg config.Config) durable.JSONFile[mark] {
	return durable.JSONFile[mark]{Path: datadir.Move.Path(cfg), Checksum: true}
}

func markOf(cfg config.Config) (mark, error) {
	var stat syscall.Stat_t
	if err := syscall.Stat(datadir.NetworkPath(cfg), &stat); err != nil {
		return mark{}, errors.Join(&fs.PathError{Op: "stat", Path: datadir.NetworkPath(cfg), Err: err}, cfg.CheckDataDir())
	}
	return mark{Inode: stat.Ino}, nil
}

// Check returns an error matching [ErrRefused] for a marked directory, even if the mark is damaged.
func Check(cfg config.Config) error {
	_, err := os.Lstat(datadir.Move.Path(cfg))
	switch {
	case err == nil:
		return message.New("move.marked", "path", cfg.DataDir).Bilingual(ErrRefused)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	}
	return err
}

// Begin durably marks the directory of a stopped node. A mark that is there stays, so a copy is still known as one.
func Begin(cfg config.Config) (err error) {
	if _, err := datadir.LoadNetwork(cfg); err != nil {
		return err
	}
	if errors.Is(Check(cfg), ErrRefused) {
		return nil
	}

	log, err := consensus.OpenOffline(datadir.Raft.Path(cfg)) // for its lock
	if err == nil {
		defer func() { err = errors.Join(err, log.Close()) }()
	} else if !errors.Is(err, fs.ErrNotExist) { // a node that never ran has no log
		return err
	}

	own, err := markOf(cfg)
	if err != nil {
		return err
	}
	if own.Contents, err = contentsOf(cfg); err != nil {
		return err
	}
	return markFile(cfg).Save(own)
}

// Finish lets a complete copy of a marked directory start.
func Finish(cfg config.Config) error {
	stored, copied, err := readMark(cfg)
	switch {
	case errors.Is(err, durable.ErrDamaged):
		return message.New("move.damaged", "path", datadir.Move.Path(cfg)).Bilingual(ErrRefused)
	case err != nil:
		return err
	case !copied:
		return message.New("move.original", "path", cfg.DataDir).Bilingual(ErrRefused)
	}

	if err := checkComplete(cfg, stored.Contents); err != nil {
		return err
	}
	return unmark(cfg)
}

// Cancel lets the old directory start again. Only the caller can know that no copy has run.
func Cancel(cfg config.Config) error {
	switch _, copied, err := readMark(cfg); {
	case err != nil && !errors.Is(err, durable.ErrDamaged):
		return err
	case copied:
		return message.New("move.copy", "path", cfg.DataDir).Bilingual(ErrRefused)
	}
	return unmark(cfg)
}

// readMark also reports whether the directory is a copy.
func readMark(cfg config.Config) (stored mark, copied bool, _ error) {
	if err := datadir.CheckFormat(cfg); err != nil {
		return stored, false, err
	}

	own, err := markOf(cfg)
	if err != nil {
		return stored, false, err
	}

	switch found, err := markFile(cfg).Load(&stored); {
	case err != nil:
		return stored, false, err
	case !found:
		return stored, false, message.New("move.unmarked", "path", cfg.DataDir).Bilingual(ErrRefused)
	}
	return stored, stored.Inode != own.Inode, nil
}

func unmark(cfg config.Config) error {
	if err := os.Remove(datadir.Move.Path(cfg)); err != nil {
		return err
	}
	return durable.SyncDir(cfg.DataDir)
}
