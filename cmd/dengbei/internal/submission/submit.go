package submission

import (
	"context"
	"crypto"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/upload"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	reader "dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// Options are the flags of submit.
type Options struct {
	Delivery upload.Request
	metadata []string
	Corrects string
	each     bool
	stdin    string // name of the file that standard input becomes
	describe string // file that describes it
	columns  string
	Wait     string
	Receipt  string

	stopOnSecrecy bool

	announce  bool   // only the catalogue is handed in
	continues string // submission that was announced
	carrier   string
}

func submitCommand(a *cli.App) *cobra.Command {
	var o Options
	cmd := &cobra.Command{
		Use:   "submit {PATH… | --stdin NAME} --node HOST:PORT --credential DIR",
		Short: "hand records in (移交, 登记申请)",
		Long: `Hand in one submission: each PATH is a folder or a file and becomes one record. With --each, each PATH is a submission of its own.

What form a package has is seen from its files: a bag (BagIt), a transfer package (DA/T 93), a folder with a catalogue (目录) in XLSX or CSV,
encapsulated packages (EEP), a case (办件), an official document (公文), just files, or any of these in a ZIP or TAR file. It is read by the rules of
its form, and one that breaks them is not sent; --form folder hands the files in as they are. The bytes are kept as they came in any case.

The files are read and hashed with SHA-256 and SM3, the description is signed with the registrant's key, and the bytes go to the
centre. Exit status 0 means that the centre has read every byte back from its disk and has signed a receipt (接收回执), or
with --wait that the stage asked for is reached. If the line breaks, the delivery goes on where it was, for a quarter of an hour by itself and
later if the command is run again. The same content handed in twice is one submission: the first answer
comes back, with its numbers. If the centre has lost the record since, it takes the bytes again and the number stays.

Keep the originals until the output, or "dengbei submission show", says that they may go: another centre then has a copy. --wait offsite
waits for that.

If a file seems classified, by a printed mark or a level in a table, nothing is sent, unless --statement or the package says why it is no
secret. An officer of the centre then clears or confirms each finding.

What is large can come in parts, over days or on discs (目录先行、分次移交). With --announce only the signed catalogue is handed in, which names
every file with its digests. The files follow with --continue ID, in any order, from any machine: each time those are handed in that are still
lacking and lie anywhere below PATH, by whatever name. An officer of the centre can do so too, with a disc that was brought. Exit status 0 then
means that the centre has what was handed in; there is a receipt once all files are there. A PATH may itself be a catalogue, as
"dengbei pack --catalogue" makes it where the files are.

With --series, the one PATH is the next version of a data set (数据系列), such as a database dump. Only what the centre lacks from the
earlier versions is sent and stored, so do not compress or encrypt the files. Each version is inspected, registered and certified like any
record. Submitting the latest version again adds none. "dengbei record series" lists them.`,
		Args: func(_ *cobra.Command, args []string) error {
			if (len(args) == 0) == (o.stdin == "") {
				return term.Usage(message.New("usage.path"))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkParts(cmd.Flags().Changed); err != nil {
				return err
			}
			if err := checkSeries(cmd.Flags().Changed, o.Delivery.Series.Name, len(args)); err != nil {
				return err
			}
			o.Delivery.Folders = args
			if o.continues != "" {
				return supplyParts(cmd.Context(), a, o)
			}
			if o.carrier != "" {
				return term.Usage(message.New("usage.carrier"))
			}
			if o.stdin == "" {
				return Submit(cmd.Context(), a, o)
			}
			path, remove, err := spool(a, o.stdin)
			if err != nil {
				return err
			}
			defer remove()
			o.Delivery.Folders, o.Delivery.Form = []string{path}, reader.FormStream
			return Submit(cmd.Context(), a, o)
		},
	}
	a.AddTargetFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&a.Target.Credential, "registrant-credential", "", "the same as --credential")
	f.StringArrayVar(&o.Delivery.Titles, "title", nil, "`TITLE` (题名) of a record, once per PATH (default: the folder's name)")
	f.StringVar(&o.Delivery.Form, "form", "", "`FORM` to read each PATH as: "+strings.Join(reader.Forms(), ", ")+" (default: recognised)")
	columnsVar(cmd, &o.columns)
	f.StringVar(&o.stdin, "stdin", "", "hand in what comes on standard input, as pg_dump writes it, as a file of this `NAME`; it is kept in the folder for temporary files meanwhile")
	f.StringVar(&o.describe, "descriptor", "", "`FILE` with metadata elements, NAME: VALUE on each line")
	f.StringVar(&o.Delivery.Secrecy, "secrecy", "", "secrecy code of GB/T 7156: GK (public, default) or XZ (restricted); classified records are refused")
	f.StringVar(&o.Delivery.Opening, "opening", "", "opening opinion: OPEN or CONTROLLED")
	f.StringVar(&o.Delivery.Class, "class", upload.DefaultClass, "protection class")
	f.StringVar(&o.Delivery.Batch, "batch", "", "`NAME` of several deliveries that belong together (批次); \"submission batch\" reports on all of them")
	f.StringVar(&o.Delivery.CaseID, "case", "", "`ID` of the case (办件) that the records are from")
	f.StringArrayVar(&o.Delivery.Agencies, "agency", nil, "`ID` of another registrant that takes part in the case (联办), such as 330102/minzheng, and hands in its own part; may be repeated")
	f.StringVar(&o.Delivery.Note, "note", "", "a note to the officer")
	f.StringVar(&o.Delivery.Statement, "statement", "",
		"`TEXT` for the officer on why files that seem classified are not (保密审查说明); without it they are not sent")
	f.BoolVar(&o.stopOnSecrecy, "stop-on-secrecy", false, "send nothing if a file seems classified, even with a statement")
	f.StringArrayVar(&o.metadata, "metadata", nil, "metadata element `NAME=VALUE` of every record; may be repeated")
	f.StringVar(&o.Corrects, "corrects", "", "`ID` of the returned submission (补正) that this one replaces")
	f.StringVar(&o.Delivery.Amends, "amends", "", "`NUMBER` of the registered record that this one takes the place of (更正, 变更登记); with one PATH")
	f.StringVar(&o.Delivery.Converts, "converts", "", "`NUMBER` of the registered record whose content this one has in other formats (转换, 迁移); both stay; with one PATH")
	f.StringVar(&o.Delivery.Series.Name, "series", "", "`NAME` of the series (数据系列) that PATH is the next version of; all centres can read the name")
	f.BoolVar(&o.each, "each", false, "one submission per PATH")
	f.StringVar(&o.Wait, "wait", "received", "stage to wait for: received, registered, published or offsite[=COPIES]")
	f.StringVar(&o.Receipt, "receipt", "", "`FILE` to write the receipt to")
	f.BoolVar(&o.announce, "announce", false, "hand in only the catalogue (先报目录); the files follow with --continue")
	f.StringVar(&o.continues, "continue", "", "`ID` of the announced submission to hand files in for (分次移交)")
	f.StringVar(&o.carrier, "carrier", "", "with --continue, by an officer: `LABEL` of the carrier (载体) that PATH is, which is inspected too")
	return cmd
}

// checkParts refuses flags that mean nothing for a delivery in parts.
func checkParts(given func(flag string) bool) error {
	for part, others := range map[string][]string{
		"continue": {"announce", "title", "form", "columns", "stdin", "descriptor", "secrecy", "opening", "class", "batch", "case", "agency",
			"note", "metadata", "corrects", "amends", "each", "series", "statement", "stop-on-secrecy"},
		"announce": {"stdin", "wait", "receipt", "series"},
	} {
		for _, other := range others {
			if given(part) && given(other) {
				return term.Usage(message.New("usage.part_flags", "flag", other, "other", part))
			}
		}
	}
	return nil
}

// checkSeries refuses what cannot be a version, before anything is read.
func checkSeries(given func(flag string) bool, name string, paths int) error {
	switch {
	case !given("series"):
		return nil
	case paths > 1 || given("amends"):
		return term.Usagef("--series takes one PATH, and no --amends: a version is one record, and replaces none")
	}
	if err := intake.CheckSeries(name); err != nil {
		return term.Usagef("%v", err)
	}
	return nil
}

// submitResult is what submit prints of one submission.
type submitResult struct {
	ID         string      `json:"id"`
	Existing   bool        `json:"existing"`
	Receipt    receiptView `json:"receipt"`
	Submission View        `json:"submission"`
	Series     *seriesView `json:"series,omitempty"`
}

type seriesView struct {
	Name      string `json:"name"`
	SentBytes int64  `json:"sent_bytes"` // of chunks, compressed
}

type receiptView struct {
	Submission string `json:"submission"`
	Centre     string `json:"centre"`
	Serial     uint64 `json:"centre_serial"`
	Registrant string `json:"registrant"`
	Files      uint64 `json:"files"`
	Bytes      uint64 `json:"bytes"`
	Received   int64  `json:"received_at_millis"`
	Signature  string `json:"signature"`
}

func receiptOf(r *nodepb.Receipt) receiptView {
	return receiptView{r.GetSubmission(), r.GetCentre(), r.GetCentreSerial(), r.GetRegistrant(), r.GetFiles(), r.GetSizeBytes(), r.GetReceivedAtMillis(), base64.StdEncoding.EncodeToString(r.GetSignature())}
}

// Submit uploads what o names, waits for the stage it asks for, and prints the result.
func Submit(ctx context.Context, a *cli.App, o Options) error {
	until, err := parseWait(o.Wait)
	if err != nil {
		return err
	}
	deliveries, err := o.deliveries()
	if err != nil {
		return err
	}
	if o.Receipt != "" && len(deliveries) > 1 {
		return term.Usage(message.New("usage.receipt", "n", fmt.Sprint(len(deliveries))))
	}
	target, err := a.Target.Resolve(a.Env, cli.AsOperator)
	if err != nil {
		return err
	}
	signing, err := cli.OpenSigningKey(target.CredentialDir)
	if err != nil {
		return err
	}
	c, err := rpc.Dial(ctx, target)
	if err != nil {
		return err
	}
	defer c.Close()
	var done []*submitResult
	var failed error
	for _, d := range deliveries {
		s, err := o.submitOne(ctx, a, c, d, signing, until)
		if s != nil {
			done = append(done, s)
		}
		if failed = err; failed != nil {
			break
		}
	}
	return errors.Join(failed, printSubmitted(a, o.Receipt, done...))
}

// printSubmitted shows what was handed in, and writes the receipt of a single submission to a file if one is named.
func printSubmitted(a *cli.App, receipt string, done ...*submitResult) error {
	if receipt != "" && len(done) == 1 && done[0].Submission.State != upload.StateAnnounced {
		if err := writeReceipt(a, receipt, done[0].Receipt); err != nil {
			return err
		}
	}
	v := struct {
		Submissions []*submitResult `json:"submissions"`
	}{term.OrEmpty(done)}
	return a.Print(v, func(w io.Writer) {
		for _, s := range done {
			s.text(w)
		}
	})
}

func (o Options) deliveries() ([]upload.Request, error) {
	d := o.Delivery
	d.Later = o.announce
	var err error
	if d.Metadata, err = parseMetadata(o.metadata); err != nil {
		return nil, err
	}
	if err := o.readFiles(&d); err != nil {
		return nil, err
	}
	if o.Corrects != "" {
		if d.Corrects, err = upload.ParseID(o.Corrects); err != nil {
			return nil, term.Usage(message.New("usage.corrects", "value", fmt.Sprintf("%q", o.Corrects)))
		}
	}
	if d.Amends != "" {
		if _, err := registry.ParseNumber(d.Amends); err != nil || len(d.Folders) > 1 {
			return nil, term.Usage(message.New("usage.one_record", "value", fmt.Sprintf("--amends %q", d.Amends)))
		}
	}
	if d.Converts != "" {
		if _, err := registry.ParseNumber(d.Converts); err != nil || len(d.Folders) > 1 {
			return nil, term.Usage(message.New("usage.one_record", "value", fmt.Sprintf("--converts %q", d.Converts)))
		}
	}
	if len(d.Agencies) > 0 && d.CaseID == "" {
		return nil, term.Usage(message.New("usage.agency", "value", d.Agencies[0]))
	}
	if n := len(d.Titles); n > 0 && n != len(d.Folders) {
		return nil, term.Usage(message.New("usage.titles", "n", fmt.Sprint(n), "folders", fmt.Sprint(len(d.Folders))))
	}
	if !o.each {
		return []upload.Request{d}, nil
	}
	if o.Corrects != "" && len(d.Folders) > 1 {
		return nil, term.Usage(message.New("usage.corrects_each"))
	}
	var out []upload.Request
	for i, folder := range d.Folders {
		one := d
		one.Folders = []string{folder}
		if len(d.Titles) > 0 {
			one.Titles = d.Titles[i : i+1]
		}
		out = append(out, one)
	}
	return out, nil
}

func columnsVar(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVar(file, "columns", "", "`FILE` that says what columns of your catalogues stand for, as 文件标题=题名 on each line")
}

// ReadColumns reads the file that columnsVar names, if any.
func ReadColumns(file string) (map[string]string, error) {
	if file == "" {
		return nil, nil
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("columns: %w", err)
	}
	columns, line, ok := reader.ParseColumns(b)
	if !ok {
		return nil, term.Usage(message.New("usage.columns", "file", file, "line", fmt.Sprint(line)))
	}
	return columns, nil
}

// readFiles takes in the files that describe a delivery.
func (o Options) readFiles(d *upload.Request) error {
	var err error
	if d.Columns, err = ReadColumns(o.columns); err != nil {
		return err
	}
	if o.describe != "" {
		b, err := os.ReadFile(o.describe)
		if err != nil {
			return fmt.Errorf("--descriptor: %w", err)
		}
		elements, line, ok := reader.Descriptor(b)
		if !ok {
			return term.Usage(message.New("usage.descriptor", "file", o.describe, "line", fmt.Sprint(line)))
		}
		d.Metadata = append(d.Metadata, elements...)
	}
	return nil
}

// submitOne reads, sends and waits. What it returns is valid once there is a receipt, also with an error from waiting.
func (o Options) submitOne(ctx context.Context, a *cli.App, c *rpc.Client, d upload.Request, signing crypto.Signer,
	until Stage) (*submitResult, error) {
	if name := d.Series.Name; name != "" {
		var err error
		if d.Series, err = upload.FindSeries(ctx, c, name); err != nil {
			return nil, err
		}
	}
	reading := a.NewProgress("reading", 0, true)
	p, err := upload.Prepare(ctx, d, upload.Sender{
		Registrant: c.Subject, Signing: signing, Note: a.Note, Centre: c.Submissions,
		Progress: func(p intake.FolderProgress) { reading.Set(p.Bytes, p.BytesTotal) },
		Warn:     func(item string, w intake.PathWarning) { a.Note("warning: %s: %s", term.Safe(item), w) },
	})
	reading.End()
	if err != nil {
		return nil, err
	}
	if err := p.CheckSecrecy(ctx, o.stopOnSecrecy, func(line string) { a.Note("warning: %s", line) }); err != nil {
		return nil, err
	}
	sending := a.NewProgress("sending", p.LocalBytes(), true)
	r, err := p.Send(ctx, c, func(n int) { sending.Add(int64(n)) })
	sending.End()
	if err != nil {
		return nil, err
	}
	s := submitResultOf(r)
	if d.Series.Name != "" {
		s.Series = &seriesView{d.Series.Name, p.ChangesBytes}
	}
	if s.Submission.State == upload.StateAnnounced {
		return s, nil // there is nothing to wait for before its files are handed in
	}
	return s, await(ctx, a, c, s, until)
}

func submitResultOf(r *nodepb.SubmitReply) *submitResult {
	return &submitResult{ID: r.GetId(), Existing: r.GetExisting(), Receipt: receiptOf(r.GetReceipt()), Submission: ViewOf(r.GetSubmission())}
}

// await follows s until it has reached the stage.
func await(ctx context.Context, a *cli.App, c *rpc.Client, s *submitResult, until Stage) error {
	if until.Name == StageReceived {
		return nil
	}
	before := ""
	last, err := Watch(ctx, c, s.ID, until, func(now *nodepb.Submission) {
		if state := now.GetState(); state != before && !a.JSON {
			before = state
			a.Note("submission %.16s… is %s%s", s.ID, state, nextStep(now))
		}
	})
	if last != nil {
		s.Submission = ViewOf(last)
	}
	return err
}

// Stage is how far to wait.
type Stage struct {
	Name   string // received, registered, published, offsite
	Copies uint32 // with offsite
}

// Names of the stages, as --wait takes them.
const (
	StageReceived   = "received"
	StageRegistered = "registered"
	StagePublished  = "published"
	StageOffsite    = "offsite"
)

func parseWait(s string) (Stage, error) {
	name, n, counted := strings.Cut(s, "=")
	switch name {
	case StageReceived, StageRegistered, StagePublished:
		if !counted {
			return Stage{Name: name}, nil
		}
	case StageOffsite:
		if !counted {
			return Stage{Name: name, Copies: 1}, nil
		}
		if k, err := strconv.ParseUint(n, 10, 8); err == nil && k > 0 {
			return Stage{Name: name, Copies: uint32(k)}, nil
		}
	}
	return Stage{}, term.Usage(message.New("usage.wait", "value", fmt.Sprintf("%q", s)))
}

// Watch follows a submission until it has reached the stage. A submission that was returned or refused is an error that matches term.ErrFalse.
func Watch(ctx context.Context, c *rpc.Client, id string, until Stage, seen func(*nodepb.Submission)) (*nodepb.Submission, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.Submissions.Watch(ctx, &nodepb.WatchSubmissionRequest{Id: id, Until: until.Name, OffsiteCopies: until.Copies})
	if err != nil {
		return nil, fmt.Errorf("watch submission %s: %w", id, err)
	}
	var last *nodepb.Submission
	for {
		s, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return last, fmt.Errorf("watch submission %s%s: %w", id, howFar(last), err)
		}
		last = s
		seen(s)
	}
	switch {
	case last == nil:
		return nil, fmt.Errorf("watch submission %s: the node said nothing", id)
	case isTurnedDown(last):
		return last, term.Falsef("submission %s was %s by %s: %s", id, last.GetState(), term.Safe(last.GetDecidedBy()), term.Safe(strings.Join(last.GetReasons(), "; ")))
	}
	return last, nil
}

