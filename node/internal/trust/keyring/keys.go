package keyring

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"dengbei/node/internal/trust/signer"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Keys are the secrets of one centre, in files below the data directory. What each is for, and which of them are escrowed, is said at
// the field.
type Keys struct {
	dir          string
	origin, code string
	sm2          bool // new signing keys get an SM2 key
	signer       config.Signer
	signerFault  atomic.Pointer[error]
	stopped      atomic.Pointer[error]

	// registered returns this centre as the registry knows it. That tells which of the signing keys are the present ones; nil, or nil for an
	// answer, stands for the first.
	registered func() *registrypb.Member

	mu      sync.Mutex             // guards the rest, held while files are written
	signing []*SigningKeys         // oldest first; never escrowed
	sealing []*identity.SealingKey // the enrolment's first, then those from escrow and from retirements; escrowed
	loaded  map[string][]byte      // the files of both, by path
}

// SigningKeys are what a centre signs with. They are replaced together.
type SigningKeys struct {
	dir string

	Receipt   ed25519.PrivateKey // signs acknowledgements and off-site receipts
	Cosigner  *tlog.Cosigner     // signs checkpoints
	Authority *AuthorityKey      // signs decisions, statements and notices
	VKey      string             // public half of Authority
	SM2       *AuthorityKey      // signs beside Authority; nil: there is none

	cosigner ed25519.PrivateKey // of Cosigner
}

// errOldKeys is returned by a centre whose disk lacks the keys that it has replaced its first ones with.
var errOldKeys = fmt.Errorf("the keys that the registry knows for this centre are not on its disk, was that restored from an old copy? "+
	"Have the centre enrolled again: %w", rpc.ErrState)

// Load reads the centre's keys and makes those that are missing. registered returns the centre as the registry knows it;
// it is nil before there is a registry.
func Load(cfg config.Config, origin string, registered func() *registrypb.Member) (*Keys, error) {
	k := &Keys{registered: registered, dir: cfg.Path("keys"), origin: origin, code: cfg.Centre, sm2: cfg.AuthoritySM2, signer: cfg.Signer,
		loaded: map[string][]byte{}}
	if err := os.MkdirAll(k.dir, 0o700); err != nil {
		return nil, fmt.Errorf("keys: %w", err)
	}
	if err := k.loadSigning(); errors.Is(err, rpc.ErrSigner) {
		return nil, err
	} else if err != nil {
		return nil, datadir.WarnOfBreakIn(fmt.Errorf("%w; if the file is damaged, %s", err, signingRemedy))
	}
	own, err := identity.LoadOrCreateSealingKey(filepath.Join(k.dir, sealingKeyFile))
	if err != nil {
		return nil, datadir.WarnOfBreakIn(fmt.Errorf("sealing key: %w; if the file is damaged, %s", err, sealingRemedy))
	}
	k.sealing = []*identity.SealingKey{own}
	recovered, err := filepath.Glob(filepath.Join(k.dir, recoveredKeyPrefix+"*.key"))
	if err != nil {
		return nil, fmt.Errorf("sealing key: %w", err)
	}
	for _, p := range recovered {
		old, err := identity.LoadOrCreateSealingKey(p)
		if err != nil {
			return nil, datadir.WarnOfBreakIn(fmt.Errorf("recovered sealing key: %w; if the file is damaged, %s", err, sealingRemedy))
		}
		k.sealing = append(k.sealing, old)
	}
	return k, k.remember(append(recovered, filepath.Join(k.dir, sealingKeyFile))...)
}

// Names of the files of a centre's signing keys. The first ones lie in the directory of all keys, the others each in one of its own.
const (
	receiptKeyFile   = "receipt.key"
	cosignerKeyFile  = "cosigner.key"
	authorityKeyFile = "authority.key"
	sm2KeyFile       = "authority-sm2.key"
	signingDirFormat = "signing-%04d"
)

// Names of the files of its sealing keys.
const (
	sealingKeyFile     = "sealing.key"
	recoveredKeyPrefix = "sealing-recovered-"
)

func (k *Keys) loadSigning() error {
	dirs, err := filepath.Glob(filepath.Join(k.dir, "signing-*"))
	if err != nil {
		return fmt.Errorf("signing keys: %w", err)
	}
	if _, err := os.Stat(filepath.Join(k.dir, authorityKeyFile)); err == nil || len(dirs) == 0 {
		dirs = append([]string{k.dir}, dirs...)
	}
	for _, dir := range dirs {
		s, err := k.loadOrCreateSigning(dir)
		if _, absent := os.Stat(filepath.Join(dir, authorityKeyFile)); errors.Is(err, rpc.ErrSigner) && absent != nil && len(dirs) > 1 {
			continue // a rotation failed at the device, and the next one goes on here
		}
		if err != nil {
			return err
		}
		k.signing = append(k.signing, s)
	}
	if len(k.signing) == 0 {
		return errOldKeys
	}
	return nil
}

