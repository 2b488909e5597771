package upload

import (
	"context"

	reader "dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// Check reads a folder of some form, and returns its files and what would keep it from being sent. It asks no centre. Files that seem
// classified are among the findings unless takesQuestions is set.
func Check(ctx context.Context, folder, form string, takesQuestions bool) (_ []intake.File, findings []fournature.Finding, _ error) {
	from, err := readSource(ctx, folder, nil, Sender{Workers: 1})
	if err != nil {
		return nil, nil, err
	}
	found, err := from.Examine(ctx, reader.Options{Form: form})
	if err != nil {
		return nil, nil, err
	}

	for _, f := range found.Faults {
		if f.Fail {
			text := fournature.Message{Zh: f.Text(reader.LangZh), En: f.Text(reader.LangEn)}
			findings = append(findings, fournature.Finding{Code: f.Code, Result: fournature.Fail, Path: f.Path, Message: text})
		}
	}
	if len(findings) > 0 || takesQuestions {
		return from.Files, findings, nil
	}

	record := intake.Record{Title: form, Form: form, Files: from.Files}
	p := &Prepared{Submission: &intake.Submission{Records: []intake.Record{record}}, sources: []*Source{from}}
	questions, err := p.questions(ctx)
	for _, q := range questions {
		findings = append(findings, q.Finding)
	}
	return from.Files, findings, err
}
