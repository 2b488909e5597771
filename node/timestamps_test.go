package node

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/digitorus/timestamp"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	tsp "dengbei/registry/timestamp"
	"dengbei/registry/timestamp/timestamptest"
)

func newStampedCentre(t *testing.T, offices ...config.TimeStamping) *testCentre {
	t.Helper()
	c := startTestCentre(t, servicetest.FoundStamped(t, offices...))
	fixture.Must(t, c.Cluster.TendKeysOnce(t.Context()))
	return c
}

func (c *testCentre) dueStamps(t *testing.T) string {
	t.Helper()
	r, err := c.Node.networkService().Due(c.Caller(t, "operator", identity.Operator), &nodepb.DueRequest{})
	if err != nil {
		t.Fatal(err)
	}
	all := ""
	for _, i := range r.GetItems() {
		if i.GetKind() == "time-stamp" {
			all += i.GetText() + "\n"
		}
	}
	return all
}

// The whole way: what is handed in ends with a certificate that is signed in national cryptography too, and that an outsider has dated.
func TestSubmissionGetsAStampedCertificate(t *testing.T) {
	t.Parallel()
	a, tsa, _ := servicetest.NewOffice(t, "Time Office", timestamptest.Options{})
	c := newStampedCentre(t, tsa)
	id := c.Accepted(t, "one", "two")
	c.Register(t)
	c.Certify(t)
	number := c.RecordsOf(t, id)[1].GetNumber()
	plain := c.CertificateOf(t, number)
	if v := c.Verify(t, plain); len(v.Times) != 0 || v.SM2Key == "" || !v.Decision.Checked {
		t.Errorf("%d time-stamps, SM2 key %q, decision checked: %t; want none yet, and both signatures", len(v.Times), v.SM2Key, v.Decision.Checked)
	}
	if _, err := c.services.Checkpoint.Stamper.Stamp(t.Context()); err != nil {
		t.Fatal(err)
	}
	raw := c.CertificateOf(t, number)
	v := c.Verify(t, raw)
	roots, err := tsp.ParseRoots(a.Roots)
	if err != nil {
		t.Fatal(err)
	}
	if err := v.CheckTimes(roots); err != nil || len(v.Times) != 1 || v.Times[0].Authority != "Time Office" || v.Times[0].Before.UnixMilli() < v.RegisteredAt.UnixMilli()-1000 {
		t.Errorf("CheckTimes = %v, %+v", err, v.Times)
	}

	// One request for all that is published, and none while nothing is new. What is registered later changes nothing.
	if _, err := c.services.Checkpoint.Stamper.Stamp(t.Context()); err != nil || a.Calls != 1 {
		t.Errorf("%d requests, %v; want one", a.Calls, err)
	}
	c.Accepted(t, "three")
	c.Register(t)
	c.Certify(t)
	c.cfg.TimeStamps.Every = time.Hour
	c.rewireServices(t)
	if wait, err := c.services.Checkpoint.Stamper.Stamp(t.Context()); err != nil || wait < 50*time.Minute || a.Calls != 1 {
		t.Errorf("stamp within the hour = %s, %v after %d requests; want it to wait", wait, err, a.Calls)
	}
	c.cfg.TimeStamps.Every = 0
	c.rewireServices(t)
	if _, err := c.services.Checkpoint.Stamper.Stamp(t.Context()); err != nil || a.Calls != 2 {
		t.Errorf("%d requests, %v; want a second one", a.Calls, err)
	}
	if !bytes.Equal(c.CertificateOf(t, number), raw) {
		t.Error("the certificate changes with a later time-stamp that it does not need")
	}
	if got := c.dueStamps(t); got != "" {
		t.Errorf("due: %s", got)
	}

	// A cancellation stands on both keys too.
	records, show := c.Node.recordsService(), &nodepb.ShowRecordRequest{Number: number}
	p, err := records.PrepareCancellation(c.Caller(t, "registrar", identity.Registrar), &nodepb.PrepareCancellationRequest{Number: number, Reason: "twice"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := records.Cancel(c.Caller(t, "deputy", identity.Registrar), &nodepb.CancelRequest{Number: number, Seed: p.GetRecord().GetCancellation().GetSeed()}); err != nil {
		t.Fatal(err)
	}
	c.Certify(t)
	if s, err := c.Certificates.Status(c.Caller(t, "registrar", identity.Registrar), show); err != nil || !strings.Contains(c.RecordsOf(t, id)[1].GetEnded().GetSignature(), " ") || len(s.GetFile()) == 0 {
		t.Errorf("Status = %v, %v; want a file signed with both keys", s, err)
	}
}

func TestStamperTakesNothingElseForATimeStamp(t *testing.T) {
	t.Parallel()
	good, fallback, _ := servicetest.NewOffice(t, "Good Office", timestamptest.Options{})
	foreign, err := timestamptest.New("Time Office", timestamptest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	a, tsa, answers := servicetest.NewOffice(t, "Time Office", timestamptest.Options{})
	c := newStampedCentre(t, tsa)
	c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	endless := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for block := make([]byte, 1<<16); ; {
			if _, err := w.Write(block); err != nil {
				return
			}
		}
	})
	for name, h := range map[string]http.Handler{
		"nobody knows it":      http.NotFoundHandler(),
		"a page":               http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") }),
		"gigabytes":            endless,
		"another place":        http.RedirectHandler(fallback.URL, http.StatusTemporaryRedirect),
		"another's token":      foreign,
		"a clock an hour late": late{a, -time.Hour},
		"a clock ahead":        late{a, time.Hour},
	} {
		answers.Store(&h)
		_, err := c.services.Checkpoint.Stamper.Stamp(t.Context())
		c.services.Checkpoint.Stamper.Note(err)
		if line, unread := c.ledger.State().Timeline(); err == nil || unread != nil || line.Last != nil {
			t.Errorf("%s: stamp = %v, registered %v; want an error, and nothing", name, err, line.Last)
		}
	}
	if got := c.dueStamps(t); !strings.Contains(got, "no time-stamping authority confirms") || !strings.Contains(got, tsa.URL) {
		t.Errorf("due: %q; want it to name who does not answer", got)
	}

	// The next one in the list is asked.
	c.cfg.TimeStamps.Authorities = append(c.cfg.TimeStamps.Authorities, fallback)
	c.rewireServices(t)
	c.services.Checkpoint.Stamper.Note(errors.New("the first one has failed"))
	_, err = c.services.Checkpoint.Stamper.Stamp(t.Context())
	c.services.Checkpoint.Stamper.Note(err)
	if err != nil || good.Calls != 1 || c.dueStamps(t) != "" {
		t.Errorf("stamp = %v after %d requests to the second; due %q", err, good.Calls, c.dueStamps(t))
	}
}

// late is an authority whose clock is wrong.
type late struct {
	*timestamptest.Authority
	by time.Duration
}

func (l late) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	wrong := *l.Authority
	wrong.Change = func(s *timestamp.Timestamp) { s.Time = s.Time.Add(l.by) }
	wrong.ServeHTTP(w, r)
}
