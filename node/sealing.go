package node

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"filippo.io/age"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// hiddenValues is what is sealed to the owning centre and its superiors: the seed that salts a record's hidden fields,
// and the fields.
type hiddenValues struct {
	Seed   []byte            `json:"seed"`
	Fields map[string]string `json:"fields"` // by field name
}

func (h hiddenValues) encode() ([]byte, error) {
	b, err := json.Marshal(h)
	if err != nil {
		return nil, fmt.Errorf("hidden fields: %w", err)
	}
	return b, nil
}

func hiddenFields() []tlog.FieldID {
	var out []tlog.FieldID
	for id := tlog.FieldID(0); id < tlog.RegistrationFieldCount; id++ {
		if id.Hidden() {
			out = append(out, id)
		}
	}
	return out
}

// digests returns the digests of the hidden fields in field order.
func (h hiddenValues) digests() ([][]byte, error) {
	var out [][]byte
	for _, id := range hiddenFields() {
		salt, err := tlog.Salt(h.Seed, id)
		if err != nil {
			return nil, err
		}
		d := tlog.FieldDigest(id, salt, []byte(h.Fields[id.String()]))
		out = append(out, d[:])
	}
	return out, nil
}

// openHidden opens sealed fields; without keys nothing opens.
func (k *keys) openHidden(sealed []byte) (hiddenValues, error) {
	var h hiddenValues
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

// openRecord opens the hidden fields of a record and holds them to what its leaf commits to.
func (k *keys) openRecord(r *registrypb.Record) (hiddenValues, error) {
	hidden, err := k.openHidden(r.GetContent().GetSealed())
	if err != nil {
		return hidden, fmt.Errorf("record %s: %w", r.GetNumber(), err)
	}
	digests, err := hidden.digests()
	if err != nil {
		return hidden, fmt.Errorf("record %s: %w", r.GetNumber(), err)
	}
	if !slices.EqualFunc(digests, r.GetContent().GetHidden(), bytes.Equal) {
		return hidden, fmt.Errorf("record %s: its leaf commits to other fields than those sealed with it", r.GetNumber())
	}
	return hidden, nil
}

// hiddenBatch is the batch among a record's sealed values. The leaf does not commit to it by itself: the submission's ID does.
const hiddenBatch = "batch"

// hiddenEndorsement is the authority's signature over [hiddenValues.endorsed] among a record's sealed values.
const hiddenEndorsement = "endorsement"

// endorsed is all that this centre says of a record before it has a number. The decision is about files and report alone, and a leader who is
// above this centre can open what is sealed and seal something else.
func (h hiddenValues) endorsed(r *registrypb.Record) []byte {
	lines := [][2]string{
		{"authority", r.GetAuthority()}, {"submission", fmt.Sprintf("%x/%d", r.GetSubmission(), r.GetOrdinal())}, {"registrant", r.GetRegistrant()},
		{"received", strconv.FormatInt(r.GetReceivedAtMillis(), 10)}, {"class", r.GetClass()}, {"path", r.GetContent().GetPath()},
		{"title", r.GetContent().GetTitle()}, {"seeds", fmt.Sprintf("%x %x", r.GetContent().GetOpenSeed(), h.Seed)},
	}
	for _, name := range slices.Sorted(maps.Keys(h.Fields)) {
		if name != hiddenEndorsement {
			lines = append(lines, [2]string{"field", name}, [2]string{"value", h.Fields[name]})
		}
	}
	return registry.Lines("dengbei/endorsement/v1", lines...)
}

// readers lists the recipients of what centres may know: their own keys and those of their superiors that are members.
func readers(state *registry.State, codes ...string) ([]age.Recipient, error) {
	members, err := state.Members()
	if err != nil {
		return nil, err
	}
	var out []age.Recipient
	for _, m := range members {
		if !slices.ContainsFunc(codes, func(code string) bool { return sealedTo(m.GetCode(), code) }) {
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

// sealedTo reports whether centre code reads the hidden values of an authority: it is that centre, or above it.
func sealedTo(code, authority string) bool {
	return code == authority || registry.Supervises(code, authority)
}

// bagRoot is the directory of a submission's bags inside a snapshot; each record is one below it.
func bagRoot(id digest.Digest) string { return "/records/" + id.Hex() }

func bagPath(id digest.Digest, ordinal int) string {
	return path.Join(bagRoot(id), strconv.Itoa(ordinal))
}

// errReport is returned for a submission whose inspection report is not the one that its state names.
var errReport = errors.New("the inspection report was damaged: the submission is inspected and decided on again")

// prepare makes each record of an accepted submission a bag, signs the decision, and makes the command that will register
// it. The command stays nil if there is nothing left to register.
func (d *desk) prepare(ctx context.Context, own *ownRepository, a *accepted) ([]bagged, error) {
	state := d.ledger.state()
	switch records, err := state.RecordsBySubmission(d.cfg.Centre, a.id.Bytes()); {
	case err == nil:
		return d.prepareAgain(ctx, own, a, records)
	case !errors.Is(err, registry.ErrNotFound):
		return nil, err
	}
	recipients, err := readers(state, d.cfg.Centre)
	if err != nil {
		return nil, err
	}
	registrant, err := state.Registrant(a.sub.Registrant)
	if err != nil {
		return nil, err
	}
	name, err := d.keys.nameOf(state, registrant)
	if err != nil {
		return nil, err
	}
	if !signedBy(registrant, a.id, a.signature) {
		return nil, registry.ErrSignature // before anything of it enters a repository
	}
	report, err := d.quarantine.Report(a.id)
	if err != nil && !isNotExist(err) && !errors.Is(err, syscall.EIO) {
		return nil, err
	}
	if digest.Of(report) != a.state.Report {
		return nil, errReport
	}
	if a.keys, err = d.keys.Signing(); err != nil {
		return nil, err
	}
	// Holders keep the report with the backup; it names every file, and is not theirs to read.
	sealed, err := identity.Seal(report, recipients...)
	if err != nil {
		return nil, err
	}
	document, err := d.docs.PutBytes(own.id, sealed)
	if err != nil {
		return nil, err
	}
	a.bodies = []digest.Digest{document}
	command := &registrypb.RegisterSubmission{
		Submission: a.id.Bytes(), Authority: d.cfg.Centre, Registrant: a.sub.Registrant,
		ReceivedAtMillis: a.state.ReceivedAt.UnixMilli(), Class: own.class, RegistrantSignature: a.signature, Vkey: a.keys.VKey,
	}
	var bags []bagged
	if command.SealedCase, err = sealCase(state, a.sub); err != nil {
		return nil, err
	}
	for i := range a.sub.Records {
		n, bag, err := d.prepareRecord(a, i, own.class, name, recipients)
		if err != nil {
			return nil, fmt.Errorf("record %d: %w", i, err)
		}
		n.Report, n.ReportBytes, n.SealedReport = a.state.Report.Bytes(), uint64(len(sealed)), document.Bytes()
		command.Records = append(command.Records, n)
		bags = append(bags, bagged{submission: a.id, path: bagPath(a.id, i), dir: d.quarantine.RecordDir(a.id, i), digests: bag})
	}
	a.command = func(m *registrypb.Manifest) *registrypb.Command {
		command.Manifest = m
		return &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: command}}
	}
	return bags, nil
}

// writeBag makes a record of a submission a bag.
func (d *desk) writeBag(a *accepted, ordinal int, receivedAt time.Time, report digest.Digest, openSeed, hiddenSeed []byte) (intake.BagDigests, error) {
	rec := &a.sub.Records[ordinal]
	inBag, err := recordJSON{
		Format: "dengbei/record/v1", Submission: a.id.Hex(), Ordinal: ordinal, Registrant: a.sub.Registrant, Title: rec.Title,
		Opening: rec.Opening, Secrecy: rec.Secrecy, Amends: rec.Amends, Converts: rec.Converts, Metadata: rec.Metadata, Report: report.Hex(),
		Batch: a.sub.Batch, Case: a.sub.Case, Agencies: a.sub.Agencies,
		OpenSeed: openSeed, HiddenSeed: hiddenSeed,
	}.encode()
	if err != nil {
		return intake.BagDigests{}, err
	}
	return intake.WriteBag(d.quarantine.RecordDir(a.id, ordinal), rec, intake.BagInfo{
		Submission: a.id, Ordinal: ordinal, Registrant: a.sub.Registrant, At: receivedAt, RecordJSON: inBag,
	})
}

func (d *desk) prepareRecord(a *accepted, ordinal int, class, registrantName string, recipients []age.Recipient) (*registrypb.NewRecord, intake.BagDigests, error) {
	rec := &a.sub.Records[ordinal]
	openSeed, hiddenSeed := make([]byte, tlog.SeedSize), make([]byte, tlog.SeedSize)
	rand.Read(openSeed)
	rand.Read(hiddenSeed)
	bag, err := d.writeBag(a, ordinal, a.state.ReceivedAt, a.state.Report, openSeed, hiddenSeed)
	if err != nil {
		return nil, bag, err
	}
	one := *a.sub
	one.Records = []intake.Record{*rec}
	description, err := intake.ID(&one)
	if err != nil {
		return nil, bag, err
	}
	hidden := hiddenValues{Seed: hiddenSeed, Fields: map[string]string{
		tlog.FieldRegistrant.String():     hiddenRegistrant(a.sub.Registrant, registrantName),
		tlog.FieldTitle.String():          rec.Title,
		tlog.FieldPayload.String():        hiddenPayload(rec),
		tlog.FieldManifestSHA256.String(): bag.ManifestSHA256.Hex(),
		tlog.FieldManifestSM3.String():    bag.ManifestSM3.Hex(),
		tlog.FieldReport.String():         a.state.Report.Hex(),
		tlog.FieldMetadata.String():       description.Hex(),
		hiddenBatch:                       a.sub.Batch,
	}}
	hidden.sealTerms(rec)
	if rec.Report != 0 {
		form, err := d.form(a.id, rec.Report)
		if err != nil {
			return nil, bag, err
		}
		hidden.Fields[sealedForm] = string(form.Encode())
	}
	n := &registrypb.NewRecord{OpenSeed: openSeed, Path: bagPath(a.id, ordinal)[1:], ReportYear: uint32(rec.Report)}
	if rec.Open() {
		n.Title = rec.Title
	}
	state := d.ledger.state()
	hidden.Fields[hiddenEndorsement], err = a.keys.signFor(state, state.Size(), hidden.endorsed(&registrypb.Record{
		Authority: d.cfg.Centre, Submission: a.id.Bytes(), Ordinal: uint32(ordinal), Registrant: a.sub.Registrant,
		ReceivedAtMillis: a.state.ReceivedAt.UnixMilli(), Class: class, Content: n,
	}))
	if err != nil {
		return nil, bag, err
	}
	plain, err := hidden.encode()
	if err != nil {
		return nil, bag, err
	}
	if n.Sealed, err = identity.Seal(plain, recipients...); err != nil {
		return nil, bag, err
	}
	if n.Hidden, err = hidden.digests(); err != nil {
		return nil, bag, err
	}
	statement := registry.DecisionStatement(d.cfg.Centre, a.id.Bytes(), uint32(ordinal), bag.ManifestSHA256.Hex(), bag.ManifestSM3.Hex(), a.state.Report.Hex())
	if n.DecisionSignature, err = a.keys.signFor(state, state.Size(), statement); err != nil {
		return nil, bag, err
	}
	if rec.Amends != "" {
		n.Amendment, err = d.amendment(a, ordinal)
	}
	return n, bag, err
}

// amendment is the authority's word that a record of a submission takes the place of a registered one.
func (d *desk) amendment(a *accepted, ordinal int) (*registrypb.Amendment, error) {
	state := d.ledger.state()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	registrant, err := state.Registrant(a.sub.Registrant)
	if err != nil {
		return nil, err
	}
	old, err := state.MayAmend(registrant, a.sub.Records[ordinal].Amends)
	if err != nil {
		return nil, err
	}
	out := &registrypb.Amendment{Number: old.GetNumber(), Seq: old.GetSeq(), Seed: make([]byte, tlog.SeedSize)}
	rand.Read(out.Seed)
	statement := tlog.SupersessionStatement(network.GetOrigin(), old.GetNumber(), old.GetSeq(), a.id.Hex()+"/"+strconv.Itoa(ordinal))
	out.Signature, err = a.keys.signFor(state, state.Size(), statement)
	return out, err
}

func hiddenRegistrant(id, name string) string { return id + " " + name }

func hiddenPayload(rec *intake.Record) string {
	var size int64
	for _, f := range rec.Files {
		size += f.SizeBytes
	}
	return fmt.Sprintf("%d.%d", size, len(rec.Files))
}

// commandReserve is room in a registration for all but its records: the manifest, names, a signature.
const commandReserve = 4 << 10

// fitting returns how many of a submission's first records fit into one registration, which is one command, beside its sealed case. Lengths
// are all that counts, so digests and signatures are made up.
func fitting(sub *intake.Submission, registrantName string, recipients []age.Recipient, sealedCase []byte) (int, error) {
	header, err := identity.Seal(nil, recipients...)
	if err != nil {
		return 0, err
	}
	hidden := hiddenValues{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{}}
	sum := strings.Repeat("0", 2*sha256.Size)
	for _, id := range hiddenFields() {
		hidden.Fields[id.String()] = sum
	}
	hidden.Fields[tlog.FieldRegistrant.String()] = hiddenRegistrant(sub.Registrant, registrantName)
	n := &registrypb.NewRecord{
		OpenSeed: make([]byte, tlog.SeedSize), Report: make([]byte, sha256.Size), ReportBytes: math.MaxUint64, SealedReport: make([]byte, sha256.Size),
		DecisionSignature: strings.Repeat("0", base64.StdEncoding.EncodedLen(ed25519.SignatureSize)+1+base64.StdEncoding.EncodedLen(tlog.MaxSM2Signature)),
	}
	if n.Hidden, err = hidden.digests(); err != nil {
		return 0, err
	}
	hidden.Fields[hiddenBatch], hidden.Fields[hiddenEndorsement] = sub.Batch, n.GetDecisionSignature()
	left := registry.MaxCommandBytes - commandReserve - len(sealedCase)
	for i := range sub.Records {
		rec := &sub.Records[i]
		hidden.Fields[tlog.FieldTitle.String()] = rec.Title
		hidden.Fields[tlog.FieldPayload.String()] = hiddenPayload(rec)
		for _, name := range []string{sealedFormed, sealedRetention, sealedDigitised, sealedPackage, sealedConverts} {
			delete(hidden.Fields, name)
		}
		hidden.sealTerms(rec)
		plain, err := hidden.encode()
		if err != nil {
			return 0, err
		}
		n.Sealed, n.Path, n.Title = make([]byte, len(header)+len(plain)), bagPath(digest.Of(nil), i)[1:], ""
		if rec.Open() {
			n.Title = rec.Title
		}
		n.Amendment = nil
		if rec.Amends != "" {
			n.Amendment = &registrypb.Amendment{Number: rec.Amends, Seq: math.MaxInt64, Seed: n.OpenSeed, Signature: n.DecisionSignature}
		}
		size := proto.Size(n)
		if left -= size + 1 + protowire.SizeVarint(uint64(size)); left < 0 || !registry.CaseFits(sealedCase, i+1) {
			return i, nil
		}
	}
	return len(sub.Records), nil
}
