package structure

import (
	"archive/zip"
	"bufio"
	"bytes"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/secrecy"
	"dengbei/registry/internal/table"
	"dengbei/registry/internal/unpack"
)

// isDocument tells OFD, OOXML, OpenDocument and EPUB from archives of any files.
func isDocument(z *zip.Reader) bool {
	return slices.ContainsFunc([]string{"OFD.xml", "[Content_Types].xml", "word/document.xml", "META-INF/manifest.xml", "META-INF/container.xml"}, func(name string) bool {
		_, err := entry(z, name)
		return err == nil
	})
}

// document parses the XML parts of a document, and examines its pictures and attachments like files.
func (x *examiner) document(f File) []Remark {
	if x.depth > maxDepth {
		return []Remark{archiveUnread("it lies within too many other archives")}
	}
	var declared uint64
	for _, e := range f.Zip.File {
		declared += min(e.UncompressedSize64, 1<<40)
	}
	if declared > uint64(x.room) {
		return append(x.unpackRemarks(errRoom), unsought(f, nil)...)
	}
	parts := parts{unpack.NewParts(f.Zip)}
	var remarks []Remark
	var seals []Remark
	var o *ofd
	if parts.Entries["OFD.xml"] != nil {
		o, remarks = openOFD(x.ctx, parts, f.Roots)
		seals = o.seals(x.ctx)
	} else {
		remarks = parts.missingInOffice(x.ctx)
	}
	var found memberRemarks
	var spool unpack.Spool
	slides := parts.slideNumbers()
	in, before, mentions := bufio.NewReader(nil), x.text.written, x.text.mentions
	err := unpack.WalkZip(f.Zip, f.Size, func(m unpack.Member) error {
		name := unpack.PartName(m.Name)
		in.Reset(m.Content)
		m.Content = in
		head, err := in.Peek(16)
		if err != nil && err != io.EOF {
			return fmt.Errorf("%s: %w", name, err)
		}
		var own []Remark
		switch page := o != nil && o.pages[name]; {
		case page, len(head) > 0 && isXMLPart(name, head):
			own, err = x.xmlPart(m, page, secrecy.Position{Page: max(o.pageNumber(name), slides[name]), Part: name})
		case isInternalPart(name, head), o != nil && (o.signing[name] || path.Ext(name) == ".esl" || name == "signedvalue.dat"):
			own, err = internalRemarks(name), x.unpack(m, io.Discard)
		default:
			own, err = x.member(f, m, &spool)
		}
		if found.add(name, own); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	})
	x.textLeft = x.textLeft || x.text.written == before
	if x.text.mentions > mentions && table.IsWorkbook(f.Content, f.Size) {
		x.workbookMarks(f)
	}
	return slices.Concat(remarks, found.all, x.unpackRemarks(err), seals)
}

func isXMLPart(name string, head []byte) bool {
	switch strings.ToLower(path.Ext(name)) {
	case ".xml", ".rels":
		return true
	case ".vml": // Office writes it as HTML
		return false
	}
	return looksLikeXML(head)
}

// isInternalPart knows the parts that hold nothing of the record's content: fonts, previews, printer settings, macros and signatures.
func isInternalPart(name string, head []byte) bool {
	name = strings.ToLower(name)
	return len(head) == 0 || hasPrefix(head, "\x00\x01\x00\x00", "OTTO", "ttcf", "wOFF", "wOF2") ||
		slices.Contains([]string{".ttf", ".otf", ".ttc", ".cff", ".odttf", ".fntdata", ".icc", ".icm"}, path.Ext(name)) ||
		slices.ContainsFunc([]string{"thumbnail", "printersettings", "layout-cache", "vbaproject.bin"}, func(word string) bool {
			return strings.HasPrefix(path.Base(name), word)
		})
}

func internalRemarks(name string) []Remark {
	if strings.EqualFold(path.Base(name), "vbaProject.bin") {
		return []Remark{{Code: Active, Params: map[string]string{"kind": "VBA"}}}
	}
	return nil
}

// xmlPart parses a part. A page without text shows a picture or outlines, which only a person can read.
func (x *examiner) xmlPart(m unpack.Member, page bool, at secrecy.Position) ([]Remark, error) {
	if err := x.take(m.SizeBytes); err != nil {
		return nil, err
	}
	x.room -= m.SizeBytes // the ZIP reader gives no more than was declared
	hasText, err := x.markedXML(m.Content, at)
	x.textLeft = x.textLeft || page && !hasText
	remarks := xmlRemarks(err)
	if name := strings.ToLower(m.Name); strings.HasPrefix(name, "_xmlsignatures/sig") || name == "meta-inf/documentsignatures.xml" {
		remarks = append(remarks, unread(SignatureUnread, "signatures of office documents are not checked"))
	}
	_, err = copyUntilDone(x.ctx, io.Discard, m.Content)
	return remarks, err
}

// parts are the entries of a document by name.
type parts struct{ *unpack.Parts }

// decode reads a part, named as from inside another one, into v unless that is nil.
func (p *parts) decode(from, ref string, v any) (at string, raw []byte, err error) {
	at = p.Locate(from, ref)
	f := p.Entries[at]
	if f == nil {
		return at, nil, missingPart(at)
	}
	if raw, err = readEntry(f); err == nil && v != nil {
		dec, _ := newXMLDecoder(bytes.NewReader(raw))
		err = dec.Decode(v)
	}
	if err != nil {
		return at, nil, fmt.Errorf("%s: %w", clip.Remark(at), err)
	}
	return at, raw, nil
}

func missingPart(name string) error { return fmt.Errorf("/%s %w", clip.Remark(name), errNoPart) }
