package console

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/nodepb"
)

// verdict answers one of the three questions of the first page.
type verdict struct {
	Mood string // good, look or bad
	Key  string // of its text
	Args []any
}

// overviewPage answers in one look: are the records safe, what needs me, is the network whole?
type overviewPage struct {
	Status  *nodepb.StatusReply
	Safe    *verdict // nil if the person may not see it
	Network verdict
	Due     []dueItem
	More    int // that are due and not shown
}

// shownDue is how much of what is due the first page shows.
const shownDue = 8

func (c *console) overview(v *visit) error {
	if !c.may("Network/Status") {
		c.to(v, c.places()[0].Path) // every role has some
		return nil
	}
	ctx := v.r.Context()
	var p overviewPage
	var err error
	if p.Status, err = c.Network.Status(ctx, &nodepb.StatusRequest{}); err != nil {
		return err
	}
	if c.may("Backups/Holders") {
		repositories, err := c.repositories(ctx)
		if err != nil {
			return err
		}
		p.Safe = safety(repositories)
	}
	health, err := c.health(ctx)
	if err != nil {
		return err
	}
	p.Network = wholeness(p.Status, health)
	if c.may("Network/Due") {
		due, err := c.Network.Due(ctx, &nodepb.DueRequest{})
		if err != nil {
			return err
		}
		p.Due = dueItems(v.l, due.GetItems(), time.Now())
		if p.More = len(p.Due) - shownDue; p.More > 0 {
			p.Due = p.Due[:shownDue]
		}
	}
	c.render(v, 200, "overview", p)
	return nil
}

// health asks how the members are; nil if nobody leads who could know.
func (c *console) health(ctx context.Context) (*nodepb.HealthReply, error) {
	if !c.may("Network/Health") {
		return nil, nil
	}
	h, err := c.Network.Health(ctx, &nodepb.HealthRequest{})
	if status.Code(err) == codes.Unavailable {
		return nil, nil
	}
	return h, err
}

// wholeness says whether the network can register, and who is missing.
func wholeness(s *nodepb.StatusReply, h *nodepb.HealthReply) verdict {
	ill := 0
	for _, m := range h.GetMembers() {
		if !m.GetHealthy() {
			ill++
		}
	}
	switch {
	case s.GetRecovering():
		return verdict{"bad", "network.recovering", nil}
	case !s.GetQuorum():
		return verdict{"bad", "network.no_quorum", nil}
	case len(s.GetAlarms()) > 0:
		return verdict{"bad", "network.alarms", []any{len(s.GetAlarms())}}
	case ill > 0:
		return verdict{"look", "network.ill", []any{ill}}
	case h != nil && h.GetFailureTolerance() == 0:
		return verdict{"look", "network.no_spare", nil}
	}
	return verdict{"good", "network.whole", nil}
}

// ownRepository is a repository of this centre with what other centres have of it.
type ownRepository struct {
	*nodepb.Repository
	Holders []*nodepb.Holder
}

// Whole counts the centres that have confirmed to have everything, and have shown since whatever they were asked for.
func (r ownRepository) Whole() (n int) {
	for _, h := range r.Holders {
		if h.GetSequence() >= r.GetSequence() && h.GetFault() == "" && h.GetDrillProblem() == "" {
			n++
		}
	}
	return n
}

// Faulty counts those that could not.
func (r ownRepository) Faulty() (n int) {
	for _, h := range r.Holders {
		if h.GetFault() != "" || h.GetDrillProblem() != "" {
			n++
		}
	}
	return n
}

// repositories returns this centre's own, with their holders.
func (c *console) repositories(ctx context.Context) ([]ownRepository, error) {
	all, err := c.Backups.List(ctx, &nodepb.ListBackupsRequest{})
	if err != nil {
		return nil, err
	}
	holders, err := c.Backups.Holders(ctx, &nodepb.ListHoldersRequest{})
	if err != nil {
		return nil, err
	}
	var own []ownRepository
	for _, r := range all.GetRepositories() {
		if r.GetHeld() {
			continue
		}
		x := ownRepository{Repository: r}
		for _, h := range holders.GetHolders() {
			if h.GetRepository() == r.GetId() {
				x.Holders = append(x.Holders, h)
			}
		}
		own = append(own, x)
	}
	return own, nil
}

// safety says whether everything that was backed up lies at other centres too.
func safety(all []ownRepository) *verdict {
	stored, alone, faulty := 0, 0, 0
	for _, r := range all {
		if r.GetSequence() == 0 {
			continue // nothing is registered in it yet
		}
		stored++
		if r.Whole() == 0 {
			alone++
		}
		faulty += r.Faulty()
	}
	switch {
	case stored == 0:
		return &verdict{"look", "safe.nothing", nil}
	case alone > 0:
		return &verdict{"bad", "safe.alone", []any{alone}}
	case faulty > 0:
		return &verdict{"look", "safe.faulty", []any{faulty}}
	}
	return &verdict{"good", "safe.all", nil}
}

// dueItem is something that only a person can do.
type dueItem struct {
	*nodepb.DueItem
	What    string // it is, in the language of the page
	Advice  string // the node's own words about it, in English
	Overdue bool
}

// dueItems has what is overdue first.
func dueItems(l *language, all []*nodepb.DueItem, now time.Time) []dueItem {
	items := make([]dueItem, 0, len(all))
	for _, i := range all {
		x := dueItem{DueItem: i, What: i.GetKind(), Advice: i.GetText(), Overdue: i.GetUntilMillis() > 0 && i.GetUntilMillis() < now.UnixMilli()}
		if key := "due." + i.GetKind(); l.has(key) {
			x.What = l.text(key)
		}
		items = append(items, x)
	}
	slices.SortStableFunc(items, func(a, b dueItem) int { return cmp.Compare(order(b.Overdue), order(a.Overdue)) })
	return items
}

func order(b bool) int {
	if b {
		return 1
	}
	return 0
}

func (c *console) due(v *visit) error {
	r, err := c.Network.Due(v.r.Context(), &nodepb.DueRequest{})
	if err != nil {
		return err
	}
	c.render(v, 200, "due", dueItems(v.l, r.GetItems(), time.Now()))
	return nil
}
