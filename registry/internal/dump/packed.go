package dump

import (
	"bytes"
	"errors"
	"io"
	"io/fs"

	"github.com/pierrec/lz4/v4"

	"dengbei/registry/internal/unpack"
)

// tarContents is the first member in the TAR format of pg_dump.
const tarContents = "toc.dat"

// file judges the content, within its compression if it has one.
func (c *check) file() (End, error) {
	in := c.buffered(c)
	head, _ := in.Peek(headBytes) // an error comes again

	switch kind := unpack.KindOf(bytes.NewReader(head), int64(len(head))); {
	case kind != "":
		c.isDump = hasPrefix(head, tarContents+"\x00")
		return c.archive(kind)
	case hasPrefix(head, "BZh") && hasPrefix(head[min(4, len(head)):], "\x17\x72\x45\x38\x50\x90"): // without any block
		return c.archive(unpack.Bzip2)
	case hasPrefix(head, "\x50\x2a\x4d\x18"): // pzstd begins with a skippable frame
		return c.archive(unpack.Zstd)
	case hasPrefix(head, "\x04\x22\x4d\x18", "\x02\x21\x4c\x18"):
		return c.decompressed(lz4.NewReader(in))
	case hasPrefix(head, "\x1f\x9d\x90", "\x89LZO", "LZIP\x01", "\x5d\x00\x00\x80\x00"): // compress, lzop, lzip and lzma
		return Unknown, unpack.ErrUnsupported
	}
	return c.plain(in)
}

func (c *check) decompressed(from io.Reader) (End, error) {
	in := c.buffered(from)
	end, err := c.plain(in)
	if err == nil && c.Piped { // the compressor may have broken off, whatever it was given
		_, err = in.WriteTo(io.Discard)
	}
	return end, err
}

// archive judges a compressed file, or the TAR format of pg_dump. An archive of other files is no dump, whatever they are.
func (c *check) archive(kind unpack.Kind) (end End, _ error) {
	isStream := kind == unpack.Gzip || kind == unpack.Bzip2 || kind == unpack.XZ || kind == unpack.Zstd
	members := 0
	err := unpack.Walk(kind, c, c.SizeBytes, func(m unpack.Member) (err error) {
		switch members++; {
		case members == 1 && (m.SizeBytes < 0 || m.Name == "-"): // so zip calls its standard input
			end, err = c.decompressed(m.Content)
			return err
		case members == 1 && m.Name == tarContents && (isStream || kind == unpack.Tar) && startsCustom(c.buffered(m.Content)):
			c.isDump, end = true, Unknown
		case end == Unknown && m.Name == "restore.sql": // pg_dump writes it last
			end = Whole
		case !c.isDump && !(c.Piped && isStream):
			return fs.SkipAll
		}
		_, err = c.buffered(m.Content).WriteTo(io.Discard)
		return err
	})

	if errors.Is(err, fs.SkipAll) || !isStream && !c.isDump {
		err = nil
	}
	if end == None && IsName(c.Name) {
		end = c.unmarked()
	}
	return end, err
}
