package certificate

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

const itemProofFormat = "dengbei/item-proof/v1"

// MaxItemProofSize bounds the proof of an item in bytes.
const MaxItemProofSize = len(itemProofFormat) + 1 + item.MaxLineBytes + tlog.MaxProofSize

// ItemProof is the content of the proof of one item. It shows that item, and of the record's other items only how many there are.
type ItemProof struct {
	Line []byte    // of the item in its record's list
	Path item.Path // from that line to the list's root

	Number       string // of the record
	Position     uint64 // of the record's leaf in the log
	RegisteredAt string // registry time of the record
	ListedAt     string // registry time of the list's root
	Signature    string // the authority's, over [tlog.ItemStatement]

	Index      uint64      // position of the root's leaf in the log
	Hashes     []tlog.Hash // its inclusion proof
	Checkpoint []byte      // countersigned note
	Times      []TimeStamp // see [Certificate]

	Correction *CorrectionProof // nil for an item as it was registered
	Inherited  *InheritedProof  // nil unless other versions of the item change its description
}

// VerifiedItem is what the proof of an item proved under a policy.
type VerifiedItem struct {
	ID       item.ID
	Item     *item.Item // as it was registered
	ListedAt time.Time  // when the list was registered; for a record that is older than item lists, long after the record
	Seq      uint64     // position of the list's root in the log

	// Record has the record's number, time, authority and position, and the checkpoint and time-stamps of this proof. It has no fields.
	Record *Verified

	Correction *VerifiedCorrection // nil if the proof shows none

	Inherited        *VerifiedInheritance // nil if the proof shows none; else it is the newest description
	InheritedRetired bool                 // it had one that does not count: see [VerifiedItem.DropRetired]
}

// IsItemProof reports whether a file is meant to be the proof of an item.
func IsItemProof(raw []byte) bool {
	return bytes.HasPrefix(raw, []byte(itemProofFormat+"\n")) || isCorrectedProof(raw) || isInheritedProof(raw)
}

// Encode returns the proof file. It returns only what [VerifyItem] accepts under policy.
func (p *ItemProof) Encode(policy *tlog.Policy) ([]byte, error) {
	return NewItemEncoder(policy).Encode(p)
}

// ItemEncoder encodes the proofs of many items of a list, and verifies only once what they share. It is not safe for concurrent use.
type ItemEncoder struct{ verifier itemVerifier }

// NewItemEncoder returns one for proofs that must hold under policy.
func NewItemEncoder(policy *tlog.Policy) *ItemEncoder {
	return &ItemEncoder{itemVerifier{policy: policy}}
}

// Encode is [ItemProof.Encode].
func (e *ItemEncoder) Encode(p *ItemProof) ([]byte, error) {
	raw := p.encode()
	if _, err := e.verifier.verify(raw); err != nil {
		return nil, fmt.Errorf("build the proof of an item: %w", err)
	}
	return raw, nil
}

// VerifyItem checks the proof of an item against a policy: its form, the checkpoint's signatures, that the item is in a list whose root is in the
// log, the authority's signature over that root, and the time-stamps. If any of it fails the error is a [*RefusedError]. It needs no network and
// no clock.
func VerifyItem(raw []byte, policy *tlog.Policy) (*VerifiedItem, error) {
	return (&itemVerifier{policy: policy}).verify(raw)
}

// itemVerifier remembers the last list that it has verified.
type itemVerifier struct {
	policy *tlog.Policy
	last   *verifiedList
}

// verifiedList is what all proofs of a list's items prove alike.
type verifiedList struct {
	shared     []byte // see [ItemProof.shared]
	checkpoint tlog.Checkpoint
	record     Verified
}

