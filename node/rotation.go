package node

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// RotateKeys gives this centre new cosigner, authority and receipt keys. They are durable before they are registered, and from then on
// the registry says which ones are the present ones: whenever the node is killed, it has keys that count.
func (s networkService) RotateKeys(ctx context.Context, _ *nodepb.RotateKeysRequest) (*nodepb.RotateKeysReply, error) {
	n := s.n
	if err := n.own(ctx); err != nil {
		return nil, err
	}
	if !n.rotateMu.TryLock() {
		return nil, fmt.Errorf("the keys of this centre are being changed: %w", rpc.ErrState)
	}
	defer n.rotateMu.Unlock()
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	present, err := n.keys.Signing()
	if err != nil {
		return nil, err
	}
	next, err := n.keys.Next(present)
	if err != nil {
		return nil, err
	}
	c, err := n.rotation(present, next)
	if err != nil {
		return nil, err
	}
	if _, err := n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RotateKeys{RotateKeys: c}}); err != nil {
		return nil, err
	}
	n.log.Info("this centre signs with new keys", "authority", next.VKey)
	return &nodepb.RotateKeysReply{CosignerVkey: c.GetCosignerVkey(), AuthorityVkey: c.GetAuthorityVkey()}, n.finishRotation()
}

func (n *Node) rotation(present, next *signingKeys) (*registrypb.RotateKeys, error) {
	code, serial, err := registry.ParseServerID(n.serverID)
	if err != nil {
		return nil, err
	}
	c := &registrypb.RotateKeys{Code: code, Serial: serial, CosignerVkey: next.Cosigner.VKey(), AuthorityVkey: next.VKey,
		ReceiptKey: next.Receipt.Public().(ed25519.PublicKey)}
	statement := registry.KeyStatement(n.network.GetOrigin(), c)
	for _, k := range []*signingKeys{present, next} {
		signatures, err := k.sign(statement)
		if err != nil {
			return nil, err
		}
		c.Signatures = append(c.Signatures, signatures...)
	}
	return c, nil
}

const tendKeysEvery = time.Second

// keysJob does what changes of keys leave to do: here, and for the network while this centre leads.
func (n *Node) keysJob() job.Job {
	return job.Job{Name: "key-rotation", Every: tendKeysEvery, Failure: job.Warn("a change of keys is not complete yet"), Run: job.Plain(n.tendKeysOnce)}
}

func (n *Node) tendKeysOnce(ctx context.Context) error {
	state := n.ledger.state()
	network, err := state.Network()
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	failed := []error{n.finishRotation(), n.registerSM2(ctx)}
	if next := network.GetNextLogVkey(); next != "" {
		failed = append(failed, n.confirmLogKey(ctx, next))
	}
	if n.raft.IsLeader() {
		due, err := logKeyStrays(state)
		if err == nil && due {
			n.log.Info("a voter has left that knows the log's key, or one has none: the log gets another one")
			_, err = n.rotateLogKey(ctx)
		}
		failed = append(failed, err)
	}
	return errors.Join(failed...)
}

// finishRotation lets go of the keys that this centre had before the present ones, once nothing needs them.
func (n *Node) finishRotation() error {
	now, err := n.keys.Signing()
	if err != nil {
		return err
	}
	before := n.keys.Before(now)
	if len(before) == 0 {
		return nil
	}
	state := n.ledger.state()
	member, err := state.MemberByServerID(n.serverID)
	if err != nil {
		return err
	}
	// What commands on this machine go by while the node does not run.
	network, err := loadNetwork(n.cfg)
	if err != nil {
		return err
	}
	if network.GetMember().GetAuthorityVkey() != member.GetAuthorityVkey() {
		network.Member = member
		if err := saveNetwork(n.cfg, network); err != nil {
			return err
		}
	}
	if err := renewApproval(n.cfg, before, now); err != nil {
		return err
	}
	if countersigning, err := countersigns(state, before); err != nil || countersigning {
		return err
	}
	for _, old := range before {
		if err := n.keys.Forget(old); err != nil {
			return err
		}
	}
	n.log.Info("the keys before are gone from this disk")
	return nil
}

// countersigns reports whether a policy that is in force, or could still come, names one of the keys.
func countersigns(state *registry.State, keys []*signingKeys) (bool, error) {
	network, err := state.Network()
	if err != nil || network.GetPolicy() != network.GetNewestPolicy() {
		return true, err
	}
	policy, err := state.Policy()
	if err != nil {
		return true, err
	}
	return slices.ContainsFunc(policy.Spec().Witnesses, func(w tlog.PolicyWitness) bool {
		return slices.ContainsFunc(keys, func(k *signingKeys) bool { return k.Cosigner.VKey() == w.VKey })
	}), nil
}

// RotateLogKey makes another key for the log.
func (s networkService) RotateLogKey(ctx context.Context, _ *nodepb.RotateLogKeyRequest) (*nodepb.RotateLogKeyReply, error) {
	n := s.n
	if err := n.own(ctx); err != nil {
		return nil, err
	}
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	if m, err := n.ledger.state().MemberByServerID(n.serverID); err != nil || !m.GetVoter() {
		return nil, fmt.Errorf("centre %s is no voter, and has no key of the log: %w", n.cfg.Centre, errors.Join(rpc.ErrElsewhere, err))
	}
	vkey, err := n.rotateLogKey(ctx)
	return &nodepb.RotateLogKeyReply{Vkey: vkey}, err
}

