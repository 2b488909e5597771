// Package verification answers questions about registered records, files and certificates with signed reports.
package verification

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/certificate"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Incidents    *incident.Reporter
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Catalogue    *catalogue.Catalogue
	Files        *filelist.Lists
	Lists        *itemlist.Lists
	Asks         *call.Limiter // bounds the requests of one account, which stay in the registry for ever
	Info         *recordinfo.Reader
	Records      *records.Service

	AwaitCorroborated func(ctx context.Context, seq uint64) error // fails unless a second centre has that entry of the log
	Contradicted      func()                                      // is told of a validly signed proof from another history
}

// Service registers questions and their answers. It is safe for concurrent use.
type Service struct {
	c Config
}

// New returns the service.
func New(c Config) *Service { return &Service{c: c} }

// VerificationsServer answers whether files, records and certificates are as this centre's authority registered them.
type VerificationsServer struct {
	nodepb.UnimplementedVerificationsServer
	*Service
}

// Bounds of one question.
const (
	maxAskedFiles      = 32
	maxAskedText       = 1 << 10           // bytes of a name or a purpose
	MaxCertificate     = tlog.MaxProofSize // time-stamps make it longer over the years
	maxReportedPerFile = 8
)

// How often one account may ask: every question stays in the registry for ever.
const (
	AsksAtOnce = 60
	AsksPerSec = 0.1
)

// Sealed fields of a question and of its answer, beside those of an event.
const (
	sealedAsker       = "asker"
	sealedPurpose     = "purpose"
	sealedNumber      = "number"
	sealedFiles       = "files" // separated by blanks
	sealedRead        = "read"
	sealedOthers      = "others"
	sealedCertificate = "certificate"

	sealedReport     = "report"
	sealedRefusal    = "refusal"
	sealedAnsweredBy = "answered_by"
)

// checkQuestion refuses what cannot be meant, and what a registrant may not say of itself.
func checkQuestion(caller identity.Subject, q *nodepb.Question, proof []byte) error {
	invalid := func(format string, args ...any) error {
		return fmt.Errorf(format+": %w", append(args, rpc.ErrInvalid)...)
	}
	registrant := caller.Has(identity.Registrant)
	switch {
	case len(proof) > MaxCertificate:
		return invalid("certificate of %d bytes, at most %d", len(proof), MaxCertificate)
	case q.GetCertificate() != "":
		return invalid("the certificate's digest is the node's to compute: send the file")
	case len(proof) > 0 && (q.GetNumber() != "" || len(q.GetFiles()) > 0 || q.GetRead() || q.GetOthers()):
		return invalid("a certificate is verified by itself: ask for files and records in another question")
	case len(proof) == 0 && q.GetNumber() == "" && len(q.GetFiles()) == 0:
		return invalid("nothing is asked: name files, a record or a certificate")
	case q.GetRead() && q.GetNumber() == "":
		return invalid("stored bytes are read again of one record: give its number")
	case len(q.GetFiles()) > maxAskedFiles:
		return invalid("%d files in one question, at most %d", len(q.GetFiles()), maxAskedFiles)
	case len(q.GetAsker()) > maxAskedText || len(q.GetPurpose()) > maxAskedText:
		return invalid("asker and purpose have at most %d bytes each", maxAskedText)
	case registrant && q.GetAsker() != "":
		return invalid("a registrant asks for itself; others ask an officer of the centre")
	case !registrant && q.GetOthers():
		return invalid("an officer's question is about all records anyway")
	case (!registrant || q.GetOthers()) && strings.TrimSpace(q.GetPurpose()) == "":
		return invalid("no purpose: say what the verification is for")
	}
	seen := map[string]bool{}
	for _, f := range q.GetFiles() {
		d, err := digest.Parse(f)
		if err != nil {
			return err
		}
		if seen[d.String()] {
			return invalid("file %s is asked for twice", d)
		}
		seen[d.String()] = true
	}
	return nil
}

// waits reports whether an officer of the authority has to answer: for somebody else, or about records that are not the asker's.
func (s *Service) waits(caller identity.Subject, q *nodepb.Question) bool {
	return !caller.Has(identity.Registrar) && (!s.c.Node.Current().AutomaticVerification || onlyVerifies(caller) || q.GetOthers() || q.GetAsker() != "")
}

