package node

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/host/areacode"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
)

// maxNames is how many names one call gets.
const maxNames = 500

// namesFor returns the names that a caller may know. A registrant learns that of no other unit, unless it was assigned its records.
func (n *Node) namesFor(caller identity.Subject, ids []string) map[string]string {
	names := map[string]string{}
	origins, _ := n.ledger.State().Origins(call.RegistrantOf(caller)) // without them IDs are shown
	for _, id := range ids[:min(len(ids), maxNames)] {
		if caller.Has(identity.Registrant) && strings.Contains(id, "/") && id != call.RegistrantOf(caller) && !slices.Contains(origins, id) {
			continue
		}
		if _, centre, _ := strings.Cut(id, "@"); centre != "" && centre != n.cfg.Centre && !caller.Officer() {
			continue
		}
		name := n.nameOf(id)
		if name == "" && caller.Has(identity.Auditor) && caller.Code == n.cfg.Centre { // the audit log names requests by their IDs
			name = n.services.Retrieval.Requested(id)
		}
		if name != "" {
			names[id] = name
		}
	}
	return names
}

// formerNamesFor is [Node.namesFor] for the earlier holders of accounts.
func (n *Node) formerNamesFor(caller identity.Subject, ids []string) ([]*nodepb.FormerName, error) {
	var officers []string
	for _, id := range ids[:min(len(ids), maxNames)] {
		if _, centre, ok := strings.Cut(id, "@"); ok && (centre == n.cfg.Centre || caller.Officer()) {
			officers = append(officers, id)
		}
	}
	return n.services.Reinstate.FormerNames(officers)
}

// nameOf returns the name of a centre, of a unit, or of an officer "<account>@<code>"; nothing if it knows none.
// The name of a natural person who submits records is sealed, and not returned.
func (n *Node) nameOf(id string) string {
	if name, centre, ok := strings.Cut(id, "@"); ok {
		if a, _ := n.accounts.Get(name); centre == n.cfg.Centre {
			return a.FullName
		}
		return n.services.Superior.Name(id)
	}
	if strings.Contains(id, "/") {
		u, _ := n.ledger.State().Unit(id)
		return u.GetName()
	}
	return n.ledger.State().Divisions().Name(id)
}

func (n *Node) officerChoices() (all []*nodepb.Named) {
	for _, a := range n.accounts.List() {
		if !a.Closed {
			all = append(all, &nodepb.Named{Id: a.Name, Name: a.FullName, Role: string(a.Role), Roles: access.Names(a.Roles())})
		}
	}
	return all
}

// unitChoices returns the units of two centres at most, for an officer of those or of one above them.
func (n *Node) unitChoices(caller identity.Subject, centres []string) (all []*nodepb.Named, _ error) {
	state := n.ledger.State()
	for _, centre := range slices.Compact(centres[:min(len(centres), 2)]) {
		if !caller.Officer() || !state.Divisions().Reads(caller.Code, centre) {
			continue
		}
		units, err := state.Units(state.Kept(centre))
		if err != nil {
			return nil, err
		}
		for _, u := range units {
			all = append(all, &nodepb.Named{Id: u.GetId(), Name: u.GetName()})
		}
	}
	return all, nil
}

// centreName is what the public pages call this centre.
func (n *Node) centreName() string {
	return cmp.Or(n.cfg.Current().AuthorityName, n.ledger.State().Divisions().FullName(n.cfg.Centre))
}

// nameInReview also knows the divisions that an invitation will add to the table.
func (n *Node) nameInReview(id string) string {
	if name := n.nameOf(id); name != "" || strings.ContainsAny(id, "@/") {
		return name
	}
	return areacode.Beside(n.ledger.State().Divisions()).Name(id)
}
