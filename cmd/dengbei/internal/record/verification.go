package record

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

func verificationCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "verification", Short: "ask an authority whether files, a record or a certificate are as registered (真实性认证, 查验)"}
	cmd.AddCommand(verificationRequestCommand(a), verificationListCommand(a), verificationShowCommand(a), verificationIssueCommand(a),
		verificationRefuseCommand(a), verificationPrintCommand(a))
	return cmd
}

// verificationView is a question and what came of it.
type verificationView struct {
	ID          string   `json:"id"`
	By          string   `json:"by"`
	Asker       string   `json:"asker,omitempty"`
	Purpose     string   `json:"purpose,omitempty"`
	Number      string   `json:"number,omitempty"` // of the record that was asked about
	Files       []string `json:"files,omitempty"`
	Certificate string   `json:"certificate,omitempty"` // its SHA-256
	Read        bool     `json:"read,omitempty"`
	Others      bool     `json:"others,omitempty"`
	Asked       string   `json:"asked_at"`
	Answered    string   `json:"answered_at,omitempty"` // absent: it waits for an officer
	AnsweredBy  string   `json:"answered_by,omitempty"`
	Refusal     string   `json:"refusal,omitempty"`
	Numbers     []string `json:"numbers,omitempty"` // of the records that the answer is about
	Answer      string   `json:"answer,omitempty"`  // yes, no or unknown
	File        string   `json:"file,omitempty"`
	Report      string   `json:"report,omitempty"`
}

func verificationOf(v *nodepb.Verification) verificationView {
	q := v.GetQuestion()
	return verificationView{
		ID: v.GetId(), By: v.GetBy(), Asker: q.GetAsker(), Purpose: q.GetPurpose(), Number: q.GetNumber(), Files: q.GetFiles(), Certificate: q.GetCertificate(),
		Read: q.GetRead(), Others: q.GetOthers(), Asked: term.Instant(v.GetAskedAtMillis()), Answered: term.Instant(v.GetAnsweredAtMillis()), AnsweredBy: v.GetAnsweredBy(),
		Refusal: v.GetRefusal(), Numbers: v.GetNumbers(), Report: string(v.GetReport()),
	}
}

// subject is what was asked about, on one line.
func (v verificationView) subject() string {
	var out []string
	if v.Number != "" {
		out = append(out, v.Number)
	}
	if v.Certificate != "" {
		out = append(out, "certificate "+v.Certificate)
	}
	return strings.Join(append(out, v.Files...), " ")
}

// reportOutput says what becomes of a report.
type reportOutput struct{ file, lang string }

func (o *reportOutput) flags(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&o.file, "output", "o", "", "`FILE` to write the report to")
	cmd.Flags().StringVar(&o.lang, "lang", certificate.DefaultLanguage, "`LANGUAGE` of what is printed: zh-CN or en")
}

// showVerification prints what came of a question. verdict tells the exit status for whoever asked: what is not answered with yes is
// false, or not found out.
func showVerification(ctx context.Context, a *cli.App, c *rpc.Client, answer *nodepb.Verification, o reportOutput) (verdict, err error) {
	texts, err := certificate.LoadTexts(o.lang)
	if err != nil {
		return nil, cli.LanguageUsage(err)
	}
	v := verificationOf(answer)
	if v.Report == "" {
		return v.without(), a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "verification\t%s\nasked\t%s by %s: %s\n", v.ID, v.Asked, term.Safe(v.By), term.Safe(v.subject()))
		})
	}
	report, err := readVerification(ctx, c, answer.GetReport())
	if err != nil {
		return nil, err
	}
	v.Answer = string(report.Answer())
	if o.file != "" {
		if err := cli.WriteFileDurable(o.file, answer.GetReport(), 0o644, true); err != nil {
			return nil, err
		}
		v.File = o.file
	}
	switch report.Answer() {
	case certificate.No:
		verdict = term.Falsef("verification %s: not everything that was asked about is registered and in force", v.ID)
	case certificate.Unknown:
		verdict = fmt.Errorf("verification %s: not everything could be looked through, ask again later", v.ID)
	}
	return verdict, a.Print(v, func(w io.Writer) {
		words := report.Words(texts, cli.AreaOf(report.Authority))
		for _, line := range slices.Concat([]string{words.Lead}, words.Findings, words.Records, words.Basis) {
			fmt.Fprintln(w, term.Safe(line))
		}
		if v.File != "" {
			fmt.Fprintf(w, "the signed report is in %s\n", v.File)
		}
	})
}

