package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/certificatepdf"
	"dengbei/registry/text/typed"
	"dengbei/registry/timestamp"
	"dengbei/registry/tlog"
)

func certificateCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "certificate", Short: "registration certificates (登记证书)"}
	cmd.AddCommand(certificateGetCommand(a), certificatePDFCommand(a), certificateStatusCommand(a), certificateVerifyCommand(a), certificatePrintCommand(a), certificateDiscloseCommand(a))
	return cmd
}

func certificateGetCommand(a *cli.App) *cobra.Command {
	var out string
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "get NUMBER [-o FILE]",
		Short: "get the certificate of a record",
		Long: `Get the certificate of a record. There is one as soon as a countersigned checkpoint covers the record, which takes about a second;
until then the exit status is 1. The certificate of a record that was cancelled or superseded is given out too, for it proves what
was registered; that the record counts no longer is said beside it, and proven by "certificate status". If the network has its log
time-stamped, that comes up to an hour later: the certificate is then the same with the time-stamp at its end.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := c.Records.Certificate(ctx, &nodepb.ShowRecordRequest{Number: args[0]})
		if err != nil {
			return fmt.Errorf("certificate %s: %w", args[0], err)
		}
		if out != "" {
			if err := cli.WriteFileDurable(out, r.GetCertificate(), 0o644, true); err != nil {
				return err
			}
		}
		status := r.GetStatus()
		v := struct {
			Number      string `json:"number"`
			File        string `json:"file,omitempty"`
			Certificate string `json:"certificate"`
			State       string `json:"state"`
			Ended       string `json:"ended_at,omitempty"`
			Successor   string `json:"superseded_by,omitempty"`
		}{r.GetNumber(), out, string(r.GetCertificate()), status.GetState(), term.Instant(status.GetEndedAtMillis()), status.GetSuccessor()}
		if v.Ended != "" && !a.JSON {
			a.Note("record %s is %s", v.Number, standing(v.State, v.Ended, v.Successor))
		}
		if changes := changesOf(status); changes != "" && !a.JSON {
			a.Note("%s", changes)
		}
		return a.Print(v, func(w io.Writer) {
			if out != "" {
				fmt.Fprintf(w, "certificate %s written to %s\n", v.Number, out)
				return
			}
			_, _ = io.WriteString(w, v.Certificate)
		})
	})
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write (default: standard output)")
	return cmd
}

func certificatePDFCommand(a *cli.App) *cobra.Command {
	var out, lang string
	var annexes []string
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "pdf NUMBER [-o FILE.pdf]",
		Short: "get the certificate of a record as a PDF, to print and seal",
		Long: `Write the certificate as one A4 page in the name of its authority, with the certificate file attached. --annex adds the
technical proof and the list of items. A record that release 0.3 or an earlier one has registered prints as it did then, with both.
This machine needs a Chinese TrueType font.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		held, page, err := c.PrintableCertificate(ctx, args[0], lang)
		if err != nil {
			return fmt.Errorf("certificate %s: %w", args[0], err)
		}
		return writeCertificate(a, held, page, annexes, cmp.Or(out, held.Number+".pdf"), true)
	})
	annexFlag(cmd, &annexes)
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE.pdf` to write (default: NUMBER.pdf)")
	cmd.Flags().StringVar(&lang, "lang", certificate.DefaultLanguage, "`LANGUAGE`: zh-CN or en")
	return cmd
}

// verification is what certificate verify prints.
type verification struct {
	OK         bool                    `json:"ok"`
	Number     string                  `json:"number"`
	Origin     string                  `json:"origin"`
	Authority  string                  `json:"authority"`
	Now        string                  `json:"authority_now,omitempty"` // the code that has replaced it
	Registered string                  `json:"registered_at"`
	Seq        uint64                  `json:"seq"`
	TreeSize   uint64                  `json:"tree_size"`
	Cosigned   []string                `json:"cosigned"`
	SM2        bool                    `json:"sm2"`             // the authority signed with SM2 too
	Times      string                  `json:"times,omitempty"` // what the time-stamps prove, in words
	Fields     map[string]string       `json:"fields"`
	Files      *certificate.FileReport `json:"files,omitempty"`
	Caveats    []certificate.Caveat    `json:"caveats,omitempty"` // known only from the inspection report beside the certificate
}

func certificateVerifyCommand(a *cli.App) *cobra.Command {
	var policy, roots, files string
	var partial bool
	cmd := &cobra.Command{
		Use:   "verify CERTIFICATE --policy FILE [--tsa-roots FILE] [--files DIR [--partial]]",
		Short: "check a certificate, and files against it; needs no node and no network",
		Long: `Check a certificate with the keys in the policy file: the checkpoint's signatures, that the record is in the log where the
