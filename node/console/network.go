package console

import (
	"cmp"
	"slices"

	"dengbei/node/console/internal/offered"
	"dengbei/node/console/internal/picture"
	"dengbei/node/console/internal/routine"
	"dengbei/node/console/internal/verdict"
	"dengbei/node/nodepb"
)

type networkPage struct {
	Status  *nodepb.StatusReply
	Health  *nodepb.HealthReply // nil if nobody leads
	Verdict verdict.Verdict
	NoSpare bool // no voter may fail
	Lower   []lowerCentre
	Members []member // by code, so each city has its counties behind it
	Holder  member   // of the network's CA
	Manages bool     // that is this centre
	Voters  int
	Actions []routine.Link
	Map     picture.Region
}

// HasLower reports whether any member is below this centre. It does not go by the rows, which a live update lacks.
func (p networkPage) HasLower() bool { return p.Status.GetLowerCentres() != nil }

type member struct {
	*nodepb.MemberStatus
	Health *nodepb.MemberHealth // nil if nothing is known
	Links  []routine.Link
}

// Away asks the leader too, whose word this node may not have got yet.
func (m member) Away() bool { return !m.GetAlive() && !m.Health.GetHealthy() }

// Role is a code of the family "role".
func (m member) Role() string { return offered.MemberRole(m.MemberStatus) }

// RemovalWaits reports whether an officer has prepared to remove it.
func (m member) RemovalWaits() bool { return offered.RemovalWaits(m.MemberStatus) }

// BeingReplaced reports whether the centre was invited again, and has no server yet.
func (m member) BeingReplaced() bool { return m.GetMember().GetRevokedAtMillis() != 0 }

// find returns the first that fits, or nil.
func find[T any](all []*T, fits func(*T) bool) *T {
	if i := slices.IndexFunc(all, fits); i >= 0 {
		return all[i]
	}
	return nil
}

func (c *console) network(v *visit) error {
	if v.value("file") != "" {
		return c.lowerHistory(v)
	}

	g := c.gather(v)
	p, all := networkPage{Status: need(g, c.Network.Status, nil), Health: g.health()}, need(g, c.Network.Members, nil)
	if p.HasLower() && v.live == nil { // the table is too costly for each live update
		p.Lower = lowerCentres(g)
		p.Status = need(g, c.Network.Status, nil) // the headline counts these rows
	}

	alarms := want(g, "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms()
	p.Verdict, p.NoSpare = verdict.OfNetwork(p.Status, p.Health, alarms), verdict.NoSpareVoter(p.Status, p.Health, alarms)
	p.Holder.MemberStatus = find(all.GetMembers(), func(m *nodepb.MemberStatus) bool { return m.GetServerId() == all.GetCaHolder() })
	if p.Manages = p.Holder.GetMember().GetCode() == c.me.GetCode(); p.Manages {
		p.Actions = c.jobLinks(v, "", []string{"members/invite", "divisions/import"})
	}
	if known := (jobConsole{c, v}).KnownDivisions(); p.Manages || routine.HasRegion(known, c.me.GetCode()) {
		p.Actions = append(p.Actions, c.jobLinks(v, "", []string{"members/region"})...)
	}
	further := []string{"members/lost"} // also for the last member, whose partner waits to be recovered
	if len(all.GetMembers()) > 1 {
		further = []string{"members/connections", "members/lost", "members/objections"}
	}
	for _, l := range c.jobLinks(v, "", further) {
		p.Actions = append(p.Actions, routine.Link{Text: l.Text, Href: l.Href, Plain: true})
	}
	centres := map[string]string{}
	for _, status := range slices.Concat(all.GetMembers(), all.GetBeingReplaced()) {
		code := status.GetMember().GetCode()
		m := member{MemberStatus: status}
		m.Health = find(p.Health.GetMembers(), func(h *nodepb.MemberHealth) bool { return h.GetServerId() == m.GetServerId() })
		vote, removal := "members/promote", "members/remove"
		if m.BeingReplaced() || m.GetMember().GetOutgoingOnly() {
			vote = ""
		} else if m.GetMember().GetVoter() {
			vote, p.Voters = "members/demote", p.Voters+1
		}
		if m.RemovalWaits() {
			removal = "members/confirm-removal"
		}
		if m.RemovalWaits() && m.GetMember().GetRemoval().GetOfficer() == c.me.GetAccount()+"@"+c.me.GetCode() {
			removal = "" // that is for another registrar
		}
		if status == p.Holder.MemberStatus {
			p.Holder = m
		} else if p.Manages {
			m.Links = c.jobLinks(v, code, []string{vote, "members/reinvite", removal})
		}
		p.Members, centres[code] = append(p.Members, m), mood(!m.Away())
	}
	slices.SortFunc(p.Members, func(a, b member) int { return cmp.Compare(a.GetServerId(), b.GetServerId()) })
	p.Map = picture.RegionOf(centres, p.Status.GetCode())
	return c.show(v, "network", p, g.err)
}

func mood(good bool) string {
	if good {
		return "good"
	}
	return "bad"
}
