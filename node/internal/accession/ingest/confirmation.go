package ingest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/life"
)

// confirmations are what an officer can say about an item.
var confirmations = map[string]fournature.Result{"pass": fournature.Pass, "fail": fournature.Fail}

// Confirm takes an officer's word for an item that waits for a person. It becomes part of the report, and so of what the certificate names.
func (d *Pipeline) Confirm(id digest.Digest, item, result string, officer identity.Subject, reason string) error {
	return d.confirm(id, &nodepb.ConfirmRequest{Item: item, Result: result, Reason: reason}, officer)
}

func (d *Pipeline) confirm(id digest.Digest, req *nodepb.ConfirmRequest, officer identity.Subject) error {
	verdict, ok := confirmations[req.GetResult()]
	if !ok {
		return fmt.Errorf("result %q: want pass or fail: %w", req.GetResult(), rpc.ErrInvalid)
	}
	if len(req.GetFindings()) > 0 && req.GetItem() != "" { // an earlier release would answer the whole item
		return fmt.Errorf("name an item or findings, not both: %w", rpc.ErrInvalid)
	}
	d.confirming.Lock()
	defer d.confirming.Unlock()
	state, err := d.quarantine.Load(id)
	if err != nil {
		return err
	}
	if err := mayConfirm(&state, officer); err != nil {
		return err
	}
	old, err := d.quarantine.Report(id)
	if err != nil {
		return err
	}
	if digest.Of(old) != state.Report {
		return errors.Join(fmt.Errorf("%w: %w", rpc.ErrState, errReport), d.reinspect(id))
	}
	report, err := fournature.ParseReport(old)
	if err != nil {
		return err
	}
	routine := func(i fournature.ItemResult) bool { return i.ID == req.GetItem() && i.Routine() }
	if req.GetOnlyRoutine() && !slices.ContainsFunc(report.Items, routine) {
		return message.New("decision.not_routine").Wrap(rpc.ErrState)
	}
	if verdict == fournature.Pass {
		if err := checkOwnAnswer(report, req); err != nil {
			return err
		}
	}
	word := fournature.Confirmation{
		Result: verdict, Officer: officer.String(), Role: deskOf(officer), Reason: req.GetReason(), At: time.Now().UTC(),
	}
	if len(req.GetFindings()) > 0 {
		err = report.Answer(req.GetFindings(), word)
	} else {
		err = report.Confirm(req.GetItem(), word)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	text, err := report.Encode()
	if err != nil {
		return err
	}
	// A crash between the two leaves a report that the state does not name, which the next word or the registration finds.
	sum, err := d.quarantine.PutReport(id, text)
	if err != nil {
		return err
	}
	if report.Classified() != nil {
		return d.refuseClassified(id, report)
	}
	err = d.SetState(id, func(s *intake.State) error {
		if s.Report != state.Report {
			return fmt.Errorf("it was inspected anew meanwhile: %w", rpc.ErrState)
		}
		s.Report, s.Inspection = sum, string(report.Overall)
		return mayConfirm(s, officer)
	})
	if err != nil {
		_, undo := d.quarantine.PutReport(id, old)
		return errors.Join(err, undo)
	}
	return nil
}

// reinspect has a submission inspected and decided on anew, for its report is not the one that its state names.
func (d *Pipeline) reinspect(id digest.Digest) error {
	err := d.SetState(id, func(s *intake.State) error {
		next, err := life.Next(s.Phase, life.Reinspect, nil)
		if err != nil {
			return err
		}
		s.OfficerOnly = s.OfficerOnly || s.Phase == intake.Inspected // whose word was lost, or was about to come
		s.Phase, s.Report, s.Inspection, s.DecidedBy = next, digest.Digest{}, "", ""
		return nil
	})
	if err == nil {
		d.log.Warn("a submission goes back to its inspection: unless the node has crashed, check the disk", "submission", id.Hex(), "err", errReport)
		d.noteError(id, errReport)
	}
	return err
}

// deskOf returns the role in which an officer confirms, of the several that one of a small archive has.
func deskOf(s identity.Subject) string {
	if s.Has(identity.Registrar) {
		return string(identity.Registrar)
	}
	return string(identity.Custodian)
}

func mayConfirm(s *intake.State, officer identity.Subject) error {
	if s.Phase != intake.Inspected {
		return fmt.Errorf("it is %s, items are confirmed once it is inspected and before it is decided on: %w", s.Phase, rpc.ErrState)
	}
	if call.RegistrantOf(officer) == s.Registrant {
		return fmt.Errorf("nobody confirms what he handed in himself: %w", rpc.ErrDenied)
	}
	return nil
}
