package recovery

import (
	"context"
	"errors"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/node/nodepb"
	"dengbei/replication/manifest"
)

// returnedFiles decides what carriers bring into repositories that are back: their registered files, what they have lost, and
// released files that may have the blobs of lost ones.
type returnedFiles struct {
	*Service
	released map[string]map[chunkstore.Name]bool // by repository; nil for one that is whole
	sought   map[string]map[string]bool          // by repository
	brought  []string                            // repositories that took a released file
}

func newReturnedFiles(s *Service) *returnedFiles {
	return &returnedFiles{Service: s, released: map[string]map[chunkstore.Name]bool{}, sought: map[string]map[string]bool{}}
}

// wants reports whether a repository with this set takes a file.
func (o *returnedFiles) wants(ctx context.Context, x *nodepb.BroughtFile, set manifest.Set) (bool, error) {
	id := x.GetRepository()
	if _, registered := set.File(x.GetName()); registered && !o.repos.DeclaredLost(id, x.GetName()) {
		return true, nil
	}
	if err := o.load(ctx, id, set); err != nil {
		return false, err
	}

	if name, err := chunkstore.ParseName(x.GetName()); err == nil && o.released[id][name] {
		if name.Kind != chunkstore.Index && !slices.Contains(o.brought, id) {
			o.brought = append(o.brought, id)
		}
		return name.Kind != chunkstore.Index, nil
	}

	sought := o.sought[id][x.GetName()]
	if sought && strings.HasPrefix(x.GetName(), "documents/") {
		delete(o.sought, id) // a lost manifest names further files
	}
	return sought, nil
}

func (o *returnedFiles) load(ctx context.Context, id string, set manifest.Set) (err error) {
	if _, known := o.sought[id]; !known {
		if o.sought[id], err = o.loss.Sought(id); err != nil {
			return err
		}
	}
	if _, known := o.released[id]; known {
		return nil
	}

	o.released[id] = nil
	closed, err := o.repos.Closed(id)
	if err != nil || closed == "" {
		return err
	}
	o.released[id], err = o.repos.DeletedNames(ctx, id, set)
	return err
}

// finish takes what is needed out of the released files and deletes them, and has the lost ones registered as found.
func (o *returnedFiles) finish(ctx context.Context) (err error) {
	for _, id := range o.brought {
		err = errors.Join(err, o.salvage(ctx, id))
	}
	o.repos.NoteReturned()
	return err
}
