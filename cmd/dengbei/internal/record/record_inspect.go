package record

import (
	"fmt"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/submission"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/fournature"
)

func recordInspectCommand(a *cli.App) *cobra.Command {
	var lang, page, settle string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "inspect NUMBER",
		Short: "inspect a record that is kept (长期保存环节的四性检测)",
		Long: `Read a record out of its centre's repository as for a restore, compare every file with the certificate, and inspect it by the items for what is
kept. What came of it stays with the record: see "record show --events". The node does the same by itself, on the schedule in its configuration. The
exit status is 1 if the record does not pass.

A later program or virus signature may find what was not found at registration. If the files are unchanged, that is no failed fixity check:
the record is due until an officer has read the report and settles these findings with --settle. Other findings make it due again.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := certificate.LoadTexts(lang); err != nil {
				return cli.LanguageUsage(err)
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				stream, err := c.Records.Inspect(cmd.Context(), &nodepb.ShowRecordRequest{Number: args[0], Settle: settle})
				if err != nil {
					return fmt.Errorf("inspect record %s: %w", args[0], err)
				}
				text, err := submission.ReceiveReport(stream)
				if err != nil {
					return fmt.Errorf("inspect record %s: %w", args[0], err)
				}
				overall, err := submission.ShowReport(a, args[0], text, lang, page)
				if err == nil && overall == fournature.Fail {
					err = term.Falsef("record %s does not pass", args[0])
				}
				return err
			})
		},
	})
	cmd.Flags().StringVar(&settle, "settle", "", "settle new findings on unchanged bytes, with a `REASON` that stays with the record")
	cmd.Flags().StringVar(&lang, "lang", certificate.DefaultLanguage, "`LANGUAGE`: zh-CN or en")
	cmd.Flags().StringVarP(&page, "output", "o", "", "write the report as a page for printing to `PAGE.html`")
	return cmd
}
