package office

import (
	"bytes"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/beevik/etree"

	"dengbei/registry/inspection/delivery"
)

var htmlTag = regexp.MustCompile(`(?i)<(html|body|div|p|table|span|br|h\d|[uo]l|img)[\s/>]`)

// imported reads the part that an altChunk element stands for (ECMA-376 part 1, 17.17.2.1). The frozen copy gets its paragraphs.
func (d *docxReader) imported(e *etree.Element, p presence) {
	a := d.archive
	name := a.targets(d.part)[attr(e, "id")]
	content := a.take(name)
	w := &wordWriter{archive: a, part: d.part}
	switch {
	case a.Find(name) == nil:
		d.miss(d.part + ": altChunk")
	case bytes.HasPrefix(content, []byte(zipMagic)), IsFlat(content):
		if inner, ok := d.nested(name, func(inner *reader) error { return inner.read(content) }); ok {
			if d.include(inner, p); !d.inline(e, inner.Frozen) {
				a.put(name, inner.Frozen)
			}
		}
		return
	case bytes.HasPrefix(content, []byte(rtfMagic)):
		inner := &reader{purpose: Survey}
		inner.rtf(content)
		if w.plain(importedRTF(content)); inner.Unread != "" || inner.Comments != nil || bytes.Contains(content, []byte(`\pict`)) {
			d.miss(name)
		}
	case delivery.IsMail(content[:min(len(content), 4096)], ".mht"):
		w.archived(content)
	default:
		text, valid := delivery.Text(content)
		if w.incomplete = !valid || strings.ContainsRune(text, 0); strings.EqualFold(path.Ext(name), ".txt") ||
			!htmlTag.MatchString(text) && !strings.Contains(strings.ToLower(path.Ext(name)), "htm") {
			w.plain(text)
		} else {
			w.page(text)
		}
	}
	if w.incomplete {
		d.miss(name)
	}
	body := a.fragment(name, "<w:body>"+w.String()+"</w:body>")
	for _, c := range body.ChildElements() {
		c.CreateAttr("xmlns:w", wordNamespace)
		d.walk(c, p)
	}
	replace(e, body)
}

// inline puts the body of a DOCX file in the place of e, unless it needs more of its own parts than pictures. LibreOffice imports such a file
// itself, but may then drop the headers and footers.
func (d *docxReader) inline(e *etree.Element, file []byte) bool {
	const main = "word/document.xml"
	parts, err := delivery.OpenParts(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return false
	}
	inner := newArchive(parts)
	root, pictures := inner.parse(main).Root(), map[string]string{}
	body := child(root, "body")
	if body == nil || slices.ContainsFunc(body.FindElements(".//*"), func(c *etree.Element) bool {
		return strings.HasSuffix(c.Tag, "Reference") || slices.Contains([]string{"numId", "altChunk", "chart", "relIds", "object"}, c.Tag)
	}) {
		return false
	}
	for _, to := range inner.relations(main) {
		if to.kind == "image" {
			pictures[to.id] = d.archive.relate(d.part, to.kind, d.archive.add("word/media/", path.Ext(to.target), inner.read(to.target)))
		}
	}
	for _, c := range body.FindElements(".//*") {
		for i := range c.Attr {
			if a := &c.Attr[i]; a.NamespaceURI() == relationNamespace {
				a.Value = pictures[a.Value] // a link keeps only its text
			}
		}
	}
	for _, c := range body.ChildElements() {
		declare(c, root)
	}
	replace(e, body)
	return true
}

// include adds what an imported document prints.
func (r *reader) include(inner *reader, p presence) {
	r.flush()
	r.add(strings.Join(inner.Text.Passages, "\n"), p)
	t, from := &r.Text, inner.Text
	t.Optional, t.Labels, t.Start = append(t.Optional, from.Optional...), t.Labels+from.Labels, max(t.Start, from.Start)
	t.PerPage, t.Unread, r.HasText = max(t.PerPage, from.PerPage), t.Unread || from.Unread, r.HasText || inner.HasText
	r.Comments, r.Objects = append(r.Comments, inner.Comments...), append(r.Objects, inner.Objects...)
}

// archived writes a web page that is stored with its pictures (MHTML).
func (w *wordWriter) archived(content []byte) {
	m, err := delivery.ParseMail(content)
	if w.incomplete = err != nil || m.Incomplete; err != nil {
		return
	}
	w.files = map[string][]byte{}
	for _, f := range m.Attachments {
		name := baseName(f.Name)
		w.files[name] = f.Content
		// Pictures of data URLs are listed by their type, and Word adds its settings.
		used := slices.ContainsFunc(m.Sources, func(source string) bool { return strings.Contains(source, name) })
		w.incomplete = w.incomplete || !used && !slices.Contains([]string{".xml", ".thmx", ".mso", ".css"}, path.Ext(name))
	}
	for _, source := range m.Sources {
		w.page(source)
	}
	if m.Sources == nil {
		w.plain(m.Body)
	}
}

func baseName(location string) string { return location[strings.LastIndexAny(location, `/\:`)+1:] }
