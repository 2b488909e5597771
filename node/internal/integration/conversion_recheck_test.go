package integration

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/accession/conversion"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// convertedAs registers a PDF with some text as the conversion of the first item of a record. Its note is as a release wrote it.
func (c *testCentre) convertedAs(t *testing.T, original, source, text, release string) string {
	t.Helper()
	pdf := string(structuretest.TextPDF(text))
	sub := fixture.Submission(pdf)
	sub.Batch = recordinfo.ConversionBatch(item.ID{Record: original, Ordinal: 1})
	r := &sub.Records[0]
	r.Converts, r.Files[0].Path = original, "通知.pdf"
	sum, validation := "原件 SHA-256 "+digest.Of([]byte(source)).Hex(), "；PDF/A 未经验证（not validated）"
	end := map[string]string{"0.2": sum, "0.3": sum + validation, "present": "比对规则第 2 版；" + sum + validation}[release]
	r.Metadata = []intake.Element{{Name: "转换记录", Value: "通知.rtf → 通知.pdf：文字保留 99.4%；" + end}}
	id, err := c.Ingest.SubmitDerived(t.Context(), sub, func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(pdf)), nil })
	fixture.Must(t, err)
	c.Accept(t, id)
	c.Register(t)
	c.ListItems(t)
	c.Catalogued(t)
	return c.RecordsOf(t, id)[0].GetNumber()
}

func TestEarlierConversionsAreComparedAgain(t *testing.T) {
	chunktest.Long(t)
	media := t.TempDir()
	c := newTestCentre(t, func(cfg *config.Config) { cfg.Viewer.Timeout, cfg.Carriers.Folders = 5*time.Minute, []string{media} })
	const source = `{\rtf1 Notice {\field{\*\fldinst DATE}{\fldrslt 2009-3-5}}}`
	sub := fixture.Submission(source)
	sub.Records[0].Files[0].Path = "通知.rtf"
	id, signature := c.Sign(t, sub)
	in, err := c.Quarantine.Receive(sub, signature, time.Now())
	fixture.Must(t, err)
	fixture.Must(t, errors.Join(in.Put(t.Context(), 0, "通知.rtf", strings.NewReader(source)), in.Commit(t.Context())))
	fixture.Must(t, errors.Join(c.Pipeline.Inspect(t.Context(), id), c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil)))
	c.Register(t)
	original := c.RecordsOf(t, id)[0].GetNumber()
	changed := c.convertedAs(t, original, source, "Notice 2026-3-5", "0.3")
	// Release 0.3 has been through the log, and has found nothing.
	type progress struct {
		Next uint64 `json:"next"`
	}
	fixture.Must(t, datadir.SaveProgress(c.Config, "conversion", "recheck", progress{c.Ledger.State().Size()}))
	c.RewireServices(t)
	ctx := c.Caller(t, "custodian", identity.Custodian)
	recheck := func(converted uint64, want *nodepb.ConversionRecheck) {
		t.Helper()
		_, err := c.Conversion.Jobs()[2].Run(t.Context())
		fixture.Must(t, err)
		risk, err := conversion.Server{Service: c.Conversion}.Risk(ctx, &nodepb.FormatRiskRequest{})
		if err != nil || !proto.Equal(risk.GetRecheck(), want) || risk.GetConverted() != converted {
			t.Fatalf("Risk = %v, %v; want %d converted and %v", risk, err, converted, want)
		}
	}
	c.FailProposals(errors.New("the leader refuses"))
	if _, err := c.Conversion.Jobs()[2].Run(t.Context()); err == nil {
		t.Fatal("the job succeeds without its mark; want it to fail, so that it is retried")
	}
	c.FailProposals(nil)
	recheck(0, &nodepb.ConversionRecheck{Differing: 1, DifferingRecords: []string{changed}})
	faithful := c.convertedAs(t, original, source, "Notice 2009-3-5", "0.2")
	c.convertedAs(t, original, source, "compared when it was made", "present")
	c.convertedAs(t, original, "another source", "Notice", "0.2")
	all := &nodepb.ConversionRecheck{Uncompared: 1, Equal: 1, Differing: 1, DifferingRecords: []string{changed}}
	recheck(1, all)

	// A recovery loses the progress file, and not the marks.
	fixture.Must(t, os.RemoveAll(c.Config.Path("conversion")))
	c.RewireServices(t)
	c.Certify(t)
	unit, registrar := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "registrar", identity.Registrar)
	v := vaultOf(t, c.Centre, media)
	readable, _ := v.fill("r", 0)
	encrypted, _ := v.fill("e", 0)
	readableSet, _ := v.join(readable...)
	encryptedSet, _ := v.join(encrypted...)
	marks := func(pattern ...string) bool {
		paths, _ := filepath.Glob(filepath.Join(pattern...)) // the pattern is valid
		if len(paths) != 1 {
			return false
		}
		text, err := os.ReadFile(paths[0])
		return err == nil && strings.Contains(string(text), "与原件不符") && strings.Contains(string(text), "differs from its original")
	}
	if !marks(media, readable[0], "index.html") {
		t.Error("the list of the readable medium has no mark")
	}
	for number, want := range map[string]bool{changed: true, faithful: false, original: false} {
		record, first := &nodepb.ShowRecordRequest{Number: number}, &nodepb.ShowItemRequest{Id: number + "-0001"}
		shown, errShown := c.RecordsServer().Show(ctx, record)
		certificate, errCertificate := c.Certificates.Certificate(ctx, record)
		it, errItem := c.Items().Show(ctx, first)
		proof, errProof := c.Items().Proof(ctx, first)
		fixture.Must(t, errors.Join(errShown, errCertificate, errItem, errProof))
		use := c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{number}}))
		page, err := c.Viewer.RecordPage(unit, &nodepb.RecordPageRequest{Number: number, Path: it.GetFiles()[0].GetPath(), Use: use})
		fixture.Must(t, err)
		answer, err := verification.VerificationsServer{Service: c.Verifications}.Ask(registrar,
			&nodepb.AskRequest{Question: &nodepb.Question{Number: number, Purpose: "test"}})
		fixture.Must(t, err)
		for place, got := range map[string]bool{
			"verification report": c.Held(t, answer.GetReport()).Records[0].ConversionDiffers,
			"page on a set":       marks(readableSet, "records", "*", number, "index.html"),
			"readable set":        marks(readableSet, "system", "later", number+".conversion.txt"),
			"encrypted set":       marks(encryptedSet, "system", "later", number+".conversion.txt"),

			"record": shown.GetConversionDiffers(), "certificate": certificate.GetConversionDiffers(), "item": it.GetConversionDiffers(),
			"proof": proof.GetConversionDiffers(), "viewer": slices.Contains(page.GetNotes(), "conversion-differs"),
			"restore": slices.Contains(c.Restored(t, unit, &nodepb.RestoreRequest{Use: use}).Start.GetDifferingConversions(), number),
		} {
			if got != want {
				t.Errorf("the %s of %s is marked: %t; want %t", place, number, got, want)
			}
		}
	}
	recheck(1, all)
}
