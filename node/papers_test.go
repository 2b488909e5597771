package node

import (
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dengbei/node/client/handover"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/papers/form"
	"dengbei/registry/registrypb"
)

func signedPart(page string) string {
	return regexp.MustCompile(`(?s)(<aside id="later">|</body>).*`).ReplaceAllString(page, "")
}

// wantPaper checks that a page has the signed part of another, and some kinds of later events.
func wantPaper(t *testing.T, got, want string, later ...string) {
	t.Helper()
	if signedPart(got) != signedPart(want) {
		lines := strings.Split(signedPart(want), "\n")
		t.Errorf("the signed part has changed to %q", slices.DeleteFunc(strings.Split(signedPart(got), "\n"), func(l string) bool { return slices.Contains(lines, l) }))
	}
	for _, kind := range later {
		if !strings.Contains(got, `data-kind="`+kind+`"`) {
			t.Errorf("no later event %s in %s", kind, got[len(signedPart(got)):])
		}
	}
}

// renameAll renames the unit and the centre's division.
func (c *testCentre) renameAll(t *testing.T, name string) {
	t.Helper()
	ctx := c.Caller(t, "registrar", identity.Registrar)
	_, err := units.RegistrantsServer{Service: c.services.Units}.Change(ctx, &nodepb.ChangeUnitRequest{Id: "330000/unit", Change: registry.UnitRenamed, Name: new(name + "局")})
	fixture.Must(t, err)
	_, err = cluster.DivisionsServer{Service: c.services.Cluster}.Import(ctx, &nodepb.ImportDivisionsRequest{Rows: []*registrypb.Division{{Code: "330000", Name: name + "省", Level: 1}}})
	fixture.Must(t, err)
}

// handoverForms prints the forms of a submission as the command line does.
func (c *testCentre) handoverForms(t *testing.T, rec *registrypb.Record) string {
	t.Helper()
	ctx := c.Caller(t, "registrar", identity.Registrar)
	s, err := ingest.SubmissionsServer{Service: c.services.Ingest}.Show(ctx, &nodepb.ShowSubmissionRequest{Id: hex.EncodeToString(rec.GetSubmission()), Packages: true})
	fixture.Must(t, err)
	unit, err := units.RegistrantsServer{Service: c.services.Units}.Show(ctx, &nodepb.ShowUnitRequest{Id: s.GetRegistrant()})
	fixture.Must(t, err)
	var report *fournature.Report
	if len(s.GetPackages()) > 0 {
		text, err := c.base.Repos.InspectionReport(ctx, rec)
		fixture.Must(t, err)
		report, err = fournature.ParseReport(text)
		fixture.Must(t, err)
	}
	texts, err := certificate.LoadTexts("zh-CN")
	fixture.Must(t, err)
	h, err := handover.In(c.ledger.State().Divisions(), s, unit, report, texts)
	fixture.Must(t, err)
	var page strings.Builder
	fixture.Must(t, form.Render(&page, h, "zh-CN", form.Kinds()...))
	return page.String()
}

func TestFormsPrintAsTheyWereSigned(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	officer := c.Caller(t, "registrar", identity.Registrar)
	c.RealReports = true
	c.renameAll(t, "原")
	kept := c.Delivered(t, intake.Record{Title: "收文", Metadata: []intake.Element{{Name: "年度", Value: "2020"}}}, map[string]string{"甲.txt": "一", "乙.txt": "二"})
	gone := c.Delivered(t, intake.Record{Title: "不宜公开"}, map[string]string{"丙.txt": "三"})
	id := c.Transferred(t, kept.GetNumber(), gone.GetNumber())
	transferForm := func() string {
		r, err := transfer.Server{Service: c.services.Transfers}.Form(officer, &nodepb.TransferFormRequest{Id: id, Forms: []string{"transfer", "inspection"}})
		fixture.Must(t, err)
		return string(r.GetPage())
	}
	signed, ofKept, ofGone := transferForm(), c.handoverForms(t, kept), c.handoverForms(t, gone)
	if !strings.Contains(signed, "原局") || !strings.Contains(signed, "原省") {
		t.Errorf("the form lacks the names of its time: %s", signed)
	}

	c.renameAll(t, "新")
	c.EmptyQuarantine(t)
	wantPaper(t, transferForm(), signed, "renamed")
	wantPaper(t, c.handoverForms(t, kept), ofKept, "renamed")
	wantPaper(t, c.handoverForms(t, gone), ofGone)

	hidden := regexp.MustCompile(`( · )?不宜公开|<div>.*</div>`)        // the title and the package's digests
	ofGone = strings.Replace(ofGone, "<td>公开</td>", "<td></td>", 1) // the declared secrecy level
	block := c.Block(t, gone.GetNumber())
	wantPaper(t, transferForm(), hidden.ReplaceAllString(signed, ""), "blocked")
	report := c.FinishPurge(t, block)
	wantPaper(t, transferForm(), hidden.ReplaceAllString(signed, ""), "purged")
	wantPaper(t, c.handoverForms(t, gone), hidden.ReplaceAllString(ofGone, ""), "purged")

	head, err := c.ledger.State().Head(gone.GetRepository())
	fixture.Must(t, err)
	c.base.Outbox.Note(life.Restored, ledger.AboutRepository(head), "operator", "recovery of the centre")
	_, err = c.base.Outbox.Some(t.Context())
	fixture.Must(t, err)
	c.renameAll(t, "又")
	again, err := purge.Server{Service: c.services.Purge}.Report(officer, &nodepb.ShowPurgeRequest{Number: gone.GetNumber()})
	fixture.Must(t, err)
	wantPaper(t, string(again.GetFile()), string(report.GetFile()), "renamed", "printed")
}

