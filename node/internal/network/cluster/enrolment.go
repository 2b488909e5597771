package cluster

import (
	"cmp"
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/reach"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// FoundOptions describe a new network.
type FoundOptions struct {
	Name   string // 1 to 63 of a-z 0-9 . -
	Origin string // name of the transparency log, ASCII without blanks and +; empty: "<name>/registry/1"
	// Quorum is how many voters must countersign a checkpoint; 0 = a majority of the voters at that time. It is part of
	// every policy file, so a network that will have more voters soon should say it at once.
	Quorum uint32
}

// Founded is what a founder needs to know.
type Founded struct {
	ServerID      string
	Origin        string
	CAFingerprint string // SHA-256, hex
}

const founderSerial = 1

// Found makes the data directory of the first voter of a new network: CA, log key, credentials. The network exists once
// the node was started. A directory that belongs to a network gives [datadir.ErrEnrolled].
func Found(cfg config.Config, o FoundOptions) (*Founded, error) {
	if o.Origin == "" {
		o.Origin = defaultOrigin(o.Name)
	}
	divisions, err := checkFounder(cfg)
	if err != nil {
		return nil, err
	}
	if err := FreshDataDir(cfg); err != nil {
		return nil, err
	}
	ca, err := identity.LoadOrCreateCA(datadir.CA.Path(cfg), o.Name)
	if err != nil {
		return nil, fmt.Errorf("found network %s: %w", o.Name, err)
	}
	k, err := keyring.Load(cfg, o.Origin, nil)
	if err != nil {
		return nil, fmt.Errorf("found network %s: %w", o.Name, err)
	}
	logKey, logVKey, err := tlog.GenerateLogKey(o.Origin)
	if err != nil {
		return nil, fmt.Errorf("found network %s: %w", o.Name, err)
	}
	if err := k.StoreLogKeys(logKey); err != nil {
		return nil, fmt.Errorf("found network %s: %w", o.Name, err)
	}
	if err := IssueOwn(cfg, ca, founderSerial); err != nil {
		return nil, fmt.Errorf("found network %s: %w", o.Name, err)
	}
	gossipKey := NewGossipKey()
	if err := datadir.WriteFile(GossipKeyPath(cfg), gossipKey); err != nil {
		return nil, fmt.Errorf("found network %s: %w", o.Name, err)
	}
	member, err := DescribeMember(cfg, k)
	if err != nil {
		return nil, fmt.Errorf("found network %s: %w", o.Name, err)
	}
	member.Serial, member.Voter = founderSerial, true
	if member.SealedLogKey, err = identity.Seal([]byte(logKey), k.Own().Recipient()); err != nil {
		return nil, fmt.Errorf("found network %s: %w", o.Name, err)
	}
	founding, err := proto.MarshalOptions{Deterministic: true}.Marshal(&registrypb.FoundNetwork{
		Name: o.Name, Origin: o.Origin, CaCertificate: ca.Cert.Raw, LogVkey: logVKey, Quorum: o.Quorum, Founder: member, Divisions: divisions,
		CountersignDisposal: true,
	})
	if err != nil {
		return nil, fmt.Errorf("found network %s: %w", o.Name, err)
	}
	if err := datadir.WriteFile(FoundingPath(cfg), founding); err != nil {
		return nil, err
	}
	err = datadir.SaveNetwork(cfg, &nodepb.EnrolReply{
		Network: o.Name, Origin: o.Origin, Member: member, CaCertificate: ca.Cert.Raw, Members: []*registrypb.Member{member},
		FoundingQuorum: &o.Quorum,
	})
	if err != nil {
		return nil, err
	}
	return &Founded{ServerID: registry.MemberID(member), Origin: o.Origin, CAFingerprint: fmt.Sprintf("%x", ca.Fingerprint())}, nil
}

// FoundingPath holds the founding command until the log has it.
func FoundingPath(cfg config.Config) string { return cfg.Path("founding.pb") }

// FreshDataDir makes the data directory, and refuses one that belongs to a network.
func FreshDataDir(cfg config.Config) error {
	if err := cfg.MakeDataDir(); err != nil {
		return err
	}
	if err := datadir.CheckFormat(cfg); err != nil {
		return err
	}
	switch _, err := os.Stat(datadir.NetworkPath(cfg)); {
	case err == nil:
		return fmt.Errorf("%s: %w", cfg.DataDir, datadir.ErrEnrolled)
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("data_dir: %w", err)
	}
	return nil
}

// Officer returns the subject of one of a centre's first accounts, which is named after its role.
func Officer(network, code string, serial uint64, role identity.Role) identity.Subject {
	return identity.Subject{Network: network, Code: code, Serial: serial, Account: string(role), Roles: []identity.Role{role}}
}

// IssueOwn makes the credentials of a voter and its first officers, where the CA is.
func IssueOwn(cfg config.Config, ca *identity.CA, serial uint64) error {
	network := ca.Network()
	for _, role := range account.First() {
		if err := IssueLocally(cfg, ca, string(role), Officer(network, cfg.Centre, serial, role)); err != nil {
			return err
		}
	}
	own := identity.Subject{Network: network, Code: cfg.Centre, Serial: serial, Roles: []identity.Role{identity.Centre, identity.Voter}}
	return IssueLocally(cfg, ca, NodeCredential, own)
}

// IssueLocally has a CA on this machine certify a key in the data directory.
func IssueLocally(cfg config.Config, ca *identity.CA, name string, s identity.Subject) error {
	csr, err := RequestFor(cfg, name)
	if err != nil {
		return err
	}
	der, err := ca.Issue(csr, s)
	if err != nil {
		return err
	}
	_, err = saveCredential(cfg, name, der, ca.DER(), ca.Cert)
	return err
}

// RequestFor returns the certificate request for a key in the data directory, which is made if there is none.
func RequestFor(cfg config.Config, name string) ([]byte, error) {
	key, err := CredentialKey(cfg, name)
	if err != nil {
		return nil, err
	}
	return identity.CSR(key)
}

// saveCredential puts a certificate beside its key, if it is of the trusted CA or of a successor.
func saveCredential(cfg config.Config, name string, der, cas []byte, trusted *x509.Certificate) (*identity.Credential, error) {
	key, err := CredentialKey(cfg, name)
	if err != nil {
		return nil, err
	}
	cred, err := identity.ParseCredential(key, der, cas)
	if err != nil {
		return nil, err
	}
	if !cred.Under(trusted) {
		return nil, fmt.Errorf("credential %s is not of the network's present CA: %w", name, identity.ErrUntrusted)
	}
	return cred, cred.Save(datadir.CredentialsDir(cfg), name)
}

// CredentialKey returns the key of a credential in the data directory, and makes one if there is none.
func CredentialKey(cfg config.Config, name string) (crypto.Signer, error) {
	if err := os.MkdirAll(datadir.CredentialsDir(cfg), 0o700); err != nil {
		return nil, fmt.Errorf("credentials: %w", err)
	}
	return identity.LoadOrCreateKey(datadir.CredentialsDir(cfg), name)
}

// BuildLevel is how new this node's build is.
func BuildLevel(cfg config.Config) uint32 { return cmp.Or(cfg.Level, registry.BuildLevel) }

// DescribeMember returns what this node says of itself when it joins; code and place come from its configuration.
func DescribeMember(cfg config.Config, k *keyring.Keys) (*registrypb.Member, error) {
	node, err := CredentialKey(cfg, NodeCredential)
	if err != nil {
		return nil, err
	}
	sum, err := identity.KeySHA256(node.Public())
	if err != nil {
		return nil, err
	}
	now, err := k.Signing()
	if err != nil {
		return nil, err
	}
	return &registrypb.Member{
		Code:             cfg.Centre,
		PeerAddress:      cfg.Peer.Advertise,
		GossipAddress:    cfg.Gossip.Advertise,
		WebAddress:       cfg.Web.Advertise,
		CredentialSha256: sum[:],
		CosignerVkey:     now.Cosigner.VKey(),
		AuthorityVkey:    now.VKey,
		ReceiptKey:       now.Receipt.Public().(ed25519.PublicKey),
		SealingRecipient: k.Own().Recipient().String(),
		LongitudeE6:      int32(math.Round(cfg.Longitude * 1e6)),
		LatitudeE6:       int32(math.Round(cfg.Latitude * 1e6)),
		Level:            BuildLevel(cfg),
		Domain: &registrypb.FailureDomain{
			Site: cfg.Domain.Site, Power: cfg.Domain.Power, Array: cfg.Domain.Array, Administrator: cfg.Domain.Administrator,
		},
	}, nil
}

// Enrolled is what a new member needs to know.
type Enrolled struct {
	ServerID string
	Members  int // of the network, this one included

	// Unreachable says why a voter could not call back. The member then works with outgoing connections alone.
	Unreachable error
}

// Enrol joins the network that issued token, into an empty data directory. It may be repeated with the same token after
// an interruption, from the same directory. With callBack it first tests the connections in both directions.
func Enrol(ctx context.Context, cfg config.Config, token string, callBack bool) (*Enrolled, error) {
	t, err := identity.ParseToken(token)
	if err != nil {
		return nil, err
	}
	if t.Code != cfg.Centre {
		return nil, fmt.Errorf("the token invites centre %s, this configuration is for %s: %w", t.Code, cfg.Centre, registry.ErrInvitation)
	}
	if err := FreshDataDir(cfg); err != nil {
		return nil, err
	}
	var lastErr error
	for _, address := range t.Addresses {
		e, err := enrolAt(ctx, cfg, t, address, callBack)
		if err == nil {
			return e, nil
		}
		lastErr = fmt.Errorf("enrol at %s: %w", address, err)
		var answered *rpc.Error
		if errors.As(err, &answered) && answered.Reason != "" {
			break
		}
	}
	return nil, lastErr
}

func enrolAt(ctx context.Context, cfg config.Config, t identity.Token, address string, callBack bool) (*Enrolled, error) {
	var unreachable error
	if callBack {
		err := reach.CheckInvitee(ctx, cfg, t, address)
		if failed, ok := errors.AsType[*reach.InviteeError](err); ok && failed.MayBeOutgoingOnly {
			unreachable = failed.Unwrap()
		} else if err != nil {
			return nil, err
		}
	}
	var ca *x509.Certificate
	conf := identity.EnrolTLS(t, func(c *x509.Certificate) { ca = c }, identity.ProtoGRPC)
	node, err := rpc.DialEnrolment(address, cfg.ProxyURL(), conf)
	if err != nil {
		return nil, err
	}
	defer node.Close()
	client := node.Enrolment
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	about, err := client.Enrol(ctx, &nodepb.EnrolRequest{Secret: t.Secret[:], Prepare: true})
	if err != nil {
		return nil, err
	}
	k, err := keyring.Load(cfg, about.GetOrigin(), nil)
	if err != nil {
		return nil, err
	}
	member, err := DescribeMember(cfg, k)
	if err != nil {
		return nil, err
	}
	member.OutgoingOnly = unreachable != nil
	req := &nodepb.EnrolRequest{Secret: t.Secret[:], Member: member, OfficerCsrs: map[string][]byte{}}
	if req.NodeCsr, err = RequestFor(cfg, NodeCredential); err != nil {
		return nil, err
	}
	for _, role := range account.First() {
		if req.OfficerCsrs[string(role)], err = RequestFor(cfg, string(role)); err != nil {
			return nil, err
		}
	}
	reply, err := client.Enrol(ctx, req)
	if err != nil {
		return nil, err
	}
	if _, err := saveCredential(cfg, NodeCredential, reply.GetNodeCertificate(), reply.GetCaCertificate(), ca); err != nil {
		return nil, err
	}
	for name := range req.GetOfficerCsrs() {
		if _, err := saveCredential(cfg, name, reply.GetOfficerCertificates()[name], reply.GetCaCertificate(), ca); err != nil {
			return nil, err
		}
	}
	if err := datadir.WriteFile(GossipKeyPath(cfg), reply.GetGossipKey()); err != nil {
		return nil, err
	}
	if sealed := reply.GetMember().GetSealedLogKey(); len(sealed) > 0 {
		logKey, err := k.Unseal(sealed)
		if err != nil {
			return nil, fmt.Errorf("log key: %w", err)
		}
		if err := k.StoreLogKeys(string(logKey)); err != nil {
			return nil, err
		}
	}
	hash := t.SecretHash()
	reply.GossipKey, reply.TokenSha256 = nil, hash[:]
	if err := datadir.SaveNetwork(cfg, reply); err != nil {
		return nil, err
	}
	return &Enrolled{ServerID: registry.MemberID(reply.GetMember()), Members: len(reply.GetMembers()), Unreachable: unreachable}, nil
}
