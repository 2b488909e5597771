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
)

type appointmentsView struct {
	Auditor  string            `json:"auditor"`
	StandIn  string            `json:"stand_in"`
	InForce  bool              `json:"in_force"`
	Officers map[string]string `json:"officers,omitempty"` // names by ID
	Unread   []string          `json:"unread,omitempty"`   // IDs of reviews
}

func showAppointments(a *cli.App, r *nodepb.AppointmentsReply) error {
	v := appointmentsView{r.GetAppointed().GetAuditor().GetId(), r.GetAppointed().GetStandIn().GetId(), r.GetInForce(), map[string]string{}, nil}
	for _, o := range r.GetOfficers() {
		v.Officers[o.GetId()] = o.GetName()
	}
	for _, d := range r.GetUnread() {
		v.Unread = append(v.Unread, d.GetReview())
	}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintf(w, "auditor: %s\nstand-in: %s\n", term.Safe(cmp.Or(v.Auditor, "nobody")), term.Safe(cmp.Or(v.StandIn, "nobody")))
		if !v.InForce && v.Auditor+v.StandIn != "" {
			fmt.Fprintln(w, "NOT in force: appoint them again")
		}
		for _, o := range r.GetOfficers() {
			fmt.Fprintf(w, "can be appointed: %s\t%s\t%s\n", term.Safe(o.GetId()), term.Safe(o.GetRole()), term.Safe(o.GetName()))
		}
		for _, d := range r.GetUnread() {
			fmt.Fprintf(w, "%s decided on review %s (%s) at %s\n", d.GetStandIn(), d.GetReview(), d.GetMethod(), term.Instant(d.GetAtMillis()))
		}
	})
}

func accountSuperiorCommand(a *cli.App) *cobra.Command {
	var req nodepb.ShowAppointmentsRequest
	var read string
	cmd := &cobra.Command{Use: "superior", Short: "show the auditor and the stand-in at the superior centre", Args: cobra.NoArgs}
	cmd.Flags().BoolVar(&req.WithOfficers, "officers", false, "also list who can be appointed")
	cmd.Flags().StringVar(&read, "read", "", "confirm that you have read of the stand-in's decision on this `REVIEW`")
	return a.WithClient(cli.AsSecurity, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		if read != "" {
			if _, err := c.Appointments.Acknowledge(ctx, &nodepb.AcknowledgeRequest{Id: read}); err != nil {
				return err
			}
		}
		r, err := c.Appointments.Show(ctx, &req)
		if err != nil {
			return err
		}
		return showAppointments(a, r)
	})
}

func accountAppointCommand(a *cli.App) *cobra.Command {
	var req nodepb.AppointRequest
	cmd := &cobra.Command{
		Use: "appoint", Short: "appoint a small archive's auditor and stand-in at the superior centre", Args: cobra.NoArgs,
		Long: `Both appointments are replaced: one that is left out is withdrawn. A second officer has to approve.`,
	}
	cmd.Flags().StringVar(&req.Auditor, "auditor", "", "`OFFICER` who reads the logbook, as ACCOUNT@CODE")
	cmd.Flags().StringVar(&req.StandIn, "stand-in", "", "`OFFICER` who approves in the place of an absent colleague, as ACCOUNT@CODE")
	return a.WithClient(cli.AsSecurity, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Appointments.Appoint(ctx, &req)
		if err != nil {
			return err
		}
		return showAppointments(a, r)
	})
}
