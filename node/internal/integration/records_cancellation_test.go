package integration

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
)

func TestCancellationTakesTwoOfficers(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	id := c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	number := c.RecordsOf(t, id)[0].GetNumber()
	service := c.RecordsServer()
	first, second := c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "deputy", identity.Registrar)
	show := &nodepb.ShowRecordRequest{Number: number}

	if s, err := c.Certificates.Status(first, show); err != nil || s.GetState() != "certified" || len(s.GetFile()) > 0 {
		t.Fatalf("Status = %v, %v; want it certified, and no file", s, err)
	}
	if _, err := service.PrepareCancellation(first, &nodepb.PrepareCancellationRequest{Number: number, Reason: " "}); !errors.Is(err, rpc.ErrState) {
		t.Errorf("PrepareCancellation without a reason = %v", err)
	}
	if _, err := service.Cancel(second, &nodepb.CancelRequest{Number: number}); !errors.Is(err, registry.ErrNotPrepared) {
		t.Errorf("Cancel before a preparation = %v", err)
	}
	const reason = "登记有误：误登其他单位的档案"
	v, err := service.PrepareCancellation(first, &nodepb.PrepareCancellationRequest{Number: number, Reason: reason})
	if err != nil {
		t.Fatal(err)
	}
	if got := v.GetCancellation(); v.GetState() != "certified" || got.GetReason() != reason || got.GetPreparedBy() != "registrar@330000" ||
		time.Until(time.UnixMilli(got.GetExpiresAtMillis())).Round(time.Hour) != 7*24*time.Hour {
		t.Errorf("prepared: %s, %v; want it certified still, for a week", v.GetState(), got)
	}
	decision := &nodepb.CancelRequest{Number: number, Seed: v.GetRecord().GetCancellation().GetSeed()}
	if _, err := service.Cancel(first, decision); !errors.Is(err, registry.ErrSameOfficer) || strings.Count(err.Error(), registry.ErrSameOfficer.Error()) != 1 {
		t.Errorf("Cancel by who prepared it = %v; want ErrSameOfficer, said once", err)
	}
	if v, err = service.Cancel(second, decision); err != nil || v.GetState() != "cancelled" || v.GetCancellation().GetDecidedBy() != "deputy@330000" {
		t.Fatalf("Cancel = %v, %v; want it cancelled by deputy", v, err)
	}
	if again, err := service.Cancel(second, decision); err != nil || again.GetState() != "cancelled" {
		t.Errorf("Cancel after a lost reply = %v", err)
	}

	// Nothing is erased, and the log tells nobody why.
	if err := c.Restore(t, number); err != nil {
		t.Errorf("restore a cancelled record: %v", err)
	}
	rec := c.RecordsOf(t, id)[0]
	for _, sealed := range [][]byte{rec.GetCancellation().GetSealed(), rec.GetEnded().GetSealed()} {
		if bytes.Contains(sealed, []byte("误登")) || bytes.Contains(sealed, []byte("deputy")) {
			t.Error("the registry holds reason or officer in clear")
		}
	}
	stranger := records.CancellationOf(nil, rec)
	if stranger.GetReason() != "" || stranger.GetPreparedBy() != "" || stranger.GetPreparedAtMillis() == 0 {
		t.Errorf("without keys = %v; want to see that there is one, and no more", stranger)
	}

	// The certificate is still given out, and says what it is worth; the proof follows the next checkpoint.
	if _, err := c.Certificates.Status(first, show); !errors.Is(err, rpc.ErrNotPublished) {
		t.Errorf("Status before a checkpoint = %v; want ErrNotPublished", err)
	}
	c.Certify(t)
	raw, err := c.Certificates.Certificate(first, show)
	if err != nil || raw.GetStatus().GetState() != "cancelled" || raw.GetStatus().GetEndedAtMillis() != rec.GetEnded().GetAtMillis() {
		t.Fatalf("Certificate = %v, %v; want it to say that the record is cancelled", raw.GetStatus(), err)
	}
	s, err := c.Certificates.Status(first, show)
	if err != nil {
		t.Fatal(err)
	}
	policy, err := c.Ledger.State().Policy()
	if err != nil {
		t.Fatal(err)
	}
	held, err := certificate.Verify(raw.GetCertificate(), policy)
	if err != nil {
		t.Fatal(err)
	}
	ended, err := certificate.VerifyStatus(s.GetFile(), policy)
	if err != nil || !ended.Concerns(held) || ended.At.UnixMilli() != rec.GetEnded().GetAtMillis() || !strings.Contains(ended.Refusal().Error(), "was cancelled at") {
		t.Errorf("VerifyStatus = %+v, %v; want the record's cancellation", ended, err)
	}
	c.Catalogued(t)
	for state, want := range map[string]int{"cancelled": 1, "certified": 0, "superseded": 0} {
		if r, err := service.List(first, &nodepb.ListRecordsRequest{State: state}); err != nil || len(r.GetRecords()) != want {
			t.Errorf("List of what is %s = %v, %v; want %d records", state, r.GetRecords(), err, want)
		}
	}
}

// The proof of an amendment is as good.
func TestStatusOfASupersededRecord(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	first := c.Accepted(t, "one")
	c.Register(t)
	old := c.RecordsOf(t, first)[0].GetNumber()
	second := c.Amending(t, old, "two")
	c.Register(t)
	c.Certify(t)
	s, err := c.Certificates.Status(c.Caller(t, "unit", identity.Registrant), &nodepb.ShowRecordRequest{Number: old})
	if err != nil {
		t.Fatal(err)
	}
	policy, err := c.Ledger.State().Policy()
	if err != nil {
		t.Fatal(err)
	}
	if e, err := certificate.VerifyStatus(s.GetFile(), policy); err != nil || e.Number != old || e.Successor != c.RecordsOf(t, second)[0].GetNumber() {
		t.Errorf("VerifyStatus = %+v, %v; want the successor", e, err)
	}
}
