package cluster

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
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// RotateKeys gives this centre new cosigner, authority and receipt keys. They are durable before they are registered, and from then on
// the registry says which ones are the present ones: whenever the node is killed, it has keys that count.
func (s NetworkServer) RotateKeys(ctx context.Context, _ *nodepb.RotateKeysRequest) (*nodepb.RotateKeysReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if !s.rotateMu.TryLock() {
		return nil, fmt.Errorf("the keys of this centre are being changed: %w", rpc.ErrState)
	}
	defer s.rotateMu.Unlock()
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	present, err := s.keys.Signing()
	if err != nil {
		return nil, err
	}
	next, err := s.keys.Next(present)
	if err != nil {
		return nil, err
	}
	c, err := s.RotationCommand(present, next)
	if err != nil {
		return nil, err
	}
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RotateKeys{RotateKeys: c}}); err != nil {
		return nil, err
	}
	s.log.Info("this centre signs with new keys", "authority", next.VKey)
	return &nodepb.RotateKeysReply{CosignerVkey: c.GetCosignerVkey(), AuthorityVkey: c.GetAuthorityVkey()}, s.finishRotation()
}

// RotationCommand returns the command that replaces present by next, signed by both.
func (s *Service) RotationCommand(present, next *keyring.SigningKeys) (*registrypb.RotateKeys, error) {
	code, serial, err := registry.ParseServerID(s.serverID)
	if err != nil {
		return nil, err
	}
	c := &registrypb.RotateKeys{Code: code, Serial: serial, CosignerVkey: next.Cosigner.VKey(), AuthorityVkey: next.VKey,
		ReceiptKey: next.Receipt.Public().(ed25519.PublicKey)}
	statement := registry.KeyStatement(s.network.GetOrigin(), c)
	for _, k := range []*keyring.SigningKeys{present, next} {
		signatures, err := k.Sign(statement)
		if err != nil {
			return nil, err
		}
		c.Signatures = append(c.Signatures, signatures...)
	}
	return c, nil
}

const tendKeysEvery = time.Second

// keysJob does what changes of keys leave to do: here, and for the network while this centre leads.
func (s *Service) keysJob() job.Job {
	return job.Job{Name: "key-rotation", Every: tendKeysEvery, Failure: job.Warn("a change of keys is not complete yet"), Run: job.Plain(s.TendKeysOnce)}
}

// TendKeysOnce takes the next step of every change of keys that is under way.
func (s *Service) TendKeysOnce(ctx context.Context) error {
	state := s.ledger.State()
	network, err := state.Network()
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	failed := []error{s.finishRotation(), s.registerSM2(ctx)}
	if next := network.GetNextLogVkey(); next != "" {
		failed = append(failed, s.confirmLogKey(ctx, next))
	}
	if s.raft.IsLeader() {
		due, err := logKeyStrays(state)
		if err == nil && due {
			s.log.Info("a voter has left that knows the log's key, or one has none or has retired its keys: the log gets another one")
			_, err = s.rotateLogKey(ctx)
		}
		failed = append(failed, err)
	}
	return errors.Join(failed...)
}

// finishRotation lets go of the keys that this centre had before the present ones, once nothing needs them.
func (s *Service) finishRotation() error {
	now, err := s.keys.Signing()
	if err != nil {
		return err
	}
	before := s.keys.Before(now)
	if len(before) == 0 {
		return nil
	}
	state := s.ledger.State()
	member, err := state.MemberByServerID(s.serverID)
	if err != nil {
		return err
	}
	// What commands on this machine go by while the node does not run.
	network, err := datadir.LoadNetwork(s.cfg)
	if err != nil {
		return err
	}
	if network.GetMember().GetAuthorityVkey() != member.GetAuthorityVkey() {
		network.Member = member
		if err := datadir.SaveNetwork(s.cfg, network); err != nil {
			return err
		}
	}
	if err := approval.Renew(s.cfg, before, now); err != nil {
		return err
	}
	if countersigning, err := countersigns(state, before); err != nil || countersigning {
		return err
	}
	for _, old := range before {
		if err := s.lastUse(old); err != nil {
			return err
		}
		if err := s.keys.Forget(old); err != nil {
			return err
		}
	}
	s.log.Info("the keys before are gone from this disk")
	return nil
}

// countersigns reports whether a policy that is in force, or could still come, names one of the keys.
func countersigns(state *registry.State, keys []*keyring.SigningKeys) (bool, error) {
	network, err := state.Network()
	if err != nil || network.GetPolicy() != network.GetNewestPolicy() {
		return true, err
	}
	policy, err := state.Policy()
	if err != nil {
		return true, err
	}
	return slices.ContainsFunc(policy.Spec().Witnesses, func(w tlog.PolicyWitness) bool {
		return slices.ContainsFunc(keys, func(k *keyring.SigningKeys) bool { return k.Cosigner.VKey() == w.VKey })
	}), nil
}

// RotateLogKey makes another key for the log.
func (s NetworkServer) RotateLogKey(ctx context.Context, _ *nodepb.RotateLogKeyRequest) (*nodepb.RotateLogKeyReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.CheckLogKeyRotation(ctx); err != nil {
		return nil, err
	}
	vkey, err := s.rotateLogKey(ctx)
	return &nodepb.RotateLogKeyReply{Vkey: vkey}, err
}

