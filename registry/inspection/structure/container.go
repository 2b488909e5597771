package structure

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"strconv"
	"strings"

	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/litter"
	"dengbei/registry/internal/unpack"
)

// Limits of what is unpacked from one file.
const (
	maxUnpackedBytes = 1 << 30 // or maxRatio times its size, if that is more
	maxRatio         = 200
	maxDepth         = 3  // archives around a file; a document in the innermost is still read
	maxMemberRemarks = 20 // of one code
)

var errRoom = errors.New("it unpacks to far more than its size")

func archiveUnread(reason string) Remark {
	return Remark{Code: ArchiveUnread, Params: map[string]string{"reason": reason}}
}

// zip examines a ZIP file as a document or as an archive.
func (x *examiner) zip(f File) []Remark {
	unpack.RegisterMethods(f.Zip)
	for _, e := range f.Zip.File {
		switch x.largest = max(x.largest, int64(min(e.UncompressedSize64, 1<<62))); {
		case e.Flags&1 != 0: // APPNOTE 4.4.4
			return encrypted(unpack.CleanName(e.Name))
		case !unpack.HasMethod(e.Method):
			return []Remark{{Code: Packing, Params: map[string]string{"entry": clip.Remark(e.Name), "method": strconv.Itoa(int(e.Method))}}}
		}
	}
	if part := lockedPart(f.Zip); part != "" {
		return encrypted(part)
	}
	if isDocument(f.Zip) {
		return x.document(f)
	}
	return x.members(f, func(visit func(unpack.Member) error) error { return unpack.WalkZip(f.Zip, f.Size, visit) })
}

// archive examines an archive that nobody has opened yet.
func (x *examiner) archive(f File, kind unpack.Kind) []Remark {
	if kind != unpack.Zip {
		return x.members(f, func(visit func(unpack.Member) error) error { return unpack.Walk(kind, f.Content, f.Size, visit) })
	}
	var err error
	if f.Zip, err = unpack.OpenZip(f.Content, f.Size); err != nil {
		return x.unpackRemarks(err)
	}
	return x.zip(f)
}

// members examines each file of an archive.
func (x *examiner) members(f File, walk func(visit func(unpack.Member) error) error) []Remark {
	if x.depth >= maxDepth {
		return []Remark{archiveUnread("it lies within too many other archives")}
	}
	x.inArchive = true
	var found memberRemarks
	var spool unpack.Spool
	err := walk(func(m unpack.Member) error {
		name := m.Path.Text
		if f.Package || !m.Mode.IsRegular() {
			return x.unpack(m, io.Discard)
		}
		x.text.line(name)
		textLeft, unsearched := x.textLeft, x.unsearched
		remarks, err := x.member(f, m, &spool)
		if litter.Is(name, m.SizeBytes) && len(remarks) == 1 && remarks[0].Code == Unexamined {
			remarks, x.textLeft, x.unsearched = nil, textLeft, unsearched
		}
		if m.SizeBytes < 0 && errors.Is(err, unpack.ErrLimit) { // one compressed file, such as a dump, hides no others
			remarks, err = []Remark{unopened("the entry is too large")}, nil
		}
		found.add(name, remarks)
		return err
	})
	return append(found.all, x.unpackRemarks(err)...)
}

// member examines one member of f like a file of its own.
func (x *examiner) member(f File, m unpack.Member, spool *unpack.Spool) ([]Remark, error) {
	inner := File{Name: m.Path.Text, Roots: f.Roots}
	if section, ok := m.Content.(*io.SectionReader); ok {
		if err := x.take(m.SizeBytes); err != nil {
			return nil, err
		}
		x.room -= m.SizeBytes
		inner.Content, inner.Size = section, m.SizeBytes
	} else {
		defer spool.Close()
		if err := x.unpack(m, spool); err != nil {
			return nil, err
		}
		inner.Content, inner.Size = spool, spool.Size()
	}
	if inner.Size == 0 {
		return nil, nil
	}
	defer x.enter(m.Name)()
	if x.visitMember != nil {
		x.visitMember(inner)
	}
	return x.file(inner), x.ctx.Err()
}

// take notes the size of a member, and refuses one that there is no room for.
func (x *examiner) take(sizeBytes int64) error {
	if x.largest = max(x.largest, sizeBytes); sizeBytes > x.room {
		return errRoom
	}
	return x.ctx.Err()
}

// unpack reads a member to its end, where its checksum is compared.
func (x *examiner) unpack(m unpack.Member, to io.Writer) error {
	if err := x.take(m.SizeBytes); err != nil {
		return err
	}
	n, err := copyUntilDone(x.ctx, to, io.LimitReader(m.Content, x.room+1))
	if err == nil {
		err = x.take(n)
	}
	x.room = max(x.room-n, 0)
	return err
}

// unpackRemarks says what an error of unpacking means.
func (x *examiner) unpackRemarks(err error) []Remark {
	var disk *fs.PathError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unpack.ErrEncrypted):
		return encrypted("ZIP, 7z, RAR")
	case x.ctx.Err() != nil:
		return []Remark{archiveUnread("it takes too long to read")}
	case errors.Is(err, errRoom):
		return []Remark{archiveUnread("it unpacks to far more than its size")}
	case errors.Is(err, unpack.ErrLimit):
		return []Remark{archiveUnread("it has too many members, too large a member or too large a dictionary")}
	case errors.Is(err, unpack.ErrUnsupported):
		return []Remark{archiveUnread(clip.Remark(err.Error()))}
	case errors.As(err, &disk):
		return []Remark{archiveUnread("its content cannot be read again")}
	}
	x.unsearched = true
	return []Remark{damaged("container: " + clip.Remark(err.Error()))}
}

// memberRemarks collects remarks about members. An archive of a thousand like files needs no thousand like remarks.
type memberRemarks struct {
	all    []Remark
	counts map[Code]int
}

func (m *memberRemarks) add(member string, remarks []Remark) {
	for _, r := range remarks {
		if m.counts == nil {
			m.counts = map[Code]int{}
		}
		if m.counts[r.Code]++; m.counts[r.Code] > maxMemberRemarks {
			continue
		}
		params := map[string]string{}
		maps.Copy(params, r.Params)
		params["member"] = strings.TrimSuffix(clip.Remark(member)+"/"+params["member"], "/")
		m.all = append(m.all, Remark{Code: r.Code, Params: params})
	}
}

// lockedPart names the part by which a document is encrypted inside its container, or is empty.
func lockedPart(z *zip.Reader) string {
	if f, err := entry(z, "META-INF/manifest.xml"); err == nil { // OpenDocument 1.3 part 2, 4.8
		if b, err := readEntry(f); err == nil && bytes.Contains(b, []byte("encryption-data")) {
			return "META-INF/manifest.xml"
		}
	}
	for _, name := range []string{"Encryptions.xml", "META-INF/encryption.xml"} { // GM/T 0099 for OFD; EPUB, where it may only hide fonts
		if f, err := entry(z, name); err == nil {
			if b, err := readEntry(f); err == nil && !onlyFonts(b) {
				return name
			}
		}
	}
	return ""
}

// onlyFonts reports an EPUB whose fonts are obfuscated and whose text is not (EPUB 3.3, 4.4).
func onlyFonts(encryption []byte) bool {
	methods := bytes.Count(encryption, []byte("EncryptionMethod"))
	fonts := bytes.Count(encryption, []byte("http://www.idpf.org/2008/embedding")) + bytes.Count(encryption, []byte("http://ns.adobe.com/pdf/enc#RC"))
	return fonts > 0 && methods <= 2*fonts // a tag, and perhaps its end
}
