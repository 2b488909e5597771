package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/papers/annual"
)

func TestRegularDeliveries(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	s, registrar := units.RegistrantsServer{Service: c.Units}, c.Caller(t, "registrar", identity.Registrar)
	agree := func(days uint32) error {
		_, err := s.Change(registrar, &nodepb.ChangeUnitRequest{Id: "330000/unit", Change: registry.UnitCorrected, EveryDays: &days})
		return err
	}
	due := func(after int) string {
		t.Helper()
		items, err := c.Units.DueDeliveries(t.Context(), time.Now().AddDate(0, 0, after).Add(time.Minute))
		if err != nil {
			t.Fatal(err)
		}
		all := ""
		for _, i := range items {
			missing, _, _ := strings.Cut(i.GetText(), ":")
			all += fmt.Sprintf("%s %s %s; ", i.GetKind(), i.GetSubject(), missing)
		}
		return all
	}
	want := func(when string, after int, want string) {
		t.Helper()
		if got := due(after); got != want {
			t.Errorf("%s, after %d days: %q; want %q", when, after, got, want)
		}
	}
	want("nothing agreed", 1000, "")
	if err := agree(1_000_000); !errors.Is(err, registry.ErrMalformed) {
		t.Errorf("every million days: %v", err)
	}
	if err := agree(30); err != nil {
		t.Fatal(err)
	}
	want("agreed a moment ago", 29, "")
	want("never handed in", 42, "delivery 330000/unit missing for 12 days; ")

	// What is on its way counts, and then what is registered. An annual report is no delivery, nor is what was returned.
	later := time.Now().AddDate(0, 0, 20)
	first := c.Hand(t, "330000/unit", intake.Record{Title: "收文"}, "正文.txt", "一", later)
	want("received", 42, "")
	c.Number(t, first)
	last := registry.Year(time.Now().UnixMilli()) - 1
	form := annual.Form{Year: last, Items: 40}
	c.Number(t, c.Hand(t, "330000/unit", intake.Record{Title: "年度档案管理情况登记", Report: last}, annual.FileName, string(form.Encode()), later.AddDate(0, 0, 20)))
	returned := c.Hand(t, "330000/unit", intake.Record{Title: "收文"}, "正文.txt", "二", later.AddDate(0, 0, 20))
	c.Inspected(t, returned, "PASS")
	if err := c.Pipeline.Decide(returned, "return", c.Officer("registrar"), []string{"缺件"}); err != nil {
		t.Fatal(err)
	}
	c.Catalogued(t)
	want("registered", 49, "")
	want("registered", 55, "delivery 330000/unit missing for 5 days; ")
	if err := agree(0); err != nil {
		t.Fatal(err)
	}
	want("no more agreed", 1000, "")
}
