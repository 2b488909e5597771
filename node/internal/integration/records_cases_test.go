package integration

import (
	"fmt"
	"testing"
	"time"

	"dengbei/node/internal/fixture/servicetest"
	"dengbei/registry"
	"dengbei/registry/intake"
)

func TestCasesAreDue(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	year := registry.Year(time.Now().UnixMilli())
	completed := intake.Record{Title: "办件", Metadata: []intake.Element{{Name: "办结时间", Value: fmt.Sprintf("%d-10-12", year-1)}}}
	id := c.Hand(t, "330000/unit", completed, "正文.txt", "一", time.Now())
	deadline := c.Units.Deadlines().Case(time.Date(year-1, 10, 12, 0, 0, 0, 0, time.UTC))
	due := func(horizon time.Time) int {
		t.Helper()
		all, err := c.Units.DueCases(time.Now(), horizon)
		if err != nil || len(all) == 1 && all[0].GetUntilMillis() != deadline.UnixMilli() {
			t.Errorf("due: %v, %v; want %s", all, err, deadline)
		}
		return len(all)
	}
	if due(deadline) != 0 || due(deadline.Add(time.Second)) != 1 {
		t.Error("a case is due from its deadline on")
	}
	c.Number(t, id)
	if due(deadline.Add(time.Hour)) != 0 {
		t.Error("a case that is registered is still due")
	}
}
