package registry

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Statements are what centres and registrants sign: a header line with purpose and version, then lines in a fixed
// order, each ended by a line feed. A line is "<name> <value>" where the format below says so. A byte below 0x20, 0x7f
// or "%" in a value is written as "%" and two upper-case hex digits, so that a statement has one reading whatever the
// values are.

// SubmissionStatement is what a registrant signs (Ed25519) when it hands a submission in:
//
//	dengbei/submission/v1
//	<submission ID, 64 lower-case hex digits>
func SubmissionStatement(submission []byte) []byte {
	return []byte("dengbei/submission/v1\n" + hex.EncodeToString(submission) + "\n")
}

// DecisionStatement is what an authority signs when it accepts a record; see [tlog.DecisionStatement]. The digests are
// of the bag's manifest-sha256.txt and manifest-sm3.txt and of the inspection report, in lower-case hex.
func DecisionStatement(authority string, submission []byte, ordinal uint32, manifestSHA256, manifestSM3, report string) []byte {
	return tlog.DecisionStatement(authority, submissionField(submission, ordinal), manifestSHA256, manifestSM3, report)
}

// CertificateStatement is what an authority signs after registration; see [tlog.CertificateStatement].
func CertificateStatement(origin, number string, seq uint64, commitment [32]byte) []byte {
	return tlog.CertificateStatement(origin, number, seq, commitment)
}

// ReceiptStatement is what a holder signs (Ed25519) once it has re-hashed and synced every file of a set:
//
//	dengbei/receipt/v1
//	repository <ID>
//	manifest <digest, hex>
//	sequence <number of the manifest in its repository>
//	holder <server ID>
//	set <root over the whole set, hex>
//	files <count>
//	bytes <count>
//	verified <milliseconds since 1970-01-01 UTC, the holder's clock>
//
// Signature and registration time are no part of it.
func ReceiptStatement(r *registrypb.Receipt) []byte {
	b := []byte("dengbei/receipt/v1\n")
	b = appendLine(b, "repository", r.GetRepository())
	b = appendLine(b, "manifest", hex.EncodeToString(r.GetManifest()))
	b = appendLine(b, "sequence", strconv.FormatUint(r.GetManifestSequence(), 10))
	b = appendLine(b, "holder", ServerID(r.GetHolder(), r.GetHolderSerial()))
	b = appendLine(b, "set", hex.EncodeToString(r.GetSetRoot()))
	b = appendLine(b, "files", strconv.FormatUint(r.GetFiles(), 10))
	b = appendLine(b, "bytes", strconv.FormatUint(r.GetSizeBytes(), 10))
	return appendLine(b, "verified", strconv.FormatInt(r.GetVerifiedAtMillis(), 10))
}

// CAStatement is what the network's CA signs (ECDSA with SHA-256) for the member that has it from now on:
//
//	dengbei/ca/v1
//	network <name of the log>
//	holder <server ID>
//	move <number of this move of the CA, from 1>
func CAStatement(origin, serverID string, move uint64) []byte {
	b := appendLine([]byte("dengbei/ca/v1\n"), "network", origin)
	return appendLine(appendLine(b, "holder", serverID), "move", strconv.FormatUint(move, 10))
}

// InvitationStatement is what the network's CA signs (ECDSA with SHA-256) so that a centre can enrol:
//
//	dengbei/invitation/v1
//	network <name of the log>
//	token <SHA-256 of its secret, hex>
//	centre <code>
//	voter <true or false>
//	expires <milliseconds since 1970-01-01 UTC>
//	replaces <server ID of the member that the invitation revokes, or nothing>
func InvitationStatement(origin string, c *registrypb.InviteMember) []byte {
	b := appendLine([]byte("dengbei/invitation/v1\n"), "network", origin)
	b = appendLine(b, "token", hex.EncodeToString(c.GetTokenSha256()))
	b = appendLine(b, "centre", c.GetCode())
	b = appendLine(b, "voter", strconv.FormatBool(c.GetVoter()))
	b = appendLine(b, "expires", strconv.FormatInt(c.GetExpiresAtMillis(), 10))
	return appendLine(b, "replaces", c.GetReplaces())
}

