package setup

import (
	"bytes"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/officer/escrow"
)

// shareForm returns the form of a recovery with one uploaded file.
func shareForm(t *testing.T, content []byte, fields url.Values) *http.Request {
	t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	file, err := w.CreateFormFile("share2", "<b>份额.age")
	must(t, err)
	_, err = file.Write(content)
	must(t, err)
	for name := range fields {
		must(t, w.WriteField(name, fields.Get(name)))
	}
	must(t, w.Close())

	r := httptest.NewRequest(http.MethodPost, prefix+"recover", &body)
	r.Header.Set("Content-Type", w.FormDataContentType())
	r.SetPathValue("way", "recover")
	return r
}

func TestShareFilesOfTheForm(t *testing.T) {
	secret, shares, err := identity.Split("test", "330102", 3, 2)
	must(t, err)
	passphrase, slip1, slip2 := escrow.NewPassphrase(), escrow.NewPassphrase(), escrow.NewPassphrase()
	envelope, err := escrow.File{Centre: &shares[2]}.Seal(slip1 + slip2)
	must(t, err)
	file, err := escrow.File{Centre: &shares[0], Envelope: envelope}.Seal(passphrase)
	must(t, err)

	savedByNotepad := append([]byte("\ufeff"), bytes.ReplaceAll(file, []byte("\n"), []byte("\r\n"))...)
	r := shareForm(t, savedByNotepad, url.Values{"passphrase2": {strings.ToLower(passphrase)}, "slip1": {slip2}, "slip2": {slip1}})
	must(t, parseForm(httptest.NewRecorder(), r))
	read, err := readShares(r)
	must(t, err)
	if got, err := read.CentreSecrets("test", "330102"); err != nil || !slices.Equal(got, []identity.Secret{secret}) {
		t.Errorf("one file and the envelope give %d secrets, %v; want that of the split", len(got), err)
	}

	for _, tt := range []struct {
		content []byte
		fields  url.Values
		want    string
	}{
		{file, url.Values{"passphrase2": {slip1}}, "口令打不开“&lt;b&gt;份额.age”"},
		{file[:len(file)/2], url.Values{"passphrase2": {passphrase}}, "不是份额文件、已经损坏"},
		{file, url.Values{"passphrase2": {passphrase}, "slip1": {slip1}}, "这两张纸条打不开"},
		{make([]byte, maxUploadBytes), nil, "所选文件不是份额文件"},
	} {
		got := ask(http.HandlerFunc(newWizard(t, t.TempDir()).submit), shareForm(t, tt.content, tt.fields))
		if page := got.Body.String(); got.Code < 400 || !strings.Contains(page, tt.want) || strings.Contains(page, passphrase) {
			t.Errorf("status %d; want a refusal that says %s, and no passphrase", got.Code, tt.want)
		}
	}
}
