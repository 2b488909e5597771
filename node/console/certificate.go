package console

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"dengbei/node/config"
	"dengbei/node/console/internal/routine"
	"dengbei/registry/certificate"
	"dengbei/registry/certificatepdf"
)

// printable returns the certificate of the page's record, with the annexes that are asked for.
func (c *console) printable(v *visit) (*certificate.Verified, certificate.Page, error) {
	held, page, err := c.PrintableCertificate(v.ctx, v.part("number"), v.l.lang)
	if err != nil {
		return nil, page, err
	}
	all, usual := page.Annexes()
	if _, err := chooseParts(v, all, usual); err != nil {
		return nil, page, err
	}
	err = page.ChooseAnnexes(v.r.Form["part"])
	return held, page, err
}

// certificate shows the certificate as a page to print and seal.
func (c *console) certificate(v *visit) error {
	held, page, err := c.printable(v)
	if err != nil {
		return err
	}
	v.printed.File = routine.Link{Text: v.l.text("paper.as_pdf"), Href: "certificate.pdf?" + v.r.URL.Query().Encode()}
	return v.paperWith(page.Check, func(w io.Writer) error { return certificate.RenderHTML(w, held, page) })
}

func (c *console) certificatePDF(v *visit) error {
	held, page, err := c.printable(v)
	if err != nil {
		return err
	}
	dirs, ok := v.r.Context().Value(fontDirsKey{}).([]string)
	if !ok {
		dirs = certificatepdf.FontDirs()
	}
	return c.givePDF(v, held, page, dirs)
}

type fontDirsKey struct{}

// WithFontDirs has pages look for the font of a PDF below dirs, instead of the system's font directories.
func WithFontDirs(pages http.Handler, dirs []string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pages.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), fontDirsKey{}, dirs)))
	})
}

func (c *console) givePDF(v *visit, held *certificate.Verified, page certificate.Page, fontDirs []string) error {
	browser := strings.Contains(v.r.Header.Get("Accept"), "text/html") // a program would save the warning as the PDF
	if browser && config.LocalURL(page.Check.URL) && v.value("local") == "" {
		return c.show(v, "local-address", page.Check.URL, nil)
	}
	var pdf bytes.Buffer
	if err := certificatepdf.Render(&pdf, held, page, fontDirs); errors.Is(err, certificatepdf.ErrNoFont) {
		c.render(v, http.StatusConflict, "failed", failedPage{Key: "record.no_font"})
		return nil
	} else if err != nil {
		return err
	}
	return v.give(held.Number+".pdf", pdf.Bytes())
}