// onlyVerifies reports whether a caller is a verifier who works at neither desk.
func onlyVerifies(caller identity.Subject) bool {
	return caller.Has(identity.Verifier) && !caller.Has(identity.Registrar) && !caller.Has(identity.Custodian)
}

// Ask registers a question, with its answer if that needs no officer. The report leaves the node once it is registered.
func (s VerificationsServer) Ask(ctx context.Context, req *nodepb.AskRequest) (*nodepb.Verification, error) {
	v, err := s.ask(ctx, req)
	if err == nil && rpc.CallerOf(ctx).Subject.Has(identity.Registrant) {
		v.Numbers = nil // see shown
	}
	return v, err
}

func (s *Service) ask(ctx context.Context, req *nodepb.AskRequest) (*nodepb.Verification, error) {
	caller := rpc.CallerOf(ctx).Subject
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	q := req.GetQuestion()
	if q == nil {
		q = &nodepb.Question{}
	}
	if err := checkQuestion(caller, q, req.GetCertificate()); err != nil {
		return nil, err
	}
	if err := s.c.Asks.Ask(caller.String(), time.Now()); err != nil {
		return nil, err
	}
	if q.GetNumber() != "" {
		if err := s.speaksFor(q.GetNumber()); err != nil {
			return nil, err
		}
	}
	i := Inquiry{ID: ledger.NewDatedID(time.Now()), By: call.AskerOf(caller), Question: q, Certificate: req.GetCertificate()}
	if !s.waits(caller, q) {
		if caller.Has(identity.Registrant) {
			i.registrant = call.RegistrantOf(caller)
		}
		return s.Verify(ctx, i, i.By)
	}
	if len(i.Certificate) > 0 {
		return nil, fmt.Errorf("certificates are verified at once or not at all: ask for the record by its number: %w", rpc.ErrState)
	}
	sealed, err := s.c.Keys.SealHidden(s.c.Ledger.State(), questionFields(i.By, q))
	if err != nil {
		return nil, err
	}
	return s.register(ctx, &registrypb.Verification{Id: i.ID, Authority: s.c.Node.Centre, Question: sealed})
}

// speaksFor refuses the number of a record that another authority answers for.
func (s *Service) speaksFor(number string) error {
	parsed, err := registry.ParseNumber(number)
	if err != nil {
		return err
	}
	if answers, err := s.c.Info.AnswersFor(parsed.Authority); err != nil || answers != s.c.Node.Centre {
		return errors.Join(err, &ElsewhereError{answers})
	}
	return nil
}

// register puts a question or its answer into the registry and returns what stands there: somebody else may have been quicker.
func (s *Service) register(ctx context.Context, v *registrypb.Verification) (*nodepb.Verification, error) {
	if _, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutVerification{PutVerification: v}}); err != nil {
		return nil, err
	}
	now, err := s.c.Ledger.State().Verification(v.GetAuthority(), v.GetId())
	if err != nil {
		return nil, fmt.Errorf("it is registered, and this replica does not know it yet; ask for it by its ID %x: %w: %w", v.GetId(), rpc.ErrOutcomeUnknown, err)
	}
	return s.verificationView(now), nil
}

// Inquiry is a question on its way to an answer.
type Inquiry struct {
	ID          []byte
	By          string // who asks, as he is known here
	Holder      bool   // who asks has no credential, only a certificate
	Question    *nodepb.Question
	sealed      []byte // the question, if it is registered already
	Certificate []byte
	registrant  string // only its records are looked at; empty = all
}

// Verify finds the answer, signs it in the authority's name and registers it.
func (s *Service) Verify(ctx context.Context, i Inquiry, officer string) (*nodepb.Verification, error) {
	f, err := s.findings(ctx, i)
	if errors.Is(err, rpc.ErrNotFound) { // somebody tried, which is kept too
		_, kept := s.answer(ctx, i, f.seqs, refusal(err.Error(), officer))
		return nil, errors.Join(err, kept)
	}
	if err != nil {
		return nil, err
	}
	now, err := s.c.Keys.Signing()
	if err != nil {
		return nil, err
	}
	raw, err := f.Report.Sign(now.VKey, func(position uint64, statement []byte) (string, error) {
		return now.SignFor(s.c.Ledger.State(), position, statement)
	})
	if err != nil {
		return nil, err
	}
	return s.answer(ctx, i, f.seqs, keyring.Hidden{Fields: map[string]string{
		ledger.EventNote: "report " + f.Report.ID + ": " + string(f.Report.Answer()), sealedReport: string(raw), sealedAnsweredBy: officer,
	}})
}

