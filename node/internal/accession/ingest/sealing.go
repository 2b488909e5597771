package ingest

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"syscall"
	"time"

	"filippo.io/age"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/continuity"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/reading"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// errReport is returned for a submission whose inspection report is not the one that its state names.
var errReport = errors.New("the inspection report was damaged: the submission is inspected and decided on again")

// Prepare makes each record of an accepted submission a bag, signs the decision, and makes the command that will register
// it. The command stays nil if there is nothing left to register.
func (d *Pipeline) Prepare(ctx context.Context, own *storage.Repository, a *Accepted) ([]storage.Bag, error) {
	state := d.ledger.State()
	switch records, err := state.RecordsBySubmission(d.cfg.Centre, a.ID.Bytes()); {
	case err == nil:
		return d.prepareAgain(ctx, own, a, records)
	case !errors.Is(err, registry.ErrNotFound):
		return nil, err
	}
	if err := recordinfo.NotOvertaken(state, a.Sub); err != nil {
		return nil, err
	}
	recipients, err := keyring.Readers(state, d.cfg.Centre)
	if err != nil {
		return nil, err
	}
	registrant, err := state.Submitter(a.Sub.Registrant)
	if err != nil {
		return nil, err
	}
	name, err := d.keys.NameOf(state, registrant)
	if err != nil {
		return nil, err
	}
	if !isOwn(a.Sub) && !signedBy(registrant, a.ID, a.Signature) {
		return nil, registry.ErrSignature // before anything of it enters a repository
	}
	report, err := d.quarantine.Report(a.ID)
	if err != nil && !storage.IsNotExist(err) && !errors.Is(err, syscall.EIO) {
		return nil, err
	}
	if digest.Of(report) != a.State.Report {
		return nil, errReport
	}
	var damaged recordinfo.DamagedFiles
	if isScan := recordinfo.IsScan(a.Sub.Batch); isScan || recordinfo.IsImport(a.Sub.Batch) {
		if damaged, err = recordinfo.DamagedIn(report, isScan); err != nil { // two officers have had their say on each scan
			return nil, err
		}
	}
	caveats, err := caveatsIn(report, a.Sub.Records)
	if err != nil {
		return nil, err
	}
	if a.keys, err = d.keys.Signing(); err != nil {
		return nil, err
	}
	// Holders keep the report with the backup; it names every file, and is not theirs to read.
	sealed, err := identity.Seal(report, recipients...)
	if err != nil {
		return nil, err
	}
	document, err := d.docs.PutBytes(own.ID, sealed)
	if err != nil {
		return nil, err
	}
	a.Bodies = []digest.Digest{document}
	command := &registrypb.RegisterSubmission{
		Submission: a.ID.Bytes(), Authority: d.cfg.Centre, Registrant: a.Sub.Registrant,
		ReceivedAtMillis: a.State.ReceivedAt.UnixMilli(), Class: own.Class, RegistrantSignature: a.Signature, Vkey: a.keys.VKey,
		Series: a.Sub.Series, RemainderOf: recordinfo.RemainderOf(a.Sub.Batch),
	}
	if command.ScanOf, err = recordinfo.ScanOf(state, a.Sub); err != nil {
		return nil, err
	}
	if x := command.GetScanOf(); x != nil {
		scanned, err := state.RecordBySeq(x.GetSeq())
		if err != nil {
			return nil, err
		}
		command.OfAmended = scanned.GetEnded() != nil
	}
	var bags []storage.Bag
	if command.SealedCase, err = recordinfo.SealCase(state, a.Sub); err != nil {
		return nil, err
	}
	for i := range a.Sub.Records {
		continued, err := d.continuationOf(ctx, a, i, command)
		if err != nil {
			return nil, err
		}
		n, bag, err := d.prepareRecord(ctx, a, i, own.Class, name, recipients, damaged, caveats[i], continued)
		if err != nil {
			return nil, message.New("about.record", "record", fmt.Sprint(i)).Wrap(err)
		}
		n.Report, n.ReportBytes, n.SealedReport = a.State.Report.Bytes(), uint64(len(sealed)), document.Bytes()
		command.Records = append(command.Records, n)
		bags = append(bags, d.bag(ctx, a, i, bag))
	}
	a.Command = func(m *registrypb.Manifest) *registrypb.Command {
		command.Manifest = m
		return &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: command}}
	}
	return bags, nil
}

