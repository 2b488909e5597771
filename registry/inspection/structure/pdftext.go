package structure

import (
	"bytes"
	"strconv"
	"unicode/utf8"

	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"

	"dengbei/registry/internal/secrecy"
)

// Limits of the text of one PDF.
const (
	maxPageContentBytes = 256 << 20 // of all pages and forms together
	maxFormDepth        = 16
)

// pdfTextReader passes on the text that pages show, in the order in which they draw it (ISO 32000-1, 9.4).
type pdfTextReader struct {
	x        *examiner
	doc      *model.Context
	streams  *pdfStreams    // checks what is drawn; nil if the caller checks all streams
	checked  map[int64]bool // by offset, whether a stream is damaged
	fonts    map[types.IndirectRef]*pdfFont
	forms    map[types.IndirectRef]bool // that were read, with whether they have lettering
	room     int                        // bytes of content
	mappings int
	shown    int // characters
	piece    []byte
	position pdfPosition
	spans    []secrecy.Span // of the page, or of the form that is read
	codes    []string       // of each span in a simple font, else ""
	page     int
	shapes   shapes // of the page

	unknownGlyphs int // in a row
}

// pdfText reads pages, the forms that they draw and their annotations. Pictures, lettering, pages without text and codes without a meaning
// leave text unread. first is the number of the first of the pages.
func (x *examiner) pdfText(doc *model.Context, pages []pdfPage, first int, streams *pdfStreams) {
	t := &pdfTextReader{x: x, doc: doc, streams: streams, checked: map[int64]bool{},
		fonts: map[types.IndirectRef]*pdfFont{}, forms: map[types.IndirectRef]bool{}, room: maxPageContentBytes, mappings: maxMappings}
	for i, p := range pages {
		if x.ctx.Err() != nil {
			return
		}
		page, before := t.dict(p.node), t.shown
		contents, _ := doc.Dereference(page["Contents"])
		parts, isArray := contents.(types.Array)
		if !isArray && page["Contents"] != nil {
			parts = types.Array{page["Contents"]}
		}
		var content []byte
		t.page = first + i
		for _, s := range parts {
			if content = append(append(content, t.drawing(s)...), '\n'); len(content) > maxFilterBytes {
				x.textLeft = true
				break
			}
		}
		t.position, t.shapes = pdfPosition{page: secrecy.Identity}, shapes{}
		t.read(content, t.dict(p.resources), nil, 0)
		x.textLeft = x.textLeft || t.shown == before
		annotations, _ := doc.DereferenceArray(page["Annots"])
		for _, a := range annotations {
			t.annotation(t.dict(a))
		}
		if t.shapes.lettered {
			x.noteLettering(t.page)
		}
	}
}

func (t *pdfTextReader) dict(o types.Object) types.Dict {
	d, _ := t.doc.DereferenceDict(o) // what is none has no entries
	return d
}

func (t *pdfTextReader) stream(o types.Object) (types.StreamDict, bool) {
	o, _ = t.doc.Dereference(o)
	sd, ok := o.(types.StreamDict)
	return sd, ok
}

// content returns the decoded bytes of a stream, and notes it if there are none to be had.
func (t *pdfTextReader) content(o types.Object) []byte {
	b, _ := t.decode(o)
	return b
}

// drawing is content for a stream of the page. A viewer leaves out what is damaged, without a word.
func (t *pdfTextReader) drawing(o types.Object) []byte {
	b, ok := t.decode(o)
	if !ok || t.isBroken(o) {
		t.noteLacking()
	}
	return b
}

func (t *pdfTextReader) decode(o types.Object) (b []byte, ok bool) {
	sd, ok := t.stream(o)
	if !ok || t.room < 0 || t.x.ctx.Err() != nil {
		t.x.textLeft = true
		return nil, false
	}
	b, err := applyFilters(&sd, sd.FilterPipeline)
	t.room -= len(b)
	t.x.textLeft = t.x.textLeft || err != nil
	return b, err == nil
}

// isBroken reports a stream that is missing or damaged.
func (t *pdfTextReader) isBroken(o types.Object) bool {
	sd, isThere := t.stream(o)
	if !isThere || t.streams == nil {
		return !isThere
	}

	if _, isKnown := t.checked[sd.StreamOffset]; !isKnown {
		t.checked[sd.StreamOffset] = t.streams.isDamaged(&sd)
	}
	return t.checked[sd.StreamOffset]
}

