package node

import (
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/call"
)

// maxNames is how many names one call gets.
const maxNames = 500

// namesFor returns the names that a caller may know. A registrant learns that of no other unit.
func (n *Node) namesFor(caller identity.Subject, ids []string) map[string]string {
	names := map[string]string{}
	for _, id := range ids[:min(len(ids), maxNames)] {
		if caller.Has(identity.Registrant) && strings.Contains(id, "/") && id != call.RegistrantOf(caller) {
			continue
		}
		if name := n.nameOf(id); name != "" {
			names[id] = name
		}
	}
	return names
}

// nameOf returns the name of a centre, of a unit, or of an officer "<account>@<code>" of this centre; nothing if it knows none.
// The name of a natural person who submits records is sealed, and not returned.
func (n *Node) nameOf(id string) string {
	if name, centre, ok := strings.Cut(id, "@"); ok {
		if a, _ := n.accounts.Get(name); centre == n.cfg.Centre {
			return a.FullName
		}
		return ""
	}
	if strings.Contains(id, "/") {
		u, _ := n.ledger.State().Unit(id)
		return u.GetName()
	}
	return n.ledger.State().Divisions().Name(id)
}
