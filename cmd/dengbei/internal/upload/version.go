package upload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"

	"github.com/klauspost/compress/zstd"
	"github.com/restic/chunker"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/boundary"
	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// errTooManyChunks is returned for a version that has to be sent whole.
var errTooManyChunks = errors.New("more chunks than the centre takes")

// Series is the series that a submission is the next version of.
type Series struct {
	Name            string
	latest, follows digest.Digest // the latest version, and what that follows
}

// FindSeries asks the centre where a series stands. It need not exist yet.
func FindSeries(ctx context.Context, c *rpc.Client, name string) (Series, error) {
	s := Series{Name: name}
	r, err := c.Series.Latest(ctx, &nodepb.LatestVersionRequest{Name: name})
	if err == nil && r.GetSubmission() != "" {
		s.latest, err = ParseID(r.GetSubmission())
	}
	if err == nil && r.GetFollows() != "" {
		s.follows, err = ParseID(r.GetFollows())
	}
	if err != nil {
		return s, fmt.Errorf("series %s: %w", name, err)
	}
	return s, nil
}

// place makes sub the next version. Content that is the latest version already gets that one's ID, so that repeating a command adds
// nothing; content that an older version had is a new version.
func (s Series) place(sub *intake.Submission) error {
	if s.Name == "" {
		return nil
	}
	sub.Series, sub.Follows = s.Name, s.follows
	id, err := intake.ID(sub)
	if id != s.latest {
		sub.Follows = s.latest
	}
	return err
}

// chunksPerMessage is about 100 MB of files, which are cut well within the time that the centre waits for a message.
const chunksPerMessage = 1024

// maxChunkBytes keeps a chunk within one message.
const maxChunkBytes = 2 << 20

// versionTransfer is one upload of a version as its changes.
type versionTransfer struct {
	*transfer
	root    string
	encoder *zstd.Encoder

	chunking *nodepb.Chunking // by which chunks were cut; nil until all files are
	chunks   []chunk
}

type chunk struct {
	sum       digest.Digest
	checksum  digest.Checksum // of the same bytes
	file      int
	start     int64
	sizeBytes int
}

// send sends a version as its changes where it can, and anything else whole.
func (s *transfer) send(ctx context.Context, c *rpc.Client) (*nodepb.SubmitReply, error) {
	if s.Submission.Series != "" && !s.later && !s.holes {
		if r, err := s.sendVersion(ctx, c); !errors.Is(err, errTooManyChunks) {
			return r, err
		}
	}
	return s.retry(ctx, func(ctx context.Context) (*nodepb.SubmitReply, error) { return s.try(ctx, c) })
}

// sendVersion sends only the chunks that the centre asks for.
func (s *transfer) sendVersion(ctx context.Context, c *rpc.Client) (*nodepb.SubmitReply, error) {
	root := s.sources[0].Root
	if _, err := os.Stat(root); err != nil {
		return nil, fmt.Errorf("folder %s: %w", s.sources[0].Path, err)
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(min(runtime.GOMAXPROCS(0), 8)), zstd.WithEncoderCRC(false))
	if err != nil {
		return nil, err
	}
	v := &versionTransfer{transfer: s, root: root, encoder: encoder}
	return v.retry(ctx, func(ctx context.Context) (*nodepb.SubmitReply, error) { return v.try(ctx, c) })
}

func (v *versionTransfer) try(ctx context.Context, c *rpc.Client) (*nodepb.SubmitReply, error) {
	stream, err := c.Series.Submit(ctx)
	if err != nil {
		return nil, fmt.Errorf("submit: %w", err)
	}
	r, err := v.describe(stream)
	if chunking := r.GetChunking(); err == nil && chunking != nil {
		r, err = v.exchange(stream, func() error { return v.sendList(stream, chunking) })
	}
	for err == nil && r.GetChunksWanted() != nil {
		wanted := r.GetChunksWanted().GetBitmap()
		r, err = v.exchange(stream, func() error { return v.sendChunks(stream, wanted) })
	}
	if err != nil {
		return nil, err
	}
	return v.answer(r)
}

