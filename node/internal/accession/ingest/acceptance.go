package ingest

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// What an inspection finds in the files stays true. What it finds in the holdings can change while the submission waits, so every
// acceptance looks that up again: by an officer, a policy or an import's plan.

// acceptance is one that is about to be stored.
type acceptance struct {
	id      digest.Digest
	sub     *intake.Submission
	officer string // empty for a policy or a plan
	report  func() *fournature.Report
}

// acceptAs is [Pipeline.accept] for an officer.
func (d *Pipeline) acceptAs(officer identity.Subject, id digest.Digest, t Terms, store func() error) error {
	switch s, err := d.quarantine.Load(id); { // the summary can lag behind the state that she was shown
	case err != nil:
		return err
	case s.Phase == intake.Received: // its inspection may end before store
		return message.New("decision.not_inspected", "phase", string(s.Phase)).Wrap(rpc.ErrState)
	case s.Phase != intake.Inspected:
		return store() // which says what is wrong
	}

	sub, _, err := d.quarantine.Submission(id)
	if err != nil {
		return err
	}

	if err := recordinfo.NotOwnScan(sub, officer); err != nil {
		return err
	}
	if err := d.notScanOfBlocked(id); err != nil {
		return err
	}
	if err := d.notScanOfEnded(sub); err != nil {
		return err
	}
	if err := d.notDamagedTakeOver(id, sub); err != nil {
		return err
	}
	if err := d.amendments.MayAccept(sub, officer); err != nil {
		return err
	}
	if err := d.checkGuesses(id, sub, t); err != nil {
		return err
	}
	return d.accept(id, sub, officer.String(), store)
}

// accept calls store if the report of a submission still says all that stands against it. Otherwise the error matches [rpc.ErrState].
func (d *Pipeline) accept(id digest.Digest, sub *intake.Submission, officer string, store func() error) error {
	ctx, cancel := context.WithTimeout(context.Background(), d.timeFor(sub))
	defer cancel()
	a := &acceptance{id, sub, officer, sync.OnceValue(func() *fournature.Report {
		report := d.storedReport(id)
		return cmp.Or(report, &fournature.Report{})
	})}
	if err := d.notWithheld(id, rpc.ErrState); err != nil {
		return err
	}
	if err := d.checkKeptOut(ctx, a); err != nil {
		return err
	}
	if err := d.checkReturning(ctx, a); err != nil {
		return err
	}
	if filelist.HasCases(sub) {
		d.acceptingCases.Lock()
		defer d.acceptingCases.Unlock()
		if err := d.checkCases(ctx, a); err != nil {
			return err
		}
	}

	return d.files.Assign(func(codes *filelist.Assignment) error {
		for record := range sub.Records {
			if err := d.checkCodes(ctx, a, codes, record); err != nil {
				return err
			}
		}
		if codes.Incomplete() && officer == "" { // it is tried again; an officer's work does not wait for a rebuild
			return filelist.ErrCodesIncomplete
		}
		return store()
	})
}

func (d *Pipeline) checkCodes(ctx context.Context, a *acceptance, assignment *filelist.Assignment, record int) error {
	codes, own, err := d.files.SubmittedCodes(a.id, a.sub, record)
	if err != nil {
		return err
	}

	for _, code := range codes {
		h, err := assignment.Holder(ctx, filelist.ClaimOf(a.sub, record), code)
		if err != nil {
			return err
		}
		if h == (filelist.Holder{}) || own && d.hasItems(ctx, a, record) {
			continue
		}

		named := func(f fournature.Finding) bool { return f.Record == record && f.Params["number"] == h.Record }
		switch why := message.New("decision.code_since", "other", h.String()); {
		case h.Record == "" && a.officer != "": // an inspection would not find it yet
			return message.New("decision.code_accepted", "id", h.String()).Wrap(rpc.ErrState)
		case h.Record == "", !a.wasAsked(named):
			return d.outdated(a.id, why)
		}
	}
	return nil
}

// hasItems reports whether a record's own code is that of a whole, which may come in several parts.
func (d *Pipeline) hasItems(ctx context.Context, a *acceptance, record int) (has bool) {
	if p, _, err := d.read(ctx, a.id, a.sub); err == nil {
		_ = p.Items(record, func(fournature.Described) error { // one is enough
			has = true
			return ctx.Err()
		})
	}
	return has
}

// duplicates returns the report's item on what has come before.
func (a *acceptance) duplicates() fournature.ItemResult {
	for _, i := range a.report().Items {
		if i.ID == "1-8" {
			return i
		}
	}
	return fournature.ItemResult{}
}

// wasTold reports whether an officer decides, and has a warning before her. A full list may have left it out.
func (a *acceptance) wasTold(warning func(fournature.Finding) bool) bool {
	i := a.duplicates()
	return a.officer != "" && (i.Omitted > 0 || slices.ContainsFunc(i.Findings, warning))
}

// wasAsked reports whether the report has a failure or a question, and so is sound only by an officer's answer.
func (a *acceptance) wasAsked(question func(fournature.Finding) bool) bool {
	i := a.duplicates()
	return i.Result == fournature.Fail || i.Result == fournature.Open && (i.Omitted > 0 || slices.ContainsFunc(i.Findings, question))
}

// outdated has a submission inspected again, and then left to an officer.
func (d *Pipeline) outdated(id digest.Digest, why *message.Message) error {
	err := d.SetState(id, func(s *intake.State) error {
		if s.Phase == intake.Inspected {
			s.Phase, s.Report, s.Inspection, s.OfficerOnly = intake.Received, digest.Digest{}, "", true
		}
		return nil
	})
	if err != nil {
		return err
	}
	return why.Wrap(rpc.ErrState)
}