func TestDisposalPapersNameWhatKeepsTheSameFilesAndStayAsSigned(t *testing.T) {
	t.Parallel()
	n := newTestCentre(t, servicetest.Waiting(0))
	c := servicetest.NewItemDisposal(t, n.Centre)
	box := func(name string) *registrypb.Record {
		return c.Listed("table", map[string]string{"目录.csv": "档号,题名,日期,保管期限\n" + name + "1," + name + "号通知,20010305,10年\n" + name + "2,附件,20010305,10年\n",
			name + "1.txt": "相同的正文", name + "2.txt": name})
	}
	papers := func(d *nodepb.Disposal) string {
		d, err := c.Server.Show(c.Caller(t, "registrar", identity.Registrar), &nodepb.ShowDisposalRequest{Id: d.GetId()})
		fixture.Must(t, err)
		p, err := handover.DisposalPapers(n.ledger.State().Divisions(), d)
		fixture.Must(t, err)
		var page strings.Builder
		fixture.Must(t, appraisal.Render(&page, p, "zh-CN", appraisal.Kinds()...))
		return page.String()
	}
	destroy := func(number string, keptBy ...string) *nodepb.Disposal {
		d := c.Destroy(number)
		if r := d.GetReleases()[0]; !slices.Equal(r.GetSharing(), keptBy) || len(r.GetUnsearchedRepositories()) > 0 || !strings.Contains(papers(d), strings.Join(keptBy, "、")) {
			t.Errorf("the order for %s is %v; want it to name %v, also on paper", number, r, keptBy)
		}
		return d
	}
	a, b := box("A"), box("B")
	c.Catalogued(t)
	unlisted := box("C")
	first := destroy(servicetest.ItemID(a, 1), b.GetNumber(), unlisted.GetNumber())
	signed := papers(first)
	destroy(b.GetNumber(), unlisted.GetNumber())
	destroy(a.GetNumber(), unlisted.GetNumber())
	n.renameAll(t, "新")
	wantPaper(t, papers(first), signed, "destroyed", "renamed")

	n.FinishPurge(t, n.Block(t, a.GetNumber()))
	after := papers(first)
	for text, want := range map[string]bool{"A号通知": false, b.GetNumber(): true, `"purged"`: true, `"report_removed"`: true} {
		if strings.Contains(after, text) != want {
			t.Errorf("after the purge the papers have %s: %t", text, !want)
		}
	}
}

func TestCertificateKeepsItsIssuer(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(c *config.Config) { c.AuthorityName = "原档案局" })
	rec := c.Delivered(t, intake.Record{Title: "收文"}, map[string]string{"a.txt": "一"})
	c.ListItems(t)
	c.cfg.AuthorityName = "新档案局"
	c.rewire(t)
	r, err := c.Certificates.Certificate(c.Caller(t, "registrar", identity.Registrar), &nodepb.ShowRecordRequest{Number: rec.GetNumber()})
	if err != nil || r.GetAuthorityName() != "原档案局" {
		t.Errorf("the certificate is issued by %q, %v; want the name at its registration", r.GetAuthorityName(), err)
	}
}