func (t *pdfTextReader) noteLacking() {
	t.x.noteLettering(t.page)
	t.x.lettered.lacking[t.page] = true
}

func (t *pdfTextReader) annotation(a types.Dict) {
	for _, key := range []string{"Contents", "V"} {
		if text, err := t.doc.DereferenceText(a[key]); a[key] != nil && err == nil {
			t.x.text.line(text)
			t.x.finder.Page(t.page, []secrecy.Span{{Text: text}})
		}
	}
	if kind := a.Subtype(); kind != nil && *kind == "Ink" { // handwriting, which needs no appearance
		t.shapes.lettered = true
	}

	look := t.dict(a["AP"])["N"]
	if _, ok := t.stream(look); ok {
		t.shapes.squares = nil // each appearance has coordinates of its own
		t.form(look, nil, nil, 0)
	}
}

// form reads an XObject, once however often it is drawn.
func (t *pdfTextReader) form(o types.Object, resources types.Dict, font *pdfFont, depth int) {
	ref, _ := o.(types.IndirectRef)
	sd, ok := t.stream(o)
	if !ok || sd.Subtype() == nil || *sd.Subtype() != "Form" || depth > maxFormDepth {
		t.x.textLeft = true
		return
	}
	if lettered, isRead := t.forms[ref]; isRead {
		t.shapes.lettered = t.shapes.lettered || lettered
		return
	}
	t.forms[ref] = false
	if own := t.dict(sd.Dict["Resources"]); own != nil {
		resources = own
	}

	outer, before := t.position.page, t.shapes.lettered
	t.shapes.lettered = false
	t.position.page = t.matrix(sd.Dict["Matrix"]).Then(outer)
	t.read(t.drawing(o), resources, font, depth+1)
	t.position.page, t.forms[ref], t.shapes.lettered = outer, t.shapes.lettered, before || t.shapes.lettered
}

func (t *pdfTextReader) matrix(o types.Object) (m secrecy.Matrix) {
	numbers, _ := t.doc.DereferenceArray(o)
	if len(numbers) != len(m) {
		return secrecy.Identity
	}
	for i, number := range numbers {
		m[i], _ = t.doc.DereferenceNumber(number) // 0 for what is none
	}
	return m
}

func (t *pdfTextReader) font(o types.Object) *pdfFont {
	ref, shared := o.(types.IndirectRef)
	if !shared {
		return t.readFont(t.dict(o))
	}
	if t.fonts[ref] == nil {
		t.fonts[ref] = t.readFont(t.dict(o))
	}
	return t.fonts[ref]
}

func (t *pdfTextReader) read(l pdfLexer, resources types.Dict, font *pdfFont, depth int) {
	const maxOperands, maxSaved = 1 << 16, 256
	var operands []pdfToken
	type state struct {
		font     *pdfFont
		position pdfPosition
	}
	var saved []state
	outer, from := t.position, len(t.spans)
	defer func() { // a form is judged by itself, since a stamp or watermark lies over other text
		t.x.finder.Page(t.page, asChinese(t.spans[from:], t.codes[from:]))
		t.x.finder.Page(t.page, t.spans[from:])
		t.position, t.spans, t.codes = outer, t.spans[:from], t.codes[:from]
	}()
	fonts, begun := map[string]*pdfFont{}, t.shown
	if resources["Pattern"] != nil { // a pattern can draw text and pictures
		t.x.textLeft = true
	}
	for token := l.next(); token.kind != pdfEnd; token = l.next() {
		if token.kind != pdfKeyword {
			if operands = append(operands, token); len(operands) > maxOperands {
				t.x.textLeft, operands = true, operands[:0]
			}
			continue
		}
		var first []byte
		if len(operands) > 0 {
			first = operands[0].value
		}
		t.position.apply(token.value, operands)
		t.shapes.applyPDF(t.position.page, token.value, operands)
		switch string(token.value) {
		case "Tf":
			if font = fonts[string(first)]; font == nil {
				font = t.font(t.dict(resources["Font"])[string(first)])
				fonts[string(first)] = font
			}
		case "q":
			saved = append(saved[max(len(saved)-maxSaved, 0):], state{font, t.position})
		case "Q":
			if len(saved) > 0 {
				last := saved[len(saved)-1]
				font, t.position, saved = last.font, last.position, saved[:len(saved)-1]
			}
		case "'", `"`:
			t.x.text.line("")
			t.show(font, operands)
		case "Tj", "TJ":
			t.show(font, operands)
		case "Td", "TD", "Tm", "T*", "ET": // some programs place each character by itself, and those belong together
			if t.shown-begun > 1 || isNewLine(token.value, operands) {
				t.x.text.line("")
			}
			begun = t.shown
		case "Do":
			t.draw(t.dict(resources["XObject"])[string(first)], resources, font, depth)
		case "scn", "SCN", "gs":
			t.shapes.lettered = t.shapes.lettered || t.paintsShapes(string(token.value), operands, resources)
		case "ID": // the bytes of a picture follow
			t.x.textLeft = true
			l.skipImage()
		}
		operands = operands[:0]
	}
	t.x.text.line("")
}

