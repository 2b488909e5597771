package submission

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/fournature"
)

func submissionReportCommand(a *cli.App) *cobra.Command {
	var lang, page string
	var questions bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "report ID",
		Short: "show the inspection report (四性检测报告) of a submission",
		Long: `Show every item of the inspection: what was found, or why it was not looked at. With --json the report as it is kept, which also names the format
of every file. With --questions only the secrecy questions, each with its ID and answer, and what the unit states about them.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := certificate.LoadTexts(lang); err != nil {
				return cli.LanguageUsage(err)
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				id, err := ResolveID(cmd.Context(), c.Submissions, args[0])
				if err != nil {
					return err
				}
				text, err := ReadReport(cmd.Context(), c.Submissions, id)
				if err != nil {
					return fmt.Errorf("inspection report of %s: %w", args[0], err)
				}
				if questions {
					return showQuestions(cmd.Context(), a, c.Submissions, id, text, lang)
				}
				_, err = ShowReport(a, args[0], text, lang, page)
				return err
			})
		},
	})
	cmd.Flags().StringVar(&lang, "lang", certificate.DefaultLanguage, "`LANGUAGE`: zh-CN or en")
	cmd.Flags().StringVarP(&page, "output", "o", "", "write it as a page for printing to `PAGE.html`")
	cmd.Flags().BoolVar(&questions, "questions", false,
		"list the secrecy questions, with the IDs that \"submission confirm --finding\" takes")
	cmd.MarkFlagsMutuallyExclusive("questions", "output")
	return cmd
}

func submissionConfirmCommand(a *cli.App) *cobra.Command {
	var req nodepb.ConfirmRequest
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "confirm ID {ITEM | --finding ID…} --result pass|fail --reason TEXT",
		Short: "say what an item of the inspection comes to that no program can judge",
		Long: `Say as an officer what an item of the inspection comes to whose result is MANUAL: a process that was followed, a medium, a file that the scanner did
not take. Your name, role and reason become part of the report, and the report of what the certificate names. Items that block have to be confirmed
before a submission can be accepted. Nobody confirms what he handed in himself.

Naming a secrecy item (X-1, X-2) answers all its questions. --finding answers single ones, which "dengbei submission report --questions"
lists. pass clears them; fail refuses the submission and deletes its files at once. A file that is known as classified
is cleared only with --finding, and apart from other questions.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("finding") {
				return cobra.ExactArgs(1)(cmd, args)
			}
			return cobra.ExactArgs(2)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if req.Result != "pass" && req.Result != "fail" || strings.TrimSpace(req.Reason) == "" {
				return term.Usage(message.New("usage.result"))
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				id, err := ResolveID(cmd.Context(), c.Submissions, args[0])
				if err != nil {
					return err
				}
				req.Id = id
				what := "the findings"
				if len(args) > 1 {
					req.Item, what = args[1], "item "+args[1]
				}
				s, err := c.Submissions.Confirm(cmd.Context(), &req)
				if err != nil {
					return fmt.Errorf("confirm %s of submission %s: %w", what, args[0], err)
				}
				v := ViewOf(s)
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintf(w, "%s confirmed, the inspection is %s\n", what, v.Inspection)
					if v.OpenQuestions > 0 {
						fmt.Fprintf(w, "secrecy questions still open: %d\n", v.OpenQuestions)
					}
				})
			})
		},
	})
	cmd.Flags().StringSliceVar(&req.Findings, "finding", nil,
		"`ID` of a secrecy question, in place of ITEM; may be repeated, or several with commas")
	cmd.Flags().StringVar(&req.Result, "result", "", "`RESULT`: pass or fail (required)")
	cmd.Flags().StringVar(&req.Reason, "reason", "", "`REASON`, as it stands in the report (required)")
	return cmd
}

// ReadReport puts the inspection report of a submission together.
func ReadReport(ctx context.Context, c nodepb.SubmissionsClient, id string) ([]byte, error) {
	stream, err := c.Report(ctx, &nodepb.ShowSubmissionRequest{Id: id})
	if err != nil {
		return nil, err
	}
	return ReceiveReport(stream)
}

// ReceiveReport puts the pieces of an inspection report together.
func ReceiveReport(stream grpc.ServerStreamingClient[nodepb.ReportReply]) ([]byte, error) {
	var text []byte
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return text, nil
		}
		if err != nil {
			return nil, err
		}
		text = append(text, r.GetReport()...)
	}
}

// ShowReport prints the inspection report of what is called name, or writes it as a page, and returns what it comes to. With --json it is shown as it
// is.
func ShowReport(a *cli.App, name string, text []byte, lang, page string) (fournature.Result, error) {
	if a.JSON {
		var report struct {
			Overall fournature.Result `json:"overall"`
		}
		if err := json.Unmarshal(text, &report); err != nil {
			return "", fmt.Errorf("inspection report of %s: the node's answer is not one: %w", name, err)
		}
		_, err := fmt.Fprintln(a.Out, strings.TrimRight(string(text), "\n"))
		return report.Overall, err
	}
	report, err := fournature.ParseReport(text)
	if err != nil {
		return "", fmt.Errorf("inspection report of %s: %w; --json shows it as it is", name, err)
	}
	if page != "" {
		return report.Overall, cli.WritePage(page, func(w io.Writer) error { return report.RenderHTML(w, lang) })
	}
	return report.Overall, a.Print(nil, func(w io.Writer) { reportText(w, report, lang) })
}

func findingText(f fournature.Finding, lang string) string {
	place := "the submission"
	if f.Record >= 0 {
		place = fmt.Sprintf("record %d", f.Record+1)
	}
	if f.Path != "" {
		place += ", " + term.Safe(f.Path)
	}
	return place + ": " + term.Safe(f.Message.In(lang))
}

// reportText shows results first, and under each what it found.
func reportText(w io.Writer, r *fournature.Report, lang string) {
	say := func(m fournature.Message) string { return term.Safe(m.In(lang)) }
	fmt.Fprintf(w, "%s\tin all\t%s\n", r.Overall, term.Instant(r.At.UnixMilli()))
	for _, item := range r.Items {
		name := say(item.Name)
		if item.Reason != nil {
			name += ": " + say(*item.Reason)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", item.Result, item.ID, name)
		for _, f := range item.Findings {
			fmt.Fprintf(w, "\t\t  %s\n", findingText(f, lang))
		}
		if item.Omitted > 0 {
			fmt.Fprintf(w, "\t\t  and %d more\n", item.Omitted)
		}
		for _, c := range item.Confirmations {
			fmt.Fprintf(w, "\t\t  %s by %s (%s): %s\n", c.Result, term.Safe(c.Officer), term.Safe(c.Role), term.Safe(c.Reason))
		}
	}
}
