package integration

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
)

// paperCentre issues papers and checks them.
type paperCentre struct {
	*servicetest.Centre
	t *testing.T
}

// twoHistories starts two servers from copies of one data directory, after before has run on it.
func twoHistories(t *testing.T, before func(paperCentre)) (first, second paperCentre) {
	cfg := servicetest.FoundNetwork(t)
	cfg.AutomaticVerification = true
	if !t.Run("before the copy", func(t *testing.T) { before(paperCentre{servicetest.StartCentre(t, cfg), t}) }) {
		t.FailNow()
	}

	copied := cfg
	copied.DataDir = filepath.Join(t.TempDir(), "data")
	servicetest.CopyPrivate(t, copied.DataDir, cfg.DataDir)
	return paperCentre{servicetest.StartCentre(t, cfg), t}, paperCentre{servicetest.StartCentre(t, copied), t}
}

func (c paperCentre) certify() { c.Certify(c.t) }

type issuedPapers struct {
	number, code, item     string
	certificate, itemProof []byte
}

func (c paperCentre) issue(title string) issuedPapers {
	rec := c.Delivered(c.t, intake.Record{Title: title, Form: "table"}, servicetest.CataloguedDelivery())
	c.ListItems(c.t)
	c.certify()
	hidden, err := c.Keys.OpenRecord(rec)
	fixture.Must(c.t, err)

	number, item := rec.GetNumber(), servicetest.ItemID(rec, 1)
	return issuedPapers{number, certificate.VerificationCode(hidden.Seed, number), item, c.CertificateOf(c.t, number), c.itemProof(item)}
}

func (c paperCentre) itemProof(id string) []byte {
	r, err := c.Items().Proof(c.Caller(c.t, "registrar", identity.Registrar), &nodepb.ShowItemRequest{Id: id})
	fixture.Must(c.t, err)
	return r.GetProof()
}

func (c paperCentre) checker() *papercheck.Checker {
	return papercheck.New(papercheck.Config{
		Node: &c.Config, Keys: c.Keys, Ledger: c.Ledger, Repositories: c.Repos, Lists: c.Lists,
		Certificates: c.Certificates, Info: c.Info, Verifications: c.Verifications,
	})
}

func (c paperCentre) wantAnswer(q papercheck.Question, want error) {
	c.t.Helper()
	texts, err := certificate.LoadTexts("en")
	fixture.Must(c.t, err)
	if answer, err := c.checker().Check(c.t.Context(), q, texts); !errors.Is(err, want) || err != nil && answer != nil {
		c.t.Errorf("Check = %v, %v; want the error %v", answer, err, want)
	}
}

func (c paperCentre) wantForProofs(want error, proofs ...[]byte) {
	c.t.Helper()
	for _, raw := range proofs {
		c.wantAnswer(papercheck.Question{Proof: raw}, want)
	}
}

func (c paperCentre) wantAlarm(want bool) {
	c.t.Helper()
	texts := c.IncidentTexts()
	if slices.ContainsFunc(texts, func(s string) bool { return strings.Contains(s, "contradicts the registry") }) != want {
		c.t.Errorf("alarms %q; want one about a certificate: %t", texts, want)
	}
}

func TestProofOfAnotherLeafIsNotConfirmed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	first, c := twoHistories(t, paperCentre.certify)
	lost, own := first.issue("退休批复"), c.issue("调资通知")
	if lost.number != own.number {
		t.Fatalf("the numbers %s and %s differ", lost.number, own.number)
	}

	c.wantForProofs(nil, own.certificate, own.itemProof)
	c.wantAnswer(papercheck.Question{Number: own.number, Code: own.code}, nil)
	c.wantAnswer(papercheck.Question{Number: lost.number, Code: lost.code}, papercheck.ErrNoMatch)
	forged := paperCentre{servicetest.NewCentre(t), t}.issue("退休批复")
	c.wantForProofs(papercheck.ErrNoMatch, forged.certificate, forged.itemProof)
	c.wantAlarm(false)

	c.wantForProofs(verification.ErrContradicts, lost.certificate, lost.itemProof)
	c.wantAlarm(true)

	w := httptest.NewRecorder()
	papercheck.NewHandler(c.checker(), c.Log, nil, "").ServeAnswer(w, httptest.NewRequest(http.MethodPost, "/verify", bytes.NewReader(lost.certificate)))
	if said := w.Body.String(); w.Code != http.StatusConflict || !strings.Contains(said, "不能确认") || !strings.Contains(said, "cannot be confirmed") {
		t.Errorf("a request for a report gets %d:\n%s", w.Code, said)
	}

	// The answer does not betray that the other record is blocked.
	c.Block(t, own.number)
	c.wantForProofs(verification.ErrContradicts, lost.certificate)
}

