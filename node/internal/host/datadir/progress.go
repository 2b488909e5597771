package datadir

import (
	"errors"
	"log/slog"
	"os"

	"dengbei/node/config"
	"dengbei/node/durable"
)

func progressFile[T any](cfg config.Config, kind, name string) durable.JSONFile[T] {
	return durable.JSONFile[T]{Path: cfg.Path(kind, name+".json"), Newline: true, MakeDir: true, Checksum: true}
}

// LoadProgress reads how far a background job got. A file that is missing or damaged is no error: the job starts again.
func LoadProgress[T any](cfg config.Config, log *slog.Logger, kind, name string, into *T) error {
	file := progressFile[T](cfg, kind, name)
	_, err := file.Load(into)
	if errors.Is(err, durable.ErrDamaged) {
		log.Warn("a damaged progress file is removed, and its job starts again: check the disk", "file", file.Path, "err", err)
		_ = os.Remove(file.Path) // else the next save replaces it
		return nil
	}
	return err
}

// SaveProgress durably stores what [LoadProgress] reads.
func SaveProgress[T any](cfg config.Config, kind, name string, progress T) error {
	return progressFile[T](cfg, kind, name).Save(progress)
}