certificate says, and the authority's signatures. With --files also that the bag in DIR is, file by file, what was
registered; with --tsa-roots when it existed according to time-stamping authorities. Exit status 0: it holds; 1: it does not, with the reason; 3: something could not be read. The program
dengbei-verify does the same, and with --status also proves that a record ended; it contains no network code.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if policy == "" {
				return term.Usage(message.New("usage.policy"))
			}
			if partial && files == "" {
				return term.Usage(message.New("usage.partial"))
			}
			raw, err := os.ReadFile(args[0])
			if err != nil {
				return fmt.Errorf("read certificate: %w", err)
			}
			held, err := OpenCertificate(raw, policy, roots)
			if err != nil {
				return fmt.Errorf("certificate %s: %w", args[0], err)
			}
			v, err := CompareFiles(cmd.Context(), held, files, partial)
			if err != nil && v == nil {
				return fmt.Errorf("certificate %s: %w", args[0], err)
			}
			v.Caveats = certificate.CaveatsBeside(args[0], held)
			return errors.Join(err, a.Print(v, v.text))
		},
	}
	cmd.Flags().StringVar(&policy, "policy", "", "policy `FILE` with the keys to trust (required)")
	rootsFlag(cmd, &roots)
	cmd.Flags().StringVar(&files, "files", "", "bag `DIR` to compare with the certificate")
	cmd.Flags().BoolVar(&partial, "partial", false, "DIR has only some files of the record: check those, and count the others")
	return cmd
}

func rootsFlag(cmd *cobra.Command, roots *string) {
	cmd.Flags().StringVar(roots, "tsa-roots", "", "`FILE` with the root certificates (PEM) of time-stamping authorities to trust")
}

func annexFlag(cmd *cobra.Command, annexes *[]string) {
	cmd.Flags().StringSliceVar(annexes, "annex", nil, "`ANNEX`es to print: proof, items, all or none")
}

func certificatePrintCommand(a *cli.App) *cobra.Command {
	var policy, roots, out string
	var page certificate.Page
	var annexes []string
	var earlier bool
	cmd := &cobra.Command{
		Use:   "print CERTIFICATE --policy FILE -o PAGE.html|FILE.pdf",
		Short: "make a page for printing; needs no node and no network",
		Long: `Check a certificate and write it as a page for a browser and for A4 paper, with room for a seal, or as a PDF if the name ends in
.pdf. With --annex proof, QR codes carry the whole
certificate file: what is read from them, each on a line of its own in a text file, is taken by "certificate verify" and by
dengbei-verify in place of the file.
The page says what a database dump may lack only if inspection-report.json lies beside the certificate, as in a bundle of evidence.`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if policy == "" || out == "" {
				return term.Usage(message.New("usage.policy_and_page"))
			}
			page.Brief = !earlier
			return printCertificate(a, args[0], policy, roots, out, page, annexes)
		},
	}
	f := cmd.Flags()
	f.StringVar(&policy, "policy", "", "policy `FILE` with the keys to trust (required)")
	rootsFlag(cmd, &roots)
	f.StringVarP(&out, "output", "o", "", "`PAGE.html` or FILE.pdf to write (required)")
	annexFlag(cmd, &annexes)
	f.BoolVar(&earlier, "earlier-layout", false, "word and set it as releases up to 0.3 did, with its annex")
	f.StringVar(&page.Lang, "lang", certificate.DefaultLanguage, "language of the page: zh-CN or en")
	f.StringVar(&page.Title, "title", "", "heading in place of 登记证书, such as 登记证明")
	f.StringVar(&page.Authority, "authority", "", "`NAME` of the registering authority as it stands on its seal (default: the name of its area)")
	return cmd
}

func printCertificate(a *cli.App, file, policy, roots, out string, page certificate.Page, annexes []string) error {
	raw, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read certificate: %w", err)
	}
	held, err := OpenCertificate(raw, policy, roots)
	if err != nil {
		return fmt.Errorf("certificate %s: %w", file, err)
	}
	page.Authority = cmp.Or(page.Authority, cli.AreaOf(held.Authority))
	page.Caveats = new(certificate.CaveatsBeside(file, held))
	if now, since, ok := registry.TakenOver(held.Authority); ok {
		page.Successor, page.Since = now.Code+" "+now.FullName(), since
	}
	return writeCertificate(a, held, page, annexes, out, strings.EqualFold(filepath.Ext(out), ".pdf"))
}

