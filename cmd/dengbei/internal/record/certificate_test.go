package record

import (
	"io"
	"os"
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

func TestCertificateThatIsPrintedOfflineSaysWhatADumpMayLack(t *testing.T) {
	const golden = "../../../../registry/certificate/testdata/"
	a := &cli.App{Console: &term.Console{Out: io.Discard, Err: io.Discard}}
	out := filepath.Join(t.TempDir(), "certificate.html")
	if err := printCertificate(a, golden+"dump/certificate.tlog-proof", golden+"policy.txt", "", out, certificate.Page{}, nil); err != nil {
		t.Fatal(err)
	}

	const want = "可能不完整：未能检测是否完整（社保库.bak）"
	if page, err := os.ReadFile(out); err != nil || !strings.Contains(string(page), want) {
		t.Errorf("%v; want %q on the page", err, want)
	}
}
