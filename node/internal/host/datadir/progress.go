package datadir

import (
	"errors"
	"log/slog"
	"os"

	"dengbei/node/config"
	"dengbei/node/durable"
)

func jsonFile[T any](path string) durable.JSONFile[T] {
	return durable.JSONFile[T]{Path: path, Newline: true, MakeDir: true, Checksum: true}
}

// LoadProgress reads how far a background job got, or what it found. A file that is missing or damaged is no error: the job starts again.
// What a job cannot find out again belongs in a [WatchedFile].
func LoadProgress[T any](cfg config.Config, log *slog.Logger, store Store, name string, into *T) error {
	file := jsonFile[T](store.File(cfg, name))
	_, err := file.Load(into)
	if errors.Is(err, durable.ErrDamaged) {
		log.Warn("a damaged progress file is removed, and its job starts again: check the disk", "file", file.Path, "err", err)
		_ = os.Remove(file.Path) // else the next save replaces it
		return nil
	}
	return err
}

// SaveProgress durably stores what [LoadProgress] reads.
func SaveProgress[T any](cfg config.Config, store Store, name string, progress T) error {
	return jsonFile[T](store.File(cfg, name)).Save(progress)
}
