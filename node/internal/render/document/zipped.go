package document

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"dengbei/node/internal/render/ofd"
	"dengbei/registry/inspection/delivery"
)

// openZipped tells the formats that are ZIP files apart by their members.
func (e *Engine) openZipped(f File) (document, *flow, error) {
	parts, err := delivery.OpenParts(f.Content, f.Content.Size())
	if err != nil {
		return nil, nil, err
	}
	members := func(patterns ...string) (found []*zip.File) {
		for _, pattern := range patterns {
			from := len(found)
			for _, m := range parts.Files {
				if ok, _ := path.Match(pattern, strings.ToLower(strings.TrimPrefix(m.Name, "/"))); ok {
					found = append(found, m)
				}
			}
			slices.SortFunc(found[from:], func(a, b *zip.File) int { // slide2 before slide10
				return cmp.Or(len(a.Name)-len(b.Name), strings.Compare(a.Name, b.Name))
			})
		}
		return found
	}
	var content *flow
	switch {
	case members("encryptions.xml") != nil:
		err = ErrEncrypted
	case members("ofd.xml") != nil:
		doc, err := ofd.Open(parts)
		return ofdDocument{e, doc}, nil, err
	case members("xl/workbook.xml") != nil:
		content, err = readSheets(f)
	case members("word/document*.xml") != nil:
		content, err = readOfficeXML(members("word/document*.xml", "word/footnotes.xml", "word/endnotes.xml", "word/header*.xml", "word/footer*.xml"), false)
	case members("ppt/presentation.xml") != nil:
		content, err = readOfficeXML(members("ppt/slides/*.xml"), false)
	case members("content.xml") == nil:
		err = ErrUnsupported
	case mentions(members("meta-inf/manifest.xml"), "encryption-data"):
		err = ErrEncrypted
	case mentions(members("mimetype"), "opendocument.spreadsheet"):
		content, err = readSheets(f)
	default:
		content, err = readOfficeXML(members("content.xml"), true)
	}
	return nil, content, err
}

func mentions(members []*zip.File, word string) bool {
	return slices.ContainsFunc(members, func(m *zip.File) bool {
		r, err := m.Open()
		if err != nil {
			return false
		}
		defer r.Close()
		b, _ := io.ReadAll(io.LimitReader(r, 1<<20)) // what could be read is enough
		return bytes.Contains(b, []byte(word))
	})
}

// readOfficeXML collects the paragraphs of Office Open XML or OpenDocument parts.
func readOfficeXML(parts []*zip.File, openDocument bool) (*flow, error) {
	var text bytes.Buffer
	for _, part := range parts {
		if err := appendParagraphs(&text, part, openDocument); err != nil {
			return nil, fmt.Errorf("%s: %w", part.Name, err)
		}
	}
	return officeText(text.String()), nil
}

func officeText(text string) *flow {
	return &flow{text: trim(text, maxShownBytes), notes: Notes{TextOnly: true, Truncated: len(text) > maxShownBytes}}
}

func appendParagraphs(text *bytes.Buffer, part *zip.File, openDocument bool) error {
	r, err := part.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	holdsText := func(name string) bool {
		if openDocument {
			return name == "p" || name == "h"
		}
		return name == "t"
	}
	endWith := func(separator byte) {
		text.Truncate(len(bytes.TrimRight(text.Bytes(), "\n\t")))
		text.WriteByte(separator)
	}
	for d, depth := xml.NewDecoder(r), 0; text.Len() <= maxShownBytes; {
		token, err := d.Token()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		switch t := token.(type) {
		case xml.StartElement:
			switch name := t.Name.Local; {
			case name == "Fallback", name == "tabs", name == "tracked-changes": // a second copy, tab stops, deleted text
				if err := d.Skip(); err != nil {
					return err
				}
			case name == "tab":
				text.WriteByte('\t')
			case name == "br", name == "line-break":
				text.WriteByte('\n')
			case name == "s" && openDocument:
				text.WriteByte(' ')
			case holdsText(name):
				depth++
			}
		case xml.EndElement:
			if holdsText(t.Name.Local) {
				depth--
			}
			switch t.Name.Local {
			case "p", "h":
				text.WriteByte('\n')
			case "tc", "table-cell":
				endWith('\t')
			case "tr", "table-row":
				endWith('\n')
			}
		case xml.CharData:
			if depth > 0 {
				text.Write(t)
			}
		}
	}
	return nil
}

func inMemory(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}
