package transfer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/papers/form"
	"dengbei/registry/registrypb"
)

const (
	maxOutcomeBytes = 6 << 10 // so that it fits into an event after it is quoted once more
	maxFindings     = 12
	maxTextBytes    = 600
)

// outcome is what the inspection of one record found. It is sealed into the record's event.
type outcome struct {
	Result   fournature.Result            `json:"result"` // empty: not inspected
	Opening  string                       `json:"opening,omitempty"`
	Items    map[string]fournature.Result `json:"items,omitempty"` // see [form.ResultsOf]
	Findings []finding                    `json:"findings,omitempty"`
	Omitted  int                          `json:"omitted,omitempty"`
	Part     *part                        `json:"part,omitempty"` // of a superseded record
}

type finding struct {
	Item    string             `json:"item"`
	Code    string             `json:"code"`
	Result  fournature.Result  `json:"result"`
	Path    string             `json:"path,omitempty"`
	Message fournature.Message `json:"message"`
}

func (o outcome) passed() bool {
	return o.Result == fournature.Pass || o.Result == fournature.Warn || o.Result == fournature.Open
}

// severity orders results: what stops a transfer is highest.
func severity(r fournature.Result) int {
	return slices.Index([]fournature.Result{fournature.Skip, fournature.Pass, fournature.Open, fournature.Warn, fournature.Pending, fournature.Fail}, r)
}

func clip(text string) string { return call.Clip(text, maxTextBytes) }

// outcomeOf returns a record's outcome in the newest inspection of a transfer. It is zero if there is none, or if it cannot be opened any more.
func (s *Service) outcomeOf(x *registrypb.Transfer, seq uint64) (o outcome, _ error) {
	e, found, err := s.c.Ledger.State().TransferInspection(x, seq)
	if !found {
		return o, err
	}
	if blocked, err := s.blocked(seq); blocked || err != nil { // findings name its files
		return s.blockedOutcome(x, e), err
	}
	hidden, err := s.c.Keys.OpenHidden(e.GetSealed())
	if err != nil || json.Unmarshal([]byte(hidden.Fields[recordinfo.SealedOutcome]), &o) != nil {
		return outcome{}, nil
	}
	return o, nil
}

// blockedOutcome returns the outcome of a blocked record. The block fails a transfer that nobody has signed, and changes no signed result.
func (s *Service) blockedOutcome(x *registrypb.Transfer, inspection *registrypb.Event) (o outcome) {
	if signedAt(x) == unsigned {
		return stopped("ended")
	}
	if kept := s.c.Records.KeptFigures(inspection.GetSeq()); bytes.Equal(kept.Inspection, inspection.GetId()) {
		o = outcome{Result: kept.Transfer.Result, Opening: kept.Transfer.Opening, Items: kept.Transfer.Items}
	}
	if stateOf(x) == registry.TransferSigned { // it cannot be accepted any more
		o.Findings = stopped("ended").Findings
	}
	return o
}

func (s *Service) blocked(seq uint64) (bool, error) {
	rec, err := s.c.Ledger.State().RecordBySeq(seq)
	return registry.Blocked(rec), err
}

// Job inspects the transfers that wait for it.
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "transfer-inspection", Run: job.Plain(s.inspectAll), Changed: func() <-chan struct{} { return s.wake },
		Every: 5 * time.Second, // after a start, the replica may learn of a transfer later than the first run
		Retry: job.Backoff{First: time.Second, Max: time.Minute}, Failure: job.Warn("a transfer to the archive waits for its inspection"),
	}
}

func (s *Service) inspectAll(ctx context.Context) error {
	var waiting []*registrypb.Transfer
	err := s.c.Ledger.State().Transfers(s.c.Node.Centre, nil, true, func(x *registrypb.Transfer) bool {
		if stateOf(x) == registry.TransferInspecting {
			waiting = append(waiting, x)
		}
		return true
	})
	if err != nil || len(waiting) == 0 {
		return err
	}
	if recovering, err := s.c.Repositories.Recovering(); err != nil || recovering { // what has not come back yet is not damaged
		return err
	}
	for _, x := range slices.Backward(waiting) {
		if failed := s.inspectTransfer(ctx, x); failed != nil {
			err = errors.Join(err, fmt.Errorf("transfer %x: %w", x.GetId(), failed))
		}
	}
	return err
}

