package imports

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/papers/page"
	"dengbei/registry/papers/reconciliation"
)

// addLanguage adds --lang, which is checked before the command does anything.
func addLanguage(cmd *cobra.Command, lang *string) {
	cmd.Flags().StringVar(lang, "lang", page.Languages()[0], "`LANGUAGE` of the file: "+strings.Join(page.Languages(), " or "))
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if !slices.Contains(page.Languages(), *lang) {
			return cli.LanguageUsage(fmt.Errorf("%w %q", page.ErrLanguage, *lang))
		}
		return nil
	}
}

func writePage(out string, raw []byte, r *reconciliation.Report, lang string) error {
	return cli.WritePage(out, func(w io.Writer) error { return reconciliation.Render(w, raw, r, cli.AreaOf(r.Centre), lang) })
}

func reportCommand(a *cli.App) *cobra.Command {
	var outs []string
	var lang string
	cmd := a.WithClient(cli.AsCustodian, &cobra.Command{
		Use: "report ID", Short: "reconcile the source with the registry, in a signed report (对账报告)", Args: cobra.ExactArgs(1),
		Long: `Have the node count what the registry has of an import, compare it with the plan, and sign the result. dengbei-verify checks the file.

The exit status is 1 if the sums do not agree, and 3 if that could not be found out.`,
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		reply, err := c.Imports.Report(ctx, &nodepb.ImportRequest{Id: args[0]})
		if err != nil {
			return err
		}
		r, err := reconciliation.Parse(reply.GetSigned())
		if err != nil {
			return err
		}
		for _, out := range outs {
			if strings.EqualFold(filepath.Ext(out), ".html") {
				err = writePage(out, reply.GetSigned(), r, lang)
			} else {
				err = cli.WriteFileDurable(out, reply.GetSigned(), 0o644, true)
			}
			if err != nil {
				return err
			}
		}

		status, _ := c.Imports.Show(ctx, &nodepb.ImportRequest{Id: args[0]}) // without an answer, the advice is to keep the source
		return printReport(a, r, statusOf(status).sourceAdvice())
	})
	cmd.Flags().StringArrayVarP(&outs, "output", "o", nil, "write the signed report to `FILE`, or its page if that ends with .html; repeatable")
	addLanguage(cmd, &lang)
	return cmd
}

// printReport returns an error unless the sums agree.
func printReport(a *cli.App, r *reconciliation.Report, advice string) error {
	v := struct {
		Verdict reconciliation.Verdict `json:"verdict"`
		*reconciliation.Report
	}{r.Verdict(), r}
	err := a.Print(v, func(w io.Writer) { fmt.Fprintln(w, strings.Join(append(r.Summary("en"), advice), "\n")) })
	switch {
	case err != nil || v.Verdict == reconciliation.Agrees:
		return err
	case v.Verdict == reconciliation.Differs:
		return term.Falsef("the sums do not agree")
	}
	return errors.New("not every item list could be read: ask for the report again later")
}

func printCommand(a *cli.App) *cobra.Command {
	var policyFile, out, lang string
	cmd := &cobra.Command{
		Use: "print REPORT --policy FILE -o PAGE.html", Short: "check a signed report and make its page; needs no node", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if policyFile == "" || out == "" {
				return term.Usage(message.New("usage.policy_and_page"))
			}
			raw, err := os.ReadFile(args[0])
			if err != nil {
				return fmt.Errorf("read report: %w", err)
			}
			policy, err := cli.ReadPolicy(policyFile)
			if err != nil {
				return err
			}
			r, err := reconciliation.Verify(raw, policy)
			if err != nil {
				return term.Falsef("report %s: %w", args[0], err)
			}
			if err := writePage(out, raw, r, lang); err != nil {
				return err
			}
			return a.PrintFile(out, out)
		},
	}
	cmd.Flags().StringVar(&policyFile, "policy", "", "policy `FILE` with the keys to trust (required)")
	cmd.Flags().StringVarP(&out, "output", "o", "", "`PAGE.html` to write (required)")
	addLanguage(cmd, &lang)
	return cmd
}
