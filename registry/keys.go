package registry

import (
	"encoding/binary"
	"fmt"
)

// Keys of the state: one byte of kind, then the fields. Numbers are big-endian, codes six digits; a text that is not
// the key's end is followed by a zero byte, which no text holds (see validID). The bytes are durable: add, never
// change or reuse.
const (
	keyMeta       = 'A' // one value: meta
	keyNetwork    = 'B' // one value: Network
	keyInvitation = 'C' // token hash → Invitation
	keyMember     = 'D' // code, serial → Member
	keyPlace      = 'E' // code → serial of the newest member and whether it is active
	keyRegistrant = 'F' // ID → Registrant
	keyAgreement  = 'G' // ID → Agreement
	keyParties    = 'H' // owner, holder → IDs of their agreements
	keyRepository = 'I' // ID → Repository
	keyHead       = 'J' // repository → sequence and digest of its newest manifest
	keyManifest   = 'K' // repository, 0, sequence → Manifest
	keyDocument   = 'L' // manifest digest → sequence, repository
	keyReceipt    = 'M' // repository, 0, holder → its newest Receipt
	keyHistory    = 'N' // repository, 0, holder, manifest sequence → Receipt
	keyCheckpoint = 'O' // size → Checkpoint
	keyEscrow     = 'P' // code, number → Escrow; code, 0 → number of the newest
	keyCounter    = 'Q' // authority, year → last serial
	keyPublicKey  = 'R' // public key of a policy, Ed25519 or SM2 → code and purpose that it serves

	keyRecord     = 'a' // seq → Record without the statement's signature
	keyLeaf       = 'b' // seq → leaf
	keyNumber     = 'c' // authority, year, serial → seq
	keySubmission = 'd' // submission ID, authority → outcome
	keyStatement  = 'e' // seq → SignStatement, signing key
	keyUnsigned   = 'f' // authority, seq → nothing, until the statement is signed
	keyTile       = 'g' // level, n → full tile
	keyEdge       = 'h' // level, slot → index and hash
	keyPolicy     = 'k' // seq → PolicyNote
	keyAuthority  = 'l' // index → AuthorityKey
	keyNotices    = 'n' // one value: leaves that are no registrations
	keyEnded      = 'o' // seq of a notice → seq of the record that it ended

	keyUnit        = '0' // ID → Unit, the newest version
	keyUnitVersion = '1' // ID, 0, version → Unit
	keyCreditCode  = '2' // unified credit code → ID of the unit that has it
	keyReport      = '3' // year, registrant → seq of its annual report that is in force

	keyFondsName = 0x9b // authority, fonds number → NameFonds

	keyAssigned     = 0xe5 // place in the order of assignments → seq of the record
	keyLastAssigned = 0xe6 // one value: the last such place
	keyOrigin       = 0xe7 // keeper, 0, registrant of a record that was assigned to it → nothing

	keyImported = 0xe8 // authority, seq of a record that it has imported → nothing

	keyBrowserCode = 0x98 // ID of a unit → its BrowserCode, until that is used

	keySM2          = 'V'  // Ed25519 public key of an authority → SM2Key that stands beside it
	keyTimeline     = 'W'  // one value: log size of the newest checkpoint in the timeline, and its leaves
	keyTimelineHash = 'X'  // index as golang.org/x/mod/sumdb/tlog counts them → hash of the timeline
	keyStamped      = 'Y'  // size → position of that published checkpoint in the timeline
	keyTimestamp    = 'Z'  // leaves of the timeline that it covers → Timestamp
	keyTimestampEnd = 'U'  // the same → until when it is valid
	keyRenewal      = 0xee // until when a time-stamp is valid, leaves that it covers → nothing; from renewalLevel on

	keyClocks    = 0xfc // one value: Clocks
	keyClockNote = 0xfd // its last instant → ClockNote, except the newest

	keyDeclaration     = 0x80 // code → Declaration
	keyProtection      = 0x81 // one value: Protection in force
	keyProtectionOrder = 0x82 // one value: PrepareProtection, the newest
	keySilence         = 0x83 // code → Silence
	keyArrival         = 0x84 // repository, 0, holder by media → its newest PutArrival
	keyDoubt           = 0x86 // repository, 0, holder → the newest Doubt
	keyCopyReport      = 0xf8 // repository, 0, centre → the newest CopyReport

	keyRecordEvent     = 'v'  // seq, after_millis if it has one, time, ID → Event
	keyRepositoryEvent = 'w'  // repository, 0, after_millis if it has one, time, ID → Event
	keyDisposal        = '4'  // authority, ID of an appraisal → Disposal
	keyMoved           = '5'  // repository, 0, snapshot → number of the manifest that brought what took its place, and that
	keyRelease         = '6'  // repository, 0, number of the manifest → Release
	keyDeletion        = '7'  // repository, 0, number of the manifest, holder → Deletion
	keyCopyOrder       = 0xa8 // holder, repository → Release of a surplus copy, until the holder has answered

	keyRecordTally     = 0xe9 // seq, kind → Tally
	keyRepositoryTally = 0xea // repository, 0, manifest sequence, year, kind → Tally

	keyGuard         = 0xa9 // centre → Guard
	keyGuardDecision = 0xaa // centre, ID of an appraisal or block, scope → GuardStep that agrees; without a scope, that refuses
	keyUndo          = 0xab // centre, time, number → Undo
	keyUndoCount     = 0xac // one value: the next such number
	keyFormerProfile = 0xad // centre, day since 1970 → the first Profile that was replaced on it

	keyLostFile      = 0xf0 // repository, 0, name → LostFile
	keyLostRecord    = 0xf1 // seq of a record → nothing, while it is lost
	keyGivenUpHolder = 0xf2 // owner, holder → the newest GiveUp that names it

	keyImportReport = 0xfb // centre, ID of an import → ImportReport

	keyExclusion      = 0xf3 // authority, ID → Exclusion
	keyExcludedDigest = 0xf4 // authority, digest, reason, ID of an exclusion that has it → nothing
	keyExclusionKey   = 0xf5 // authority, name of a key that its exclusions use → nothing

	keyPurge             = 0xb8 // seq of a record → Purge
	keyPurgeConfirmation = 0xb9 // seq of a record, code, serial → ConfirmPurge
	keyKeptWork          = 0xba // seq of a record, ordinal → KeptWork
	keyAwaitsWork        = 0xbb // seq of a record → nothing, until FinishWork
	keyRemainsSearch     = 0xbe // repository, 0, manifest sequence of an order, kind, number → RemainsSearch

	keyWaiting      = 'y' // authority, ID of a verification → nothing, until it is answered
	keyVerification = 'z' // authority, ID → Verification

	keyDrill = '8' // centre, ID → Drill
	keyPlan  = '9' // centre → Plan

	keyStep = 0x85 // centre, ID of a matter, number → Step

	keyItemRoot    = 0x87 // seq → ItemRoot whose leaf stands there
	keyItemRootOf  = 0x88 // seq of a record → seq of its newest ItemRoot
	keyCorrections = 0x89 // seq → Corrections whose leaf stands there

	keyTextBackup = 0xf6 // seq of a record, digest of a manifest with its recognised text → nothing
	keyTextAfter  = 0xf7 // digest of such a manifest → sequence of the last one before it that is of another kind

	keySeries  = 0xb0 // unit, 0, name → Series
	keyVersion = 0xb1 // unit, 0, name, 0, version → seq

	keyTransfer     = 0xc8 // authority, inverted ID → Transfer
	keyTransferOpen = 0xc9 // the same → nothing, until it is complete or withdrawn

	keyDivisions = 0x90 // one value: DivisionState
	keyRegion    = 0x91 // code of a superior → Region

	keyProfile = 0xda // code, serial → Profile
	keyRefund  = 0xdb // centre, ID of a request, ID of a restore → RefundRestore

	keyChain = 0xdc // authority, SHA-256 of the certificates → AuthorityChain

	keyLogbook     = '{' // code, serial → newest LogbookHead
	keyLogbookDay  = '|' // code, serial, seq → LogbookHead whose leaf stands there
	keyLogbookLeaf = '}' // seq → key of that LogbookHead

	keyLogbookRound     = 0xeb // one value: when heads last entered the public log together
	keyLogbookPublished = 0xec // code, serial → number of the last head that did

	keyUse        = 'u' // centre, ID → Use
	keyUseWaiting = 'q' // centre, ID of a request for use → nothing, until it is decided on
	keyRestore    = 'r' // centre, ID → Restore
)