// inspectTransfer registers the outcome of each record that has none yet, and then the result of all.
func (s *Service) inspectTransfer(ctx context.Context, x *registrypb.Transfer) error {
	state, sum := registry.TransferInspected, sha256.New()
	for _, in := range x.GetRecords() {
		if now, err := s.c.Ledger.State().Transfer(x.GetAuthority(), x.GetId()); err != nil || len(now.GetSteps()) != len(x.GetSteps()) {
			return err // withdrawn or begun again
		}
		if err := s.inspectOnce(ctx, x, in); err != nil {
			return message.New("about.record", "record", in.GetNumber()).Wrap(err)
		}
		e, found, err := s.c.Ledger.State().TransferInspection(x, in.GetSeq())
		if !found {
			return cmp.Or(err, rpc.ErrOutcomeUnknown)
		}
		sum.Write(e.GetSealed())
		if o, err := s.outcomeOf(x, in.GetSeq()); err != nil {
			return err
		} else if !o.passed() {
			state = registry.TransferFailed
		}
	}
	return s.take(ctx, x, &registrypb.TransferStep{State: state, Inspection: sum.Sum(nil)}, ledger.SystemActor, "")
}

func (s *Service) inspectOnce(ctx context.Context, x *registrypb.Transfer, in *registrypb.TransferredRecord) error {
	e, found, err := s.c.Ledger.State().TransferInspection(x, in.GetSeq())
	if found || err != nil {
		return err
	}
	o, err := s.inspect(ctx, x, in)
	if err != nil {
		return err
	}
	if blocked, err := s.blocked(in.GetSeq()); err != nil {
		return err
	} else if blocked { // meanwhile: its purge may be over, and would not blank these findings
		o = stopped("ended")
	}
	text, err := json.Marshal(o)
	for ; err == nil && len(text) > maxOutcomeBytes && len(o.Findings) > 0; text, err = json.Marshal(o) {
		o.Findings, o.Omitted = o.Findings[:len(o.Findings)-1], o.Omitted+1
	}
	if err != nil {
		return err
	}
	note := message.New("note.transfer_inspection", "result", string(o.Result)).Text
	if o.Result == fournature.Open { // only items that do not block are left to a person
		note = message.New("note.transfer_inspection_passed").Text
	}
	if err := s.c.Outbox.Fill(e, life.TransferInspected, map[string]string{ledger.EventBy: ledger.SystemActor, ledger.EventNote: note, recordinfo.SealedOutcome: string(text)}); err != nil {
		return err
	}
	_, err = s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}})
	return err
}

// inspect reads a record's stored bytes. An error says that nobody can tell now.
func (s *Service) inspect(ctx context.Context, x *registrypb.Transfer, in *registrypb.TransferredRecord) (outcome, error) {
	rec, err := s.c.Ledger.State().RecordBySeq(in.GetSeq())
	if err != nil {
		return outcome{}, err
	}
	if registry.StillTransferable(rec, in) != nil {
		return stopped("ended"), nil
	}

	taken, err := s.readPart(ctx, in)
	if errors.Is(err, rpc.ErrLost) {
		return stopped("damaged"), nil
	} else if err != nil {
		return outcome{}, err
	}

	report, opening, err := s.report(ctx, rec, in.GetOpening(), taken)
	if ctx.Err() != nil {
		return outcome{}, ctx.Err()
	}
	if err != nil && !errors.Is(err, rpc.ErrLost) {
		return outcome{}, err
	}
	if err != nil || report.Altered() { // a re-inspection reports damage to those who repair it
		if _, err := s.c.Preservation.Reinspect(ctx, rec, ledger.SystemActor, time.Now(), nil); err != nil && !errors.Is(err, rpc.ErrLost) {
			return outcome{}, err
		}
	} else if taken == nil { // all of it was read
		s.c.Losses.Mark(rec, false)
	}
	if err != nil {
		return stopped("damaged"), nil
	}
	if begun := lastStep(x, registry.TransferInspecting); len(begun.GetReason()) == 0 {
		by, reason := s.opened(begun)
		confirm(report, fournature.Confirmation{Result: fournature.Pass, Officer: by, Reason: reason, At: call.TimeOf(begun.GetAtMillis())})
	}
	warnings, err := s.article21(ctx, x, in, rec, report)
	if opening == intake.OpeningControlled && in.GetOpening() == intake.OpeningOpen { // one opinion for all records may have overlooked it
		warnings = slices.Insert(warnings, 0, ownFinding("X-4", "opened", fournature.Warn))
	}
	o := outcomeFrom(report, warnings...)
	o.Part = taken
	o.Opening, o.Items = opening, form.ResultsOf[fournature.Result](s.carryOver(ctx, rec, report))
	return o, err
}

// carryOver returns the checks of a report. One that nobody has looked at and that holds nothing up takes what was said of the same bytes at
// their registration: an officer's word, or the centre's standing statement.
func (s *Service) carryOver(ctx context.Context, rec *registrypb.Record, report *fournature.Report) []form.Check {
	checks := form.ChecksOf(report)
	text, _ := s.c.Repositories.InspectionReport(ctx, rec) // without it the checks stay open
	registered, err := fournature.ParseReport(text)
	if err != nil {
		return checks
	}
	for n, then := range form.ChecksOf(registered) {
		i := slices.IndexFunc(checks, func(c form.Check) bool { return c.ID == then.ID && c.Result == fournature.Open })
		if i < 0 || report.Items[i].Blocking {
			continue
		}
		if checks[i].Statement = then.Statement; then.Result == fournature.Pass && len(registered.Items[n].Confirmations) > 0 {
			checks[i].Result, checks[i].Carried = fournature.Pass, true
		}
	}
	return checks
}

