package ingest

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// ActionTurnedDown is the audit log's action for a submission that was returned or refused. Its reason is the phase, its actor who decided,
// and its Before the submission that it corrects.
const ActionTurnedDown = "turned-down"

// sealedHistory is the sealed value of a submission's first record that holds a [history], as JSON. A purge blanks it with the others.
const sealedHistory = recordinfo.SealedHistory

const maxSealedNoteBytes = 2 << 10

// history is what only the quarantine knows of a registered submission.
type history struct {
	Receipt    []byte          `json:"receipt,omitempty"`
	DecidedBy  string          `json:"by"`
	Inspection string          `json:"inspection"`
	Corrects   digest.Digest   `json:"corrects,omitzero"`
	Note       string          `json:"note,omitempty"`
	Decision   intake.Decision `json:"decision,omitzero"`
}

func (a *Accepted) sealHistory(decision intake.Decision, into keyring.Hidden) error {
	h := history{Receipt: a.State.Receipt, DecidedBy: a.State.DecidedBy, Inspection: a.State.Inspection, Corrects: a.Sub.Corrects, Decision: decision}
	if len(a.Sub.Records) == 1 && len(a.Sub.Note) <= maxSealedNoteBytes { // the purge of a second record would not reach it
		h.Note = a.Sub.Note
	}
	text, err := json.Marshal(h)
	into.Fields[sealedHistory] = string(text)
	return err
}

// historyOf returns what was sealed with a submission's first record. Earlier releases sealed nothing.
func (s *Service) historyOf(first *registrypb.Record) (h history) {
	hidden, _ := s.keys.OpenHidden(first.GetContent().GetSealed())
	if json.Unmarshal([]byte(hidden.Fields[sealedHistory]), &h) != nil {
		return history{DecidedBy: "registry"}
	}
	return h
}

func (s *Service) sealedNote(id digest.Digest) string {
	all, err := recordinfo.RecordsOf(s.ledger.State(), s.cfg.Centre, id)
	if err != nil {
		return ""
	}
	return s.historyOf(all[0]).Note
}

// auditDecision lets a recovery tell a submission that was turned down from one that was lost, and shows auditors what a policy accepted.
func (d *Pipeline) auditDecision(before intake.Phase, s intake.State) {
	accepted := before == intake.Inspected && s.Phase == intake.Accepted
	if before == s.Phase || !accepted && s.Phase != intake.Returned && s.Phase != intake.Refused || len(s.Receipt) == 0 || d.Audit == nil {
		return
	}
	e := logbook.Entry{Action: ActionTurnedDown, Outcome: logbook.Done, Reason: string(s.Phase), Actor: s.DecidedBy, Object: s.ID.Hex()}
	if accepted {
		e.Action, e.Reason = "accepted", ""
	} else if !s.Corrects.IsZero() {
		e.Before = s.Corrects.Hex()
	}
	if err := d.Audit(e); err != nil {
		d.log.Warn("a decision is not in the audit log", "submission", s.ID.Hex(), "err", err)
	}
}

// RestoreTurnedDown enters a submission by the audit log's entries of its receipt and of [ActionTurnedDown], unless it is here or registered.
func (s *Service) RestoreTurnedDown(receipt, decision logbook.Entry) error {
	id, err := digest.Parse(receipt.Object)
	if err != nil || s.pipeline.Has(id) {
		return err
	}
	corrects, _ := digest.Parse(decision.Before) // mostly none
	return s.quarantine.PutHistory(intake.State{
		Summary: intake.Summary{
			ID: id, Phase: intake.Phase(decision.Reason), Registrant: receipt.Actor, Authority: s.cfg.Centre, Corrects: corrects,
			ReceivedAt: receipt.Time().UTC(), ChangedAt: decision.Time().UTC(),
		},
		DecidedBy: decision.Actor, OfficerOnly: true,
		Reasons: []intake.Reason{{Record: -1, Text: message.New("submission.reasons_lost").Text}},
	})
}

// RestoreHistory enters this centre's registered submissions that the quarantine lacks. It may be repeated.
func (s *Service) RestoreHistory(ctx context.Context) error {
	for rec, err := range ledger.Records(ctx, s.ledger.State(), s.cfg.Centre) {
		if err == nil && rec.GetOrdinal() == 0 {
			err = s.restoreRegistered(ctx, rec)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (s *Service) restoreRegistered(ctx context.Context, first *registrypb.Record) error {
	id, err := digest.FromBytes(digest.SHA256, first.GetSubmission())
	if err != nil {
		return err
	}
	if _, here := s.quarantine.Summary(id); !here && !first.GetReportPurged() {
		if err := s.putRegistered(ctx, id); err != nil {
			return err
		}
	}
	// Looked up last: a purge that ran meanwhile may have found nothing to erase.
	all, err := s.ledger.State().RecordsBySubmission(s.cfg.Centre, id.Bytes())
	if slices.ContainsFunc(all, func(r *registrypb.Record) bool { return r.GetPurgedAtMillis() != 0 }) {
		return s.quarantine.Erase(id)
	}
	return err
}

func (s *Service) putRegistered(ctx context.Context, id digest.Digest) error {
	all, err := s.ledger.State().RecordsBySubmission(s.cfg.Centre, id.Bytes())
	if err != nil {
		return err
	}
	for i, rec := range all { // the quarantine keeps the state of a blocked one, and views withhold it
		if !registry.Blocked(rec) {
			continue
		}
		if all[i], err = s.ledger.State().BehindBlock(rec.GetSeq()); err != nil {
			return err
		}
	}

	first := all[0]
	h := s.historyOf(first)
	st := intake.State{
		Summary: intake.Summary{
			ID: id, Phase: intake.Registered, Registrant: first.GetRegistrant(), Authority: s.cfg.Centre, Series: first.GetSeries(), Corrects: h.Corrects,
			Records: len(all), ReceivedAt: time.UnixMilli(first.GetReceivedAtMillis()).UTC(), ChangedAt: time.UnixMilli(first.GetRegisteredAtMillis()).UTC(),
		},
		Inspection: h.Inspection, DecidedBy: h.DecidedBy, Receipt: h.Receipt,
		Snapshot: &intake.Snapshot{Repository: first.GetRepository(), Snapshot: first.GetSnapshot(), Path: snapshotpath.Submission(id)},
	}
	for _, rec := range all {
		hidden, err := s.keys.OpenRecord(rec)
		if err != nil {
			return nil // a recovery with other shares may bring its key
		}
		files, size := hidden.Payload()
		st.Files, st.SizeBytes, st.Batch = st.Files+int(files), st.SizeBytes+int64(size), hidden.Fields[keyring.HiddenBatch]
		st.Numbers = append(st.Numbers, rec.GetNumber())
	}
	if st.Inspection == "" {
		text, _ := s.repos.InspectionReport(ctx, first) // without it the result stays unknown
		if report, err := fournature.ParseReport(text); err == nil {
			st.Inspection = string(report.Overall)
		}
	}
	return s.quarantine.PutHistory(st)
}
