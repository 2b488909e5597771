package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/alarm"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// verificationsService answers whether files, records and certificates are as this centre's authority registered them.
type verificationsService struct {
	nodepb.UnimplementedVerificationsServer
	n *Node
}

// Bounds of one question.
const (
	maxAskedFiles      = 32
	maxAskedText       = 1 << 10           // bytes of a name or a purpose
	maxCertificate     = tlog.MaxProofSize // time-stamps make it longer over the years
	maxReportedPerFile = 8
)

// How often one account may ask: every question stays in the registry for ever.
const (
	asksAtOnce = 60
	asksPerSec = 0.1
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
	case len(proof) > maxCertificate:
		return invalid("certificate of %d bytes, at most %d", len(proof), maxCertificate)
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
func (n *Node) waits(caller identity.Subject, q *nodepb.Question) bool {
	return !caller.Has(identity.Registrar) && (!n.cfg.AutomaticVerification || caller.Has(identity.Verifier) || q.GetOthers() || q.GetAsker() != "")
}

// Ask registers a question, with its answer if that needs no officer. The report leaves the node once it is registered.
func (s verificationsService) Ask(ctx context.Context, req *nodepb.AskRequest) (*nodepb.Verification, error) {
	v, err := s.ask(ctx, req)
	if err == nil && rpc.CallerOf(ctx).Subject.Has(identity.Registrant) {
		v.Numbers = nil // see shown
	}
	return v, err
}

func (s verificationsService) ask(ctx context.Context, req *nodepb.AskRequest) (*nodepb.Verification, error) {
	n, caller := s.n, rpc.CallerOf(ctx).Subject
	if err := n.own(ctx); err != nil {
		return nil, err
	}
	q := req.GetQuestion()
	if q == nil {
		q = &nodepb.Question{}
	}
	if err := checkQuestion(caller, q, req.GetCertificate()); err != nil {
		return nil, err
	}
	if err := n.asks.Ask(caller.String(), time.Now()); err != nil {
		return nil, err
	}
	if q.GetNumber() != "" {
		if err := n.speaksFor(q.GetNumber()); err != nil {
			return nil, err
		}
	}
	i := inquiry{id: newDatedID(time.Now()), by: askerOf(caller), question: q, certificate: req.GetCertificate()}
	if !n.waits(caller, q) {
		if caller.Has(identity.Registrant) {
			i.registrant = registrantOf(caller)
		}
		return n.verify(ctx, i, i.by)
	}
	if len(i.certificate) > 0 {
		return nil, fmt.Errorf("certificates are verified at once or not at all: ask for the record by its number: %w", rpc.ErrState)
	}
	sealed, err := n.sealHidden(questionFields(i.by, q))
	if err != nil {
		return nil, err
	}
	return n.register(ctx, &registrypb.Verification{Id: i.id, Authority: n.cfg.Centre, Question: sealed})
}

// askerOf names who asks. A registrant and an officer may have the same account.
func askerOf(caller identity.Subject) string {
	if caller.Has(identity.Registrant) {
		return registrantOf(caller)
	}
	return accountOf(caller)
}

// speaksFor refuses the number of a record that another authority answers for.
func (n *Node) speaksFor(number string) error {
	parsed, err := registry.ParseNumber(number)
	if err != nil {
		return err
	}
	if answers, err := n.answersFor(parsed.Authority); err != nil || answers != n.cfg.Centre {
		return errors.Join(err, &elsewhereError{answers})
	}
	return nil
}

// newDatedID returns an ID that sorts by time.
func newDatedID(now time.Time) []byte {
	id := make([]byte, registry.VerificationIDBytes)
	rand.Read(id[copy(id, registry.VerificationsSince(now.UnixMilli())):])
	return id
}

// register puts a question or its answer into the registry and returns what stands there: somebody else may have been quicker.
func (n *Node) register(ctx context.Context, v *registrypb.Verification) (*nodepb.Verification, error) {
	if _, err := n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutVerification{PutVerification: v}}); err != nil {
		return nil, err
	}
	now, err := n.ledger.state().Verification(v.GetAuthority(), v.GetId())
	if err != nil {
		return nil, fmt.Errorf("it is registered, and this replica does not know it yet; ask for it by its ID %x: %w: %w", v.GetId(), rpc.ErrOutcomeUnknown, err)
	}
	return n.verificationView(now), nil
}

