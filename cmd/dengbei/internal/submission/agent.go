package submission

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/agent"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/upload"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	reader "dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

func agentCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "agent", Short: "hand in by itself, from a unit's digital archive room (数字档案室)"}
	cmd.AddCommand(agentRunCommand(a), agentServiceCommand(a), agentCheckCommand(a), agentStatusCommand(a), agentVerifyReloadCommand(a))
	return cmd
}

// agentConfig reads the file that every command but verify-reload needs.
func agentConfig(file string) (*agent.Config, error) {
	if file == "" {
		return nil, term.Usage(message.New("usage.config_needed"))
	}
	c, err := agent.Load(file)
	if errors.Is(err, agent.ErrConfig) {
		return nil, term.Falsef("%w", err)
	}
	return c, err
}

func agentCheckCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "check FILE",
		Short: "check a configuration of the agent",
		Long:  `Check a configuration of the agent. Each finding names its line. Nothing is connected to and nothing is written.`,
		Args:  cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := agentConfig(args[0])
			if err != nil {
				return err
			}
			for _, job := range c.Jobs {
				if job.Cases == nil {
					continue
				}
				if _, err := job.Cases.ReadKeys(); err != nil {
					return term.Falsef("job %s: %w", job.Name, err)
				}
			}
			warnIfWritable(a, trustedFiles(args[0], c.Jobs)...)
			v := struct {
				OK   bool `json:"ok"`
				Jobs int  `json:"jobs"`
			}{true, len(c.Jobs)}
			return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "%s is in order: %d jobs\n", args[0], v.Jobs) })
		},
	}
}

func agentStatusCommand(a *cli.App) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "status --config FILE",
		Short: "tell how every job of the agent stands",
		Long: `Tell how every job of the agent stands, from what it has written down; the agent need not run. Exit status 1 says that a run was missed or
is not done, that regular exports have stopped, or that the centre has returned or refused a delivery, or finds the newest version suspect.`,
		RunE: func(*cobra.Command, []string) error {
			c, err := agentConfig(file)
			if err != nil {
				return err
			}
			jobs, err := c.Statuses(time.Now())
			if err != nil {
				return err
			}
			v := struct {
				OK   bool           `json:"ok"`
				Jobs []agent.Status `json:"jobs"`
			}{!slices.ContainsFunc(jobs, func(s agent.Status) bool { return !s.OK }), jobs}
			if err := a.Print(v, func(w io.Writer) {
				for _, s := range jobs {
					jobText(w, s)
				}
			}); err != nil {
				return err
			}
			if !v.OK {
				return term.Falsef("not everything is handed in")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "configuration `FILE` of the agent (required)")
	return cmd
}

func jobText(w io.Writer, s agent.Status) {
	word := "ok"
	if s.Missed {
		word = "MISSED"
	} else if s.Overdue {
		word = "OVERDUE"
	} else if !s.OK {
		word = "NOT DONE"
	} else if s.Unjudged {
		word = "ok so far"
	}
	fmt.Fprintf(w, "%s\t%s\n", s.Job, word)
	if !s.Next.IsZero() {
		fmt.Fprintf(w, "\tlast run %s, next due %s\n", term.Instant(s.Done.UnixMilli()), term.Instant(s.Next.UnixMilli()))
	}
	fmt.Fprintf(w, "\t%d received, %d with certificates, %d without a receipt yet\n", s.Received, s.Certified, s.Unsent)
	if n := s.Cases; n != nil {
		fmt.Fprintf(w, "\tcases: %d wait, %d of them overdue; %d are registered, %d of them without a copy elsewhere\n",
			n.Waiting, n.Overdue, n.Registered, n.Unsafe)
		for _, id := range n.Returned {
			fmt.Fprintf(w, "\tcase %s was returned, and waits for its correction\n", term.Safe(id))
		}
		fmt.Fprintf(w, "\toutcomes: the callback has yet to take %d, and keeps failing for %d\n", n.Undelivered, n.Failing)
	}
	if s.Overdue {
		fmt.Fprintf(w, "\tfolders came regularly until %s, and none since: check the export\n", term.Instant(s.Newest.UnixMilli()))
	}
	if s.Kept > 0 {
		fmt.Fprintf(w, "\t%d dumps stay on this machine until another centre has them and their key is escrowed, or until a later one replaces them\n", s.Kept)
	}
	if s.Trouble != "" {
		fmt.Fprintf(w, "\t%s\n", term.Safe(s.Trouble))
	}
	if s.Unjudged {
		fmt.Fprintln(w, "\tit is not known yet whether the newest version is sound; the agent's next run asks the centre again")
	}
	if s.Suspect != "" {
		fmt.Fprintf(w, "\tthe newest version is suspect (%s): check the export\n", term.Safe(s.Suspect))
	}
	for _, d := range s.Returned {
		fmt.Fprintf(w, "\t%s was %s: %s\n", term.Safe(d.Folder), d.State, term.Safe(strings.Join(d.Reasons, "; ")))
	}
}

