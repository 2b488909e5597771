package node

import (
	"errors"
	"sync"

	"dengbei/node/identity"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/relay"
	"dengbei/node/rpc"
)

// connectTo returns the way to some members, and the connections that take it.
func (n *Node) connectTo(members *cluster.Membership, hub *relay.Hub) (*relay.Dialer, *rpc.Peers) {
	dialer := &relay.Dialer{ServerID: n.serverID, Credential: n.cred, Trust: n.trust, Proxy: n.cfg.ProxyURL(), Members: members, Hub: hub}
	dialer.SetPeerAddresses(n.cfg.PeerAddresses)

	peers := rpc.NewPeers(n.cred, n.trust, n.cfg.ProxyURL(), members.Resolve, n.tracer.Client...)
	peers.DialWith(dialer.Dial)
	return dialer, peers
}

// mayRelay is for [identity.Mux.Allow].
func (n *Node) mayRelay(p identity.Peer) error {
	if !p.Verified || !n.known(p) {
		return errors.New("a relay is for members and their officers")
	}
	return nil
}

// startRelay is closed before Raft, whose connections would wait for a dead tunnel, and after the witnesses, who say farewell through it.
func (n *Node) startRelay(onClose func(func() error)) {
	n.tunnels = relay.NewTunnels(n.dialer, n.mux, n.log, n.services.Declared.AwaitsMachine)
	listener := n.mux.Listener(identity.ProtoRelay)

	var serving sync.WaitGroup
	serving.Go(func() { n.dialer.Hub.Serve(listener, n.dialer.Forward) })

	onClose(func() error {
		err := listener.Close()
		n.tunnels.Close()
		n.mux.CloseProto(identity.ProtoRelay, func(identity.Subject) bool { return true })
		n.dialer.Hub.Close()
		serving.Wait()
		return err
	})
}
