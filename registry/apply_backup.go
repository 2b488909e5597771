package registry

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

func (t *tx) putRegistrant(c *registrypb.PutRegistrant) Result {
	r := c.GetRegistrant()
	code, short, _ := strings.Cut(r.GetId(), "/")
	if !validID(r.GetId()) || !validCode(code) || short == "" || !validCode(r.GetAuthority()) ||
		r.GetName() == "" || len(r.GetPublicKey()) != keyBytes {
		return refuse(RejectMalformed, "registrant %q of %q", r.GetId(), r.GetAuthority())
	}
	known, ok := load(t, key(keyRegistrant, r.GetId()), &registrypb.Registrant{})
	r.Succeeds = join(known.GetSucceeds(), r.GetSucceeds())
	r.Browsers = known.GetBrowsers()
	if ok && proto.Equal(known, r) {
		return Result{Existing: true}
	}
	if ok && !c.GetReplace() && (!bytes.Equal(known.GetPublicKey(), r.GetPublicKey()) || !bytes.Equal(known.GetCredentialSha256(), r.GetCredentialSha256())) {
		return refuse(RejectRegistrantExists, "registrant %s", r.GetId())
	}
	if len(known.GetPublicKey()) > 0 && (!bytes.Equal(known.GetPublicKey(), r.GetPublicKey()) || !bytes.Equal(known.GetCredentialSha256(), r.GetCredentialSha256())) {
		r.Browsers = nil // the old key may have been stolen, and used to enrol browsers
		t.dropBrowserCode(r.GetId())
	}
	t.store(key(keyRegistrant, r.GetId()), r)
	return Result{}
}

