package submission

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/handover"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/papers/form"
	"dengbei/registry/papers/page"
)

func submissionFormCommand(a *cli.App) *cobra.Command {
	var lang, out string
	var which []string
	const choices = "transfer, digests, backup, inspection, lists, all"
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "form ID -o PAGE.html",
		Short: "print the forms of a hand-over (移交与接收登记表、数字摘要、备份情况表、检验表)",
		Long: `Write the forms of a submission as a page for a browser and for paper, with the receiver's part: what was inspected, and the decision. What the
node does not know stays blank. The first two forms take two pages; --which names others. Forms of a submission that release 0.3 or an earlier
one has registered print as they did then, all four.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			texts, err := certificate.LoadTexts(lang)
			if err != nil {
				return cli.LanguageUsage(err)
			}
			unknown := term.Usage(message.New("usage.choose_from", "flag", fmt.Sprintf("which %q", strings.Join(which, ",")), "choices", choices))
			if _, err := page.Choose(append(form.Kinds(), form.Lists), nil, which); err != nil {
				return unknown
			}
			if out == "" {
				return term.Usage(message.New("usage.out_page"))
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				h, err := handoverOf(cmd.Context(), c, args[0], texts)
				if err != nil {
					return err
				}
				all, usual := h.Forms()
				forms, err := page.Choose(all, usual, which)
				if err != nil { // the earlier layout has no lists
					return unknown
				}
				if err := cli.WritePage(out, func(w io.Writer) error { return form.Render(w, h, texts.Lang(), forms...) }); err != nil {
					return err
				}
				return a.PrintFile(out, out+" is to be printed, signed and stamped")
			})
		},
	})
	cmd.Flags().StringVarP(&out, "output", "o", "", "`PAGE.html` to write (required)")
	cmd.Flags().StringSliceVar(&which, "which", nil, "`FORM`s to print: "+choices+" (default: transfer,digests)")
	cmd.Flags().StringVar(&lang, "lang", certificate.DefaultLanguage, "`LANGUAGE`: zh-CN or en")
	return cmd
}

// handoverOf asks a node what it knows of a submission.
func handoverOf(ctx context.Context, c *rpc.Client, given string, texts *certificate.Texts) (*form.Handover, error) {
	id, err := ResolveID(ctx, c.Submissions, given)
	if err != nil {
		return nil, err
	}
	s, err := c.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id, Packages: true, ForPrinting: true})
	if err != nil {
		return nil, fmt.Errorf("submission %s: %w", given, err)
	}
	unit, err := c.Registrants.Show(ctx, &nodepb.ShowUnitRequest{Id: s.GetRegistrant()})
	if err != nil {
		return nil, fmt.Errorf("unit %s: %w", s.GetRegistrant(), err)
	}
	var report *fournature.Report
	if s.GetInspection() != "" && len(s.GetHandover().GetPackages()) == 0 {
		text, err := ReadReport(ctx, c.Submissions, id)
		if err == nil {
			report, err = fournature.ParseReport(text)
		}
		if err != nil {
			return nil, fmt.Errorf("inspection report of %s: %w", given, err)
		}
	}
	divisions, _ := c.DivisionTable(ctx) // only for names
	return handover.In(divisions, s, unit, report, texts)
}