// draw follows the operator that draws an XObject.
func (t *pdfTextReader) draw(o types.Object, resources types.Dict, font *pdfFont, depth int) {
	if t.isBroken(o) {
		t.noteLacking()
	}
	t.form(o, resources, font, depth)
}

// paintsShapes reports an operator that chooses a tiling pattern or a soft mask. Through either, a plain rectangle can show any text or picture.
func (t *pdfTextReader) paintsShapes(operator string, operands []pdfToken, resources types.Dict) bool {
	if len(operands) == 0 {
		return false
	}

	name := operands[len(operands)-1].value
	if operator == "gs" {
		return t.dict(t.dict(t.dict(resources["ExtGState"])[string(name)])["SMask"]) != nil
	}
	_, isTiling := t.stream(t.dict(resources["Pattern"])[string(name)])
	return isTiling
}

func isNewLine(operator []byte, operands []pdfToken) bool {
	if len(operands) != 2 {
		return string(operator) == "T*"
	}
	down, _ := strconv.ParseFloat(string(operands[1].value), 64)
	return down != 0
}

func (t *pdfTextReader) show(font *pdfFont, operands []pdfToken) {
	for _, o := range operands {
		if o.kind == pdfNumber {
			t.position.advance -= o.number() * t.position.size / 1000
		}
		if o.kind != pdfString {
			continue
		}
		known := false
		if t.piece = t.piece[:0]; font != nil {
			t.piece, known = font.appendText(t.piece, o.value)
		}
		t.x.textLeft = t.x.textLeft || !known
		t.countUnknown(font, o.value, known)
		t.shown += utf8.RuneCount(t.piece)
		t.x.text.write(t.piece)
		if len(t.spans) < secrecy.MaxSpans {
			codes := ""
			if font != nil && font.codeBytes == 1 && font.charset == nil {
				codes = string(o.value)
			}
			t.spans, t.codes = append(t.spans, t.position.draw(string(t.piece))), append(t.codes, codes)
		}
	}
}

// countUnknown takes two glyphs in a row without a meaning for lettering, which only OCR can read. A single one is mostly a bullet.
func (t *pdfTextReader) countUnknown(font *pdfFont, codes []byte, known bool) {
	switch {
	case font == nil:
		t.unknownGlyphs += len(codes)
	case !known || font.drawn:
		t.unknownGlyphs += len(codes) / font.codeBytes
	case len(bytes.TrimSpace(t.piece)) > 0:
		t.unknownGlyphs = 0
	}
	if t.unknownGlyphs >= 2 {
		t.shapes.lettered, t.unknownGlyphs = true, 0
	}
}

// skipImage goes on after the keyword that ends an inline image.
func (l *pdfLexer) skipImage() {
	for {
		at := bytes.Index(*l, []byte("EI"))
		if at < 0 {
			*l = nil
			return
		}
		alone := at > 0 && (*l)[at-1] <= ' '
		if *l = (*l)[at+2:]; alone && (len(*l) == 0 || (*l)[0] <= ' ') {
			return
		}
	}
}
