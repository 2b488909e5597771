package tlog

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"dengbei/chunkstore/digest"
)

// LeafKind says what a leaf is about. The numbers are part of the log: add, never change or reuse.
type LeafKind uint8

// The kinds of leaves.
const (
	LeafRegistration LeafKind = 1
	LeafCancellation LeafKind = 2 // a notice: the record is cancelled
	LeafSupersession LeafKind = 3 // a notice: another record took its place
	LeafPolicy       LeafKind = 4 // the keys by which the network is believed; see [Policy.Leaf]
	LeafDestruction  LeafKind = 5 // a notice: the record's content was destroyed by order
	LeafItems        LeafKind = 6 // the root of a record's item list; see [ItemsLeaf]

	LeafLogbook LeafKind = 120 // how far a node's logbook got; see [LogbookLeaf]
)

// LeafSize is the length of every leaf in bytes.
const LeafSize = 37

const leafPrefix = "db1\n"

// Leaf returns the log entry that commits to something of the given kind: the prefix "db1\n", one byte of kind and the
// commitment. It says nothing about content.
func Leaf(kind LeafKind, commitment [32]byte) []byte {
	b := make([]byte, 0, LeafSize)
	b = append(b, leafPrefix...)
	b = append(b, byte(kind))
	return append(b, commitment[:]...)
}

// ParseLeaf is the inverse of [Leaf].
func ParseLeaf(b []byte) (LeafKind, [32]byte, error) {
	var c [32]byte
	if len(b) != LeafSize || string(b[:len(leafPrefix)]) != leafPrefix {
		return 0, c, fmt.Errorf("leaf of %d bytes: %w", len(b), ErrMalformed)
	}
	copy(c[:], b[len(leafPrefix)+1:])
	return LeafKind(b[len(leafPrefix)]), c, nil
}

// FieldID is the place of a field in a leaf's commitment. The numbers are part of the log: add at the end only.
type FieldID uint16

// The fields of a registration, in the order of the commitment. Open fields are salted from the open seed, which is
// known to every centre; hidden ones from the hidden seed, which is sealed to the owning centre and its superiors.
const (
	FieldOrigin         FieldID = 0  // open: name of the log
	FieldNumber         FieldID = 1  // open: registration number, assigned by Apply
	FieldRegisteredAt   FieldID = 2  // open: RFC 3339 with milliseconds in +08:00, assigned by Apply
	FieldAuthority      FieldID = 3  // open: code of the registering authority
	FieldSubmission     FieldID = 4  // open: submission ID, 64 hex digits, "/" and the record's ordinal from 0
	FieldReceivedAt     FieldID = 5  // open: RFC 3339 with milliseconds in +08:00, the centre's claim
	FieldClass          FieldID = 6  // open: protection class
	FieldDecision       FieldID = 7  // open: the authority's signature over its decision, base64
	FieldRegistrant     FieldID = 8  // hidden: registrant's ID and name, separated by a blank
	FieldTitle          FieldID = 9  // hidden: title (题名)
	FieldPayload        FieldID = 10 // hidden: "<bytes>.<files>", as BagIt's Payload-Oxum
	FieldManifestSHA256 FieldID = 11 // hidden: SHA-256 of the bag's manifest-sha256.txt, 64 hex digits
	FieldManifestSM3    FieldID = 12 // hidden: SM3 of the bag's manifest-sm3.txt, 64 hex digits
	FieldReport         FieldID = 13 // hidden: SHA-256 of the inspection report, 64 hex digits
	FieldMetadata       FieldID = 14 // hidden: SHA-256 of the canonical description of the record, 64 hex digits
)

// RegistrationFieldCount is how many fields a registration's commitment has.
const RegistrationFieldCount = 15

// Hidden reports whether field id of a registration is salted from the hidden seed.
func (id FieldID) Hidden() bool { return id >= FieldRegistrant }

var fieldNames = [RegistrationFieldCount]string{"origin", "number", "registered_at", "authority", "submission", "received_at", "class",
	"decision", "registrant", "title", "payload", "manifest_sha256", "manifest_sm3", "report", "metadata"}

// String returns the field's name in certificates ("manifest_sha256").
func (id FieldID) String() string {
	if int(id) < len(fieldNames) {
		return fieldNames[id]
	}
	return fmt.Sprintf("field-%d", uint16(id))
}

// FieldNames returns the names of all fields, in the order of the commitment.
func FieldNames() []string { return slices.Clone(fieldNames[:]) }

// FieldByName is the inverse of [FieldID.String].
func FieldByName(name string) (FieldID, bool) {
	i := slices.Index(fieldNames[:], name)
	return FieldID(i), i >= 0
}

// SeedSize is the length of a seed in bytes. A seed comes from a cryptographic source and salts one leaf only.
const SeedSize = 32

// SaltSize is the length of a field's salt in bytes.
const SaltSize = 16

