package document

import (
	"crypto/sha256"
	"errors"
	"image"
	"os"
	"path/filepath"
	"strings"

	"dengbei/node/internal/render/office"
	"dengbei/node/internal/render/textdiff"
)

// conversion is the last Office file that was converted, so that turning a page does not start LibreOffice again.
type conversion struct {
	source [sha256.Size]byte
	pdf    []byte // nil if it differs from the file
	other  string // the text that is not on its pages
}

// convert has LibreOffice make a PDF of an Office file.
func (e *Engine) convert(f File) (document, error) {
	b, err := readWhole(fromStart(f.Content), f.Content.Size())
	if err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(b); sum != e.converted.source {
		file, err := readOffice(f, office.Print)
		if err != nil {
			return nil, err
		}
		pdf, err := e.faithfulPDF(file)
		if err != nil {
			return nil, err
		}
		other := file.Remarks()
		for _, o := range file.Objects {
			other = append(other, o.Passages...)
		}
		e.converted = conversion{sum, pdf, trim(strings.Join(other, "\n"), maxShownBytes)}
	}
	if e.converted.pdf == nil {
		return nil, errors.New("the pages differ from the stored text")
	}
	doc, err := e.openPDF(inMemory(e.converted.pdf))
	if err != nil || e.converted.other == "" {
		return doc, err
	}
	return withText{doc, layOutText(e.fonts(), otherText+"\n\n"+e.converted.other)}, nil
}

// withText is a document with pages of text after its own.
type withText struct {
	document
	more *printed
}

func (d withText) pages() int { return d.document.pages() + d.more.pages() }

func (d withText) draw(page, pixels int, notes *Notes) (*image.RGBA, error) {
	if own := d.document.pages(); page >= own {
		return d.more.draw(page-own, pixels, notes)
	}
	return d.document.draw(page, pixels, notes)
}

// faithfulPDF returns nil if LibreOffice prints other text than the file stores.
func (e *Engine) faithfulPDF(file office.File) ([]byte, error) {
	pdf, err := e.runLibreOffice(file.Frozen)
	if err != nil {
		return nil, err
	}
	doc, err := e.openPDF(inMemory(pdf))
	if err != nil {
		return nil, err
	}
	defer doc.close()
	pages := make([]PrintedPage, doc.pages())
	for i := range pages {
		e.cfg.Step(e.cfg.Timeout)
		if pages[i], err = doc.printedPage(i); err != nil {
			return nil, err
		}
	}
	if textdiff.Compare(file.Text, PageTexts(pages)) != (textdiff.Result{}) {
		return nil, nil
	}
	return pdf, nil
}

func (e *Engine) runLibreOffice(content []byte) ([]byte, error) {
	dir := e.cfg.TempDir
	if err := errors.Join(os.MkdirAll(filepath.Dir(dir), 0o700), os.Mkdir(dir, 0o700)); err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	// The file's own name never reaches the command line. LibreOffice tells the format from the content.
	source := filepath.Join(dir, "document")
	args, err := OfficeArguments(dir, source, false)
	if err := errors.Join(err, os.WriteFile(source, content, 0o600)); err != nil {
		return nil, err
	}
	if err := e.run(e.cfg.LibreOffice, args...); err != nil {
		return nil, err
	}
	return os.ReadFile(source + ".pdf")
}
