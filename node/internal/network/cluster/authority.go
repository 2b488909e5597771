package cluster

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// CA returns the network's CA, which works on one node only. A node that was just given the CA waits until it is known as its
// holder, for ten seconds at most.
func (s *Service) CA(ctx context.Context) (*identity.CA, error) {
	ca, err := s.heldCA(ctx)
	if err == nil && isRecovered(datadir.CA.Path(s.cfg), ca) {
		return nil, errRecoveredCA
	}
	return ca, err
}

// heldCA is [Service.CA], and also returns one that must be replaced.
func (s *Service) heldCA(ctx context.Context) (*identity.CA, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	holder := s.CAHolder()
	for s.ca.Present() && holder != "" && holder != s.serverID && ctx.Err() == nil {
		changed := s.ledger.State().Changed()
		_, err := os.Stat(TakingPath(s.cfg))
		if holder = s.CAHolder(); err != nil {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	if !s.ca.Present() || holder != "" && holder != s.serverID {
		return nil, fmt.Errorf("%w; if that machine is lost, take a copy of the CA to another voter with `dengbei network take-ca`: %w",
			message.New("ca.elsewhere", "centre", holder), rpc.ErrElsewhere)
	}
	return s.ca.Current()
}

// CAHolder returns the server ID of the member that has the CA, empty while this replica knows of no network.
func (s *Service) CAHolder() string {
	holder, err := s.ledger.State().CAHolder()
	if err != nil {
		return ""
	}
	return holder
}

// fromCA explains the failure of a call to the centre with the CA. Passed on as it is, a failure to reach that centre would read as if
// this node were down.
func (s *Service) fromCA(err error) error {
	if answered(err) || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("%w (%v): %w", message.New("ca.away", "centre", s.CAHolder()), err, rpc.ErrAway)
}

// SurplusCA advises to remove a CA that this machine has while another centre is its holder. One that was just brought here is not surplus:
// the registry still names the lost centre, and this may be the only copy.
func (s *Service) SurplusCA() []error {
	_, err := os.Stat(TakingPath(s.cfg)) // before the holder is read, since it is removed after the holder has changed
	holder := s.CAHolder()
	if !errors.Is(err, fs.ErrNotExist) || !s.ca.Present() || holder == "" || holder == s.serverID {
		return nil
	}
	return []error{message.New("ca.surplus", "centre", holder, "path", datadir.CA.Path(s.cfg))}
}

// TakingPath is there from when somebody has brought the CA until the network knows. What counts of it is its time.
func TakingPath(cfg config.Config) string { return datadir.CA.Path(cfg, "taken") }

// TakeCA puts the network's CA, from a copy of its directory, on the centre whose data directory cfg names, which must be a
// voter. From its next start on the network takes it for the CA's holder, whatever has become of the one before.
func TakeCA(cfg config.Config, dir string) error {
	network, err := datadir.LoadNetwork(cfg)
	if err != nil {
		return err
	}
	own, err := voterCredential(cfg)
	if err != nil {
		return err
	}
	_, err = BringCA(cfg, dir, network.GetNetwork(), own.CA.Raw)
	return err
}

// voterCredential returns this node's credential, or an error if the CA may not come here.
func voterCredential(cfg config.Config) (*identity.Credential, error) {
	own, err := identity.Load(datadir.CredentialsDir(cfg), NodeCredential)
	if err == nil && !own.Subject.Has(identity.Voter) { // whatever it was when it enrolled
		return nil, message.New("ca.take_needs_vote").Wrap(rpc.ErrState) // who has the CA gives new voters the key of the log
	}
	return own, err
}

// BringCA copies the CA of a network here from dir. The node tells the network so when it starts.
func BringCA(cfg config.Config, dir, network string, certificate []byte) (*identity.CA, error) {
	ca, err := identity.LoadCA(dir)
	if err != nil {
		return nil, err
	}
	next, err := identity.LoadNextCA(dir) // whether that has taken over, the registry knows
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if next != nil && bytes.Equal(next.Cert.Raw, certificate) {
		ca, next = next, nil
	}
	if !slices.ContainsFunc(ca.Chain, func(c *x509.Certificate) bool { return bytes.Equal(c.Raw, certificate) }) { // it may be a successor
		return nil, fmt.Errorf("%s holds another CA than that of network %s, or one that was replaced since: %w", dir, network, rpc.ErrInvalid)
	}
	if isRecovered(dir, ca) { // a copy does not lift the duty to replace it
		if err := datadir.WriteFile(recoveredPath(datadir.CA.Path(cfg)), []byte(fingerprint(ca.Cert))); err != nil {
			return nil, err
		}
	}
	if err = ca.Save(datadir.CA.Path(cfg)); err == nil && next != nil {
		err = next.SaveNext(datadir.CA.Path(cfg))
	}
	if err != nil {
		return nil, err
	}
	return ca, datadir.WriteFile(TakingPath(cfg), nil)
}

// TakeCAJob tells the network that its CA is here, if somebody has brought it.
func (s *Service) TakeCAJob() job.Job {
	brought, err := os.Stat(TakingPath(s.cfg))
	if err != nil || !s.ca.Present() {
		return job.Job{}
	}
	run := func(ctx context.Context) error {
		err := s.becomeHolder(ctx, brought.ModTime())
		switch {
		case err == nil:
			s.log.Info("the network's CA is here", "centre", s.serverID)
		case errors.Is(err, registry.ErrSignature), errors.Is(err, registry.ErrNotMember), errors.Is(err, rpc.ErrDenied), errors.Is(err, rpc.ErrElsewhere):
			s.incidents.Raise(alarm.Keys, message.New("ca.not_recognised"), err)
			return job.Final(err)
		}
		return err
	}
	return job.Job{
		Name: "take-ca", Once: true, Retry: job.Backoff{First: 200 * time.Millisecond, Max: 10 * time.Second},
		Failure: job.Warn("the network does not know yet that its CA is here"), Run: job.Plain(run),
	}
}

func (s *Service) becomeHolder(ctx context.Context, brought time.Time) error {
	if err := s.announceCA(ctx, brought); err != nil {
		return err
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LEADER); err != nil { // this replica may be behind
		return err
	}
	return os.Remove(TakingPath(s.cfg))
}

// announceCA registers that the CA was brought here. If it has gone to another centre since, it stays there.
func (s *Service) announceCA(ctx context.Context, brought time.Time) error {
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil { // the statement counts the moves before
		return err
	}
	network, err := s.ledger.State().Network()
	if err != nil {
		return err
	}
	if holder := network.GetCaHolder(); holder != s.serverID && brought.UnixMilli() < network.GetCaMovedAtMillis() {
		return errors.Join(os.Remove(TakingPath(s.cfg)), fmt.Errorf("it has gone to centre %s since it was brought here; if that machine is lost, "+
			"run `dengbei network take-ca` again: %w", holder, rpc.ErrElsewhere))
	}
	code, serial, err := registry.ParseServerID(s.serverID)
	if err != nil {
		return err
	}
	ca, err := s.ca.Current()
	if err != nil {
		return err
	}
	signature, err := ca.Sign(registry.CAStatement(network.GetOrigin(), s.serverID, network.GetCaMoves()+1))
	if err != nil {
		return err
	}
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_MoveCa{MoveCa: &registrypb.MoveCA{
		Code: code, Serial: serial, Signature: signature,
	}}})
	return err
}