// Salts fills salts with those of the fields from first on. The salt of a field is the first 16 bytes of HKDF-SHA256 (RFC 5869) of the seed
// without a salt, with info "dengbei/salt/v1" and the field's number as two big-endian bytes.
func Salts(salts [][SaltSize]byte, seed []byte, first FieldID) error {
	if len(seed) != SeedSize {
		return fmt.Errorf("seed of %d bytes, want %d: %w", len(seed), SeedSize, ErrMalformed)
	}
	var key [1][sha256.Size]byte
	macs(key[:], [sha256.Size]byte{}, seed) // RFC 5869: no salt is a hash's length of zeros
	for len(salts) > 0 {
		var sums [macsAtOnce][sha256.Size]byte
		n, infos := min(len(salts), macsAtOnce), make([]byte, 0, macsAtOnce*sha256.Size)
		for i := range n {
			infos = binary.BigEndian.AppendUint16(append(infos, "dengbei/salt/v1"...), uint16(first)+uint16(i))
			infos = append(infos, 1) // the first block of the expansion is all that is needed
		}
		macs(sums[:n], key[0], infos)
		for i := range n {
			salts[i] = [SaltSize]byte(sums[i][:])
		}
		salts, first = salts[n:], first+FieldID(n)
	}
	return nil
}

// macsAtOnce is how many messages macs takes: the open fields of a registration.
const macsAtOnce = int(FieldRegistrant)

// macs is HMAC-SHA256 (RFC 2104) of equally long messages of at most 32 bytes, which lie one behind the other. Every node makes nine for each
// record, and crypto/hmac spends more on its states than on hashing.
func macs(sums [][sha256.Size]byte, key [sha256.Size]byte, messages []byte) {
	var inner, outer [sha256.BlockSize]byte
	copy(inner[:], key[:])
	for i := 0; i < sha256.BlockSize; i += 8 {
		word := binary.LittleEndian.Uint64(inner[i:])
		binary.LittleEndian.PutUint64(inner[i:], word^0x3636363636363636)
		binary.LittleEndian.PutUint64(outer[i:], word^0x5c5c5c5c5c5c5c5c)
	}
	digest.SumEachBehind(sums, inner[:], messages)
	b := make([]byte, 0, macsAtOnce*sha256.Size)
	for i := range sums {
		b = append(b, sums[i][:]...)
	}
	digest.SumEachBehind(sums, outer[:], b)
}

// Salt is [Salts] for one field.
func Salt(seed []byte, id FieldID) ([SaltSize]byte, error) {
	var salt [1][SaltSize]byte
	err := Salts(salt[:], seed, id)
	return salt[0], err
}

// FieldDigest commits to one field: SHA-256 of "dengbei/field/v1", the number as two big-endian bytes, the salt, the
// value's length as four big-endian bytes, and the value.
func FieldDigest(id FieldID, salt [SaltSize]byte, value []byte) [32]byte {
	return sha256.Sum256(append(appendFieldHead(make([]byte, 0, fieldRoom), id, salt, len(value)), value...))
}

// fieldRoom keeps what is hashed of most fields on the stack.
const fieldRoom = 256

// appendFieldHead appends what [FieldDigest] hashes before a value of a length.
func appendFieldHead(b []byte, id FieldID, salt [SaltSize]byte, length int) []byte {
	b = binary.BigEndian.AppendUint16(append(b, "dengbei/field/v1"...), uint16(id))
	return binary.BigEndian.AppendUint32(append(b, salt[:]...), uint32(length))
}

// AppendFieldDigests appends the [FieldDigest] of each of a leaf's first fields, of which there are as many salts as values, in less time than one by one.
func AppendFieldDigests(digests [][32]byte, salts [][SaltSize]byte, values []string) [][32]byte {
	var room [2][fieldRoom]byte
	for i := 0; i < len(values); i += 2 {
		j := min(i+1, len(values)-1) // the last of an odd number goes with itself
		sums := digest.SumTwo(append(appendFieldHead(room[0][:0], FieldID(i), salts[i], len(values[i])), values[i]...),
			append(appendFieldHead(room[1][:0], FieldID(j), salts[j], len(values[j])), values[j]...))
		digests = append(digests, sums[:1+j-i]...)
	}
	return digests
}

// Commit returns the commitment over a leaf's field digests in field order, of which there is at least one: the RFC 6962
// Merkle tree hash whose entries are the digests.
func Commit(digests [][32]byte) [32]byte {
	const leaf, node = 0, 1 // RFC 6962, 2.1
	row := append(make([][32]byte, 0, RegistrationFieldCount), digests...)
	b := make([]byte, 0, RegistrationFieldCount*(1+sha256.Size))
	for i := range row {
		b = append(append(b, leaf), row[i][:]...)
	}
	digest.SumEach(row, b)
	// Pairing neighbours level by level and carrying an odd one up gives the tree of RFC 6962.
	for n := len(row); n > 1; n = (n + 1) / 2 {
		b = b[:0]
		for i := range n / 2 {
			b = append(append(append(b, node), row[2*i][:]...), row[2*i+1][:]...)
		}
		digest.SumEach(row[:n/2], b)
		if n%2 == 1 {
			row[n/2] = row[n-1]
		}
	}
	return row[0]
}
