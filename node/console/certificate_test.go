package console

import (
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