// sendList names the chunks of all files. They are cut once, however often the link breaks.
func (v *versionTransfer) sendList(stream submitStream, chunking *nodepb.Chunking) error {
	listed := 0
	flush := func() error {
		for batch := range slices.Chunk(v.chunks[listed:], chunksPerMessage) {
			list := &nodepb.ChunkList{}
			for _, c := range batch {
				list.Sha256, list.SizeBytes = append(list.Sha256, c.sum.Bytes()...), append(list.SizeBytes, uint32(c.sizeBytes))
			}
			if err := stream.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_ChunkList{ChunkList: list}}); err != nil {
				return err
			}
		}
		listed = len(v.chunks)
		return nil
	}
	if proto.Equal(v.chunking, chunking) {
		return flush()
	}
	v.chunking, v.chunks = nil, nil
	err := v.cut(chunking, func(c chunk) error {
		switch v.chunks = append(v.chunks, c); {
		case len(v.chunks) > int(chunking.GetMaxChunks()):
			return errTooManyChunks
		case len(v.chunks)-listed == chunksPerMessage:
			return flush()
		}
		return nil
	})
	if err != nil {
		return err
	}
	v.chunking = chunking
	return flush()
}

// cut calls found with the chunks of all files in order.
func (v *versionTransfer) cut(c *nodepb.Chunking, found func(chunk) error) error {
	finder, err := boundary.New(chunker.Pol(c.GetPolynomial()), uint(c.GetMinBytes()), uint(c.GetMaxBytes()), int(c.GetAverageBits()))
	if err != nil || c.GetMaxBytes() > maxChunkBytes {
		return errors.Join(fmt.Errorf("submit: the centre wants chunks that this program cannot cut: %v", c), err)
	}
	buf := make([]byte, 2*maxChunkBytes)
	for i := range v.Submission.Records[0].Files {
		if err := v.cutFile(finder, i, buf, found); err != nil {
			return err
		}
	}
	return nil
}

func (v *versionTransfer) cutFile(finder *boundary.Finder, file int, buf []byte, found func(chunk) error) error {
	f := &v.Submission.Records[0].Files[file]
	h, err := intake.OpenInRoot(v.root, f.Path)
	if err != nil {
		return fileChanged(f, err)
	}
	defer h.Close()
	var rest []byte // read and not cut yet
	for start, unread := int64(0), f.SizeBytes; start < f.SizeBytes; {
		kept := copy(buf, rest)
		more := int(min(unread, int64(len(buf)-kept)))
		if _, err := io.ReadFull(h, buf[kept:kept+more]); err != nil {
			return fileChanged(f, err)
		}
		rest, unread = buf[:kept+more], unread-int64(more)
		var contents [][]byte
		for len(rest) > 0 {
			size, ok := finder.Cut(rest, 0)
			if !ok && unread > 0 {
				break
			}
			if !ok {
				size = len(rest)
			}
			contents, rest = append(contents, rest[:size]), rest[size:]
		}
		for i, sum := range digest.OfEach(contents) {
			if err := found(chunk{sum, digest.ChecksumOf(contents[i]), file, start, len(contents[i])}); err != nil {
				return err
			}
			start += int64(len(contents[i]))
		}
	}
	if extra, _ := h.Read(buf[:1]); extra > 0 {
		return fileChanged(f, nil)
	}
	return nil
}

// sendChunks sends the chunks whose bits are set.
func (v *versionTransfer) sendChunks(stream submitStream, wanted []byte) error {
	if len(wanted) != (len(v.chunks)+7)/8 {
		return fmt.Errorf("submit: the centre answers a list of %d chunks with %d bytes", len(v.chunks), len(wanted))
	}
	done := int64(0)
	for first := 0; first < len(v.chunks); first += 8 {
		batch := v.chunks[first:min(first+8, len(v.chunks))] // those of one byte of the bitmap are compressed side by side
		frames := make([][]byte, len(batch))
		var g errgroup.Group
		for i, c := range batch {
			if wanted[first/8]&(1<<i) != 0 {
				g.Go(func() (err error) {
					frames[i], err = v.compress(c)
					return err
				})
			}
		}
		if err := g.Wait(); err != nil {
			return err
		}
		for i, frame := range frames {
			if frame != nil {
				if err := stream.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Chunk{Chunk: frame}}); err != nil {
					return err
				}
			}
			v.ChangesBytes += int64(len(frame))
			done += int64(batch[i].sizeBytes)
			v.progress(done)
		}
	}
	return nil
}

// compress reads a chunk again and returns its frame.
func (v *versionTransfer) compress(c chunk) ([]byte, error) {
	f := &v.Submission.Records[0].Files[c.file]
	h, err := intake.OpenInRoot(v.root, f.Path)
	if err != nil {
		return nil, fileChanged(f, err)
	}
	defer h.Close()
	content := make([]byte, c.sizeBytes)
	if _, err := h.ReadAt(content, c.start); err != nil || digest.ChecksumOf(content) != c.checksum {
		return nil, fileChanged(f, err)
	}
	return v.encoder.EncodeAll(content, nil), nil
}