// without says why there is no report.
func (v verificationView) without() error {
	if v.Answered == "" {
		return fmt.Errorf("verification %s waits for an officer of the authority: look at it again with `dengbei verification show %s`", v.ID, v.ID)
	}
	return term.Falsef("verification %s was refused by %s: %s", v.ID, term.Safe(v.AnsweredBy), term.Safe(v.Refusal))
}

// readVerification holds a report to the policy of the node that gave it.
func readVerification(ctx context.Context, c *rpc.Client, raw []byte) (*certificate.Report, error) {
	p, err := c.Network.Policy(ctx, &nodepb.PolicyRequest{})
	if err != nil {
		return nil, fmt.Errorf("policy: %w", err)
	}
	policy, err := tlog.ParsePolicy(p.GetPolicy())
	if err != nil {
		return nil, err
	}
	return certificate.VerifyReport(raw, policy)
}

func verificationRequestCommand(a *cli.App) *cobra.Command {
	q := &nodepb.Question{}
	var proof string
	var o reportOutput
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "request [FILE…] [--digest DIGEST] [--number NUMBER] [--certificate FILE]",
		Short: "have it verified that files, a record or a certificate are as registered, and get a signed report (查验证明)",
		Long: `Ask this centre's authority whether files are registered, whether they belong to a record, whether there is that record, or whether a
certificate is genuine. Files are read here, and only their digests are sent. The answer is a report that the authority signs; anybody
checks it offline with dengbei-verify. Question and answer stay in the registry; who asked and why is sealed to the authority and those
above it.

A registrar is answered at once, and gives the answer to whom he asks for (--asker). A registrant is answered at once about its own
records; what it wants to know of all others (--others) an officer discloses, or not. Whoever has a certificate and no credential sends
it to https://CENTRE/verify.

Exit status 0: all that was asked about is registered and in force; 1: something is not, or the authority refused; 3: it waits for an
officer, or could not be found out.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			for i, d := range q.GetFiles() {
				if _, err := digest.Parse(strings.ToLower(d)); err != nil {
					return term.Usage(message.New("usage.digest", "value", fmt.Sprintf("%q", d)))
				}
				q.Files[i] = strings.ToLower(d)
			}
			for _, file := range args {
				d, err := digestOfFile(cmd.Context(), file)
				if err != nil {
					return err
				}
				q.Files = append(q.Files, d.String())
			}
			req := &nodepb.AskRequest{Question: q}
			if proof != "" {
				raw, err := os.ReadFile(proof)
				if err != nil {
					return fmt.Errorf("read certificate: %w", err)
				}
				req.Certificate = certificate.FromPaper(raw)
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				v, err := c.Verifications.Ask(cmd.Context(), req)
				if err != nil {
					return fmt.Errorf("request a verification: %w", err)
				}
				return errors.Join(showVerification(cmd.Context(), a, c, v, o))
			})
		},
	})
	f := cmd.Flags()
	f.StringArrayVar(&q.Files, "digest", nil, "`DIGEST` of a file that is not here: SHA-256 in hex, or sm3:HEX; may be repeated")
	f.StringVar(&q.Number, "number", "", "`NUMBER` of the record that is meant")
	f.StringVar(&proof, "certificate", "", "certificate `FILE` to verify")
	f.BoolVar(&q.Read, "read", false, "with --number: have every stored byte of the record read again now")
	f.BoolVar(&q.Others, "others", false, "a registrant: look in all registrants' records; an officer decides on that")
	f.StringVar(&q.Asker, "asker", "", "`WHOM` an officer asks for, such as a court; sealed")
	f.StringVar(&q.Purpose, "purpose", "", "what the verification is for; sealed; officers have to say it")
	o.flags(cmd)
	return cmd
}

func verificationListCommand(a *cli.App) *cobra.Command {
	q := &nodepb.ListVerificationsRequest{}
	var since string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "list",
		Short: "who asked what, and when",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if q.SinceMillis, err = cli.DayMillis("--since", since); err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				all, err := cli.ListAll(cmd.Context(), c.Verifications.List, q, &q.After,
					(*nodepb.ListVerificationsReply).GetVerifications, verificationOf)
				if err != nil {
					return fmt.Errorf("list verifications: %w", err)
				}
				v := struct {
					Verifications []verificationView `json:"verifications"`
				}{all}
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintln(w, "VERIFICATION\tASKED\tBY\tFOR\tPURPOSE\tANSWERED\tRECORDS\tASKED ABOUT")
					for _, x := range v.Verifications {
						answered := x.Answered
						switch {
						case answered == "":
							answered = "waits"
						case x.Refusal != "":
							answered = "refused"
						}
						fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", x.ID, x.Asked, term.Safe(x.By), term.Safe(x.Asker), term.Safe(x.Purpose), answered, strings.Join(x.Numbers, " "), term.Safe(x.subject()))
					}
				})
			})
		},
	})
	cmd.Flags().BoolVar(&q.Waiting, "waiting", false, "only those that wait for an officer")
	cmd.Flags().StringVar(&q.Number, "number", "", "only those about the record with this `NUMBER`")
	cmd.Flags().StringVar(&since, "since", "", "asked on this `DAY` or later")
	return cmd
}

func verificationShowCommand(a *cli.App) *cobra.Command {
	var o reportOutput
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "show ID [-o FILE]",
		Short: "what came of a question, and the report again",
		Args:  cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		v, err := c.Verifications.Show(ctx, &nodepb.ShowVerificationRequest{Id: args[0]})
		if err != nil {
			return err
		}
		return errors.Join(showVerification(ctx, a, c, v, o))
	})
	o.flags(cmd)
	return cmd
}

func verificationIssueCommand(a *cli.App) *cobra.Command {
	var o reportOutput
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "issue ID [-o FILE]",
		Short: "answer a question that waits for an officer",
		Long: `Answer a question that waits for an officer of the authority. The asker gets the report, with the numbers of records that are not its
own: "verification list --waiting" tells who asks, for what and about which files, and "record find --digest" whose they are.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return decideVerification(cmd.Context(), a, args[0], "", o)
		},
	})
	o.flags(cmd)
	return cmd
}

