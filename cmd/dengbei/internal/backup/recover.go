package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/record"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func recoverCommand(a *cli.App) *cobra.Command {
	var without []string
	var withoutKeys bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "recover",
		Short: "rebuild this centre after a disaster",
		Long: `Rebuild a centre that was enrolled again on an empty machine and is running: state from the registry, keys from the escrow bundle,
files from the holders. Officers have brought their shares before, each with "escrow present". The
exit status is 0 only if every file equals its certificate and nothing is known to be lost; otherwise the report names what is
missing and it is 1. Running it again is safe and goes on where it stopped.

The node does the work, and goes on after a closed terminal or a restart. Run the command again to follow it and to get its report,
which needs no shares.

Nothing counts as lost while a centre that may have it does not answer: the command waits two minutes for such centres, names them
and ends with 3. The node goes on when they can be reached. For one that will never come back, --without gives up its copies; what is
lost then is looked for again whenever the command runs with shares.

The shares of any split will do, the newest are best: the report names what was made after an older one. If nobody has shares,
because the keys were never split or too many shares are gone, --without-keys gives up every record that this centre had: each
counts as lost, and what is hidden of it only the centres above can read. The centre registers again then. A unit submits such a
record with another title or batch, and gets a new number. Should shares turn up later, have them presented
and run the command again.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			req := &nodepb.RecoverRequest{Without: without, WithoutKeys: withoutKeys}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				p := a.NewProgress("recovering", 0, false)
				r, err := recoverCentre(cmd.Context(), c, req, func(r *nodepb.RecoverReply) {
					p.Phase("recovering "+r.GetPhase(), int64(r.GetDone()), int64(r.GetTotal()))
				})
				p.End()
				if err != nil {
					return err
				}
				v := recoveryOf(r)
				v.Confirm = decisionsToConfirm(cmd.Context(), c)
				if err := a.Print(v, v.text); err != nil {
					return err
				}
				return v.wrong()
			})
		},
	})
	f := cmd.Flags()
	f.StringArrayVar(&without, "without", nil, "`CODE` of a centre whose copies are given up if it does not answer; once per centre")
	f.BoolVar(&withoutKeys, "without-keys", false, "nobody has shares: give up every record that this centre had")
	return cmd
}

// recoverCentre runs the recovery and returns its report.
func recoverCentre(ctx context.Context, c *rpc.Client, req *nodepb.RecoverRequest, seen func(*nodepb.RecoverReply)) (*nodepb.RecoveryReport, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.Backups.Recover(ctx, req)
	if err != nil {
		return nil, fmt.Errorf("recover: %w", err)
	}
	var report *nodepb.RecoveryReport
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("recover: %w", err)
		}
		seen(r)
		if r.GetReport() != nil {
			report = r.GetReport()
		}
	}
	if report == nil {
		return nil, errors.New("recover: the node ended without a report: run it again, it goes on where it stopped")
	}
	return report, nil
}

// decisionsToConfirm returns the reminders of what a recovery may have lost, or a thief may have decided.
func decisionsToConfirm(ctx context.Context, c *rpc.Client) (texts []string) {
	due, _ := c.Network.Due(ctx, &nodepb.DueRequest{}) // the report matters more, and the inbox has them too
	for _, item := range due.GetItems() {
		if item.GetKind() == "break_in" || item.GetKind() == "later_decisions" {
			texts = append(texts, item.GetText())
		}
	}
	return texts
}

// RecoveryView is the output of recover.
type RecoveryView struct {
	OK              bool                `json:"ok"`
	Records         uint64              `json:"records"`
	Files           uint64              `json:"files"`
	Bytes           uint64              `json:"bytes"`
	RepositoryFiles uint64              `json:"repository_files"`
	RepositoryBytes uint64              `json:"repository_bytes"`
	Mismatches      []string            `json:"mismatches"`
	Seconds         float64             `json:"seconds"`
	Sources         []sourceView        `json:"sources"`
	Damaged         []record.HealedView `json:"damaged"`
	Lost            []string            `json:"lost"`
	Split           uint64              `json:"escrow_split"`      // to which the shares belong; 0 = none
	Splits          uint64              `json:"escrow_splits"`     // how many there are
	Achieved        *achievedView       `json:"achieved"`          // null if the centre was never missed
	Gone            []string            `json:"gone,omitempty"`    // what only the lost node had
	Confirm         []string            `json:"confirm,omitempty"` // decisions that officers have to confirm
}

// achievedView is what a recovery has achieved, in the terms of GB/T 20988.
type achievedView struct {
	MissedAt time.Time `json:"missed_at"`
	RTO      float64   `json:"rto_seconds"`
	RPO      float64   `json:"rpo_seconds"`
}

func (v *achievedView) text(w io.Writer) {
	if v == nil {
		fmt.Fprintln(w, "RTO, RPO\tnot measured: this centre was never enrolled again")
		return
	}
	length := func(seconds float64) time.Duration { return time.Duration(math.Ceil(seconds)) * time.Second }
	fmt.Fprintf(w, "RTO\t%s since the network missed this centre, at %s\n", length(v.RTO), v.MissedAt.Format(time.RFC3339))
	if v.RPO == 0 {
		fmt.Fprintln(w, "RPO\t0s for what the registry has; if that came from an offline set or an export, all later work is missing")
	} else {
		fmt.Fprintf(w, "RPO\t%s: so long before that the oldest lost record was registered\n", length(v.RPO))
	}
	fmt.Fprintln(w, "not known\twhat had a receipt and no number yet lay on the lost disk alone: ask the units to hand that in again")
	fmt.Fprintln(w, "next\t`dengbei node recovered` lists the known receipts, and the settings and officers to confirm")
}

type sourceView struct {
	ServerID string `json:"server_id"`
	Files    uint64 `json:"files"`
	Bytes    uint64 `json:"bytes"`
}

func recoveryOf(r *nodepb.RecoveryReport) RecoveryView {
	v := RecoveryView{
		Records: r.GetRecords(), Files: r.GetFiles(), Bytes: r.GetSizeBytes(), RepositoryFiles: r.GetRepositoryFiles(), RepositoryBytes: r.GetRepositoryBytes(),
		Mismatches: term.OrEmpty(r.GetMismatches()), Seconds: r.GetSeconds(), Sources: []sourceView{}, Damaged: record.HealedOf(r.GetDamaged()), Lost: term.OrEmpty(r.GetLost()),
		Split: r.GetSplit(), Splits: r.GetSplits(), Gone: r.GetGone(),
	}
	for _, s := range r.GetSources() {
		v.Sources = append(v.Sources, sourceView{s.GetServerId(), s.GetFiles(), s.GetSizeBytes()})
	}
	if at := r.GetMissedAtMillis(); at != 0 {
		v.Achieved = &achievedView{time.UnixMilli(at).In(term.ArchiveTime), r.GetRtoSeconds(), r.GetRpoSeconds()}
	}
	v.OK = v.wrong() == nil
	return v
}

func (v RecoveryView) text(w io.Writer) {
	fmt.Fprintf(w, "recovered\t%d records, %d files, %s, in %.1f s\n", v.Records, v.Files, term.ByteCount(v.Bytes), v.Seconds)
	switch {
	case v.Split == 0:
		fmt.Fprintln(w, "keys\tnone")
	case v.Split < v.Splits:
		fmt.Fprintf(w, "keys\tof escrow split %d; there are %d, and the shares of a later one may open more\n", v.Split, v.Splits)
	}
	for _, s := range v.Sources {
		fmt.Fprintf(w, "from %s\t%d repository files, %s\n", s.ServerID, s.Files, term.ByteCount(s.Bytes))
	}
	for _, d := range v.Damaged {
		fmt.Fprintf(w, "damaged at %s\t%s (another copy was used)\n", d.Source, term.Safe(d.File))
	}
	for _, m := range v.Mismatches {
		fmt.Fprintf(w, "NOT EQUAL\t%s\n", term.Safe(m))
	}
	for _, l := range v.Lost {
		fmt.Fprintf(w, "LOST\t%s\n", term.Safe(l))
	}
	if len(v.Mismatches) == 0 {
		fmt.Fprintln(w, "every file compared equals its certificate")
	}
	if len(v.Lost) == 0 {
		fmt.Fprintln(w, "nothing is known to be lost")
	}
	for _, gone := range v.Gone {
		fmt.Fprintf(w, "gone\t%s\n", term.Safe(message.Code("gone."+gone).Label("en")))
	}
	v.Achieved.text(w)
	for _, text := range v.Confirm {
		fmt.Fprintf(w, "next\t%s\n", term.Safe(text))
	}
	fmt.Fprintln(w, "next\tsplit the keys with `dengbei escrow split`, if that was not done since this centre was enrolled again: it has new ones")
}

func (v RecoveryView) wrong() error {
	switch {
	case len(v.Mismatches) > 0:
		return term.Falsef("%d files do not equal their certificates: %s", len(v.Mismatches), term.Safe(strings.Join(cli.FirstOf(v.Mismatches, 3), ", ")))
	case len(v.Lost) > 0:
		return term.Falsef("%d losses: %s", len(v.Lost), term.Safe(strings.Join(cli.FirstOf(v.Lost, 3), ", ")))
	}
	return nil
}