func writeCertificate(a *cli.App, held *certificate.Verified, page certificate.Page, annexes []string, out string, pdf bool) error {
	if page.ChooseAnnexes(annexes) != nil {
		return term.Usage(message.New("usage.choose_from", "flag", fmt.Sprintf("annex %q", annexes), "choices", "proof, items, all, none"))
	}
	err := cli.WritePage(out, func(w io.Writer) error {
		if pdf {
			return certificatepdf.Render(w, held, page, certificatepdf.FontDirs())
		}
		return certificate.RenderHTML(w, held, page)
	})
	if err != nil {
		return err
	}
	a.WarnOfLocalAddress(page.Check.URL)
	v := struct {
		Number string `json:"number"`
		File   string `json:"file"`
	}{held.Number, out}
	return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "certificate %s written to %s\n", v.Number, v.File) })
}

func certificateDiscloseCommand(a *cli.App) *cobra.Command {
	var fields []string
	var out string
	cmd := &cobra.Command{
		Use:   "disclose CERTIFICATE --fields NAME,… -o FILE",
		Short: "make a certificate of the same record that shows less; needs no node and no network",
		Long: `Make another certificate of the same record that shows only the fields named, besides log, number, time and authority. It proves the
same registration, and whoever gets it learns nothing of the other fields. "certificate verify" names the fields of a certificate.`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if out == "" {
				return term.Usage(message.New("usage.out_file"))
			}
			raw, err := os.ReadFile(args[0])
			if err != nil {
				return fmt.Errorf("read certificate: %w", err)
			}
			c, err := certificate.Parse(certificate.FromPaper(raw))
			if err != nil {
				return fmt.Errorf("certificate %s: %w", args[0], err)
			}
			var ids []tlog.FieldID
			for _, name := range fields {
				id, ok := tlog.FieldByName(name)
				if !ok {
					return term.Usage(message.New("usage.fields", "value", fmt.Sprintf("%q", name), "choices", strings.Join(tlog.FieldNames(), ", ")))
				}
				ids = append(ids, id)
			}
			less, err := c.Disclose(ids...)
			if errors.Is(err, certificate.ErrHidden) {
				return term.Falsef("%w", err)
			}
			if err != nil {
				return err
			}
			if raw, err = less.Encode(); err != nil {
				return err
			}
			if err := cli.WriteFileDurable(out, raw, 0o644, true); err != nil {
				return err
			}
			number, _ := less.Value(tlog.FieldNumber)
			v := struct {
				Number string   `json:"number"`
				File   string   `json:"file"`
				Fields []string `json:"fields"`
			}{Number: number, File: out}
			for i, f := range less.Fields {
				if f.Disclosed {
					v.Fields = append(v.Fields, tlog.FieldID(i).String())
				}
			}
			return a.Print(v, func(w io.Writer) {
				fmt.Fprintf(w, "certificate %s written to %s; it shows %s\n", v.Number, v.File, strings.Join(v.Fields, ", "))
			})
		},
	}
	cmd.Flags().StringSliceVar(&fields, "fields", nil, "`NAMES` of the fields to show, separated by commas (default: none but those that every certificate shows)")
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write (required)")
	return cmd
}

// OpenCertificate checks raw, or what was read from a printed page, under a policy file and, if there is one, a file of roots for its
// time-stamps. What does not hold matches term.ErrFalse.
func OpenCertificate(raw []byte, policyFile, rootsFile string) (*certificate.Verified, error) {
	policy, err := cli.ReadPolicy(policyFile)
	if err != nil {
		return nil, err
	}
	raw = certificate.FromPaper(raw)
	if err := certificate.CheckVersion(raw); err != nil {
		return nil, err
	}
	held, err := certificate.Verify(raw, policy)
	if err == nil && rootsFile != "" {
		var roots *timestamp.Roots
		if roots, _, err = readRoots(rootsFile); err == nil {
			err = held.CheckTimes(roots)
		}
	}
	if errors.Is(err, certificate.ErrRefused) {
		return nil, term.Falsef("%w", err)
	}
	return held, err
}

