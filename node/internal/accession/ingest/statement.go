package ingest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

func (d *Pipeline) statement() fournature.Statement {
	return fournature.Statement(d.cfg.Current().StandingStatement)
}

// CiteStatement has the reports of the waiting submissions cite the standing statement in force. One that it misses is updated when it
// is accepted.
func (d *Pipeline) CiteStatement(ctx context.Context) {
	for _, s := range d.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Inspected}}) {
		if ctx.Err() != nil {
			return
		}
		if err := d.cite(s.ID); err != nil {
			d.log.Warn("a report does not cite the standing statement in force yet", "submission", s.ID.Hex(), "err", err)
		}
	}
}

// cite updates the report of a submission that waits for a decision. A report that cannot be read is left to whoever needs it next.
func (d *Pipeline) cite(id digest.Digest) error {
	d.confirming.Lock()
	defer d.confirming.Unlock()
	state, err := d.quarantine.Load(id)
	if err != nil || state.Phase != intake.Inspected {
		return nil
	}
	old, _ := d.quarantine.Report(id)
	report, err := fournature.ParseReport(old)
	if err != nil || digest.Of(old) != state.Report {
		return nil
	}
	before, _ := json.Marshal(report.Items) // they were just decoded
	report.Cite(d.statement())
	if after, _ := json.Marshal(report.Items); bytes.Equal(before, after) {
		return nil
	}
	text, err := report.Encode()
	if err != nil {
		return err
	}
	sum, err := d.quarantine.PutReport(id, text) // after a crash here the submission is inspected again, as in confirm
	if err != nil {
		return err
	}
	err = d.SetState(id, func(s *intake.State) error {
		if s.Phase != state.Phase || s.Report != state.Report {
			return errChanged
		}
		s.Report, s.ChangedAt = sum, state.ChangedAt // it has waited since then
		return nil
	})
	if err != nil {
		_, undo := d.quarantine.PutReport(id, old)
		return errors.Join(err, undo)
	}
	return nil
}
