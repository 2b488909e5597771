package scantext

import (
	"maps"
	"slices"

	"dengbei/node/internal/store/snapshotpath"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

func filePath(rec *registrypb.Record, file string) string {
	return snapshotpath.TextOf(rec) + "/" + file
}

// mayBeBackedUp keeps paths that never existed out of a plan. Beside a lost snapshot they would leave its paper open.
func mayBeBackedUp(state *registry.State, rec *registrypb.Record) bool {
	backups, err := state.TextBackups(rec.GetSeq())
	return len(backups) > 0 || err != nil
}

// RecordPaths returns what has to leave the snapshots with a record. The answer holds only while its repository has no other writer.
func RecordPaths(state *registry.State, rec *registrypb.Record) []string {
	if !mayBeBackedUp(state, rec) {
		return nil
	}
	return []string{snapshotpath.TextOf(rec)}
}

// FilePaths is [RecordPaths] for some of a record's files.
func FilePaths(state *registry.State, rec *registrypb.Record, files []string) (paths []string) {
	if !mayBeBackedUp(state, rec) {
		return nil
	}
	for _, file := range files {
		paths = append(paths, filePath(rec, file))
	}
	return paths
}

// Unneeded finds the files whose text goes when items of a record are destroyed. The zero value is ready.
type Unneeded struct {
	needed map[string]bool // by digest
}

// Add notes an item of the record.
func (u *Unneeded) Add(it *item.Item, destroyed bool) {
	if u.needed == nil {
		u.needed = map[string]bool{}
	}
	for _, f := range it.Files {
		u.needed[f.SHA256] = u.needed[f.SHA256] || !destroyed && !it.Accompanying
	}
}

// Files returns the digests of the files that no remaining item has, in order.
func (u *Unneeded) Files() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(u.needed)), func(file string) bool { return u.needed[file] || file == "" })
}
