package integration

import (
	"slices"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/use"
	"dengbei/registry"
)

func (c *scanning) approveReader(selection *nodepb.Selection) string {
	c.t.Helper()
	return c.Approved(c.t, c.staff, &nodepb.UseRequest{Id: use.NewID(time.Now()), Selection: selection, Recipient: "读者", Purpose: "查考", Basis: "介绍信"})
}

func (c *scanning) shownUse(id string) *nodepb.Use {
	c.t.Helper()
	u, err := retrieval.UsesServer{Service: c.Retrieval}.Show(c.staff, &nodepb.ShowUseRequest{Id: id})
	must(c.t, err)
	return u
}

func TestClosingAnItemEndsItsApprovals(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, closeItem := range map[string]func(*scanning) *nodepb.UsesOfClosed{
		"withdrawn": func(c *scanning) *nodepb.UsesOfClosed {
			c.open(c.id(1))
			reply, err := opening.Server{Service: c.Openings}.Withdraw(c.staff, &nodepb.WithdrawOpeningRequest{Ids: []string{c.id(1)}, Reason: "隐私"})
			must(c.t, err)
			return reply.GetUses()
		},
		"kept closed": func(c *scanning) *nodepb.UsesOfClosed {
			s := opening.Server{Service: c.Openings}
			listed, err := s.List(c.staff, &nodepb.ListOpeningsRequest{Ids: []string{c.id(1)}})
			must(c.t, err)
			items := []*nodepb.ReviewedItem{listed.GetItems()[0].GetItem()}
			reply, err := s.Decide(c.staff, &nodepb.DecideOpeningRequest{Items: items, Decision: "closed", Reason: "隐私"})
			must(c.t, err)
			return reply.GetUses()
		},
		"corrected": func(c *scanning) *nodepb.UsesOfClosed { return c.Corrected(c.t, c.id(1), "密级=内部").GetUses() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newScanning(t)
			scan := servicetest.ItemID(c.scan("清晰"), 1)
			forItem := c.approveReader(&nodepb.Selection{Items: []string{c.id(1)}})
			forScan := c.approveReader(&nodepb.Selection{Items: []string{scan}})
			forRecord := c.approveReader(&nodepb.Selection{Numbers: []string{c.rec.GetNumber()}})
			forAnother := c.approveReader(&nodepb.Selection{Items: []string{c.id(2)}})
			c.Catalogued(t)
			forAll := c.approveReader(&nodepb.Selection{All: true})
			unitsOwn := c.Approved(t, c.Caller(t, "unit", identity.Registrant), c.Asks("330000/unit", &nodepb.Selection{All: true}))

			uses := closeItem(c)
			ended := slices.Sorted(slices.Values([]string{forItem, forScan, forRecord, forAll}))
			if !slices.Equal(uses.GetEnded(), ended) || !slices.Equal(uses.GetRemaining(), []string{unitsOwn}) {
				t.Errorf("the officer is told %v; want %q ended, and %s remaining", uses, ended, unitsOwn)
			}
			for _, id := range ended {
				wantEqual(t, "the state of a request", c.shownUse(id).GetState(), "withdrawn")
			}

			download := c.Items().Get(&nodepb.GetItemsRequest{Use: forItem}, &itemStream{ctx: c.staff})
			wantErrors(t, []refusal{{"a download under the earlier approval", download, registry.ErrUseNotApproved}})
			c.wantGiven(forAnother, "B.txt=二")
			c.wantGiven(c.approveReader(&nodepb.Selection{Items: []string{c.id(1)}}), "清晰.txt=清晰")
		})
	}
}

func TestARequestShowsItsRestrictedItems(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t, servicetest.Waiting(0)), map[string]string{
		"目录.csv": "档号,题名,日期,保管期限,密级\nA,章程,19900305,永久,\nB,名册,19900305,永久,内部\n", "A.txt": "一", "B.txt": "二",
	})
	c.Catalogued(t)

	for _, x := range []struct {
		selection  *nodepb.Selection
		restricted bool
	}{
		{&nodepb.Selection{Items: []string{c.id(1)}}, false},
		{&nodepb.Selection{Items: []string{c.id(1), c.id(2)}}, true},
		{&nodepb.Selection{Numbers: []string{c.rec.GetNumber()}}, true},
		{&nodepb.Selection{Numbers: []string{c.units.GetNumber()}}, false},
		{&nodepb.Selection{All: true}, true},
		{&nodepb.Selection{Unit: registry.CurrentUnit(c.rec)}, true},
	} {
		numbers := c.shownUse(c.approveReader(x.selection)).GetRestrictedNumbers()
		if slices.Equal(numbers, []string{c.rec.GetNumber()}) != x.restricted || !x.restricted && len(numbers) > 0 {
			t.Errorf("a request for %v has restricted items in %q", x.selection, numbers)
		}
	}
}
