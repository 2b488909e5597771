package structure

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/richardlehane/mscfb"
)

// maxUnpackedBytes is how much of a container is unpacked to see whether its check sums hold.
const maxUnpackedBytes = 256 << 20

const oleMagic = "\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1"

func lookZip(ctx context.Context, f File) ([]Remark, string) {
	for _, e := range f.Zip.File {
		name := clip(e.Name)
		switch {
		case e.Flags&1 != 0: // APPNOTE 4.4.4
			return []Remark{{Code: Encrypted, Params: map[string]string{"part": name}}}, ""
		case e.Method != zip.Store && e.Method != zip.Deflate:
			return []Remark{{Code: Packing, Params: map[string]string{"entry": name, "method": strconv.Itoa(int(e.Method))}}}, ""
		}
	}
	if part := lockedPart(f.Zip); part != "" {
		return []Remark{{Code: Encrypted, Params: map[string]string{"part": part}}}, ""
	}
	text, remark := unpack(ctx, f.Zip)
	if remark != nil {
		return []Remark{*remark}, text
	}
	if _, err := entry(f.Zip, "OFD.xml"); err == nil {
		return lookOFD(ctx, f), text
	}
	return nil, text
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

// unpack reads every entry, so that its check sum is compared, and collects the text of documents.
func unpack(ctx context.Context, z *zip.Reader) (string, *Remark) {
	var text strings.Builder
	left, document := int64(maxUnpackedBytes), isDocument(z)
	for _, e := range z.File {
		if ctx.Err() != nil || int64(e.UncompressedSize64) > left || int64(e.UncompressedSize64) < 0 {
			r := unopened("the container is too large to unpack all of it")
			return text.String(), &r
		}
		left -= int64(e.UncompressedSize64)
		r, err := e.Open()
		if err != nil {
			d := damaged("container: " + clip(e.Name) + ": " + clip(err.Error()))
			return text.String(), &d
		}
		if document && text.Len() < textRoom(e.Name) {
			s, _ := readXML(io.LimitReader(r, 4*maxTextBytes)) // the beginning of a document is none; the rest is read below
			text.WriteString(s)
		}
		_, err = io.Copy(io.Discard, r)
		r.Close()
		if err != nil {
			d := damaged("container: " + clip(e.Name) + ": " + clip(err.Error()))
			return text.String(), &d
		}
	}
	return text.String(), nil
}

// isDocument tells OFD, OOXML and OpenDocument from containers of any files.
func isDocument(z *zip.Reader) bool {
	return slices.ContainsFunc([]string{"OFD.xml", "[Content_Types].xml", "word/document.xml", "META-INF/manifest.xml"}, func(name string) bool {
		_, err := entry(z, name)
		return err == nil
	})
}

// textRoom is up to how much text an entry is still read, if a document keeps there what a reader sees. Marks stand in headers, which come after
// the body.
func textRoom(name string) int {
	stem, ok := strings.CutSuffix(path.Base(name), ".xml")
	switch stem = strings.TrimRight(stem, "0123456789"); {
	case ok && slices.Contains([]string{"Content", "document", "content", "sharedStrings", "slide"}, stem):
		return maxTextBytes
	case ok && (stem == "header" || stem == "footer"), name == "styles.xml": // where OpenDocument has them
		return 4 * maxTextBytes
	default:
		return 0
	}
}

// lookOLE looks into the files of older office programs for signs of a password: MS-OFFCRYPTO 2.3.1, MS-XLS 2.4.117 and MS-DOC 2.5.2. The caller
// has checked that the chains in the file end.
func lookOLE(f File) []Remark {
	r, err := mscfb.New(io.NewSectionReader(f.Content, 0, f.Size))
	if err != nil {
		return []Remark{damaged("compound file: " + clip(err.Error()))}
	}
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return []Remark{damaged("compound file: " + clip(err.Error()))}
		}
		locked := false
		switch e.Name {
		case "EncryptedPackage":
			locked = true
		case "Workbook", "Book":
			locked = hasFilePass(e)
		case "WordDocument":
			var fib [12]byte
			_, err := io.ReadFull(e, fib[:])
			locked = err == nil && binary.LittleEndian.Uint16(fib[10:])&0x0100 != 0
		}
		if locked {
			return []Remark{{Code: Encrypted, Params: map[string]string{"part": clip(e.Name)}}}
		}
	}
}

// hasFilePass looks for the record that says a workbook is encrypted, which stands among the first.
func hasFilePass(r io.Reader) bool {
	const filePass, first = 0x2F, 32
	for range first {
		var h [4]byte
		if _, err := io.ReadFull(r, h[:]); err != nil {
			return false
		}
		if binary.LittleEndian.Uint16(h[:]) == filePass {
			return true
		}
		if _, err := io.CopyN(io.Discard, r, int64(binary.LittleEndian.Uint16(h[2:]))); err != nil {
			return false
		}
	}
	return false
}