// EnrolmentStatement is what the network's CA signs (ECDSA with SHA-256) to make a centre a member:
//
//	dengbei/enrolment/v1
//	network <name of the log>
//	token <SHA-256 of its secret, hex>
//
// and what the centre says of itself:
//
//	centre <code>
//	credential <SHA-256 of the node's public key, hex>
//	cosigner <verifier key>
//	authority <verifier key>
//	receipt <public key, hex>
//	sealing <age recipient>
//	log-key <SHA-256 of the log's keys as they are sealed to it, hex>
//	peer <host:port>
//	gossip <host:port>
//	web <host:port>
//	place <longitude> <latitude, both in micro-degrees>
//	site <text>
//	power <text>
//	array <text>
//	administrator <text>
//	level <of its build>
//	connections outgoing (only of a member that accepts none)
func EnrolmentStatement(origin string, c *registrypb.EnrolMember) []byte {
	b := appendLine([]byte("dengbei/enrolment/v1\n"), "network", origin)
	return appendMember(appendLine(b, "token", hex.EncodeToString(c.GetTokenSha256())), c.GetMember())
}

func appendMember(b []byte, m *registrypb.Member) []byte {
	logKey, d := sha256.Sum256(m.GetSealedLogKey()), m.GetDomain()
	for _, line := range [][2]string{
		{"centre", m.GetCode()}, {"credential", hex.EncodeToString(m.GetCredentialSha256())}, {"cosigner", m.GetCosignerVkey()},
		{"authority", m.GetAuthorityVkey()}, {"receipt", hex.EncodeToString(m.GetReceiptKey())}, {"sealing", m.GetSealingRecipient()},
		{"log-key", hex.EncodeToString(logKey[:])}, {"peer", m.GetPeerAddress()}, {"gossip", m.GetGossipAddress()}, {"web", m.GetWebAddress()},
		{"place", fmt.Sprintf("%d %d", m.GetLongitudeE6(), m.GetLatitudeE6())},
		{"site", d.GetSite()}, {"power", d.GetPower()}, {"array", d.GetArray()}, {"administrator", d.GetAdministrator()},
		{"level", strconv.FormatUint(uint64(m.GetLevel()), 10)},
	} {
		b = appendLine(b, line[0], line[1])
	}
	return appendOutgoingOnly(b, m.GetOutgoingOnly())
}

// RecoveryStatement is what the network's CA signs (ECDSA with SHA-256) to let the network go on after most voters were lost:
//
//	dengbei/recovery/v1
//	network <name of the log>
//	survivor <server ID>
//	quorum <cosignatures that a checkpoint needs from then on, or 0>
//	reason <text>
//	lost <server ID>, once for each
//
// If a centre begins again, survivor is empty, and what that centre says of itself follows as in the enrolment statement.
func RecoveryStatement(origin string, c *registrypb.RecoverNetwork) []byte {
	b := appendLine([]byte("dengbei/recovery/v1\n"), "network", origin)
	b = appendLine(b, "survivor", c.GetSurvivor())
	b = appendLine(b, "quorum", strconv.FormatUint(uint64(c.GetQuorum()), 10))
	b = appendLine(b, "reason", c.GetReason())
	for _, id := range c.GetLost() {
		b = appendLine(b, "lost", id)
	}
	if c.GetMember() != nil {
		b = appendMember(b, c.GetMember())
	}
	if c.GetContinuation() != nil {
		b = appendContinuation(b, c.GetContinuation())
	}
	return b
}

// memberStatement is what the authority whose centre has the network's CA signs to change an existing member:
//
//	dengbei/member/v1
//	network <name of the log>
//	member <server ID>
//	order <promote, demote, prepare, remove or credential>
//
// and what belongs to the order.
func memberStatement(origin, serverID, order string) []byte {
	b := appendLine([]byte("dengbei/member/v1\n"), "network", origin)
	return appendLine(appendLine(b, "member", serverID), "order", order)
}

