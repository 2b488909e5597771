package ingest

import (
	"context"
	"io"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
)

// itemLists makes the item lists of the records of a submission that go into a snapshot. One that cannot be made holds up nothing: it is
// made later, from the repository.
func (d *Pipeline) itemLists(ctx context.Context, spool *itemlist.Spool, a *Accepted, bags []storage.Bag) []storage.File {
	stored := map[string]bool{}
	for _, b := range bags {
		stored[b.Path] = true
	}
	var files []storage.File
	for i := range a.Sub.Records {
		if !stored[snapshotpath.Bag(a.ID, i)] {
			continue
		}
		rec := a.Sub.Records[i]
		if sealed, isRegistered := a.sealed[i]; isRegistered { // its items keep their numbers
			sealed.SetRules(&rec)
		}

		open := func(path string) (io.ReadCloser, error) { return d.quarantine.Open(a.ID, i, path) }
		f, err := spool.Add(ctx, snapshotpath.ItemList(a.ID.Bytes(), i), d.originOf(a.Sub), &rec, open)
		if err != nil {
			d.log.Warn("the items of a record are listed later", "submission", a.ID.Hex(), "err", err)
			continue
		}
		files = append(files, f)
	}
	return files
}