func TestProofBeyondTheEndOfTheRegistry(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	first, c := twoHistories(t, paperCentre.certify)
	lost := first.issue("退休批复")
	c.wantForProofs(verification.ErrContradicts, lost.certificate, lost.itemProof)
	c.wantAlarm(true)
}

func TestProofAtAReplicaThatMayLag(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	first, c := twoHistories(t, paperCentre.certify)
	fixture.Must(t, c.Raft.Abort())
	if _, err := c.Verifications.Confirm(t.Context(), first.issue("退休批复").certificate); !errors.Is(err, rpc.ErrNoLeader) {
		t.Errorf("Confirm = %v; want %v", err, rpc.ErrNoLeader)
	}
	c.wantAlarm(false)
}

func TestProofOfAnotherCorrectionIsNotConfirmed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	var common issuedPapers
	first, c := twoHistories(t, func(c paperCentre) {
		common = c.issue("退休批复")
		c.Transferred(c.t, common.number)
	})
	first.Corrected(t, common.item, "题名=退职批复")
	first.certify()
	c.Corrected(t, common.item, "题名=离休批复")
	c.certify()

	c.wantForProofs(nil, common.certificate, common.itemProof, c.itemProof(common.item))
	c.wantAlarm(false)
	c.wantForProofs(verification.ErrContradicts, first.itemProof(common.item))
}

func TestProofFromBeforeARecoveryRaisesNoAlarm(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	first, c := twoHistories(t, paperCentre.certify)
	lost, own := first.issue("退休批复"), c.issue("调资通知")
	c.Jump(t, "330100", false)
	c.certify()

	c.wantForProofs(nil, own.certificate, own.itemProof)
	c.wantForProofs(verification.ErrLostCheckpoint, lost.certificate, lost.itemProof)
	c.wantAlarm(false)
}

func TestProofFromAfterARecoveryRaisesAnAlarm(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	first, c := twoHistories(t, func(c paperCentre) {
		c.certify()
		c.Jump(c.t, "330100", false)
		c.certify()
	})
	c.issue("调资通知")
	c.wantForProofs(verification.ErrContradicts, first.issue("退休批复").certificate)
	c.wantAlarm(true)
}

func (c paperCentre) rotateAuthorityKey() {
	c.Rotate(c.t)
	c.certify()
	c.certify()
}

func (c paperCentre) rotateLogKey() {
	_, err := c.NetworkServer().RotateLogKey(c.Caller(c.t, "operator", identity.Operator), &nodepb.RotateLogKeyRequest{})
	fixture.Must(c.t, err)
	for range 3 { // confirmed, noted, proven
		fixture.Must(c.t, c.Cluster.TendKeysOnce(c.t.Context()))
		c.certify()
	}
}

func (c paperCentre) report(raw []byte) (string, error) {
	question := &nodepb.AskRequest{Question: &nodepb.Question{Purpose: "诉讼"}, Certificate: raw}
	v, err := verification.VerificationsServer{Service: c.Verifications}.Ask(c.Caller(c.t, "registrar", identity.Registrar), question)
	if err != nil {
		return "", err
	}
	return servicetest.Found(c.Held(c.t, v.GetReport())), nil
}

func TestCertificateUnderOtherKeysIsNotCalledFalse(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		rotate func(first, second paperCentre)
		want   error
	}{
		"the other history has a new authority key": {func(first, _ paperCentre) { first.rotateAuthorityKey() }, verification.ErrContradicts},
		"the other history has a new log key":       {func(first, _ paperCentre) { first.rotateLogKey() }, verification.ErrContradicts},
		"the other history has replaced both": {func(first, _ paperCentre) {
			first.rotateAuthorityKey()
			first.rotateLogKey()
		}, verification.ErrUnknownKeys},
		"this history has replaced both": {func(_, second paperCentre) {
			second.rotateAuthorityKey()
			second.rotateLogKey()
		}, verification.ErrContradicts},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, c := twoHistories(t, paperCentre.certify)
			tt.rotate(first, c)
			first.issue("任职通知")
			lost, own := first.issue("退休批复"), c.issue("调资通知")

			changed := bytes.Replace(own.certificate, []byte("\nindex "), []byte("\nindex 1"), 1)
			if found, err := c.report(changed); err != nil || found != "no: certificate no" {
				t.Errorf("the report on a changed certificate says %q, %v; want no", found, err)
			}
			c.wantAlarm(false)

			if found, err := c.report(lost.certificate); !errors.Is(err, tt.want) {
				t.Errorf("the report says %q, %v; want none, and %v", found, err, tt.want)
			}
			c.wantAlarm(tt.want == verification.ErrContradicts)
		})
	}
}
