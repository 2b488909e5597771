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
	var entered, checked uint32
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "later-decisions",
		Short: "show the decisions that a recovery may have lost or a thief may have made, or confirm that they were put right",
	}, func(ctx context.Context, c *rpc.Client, _ []string) (err error) {
		var reply *nodepb.LaterDecisionsReply
		if entered == 0 && checked == 0 {
			reply, err = c.LaterDecisions.Show(ctx, &nodepb.ShowLaterDecisionsRequest{})
		} else {
			reply, err = c.LaterDecisions.Confirm(ctx, &nodepb.ConfirmLaterDecisionsRequest{Recoveries: entered, BreakIns: checked})
		}
		if err != nil {
			return err
		}

		v := laterDecisionsView{Recovery: reply.GetRecoveries(), Restricted: reply.GetRestricted(), Logged: lostEntryViews(reply.GetLogged())}
		if v.Recovery > 0 {
			v.Since, v.Until = term.Instant(reply.GetSinceMillis()), term.Instant(reply.GetUntilMillis())
		}
		if v.BreakIn, err = breakInOf(ctx, c, reply.GetBreakIn()); err != nil {
			return err
		}
		return a.Print(v, v.text)
	})
	cmd.Flags().Uint32Var(&entered, "entered", 0, "confirm for the recovery of this `NUMBER`; a second officer has to approve")
	cmd.Flags().Uint32Var(&checked, "checked", 0, "confirm for the break-in of this `NUMBER`; a second officer has to approve")
	return cmd
}

type laterDecisionsView struct {
	Recovery   uint32          `json:"recovery"` // 0: nothing is to be confirmed
	Since      string          `json:"since,omitempty"`
	Until      string          `json:"until,omitempty"`
	Restricted bool            `json:"restricted"`
	Logged     []lostEntryView `json:"logged"`
	BreakIn    *breakInView    `json:"break_in,omitempty"`
}

type breakInView struct {
	Number    uint32                `json:"number"`
	Since     string                `json:"since"`
	Until     string                `json:"until"`
	Decisions []breakInDecisionView `json:"decisions"`
}

type breakInDecisionView struct {
	At         string `json:"at"`
	Kind       string `json:"kind"`
	Subject    string `json:"subject"` // the ID of an access request or a unit, else a record's number
	By         string `json:"by,omitempty"`
	Note       string `json:"note,omitempty"`
	Unreadable bool   `json:"unreadable,omitempty"`
}

// breakInOf fetches the pages after the first. It returns nil if no break-in waits.
func breakInOf(ctx context.Context, c *rpc.Client, page *nodepb.BreakInDecisions) (*breakInView, error) {
	if page == nil {
		return nil, nil
	}

	v := &breakInView{page.GetNumber(), term.Instant(page.GetSinceMillis()), term.Instant(page.GetUntilMillis()), []breakInDecisionView{}}
	for len(page.GetDecisions()) > 0 {
		for _, d := range page.GetDecisions() {
			v.Decisions = append(v.Decisions,
				breakInDecisionView{term.Instant(d.GetAtMillis()), d.GetKind(), d.GetSubject(), d.GetBy(), d.GetNote(), d.GetUnreadable()})
		}
		if len(v.Decisions) >= int(page.GetTotal()) {
			break
		}

		reply, err := c.LaterDecisions.Show(ctx, &nodepb.ShowLaterDecisionsRequest{Skip: uint32(len(v.Decisions))})
		if err != nil {
			return nil, err
		}
		page = reply.GetBreakIn()
	}
	return v, nil
}

func (v breakInView) text(w io.Writer) {
	fmt.Fprintf(w, "from %s to %s the server was in other hands; decisions of that time: %d\n", v.Since, v.Until, len(v.Decisions))
	for _, d := range v.Decisions {
		if d.Unreadable {
			d.Note = "cannot be read: the thief has replaced the key, or the record is blocked"
		}
		fmt.Fprintf(w, "  %s  %s  %s  %s  %s\n", d.At, d.Kind, d.Subject, term.Safe(d.By), term.Safe(d.Note))
	}
	fmt.Fprintln(w, "this centre gives out and destroys nothing until two officers confirm; then those that you have not undone are in force")
	fmt.Fprintln(w, "only the corrections of that time were undone by the revert: make your own again")
	fmt.Fprintln(w, "not listed: units' credentials, backup agreements, rules of protection, names of fonds and answers to verifications")
	fmt.Fprintf(w, "next\tundo those that are not yours, by your papers; then `dengbei node later-decisions --checked %d`\n", v.Number)
}

func (v laterDecisionsView) text(w io.Writer) {
	if v.BreakIn != nil {
		v.BreakIn.text(w)
	} else if v.Recovery == 0 {
		fmt.Fprintln(w, "no decisions wait to be confirmed")
	}
	if v.Recovery == 0 {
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