// report runs the built-in transfer scheme. Like a re-inspection it applies no unit's metadata scheme: the record was registered under the rules
// of its time.
func (s *Service) report(ctx context.Context, rec *registrypb.Record, opening string, taken *part) (_ *fournature.Report, registered string, _ error) {
	_, options, err := inspection.OfKept(s.c.Node)
	if err != nil {
		return nil, "", err
	}
	scheme, err := fournature.SchemeOf(fournature.Transfer)
	if err != nil {
		return nil, "", err
	}
	options.CaseYears = s.c.Node.CaseDeadlineYears
	options.Custody = &fournature.CustodyChange{Opening: opening, Case: len(rec.GetSealedCase()) > 0, ReceivedAt: call.TimeOf(rec.GetReceivedAtMillis())}
	bag, err := s.c.Repositories.OpenBag(ctx, rec)
	if err != nil {
		return nil, "", err
	}
	contents, err := contentsOf(ctx, bag)
	if err != nil {
		return nil, "", err
	}
	yield := func(ctx context.Context, _ int) error { return s.c.Repositories.Urgent.Wait(ctx) }
	identity := func() (fournature.Reading, error) { // the bag's manifests were compared with the certificate
		return fournature.Reading{Tool: fournature.Tool{Name: "dengbei-stored", Version: "1"}, Items: []string{"1-14"}}, nil
	}
	if taken != nil {
		report, err := s.c.Preservation.InspectFiles(ctx, rec, bag, taken.files, scheme, options, yield, identity)
		return report, contents.Record.Opening, err
	}
	report, err := s.c.Preservation.InspectBag(ctx, rec, bag, scheme, options, yield, identity)
	return report, contents.Record.Opening, err
}

// confirm notes an officer's word, if it has a reason, on the items that hold a record up until a person has looked.
func confirm(report *fournature.Report, word fournature.Confirmation) {
	for _, i := range report.Items {
		if word.Reason != "" && i.Blocking && i.Result == fournature.Open {
			_ = report.Confirm(i.ID, word) // it is open, and the word has a reason
		}
	}
}

// stopped is the outcome for a record whose files cannot be looked at.
func stopped(code string) outcome {
	return outcome{Result: fournature.Fail, Items: map[string]fournature.Result{"1-14": fournature.Fail},
		Findings: []finding{ownFinding("1-14", code, fournature.Fail)}}
}

// ownFinding is one that no report has.
func ownFinding(item, code string, result fournature.Result) finding {
	message := fournature.Message{Zh: texts(fournature.LangZh).T("finding." + code), En: texts(fournature.LangEn).T("finding." + code)}
	return finding{Item: item, Code: code, Result: result, Message: message}
}

func outcomeFrom(report *fournature.Report, warnings ...finding) outcome {
	o := outcome{Result: report.Overall, Findings: warnings}
	if len(warnings) > 0 && severity(o.Result) < severity(fournature.Warn) {
		o.Result = fournature.Warn
	}
	for _, i := range report.Items {
		o.Omitted += i.Omitted
		waits := i.Blocking && i.Settled() == fournature.Open
		if waits && i.Reason != nil {
			o.Findings = append(o.Findings, finding{Item: i.ID, Code: i.Code, Result: fournature.Pending, Message: *i.Reason})
		}
		for _, f := range i.Findings {
			if waits && f.Result == fournature.Open {
				f.Result = fournature.Pending
			}
			if severity(f.Result) >= severity(fournature.Warn) {
				o.Findings = append(o.Findings, finding{i.ID, f.Code, f.Result, clip(f.Path), fournature.Message{Zh: clip(f.Plain(fournature.LangZh)), En: clip(f.Message.En)}})
			}
		}
	}
	// One of each kind comes before the second of any, so that a thousand alike hide no other.
	seen, first, rest := map[string]bool{}, []finding(nil), []finding(nil)
	slices.SortStableFunc(o.Findings, func(a, b finding) int { return severity(b.Result) - severity(a.Result) })
	for _, f := range o.Findings {
		if seen[f.Code] {
			rest = append(rest, f)
		} else {
			first, seen[f.Code] = append(first, f), true
		}
	}
	all := append(first, rest...)
	o.Findings = all[:min(len(all), maxFindings)]
	o.Omitted += len(all) - len(o.Findings)
	return o
}
