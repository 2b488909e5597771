package admin

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
)

func accountStaffingCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "staffing [small|separate]", Short: "show the centre's staffing, or change it with another officer"}
	cmd.Args = cobra.MaximumNArgs(1)
	return a.WithClient(cli.AsSecurity, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		if len(args) == 0 {
			r, err := c.Staffing.Show(ctx, &nodepb.ShowStaffingRequest{})
			return showStaffing(a, r, err)
		}
		r, err := c.Staffing.Change(ctx, &nodepb.ChangeStaffingRequest{Staffing: args[0]})
		return showStaffing(a, r, err)
	})
}

func accountRolesCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "roles ACCOUNT ROLE...", Short: "in a small archive, change a person's roles with another officer"}
	cmd.Args = cobra.MinimumNArgs(2)
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := c.Staffing.SetRoles(ctx, &nodepb.SetRolesRequest{Person: args[0], Roles: args[1:]})
		return showStaffing(a, r, err)
	})
}

func showStaffing(a *cli.App, r *nodepb.StaffingReply, failed error) error {
	if failed != nil {
		return failed
	}
	v := struct {
		Staffing string                `json:"staffing"`
		Lacking  []*nodepb.LackingRole `json:"lacking,omitempty"`
		Several  []string              `json:"several_roles,omitempty"`
		Unfilled []string              `json:"unfilled_roles,omitempty"`
	}{r.GetStaffing(), r.GetLacking(), r.GetSeveralRoles(), r.GetUnfilledRoles()}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintf(w, "staffing\t%s\n", v.Staffing)
		for _, l := range v.Lacking {
			if l.GetAccount() == "" {
				fmt.Fprintln(w, "lacking\ta second person")
			} else {
				fmt.Fprintf(w, "lacking\t%s as %s\n", l.GetAccount(), l.GetRole())
			}
		}
		if len(v.Several)+len(v.Unfilled) > 0 {
			fmt.Fprintf(w, "several roles\t%s\nheld by nobody alone\t%s\n", strings.Join(v.Several, ", "), strings.Join(v.Unfilled, ", "))
		}
	})
}

func accountInviteCommand(a *cli.App) *cobra.Command {
	var req nodepb.InviteColleagueRequest
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "invite ACCOUNT --name NAME --role ROLE", Short: "in a small archive, get a new colleague's link; the approver gets the code",
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		req.Account = args[0]
		r, err := c.Staffing.Invite(ctx, &req)
		return showEnrolmentLink(a, r, err)
	})
	f := cmd.Flags()
	f.StringVar(&req.FullName, "name", "", "the person's full `NAME` (required)")
	f.StringSliceVar(&req.Roles, "role", nil, "`ROLE`; may be repeated (required)")
	f.BoolVar(&req.OtherPerson, "other-person", false, "it is another person, although a colleague has a similar name")
	return cmd
}

func accountLostCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "lost ACCOUNT password|phone|both", Short: "in a small archive, get a link for a colleague who has lost a factor",
		Long: "She confirms it with the other factor. If she has lost both, a third officer or the stand-in approves and gets a code.",
		Args: cobra.ExactArgs(2),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		if args[1] == string(account.Both) {
			r, err := c.Staffing.Invite(ctx, &nodepb.InviteColleagueRequest{Account: args[0], Again: true})
			return showEnrolmentLink(a, r, err)
		}
		r, err := c.Staffing.Reset(ctx, &nodepb.ResetFactorRequest{Account: args[0], Lost: args[1]})
		return showEnrolmentLink(a, r, err)
	})
}

func showEnrolmentLink(a *cli.App, r *nodepb.EnrolmentLink, failed error) error {
	if failed != nil {
		return failed
	}
	v := struct {
		Link  string `json:"link"`
		Until string `json:"until"`
	}{r.GetLink(), term.Instant(r.GetUntilMillis())}
	return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "link\t%s\nuntil\t%s\n", term.Safe(v.Link), v.Until) })
}