func (k *Keys) loadOrCreateSigning(dir string) (*SigningKeys, error) {
	s := &SigningKeys{dir: dir}
	var err error
	if s.Receipt, err = identity.LoadOrCreateSigningKey(filepath.Join(dir, receiptKeyFile)); err != nil {
		return nil, fmt.Errorf("receipt key: %w", err)
	}
	if s.cosigner, err = identity.LoadOrCreateSigningKey(filepath.Join(dir, cosignerKeyFile)); err != nil {
		return nil, fmt.Errorf("cosigner key: %w", err)
	}
	if s.Cosigner, err = tlog.NewCosigner(tlog.CosignerName(k.origin, k.code, s.cosigner.Public().(ed25519.PublicKey)), s.cosigner); err != nil {
		return nil, fmt.Errorf("cosigner key: %w", err)
	}
	second := filepath.Join(dir, sm2KeyFile)
	if _, err := os.Stat(second); k.sm2 || !errors.Is(err, fs.ErrNotExist) {
		if s.SM2, err = k.loadOrCreateAuthority(s, sm2KeyFile, signer.SM2); err != nil {
			return nil, fmt.Errorf("SM2 key of the authority: %w", err)
		}
	}
	if s.Authority, err = k.loadOrCreateAuthority(s, authorityKeyFile, signer.Ed25519); err != nil {
		return nil, fmt.Errorf("authority key: %w", err)
	}
	if s.VKey, err = s.Authority.VKey(); err != nil {
		return nil, fmt.Errorf("authority key: read %s: %w", filepath.Join(dir, authorityKeyFile), err)
	}
	return s, k.remember(filepath.Join(dir, receiptKeyFile), filepath.Join(dir, cosignerKeyFile), second, filepath.Join(dir, authorityKeyFile))
}

func loadOrCreateNoteKey(path, name string, generate func(name string) (skey, vkey string, err error)) (string, error) {
	b, err := identity.ReadPrivate(path)
	if errors.Is(err, fs.ErrNotExist) {
		skey, _, genErr := generate(name)
		if genErr != nil {
			return "", genErr
		}
		// A command on this machine may be making it too: both end with the same.
		if err := durable.WriteFile(path, []byte(skey+"\n"), 0o600, false); err != nil && !errors.Is(err, fs.ErrExist) {
			return "", err
		}
		b, err = identity.ReadPrivate(path)
	}
	return strings.TrimSpace(string(b)), err
}

// Signing returns the keys that this centre signs with now.
func (k *Keys) Signing() (*SigningKeys, error) {
	if why := k.stopped.Load(); why != nil {
		return nil, *why
	}
	var m *registrypb.Member
	if k.registered != nil {
		m = k.registered()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if m.GetAuthorityVkey() == "" {
		return k.signing[0], nil
	}
	i := k.find(m.GetAuthorityVkey())
	if i < 0 {
		return nil, errOldKeys
	}
	if err := k.signing[i].checkReceipt(m); err != nil {
		return nil, err
	}
	return k.signing[i], nil
}

// Stop makes [Keys.Signing] fail until the node is restarted.
func (k *Keys) Stop(why error) { k.stopped.Store(&why) }

// find returns the place of the signing keys with an authority key, or -1. k.mu is held.
func (k *Keys) find(vkey string) int {
	return slices.IndexFunc(k.signing, func(s *SigningKeys) bool { return s.VKey == vkey })
}

// Next returns the keys that will take the place of the present ones. They are durable, and stay the same until they are registered:
// a registration whose reply was lost may have happened.
func (k *Keys) Next(present *SigningKeys) (*SigningKeys, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if last := k.signing[len(k.signing)-1]; last != present {
		return last, nil
	}
	number := 1
	if _, err := fmt.Sscanf(filepath.Base(present.dir), signingDirFormat, &number); err == nil {
		number++
	}
	s, err := k.loadOrCreateSigning(filepath.Join(k.dir, fmt.Sprintf(signingDirFormat, number)))
	if err == nil {
		err = durable.SyncDir(k.dir)
	}
	if err != nil {
		return nil, err
	}
	k.signing = append(k.signing, s)
	return s, nil
}

// Before returns the signing keys that were replaced by the present ones, or earlier, and are still here.
func (k *Keys) Before(present *SigningKeys) []*SigningKeys {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.signing[:max(0, k.find(present.VKey))])
}

// Deciding returns the authority keys whose auto-approval policy counts here: the present one, and those before until they are gone. By
// then the policy is signed anew.
func (k *Keys) Deciding() ([]string, error) {
	now, err := k.Signing()
	if err != nil {
		return nil, err
	}
	out := []string{now.VKey}
	for _, old := range k.Before(now) {
		out = append(out, old.VKey)
	}
	return out, nil
}