// join returns a with what only b has behind it.
func join(a, b []string) []string {
	out := slices.Clone(a)
	for _, s := range b {
		if !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	return out
}

func (t *tx) putRepository(c *registrypb.PutRepository) Result {
	r := c.GetRepository()
	if !validID(r.GetId()) || !wellNamed(r) || !validCode(r.GetOwner()) || !validID(r.GetClass()) {
		return refuse(RejectMalformed, "repository %q", r.GetId())
	}
	if known, ok := load(t, key(keyRepository, r.GetId()), &registrypb.Repository{}); ok {
		if proto.Equal(known, r) {
			return Result{Existing: true}
		}
		return refuse(RejectRepositoryExists, "repository %s", r.GetId())
	}
	if _, ok := t.member(r.GetOwner()); !ok {
		return refuse(RejectNotMember, "repository %s: centre %s", r.GetId(), r.GetOwner())
	}
	t.store(key(keyRepository, r.GetId()), r)
	return Result{}
}

func validManifest(m *registrypb.Manifest) bool {
	return validHex(m.GetSnapshot(), 64) && validSummary(m)
}

// validSummary is validManifest for one that need not bring a snapshot. None says by itself that it is an order to delete.
func validSummary(m *registrypb.Manifest) bool {
	return len(m.GetDigest()) == sha256.Size && len(m.GetSetRoot()) == sha256.Size && len(m.GetDisposal()) == 0 &&
		(len(m.GetParent()) == 0 || len(m.GetParent()) == sha256.Size)
}

// manifest finds the manifest of a submission, or checks that it can follow. Sequence is 0 for one that is not stored.
func (t *tx) manifest(r *registrypb.Repository, m *registrypb.Manifest) (*registrypb.Manifest, Result) {
	if at, ok := t.cached(key(keyDocument, m.GetDigest()), t.seek); ok {
		if string(at[8:]) == r.GetId() {
			known, ok := load(t, manifestKey(r.GetId(), binary.BigEndian.Uint64(at)), &registrypb.Manifest{})
			given := m.GetSequence()
			m.Sequence = known.GetSequence()
			same := ok && proto.Equal(known, m)
			m.Sequence = given
			if same {
				return known, Result{}
			}
		}
		return nil, refuse(RejectManifestExists, "manifest %x of %s", m.GetDigest(), r.GetId())
	}
	head, _ := t.value(key(keyHead, r.GetId()))
	sequence, digest := decodeHead(head)
	if !bytes.Equal(m.GetParent(), digest) {
		return nil, refuse(RejectStaleManifest, "repository %s: newest is %d %s, parent given is %q",
			r.GetId(), sequence, hex.EncodeToString(digest), hex.EncodeToString(m.GetParent()))
	}
	return m, Result{}
}

// addManifest makes m the newest of its repository and returns its sequence.
func (t *tx) addManifest(m *registrypb.Manifest) uint64 {
	head, _ := t.value(key(keyHead, m.GetRepository()))
	sequence, _ := decodeHead(head)
	sequence++
	m = proto.CloneOf(m)
	m.Sequence = sequence
	t.store(manifestKey(m.GetRepository(), sequence), m)
	t.noteUndo(&registrypb.Undo{Repository: m.GetRepository(), ManifestSequence: sequence})
	at := binary.BigEndian.AppendUint64(nil, sequence)
	t.setValue(key(keyDocument, m.GetDigest()), append(bytes.Clone(at), m.GetRepository()...))
	t.setValue(key(keyHead, m.GetRepository()), append(bytes.Clone(at), m.GetDigest()...))
	return sequence
}

func manifestKey(repository string, sequence uint64) []byte {
	return key(keyManifest, repository, byte(0), sequence)
}

func decodeHead(b []byte) (sequence uint64, digest []byte) {
	if len(b) < 8 {
		return 0, nil
	}
	return binary.BigEndian.Uint64(b), b[8:]
}

func (t *tx) putReceipt(c *registrypb.PutReceipt) Result {
	r := c.GetReceipt()
	if !validID(r.GetRepository()) || len(r.GetManifest()) != sha256.Size || !validMillis(r.GetVerifiedAtMillis()) {
		return refuse(RejectMalformed, "receipt of %q for %q", r.GetHolder(), r.GetRepository())
	}
	repository, ok := load(t, key(keyRepository, r.GetRepository()), &registrypb.Repository{})
	if !ok {
		return refuse(RejectUnknownRepository, "receipt for %s", r.GetRepository())
	}
	holder, ok := t.member(r.GetHolder())
	if !ok || holder.GetSerial() != r.GetHolderSerial() {
		return refuse(RejectNotMember, "receipt of %q", ServerID(r.GetHolder(), r.GetHolderSerial()))
	}
	if !t.covered(r.GetHolder(), repository) {
		return refuse(RejectNoAgreement, "receipt of %s for %s", r.GetHolder(), r.GetRepository())
	}
	sequence := r.GetManifestSequence()
	if !t.describes(r) {
		return refuse(RejectUnknownManifest, "receipt of %s for manifest %x of %s", r.GetHolder(), r.GetManifest(), r.GetRepository())
	}
	newest := key(keyReceipt, r.GetRepository(), byte(0), r.GetHolder())
	known, ok := load(t, newest, &registrypb.Receipt{})
	r = proto.CloneOf(r)
	if ok {
		r.RegisteredAtMillis = known.GetRegisteredAtMillis()
		if proto.Equal(known, r) {
			return Result{Existing: true, Sequence: sequence}
		}
	}
	if !ed25519.Verify(holder.GetReceiptKey(), ReceiptStatement(r), r.GetSignature()) { // people give copies up because there are others
		return refuse(RejectSignature, "receipt of %s for %s", r.GetHolder(), r.GetRepository())
	}
	r.RegisteredAtMillis = t.meta.now
	t.set(key(keyHistory, r.GetRepository(), byte(0), r.GetHolder(), sequence), marshal(r))
	if !ok || known.GetHolderSerial() != r.GetHolderSerial() || known.GetManifestSequence() <= sequence {
		t.store(newest, r)
	}
	return Result{Sequence: sequence}
}

// describes reports whether a receipt is for a backup as that is registered.
func (t *tx) describes(r *registrypb.Receipt) bool {
	at, _ := t.value(key(keyDocument, r.GetManifest()))
	sequence, id := decodeHead(at)
	m, ok := load(t, manifestKey(r.GetRepository(), sequence), &registrypb.Manifest{})
	return ok && string(id) == r.GetRepository() && sequence == r.GetManifestSequence() &&
		bytes.Equal(m.GetSetRoot(), r.GetSetRoot()) && m.GetFiles() == r.GetFiles() && m.GetSizeBytes() == r.GetSizeBytes()
}