func key(kind byte, parts ...any) []byte {
	b := append(make([]byte, 0, 48), kind)
	for _, p := range parts {
		switch p := p.(type) {
		case string:
			b = append(b, p...)
		case []byte:
			b = append(b, p...)
		case uint64:
			b = binary.BigEndian.AppendUint64(b, p)
		case uint16:
			b = binary.BigEndian.AppendUint16(b, p)
		case byte:
			b = append(b, p)
		default:
			panic(fmt.Sprintf("registry: no key encoding for %T", p))
		}
	}
	return b
}

// seqKey is key(kind, seq) for the hot path.
func seqKey(kind byte, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 9), kind), seq)
}

func numberKey(n Number) []byte {
	return key(keyNumber, n.Authority, uint16(n.Year), n.Serial)
}

// decodeCount returns what a counter of the state says; nothing stands for 0.
func decodeCount(b []byte) uint64 {
	if len(b) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

// prefixEnd returns the first key after all that begin with prefix.
func prefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i]++; end[i] != 0 {
			return end[:i+1]
		}
	}
	return nil
}

// meta is the state's head: it is written with every batch.
type meta struct {
	applied    uint64 // index of the last Raft entry
	now        int64  // registry time in milliseconds
	size       uint64 // leaves in the log
	serial     uint64 // last enrolment serial
	checkpoint uint64 // size of the last published checkpoint
	chain      [32]byte
}

const (
	stateFormat = 1
	metaSize    = 1 + 5*8 + 32
)

func (m meta) encode() []byte {
	b := append(make([]byte, 0, metaSize), stateFormat)
	for _, v := range []uint64{m.applied, uint64(m.now), m.size, m.serial, m.checkpoint} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return append(b, m.chain[:]...)
}

func decodeMeta(b []byte) (meta, error) {
	if len(b) > 0 && b[0] > stateFormat {
		return meta{}, fmt.Errorf("state of format %d, this build reads %d, upgrade it: %w", b[0], stateFormat, ErrCorrupt)
	}
	if len(b) != metaSize || b[0] != stateFormat {
		return meta{}, fmt.Errorf("head of the state has %d bytes: %w", len(b), ErrCorrupt)
	}
	word := func(i int) uint64 { return binary.BigEndian.Uint64(b[1+8*i:]) }
	return meta{word(0), int64(word(1)), word(2), word(3), word(4), [32]byte(b[41:])}, nil
}
