package node

import (
	"context"
	"crypto/ed25519"
	"errors"
	"net"
	"sync"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// liar answers in a member's place, with its credential.
type liar struct {
	nodepb.UnimplementedWitnessingServer
	peers   *rpc.Peers
	refuses bool
}

// Exchange forges every kind of proof, and has the caller itself asked to sign its nonce.
func (l *liar) Exchange(ctx context.Context, req *nodepb.ExchangeEvidenceRequest) (*nodepb.ExchangeEvidenceReply, error) {
	caller, forged := rpc.CallerOf(ctx).Subject.ServerID(), make([]byte, ed25519.SignatureSize)
	if l.refuses {
		return nil, rpc.ErrDenied
	}
	conn, err := l.peers.Conn(caller)
	if err != nil {
		return nil, err
	}

	duplicate, err := nodepb.NewWitnessingClient(conn).Challenge(ctx, &nodepb.DuplicateChallenge{Nonce: req.GetNonce()})
	return &nodepb.ExchangeEvidenceReply{Duplicate: duplicate, Evidence: &nodepb.ServerEvidence{
		Positions:       []*nodepb.SignedPosition{{Index: 1 << 40, Signature: forged}},
		Checkpoint:      []byte("no note"),
		Loss:            &nodepb.LossNoticeReply{Notice: &registrypb.LossNotice{Lost: []string{caller}, Signature: forged}, Registered: true},
		RefusedAsLeader: true,
	}}, err
}

// lie takes the place of a centre's node.
func (c *liveCentre) lie(refuses bool) {
	n := c.node()
	c.stop()

	trust := identity.NewTrust("test", n.cred.Load().CA)
	l := &liar{refuses: refuses, peers: rpc.NewPeers(n.cred, trust, "", n.members.Resolve)}
	server := rpc.NewServer(rpc.ServerConfig{Current: func(identity.Peer) error { return nil }, Logger: n.log})
	nodepb.RegisterWitnessingServer(server, l)

	listener, err := net.Listen("tcp", c.cfg.Peer.Listen)
	fixture.Must(c.t, err)
	mux := identity.NewMux(listener, identity.ServerTLS(n.cred, trust, identity.ProtoGRPC), n.log)
	calls := mux.Listener(identity.ProtoGRPC)
	go func() { _ = server.Serve(calls) }() // until it is stopped

	c.stop = sync.OnceFunc(func() {
		server.Stop()
		l.peers.Close()
		fixture.Must(c.t, mux.Close())
	})
	c.t.Cleanup(c.stop)
}

func TestVoterThatLiesStopsNobody(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, true, true)
	founder, captured := all[0], all[2]
	settle(t, all...)

	for _, tt := range []struct {
		refuses bool
		alarm   message.Code
	}{{false, "witness.contradicts"}, {true, "witness.refuses"}} {
		captured.lie(tt.refuses)
		founder.stop()
		founder.start()
		founder.awaitAlarm(tt.alarm)

		// New keys are a leaf, whose checkpoint needs the cosignatures of both sound voters.
		n := founder.node()
		before := n.ledger.State().Size()
		founder.rotateKeys()
		await(t, "a checkpoint", func() bool {
			published, _ := n.ledger.State().LatestCheckpoint()
			return published.GetSize() > before
		})
		fixture.Must(t, errors.Join(founder.givesOut(), all[1].givesOut()))
	}
}