func readRoots(file string) (*timestamp.Roots, []byte, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, nil, fmt.Errorf("read roots: %w", err)
	}
	roots, err := timestamp.ParseRoots(text)
	if err != nil {
		return nil, nil, fmt.Errorf("roots %s: %w", file, err)
	}
	return roots, typed.PEM(text), nil
}

// CompareFiles says what a certificate proved, and with dir also whether the bag there is what was registered. Files that differ come with an
// error that matches term.ErrFalse, and a verification that lists them. With partial, files that are not there are only counted.
func CompareFiles(ctx context.Context, held *certificate.Verified, dir string, partial bool) (*verification, error) {
	texts, err := certificate.LoadTexts("en")
	if err != nil {
		return nil, err
	}
	v := &verification{
		OK: true, Number: held.Number, Origin: held.Origin, Authority: held.Authority, Registered: held.RegisteredAt.Format(time.RFC3339Nano),
		Seq: held.Seq, TreeSize: held.TreeSize, Cosigned: []string{}, SM2: held.SM2Key != "", Times: texts.TimeText(held), Fields: map[string]string{},
	}
	if now, _, ok := registry.TakenOver(held.Authority); ok {
		v.Now = now.Code
	}
	for _, c := range held.Cosigned {
		v.Cosigned = append(v.Cosigned, c.Name)
	}
	for _, f := range held.Fields {
		if f.Disclosed {
			v.Fields[f.ID.String()] = f.Value
		}
	}
	if dir == "" {
		return v, nil
	}
	verify := certificate.VerifyFiles
	if partial {
		verify = certificate.VerifySomeFiles
	}
	report, err := verify(ctx, held, dir)
	if err != nil {
		return nil, err
	}
	report.Problems = term.OrEmpty(report.Problems)
	v.Files, v.OK = &report, report.Holds()
	switch first := firstProblem(report); {
	case report.Holds():
		return v, nil
	case report.Undecided():
		return v, fmt.Errorf("certificate %s: %d files could not be read, the first: %s", v.Number, len(report.Problems), first)
	default:
		return v, term.Falsef("certificate %s: %d files are not as registered, the first: %s", v.Number, len(report.Problems), first)
	}
}

func firstProblem(r certificate.FileReport) string {
	if len(r.Problems) == 0 {
		return ""
	}
	p := r.Problems[0]
	return fmt.Sprintf("%s %s %s", term.Safe(p.Path), p.Problem, term.Safe(p.Detail))
}

func (v *verification) text(w io.Writer) {
	if !v.OK && !v.Files.Undecided() { // before all that holds
		fmt.Fprintln(w, "the files are NOT as registered")
	}
	fmt.Fprintf(w, "certificate\t%s\nlog\t%s, position %d of %d\nregistered\t%s by authority %s\ncountersigned by\t%d centres\n",
		v.Number, v.Origin, v.Seq, v.TreeSize, v.Registered, strings.TrimSpace(v.Authority+" "+cli.AreaOf(v.Authority)), len(v.Cosigned))
	if v.Now != "" {
		fmt.Fprintf(w, "authority now\t%s %s\n", v.Now, cli.AreaOf(v.Now))
	}
	if title, ok := v.Fields[tlog.FieldTitle.String()]; ok {
		fmt.Fprintf(w, "title\t%s\n", term.Safe(title))
	}
	if v.SM2 {
		fmt.Fprintln(w, "signed with\tEd25519 and SM2")
	}
	if v.Times != "" {
		fmt.Fprintf(w, "time\t%s\n", v.Times)
	}
	if texts, err := certificate.LoadTexts("en"); err == nil {
		fmt.Fprintf(w, "caveat\t%s\n", term.Safe(texts.Completeness(v.Caveats)))
	}
	if v.Files == nil {
		fmt.Fprintln(w, "the certificate holds; no files were compared")
		return
	}
	PrintRenamed(w, v.Files.Renamed)
	if v.Files.Absent > 0 {
		fmt.Fprintf(w, "not checked\t%d other files of the record, which are not there\n", v.Files.Absent)
	}
	for _, p := range v.Files.Problems {
		fmt.Fprintf(w, "%s\t%s %s\n", p.Problem, term.Safe(p.Path), term.Safe(p.Detail))
	}
	fmt.Fprintf(w, "files\t%d as registered, %s\n", v.Files.Files, term.ByteCount(uint64(v.Files.Bytes)))
}
