package submission

import (
	"context"
	"fmt"
	"io"
	"slices"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// showQuestions prints the secrecy questions of a submission's report, and the statements of its unit.
func showQuestions(ctx context.Context, a *cli.App, c nodepb.SubmissionsClient, id string, text []byte, lang string) error {
	report, err := fournature.ParseReport(text)
	if err != nil {
		return fmt.Errorf("inspection report of %s: %w", id, err)
	}
	s, err := c.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id, Packages: true})
	if err != nil { // the description may be too large for an answer
		a.Note("the unit's statement cannot be shown: %v", err)
	}
	v := struct {
		Statements []string              `json:"statements"`
		Questions  []fournature.Question `json:"questions"`
	}{[]string{}, term.OrEmpty(report.Questions())}
	for _, p := range s.GetPackages() {
		for _, e := range p.GetMetadata() {
			if e.GetName() == intake.StatementElement && !slices.Contains(v.Statements, e.GetValue()) {
				v.Statements = append(v.Statements, e.GetValue())
			}
		}
	}
	return a.Print(v, func(w io.Writer) {
		for _, statement := range v.Statements {
			fmt.Fprintf(w, "the unit states (%s): %s\n", intake.StatementElement, term.Safe(statement))
		}
		if len(v.Questions) == 0 {
			fmt.Fprintln(w, "there is no secrecy question")
		}
		for _, q := range v.Questions {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", q.ID, q.Item, answerText(q.Answer), findingText(q.Finding, lang))
		}
	})
}

func answerText(c *fournature.Confirmation) string {
	switch {
	case c == nil:
		return "open"
	case c.Result == fournature.Pass:
		return "cleared"
	}
	return "classified"
}
