package admin

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func nodeLaterDecisionsCommand(a *cli.App) *cobra.Command {
	var entered uint32
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "later-decisions",
		Short: "show since when a recovery may have lost purges, blocks and holds, or confirm that they were entered again",
	}, func(ctx context.Context, c *rpc.Client, _ []string) (err error) {
		var reply *nodepb.LaterDecisionsReply
		if entered == 0 {
			reply, err = c.LaterDecisions.Show(ctx, &nodepb.ShowLaterDecisionsRequest{})
		} else {
			reply, err = c.LaterDecisions.Confirm(ctx, &nodepb.ConfirmLaterDecisionsRequest{Recoveries: entered})
		}
		if err != nil {
			return err
		}

		v := laterDecisionsView{Recovery: reply.GetRecoveries(), Restricted: reply.GetRestricted(), Logged: lostEntryViews(reply.GetLogged())}
		if v.Recovery > 0 {
			v.Since, v.Until = term.Instant(reply.GetSinceMillis()), term.Instant(reply.GetUntilMillis())
		}
		return a.Print(v, v.text)
	})
	cmd.Flags().Uint32Var(&entered, "entered", 0, "confirm for the recovery of this `NUMBER`; a second officer has to approve")
	return cmd
}

type laterDecisionsView struct {
	Recovery   uint32          `json:"recovery"` // 0: nothing is to be confirmed
	Since      string          `json:"since,omitempty"`
	Until      string          `json:"until,omitempty"`
	Restricted bool            `json:"restricted"`
	Logged     []lostEntryView `json:"logged"`
}

func (v laterDecisionsView) text(w io.Writer) {
	if v.Recovery == 0 {
		fmt.Fprintln(w, "no decisions wait to be confirmed")
		return
	}

	fmt.Fprintf(w, "entries from %s to %s may be missing\n", v.Since, v.Until)
	for _, e := range v.Logged {
		fmt.Fprintf(w, "  %s  %s  %s  %s\n", e.At, term.Safe(e.Actor), term.Safe(e.Action), term.Safe(e.Object))
	}
	if v.Restricted {
		fmt.Fprintln(w, "this centre gives out and destroys nothing until two officers confirm")
	}
	fmt.Fprintf(w, "next\tenter the purges, blocks and holds of that time again, by your papers; then `dengbei node later-decisions --entered %d`\n", v.Recovery)
}
