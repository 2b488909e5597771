package corpus

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"testing"
	"unicode/utf16"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// ArchiveEndings are the extensions that [Archive] knows.
func ArchiveEndings() []string {
	return []string{".zip", ".tar", ".tar.gz", ".tar.xz", ".tar.zst", ".7z", ".rar", ".iso"}
}

// Archive returns an archive of files, which are contents by their paths and not empty. 7z and RAR store them without compression.
func Archive(t testing.TB, ending string, files map[string]string) []byte {
	t.Helper()
	names := slices.Sorted(maps.Keys(files))
	var b bytes.Buffer
	var compressor io.WriteCloser
	var err error
	switch ending {
	case ".7z":
		return SevenZip("\x01\x00", files)
	case ".rar":
		return RAR(nil, files)
	case ".iso":
		return iso(names, files)
	case ".zip":
		z := zip.NewWriter(&b)
		for _, name := range names {
			if w, cerr := z.Create(name); cerr == nil {
				_, cerr = io.WriteString(w, files[name])
				err = errors.Join(err, cerr)
			}
		}
		err = errors.Join(err, z.Close())
	case ".tar":
		w := tar.NewWriter(&b)
		for _, name := range names {
			err = errors.Join(err, w.WriteHeader(&tar.Header{Name: name, Size: int64(len(files[name]))}))
			_, werr := io.WriteString(w, files[name])
			err = errors.Join(err, werr)
		}
		err = errors.Join(err, w.Close())
	case ".tar.gz":
		compressor = gzip.NewWriter(&b)
	case ".tar.xz":
		compressor, err = xz.WriterConfig{DictCap: 1 << 16, BlockSize: 2000}.NewWriter(&b)
	case ".tar.zst":
		compressor, err = zstd.NewWriter(&b, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<16))
	default:
		t.Fatalf("no archive ends in %q", ending)
	}
	if compressor != nil && err == nil {
		_, err = compressor.Write(Archive(t, ".tar", files))
		err = errors.Join(err, compressor.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

var le = binary.LittleEndian

// SevenZipOf returns a 7z file of packed streams and a header.
func SevenZipOf(data, header []byte) []byte {
	start := le.AppendUint32(le.AppendUint64(le.AppendUint64(nil, uint64(len(data))), uint64(len(header))), crc32.ChecksumIEEE(header))
	return slices.Concat(le.AppendUint32([]byte("7z\xbc\xaf\x27\x1c\x00\x04"), crc32.ChecksumIEEE(start)), start, data, header)
}

// SevenZip returns a 7z file that holds files as they are in one stream, and names coder as its method.
func SevenZip(coder string, files map[string]string) []byte {
	number := func(n int) string { return string(le.AppendUint64([]byte{0xff}, uint64(n))) }
	var data, sums, names []byte
	sizes := ""
	for i, name := range slices.Sorted(maps.Keys(files)) {
		data, sums = append(data, files[name]...), le.AppendUint32(sums, crc32.ChecksumIEEE([]byte(files[name])))
		for _, unit := range utf16.Encode([]rune(name + "\x00")) {
			names = le.AppendUint16(names, unit)
		}
		if i < len(files)-1 {
			sizes += number(len(files[name]))
		}
	}
	return SevenZipOf(data, []byte("\x01\x04"+"\x06\x00\x01\x09"+number(len(data))+"\x00"+"\x07\x0b\x01\x00\x01"+coder+"\x0c"+number(len(data))+"\x00"+
		"\x08\x0d"+number(len(files))+"\x09"+sizes+"\x0a\x01"+string(sums)+"\x00\x00"+
		"\x05"+number(len(files))+"\x11"+number(len(names)+1)+"\x00"+string(names)+"\x00\x00"))
}

// RAR returns a RAR 5 file that holds files as they are, each with extra as its extra area.
func RAR(extra []byte, files map[string]string) []byte {
	block := func(fields []byte) []byte {
		sized := append(binary.AppendUvarint(nil, uint64(len(fields))), fields...)
		return append(le.AppendUint32(nil, crc32.ChecksumIEEE(sized)), sized...)
	}
	out := append([]byte("Rar!\x1a\x07\x01\x00"), block([]byte{1, 0, 0})...)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		size := binary.AppendUvarint(nil, uint64(len(files[name])))
		fields := slices.Concat([]byte{2, 3, byte(len(extra))}, size, []byte{4}, size, le.AppendUint32([]byte{0x20}, crc32.ChecksumIEEE([]byte(files[name]))),
			binary.AppendUvarint([]byte{0, 0}, uint64(len(name))), []byte(name), extra)
		out = slices.Concat(out, block(fields), []byte(files[name]))
	}
	return append(out, block([]byte{5, 0, 0})...)
}

// iso returns an ISO 9660 image whose root directory, of one sector, has each file under its whole path.
func iso(names []string, files map[string]string) []byte {
	const sector, root = 2048, 18
	record := func(name string, at, size int, flags byte) []byte {
		r := make([]byte, 33+len(name)+1-len(name)%2)
		r[0], r[18], r[19], r[20], r[25], r[32] = byte(len(r)), 125, 1, 1, flags, byte(len(name))
		le.PutUint32(r[2:], uint32(at))
		le.PutUint32(r[10:], uint32(size))
		copy(r[33:], name)
		return r
	}
	image, directory := make([]byte, (root+1)*sector), record("\x00", root, sector, 2)
	copy(image[16*sector:], "\x01CD001\x01")
	copy(image[16*sector+156:], directory)
	copy(image[17*sector:], "\xffCD001\x01")
	for _, name := range names {
		directory = append(directory, record(name+";1", len(image)/sector, len(files[name]), 0)...)
		image = slices.Concat(image, []byte(files[name]), make([]byte, sector-len(files[name])%sector))
	}
	copy(image[root*sector:], directory)
	le.PutUint32(image[16*sector+80:], uint32(len(image)/sector))
	return image
}
