package document

import (
	"archive/zip"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"path"
	"strings"

	"dengbei/registry/inspection/delivery"
)

// Limits of an e-mail with all that it forwards.
const (
	maxMailParts = 200
	maxMailDepth = 8
)

// mailDocument is the pages of a message, followed by those of its attachments. What cannot be read has one page that says so, and whose
// text is an error.
type mailDocument struct {
	engine    *Engine
	parts     []*mailPart
	count     int
	leftBytes int64 // that forwarded messages and ZIP files may still take

	// One part is open at a time, since a failure of PDFium ends all its documents.
	current *mailPart
	doc     document
	content *flow
}

// mailPart is the text of a message, or an attachment.
type mailPart struct {
	File
	first int // page
	notes Notes
	err   error // why it cannot be read
}

func (e *Engine) openMail(f File) (document, error) {
	d := &mailDocument{engine: e, leftBytes: 2 * maxWholeBytes}
	f.Name = ""
	if err := d.addMessage(f, 0); err != nil {
		return nil, err
	}
	for _, p := range d.parts {
		e.cfg.Step(e.cfg.Timeout)
		if d.turnTo(p); errors.Is(p.err, errSetup) {
			return nil, p.err
		}
		p.first, d.count = d.count, d.count+d.doc.pages()
	}
	return d, nil
}

func (d *mailDocument) addMessage(f File, depth int) error {
	d.leftBytes -= f.Content.Size()
	b, err := readWhole(fromStart(f.Content), f.Content.Size())
	if err != nil {
		return err
	}
	m, err := delivery.ParseMail(b)
	if err != nil {
		return err
	}
	d.parts = append(d.parts, &mailPart{File: File{Name: f.Name, Kind: Plain, Content: inMemory([]byte(m.Text()))}, notes: Notes{TextOnly: m.HTML, Incomplete: m.Incomplete}})
	for _, a := range m.Attachments {
		if !d.full() {
			d.addFile(f, a.Name, a.Content, depth+1)
		}
	}
	if m.Incomplete {
		d.addUnread("邮件的其余部分 The rest of the message", ErrUnsupported)
	}
	return nil
}

// full reports whether no further part fits, and then ends the message with a page that says so.
func (d *mailDocument) full() bool {
	if len(d.parts) >= maxMailParts && !d.parts[0].notes.Truncated {
		d.parts[0].notes.Truncated = true
		d.addUnread("其余附件 Further attachments", ErrLimit)
	}
	return len(d.parts) >= maxMailParts
}

func (d *mailDocument) addUnread(name string, why error) {
	blame(&why)
	d.parts = append(d.parts, &mailPart{File: File{Name: name}, err: why})
}

// addFile adds a file that lies within f, and is read in the same way.
func (d *mailDocument) addFile(f File, name string, b []byte, depth int) {
	f.Name, f.Content = name, inMemory(b)
	var err error
	switch f.Kind, err = Detect(name, f.Content, f.Content.Size()); {
	case err != nil:
	case depth > maxMailDepth, f.Kind == Mail && f.Content.Size() > d.leftBytes:
		err = ErrLimit
	case f.Kind == Mail:
		err = d.addMessage(f, depth)
	case f.Kind == Unknown && strings.EqualFold(path.Ext(name), ".zip"):
		err = d.addArchive(f, depth)
	default:
		d.parts = append(d.parts, &mailPart{File: f})
	}
	if err != nil {
		d.addUnread(name, err)
	}
}

func (d *mailDocument) addArchive(f File, depth int) error {
	archive, err := delivery.OpenParts(f.Content, f.Content.Size())
	if err != nil {
		return err
	}
	for _, member := range archive.Files {
		if member.UncompressedSize64 == 0 || d.full() {
			continue
		}
		name, _ := delivery.Text([]byte(member.Name)) // wrong characters are replaced
		if b, err := d.unpack(member); err != nil {
			d.addUnread(f.Name+"/"+name, err)
		} else {
			d.addFile(f, f.Name+"/"+name, b, depth+1)
		}
	}
	return nil
}

