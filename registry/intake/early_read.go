package intake

import (
	"context"
	"io"
	"os"

	"dengbei/chunkstore/digest"
)

// earlyReadBytes is the step in which a file is read back while it arrives. It is a multiple of every unit in which the system caches files,
// so that no page that is still being written, and so cannot be dropped from the cache, has bytes that are read.
const earlyReadBytes = 8 << 20

// earlyRead is what the disk has returned of the beginning of a file whose digests are compared on arrival. It belongs to whoever
// reads files back.
type earlyRead struct {
	sizeBytes int64
	sum       digest.Checksummer
	failed    bool
}

// advance reads on in a file that is synced as far as here says. e may be nil.
func (e *earlyRead) advance(in *Incoming, here arrival) {
	end := here.SizeBytes - here.SizeBytes%earlyReadBytes
	if e == nil || e.failed || end <= e.sizeBytes {
		return
	}
	if err := e.read(in.ctx, in, [2]int{here.Record, here.File}, end); err != nil {
		*e = earlyRead{failed: true} // Commit reads all of the file, and names the cause
	}
}

// read goes on up to end, or to the end of the file.
func (e *earlyRead) read(ctx context.Context, in *Incoming, at [2]int, end int64) error {
	if err := in.slot(ctx); err != nil {
		return err
	}
	defer func() { <-in.q.slots }()

	h, err := in.openFile(in.nameOf(at), os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer h.Close()

	dropCacheOf(h, e.sizeBytes, end) // what was read before stays, for the inspection
	n, err := copyContext(ctx, &e.sum, io.NewSectionReader(h, e.sizeBytes, end-e.sizeBytes))
	e.sizeBytes += n
	return err
}

// readRest ends the read-back of a whole, synced file whose beginning was read early. Another attempt reads all of it.
func (in *Incoming) readRest(ctx context.Context, at [2]int) digest.Sums {
	c := &in.checks[at[0]][at[1]]
	e := c.early
	c.early = nil

	// Beyond the end, so that the last page is dropped too, and a file that has grown differs.
	err := e.read(ctx, in, at, in.fileAt(at).SizeBytes+earlyReadBytes)
	return digest.Sums{Checksum: e.sum.Sum(), Err: err}
}
