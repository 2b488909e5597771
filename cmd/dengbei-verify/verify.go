package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/certificate"
	"dengbei/registry/papers/reconciliation"
	"dengbei/registry/timestamp"
	"dengbei/registry/tlog"
)

// outcome is what became of one certificate.
type outcome struct {
	file     string
	verified *certificate.Verified
	under    policy                    // that it satisfies
	ended    *certificate.Ended        // what a status file says about its record
	report   *certificate.Report       // in place of a certificate
	item     *certificate.VerifiedItem // in place of a certificate; verified is then its record
	sums     *reconciliation.Report    // in place of a certificate
	err      error                     // refusal or reading error of the certificate
	dir      string
	files    *certificate.FileReport
	filesErr error
	caveats  []certificate.Caveat // by the inspection report beside it

	attachedChain []byte // of a PDF
	certified     *certificate.Certified
}

// policy is one that is believed: as it was given, or at the end of so many links of the history.
type policy struct {
	*tlog.Policy
	links int
}

// believed returns the policies that were given, and those that the history leads to from them.
func (o *options) believed(stderr io.Writer) ([]policy, bool) {
	unusable := func(path string, err error) ([]policy, bool) {
		fmt.Fprintln(stderr, "dengbei-verify:", o.texts.Text("verify.policy_unread", "file", path, "error", err.Error()))
		return nil, false
	}
	var history []tlog.PolicyLink
	if o.history != "" {
		b, err := readVersioned(o.history, tlog.MaxHistorySize)
		if err == nil {
			history, err = tlog.ParseHistory(b)
		}
		if err != nil {
			return unusable(o.history, err)
		}
	}
	var all []policy
	for _, path := range o.policies {
		p, err := readPolicy(path)
		if err != nil {
			return unusable(path, err)
		}
		trail, err := p.Follow(history)
		if err != nil {
			return unusable(o.history, err)
		}
		for links, p := range trail.Policies {
			all = append(all, policy{p, links})
		}
		if trail.Rest > 0 {
			fmt.Fprintln(stderr, "dengbei-verify:", o.texts.Text("verify.history_ends", "file", o.history, "policy", path,
				"links", strconv.Itoa(trail.Links), "rest", strconv.Itoa(trail.Rest)))
		}
	}
	return all, true
}

func (o *options) verify(ctx context.Context, stdout, stderr io.Writer) int {
	policies, ok := o.believed(stderr)
	if !ok {
		return exitUnread
	}
	var roots *timestamp.Roots
	if o.roots != "" {
		text, err := readBounded(o.roots, maxRootsSize)
		if err == nil {
			roots, err = timestamp.ParseRoots(text)
		}
		if err != nil {
			fmt.Fprintln(stderr, "dengbei-verify:", o.texts.Text("verify.roots_unread", "file", o.roots, "error", err.Error()))
			return exitUnread
		}
	}
	if file, err := o.ca.load(); err != nil {
		fmt.Fprintln(stderr, "dengbei-verify:", o.texts.Text("verify.unread", "file", file, "error", err.Error()))
		return exitUnread
	}
	var outcomes []outcome
	for _, path := range o.certificates {
		outcomes = append(outcomes, o.ca.check(o.one(ctx, path, policies, roots)))
		if ctx.Err() != nil {
			return exitInterrupted
		}
	}
	for _, path := range o.statuses {
		if out := o.status(path, policies, outcomes); out.err != nil {
			outcomes = append(outcomes, out)
		}
	}
	holds, refused := true, false
	for _, out := range outcomes {
		var err error
		if o.json {
			err = printJSON(stdout, out)
		} else {
			err = o.print(stdout, out)
		}
		if err != nil { // a result that nobody could read is no result
			fmt.Fprintln(stderr, "dengbei-verify:", err)
			return exitUnread
		}
		code := out.exit()
		holds = holds && code == exitHolds
		refused = refused || code == exitDoesNotHold
	}
	switch {
	case refused:
		return exitDoesNotHold
	case !holds:
		return exitUnread
	}
	return exitHolds
}

