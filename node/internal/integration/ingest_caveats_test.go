package integration

import (
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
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