// inquiry is a question on its way to an answer.
type inquiry struct {
	id          []byte
	by          string // who asks, as he is known here
	holder      bool   // who asks has no credential, only a certificate
	question    *nodepb.Question
	sealed      []byte // the question, if it is registered already
	certificate []byte
	registrant  string // only its records are looked at; empty = all
}

// verify finds the answer, signs it in the authority's name and registers it.
func (n *Node) verify(ctx context.Context, i inquiry, officer string) (*nodepb.Verification, error) {
	f, err := n.findings(ctx, i)
	if errors.Is(err, rpc.ErrNotFound) { // somebody tried, which is kept too
		_, kept := n.answer(ctx, i, f.seqs, refusal(err.Error(), officer))
		return nil, errors.Join(err, kept)
	}
	if err != nil {
		return nil, err
	}
	now, err := n.keys.Signing()
	if err != nil {
		return nil, err
	}
	raw, err := f.report.Sign(now.VKey, func(position uint64, statement []byte) (string, error) {
		return now.signFor(n.ledger.state(), position, statement)
	})
	if err != nil {
		return nil, err
	}
	return n.answer(ctx, i, f.seqs, hiddenValues{Fields: map[string]string{
		eventNote: "report " + f.report.ID + ": " + string(f.report.Answer()), sealedReport: string(raw), sealedAnsweredBy: officer,
	}})
}

// answer registers what came of a question.
func (n *Node) answer(ctx context.Context, i inquiry, records []uint64, hidden hiddenValues) (*nodepb.Verification, error) {
	hidden.Fields[eventBy] = i.by
	if s := i.question.GetAsker(); s != "" {
		hidden.Fields[eventNote] += "; for " + s
	}
	if s := i.question.GetPurpose(); s != "" {
		hidden.Fields[eventNote] += "; purpose: " + s
	}
	answer, err := n.sealHidden(hidden)
	if err == nil && i.sealed == nil {
		i.sealed, err = n.sealHidden(questionFields(i.by, i.question))
	}
	if err != nil {
		return nil, err
	}
	return n.register(ctx, &registrypb.Verification{Id: i.id, Authority: n.cfg.Centre, Question: i.sealed, Answer: answer, Records: records})
}

// questionFields and questionOf are how a question is sealed.
func questionFields(by string, q *nodepb.Question) hiddenValues {
	flag := map[bool]string{true: "yes"}
	return hiddenValues{Fields: map[string]string{
		eventBy: by, sealedAsker: q.GetAsker(), sealedPurpose: q.GetPurpose(), sealedNumber: q.GetNumber(), sealedFiles: strings.Join(q.GetFiles(), " "),
		sealedRead: flag[q.GetRead()], sealedOthers: flag[q.GetOthers()], sealedCertificate: q.GetCertificate(),
	}}
}

func questionOf(h hiddenValues) *nodepb.Question {
	return &nodepb.Question{
		Asker: h.Fields[sealedAsker], Purpose: h.Fields[sealedPurpose], Number: h.Fields[sealedNumber], Files: strings.Fields(h.Fields[sealedFiles]),
		Read: h.Fields[sealedRead] != "", Others: h.Fields[sealedOthers] != "", Certificate: h.Fields[sealedCertificate],
	}
}

