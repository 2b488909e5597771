package dump

import (
	"bytes"
	"errors"
	"io"
	"io/fs"

	"github.com/pierrec/lz4/v4"
	"github.com/ulikunitz/xz/lzma"

	"dengbei/registry/internal/unpack"
)

// tarContents is the first member in the TAR format of pg_dump.
const tarContents = "toc.dat"

// maxSpooledBytes bounds the temporary copy of a packed dump that lies in a compressed archive.
const maxSpooledBytes = 1 << 30

// file judges the content, within its compression if it has one.
func (c *check) file() (End, error) {
	in := c.buffered(c)
	head, _ := in.Peek(headBytes) // an error comes again

	switch kind := kindOf(head); {
	case kind != "":
		c.isDump = hasPrefix(head, tarContents+"\x00")
		return c.archive(kind, in)
	case hasPrefix(head, "BZh") && hasPrefix(head[min(4, len(head)):], "\x17\x72\x45\x38\x50\x90"): // without any block
		return c.archive(unpack.Bzip2, in)
	case hasPrefix(head, "\x50\x2a\x4d\x18"): // pzstd begins with a skippable frame
		return c.archive(unpack.Zstd, in)
	case hasPrefix(head, "\x04\x22\x4d\x18", "\x02\x21\x4c\x18"):
		return c.decompressed(lz4.NewReader(in))
	case hasPrefix(head, "\x5d\x00\x00\x80\x00"): // lzma, with its default dictionary of 8 MiB
		plain, err := lzma.NewReader(in)
		if err != nil {
			return Unknown, err
		}
		return c.decompressed(plain)
	case hasPrefix(head, "\x1f\x9d\x90", "\x89LZO", "LZIP\x01"): // compress, lzop and lzip
		return Unknown, unpack.ErrUnsupported
	}
	return c.plain(in)
}

// decompressed judges the one file in a compression, which may be an archive again.
func (c *check) decompressed(from io.Reader) (end End, err error) {
	in := c.buffered(from)
	head, _ := in.Peek(headBytes) // an error comes again
	if kindOf(head) != "" {
		_, err = c.member(File{Name: c.Name, SizeBytes: c.SizeBytes, Content: in})
	} else {
		end, err = c.plain(in)

		// A compressor ends its file properly even if the program before it has failed.
		if end == None && len(head) > 0 && !IsName(c.Name) && !IsDocument(c.Name) && !inDirectory(c.Name) {
			end = Unchecked
		}
	}

	if err == nil && c.Piped { // the compressor may have broken off, whatever it was given
		_, err = in.WriteTo(io.Discard)
	}
	return c.orUnmarked(end), err
}

func kindOf(head []byte) unpack.Kind { return unpack.KindOf(bytes.NewReader(head), int64(len(head))) }

func (c *check) orUnmarked(end End) End {
	if max(end, c.ofMembers) == None && IsName(c.Name) {
		return c.unmarked()
	}
	return end
}

// archive judges a compressed file, the TAR format of pg_dump, or the dumps among other files.
func (c *check) archive(kind unpack.Kind, in io.Reader) (end End, _ error) {
	isStream := kind == unpack.Gzip || kind == unpack.Bzip2 || kind == unpack.XZ || kind == unpack.Zstd
	others := members{of: c, solid: kind != unpack.Zip && kind != unpack.Tar}
	count := 0
	err := c.walk(kind, in, func(m unpack.Member) (err error) {
		switch count++; {
		case count == 1 && (m.SizeBytes < 0 || m.Name == "-"): // so zip calls its standard input
			end, err = c.decompressed(m.Content)
			return err
		case count == 1 && m.Name == tarContents && (isStream || kind == unpack.Tar) && startsCustom(c.buffered(m.Content)):
			c.isDump, end = true, Unknown
		case end == Unknown && m.Name == "restore.sql": // pg_dump writes it last
			end = Whole
		case !c.isDump:
			if err := others.add(m); err != nil || !isStream {
				return err
			}
		}
		_, err = c.buffered(m.Content).WriteTo(io.Discard)
		return err
	})
	others.finish()

	if errors.Is(err, fs.SkipAll) || !isStream && !c.isDump && c.depth == 0 {
		err = nil
	}
	return c.orUnmarked(end), err
}

func (c *check) walk(kind unpack.Kind, in io.Reader, visit func(unpack.Member) error) error {
	if _, ok := c.Content.(io.ReaderAt); ok {
		return unpack.Walk(kind, c, c.SizeBytes, visit)
	}
	if !IsName(c.Name) || kind == unpack.Tar || kind == unpack.Gzip || kind == unpack.Bzip2 || kind == unpack.Zstd {
		return unpack.WalkStream(kind, in, visit)
	}

	var spool unpack.Spool
	defer spool.Close()
	if _, err := io.Copy(&spool, io.LimitReader(in, maxSpooledBytes)); err != nil {
		return err
	}
	if spool.Size() == maxSpooledBytes {
		return unpack.ErrLimit
	}
	return unpack.Walk(kind, &spool, spool.Size(), visit)
}
