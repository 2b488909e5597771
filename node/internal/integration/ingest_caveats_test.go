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