// VoteStatement is the member statement that promotes m if it does not vote now, or else demotes it:
//
//	change <number of this change of its vote, from 1>
//	log-key <SHA-256 of the log's keys as they are sealed to it, hex; of nothing when it is demoted>
func VoteStatement(origin string, m *registrypb.Member, sealedLogKey []byte) []byte {
	order := "promote"
	if m.GetVoter() {
		order = "demote"
	}
	logKey := sha256.Sum256(sealedLogKey)
	b := appendLine(memberStatement(origin, MemberID(m), order), "change", strconv.Itoa(len(m.GetVoteChangedAtMillis())+1))
	return appendLine(b, "log-key", hex.EncodeToString(logKey[:]))
}

// PreparationStatement is the member statement of the first officer's half of a removal:
//
//	id <hex>
//	officer <account>
//	expires <milliseconds since 1970-01-01 UTC>
//	reason <text>
//	given-up <repository>, once for each
func PreparationStatement(origin string, c *registrypb.PrepareRemoval) []byte {
	b := memberStatement(origin, ServerID(c.GetCode(), c.GetSerial()), "prepare")
	b = appendLine(b, "id", hex.EncodeToString(c.GetId()))
	b = appendLine(b, "officer", c.GetOfficer())
	b = appendLine(b, "expires", strconv.FormatInt(c.GetExpiresAtMillis(), 10))
	b = appendLine(b, "reason", c.GetReason())
	for _, id := range c.GetGivenUp() {
		b = appendLine(b, "given-up", id)
	}
	return b
}

// RemovalStatement is the member statement of the second officer's half:
//
//	id <hex, of the preparation>
//	officer <account>
func RemovalStatement(origin string, c *registrypb.RemoveMember) []byte {
	b := memberStatement(origin, ServerID(c.GetCode(), c.GetSerial()), "remove")
	return appendLine(appendLine(b, "id", hex.EncodeToString(c.GetId())), "officer", c.GetOfficer())
}

// DeclarationStatement is what a centre signs (Ed25519, with its receipt key) about itself as a keeper of copies:
//
//	dengbei/declaration/v1
//	network <name of the log>
//	centre <server ID>
//	place <longitude> <latitude>
//	site <text>
//	power <text>
//	array <text>
//	administrator <text>
//	zone <text>
//	room <bytes>
func DeclarationStatement(origin string, d *registrypb.Declaration) []byte {
	b := appendLine([]byte("dengbei/declaration/v1\n"), "network", origin)
	b = appendLine(b, "centre", ServerID(d.GetCode(), d.GetSerial()))
	b = appendLine(b, "place", fmt.Sprintf("%d %d", d.GetLongitudeE6(), d.GetLatitudeE6()))
	b = appendLine(b, "site", d.GetSite())
	b = appendLine(b, "power", d.GetPower())
	b = appendLine(b, "array", d.GetArray())
	b = appendLine(b, "administrator", d.GetAdministrator())
	b = appendLine(b, "zone", d.GetHazardZone())
	return appendLine(b, "room", strconv.FormatUint(d.GetRoomBytes(), 10))
}

// ProtectionStatement is what the authority whose centre has the network's CA signs for the first officer's half of a change of the rules:
//
//	dengbei/protection/v1
//	network <name of the log>
//	id <hex>
//	officer <account>
//	expires <milliseconds since 1970-01-01 UTC>
//	reason <text>
//	patience <seconds>
//	countersign-disposal <true or false>, if the change says so
//
// and for each class
//
//	class <name>
//	copies <copies> <remote ones> <km> <other city: true or false> <other hazard zone: true or false>
//	media <sets> <days>
//	apart <failure domain>, once for each
func ProtectionStatement(origin string, c *registrypb.PrepareProtection) []byte {
	b := protectionStatement(origin, c.GetId(), c.GetOfficer())
	b = appendLine(b, "expires", strconv.FormatInt(c.GetExpiresAtMillis(), 10))
	b = appendLine(b, "reason", c.GetReason())
	b = appendLine(b, "patience", strconv.FormatUint(c.GetProtection().GetPatienceSeconds(), 10))
	if p := c.GetProtection(); p != nil && p.CountersignDisposal != nil {
		b = appendLine(b, "countersign-disposal", strconv.FormatBool(p.GetCountersignDisposal()))
	}
	for _, k := range c.GetProtection().GetClasses() {
		b = appendLine(b, "class", k.GetName())
		b = appendLine(b, "copies", fmt.Sprintf("%d %d %d %t %t",
			k.GetCopies(), k.GetRemote(), k.GetDistanceKm(), k.GetOtherCity(), k.GetOtherZone()))
		b = appendLine(b, "media", fmt.Sprintf("%d %d", k.GetMedia(), k.GetMediaDays()))
		for _, d := range k.GetApart() {
			b = appendLine(b, "apart", d)
		}
	}
	return b
}

