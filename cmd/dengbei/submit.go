package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	reader "dengbei/registry/delivery"
	"dengbei/registry/intake"
)

// submitOptions are the flags of submit.
type submitOptions struct {
	delivery delivery
	metadata []string
	corrects string
	each     bool
	stdin    string // name of the file that standard input becomes
	describe string // file that describes it
	columns  string
	wait     string
	receipt  string

	announce  bool   // only the catalogue is handed in
	continues string // submission that was announced
	carrier   string
}

func (a *app) submitCommand() *cobra.Command {
	var o submitOptions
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

What is large can come in parts, over days or on discs (目录先行、分次移交). With --announce only the signed catalogue is handed in, which names
every file with its digests. The files follow with --continue ID, in any order, from any machine: each time those are handed in that are still
lacking and lie anywhere below PATH, by whatever name. An officer of the centre can do so too, with a disc that was brought. Exit status 0 then
means that the centre has what was handed in; there is a receipt once all files are there. A PATH may itself be a catalogue, as
"dengbei pack --catalogue" makes it where the files are.`,
		Args: func(_ *cobra.Command, args []string) error {
			if (len(args) == 0) == (o.stdin == "") {
				return term.Usagef("want at least one PATH, or --stdin NAME and none")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkParts(cmd.Flags().Changed); err != nil {
				return err
			}
			o.delivery.folders = args
			if o.continues != "" {
				return a.supplyParts(cmd.Context(), o)
			}
			if o.carrier != "" {
				return term.Usagef("--carrier goes with --continue")
			}
			if o.stdin == "" {
				return a.submit(cmd.Context(), o)
			}
			path, remove, err := a.spool(o.stdin)
			if err != nil {
				return err
			}
			defer remove()
			o.delivery.folders, o.delivery.form = []string{path}, reader.FormStream
			return a.submit(cmd.Context(), o)
		},
	}
	a.targetFlagsOf(cmd)
	f := cmd.Flags()
	f.StringVar(&a.target.credential, "registrant-credential", "", "the same as --credential")
	f.StringArrayVar(&o.delivery.titles, "title", nil, "`TITLE` (题名) of a record, once per PATH (default: the folder's name)")
	f.StringVar(&o.delivery.form, "form", "", "`FORM` to read each PATH as: "+strings.Join(reader.Forms(), ", ")+" (default: recognised)")
	columnsVar(cmd, &o.columns)
	f.StringVar(&o.stdin, "stdin", "", "hand in what comes on standard input, as pg_dump writes it, as a file of this `NAME`; it is kept in the folder for temporary files meanwhile")
	f.StringVar(&o.describe, "descriptor", "", "`FILE` with metadata elements, NAME: VALUE on each line")
	f.StringVar(&o.delivery.secrecy, "secrecy", "", "secrecy code of GB/T 7156: GK (public, default) or XZ (restricted); classified records are refused")
	f.StringVar(&o.delivery.opening, "opening", "", "opening opinion: OPEN or CONTROLLED")
	f.StringVar(&o.delivery.class, "class", classStandard, "protection class")
	f.StringVar(&o.delivery.batch, "batch", "", "`NAME` of several deliveries that belong together (批次); \"submission batch\" reports on all of them")
	f.StringVar(&o.delivery.caseID, "case", "", "`ID` of the case (办件) that the records are from")
	f.StringArrayVar(&o.delivery.agencies, "agency", nil, "`ID` of another registrant that takes part in the case (联办), such as 330102/minzheng, and hands in its own part; may be repeated")
	f.StringVar(&o.delivery.note, "note", "", "a note to the officer")
	f.StringArrayVar(&o.metadata, "metadata", nil, "metadata element `NAME=VALUE` of every record; may be repeated")
	f.StringVar(&o.corrects, "corrects", "", "`ID` of the returned submission (补正) that this one replaces")
	f.StringVar(&o.delivery.amends, "amends", "", "`NUMBER` of the registered record that this one takes the place of (更正, 变更登记); with one PATH")
	f.StringVar(&o.delivery.converts, "converts", "", "`NUMBER` of the registered record whose content this one has in other formats (转换, 迁移); both stay; with one PATH")
	f.BoolVar(&o.each, "each", false, "one submission per PATH")
	f.StringVar(&o.wait, "wait", "received", "stage to wait for: received, registered, published or offsite[=COPIES]")
	f.StringVar(&o.receipt, "receipt", "", "`FILE` to write the receipt to")
	f.BoolVar(&o.announce, "announce", false, "hand in only the catalogue (先报目录); the files follow with --continue")
	f.StringVar(&o.continues, "continue", "", "`ID` of the announced submission to hand files in for (分次移交)")
	f.StringVar(&o.carrier, "carrier", "", "with --continue, by an officer: `LABEL` of the carrier (载体) that PATH is, which is inspected too")
	return cmd
}

// checkParts refuses flags that mean nothing for a delivery in parts.
func checkParts(given func(flag string) bool) error {
	for part, others := range map[string][]string{
		"continue": {"announce", "title", "form", "columns", "stdin", "descriptor", "secrecy", "opening", "class", "batch", "case", "agency", "note", "metadata", "corrects", "amends", "each"},
		"announce": {"stdin", "wait", "receipt"},
	} {
		for _, other := range others {
			if given(part) && given(other) {
				return term.Usagef("--%s does not go with --%s: the catalogue says what a delivery is, and the last of its files brings the receipt", other, part)
			}
		}
	}
	return nil
}

// submitted is what submit prints of one submission.
type submitted struct {
	ID         string         `json:"id"`
	Existing   bool           `json:"existing"`
	Receipt    receiptView    `json:"receipt"`
	Submission submissionView `json:"submission"`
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

func (a *app) submit(ctx context.Context, o submitOptions) error {
	until, err := parseWait(o.wait)
	if err != nil {
		return err
	}
	deliveries, err := o.deliveries()
	if err != nil {
		return err
	}
	if o.receipt != "" && len(deliveries) > 1 {
		return term.Usagef("--receipt needs a single submission; there are %d", len(deliveries))
	}
	target, err := a.target.resolve(a.Env, asOperator)
	if err != nil {
		return err
	}
	signing, err := openSigningKey(target.CredentialDir)
	if err != nil {
		return err
	}
	c, err := rpc.Dial(ctx, target)
	if err != nil {
		return err
	}
	defer c.Close()
	var done []*submitted
	var failed error
	for _, d := range deliveries {
		s, err := a.submitOne(ctx, c, d, sender{registrant: c.Subject, signing: signing}, until)
		if s != nil {
			done = append(done, s)
		}
		if failed = err; failed != nil {
			break
		}
	}
	return errors.Join(failed, a.printSubmitted(o.receipt, done...))
}

// printSubmitted shows what was handed in, and writes the receipt of a single submission to a file if one is named.
func (a *app) printSubmitted(receipt string, done ...*submitted) error {
	if receipt != "" && len(done) == 1 && done[0].Submission.State != stateAnnounced {
		if err := a.writeReceipt(receipt, done[0].Receipt); err != nil {
			return err
		}
	}
	v := struct {
		Submissions []*submitted `json:"submissions"`
	}{term.OrEmpty(done)}
	return a.Print(v, func(w io.Writer) {
		for _, s := range done {
			s.text(w)
		}
	})
}

func (o submitOptions) deliveries() ([]delivery, error) {
	d := o.delivery
	d.later = o.announce
	var err error
	if d.metadata, err = parseMetadata(o.metadata); err != nil {
		return nil, err
	}
	if err := o.readFiles(&d); err != nil {
		return nil, err
	}
	if o.corrects != "" {
		if d.corrects, err = parseID(o.corrects); err != nil {
			return nil, term.Usagef("--corrects %q: want the 64 hex digits of a submission", o.corrects)
		}
	}
	if d.amends != "" {
		if _, err := registry.ParseNumber(d.amends); err != nil || len(d.folders) > 1 {
			return nil, term.Usagef("--amends %q: want the registration number of one record, and one PATH", d.amends)
		}
	}
	if d.converts != "" {
		if _, err := registry.ParseNumber(d.converts); err != nil || len(d.folders) > 1 {
			return nil, term.Usagef("--converts %q: want the registration number of one record, and one PATH", d.converts)
		}
	}
	if len(d.agencies) > 0 && d.caseID == "" {
		return nil, term.Usagef("--agency %s: give the --case that it takes part in", d.agencies[0])
	}
	if n := len(d.titles); n > 0 && n != len(d.folders) {
		return nil, term.Usagef("%d titles for %d folders: give --title once per PATH or not at all", n, len(d.folders))
	}
	if !o.each {
		return []delivery{d}, nil
	}
	if o.corrects != "" && len(d.folders) > 1 {
		return nil, term.Usagef("--corrects names one submission; with --each give one PATH")
	}
	var out []delivery
	for i, folder := range d.folders {
		one := d
		one.folders = []string{folder}
		if len(d.titles) > 0 {
			one.titles = d.titles[i : i+1]
		}
		out = append(out, one)
	}
	return out, nil
}

func columnsVar(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVar(file, "columns", "", "`FILE` that says what columns of your catalogues stand for, as 文件标题=题名 on each line")
}

// readColumns reads the file that columnsVar names, if any.
func readColumns(file string) (map[string]string, error) {
	if file == "" {
		return nil, nil
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("columns: %w", err)
	}
	columns, line, ok := reader.ParseColumns(b)
	if !ok {
		return nil, term.Usagef("columns %s: line %d is not COLUMN=ELEMENT", file, line)
	}
	return columns, nil
}

// readFiles takes in the files that describe a delivery.
func (o submitOptions) readFiles(d *delivery) error {
	var err error
	if d.columns, err = readColumns(o.columns); err != nil {
		return err
	}
	if o.describe != "" {
		b, err := os.ReadFile(o.describe)
		if err != nil {
			return fmt.Errorf("--descriptor: %w", err)
		}
		elements, line, ok := reader.Descriptor(b)
		if !ok {
			return term.Usagef("--descriptor %s: line %d is not NAME: VALUE", o.describe, line)
		}
		d.metadata = append(d.metadata, elements...)
	}
	return nil
}

// submitOne reads, sends and waits. What it returns is valid once there is a receipt, also with an error from waiting.
func (a *app) submitOne(ctx context.Context, c *rpc.Client, d delivery, k sender, until stage) (*submitted, error) {
	reading := a.NewProgress("reading", 0, true)
	k.progress = func(p intake.FolderProgress) { reading.Set(p.Bytes, p.BytesTotal) }
	k.warn = func(item string, w intake.PathWarning) { a.Note("warning: %s: %s", term.Safe(item), w) }
	k.note = a.Note
	p, err := pack(ctx, d, k)
	reading.End()
	if err != nil {
		return nil, err
	}
	p.later = d.later
	sending := a.NewProgress("sending", p.hereBytes(), true)
	r, err := p.send(ctx, c, func(n int) { sending.Add(int64(n)) })
	sending.End()
	if err != nil {
		return nil, err
	}
	s := submittedOf(r)
	if s.Submission.State == stateAnnounced {
		return s, nil // there is nothing to wait for before its files are handed in
	}
	return s, a.await(ctx, c, s, until)
}

func submittedOf(r *nodepb.SubmitReply) *submitted {
	return &submitted{ID: r.GetId(), Existing: r.GetExisting(), Receipt: receiptOf(r.GetReceipt()), Submission: submissionOf(r.GetSubmission())}
}

// await follows s until it has reached the stage.
func (a *app) await(ctx context.Context, c *rpc.Client, s *submitted, until stage) error {
	if until.name == stageReceived {
		return nil
	}
	before := ""
	last, err := watch(ctx, c, s.ID, until, func(now *nodepb.Submission) {
		if state := now.GetState(); state != before && !a.JSON {
			before = state
			a.Note("submission %.16s… is %s%s", s.ID, state, nextStep(now))
		}
	})
	if last != nil {
		s.Submission = submissionOf(last)
	}
	return err
}

// stage is how far to wait.
type stage struct {
	name   string // received, registered, published, offsite
	copies uint32 // with offsite
}

const (
	stageReceived   = "received"
	stageRegistered = "registered"
	stagePublished  = "published"
	stageOffsite    = "offsite"
)

func parseWait(s string) (stage, error) {
	name, n, counted := strings.Cut(s, "=")
	switch name {
	case stageReceived, stageRegistered, stagePublished:
		if !counted {
			return stage{name: name}, nil
		}
	case stageOffsite:
		if !counted {
			return stage{name: name, copies: 1}, nil
		}
		if k, err := strconv.ParseUint(n, 10, 8); err == nil && k > 0 {
			return stage{name: name, copies: uint32(k)}, nil
		}
	}
	return stage{}, term.Usagef("--wait %q: want received, registered, published, offsite or offsite=COPIES", s)
}

// watch follows a submission until it has reached the stage. A submission that was returned or refused is an error that matches term.ErrFalse.
func watch(ctx context.Context, c *rpc.Client, id string, until stage, seen func(*nodepb.Submission)) (*nodepb.Submission, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.Submissions.Watch(ctx, &nodepb.WatchSubmissionRequest{Id: id, Until: until.name, OffsiteCopies: until.copies})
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

func (s submitted) text(w io.Writer) {
	fmt.Fprintf(w, "submission\t%s\n", s.ID)
	if s.Existing {
		fmt.Fprintf(w, "\thanded in before; this is the first answer\n")
	}
	if s.Submission.State == stateAnnounced {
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
func (a *app) writeReceipt(path string, r receiptView) error {
	if r.Submission == "" {
		a.Note("no receipt is written to %s: the centre was recovered since and has it no longer; keep the one that you have", path)
		return nil
	}
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("write receipt: %w", err)
	}
	return writeFileDurable(path, append(b, '\n'), 0o644, true)
}
