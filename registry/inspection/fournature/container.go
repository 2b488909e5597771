package fournature

import (
	"archive/zip"
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/flate"
	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/unpack"
)

// Limits of a ZIP container that is opened to recognise its format.
const (
	maxEntryBytes    = 256 << 20 // above it, and above maxEntryRatio, an entry counts as a bomb
	maxEntryRatio    = 200
	maxUnpackedBytes = 1 << 30 // above it, and above maxEntryRatio, a whole container counts as one
	maxOFDRootBytes  = 64 << 10
)

func isZip(head []byte) bool { return bytes.HasPrefix(head, []byte("PK\x03\x04")) }

// isOLE reports the compound file format of older office programs.
func isOLE(head []byte) bool {
	return bytes.HasPrefix(head, []byte{0xD0, 0xCF, 0x11, 0xE0, 0xA1, 0xB1, 0x1A, 0xE1})
}

// problem is a finding about one file, without its place.
type problem struct {
	item   string
	code   string
	result Result
	params map[string]string
}

// openZip opens the container behind w unless it is too dangerous to open or not complete.
func openZip(w *window) (*zip.Reader, *problem) {
	z, err := unpack.OpenZip(w, w.size)
	switch {
	case errors.Is(err, unpack.ErrLimit):
		return nil, tooLarge()
	case errors.Is(err, unpack.ErrNoDirectory):
		return nil, damaged("no central directory at the end of the ZIP container")
	case err != nil:
		return nil, damaged("the ZIP container's directory cannot be read")
	}
	z.RegisterDecompressor(zip.Deflate, inflate)
	bomb := func(entry string, unpacked uint64) *problem {
		return &problem{item: "3-3", code: "container_bomb", result: Warn, params: map[string]string{"entry": strconv.Quote(clip.Bytes(entry)), "size": strconv.FormatUint(unpacked, 10)}}
	}
	var packed, unpacked uint64
	for _, f := range z.File {
		if f.UncompressedSize64 > maxEntryBytes && f.UncompressedSize64/max(f.CompressedSize64, 1) > maxEntryRatio {
			return nil, bomb(f.Name, f.UncompressedSize64)
		}
		if f.CompressedSize64 > uint64(w.size)-packed { // before the sums, so that they cannot overflow
			return nil, damaged("entries of the ZIP container overlap")
		}
		packed += f.CompressedSize64
		if unpacked += min(f.UncompressedSize64, 1<<40); unpacked > maxUnpackedBytes && unpacked/uint64(w.size) > maxEntryRatio {
			return nil, bomb(f.Name, unpacked)
		}
	}
	return z, nil
}

// inflaters are of a library that takes half of the standard one's time.
var inflaters sync.Pool

// inflating is one of them, with the buffer that it would make anew for each entry.
type inflating struct {
	in  *bufio.Reader
	out io.ReadCloser
}

// inflater gives it back when it is closed.
type inflater struct{ with *inflating }

func inflate(r io.Reader) io.ReadCloser {
	if f, ok := inflaters.Get().(*inflating); ok {
		if f.in.Reset(r); f.out.(flate.Resetter).Reset(f.in, nil) == nil {
			return &inflater{f}
		}
	}
	in := bufio.NewReader(r)
	return &inflater{&inflating{in, flate.NewReader(in)}}
}

// Read implements [io.Reader].
func (f *inflater) Read(b []byte) (int, error) {
	if f.with == nil {
		return 0, fs.ErrClosed
	}
	return f.with.out.Read(b)
}

// Close implements [io.Closer].
func (f *inflater) Close() (err error) {
	if f.with != nil {
		err = f.with.out.Close()
		inflaters.Put(f.with)
		f.with = nil
	}
	return err
}

// recogniseOFD reports an OFD document (GB/T 33190), which PRONOM does not list: a ZIP container with OFD.xml, whose
// root is OFD in its namespace.
func recogniseOFD(z *zip.Reader) (FileFormat, bool) {
	for _, f := range z.File {
		if unpack.PartName(f.Name) != "OFD.xml" {
			continue
		}
		r, err := f.Open()
		if err != nil {
			return FileFormat{}, false
		}
		defer r.Close()
		dec := xml.NewDecoder(io.LimitReader(r, maxOFDRootBytes))
		dec.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) {
			return simplifiedchinese.GB18030.NewDecoder().Reader(r), nil
		} // the root is ASCII
		for {
			t, err := dec.Token()
			if err != nil {
				return FileFormat{}, false
			}
			root, ok := t.(xml.StartElement)
			if !ok {
				continue
			}
			if root.Name.Local != "OFD" || !strings.HasPrefix(root.Name.Space, "http://www.ofdspec.org") { // /2016, and without it before
				return FileFormat{}, false
			}
			format := FileFormat{Registry: "dengbei", ID: "ofd", Name: "Open Fixed-layout Document (GB/T 33190)", MIME: "application/ofd", Basis: "container name OFD.xml with root element OFD"}
			for _, a := range root.Attr {
				if a.Name.Local == "Version" {
					format.Version = clip.Bytes(a.Value)
				}
			}
			return format, true
		}
	}
	return FileFormat{}, false
}

func tooLarge() *problem { return &problem{item: "3-3", code: "container_too_large", result: Warn} }

func damaged(what string) *problem {
	return &problem{item: "3-4", code: "structure_damaged", result: Warn, params: map[string]string{"problem": what}}
}
