package storage

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/status/message"
)

// maxDamaged bounds the list of one repository. Each round of the scrub finds the others again.
const maxDamaged = 256

// damage lists the files of this centre's repositories that were found damaged or missing, and have not been replaced. A power failure
// leaves a repository's previous list or its new one.
type damage struct {
	cfg       config.Config
	log       *slog.Logger
	incidents *incident.Reporter
	changes   atomic.Uint64 // of any list

	mu    sync.Mutex          // guards files, and is held while a list is read or written
	files map[string][]string // by repository, once it is read
}

type damageFile struct {
	Files []string `json:"files"`
}

func (d *damage) file(id string) datadir.WatchedFile[damageFile] {
	return datadir.WatchedFile[damageFile]{
		Path: datadir.DamagedFiles.File(d.cfg, id), Incidents: d.incidents, Effect: message.New("store.damage_unknown"),
	}
}

// load needs mu.
func (d *damage) load(id string) ([]string, error) {
	names, ok := d.files[id]
	if ok {
		return names, nil
	}

	stored, err := d.file(id).Load()
	if err != nil {
		return nil, err
	}
	d.files[id] = stored.Files
	return stored.Files, nil
}

// change only logs a failure, which must not fail the repair or the restore that has found something.
func (d *damage) change(id string, edit func([]string) []string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	before, err := d.load(id)
	after := edit(slices.Clone(before))
	if !slices.Equal(before, after) {
		d.files[id] = after
		d.changes.Add(1)
		err = d.file(id).Save(damageFile{after})
	}
	if err != nil {
		d.log.Warn("the list of damaged files may be outdated after a restart", "repository", id, "err", err)
	}
}

// count is of all lists that were read.
func (d *damage) count() (files int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, names := range d.files {
		files += len(names)
	}
	return files
}

// NoteDamaged remembers that files of one of this centre's repositories are damaged or missing.
func (k *Repositories) NoteDamaged(id string, found ...string) {
	if k.awaitsRecovery(id) {
		return // it has not come back yet
	}
	lost := k.lostFiles(id)

	added := false
	k.damage.change(id, func(names []string) []string {
		for _, name := range found {
			if len(names) < maxDamaged && !lost[name] && !slices.Contains(names, name) {
				k.damage.log.Warn("a file is damaged or missing", "repository", id, "file", name)
				names, added = append(names, name), true
				k.damageVersion.Add(1)
			}
		}
		return names
	})

	// Damage that is known already must not bring back an acknowledged alarm.
	if added {
		k.incidents.NoteUnrepaired(k.damage.count())
	}
}

// ForgetDamage drops the files that are sound again, or no longer belong to the repository.
func (k *Repositories) ForgetDamage(id string, settled func(name string) bool) {
	k.damage.change(id, func(names []string) []string { return slices.DeleteFunc(names, settled) })
}

func (k *Repositories) noteSound(id, name string) {
	k.ForgetDamage(id, func(other string) bool { return other == name })
}

// forgetUnregistered drops the files that an order has released. If the manifests cannot be read, they stay until the next round.
func (k *Repositories) forgetUnregistered(ctx context.Context, id string) {
	if damaged, err := k.Damaged(id); err != nil || !damaged {
		return
	}
	set, gap, err := k.RegisteredSet(ctx, id)
	if err != nil || gap != nil {
		return
	}

	k.ForgetDamage(id, func(name string) bool {
		_, registered := set.File(name)
		return !registered
	})
}

// Damaged reports whether one of this centre's repositories has known damage. It reads none of its files.
func (k *Repositories) Damaged(id string) (bool, error) {
	k.damage.mu.Lock()
	defer k.damage.mu.Unlock()
	names, err := k.damage.load(id)
	return len(names) > 0, err
}

// Unreachable reports whether the volume of one of this centre's repositories failed when it was last asked.
func (k *Repositories) Unreachable(id string) bool { return k.volumes.Faulty(k.volumes.VolumeOf(id)) }