// answer registers what came of a question.
func (s *Service) answer(ctx context.Context, i Inquiry, records []uint64, hidden keyring.Hidden) (*nodepb.Verification, error) {
	hidden.Fields[ledger.EventBy] = i.By
	if s := i.Question.GetAsker(); s != "" {
		hidden.Fields[ledger.EventNote] += "; for " + s
	}
	if s := i.Question.GetPurpose(); s != "" {
		hidden.Fields[ledger.EventNote] += "; purpose: " + s
	}
	answer, err := s.c.Keys.SealHidden(s.c.Ledger.State(), hidden)
	if err == nil && i.sealed == nil {
		i.sealed, err = s.c.Keys.SealHidden(s.c.Ledger.State(), questionFields(i.By, i.Question))
	}
	if err != nil {
		return nil, err
	}
	return s.register(ctx, &registrypb.Verification{Id: i.ID, Authority: s.c.Node.Centre, Question: i.sealed, Answer: answer, Records: records})
}

// questionFields and questionOf are how a question is sealed.
func questionFields(by string, q *nodepb.Question) keyring.Hidden {
	flag := map[bool]string{true: "yes"}
	return keyring.Hidden{Fields: map[string]string{
		ledger.EventBy: by, sealedAsker: q.GetAsker(), sealedPurpose: q.GetPurpose(), sealedNumber: q.GetNumber(), sealedFiles: strings.Join(q.GetFiles(), " "),
		sealedRead: flag[q.GetRead()], sealedOthers: flag[q.GetOthers()], sealedCertificate: q.GetCertificate(),
	}}
}

func questionOf(h keyring.Hidden) *nodepb.Question {
	return &nodepb.Question{
		Asker: h.Fields[sealedAsker], Purpose: h.Fields[sealedPurpose], Number: h.Fields[sealedNumber], Files: strings.Fields(h.Fields[sealedFiles]),
		Read: h.Fields[sealedRead] != "", Others: h.Fields[sealedOthers] != "", Certificate: h.Fields[sealedCertificate],
	}
}

// verificationView shows a question and its answer as far as this centre can open them.
func (s *Service) verificationView(v *registrypb.Verification) *nodepb.Verification {
	out := &nodepb.Verification{Id: hex.EncodeToString(v.GetId()), AskedAtMillis: v.GetAskedAtMillis(), AnsweredAtMillis: v.GetAnsweredAtMillis()}
	if h, err := s.c.Keys.OpenHidden(v.GetQuestion()); err == nil {
		out.By, out.Question = h.Fields[ledger.EventBy], questionOf(h)
	}
	if h, err := s.c.Keys.OpenHidden(v.GetAnswer()); err == nil {
		out.Report, out.Refusal, out.AnsweredBy = []byte(h.Fields[sealedReport]), h.Fields[sealedRefusal], h.Fields[sealedAnsweredBy]
	}
	for _, seq := range v.GetRecords() {
		if rec, err := s.c.Ledger.State().RecordBySeq(seq); err == nil {
			out.Numbers = append(out.Numbers, rec.GetNumber())
		}
	}
	return out
}

// shown returns what a caller may see of a question, nil if that is nothing. A registrant or verifier sees what it has asked itself; of records it
// is told by the report only, for the registry also notes which ones it was not told of.
func (s *Service) shown(caller identity.Subject, v *registrypb.Verification) *nodepb.Verification {
	view := s.verificationView(v)
	if caller.Has(identity.Registrant) || onlyVerifies(caller) {
		if view.Numbers = nil; view.GetBy() != call.AskerOf(caller) {
			return nil
		}
	}
	return view
}

func (s *Service) findVerification(ctx context.Context, text string) (*registrypb.Verification, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	id, err := hex.DecodeString(text)
	if err != nil || len(id) != registry.VerificationIDBytes {
		return nil, fmt.Errorf("verification %.60q: want its %d hex digits: %w", text, 2*registry.VerificationIDBytes, rpc.ErrInvalid)
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LEADER); err != nil {
		return nil, err
	}
	v, err := s.c.Ledger.State().Verification(s.c.Node.Centre, id)
	if errors.Is(err, registry.ErrNotFound) || err == nil && s.shown(rpc.CallerOf(ctx).Subject, v) == nil {
		return nil, fmt.Errorf("verification %s at centre %s: %w", text, s.c.Node.Centre, rpc.ErrNotFound)
	}
	return v, err
}

