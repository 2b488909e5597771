package registry

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

const keyBytes = 32 // length of an Ed25519 public key

func (t *tx) foundNetwork(c *registrypb.FoundNetwork) Result {
	if t.net != nil {
		return refuse(RejectFounded, "network %s", t.net.GetName())
	}
	f := c.GetFounder()
	if c.GetName() == "" || !validID(c.GetOrigin()) || !validMember(c.GetOrigin(), f) {
		return refuse(RejectMalformed, "network %q, log %q, founder %q", c.GetName(), c.GetOrigin(), f.GetCode())
	}
	table, err := foundDivisions(c)
	if err != nil {
		return refuse(RejectMalformed, "divisions of founder %s: %v", f.GetCode(), err)
	}
	keys := append(policyKeys(f), policyKey{c.GetLogVkey(), "log"})
	if other := t.taken(keys); other != "" {
		return refuse(RejectKeyTaken, "founder %s: %s", f.GetCode(), other)
	}
	t.claim(keys)
	id := t.addMember(f, true)
	t.net = &registrypb.Network{Name: c.GetName(), Origin: c.GetOrigin(), CaCertificate: c.GetCaCertificate(), CaHolder: id,
		LogVkey: c.GetLogVkey(), Quorum: c.GetQuorum(), FoundedAtMillis: t.meta.now}
	t.store(key(keyNetwork), t.net)
	t.reach(f.GetLevel())
	if c.GetCountersignDisposal() {
		t.countersignDisposal(true)
		t.reach(ordersLevel)
	}
	if table != nil {
		t.storeDivisions(table)
		t.reach(divisionsLevel)
	}
	return Result{Member: id}
}

// validMember checks what the state relies on. No policy can be made of keys with other names than these: a key would stand in it
// twice, or a cosigner pass for another one.
func validMember(origin string, m *registrypb.Member) bool {
	if m.GetVoter() && m.GetOutgoingOnly() {
		return false
	}
	return validCode(m.GetCode()) && len(m.GetCredentialSha256()) == sha256.Size && len(m.GetReceiptKey()) == keyBytes &&
		tlog.CheckAuthorityKey(m.GetAuthorityVkey(), origin, m.GetCode()) == nil && tlog.CheckCosignerKey(m.GetCosignerVkey(), origin, m.GetCode()) == nil
}

// addMember makes m an active member with the next serial and returns its server ID.
func (t *tx) addMember(m *registrypb.Member, voter bool) string {
	t.meta.serial++
	m = proto.CloneOf(m)
	m.Serial, m.Voter, m.EnrolledAtMillis, m.RevokedAtMillis, m.RevokedReason = t.meta.serial, voter, t.meta.now, 0, ""
	m.VoteChangedAtMillis, m.DrainingSinceMillis, m.Removal, m.RemovedBy = nil, 0, nil, ""
	m.RetiredRecipients, m.KeysRetiredAtMillis = nil, 0
	m.LogVkey, m.FormerReceiptKeys, m.CredentialGeneration, m.NextCredentialSha256, m.AddressGeneration = "", nil, 0, nil, 0
	t.store(memberKey(m.GetCode(), m.GetSerial()), m)
	t.setValue(key(keyPlace, m.GetCode()), placeValue(m.GetSerial(), true))
	return MemberID(m)
}

// policyKey is a verifier key that stands in policy files, where each serves one purpose.
type policyKey struct{ vkey, purpose string }

func policyKeys(m *registrypb.Member) []policyKey {
	return []policyKey{{m.GetAuthorityVkey(), m.GetCode() + "/authority"}, {m.GetCosignerVkey(), m.GetCode() + "/cosigner"}}
}

// place is where the state remembers the key: by its 32 bytes, whatever name it goes by.
func (k policyKey) place() []byte { return key(keyPublicKey, []byte(tlog.PublicKey(k.vkey))) }

