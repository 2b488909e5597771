package integration

import (
	"bytes"
	"crypto/ed25519"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/accession/importreport"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
	"dengbei/registry/papers/reconciliation"
	"dengbei/registry/registrypb"
)

func TestAReportCountsTheRegistryApartFromThePlan(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 5)
	h.register()
	must(t, os.Remove(h.file(5)))
	h.plan("")
	h.start()
	h.run()
	approvers := h.show().GetApprovedBy()
	h.write(2, "改动过的正文")
	h.plan(h.id)
	reply, err := h.imports.Report(h.ctx, &nodepb.ImportRequest{Id: h.id})
	must(t, err)
	r, err := reconciliation.Parse(reply.GetSigned())
	must(t, err)
	one := reconciliation.Count{Items: 1, Files: 1, SizeBytes: int64(len("正文2"))}
	if r.Verdict() != reconciliation.Agrees || r.Registry.Items != 4 || r.Outdated != one || len(r.Rows) != 1 || r.Rows[0].Number != 3 {
		t.Errorf("report %+v; want 4 items that agree, of which that of row 3 has changed", r)
	}
	if len(approvers) == 0 || !slices.Equal(r.ApprovedBy, approvers) {
		t.Errorf("after a new plan the report names %q; want %q", r.ApprovedBy, approvers)
	}
	if len(r.Groups) != 1 || r.Groups[0].Source != r.Source || r.Groups[0].Registry != r.Registry || r.Source.Missing.Rows != 1 {
		t.Errorf("groups %+v; want one with all of %+v and %+v", r.Groups, r.Source, r.Registry)
	}

	// The plan's figures stay, and the registry is not asked for one of the records.
	f := importreport.Figures{Status: h.show(), Records: []string{r.Records[0].Number}}
	f.Problems = func(req *nodepb.ListImportProblemsRequest) (*nodepb.ListImportProblemsReply, error) {
		req.Id = h.id
		return h.imports.Problems(h.ctx, req)
	}
	raw, err := importreport.Signer{Centre: h.Config.Centre, Keys: h.Keys, Ledger: h.Ledger, Lists: h.Lists}.Sign(h.ctx, f)
	must(t, err)
	if short, err := reconciliation.Parse(raw); err != nil || short.Verdict() != reconciliation.Differs || short.Registry != r.Records[0].Count {
		t.Errorf("without a record: %+v, %v; want sums that differ", short, err)
	}
}

func TestAReportAgreesOnSharedFilesAndRowsWithoutFiles(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	h.register()
	catalogue, volume := filepath.Join(h.folder, "目录.csv"), structuretest.DrawnPDF("")
	rows := "档号,题名,页号,年度,保管期限\nZ1-7-1,甲,1,1990,永久\nZ1-7-2,乙,1,1991,永久\nA1-1,丙,,1990,永久\n合计,3\n"
	must(t, os.MkdirAll(h.folder, 0o700), os.WriteFile(catalogue, []byte(rows), 0o600), os.WriteFile(filepath.Join(h.folder, "Z1-7.pdf"), volume, 0o600))
	settings := &nodepb.ImportSettings{Folder: h.folder, Catalogues: []string{catalogue}, WithoutFiles: true}
	v, err := h.imports.Plan(h.ctx, &nodepb.PlanImportRequest{Settings: settings})
	must(t, err)
	h.id = v.GetId()
	h.planAll()
	h.start()
	h.run()

	reply, err := h.imports.Report(h.ctx, &nodepb.ImportRequest{Id: h.id})
	must(t, err)
	r, err := reconciliation.Parse(reply.GetSigned())
	must(t, err)
	want := reconciliation.Count{Items: 3, Files: 1, SizeBytes: int64(len(volume))}
	if r.Verdict() != reconciliation.Agrees || r.Registry != want || r.Source.Total.Rows != 4 || r.Source.SetAside != (reconciliation.Count{Rows: 1}) {
		t.Errorf("report %+v; want %+v in the registry, and the row with the total set aside", r, want)
	}
	for _, g := range r.Groups {
		if g.Registry.Rows = g.Source.Registered.Rows; g.Registry != g.Source.Registered {
			t.Errorf("group %+v; want its two sides to agree", g)
		}
	}
}

func TestAReportAgreesAfterAnAmendment(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedHoldings(t, 3)
	archive := &registrypb.Registrant{
		Id: "330000/archive", Authority: "330000", Name: "省档案馆", PublicKey: h.Unit.Public().(ed25519.PublicKey), CredentialSha256: make([]byte, 32),
	}
	h.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: archive}}})

	amendment := intake.Record{Title: "更正", Amends: h.newest().GetNumber(), Metadata: []intake.Element{{Name: "档号", Value: holdingCode(2)}}}
	id := h.Hand(t, archive.GetId(), amendment, "001.txt", "正文2", time.Now())
	fixture.Until(t, "it is inspected", func() bool { return h.State(t, id).Phase == intake.Inspected })
	must(t, h.Pipeline.Decide(id, "accept", h.Officer("deputy"), nil))
	fixture.Until(t, "it is registered", func() bool { return h.newest().GetEnded() != nil })

	h.wantAgreement()
	h.plan(h.id)
	h.want("planned 2/0/1/0 after_deletion:3")
	h.wantAgreement()
}

func (h *holdings) signedReport() []byte {
	h.t.Helper()
	reply, err := h.imports.Report(h.ctx, &nodepb.ImportRequest{Id: h.id})
	must(h.t, err)
	return reply.GetSigned()
}

func TestAFinishedImportKeepsItsReportThroughAPurgeAndARecovery(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 4, nil)
	h.awaitLists()
	first := h.signedReport()

	h.correctByHand(1, "题名", "更正后的题名")
	h.purgeFirst()
	h.wantAgreement()

	profile, err := h.imports.Export()
	h.forget("")
	must(t, err, h.imports.Reinstate(profile))
	h.planAll()
	h.run()
	h.want("done 4/0/0/0")
	if due := h.imports.Due(); len(due) > 0 {
		t.Errorf("the reminders are %v; want none", due)
	}
	if again := h.signedReport(); !bytes.Equal(again, first) {
		t.Errorf("the report is\n%s\nwant the first:\n%s", again, first)
	}
}

func TestAnAnswerGivesAFinishedImportANewReport(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 2)
	h.register()
	h.write(2, "机密★10年\n二\n")
	h.plan("")
	h.start()
	h.run()

	h.answer("question", 3, "confirmed")
	r, err := reconciliation.Parse(h.signedReport())
	must(t, err)
	if want := []reconciliation.Problem{{Kind: "classified", Count: 1}}; !slices.Equal(r.Problems, want) {
		t.Errorf("the report's problems are %v; want %v", r.Problems, want)
	}
}

func TestAReportThatDiffersAfterABlockSaysWhy(t *testing.T) {
	t.Parallel()
	h := imported(t, 1, nil)
	h.plan(h.id)
	h.Block(t, h.newest().GetNumber())

	r, err := reconciliation.Parse(h.signedReport())
	must(t, err)
	wantEqual(t, "the verdict", r.Verdict(), reconciliation.Differs)
	wantEqual(t, "its cause", wordsIn(strings.Join(r.Summary("en"), " "), "blocked or purged after their import: 1"), "blocked or purged after their import: 1")
}