func verificationRefuseCommand(a *cli.App) *cobra.Command {
	var reason string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "refuse ID --reason REASON",
		Short: "refuse to answer a question",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if strings.TrimSpace(reason) == "" {
				return term.Usage(message.New("usage.command_reason", "command", "verification refuse", "why", "the asker is told why"))
			}
			return decideVerification(cmd.Context(), a, args[0], reason, reportOutput{})
		},
	})
	cmd.Flags().StringVar(&reason, "reason", "", "`REASON` as the asker reads it (required)")
	return cmd
}

// decideVerification succeeds if the decision stands, whatever the report says.
func decideVerification(ctx context.Context, a *cli.App, id, refusal string, o reportOutput) error {
	return a.WithNode(ctx, cli.AsRegistrar, func(c *rpc.Client) error {
		v, err := c.Verifications.Decide(ctx, &nodepb.DecideVerificationRequest{Id: id, Refusal: refusal})
		if err != nil {
			return fmt.Errorf("verification %s: %w", id, err)
		}
		if refusal != v.GetRefusal() {
			return term.Falsef("verification %s: another officer, %s, has decided otherwise meanwhile", id, term.Safe(v.GetAnsweredBy()))
		}
		_, err = showVerification(ctx, a, c, v, o)
		return err
	})
}

func verificationPrintCommand(a *cli.App) *cobra.Command {
	var policyFile, out string
	var page certificate.Page
	cmd := &cobra.Command{
		Use:   "print REPORT --policy FILE -o PAGE.html",
		Short: "make a page for printing, with the whole report in QR codes; needs no node and no network",
		Args:  cobra.ExactArgs(1),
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
			raw = certificate.FromPaper(raw)
			if err := certificate.CheckVersion(raw); err != nil {
				return fmt.Errorf("report %s: %w", args[0], err)
			}
			report, err := certificate.VerifyReport(raw, policy)
			if err != nil {
				return term.Falsef("report %s: %w", args[0], err)
			}
			if page.Authority == "" {
				page.Authority = cli.AreaOf(report.Authority)
			}
			if err := cli.WritePage(out, func(w io.Writer) error { return certificate.RenderReportHTML(w, report, page) }); err != nil {
				return err
			}
			v := struct {
				ID   string `json:"id"`
				File string `json:"file"`
			}{report.ID, out}
			return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "verification report %s written to %s\n", v.ID, v.File) })
		},
	}
	f := cmd.Flags()
	f.StringVar(&policyFile, "policy", "", "policy `FILE` with the keys to trust (required)")
	f.StringVarP(&out, "output", "o", "", "`PAGE.html` to write (required)")
	f.StringVar(&page.Lang, "lang", certificate.DefaultLanguage, "language of the page: zh-CN or en")
	f.StringVar(&page.Title, "title", "", "heading in place of 查验证明")
	f.StringVar(&page.Authority, "authority", "", "`NAME` of the authority as it stands on its seal (default: the name of its area)")
	return cmd
}
