package ingest

import (
	"context"
	"path"
	"slices"

	"dengbei/registry/inspection/fournature"
	"dengbei/registry/item"
)

// acceptDamage notes in a report the damaged files that two officers have agreed to. Their answer names the bytes of the whole item.
func (r *ImportRecord) acceptDamage(ctx context.Context, report *fournature.Report, scheme fournature.Scheme) error {
	damaged := slices.DeleteFunc(report.Obstacles(scheme), func(q fournature.Question) bool { return !q.Damaged() })
	if len(damaged) == 0 {
		return nil
	}
	places, err := r.places(ctx)
	if err != nil {
		return err
	}

	for _, q := range damaged {
		n, file, _ := places.of(q.Finding)
		question := questionOf(q, file, places.contents[n])
		for _, a := range slices.Backward(r.Items[n].Answers) {
			if slices.Contains(a.Questions, question) {
				report.AcceptDamage(q, a.Word, a.Approver)
			}
		}
	}
	return nil
}

// dropUselessQuestions asks nobody about the damage of an item that has failed for more.
func (f ItemFault) dropUselessQuestions() {
	if f.Kind == FaultInspection && slices.ContainsFunc(f.Findings, func(x ItemFinding) bool { return x.Question == "" }) {
		for i := range f.Findings {
			f.Findings[i].Question = ""
		}
	}
}

// damagedFiles has the paths of those that were accepted as they are, and of all that they lie in.
type damagedFiles map[string]bool

// damagedIn reads them from the report on an imported record.
func damagedIn(text []byte) (damagedFiles, error) {
	report, err := fournature.ParseReport(text)
	if err != nil {
		return nil, err
	}

	files := damagedFiles{}
	for n := range report.Items {
		for _, f := range report.Items[n].Findings {
			for name := f.Path; f.AcceptedDamage() && !files[name]; name = path.Dir(name) { // it may be a member of a container
				files[name] = true
			}
		}
	}
	return files, nil
}

func (files damagedFiles) concern(it *item.Item) bool {
	return slices.ContainsFunc(it.Files, func(f item.File) bool { return files[f.Path] })
}