// logKeyStrays reports whether somebody was given the log's newest key who is no voter any more, or a voter was given none.
func logKeyStrays(state *registry.State) (bool, error) {
	members, err := state.AllMembers()
	return slices.ContainsFunc(members, func(m *registrypb.Member) bool {
		return (registry.Active(m) && m.GetVoter()) != (len(m.GetSealedLogKey()) > 0)
	}), err
}

// rotateLogKey draws a key for the log and seals it to every voter. The log signs with it once all of them have confirmed it.
func (n *Node) rotateLogKey(ctx context.Context) (vkey string, err error) {
	state := n.ledger.state()
	voters, err := state.Voters()
	if err != nil {
		return "", err
	}
	all, err := n.logKeys()
	if err != nil {
		return "", err
	}
	skey, vkey, err := tlog.GenerateLogKey(n.network.GetOrigin())
	if err != nil {
		return "", err
	}
	signature, err := tlog.SignStatement(skey, registry.LogKeyStatement(n.network.GetOrigin(), vkey))
	if err != nil {
		return "", err
	}
	c := &registrypb.RotateLogKey{Vkey: vkey}
	if c.Signature, err = base64.StdEncoding.DecodeString(signature); err != nil {
		return "", err
	}
	for _, m := range voters {
		r, err := identity.ParseRecipient(m.GetSealingRecipient())
		if err != nil {
			return "", fmt.Errorf("sealing key of %s: %w", registry.MemberID(m), err)
		}
		sealed, err := identity.Seal([]byte(all+skey+"\n"), r)
		if err != nil {
			return "", err
		}
		c.Copies = append(c.Copies, &registrypb.LogKeyCopy{Code: m.GetCode(), Serial: m.GetSerial(), Sealed: sealed})
	}
	_, err = n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RotateLogKey{RotateLogKey: c}})
	return vkey, err
}

// confirmLogKey says that this voter has the log's next key, if it has and has not said so.
func (n *Node) confirmLogKey(ctx context.Context, next string) error {
	m, err := n.ledger.state().MemberByServerID(n.serverID)
	if err != nil || !registry.Active(m) || !m.GetVoter() || m.GetLogVkey() == next {
		return err
	}
	if _, err := n.logKey(next); err != nil {
		return err
	}
	c := &registrypb.ConfirmLogKey{Code: m.GetCode(), Serial: m.GetSerial(), Vkey: next}
	if _, c.Signature, err = n.sign(func(origin string) []byte { return registry.HeldKeyStatement(origin, n.serverID, next) }); err != nil {
		return err
	}
	_, err = n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ConfirmLogKey{ConfirmLogKey: c}})
	return err
}

// logKey returns the secret half of a key of the log: from this disk, or from what the registry holds sealed to this voter. The error
// matches fs.ErrNotExist if it is in neither.
func (n *Node) logKey(vkey string) (string, error) {
	skey, err := n.keys.LogKey(vkey)
	if !errors.Is(err, fs.ErrNotExist) {
		return skey, err
	}
	m, stateErr := n.ledger.state().MemberByServerID(n.serverID)
	if stateErr != nil {
		return "", stateErr
	}
	if len(m.GetSealedLogKey()) == 0 {
		return "", err
	}
	text, err := n.keys.Unseal(m.GetSealedLogKey())
	if err == nil {
		err = n.keys.StoreLogKeys(string(text))
	}
	if err != nil {
		return "", fmt.Errorf("the log's key as it was sealed to this centre: %w: %w", fs.ErrNotExist, err)
	}
	return n.keys.LogKey(vkey)
}

// logKeys returns the secret keys that the log signs with, now and next, one a line. It is an error if none of them is here.
func (n *Node) logKeys() (string, error) {
	state := n.ledger.state()
	network, err := state.Network()
	if err != nil {
		return "", err
	}
	wanted := []string{network.GetLogVkey(), network.GetNextLogVkey()}
	if policy, err := state.Policy(); err == nil { // else there are too few voters for one
		wanted = append(wanted, policy.Spec().Logs[0].VKey)
	}
	var b strings.Builder
	var missing error
	slices.Sort(wanted)
	for _, vkey := range slices.Compact(wanted) {
		if vkey == "" {
			continue
		}
		skey, err := n.logKey(vkey)
		if err != nil {
			missing = err
			continue
		}
		b.WriteString(skey + "\n")
	}
	if b.Len() == 0 {
		return "", missing
	}
	return b.String(), nil
}

// patienceForLogKey is how long voters have for the log's next key before people hear of it.
const patienceForLogKey = 10 * time.Minute

// awaitedForLogKey says which voters keep the log from its next key.
func (n *Node) awaitedForLogKey(at time.Time) ([]string, error) {
	state := n.ledger.state()
	network, err := state.Network()
	if errors.Is(err, registry.ErrNotFound) || err == nil && (network.GetNextLogVkey() == "" || at.UnixMilli()-network.GetLogKeyAtMillis() < patienceForLogKey.Milliseconds()) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	voters, err := state.Voters()
	if err != nil {
		return nil, err
	}
	var out []string
	for _, m := range voters {
		if m.GetLogVkey() != network.GetNextLogVkey() {
			out = append(out, "the log keeps its old key until "+registry.MemberID(m)+" has the new one: see that it runs, or have it replaced")
		}
	}
	return out, nil
}
