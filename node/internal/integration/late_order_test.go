package integration

import (
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/registrypb"
)

func TestASubmissionStaysWithheldAfterAPurgeIsOrderedAgain(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	waiting := c.waiting(map[string]string{"抄件.txt": "三号高地", "工资.txt": "另一件档案"})
	c.purgeFirstItem()

	orders, err := c.Repos.Destructions(fixture.Owned)
	must(t, err)
	first := storage.NamingOrder(orders)
	late := &registrypb.ReleaseRecords{Id: first.GetId(), Sealed: first.GetSealed(), Terms: &registrypb.OrderTerms{
		Reason: first.GetTerms().GetReason(), Purge: &registrypb.PurgeTerms{Seq: c.rec.GetSeq()}, Late: true,
	}}
	must(t, c.Storage.Rewrite(t.Context(), fixture.Owned, func(w *storage.Rewriter) error {
		return w.ReleaseAndDelete(t.Context(), nil, func(m *registrypb.Manifest) error {
			late.Manifest = m
			return c.Storage.Issue(t.Context(), late)
		})
	}))

	c.RewireServices(t) // as after a restart
	if title, report := c.shows(waiting); title || report {
		t.Errorf("the submission shows its title: %t, its report: %t", title, report)
	}
	if v := c.show(); v.GetState() != "open" || len(v.GetOpenPlaces()) != 1 {
		t.Errorf("the purge is %v; want it open for that submission", v)
	}
}
