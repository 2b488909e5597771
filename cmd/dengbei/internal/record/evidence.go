package record

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/submission"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
	"dengbei/registry/timestamp"
	"dengbei/registry/tlog"
)

func recordEvidenceCommand(a *cli.App) *cobra.Command {
	var target, roots, permission string
	var policies []string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "evidence NUMBER --target DIR --policy FILE",
		Short: "put together all that proves a record, for a dispute (证据包)",
		Long: `Write a directory that proves a record to somebody who has nothing else: the record itself, its certificate, the policy file, its
inspection report, what happened to it since, the certificate as a page, and a text that says how to check all of it on a machine
without a network. Everything is checked before DIR appears: every file against the certificate, the certificate against the keys in
the policy file. Whoever doubts it takes the policy file from another centre. If the record was cancelled or superseded after the
network's voters had changed, it takes two policy files: that of the certificate and the present one. With --tsa-roots the bundle also
proves when the record existed, according to who time-stamped the log.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if target == "" || len(policies) == 0 {
				return term.Usage(message.New("usage.target_and_policy"))
			}
			return evidence(cmd.Context(), a, args[0], permission, target, roots, policies)
		},
	})
	cmd.Flags().StringVar(&target, "target", "", "`DIR` to make (required)")
	cmd.Flags().StringVar(&permission, "use", "",
		"`ID` of the approved request for use under which the record is restored; a custodian can do without if a second officer approves")
	cmd.Flags().StringArrayVar(&policies, "policy", nil, "policy `FILE` with the keys to check with (required); may be repeated")
	rootsFlag(cmd, &roots)
	return cmd
}

// evidenceView is what evidence prints.
type evidenceView struct {
	Number  string `json:"number"`
	Target  string `json:"target"`
	Files   uint64 `json:"files"` // of the record
	Bytes   uint64 `json:"bytes"`
	State   string `json:"state"`
	Missing string `json:"report_missing,omitempty"` // why the inspection report is not there
}

func evidence(ctx context.Context, a *cli.App, number, permission, target, rootsFile string, policies []string) (err error) {
	b := bundle{App: a, number: number, use: permission}
	if rootsFile != "" {
		if b.roots, b.rootsText, err = readRoots(rootsFile); err != nil {
			return err
		}
		b.holds.Roots = true
	}
	for i, file := range policies {
		p, err := cli.ReadPolicy(file)
		if err != nil {
			return err
		}
		name := "policy.txt"
		if i > 0 {
			name = fmt.Sprintf("policy-%d.txt", i+1)
		}
		b.policies, b.holds.Policies = append(b.policies, p), append(b.holds.Policies, name)
	}
	err = cli.NewDirectory(target, func(dir string) error {
		b.dir = dir
		if err := a.WithNode(ctx, cli.AsCustodian, func(c *rpc.Client) error { return b.proofs(ctx, c) }); err != nil {
			return err
		}
		if err := a.WithNode(ctx, cli.AsCustodian, func(c *rpc.Client) error { return b.report(ctx, c) }); err != nil {
			return err
		}
		return b.explain()
	})
	if err != nil {
		return fmt.Errorf("evidence of %s: %w", number, err)
	}
	v := evidenceView{number, target, b.restored.Files, b.restored.Bytes, b.record.State, b.missing}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintf(w, "%s and all that proves it are in %s: %d files, %s\nread README.txt there\n", v.Number, v.Target, v.Files, term.ByteCount(v.Bytes))
		if v.Missing != "" {
			fmt.Fprintf(w, "the inspection report is not among it: %s\n", term.Safe(v.Missing))
		}
	})
}

// bundle is the evidence of a record, under way.
type bundle struct {
	*cli.App
	dir, number string
	use         string // ID of the request that permits it; empty = an operator does without
	policies    []*tlog.Policy
	roots       *timestamp.Roots // of time-stamping authorities; nil: nobody named any
	rootsText   []byte
	held        *certificate.Verified
	brief       bool // its layout on paper
	imported    bool
	caveats     []certificate.Caveat
	record      recordView
	restored    restoreView
	holds       certificate.Evidence
	missing     string // why the inspection report is not there
	changes     []*nodepb.LaterEvent
}

func (b *bundle) write(name string, data []byte) error {
	return cli.WriteFileDurable(filepath.Join(b.dir, name), data, 0o644, false)
}

// proofs gets and checks everything but the inspection report.
func (b *bundle) proofs(ctx context.Context, c *rpc.Client) error {
	cert, err := c.Records.Certificate(ctx, &nodepb.ShowRecordRequest{Number: b.number})
	if err != nil {
		return err
	}
	if b.held, err = verifyUnderAny(cert.GetCertificate(), b.policies); err != nil {
		return err
	}
	b.brief, b.imported, b.caveats = cert.GetBrief(), cert.GetImported(), rpc.CaveatsOf(cert.GetCaveats())
	if b.holds.Chain = len(cert.GetChain()) > 0; b.holds.Chain {
		err = b.write(certificate.ChainFileName, cert.GetChain())
	}
	if err != nil {
		return err
	}
	if err := b.times(); err != nil {
		return err
	}
	if err := b.restore(ctx, c); err != nil {
		return err
	}
	files, err := b.verifyFiles(ctx, c)
	if err != nil {
		return err
	}
	if !files.Holds() {
		return term.Falsef("%d files are not as registered, the first: %s", len(files.Problems), firstProblem(files))
	}
	if err := b.history(ctx, c.Records); err != nil {
		return err
	}
	status, err := c.Records.Status(ctx, &nodepb.ShowRecordRequest{Number: b.number, Level: nodepb.ReadLevel_LINEARIZABLE})
	if err != nil {
		return err
	}
	b.changes = status.GetChanges()
	if b.holds.Status = len(status.GetFile()) > 0; b.holds.Status {
		err = errors.Join(b.verifyStatus(status.GetFile()), b.write("status.tlog-proof", status.GetFile()))
	}
	for i, p := range b.policies {
		err = errors.Join(err, b.write(b.holds.Policies[i], p.Format()))
	}
	return errors.Join(err, b.write("certificate.tlog-proof", cert.GetCertificate()))
}

// verifyFiles compares the restored record with its certificate. Files of destroyed items need the signed order, which joins the bundle.
func (b *bundle) verifyFiles(ctx context.Context, c *rpc.Client) (certificate.FileReport, error) {
	dir := filepath.Join(b.dir, "record")
	if len(b.restored.Destroyed) == 0 {
		return certificate.VerifyFiles(ctx, b.held, dir)
	}

	reply, err := c.ItemOrders.Order(ctx, &nodepb.ItemOrderRequest{Number: b.number})
	if err != nil {
		return certificate.FileReport{}, err
	}
	b.holds.Order = "order.txt"
	if err := b.write(b.holds.Order, reply.GetOrder()); err != nil {
		return certificate.FileReport{}, err
	}

	var refused error
	for _, p := range b.policies {
		order, err := certificate.VerifyOrder(reply.GetOrder(), p, b.held)
		if err == nil {
			return order.VerifyFiles(ctx, dir, false)
		}
		refused = cmp.Or(refused, err)
	}
	return certificate.FileReport{}, term.Falsef("the order for its destroyed items does not hold; give the present policy file too, with another --policy: %w", refused)
}

// history writes all that happened to the record.
func (b *bundle) history(ctx context.Context, records nodepb.RecordsClient) (err error) {
	if b.record, err = showRecord(ctx, records, b.number, nodepb.ReadLevel_LINEARIZABLE, true); err != nil {
		return err
	}
	text, err := json.MarshalIndent(b.record, "", "  ")
	if err != nil {
		return err
	}
	return b.write("history.json", append(text, '\n'))
}

// restore gets the record itself.
func (b *bundle) restore(ctx context.Context, c *rpc.Client) error {
	r := &restoreOptions{layout: string(recipient.Records), target: filepath.Join(b.dir, "record")}
	r.req.Selection, r.req.Use, r.req.Reason = &nodepb.Selection{Numbers: []string{b.number}}, b.use, "evidence bundle"
	v, err := restoreFolder(ctx, b.App, c, r)
	if err == nil && len(v.Missing) > 0 {
		err = term.Falsef("%s is not whole: %s", b.number, v.Missing[0].Why)
	}
	if err == nil {
		b.restored = v.restoreView
		confirmRestore(ctx, b.App, c, &b.restored)
	}
	return err
}

// verifyUnderAny checks a certificate under the first policy that it satisfies.
func verifyUnderAny(raw []byte, policies []*tlog.Policy) (*certificate.Verified, error) {
	var refused error
	for _, p := range policies {
		held, err := certificate.Verify(raw, p)
		if err == nil {
			return held, nil
		}
		refused = cmp.Or(refused, err)
	}
	return nil, term.Falsef("%w", refused)
}

// times checks the time-stamps as far as there are roots, and writes them out for other software.
func (b *bundle) times() error {
	var err error
	if b.roots != nil {
		if err := b.held.CheckTimes(b.roots); err != nil {
			return term.Falsef("%w", err)
		}
		err = b.write(certificate.EvidenceRoots, b.rootsText)
	}
	for name, content := range certificate.EvidenceTimes(b.held) {
		err = errors.Join(err, b.write(name, content))
	}
	return err
}

func (b *bundle) verifyStatus(raw []byte) error {
	var refused error
	for _, p := range b.policies {
		ended, err := certificate.VerifyStatus(raw, p)
		if err == nil && ended.Concerns(b.held) {
			return nil
		}
		refused = cmp.Or(refused, err)
	}
	return term.Falsef("the status file does not hold; if the network's voters have changed since the registration, give the present policy file "+
		"too, with another --policy: %w", cmp.Or(refused, errors.New("it is of another record")))
}

// report adds the inspection report if it can be had, and if it is the one that was registered.
func (b *bundle) report(ctx context.Context, c *rpc.Client) error {
	text, err := submission.ReadReport(ctx, c.Submissions, b.record.Submission)
	if err != nil {
		b.missing = err.Error()
		return nil //nolint:nilerr // the bundle proves the record without it, and says that it is missing
	}
	sum := sha256.Sum256(text)
	if want, ok := b.held.Value(tlog.FieldReport); ok && want != hex.EncodeToString(sum[:]) {
		return term.Falsef("the inspection report that the node gives is not the one that the certificate names")
	}
	b.holds.Report = true
	return b.write(certificate.EvidenceReport, text)
}

func (b *bundle) explain() error {
	page := certificate.Page{Authority: cli.AreaOf(b.held.Authority), Changes: new(rpc.LaterOf(b.changes)), Brief: b.brief, Imported: b.imported}
	page.Caveats = &b.caveats
	for _, page.Lang = range certificate.Languages() {
		var out bytes.Buffer
		if err := certificate.RenderHTML(&out, b.held, page); err != nil {
			return err
		}
		if err := b.write("certificate-"+page.Lang+".html", out.Bytes()); err != nil {
			return err
		}
	}
	return b.write("README.txt", []byte(b.holds.Explain(b.held)))
}
