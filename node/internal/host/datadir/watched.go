package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"dengbei/node/durable"
	"dengbei/node/internal/host/incident"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// WatchedFile is a small JSON file whose damage changes what the node does, and therefore raises an alarm. It has the format of a
// progress file. Callers serialise their calls to Save.
type WatchedFile[T any] struct {
	Path      string
	Incidents *incident.Reporter
	Effect    *message.Message // tells the officers what holds after damage

	// Instead returns what takes the place of a damaged file: a value that opens nothing which the file may have closed.
	// If it is nil, the file is removed.
	Instead func() (T, error)
}

// Load returns the file's value, and the zero value if there is no file. After an error a damaged file is still there.
func (f WatchedFile[T]) Load() (T, error) {
	var value, none T
	_, err := jsonFile[T](f.Path).Load(&value)
	if !errors.Is(err, durable.ErrDamaged) {
		return value, err
	}

	ReportDamage(f.Incidents, f.Path, f.Effect) // not with err, which may quote the file
	if f.Instead == nil {
		return none, os.RemoveAll(f.Path)
	}

	if value, err = f.Instead(); err != nil {
		return none, err
	}
	return value, f.Save(value)
}

// Save replaces the file. On nil it survives power loss.
func (f WatchedFile[T]) Save(value T) error { return jsonFile[T](f.Path).Save(value) }

// ReportDamage raises the alarm about a damaged file of the data directory.
func ReportDamage(incidents *incident.Reporter, path string, effect *message.Message) {
	incidents.Raise(alarm.Failure, message.New("file.damaged", "path", path), effect)
}

// WarnOfBreakIn adds to the error about an unreadable key or credential when its remedy would do harm.
func WarnOfBreakIn(err error) error {
	if errors.Is(err, os.ErrPermission) {
		return err
	}
	return fmt.Errorf("%w; %w", err, message.New("key.break_in"))
}

// IsSound reports whether a JSON file is there and matches its checksum.
func IsSound(path string) bool {
	found, err := jsonFile[json.RawMessage](path).Load(new(json.RawMessage))
	return found && err == nil
}