func (x *itemVerifier) verify(raw []byte) (*VerifiedItem, error) {
	p, err := parseItemProof(raw)
	if err != nil {
		return nil, refuse(RuleForm, fmt.Errorf("proof of an item: %w", err))
	}
	it, err1 := item.Parse(p.Line)
	registeredAt, err2 := parseTime(p.RegisteredAt)
	listedAt, err3 := parseTime(p.ListedAt)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, refuse(RuleForm, err)
	}

	list, err := x.verifyListed(p)
	if err != nil {
		return nil, err
	}
	record := list.record
	record.RegisteredAt, record.raw = registeredAt, raw

	v := &VerifiedItem{ID: item.ID{Record: p.Number, Ordinal: p.Path.Ordinal}, Item: it, ListedAt: listedAt, Seq: p.Index, Record: &record}
	if p.Correction != nil {
		if v.Correction, err = p.verifyCorrection(it, list.checkpoint, x.policy); err != nil {
			return nil, err
		}
	}
	if p.Inherited != nil {
		if v.Inherited, err = p.verifyInherited(it, list.checkpoint, x.policy); err != nil {
			return nil, err
		}
		v.DropRetired(x.policy)
	}
	return v, nil
}

// verifyListed checks that the item is in its list, and that the list is in the log, signed and time-stamped.
func (x *itemVerifier) verifyListed(p *ItemProof) (*verifiedList, error) {
	shared := p.shared()
	if x.last != nil && bytes.Equal(x.last.shared, shared) {
		_, err := p.listRoot()
		return x.last, err
	}

	signed, err := x.policy.Open(p.Checkpoint)
	if err != nil {
		return nil, refuse(RulePolicy, err)
	}
	root, err := p.listRoot()
	if err != nil {
		return nil, err
	}

	origin := signed.Checkpoint.Origin
	statement := tlog.ItemStatement(origin, p.Number, p.Position, root)
	leaf := tlog.ItemsLeaf(statement, p.Signature, p.RegisteredAt, p.ListedAt)
	if err := (tlog.ProofFile{Index: p.Index, Hashes: p.Hashes}).CheckInclusion(signed.Checkpoint, leaf); err != nil {
		return nil, refuse(RuleInclusion, err)
	}

	record := Verified{
		Origin: origin, Number: p.Number, Authority: authorityOf(p.Number), Seq: p.Position,
		TreeSize: signed.Checkpoint.Size, Root: signed.Checkpoint.Root, Cosigned: cosignedBy(signed), PayloadBytes: -1, PayloadFiles: -1,
	}
	for _, key := range x.policy.AuthorityKeys(record.Authority, p.Index) {
		if key.Verify(p.Index, statement, p.Signature) != nil {
			continue
		}
		if record.AuthorityKey = key.VKey; key.Both(p.Index) {
			record.SM2Key = key.SM2
		}
	}
	if record.AuthorityKey == "" {
		return nil, refuse(RuleStatement, fmt.Errorf("no key of authority %s in the policy signed the item list: %w", record.Authority, tlog.ErrSignature))
	}

	stamped := Certificate{Checkpoint: p.Checkpoint, Times: p.Times}
	if record.Times, err = stamped.checkTimes(origin, x.policy); err != nil {
		return nil, refuse(RuleTime, err)
	}

	x.last = &verifiedList{shared, signed.Checkpoint, record}
	return x.last, nil
}

// listRoot checks the path from the item's line, and returns the root that it leads to.
func (p *ItemProof) listRoot() ([32]byte, error) {
	root, err := p.Path.Root(p.Line)
	if err != nil {
		return root, refuse(RuleInclusion, err)
	}
	return root, nil
}

// shared encodes a proof without what is its item's own. The list's count and hash stay, and they determine its root.
func (p *ItemProof) shared() []byte {
	rest := *p
	rest.Line, rest.Correction, rest.Inherited = nil, nil, nil
	rest.Path = item.Path{Count: p.Path.Count, Hash: p.Path.Hash}
	return rest.encode()
}

// authorityOf returns the code that a registration number begins with.
func authorityOf(number string) string {
	code, _, _ := strings.Cut(number, "-")
	return code
}

// itemProofJSON mirrors what encode writes.
type itemProofJSON struct {
	Number       string     `json:"number"`
	Position     uint64     `json:"position"`
	RegisteredAt string     `json:"registered_at"`
	ListedAt     string     `json:"listed_at"`
	Ordinal      int        `json:"ordinal"`
	Count        int        `json:"count"`
	Hash         []byte     `json:"hash"`
	Path         [][]byte   `json:"path"`
	Signature    string     `json:"signature"`
	Times        []timeJSON `json:"times"`
}

