// Package certificatepdf prints a certificate as a PDF: one A4 page, and its annexes. It embeds the characters that it uses of an
// installed font. It is apart from package certificate so that the offline verifier stays small.
package certificatepdf

import (
	"fmt"
	"io"

	"codeberg.org/go-pdf/fpdf"
	qr "github.com/piglig/go-qr"

	"dengbei/registry/certificate"
)

// Measures in millimetres.
const (
	pageWidth, pageHeight = 210.0, 297.0
	frame                 = 14.0
	faceMargin            = 28.0
	annexMargin           = 20.0
	textBottom            = 214.0 // of the face; below it is room for a seal of 42 mm
	sealTop               = 228.0
)

// Render writes the certificate that v proved, with the certificate file attached. It looks for a font below fontDirs, usually [FontDirs],
// and returns [ErrNoFont] if there is none.
func Render(w io.Writer, v *certificate.Verified, page certificate.Page, fontDirs []string) (err error) {
	s, err := certificate.SheetOf(v, page)
	if err != nil {
		return err
	}
	f, err := findFont(fontDirs, s.Brief)
	if err != nil {
		return err
	}
	defer func() {
		if p := recover(); p != nil { // the library indexes a font's tables without checking them
			err = fmt.Errorf("certificate %s as PDF: the installed font cannot be read: %v", s.Number, p)
		}
	}()
	d := newDocument(s, f)
	d.face(s)
	err = d.check(s.Check)
	d.annex(s)
	if err == nil {
		err = d.codes(s)
	}
	if err == nil {
		d.items(s.Items)
		err = d.Output(w)
	}
	if err != nil {
		return fmt.Errorf("certificate %s as PDF: %w", s.Number, err)
	}
	return nil
}

func newDocument(s *certificate.Sheet, f *font) document {
	d := document{fpdf.New("P", "mm", "A4", ""), f}
	d.AddUTF8FontFromBytes("text", "", f.file)
	d.SetFont("text", "", 10)
	d.SetCellMargin(0)
	d.SetMargins(annexMargin, annexMargin, annexMargin)
	d.SetTitle(d.spell(s.Title+" "+s.Number), true)
	d.SetAuthor(d.spell(s.Authority), true)
	d.SetLang(s.Lang)
	d.SetCreationDate(s.At)
	d.SetModificationDate(s.At)
	d.SetCatalogSort(true)
	attached := []fpdf.Attachment{{Content: s.File, Filename: s.Number + ".tlog-proof"}}
	if s.Chain != "" {
		attached = append(attached, fpdf.Attachment{Content: []byte(s.Chain), Filename: certificate.ChainFileName})
	}
	d.SetAttachments(attached)
	d.SetFooterFunc(func() {
		if d.PageNo() > 1 {
			d.SetY(pageHeight - 14)
			d.paragraph(fmt.Sprintf("%s  %s  - %d -", s.Number, s.AnnexTitle, d.PageNo()-1), style{8, 4, "C"}, annexMargin, pageWidth-2*annexMargin)
		}
	})
	return d
}

