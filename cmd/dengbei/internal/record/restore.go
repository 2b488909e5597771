package record

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/upload"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry/intake"
	"dengbei/registry/restored"
	"dengbei/registry/tlog"
)

// selectionFlags say which records are meant.
type selectionFlags struct{ nodepb.Selection }

func (s *selectionFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVar(&s.Files, "file", nil, "only this `FILE` of them: its path as it was handed in, or its digest; may be repeated")
	f.StringVar(&s.Unit, "unit", "", "records of the unit with this `ID`")
	f.StringVar(&s.Fonds, "fonds", "", "records of the fonds (全宗) with this `NUMBER`")
	f.StringVar(&s.Case, "case", "", "records of the case with this `ID`")
	f.BoolVar(&s.All, "all", false, "everything: of the unit that asks, or of the whole centre")
}

// of returns the selection with these registration numbers or IDs of items.
func (s *selectionFlags) of(names []string) *nodepb.Selection {
	sel := use.Named(names)
	sel.Files, sel.Unit, sel.Fonds, sel.Case, sel.All = s.Files, s.Unit, s.Fonds, s.Case, s.All
	return sel
}

// restoreOptions is one run of the command.
type restoreOptions struct {
	req    nodepb.RestoreRequest
	layout string
	policy string

	target string // a directory
	output string // a tar file, or - for standard output

	differed bool // a file arrived otherwise than certified: the node is to compare both digests before it sends
}

