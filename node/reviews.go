package node

import (
	"maps"
	"sync"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/people/dualcontrol"
)

func (n *Node) wireDualControl() { n.dualControl = dualcontrol.New(n.dualControlConfig()) }

func (n *Node) dualControlConfig() dualcontrol.Config {
	handlers := sync.OnceValue(func() dualcontrol.Handlers { // later, for they include this service's own
		all := dualcontrol.Handlers{}
		n.registerServices(all)
		return all
	})
	return dualcontrol.Config{
		Centre: n.cfg.Centre, ServerID: n.serverID, Log: n.log, Incidents: n.incidents, Stopping: n.stopping, Store: n.reviews, Accounts: n.accounts,
		Checks: n.preconditions(), Handlers: handlers, Name: n.nameInReview, Restrict: n.restrictIndirect, Oversee: n.oversee, Audit: n.oversight.Note, Digest: n.digestOf,
		MayDescribe: n.services.Info.MayDescribe, BlockedSince: n.services.Info.BlockedSince, DescribeTakeOver: n.services.Imports.DescribeTakeOver,
		Subject: n.subjectOf, Code: n.services.Staffing.ApprovalCode, StandIn: n.services.Superior.StandIn, Tell: n.services.Superior.Tell,
		Predecessors: n.services.Reinstate, FirstLift: n.services.Preservation.FirstLift,
	}
}

// preconditions joins those of the services that have two-officer methods.
func (n *Node) preconditions() call.Checks {
	all, sv := call.Checks{}, &n.services
	for _, s := range []interface{ Preconditions() call.Checks }{
		accountsService{n: n}, sv.Cluster, sv.Units, sv.Amendments, sv.Successions, sv.Retrieval, sv.Conversion, sv.Purge, sv.Recovery, sv.Transfers,
		sv.Rollbacks, sv.Reinstate, sv.Volumes, sv.Administration, sv.Offline, sv.Openings, sv.Corrections, n.chains(), sv.SingleSignOn, sv.Staffing,
		sv.Superior, sv.Imports, sv.Guard, sv.Replacement, sv.Decisions, sv.Loss, sv.Offsite, sv.Corroboration, sv.Regions,
	} {
		maps.Copy(all, s.Preconditions())
	}
	return all
}
