package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

type pauseView struct {
	Centre string `json:"centre"`
	Since  string `json:"since"`
	By     string `json:"by"`
	Reason string `json:"reason,omitempty"`
}

func printPauses(a *cli.App, r *nodepb.PausesReply) error {
	v := struct {
		Paused []pauseView `json:"paused"`
	}{[]pauseView{}}
	for _, p := range r.GetPauses() {
		v.Paused = append(v.Paused, pauseView{p.GetCentre(), term.Instant(p.GetSinceMillis()), p.GetBy(), p.GetReason()})
	}
	return a.Print(v, func(w io.Writer) {
		if len(v.Paused) == 0 {
			fmt.Fprintln(w, "nothing is paused")
		}
		for _, p := range v.Paused {
			fmt.Fprintf(w, "paused\t%s\tsince %s by %s\t%s\n", p.Centre, p.Since, term.Safe(p.By), term.Safe(p.Reason))
		}
	})
}

func backupPauseCommand(a *cli.App) *cobra.Command {
	var reason string
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "pause CENTRE",
		Short: "copy nothing between this centre and another one for now",
		Long: `Stop off-site copying to and from the centre of this code, also after a restart of the node, until "backup resume". What has come
stays. Restores and recoveries go on. "dengbei due" reminds of it.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := c.Transport.Pause(ctx, &nodepb.PauseRequest{Centre: args[0], Reason: reason})
		if err != nil {
			return fmt.Errorf("pause copying with %s: %w", args[0], err)
		}
		return printPauses(a, r)
	})
	cmd.Flags().StringVar(&reason, "reason", "", "`TEXT` for whoever wonders")
	return cmd
}

func backupResumeCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "resume CENTRE",
		Short: "copy again between this centre and another one",
		Long: `End what "backup pause" began. Copies go on where they stopped: at once if this centre holds them, within half a minute if the other
one does.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := c.Transport.Resume(ctx, &nodepb.ResumeRequest{Centre: args[0]})
		if err != nil {
			return fmt.Errorf("resume copying with %s: %w", args[0], err)
		}
		return printPauses(a, r)
	})
}

// lagView is how far a copy is behind what is registered.
type lagView struct {
	Repository string `json:"repository"`
	Centre     string `json:"centre"`
	Sequence   uint64 `json:"sequence"`
	Newest     uint64 `json:"newest"`

	Bytes   uint64  `json:"behind_bytes"`
	Records uint64  `json:"behind_records"`
	More    bool    `json:"behind_more_records,omitempty"` // than were counted
	Hours   float64 `json:"behind_hours"`

	State  string `json:"state,omitempty"` // what the holder says; empty if it does not answer
	Left   uint64 `json:"left_bytes,omitempty"`
	Rate   uint64 `json:"bytes_per_second,omitempty"`
	Ends   string `json:"ends_about,omitempty"`
	Reason string `json:"reason,omitempty"`
}

func lagOf(c *nodepb.OffsiteCopy, now time.Time) lagView {
	p := c.GetProgress()
	v := lagView{
		Repository: c.GetRepository(), Centre: c.GetCentre(), Sequence: c.GetSequence(), Newest: c.GetNewest(),
		Bytes: c.GetBehindBytes(), Records: c.GetBehindRecords(), More: c.GetBehindMore(),
		State: p.GetState(), Left: p.GetLeftBytes(), Rate: p.GetBytesPerSecond(), Reason: p.GetReason(),
	}
	if since := c.GetBehindSinceMillis(); since != 0 {
		v.Hours = max(0, now.Sub(time.UnixMilli(since)).Hours())
	}
	if v.State == "fetching" && v.Rate > 0 {
		v.Ends = term.Instant(now.Add(time.Duration(v.Left/v.Rate) * time.Second).UnixMilli())
	}
	return v
}

// behind says what a copy lacks, empty if nothing.
func (v lagView) behind() string {
	if v.Sequence >= v.Newest {
		return ""
	}
	more := map[bool]string{true: "more than "}[v.More]
	return fmt.Sprintf("%s, %s%d records, %.1f hours", term.ByteCount(v.Bytes), more, v.Records, v.Hours)
}

// progress says how the holder gets on.
func (v lagView) progress() string {
	words := []string{cmp.Or(v.State, "no answer")}
	if v.Ends != "" {
		words = append(words, term.ByteCount(v.Left)+" left", term.ByteCount(v.Rate)+"/s", "until about "+v.Ends)
	}
	if v.Reason != "" {
		words = append(words, term.Safe(v.Reason))
	}
	return strings.Join(words, ", ")
}

func printCopies(w io.Writer, copies []lagView) {
	for _, c := range copies {
		if b := c.behind(); b != "" {
			fmt.Fprintf(w, "%s lacks of %s: %s; %s\n", c.Centre, c.Repository, b, c.progress())
		}
	}
}
