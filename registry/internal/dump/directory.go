package dump

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"path"
	"regexp"
	"strings"
)

// In its directory format, pg_dump writes the table of contents first, and then each file that it lists.

// maxDirectoryBytes bounds the memory for the paths in [Directories].
const maxDirectoryBytes = 64 << 20

var directoryName = regexp.MustCompile(`^((?:.*/)?(?:toc\.dat|\d+\.dat|blobs(?:_\d+)?\.toc))(?:\.gz|\.lz4|\.zst)?$`)

// inDirectory reports the name of a file in the directory format.
func inDirectory(name string) bool {
	return (strings.Contains(name, ".dat") || strings.Contains(name, ".toc")) && directoryName.MatchString(name)
}

// Directories collects the files of dumps in the directory format, in any order. The zero value is empty.
type Directories struct {
	listed []string
	whole  map[string]bool // by path, without the suffix of a compression
	bytes  int
}

// Missing returns a listed file that was not read to a proper end, or "".
func (d *Directories) Missing() string {
	for _, name := range d.listed {
		if !d.whole[name] {
			return name
		}
	}
	return ""
}

// HasContents reports whether a table of contents has listed any file.
func (d *Directories) HasContents() bool { return len(d.listed) > 0 }

// Has reports whether there is a dump in the directory format, and a file is named like a part of it.
func (d *Directories) Has(name string) bool { return d.HasContents() && inDirectory(name) }

func (d *Directories) add(c *check, in *bufio.Reader) error {
	name := directoryName.FindStringSubmatch(c.Name)[1]
	if path.Base(name) == tarContents {
		if c.isDump = startsCustom(in); !c.isDump {
			return nil
		}
		return d.addContents(path.Dir(name), in)
	}

	tail, err := in.Peek(in.Size())
	for ; err == nil; tail, err = in.Peek(in.Size()) {
		_, _ = in.Discard(len(tail) - len("\n\n")) // they are buffered
	}
	if err != io.EOF {
		return err
	}

	ended := bytes.HasSuffix(tail, []byte("\n\n")) || path.Ext(name) == ".toc" && bytes.HasSuffix(tail, []byte("\n"))
	if d.whole == nil {
		d.whole = map[string]bool{}
	}
	if err = d.spend(name); err == nil {
		d.whole[name] = ended
	}
	return err
}

func (d *Directories) addContents(dir string, in *bufio.Reader) error {
	r := &customReader{in: in, malformed: errDialect}
	r.header(formatTar, formatDirectory)

	var listed []string
	for entries := r.entries(); entries > 0 && r.err == nil; entries-- {
		r.entry()
		n := r.number()
		peeked, _ := in.Peek(int(max(n, 0))) // an error comes again
		name := path.Join(dir, string(peeked))
		if r.skip(n); n > 0 && r.err == nil {
			listed, r.err = append(listed, name), d.spend(name)
			r.require(inDirectory(name))
		}
	}

	switch r.err {
	case nil:
		d.listed = append(d.listed, listed...)
	case errDialect:
		return nil
	case io.EOF:
		return io.ErrUnexpectedEOF
	}
	return r.err
}

func (d *Directories) spend(name string) error {
	const overhead = 32
	if d.bytes += len(name) + overhead; d.bytes > maxDirectoryBytes {
		return errors.New("too many files in the directory format")
	}
	return nil
}

// standsAlone reports a dump of one file that is only named like a part, such as 20270103.dat.
func standsAlone(name string, in *bufio.Reader) bool {
	head, _ := in.Peek(markBytes) // an error comes again
	return path.Base(name) != tarContents && (len(head) == 0 || hasPrefix(head, customMagic, "--\n-- ", "--\r\n", "-- M", "/*!", "/*M!", "PRAGMA ", "\xff\xfe"))
}
