package node

import (
	"bytes"
	"errors"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
)

func TestAPaperIsCheckedByItsCode(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.RealReports = true
	const title = "退休审批表"
	rec := c.Delivered(t, intake.Record{Title: title}, map[string]string{"甲.txt": "一"})
	c.Certify(t)
	officer := c.Caller(t, "registrar", identity.Registrar)
	printed, err := c.Node.recordsService().Certificate(officer, &nodepb.ShowRecordRequest{Number: rec.GetNumber(), ForPrinting: true})
	fixture.Must(t, err)
	handler := c.webHandler()
	ask := func(code string, file []byte) (status int, shown bool) {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		part, err := form.CreateFormFile("certificate", "a")
		fixture.Must(t, err)
		_, err = part.Write(file)
		fixture.Must(t, errors.Join(err, form.WriteField("number", rec.GetNumber()), form.WriteField("code", code), form.WriteField("answer", "page"), form.Close()))
		r, w := httptest.NewRequest(http.MethodPost, "/verify", &body), httptest.NewRecorder()
		r.Header.Set("Content-Type", form.FormDataContentType())
		handler.ServeHTTP(w, r)
		return w.Code, strings.Contains(w.Body.String(), title)
	}
	want := func(what, code string, file []byte, status int, shown bool) {
		t.Helper()
		if gotStatus, gotShown := ask(code, file); gotStatus != status || gotShown != shown {
			t.Errorf("%s: status %d, title shown: %t; want %d, %t", what, gotStatus, gotShown, status, shown)
		}
	}
	code, raw := printed.GetCheck().GetCode(), printed.GetCertificate()
	rec, err = c.ledger.State().RecordBySeq(rec.GetSeq())
	fixture.Must(t, err)
	redacted, _, err := certificates.CertificateOf(c.ledger.State(), nil, rec)
	fixture.Must(t, err)
	changed := c.ledger.State().Changed()
	want("the code", code, nil, http.StatusOK, true)
	want("the certificate", "", raw, http.StatusOK, true)
	want("a certificate that hides the title", "", redacted, http.StatusOK, false)
	want("the code of no seed", certificate.VerificationCode(nil, rec.GetNumber()), nil, http.StatusNotFound, false)
	want("a scan", "", []byte("%PDF-1.7 /EmbeddedFile stream\n"), http.StatusBadRequest, false)
	want("a large file", code, make([]byte, papercheck.MaxPaperBytes), http.StatusBadRequest, false)
	select {
	case <-changed:
		t.Error("a check has changed the registry")
	default:
	}

	c.Node.cfg.AutomaticVerification = false
	want("with officers only", code, nil, http.StatusForbidden, false)
	c.Node.cfg.AutomaticVerification = true
	block := c.Block(t, rec.GetNumber())
	want("the code after a block", code, nil, http.StatusNotFound, false)
	want("the certificate after a block", "", raw, http.StatusNotFound, false)
	c.FinishPurge(t, block)
	want("the code after a purge", code, nil, http.StatusNotFound, false)
	for range 100 {
		ask("", nil)
	}
	want("after many attempts", code, nil, http.StatusTooManyRequests, false)
}

// A released command gives no acknowledgement.
func TestAnAcceptanceRecordsItsOpenChecks(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	officer, s := c.Caller(t, "registrar", identity.Registrar), ingest.SubmissionsServer{Service: c.services.Ingest}
	id := c.Received(t, "deed")
	fixture.Must(t, c.Pipeline.Inspect(t.Context(), id))
	settle := &nodepb.ConfirmRequest{Id: id.Hex(), Item: "4-1", Result: "pass", Reason: "已查", OnlyRoutine: true}
	_, err := s.Confirm(officer, settle)
	fixture.Must(t, err)
	if _, err := s.Confirm(officer, settle); !errors.Is(err, rpc.ErrState) {
		t.Errorf("a batch overwrites an officer's word: %v", err)
	}
	_, err = s.Decide(officer, &nodepb.DecideRequest{Id: id.Hex(), Verdict: "accept"})
	fixture.Must(t, err)
	c.Register(t)
	c.EmptyQuarantine(t)
	got, err := s.Show(officer, &nodepb.ShowSubmissionRequest{Id: id.Hex()})
	if open := got.GetOpenChecks(); !slices.Contains(open, "4-2") || slices.Contains(open, "4-1") {
		t.Errorf("open checks %q, %v; want the virus check, and not the settled one", open, err)
	}
}
