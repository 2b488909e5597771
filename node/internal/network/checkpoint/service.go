// Package checkpoint signs and publishes the transparency log, and renders certificates from it. The leader publishes a checkpoint once
// enough voters have recomputed and cosigned it; witnesses and time-stamping authorities confirm it from outside the network.
package checkpoint

import (
	"context"
	"log/slog"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/witness"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Incidents    *incident.Reporter
	ServerID     string             // of this enrolment of the centre
	Network      *nodepb.EnrolReply // as enrolment left it
	Keys         *keyring.Keys
	Peers        *rpc.Peers
	Raft         *consensus.Raft
	Ledger       *ledger.Ledger
	Cosigner     *Cosigner
	Repositories *storage.Repositories
	MayCertify   func(context.Context) error     // is asked before each checkpoint; may be nil
	Corroborated func() (size uint64, err error) // of the log that a second centre has
}

// Service signs this centre's statements, and publishes checkpoints while the node leads. It is safe for concurrent use.
type Service struct {
	cfg       config.Config
	log       *slog.Logger
	incidents *incident.Reporter
	serverID  string
	network   *nodepb.EnrolReply
	keys      *keyring.Keys
	peers     *rpc.Peers
	raft      *consensus.Raft
	ledger    *ledger.Ledger
	cosigner  *Cosigner
	may       func(context.Context) error

	Signer    *Signer
	Stamper   *Stamper
	Witness   *witness.Witness // of other networks' logs; nil if this centre is none
	Witnesses *Witnesses
}

// Open reads the configured time-stamping authorities and witnesses. Close the service after use.
func Open(c Config) (*Service, error) {
	s := &Service{
		cfg: c.Node, log: c.Log, incidents: c.Incidents, serverID: c.ServerID, network: c.Network, keys: c.Keys, peers: c.Peers,
		raft: c.Raft, ledger: c.Ledger, cosigner: c.Cosigner, may: c.MayCertify,
	}
	s.Signer = &Signer{
		centre: c.Node.Centre, ledger: c.Ledger, repos: c.Repositories, keys: c.Keys, alarm: c.Incidents.For(alarm.Forged),
		copies: func() int { return c.Node.Current().CertificateCopies }, corroborated: c.Corroborated,
	}
	var err error
	if s.Stamper, err = s.newStamper(); err != nil {
		return nil, err
	}
	if err := s.openWitnesses(); err != nil {
		return nil, err
	}
	return s, nil
}

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job {
	return []job.Job{s.Signer.job(), s.NewPublisher().Job(), s.Witnesses.job(), s.Stamper.job(), s.RecheckJob()}
}

// Close ends the connections to witnesses.
func (s *Service) Close() error {
	for _, a := range s.Witnesses.askers {
		a.Close()
	}
	return nil
}
