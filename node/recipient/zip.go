package recipient

import (
	"archive/zip"
	"bufio"
	"cmp"
	"io"
	"time"

	"github.com/klauspost/compress/flate"

	"dengbei/node/internal/host/beijing"
	"dengbei/registry/intake"
)

// zipBufferBytes gathers the blocks of deflate and their headers, each of which would be a chunk of HTTP and a record of TLS of its own.
const zipBufferBytes = 256 << 10

// NewZip is [NewTar] for a ZIP file, which has its directory only after Finish. Names are UTF-8, and sizes beyond 4 GiB ZIP64. A file that
// Windows could not unpack under its own name gets a safe one.
func NewZip(w io.Writer, layout Layout) *Recipient {
	z := &zipFormat{file: zip.NewWriter(bufio.NewWriterSize(w, zipBufferBytes))} // which takes it as its own buffer, and flushes it
	deflate, _ := flate.NewWriter(nil, flate.BestSpeed)                          // the level is valid; it passes quickly over what is compressed already
	z.file.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) {
		deflate.Reset(w)
		return deflate, nil
	})
	return newRecipient(&archive{w: z}, layout, "")
}

type zipFormat struct {
	io.Writer // of the entry that began last
	file      *zip.Writer
	names     intake.ZipNames
}

func (z *zipFormat) create(name string, it *Item) (_ string, err error) {
	name, modified := z.names.File(name), cmp.Or(it.ModifiedAt, time.Now()).In(beijing.Zone) // Windows shows it as it is written
	z.Writer, err = z.file.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: modified})
	return name, err
}

func (z *zipFormat) Close() error { return z.file.Close() }