func (d *mailDocument) unpack(member *zip.File) ([]byte, error) {
	if member.Flags&1 != 0 {
		return nil, ErrEncrypted
	}
	if member.UncompressedSize64 > uint64(d.leftBytes) {
		return nil, ErrLimit
	}
	r, err := member.Open()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnsupported, err)
	}
	defer r.Close()
	d.leftBytes -= int64(member.UncompressedSize64)
	return readWhole(r, int64(member.UncompressedSize64))
}

// turnTo makes p the open part.
func (d *mailDocument) turnTo(p *mailPart) {
	if d.current == p {
		return
	}
	d.close()
	if d.current = p; p.err == nil {
		p.err = d.open(p)
	}
	if p.err != nil {
		d.doc = d.notice(p.Name, p.err)
	}
}

func (d *mailDocument) open(p *mailPart) (err error) {
	defer blame(&err)
	p.formatted = true
	if d.doc, d.content, err = d.engine.read(p.File); err != nil {
		return err
	}
	if d.content != nil {
		p.notes.TextOnly, p.notes.Truncated = p.notes.TextOnly || d.content.notes.TextOnly, p.notes.Truncated || d.content.notes.Truncated
		p.notes.Incomplete = p.notes.Incomplete || d.content.notes.Incomplete
		d.doc = d.engine.layOut(d.content)
	}
	if d.doc.pages() == 0 {
		d.doc.close()
		return errors.New("it has no pages")
	}
	return nil
}

func (d *mailDocument) notice(name string, why error) document {
	return layOutText(d.engine.fonts(), fmt.Sprintf("未显示，请以原件为准。Not shown; see the original.\n\n%.200s\n%.200v", name, why))
}

// find opens the part that has a page, and returns the page's number within it.
func (d *mailDocument) find(page int) (*mailPart, int) {
	i := len(d.parts) - 1
	for d.parts[i].first > page {
		i--
	}
	d.turnTo(d.parts[i])
	return d.current, page - d.current.first
}

func (d *mailDocument) pages() int { return d.count }

func (d *mailDocument) text(page int) (string, error) {
	switch p, page := d.find(page); {
	case p.err != nil:
		return "", p.err
	case d.content != nil && page == 0:
		return d.content.text + sheetText(d.content.sheets), nil
	default:
		return d.doc.text(page)
	}
}

func (d *mailDocument) draw(page, pixels int, notes *Notes) (*image.RGBA, error) {
	p, page := d.find(page)
	*notes = p.notes
	var img *image.RGBA
	err := p.err
	if err == nil {
		img, err = d.doc.draw(page, pixels, notes)
	}
	switch {
	case p == d.parts[0], errors.Is(err, errSetup):
		return img, err
	case err != nil: // the message itself is sound
		notes.Incomplete = true
		return d.notice(p.Name, err).draw(0, pixels, notes)
	}
	return d.engine.captioned(img, fmt.Sprintf("附件 Attachment: %.60s  %d/%d", p.Name, page+1, d.doc.pages())), nil
}

func (d *mailDocument) close() {
	if d.current != nil {
		d.doc.close()
	}
	d.current = nil
}

// captioned puts a line of text above a page.
func (e *Engine) captioned(page *image.RGBA, text string) *image.RGBA {
	p := newPen(e.fonts(), max(16, page.Rect.Dx()/52))
	out := blank(max(page.Rect.Dx(), p.width(text)+2*p.pixels), page.Rect.Dy()+2*p.pixels)
	(&canvas{img: out, scale: 1}).fill(image.Rect(0, 0, out.Rect.Dx(), 2*p.pixels), 0xEE)
	p.write(out, image.Black, p.pixels, p.pixels*4/3, text)
	draw.Draw(out, page.Rect.Add(image.Pt(0, 2*p.pixels)), page, image.Point{}, draw.Src)
	return out
}