// nextStep says whom a submission waits for.
func nextStep(s *nodepb.Submission) string {
	switch strings.ToLower(s.GetState()) {
	case "received":
		return "; the inspection is next"
	case "inspected":
		if n := s.GetOpenQuestions(); n > 0 {
			return fmt.Sprintf(" (%s); an officer answers its secrecy questions (%d) next", term.Safe(s.GetInspection()), n)
		}
		return " (" + term.Safe(s.GetInspection()) + "); a decision of the authority is next, by its auto-approval policy or by an officer"
	case "accepted":
		return " by " + term.Safe(s.GetDecidedBy()) + "; the backup is next"
	case "snapshotted":
		return "; the number is next"
	}
	return ""
}

// howFar says in a message where a submission stopped.
func howFar(s *nodepb.Submission) string {
	switch {
	case s == nil:
		return ""
	case s.GetLastError() != "":
		return fmt.Sprintf(" (%s; %s)", s.GetState(), term.Safe(s.GetLastError()))
	default:
		return fmt.Sprintf(" (%s, %d off-site copies)", s.GetState(), s.GetOffsiteCopies())
	}
}

func (s submitResult) text(w io.Writer) {
	fmt.Fprintf(w, "submission\t%s\n", s.ID)
	if s.Existing {
		fmt.Fprintf(w, "\thanded in before; this is the first answer\n")
	}
	if s.Series != nil {
		fmt.Fprintf(w, "series (数据系列)\t%s; %s of changes sent\n", s.Series.Name, term.ByteCount(uint64(s.Series.SentBytes)))
	}
	if s.Submission.State == upload.StateAnnounced {
		s.Submission.text(w)
		fmt.Fprintf(w, "next\thand files in with: dengbei submit --continue %s PATH…\n", s.ID)
		return
	}
	if s.Receipt.Submission == "" {
		fmt.Fprintf(w, "receipt (接收回执)\tthe centre was recovered since and has it no longer; the number stands\n")
		s.Submission.text(w)
		return
	}
	fmt.Fprintf(w, "receipt (接收回执)\t%d files, %s, received %s by centre %s\n", s.Receipt.Files, term.ByteCount(s.Receipt.Bytes), term.Instant(s.Receipt.Received), s.Receipt.Centre)
	s.Submission.text(w)
}

