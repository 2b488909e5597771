package node

import (
	"bytes"
	"errors"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/certificate"
)

func TestSerialRunsEndAtEachJump(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.Propose(t, fixture.PutRepository("330000"))
	c.Grow(t, 3)
	c.Jump(t, "330100", false)
	c.Jump(t, "330200", false)
	c.Grow(t, 2)

	state := c.ledger.State()
	year := registry.Year(state.NowMillis())
	runs, err := ledger.SerialRuns(state, "330000", year)
	if want := []ledger.SerialRun{{First: 1, Count: 3}, {First: 1_000_004}, {First: 2_000_004, Count: 2}}; err != nil || !slices.Equal(runs, want) {
		t.Errorf("SerialRuns = %v, %v; want %v", runs, err, want)
	}
	for serial, want := range map[uint64]bool{3: false, 4: true, 2_000_003: true, 2_000_004: false, 2_000_006: false} {
		if got, err := ledger.InJump(state, registry.Number{Authority: "330000", Year: year, Serial: serial}); err != nil || got != want {
			t.Errorf("InJump(%d) = %t, %v; want %t", serial, got, err, want)
		}
	}
}

func TestCertificateNewerThanTheRegistryIsNotCalledFalse(t *testing.T) {
	t.Parallel()
	secret, _, err := identity.Split("test", "330000", 3, 2)
	fixture.Must(t, err)

	from := t.TempDir()
	var certifiedLater, registeredLater []byte
	old := stoppedCentre(t, func(t *testing.T, c *testCentre) {
		fixture.Must(t, c.services.Recovery.Escrow(t.Context(), secret, 2, 3))
		c.Certify(t)
		id := c.Accepted(t, "in the export, without a checkpoint")
		c.Register(t)
		_, err := c.Export(from)
		fixture.Must(t, err)

		c.Certify(t)
		certifiedLater = c.CertificateOf(t, c.RecordsOf(t, id)[0].GetNumber())

		c.Jump(t, "330100", false) // so that the next number lies beyond a usual jump
		c.Jump(t, "330200", false)
		later := c.Accepted(t, "not in the export")
		c.Register(t)
		c.Certify(t)
		registeredLater = c.CertificateOf(t, c.RecordsOf(t, later)[0].GetNumber())
	})

	cfg := old
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	_, err = BeginAgain(t.Context(), cfg, from, BeginOptions{CA: old.Path("ca"), Secret: secret, Certificates: [][]byte{certifiedLater, registeredLater}})
	fixture.Must(t, err)
	c := startTestCentre(t, cfg)
	c.Certify(t)
	_, err = c.Recovery.Recover(t.Context(), &secret, nil, func(string, uint64, uint64) error { return nil })
	fixture.Must(t, err)
	c.Certify(t) // statements wait for the keys

	texts, err := certificate.LoadTexts(certificate.DefaultLanguage)
	fixture.Must(t, err)
	for key, raw := range map[string][]byte{"web.in_jump": registeredLater, "web.lost_checkpoint": certifiedLater} {
		for _, answer := range []string{"page", "report"} {
			if page := c.askVerify(t, raw, answer); !strings.Contains(page, texts.Text(key)) {
				t.Errorf("the %s does not say %s:\n%s", answer, key, page)
			}
		}
	}
}

func (c *testCentre) askVerify(t *testing.T, raw []byte, answer string) string {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, err := form.CreateFormFile("certificate", "certificate.txt")
	fixture.Must(t, err)
	_, err = file.Write(raw)
	fixture.Must(t, errors.Join(err, form.WriteField("answer", answer), form.Close()))

	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/verify", &body)
	r.Header.Set("Content-Type", form.FormDataContentType())
	c.papers.ServeAnswer(w, r)
	return w.Body.String()
}
