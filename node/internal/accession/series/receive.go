package series

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

const (
	// maxChunks bounds the list of a version, which is in memory: about 200 GB in large files. A client sends a larger version whole.
	maxChunks = 1 << 21
	// longList is from how many chunks on a unit sends one list at a time.
	longList = 1 << 16
	// firstPolynomial cuts a version for which there is no repository yet. The backup cuts it again with the repository's own.
	firstPolynomial = 0x3da3358b4dc173
	// maxRounds bounds how often chunks are asked for: after the first round only those that could not be read.
	maxRounds = 3
)

// Stream is the call of a sender, after its description.
type Stream interface {
	Context() context.Context
	Recv() (*nodepb.SubmitRequest, error)
	Send(*nodepb.SubmitReply) error
}

// Reception is one attempt to receive a version.
type Reception struct {
	ID       digest.Digest
	Stream   Stream
	Record   *intake.Record // with its files in the order of their paths
	Incoming *intake.Incoming
	Base     *storage.Repository // of this series of this unit; nil if there is none

	LongList func() error                // waits until a long list may be held in memory
	Expect   func(sizeBytes int64) error // reserves room on the disk
	Arrived  func(sizeBytes int)         // gives some of it back
}

// Receive asks for the chunks that the centre lacks and commits the version. ctx bounds the commit, which goes on if the sender is gone.
// After an error, the chunks that arrived stay for the next attempt unless the caller aborts the reception.
func (q *Quarantine) Receive(ctx context.Context, r Reception) error {
	config := repository.Config{Polynomial: firstPolynomial, Chunks: repository.DatabaseChunks()}
	x := receiver{Reception: r, list: &chunkList{}, source: source{ctx: ctx, dir: r.Incoming.ChangesDir()}}
	if r.Base != nil {
		config, x.list.Repository = r.Base.Repo.Config(), r.Base.ID
		repo := r.Base.Repo.WithoutHealing() // the sender is here, and has every chunk
		x.source.repository = func() (*repository.Repository, error) { return repo, nil }
	}
	chunking := &nodepb.Chunking{Polynomial: uint64(config.Polynomial), MinBytes: uint32(config.Chunks.MinBytes),
		AverageBits: uint32(config.Chunks.AverageBits), MaxBytes: min(uint32(config.Chunks.MaxBytes), maxChunkBytes), MaxChunks: maxChunks}
	x.frames, x.end = soundFrames(x.source.dir)
	if err := r.Stream.Send(&nodepb.SubmitReply{Chunking: chunking}); err != nil {
		return err
	}
	if err := x.readList(chunking); err != nil {
		return err
	}
	lacks := func(c *chunk) bool {
		_, here := x.frames[c.ID]
		return !here && (r.Base == nil || !r.Base.Repo.Has(repository.DataBlob, c.ID))
	}
	for round := 1; ; round++ {
		if err := x.fetch(lacks); err != nil {
			return err
		}
		saved, statErr := os.Stat(filepath.Join(x.source.dir, listName))
		err := q.whileCommitting(x.list.Repository, func() error { return r.Incoming.CommitChanges(ctx, x.open) })
		if err == nil && statErr == nil {
			q.cache(cachedList{r.ID, saved, x.list}) // with the checksums of its chunks
		}
		if !errors.Is(err, errRead) || errors.Is(err, rpc.ErrInvalid) || round == maxRounds || ctx.Err() != nil {
			return err
		}
		lacks = func(c *chunk) bool {
			_, err := x.source.load(c, nil)
			return err != nil
		}
	}
}

type receiver struct {
	Reception
	list   *chunkList
	count  int // of its chunks
	source source
	frames map[repository.ID]frame // that are here
	end    int64                   // of the last of them
}

// next returns the sender's next message.
func (x *receiver) next() (*nodepb.SubmitRequest, error) {
	m, err := x.Stream.Recv()
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("the version ends in the middle, send it again: %w", rpc.ErrInvalid)
	}
	return m, err
}

