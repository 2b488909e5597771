package ingest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/life"
)

// Terms are what an officer's decision comes with.
type Terms struct {
	Name                   string // of the officer
	Acknowledgement        string // of open checks
	RequireAcknowledgement bool
	SameItems              bool // see [intake.Decision]
}

const maxAcknowledgement = 100 // characters

// Decide takes an officer's decision about an inspected submission.
func (d *Pipeline) Decide(id digest.Digest, verdict string, officer identity.Subject, reasons []string) error {
	return d.DecideOn(Terms{}, id, verdict, officer, reasons)
}

// DecideOn is [Pipeline.Decide] with terms.
func (d *Pipeline) DecideOn(t Terms, id digest.Digest, verdict string, officer identity.Subject, reasons []string) error {
	if utf8.RuneCountInString(t.Acknowledgement) > maxAcknowledgement {
		return message.New("decision.long_acknowledgement", "n", strconv.Itoa(maxAcknowledgement)).Wrap(rpc.ErrInvalid)
	}
	event, ok := verdicts[verdict]
	if !ok {
		return fmt.Errorf("verdict %q: want accept, return or refuse: %w", verdict, rpc.ErrInvalid)
	}
	if event == life.Accept {
		if err := d.awaitRecheck(id); err != nil {
			return err
		}
		if err := d.cite(id); err != nil {
			return err
		}
	}
	d.confirming.Lock() // the report stays as it is
	defer d.confirming.Unlock()
	store := func() error { return d.storeDecision(t, id, event, officer, reasons) }
	if event == life.Accept {
		return d.acceptAs(officer, id, t, store)
	}
	return store()
}

func (d *Pipeline) storeDecision(t Terms, id digest.Digest, event life.Event, officer identity.Subject, reasons []string) error {
	before, _ := d.quarantine.Load(id) // an error comes again
	marked := before.Inspection == string(fournature.Pending) && d.secret(id)
	incomplete, secret := false, event != life.Accept && d.secret(id)
	if err := d.noteDecision(t, id, before, event, officer); err != nil {
		return err
	}
	err := d.SetState(id, func(s *intake.State) error {
		if secret && s.Phase == intake.Refused { // the mark has decided already
			return nil
		}
		incomplete = s.Phase == intake.Announced
		if s.Phase != intake.Inspected && !incomplete { // what is on its way otherwise, the pipeline itself turns back
			return message.New("decision.not_inspected", "phase", string(s.Phase)).Wrap(rpc.ErrState)
		}
		if event == life.Accept && marked {
			return message.New("decision.marked").Wrap(rpc.ErrState)
		}
		next, err := life.Next(s.Phase, event, life.Holds{
			life.Sound: sound(s.Inspection), life.Reasoned: len(reasons) > 0, life.Disinterested: call.RegistrantOf(officer) != s.Registrant,
		})
		if err != nil {
			return fmt.Errorf("%w: %w", rpc.ErrState, err)
		}
		s.Phase, s.DecidedBy, s.Reasons, s.OfficerOnly = next, officer.String(), nil, event != life.Accept
		for _, r := range reasons {
			s.Reasons = append(s.Reasons, intake.Reason{Record: -1, Text: r})
		}
		return nil
	})
	switch {
	case err == nil && incomplete:
		return d.quarantine.Free(id) // half a delivery is of no use to anybody
	case err == nil && secret:
		return d.deleteSecret(id, uncleared)
	}
	return err
}

// noteDecision stores the terms before the verdict, or refuses an acceptance that lacks its acknowledgement.
func (d *Pipeline) noteDecision(t Terms, id digest.Digest, before intake.State, event life.Event, officer identity.Subject) error {
	if before.Phase != intake.Inspected || event == life.Accept && !sound(before.Inspection) { // the verdict says what is wrong
		return nil
	}
	decision := intake.Decision{By: officer.String(), Name: t.Name}
	if event == life.Accept {
		decision.OpenChecks, decision.SameItems = d.openChecks(id), t.SameItems
	}
	if len(decision.OpenChecks) > 0 {
		if decision.Acknowledgement = strings.TrimSpace(t.Acknowledgement); decision.Acknowledgement == "" && t.RequireAcknowledgement {
			return message.New("decision.open_checks", "items", strings.Join(decision.OpenChecks, " ")).Wrap(rpc.ErrState)
		}
	}
	if err := d.quarantine.PutDecision(id, decision); err != nil && event == life.Accept { // a refusal may be what frees the disk
		return err
	}
	return nil
}

// openChecks returns the items that nobody has settled. A report that cannot be read is made anew before the registration, and the
// decision with it.
func (d *Pipeline) openChecks(id digest.Digest) []string {
	return cmp.Or(d.storedReport(id), &fournature.Report{}).OpenItems()
}

// decisionOf returns what is sealed of an acceptance, also of one by a policy.
func (d *Pipeline) decisionOf(a *Accepted) intake.Decision {
	decision := d.quarantine.Decision(a.ID, a.State.DecidedBy)
	if decision.By == "" {
		decision.OpenChecks = d.openChecks(a.ID)
	}
	if decision.By = ""; len(a.Sub.Records) > 1 && decision.Acknowledgement != "" { // the purge of a second record would not reach it
		decision.Acknowledgement = "…"
	}
	return decision
}

// addDecision adds the terms of the decision: from the quarantine, or else as they were sealed.
func (s *Service) addDecision(v *nodepb.Submission, id digest.Digest) {
	d := s.quarantine.Decision(id, v.GetDecidedBy())
	all, _ := recordinfo.RecordsOf(s.ledger.State(), v.GetCentre(), id)
	if len(all) > 0 && (d.By == "" || slices.ContainsFunc(all, registry.Blocked)) {
		d = s.historyOf(all[0]).Decision
	}
	v.DeciderName, v.OpenChecks, v.Acknowledgement = d.Name, d.OpenChecks, d.Acknowledgement
}

// unsettled returns what an officer has to know of an inspection before deciding.
func (d *Pipeline) unsettled(id digest.Digest) (all []*nodepb.UnsettledCheck) {
	report := cmp.Or(d.storedReport(id), &fournature.Report{})
	for _, i := range report.Items {
		if result := i.Settled(); result != fournature.Pass && result != fournature.Skip && !i.Stated() {
			all = append(all, &nodepb.UnsettledCheck{Item: i.ID, Result: string(result), Routine: i.Routine()})
		}
	}
	return all
}
