package record

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/registry/certificate"
)

func TestCertificateWithALocalAddressIsWarnedOf(t *testing.T) {
	for address, want := range map[string]bool{"https://10.0.0.8:7443/verify": true, "https://dengbei.example.gov.cn/verify": false} {
		var notes strings.Builder
		a := &cli.App{Console: &term.Console{Out: io.Discard, Err: &notes}}
		page := certificate.Page{Check: certificate.Check{URL: address}}
		err := writeCertificate(a, &certificate.Verified{}, page, nil, filepath.Join(t.TempDir(), "certificate.html"), false)
		if err != nil || strings.Contains(notes.String(), address) != want {
			t.Errorf("%s: %v, with the notes %q; want a warning: %v", address, err, &notes, want)
		}
	}
}