// maxRootsSize bounds a file of root certificates.
const maxRootsSize = 1 << 20

// one verifies a certificate under the first policy that it satisfies, its time-stamps if there are roots, and the files that belong to it.
func (o *options) one(ctx context.Context, path string, policies []policy, roots *timestamp.Roots) outcome {
	out := outcome{file: path, dir: o.files}
	raw, err := readVersioned(path, int64(certificate.MaxItemProofSize))
	if err != nil {
		out.err = err
		return out
	}
	if reconciliation.IsReport(raw) {
		return o.reconciliation(out, raw, policies)
	}
	raw, out.attachedChain = certificate.FromPaper(raw), certificate.AttachedChain(raw)
	if certificate.IsReport(raw) {
		return o.report(out, raw, policies)
	}
	if certificate.IsItemProof(raw) {
		return o.item(ctx, out, raw, policies, roots)
	}
	for _, p := range policies {
		v, err := certificate.Verify(raw, p.Policy)
		if err == nil {
			out.verified, out.under, out.err = v, p, nil
			break
		}
		if out.err == nil {
			out.err = err
		}
	}
	if out.verified != nil {
		out.caveats = certificate.CaveatsBeside(path, out.verified)
	}
	if out.verified != nil && roots != nil {
		out.err = out.verified.CheckTimes(roots)
	}
	if out.verified != nil && o.files != "" {
		verify := certificate.VerifyFiles
		if o.partial {
			verify = certificate.VerifySomeFiles
		}
		var order *certificate.VerifiedOrder
		if o.order != "" && out.err == nil {
			order, out.err = o.verifyOrder(out.verified, policies)
		}
		var report certificate.FileReport
		if order != nil {
			report, err = order.VerifyFiles(ctx, o.files, o.partial)
		} else {
			report, err = verify(ctx, out.verified, o.files)
		}
		if err != nil {
			out.filesErr = err
		} else {
			out.files = &report
		}
	}
	return out
}

// errNoBag is the error of a verification report that is to be compared with a folder.
var errNoBag = errors.New("a verification report names single files by their digests: compute those of yours and compare them, without --files")

// report verifies a verification report under the first policy that it satisfies.
func (o *options) report(out outcome, raw []byte, policies []policy) outcome {
	if o.files != "" {
		out.err = errNoBag
		return out
	}
	for _, p := range policies {
		r, err := certificate.VerifyReport(raw, p.Policy)
		if err == nil {
			out.report, out.err = r, nil
			break
		}
		if out.err == nil {
			out.err = err
		}
	}
	return out
}

// errElsewhere is the error of a status file that is about none of the certificates.
var errElsewhere = errors.New("status file of none of these certificates")

// status holds a status file against the certificates: what it ends, does not hold any more.
func (o *options) status(path string, policies []policy, certificates []outcome) outcome {
	out := outcome{file: path}
	raw, err := readVersioned(path, tlog.MaxProofSize)
	if err != nil {
		out.err = err
		return out
	}
	for _, p := range policies {
		e, err := certificate.VerifyStatus(raw, p.Policy)
		if err == nil {
			out.ended, out.err = e, nil
			break
		}
		if out.err == nil {
			out.err = err
		}
	}
	if out.ended == nil {
		return out
	}
	out.err = fmt.Errorf("record %s: %w", out.ended.Number, errElsewhere)
	for i := range certificates {
		if c := &certificates[i]; c.verified != nil && out.ended.Concerns(c.verified) {
			c.ended, c.err, out.err = out.ended, out.ended.Refusal(), nil
		}
	}
	return out
}