// ProtectionDecisionStatement is what it signs for the second officer's half: the first four lines, with his own account.
func ProtectionDecisionStatement(origin string, c *registrypb.DecideProtection) []byte {
	return protectionStatement(origin, c.GetId(), c.GetOfficer())
}

func protectionStatement(origin string, id []byte, officer string) []byte {
	b := appendLine([]byte("dengbei/protection/v1\n"), "network", origin)
	return appendLine(appendLine(b, "id", hex.EncodeToString(id)), "officer", officer)
}

// KeyStatement is what a centre signs, with each of the keys that it has and each that it will have from then on:
//
//	dengbei/keys/v1
//	network <name of the log>
//	centre <server ID>
//	cosigner <new verifier key>
//	authority <new verifier key>
//	receipt <new public key, hex>
func KeyStatement(origin string, c *registrypb.RotateKeys) []byte {
	b := appendLine([]byte("dengbei/keys/v1\n"), "network", origin)
	b = appendLine(b, "centre", ServerID(c.GetCode(), c.GetSerial()))
	b = appendLine(b, "cosigner", c.GetCosignerVkey())
	b = appendLine(b, "authority", c.GetAuthorityVkey())
	return appendLine(b, "receipt", hex.EncodeToString(c.GetReceiptKey()))
}

// LogKeyStatement is what the log's next key signs, to show that somebody has it:
//
//	dengbei/log-key/v1
//	network <name of the log>
//	key <verifier key>
func LogKeyStatement(origin, vkey string) []byte {
	return appendLine(appendLine([]byte("dengbei/log-key/v1\n"), "network", origin), "key", vkey)
}

// HeldKeyStatement is what the authority of a voter signs once that has the log's next key:
//
//	dengbei/held-key/v1
//	network <name of the log>
//	centre <server ID>
//	key <verifier key>
func HeldKeyStatement(origin, serverID, vkey string) []byte {
	b := appendLine([]byte("dengbei/held-key/v1\n"), "network", origin)
	return appendLine(appendLine(b, "centre", serverID), "key", vkey)
}

// AppraisalStatement is what an authority signs when its second officer approves an appraisal:
//
//	dengbei/appraisal/v1
//	network <name of the log>
//	appraisal <ID, hex>
//	report <digest of the hidden field, hex>
//	wait <milliseconds between the approval and the first release>
//	record <position> <end of its new term in milliseconds since 1970-01-01 UTC, -1 for none, 0 to destroy its content>, once for each
//	items <see docs/formats/statements.md>, once for each verdict on items
func AppraisalStatement(origin string, c *registrypb.Appraisal) []byte {
	b := appendLine([]byte("dengbei/appraisal/v1\n"), "network", origin)
	b = appendLine(b, "appraisal", hex.EncodeToString(c.GetId()))
	b = appendLine(b, "report", hex.EncodeToString(c.GetReport()))
	b = appendLine(b, "wait", strconv.FormatInt(c.GetWaitMillis(), 10))
	for _, x := range c.GetRecords() {
		b = appendLine(b, "record", fmt.Sprintf("%d %d", x.GetSeq(), x.GetKeepUntilMillis()))
	}
	for _, x := range c.GetItems() {
		b = appendLine(b, "items", appraisedItemsLine(x))
	}
	return b
}

