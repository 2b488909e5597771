package storage

import (
	"slices"
	"weak"
)

// keepOpen is how many repositories stay in memory while nobody uses them.
const keepOpen = 8

// opened holds the repositories in use, and those that were used last. One that is in use is never opened a second time, so its lock
// still makes one writer. The zero value is ready.
type opened struct {
	byID   map[string]weak.Pointer[Repository]
	recent []*Repository // the last used is last
}

func (o *opened) get(id string) *Repository {
	r := o.byID[id].Value()
	if r != nil {
		o.put(r)
	}
	return r
}

func (o *opened) put(r *Repository) {
	o.forget(r.ID)
	if o.byID == nil {
		o.byID = map[string]weak.Pointer[Repository]{}
	}
	o.byID[r.ID] = weak.Make(r)
	if o.recent = append(o.recent, r); len(o.recent) > keepOpen {
		o.recent = slices.Delete(o.recent, 0, 1)
	}
}

func (o *opened) forget(id string) {
	delete(o.byID, id)
	o.recent = slices.DeleteFunc(o.recent, func(r *Repository) bool { return r.ID == id })
}
