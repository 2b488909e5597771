package storedbag

import (
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"runtime"
	"sync"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
)

// Small files of one blob are read in batches of at most this size.
const batchFiles, batchBytes = 512, 4 << 20

// wideAtOnce is how many large reads run at once, so that some are hashed while the disk reads others.
const wideAtOnce = 4

var batchRooms = sync.Pool{New: func() any { return new([batchBytes]byte) }}

// bagFile is a file of a bag. listed is nil for a tag file.
type bagFile struct {
	name   string
	node   *repository.Node
	listed *bagSums
}

// bagFiles compares the files of a bag with their digests, many at once so that they share the lanes. One goroutine adds them.
type bagFiles struct {
	BagCheck
	reads errgroup.Group
	wide  chan struct{} // one element for each read that fills the lanes alone, and takes much memory

	batch      []bagFile
	batchBytes uint64

	mu               sync.Mutex // guards the rest
	failed           []error
	files, sizeBytes uint64 // of sound payload
}

func (c BagCheck) newFiles() *bagFiles {
	b := &bagFiles{BagCheck: c, wide: make(chan struct{}, min(runtime.GOMAXPROCS(0), wideAtOnce))}
	lanes := digest.SHA256.Concurrency()
	if c.SM3 {
		lanes = max(lanes, digest.SM3.Concurrency())
	}
	b.reads.SetLimit(max(cap(b.wide), lanes))
	return b
}

func (b *bagFiles) add(ctx context.Context, f bagFile) {
	if f.listed == nil || len(f.node.Content) != 1 || f.node.SizeBytes > batchBytes/digest.Lanes {
		b.start(len(f.node.Content) > fewBlobs, func() { b.note(ctx, f, b.one(ctx, f)) })
		return
	}
	if len(b.batch) == batchFiles || b.batchBytes+f.node.SizeBytes > batchBytes {
		b.flush(ctx)
	}
	b.batch, b.batchBytes = append(b.batch, f), b.batchBytes+f.node.SizeBytes
}

// wait returns when all files that were added are compared.
func (b *bagFiles) wait(ctx context.Context) {
	b.flush(ctx)
	_ = b.reads.Wait() // the errors are in b.failed
}

func (b *bagFiles) flush(ctx context.Context) {
	if batch := b.batch; len(batch) > 0 {
		b.batch, b.batchBytes = nil, 0
		b.start(true, func() { b.many(ctx, batch) })
	}
}

func (b *bagFiles) start(wide bool, read func()) {
	if wide {
		b.wide <- struct{}{}
	}
	b.reads.Go(func() error {
		if read(); wide {
			<-b.wide
		}
		return nil
	})
}

func (b *bagFiles) note(ctx context.Context, f bagFile, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil && ctx.Err() == nil {
		b.failed = append(b.failed, fmt.Errorf("%s: %w", f.name, err))
	} else if err == nil && f.listed != nil {
		b.files++
		b.sizeBytes += f.node.SizeBytes
	}
}

// many compares files of one blob. The blob is held to its ID, which is the SHA-256 of the file.
func (b *bagFiles) many(ctx context.Context, batch []bagFile) {
	room, ids := batchRooms.Get().(*[batchBytes]byte), make([]repository.ID, len(batch))
	defer batchRooms.Put(room)
	for i, f := range batch {
		ids[i] = f.node.Content[0]
	}
	contents, sm3 := b.Repo.LoadBlobs(ctx, room[:], ids), make([]digest.Digest, len(batch))
	if b.SM3 {
		sm3 = digest.SM3OfEach(contents)
	}
	for i, f := range batch {
		if contents[i] == nil || uint64(len(contents[i])) != f.node.SizeBytes { // alone it is healed, or tells what is wrong
			b.note(ctx, f, b.one(ctx, f))
		} else {
			b.note(ctx, f, b.compare(f, ids[i].Digest(), sm3[i]))
		}
	}
}

// one compares any file. A tag file need only be readable.
func (b *bagFiles) one(ctx context.Context, f bagFile) error {
	if f.listed == nil {
		return b.Dump(ctx, f.node, io.Discard)
	}
	sha, sm3 := digest.SHA256.NewShared(), digest.SM3.NewShared()
	var needed sideBySide
	if len(f.node.Content) != 1 {
		needed = append(needed, sha)
	}
	if b.SM3 {
		needed = append(needed, sm3)
	}
	if err := b.Dump(ctx, f.node, needed); err != nil {
		return err
	}
	sum := digest.FromHash(digest.SHA256, sha)
	if len(f.node.Content) == 1 {
		sum = f.node.Content[0].Digest()
	}
	return b.compare(f, sum, digest.FromHash(digest.SM3, sm3))
}

func (b *bagFiles) compare(f bagFile, sha, sm3 digest.Digest) error {
	if sha != f.listed.sha256 || b.SM3 && sm3 != f.listed.sm3 {
		return errors.New("content differs from the certified digests")
	}
	return nil
}

// sideBySide writes to each of its hashes on a goroutine of its own.
type sideBySide []hash.Hash

func (s sideBySide) Write(b []byte) (int, error) {
	var writes sync.WaitGroup
	for _, h := range s {
		writes.Go(func() { h.Write(b) })
	}
	writes.Wait()
	return len(b), nil
}
