package integration

import (
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/suspect"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

func TestAVersionIsJudgedByItsInspectionAndItsAgent(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	var unit string
	submit := func(agent, dump string) {
		v := c.Version(t, "db", dump, func(s *intake.Submission) {
			unit, s.Records[0].Files[0].Path = s.Registrant, "database.sql"
			s.Records[0].Metadata = []intake.Element{{Name: intake.AgentElement, Value: agent}}
		})
		must(t, c.Series.Submit(v))
		id := servicetest.IDOf(t, v.Reply)
		if c.inspectOnce(t, id).Phase != intake.Accepted {
			must(t, c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil))
		}
		c.Register(t)
	}
	const begun, end = "-- MySQL dump 10.13\nCREATE TABLE `a` (`i` int);\n", "-- Dump completed\n"
	submit("one", begun+end)
	submit("two", begun+end)
	submit("one", begun+"\n"+end)
	submit("one", begun)

	history, found, err := c.Records.Suspects().Judge(unit, "db")
	must(t, err)
	if len(found.Reasons) != 1 || found.Reasons[4] != suspect.Incomplete {
		t.Errorf("suspect versions: %v; want the one that has broken off", found.Reasons)
	}
	goes := history.Expirable(&registrypb.RetentionRule{Daily: 1}, time.Now().AddDate(0, 0, 3).UnixMilli(), c.Losses.Has)
	if !goes[1] || goes[2] || goes[3] || goes[4] {
		t.Errorf("versions that may expire: %v; want only the first", goes)
	}
}
