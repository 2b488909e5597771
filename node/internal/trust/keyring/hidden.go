package keyring

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"filippo.io/age"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// ErrSealed is returned for a record whose digests this centre cannot open, so that nothing can be said of its files.
var ErrSealed = errors.New("cannot be compared with the certificate: its hidden fields are sealed to a key that is not here")

// BagDigestsOf returns what a record's certificate commits to; value gives its fields.
func BagDigestsOf(value func(tlog.FieldID) (string, bool)) (want intake.BagDigests, err error) {
	for _, m := range []struct {
		field tlog.FieldID
		alg   digest.Algorithm
		to    *digest.Digest
	}{{tlog.FieldManifestSHA256, digest.SHA256, &want.ManifestSHA256}, {tlog.FieldManifestSM3, digest.SM3, &want.ManifestSM3}} {
		v, ok := value(m.field)
		if !ok {
			return want, fmt.Errorf("%w: %s", ErrSealed, m.field)
		}
		if *m.to, err = digest.Parse(m.alg.String() + ":" + v); err != nil {
			return want, fmt.Errorf("%s of the certificate: %w", m.field, err)
		}
	}
	return want, nil
}

// BagDigests is BagDigestsOf for the hidden fields of a record.
func (h Hidden) BagDigests() (intake.BagDigests, error) {
	return BagDigestsOf(func(id tlog.FieldID) (string, bool) {
		v, ok := h.Fields[id.String()]
		return v, ok
	})
}

// NoticeDigest returns the digest of a hidden field of a notice.
func (h Hidden) NoticeDigest(id tlog.FieldID, value string) ([]byte, error) {
	salt, err := tlog.Salt(h.Seed, id)
	if err != nil {
		return nil, err
	}
	d := tlog.FieldDigest(id, salt, []byte(value))
	return d[:], nil
}

// Names of a cancellation's hidden fields, as [tlog.NoticeFields] has them.
const (
	HiddenReason     = "reason"
	HiddenPreparedBy = "prepared_by"
	HiddenDecidedBy  = "decided_by"
)

// HiddenOfficerName is the full name that the officer of a step had then, for its paper. Release 0.6 has sealed none.
const HiddenOfficerName = "officer_name"

// HiddenEnteredAt is when a block or hold began to count at its own centre, which without a quorum is long before its registration.
const HiddenEnteredAt = "entered_at"

// Millis returns a field that is a time, or 0 if it is not there.
func (h Hidden) Millis(name string) int64 {
	at, _ := strconv.ParseInt(h.Fields[name], 10, 64)
	return at
}

// EnteredAt returns [HiddenEnteredAt], unless that is missing or later than the registration.
func (h Hidden) EnteredAt(registeredAtMillis int64) int64 {
	if at := h.Millis(HiddenEnteredAt); at != 0 {
		return min(at, registeredAtMillis)
	}
	return registeredAtMillis
}

// SealHidden seals values to this centre and those above it.
func (k *Keys) SealHidden(state *registry.State, h Hidden) ([]byte, error) {
	return SealFor(state, h, k.code)
}

// SealFor seals values to some centres and those above them.
func SealFor(state *registry.State, h Hidden, codes ...string) ([]byte, error) {
	recipients, err := Readers(state, codes...)
	if err != nil {
		return nil, err
	}
	plain, err := h.Encode()
	if err != nil {
		return nil, err
	}
	return identity.Seal(plain, recipients...)
}

// Title returns a record's title and totals.
func (h Hidden) Title() (title string, files, sizeBytes uint64) {
	files, sizeBytes = h.Payload()
	return h.Fields[tlog.FieldTitle.String()], files, sizeBytes
}

// Payload returns a record's totals.
func (h Hidden) Payload() (files, sizeBytes uint64) {
	// What does not parse was refused by the certificate's form; here it only stays 0.
	_, _ = fmt.Sscanf(h.Fields[tlog.FieldPayload.String()], "%d.%d", &sizeBytes, &files)
	return files, sizeBytes
}

