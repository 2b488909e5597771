package registry

import (
	"bytes"
	"crypto/ed25519"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// rotateKeys gives a centre new keys. Every replica checks the signatures: those by the present keys say that the centre wants it, those
// by the new ones that it has them.
func (t *tx) rotateKeys(c *registrypb.RotateKeys) Result {
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	if refused.Reject != RejectNone {
		return refused
	}
	if signsWith(m, c) {
		return Result{Existing: true, Member: MemberID(m)}
	}
	fresh := proto.CloneOf(m)
	fresh.CosignerVkey, fresh.AuthorityVkey, fresh.ReceiptKey = c.GetCosignerVkey(), c.GetAuthorityVkey(), c.GetReceiptKey()
	if !validMember(t.net.GetOrigin(), fresh) {
		return refuse(RejectMalformed, "keys of %s", MemberID(m))
	}
	keys := policyKeys(fresh)
	for _, k := range keys {
		if purpose, ok := t.value(k.place()); ok { // its own too: what was replaced does not come back
			return refuse(RejectKeyTaken, "keys of %s: a key of %s", MemberID(m), purpose)
		}
	}
	if other := t.taken(keys); other != "" || bytes.Equal(m.GetReceiptKey(), fresh.GetReceiptKey()) {
		return refuse(RejectKeyTaken, "keys of %s: one for two purposes, or an old one", MemberID(m))
	}
	if !signedByAll(KeyStatement(t.net.GetOrigin(), c), c.GetSignatures(), append(signingKeys(m), signingKeys(fresh)...)) {
		return refuse(RejectSignature, "keys of %s", MemberID(m))
	}
	t.noteKeys() // the present authority key may have signed already
	for _, k := range policyKeys(m) {
		t.setValue(k.place(), []byte(k.purpose+", replaced"))
	}
	t.claim(keys)
	fresh.FormerReceiptKeys = append(fresh.FormerReceiptKeys, m.GetReceiptKey())
	t.store(memberKey(m.GetCode(), m.GetSerial()), fresh)
	t.noteKeys()
	return Result{Member: MemberID(m)}
}

func signsWith(m *registrypb.Member, c *registrypb.RotateKeys) bool {
	return m.GetCosignerVkey() == c.GetCosignerVkey() && m.GetAuthorityVkey() == c.GetAuthorityVkey() && bytes.Equal(m.GetReceiptKey(), c.GetReceiptKey())
}

// signingKeys returns the public keys that a centre signs with, in the order of the signatures of a RotateKeys.
func signingKeys(m *registrypb.Member) []ed25519.PublicKey {
	return []ed25519.PublicKey{tlog.PublicKey(m.GetCosignerVkey()), tlog.PublicKey(m.GetAuthorityVkey()), m.GetReceiptKey()}
}

func signedByAll(statement []byte, signatures [][]byte, keys []ed25519.PublicKey) bool {
	if len(signatures) != len(keys) {
		return false
	}
	for i, k := range keys {
		if len(k) != keyBytes || !ed25519.Verify(k, statement, signatures[i]) {
			return false
		}
	}
	return true
}

// rotateLogKey hands every voter the log's next key. Who is no voter has none from then on.
func (t *tx) rotateLogKey(c *registrypb.RotateLogKey) Result {
	if c.GetVkey() != "" && (c.GetVkey() == t.net.GetLogVkey() || c.GetVkey() == t.net.GetNextLogVkey()) {
		return Result{Existing: true}
	}
	if r := t.checkLogKey(c); r.Reject != RejectNone {
		return r
	}
	copies := map[string][]byte{}
	for _, x := range c.GetCopies() {
		copies[ServerID(x.GetCode(), x.GetSerial())] = x.GetSealed()
	}
	members := t.members()
	for _, m := range (keyring{members: members}).voters() {
		if len(copies[MemberID(m)]) == 0 {
			return refuse(RejectNotMember, "key of the log: none for voter %s", MemberID(m))
		}
	}
	for _, m := range members {
		sealed := copies[MemberID(m)]
		if !Active(m) || !m.GetVoter() {
			sealed = nil
		}
		if !bytes.Equal(sealed, m.GetSealedLogKey()) {
			t.changeMember(m, func(m *registrypb.Member) { m.SealedLogKey = sealed })
		}
	}
	t.claim([]policyKey{{c.GetVkey(), "log"}})
	t.changeNetwork(func(n *registrypb.Network) { n.NextLogVkey, n.LogKeyAtMillis = c.GetVkey(), t.meta.now })
	return Result{}
}

// checkLogKey refuses a key that is malformed, has been used, or has not signed for itself.
func (t *tx) checkLogKey(c *registrypb.RotateLogKey) Result {
	if tlog.CheckLogKey(c.GetVkey(), t.net.GetOrigin()) != nil {
		return refuse(RejectMalformed, "key of the log %q", c.GetVkey())
	}
	k := policyKey{c.GetVkey(), "log"}
	if purpose, ok := t.value(k.place()); ok {
		return refuse(RejectKeyTaken, "key of the log: a key of %s", purpose)
	}
	if !signedByAll(LogKeyStatement(t.net.GetOrigin(), c.GetVkey()), [][]byte{c.GetSignature()}, []ed25519.PublicKey{tlog.PublicKey(c.GetVkey())}) {
		return refuse(RejectSignature, "key of the log")
	}
	return Result{}
}

func (t *tx) confirmLogKey(c *registrypb.ConfirmLogKey) Result {
	m, ok := t.member(c.GetCode())
	if !ok || m.GetSerial() != c.GetSerial() || !m.GetVoter() {
		return refuse(RejectNotMember, "%q as a voter", ServerID(c.GetCode(), c.GetSerial()))
	}
	if c.GetVkey() != "" && m.GetLogVkey() == c.GetVkey() {
		return Result{Existing: true}
	}
	if c.GetVkey() == "" || c.GetVkey() != t.net.GetNextLogVkey() {
		return refuse(RejectUnknownKey, "key of the log %q", c.GetVkey())
	}
	if tlog.VerifyStatement(m.GetAuthorityVkey(), HeldKeyStatement(t.net.GetOrigin(), MemberID(m), c.GetVkey()), c.GetSignature()) != nil {
		return refuse(RejectSignature, "key of the log, held by %s", MemberID(m)) // a leader could make one that only it has
	}
	t.changeMember(m, func(m *registrypb.Member) { m.LogVkey = c.GetVkey() })
	t.noteKeys()
	return Result{}
}
