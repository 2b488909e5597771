package dump

import (
	"bufio"
	"compress/zlib"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// IsCustom reports whether a file begins like a dump in the custom format of pg_dump.
func IsCustom(file io.ReaderAt) bool {
	return startsCustom(bufio.NewReaderSize(io.NewSectionReader(file, 0, int64(len(customMagic))), len(customMagic)))
}

// EachBlock gives visit the rows of each table, and each large object, in such a dump, without their compression. Whatever follows
// the last block comes last.
func EachBlock(dump io.Reader, visit func(io.Reader) error) error {
	in, content := bufio.NewReader(dump), bufio.NewReader(nil)
	err := walkCustom(in, func(r *customReader) {
		block := &chunkReader{r: r}
		content.Reset(block)
		err := visitPlain(content, r.isCompressed, visit)
		if _, skipped := io.Copy(io.Discard, block); r.err == nil && skipped == nil {
			r.err = err
		}
	})
	if err != nil {
		return err
	}
	return visit(in)
}

func visitPlain(block *bufio.Reader, isCompressed bool, visit func(io.Reader) error) error {
	head, _ := block.Peek(4) // an error comes again
	switch {
	case !isCompressed || len(head) == 0:
		return visit(block)
	case slices.Equal(head, []byte("\x04\x22\x4d\x18")):
		return visit(lz4.NewReader(block))
	case slices.Equal(head, []byte("\x28\xb5\x2f\xfd")):
		z, err := zstd.NewReader(block, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(128<<20))
		if err != nil {
			return err
		}
		defer z.Close()
		return visit(z)
	}

	z, err := zlib.NewReader(block)
	if err != nil {
		return err
	}
	return visit(z)
}

// chunkReader reads the chunks of a block as one stream.
type chunkReader struct {
	r       *customReader
	left    int32 // of the present chunk
	isEnded bool
}

func (c *chunkReader) Read(p []byte) (n int, _ error) {
	if c.left == 0 && !c.isEnded {
		c.left = c.r.chunkBytes()
		c.isEnded = c.left == 0
	}
	if c.isEnded || c.r.err != nil { // which its reader reports
		return 0, io.EOF
	}

	n, c.r.err = c.r.in.Read(p[:min(len(p), int(c.left))])
	c.left -= int32(n)
	return n, nil
}