// verificationView shows a question and its answer as far as this centre can open them.
func (n *Node) verificationView(v *registrypb.Verification) *nodepb.Verification {
	out := &nodepb.Verification{Id: hex.EncodeToString(v.GetId()), AskedAtMillis: v.GetAskedAtMillis(), AnsweredAtMillis: v.GetAnsweredAtMillis()}
	if h, err := n.keys.openHidden(v.GetQuestion()); err == nil {
		out.By, out.Question = h.Fields[eventBy], questionOf(h)
	}
	if h, err := n.keys.openHidden(v.GetAnswer()); err == nil {
		out.Report, out.Refusal, out.AnsweredBy = []byte(h.Fields[sealedReport]), h.Fields[sealedRefusal], h.Fields[sealedAnsweredBy]
	}
	for _, seq := range v.GetRecords() {
		if rec, err := n.ledger.state().RecordBySeq(seq); err == nil {
			out.Numbers = append(out.Numbers, rec.GetNumber())
		}
	}
	return out
}

// shown returns what a caller may see of a question, nil if that is nothing. A registrant or verifier sees what it has asked itself; of records it
// is told by the report only, for the registry also notes which ones it was not told of.
func (n *Node) shown(caller identity.Subject, v *registrypb.Verification) *nodepb.Verification {
	view := n.verificationView(v)
	if caller.Has(identity.Registrant) || caller.Has(identity.Verifier) {
		if view.Numbers = nil; view.GetBy() != askerOf(caller) {
			return nil
		}
	}
	return view
}

func (s verificationsService) find(ctx context.Context, text string) (*registrypb.Verification, error) {
	if err := s.n.own(ctx); err != nil {
		return nil, err
	}
	id, err := hex.DecodeString(text)
	if err != nil || len(id) != registry.VerificationIDBytes {
		return nil, fmt.Errorf("verification %.60q: want its %d hex digits: %w", text, 2*registry.VerificationIDBytes, rpc.ErrInvalid)
	}
	if err := s.n.ledger.Await(ctx, nodepb.ReadLevel_LEADER); err != nil {
		return nil, err
	}
	v, err := s.n.ledger.state().Verification(s.n.cfg.Centre, id)
	if errors.Is(err, registry.ErrNotFound) || err == nil && s.n.shown(rpc.CallerOf(ctx).Subject, v) == nil {
		return nil, fmt.Errorf("verification %s at centre %s: %w", text, s.n.cfg.Centre, rpc.ErrNotFound)
	}
	return v, err
}

// Show returns a question with its answer.
func (s verificationsService) Show(ctx context.Context, req *nodepb.ShowVerificationRequest) (*nodepb.Verification, error) {
	v, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	return s.n.shown(rpc.CallerOf(ctx).Subject, v), nil
}

// mostLookedAt bounds how many questions one page is made from.
const mostLookedAt = 1000

