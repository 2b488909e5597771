package console

import (
	"cmp"
	"slices"
	"time"

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

type networkPage struct {
	Status     *nodepb.StatusReply
	Health     *nodepb.HealthReply // nil if nobody leads
	Verdict    verdict
	Members    []member // by code, so each city has its counties behind it
	Agreements []agreement
	Plans      []*nodepb.RepositoryPlan
	Map        region
}

type member struct {
	*nodepb.MemberStatus
	Health *nodepb.MemberHealth // nil if nothing is known
}

type agreement struct{ *registrypb.Agreement }

// State is the key of a text.
func (a agreement) State() string {
	switch now := time.Now().UnixMilli(); {
	case registry.InForce(a.Agreement, now):
		return "agreement.in_force"
	case a.GetEnded() || a.GetUntilMillis() != 0 && a.GetUntilMillis() <= now:
		return "agreement.ended"
	}
	return "agreement.waits"
}

// find returns the first that fits, or nil.
func find[T any](all []*T, fits func(*T) bool) *T {
	if i := slices.IndexFunc(all, fits); i >= 0 {
		return all[i]
	}
	return nil
}

func (c *console) network(v *visit) error {
	g := c.gather(v)
	p := networkPage{Status: need(g, c.Network.Status, nil), Health: g.health(), Plans: want(g, "Placement/Plan", c.Placement.Plan, nil).GetRepositories()}
	p.Verdict = wholeness(p.Status, p.Health, want(g, "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms())
	centres, links := map[string]string{}, map[string]string{}
	for _, m := range need(g, c.Network.Members, nil).GetMembers() {
		h := find(p.Health.GetMembers(), func(h *nodepb.MemberHealth) bool { return h.GetServerId() == m.GetServerId() })
		p.Members, centres[m.GetMember().GetCode()] = append(p.Members, member{m, h}), mood(h.GetHealthy())
	}
	slices.SortFunc(p.Members, func(a, b member) int { return cmp.Compare(a.GetServerId(), b.GetServerId()) })
	for _, a := range want(g, "Network/Agreements", c.Network.Agreements, nil).GetAgreements() {
		p.Agreements = append(p.Agreements, agreement{a})
	}
	for _, plan := range p.Plans {
		for _, x := range plan.GetCopies() {
			if x.GetRole() != "spare" && links[x.GetCentre()] != mood(false) {
				if links[x.GetCentre()] = receipted; x.GetSequence() < plan.GetSequence() {
					links[x.GetCentre()] = mood(false)
				}
			}
		}
	}
	p.Map = regionOf(centres, p.Status.GetCode(), links)
	return c.show(v, "network", p, g.err)
}
