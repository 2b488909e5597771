package ingest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/logbook"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// storedReport returns the report of a submission, or nil if it has none that can be read.
func (d *Pipeline) storedReport(id digest.Digest) *fournature.Report {
	text, err := d.quarantine.Report(id)
	if err != nil {
		return nil
	}
	report, _ := fournature.ParseReport(text)
	return report
}

// refuseClassified refuses an inspected submission and deletes its files, if its stored report says that it is classified. After a crash
// [Service.FreeSecret] does the rest.
func (d *Pipeline) refuseClassified(id digest.Digest, report *fournature.Report) error {
	item := report.Classified()
	if item == nil {
		return nil
	}
	text, err := d.quarantine.Report(id)
	if err != nil {
		return err
	}
	err = d.SetState(id, func(s *intake.State) error {
		if s.Phase != intake.Inspected {
			return errChanged
		}
		s.Phase, s.DecidedBy, s.OfficerOnly, s.Report, s.Inspection = intake.Refused, "system", true, digest.Of(text), string(report.Overall)
		s.Reasons = []intake.Reason{{Item: item.ID, Record: -1, Text: "涉密，文件已删除，详见检测报告 Classified: the files are deleted, see the inspection report"}}
		if n := len(item.Confirmations); n > 0 {
			s.DecidedBy = item.Confirmations[n-1].Officer
		}
		return nil
	})
	if errors.Is(err, errChanged) { // whoever turned it down deletes the files
		return nil
	}
	if err != nil {
		return err
	}
	return d.deleteSecret(id, item.ID)
}

// uncleared is the audit log's reason for deleting the files of a submission that was turned down with an open secrecy question.
const uncleared = "uncleared"

// deleteSecret deletes the files of a submission that was turned down. The audit log comes first, so a crash can
// repeat its entry but not lose it.
func (d *Pipeline) deleteSecret(id digest.Digest, reason string) error {
	state, err := d.quarantine.Load(id)
	if err == nil && !state.Freed {
		err = d.Audit(logbook.Entry{Action: "classified", Outcome: logbook.Done, Reason: reason, Actor: state.DecidedBy, Object: id.Hex()})
	}
	return errors.Join(err, d.quarantine.Free(id))
}

// inspectedPhases are those between the inspection and the snapshot.
var inspectedPhases = []intake.Phase{intake.Inspected, intake.Accepted}

// needsRecheck reports whether a submission was inspected by an earlier release, or before OCR was configured, and not searched for marks since.
func (d *Pipeline) needsRecheck(id digest.Digest) bool {
	d.mu.Lock()
	outdated, inherited := d.inherited[id]
	d.mu.Unlock()
	if !inherited || outdated {
		return outdated
	}
	state, _ := d.quarantine.Load(id) // registration stops at a state or report that cannot be read
	conversion := recordinfo.IsConversion(state.Batch)
	report := d.storedReport(id)
	outdated = report != nil && len(state.Numbers) == 0 &&
		(!report.SoughtMarks(d.OCR != nil && !conversion) || report.Scheme.Name == fournature.Preservation) // under which 0.5 sought none
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, inherited = d.inherited[id]; inherited && outdated {
		d.inherited[id] = true
		return true
	}
	delete(d.inherited, id)
	return false
}

// recheck searches such a submission for marks. Without a new one it keeps its report, confirmations and decision; otherwise it is inspected
// anew.
func (d *Pipeline) recheck(ctx context.Context, id digest.Digest, sub *intake.Submission) error {
	scans, err := d.readScans(ctx, id, sub)
	if err != nil {
		return err
	}
	p, _, err := d.read(ctx, id, sub)
	if err != nil {
		return err
	}
	p.Scans = scans.held
	scheme := fournature.Scheme{Link: fournature.Transfer, Version: "1", Others: []string{"X-1", "X-2"}}
	report, err := fournature.Inspect(ctx, p, scheme, fournature.Options{Workers: 1, Formats: d.UseFormats()})
	if err != nil {
		return err
	}
	if !covers(d.storedReport(id), report) {
		d.confirming.Lock()
		defer d.confirming.Unlock()
		err = d.SetState(id, func(s *intake.State) error {
			if slices.Contains(inspectedPhases, s.Phase) {
				s.Phase, s.Report, s.Inspection, s.DecidedBy, s.OfficerOnly = intake.Received, digest.Digest{}, "", "", true
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	d.mu.Lock()
	delete(d.inherited, id)
	delete(d.retries, id)
	d.mu.Unlock()
	d.announce()
	return nil
}

// covers reports whether an earlier report, which may be nil, has a question of its own for each of a new search, and neither says
// classified. The place within a document does not count: earlier releases named none.
func covers(old, search *fournature.Report) bool {
	type mark struct {
		record                               int
		code, path, member, attachment, text string
	}
	markOf := func(f fournature.Finding) mark {
		return mark{f.Record, f.Code, f.Path, f.Params["member"], f.Params["attachment"], f.Params["mark"] + f.Params["count"]}
	}
	old = cmp.Or(old, &fournature.Report{})
	asked := map[mark]int{}
	for _, f := range old.Marks() {
		asked[markOf(f)]++
	}
	for _, f := range search.Marks() {
		if asked[markOf(f)]--; asked[markOf(f)] < 0 {
			return false
		}
	}
	return old.Classified() == nil && search.Classified() == nil
}

// awaitRecheck gives the recheck one turn, so that a small submission can be accepted right after an upgrade.
func (d *Pipeline) awaitRecheck(id digest.Digest) error {
	for timeout := time.After(d.OCRTurn); ; {
		changed := d.Changed()
		if !d.needsRecheck(id) {
			return nil
		}
		select {
		case <-changed:
		case <-timeout:
			return message.New("decision.recheck").Wrap(rpc.ErrState)
		}
	}
}

// toInspect lists the submissions for the inspectors. One that needs a recheck or is left of an import counts as received, and those that
// have had a turn at OCR come last.
func (d *Pipeline) toInspect() []intake.Summary {
	waiting := d.Due(intake.Filter{Phases: append([]intake.Phase{intake.Received}, inspectedPhases...)})
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range waiting {
		if _, inherited := d.inherited[waiting[i].ID]; inherited || waiting[i].Phase == intake.Inspected && recordinfo.Importing(&waiting[i]) {
			waiting[i].Phase = intake.Received
		}
	}
	waiting = slices.DeleteFunc(waiting, func(s intake.Summary) bool { return s.Phase == intake.Accepted })
	lastTurn := func(id digest.Digest) (at time.Time) {
		if retry := d.retries[id]; retry != nil {
			at = retry.lastTurn
		}
		return at
	}
	slices.SortStableFunc(waiting, func(a, b intake.Summary) int { return lastTurn(a.ID).Compare(lastTurn(b.ID)) })
	return waiting
}
