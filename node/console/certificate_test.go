package console

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
)

func TestMissingFontIsNoInternalError(t *testing.T) {
	w, c, l := httptest.NewRecorder(), &console{me: &nodepb.MeReply{Role: "registrar"}}, catalogue()[certificate.DefaultLanguage]
	v := &visit{w: w, r: httptest.NewRequest("GET", "/", nil), l: l}
	if err := c.givePDF(v, &certificate.Verified{}, certificate.Page{}, []string{t.TempDir()}); err != nil {
		t.Fatal(err)
	}
	if page := w.Body.String(); w.Code != http.StatusConflict || !strings.Contains(page, l.text("record.no_font")) || strings.Contains(page, rpc.Explain("INTERNAL")) {
		t.Errorf("status %d; want %d with the missing font as the only cause:\n%s", w.Code, http.StatusConflict, page)
	}
}

func TestLocalAddressIsNotPrintedWithoutAWarning(t *testing.T) {
	c := &console{me: &nodepb.MeReply{Role: "registrar"}}
	for address, local := range map[string]bool{"https://192.168.1.5:7443/verify": true, "https://dengbei.example.gov.cn/verify": false, "": false} {
		page := certificate.Page{Check: certificate.Check{URL: address}}
		v, w := visitWith(nil)
		warning := v.l.text("address.local")
		err := v.paperWith(page.Check, func(w io.Writer) error { return certificate.RenderHTML(w, &certificate.Verified{}, certificate.Page{}) })
		if err = c.showPaper(v, err); err != nil || strings.Contains(w.Body.String(), warning) != local {
			t.Errorf("the page with %q: %v; want a warning: %v", address, err, local)
		}
		for _, tt := range []struct {
			accept, anyway string
			warned         bool
		}{{"text/html,*/*", "", local}, {"text/html,*/*", "1", false}, {"*/*", "", false}} {
			v, w := visitWith(map[string][]string{"local": {tt.anyway}})
			v.r.Header.Set("Accept", tt.accept)
			err := c.givePDF(v, &certificate.Verified{}, page, []string{t.TempDir()})
			if err != nil || strings.Contains(w.Body.String(), warning) != tt.warned {
				t.Errorf("the PDF with %q, %+v: %v\n%s", address, tt, err, w.Body)
			}
		}
	}
}
