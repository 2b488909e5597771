package transfer

import (
	"slices"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/registry"
)

func TestMain(m *testing.M) { fixture.Main(m) }

func TestBacklogOutlivesARestart(t *testing.T) {
	c := servicetest.NewCentre(t)
	unit := c.RegisteredRecords(t, "one", "two")[0].GetRegistrant()
	c.Certify(t)
	c.Catalogued(t)
	start := func() *Service {
		return &Service{c: Config{Node: c.Config, Keys: c.Keys, Ledger: c.Ledger, Catalogue: c.Catalogue}}
	}
	s := start()
	s.backlog.units = map[string]*unitBacklog{unit: {unsaved: saveEvery - 2}}
	due, err := s.due(t.Context(), unit, registry.CustodyAtRegistration, time.Now().Add(time.Hour))
	if err != nil || len(due) != 2 {
		t.Fatalf("due = %v, %v; want two records", due, err)
	}
	s = start()
	if b := s.loadBacklog(unit); !slices.Equal(b.waiting, due) || b.next != due[1].seq+1 {
		t.Errorf("after a restart: %+v; want %v", b, due)
	}
	s.backlog.assigned++
	if b := s.loadBacklog(unit); b.next != 0 {
		t.Errorf("after an assignment: %+v; want it read again", b)
	}
}
