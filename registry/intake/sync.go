package intake

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"golang.org/x/sync/errgroup"

	"dengbei/node/durable"
)

// settleBytes is how much arrives between two times that something is written down. A crash of the node has at most about twice as
// much sent again: some minutes at 1 Mbit/s.
const settleBytes = 8 << 20

// maxSingleSyncs is how many files and folders are synced one by one. For more, one sync of the file system costs less, though it also
// waits for what others have written.
const maxSingleSyncs = 16

// due counts what arrives, and reports whether it is time for settleLater. in.mu is held.
func (in *Incoming) due(sizeBytes int64) bool {
	in.unsettled += sizeBytes
	return in.unsettled >= in.q.settle && !in.settling
}

// settleLater has what has arrived synced, written down and read back in the background, so that neither the work at the end nor what a
// crash costs grows with the submission. in.mu is held.
func (in *Incoming) settleLater() { in.settleLaterAnd(func() {}) }

// settleLaterAnd is [Incoming.settleLater] for the beginnings of files too, which readBegun reads back once they are synced.
func (in *Incoming) settleLaterAnd(readBegun func(), begun ...arrival) {
	in.unsettled, in.settling = 0, true
	in.syncs.Go(func() {
		if err := in.settle(begun...); err != nil {
			in.failLater(err)
			return
		}
		readBegun()
		in.readBackEarly()
		in.mu.Lock()
		defer in.mu.Unlock()
		in.settling = false
	})
}

// settle syncs and writes down what has arrived: whole files, and those of which only a beginning is here. It runs once at a time.
func (in *Incoming) settle(begun ...arrival) error {
	if err := in.sync(begun...); err != nil {
		return err
	}
	in.mu.Lock()
	lines := in.synced
	in.synced = nil
	in.mu.Unlock()
	if len(lines) == 0 || !in.resumes {
		return nil
	}
	if in.kept == nil {
		kept, err := createArrivals(in.part, arrivalsHead{Registrant: in.sub.Registrant, SizeBytes: in.sub.DiskBytes()})
		if err == nil {
			in.kept, err = kept, in.q.syncParent()
		}
		if err != nil {
			return err
		}
	}
	return in.kept.write(lines...)
}

// sync makes durable the files that have arrived since the last call, some beginnings, and their folders.
func (in *Incoming) sync(begun ...arrival) error {
	in.mu.Lock()
	files, names := in.unsynced, slices.Collect(maps.Keys(in.dirty))
	in.unsynced = nil
	clear(in.dirty)
	in.mu.Unlock()
	var lines []any
	for _, at := range files {
		names, lines = append(names, in.nameOf(at)), append(lines, arrival{Record: at[0], File: at[1], SizeBytes: in.fileAt(at).SizeBytes})
	}
	for _, a := range begun {
		names, lines = append(names, in.nameOf([2]int{a.Record, a.File})), append(lines, a)
	}
	if err := in.syncAll(names); err != nil {
		return fullOr(fmt.Errorf("sync what has arrived: %w", err))
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.synced, in.unread = append(in.synced, lines...), append(in.unread, files...)
	return nil
}

// SyncFileSystem syncs all that is on the file system of dir. It returns [errors.ErrUnsupported] where that may not reach the disk or
// report a failed write, as over FUSE or before Linux 5.8.
func SyncFileSystem(dir string) error { return durable.TrySyncfs(dir) }

func (in *Incoming) syncAll(names []string) error {
	if len(names) > maxSingleSyncs {
		if err := SyncFileSystem(in.q.dir); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	var g errgroup.Group
	for _, name := range names {
		in.q.slots <- struct{}{}
		g.Go(func() error {
			defer func() { <-in.q.slots }()
			h, err := in.openFile(name, os.O_RDONLY, 0)
			if errors.Is(err, os.ErrNotExist) { // it was other content than declared; else the read-back reports it
				return nil
			}
			if err != nil {
				return err
			}
			return errors.Join(h.Sync(), h.Close())
		})
	}
	return g.Wait()
}
