package migration

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
)

// object is a JSON object whose members stay as they are, unless a step changes them.
type object map[string]json.RawMessage

// get decodes a member, and leaves into as it is if there is none.
func (o object) get(name string, into any) error {
	if o[name] == nil {
		return nil
	}
	if err := json.Unmarshal(o[name], into); err != nil {
		return fmt.Errorf("%w: %w", durable.ErrDamaged, err)
	}
	return nil
}

func (o object) set(name string, value any) (err error) {
	o[name], err = json.Marshal(value)
	return err
}

// editJSON replaces a file if it exists and edit changes it.
func editJSON(path string, edit func(object) (changed bool, err error)) error {
	file := durable.JSONFile[object]{Path: path, Newline: true, Checksum: true}
	var content object
	if found, err := file.Load(&content); err != nil || !found {
		return err
	}
	if changed, err := edit(content); err != nil || !changed {
		return err
	}
	return file.Save(content)
}

// dropSetupShares takes the key shares out of a set-up that release 0.2 has begun. That set-up then splits the keys again.
func dropSetupShares(_ config.Config, path string) error {
	return editJSON(path, func(setup object) (changed bool, _ error) {
		var officers []object
		if err := setup.get("officers", &officers); err != nil {
			return false, err
		}

		for _, o := range officers {
			changed = changed || o["share"] != nil
			delete(o, "share")
			delete(o, "collected")
		}
		if !changed {
			return false, nil
		}

		delete(setup, "escrowed")
		return true, setup.set("officers", officers)
	})
}

// dateGivenUpVolumes notes the volumes that releases up to 0.4 gave up as given up now, with any repository on them. Those releases kept
// only their IDs, and the papers of a deletion have to name each volume that may still have the content.
func dateGivenUpVolumes(_ config.Config, path string) error {
	return editJSON(path, func(volumes object) (changed bool, _ error) {
		var givenUp []string
		var dated []struct{ ID string }
		var abandoned []any
		if err := errors.Join(volumes.get("given_up", &givenUp), volumes.get("abandoned", &dated), volumes.get("abandoned", &abandoned)); err != nil {
			return false, err
		}

		for _, id := range givenUp {
			if !slices.Contains(dated, struct{ ID string }{id}) {
				abandoned = append(abandoned, map[string]any{"id": id, "name": id, "at": time.Now(), "unknown": true})
				changed = true
			}
		}
		if !changed {
			return false, nil
		}
		return true, volumes.set("abandoned", abandoned)
	})
}

func removeFile(_ config.Config, path string) error {
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}
