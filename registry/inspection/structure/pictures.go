package structure

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"dengbei/registry/internal/litter"
)

// foreignPictures are the endings of formats that can hold a scan, and that nothing here decodes.
var foreignPictures = strings.Fields(".avif .caj .ceb .cebx .djv .djvu .emf .heic .heif .jb2 .jxl .mdi .pcx .psd .wmf")

// IsForeignPicture reports a name with one of them.
func IsForeignPicture(name string) bool {
	return slices.Contains(foreignPictures, strings.ToLower(path.Ext(name)))
}

// IsForeignPhotograph reports a file that begins as WebP, HEIF or AVIF. Telephones and browsers save pages so, and this package does not decode them.
func IsForeignPhotograph(head []byte) bool {
	if len(head) < 12 {
		return false
	}
	isHEIF := hasPrefix(head[4:], "ftyp") && hasPrefix(head[8:], "heic", "heix", "heim", "heis", "hevc", "mif1", "msf1", "avif", "avis")
	return isHEIF || hasPrefix(head, "RIFF") && hasPrefix(head[8:], "WEBP")
}

// compoundPictures show a picture in a compound file: its own signature, or the header of an OfficeArt record that holds a DIB, TIFF, EMF or WMF.
var compoundPictures = []string{
	pngMagic, "\xff\xd8\xff\xe0", "\xff\xd8\xff\xe1", "\xff\xd8\xff\xdb", "\xff\xd8\xff\xee",
	"\x80\x7a\x1f\xf0", "\x40\x6e\x29\xf0", "\x40\x3d\x1a\xf0", "\x60\x21\x1b\xf0",
}

// mayShowScan reports whether a file that was just examined may show text in a picture. The members of archives and of zipped documents,
// and attachments, are examined by themselves.
func (x *examiner) mayShowScan(f File, head []byte) bool {
	contains := func(signs ...string) bool {
		content := x.whole(f)
		return int64(len(content)) < f.Size || slices.ContainsFunc(signs, func(sign string) bool { return bytes.Contains(content, []byte(sign)) })
	}

	name := strings.ToLower(f.Name)
	isPreview := x.depth > 0 && (strings.HasPrefix(name, "docprops/thumbnail") || strings.HasPrefix(name, "thumbnails/thumbnail"))
	switch {
	case isPreview, litter.Is(f.Name, f.Size):
		return false
	case isImage(head), IsForeignPhotograph(head), IsForeignPicture(name):
		return true
	case hasPrefix(head, oleMagic):
		return contains(compoundPictures...)
	case hasPrefix(head, `{\rtf`):
		return contains(`\pict`, `\objdata`)
	}
	return x.textLeft && (pdfStart(head) >= 0 || path.Ext(name) == ".ofd")
}
