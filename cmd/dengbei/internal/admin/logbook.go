package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/sheet"
	"dengbei/node/identity"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func logbookCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "logbook",
		Aliases: []string{"audit"},
		Short:   "who did what at a centre's node, and who was refused (审计日志)",
		Long: `Read a centre's logbook, and see whether it is as it was written. Only the centre's auditor can, who for a small archive may be an officer
of its superior. That he looked stands in the logbook too.`,
	}
	cmd.AddCommand(logbookListCommand(a), logbookExportCommand(a), logbookVerifyCommand(a))
	return cmd
}

// entrySelection is which entries of which logbook are wanted.
type entrySelection struct {
	id                             string
	actor, action, object, outcome string
	since, until                   string // days

	from, to time.Time // zero = from the first, to the last
}

func (s *entrySelection) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.id, "logbook", "", "`ID` of the node whose logbook is meant, such as 330102-3, or the code of a centre that you audit (default: the newest of this centre)")
	f.StringVar(&s.actor, "actor", "", "only what `WHO` did: an account, or a part of who stands there")
	f.StringVar(&s.action, "action", "", "only actions with this `TEXT` in their name, such as Records/ or alarm")
	f.StringVar(&s.object, "object", "", "only what was about this `NUMBER` or ID")
	f.StringVar(&s.outcome, "outcome", "", "only what ended so: begun, done, refused or failed")
	f.StringVar(&s.since, "since", "", "on this `DAY` or later")
	f.StringVar(&s.until, "until", "", "on this `DAY` or earlier")
}

func (s *entrySelection) check() error {
	if s.outcome != "" && !slices.Contains(logbook.Outcomes(), logbook.Outcome(s.outcome)) {
		return term.Usage(message.New("usage.want_one", "flag", fmt.Sprintf("outcome %q", s.outcome), "choices", fmt.Sprint(logbook.Outcomes())))
	}
	since, err := cli.DayMillis("--since", s.since)
	if err != nil {
		return err
	}
	until, err := cli.EndMillis("--until", s.until)
	if err != nil {
		return err
	}
	if since > 0 {
		s.from = time.UnixMilli(since)
	}
	if until > 0 {
		s.to = time.UnixMilli(until)
	}
	return nil
}

func (s *entrySelection) matches(e logbook.Entry) bool {
	at := e.Time()
	return (s.actor == "" || strings.Contains(e.Actor, s.actor)) && (s.action == "" || strings.Contains(e.Action, s.action)) &&
		(s.object == "" || e.Object == s.object) && (s.outcome == "" || string(e.Outcome) == s.outcome) &&
		!at.Before(s.from) && (s.to.IsZero() || at.Before(s.to))
}

// each gives f the entries that match, with their lines.
func (s *entrySelection) each(ctx context.Context, c *rpc.Client, f func(logbook.Entry, []byte) error) error {
	c = clientFor(c, s.id)
	req := &nodepb.ReadLogbookRequest{ServerId: s.id}
	if !s.from.IsZero() {
		req.SinceMillis = s.from.UnixMilli()
	}
	if !strings.Contains(s.id, "-") {
		newest, err := logbookOf(ctx, c, s.id)
		if err != nil {
			return err
		}
		req.ServerId = newest.GetServerId()
	}
	next, stop, err := c.LogbookLines(ctx, req)
	if err != nil {
		return err
	}
	defer stop()
	for {
		line, err := next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read logbook %s: %w", req.GetServerId(), err)
		}
		e, err := logbook.Parse(line)
		if err != nil {
			return term.Falsef("logbook %s is damaged, see `dengbei logbook verify`: %w", req.GetServerId(), err)
		}
		if s.matches(e) {
			if err := f(e, line); err != nil {
				return err
			}
		}
	}
}

// clientFor returns the client that reads a logbook: that of another centre is read as its appointed auditor.
func clientFor(c *rpc.Client, id string) *rpc.Client {
	if id != "" && !strings.HasPrefix(id, c.Subject.Code) {
		return c.ForLowerLogbooks()
	}
	return c
}

