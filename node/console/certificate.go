package console

import (
	"bytes"
	"errors"
	"net/http"

	"dengbei/registry/certificate"
	"dengbei/registry/certificatepdf"
)

// certificate shows the certificate as a page to print and seal.
func (c *console) certificate(v *visit) error {
	held, page, err := c.PrintableCertificate(v.ctx, v.part("number"), v.l.lang)
	if err != nil {
		return err
	}
	return certificate.RenderHTML(v.paper(), held, page)
}

func (c *console) certificatePDF(v *visit) error {
	held, page, err := c.PrintableCertificate(v.ctx, v.part("number"), v.l.lang)
	if err != nil {
		return err
	}
	var pdf bytes.Buffer
	if err := certificatepdf.Render(&pdf, held, page, certificatepdf.FontDirs()); errors.Is(err, certificatepdf.ErrNoFont) {
		c.render(v, http.StatusConflict, "failed", failedPage{"record.no_font", problemOf(err)})
		return nil
	} else if err != nil {
		return err
	}
	return v.give(held.Number+".pdf", pdf.Bytes())
}
