package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/nodepb"
)

func TestASeriesThatHasStoppedIsOverdueUntilItIsConfirmed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := servicetest.NewCentre(t)
	receive := func(series string, daysAgo ...int) (newest string) {
		var unit string
		for _, days := range daysAgo {
			content := fmt.Sprint(series, 100+days)
			sub := fixture.Submission(content)
			unit, sub.Series = sub.Registrant, series
			id, signature := c.Sign(t, sub)
			in, err := c.Quarantine.Receive(sub, signature, time.Now().Add(-time.Duration(days)*24*time.Hour))
			must(t, err)
			must(t, in.Put(t.Context(), 0, "正文.txt", strings.NewReader(content)))
			must(t, in.Commit(t.Context()))
			c.Accept(t, id)
			c.Register(t)
		}
		versions, err := c.Ledger.State().Versions(unit, series, 0, 0)
		must(t, err)
		return versions[len(versions)-1].GetNumber()
	}
	stopped, running := receive("stopped", 9, 8, 7, 6, 5), receive("running", 5, 4, 3, 2, 1)
	receive("irregular", 90, 88, 70, 63, 30)

	officer := c.Caller(t, "registrar", identity.Registrar)
	alarms, err := c.Preservation.SuspectAlarms()
	if must(t, err); len(alarms) != 1 || !strings.Contains(alarms[0].Error(), stopped) {
		t.Fatalf("alarms: %v; want one that names %s", alarms, stopped)
	}
	shown, err := records.RecordsServer{Service: c.Records}.Show(officer, &nodepb.ShowRecordRequest{Number: stopped})
	must(t, err)
	wantEqual(t, "its page says overdue", shown.GetOverdue(), true)

	suspects := preservation.SuspectsServer{Service: c.Preservation}
	if _, err := suspects.Confirm(officer, &nodepb.MarkVersionRequest{Number: running, Reason: "停用"}); err == nil {
		t.Error("a series that is not overdue was confirmed")
	}
	shown, err = suspects.Confirm(officer, &nodepb.MarkVersionRequest{Number: stopped, Reason: "系统已停用"})
	must(t, err)
	alarms, err = c.Preservation.SuspectAlarms()
	if must(t, err); len(alarms) > 0 || shown.GetOverdue() {
		t.Errorf("after the confirmation: alarms %v, overdue: %t", alarms, shown.GetOverdue())
	}
}
