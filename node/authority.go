package node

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

	"dengbei/node/alarm"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// authority returns the network's CA, which works on one node only. A node that was just given the CA waits until it is known as its
// holder, for ten seconds at most.
func (n *Node) authority(ctx context.Context) (*identity.CA, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	holder := n.caHolder()
	for n.hasCA && holder != "" && holder != n.serverID && ctx.Err() == nil {
		changed := n.ledger.state().Changed()
		_, err := os.Stat(takingPath(n.cfg))
		if holder = n.caHolder(); err != nil {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	if !n.hasCA || holder != "" && holder != n.serverID {
		return nil, fmt.Errorf("the network's CA is at centre %s; if that machine is lost, take a copy of the CA to another voter "+
			"with `dengbei network take-ca`: %w", holder, rpc.ErrElsewhere)
	}
	return n.heldCA()
}

// caHolder returns the server ID of the member that has the CA, empty while this replica knows of no network.
func (n *Node) caHolder() string {
	holder, err := n.ledger.state().CAHolder()
	if err != nil {
		return ""
	}
	return holder
}

// takingPath is there from when somebody has brought the CA until the network knows. What counts of it is its time.
func takingPath(cfg config.Config) string { return cfg.Path("ca", "taken") }

// TakeCA puts the network's CA, from a copy of its directory, on the centre whose data directory cfg names, which must be a
// voter. From its next start on the network takes it for the CA's holder, whatever has become of the one before.
func TakeCA(cfg config.Config, dir string) error {
	network, err := loadNetwork(cfg)
	if err != nil {
		return err
	}
	own, err := identity.Load(credentialsDir(cfg), nodeCredential)
	if err != nil {
		return err
	}
	if !own.Subject.Has(identity.Voter) { // whatever it was when it enrolled
		return fmt.Errorf("centre %s is no voter, and who has the CA gives new voters the key of the log: take it to a voter: %w", cfg.Centre, rpc.ErrState)
	}
	_, err = bringCA(cfg, dir, network.GetNetwork(), own.CA.Raw)
	return err
}

// bringCA copies the CA of a network here from dir. The node tells the network so when it starts.
func bringCA(cfg config.Config, dir, network string, certificate []byte) (*identity.CA, error) {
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
	if err = ca.Save(cfg.Path("ca")); err == nil && next != nil {
		err = next.SaveNext(cfg.Path("ca"))
	}
	if err != nil {
		return nil, err
	}
	return ca, writeDurable(takingPath(cfg), nil)
}

// takeCAJob tells the network that its CA is here, if somebody has brought it.
func (n *Node) takeCAJob() job.Job {
	brought, err := os.Stat(takingPath(n.cfg))
	if err != nil || !n.hasCA {
		return job.Job{}
	}
	run := func(ctx context.Context) error {
		err := n.announceCA(ctx, brought.ModTime())
		if err == nil {
			err = n.ledger.Await(ctx, nodepb.ReadLevel_LEADER) // this replica may be behind
		}
		if err == nil {
			err = os.Remove(takingPath(n.cfg))
		}
		switch {
		case err == nil:
			n.log.Info("the network's CA is here", "centre", n.serverID)
		case errors.Is(err, registry.ErrSignature), errors.Is(err, registry.ErrNotMember), errors.Is(err, rpc.ErrDenied), errors.Is(err, rpc.ErrElsewhere):
			n.incidents.Raise(alarm.Keys, "the network does not take this centre for the holder of its CA", err)
			return job.Final(err)
		}
		return err
	}
	return job.Job{
		Name: "take-ca", Once: true, Retry: job.Backoff{First: 200 * time.Millisecond, Max: 10 * time.Second},
		Failure: job.Warn("the network does not know yet that its CA is here"), Run: job.Plain(run),
	}
}

// announceCA registers that the CA was brought here. If it has gone to another centre since, it stays there.
func (n *Node) announceCA(ctx context.Context, brought time.Time) error {
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil { // the statement counts the moves before
		return err
	}
	network, err := n.ledger.state().Network()
	if err != nil {
		return err
	}
	if holder := network.GetCaHolder(); holder != n.serverID && brought.UnixMilli() < network.GetCaMovedAtMillis() {
		return errors.Join(os.Remove(takingPath(n.cfg)), fmt.Errorf("it has gone to centre %s since it was brought here; if that machine is lost, "+
			"run `dengbei network take-ca` again: %w", holder, rpc.ErrElsewhere))
	}
	code, serial, err := registry.ParseServerID(n.serverID)
	if err != nil {
		return err
	}
	ca, err := n.heldCA()
	if err != nil {
		return err
	}
	signature, err := ca.Sign(registry.CAStatement(network.GetOrigin(), n.serverID, network.GetCaMoves()+1))
	if err != nil {
		return err
	}
	_, err = n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_MoveCa{MoveCa: &registrypb.MoveCA{
		Code: code, Serial: serial, Signature: signature,
	}}})
	return err
}
