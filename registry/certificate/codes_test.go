package certificate

import (
	"errors"
	"strings"
	"testing"
)

func TestPageWithoutCodesSaysSo(t *testing.T) {
	long, page := make([]byte, maxPaperBytes+1), Page{Lang: "en"}
	var certificate, report strings.Builder
	if err := errors.Join(RenderHTML(&certificate, &Verified{raw: long}, page), RenderReportHTML(&report, &Report{raw: long}, page)); err != nil {
		t.Fatal(err)
	}

	for name, html := range map[string]string{"certificate": certificate.String(), "report": report.String()} {
		if strings.Contains(html, "codes below") || !strings.Contains(html, "too long for QR codes") {
			t.Errorf("the %s does not say that it has no codes", name)
		}
	}
}