// writeBag makes a record of a submission a bag.
func (d *Pipeline) writeBag(a *Accepted, ordinal int, receivedAt time.Time, report digest.Digest, openSeed, hiddenSeed []byte) (intake.BagDigests, error) {
	rec := &a.Sub.Records[ordinal]
	inBag, err := storedbag.RecordJSON{
		Format: "dengbei/record/v1", Submission: a.ID.Hex(), Ordinal: ordinal, Registrant: a.Sub.Registrant, Title: rec.Title,
		Opening: rec.Opening, Secrecy: rec.Secrecy, Amends: rec.Amends, Converts: rec.Converts, Metadata: rec.Metadata, Report: report.Hex(),
		Batch: a.Sub.Batch, Case: a.Sub.Case, Agencies: a.Sub.Agencies,
		OpenSeed: openSeed, HiddenSeed: hiddenSeed,
	}.Encode()
	if err != nil {
		return intake.BagDigests{}, err
	}
	return d.quarantine.WriteBag(rec, intake.BagInfo{
		Submission: a.ID, Ordinal: ordinal, Registrant: a.Sub.Registrant, At: receivedAt, RecordJSON: inBag,
	})
}

func (d *Pipeline) prepareRecord(ctx context.Context, a *Accepted, ordinal int, class, registrantName string, recipients []age.Recipient,
	damaged recordinfo.DamagedFiles, caveats []certificate.Caveat, continued *continuity.Continuation) (*registrypb.NewRecord, intake.BagDigests, error) {
	rec := &a.Sub.Records[ordinal]
	openSeed, hiddenSeed := make([]byte, tlog.SeedSize), make([]byte, tlog.SeedSize)
	rand.Read(openSeed)
	rand.Read(hiddenSeed)
	bag, err := d.writeBag(a, ordinal, a.State.ReceivedAt, a.State.Report, openSeed, hiddenSeed)
	if err != nil {
		return nil, bag, err
	}
	description := a.ID // that of a submission with this record alone
	if len(a.Sub.Records) > 1 {
		one := *a.Sub
		one.Records = []intake.Record{*rec}
		if description, err = intake.ID(&one); err != nil {
			return nil, bag, err
		}
	}
	hidden := keyring.Hidden{Seed: hiddenSeed, Fields: map[string]string{
		tlog.FieldRegistrant.String():     hiddenRegistrant(a.Sub.Registrant, registrantName),
		tlog.FieldTitle.String():          rec.Title,
		tlog.FieldPayload.String():        hiddenPayload(rec),
		tlog.FieldManifestSHA256.String(): bag.ManifestSHA256.Hex(),
		tlog.FieldManifestSM3.String():    bag.ManifestSM3.Hex(),
		tlog.FieldReport.String():         a.State.Report.Hex(),
		tlog.FieldMetadata.String():       description.Hex(),
		keyring.HiddenBatch:               a.Sub.Batch,
		recordinfo.SealedIssuer:           d.cfg.Current().AuthorityName,
		recordinfo.SealedLayout:           recordinfo.BriefLayout,
	}}
	terms := rec.Terms()
	if rec.Form != "" {
		if terms, err = reading.Terms(ctx, rec, func(path string) (io.ReadCloser, error) { return d.quarantine.Open(a.ID, ordinal, path) }); err != nil {
			return nil, bag, fmt.Errorf("retention of its items: %w", err)
		}
	}
	blocked, err := d.remainderOf(a.Sub)
	if err != nil {
		return nil, bag, err
	}
	if err := d.sealOrigin(blocked, continued, hidden); err != nil {
		return nil, bag, err
	}
	if recordinfo.IsScan(a.Sub.Batch) || blocked.GetScanOf() != nil { // their items have the deadlines
		terms = intake.Terms{}
	}
	hidden.SealTerms(rec, terms)
	if itemlist.MayHideTermCodes(rec.Metadata) {
		hidden.Fields[keyring.SealedByItem] = keyring.TermsUnchecked
	}
	contents, imported := &item.Contents{}, d.hasImportedItems(a.Sub)
	var tags []byte
	surveyed := 0
	err = d.survey(ctx, a.ID, a.Sub, ordinal, func(it *item.Item) {
		if contents.Add(it); imported {
			tags = exclusion.AppendTag(tags, it)
		}
		if surveyed++; damaged.Concern(it.Files) {
			recordinfo.SealDamaged(hidden, surveyed)
		}
	})
	switch {
	case err != nil && imported:
		return nil, bag, err
	case err != nil: // papers then wait for the item list
		contents = nil
	case imported:
		hidden.Fields[exclusion.SealedField] = base64.StdEncoding.EncodeToString(tags)
	}
	if err := a.sealPackage(rec, contents, hidden); err != nil {
		return nil, bag, err
	}
	recordinfo.SealAgent(hidden, rec)
	if err := d.sealProfile(ctx, a, hidden); err != nil {
		return nil, bag, err
	}
	if err := recordinfo.SealCaveats(hidden, caveats); err != nil {
		return nil, bag, err
	}
	if ordinal == 0 {
		if err := a.sealHistory(d.decisionOf(a), hidden); err != nil {
			return nil, bag, err
		}
	}
	if rec.Report != 0 {
		form, err := d.form(a.ID, rec.Report)
		if err != nil {
			return nil, bag, err
		}
		hidden.Fields[recordinfo.SealedForm] = string(form.Encode())
	}
	n := &registrypb.NewRecord{OpenSeed: openSeed, Path: snapshotpath.Bag(a.ID, ordinal)[1:], ReportYear: uint32(rec.Report)}
	if rec.Amends != "" {
		if n.Amendment, err = d.amendments.Sign(a.keys, a.ID, a.Sub, ordinal, continued); err != nil {
			return nil, bag, err
		}
	}
	if rec.Open() {
		n.Title = rec.Title
	}
	state := d.ledger.State()
	hidden.Fields[keyring.HiddenEndorsement], err = a.keys.SignFor(state, state.Size(), hidden.Endorsed(&registrypb.Record{
		Authority: d.cfg.Centre, Submission: a.ID.Bytes(), Ordinal: uint32(ordinal), Registrant: a.Sub.Registrant,
		ReceivedAtMillis: a.State.ReceivedAt.UnixMilli(), Class: class, Content: n,
	}))
	if err != nil {
		return nil, bag, err
	}
	plain, err := hidden.Encode()
	if err != nil {
		return nil, bag, err
	}
	if n.Sealed, err = identity.Seal(plain, recipients...); err != nil {
		return nil, bag, err
	}
	if n.Hidden, err = hidden.Digests(); err != nil {
		return nil, bag, err
	}
	statement := registry.DecisionStatement(d.cfg.Centre, a.ID.Bytes(), uint32(ordinal), bag.ManifestSHA256.Hex(), bag.ManifestSM3.Hex(), a.State.Report.Hex())
	n.DecisionSignature, err = a.keys.SignFor(state, state.Size(), statement)
	return n, bag, err
}

