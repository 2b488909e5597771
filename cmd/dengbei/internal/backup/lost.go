package backup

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

func backupLostCommand(a *cli.App) *cobra.Command {
	giveUp := &nodepb.GiveUpRequest{}
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "lost",
		Short: "list the records that no centre has, or stop waiting for them or for a silent holder",
	}, func(ctx context.Context, c *rpc.Client, _ []string) (err error) {
		var reply *nodepb.ListLossesReply
		if len(giveUp.GetHolders())+len(giveUp.GetNumbers()) == 0 {
			reply, err = c.Losses.List(ctx, &nodepb.ListLossesRequest{})
		} else {
			reply, err = c.Losses.GiveUp(ctx, giveUp)
		}
		if err != nil {
			return err
		}

		v := lossesView{Records: []lostRecordView{}, Silent: term.OrEmpty(reply.GetSilentHolders())}
		for _, x := range reply.GetRecords() {
			v.Records = append(v.Records, lostRecordView{
				Number: x.GetNumber(), Unit: x.GetUnit(), Lost: term.Instant(x.GetLostAtMillis()), GivenUp: term.Instant(x.GetGivenUpAtMillis()),
			})
		}
		return a.Print(v, v.text)
	})

	flags := cmd.Flags()
	flags.StringSliceVar(&giveUp.Holders, "give-up-holder", nil, "register the loss without the silent centre of this `CODE`; a second officer has to approve")
	flags.StringSliceVar(&giveUp.Numbers, "give-up", nil, "take the lost record of this `NUMBER` out of the inbox; a second officer has to approve")
	flags.StringVar(&giveUp.Reason, "reason", "", "why, as a `TEXT` for the second officer and the audit log")
	return cmd
}

type lossesView struct {
	Records []lostRecordView `json:"records"`
	Silent  []string         `json:"silent_holders"`
}

type lostRecordView struct {
	Number  string `json:"number"`
	Unit    string `json:"unit"`
	Lost    string `json:"lost_at,omitempty"` // empty until the loss is registered
	GivenUp string `json:"given_up_at,omitempty"`
}

func (v lossesView) text(w io.Writer) {
	if len(v.Records) == 0 {
		fmt.Fprintln(w, "no record is known to be lost")
	}
	for _, x := range v.Records {
		state := "missing here; the loss is not registered yet"
		if x.GivenUp != "" {
			state = "given up on " + x.GivenUp
		} else if x.Lost != "" {
			state = "lost since " + x.Lost
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", x.Number, term.Safe(x.Unit), state)
	}

	for _, code := range v.Silent {
		fmt.Fprintf(w, "centre %s may have what is missing, and does not answer: call it, or give it up with --give-up-holder\n", code)
	}
}
