package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/transfer"
	"dengbei/registry/intake"
)

func TestYearsFromAnOldPackingSlipAreShownNowhere(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	slip := []intake.Element{ // as release 0.5 wrote it for the term 1
		{Name: "Source-Organization", Value: "某局"}, {Name: "Bagging-Date", Value: "2026-01-05"}, {Name: transfer.Count, Value: "1"},
		{Name: transfer.FromUnit, Value: "某局"}, {Name: "年度", Value: "1998"}, {Name: "保管期限", Value: "1年"},
	}
	stated := append(slices.Clone(slip), intake.Element{Name: transfer.TermWording, Value: "照录"})
	coded := c.Listed("bagit", bagOf(map[string]string{"甲.txt": "甲"}), slip...)
	years := c.Listed("bagit", bagOf(map[string]string{"乙.txt": "乙"}), stated...)

	if got := c.Due(0); !slices.Equal(got, []string{years.GetNumber()}) {
		t.Errorf("due are %q; want only %s, whose years were stated", got, years.GetNumber())
	}

	officer := c.Caller(t, "registrar", identity.Registrar)
	shown, err := c.Items().Show(officer, &nodepb.ShowItemRequest{Id: servicetest.ItemID(coded, 1)})
	must(t, err)
	wantEqual(t, "the term on the item's page", shown.GetRetention(), "代码待核")

	c.Indexed(t, c.Search)
	found, err := search.Server{Service: c.Search}.List(officer, &nodepb.ListItemsRequest{Retention: "1"})
	must(t, err)
	if hits := found.GetHits(); len(hits) != 1 || hits[0].GetItem().GetRecord() != years.GetNumber() {
		t.Errorf("a search for one year finds %v; want the item of %s", hits, years.GetNumber())
	}

	to := newHoldings(t, 0)
	to.register()
	c.Permit(t, "unit")
	takeOut(t, c.Centre, &nodepb.Selection{All: true}, to.folder)
	to.importAll()
	got, asked := presentHoldings(t, to.Centre, false), to.problems("")
	if len(got) != 1 || !strings.HasPrefix(got[0], "乙") || len(asked) != 1 || asked[0].GetKind() != "bad_value" {
		t.Errorf("the other centre has %q, and asks %v; want the stated years imported, and the code asked about", got, asked)
	}
}

func TestNoPolicyAcceptsWhatAnOldSenderOrAPipeMayHaveCut(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	saved := filepath.Join(t.TempDir(), "列对应.txt")
	must(t, os.WriteFile(saved, []byte("BS=商业秘密\n"), 0o600))
	c := servicetest.NewCentre(t, func(cfg *config.Config) {
		cfg.Inspection.Units = []config.UnitScheme{{Registrant: "330000/unit", Columns: saved}}
	})
	bag := func(headings, row string) map[string]string {
		return bagOf(map[string]string{"目录.csv": headings + "\n" + row + "\n", "A-1.txt": "桂皮七份"})
	}

	for i, tt := range []struct {
		name, form string
		files      map[string]string
		mapping    string
		want       string // the finding that needs an officer
	}{
		{"a label in an unknown column", "bagit", bag("档号,题名,gljb", "A-1,配方,商业秘密"), "", "mapping_missing"},
		{"the same with its mapping", "bagit", bag("档号,题名,gljb", "A-1,配方,商业秘密"), "gljb=密级", ""},
		{"a catalogue that only a mapping reads", "bagit", bag("jia,yi,密级", "A-1,配方,商业秘密"), "", "mapping_missing_table"},
		{"a code under a heading of the saved mapping", "bagit", bag("档号,题名,bs", "A-1,配方,1"), "", "mapping_missing_saved"},
		{"an unknown column without labels", "bagit", bag("档号,题名,科室", "A-1,配方,财务科"), "", ""},
		{"内部 as a source", "bagit", bag("档号,题名,文件来源", "A-1,配方,内部"), "", ""},
		{"a flag in an unknown column", "bagit", bag("档号,题名,敏感标志", "A-1,配方,1"), "", "mapping_missing"},
		{"a truncated dump in an export", "", map[string]string{"db": "-- MySQL dump 10.13\n", "log": "ok"}, "", "dump_cut"},
		{"a whole dump in an export", "", map[string]string{"db": "-- MySQL dump 10.13\nCREATE TABLE a (i int);\n-- Dump completed\n"}, "", ""},
		{"a dump without a table", "", map[string]string{"db": "-- MySQL dump 10.13\n-- Dump completed\n"}, "", "dump_unproven"},
		{"a script in a folder", "", map[string]string{"a.sql": "CREATE TABLE a (i int)"}, "", ""},
		{"a dump without a closing mark", "stream", map[string]string{"a.sql": "INSERT INTO a VALUES (1);\n"}, "", "stream_unmarked"},
	} {
		rec := intake.Record{Title: fmt.Sprint("包", i), Form: tt.form}
		if tt.mapping != "" {
			rec.Metadata = []intake.Element{{Name: "目录列对应", Value: tt.mapping}}
		}
		id := c.Submitted(t, rec, tt.files)
		must(t, c.Pipeline.Inspect(t.Context(), id))

		state := c.State(t, id)
		report, err := c.Quarantine.Report(id)
		must(t, err)
		if state.OfficerOnly != (tt.want != "") || tt.want != "" && !strings.Contains(string(report), `"`+tt.want+`"`) {
			t.Errorf("%s: left to an officer: %v, with the result %s; want the finding %q", tt.name, state.OfficerOnly, state.Inspection, tt.want)
		}
	}
}