func (out outcome) exit() int {
	switch {
	case errors.Is(out.err, certificate.ErrRefused):
		return exitDoesNotHold
	case out.err != nil || out.filesErr != nil:
		return exitUnread
	case out.report != nil: // a script asks what it says, not only whether it is genuine
		return map[certificate.Result]int{certificate.Yes: exitHolds, certificate.No: exitDoesNotHold, certificate.Unknown: exitUnread}[out.report.Answer()]
	case out.sums != nil:
		return verdictExits[out.sums.Verdict()]
	case out.files != nil && out.files.Undecided():
		return exitUnread
	case out.files != nil && !out.files.Holds():
		return exitDoesNotHold
	}
	return exitHolds
}

// print writes one line for the certificate, and for files one line and one for each problem. Files that do not hold come first, so that
// the first line answers the question.
func (o *options) print(w io.Writer, out outcome) error {
	first, second := o.printProof, o.printFiles
	if out.filesErr != nil || out.files != nil && !out.files.Holds() {
		first, second = second, first
	}
	if err := first(w, out); err != nil {
		return err
	}
	return second(w, out)
}

func (o *options) printProof(w io.Writer, out outcome) error {
	t := o.texts
	var refused *certificate.RefusedError
	text := ""
	switch {
	case errors.As(out.err, &refused):
		text = t.Text("verify.refused", "file", out.file, "rule", string(refused.Rule), "explain", t.Text("rule."+string(refused.Rule)), "error", refused.Err.Error())
	case errors.Is(out.err, certificate.ErrNoChain), errors.Is(out.err, certificate.ErrCRL):
		text = certificate.Printable(out.file) + ": " + t.ChainText(nil, out.err)
	case errors.Is(out.err, certificate.ErrNewer):
		text = t.Text("verify.newer", "file", out.file, "error", out.err.Error())
	case errors.Is(out.err, errElsewhere):
		text = t.Text("verify.elsewhere", "file", out.file, "number", out.ended.Number)
	case out.err != nil:
		text = t.Text("verify.unread", "file", out.file, "error", out.err.Error())
	case out.report != nil:
		text = o.reportLines(out)
	case out.sums != nil:
		text = t.Text("verify.report", "file", out.file) + strings.Join(out.sums.Summary(t.Lang()), "\n  ")
	case out.item != nil:
		text = o.itemLine(out)
	default:
		text = o.holdsLine(out)
	}
	if _, err := fmt.Fprintln(w, text); err != nil {
		return err
	}
	if out.err == nil && out.verified != nil {
		for _, line := range append(o.beside(out.verified, out.certified), "  "+t.Completeness(out.caveats)) {
			if _, err := fmt.Fprintln(w, line); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o *options) printFiles(w io.Writer, out outcome) error {
	if out.verified == nil || out.dir == "" {
		return nil
	}
	t, text := o.texts, ""
	switch {
	case out.filesErr != nil:
		text = t.Text("verify.files_unread", "dir", out.dir, "error", out.filesErr.Error())
	case out.files.Holds() && out.files.Absent > 0:
		text = t.Text("verify.files_partial", "dir", out.dir, "files", strconv.FormatInt(out.files.Files, 10), "bytes", strconv.FormatInt(out.files.Bytes, 10),
			"absent", strconv.FormatInt(out.files.Absent, 10))
	case out.files.Holds() && len(out.files.Remnants) > 0:
		text = t.Text("verify.files_remnants", "dir", out.dir, "files", strconv.FormatInt(out.files.Files, 10), "bytes", strconv.FormatInt(out.files.Bytes, 10),
			"absent", strconv.Itoa(len(out.files.Destroyed)+len(out.files.Remnants)))
	case out.files.Holds() && len(out.files.Destroyed) > 0:
		text = t.Text("verify.files_destroyed", "dir", out.dir, "files", strconv.FormatInt(out.files.Files, 10), "bytes", strconv.FormatInt(out.files.Bytes, 10),
			"destroyed", strconv.Itoa(len(out.files.Destroyed)))
	case out.files.Holds():
		text = t.Text("verify.files_hold", "dir", out.dir, "files", strconv.FormatInt(out.files.Files, 10), "bytes", strconv.FormatInt(out.files.Bytes, 10))
	default:
		text = t.Text("verify.files_refused", "dir", out.dir, "problems", strconv.Itoa(len(out.files.Problems)), "files", strconv.FormatInt(out.files.Files, 10))
	}
	if _, err := fmt.Fprintln(w, text); err != nil || out.files == nil {
		return err
	}
	for _, r := range out.files.Renamed {
		if _, err := fmt.Fprintln(w, t.Text("verify.renamed", "path", r.Path, "registered", r.Registered)); err != nil {
			return err
		}
	}
	for _, path := range out.files.Destroyed {
		if _, err := fmt.Fprintln(w, t.Text("verify.destroyed", "path", path)); err != nil {
			return err
		}
	}
	for _, path := range out.files.Remnants {
		if _, err := fmt.Fprintln(w, t.Text("verify.remnant", "path", path)); err != nil {
			return err
		}
	}
	for _, p := range out.files.Problems {
		detail := ""
		if p.Detail != "" {
			detail = t.Text("verify.detail", "detail", p.Detail)
		}
		if _, err := fmt.Fprintln(w, t.Text("verify.problem", "path", p.Path, "problem", t.Text("problem."+string(p.Problem)), "detail", detail)); err != nil {
			return err
		}
	}
	return nil
}

func (o *options) holdsLine(out outcome) string {
	v, t := out.verified, o.texts
	title := ""
	if s, ok := v.Value(tlog.FieldTitle); ok {
		title = t.Text("verify.title", "title", s)
	}
	text := t.Text("verify.holds", "file", out.file, "number", v.Number, "title", title, "authority", v.Authority,
		"time", v.RegisteredAt.Format(registryTime), "origin", v.Origin, "seq", strconv.FormatUint(v.Seq, 10),
		"cosigners", strconv.Itoa(len(v.Cosigned)), "decision", t.DecisionText(v.Decision))
	if out.under.links > 0 {
		text += t.Text("verify.followed", "links", strconv.Itoa(out.under.links))
	}
	return text
}

// reportLines says what a verification report says, and what that rests on.
func (o *options) reportLines(out outcome) string {
	words := out.report.Words(o.texts, "")
	lines := []string{o.texts.Text("verify.report", "file", out.file) + words.Lead}
	for _, s := range slices.Concat(words.Findings, words.Records, words.Basis) {
		lines = append(lines, "  "+s)
	}
	return strings.Join(lines, "\n")
}

// beside says what more a certificate that holds has proven, a line each.
func (o *options) beside(v *certificate.Verified, certified *certificate.Certified) (lines []string) {
	t := o.texts
	if v.SM2Key != "" {
		lines = append(lines, t.Text("verify.both"))
	}
	if certified != nil {
		lines = append(lines, "  "+t.ChainText(certified, nil))
	}
	if text := t.TimeText(v); text != "" {
		lines = append(lines, t.Text("verify.time", "text", text))
	} else if o.roots != "" {
		lines = append(lines, t.Text("verify.no_time"))
	}
	return lines
}

func readPolicy(path string) (*tlog.Policy, error) {
	b, err := readBounded(path, tlog.MaxPolicySize)
	if err != nil {
		return nil, err
	}
	return tlog.ParsePolicy(b)
}

// readVersioned is [readBounded] for a file that names its format. That must not be newer than this program.
func readVersioned(path string, limit int64) ([]byte, error) {
	raw, err := readBounded(path, limit)
	if err != nil {
		return nil, err
	}
	return raw, certificate.CheckVersion(certificate.FromPaper(raw))
}

// readBounded reads a file of at most limit bytes, or one byte more, for the parser to refuse.
func readBounded(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, limit+1))
}
