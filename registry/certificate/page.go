package certificate

import (
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"slices"

	"dengbei/registry/item"
	paper "dengbei/registry/papers/page"
)

//go:embed page.html
var pageHTML string

//go:embed page.css
var pageCSS template.CSS // of every printed page

// Page says how a certificate is printed.
type Page struct {
	Lang      string // empty = DefaultLanguage
	Title     string // heading, such as 登记证明; empty = the catalogue's
	Authority string // name of the registering authority; empty = that of Area, or its code
	Area      string // name of its division, for a certificate
	Ended     string // state of a record that counts no longer, such as cancelled; empty = none is known
	Successor string // code and name of the authority that has taken its division over; empty = none has
	Since     int    // year in which that was

	ConversionDiffers bool // the record is a conversion that differs from its original
	Imported          bool // no unit has submitted the record: the centre has signed for its archive's holdings

	// Brief words and sets a certificate so that its face stands alone. Without it, it prints as releases up to 0.3 have printed it.
	Brief            bool
	NoProof, NoItems bool // leave out an annex: see [Page.ChooseAnnexes]

	// What only a centre knows. No signature covers it.
	Changes      *paper.Later   // why the record is not as it was registered, printed in place of Ended; a pointer keeps Page comparable
	AuthorityNow string         // the authority's present name, if it differs
	Unit         string         // for an item's proof
	ScanOf       string         // for the proof of a new scan: its item, as that is described now
	Contents     *item.Contents // for a certificate
	Caveats      *[]Caveat      // for a certificate or an item's proof
	Check        Check
	Chain        string // content of [ChainFileName], which a PDF carries
}

// Annexes returns the names of a certificate's annexes, and of those that are printed unless others are asked for.
func (p Page) Annexes() (all, usual []string) {
	if all = []string{"proof", "items"}; p.Brief {
		return all, nil
	}
	return all, all
}

// ChooseAnnexes leaves out those that were not asked for: see [paper.Choose].
func (p *Page) ChooseAnnexes(asked []string) error {
	all, usual := p.Annexes()
	chosen, err := paper.Choose(all, usual, asked)
	p.NoProof, p.NoItems = !slices.Contains(chosen, "proof"), !slices.Contains(chosen, "items")
	return err
}

// RenderHTML writes a self-contained page, for the screen and for A4 paper: the certificate on one sheet with room for a seal, and an
// annex that says what v proved and what it does not prove. It asks for nothing from anywhere. Its QR codes carry the certificate file:
// see [FromPaper].
func RenderHTML(w io.Writer, v *Verified, page Page) error {
	sheet, err := SheetOf(v, page)
	if err != nil {
		return err
	}
	data := struct {
		*Sheet
		Style template.CSS
		Drawn []pageCode
		Box   *checkBox

		Points float64 // of the face's type
	}{Sheet: sheet, Style: pageCSS, Points: sheet.points()}
	if data.Box, err = sheet.Check.box(); err != nil {
		return err
	}
	if data.Drawn, err = drawAll(sheet.CodeTexts); err != nil {
		return err
	}
	if err := render(w, pageHTML, data); err != nil {
		return fmt.Errorf("certificate page %s: %w", v.Number, err)
	}
	return nil
}

// render fills in the template of a page.
func render(w io.Writer, page string, data any) error {
	tmpl, err := template.New("page").Parse(page + checkHTML)
	if err != nil {
		return err
	}
	return tmpl.Execute(w, data)
}

// codeTexts returns those of a file's page. One that is too long has a page without codes.
func codeTexts(file []byte) ([]string, error) {
	texts, err := OnPaper(file)
	if errors.Is(err, ErrTooLong) {
		return nil, nil
	}
	return texts, err
}

// codesNote returns withCodes for a page that has codes, and else says that it has none.
func (t *Texts) codesNote(withCodes string, codes int) string {
	if codes == 0 {
		return t.Text("certificate.without_codes")
	}
	return withCodes
}

// codesOf draws a file for its page.
func codesOf(file []byte) ([]pageCode, error) {
	texts, err := codeTexts(file)
	if err != nil {
		return nil, err
	}
	return drawAll(texts)
}

func drawAll(texts []string) ([]pageCode, error) {
	var codes []pageCode
	for _, text := range texts {
		c, err := draw(text)
		if err != nil {
			return nil, err
		}
		codes = append(codes, c)
	}
	return codes, nil
}
