package replacement

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/snapshot"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Machine is the empty data directory of a lost centre's new server. It belongs to no network until the last write of [Machine.Lead], and
// all before that may be repeated.
type Machine struct {
	cfg   config.Config
	draft *draft // nil before Load
}

// Begin removes what an interrupted attempt has left, except its keys. The error matches [datadir.ErrEnrolled] for a member's directory.
func Begin(cfg config.Config) (*Machine, error) {
	if err := cluster.FreshDataDir(cfg); err != nil {
		return nil, err
	}
	if err := Discard(cfg); err != nil {
		return nil, err
	}
	return &Machine{cfg: cfg}, snapshot.BeginImport(cfg)
}

// Discard removes the scratch files of an attempt, and its Raft log unless it has made a member.
func Discard(cfg config.Config) error {
	if _, err := os.Stat(snapshot.ImportDir(cfg)); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}

	// The scratch directory goes last: it says that the log is an attempt's own.
	if _, err := os.Stat(datadir.NetworkPath(cfg)); errors.Is(err, fs.ErrNotExist) {
		if err := errors.Join(os.RemoveAll(datadir.Raft.Path(cfg)), durable.SyncDir(cfg.DataDir)); err != nil {
			return err
		}
	}
	return os.RemoveAll(snapshot.ImportDir(cfg))
}

// Close ends the attempt.
func (m *Machine) Close() (err error) {
	if m.draft != nil {
		err = m.draft.state.Close()
	}
	return errors.Join(err, Discard(m.cfg))
}

// Scratch returns a path that [Machine.Close] removes.
func (m *Machine) Scratch(name string) string { return filepath.Join(snapshot.ImportDir(m.cfg), name) }

// Load checks the registry snapshot in dir, and makes it the beginning of this machine's log.
func (m *Machine) Load(ctx context.Context, dir string, d *snapshot.Description) error {
	state, err := snapshot.Load(ctx, dir, d, m.Scratch("state"))
	if err != nil {
		return err
	}
	m.draft = &draft{state: state, index: d.Index, term: d.Term, voters: d.Voters, nonvoters: d.Nonvoters}
	return snapshot.Seed(m.cfg, d, state)
}

// State returns the loaded registry.
func (m *Machine) State() *registry.State { return m.draft.state }

// OpenCA opens the network's CA with shares, and returns the scratch directory that has it.
func (m *Machine) OpenCA(shares Shares) (dir string, _ error) {
	secret, err := shares.caSecret(m.State())
	if err != nil {
		return "", err
	}
	return m.Scratch("ca"), cluster.OpenCAInto(m.Scratch("ca"), m.State(), secret)
}

// CommitFunc has all survivors commit to a recovery.
type CommitFunc func(*nodepb.CommitToRecoveryRequest) (*nodepb.ReplacementReply, error)

// Lead makes this machine the only voter of the continued log, with the CA in caDir. commit is nil where no centre has survived.
func (m *Machine) Lead(caDir string, t Terms, commit CommitFunc) error {
	ca, c, err := m.command(caDir, t)
	if err != nil {
		return err
	}
	notice := c.GetContinuation().GetNotice()

	reply := &nodepb.ReplacementReply{GossipKey: cluster.NewGossipKey()}
	if commit != nil {
		if reply, err = commit(&nodepb.CommitToRecoveryRequest{Notice: notice, CaCertificates: ca.DER()}); err != nil {
			return err
		}
	}

	entries, err := m.draft.force(ca, c, t, reply.GetCommitments())
	if err != nil {
		return err
	}
	if err := entries.write(m.cfg, notice.GetSuccessor()); err != nil {
		return err
	}
	return m.enrol(caDir, notice, reply)
}

// join has a network that still has its majority admit this machine.
func (m *Machine) join(caDir string, t Terms, propose func(*registrypb.RecoverNetwork) (*nodepb.ReplacementReply, error)) error {
	ca, c, err := m.command(caDir, t)
	if err != nil {
		return err
	}
	if c.GetMember() != nil { // else an interrupted attempt has registered it
		if _, err := try(m.State(), ca, c, time.Now().UnixMilli()); err != nil {
			return err
		}
	}

	reply, err := propose(c)
	if err != nil {
		return err
	}
	return m.enrol(caDir, c.GetContinuation().GetNotice(), reply)
}

// command returns the CA that the registry names, and the recovery by this machine.
func (m *Machine) command(caDir string, t Terms) (*identity.CA, *registrypb.RecoverNetwork, error) {
	network, err := m.State().Network()
	if err != nil {
		return nil, nil, err
	}
	ca, err := identity.LoadCA(caDir)
	if err != nil {
		return nil, nil, err
	}
	if next, err := identity.LoadNextCA(caDir); err == nil && bytes.Equal(next.Cert.Raw, network.GetCaCertificate()) {
		ca = next // the copy was made before its successor took over
	}

	member, err := m.member(network.GetOrigin(), t.Lost)
	if err != nil {
		return nil, nil, err
	}
	c, err := m.draft.command(ca, member, t)
	return ca, c, err
}

// member returns this machine as the registry has it, or will have it. The keys are made at the first call.
func (m *Machine) member(origin string, lost []string) (*registrypb.Member, error) {
	keys, err := keyring.Load(m.cfg, origin, nil)
	if err != nil {
		return nil, err
	}
	own, err := cluster.DescribeMember(m.cfg, keys)
	if err != nil {
		return nil, err
	}
	all, err := m.State().AllMembers()
	if err != nil {
		return nil, err
	}

	for _, x := range all {
		own.Serial = max(own.GetSerial(), x.GetSerial()+1)
		if x.GetCode() != own.GetCode() || !registry.Active(x) || slices.Contains(lost, registry.MemberID(x)) {
			continue
		}
		if !bytes.Equal(x.GetCredentialSha256(), own.GetCredentialSha256()) {
			return nil, errChanged
		}
		return x, nil
	}
	return own, nil
}

// enrol writes the CA and the credentials, and last the file that makes the directory a member's.
func (m *Machine) enrol(caDir string, notice *registrypb.LossNotice, reply *nodepb.ReplacementReply) error {
	network, err := m.State().Network()
	if err != nil {
		return err
	}
	own, err := m.State().MemberByServerID(notice.GetSuccessor())
	if err != nil {
		return err
	}

	ca, err := cluster.BringCA(m.cfg, caDir, network.GetName(), network.GetCaCertificate())
	if err != nil {
		return err
	}
	if err := cluster.IssueOwn(m.cfg, ca, own.GetSerial()); err != nil {
		return err
	}
	if err := datadir.WriteFile(cluster.GossipKeyPath(m.cfg), reply.GetGossipKey()); err != nil {
		return err
	}

	others := slices.DeleteFunc(reply.GetMembers(), func(x *registrypb.Member) bool {
		return x.GetCode() == own.GetCode() || slices.Contains(notice.GetLost(), registry.MemberID(x))
	})
	return datadir.SaveNetwork(m.cfg, &nodepb.EnrolReply{
		Network: network.GetName(), Origin: network.GetOrigin(), Member: own, CaCertificate: ca.DER(), Members: append(others, own),
	})
}
