package fetch

import (
	"context"
	"fmt"
	"time"

	"dengbei/replication/replicationpb"
)

// rangeStall is how long a centre may be silent before the next one is asked for a range.
const rangeStall = 30 * time.Second

// Range fills buf with a part of a file, and reports whether anybody gave it. The bytes are neither verified nor stored.
func (f *Fetcher) Range(ctx context.Context, repository, name string, offset int64, buf []byte) bool {
	for _, c := range f.Carriers(repository) {
		if from, err := c.Open(name); err == nil {
			n, _ := from.ReadAt(buf, offset) // it fails only if it is short
			from.Close()
			if n == len(buf) {
				return true
			}
		}
	}

	r, err := f.State().Repository(repository)
	if err != nil {
		return false
	}
	centres, err := f.Centres(r)
	if err != nil {
		return false
	}

	part := &replicationpb.FileRange{Name: name, Offset: uint64(offset), Length: uint64(len(buf))}
	for _, source := range f.dial(ctx, centres.All(), &Result{}) {
		err := fetchRange(ctx, source.Client, repository, part, buf)
		if err == nil {
			f.lastSource.Store(&source.ServerID)
			return true
		}
		f.Log.Debug("a holder does not give a range", "peer", source.ServerID, "file", name, "err", err)
	}
	return false
}

// fetchRange fills buf from one holder. One of release 0.4 ignores the length and sends the rest of the pack, which is cancelled.
func fetchRange(ctx context.Context, holder replicationpb.TransferClient, repository string, part *replicationpb.FileRange, buf []byte) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watchdog := time.AfterFunc(rangeStall, cancel)
	defer watchdog.Stop()

	stream, err := holder.Fetch(ctx, &replicationpb.FetchRequest{Repository: repository, Files: []*replicationpb.FileRange{part}})
	if err != nil {
		return err
	}

	for filled := 0; filled < len(buf); watchdog.Reset(rangeStall) {
		reply, err := stream.Recv()
		if err != nil {
			return err
		}
		if len(reply.GetData()) == 0 || reply.GetOffset() != part.GetOffset()+uint64(filled) {
			return fmt.Errorf("%d bytes at %d, %s", len(reply.GetData()), reply.GetOffset(), reply.GetError())
		}
		filled += copy(buf[filled:], reply.GetData())
	}
	return nil
}
