package submission

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/tlog"
)

func policyCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "policy", Short: "the keys by which certificates are verified, and what an authority accepts without an officer"}
	cmd.AddCommand(policyGetCommand(a), policyHistoryCommand(a), policyAutoApproveCommand(a))
	return cmd
}

func policyGetCommand(a *cli.App) *cobra.Command {
	var out, number string
	cmd := &cobra.Command{
		Use:   "get [--number NUMBER] [-o FILE]",
		Short: "get the policy file for dengbei-verify",
		Long: `Get the policy file: the keys of the log, of the countersigning centres and of the authorities, and how many countersignatures a
certificate needs. Compare it with one from another centre before you rely on it: whoever gives you this file decides
which certificates you believe. With --number it is the policy of the time when that record's certificate was made: voters
may have been replaced since. Keep the file: with a later "policy history" it stays good for certificates to come.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				r, err := c.Network.Policy(cmd.Context(), &nodepb.PolicyRequest{Number: number})
				if err != nil {
					return fmt.Errorf("get policy: %w", err)
				}
				if out != "" {
					if err := cli.WriteFileDurable(out, r.GetPolicy(), 0o644, true); err != nil {
						return err
					}
				}
				v := struct {
					File   string `json:"file,omitempty"`
					Policy string `json:"policy"`
				}{out, string(r.GetPolicy())}
				return a.Print(v, func(w io.Writer) {
					if out != "" {
						fmt.Fprintf(w, "policy written to %s\n", out)
						return
					}
					_, _ = w.Write(r.GetPolicy())
				})
			})
		},
	}
	a.AddTargetFlags(cmd)
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write (default: standard output)")
	cmd.Flags().StringVar(&number, "number", "", "policy of the certificate with this registration `NUMBER`")
	return cmd
}

func policyHistoryCommand(a *cli.App) *cobra.Command {
	var out string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "history -o FILE",
		Short: "get the file that leads dengbei-verify from an old policy file to the present one",
		Long: `Get the history of the network's policies: each of them, proven by the log under countersignatures that the one before asks for.
Whoever kept a policy file, of whatever year, gives it to dengbei-verify together with this file and can check every later
certificate, without a network and without trusting whoever gave him the history. Every centre writes the same file. It names no
record and no person.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if out == "" {
				return term.Usage(message.New("usage.out_file"))
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				text, err := cli.ReadPolicyHistory(cmd.Context(), c)
				if err != nil {
					return fmt.Errorf("get history: %w", err)
				}
				links, err := tlog.ParseHistory(text)
				if err != nil {
					return fmt.Errorf("get history: %w", err)
				}
				if err := cli.WriteFileDurable(out, text, 0o644, true); err != nil {
					return err
				}
				v := struct {
					File     string `json:"file"`
					Policies int    `json:"policies"`
				}{out, len(links)}
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintf(w, "history of %d policies written to %s\n", v.Policies, out)
				})
			})
		},
	})
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write (required)")
	return cmd
}

func policyAutoApproveCommand(a *cli.App) *cobra.Command {
	var p nodepb.AutoApproveRequest
	var valid time.Duration
	cmd := &cobra.Command{
		Use:   "auto-approve --name NAME",
		Short: "sign what this authority accepts without an officer's look",
		Long: `Have the authority sign an auto-approval policy and put it in force, once a second officer has approved. Submissions inside its scope whose
inspection ended with an accepted result are decided by it, under its name; everything else waits for an officer. So do
scans and pictures that OCR has not searched for a secrecy mark. The running node takes it up with the next submission.
A new policy replaces the one before; --valid 0s ends it.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if p.Name == "" {
				return term.Usagef("give --name NAME: it stands in every decision that the policy makes")
			}
			if valid < 0 {
				return term.Usagef("--valid %v is negative", valid)
			}
			p.ValidSeconds = int64(valid / time.Second)
			var r *nodepb.AutoApproveReply
			err := a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) (err error) {
				r, err = c.Network.AutoApprove(cmd.Context(), &p)
				return err
			})
			if err != nil {
				return fmt.Errorf("policy %s: %w", p.Name, err)
			}
			v := struct {
				Name       string   `json:"name"`
				Authority  string   `json:"authority"`
				Registrant string   `json:"registrant"`
				Accept     []string `json:"accept"`
				Except     string   `json:"except_batch,omitempty"`
				Until      string   `json:"valid_until"`
			}{p.Name, r.GetAuthority(), p.Registrant, p.Results, p.ExceptBatch, term.Instant(r.GetUntilMillis())}
			return a.Print(v, func(w io.Writer) {
				fmt.Fprintf(w, "policy %s of authority %s is in force until %s\n", v.Name, v.Authority, v.Until)
			})
		},
	}
	f := cmd.Flags()
	a.AddTargetFlags(cmd)
	f.StringVar(&p.Name, "name", "", "`NAME` of the policy (required)")
	f.StringVar(&p.Registrant, "registrant", "*", "only this registrant's `ID`; * = all of this authority")
	f.StringSliceVar(&p.Results, "accept", []string{"PASS", "MANUAL"},
		"inspection results that are accepted: PASS; MANUAL (nothing was found, and not all was looked at); WARN, which takes MANUAL too")
	f.StringVar(&p.ExceptBatch, "except-batch", "", "batch `NAME` that is left to an officer")
	f.DurationVar(&valid, "valid", 365*24*time.Hour, "how long the policy is in force")
	return cmd
}