func newestLogbook(ctx context.Context, c *rpc.Client) (*nodepb.Logbook, error) {
	r, err := c.Logbooks.List(ctx, &nodepb.ListLogbooksRequest{})
	if err != nil {
		return nil, err
	}
	if len(r.GetLogbooks()) == 0 {
		return nil, fmt.Errorf("no logbook of centre %s is at this node: ask the centre's own, or one that has a copy: %w", c.Subject.Code, rpc.ErrNotFound)
	}
	return r.GetLogbooks()[len(r.GetLogbooks())-1], nil
}

func logbookListCommand(a *cli.App) *cobra.Command {
	var s entrySelection
	var limit int
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "list",
		Short: "show the newest entries of the logbook",
		Long: `Show the newest entries that the flags select, oldest first; without --since, of the last seven days. "begun" is something whose end
has an entry of its own; without one the node died meanwhile. An entry with a number of times stands for so many of one kind.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 1 || limit > 100_000 {
				return term.Usagef("--limit %d: want 1 to 100000", limit)
			}
			if err := s.check(); err != nil {
				return err
			}
			if s.from.IsZero() {
				s.from = time.Now().Add(-7 * 24 * time.Hour)
			}
			return a.WithNode(cmd.Context(), cli.AsAuditor, func(c *rpc.Client) error {
				v := struct {
					Entries []logbook.Entry `json:"entries"`
				}{[]logbook.Entry{}}
				err := s.each(cmd.Context(), c, func(e logbook.Entry, _ []byte) error {
					if v.Entries = append(v.Entries, e); len(v.Entries) >= 2*limit {
						v.Entries = slices.Delete(v.Entries, 0, len(v.Entries)-limit)
					}
					return nil
				})
				if err != nil {
					return err
				}
				v.Entries = v.Entries[max(0, len(v.Entries)-limit):]
				return a.Print(v, func(w io.Writer) { printEntries(w, v.Entries) })
			})
		},
	})
	s.flags(cmd)
	cmd.Flags().IntVar(&limit, "limit", 100, "show at most so many `ENTRIES`")
	return cmd
}

func printEntries(w io.Writer, entries []logbook.Entry) {
	if len(entries) == 0 {
		fmt.Fprintln(w, "no such entry")
		return
	}
	for _, e := range entries {
		who, outcome := e.Actor, string(e.Outcome)
		if who == "" {
			who = e.Address
		}
		if e.Reason != "" {
			outcome += " " + e.Reason
		}
		if e.Times > 0 {
			outcome += fmt.Sprintf(", %d times", e.Times)
		}
		action := strings.TrimPrefix(e.Action, "dengbei.node.v1.")
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\n", e.Number, e.At, term.Safe(who), term.Safe(action), term.Safe(e.Object), term.Safe(outcome))
	}
}

func logbookExportCommand(a *cli.App) *cobra.Command {
	var s entrySelection
	var out string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "export -o FILE",
		Short: "write entries of the logbook as JSON Lines or CSV",
		Long: `Write the entries that the flags select to FILE: .jsonl or .csv. JSON Lines are the logbook's own lines; a whole logbook can be verified
as a file later. In the CSV, text that a spreadsheet would take for a formula begins with an apostrophe.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			write := map[string]func(io.Writer, entries) error{".jsonl": writeLines, ".csv": writeEntriesCSV}[strings.ToLower(filepath.Ext(out))]
			if write == nil {
				return term.Usagef("give -o FILE, with a name that ends with .jsonl or .csv")
			}
			if err := s.check(); err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsAuditor, func(c *rpc.Client) error {
				v := struct {
					File    string `json:"file"`
					Entries int    `json:"entries"`
				}{File: out}
				err := cli.StreamFileDurable(out, 0o600, true, func(w io.Writer) error {
					return write(w, func(row func(logbook.Entry, []byte) error) error {
						return s.each(cmd.Context(), c, func(e logbook.Entry, line []byte) error {
							v.Entries++
							return row(e, line)
						})
					})
				})
				if err != nil {
					return err
				}
				return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "%d entries written to %s\n", v.Entries, v.File) })
			})
		},
	})
	s.flags(cmd)
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write: .jsonl or .csv (required)")
	return cmd
}

// entries gives entries with their lines one after the other until row returns an error.
type entries func(row func(logbook.Entry, []byte) error) error

func writeLines(w io.Writer, all entries) error {
	out := bufio.NewWriter(w)
	err := all(func(_ logbook.Entry, line []byte) error {
		_, err := out.Write(append(line[:len(line):len(line)], '\n'))
		return err
	})
	return errors.Join(err, out.Flush())
}

