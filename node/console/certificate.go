package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"strings"

	"dengbei/node/config"
	"dengbei/registry/certificate"
	"dengbei/registry/certificatepdf"
)

// certificate shows the certificate as a page to print and seal.
func (c *console) certificate(v *visit) error {
	held, page, err := c.PrintableCertificate(v.ctx, v.part("number"), v.l.lang)
	if err != nil {
		return err
	}
	return v.paperWith(page.Check, func(w io.Writer) error { return certificate.RenderHTML(w, held, page) })
}

// localWarning stands above a paper on the screen, and is not printed.
const localWarning = `<body><style>@media print { #local-address { display: none; } }</style>
<p id="local-address" role="alert" style="padding: 1em; border: 2px solid #b3261e; background: #fdecea; overflow-wrap: anywhere"><b>%s</b><br>%s<br>%s</p>`

// paperWith answers with a paper that has a QR code, below a warning if that leads to a local address.
func (v *visit) paperWith(check certificate.Check, render func(io.Writer) error) error {
	var paper strings.Builder
	if err := render(&paper); err != nil {
		return err
	}
	text := paper.String()
	if config.LocalURL(check.URL) {
		lead := html.EscapeString(v.l.text("address.local_lead", check.URL))
		text = strings.Replace(text, "<body>", fmt.Sprintf(localWarning, v.l.text("address.local"), lead, v.l.text("address.remedy")), 1)
	}
	_, _ = io.WriteString(v.paper(), text) // whoever has gone away needs no answer
	return nil
}

func (c *console) certificatePDF(v *visit) error {
	held, page, err := c.PrintableCertificate(v.ctx, v.part("number"), v.l.lang)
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
