package node

import (
	"bytes"
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
)

// A registrant is told of its own records at once. What it wants to know of others' an officer of the authority discloses, or not.
func TestVerificationForARegistrant(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Accepted(t, "own")
	c.Register(t)
	c.Catalogued(t)
	number := c.RecordsOf(t, id)[0].GetNumber()
	service := verification.VerificationsServer{Service: c.Node.services.Verifications}
	unit, other, officer := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "registrar", identity.Registrant), c.Caller(t, "registrar", identity.Registrar)

	v, err := service.Ask(unit, &nodepb.AskRequest{Question: &nodepb.Question{Files: []string{fixture.SHA256("own")}}})
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Held(t, v.GetReport()); servicetest.Found(r) != "yes: file yes "+number || r.Scope != certificate.ScopeAsker {
		t.Errorf("its own file: %q in the scope %s", servicetest.Found(r), r.Scope)
	}
	if v, err = service.Ask(other, &nodepb.AskRequest{Question: &nodepb.Question{Files: []string{fixture.SHA256("own")}}}); err != nil {
		t.Fatal(err)
	}
	if r := c.Held(t, v.GetReport()); servicetest.Found(r) != "no: file no" || r.Scope != certificate.ScopeAsker {
		t.Errorf("another one's file: %q in the scope %s; want that it is not among the asker's", servicetest.Found(r), r.Scope)
	}
	if _, err := service.Ask(other, &nodepb.AskRequest{Question: &nodepb.Question{Number: number}}); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("another one's record: %v; want ErrNotFound", err)
	}

	wants := &nodepb.AskRequest{Question: &nodepb.Question{Files: []string{fixture.SHA256("own")}, Purpose: "核对往来文件", Others: true}}
	asked := [2]*nodepb.Verification{}
	for i := range asked {
		if asked[i], err = service.Ask(other, wants); err != nil || asked[i].GetAnsweredAtMillis() != 0 || len(asked[i].GetReport()) > 0 {
			t.Fatalf("asked for all records: %v, %v; want it to wait", asked[i], err)
		}
	}
	due, err := c.Node.networkService().Due(officer, &nodepb.DueRequest{})
	if err != nil || !strings.Contains(due.String(), `kind:"verification"`) {
		t.Errorf("due = %v, %v; want the questions that wait", due, err)
	}
	if r, err := service.List(officer, &nodepb.ListVerificationsRequest{Waiting: true}); err != nil || len(r.GetVerifications()) != 2 || r.GetVerifications()[0].GetBy() != "330000/registrar" {
		t.Errorf("waiting = %v, %v", r, err)
	}
	if v, err = service.Decide(officer, &nodepb.DecideVerificationRequest{Id: asked[0].GetId()}); err != nil {
		t.Fatal(err)
	}
	if got := servicetest.Found(c.Held(t, v.GetReport())); got != "yes: file yes "+number || v.GetAnsweredBy() != "registrar@330000" {
		t.Errorf("answered by %s: %q", v.GetAnsweredBy(), got)
	}
	if _, err = service.Decide(officer, &nodepb.DecideVerificationRequest{Id: asked[0].GetId(), Refusal: "x"}); !errors.Is(err, rpc.ErrState) {
		t.Errorf("decided on again: %v; want ErrState", err)
	}
	if v, err = service.Decide(officer, &nodepb.DecideVerificationRequest{Id: asked[1].GetId(), Refusal: "与本单位无关"}); err != nil || len(v.GetReport()) > 0 || v.GetRefusal() != "与本单位无关" {
		t.Errorf("refused: %v, %v", v, err)
	}

	// The asker gets its answers, and nobody else's; the record's history has them all.
	for _, tt := range []struct {
		name string
		who  context.Context
		list int
		err  error
	}{{"the asker", other, 4, nil}, {"whose record it is", unit, 1, rpc.ErrNotFound}} {
		if _, err := service.Show(tt.who, &nodepb.ShowVerificationRequest{Id: asked[1].GetId()}); !errors.Is(err, tt.err) {
			t.Errorf("%s looks at the answer: %v; want %v", tt.name, err, tt.err)
		}
		if r, err := service.List(tt.who, &nodepb.ListVerificationsRequest{}); err != nil || len(r.GetVerifications()) != tt.list {
			t.Errorf("%s lists %d questions, %v; want %d", tt.name, len(r.GetVerifications()), err, tt.list)
		}
	}
	if r, err := service.List(other, &nodepb.ListVerificationsRequest{Number: number}); err != nil || len(r.GetVerifications()) != 2 || len(r.GetVerifications()[0].GetNumbers()) > 0 {
		t.Errorf("about %s the asker lists %v, %v; want its question about that number and the answer that was issued, not what it was refused", number, r.GetVerifications(), err)
	}
	shown, err := c.Node.recordsService().Show(officer, &nodepb.ShowRecordRequest{Number: number, Events: 10})
	if err != nil || len(shown.GetEvents()) != 4 || !strings.HasPrefix(shown.GetEvents()[3].GetNote(), "refused: 与本单位无关") {
		t.Errorf("events = %v, %v; want four, the last a refusal", shown.GetEvents(), err)
	}
}

