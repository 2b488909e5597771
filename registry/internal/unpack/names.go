package unpack

import (
	"archive/zip"
	"encoding/binary"
	"hash/crc32"
	"strings"
	"unicode/utf8"

	"dengbei/registry/internal/codepage"
)

// Path is a member's name as [CleanName] describes it, with each of its folders and its file name decoded by itself. It is no valid UTF-8
// if one of them is in no known encoding.
type Path struct {
	Text    string
	Guessed codepage.NameEncoding // in which a part was read that may be in another; "" if there is no such doubt
}

// DecodePath is for an archive that does not say how its names are encoded, such as TAR. Most are made with UTF-8.
func DecodePath(name string) Path { return decodePath(name, codepage.UTF8, nil) }

func decodePath(name string, usual codepage.NameEncoding, around census) (p Path) {
	parts := strings.Split(name, "/") // unlike a backslash, a slash is never half of a character
	for i, part := range parts {
		read := codepage.ReadName(part, usual)
		if parts[i] = read.Text; read.Doubtful || read.Ambiguous && !around.vouchesFor(read.Encoding) {
			p.Guessed = read.Encoding
		}
	}

	p.Text = withSlashes(strings.Join(parts, "/"))
	return p
}

// ZipPaths returns the path of each entry of a ZIP file. Programs that add to one leave the other entries as they are, so encodings mix.
func ZipPaths(files []*zip.File) []Path {
	around := censusOf(files)
	usual := around.usual()

	paths := make([]Path, len(files))
	for i, f := range files {
		if name, isStated := statedName(f); isStated {
			paths[i].Text = withSlashes(name)
		} else {
			paths[i] = decodePath(f.Name, usual, around)
		}
	}
	return paths
}

// census counts the names of an archive that leave no doubt about their encoding.
type census map[codepage.NameEncoding]int

func censusOf(files []*zip.File) census {
	c := census{}
	for _, f := range files {
		if _, isStated := statedName(f); isStated {
			continue
		}

		for part := range strings.SplitSeq(f.Name, "/") {
			if read := codepage.ReadName(part, ""); read.Encoding != "" && !read.Doubtful && !read.Ambiguous {
				c[read.Encoding]++
			}
		}
	}
	return c
}

// usual returns the encoding of more than half of the names, or "".
func (c census) usual() codepage.NameEncoding {
	all := c[codepage.UTF8] + c[codepage.GBK] + c[codepage.Big5]
	for encoding, n := range c {
		if 2*n > all {
			return encoding
		}
	}
	return ""
}

// vouchesFor reports whether a code page is the only one that the archive is known to use.
func (c census) vouchesFor(page codepage.NameEncoding) bool {
	return c[page] > 0 && c[page] == c[codepage.GBK]+c[codepage.Big5]
}

// statedName returns the name of an entry that says it is UTF-8, and is.
func statedName(f *zip.File) (string, bool) {
	if name, ok := UnicodePath(f); ok && utf8.ValidString(name) {
		return name, true
	}
	return f.Name, f.Flags&ZipUTF8 != 0 && utf8.ValidString(f.Name)
}

// ZipUTF8 is the flag of an entry whose name is UTF-8 (APPNOTE 4.4.4).
const ZipUTF8 = 0x800

// UnicodePath returns the Unicode Path field of an entry (APPNOTE 4.6.9), if it has one that belongs to its name.
func UnicodePath(f *zip.File) (string, bool) {
	for b := f.Extra; len(b) >= 4; {
		id, n := binary.LittleEndian.Uint16(b), int(binary.LittleEndian.Uint16(b[2:]))
		if b = b[4:]; n > len(b) {
			break
		}
		if id == 0x7075 && n > 5 && b[0] == 1 && binary.LittleEndian.Uint32(b[1:]) == crc32.ChecksumIEEE([]byte(f.Name)) {
			return string(b[5:n]), true
		}
		b = b[n:]
	}
	return "", false
}
