package series

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/klauspost/compress/zstd"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/durable"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// The files of a version's changes.
const (
	listName   = "list"   // a chunkList in gob; written after the chunks that it names were synced
	framesName = "frames" // for each chunk that is kept here: its SHA-256, the length of its Zstandard frame in four bytes, the frame
)

const frameHeaderBytes = sha256.Size + 4

// maxChunkBytes is the largest chunk of the database profile, and maxFrameBytes more than its frame can take.
const (
	maxChunkBytes = 1 << 20
	maxFrameBytes = maxChunkBytes + 1<<10
)

// chunkList says what the files of a version consist of.
type chunkList struct {
	Repository string // that has the chunks without a frame; empty if all have one
	Files      []listedFile
}

type listedFile struct {
	Path   string // files are in the order of their paths
	Chunks []chunk
}

type chunk struct {
	ID        repository.ID
	Start     int64 // in its file
	SizeBytes int32
	Frame     frame // zero if the repository has it
}

// frame is where a compressed chunk lies in the file of frames.
type frame struct {
	Offset    int64
	SizeBytes int32

	checksum digest.Checksum // of the chunk, if this process has received it and compared it with its ID; gob leaves it out
}

func (f *listedFile) sizeBytes() int64 {
	if len(f.Chunks) == 0 {
		return 0
	}
	last := f.Chunks[len(f.Chunks)-1]
	return last.Start + int64(last.SizeBytes)
}

func (l *chunkList) file(path string) (*listedFile, error) {
	i, ok := slices.BinarySearchFunc(l.Files, path, func(f listedFile, path string) int { return strings.Compare(f.Path, path) })
	if !ok {
		return nil, fmt.Errorf("file %q: %w", path, intake.ErrNotFound)
	}
	return &l.Files[i], nil
}

// chunks yields the chunks of all files in order.
func (l *chunkList) chunks(yield func(*chunk) bool) {
	for i := range l.Files {
		for j := range l.Files[i].Chunks {
			if !yield(&l.Files[i].Chunks[j]) {
				return
			}
		}
	}
}

// save writes the list, followed by its SHA-256.
func (l *chunkList) save(dir string) error {
	sum := sha256.New()
	return orFull(durable.Stream(filepath.Join(dir, listName), 0o600, true, func(w io.Writer) error {
		if err := gob.NewEncoder(io.MultiWriter(w, sum)).Encode(l); err != nil {
			return err
		}
		_, err := w.Write(sum.Sum(nil))
		return err
	}))
}

func loadList(dir string) (*chunkList, error) {
	b, err := os.ReadFile(filepath.Join(dir, listName))
	if err != nil {
		return nil, orLost(err)
	}
	end := len(b) - sha256.Size
	if end < 0 || sha256.Sum256(b[:end]) != [sha256.Size]byte(b[end:]) {
		return nil, orLost(fmt.Errorf("list of chunks in %s: %w", dir, digest.ErrMismatch))
	}
	var l chunkList
	return &l, gob.NewDecoder(bytes.NewReader(b[:end])).Decode(&l)
}

var decoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderMaxMemory(8*maxChunkBytes), zstd.WithDecodeAllCapLimit(true))
})

var encoder = sync.OnceValues(func() (*zstd.Encoder, error) {
	return zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
})

// unpack returns the chunk in a frame, in buf if that is large enough, or an error matching [digest.ErrMismatch].
// A checksum that is not zero is compared in place of the ID.
func unpack(id repository.ID, checksum digest.Checksum, compressed, buf []byte, maxBytes int) ([]byte, error) {
	d, err := decoder()
	if err != nil {
		return nil, err
	}
	b, err := d.DecodeAll(compressed, slices.Grow(buf[:0], maxBytes))
	if known := !checksum.IsZero(); err != nil || known && digest.ChecksumOf(b) != checksum || !known && repository.IDOf(digest.OfShared(b)) != id {
		return nil, fmt.Errorf("chunk %s: %w", id, errors.Join(digest.ErrMismatch, err))
	}
	return b, nil
}

// readFrame returns a chunk that is kept in dir.
func readFrame(dir string, c *chunk, buf []byte) ([]byte, error) {
	f, err := os.Open(filepath.Join(dir, framesName))
	if err != nil {
		return nil, orLost(err)
	}
	defer f.Close()
	compressed := make([]byte, c.Frame.SizeBytes)
	if _, err := f.ReadAt(compressed, c.Frame.Offset); err != nil {
		return nil, orLost(fmt.Errorf("chunk %s: %w", c.ID, err))
	}
	b, err := unpack(c.ID, c.Frame.checksum, compressed, buf, int(c.SizeBytes))
	return b, orLost(err)
}

// soundFrames returns the frames in dir up to the first that is cut off or damaged, and where that begins.
func soundFrames(dir string) (frames map[repository.ID]frame, end int64) {
	frames = map[repository.ID]frame{}
	f, err := os.Open(filepath.Join(dir, framesName))
	if err != nil {
		return frames, 0 // all is sent again
	}
	defer f.Close()
	r, compressed, buf := bufio.NewReader(f), make([]byte, maxFrameBytes), make([]byte, maxChunkBytes)
	for {
		var header [frameHeaderBytes]byte
		if _, err := io.ReadFull(r, header[:]); err != nil {
			return frames, end
		}
		id, size := repository.ID(header[:sha256.Size]), binary.BigEndian.Uint32(header[sha256.Size:])
		if size > maxFrameBytes {
			return frames, end
		}
		if _, err := io.ReadFull(r, compressed[:size]); err != nil {
			return frames, end
		}
		if _, err := unpack(id, digest.Checksum{}, compressed[:size], buf, maxChunkBytes); err != nil {
			return frames, end
		}
		frames[id] = frame{Offset: end + frameHeaderBytes, SizeBytes: int32(size)}
		end += frameHeaderBytes + int64(size)
	}
}

// frameWriter adds frames to the changes of a version.
type frameWriter struct {
	file *os.File
	end  int64
}

// appendFrames opens the frames in dir and drops what lies behind end.
func appendFrames(dir string, end int64) (*frameWriter, error) {
	f, err := os.OpenFile(filepath.Join(dir, framesName), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, orFull(err)
	}
	if err := f.Truncate(end); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &frameWriter{f, end}, nil
}

func (w *frameWriter) add(id repository.ID, compressed []byte) (frame, error) {
	entry := append(binary.BigEndian.AppendUint32(id[:], uint32(len(compressed))), compressed...)
	if _, err := w.file.WriteAt(entry, w.end); err != nil {
		return frame{}, orFull(err)
	}
	w.end += int64(len(entry))
	return frame{Offset: w.end - int64(len(compressed)), SizeBytes: int32(len(compressed))}, nil
}

// close makes the frames durable.
func (w *frameWriter) close() error { return orFull(errors.Join(w.file.Sync(), w.file.Close())) }

// orLost marks the errors which say that bytes on this disk are gone.
func orLost(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) || errors.Is(err, digest.ErrMismatch) || errors.Is(err, syscall.EIO) {
		// The cause stays text: no reader must take it for the end of a file, or for a file that was never there.
		return fmt.Errorf("%w: %v", rpc.ErrLost, err)
	}
	return err
}

func orFull(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: %w", intake.ErrFull, err)
	}
	return err
}