// taken returns whom one of the keys serves already, if that is not the same purpose, or two of them are one.
func (t *tx) taken(keys []policyKey) string {
	for i, k := range keys {
		if v, ok := t.value(k.place()); ok && string(v) != k.purpose {
			return string(v)
		}
		for _, other := range keys[:i] {
			if bytes.Equal(other.place(), k.place()) {
				return other.purpose
			}
		}
	}
	return ""
}

func (t *tx) claim(keys []policyKey) {
	for _, k := range keys {
		t.setValue(k.place(), []byte(k.purpose))
	}
}

func memberKey(code string, serial uint64) []byte { return key(keyMember, code, serial) }

// placeValue says which member of a code is the newest, and whether it is active.
func placeValue(serial uint64, active bool) []byte {
	b := binary.BigEndian.AppendUint64(nil, serial)
	if active {
		return append(b, 1)
	}
	return append(b, 0)
}

func decodePlace(b []byte) (serial uint64, active bool) {
	if len(b) != 9 {
		return 0, false
	}
	return binary.BigEndian.Uint64(b), b[8] == 1
}

// member returns the active member of a code.
func (t *tx) member(code string) (*registrypb.Member, bool) {
	if !validCode(code) {
		return nil, false
	}
	v, _ := t.value(key(keyPlace, code))
	serial, active := decodePlace(v)
	if !active {
		return nil, false
	}
	return load(t, memberKey(code, serial), &registrypb.Member{})
}

// everMember reports whether a code has or had a member.
func (t *tx) everMember(code string) bool {
	if !validCode(code) {
		return false
	}
	_, ok := t.value(key(keyPlace, code))
	return ok
}

func (t *tx) inviteMember(c *registrypb.InviteMember) Result {
	if len(c.GetTokenSha256()) != sha256.Size || !validCode(c.GetCode()) || !validMillis(c.GetExpiresAtMillis()) {
		return refuse(RejectMalformed, "invitation for %q", c.GetCode())
	}
	k := key(keyInvitation, c.GetTokenSha256())
	if known, ok := load(t, k, &registrypb.Invitation{}); ok {
		if proto.Equal(known.GetInvite(), c) {
			return Result{Existing: true} // a retry; it must not revoke the member that enrolled meanwhile
		}
		return refuse(RejectInvitationUsed, "invitation for %s", c.GetCode())
	}
	if c.GetExpiresAtMillis() <= t.meta.now {
		return refuse(RejectInvitationExpired, "invitation for %s", c.GetCode())
	}
	replaced, active := t.member(c.GetCode())
	switch {
	case active && MemberID(replaced) != c.GetReplaces():
		return refuse(RejectActiveMember, "centre %s", c.GetCode())
	case active && hasCA(t.net, replaced):
		return refuse(RejectCAHolder, "replacement of %s", MemberID(replaced))
	}
	if !t.signedByCA(InvitationStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "invitation for %s", c.GetCode())
	}
	if active {
		t.revoke(replaced, replacedReason)
	}
	t.store(k, &registrypb.Invitation{Invite: c, MadeAtMillis: t.notedNow()})
	return Result{}
}

