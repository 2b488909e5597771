package node

import (
	"context"

	"dengbei/node/console"
	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/internal/store/objectstore"
	"dengbei/node/internal/wiring"
	"dengbei/node/internal/wiring/base"
	"dengbei/node/nodepb"
)

// parts returns what the services are built from, as far as it is open.
func (n *Node) parts() *wiring.Parts {
	return &wiring.Parts{
		Core: &base.Core{
			Config: n.cfg, Log: n.log, Alarms: &n.alarms, Incidents: n.incidents, ServerID: n.serverID, Keys: n.keys, FSM: n.fsm,
			Raft: n.raft, Ledger: n.ledger, Docs: n.docs, Dial: n.dial,
		},
		Network: n.network, CA: n.ca, Cred: n.cred, Trust: n.trust, Members: n.members, Mux: n.mux, Peers: n.peers, Gossip: n.gossip,
		Dialer: n.dialer, Tunnels: n.tunnels,
		Accounts: n.accounts, Reviews: n.reviews, Losses: n.losses, Quarantine: n.quarantine,
		Logbook: n.logbook, Oversight: n.oversight, Rollback: n.rollback, Shares: n.shares,

		Observer: observer{n}, OpenBucket: objectstore.Open, FreeBytes: n.freeBytes, Digest: n.digestOf, Export: n.exportTo,
		ReadLogbookCopy: n.readLogbookAt, UseNotifications: n.useNotifications, RestartWith: n.restartWith, DialPeer: n.dialPeer,
		MayCertify: n.byGate((*witnessing.Service).MayCertify), MayAnnounce: n.byGate((*witnessing.Service).MayAnnounce),
		CheckAuditHead: n.checkAuditHead, AskPosition: n.positionAsker(),

		Notifies:    func() bool { return len(n.notifier.Load().Outcomes()) > 0 },
		AlarmsReach: func() bool { return n.notifier.Load().Reaches() },
		Restart:     func() { n.restartWith(withConsoleChanges(n.configInForce())) },
	}
}

// wire builds the services, and what stands between them and the ports.
func (n *Node) wire(ctx context.Context, onClose func(func() error)) error {
	if err := n.services.Build(ctx, n.parts(), onClose); err != nil {
		return err
	}
	n.ledger.WithholdWhile(n.services.Rollbacks.Withholds)
	n.base.Outbox.Share = n.services.Witnessing.ShareRestrictions
	n.wirePapers()
	n.wireDualControl()
	return nil
}

// wirePapers builds the public page that checks a printed certificate.
func (n *Node) wirePapers() {
	checker := papercheck.New(papercheck.Config{
		Node: &n.cfg, Keys: n.keys, Ledger: n.ledger, Repositories: n.base.Repos, Lists: n.services.Lists,
		Certificates: n.services.Certificates, Info: n.services.Info, Verifications: n.services.Verifications,
	})
	n.papers = papercheck.NewHandler(checker, n.log, n.centreName, console.Policy)
}

// positionAsker returns nil for a node without ports.
func (n *Node) positionAsker() func(context.Context, string) (*nodepb.PositionReply, error) {
	if n.mux == nil {
		return nil
	}
	return func(ctx context.Context, serverID string) (*nodepb.PositionReply, error) {
		client, err := n.peers.Peering(serverID)
		if err != nil {
			return nil, err
		}
		return client.Position(ctx, &nodepb.PositionRequest{})
	}
}