// logKeyStrays reports whether somebody was given the log's newest key who is no voter any more, or a voter was given none, or has it
// under a retired sealing key.
func logKeyStrays(state *registry.State) (bool, error) {
	network, errNetwork := state.Network()
	members, err := state.AllMembers()
	return slices.ContainsFunc(members, func(m *registrypb.Member) bool {
		given := len(m.GetSealedLogKey()) > 0
		return (registry.Active(m) && m.GetVoter()) != given || given && m.GetKeysRetiredAtMillis() > network.GetLogKeyAtMillis()
	}), errors.Join(errNetwork, err)
}

// rotateLogKey draws a key for the log and seals it to every voter. The log signs with it once all of them have confirmed it.
func (s *Service) rotateLogKey(ctx context.Context) (vkey string, err error) {
	state := s.ledger.State()
	voters, err := state.Voters()
	if err != nil {
		return "", err
	}
	all, err := s.LogKeys()
	if err != nil {
		return "", err
	}
	c, err := NewLogKey(s.network.GetOrigin(), voters, all)
	if err != nil {
		return "", err
	}
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RotateLogKey{RotateLogKey: c}})
	return c.GetVkey(), err
}

// NewLogKey draws a key for the log, and seals it to voters after the lines with the present keys.
func NewLogKey(origin string, voters []*registrypb.Member, present string) (*registrypb.RotateLogKey, error) {
	skey, vkey, err := tlog.GenerateLogKey(origin)
	if err != nil {
		return nil, err
	}
	signature, err := tlog.SignStatement(skey, registry.LogKeyStatement(origin, vkey))
	if err != nil {
		return nil, err
	}
	c := &registrypb.RotateLogKey{Vkey: vkey}
	if c.Signature, err = base64.StdEncoding.DecodeString(signature); err != nil {
		return nil, err
	}
	for _, m := range voters {
		r, err := identity.ParseRecipient(m.GetSealingRecipient())
		if err != nil {
			return nil, fmt.Errorf("sealing key of %s: %w", registry.MemberID(m), err)
		}
		sealed, err := identity.Seal([]byte(present+skey+"\n"), r)
		if err != nil {
			return nil, err
		}
		c.Copies = append(c.Copies, &registrypb.LogKeyCopy{Code: m.GetCode(), Serial: m.GetSerial(), Sealed: sealed})
	}
	return c, nil
}

// confirmLogKey says that this voter has the log's next key, if it has and has not said so.
func (s *Service) confirmLogKey(ctx context.Context, next string) error {
	m, err := s.ledger.State().MemberByServerID(s.serverID)
	if err != nil || !registry.Active(m) || !m.GetVoter() || m.GetLogVkey() == next {
		return err
	}
	if _, err := s.keys.FindLogKey(s.ledger.State(), s.serverID, next); err != nil {
		// The key was drawn after the others had been sealed for this voter's enrolment or promotion. It draws one itself.
		if errors.Is(err, fs.ErrNotExist) && !s.redrawn.Load() {
			_, err = s.rotateLogKey(ctx)
			s.redrawn.Store(err == nil)
		}
		return err
	}
	c := &registrypb.ConfirmLogKey{Code: m.GetCode(), Serial: m.GetSerial(), Vkey: next}
	if _, c.Signature, err = s.keys.SignStatement(func(origin string) []byte { return registry.HeldKeyStatement(origin, s.serverID, next) }); err != nil {
		return err
	}
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ConfirmLogKey{ConfirmLogKey: c}})
	return err
}

// LogKeys returns the secret keys that the log signs with, now and next, one a line. It is an error if none of them is here.
func (s *Service) LogKeys() (string, error) {
	state := s.ledger.State()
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
		skey, err := s.keys.FindLogKey(s.ledger.State(), s.serverID, vkey)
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

// AwaitedForLogKey says which voters keep the log from its next key.
func (s *Service) AwaitedForLogKey(at time.Time) ([]error, error) {
	state := s.ledger.State()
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
	var out []error
	for _, m := range voters {
		if m.GetLogVkey() != network.GetNextLogVkey() {
			out = append(out, message.New("log.key_awaited", "centre", registry.MemberID(m)))
		}
	}
	return out, nil
}

// registerSM2 has the registry take the SM2 key that stands beside the present authority key. From then on the authority signs with both;
// until then, also after a change of keys, Ed25519 signs alone and nothing waits.
func (s *Service) registerSM2(ctx context.Context) error {
	state := s.ledger.State()
	now, err := s.keys.Signing()
	if err != nil || now.SM2 == nil {
		return err
	}
	key, err := state.AuthorityKey(now.VKey)
	if err != nil || key.SM2 != "" {
		return err
	}
	if m, err := state.MemberByServerID(s.serverID); err != nil || !registry.Active(m) {
		return err
	}
	c := &registrypb.PutSM2Key{Authority: s.cfg.Centre, Vkey: now.VKey}
	if c.Sm2Vkey, err = now.SM2.VKey(); err != nil {
		return err
	}
	if c.Signature, err = now.SignBoth(tlog.SM2KeyStatement(s.network.GetOrigin(), now.VKey, c.GetSm2Vkey())); err != nil {
		return err
	}
	command := &registrypb.Command{Kind: &registrypb.Command_PutSm2Key{PutSm2Key: c}}
	if _, err := s.ledger.ProposeOne(ctx, command); err != nil {
		return fmt.Errorf("register the SM2 key of this authority: %w", err)
	}
	s.log.Info("the authority signs with SM2 too from now on", "centre", s.cfg.Centre)
	return nil
}
