package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/client/handover"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/nodepb"
	"dengbei/registry/papers/appraisal"
)

// certificateAfterDiscovery has the job look for new facts, and returns the only order of a disposal with its certificate in English.
func certificateAfterDiscovery(t *testing.T, c *servicetest.Centre, id string) (*nodepb.DisposalRelease, string) {
	t.Helper()
	must(t, errorOf(c.Whereabouts.Job().Run(t.Context())))
	d, err := preservation.DisposalsServer{Service: c.Preservation}.Show(c.Caller(t, "deputy", identity.Registrar), &nodepb.ShowDisposalRequest{Id: id})
	fixture.Must(t, err)
	papers, err := handover.DisposalPapers(c.Ledger.State().Divisions(), d)
	fixture.Must(t, err)

	var page strings.Builder
	fixture.Must(t, appraisal.Render(&page, papers, "en", appraisal.PaperCertificate))
	return d.GetReleases()[0], page.String()
}

// After a recovery from an offline set, the registry learns of that set's last medium only when somebody checks it.
func TestCarrierThatIsReportedLaterIsAppendedWithItsDate(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(0))
	goes := c.Expired(t, "goes")
	c.Certify(t)
	c.carry(t, "K-02")
	server := offsite.CarriersServer{Service: c.Offsite}
	late := &servicetest.LoadStream{Ctx: c.Caller(t, "archivist", identity.Custodian), Dir: t.TempDir(), Number: "K-01"}
	fixture.Must(t, server.Load(&nodepb.LoadRequest{Set: "other", SizeBytes: 1 << 30, Number: late.Number}, late))

	id := c.Destroyed(t, goes...).GetId()
	_, signed := certificateAfterDiscovery(t, c.Centre, id)
	description, err := late.Written.Encode()
	fixture.Must(t, err)
	must(t, errorOf(server.Report(late.Ctx, &nodepb.ReportCarrierRequest{Description: description})))

	order, page := certificateAfterDiscovery(t, c.Centre, id)
	added := fixture.AddedLines(t, signed, page)
	if !slices.Equal(order.GetCarriers(), []string{"K-02", "K-01"}) || !strings.Contains(added, "Carrier K-01") || !strings.Contains(added, "Added on") {
		t.Errorf("the carriers are %v, and the certificate has gained %q; want K-01 with the date of its discovery", order.GetCarriers(), added)
	}
}

func TestMediumIsUncertainWhileAManifestIsLost(t *testing.T) {
	t.Parallel()
	v, first := vaultWithOneOutdatedMedium(t)
	disposals, err := preservation.DisposalsServer{Service: v.Preservation}.List(v.Caller(t, "deputy", identity.Registrar), &nodepb.ListDisposalsRequest{})
	fixture.Must(t, err)
	id, away := disposals.GetDisposals()[0].GetId(), filepath.Join(t.TempDir(), "away")
	task := func() string {
		due, err := v.Preservation.DueDisposals(time.Now(), time.Time{})
		if err != nil || len(due) != 1 {
			t.Fatalf("due are %v, %v; want the carriers", due, err)
		}
		return due[0].GetText()
	}

	fixture.Must(t, os.Rename(v.manifestsFolder(), away))
	order, page := certificateAfterDiscovery(t, v.Centre, id)
	notes := order.GetCarrierNotes()
	if len(order.GetCarriers()) != 2 || len(notes) != 1 || !notes[0].GetUncertain() || notes[0].GetNumber() == first[0] {
		t.Fatalf("the carriers are %v, with %v; want the second as uncertain", order.GetCarriers(), notes)
	}
	if text := task(); !strings.Contains(page, "It may have the content") || !strings.Contains(text, "not certain for "+notes[0].GetNumber()) {
		t.Errorf("the task is %q; want it and the certificate to say which medium is uncertain", text)
	}

	sets, errSets := v.Show(v.ctx, nil)
	listed, err := offsite.CarriersServer{Service: v.Offsite}.List(v.ctx, nil)
	must(t, errSets, err)
	inDoubt := slices.Equal(sets.GetSets()[0].GetUncertain(), []string{notes[0].GetNumber()})
	if media := listed.GetMedia(); !inDoubt || media[0].GetUncertain() || !media[1].GetUncertain() {
		t.Errorf("the lists are %v and %v; want the second medium as uncertain", sets, media)
	}

	fixture.Must(t, os.CopyFS(v.manifestsFolder(), os.DirFS(away)))
	order, page = certificateAfterDiscovery(t, v.Centre, id)
	if !slices.Equal(order.GetCarriers(), first) || !strings.Contains(page, "need not be destroyed") || strings.Contains(task(), notes[0].GetNumber()) {
		t.Errorf("with the manifests back, the carriers are %v; want %v, and the other one cleared on the certificate", order.GetCarriers(), first)
	}
}

