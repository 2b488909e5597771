package preservation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// New findings and their settlement stand in the notes of FIXITY_OK events, so that they survive the loss of the catalogue:
//
//	inspection BC 1: WARN; WARN 3-4; new findings on unchanged bytes: 3-4 (FINGERPRINT) settled: REASON
const (
	newFindings = "new findings on unchanged bytes"
	settled     = " settled"
)

// isUnsettled reports an event of a re-inspection whose new findings wait for an officer.
func isUnsettled(keys *keyring.Keys, e *registrypb.Event) bool {
	_, note := noteOf(keys, e)
	return strings.Contains(note, newFindings) && !strings.Contains(note, ")"+settled)
}

// noteOf returns the author and the note of a passed fixity check of one record; nothing for other events, or if the keys are lost.
func noteOf(keys *keyring.Keys, e *registrypb.Event) (by, note string) {
	if e.GetKind() != string(life.FixityOK) || e.GetRepository() != "" {
		return "", ""
	}
	hidden, err := keys.OpenHidden(e.GetSealed())
	if err != nil {
		return "", ""
	}
	return hidden.Fields[ledger.EventBy], hidden.Fields[ledger.EventNote]
}

// judgeFindings compares the report on a record with unchanged bytes to the one that it was registered with. What is new is settled by word if
// that has a reason, or by an earlier settlement of the same findings.
func (s *Service) judgeFindings(ctx context.Context, rec *registrypb.Record, o *outcome, word fournature.Confirmation) error {
	var before *fournature.Report // if it is lost, which X-11 says, every finding is new
	if slices.Contains([]fournature.Result{fournature.Fail, fournature.Pending, fournature.Warn}, o.report.Overall) {
		if text, err := s.repos.InspectionReport(ctx, rec); err == nil {
			before, _ = fournature.ParseReport(text)
		}
	}
	items, fingerprint := o.report.MarkNew(before, int(rec.GetOrdinal()))
	if len(items) == 0 {
		return nil
	}
	mark := "(" + fingerprint + ")" + settled + ": "
	o.note += fmt.Sprintf("; %s: %s ", newFindings, strings.Join(items, " "))
	if word.Reason != "" {
		o.note = ledger.ClipNote(o.note + mark + word.Reason)
		o.report.Settle(items, word)
		return nil
	}
	var events []*registrypb.Event
	err := s.ledger.State().RecordEvents(rec.GetSeq(), []life.Event{life.FixityOK}, func(e *registrypb.Event) { events = append(events, e) })
	if err != nil {
		return err
	}
	for _, e := range events {
		by, note := noteOf(s.keys, e)
		if _, reason, ok := strings.Cut(note, mark); ok {
			o.note += "(" + fingerprint + ")" + settled + " before"
			o.report.Settle(items, fournature.Confirmation{Officer: by, Reason: reason, At: time.UnixMilli(e.GetAtMillis()).UTC()})
			return nil
		}
	}
	o.note, o.unsettled = o.note+"("+fingerprint+")", true
	return nil
}
