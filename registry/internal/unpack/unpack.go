// Package unpack reads the members of archives in their stored order: ZIP, TAR (plain, gzip, bzip2, xz, zstd), 7z, RAR and ISO 9660. It also
// checks that a compound file is safe to open.
//
// Archives are untrusted. Directories and dictionaries are bounded here; callers bound how much they read of members.
package unpack

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
)

// Kind is an archive format. The values appear in the form of a record.
type Kind string

// The kinds. A compressed stream holds a TAR file, or else one member.
const (
	Zip      Kind = "zip"
	Tar      Kind = "tar"
	Gzip     Kind = "tgz"
	Bzip2    Kind = "tbz2"
	XZ       Kind = "txz"
	Zstd     Kind = "tzst"
	SevenZip Kind = "7z"
	RAR      Kind = "rar"
	ISO      Kind = "iso"
)

// Limits of one archive.
const (
	MaxMembers         = 250_000
	maxDirectoryBytes  = 32 << 20
	maxDictionaryBytes = 64 << 20 // what xz -9 uses
)

var (
	// ErrEncrypted is returned when an archive or a member needs a password.
	ErrEncrypted = errors.New("encrypted")
	// ErrUnsupported is returned for a possibly sound archive that uses a feature without a reader here.
	ErrUnsupported = errors.New("unsupported")
	// ErrLimit is returned for an archive beyond the limits on members, directory size or dictionary size.
	ErrLimit = errors.New("beyond the limits")
)

// Member is one entry of an archive.
type Member struct {
	Name      string // as stored; see [CleanName]
	Path      Path   // Name, decoded
	SizeBytes int64  // -1 if the archive does not say
	Mode      fs.FileMode
	ModTime   time.Time
	// Content is valid until the visit returns. It is an *io.SectionReader of the archive if the member is stored as it is.
	Content io.Reader
}

// KindByName returns the kind that a file name stands for, or "". Office documents are ZIP files too, so only a name makes a file a package.
func KindByName(name string) Kind {
	name = strings.ToLower(name)
	for _, k := range []struct {
		suffix string
		kind   Kind
	}{
		{".zip", Zip}, {".tar", Tar}, {".7z", SevenZip}, {".rar", RAR}, {".iso", ISO}, {".tar.gz", Gzip}, {".tgz", Gzip},
		{".tar.bz2", Bzip2}, {".tbz2", Bzip2}, {".tar.xz", XZ}, {".txz", XZ}, {".tar.zst", Zstd}, {".tzst", Zstd},
	} {
		if strings.HasSuffix(name, k.suffix) {
			return k.kind
		}
	}
	return ""
}

// HeadBytes is how much of a file [KindOf] looks at.
const HeadBytes = isoDescriptors + 8

// KindOf returns the kind that content shows, or "".
func KindOf(at io.ReaderAt, size int64) Kind {
	has := func(offset int64, magic string) bool {
		b := make([]byte, len(magic))
		if offset+int64(len(b)) > size {
			return false
		}
		n, _ := at.ReadAt(b, offset)
		return bytes.Equal(b[:n], []byte(magic))
	}
	switch {
	case has(0, "PK\x03\x04"):
		return Zip
	case has(0, sevenZipMagic):
		return SevenZip
	case has(0, "Rar!\x1a\x07"):
		return RAR
	case has(0, "\x1f\x8b\x08"):
		return Gzip
	case has(0, "BZh") && has(4, "1AY&SY"):
		return Bzip2
	case has(0, "\xfd7zXZ\x00"):
		return XZ
	case has(0, "\x28\xb5\x2f\xfd"):
		return Zstd
	case has(tarMagicAt, "ustar\x00"), has(tarMagicAt, "ustar  \x00"):
		return Tar
	case has(isoDescriptors+1, "CD001\x01"), has(isoDescriptors+1, "BEA01\x01"):
		return ISO
	}
	return ""
}

// Walk visits the members of an archive and stops at the first error, which it returns. An error that matches no sentinel of this package and
// comes from neither visit nor at means that the archive is damaged. The same holds for errors of reading a member.
func Walk(kind Kind, at io.ReaderAt, size int64, visit func(Member) error) (err error) {
	defer recoverAs(&err)
	counted := counting(visit)
	file := io.NewSectionReader(at, 0, size)
	switch kind {
	case Zip:
		z, err := OpenZip(at, size)
		if err != nil {
			return err
		}
		return WalkZip(z, size, counted)
	case Tar:
		return walkTar(file, counted)
	case SevenZip:
		return walkSevenZip(file, func(m Member) error {
			m.Path.Text = withSlashes(m.Name) // the format has only Unicode
			return counted(m)
		})
	case RAR:
		return walkRAR(file, counted)
	case ISO:
		return walkISO(file, counted)
	default:
		return walkCompressed(kind, file, counted)
	}
}

// counting bounds the members that visit gets, decodes their names, and turns the panics of their decoders into errors.
func counting(visit func(Member) error) func(Member) error {
	members := 0
	return func(m Member) error {
		if members++; members > MaxMembers {
			return ErrLimit
		}
		if m.Path == (Path{}) {
			m.Path = DecodePath(m.Name)
		}
		if _, plain := m.Content.(*io.SectionReader); !plain {
			m.Content = recovering{m.Content}
		}
		return visit(m)
	}
}

// recoverAs turns the panic of a decoder into an error.
func recoverAs(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("the decoder fails: %v", r)
	}
}

type recovering struct{ in io.Reader }

func (r recovering) Read(b []byte) (n int, err error) {
	defer recoverAs(&err)
	return r.in.Read(b)
}

// CleanName returns a member's name in UTF-8 with slashes and without "." segments, as unpacking programs create it. Anything unsafe stays.
func CleanName(name string) string {
	if !utf8.ValidString(name) { // first, because a GBK character may end in a backslash
		if s, err := simplifiedchinese.GB18030.NewDecoder().String(name); err == nil && !strings.Contains(s, "\uFFFD") {
			name = s
		}
	}
	return withSlashes(name)
}

func withSlashes(name string) string {
	name = strings.ReplaceAll(name, `\`, "/")
	for strings.Contains(name, "/./") {
		name = strings.ReplaceAll(name, "/./", "/")
	}
	if name == "." {
		return ""
	}
	return strings.TrimPrefix(name, "./")
}