// List returns who asked what, oldest first, a page at a time.
func (s verificationsService) List(ctx context.Context, req *nodepb.ListVerificationsRequest) (*nodepb.ListVerificationsReply, error) {
	n := s.n
	if err := n.own(ctx); err != nil {
		return nil, err
	}
	limit := int(req.GetLimit())
	if limit == 0 {
		limit = usualListed
	}
	if limit > mostListed {
		return nil, fmt.Errorf("at most %d verifications in one answer, ask for the next page: %w", mostListed, rpc.ErrInvalid)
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
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LEADER); err != nil {
		return nil, err
	}
	reply, looked := &nodepb.ListVerificationsReply{}, 0
	err := n.ledger.state().Verifications(n.cfg.Centre, after, req.GetWaiting(), func(v *registrypb.Verification) bool {
		looked++
		if len(reply.GetVerifications()) == limit || looked > mostLookedAt || ctx.Err() != nil {
			reply.NextAfter = hex.EncodeToString(after)
			return false
		}
		after = v.GetId()
		view := n.shown(rpc.CallerOf(ctx).Subject, v)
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
func (s verificationsService) Decide(ctx context.Context, req *nodepb.DecideVerificationRequest) (*nodepb.Verification, error) {
	n := s.n
	v, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if v.GetAnsweredAtMillis() != 0 {
		return nil, fmt.Errorf("verification %s was answered on %s, look at it: %w", req.GetId(), registry.FormatTime(v.GetAnsweredAtMillis()), rpc.ErrState)
	}
	if len(req.GetRefusal()) > maxAskedText {
		return nil, fmt.Errorf("reason of %d bytes, at most %d: %w", len(req.GetRefusal()), maxAskedText, rpc.ErrInvalid)
	}
	asked, err := n.keys.openHidden(v.GetQuestion())
	if err != nil {
		return nil, fmt.Errorf("verification %s cannot be read here, have it asked again: %w: %w", req.GetId(), rpc.ErrState, err)
	}
	i := inquiry{id: v.GetId(), by: asked.Fields[eventBy], question: questionOf(asked), sealed: v.GetQuestion()}
	if strings.Contains(i.by, "/") && !i.question.GetOthers() { // a registrant, who did not ask for more
		i.registrant = i.by
	}
	officer := accountOf(rpc.CallerOf(ctx).Subject)
	if req.GetRefusal() == "" {
		return n.verify(ctx, i, officer)
	}
	// A refusal stands in the history of the records as an answer does. Of some questions there is none.
	i.question.Read = false
	var records []uint64
	if f, err := n.findings(ctx, i); err == nil {
		records = f.seqs
	}
	return n.answer(ctx, i, records, refusal(req.GetRefusal(), officer))
}

// refusal is an answer without a report.
func refusal(why, officer string) hiddenValues {
	return hiddenValues{Fields: map[string]string{eventNote: "refused: " + why, sealedRefusal: why, sealedAnsweredBy: officer}}
}

// findings is a report in the making.
type findings struct {
	n      *Node
	report *certificate.Report
	seqs   []uint64 // of the records that it names, or that somebody wanted to pass a certificate off for
}

// findings answers a question from the registry as it is now, the lists of files that its leaves commit to, and the repository.
func (n *Node) findings(ctx context.Context, i inquiry) (*findings, error) {
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	state := n.ledger.state()
	size := state.Size()
	root, err := state.Root(size)
	if err != nil {
		return nil, err
	}
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	f := &findings{n: n, report: &certificate.Report{
		ID: hex.EncodeToString(i.id), Origin: network.GetOrigin(), Authority: n.cfg.Centre, IssuedAt: time.Now(), LogSize: size, Root: root, Scope: certificate.ScopeAuthority,
	}}
	if i.registrant != "" {
		f.report.Scope = certificate.ScopeAsker
	}
	switch {
	case len(i.certificate) > 0:
		f.report.Scope = certificate.ScopeRecord
		err = f.certificate(ctx, i)
	case i.question.GetNumber() != "":
		f.report.Scope = certificate.ScopeRecord
		err = f.record(ctx, i)
	default:
		err = f.files(ctx, i)
	}
	f.settle()
	return f, err
}

// settle makes a "no" about a file what it is once all were looked for: one that rests on lists that could not be read is none.
func (f *findings) settle() {
	for i := range f.report.Findings {
		x := &f.report.Findings[i]
		if x.Subject != certificate.SubjectFile || len(x.Numbers) > 0 {
			continue
		}
		if x.Result, x.More = certificate.No, false; f.report.Unread > 0 {
			x.Result = certificate.Unknown
		}
	}
}

// name adds a record to the report, as of the size of the log that the report is about, and returns its number.
func (f *findings) name(rec *registrypb.Record) (string, error) {
	if slices.Contains(f.seqs, rec.GetSeq()) {
		return rec.GetNumber(), nil
	}
	commitment, err := registry.Commitment(f.report.Origin, rec)
	if err != nil {
		return "", err
	}
	x := certificate.ReportedRecord{Number: rec.GetNumber(), Position: rec.GetSeq(), Commitment: commitment,
		RegisteredAt: time.UnixMilli(rec.GetRegisteredAtMillis()), Standing: certificate.InForce}
	if ended := rec.GetEnded(); ended != nil && ended.GetSeq() < f.report.LogSize {
		x.EndedAt, x.Standing = time.UnixMilli(ended.GetAtMillis()), certificate.Cancelled
		switch tlog.LeafKind(ended.GetKind()) {
		case tlog.LeafSupersession:
			x.Standing = certificate.Superseded
		case tlog.LeafDestruction:
			x.Standing = certificate.Destroyed
		}
	}
	f.report.Records = append(f.report.Records, x)
	f.seqs = append(f.seqs, rec.GetSeq())
	return rec.GetNumber(), nil
}

// answersFor returns the authority that speaks for the records of a code: its own, or the one that took its division over once its centre was removed.
func (n *Node) answersFor(code string) (string, error) {
	now, err := registry.CurrentDivision(code)
	if err != nil || now.Code == code || code == n.cfg.Centre {
		return code, nil //nolint:nilerr // of a code that nobody knows it is nobody else
	}
	removed, err := n.ledger.state().Removed(code)
	if err != nil || !removed {
		return code, err
	}
	return now.Code, nil
}

// record answers about one record: that there is it, whether files belong to it, and with read whether its bytes are still there.
func (f *findings) record(ctx context.Context, i inquiry) error {
	number := i.question.GetNumber()
	if err := f.n.speaksFor(number); err != nil {
		return err
	}
	rec, err := f.n.ledger.state().RecordByNumber(number)
	if err == nil && i.registrant != "" && rec.GetRegistrant() != i.registrant {
		f.seqs, err = append(f.seqs, rec.GetSeq()), registry.ErrNotFound
	}
	if errors.Is(err, registry.ErrNotFound) || err == nil && rec.GetSeq() >= f.report.LogSize {
		if i.registrant != "" || len(i.question.GetFiles()) > 0 || i.question.GetRead() {
			return fmt.Errorf("record %s, with which something is to be compared: %w", number, rpc.ErrNotFound)
		}
		f.report.Findings = append(f.report.Findings, certificate.Finding{Subject: certificate.SubjectRecord, Asked: number, Result: certificate.No})
		return nil
	}
	if err != nil {
		return err
	}
	if _, err := f.name(rec); err != nil {
		return err
	}
	named := []string{number}
	f.report.Findings = append(f.report.Findings, certificate.Finding{Subject: certificate.SubjectRecord, Asked: number, Result: certificate.Yes, Numbers: named})
	if err := f.filesOf(ctx, rec, i); err != nil || !i.question.GetRead() {
		return err
	}
	content := certificate.Finding{Subject: certificate.SubjectContent, Asked: number, Result: certificate.Yes, Numbers: named}
	if err := f.n.readAgain(ctx, rec, i.by); err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		content.Result = certificate.Unknown
	}
	f.report.Findings = append(f.report.Findings, content)
	return nil
}

// filesOf looks for files in one record.
func (f *findings) filesOf(ctx context.Context, rec *registrypb.Record, i inquiry) error {
	for _, file := range i.question.GetFiles() {
		d, err := digest.Parse(file)
		if err != nil {
			return err
		}
		x := certificate.Finding{Subject: certificate.SubjectFile, Asked: d.String()}
		found, err := f.n.files.prove(ctx, rec, d)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil: // of the one list that counts
			f.report.Unread = 1
		case found != nil:
			x.Result, x.Numbers = certificate.Yes, []string{rec.GetNumber()}
		}
		f.report.Findings = append(f.report.Findings, x)
	}
	return nil
}

// files looks for files in all records, or in all of one registrant.
func (f *findings) files(ctx context.Context, i inquiry) error {
	n, size := f.n, f.report.LogSize
	if err := n.awaitCatalogue(ctx, size); err != nil {
		return err
	}
	watermark, err := n.catalogue.Watermark(ctx)
	if err != nil {
		return err
	}
	f.report.Unread = size - min(watermark, size)
	for _, file := range i.question.GetFiles() {
		d, err := digest.Parse(file)
		if err != nil {
			return err
		}
		found, more, searched, err := n.files.find(ctx, d, i.registrant)
		if err != nil {
			return err
		}
		f.report.Unread = max(f.report.Unread, searched.GetUnread())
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
			number, err := f.name(rec)
			if err != nil {
				return err
			}
			x.Numbers = append(x.Numbers, number)
		}
		if more && len(x.Numbers) == 0 {
			f.report.Unread = max(f.report.Unread, 1)
		}
		f.report.Findings = append(f.report.Findings, x)
	}
	return nil
}