// readList reads chunks until they add up to the described files.
func (x *receiver) readList(rule *nodepb.Chunking) error {
	var sums []byte
	var sizes []uint32
	for _, described := range x.Record.Files {
		f := listedFile{Path: described.Path}
		for left := described.SizeBytes; left > 0; {
			if len(sizes) == 0 {
				m, err := x.next()
				if err != nil {
					return err
				}
				if sums, sizes = m.GetChunkList().GetSha256(), m.GetChunkList().GetSizeBytes(); len(sizes) == 0 || len(sums) != len(sizes)*sha256.Size {
					return fmt.Errorf("want the list of chunks, with a SHA-256 and a size for each: %w", rpc.ErrInvalid)
				}
			}
			size := int64(sizes[0])
			if size > min(left, int64(rule.GetMaxBytes())) || size < min(left, int64(rule.GetMinBytes())) {
				return fmt.Errorf("file %q: a chunk of %d bytes where %d are left: %w", f.Path, size, left, rpc.ErrInvalid)
			}
			if err := x.countChunk(); err != nil {
				return err
			}
			f.Chunks = append(f.Chunks, chunk{ID: repository.ID(sums), Start: described.SizeBytes - left, SizeBytes: int32(size)})
			sums, sizes, left = sums[sha256.Size:], sizes[1:], left-size
		}
		x.list.Files = append(x.list.Files, f)
	}
	if len(sizes) > 0 {
		return fmt.Errorf("more chunks than the described files have: %w", rpc.ErrInvalid)
	}
	return nil
}

func (x *receiver) countChunk() error {
	switch x.count++; {
	case x.count > maxChunks:
		return fmt.Errorf("more than %d chunks, send the version whole: %w", maxChunks, rpc.ErrInvalid)
	case x.count == longList:
		return x.LongList()
	}
	return nil
}

// listedBytes is more than the list takes on disk for each chunk.
const listedBytes = 96

// fetch asks for each chunk that is lacking once, and stores the chunks and the list durably.
func (x *receiver) fetch(lacks func(*chunk) bool) error {
	var wanted []*chunk
	asked, bitmap := map[repository.ID]bool{}, make([]byte, (x.count+7)/8)
	i, room := 0, int64(x.count)*listedBytes
	for c := range x.list.chunks {
		if !asked[c.ID] && lacks(c) {
			asked[c.ID], wanted = true, append(wanted, c)
			bitmap[i/8] |= 1 << (i % 8)
			room += int64(frameLimit(c)) + frameHeaderBytes
		}
		i++
	}
	if err := x.Expect(room); err != nil {
		return err
	}
	if err := x.Incoming.ExpectChanges(x.end + room); err != nil {
		return err
	}
	w, err := appendFrames(x.source.dir, x.end)
	if err != nil {
		return err
	}
	if err = x.Stream.Send(&nodepb.SubmitReply{ChunksWanted: &nodepb.ChunksWanted{Bitmap: bitmap}}); err == nil {
		err = x.readChunks(wanted, w)
	}
	if x.end, err = w.end, errors.Join(err, w.close()); err != nil {
		return err
	}
	for c := range x.list.chunks {
		c.Frame = x.frames[c.ID]
	}
	return x.list.save(x.source.dir)
}

// frameLimit is the most that the frame of a chunk may take: Zstandard adds a few bytes to what it cannot compress.
func frameLimit(c *chunk) int { return int(c.SizeBytes) + 128 }

func (x *receiver) readChunks(wanted []*chunk, w *frameWriter) error {
	buf := make([]byte, maxChunkBytes)
	for _, c := range wanted {
		m, err := x.next()
		if err != nil {
			return err
		}
		compressed := m.GetChunk()
		if len(compressed) > frameLimit(c) {
			return fmt.Errorf("chunk %s of %d bytes takes %d compressed: %w", c.ID, c.SizeBytes, len(compressed), rpc.ErrInvalid)
		}
		content, err := unpack(c.ID, digest.Checksum{}, compressed, buf, maxChunkBytes)
		if err != nil || len(content) != int(c.SizeBytes) {
			return fmt.Errorf("what came is not chunk %s of %d bytes, the next one wanted: %w", c.ID, c.SizeBytes, rpc.ErrInvalid)
		}
		f, err := w.add(c.ID, compressed)
		if err != nil {
			return err
		}
		f.checksum = digest.ChecksumOf(content)
		x.frames[c.ID] = f
		x.Arrived(frameLimit(c) + frameHeaderBytes)
	}
	return nil
}

func (x *receiver) open(path string) (io.ReadCloser, error) {
	f, err := x.list.file(path)
	if err != nil {
		return nil, err
	}
	return (&chunkedFile{source: x.source, file: f}).open(), nil
}
