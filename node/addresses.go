package node

import (
	"net"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/reach"
	"dengbei/node/internal/settings"
)

func (n *Node) reachConfig() reach.Config {
	return reach.Config{
		Node: n.cfg, Log: n.log, ServerID: n.serverID, Keys: n.keys, Credential: n.cred, Trust: n.trust, Members: n.members, Peers: n.peers,
		Gossip: n.gossip, Raft: n.raft, Ledger: n.ledger, HasQuorum: n.cluster.HasQuorum, Audit: n.oversight.Note,
	}
}

func (n *Node) endpoints() settings.Endpoints {
	return settings.Endpoints{File: n.settings, Certificate: &n.webCertificate, Restart: n.restartWith, PeerAddresses: n.reach.SetPeerAddresses}
}

func (n *Node) administration() settings.Administration {
	return settings.Administration{File: n.settings, Ledger: n.ledger, Records: n.records, Volumes: n.volumes}
}

// restartWith ends this run, once the page that has asked for it has loaded. The next run has the given configuration.
func (n *Node) restartWith(next config.Config) {
	if net.ParseIP(config.HostOf(n.cfg.Web.Listen)).IsUnspecified() {
		next.Web.Listen = n.cfg.Web.Listen // it may be that of --listen
	}
	if n.next.Swap(&next) == nil {
		time.AfterFunc(3*time.Second, func() { close(n.restart) })
	}
}

// withConsoleChanges adds to a configuration what the console has put in force since it was read.
func withConsoleChanges(cfg config.Config) config.Config {
	if now, err := config.Load(cfg.File()); err == nil {
		cfg.WebCertificate, cfg.WebKey, cfg.PeerAddresses, cfg.Notifications = now.WebCertificate, now.WebKey, now.PeerAddresses, now.Notifications
	}
	return cfg
}