func hiddenRegistrant(id, name string) string { return id + " " + name }

func hiddenPayload(rec *intake.Record) string {
	var size int64
	for _, f := range rec.Files {
		size += f.SizeBytes
	}
	return fmt.Sprintf("%d.%d", size, len(rec.Files))
}

// commandReserve is room in a registration for all but its records: the manifest, names, a signature, its history.
const commandReserve = 4 << 10

// fitting returns how many of a submission's first records fit into one registration, which is one command, beside its sealed case. Lengths
// are all that counts, so digests and signatures are made up.
func fitting(sub *intake.Submission, registrantName, issuer string, recipients []age.Recipient, sealedCase []byte) (int, error) {
	header, err := identity.Seal(nil, recipients...)
	if err != nil {
		return 0, err
	}
	hidden := keyring.Hidden{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{recordinfo.SealedIssuer: issuer}}
	sum := strings.Repeat("0", 2*sha256.Size)
	for _, id := range keyring.HiddenFields() {
		hidden.Fields[id.String()] = sum
	}
	hidden.Fields[tlog.FieldRegistrant.String()] = hiddenRegistrant(sub.Registrant, registrantName)
	hidden.Fields[recordinfo.SealedLayout] = recordinfo.BriefLayout
	n := &registrypb.NewRecord{
		OpenSeed: make([]byte, tlog.SeedSize), Report: make([]byte, sha256.Size), ReportBytes: math.MaxUint64, SealedReport: make([]byte, sha256.Size),
		DecisionSignature: strings.Repeat("0", base64.StdEncoding.EncodedLen(ed25519.SignatureSize)+1+base64.StdEncoding.EncodedLen(tlog.MaxSM2Signature)),
	}
	if n.Hidden, err = hidden.Digests(); err != nil {
		return 0, err
	}
	hidden.Fields[keyring.HiddenBatch], hidden.Fields[keyring.HiddenEndorsement] = sub.Batch, n.GetDecisionSignature()
	left := registry.MaxCommandBytes - commandReserve - len(sealedCase)
	for i := range sub.Records {
		rec := &sub.Records[i]
		hidden.Fields[tlog.FieldTitle.String()] = rec.Title
		hidden.Fields[tlog.FieldPayload.String()] = hiddenPayload(rec)
		for _, name := range []string{keyring.SealedFormed, keyring.SealedRetention, keyring.SealedDigitised, keyring.SealedPackage, keyring.SealedConverts} {
			delete(hidden.Fields, name)
		}
		terms := rec.Terms()
		if rec.Form != "" { // its items have not been read: the longest that they can give
			terms.Formed, terms.Retention = 9999, 999
		}
		hidden.SealTerms(rec, terms)
		plain, err := hidden.Encode()
		if err != nil {
			return 0, err
		}
		n.Sealed, n.Path, n.Title = make([]byte, len(header)+len(plain)), snapshotpath.Bag(digest.Of(nil), i)[1:], ""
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
