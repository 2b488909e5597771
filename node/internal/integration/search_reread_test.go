package integration

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/render"
)

func TestTesseractsPagesAreReadAgainLast(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	rec := scannedRecord(t, c, "海塘", servicetest.FaintPage)
	c.WithOCR().BackUp(t)
	if hitsFor(t, c, "海塘") != 1 || hitsFor(t, c, servicetest.FaintPage) != 0 {
		t.Fatal("the first engine should read only the first page")
	}

	scannedRecord(t, c, "水闸")
	better := c.WithBetterOCR()
	better.AfterPage = func() {
		if isNewRead := hitsFor(t, c, "水闸") == 1; isNewRead != (better.Pages > 1) || hitsFor(t, c, "海塘") != 1 {
			t.Errorf("at page %d, the new record is found: %t; want it first, and the old text all the time", better.Pages, isNewRead)
		}
	}
	better.BackUp(t)
	better.BackUp(t)
	if better.Pages != 3 || hitsFor(t, c, servicetest.FaintPage) != 1 {
		t.Fatalf("it has read %d pages; want each of 3 once, and the faint one found", better.Pages)
	}

	files, err := os.ReadDir(filepath.Join(datadir.RecognisedText.Path(c.Config), rec.GetNumber()))
	must(t, err)
	saved, err := c.SearchConfig(&c.Services.Parts).Backups.Pages(t.Context(), rec, files[0].Name())
	byTesseract := func(s render.Scan) bool { return s.Engine == "" }
	if err != nil || len(saved) != 2 || slices.ContainsFunc(saved, byTesseract) {
		t.Errorf("the backups have %+v, %v; want the better reading of both pages", saved, err)
	}
}
