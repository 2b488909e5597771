package node

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// The gossip key of the network is the one on the disk of the centre with the CA. The registry only says when to ask for it.

const gossipKeyBytes = 32

func gossipKeyPath(cfg config.Config) string { return cfg.Path("keys", "gossip.key") }

func loadGossipKey(cfg config.Config) ([]byte, error) {
	b, err := identity.ReadPrivate(gossipKeyPath(cfg))
	if err != nil {
		return nil, fmt.Errorf("gossip key: %w", err)
	}
	return b, nil
}

func newGossipKey() []byte {
	b := make([]byte, gossipKeyBytes)
	rand.Read(b) // never fails since Go 1.24
	return b
}

// RotateGossipKey gives the network another gossip key. If the node is killed before that is registered, the others find it within the hour.
func (s networkService) RotateGossipKey(ctx context.Context, _ *nodepb.RotateRequest) (*nodepb.RotateReply, error) {
	n := s.n
	_, done, err := n.order(ctx, n.cfg.Centre)
	if err != nil {
		return nil, err
	}
	defer done()
	network, err := n.ledger.state().Network()
	if err != nil {
		return nil, err
	}
	if err := writeDurable(gossipKeyPath(n.cfg), newGossipKey()); err != nil {
		return nil, err
	}
	c := &registrypb.RotateGossipKey{Generation: network.GetGossipGeneration() + 1}
	_, err = n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RotateGossipKey{RotateGossipKey: c}})
	return &nodepb.RotateReply{Generation: c.GetGeneration()}, err
}

// GossipKey gives a member the network's gossip key.
func (s networkService) GossipKey(ctx context.Context, _ *nodepb.GossipKeyRequest) (*nodepb.GossipKeyReply, error) {
	if _, err := s.n.authority(ctx); err != nil {
		return nil, err
	}
	key, err := loadGossipKey(s.n.cfg)
	return &nodepb.GossipKeyReply{Key: key}, err
}

// gossipKeyJob keeps this node gossiping under the network's key.
func (n *Node) gossipKeyJob() job.Job {
	generation := func() uint64 {
		network, _ := n.ledger.state().Network() // none has had no other key
		return network.GetGossipGeneration()
	}
	return job.Job{
		Name: "gossip-key", Every: time.Hour, Version: generation, Retry: keyRetry, Failure: job.Warn("the network's gossip key may be another one"),
		Run: job.Plain(func(ctx context.Context) error {
			key, err := n.fetchGossipKey(ctx)
			if err != nil {
				return err
			}
			return n.gossip.Rotate(ctx, key)
		}),
	}
}

// fetchGossipKey returns the network's gossip key, which is on this node's disk then.
func (n *Node) fetchGossipKey(ctx context.Context) ([]byte, error) {
	have, err := loadGossipKey(n.cfg)
	holder := n.caHolder()
	if err != nil || holder == "" || holder == n.serverID {
		return have, err
	}
	client, err := n.peers.Network(holder)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, caTimeout)
	defer cancel()
	reply, err := client.GossipKey(ctx, &nodepb.GossipKeyRequest{})
	switch key := reply.GetKey(); {
	case err != nil || bytes.Equal(key, have):
		return have, err
	case len(key) != gossipKeyBytes:
		return nil, fmt.Errorf("%s has given a gossip key of %d bytes: %w", holder, len(key), rpc.ErrInvalid)
	default:
		return key, writeDurable(gossipKeyPath(n.cfg), key)
	}
}