// All bags have the same bagit.txt, so the first disposal moves that into a pack which the second one deletes.
func TestCarrierOfAnEarlierDisposalIsListedOnlyForACommonFile(t *testing.T) {
	t.Parallel()
	for second, want := range map[string][]string{"another text": nil, "one text": {"K-01"}} {
		c := newTestCentre(t, servicetest.Waiting(0))
		early := c.Expired(t, "one text")
		c.Certify(t)
		c.carry(t, "K-01")
		late := c.Expired(t, second, "a neighbour")
		c.Catalogued(t)

		c.Destroyed(t, early...)
		order := c.Destroyed(t, late...).GetReleases()[0]
		got, notes := order.GetCarriers(), order.GetCarrierNotes()
		if !slices.Equal(got, want) || slices.ContainsFunc(notes, (*nodepb.CarrierNote).GetUncertain) != (want != nil) {
			t.Errorf("the disposal of %q lists the carriers %v, with %v; want %v, as uncertain", second, got, notes, want)
		}
	}
}

func TestAppraisalThatOnlyGivesTermsPrintsItsReport(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for until, want := range map[int][]appraisal.Kind{2090: {appraisal.PaperReport}, appraisal.Destroy: appraisal.Kinds()} {
		report := servicetest.ReportUntil(t, until, c.Expired(t, fmt.Sprint("kept until ", until))...)
		d, err := preservation.DisposalsServer{Service: c.Preservation}.Appraise(c.Caller(t, "registrar", identity.Registrar), &nodepb.AppraiseRequest{Report: report})
		fixture.Must(t, err)
		papers, err := handover.DisposalPapers(c.Ledger.State().Divisions(), d)
		fixture.Must(t, err)
		if got := papers.Kinds(); !slices.Equal(got, want) {
			t.Errorf("with the verdict %d the papers are %v; want %v", until, got, want)
		}
	}
}

func TestMissingKeyIsNamedByPapersAndByTheDueList(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Appraised(t, c.Expired(t, "appraised", "due")[0]).GetId()
	c.Catalogued(t)
	fixture.Must(t, os.Remove(c.Config.Path("keys", "sealing.key")))
	c.ReloadKeys(t)

	server, officer := preservation.DisposalsServer{Service: c.Preservation}, c.Caller(t, "registrar", identity.Registrar)
	d, err := server.Show(officer, &nodepb.ShowDisposalRequest{Id: id})
	fixture.Must(t, err)
	if _, err := handover.DisposalPapers(c.Ledger.State().Divisions(), d); err == nil || !strings.Contains(err.Error(), "lacks the key") {
		t.Errorf("DisposalPapers = %v; want it to name the missing key", err)
	}
	if due, err := server.Due(officer, &nodepb.DueRecordsRequest{WithItems: true}); err != nil || due.GetUnread() != 2 {
		t.Errorf("Due = %v, %v; want two records whose terms cannot be read", due, err)
	}
}
