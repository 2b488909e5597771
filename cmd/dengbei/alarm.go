package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/alarm"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func (a *app) alarmCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "alarm", Short: "what is wrong at this centre, what to do, and who is told (告警)"}
	cmd.AddCommand(
		a.calling(asOperator, &cobra.Command{Use: "list", Short: "list alarms with what to do, the most urgent first"},
			func(ctx context.Context, c *rpc.Client, _ []string) error {
				return a.printAlarms(c.Operation.Alarms(ctx, &nodepb.AlarmsRequest{}))
			}),
		a.calling(asOperator, &cobra.Command{
			Use: "acknowledge ID…", Short: "take incidents off the list; those about security are for the auditor", Args: cobra.MinimumNArgs(1),
		}, func(ctx context.Context, c *rpc.Client, ids []string) (err error) {
			var left *nodepb.AlarmsReply
			for i := 0; i < len(ids) && err == nil; i++ {
				left, err = c.Operation.Acknowledge(ctx, &nodepb.AcknowledgeRequest{Id: ids[i]})
			}
			return a.printAlarms(left, err)
		}),
		a.calling(asOperator, &cobra.Command{Use: "test", Short: "send a test message by every rule of the notifications"}, a.testNotifications),
	)
	return cmd
}

type alarmView struct {
	ID       string     `json:"id"`
	Kind     alarm.Kind `json:"kind"`
	Severity string     `json:"severity"`
	Since    string     `json:"since"`
	Times    uint64     `json:"times,omitempty"` // of an incident
	Text     string     `json:"text"`
	Advice   string     `json:"advice"`
}

func (a *app) printAlarms(r *nodepb.AlarmsReply, err error) error {
	if err != nil {
		return err
	}
	all := []alarmView{}
	for _, x := range r.GetAlarms() {
		kind := alarm.Kind(x.GetKind())
		all = append(all, alarmView{x.GetId(), kind, x.GetSeverity(), term.Instant(x.GetSinceMillis()), x.GetTimes(), x.GetText(), kind.Advice("en")})
	}
	colours := map[alarm.Severity]term.Colour{alarm.Critical: term.Red, alarm.Warning: term.Yellow}
	return a.Print(map[string]any{"alarms": all}, func(w io.Writer) {
		if len(all) == 0 {
			fmt.Fprintln(w, "no alarm")
		}
		for i, x := range all {
			if i == 0 || x.Kind != all[i-1].Kind {
				fmt.Fprintf(w, "%s: %s\n  → %s\n", a.Paint(colours[x.Kind.Severity()], term.Safe(x.Severity)), x.Kind.What("en"), x.Advice)
			}
			how := "lasts"
			if x.Times > 0 {
				how = fmt.Sprintf("%s, %d×", term.Safe(x.ID), x.Times)
			}
			fmt.Fprintf(w, "  %s since %s: %s\n", how, x.Since, term.Safe(x.Text))
		}
	})
}

func (a *app) testNotifications(ctx context.Context, c *rpc.Client, _ []string) error {
	r, err := c.Operation.Notify(ctx, &nodepb.NotifyRequest{})
	if err != nil {
		return err
	}
	var rules []map[string]string
	var failed error
	for _, n := range r.GetNotifications() {
		if rules = append(rules, map[string]string{"rule": n.GetRule(), "failure": n.GetFailure()}); n.GetFailure() != "" {
			failed = term.Falsef("not every rule delivers")
		}
	}
	return cmp.Or(a.Print(map[string]any{"rules": rules}, func(w io.Writer) {
		for _, n := range r.GetNotifications() {
			fmt.Fprintln(w, term.Safe(cmp.Or(n.GetFailure(), "rule "+n.GetRule()+": delivered")))
		}
	}), failed)
}

func (a *app) backupSafetyCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "safety", Short: "last good backup, last proven copy, and the copies of each repository"}
	return a.calling(asOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		s, err := c.Operation.Safety(ctx, &nodepb.SafetyRequest{})
		if err != nil {
			return err
		}
		backedUp, proven, all := term.Instant(s.GetBackedUpAtMillis()), term.Instant(s.GetProvenAtMillis()), []map[string]any{}
		for _, r := range s.GetRepositories() {
			all = append(all, map[string]any{"repository": r.GetRepository(), "bytes": r.GetSizeBytes(), "copies": r.GetCopies(), "wanted": r.GetWanted()})
		}
		return a.Print(map[string]any{"last_good_backup": backedUp, "last_proven_copy": proven, "repositories": all}, func(w io.Writer) {
			fmt.Fprintf(w, "last good backup\t%s\nlast proven copy\t%s\n", cmp.Or(backedUp, "none"), cmp.Or(proven, "none"))
			for _, r := range s.GetRepositories() {
				fmt.Fprintf(w, "%s\t%s, %d of %d copies elsewhere\n", r.GetRepository(), term.ByteCount(r.GetSizeBytes()), r.GetCopies(), r.GetWanted())
			}
		})
	})
}
