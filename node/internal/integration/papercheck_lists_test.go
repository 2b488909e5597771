package integration

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"math/big"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/fixture"
)

func TestPublicPageTakesSeveralRevocationLists(t *testing.T) {
	public, key, errKey := ed25519.GenerateKey(rand.Reader)
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), SubjectKeyId: []byte{1}, KeyUsage: x509.KeyUsageCRLSign}
	root, errRoot := x509.CreateCertificate(rand.Reader, ca, ca, public, key)
	list, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1), NextUpdate: time.Now()}, ca, key)
	fixture.Must(t, errors.Join(errKey, errRoot, err))
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for name, files := range map[string][][]byte{"ca_roots": {root}, "crl": {list, list}} {
		for _, content := range files {
			w, err := form.CreateFormFile(name, "file.der")
			fixture.Must(t, err)
			_, err = w.Write(content)
			fixture.Must(t, err)
		}
	}
	fixture.Must(t, errors.Join(form.WriteField("answer", "page"), form.Close()))
	r := httptest.NewRequest(http.MethodPost, "/verify", &body)
	r.Header.Set("Content-Type", form.FormDataContentType())
	fixture.Must(t, r.ParseMultipartForm(papercheck.MaxPaperBytes))
	if trust, err := papercheck.TrustOf(r); err != nil || len(trust.CRLs) != 2 {
		t.Errorf("%+v, %v; want two lists", trust, err)
	}
}
