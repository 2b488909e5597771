package node

import (
	"net"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/people/settings"
)

func (n *Node) endpoints() settings.Endpoints {
	return settings.Endpoints{
		File: n.services.Settings, Certificate: &n.webCertificate, Restart: n.restartWith,
		PeerAddresses: n.services.Reach.SetPeerAddresses,
	}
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

// configInForce returns the configuration of this run with what was reloaded or added since it began.
func (n *Node) configInForce() config.Config {
	cfg := n.cfg.Current()
	if n.base.VolumeSet != nil { // else the start has failed before them
		undescribed := func(v config.Volume) bool { return v.Location() == "" } // only the node's own state names it
		cfg.Volumes = slices.DeleteFunc(n.base.VolumeSet.Configured(), undescribed)
	}
	return cfg
}

// withConsoleChanges adds to a configuration what the console has put in force since it was read.
func withConsoleChanges(cfg config.Config) config.Config {
	if now, err := config.Load(cfg.File()); err == nil {
		cfg.WebCertificate, cfg.WebKey, cfg.PeerAddresses, cfg.Notifications = now.WebCertificate, now.WebKey, now.PeerAddresses, now.Notifications
	}
	return cfg
}
