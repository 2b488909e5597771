package doctor

import (
	"context"
	"net"
	"slices"

	"dengbei/node/config"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// ports has the other centres call back, and returns what was found of each. Dialling its own address says little about a firewall.
func (e *examination) ports(ctx context.Context) (peers []*nodepb.PeerReachability) {
	_ = askWithin(ctx, 4*patience, e.cfg, home(e.cfg), func(ctx context.Context, c *rpc.Client) error {
		r, err := c.Reachability.Show(ctx, &nodepb.ShowReachabilityRequest{})
		peers = r.GetPeers()
		return err // then nobody has called back
	})
	isRelayed := slices.ContainsFunc(peers, (*nodepb.PeerReachability).GetIncomingRelayed)
	advice := "open this port for incoming connections, or correct peer.advertise"
	if isRelayed {
		advice = "both centres must be able to connect to the voters"
	}

	reached, failed := 0, 0
	for _, p := range peers {
		if err := rpc.ConnectionError(p.GetOutgoing().GetServerId(), p.GetIncoming()); err != nil {
			failed++
			e.find("ports", Bad, advice, "%v", err)
		} else if p.GetIncoming() != nil {
			reached++
		}
	}
	local := []config.Endpoint{e.cfg.Web}
	if reached > 0 && isRelayed {
		e.find("ports", Good, "", "this centre accepts no connection, and %d other centres reach it through the voters", reached)
	} else if reached > 0 {
		e.find("ports", Good, "", "%d other centres have called the peer port back", reached)
		couldGossip := slices.ContainsFunc(peers, func(p *nodepb.PeerReachability) bool { return !p.GetOutgoingRelayed() })
		e.find("ports", verdict(false, couldGossip && !slices.ContainsFunc(peers, (*nodepb.PeerReachability).GetGossip)),
			"nobody is heard there: open it for TCP and UDP if you can; registration and copies do not need it", "gossip uses %s", e.cfg.Gossip.Advertise)
	} else if failed == 0 {
		local = []config.Endpoint{e.cfg.Peer, e.cfg.Gossip, e.cfg.Web}
	}
	for _, ep := range local {
		conn, err := (&net.Dialer{Timeout: patience}).DialContext(ctx, "tcp", ep.Advertise)
		if err != nil {
			e.find("ports", Look, "check advertise and the firewall; behind NAT try it from another machine", "%v", err)
			continue
		}
		conn.Close()
		e.find("ports", Good, "", "%s takes connections from this machine", ep.Advertise)
	}
	return peers
}