// Whoever has a certificate needs nothing else.
func TestVerificationForTheHolderOfACertificate(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Accepted(t, "deed")
	c.Register(t)
	c.Certify(t)
	number := c.RecordsOf(t, id)[0].GetNumber()
	officer := c.Caller(t, "registrar", identity.Registrar)
	got, err := c.Node.recordsService().Certificate(officer, &nodepb.ShowRecordRequest{Number: number})
	if err != nil {
		t.Fatal(err)
	}
	raw := got.GetCertificate()
	whole, err := certificate.Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	less, err := whole.Disclose()
	if err != nil {
		t.Fatal(err)
	}
	short, err := less.Encode()
	if err != nil {
		t.Fatal(err)
	}
	forged := *less
	forged.Fields[8].Hidden[0] ^= 1
	wrong, err := forged.Encode()
	if err != nil {
		t.Fatal(err)
	}
	foreign := *less
	foreign.Fields[3].Value = "330102"
	elsewhere, err := foreign.Encode()
	if err != nil {
		t.Fatal(err)
	}
	codes, err := certificate.OnPaper(short)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(c.webHandler())
	defer server.Close()
	post := func(kind string, body []byte) (int, string) {
		t.Helper()
		r, err := server.Client().Post(server.URL+"/verify", kind, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		if err != nil {
			t.Fatal(err)
		}
		return r.StatusCode, string(b)
	}
	for _, tt := range []struct {
		name string
		give []byte
		code int
		want string
	}{
		{"the certificate", raw, 200, "yes: certificate yes " + number},
		{"one that shows less", short, 200, "yes: certificate yes " + number},
		{"from its page", []byte(strings.Join(codes, "\n")), 200, "yes: certificate yes " + number},
		{"a forged one", wrong, 200, "no: certificate no"},
		{"another authority's", elsewhere, http.StatusMisdirectedRequest, "authority 330102"},
		{"no certificate", []byte("deed"), http.StatusBadRequest, "这不是登记证书"},
		{"something long", make([]byte, 1<<20), http.StatusBadRequest, "This is no certificate"},
	} {
		code, text := post("application/octet-stream", tt.give)
		if code == 200 {
			r := c.Held(t, []byte(text))
			if text = servicetest.Found(r); r.Scope != certificate.ScopeRecord {
				t.Errorf("%s: scope %s", tt.name, r.Scope)
			}
			if shown := len(r.Records) > 0; shown != strings.HasPrefix(text, "yes") {
				t.Errorf("%s: the report names %+v", tt.name, r.Records)
			}
		}
		if code != tt.code || !strings.Contains(text, tt.want) {
			t.Errorf("%s: %d %q; want %d %q", tt.name, code, text, tt.code, tt.want)
		}
	}
	// What somebody made up does not stand in the record's history; it is kept all the same.
	shown, err := c.Node.recordsService().Show(officer, &nodepb.ShowRecordRequest{Number: number, Events: 10})
	if err != nil || len(shown.GetEvents()) != 3 || !strings.HasPrefix(shown.GetEvents()[0].GetBy(), "the holder of a certificate, from 127.0.0.1") {
		t.Errorf("events = %v, %v; want the three verifications", shown.GetEvents(), err)
	}
	if r, err := (verification.VerificationsServer{Service: c.Node.services.Verifications}).List(officer, &nodepb.ListVerificationsRequest{}); err != nil || len(r.GetVerifications()) != 4 {
		t.Errorf("%d verifications, %v; want 4", len(r.GetVerifications()), err)
	}

	// From an officer's credential a forged one is noted with the record that it was to pass for.
	v, err := verification.VerificationsServer{Service: c.Node.services.Verifications}.Ask(officer, &nodepb.AskRequest{Question: &nodepb.Question{Purpose: "柜台查验"}, Certificate: wrong})
	if err != nil || servicetest.Found(c.Held(t, v.GetReport())) != "no: certificate no" || len(v.GetNumbers()) != 1 || v.GetQuestion().GetCertificate() != digest.Of(wrong).String() {
		t.Errorf("a forged one at the desk: %v, %v", v, err)
	}

	t.Run("in a browser", func(t *testing.T) {
		r, err := server.Client().Get(server.URL + "/verify")
		if err != nil {
			t.Fatal(err)
		}
		page, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil || !bytes.Contains(page, []byte(`name="certificate"`)) || !bytes.Contains(page, []byte("登记证书查验")) || r.Header.Get("Content-Security-Policy") == "" {
			t.Errorf("page %s, %v", page, err)
		}
		var form bytes.Buffer
		w := multipart.NewWriter(&form)
		part, err := w.CreateFormFile("certificate", "certificate.txt")
		if err == nil {
			_, err = part.Write(short)
		}
		if err = errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
		if code, text := post(w.FormDataContentType(), form.Bytes()); code != 200 || !strings.Contains(text, "<h1>查验证明</h1>") || !strings.Contains(text, "现行有效") ||
			!strings.Contains(text, "浙江省于") {
			t.Errorf("sent by a form: %d %s", code, text)
		}
	})

	t.Run("not without end", func(t *testing.T) {
		for range 10 {
			if code, text := post("text/plain", short); code == http.StatusTooManyRequests {
				if !strings.Contains(text, "Asked too often") {
					t.Errorf("refused with %q", text)
				}
				return
			}
		}
		t.Error("one certificate is verified again and again")
	})

	t.Run("where officers answer", func(t *testing.T) {
		c.cfg.AutomaticVerification = false
		c.rewireServices(t)
		if code, text := post("text/plain", short); code != http.StatusForbidden || !strings.Contains(text, "officer") {
			t.Errorf("%d %q; want it refused", code, text)
		}
	})
}
