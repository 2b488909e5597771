package registrant

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/papers/page"
	"dengbei/registry/papers/supervision"
)

type dossierView struct {
	File string           `json:"file"`
	Rows []dossierRowView `json:"requirements"`
}

type dossierRowView struct {
	ID          string `json:"id"`
	Requirement string `json:"requirement"`
	Evidence    string `json:"evidence"`
	Verdict     string `json:"verdict"`
}

func dossierCommand(a *cli.App) *cobra.Command {
	var from, to, out string
	req := &nodepb.WriteDossierRequest{}
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use: "dossier -o FILE.html", Short: "write this centre's signed, printable evidence for an outside assessor (测评)", Args: cobra.NoArgs,
		Long: `For each requirement on a backup centre the page gives what the registry and the audit log show for the period, and says "met",
"not met" or "not measured". It is not a certification. The exit status is 0 whatever the page says.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) (err error) {
		if out == "" {
			return term.Usagef("give -o FILE.html")
		}
		if req.FromMillis, err = cli.DayMillis("--from", from); err != nil {
			return err
		}
		if req.UntilMillis, err = cli.DayMillis("--to", to); err != nil {
			return err
		}
		if to != "" {
			req.UntilMillis += (24 * time.Hour).Milliseconds()
		}
		d, err := c.Dossiers.Write(ctx, req)
		if err != nil {
			return err
		}
		if err := cli.WriteFileDurable(out, d.GetFile(), 0o644, true); err != nil {
			return err
		}
		v := dossierView{File: out}
		for _, r := range d.GetRows() {
			v.Rows = append(v.Rows, dossierRowView{r.GetId(), r.GetRequirement(), r.GetEvidence(), r.GetVerdict()})
		}
		return a.Print(v, v.print)
	})
	f := cmd.Flags()
	f.StringVar(&from, "from", "", "first `DAY` of the period, as 2026-01-01 (default: a year before its end)")
	f.StringVar(&to, "to", "", "last `DAY` of the period (default: now)")
	f.StringVarP(&out, "output", "o", "", "`FILE.html` to write (required)")
	f.StringVar(&req.Lang, "lang", page.Languages()[0], "`LANGUAGE` of the page: "+strings.Join(page.Languages(), " or "))
	return cmd
}

func (v dossierView) print(w io.Writer) {
	for _, r := range v.Rows {
		fmt.Fprintf(w, "%s\t%s\t%s\n", term.Safe(r.ID), term.Safe(r.Verdict), term.Safe(r.Evidence))
	}
	fmt.Fprintf(w, "written to %s\n", v.File)
}

func verifyDossierCommand(a *cli.App) *cobra.Command {
	var policyFile string
	cmd := &cobra.Command{
		Use: "verify FILE.html --policy FILE", Short: "check the signature of a dossier; needs no node", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if policyFile == "" {
				return term.Usagef("give --policy FILE")
			}
			policy, err := cli.ReadPolicy(policyFile)
			if err != nil {
				return err
			}
			f, err := os.Open(args[0])
			if err != nil {
				return fmt.Errorf("read dossier: %w", err)
			}
			defer f.Close()
			file, err := io.ReadAll(io.LimitReader(f, supervision.MaxDossierBytes+1))
			if err != nil {
				return fmt.Errorf("read dossier: %w", err)
			}
			signer, err := supervision.VerifyDossier(file, policy)
			if err != nil {
				return term.Falsef("%s: %w", args[0], err)
			}
			v := struct {
				Centre string `json:"centre"`
			}{signer.Centre}
			return a.Print(v, func(w io.Writer) {
				fmt.Fprintf(w, "%s is as the authority of centre %s signed it\n", args[0], v.Centre)
			})
		},
	}
	cmd.Flags().StringVar(&policyFile, "policy", "", "policy `FILE` with the keys to trust (required)")
	return cmd
}
