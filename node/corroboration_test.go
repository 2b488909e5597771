package node

import (
	"errors"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/network/corroboration"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

func (c *liveCentre) certificate(rec *registrypb.Record) error {
	now, err := c.node().ledger.State().RecordBySeq(rec.GetSeq())
	fixture.Must(c.t, err)

	_, _, err = certificates.CertificateOf(c.node().ledger.State(), c.node().keys, now)
	return err
}

func (c *liveCentre) awaitCertificate(rec *registrypb.Record) {
	c.t.Helper()
	await(c.t, "the certificate of "+rec.GetNumber(), func() bool { return c.certificate(rec) == nil })
}

func (c *liveCentre) certifyAlone() error {
	server := corroboration.Server{Service: c.node().services.Corroboration}
	_, err := server.Waive(c.asRegistrar(), &nodepb.WaiveCorroborationRequest{})
	return err
}

// wantUnvouched wants no certificate and no report for a record, a mark on its number, and in time an alarm.
func (c *liveCentre) wantUnvouched(rec *registrypb.Record) {
	c.t.Helper()
	sv := &c.node().services
	await(c.t, "the alarm", func() bool {
		found, err := sv.Corroboration.Alarms(time.Now().Add(time.Hour))
		return err == nil && len(found) == 1
	})

	ask := &nodepb.AskRequest{Question: &nodepb.Question{Number: rec.GetNumber(), Purpose: "核对"}}
	if _, err := (verification.VerificationsServer{Service: sv.Verifications}).Ask(c.asRegistrar(), ask); !errors.Is(err, rpc.ErrNotPublished) {
		c.t.Errorf("verification report = %v; want none before a second centre has the entry", err)
	}
	if err := c.certificate(rec); !errors.Is(err, rpc.ErrNotPublished) {
		c.t.Errorf("certificate = %v; want none before a second centre has the entry", err)
	}

	byNumber := &nodepb.ShowRecordRequest{Number: rec.GetNumber()}
	shown, errShown := records.RecordsServer{Service: sv.Records}.Show(c.asRegistrar(), byNumber)
	status, err := sv.Certificates.Status(c.asRegistrar(), byNumber)
	if !shown.GetProvisional() || !status.GetProvisional() {
		c.t.Errorf("record %v, %v, and status %v, %v; want both provisional", shown, errShown, status, err)
	}
	_, err = sv.Certificates.Certificate(c.asRegistrar(), byNumber)
	if !errors.Is(err, rpc.ErrNotPublished) || !strings.Contains(err.Error(), "no second centre") {
		c.t.Errorf("Certificate = %v; want it to say that it waits for a second centre", err)
	}

	id, err := digest.FromBytes(digest.SHA256, rec.GetSubmission())
	fixture.Must(c.t, err)
	if view, err := sv.Ingest.RegisteredView(id); err != nil || !view.GetProvisional() {
		c.t.Errorf("submission = %v, %v; want its number provisional", view, err)
	}
}

func TestCertificateWaitsForASecondCentre(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	submit := founder.newUnit()
	founder.awaitCertificate(submit("beside the partner"))
	// The record's item list follows its certificate, and for a moment the partner lacks that.
	await(t, "the refusal of a waiver without an outage", func() bool { return errors.Is(founder.certifyAlone(), rpc.ErrState) })
	isNotWaived := func() bool {
		covered, err := founder.node().services.Corroboration.Covered()
		return err == nil && covered <= founder.node().ledger.State().Size()
	}
	await(t, "the end of any waiver from that moment", isNotWaived)

	partner.stop()
	waiting := submit("during an outage")
	founder.wantUnvouched(waiting)
	fixture.Must(t, founder.certifyAlone())
	founder.awaitCertificate(waiting)
	founder.awaitCertificate(submit("later in that outage"))

	partner.start()
	await(t, "the end of the waiver", isNotWaived)
	partner.stop()
	waiting = submit("during the next outage")
	founder.wantUnvouched(waiting)

	partner.start()
	founder.awaitCertificate(waiting)
}