func writeEntriesCSV(w io.Writer, all entries) error { return sheet.WriteAuditLog(w, all) }

// verifiedLogbook is what came of a verification.
type verifiedLogbook struct {
	Logbook    string            `json:"logbook"`
	Entries    uint64            `json:"entries"`
	Registered uint64            `json:"registered"` // of them, by what the registry knows
	Copies     []comparedCopy    `json:"copies"`
	Findings   []logbook.Finding `json:"findings"`
}

type comparedCopy struct {
	Centre  string `json:"centre"`
	Entries uint64 `json:"entries"`
	Failure string `json:"failure,omitempty"` // why it was not compared
}

func logbookVerifyCommand(a *cli.App) *cobra.Command {
	var id, file string
	var copies []string
	cmd := a.WithClient(cli.AsAuditor, &cobra.Command{
		Use:   "verify",
		Short: "see whether a logbook is as it was written",
		Long: `Look for entries of a logbook that were changed, cut out, put elsewhere or cut off at the end, and name the place. The logbook is
held against its own chain, the heads in the registry, and the copies at other centres, which are asked for what they know of the registry
too: a machine that was broken into may lie about both.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		v, err := verifyLogbook(ctx, a, c, id, file, copies)
		if err != nil {
			return err
		}
		if err := a.Print(v, v.text); err != nil {
			return err
		}
		return v.wrong()
	})
	f := cmd.Flags()
	f.StringVar(&id, "logbook", "", "`ID` of the node whose logbook is meant, such as 330102-3, or the code of a centre that you audit (default: the newest of this centre)")
	f.StringVar(&file, "file", "", "look at this `FILE`, which holds a whole logbook as JSON Lines, in place of what the node has")
	f.StringArrayVar(&copies, "copy", nil, "peer port of a centre with a copy, `HOST:PORT`; may be repeated (default: those that the node names)")
	return cmd
}

func verifyLogbook(ctx context.Context, a *cli.App, c *rpc.Client, id, file string, copies []string) (v *verifiedLogbook, err error) {
	c = clientFor(c, id)
	here, err := logbookOf(ctx, c, id)
	if err != nil {
		return nil, err
	}
	v = &verifiedLogbook{Logbook: here.GetServerId(), Copies: []comparedCopy{}, Findings: []logbook.Finding{}}
	if len(copies) == 0 {
		copies = placesOfCopies(here)
	}
	heads := rpc.LogbookHeads(here)
	type copied struct {
		entries uint64
		where   string
		next    func() ([]byte, error)
	}
	var beside []copied
	for _, address := range copies { // before the logbook is read: it may only have more than they
		target, err := a.Target.Resolve(a.Env, cli.AsAuditor)
		if err != nil {
			return nil, err
		}
		if slices.Contains(here.GetOutgoingOnly(), address) {
			target.Through, target.Expect = address, identity.ExpectServer(address)
		} else {
			target.Address = address
		}
		there, next, stop, err := copyOf(ctx, target, v.Logbook)
		if err != nil {
			v.Copies = append(v.Copies, comparedCopy{Centre: address, Failure: err.Error()})
			continue
		}
		defer stop()
		heads = append(heads, rpc.LogbookHeads(there)...)
		beside = append(beside, copied{there.GetEntries(), address, next})
		v.Copies = append(v.Copies, comparedCopy{Centre: address, Entries: there.GetEntries()})
	}
	if file != "" { // what came after it was written is not missing
		end, err := endOf(file)
		if err != nil {
			return nil, err
		}
		heads = slices.DeleteFunc(heads, func(h logbook.Head) bool { return h.Entries > end })
		for i := range beside {
			beside[i].entries = min(beside[i].entries, end)
		}
	}
	verifier := logbook.NewVerifier(v.Logbook, heads...)
	for _, x := range beside {
		verifier.Copy(x.where, x.entries, x.next)
	}
	for _, h := range heads {
		v.Registered = max(v.Registered, h.Entries)
	}
	next, stop, err := openLogbook(ctx, c, v.Logbook, file)
	if err != nil {
		return nil, err
	}
	defer stop()
	for {
		line, err := next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = verifier.Line(line)
		}
		if err != nil {
			return nil, fmt.Errorf("logbook %s: %w", v.Logbook, err)
		}
	}
	var found []logbook.Finding
	if v.Entries, found, err = verifier.End(); err != nil {
		return nil, fmt.Errorf("logbook %s: %w", v.Logbook, err)
	}
	v.Findings = append(v.Findings, found...)
	return v, nil
}

// placesOfCopies returns the address of each holder, or its server ID if it accepts no connection.
func placesOfCopies(l *nodepb.Logbook) []string {
	places := slices.Clone(l.GetAddresses())
	for i, id := range l.GetHolders() {
		if i < len(places) && slices.Contains(l.GetOutgoingOnly(), id) {
			places[i] = id
		}
	}
	return places
}

// logbookOf asks a node what it knows of a logbook; an empty ID, or a centre's code, is that of the newest.
func logbookOf(ctx context.Context, c *rpc.Client, id string) (*nodepb.Logbook, error) {
	if id == "" {
		return newestLogbook(ctx, c)
	}
	r, err := c.Logbooks.List(ctx, &nodepb.ListLogbooksRequest{})
	if err != nil {
		return nil, err
	}
	for _, l := range slices.Backward(r.GetLogbooks()) {
		if l.GetServerId() == id || strings.HasPrefix(l.GetServerId(), id+"-") {
			return l, nil
		}
	}
	return nil, fmt.Errorf("logbook %s is not at this node, or not for you to read; `dengbei disposal guard show CODE` names the centres with a copy: %w", id, rpc.ErrNotFound)
}

// copyOf opens the copy that another centre has.
func copyOf(ctx context.Context, target rpc.Target, id string) (l *nodepb.Logbook, next func() ([]byte, error), stop func(), err error) {
	c, err := rpc.Dial(ctx, target)
	if err != nil {
		return nil, nil, nil, err
	}
	var end func()
	if l, err = logbookOf(ctx, c, id); err == nil {
		next, end, err = c.LogbookLines(ctx, &nodepb.ReadLogbookRequest{ServerId: id})
	}
	if err != nil {
		return nil, nil, nil, errors.Join(err, c.Close())
	}
	return l, next, func() {
		end()
		c.Close()
	}, nil
}

func openLogbook(ctx context.Context, c *rpc.Client, id, file string) (next func() ([]byte, error), stop func(), err error) {
	if file == "" {
		return c.LogbookLines(ctx, &nodepb.ReadLogbookRequest{ServerId: id})
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, nil, fmt.Errorf("logbook: %w", err)
	}
	return logbook.Lines(f), func() { f.Close() }, nil
}

// endOf returns the number of the last entry in a file.
func endOf(file string) (end uint64, err error) {
	next, stop, err := openLogbook(context.Background(), nil, "", file)
	if err != nil {
		return 0, err
	}
	defer stop()
	for {
		line, err := next()
		if errors.Is(err, io.EOF) {
			return end, nil
		}
		if err != nil {
			return 0, fmt.Errorf("logbook %s: %w", file, err)
		}
		if e, err := logbook.Parse(line); err == nil {
			end = max(end, e.Number)
		}
	}
}

func (v *verifiedLogbook) text(w io.Writer) {
	fmt.Fprintf(w, "logbook %s has %d entries; the registry knows it up to entry %d\n", v.Logbook, v.Entries, v.Registered)
	for _, c := range v.Copies {
		if c.Failure != "" {
			fmt.Fprintf(w, "not compared with the copy at %s: %s\n", term.Safe(c.Centre), term.Safe(c.Failure))
		} else {
			fmt.Fprintf(w, "compared with the copy at %s: %d entries\n", term.Safe(c.Centre), c.Entries)
		}
	}
	for _, f := range v.Findings {
		fmt.Fprintln(w, term.Safe(f.What))
	}
}

// wrong is an error unless the logbook was compared with everything there is, and held.
func (v *verifiedLogbook) wrong() error {
	if n := len(v.Findings); n > 0 {
		return term.Falsef("logbook %s is not as it was written: %d findings, the first at entry %d", v.Logbook, n, v.Findings[0].Entry)
	}
	if len(v.Copies) > 0 && !slices.ContainsFunc(v.Copies, func(c comparedCopy) bool { return c.Failure == "" }) {
		return fmt.Errorf("logbook %s was compared with no copy: name a centre that has one with --copy, or try again", v.Logbook)
	}
	return nil
}