func (t *tx) enrolMember(c *registrypb.EnrolMember) Result {
	m := c.GetMember()
	if len(c.GetTokenSha256()) != sha256.Size || !validMember(t.net.GetOrigin(), m) {
		return refuse(RejectMalformed, "enrolment of %q", m.GetCode())
	}
	k := key(keyInvitation, c.GetTokenSha256())
	inv, ok := load(t, k, &registrypb.Invitation{})
	votes := inv.GetInvite().GetVoter() && !m.GetOutgoingOnly()
	if !ok || inv.GetInvite().GetCode() != m.GetCode() || votes != m.GetVoter() || t.centreOf(m.GetCode()) != m.GetCode() {
		return refuse(RejectInvitation, "centre %s", m.GetCode())
	}
	if serial := inv.GetUsedBySerial(); serial != 0 {
		known, ok := load(t, memberKey(m.GetCode(), serial), &registrypb.Member{})
		if ok && bytes.Equal(known.GetCredentialSha256(), m.GetCredentialSha256()) {
			return Result{Existing: true, Member: MemberID(known)}
		}
		return refuse(RejectInvitationUsed, "centre %s", m.GetCode())
	}
	if inv.GetInvite().GetExpiresAtMillis() <= t.meta.now {
		return refuse(RejectInvitationExpired, "centre %s", m.GetCode())
	}
	if _, active := t.member(m.GetCode()); active {
		return refuse(RejectActiveMember, "centre %s", m.GetCode())
	}
	if LevelOf(m) < t.net.GetLevel() {
		return refuse(RejectLevel, "centre %s runs a build of level %d, the log is of level %d", m.GetCode(), LevelOf(m), t.net.GetLevel())
	}
	keys := policyKeys(m)
	if other := t.taken(keys); other != "" {
		return refuse(RejectKeyTaken, "centre %s: a key of %s", m.GetCode(), other)
	}
	if !t.signedByCA(EnrolmentStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "enrolment of centre %s", m.GetCode())
	}
	t.claim(keys)
	id := t.addMember(m, votes)
	t.store(k, &registrypb.Invitation{Invite: inv.GetInvite(), UsedBySerial: t.meta.serial})
	return Result{Member: id}
}

func (t *tx) revoke(m *registrypb.Member, reason string) {
	m = proto.CloneOf(m)
	m.RevokedAtMillis, m.RevokedReason = max(t.meta.now, 1), reason // 0 would mean active
	t.store(memberKey(m.GetCode(), m.GetSerial()), m)
	t.setValue(key(keyPlace, m.GetCode()), placeValue(m.GetSerial(), false))
	t.noteRevocation(m.GetCode())
}

func (t *tx) moveCA(c *registrypb.MoveCA) Result {
	m, ok := t.member(c.GetCode())
	if !ok || m.GetSerial() != c.GetSerial() || !m.GetVoter() {
		return refuse(RejectNotMember, "%s as a voter", ServerID(c.GetCode(), c.GetSerial()))
	}
	if t.net.GetCaHolder() == MemberID(m) {
		return Result{Existing: true, Member: MemberID(m)}
	}
	move := t.net.GetCaMoves() + 1
	if !t.signedByCA(CAStatement(t.net.GetOrigin(), MemberID(m), move), c.GetSignature()) {
		return refuse(RejectSignature, "CA at %s", MemberID(m))
	}
	t.changeNetwork(func(n *registrypb.Network) { n.CaHolder, n.CaMoves, n.CaMovedAtMillis = MemberID(m), move, t.meta.now })
	return Result{Member: MemberID(m)}
}

func (t *tx) putEscrow(c *registrypb.PutEscrow) Result {
	if len(c.GetBundle()) == 0 || c.GetThreshold() == 0 || c.GetThreshold() > c.GetShares() || c.GetShares() > 255 {
		return refuse(RejectMalformed, "escrow of %q: %d of %d shares", c.GetCode(), c.GetThreshold(), c.GetShares())
	}
	if _, ok := t.member(c.GetCode()); !ok {
		return refuse(RejectNotMember, "centre %q", c.GetCode())
	}
	number := t.count(escrowKey(c.GetCode(), 0), 1) + 1
	t.set(escrowKey(c.GetCode(), number), marshal(&registrypb.Escrow{Code: c.GetCode(), Bundle: c.GetBundle(),
		Threshold: c.GetThreshold(), Shares: c.GetShares(), RegisteredAtMillis: t.meta.now, Number: number, Split: c.GetSplit(), Holders: c.GetHolders()}))
	return Result{}
}

// escrowKey is where a centre's bundle lies; at 0 lies the number of the newest.
func escrowKey(code string, number uint64) []byte { return key(keyEscrow, code, number) }