// writeReceipt leaves the file alone if there is no receipt: the one in it may be the last that there is.
func writeReceipt(a *cli.App, path string, r receiptView) error {
	if r.Submission == "" {
		a.Note("no receipt is written to %s: the centre was recovered since and has it no longer; keep the one that you have", path)
		return nil
	}
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("write receipt: %w", err)
	}
	return cli.WriteFileDurable(path, append(b, '\n'), 0o644, true)
}

// parseMetadata reads "name=value" elements.
func parseMetadata(args []string) ([]intake.Element, error) {
	var out []intake.Element
	for _, arg := range args {
		name, value, ok := strings.Cut(arg, "=")
		if !ok || name == "" {
			return nil, term.Usage(message.New("usage.metadata", "value", fmt.Sprintf("%q", arg)))
		}
		out = append(out, intake.Element{Name: name, Value: value})
	}
	return out, nil
}

// spool keeps standard input as a file, since its digests are signed before it is sent. remove deletes it.
func spool(a *cli.App, name string) (path string, remove func(), err error) {
	if err := intake.CheckPath(name); err != nil || strings.Contains(name, "/") {
		return "", nil, term.Usage(message.New("usage.stdin", "value", fmt.Sprintf("%q", name)))
	}
	dir, err := os.MkdirTemp("", "dengbei-stdin-")
	if err != nil {
		return "", nil, fmt.Errorf("keep standard input: %w", err)
	}
	remove = func() {
		if err := durable.RemoveAll(dir); err != nil {
			a.Note("warning: %v", err)
		}
	}
	path = filepath.Join(dir, name)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = io.Copy(f, a.In)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		remove()
		return "", nil, fmt.Errorf("keep standard input: %w", err)
	}
	return path, remove, nil
}

// supplyParts hands in what the paths have of the files that an announced submission lacks.
func supplyParts(ctx context.Context, a *cli.App, o Options) error {
	until, err := parseWait(o.Wait)
	if err != nil {
		return err
	}
	return a.WithNode(ctx, cli.AsRegistrar, func(c *rpc.Client) error {
		id, err := ResolveID(ctx, c.Submissions, o.continues)
		if err != nil {
			return err
		}
		r, err := upload.SendPart(ctx, a.Console, c, id, o.carrier, o.Delivery.Folders)
		if err != nil {
			return err
		}
		if got := r.GetReceipt(); r.GetId() != id || got != nil && got.GetSubmission() != id {
			return fmt.Errorf("the centre's answer is about %q, files were handed in for %s: ask the centre", r.GetId(), id)
		}
		s := submitResultOf(r)
		if r.GetSubmission().GetState() != upload.StateAnnounced {
			err = await(ctx, a, c, s, until)
		}
		return errors.Join(err, printSubmitted(a, o.Receipt, s))
	})
}