func (p *ItemProof) encode() []byte {
	b := appendQuoted([]byte(`{"number":`), p.Number)
	b = strconv.AppendUint(append(b, `,"position":`...), p.Position, 10)
	b = appendQuoted(append(b, `,"registered_at":`...), p.RegisteredAt)
	b = appendQuoted(append(b, `,"listed_at":`...), p.ListedAt)
	b = strconv.AppendInt(append(b, `,"ordinal":`...), int64(p.Path.Ordinal), 10)
	b = strconv.AppendInt(append(b, `,"count":`...), int64(p.Path.Count), 10)
	b = appendQuoted(append(b, `,"hash":`...), base64.StdEncoding.EncodeToString(p.Path.Hash[:]))
	b = append(b, `,"path":[`...)
	for i, h := range p.Path.Hashes {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendQuoted(b, base64.StdEncoding.EncodeToString(h[:]))
	}
	b = appendQuoted(append(b, `],"signature":`...), p.Signature)
	extra := append(appendTimes(b, p.Times), '}')
	proof := tlog.FormatProof(tlog.ProofFile{Extra: extra, Index: p.Index, Hashes: p.Hashes, Checkpoint: p.Checkpoint})
	return slices.Concat(p.Inherited.encode(), p.Correction.encode(), bytes.Join([][]byte{[]byte(itemProofFormat), p.Line, proof}, []byte("\n")))
}

// parseItemProof reads a proof and refuses every spelling but the one that encode writes.
func parseItemProof(raw []byte) (*ItemProof, error) {
	inherited, own, err := cutInherited(raw)
	if err != nil {
		return nil, err
	}
	correction, registered, err := cutCorrection(own)
	if err != nil {
		return nil, err
	}

	parts := bytes.SplitN(registered, []byte("\n"), 3)
	if len(raw) > MaxItemProofSize || !IsItemProof(raw) || len(parts) != 3 {
		return nil, fmt.Errorf("want the line %s, the item and its proof, in at most %d bytes: %w", itemProofFormat, MaxItemProofSize, tlog.ErrMalformed)
	}
	file, err := tlog.ParseProof(parts[2])
	if err != nil {
		return nil, err
	}
	var x itemProofJSON
	if err := decodeJSON(file.Extra, &x); err != nil {
		return nil, err
	}
	if !hasForm(tlog.FieldNumber, x.Number) || !tlog.ValidSignature(x.Signature) {
		return nil, fmt.Errorf("number %.60q or its signature: %w", x.Number, tlog.ErrMalformed)
	}
	p := &ItemProof{
		Line: parts[1], Path: item.Path{Ordinal: x.Ordinal, Count: x.Count, Hashes: make([]tlog.Hash, len(x.Path))},
		Number: x.Number, Position: x.Position, RegisteredAt: x.RegisteredAt, ListedAt: x.ListedAt, Signature: x.Signature,
		Index: file.Index, Hashes: file.Hashes, Checkpoint: file.Checkpoint, Correction: correction, Inherited: inherited,
	}
	copy(p.Path.Hash[:], x.Hash) // one of another length is written differently below
	for i, h := range x.Path {
		copy(p.Path.Hashes[i][:], h)
	}
	for _, t := range x.Times {
		s, err := t.timeStamp()
		if err != nil {
			return nil, err
		}
		p.Times = append(p.Times, s)
	}
	if !bytes.Equal(p.encode(), raw) {
		return nil, fmt.Errorf("not in its only spelling; it was changed, get it again: %w", tlog.ErrMalformed)
	}
	return p, nil
}

// ItemOf returns the item that a proof claims to be about. It verifies nothing.
func ItemOf(raw []byte) (item.ID, bool) {
	p, err := parseItemProof(raw)
	if err != nil {
		return item.ID{}, false
	}
	return item.ID{Record: p.Number, Ordinal: p.Path.Ordinal}, true
}

// ItemPosition returns the position in the log that a proof claims for its list, which says what policy it was made under; 0 if it is no proof.
func ItemPosition(raw []byte) uint64 {
	p, err := parseItemProof(raw)
	if err != nil {
		return 0
	}
	if _, checkpoint, err := tlog.NoteText(p.Checkpoint); err == nil && p.Inherited != nil { // its key may be newer than its list
		return max(checkpoint.Size, 1) - 1
	}
	if p.Correction != nil {
		return max(p.Index, p.Correction.Index)
	}
	return p.Index
}