func restoreCommand(a *cli.App) *cobra.Command {
	var s selectionFlags
	var day seriesDay
	var r restoreOptions
	var dry bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "restore [NUMBER…] [--use ID] --target DIR | -o FILE.tar | --drill | --dry-run",
		Short: "get records back: files, records, a fonds, a case, all of a unit or of the centre",
		Long: `Write records to a new directory DIR, or as a tar archive to a file or, with -o -, to standard output. Every file is compared with its certificate
in both digests here, and for an archive also in SHA-256 before it is sent. What is damaged or missing at the centre comes from carriers that are loaded there and from all holders
at once, and is named. What cannot be had is named too, with whom to ask; the rest is written, and the exit status is 1.

A request for use (利用申请) that the archive has approved says what may be restored: see "dengbei use". --use names it; numbers and the other flags take
less than all of it. A custodian can do without, as after a disaster, once a second officer has approved ("dengbei review"): say why with --reason.

Where an officer restores only some files or one fonds of a record, the bag's manifests are left out, since they name all its files.
--policy or --layout records adds them.

With --catalogue only the files of the items in force are written, with one catalogue, 目录.csv, that has their present descriptions and paths.
"dengbei import" reads it back, at any centre.

A name that the target refuses or takes for another, as exFAT does with "a:b" or with "A" beside "a", is replaced by a safe one and listed in
renamed.txt, which verification understands. Exit status 0 says that every file was read back from DIR or FILE and has its certified digest.

DIR appears once it is complete and on disk. If the line breaks, the restore goes on where it was, for a quarter of an hour by itself; after that,
and after a kill, run the same command again. --dry-run says how much there is, from where it comes, and how long it takes. With --policy each record is
also compared with its certificate here. With --drill (演练) all of this is done to see that it can be, and nothing is kept: the records' events say when.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if count(r.target != "", r.output != "", r.req.GetDrill(), dry) != 1 {
				return term.Usage(message.New("usage.restore_target"))
			}
			r.req.Selection = s.of(args)
			if r.req.GetUse() == "" || !use.Empty(r.req.GetSelection()) || day.isGiven() {
				if err := day.check(r.req.GetSelection()); err != nil {
					return err
				}
			}
			if r.req.GetCatalogue() {
				if r.layout != "" || r.policy != "" || len(s.Files) > 0 {
					return term.Usagef("--catalogue writes whole items in a layout of its own: leave --layout, --policy and --file out")
				}
				r.layout = string(recipient.Files)
			}
			mayBePart := r.req.GetUse() != "" || len(s.Files) > 0 || s.Fonds != ""
			r.req.Manifests = mayBePart && (r.policy != "" || r.layout == string(recipient.Records))
			if r.layout == "" {
				r.layout = string(recipient.Records)
				if len(s.Files) > 0 && r.policy == "" { // the certificate proves files through the bag's manifests
					r.layout = string(recipient.Files)
				}
			}
			switch layout := recipient.Layout(r.layout); {
			case !slices.Contains(recipient.Layouts(), layout):
				return term.Usage(message.New("usage.want_one", "flag", fmt.Sprintf("layout %q", r.layout), "choices", fmt.Sprint(recipient.Layouts())))
			case r.policy != "" && (layout != recipient.Records || r.output != ""):
				return term.Usagef("--policy compares bags in a directory: leave --layout and -o out")
			}
			r.req.Payload = r.layout != string(recipient.Records) && !r.req.GetCatalogue()
			defer debug.SetGCPercent(debug.SetGCPercent(400)) // every message is garbage, and little else is on the heap
			return a.WithNode(cmd.Context(), cli.AsCustodian, func(c *rpc.Client) error {
				if err := day.fill(cmd.Context(), a, c, r.req.GetSelection(), 1); err != nil {
					return err
				}
				if dry {
					return planRestore(cmd.Context(), a, c, &r.req)
				}
				return restore(cmd.Context(), a, c, &r)
			})
		},
	})
	s.add(cmd)
	day.add(cmd)
	f := cmd.Flags()
	f.StringVar(&r.req.Use, "use", "", "`ID` of the approved request for use")
	f.StringVar(&r.target, "target", "", "`DIR` to make")
	f.StringVarP(&r.output, "output", "o", "", "tar `FILE` to write; - for standard output")
	f.StringVar(&r.layout, "layout", "",
		"how it lies there, `LAYOUT`: records (each as the bag that was registered), files (what was handed in, by number) or bag (one bag of all files)")
	f.BoolVar(&r.req.Catalogue, "catalogue", false, "write the items in force, with one catalogue of all their columns and paths")
	f.BoolVar(&r.req.Drill, "drill", false, "restore, compare and throw away")
	f.BoolVar(&dry, "dry-run", false, "restore nothing; say how much it is, from where it comes, and how long it takes")
	f.StringVar(&r.req.Reason, "reason", "", "`WHY` there is no request for use; sealed")
	f.StringVar(&r.policy, "policy", "", "policy `FILE` with the keys by which to verify the records' certificates")
	return cmd
}

func count(all ...bool) (n int) {
	for _, x := range all {
		if x {
			n++
		}
	}
	return n
}

// restoreView is what came back.
type restoreView struct {
	Number   string          `json:"number,omitempty"` // of one record alone
	Restore  string          `json:"restore"`
	Target   string          `json:"target,omitempty"` // none after a drill
	Records  int             `json:"records"`
	Items    int             `json:"items,omitempty"` // in the catalogue
	Files    uint64          `json:"files"`           // of what was handed in
	Bytes    uint64          `json:"bytes"`
	List     string          `json:"list"` // SHA-256 of the list of files
	Healed   []HealedView    `json:"healed"`
	Differ   []string        `json:"differing_conversions,omitempty"`
	Missing  []recipient.Gap `json:"missing"`
	Verified bool            `json:"verified"` // against certificates, here

	ReadBack bool              `json:"read_back"` // from the target; standard output cannot be
	Partial  bool              `json:"partial"`   // only some files of the records were asked for
	Renamed  []restored.Rename `json:"renamed"`

	Destroyed []recipient.Gap `json:"destroyed,omitempty"` // by order, with their items

	Replaced []recipient.Replacement `json:"replaced,omitempty"` // by new scans; they are restored all the same
}

// HealedView names a repository file that was repaired, and where the good copy came from.
type HealedView struct {
	File   string `json:"file"`
	Source string `json:"source"`
}

// HealedOf converts the repairs that a node reports. The result is never nil.
func HealedOf(list []*nodepb.Healed) []HealedView {
	out := []HealedView{}
	for _, h := range list {
		out = append(out, HealedView{h.GetFile(), h.GetSource()})
	}
	return out
}

// alone returns the number of the only record that is asked for, if it is only one.
func (r *restoreOptions) alone() string {
	if s := r.req.GetSelection(); len(s.GetNumbers()) == 1 {
		return s.GetNumbers()[0]
	}
	return ""
}

// of says what a run restores, so that the next one knows whether it goes on with the same.
func (r *restoreOptions) of(c *rpc.Client) string {
	layout := r.layout
	if r.req.GetCatalogue() {
		layout += " with a catalogue"
	}
	return fmt.Sprintf("%s: %s; use %s, layout %s, drill %t", c.Subject, use.Words(r.req.GetSelection()), r.req.GetUse(), layout, r.req.GetDrill())
}

func restore(ctx context.Context, a *cli.App, c *rpc.Client, r *restoreOptions) (err error) {
	if r.output != "" {
		return restoreTar(ctx, a, c, r)
	}
	if r.req.GetDrill() {
		dir, err := os.MkdirTemp("", "dengbei-drill-")
		if err != nil {
			return err
		}
		defer durable.RemoveAll(dir)
		r.target = filepath.Join(dir, "records")
	}
	v, err := restoreFolder(ctx, a, c, r)
	if err != nil {
		return err
	}
	if r.policy != "" {
		if v.Verified, err = compareRecords(ctx, c, r, &v); err != nil {
			return fmt.Errorf("restored to %s, but: %w", r.target, err)
		}
	}
	confirmRestore(ctx, a, c, &v.restoreView)
	if v.Target = r.target; r.req.GetDrill() {
		v.Target = ""
	}
	return showRestored(a, a.Console, &v.restoreView)
}

// restoreResult is what came back, with the numbers of all its records.
type restoreResult struct {
	restoreView
	numbers []string
}

// restoreFolder writes a new directory, or goes on with one.
func restoreFolder(ctx context.Context, a *cli.App, c *rpc.Client, r *restoreOptions) (v restoreResult, err error) {
	f, err := recipient.OpenFolder(r.target, r.of(c), recipient.Layout(r.layout), r.alone())
	if err != nil {
		return v, err
	}
	f.ReadBackEarly()
	r.req.Restore = f.Restore
	v, err = receive(ctx, a, c, r, f.Recipient, f.Began)
	if err == nil {
		p := a.NewProgress("reading back", int64(f.SizeBytes), true)
		err = f.ReadBack(ctx, func(n int) { p.Add(int64(n)) })
		p.End()
		v.ReadBack = err == nil
	}
	if err == nil {
		err = f.Settle()
	}
	if err == nil {
		return v, nil
	}
	if err = errors.Join(err, f.Close()); f.Files == 0 {
		return v, errors.Join(err, f.Remove())
	}
	return v, fmt.Errorf("%w; %d files are here: run the same command again to go on, or remove %s to begin anew", err, f.Files, f.Partial())
}

func restoreTar(ctx context.Context, a *cli.App, c *rpc.Client, r *restoreOptions) error {
	var v restoreResult
	write := func(w io.Writer) (err error) {
		v, err = receive(ctx, a, c, r, recipient.NewTar(w, recipient.Layout(r.layout), r.alone()), func(string) error { return nil })
		return err
	}
	out := a.Console
	if r.output == "-" {
		said := *a.Console // the archive takes standard output
		said.Out, out = a.Err, &said
		if err := write(a.Out); err != nil {
			return err
		}
	} else {
		if err := writeArchive(ctx, r.output, write); err != nil {
			return err
		}
		v.ReadBack = true
	}
	confirmRestore(ctx, a, c, &v.restoreView)
	v.Target = r.output
	return showRestored(a, out, &v.restoreView)
}

// writeArchive has write make a new file, and reads that back. A file that does not read back is removed.
func writeArchive(ctx context.Context, path string, write func(io.Writer) error) error {
	sum := new(digest.Checksummer)
	if err := cli.StreamFileDurable(path, 0o600, false, func(w io.Writer) error { return write(io.MultiWriter(w, sum)) }); err != nil {
		return err
	}
	f, err := durable.OpenWhenFree(os.OpenFile, path, os.O_RDONLY, 0)
	if durable.IsInUse(err) {
		return err
	}
	if err == nil {
		err = errors.Join(recipient.ReadBackChecksum(ctx, f, sum.Sum(), func(int) {}), f.Close())
	}
	if err != nil {
		return errors.Join(fmt.Errorf("%s: %w: %w", path, recipient.ErrReadBack, err), os.Remove(path))
	}
	return nil
}

// receive takes everything that a node gives out for a request, over as many connections as it takes. began is told the ID under which it goes on.
func receive(ctx context.Context, a *cli.App, c *rpc.Client, r *restoreOptions, to *recipient.Recipient, began func(string) error) (v restoreResult, err error) {
	p := a.NewProgress("restoring", 0, true)
	defer p.End()
	reached, forgotten := time.Time{}, false
	for delay := upload.MinBackoff; ; delay = min(2*delay, upload.MaxBackoff) {
		before := to.SizeBytes
		end, err := receiveOnce(ctx, c, r, to, began, p, &v, &reached)
		_, _, have := to.Behind()
		switch {
		case err == nil:
			if err := to.Finish(time.Now()); err != nil {
				return v, err
			}
			v.Number, v.numbers, v.Records, v.Files, v.Bytes, v.List = r.alone(), to.Records, len(to.Records), to.Files, to.SizeBytes, to.List().Hex()
			v.Healed, v.Missing, v.Renamed = HealedOf(end.GetHealed()), term.OrEmpty(to.Gaps), term.OrEmpty(to.Renamed)
			v.Destroyed, v.Replaced, v.Items = to.Destroyed, to.Replaced, to.Items
			return v, nil
		case ctx.Err() != nil:
			return v, fmt.Errorf("restore: %w", ctx.Err())
		case rpc.Reason(err) == "STATE" && have > 0 && !forgotten: // what an earlier run has begun is no part of what follows
			forgotten = true
			if err := to.Forget(); err != nil {
				return v, err
			}
			continue
		case errors.Is(err, recipient.ErrAgain) && r.output == "": // an archive cannot take a file back
			r.differed = true
		case rpc.Reason(err) == "OUTCOME_UNKNOWN":
		case status.Code(err) != codes.Unavailable || rpc.Reason(err) != "" || reached.IsZero():
			return v, fmt.Errorf("restore: %w", err)
		}
		if to.SizeBytes > before {
			delay = upload.MinBackoff
		}
		if time.Since(reached) > upload.RetryFor {
			return v, fmt.Errorf("restore: %w", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(delay):
		}
	}
}

// receiveOnce is [receive] over one connection.
func receiveOnce(ctx context.Context, c *rpc.Client, r *restoreOptions, to *recipient.Recipient, began func(string) error, p *term.Progress, v *restoreResult,
	reached *time.Time) (*nodepb.RestoreEnd, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.req.Behind = nil
	if number, path, have := to.Behind(); number != "" || have > 0 {
		r.req.Behind = &nodepb.RestorePlace{Number: number, Path: path, Offset: uint64(have)}
	}
	if !r.differed {
		if ctx = rpc.CheckingSM3(ctx); r.output == "" {
			ctx = rpc.Discarding(ctx)
		}
	}
	stream, err := c.Uses.Restore(ctx, &r.req)
	if err != nil {
		return nil, err
	}
	total, done := int64(0), int64(to.SizeBytes+r.req.GetBehind().GetOffset())
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil, errors.New("the node ended without saying that this is all: try again")
		}
		if err != nil {
			return nil, err
		}
		*reached = time.Now()
		switch part := m.GetPart().(type) {
		case *nodepb.RestoreReply_Start:
			r.req.Restore, v.Restore, total = part.Start.GetRestore(), part.Start.GetRestore(), int64(part.Start.GetSizeBytes())
			// A request for use may name files too. The node then announces no totals.
			v.Partial = len(r.req.GetSelection().GetFiles()) > 0 || r.req.GetUse()+r.req.GetSelection().GetFonds() != "" && part.Start.GetFiles() == 0
			v.Differ = part.Start.GetDifferingConversions()
			if r.req.GetCatalogue() && !part.Start.GetCatalogue() {
				return nil, errors.New("the node's release writes no catalogue: upgrade it")
			}
			err = errors.Join(to.Take(m), began(part.Start.GetRestore()))
		case *nodepb.RestoreReply_End:
			return part.End, to.Take(m)
		default:
			err = to.Take(m)
		}
		if err != nil {
			return nil, err
		}
		done += int64(len(m.GetData()))
		p.Set(done, max(total, done))
	}
}

// compareRecords holds the files in the target to their certificates, and those to the keys of a policy file. all is false if a record
// could not be compared because its manifests are reported as missing.
func compareRecords(ctx context.Context, c *rpc.Client, r *restoreOptions, v *restoreResult) (all bool, err error) {
	incomplete, unlisted := map[string]bool{}, map[string]bool{}
	for _, m := range slices.Concat(v.Missing, v.Destroyed) {
		incomplete[m.Number] = true
		if m.Path == "" || m.Path == intake.BagManifestSHA256 || m.Path == intake.BagManifestSM3 {
			unlisted[m.Number] = true
		}
	}
	// No single policy verifies the records from before and after a change of keys.
	later := sync.OnceValues(func() ([]*tlog.Policy, error) { return cli.FollowPolicy(ctx, c, r.policy) })
	for _, number := range v.numbers {
		dir, partial := r.target, v.Partial || incomplete[number]
		if number != r.alone() {
			dir = filepath.Join(dir, number)
		}
		if unlisted[number] || partial && !cli.Exists(filepath.Join(dir, "data")) { // none of its files was asked for, or came
			continue
		}
		cert, err := c.Records.Certificate(ctx, &nodepb.ShowRecordRequest{Number: number})
		if err != nil {
			return false, fmt.Errorf("certificate %s: %w", number, err)
		}
		held, err := OpenCertificate(cert.GetCertificate(), r.policy, "")
		if errors.Is(err, term.ErrFalse) {
			policies, unknown := later()
			if held, _ = verifyUnderAny(cert.GetCertificate(), policies); held != nil {
				err = nil
			}
			err = errors.Join(err, unknown)
		}
		if err == nil && held.Number != number {
			err = term.Falsef("asked for the certificate of %s, the node gave that of %s", number, held.Number)
		}
		if err == nil {
			_, err = CompareFiles(ctx, held, dir, partial)
		}
		if err != nil {
			return false, err
		}
	}
	return len(unlisted) == 0, nil
}

// confirmRestore has the node register what is here. It is here whether that succeeds or not.
func confirmRestore(ctx context.Context, a *cli.App, c *rpc.Client, v *restoreView) {
	_, err := c.Uses.Confirm(ctx, &nodepb.ConfirmRestoreRequest{
		Restore: v.Restore, List: v.List, Files: v.Files, SizeBytes: v.Bytes, Missing: uint64(len(v.Missing)), Verified: v.Verified,
	})
	if err != nil {
		a.Note("the centre could not be told that this has arrived: %v", err)
	}
}

// showRestored prints what came back. The error says that not all did.
func showRestored(a *cli.App, out *term.Console, v *restoreView) error {
	err := out.Print(v, func(w io.Writer) {
		what, to := v.Number, " to "+v.Target
		if what == "" {
			what = fmt.Sprintf("%d records", v.Records)
		}
		if v.Target == "" {
			to = " and removed again"
		}
		fmt.Fprintf(w, "%s restored%s: %d files, %s\n", what, to, v.Files, term.ByteCount(v.Bytes))
		if v.Items > 0 {
			fmt.Fprintf(w, "目录.csv describes %d items in force\n", v.Items)
		}
		for _, h := range v.Healed {
			fmt.Fprintf(w, "healed\t%s from %s\n", term.Safe(h.File), h.Source)
		}
		PrintRenamed(w, v.Renamed)
		for _, number := range v.Differ {
			fmt.Fprintf(w, "%s\t%s\n", term.Safe(number), rpc.ConversionDiffersMark)
		}
		for _, x := range v.Replaced {
			fmt.Fprintf(w, "replaced\t%s %s: %s\n", x.Number, term.Safe(x.Path), term.Safe(x.String()))
		}
		for _, m := range v.Destroyed {
			fmt.Fprintf(w, "destroyed by order\t%s %s\n", m.Number, term.Safe(m.Path))
		}
		if len(v.Destroyed) > 0 {
			fmt.Fprintln(w, `"dengbei item order NUMBER" writes the signed order for dengbei-verify --order`)
		}
		for _, m := range v.Missing {
			fmt.Fprintf(w, "missing\t%s %s: %s\n", m.Number, term.Safe(m.Path), term.Safe(m.Why))
			for _, who := range m.Ask {
				fmt.Fprintf(w, "\task %s\n", term.Safe(who))
			}
		}
		if v.Partial {
			fmt.Fprintln(w, "only some files of the records were asked for")
		}
		if v.ReadBack && v.Files > 0 {
			fmt.Fprintln(w, "every file that was written was read back from the target")
		}
		switch {
		case v.Verified && len(v.Missing)+len(v.Destroyed) > 0:
			fmt.Fprintln(w, "every file that was written equals its certificate")
		case v.Verified:
			fmt.Fprintln(w, "every file equals its certificate")
		case v.Files > 0 && v.Items == 0: // --policy needs the bags
			fmt.Fprintln(w, "every file is as the node says that it was certified: --policy FILE has the certificates checked here")
		}
	})
	if err != nil || len(v.Missing) == 0 {
		return err
	}
	first := v.Missing[0]
	text := fmt.Sprintf("restore: %d files or records are missing, the first: %s %s: %s (%s)", len(v.Missing), first.Number, term.Safe(first.Path),
		term.Safe(first.Why), first.Reason)
	if slices.ContainsFunc(v.Missing, func(m recipient.Gap) bool { return m.Reason != "CENTRE_AWAY" }) {
		return term.Falsef("%s", text)
	}
	return errors.New(text + "; try again later")
}

// PrintRenamed writes a line for each file that lies under a safe name.
func PrintRenamed(w io.Writer, list []restored.Rename) {
	for _, r := range list {
		fmt.Fprintf(w, "renamed\t%s lies as %s\n", term.Safe(r.Registered), term.Safe(r.Path))
	}
}

// planRestore prints what a restore would be.
func planRestore(ctx context.Context, a *cli.App, c *rpc.Client, req *nodepb.RestoreRequest) error {
	p, err := c.Uses.Plan(ctx, req)
	if err != nil {
		return fmt.Errorf("plan a restore: %w", err)
	}
	v := struct {
		Records   uint64   `json:"records"`
		Files     uint64   `json:"files"`
		Bytes     uint64   `json:"bytes"`
		Here      uint64   `json:"here_bytes"`
		Elsewhere uint64   `json:"elsewhere_bytes"`
		Carriers  []string `json:"carriers"`
		Holders   []string `json:"holders"`
		Seconds   float64  `json:"seconds,omitempty"` // without the line; absent: not measured
	}{p.GetRecords(), p.GetFiles(), p.GetSizeBytes(), p.GetHereBytes(), p.GetElsewhereBytes(), term.OrEmpty(p.GetCarriers()),
		term.OrEmpty(p.GetHolders()), p.GetSeconds()}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintf(w, "records\t%d\nfiles\t%d, %s\nat the centre\t%s\n", v.Records, v.Files, term.ByteCount(v.Bytes), term.ByteCount(v.Here))
		if v.Elsewhere > 0 {
			from := append(slices.Clone(v.Carriers), v.Holders...)
			fmt.Fprintf(w, "from elsewhere\t%s, from %s\n", term.ByteCount(v.Elsewhere), term.Safe(strings.Join(from, ", ")))
		}
		if v.Seconds > 0 {
			took := time.Duration(v.Seconds * float64(time.Second)).Round(time.Second)
			fmt.Fprintf(w, "about\t%s, as fast as the centre reads now; a slow line takes longer\n", max(took, time.Second))
		}
	})
}
