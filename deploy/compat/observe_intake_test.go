//go:build e2e

package compat

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"

	"dengbei/node/nodepb"
	"dengbei/registry/inspection/fournature"
)

// deliver submits the inputs, and has a registrar accept all that she can. Each step is done for all, so that the waits overlap.
func (o *observer) deliver(all []input) {
	type submission struct {
		input
		id string
	}

	var received []submission
	for _, in := range all {
		args := append([]string{"submit", filepath.Join(o.place(in), in.container)}, in.flags...)
		if printed, ok := o.try(in.subject("submit"), o.asUnit(args...)...); ok {
			var sent struct{ Submissions [1]struct{ ID string } }
			check(o.t, json.Unmarshal(printed, &sent))
			received = append(received, submission{in, sent.Submissions[0].ID})
		}
	}

	for _, s := range received {
		o.decide(s.subject("submission"), s.id)
	}

	for _, s := range received {
		shown := o.awaitStateAfter(s.id, "accepted", "snapshotted")
		o.note(s.subject("submission"), "state", shown.GetState())
		for _, number := range shown.GetNumbers() {
			o.registered = append(o.registered, registeredInput{s.input, number})
		}
	}
}

// decide notes the checks that fail or wait. Unless one fails, it answers the others and accepts the submission.
func (o *observer) decide(s subject, id string) {
	o.awaitStateAfter(id, "received")

	var report fournature.Report
	if err := o.CLI(o.t.Context(), &report, "submission", "report", id, "--config", o.centre.File); report.Overall == "" {
		o.t.Fatalf("%s has no report: %v", s, err) // one that fails is printed all the same
	}
	o.note(s, "inspection", string(report.Overall))

	var waiting []string
	for _, item := range report.Items {
		switch {
		case item.Result == fournature.Fail:
			o.note(s, "fails", item.ID)
		case item.Result == fournature.Open && item.Blocking:
			o.note(s, "waits for", item.ID)
			waiting = append(waiting, item.ID)
		}
	}
	if report.Overall == fournature.Fail {
		return
	}

	for _, item := range waiting {
		o.run(o.centre, nil, "submission", "confirm", id, item, "--result", "pass", "--reason", "已人工查看")
	}
	_, err := o.centre.Registrar.Submissions.Decide(o.t.Context(), &nodepb.DecideRequest{Id: id, Verdict: "accept"})
	check(o.t, err)
}

// awaitStateAfter waits until a submission is in none of the passing states.
func (o *observer) awaitStateAfter(id string, passing ...string) (shown *nodepb.Submission) {
	o.until("submission "+id, func(ctx context.Context) (err error) {
		shown, err = o.centre.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id})
		if err == nil && slices.Contains(passing, shown.GetState()) {
			err = fmt.Errorf("it is %s: %s", shown.GetState(), shown.GetLastError())
		}
		return err
	})

	return shown
}

// runImport plans and runs an import, notes its problems, and returns its records.
func (o *observer) runImport(in input) []registeredInput {
	dir := o.place(in)
	printed, ok := o.try(in.subject("plan"),
		"import", "plan", "--folder", dir, "--catalogue", filepath.Join(dir, in.catalogue), "--wait", "--config", o.centre.File)
	if !ok {
		return nil
	}

	var status struct{ ID, State string }
	check(o.t, json.Unmarshal(printed, &status))
	o.run(o.centre, nil, "import", "start", status.ID)
	o.run(o.centre, &status, "import", "show", status.ID, "--wait")
	o.note(in.subject("run"), "state", status.State)

	var listed struct {
		Problems []struct{ Kind, Code, Path string }
	}
	o.run(o.centre, &listed, "import", "problems", status.ID)
	for _, p := range listed.Problems {
		o.note(in.subject("run"), aspect("problem with "+cmp.Or(in.label(p.Code), p.Path, "an unnamed row")), p.Kind)
	}

	before := len(o.registered)
	for _, r := range o.records(o.centre)[before:] {
		o.registered = append(o.registered, registeredInput{in, r.Number})
	}

	return o.registered[before:]
}
