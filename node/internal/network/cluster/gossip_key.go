package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// The gossip key of the network is the one on the disk of the centre with the CA. The registry only says when to ask for it.

const gossipKeyBytes = 32

// GossipKeyPath is the file with the network's gossip key.
func GossipKeyPath(cfg config.Config) string { return datadir.GossipKey.Path(cfg) }

// LoadGossipKey reads the gossip key on this disk.
func LoadGossipKey(cfg config.Config) ([]byte, error) {
	b, err := identity.ReadPrivate(GossipKeyPath(cfg))
	if err != nil {
		return nil, fmt.Errorf("gossip key: %w", err)
	}
	return b, nil
}

// RepairGossipKey replaces a key that is missing or cannot be one, and reports whether it did. Any key will do: a member fetches the
// network's from the CA's holder, and a new one there becomes the network's within the hour.
func RepairGossipKey(cfg config.Config) (bool, error) {
	key, err := LoadGossipKey(cfg)
	if err == nil && len(key) == gossipKeyBytes && !bytes.Equal(key, make([]byte, gossipKeyBytes)) || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return true, datadir.WriteFile(GossipKeyPath(cfg), NewGossipKey())
}

// NewGossipKey draws a gossip key.
func NewGossipKey() []byte {
	b := make([]byte, gossipKeyBytes)
	rand.Read(b) // never fails since Go 1.24
	return b
}

// RotateGossipKey gives the network another gossip key. If the node is killed before that is registered, the others find it within the hour.
func (s NetworkServer) RotateGossipKey(ctx context.Context, _ *nodepb.RotateRequest) (*nodepb.RotateReply, error) {
	_, done, err := s.order(ctx, s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	defer done()
	network, err := s.ledger.State().Network()
	if err != nil {
		return nil, err
	}
	if err := datadir.WriteFile(GossipKeyPath(s.cfg), NewGossipKey()); err != nil {
		return nil, err
	}
	c := &registrypb.RotateGossipKey{Generation: network.GetGossipGeneration() + 1}
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RotateGossipKey{RotateGossipKey: c}})
	return &nodepb.RotateReply{Generation: c.GetGeneration()}, err
}

// GossipKey gives a member the network's gossip key.
func (s NetworkServer) GossipKey(ctx context.Context, _ *nodepb.GossipKeyRequest) (*nodepb.GossipKeyReply, error) {
	if _, err := s.CA(ctx); err != nil {
		return nil, err
	}
	key, err := LoadGossipKey(s.cfg)
	return &nodepb.GossipKeyReply{Key: key}, err
}

// gossipKeyJob keeps this node gossiping under the network's key.
func (s *Service) gossipKeyJob() job.Job {
	generation := func() uint64 {
		network, _ := s.ledger.State().Network() // none has had no other key
		return network.GetGossipGeneration()
	}
	return job.Job{
		Name: "gossip-key", Every: time.Hour, Version: generation, Retry: keyRetry, Failure: job.Warn("the network's gossip key may be another one"),
		Run: job.Plain(func(ctx context.Context) error {
			key, err := s.fetchGossipKey(ctx)
			if err != nil {
				return err
			}
			return s.gossip.Rotate(ctx, key)
		}),
	}
}

// fetchGossipKey returns the network's gossip key, which is on this node's disk then.
func (s *Service) fetchGossipKey(ctx context.Context) ([]byte, error) {
	have, err := LoadGossipKey(s.cfg)
	holder := s.CAHolder()
	if err != nil || holder == "" || holder == s.serverID {
		return have, err
	}
	client, err := s.peers.Network(holder)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, caTimeout)
	defer cancel()
	reply, err := client.GossipKey(ctx, &nodepb.GossipKeyRequest{})
	switch key := reply.GetKey(); {
	case err != nil || bytes.Equal(key, have):
		return have, s.fromCA(err)
	case len(key) != gossipKeyBytes:
		return nil, fmt.Errorf("%s has given a gossip key of %d bytes: %w", holder, len(key), rpc.ErrInvalid)
	default:
		return key, datadir.WriteFile(GossipKeyPath(s.cfg), key)
	}
}