// SealedLabel is [intake.Record.Label] among a record's sealed values.
const SealedLabel = "label"

// Hidden is what is sealed to the owning centre and its superiors: the seed that salts a record's hidden fields,
// and the fields.
type Hidden struct {
	Seed   []byte            `json:"seed"`
	Fields map[string]string `json:"fields"` // by field name
}

// Encode returns the values as they are sealed.
func (h Hidden) Encode() ([]byte, error) {
	b, err := json.Marshal(h)
	if err != nil {
		return nil, fmt.Errorf("hidden fields: %w", err)
	}
	return b, nil
}

// HiddenFields lists the fields of a record that the public log hides, in field order.
func HiddenFields() []tlog.FieldID {
	var out []tlog.FieldID
	for id := tlog.FieldID(0); id < tlog.RegistrationFieldCount; id++ {
		if id.Hidden() {
			out = append(out, id)
		}
	}
	return out
}

// Digests returns the digests of the hidden fields in field order.
func (h Hidden) Digests() ([][]byte, error) {
	var out [][]byte
	for _, id := range HiddenFields() {
		salt, err := tlog.Salt(h.Seed, id)
		if err != nil {
			return nil, err
		}
		d := tlog.FieldDigest(id, salt, []byte(h.Fields[id.String()]))
		out = append(out, d[:])
	}
	return out, nil
}

// OpenHidden opens sealed fields; without keys nothing opens.
func (k *Keys) OpenHidden(sealed []byte) (Hidden, error) {
	var h Hidden
	if k == nil {
		return h, rpc.ErrDenied
	}
	b, err := k.Unseal(sealed)
	if err != nil {
		return h, err
	}
	if err := json.Unmarshal(b, &h); err != nil {
		return h, fmt.Errorf("sealed fields: %w", err)
	}
	return h, nil
}

// OpenRecord opens the hidden fields of a record and holds them to what its leaf commits to.
func (k *Keys) OpenRecord(r *registrypb.Record) (Hidden, error) {
	hidden, err := k.OpenHidden(r.GetContent().GetSealed())
	if err != nil {
		return hidden, message.New("about.record", "record", r.GetNumber()).Wrap(err)
	}
	digests, err := hidden.Digests()
	if err != nil {
		return hidden, message.New("about.record", "record", r.GetNumber()).Wrap(err)
	}
	if !slices.EqualFunc(digests, r.GetContent().GetHidden(), bytes.Equal) {
		return hidden, fmt.Errorf("%w: its leaf commits to other fields than those sealed with it", message.New("about.record", "record", r.GetNumber()))
	}
	return hidden, nil
}

// HiddenBatch is the batch among a record's sealed values. The leaf does not commit to it by itself: the submission's ID does.
const HiddenBatch = "batch"

// HiddenEndorsement is the authority's signature over [Hidden.Endorsed] among a record's sealed values.
const HiddenEndorsement = "endorsement"

// Endorsed is all that this centre says of a record before it has a number. The decision is about files and report alone, and a leader who is
// above this centre can open what is sealed and seal something else.
func (h Hidden) Endorsed(r *registrypb.Record) []byte {
	lines := [][2]string{
		{"authority", r.GetAuthority()}, {"submission", fmt.Sprintf("%x/%d", r.GetSubmission(), r.GetOrdinal())}, {"registrant", r.GetRegistrant()},
		{"received", strconv.FormatInt(r.GetReceivedAtMillis(), 10)}, {"class", r.GetClass()}, {"path", r.GetContent().GetPath()},
		{"title", r.GetContent().GetTitle()}, {"seeds", fmt.Sprintf("%x %x", r.GetContent().GetOpenSeed(), h.Seed)},
	}
	for _, name := range slices.Sorted(maps.Keys(h.Fields)) {
		if name != HiddenEndorsement {
			lines = append(lines, [2]string{"field", name}, [2]string{"value", h.Fields[name]})
		}
	}
	return registry.Lines("dengbei/endorsement/v1", lines...)
}

