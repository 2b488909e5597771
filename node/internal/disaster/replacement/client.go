package replacement

import (
	"context"
	"errors"
	"os"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/snapshot"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/reach"
	"dengbei/node/internal/network/relay"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// WithCode makes an empty data directory the member for a lost centre. code is a recovery code or an invitation. shares may be empty where
// the CA is left. It may be repeated after an interruption. The error matches [datadir.ErrEnrolled] if the directory is a member's already.
func WithCode(ctx context.Context, cfg config.Config, code string, shares Shares) error {
	if err := cluster.FreshDataDir(cfg); err != nil {
		return err
	}
	token, err := identity.ParseToken(code)
	if err != nil {
		return err
	}
	if len(shares) > 0 {
		if _, err := shares.CentreSecrets(token.Network, token.Code); err != nil {
			return err
		}
	}

	if serverID, accepts := declarerOf(token); !accepts {
		return replaceAsStandIn(ctx, cfg, token, serverID, shares)
	}

	for _, address := range token.Addresses {
		client, err := rpc.DialEnrolment(address, cfg.ProxyURL(), identity.EnrolTLS(token, nil, identity.ProtoGRPC))
		if err != nil {
			return err
		}
		defer client.Close()

		s := survivor{client: client.Replacement, token: token, address: address}
		declared, err := s.describe(ctx)
		if err != nil && answered(err) {
			return err
		}
		if err == nil && Way(declared.GetWay()).needsCAShares() {
			return s.replace(ctx, cfg, declared, shares)
		}
	}

	// An enrolment says which connection fails.
	_, err = cluster.Enrol(ctx, cfg, code, true)
	return err
}

// survivor is the centre at which the loss was declared, as the new machine sees it.
type survivor struct {
	client  nodepb.ReplacementClient
	token   identity.Token
	address string         // empty if it accepts no connection, and has called this machine
	standIn *relay.StandIn // nil while this machine is none
}

func (s survivor) describe(ctx context.Context) (*nodepb.DescribeReplacementReply, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	return s.client.Describe(ctx, &nodepb.ReplacementRequest{Secret: s.token.Secret[:]})
}

// maxClockOffset is how far this machine's clock may be from the survivor's. The registry's time would keep a later one for good.
const maxClockOffset = time.Minute

func (s survivor) replace(ctx context.Context, cfg config.Config, declared *nodepb.DescribeReplacementReply, shares Shares) (err error) {
	if time.Since(time.UnixMilli(declared.GetNowMillis())).Abs() > maxClockOffset {
		return message.New("loss.clock").Wrap(rpc.ErrState)
	}
	if len(shares) == 0 {
		return message.New("loss.shares_needed").Wrap(rpc.ErrInvalid)
	}

	way := Way(declared.GetWay())
	if s.address != "" {
		if err := reach.CheckInvitee(ctx, cfg, s.token, s.address); err != nil {
			return err
		}
	}
	if s.address != "" && way == WayLead { // other survivors may accept no connection
		if s.standIn, err = listenAsStandIn(cfg, s.token); err != nil {
			return err
		}
		defer s.standIn.Close()
	}

	m, err := Begin(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Close()) }()

	if err := s.download(ctx, m, way); err != nil {
		return err
	}
	caDir, err := m.OpenCA(shares)
	if err != nil {
		return err
	}
	if err := s.awaitLost(ctx, m, declared.GetLost()); err != nil {
		return err
	}

	secret, terms := s.token.Secret[:], Terms{Lost: declared.GetLost(), Reason: declared.GetReason()}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if way == WayJoin {
		return m.join(caDir, terms, func(c *registrypb.RecoverNetwork) (*nodepb.ReplacementReply, error) {
			return s.client.Propose(ctx, &nodepb.ReplacementRequest{Secret: secret, Recovery: c})
		})
	}
	return m.Lead(caDir, terms, func(req *nodepb.CommitToRecoveryRequest) (*nodepb.ReplacementReply, error) {
		return s.client.Commit(ctx, &nodepb.ReplacementRequest{Secret: secret, Commit: req})
	})
}

// download loads the registry, and the end of the log where this machine will continue it.
func (s survivor) download(ctx context.Context, m *Machine, way Way) error {
	dir, req := m.Scratch("snapshot"), &nodepb.ReplacementRequest{Secret: s.token.Secret[:]}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}

	export, err := s.client.Export(ctx, req)
	if err != nil {
		return err
	}
	d, err := snapshot.Write(dir, func(put func(*nodepb.ExportReply) error) error { return receive(export, put) })
	if err != nil {
		return err
	}
	if err := m.Load(ctx, dir, d); err != nil || !way.forced() {
		return err
	}

	req.After = m.draft.end()
	entries, err := s.client.Entries(ctx, req)
	if err != nil {
		return err
	}
	return receive(entries, m.draft.extend)
}