// face sets the certificate itself, in smaller type if long names need that.
func (d document) face(s *certificate.Sheet) {
	scale := d.faceScale(s)
	d.SetAutoPageBreak(false, 0)
	d.AddPage()
	d.SetDrawColor(156, 28, 28)
	d.SetLineWidth(0.9)
	d.Rect(frame, frame, pageWidth-2*frame, pageHeight-2*frame, "D")
	d.SetLineWidth(0.25)
	d.Rect(frame+1.6, frame+1.6, pageWidth-2*frame-3.2, pageHeight-2*frame-3.2, "D")

	const width = pageWidth - 2*faceMargin
	d.SetY(faceTop)
	for i, p := range faceHead(s, scale) {
		if d.SetTextColor(0, 0, 0); i == 0 {
			d.SetTextColor(156, 28, 28)
		}
		if p.ruled {
			d.Line(faceMargin, d.GetY()-6*scale, pageWidth-faceMargin, d.GetY()-6*scale)
		}
		d.paragraph(p.text, p.style, faceMargin, width)
		d.Ln(p.after)
	}
	d.table(s.Facts, factStyle(scale), faceMargin, factNames)
	d.SetTextColor(156, 28, 28)
	for _, text := range s.Warnings {
		d.Ln(3)
		d.paragraph(text, factStyle(scale), faceMargin, width)
	}
	d.SetTextColor(0, 0, 0)
	d.SetY(sealTop)
	for _, text := range []string{s.Authority, s.Seal, s.Date} {
		d.paragraph(text, style{13 * scale, 8 * scale, "C"}, pageWidth-faceMargin-80, 80)
	}
	d.SetTextColor(70, 70, 70)
	if d.SetY(266); s.Brief { // it has a line more
		d.SetY(263.5)
	}
	d.paragraph(s.Footnote, style{8, 4.2, "L"}, faceMargin, width)
	d.SetTextColor(0, 0, 0)
}

// check draws the link for the public beside the seal.
func (d document) check(c certificate.CheckWords) error {
	if c.Link == "" {
		return nil
	}
	code, err := qr.EncodeText(c.Link, qr.Medium)
	if err != nil {
		return fmt.Errorf("QR code: %w", err)
	}
	const top, side = textBottom + 4, 28.0
	d.drawCode(code, faceMargin, top, side)
	d.SetY(top + side + 3)
	for _, line := range c.Lines {
		d.paragraph(line, style{8.5, 4, "L"}, faceMargin, 74)
	}
	return nil
}

func (d document) items(list certificate.Section) {
	if len(list.Rows) > 0 {
		d.AddPage()
		d.section(list, 58)
	}
}

const (
	faceTop   = 28.0
	factNames = 32.0 // width of the first column
)

func factStyle(scale float64) style { return style{11 * scale, 6 * scale, "L"} }

// block is a paragraph with the space after it.
type block struct {
	text  string
	style style
	after float64
	ruled bool // a line is drawn above it
}

func faceHead(s *certificate.Sheet, scale float64) []block {
	lead := s.Lead
	if s.Lang == certificate.DefaultLanguage {
		lead = "\u3000\u3000" + lead
	}
	return []block{
		{text: s.Authority, style: style{20 * scale, 10 * scale, "C"}, after: 4 * scale},
		{text: s.Title, style: style{32 * scale, 15 * scale, "C"}, after: 3 * scale},
		{text: s.NumberLine, style: style{11 * scale, 6 * scale, "C"}, after: 11 * scale},
		{text: lead, style: style{13 * scale, 8.5 * scale, "L"}, after: 7 * scale, ruled: true},
	}
}

// faceScale returns the size of the type at which the text ends above the seal.
func (d document) faceScale(s *certificate.Sheet) float64 {
	scale := 1.0
	for scale > 0.5 && d.faceHeight(s, scale) > textBottom {
		scale -= 0.05
	}
	return scale
}

// faceHeight returns where the text above the seal would end.
func (d document) faceHeight(s *certificate.Sheet, scale float64) float64 {
	const width = pageWidth - 2*faceMargin
	y, facts := faceTop, factStyle(scale)
	for _, p := range faceHead(s, scale) {
		y += float64(len(d.lines(p.text, p.style, width)))*p.style.leading + p.after
	}
	for _, row := range s.Facts {
		y += d.rowHeight(row, facts, faceMargin, factNames)
	}
	for _, text := range s.Warnings {
		y += 3 + float64(len(d.lines(text, facts, width)))*facts.leading
	}
	return y
}

const cellPadding = 2.0

func valueWidth(margin, names float64) float64 { return pageWidth - 2*margin - names - 2*cellPadding }

func (d document) rowHeight(row certificate.Row, s style, margin, names float64) float64 {
	lines := max(len(d.lines(row.Name, s, names-2*cellPadding)), len(d.lines(row.Value, s, valueWidth(margin, names))))
	return (float64(lines) + 0.5) * s.leading
}