func agentVerifyReloadCommand(a *cli.App) *cobra.Command {
	var p agent.Postgres
	var m agent.MySQL
	var record string
	cmd := &cobra.Command{
		Use:   "verify-reload FOLDER --connect CONNECTION | --mysql DATABASE",
		Short: "load a dump into an empty database and prove it equal",
		Long: `Load a dump that the agent made, as "dengbei restore" gave it back, into an empty database, and compare the rows of every table with what
was counted when it was dumped. Exit status 1 says that a table differs. The database stays as it was loaded. Passwords stand in
files, never on the command line.

No command of mysql or psql in the dump is run. Its SQL does run, with the rights of the account: load others' dumps into a scratch server.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var into agent.Job
			switch {
			case (p.Connect == "") == (m.Database == ""):
				return term.Usagef("give --connect for PostgreSQL or --mysql")
			case p.Connect != "":
				into.Postgres = &p
			default:
				into.MySQL = &m
			}
			if err := into.CheckDatabase(); err != nil {
				return term.Usagef("%v", err)
			}
			tables, err := agent.Reload(cmd.Context(), args[0], into)
			if errors.Is(err, agent.ErrNotEmpty) {
				return term.Usagef("%v: name an empty one", err)
			}
			if errors.Is(err, agent.ErrLoad) { // the server's message may quote rows, so it is not sent
				return errors.Join(err, reportReload(cmd.Context(), a, record, "转储无法装载 the dump does not load"))
			}
			if err != nil {
				return err
			}
			dumped, err := agent.ReadDatabase(args[0])
			if err != nil {
				return err
			}
			warnings := dumped.Warnings
			if dumped.System == "mysql" && len(dumped.Tables) > 0 && !slices.ContainsFunc(dumped.Tables, func(t agent.Table) bool { return t.Source }) {
				warnings = append(warnings, "the descriptor has no digests of the source: what was lost in dumping does not show")
			}
			differ := 0
			for _, t := range tables {
				if !t.Equal() {
					differ++
				}
			}
			v := struct {
				OK       bool             `json:"ok"`
				Tables   []agent.Compared `json:"tables"`
				Warnings []string         `json:"warnings,omitempty"`
			}{differ == 0, term.OrEmpty(tables), warnings}
			if err := a.Print(v, func(w io.Writer) {
				for _, t := range tables {
					word := "equal"
					if !t.Equal() {
						word = "DIFFERS"
					}
					fmt.Fprintf(w, "%s\t%d rows, %d after loading\t%s\n", term.Safe(t.Name), t.Dumped.Rows, t.Reloaded.Rows, word)
				}
				for _, warning := range warnings {
					fmt.Fprintf(w, "warning: %s\n", term.Safe(warning))
				}
			}); err != nil {
				return err
			}
			if differ > 0 {
				return errors.Join(term.Falsef("%d of %d tables differ", differ, len(tables)),
					reportReload(cmd.Context(), a, record, fmt.Sprintf("表不一致 tables differ: %d/%d", differ, len(tables))))
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&p.Connect, "connect", "", "`CONNECTION` string of an empty PostgreSQL database, such as \"host=/run/postgresql dbname=probe\"")
	f.StringVar(&p.Passfile, "passfile", "", "libpq password `FILE` (default: the user's own)")
	f.StringVar(&m.Database, "mysql", "", "empty MySQL or MariaDB `DATABASE`")
	f.StringVar(&m.Options, "mysql-options", "", "option `FILE` with host, user and password (default: the user's own)")
	f.StringVar(&record, "record", "", "registration `NUMBER` of the dump: a failure is reported to the centre")
	return a.WithTargetFlags(cmd)
}

// reportReload tells the centre of a failed reload check, or without a number says how to.
func reportReload(ctx context.Context, a *cli.App, number, reason string) error {
	if number == "" {
		return message.New("version.unreported")
	}
	err := a.WithNode(ctx, cli.AsRegistrar, func(c *rpc.Client) error {
		_, err := c.Suspects.FailReload(ctx, &nodepb.MarkVersionRequest{Number: number, Reason: reason})
		return err
	})
	if err != nil {
		return message.New("version.unreported").Wrap(err)
	}
	return nil
}

// agentCentre is the node as the agent needs it.
type agentCentre struct {
	client     *rpc.Client
	credential string // directory
	log        *slog.Logger
}

// Pack implements [agent.Centre].
func (c *agentCentre) Pack(ctx context.Context, r agent.Request) (*agent.Parcel, error) {
	signing, err := cli.OpenSigningKey(c.credential)
	if err != nil {
		return nil, err
	}
	d := upload.Request{Folders: []string{r.Folder}, Titles: []string{filepath.Base(r.Folder)}, Batch: r.Job.Batch, Class: r.Job.Class, Opening: r.Job.Opening, Secrecy: r.Job.Secrecy, Amends: r.Amends}
	d.Statement = r.Job.Statement
	if d.Class == "" {
		d.Class = upload.DefaultClass
	}
	for _, name := range slices.Sorted(maps.Keys(r.Job.Metadata)) {
		d.Metadata = append(d.Metadata, intake.Element{Name: name, Value: r.Job.Metadata[name]})
	}
	if r.Agent != "" {
		d.Metadata = append(d.Metadata, intake.Element{Name: intake.AgentElement, Value: r.Agent})
	}
	if d.Columns, err = ReadColumns(r.Job.Columns); err != nil {
		return nil, err
	}
	if r.Corrects != "" && !c.isNoLongerReturned(ctx, r.Corrects) {
		if d.Corrects, err = upload.ParseID(r.Corrects); err != nil {
			return nil, err
		}
	}
	if r.Job.Export != nil {
		d.Form = reader.FormFolder // an exported table is no catalogue
	}
	if r.Job.Cases != nil {
		d.Form, d.Titles, d.CaseID, d.Agencies = reader.FormCases, []string{r.Title}, r.Case, r.Agencies
	}
	if r.Series != "" {
		d.Series = c.series(ctx, r.Series)
	}
	sender := upload.Sender{Registrant: c.client.Subject, Signing: signing, Centre: c.client.Submissions}
	sender.Warn = func(item string, w intake.PathWarning) {
		c.log.Warn("a name may give trouble elsewhere", "file", item, "why", w)
	}
	p, err := upload.Prepare(ctx, d, sender)
	if err != nil {
		return nil, err
	}
	warn := func(line string) { c.log.Warn("secrecy question", "folder", r.Folder, "why", line) }
	if err := p.CheckSecrecy(ctx, r.Job.StopOnSecrecy, warn); err != nil {
		return nil, err
	}
	s := p.Submission
	content, err := intake.ID(&intake.Submission{Registrant: s.Registrant, Authority: s.Authority, Records: []intake.Record{{Title: "content", Files: s.Records[0].Files}}})
	if err != nil {
		return nil, err
	}
	return &agent.Parcel{ID: p.ID.Hex(), Folder: r.Folder, Description: p.Encoded, Content: content.Hex()}, nil
}

// isNoLongerReturned reports that the centre would refuse a correction of a submission: it has lost that one in a recovery, or taken it
// after all. The folder then goes in as a new submission. A centre that is out of reach says neither.
func (c *agentCentre) isNoLongerReturned(ctx context.Context, id string) bool {
	word, err := c.Show(ctx, id)
	return errors.Is(err, rpc.ErrNotFound) || err == nil && !strings.EqualFold(word.State, string(intake.Returned))
}

// series returns the series that a job's next delivery goes into.
func (c *agentCentre) series(ctx context.Context, name string) upload.Series {
	s, _ := upload.FindSeries(ctx, c.client, name) // sending reports a centre that is out of reach
	return s
}

// Send implements [agent.Centre].
func (c *agentCentre) Send(ctx context.Context, p *agent.Parcel) ([]byte, error) {
	signing, err := cli.OpenSigningKey(c.credential) // the unit may have a new one since the description was made
	if err != nil {
		return nil, err
	}
	sent, err := upload.Reopen(p.ID, p.Description, p.Folder, signing)
	if err != nil {
		return nil, err
	}
	r, err := sent.Send(ctx, c.client, func(int) {})
	return agentReceipt(r, err)
}

// faultyError matches [agent.ErrFaulty], and keeps the text of its cause.
type faultyError struct{ error }

func (e faultyError) Unwrap() []error { return []error{e.error, agent.ErrFaulty} }

// agentReceipt turns what came of a delivery into what the agent wants to know.
func agentReceipt(r *nodepb.SubmitReply, err error) ([]byte, error) {
	if upload.IsRefusedInput(err) || errors.Is(err, registry.ErrCancelled) || errors.Is(err, registry.ErrOtherRegistrant) {
		err = faultyError{err}
	}
	if upload.IsRefusedInput(err) || cli.IsRefusedByNode(err) || errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: %w", agent.ErrRefused, err)
	}
	if err != nil || r.GetReceipt() == nil {
		return nil, err
	}
	return json.MarshalIndent(receiptOf(r.GetReceipt()), "", "  ")
}

// Show implements [agent.Centre].
func (c *agentCentre) Show(ctx context.Context, id string) (agent.Word, error) {
	s, err := c.client.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id})
	if errors.Is(err, rpc.ErrNotFound) {
		return agent.Word{}, fmt.Errorf("%w: %w", agent.ErrUnknown, err)
	}
	var version *nodepb.Record
	if s.GetSeries() != "" && len(s.GetNumbers()) > 0 {
		version, err = c.client.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: s.GetNumbers()[0]})
	}
	return agent.Word{
		State: strings.ToLower(s.GetState()), Numbers: s.GetNumbers(), Reasons: s.GetReasons(),
		Suspect: cmp.Or(version.GetSuspect(), s.GetSuspect()), Incomplete: len(version.GetCaveats()) > 0, Copied: s.GetOriginalsMayGo(),
		ByProgram: s.GetDecidedBy() == "system" || s.GetDecidedBy() == "registry",
	}, err
}

// Certificate implements [agent.Centre].
func (c *agentCentre) Certificate(ctx context.Context, number string) ([]byte, error) {
	r, err := c.client.Records.Certificate(ctx, &nodepb.ShowRecordRequest{Number: number})
	if rpc.Reason(err) == "NOT_PUBLISHED" {
		return nil, nil
	}
	return r.GetCertificate(), err
}
