package admin

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

func alarmCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "alarm", Short: "what is wrong at this centre, what to do, and who is told (告警)"}
	cmd.AddCommand(alarmListCommand(a), alarmAcknowledgeCommand(a),
		a.WithClient(cli.AsOperator, &cobra.Command{Use: "test", Short: "send a test message by every rule of the notifications"},
			func(ctx context.Context, c *rpc.Client, _ []string) error { return testNotifications(ctx, a, c) }),
	)
	return cmd
}

func alarmListCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "list alarms with what to do, the most urgent first"}
	lower := cli.LowerFlag(cmd)
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		if *lower != "" {
			reply, err := c.Duties.Alarms(ctx, &nodepb.DutyRequest{Centre: *lower})
			return printAlarms(a, reply, err)
		}
		reply, err := c.Operation.Alarms(ctx, &nodepb.AlarmsRequest{})
		return printAlarms(a, reply, err)
	})
}

func alarmAcknowledgeCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "acknowledge ID…", Short: "take incidents off the list; those about security are for the auditor", Args: cobra.MinimumNArgs(1),
	}
	lower := cli.LowerFlag(cmd)
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, ids []string) (err error) {
		var left *nodepb.AlarmsReply
		for i := 0; i < len(ids) && err == nil; i++ {
			if *lower != "" {
				left, err = c.Duties.Acknowledge(ctx, &nodepb.DutyRequest{Centre: *lower, Id: ids[i]})
			} else {
				left, err = c.Operation.Acknowledge(ctx, &nodepb.AcknowledgeRequest{Id: ids[i]})
			}
		}
		return printAlarms(a, left, err)
	})
}

type alarmView struct {
	ID       string     `json:"id"`
	Kind     alarm.Kind `json:"kind"`
	Severity string     `json:"severity"`
	Since    string     `json:"since"`
	Times    uint64     `json:"times,omitempty"` // of an incident
	Text     string     `json:"text"`
	Advice   string     `json:"advice"`

	AcknowledgedBy string `json:"acknowledged_by,omitempty"` // while a second officer has to
}

func printAlarms(a *cli.App, r *nodepb.AlarmsReply, err error) error {
	if err != nil {
		return err
	}
	all := []alarmView{}
	for _, x := range r.GetAlarms() {
		kind := alarm.Kind(x.GetKind())
		all = append(all, alarmView{x.GetId(), kind, x.GetSeverity(), term.Instant(x.GetSinceMillis()), x.GetTimes(), x.GetText(), kind.Advice("en"),
			x.GetAcknowledgedBy()})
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
			if x.AcknowledgedBy != "" {
				fmt.Fprintf(w, "    acknowledged by %s: a second officer has to, too\n", term.Safe(x.AcknowledgedBy))
			}
		}
	})
}

func testNotifications(ctx context.Context, a *cli.App, c *rpc.Client) error {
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
