package node

import (
	"maps"
	"sync"

	"dengbei/node/identity"
	"dengbei/node/internal/call"
	"dengbei/node/internal/dualcontrol"
)

func (n *Node) wireDualControl() {
	handlers := sync.OnceValue(func() dualcontrol.Handlers { // later, for they include this service's own
		all := dualcontrol.Handlers{}
		n.registerServices(all)
		return all
	})
	n.dualControl = dualcontrol.New(dualcontrol.Config{
		Centre: n.cfg.Centre, ServerID: n.serverID, Log: n.log, Incidents: n.incidents, Stopping: n.stopping, Store: n.reviews, Accounts: n.accounts,
		Checks: n.preconditions(), Handlers: handlers, Name: n.nameOf, Restrict: n.restrict, Oversee: n.oversee, Audit: n.oversight.Note, Digest: n.digestOf,
		Subject: func(account string, role identity.Role) identity.Subject {
			return n.cluster.AccountSubject(n.serverID, account, role)
		},
	})
}

// preconditions joins those of the services that have two-officer methods.
func (n *Node) preconditions() call.Checks {
	all := call.Checks{}
	for _, s := range []interface{ Preconditions() call.Checks }{
		accountsService{n: n}, n.cluster, n.records, n.retrieval, n.conversion, n.purge, n.recovery, n.transfers, n.rollbacks, n.reinstate, n.volumes,
		n.administration(), n.offline, n.openings, n.chains(), n.singleSignOn,
	} {
		maps.Copy(all, s.Preconditions())
	}
	return all
}