// rowsOfOnePage is how many lines of a value are kept together. A longer one goes on in further rows.
const rowsOfOnePage = 30

func (d document) table(rows []certificate.Row, s style, margin, names float64) {
	d.SetDrawColor(140, 140, 140)
	d.SetLineWidth(0.15)
	for _, row := range rows {
		name, rest := d.lines(row.Name, s, names-2*cellPadding), d.lines(row.Value, s, valueWidth(margin, names))
		for more := true; more; more = len(rest) > 0 {
			value := rest[:min(len(rest), rowsOfOnePage)]
			rest = rest[len(value):]
			height := (float64(max(len(name), len(value))) + 0.5) * s.leading
			d.room(height)
			top := d.GetY()
			d.cell(name, s, margin, top, names, height)
			d.cell(value, s, margin+names, top, pageWidth-2*margin-names, height)
			d.SetY(top + height)
		}
	}
}

func (d document) cell(lines []string, s style, left, top, width, height float64) {
	d.Rect(left, top, width, height, "D")
	for i, line := range lines {
		d.SetXY(left+cellPadding, top+(float64(i)+0.25)*s.leading)
		d.CellFormat(width-2*cellPadding, s.leading, line, "", 0, s.align, false, 0, "")
	}
}

func (d document) annex(s *certificate.Sheet) {
	if d.SetAutoPageBreak(true, annexMargin); len(s.Annex) == 0 {
		return
	}
	d.AddPage()
	d.paragraph(s.AnnexTitle, style{14, 8, "L"}, annexMargin, pageWidth-2*annexMargin)
	for _, section := range s.Annex {
		d.section(section, 38)
	}
}

// section gives the first column of its table a width of names.
func (d document) section(s certificate.Section, names float64) {
	const width = pageWidth - 2*annexMargin
	text := style{8, 4, "L"}
	d.room(20)
	d.Ln(2)
	d.paragraph(s.Title, style{10, 6.5, "L"}, annexMargin, width)
	d.table(s.Rows, text, annexMargin, names)
	for _, note := range s.Notes {
		d.Ln(1)
		d.paragraph(note, text, annexMargin, width)
	}
}

// codes draws the QR codes. Three in a row keep those of a time-stamped certificate on one page.
func (d document) codes(s *certificate.Sheet) error {
	perRow, side, step, left, across := 2, 68.0, 78.0, annexMargin+8, 86.0
	if s.Brief {
		perRow, side, step, left, across = 3, 52, 59, annexMargin, 59
	}
	for i, text := range s.CodeTexts {
		if i == 0 {
			d.AddPage()
			d.section(s.Codes, 0)
			d.Ln(5)
		}
		code, err := qr.EncodeText(text, qr.Medium)
		if err != nil {
			return fmt.Errorf("QR code: %w", err)
		}
		if i%perRow == 0 {
			d.room(side)
		}
		d.drawCode(code, left+float64(i%perRow)*across, d.GetY(), side)
		if i%perRow == perRow-1 {
			d.Ln(step)
		}
	}
	return nil
}

// drawCode fills one path, so that no viewer shows seams between the modules.
func (d document) drawCode(code *qr.QrCode, left, top, side float64) {
	k, module := d.GetConversionRatio(), side/float64(code.Size())
	d.RawWriteStr(fmt.Sprintf("q 0 g %.4f 0 0 %.4f %.2f %.2f cm", module*k, -module*k, left*k, (pageHeight-top)*k))
	for y := range code.Size() {
		for x := 0; x < code.Size(); x++ {
			from := x
			for x < code.Size() && code.Module(x, y) {
				x++
			}
			if x > from {
				d.RawWriteStr(fmt.Sprintf("%d %d %d 1 re", from, y, x-from))
			}
		}
	}
	d.RawWriteStr("f Q")
}