// Forget removes replaced signing keys for good: what nobody has, nobody can steal.
func (k *Keys) Forget(old *SigningKeys) error {
	if err := old.eachDeviceKey((*signer.Key).Destroy); err != nil && k.signer.Socket != "" {
		return fmt.Errorf("replaced keys: %w", err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, name := range []string{cosignerKeyFile, receiptKeyFile, sm2KeyFile, authorityKeyFile} { // the last one says that there are any
		if err := os.Remove(filepath.Join(old.dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("replaced keys: %w", err)
		}
		delete(k.loaded, filepath.Join(old.dir, name))
	}
	if old.dir != k.dir {
		if err := os.RemoveAll(old.dir); err != nil {
			return fmt.Errorf("replaced keys: %w", err)
		}
	}
	k.signing = slices.DeleteFunc(k.signing, func(s *SigningKeys) bool { return s == old })
	return durable.SyncDir(k.dir)
}

// Cosigner returns the cosigner of one of this centre's keys, also of one that was replaced; nil if it is none of them.
func (k *Keys) Cosigner(vkey string) *tlog.Cosigner {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range k.signing {
		if s.Cosigner.VKey() == vkey {
			return s.Cosigner
		}
	}
	return nil
}

// Sign signs a statement with the cosigner, authority and receipt key.
func (s *SigningKeys) Sign(statement []byte) ([][]byte, error) {
	authority, err := s.Authority.SignRaw(statement)
	return [][]byte{ed25519.Sign(s.cosigner, statement), authority, ed25519.Sign(s.Receipt, statement)}, err
}

// Own returns this enrolment's present sealing key, or its first if that is not here.
func (k *Keys) Own() *identity.SealingKey {
	if k.registered != nil {
		m := k.registered()
		if s := k.sealingOf(m.GetSealingRecipient()); s != nil && m.GetKeysRetiredAtMillis() != 0 {
			return s
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.sealing[0]
}

// Unseal opens what was sealed to this centre, now or before it was lost.
func (k *Keys) Unseal(sealed []byte) ([]byte, error) {
	k.mu.Lock()
	all := append([]*identity.SealingKey(nil), k.sealing...)
	k.mu.Unlock()
	var first error
	for _, s := range all {
		b, err := s.Open(sealed)
		if err == nil {
			return b, nil
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
}

// SealingSecrets returns the text of every sealing key, for escrow.
func (k *Keys) SealingSecrets() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	var out []string
	for _, s := range k.sealing {
		out = append(out, s.Secret())
	}
	return out
}

// SealingSecretsOf returns those of the centre's sealing keys whose recipients are named.
func (k *Keys) SealingSecretsOf(recipients []string) []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	var out []string
	for _, s := range k.sealing {
		if slices.Contains(recipients, s.Recipient().String()) {
			out = append(out, s.Secret())
		}
	}
	return out
}

// AddRecovered stores sealing keys that came from escrow.
func (k *Keys) AddRecovered(secrets []string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
next:
	for _, text := range secrets {
		s, err := identity.ParseSealingKey(text)
		if err != nil {
			return fmt.Errorf("recovered sealing key: %w", err)
		}
		for _, have := range k.sealing {
			if have.Secret() == s.Secret() {
				continue next
			}
		}
		var path string
		for n := len(k.sealing); path == "" || k.loaded[path] != nil; n++ { // a file that was moved aside leaves a gap in the numbers
			path = filepath.Join(k.dir, fmt.Sprintf("%s%d.key", recoveredKeyPrefix, n))
		}
		if err := datadir.WriteFile(path, []byte(s.Secret()+"\n")); err != nil {
			return fmt.Errorf("recovered sealing key: %w", err)
		}
		k.loaded[path] = []byte(s.Secret() + "\n")
		k.sealing = append(k.sealing, s)
	}
	return nil
}

// LogKey returns the secret half of a key of the transparency log, which only voters have; fs.ErrNotExist otherwise.
func (k *Keys) LogKey(vkey string) (string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.logKey(vkey)
}

func (k *Keys) logKeyPath() string { return filepath.Join(k.dir, "log.key") }

// logKey is LogKey while k.mu is held.
func (k *Keys) logKey(vkey string) (string, error) {
	b, err := identity.ReadPrivate(k.logKeyPath())
	if err != nil {
		return "", fmt.Errorf("log key: %w", err)
	}
	for skey := range strings.Lines(string(b)) {
		if have, err := tlog.VerifierKey(strings.TrimSpace(skey)); err == nil && have == vkey {
			return strings.TrimSpace(skey), nil
		}
	}
	return "", fmt.Errorf("log key %.80s: %w", vkey, fs.ErrNotExist)
}

// StoreLogKeys keeps secret keys of the log, one a line, beside those that are here.
func (k *Keys) StoreLogKeys(text string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	all, err := identity.ReadPrivate(k.logKeyPath())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("log key: %w", err)
	}
	if len(all) > 0 && all[len(all)-1] != '\n' { // a damaged end must not swallow the next key
		all = append(all, '\n')
	}
	for skey := range strings.Lines(text) {
		skey = strings.TrimSpace(skey)
		vkey, err := tlog.VerifierKey(skey)
		if err != nil {
			return fmt.Errorf("log key: %w", err)
		}
		if _, err := k.logKey(vkey); err != nil {
			all = append(all, skey+"\n"...)
		}
	}
	return datadir.WriteFile(k.logKeyPath(), all)
}
