package main

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"

	"golang.org/x/mod/sumdb/note"

	"dengbei/node/identity"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

const (
	origin    = "bench.example/registry"
	class     = "standard"
	voters    = 5
	hour      = 60 * 60 * 1000
	foundedAt = 1_798_732_800_000 // the midnight before 2027 in UTC+8
)

// network makes the commands of all centres, and applies them to one state.
type network struct {
	f       *flags
	dir     string
	level   uint32
	state   *registry.State
	logKey  note.Signer
	centres []*centre

	day       int
	now       int64
	records   int
	published uint64 // size of the log
	queue     []registry.LogEntry
	logBytes  int
	err       error // the first; nothing is applied after it
}

type centre struct {
	code, vkey   string
	serial       uint64
	key          ed25519.PrivateKey // of its authority, its receipts and its unit
	cosigner     *tlog.Cosigner
	holders      []*centre
	repositories []*repository
	records      []uint64
	entries      uint64 // of its audit log
}

func (c *centre) sign(statement []byte) string {
	return base64.StdEncoding.EncodeToString(ed25519.Sign(c.key, statement))
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

func withNetwork(dir string, f *flags, level uint32, use func(*network) error) error {
	state, err := registry.Open(dir, registry.Options{})
	if err != nil {
		return err
	}
	n := &network{f: f, dir: dir, level: level, state: state, now: foundedAt}
	if n.found(); n.err == nil {
		err = use(n)
	}
	return errors.Join(cmp.Or(n.err, err), state.Close())
}

// ok keeps the first error, and reports whether there is none.
func (n *network) ok(err error) bool {
	n.err = cmp.Or(n.err, err)
	return n.err == nil
}

// propose queues a command as an entry of its own.
func (n *network) propose(c *registrypb.Command) {
	c.AtMillis = n.now
	if data, err := registry.EncodeEntry(c); n.ok(err) {
		n.queue = append(n.queue, registry.LogEntry{Index: n.state.Applied() + uint64(len(n.queue)) + 1, Data: data})
		n.logBytes += len(data)
	}
}

// apply applies the queue. Every command must take effect.
func (n *network) apply() {
	if len(n.queue) == 0 {
		return
	}
	for i, results := range n.state.Apply(n.queue) {
		if n.ok(results[0].Err()) && results[0].Existing {
			n.err = fmt.Errorf("entry %d has changed nothing", n.queue[i].Index)
		}
	}
	n.queue = nil
}

func (n *network) found() {
	ca, errCA := identity.CreateCA("bench")
	skey, vkey, err := tlog.GenerateLogKey(origin)
	if !n.ok(errors.Join(errCA, err)) {
		return
	}
	n.logKey, err = note.NewSigner(skey)
	n.ok(err)
	for i, division := range registry.Divisions()[:n.f.centres] {
		if m := n.addCentre(division.Code); i > 0 {
			n.enrol(ca, m)
		} else {
			n.propose(&registrypb.Command{Kind: &registrypb.Command_FoundNetwork{FoundNetwork: &registrypb.FoundNetwork{
				Name: "bench", Origin: origin, CaCertificate: ca.Cert.Raw, LogVkey: vkey, Founder: m,
			}}})
		}
	}
	for i, c := range n.centres {
		n.propose(&registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: &registrypb.Registrant{
			Id: c.code + "/unit", Authority: c.code, Name: "登记单位", PublicKey: c.key.Public().(ed25519.PublicKey), CredentialSha256: random(32),
		}}}})
		c.holders = []*centre{n.centres[(i+1)%len(n.centres)], n.centres[(i+2)%len(n.centres)]}
		for _, h := range c.holders {
			for _, by := range []string{c.code, h.code} {
				n.propose(&registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{
					By: by, Agreement: &registrypb.Agreement{Id: c.code + "-" + h.code, Owner: c.code, Holder: h.code},
				}}})
			}
		}
	}
	n.apply()
}

func (n *network) addCentre(code string) *registrypb.Member {
	key, cosigning := ed25519.NewKeyFromSeed(random(32)), ed25519.NewKeyFromSeed(random(32))
	public := key.Public().(ed25519.PublicKey)
	vkey, errKey := note.NewEd25519VerifierKey(tlog.AuthorityKeyName(origin, code), public)
	cosigner, err := tlog.NewCosigner(tlog.CosignerName(origin, code, cosigning.Public().(ed25519.PublicKey)), cosigning)
	if !n.ok(errors.Join(errKey, err)) {
		return nil
	}
	n.centres = append(n.centres, &centre{code: code, vkey: vkey, serial: uint64(len(n.centres) + 1), key: key, cosigner: cosigner})
	return &registrypb.Member{Code: code, Voter: len(n.centres) <= voters, PeerAddress: "127.0.0.1:7400", CredentialSha256: random(32),
		CosignerVkey: cosigner.VKey(), AuthorityVkey: vkey, ReceiptKey: public, SealingRecipient: "age1bench", Level: n.level}
}

func (n *network) enrol(ca *identity.CA, m *registrypb.Member) {
	invitation := &registrypb.InviteMember{TokenSha256: random(32), Code: m.GetCode(), Voter: m.GetVoter(), ExpiresAtMillis: n.now + hour}
	enrolment := &registrypb.EnrolMember{TokenSha256: invitation.GetTokenSha256(), Member: m}
	var err error
	if invitation.Signature, err = ca.Sign(registry.InvitationStatement(origin, invitation)); err == nil {
		enrolment.Signature, err = ca.Sign(registry.EnrolmentStatement(origin, enrolment))
	}
	if n.ok(err) {
		n.propose(&registrypb.Command{Kind: &registrypb.Command_InviteMember{InviteMember: invitation}})
		n.propose(&registrypb.Command{Kind: &registrypb.Command_EnrolMember{EnrolMember: enrolment}})
	}
}

// publish registers a checkpoint if the log has grown, as a leader does.
func (n *network) publish() {
	if n.apply(); n.state.Size() == n.published {
		return
	}
	n.published = n.state.Size()
	root, err := n.state.Root(n.published)
	n.ok(err)
	cp := tlog.Checkpoint{Origin: origin, Size: n.published, Root: root}
	signed, err := tlog.SignCheckpoint(cp, n.logKey)
	n.ok(err)
	for _, c := range n.centres[:voters/2+1] {
		line, err := c.cosigner.Cosign(cp.String(), n.now/1000)
		n.ok(err)
		signed = append(signed, line...)
	}
	n.propose(&registrypb.Command{Kind: &registrypb.Command_PublishCheckpoint{
		PublishCheckpoint: &registrypb.PublishCheckpoint{Size: cp.Size, Root: root[:], Note: signed},
	}})
}

// tokenCertificates is the part of a token that is the same in each.
var tokenCertificates = random(3500)

// stamp registers time-stamps until they cover every checkpoint.
func (n *network) stamp() {
	for more := true; more; {
		n.apply()
		line, err := n.state.Timeline()
		if !n.ok(err) || line.New == 0 {
			return
		}
		c, token := n.centres[0], append(random(500), tokenCertificates...)
		n.propose(&registrypb.Command{Kind: &registrypb.Command_PutTimestamp{PutTimestamp: &registrypb.Timestamp{
			Authority: c.code, Vkey: c.vkey, LogSize: line.LogSize, Size: line.Size, Root: line.Root[:], Token: token,
			RenewAtMillis: n.now + 4*year*24*hour, ValidUntilMillis: n.now + 5*year*24*hour, Signature: c.sign(tlog.TokenStatement(origin, token)),
		}}})
		more = line.More
	}
}