// certificate answers whether a certificate is genuine. It tells nothing about any record but whether that of a genuine one counts.
func (f *findings) certificate(ctx context.Context, i inquiry) error {
	raw := certificate.FromPaper(i.certificate)
	c, err := certificate.Parse(raw)
	if err != nil {
		return fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	authority, _ := c.Value(tlog.FieldAuthority)
	if answers, err := f.n.answersFor(authority); err != nil || answers != f.n.cfg.Centre {
		return errors.Join(err, &elsewhereError{answers})
	}
	x := certificate.Finding{Subject: certificate.SubjectCertificate, Asked: digest.Of(raw).String(), Result: certificate.No}
	i.question.Certificate = x.Asked
	number, _ := c.Value(tlog.FieldNumber)
	rec, err := f.n.ledger.state().RecordByNumber(number)
	genuine := false
	if err == nil {
		genuine, err = f.n.genuine(raw, rec)
	}
	switch {
	case errors.Is(err, registry.ErrNotFound), errors.Is(err, registry.ErrNumber):
	case err != nil:
		return err
	case genuine:
		if _, err := f.name(rec); err != nil {
			return err
		}
		x.Result, x.Numbers = certificate.Yes, []string{number}
	case !i.holder: // who has no credential does not write into the history of a record with what he made up
		f.seqs = append(f.seqs, rec.GetSeq())
	}
	if f.report.Findings = append(f.report.Findings, x); !genuine {
		return nil
	}
	return f.filesOf(ctx, rec, i)
}

// elsewhereError says which authority a certificate has to be shown to.
type elsewhereError struct{ authority string }

func (e *elsewhereError) Error() string {
	return fmt.Sprintf("authority %s answers for this record, ask there: %v", e.authority, rpc.ErrElsewhere)
}

func (e *elsewhereError) Unwrap() error { return rpc.ErrElsewhere }

// genuine reports whether a certificate proves a record, under the voters of its time or those of now.
func (n *Node) genuine(raw []byte, rec *registrypb.Record) (bool, error) {
	_, then, err := coveredBy(n.ledger.state(), rec.GetSeq())
	if errors.Is(err, rpc.ErrNotPublished) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	now, err := n.ledger.state().Policy()
	if err != nil {
		return false, err
	}
	for _, policy := range []*tlog.Policy{then, now} {
		if held, err := certificate.Verify(raw, policy); err == nil && held.Seq == rec.GetSeq() {
			return true, nil
		}
	}
	return false, nil
}

// readAgain reads every stored byte of a record and holds it to what was registered. It returns nil if all of it is there; damaged files
// of the repository are healed on the way, from other copies.
func (n *Node) readAgain(ctx context.Context, rec *registrypb.Record, by string) error {
	if err := thereIs(rec); err != nil {
		return err
	}
	bag, err := n.files.open(ctx, rec)
	if err == nil {
		err = n.keeper.Whole(ctx, rec, bag.want)
	}
	if err == nil {
		n.journal.Note(life.FixityOK, aboutRecord(rec), by, "read again for a verification")
	} else if ctx.Err() == nil { // which need not be the store's fault: a check of it tells
		n.incidents.Raise(alarm.Damaged, "a record that is to be verified cannot be read whole, see `dengbei backup check`", fmt.Errorf("%s: %w", rec.GetNumber(), err))
	}
	return cmp.Or(ctx.Err(), err)
}