// OrderStatement is what an authority signs when it orders files deleted:
//
//	dengbei/order/v1
//	network <name of the log>
//	appraisal <ID, hex>
//	repository <ID>
//	manifest <digest of the one that releases the files, hex>
//	rewritten <number of the manifest that brought the snapshots which take the place of others>
//	moved <snapshot> <the one that takes its place>, once for each
//
// An order with terms has version 2: see docs/formats/order.md.
func OrderStatement(origin string, c *registrypb.ReleaseRecords) []byte {
	if c.GetTerms() != nil {
		return orderStatementV2(origin, c)
	}
	b := appendLine([]byte("dengbei/order/v1\n"), "network", origin)
	b = appendLine(b, "appraisal", hex.EncodeToString(c.GetId()))
	b = appendLine(b, "repository", c.GetManifest().GetRepository())
	b = appendLine(b, "manifest", hex.EncodeToString(c.GetManifest().GetDigest()))
	b = appendLine(b, "rewritten", strconv.FormatUint(c.GetRewritten(), 10))
	for _, x := range c.GetMoved() {
		b = appendLine(b, "moved", x.GetFrom()+" "+x.GetTo())
	}
	return b
}

// DoubtStatement is what an owner signs (Ed25519, receipt key) about a copy that has failed its audits, or passes them again:
//
//	dengbei/doubt/v1
//	network <name of the log>
//	repository <ID>
//	holder <server ID>
//	lifted <true or false>
//	at <milliseconds since 1970-01-01 UTC, the owner's clock>
func DoubtStatement(origin string, d *registrypb.Doubt) []byte {
	return Lines("dengbei/doubt/v1", [2]string{"network", origin}, [2]string{"repository", d.GetRepository()},
		[2]string{"holder", ServerID(d.GetHolder(), d.GetHolderSerial())}, [2]string{"lifted", strconv.FormatBool(d.GetLifted())},
		[2]string{"at", strconv.FormatInt(d.GetAtMillis(), 10)})
}

// DeletionStatement is what a centre signs (Ed25519, receipt key) once it has deleted what an order released:
//
//	dengbei/deletion/v1
//	repository <ID>
//	order <number of the manifest that released the files>
//	holder <server ID>
//	files <count>
//	bytes <count>
//	deleted <milliseconds since 1970-01-01 UTC, the holder's clock>
//	copy whole, only if it gives up a surplus copy
//	locked <milliseconds, or 0>, only if object lock defers the deletion
//	unlisted <repository> <packs>, or volume <repository> <name>, once for each of its remains
func DeletionStatement(c *registrypb.Deletion) []byte {
	b := appendLine([]byte("dengbei/deletion/v1\n"), "repository", c.GetRepository())
	b = appendLine(b, "order", strconv.FormatUint(c.GetManifestSequence(), 10))
	b = appendLine(b, "holder", ServerID(c.GetHolder(), c.GetHolderSerial()))
	b = appendLine(b, "files", strconv.FormatUint(c.GetFiles(), 10))
	b = appendLine(b, "bytes", strconv.FormatUint(c.GetSizeBytes(), 10))
	b = appendLine(b, "deleted", strconv.FormatInt(c.GetDeletedAtMillis(), 10))
	if c.GetWholeCopy() {
		b = appendLine(b, "copy", "whole")
	}
	if c.GetLocked() {
		b = appendLine(b, "locked", strconv.FormatInt(c.GetLockedUntilMillis(), 10))
	}
	b = appendRemains(b, c.GetRemains())
	return b
}

// Lines returns a statement as this package makes them: a header, and a line for each name and value.
func Lines(header string, lines ...[2]string) []byte {
	b := []byte(header + "\n")
	for _, l := range lines {
		b = appendLine(b, l[0], l[1])
	}
	return b
}

func appendLine(b []byte, name, value string) []byte {
	const digits = "0123456789ABCDEF"
	b = append(b, name...)
	b = append(b, ' ')
	for i := range len(value) {
		if c := value[i]; c < 0x20 || c == 0x7f || c == '%' {
			b = append(b, '%', digits[c>>4], digits[c&15])
		} else {
			b = append(b, c)
		}
	}
	return append(b, '\n')
}

// submissionField is the submission as a certificate names it: ID in hex, "/" and the record's ordinal.
func submissionField(submission []byte, ordinal uint32) string {
	return string(strconv.AppendUint(append(hex.AppendEncode(make([]byte, 0, 80), submission), '/'), uint64(ordinal), 10))
}
