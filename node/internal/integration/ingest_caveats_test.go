package integration

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/tlog"
)

func TestACertificateSaysWhatADumpMayLack(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	usual := approval.Policy{Name: "routine", Registrant: "*", Results: []string{"PASS", "MANUAL"}, ValidUntil: time.Now().Add(time.Hour)}
	fixture.Must(t, c.Cluster.SignApproval(usual))
	texts, err := certificate.LoadTexts("zh-CN")
	fixture.Must(t, err)

	const begun, end = "-- MySQL dump 10.13\nCREATE TABLE `a` (`f` float);\n", "-- Dump completed\n"
	for _, tt := range []struct {
		dump, warnings string
		byPolicy       bool
		want           string
	}{
		{begun + end, "", true, ""},
		{begun + end, `"column a.f is a FLOAT: mysqldump may round it to six digits"`, true, "浮点数可能只保留六位（a.f）"},
		{begun, "", false, "导出中途停止（database.sql）"},
	} {
		id := c.Submitted(t, intake.Record{Title: "社保库"}, map[string]string{
			"database.sql": tt.dump, "database.json": `{"format": "dengbei-database/2", "warnings": [` + tt.warnings + "]}\n",
		})
		if state := c.inspectOnce(t, id); (state.Phase == intake.Accepted) != tt.byPolicy {
			t.Fatalf("%+v is %s with the result %s", tt, state.Phase, state.Inspection)
		}
		if !tt.byPolicy {
			fixture.Must(t, c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil))
		}
		c.Register(t)
		c.Certify(t)

		ctx, record := c.Caller(t, "registrar", identity.Registrar), &nodepb.ShowRecordRequest{Number: c.RecordsOf(t, id)[0].GetNumber()}
		reply, err := c.Certificates.Certificate(ctx, record)
		fixture.Must(t, err)
		shown, err := c.RecordsServer().Show(ctx, record)
		fixture.Must(t, err)
		for _, caveats := range [][]*nodepb.Caveat{reply.GetCaveats(), shown.GetCaveats()} {
			if got := texts.Caveats(rpc.CaveatsOf(caveats)); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
				t.Errorf("the caveats are %q; want %q", got, tt.want)
			}
		}
	}
}

func TestACaveatNamesNoFileOfACatalogue(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	id := c.Submitted(t, intake.Record{Title: "脚本", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,密级,文件名\nJ001-WS-0001,名册,内部,名册.sql\n", "名册.sql": "CREATE TABLE a (i int);\n",
	})
	c.inspectOnce(t, id)
	fixture.Must(t, c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil))
	c.Register(t)
	rec := c.RecordsOf(t, id)[0]

	shown, err := c.RecordsServer().Show(c.Caller(t, "registrar", identity.Registrar), &nodepb.ShowRecordRequest{Number: rec.GetNumber()})
	if got := shown.GetCaveats(); err != nil || len(got) != 1 || got[0].GetCount() != 1 || len(got[0].GetNames()) > 0 {
		t.Errorf("the caveats are %v, %v; want one without a name", got, err)
	}
}

func TestWhoeverVerifiesIsToldOfACaveat(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	id := v.Submitted(t, intake.Record{Title: "社保库"}, map[string]string{"名册.xyz": strings.Repeat("\x00\x93\xc1", 99)})
	must(t, v.Pipeline.Inspect(t.Context(), id))
	must(t, v.Pipeline.Decide(id, "accept", v.Officer("registrar"), nil))
	v.Register(t)
	x := v.issue(v.RecordsOf(t, id)[0], "")
	const told = "可能不完整"

	for name, tt := range map[string]struct {
		paper  []byte
		answer string
	}{"certificate": {x.certificate, "page"}, "signed report": {x.certificate, ""}, "item's proof": {x.itemProof, "page"}} {
		if status, page, tone, _ := v.verify(tt.paper, "answer", tt.answer); !strings.Contains(page, told) || tone == "good" {
			t.Errorf("the page about the %s has the status %d and is %s; want the caveat", name, status, tone)
		}
	}

	proof, err := v.Items().Proof(v.Caller(t, "registrar", identity.Registrar), &nodepb.ShowItemRequest{Id: servicetest.ItemID(x.Record, 1)})
	must(t, err)
	policy, err := tlog.ParsePolicy(proof.GetPolicy())
	must(t, err)
	proved, err := certificate.VerifyItem(proof.GetProof(), policy)
	must(t, err)
	var printed strings.Builder
	if must(t, certificate.RenderItemHTML(&printed, proved, rpc.ItemPage(proof, "", "zh-CN"))); !strings.Contains(printed.String(), told) {
		t.Error("the printed proof of its item lacks the caveat")
	}

	held, err := certificate.Verify(x.certificate, policy)
	must(t, err)
	report, err := v.Quarantine.Report(id)
	must(t, err)
	for content, want := range map[string]int{string(report): 1, string(report) + " ": 0} {
		bundle := t.TempDir()
		must(t, os.WriteFile(filepath.Join(bundle, certificate.EvidenceReport), []byte(content), 0o600))
		wantEqual(t, "the caveats in a bundle", len(certificate.CaveatsBeside(filepath.Join(bundle, "certificate.tlog-proof"), held)), want)
	}

	media, _ := v.fill("r", 0)
	pages, naming := 0, 0
	must(t, filepath.WalkDir(filepath.Join(v.dir, media[0]), func(name string, _ fs.DirEntry, err error) error {
		if page, _ := os.ReadFile(name); filepath.Base(name) == "index.html" && strings.Contains(string(page), told) { // a folder has no content
			pages, naming = pages+1, naming+strings.Count(string(page), "未能检测是否完整（名册.xyz）")
		}
		return err
	}))
	wantEqual(t, "the pages of a readable set that say so", pages, 2)
	wantEqual(t, "those that name the file", naming, 1)
}