// Readers lists the recipients of what centres may know: their own keys and those of their superiors that are members.
func Readers(state *registry.State, codes ...string) ([]age.Recipient, error) {
	members, err := state.Members()
	if err != nil {
		return nil, err
	}
	var out []age.Recipient
	for _, m := range members {
		if !slices.ContainsFunc(codes, func(code string) bool { return SealedTo(state.Divisions(), m.GetCode(), code) }) {
			continue
		}
		r, err := identity.ParseRecipient(m.GetSealingRecipient())
		if err != nil {
			return nil, fmt.Errorf("sealing key of centre %s: %w", m.GetCode(), err)
		}
		out = append(out, r)
	}
	return out, nil
}

// SealedTo reports whether centre code reads the hidden values of an authority: it has that centre's records, or is above the one that has.
func SealedTo(divisions *registry.DivisionTable, code, authority string) bool {
	return divisions.Reads(code, authority)
}

// SealedPerson is the name of a natural person among what is sealed with a unit's entry.
const SealedPerson = "person"

// Names of a record's terms beside its hidden fields: sealed with them, and no part of its leaf.
const (
	SealedFormed    = "formed"
	SealedRetention = "retention"
	SealedByItem    = "by_item" // says that the two above were computed from the record's items
	SealedRules     = "rules"   // by which its items were found; see [Hidden.SetRules]
	SealedDigitised = "digitised"
	SealedConverts  = "converts" // number of the record whose content it has in other formats
	SealedPackage   = "package"  // the form in which the record was handed in; none for a plain folder
)

// TermsWithoutCodes is the value of [SealedByItem] which says that no ambiguous number was taken for years. Releases 0.2 to 0.5 wrote
// TermsUnchecked, which a package of theirs still gets.
const (
	TermsWithoutCodes = "2"
	TermsUnchecked    = "1"
)

// Values of [SealedRules]. Releases up to 0.2 wrote none, and those up to 0.6 none for a plain folder.
const (
	specialCatalogueRules = "2"
	presentRules          = "3"
)

// HasEarlierRules reports a record that is read with [intake.Record.EarlierRules].
func (h Hidden) HasEarlierRules() bool {
	rules := h.Fields[SealedRules]
	return rules == "" || rules == specialCatalogueRules
}

// SetRules has rec read by the rules under which it was registered, so that it gives the same items and paths.
func (h Hidden) SetRules(rec *intake.Record) {
	rec.BasicCatalogue, rec.EarlierRules = h.Fields[SealedRules] == "", h.HasEarlierRules()
}

// SealTerms adds what the catalogue computes deadlines from to what is sealed with a record.
func (h Hidden) SealTerms(rec *intake.Record, t intake.Terms) {
	h.Fields[SealedLabel] = rec.Label()
	h.Fields[SealedByItem] = TermsWithoutCodes
	if t.Formed != 0 {
		h.Fields[SealedFormed] = strconv.Itoa(t.Formed)
	}
	if t.Retention != 0 {
		h.Fields[SealedRetention] = strconv.Itoa(t.Retention)
	}
	if t.Digitised {
		h.Fields[SealedDigitised] = "1"
	}
	if rec.Form != "" {
		h.Fields[SealedPackage] = rec.Form
	}
	h.Fields[SealedRules] = presentRules
	if rec.Converts != "" {
		h.Fields[SealedConverts] = rec.Converts
	}
}

// NameOf returns the name that a registrant's records are registered under now. That of a natural person stands in no certificate but
// sealed, like every other.
func (k *Keys) NameOf(state *registry.State, r *registrypb.Registrant) (string, error) {
	u, err := state.Unit(r.GetId())
	if err != nil || u.GetName() != "" {
		return r.GetName(), err
	}
	hidden, err := k.OpenHidden(u.GetSealed())
	if err != nil {
		return "", fmt.Errorf("name of registrant %s: %w", r.GetId(), err)
	}
	return hidden.Fields[SealedPerson], nil
}