// Show returns a question with its answer.
func (s VerificationsServer) Show(ctx context.Context, req *nodepb.ShowVerificationRequest) (*nodepb.Verification, error) {
	v, err := s.findVerification(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	return s.shown(rpc.CallerOf(ctx).Subject, v), nil
}

// MostLookedAt bounds how many questions one page is made from.
const MostLookedAt = 1000

// List returns who asked what, oldest first, a page at a time.
func (s VerificationsServer) List(ctx context.Context, req *nodepb.ListVerificationsRequest) (*nodepb.ListVerificationsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	limit := int(req.GetLimit())
	if limit == 0 {
		limit = call.DefaultPageSize
	}
	if limit > call.MaxPageSize {
		return nil, fmt.Errorf("at most %d verifications in one answer, ask for the next page: %w", call.MaxPageSize, rpc.ErrInvalid)
	}
	var after []byte
	if req.GetSinceMillis() > 0 {
		after = registry.VerificationsSince(req.GetSinceMillis())
	}
	if req.GetAfter() != "" {
		var err error
		if after, err = hex.DecodeString(req.GetAfter()); err != nil || len(after) != registry.VerificationIDBytes {
			return nil, fmt.Errorf("after %.60q: want next_after of the page before: %w", req.GetAfter(), rpc.ErrInvalid)
		}
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LEADER); err != nil {
		return nil, err
	}
	reply, looked := &nodepb.ListVerificationsReply{}, 0
	err := s.c.Ledger.State().Verifications(s.c.Node.Centre, after, req.GetWaiting(), func(v *registrypb.Verification) bool {
		looked++
		if len(reply.GetVerifications()) == limit || looked > MostLookedAt || ctx.Err() != nil {
			reply.NextAfter = hex.EncodeToString(after)
			return false
		}
		after = v.GetId()
		view := s.shown(rpc.CallerOf(ctx).Subject, v)
		if view == nil {
			return true
		}
		if number := req.GetNumber(); number == "" || view.GetQuestion().GetNumber() == number || slices.Contains(view.GetNumbers(), number) ||
			strings.Contains(string(view.GetReport()), number) {
			view.Report = nil
			reply.Verifications = append(reply.Verifications, view)
		}
		return true
	})
	return reply, errors.Join(err, ctx.Err())
}

// Decide takes the decision of an officer about a question that waits.
func (s VerificationsServer) Decide(ctx context.Context, req *nodepb.DecideVerificationRequest) (*nodepb.Verification, error) {
	v, err := s.findVerification(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if v.GetAnsweredAtMillis() != 0 {
		return nil, fmt.Errorf("verification %s was answered on %s, look at it: %w", req.GetId(), registry.FormatTime(v.GetAnsweredAtMillis()), rpc.ErrState)
	}
	if len(req.GetRefusal()) > maxAskedText {
		return nil, fmt.Errorf("reason of %d bytes, at most %d: %w", len(req.GetRefusal()), maxAskedText, rpc.ErrInvalid)
	}
	asked, err := s.c.Keys.OpenHidden(v.GetQuestion())
	if err != nil {
		return nil, fmt.Errorf("verification %s cannot be read here, have it asked again: %w: %w", req.GetId(), rpc.ErrState, err)
	}
	i := Inquiry{ID: v.GetId(), By: asked.Fields[ledger.EventBy], Question: questionOf(asked), sealed: v.GetQuestion()}
	if strings.Contains(i.By, "/") && !i.Question.GetOthers() { // a registrant, who did not ask for more
		i.registrant = i.By
	}
	officer := call.AccountOf(rpc.CallerOf(ctx).Subject)
	if req.GetRefusal() == "" {
		return s.Verify(ctx, i, officer)
	}
	// A refusal stands in the history of the records as an answer does. Of some questions there is none.
	i.Question.Read = false
	var records []uint64
	if f, err := s.findings(ctx, i); err == nil {
		records = f.seqs
	}
	return s.answer(ctx, i, records, refusal(req.GetRefusal(), officer))
}

// refusal is an answer without a report.
func refusal(why, officer string) keyring.Hidden {
	return keyring.Hidden{Fields: map[string]string{ledger.EventNote: "refused: " + why, sealedRefusal: why, sealedAnsweredBy: officer}}
}

// Findings is a report in the making.
type Findings struct {
	service *Service
	Report  *certificate.Report
	seqs    []uint64 // of the records that it names, or that somebody wanted to pass a certificate off for

	standings map[uint64]map[string]itemlist.FileStanding // by position, see [itemlist.Lists.FileStandings]
}

// findings answers a question from the registry as it is now, the lists of files that its leaves commit to, and the repository.
func (s *Service) findings(ctx context.Context, i Inquiry) (*Findings, error) {
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	state := s.c.Ledger.State()
	size := state.Size()
	root, err := state.Root(size)
	if err != nil {
		return nil, err
	}
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	f := &Findings{service: s, Report: &certificate.Report{
		ID: hex.EncodeToString(i.ID), Origin: network.GetOrigin(), Authority: s.c.Node.Centre, IssuedAt: time.Now(), LogSize: size, Root: root, Scope: certificate.ScopeAuthority,
	}}
	if i.registrant != "" {
		f.Report.Scope = certificate.ScopeAsker
	}
	switch {
	case len(i.Certificate) > 0:
		f.Report.Scope = certificate.ScopeRecord
		err = f.certificate(ctx, i)
	case i.Question.GetNumber() != "":
		f.Report.Scope = certificate.ScopeRecord
		err = f.record(ctx, i)
	default:
		err = f.files(ctx, i)
	}
	if f.Settle(); err != nil {
		return f, err
	}
	if err := f.awaitSecondCentre(ctx); err != nil {
		return f, err
	}
	return f, f.markRecords()
}

// awaitSecondCentre keeps a report from vouching for a number that a certificate could not.
func (f *Findings) awaitSecondCentre(ctx context.Context) error {
	for _, named := range f.Report.Records {
		rec, err := f.service.c.Ledger.State().RecordBySeq(named.Position)
		if err == nil && rec.GetStatementSignature() == "" {
			err = f.service.c.AwaitCorroborated(ctx, rec.GetSeq())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Settle makes a "no" about a file what it is once all were looked for: one that rests on lists that could not be read is none.
func (f *Findings) Settle() {
	for i := range f.Report.Findings {
		x := &f.Report.Findings[i]
		if x.Subject != certificate.SubjectFile || len(x.Numbers) > 0 {
			continue
		}
		if x.Result, x.More = certificate.No, false; f.Report.Unread > 0 {
			x.Result = certificate.Unknown
		}
	}
}

// reported has the standings that released verifiers read. They refuse a report with any other.
var reported = map[recordinfo.Reason]certificate.Standing{
	recordinfo.Amended: certificate.Superseded, recordinfo.Cancelled: certificate.Cancelled,
	recordinfo.Disposed: certificate.Destroyed, recordinfo.Expired: certificate.Destroyed, recordinfo.Rescanned: certificate.Superseded,
}

// name adds a record to the report, as of the size of the log that the report is about, and returns its number. A report has no
// standing that is true of a blocked or purged record, so that is an error.
func (f *Findings) name(rec *registrypb.Record) (string, error) {
	standing := recordinfo.StandingOf(rec)
	if standing.Withheld() {
		return "", storage.NotDestroyed(rec)
	}
	if slices.Contains(f.seqs, rec.GetSeq()) {
		return rec.GetNumber(), nil
	}
	commitment, err := registry.Commitment(f.Report.Origin, rec)
	if err != nil {
		return "", err
	}
	x := certificate.ReportedRecord{Number: rec.GetNumber(), Position: rec.GetSeq(), Commitment: commitment,
		RegisteredAt: time.UnixMilli(rec.GetRegisteredAtMillis()), Standing: certificate.InForce}
	if !standing.InForce() && rec.GetEnded().GetSeq() < f.Report.LogSize {
		x.Standing, x.EndedAt = reported[standing.Decisive().Reason], time.UnixMilli(standing.Decisive().AtMillis)
	}
	f.Report.Records = append(f.Report.Records, x)
	f.seqs = append(f.seqs, rec.GetSeq())
	return rec.GetNumber(), nil
}

// record answers about one record: that there is it, whether files belong to it, and with read whether its bytes are still there.
func (f *Findings) record(ctx context.Context, i Inquiry) error {
	number := i.Question.GetNumber()
	if err := f.service.speaksFor(number); err != nil {
		return err
	}
	if err := CheckJump(f.service.c.Ledger.State(), number); err != nil {
		return err
	}
	rec, err := f.service.c.Ledger.State().RecordByNumber(number)
	if err == nil && i.registrant != "" && registry.CurrentUnit(rec) != i.registrant {
		f.seqs, err = append(f.seqs, rec.GetSeq()), registry.ErrNotFound
	}
	if errors.Is(err, registry.ErrNotFound) || err == nil && rec.GetSeq() >= f.Report.LogSize {
		if i.registrant != "" || len(i.Question.GetFiles()) > 0 || i.Question.GetRead() {
			return fmt.Errorf("record %s, with which something is to be compared: %w", number, rpc.ErrNotFound)
		}
		f.Report.Findings = append(f.Report.Findings, certificate.Finding{Subject: certificate.SubjectRecord, Asked: number, Result: certificate.No})
		return nil
	}
	if err != nil {
		return err
	}
	if _, err := f.name(rec); err != nil {
		return err
	}
	named := []string{number}
	f.Report.Findings = append(f.Report.Findings, certificate.Finding{Subject: certificate.SubjectRecord, Asked: number, Result: certificate.Yes, Numbers: named})
	if err := f.filesOf(ctx, rec, i); err != nil || !i.Question.GetRead() {
		return err
	}
	content := certificate.Finding{Subject: certificate.SubjectContent, Asked: number, Result: certificate.Yes, Numbers: named}
	if err := f.service.readAgain(ctx, rec, i.By); err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		content.Result = certificate.Unknown
	}
	f.Report.Findings = append(f.Report.Findings, content)
	return nil
}

// filesOf looks for files in one record.
func (f *Findings) filesOf(ctx context.Context, rec *registrypb.Record, i Inquiry) error {
	for _, file := range i.Question.GetFiles() {
		d, err := digest.Parse(file)
		if err != nil {
			return err
		}
		x := certificate.Finding{Subject: certificate.SubjectFile, Asked: d.String()}
		found, err := f.service.c.Files.Prove(ctx, rec, d)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil: // of the one list that counts
			f.Report.Unread = 1
		case found != nil:
			x.Result = certificate.Yes
			if err := f.nameFor(ctx, &x, rec, d); err != nil {
				return err
			}
		}
		f.Report.Findings = append(f.Report.Findings, x)
	}
	return nil
}

// files looks for files in all records, or in all of one registrant.
func (f *Findings) files(ctx context.Context, i Inquiry) error {
	s, size := f.service, f.Report.LogSize
	if err := s.c.Records.AwaitCatalogue(ctx, size); err != nil {
		return err
	}
	watermark, err := s.c.Catalogue.Watermark(ctx)
	if err != nil {
		return err
	}
	f.Report.Unread = size - min(watermark, size)
	for _, file := range i.Question.GetFiles() {
		d, err := digest.Parse(file)
		if err != nil {
			return err
		}
		found, more, searched, err := s.c.Files.Find(ctx, d, i.registrant)
		if err != nil {
			return err
		}
		f.Report.Unread = max(f.Report.Unread, searched.GetUnread())
		x := certificate.Finding{Subject: certificate.SubjectFile, Asked: d.String(), Result: certificate.Yes, More: more}
		slices.SortStableFunc(found, func(a, b *nodepb.FoundRecord) int { // those in force first: they decide the answer
			ended := func(r *nodepb.FoundRecord) uint64 { return r.GetRecord().GetRecord().GetEnded().GetSeq() }
			return cmp.Compare(min(ended(a), 1), min(ended(b), 1))
		})
		for _, r := range found {
			rec := r.GetRecord().GetRecord()
			if rec.GetSeq() >= size {
				continue
			}
			if len(x.Numbers) == maxReportedPerFile {
				x.More = true
				break
			}
			if err := f.nameFor(ctx, &x, rec, d); err != nil {
				return err
			}
		}
		if more && len(x.Numbers) == 0 {
			f.Report.Unread = max(f.Report.Unread, 1)
		}
		f.Report.Findings = append(f.Report.Findings, x)
	}
	return nil
}

// certificate answers whether a certificate is genuine. It tells nothing about any record but whether that of a genuine one counts.
func (f *Findings) certificate(ctx context.Context, i Inquiry) error {
	raw := certificate.FromPaper(i.Certificate)
	c, err := certificate.Parse(raw)
	if err != nil {
		return fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	authority, _ := c.Value(tlog.FieldAuthority)
	if answers, err := f.service.c.Info.AnswersFor(authority); err != nil || answers != f.service.c.Node.Centre {
		return errors.Join(err, &ElsewhereError{answers})
	}
	x := certificate.Finding{Subject: certificate.SubjectCertificate, Asked: digest.Of(raw).String(), Result: certificate.No}
	i.Question.Certificate = x.Asked
	number, _ := c.Value(tlog.FieldNumber)
	if err := CheckJump(f.service.c.Ledger.State(), number); err != nil {
		return err
	}

	_, err = f.service.Confirm(ctx, raw)
	if err != nil && !errors.Is(err, ErrFalse) {
		return err
	}
	genuine := err == nil

	rec, err := f.service.c.Ledger.State().RecordByNumber(number)
	switch {
	case !genuine && (errors.Is(err, registry.ErrNotFound) || errors.Is(err, registry.ErrNumber)):
	case err != nil:
		return err
	case genuine && (i.Holder || i.registrant != "") && recordinfo.StandingOf(rec).Withheld():
		f.seqs = append(f.seqs, rec.GetSeq())
		return fmt.Errorf("record of certificate %s: %w", x.Asked, rpc.ErrNotFound)
	case genuine:
		if _, err := f.name(rec); err != nil {
			return err
		}
		x.Result, x.Numbers = certificate.Yes, []string{number}
	case !i.Holder: // who has no credential does not write into the history of a record with what he made up
		f.seqs = append(f.seqs, rec.GetSeq())
	}
	if f.Report.Findings = append(f.Report.Findings, x); !genuine {
		return nil
	}
	return f.filesOf(ctx, rec, i)
}

// ElsewhereError says which authority a certificate has to be shown to.
type ElsewhereError struct{ Authority string }

func (e *ElsewhereError) Error() string {
	return fmt.Sprintf("authority %s answers for this record, ask there: %v", e.Authority, rpc.ErrElsewhere)
}

func (e *ElsewhereError) Unwrap() error { return rpc.ErrElsewhere }

// readAgain reads every stored byte of a record and holds it to what was registered. It returns nil if all of it is there; damaged files
// of the repository are healed on the way, from other copies.
func (s *Service) readAgain(ctx context.Context, rec *registrypb.Record, by string) error {
	if err := storage.NotDestroyed(rec); err != nil {
		return err
	}
	if len(registry.DestroyedItems(rec)) > 0 { // nobody may be told that all of it is there
		return message.New("about.record", "record", rec.GetNumber()).Wrap(registry.ErrItemDestroyed)
	}
	bag, err := s.c.Repositories.OpenBag(ctx, rec)
	if err == nil {
		err = s.c.Repositories.Whole(ctx, rec, bag.Want)
	}
	if err == nil {
		s.c.Outbox.Note(life.FixityOK, ledger.AboutRecord(rec), by, message.New("note.verification_read").Text)
	} else if ctx.Err() == nil { // which need not be the store's fault: a check of it tells
		s.c.Incidents.Raise(alarm.Damaged, message.New("verification.unreadable"), fmt.Errorf("%s: %w", rec.GetNumber(), err))
	}
	return cmp.Or(ctx.Err(), err)
}

// DueVerifications are questions that only an officer of the authority may answer.
func (s *Service) DueVerifications(_, _ time.Time) ([]*nodepb.DueItem, error) {
	item := call.Remind(&nodepb.DueItem{Kind: "verification", Subject: s.c.Node.Centre}, message.New("due.verification"))
	err := s.c.Ledger.State().Verifications(s.c.Node.Centre, nil, true, func(v *registrypb.Verification) bool {
		if call.CountAnother(item); item.Count == 1 {
			item.SinceMillis, item.Target = v.GetAskedAtMillis(), hex.EncodeToString(v.GetId())
		}
		return true
	})
	if err != nil || item.GetCount() == 0 {
		return nil, err
	}
	return []*nodepb.DueItem{item}, nil
}
