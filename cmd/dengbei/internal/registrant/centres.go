package registrant

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

type centresView struct {
	Centres []lowerCentreView `json:"centres"`
}

type lowerCentreView struct {
	Code               string      `json:"code"`
	Name               string      `json:"name"`
	UnitsInScope       uint64      `json:"units_in_scope"`
	UnitsRegistered    uint64      `json:"units_registered"`
	Repositories       uint32      `json:"repositories"`
	BelowClass         uint32      `json:"below_class"`
	Copies             uint32      `json:"copies"`
	CopiesWanted       uint32      `json:"copies_wanted"`
	DrillAt            string      `json:"drill_at,omitempty"`
	DrillResult        string      `json:"drill_result,omitempty"`
	Alarms             *alarmsView `json:"alarms"` // null: the centre did not answer
	OverdueNotices     uint32      `json:"overdue_notices"`
	OverdueUnitNotices uint32      `json:"overdue_unit_notices"`
	Staffing           string      `json:"staffing,omitempty"`
	Recoverable        string      `json:"recoverable"`
}

type alarmsView struct {
	Open     uint32 `json:"open"`
	Critical uint32 `json:"critical"`
}

func centresCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use: "centres", Short: "show coverage, copies, last drill, alarms and overdue notices of the centres below this one", Args: cobra.NoArgs,
		Long: `Copies are those of the repository that lacks the most, with the centre's own, against what its class requires. Each centre reports
its own alarms and staffing; the other figures come from the registry. To check a centre: dengbei supervision add plan CODE.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		reply, err := c.Centres.List(ctx, &nodepb.ListCentresRequest{})
		if err != nil {
			return err
		}
		v := centresView{Centres: []lowerCentreView{}}
		for _, x := range reply.GetCentres() {
			row := lowerCentreView{
				Code: x.GetCode(), Name: x.GetName(), UnitsInScope: x.GetUnitsInScope(), UnitsRegistered: x.GetUnitsRegistered(),
				Repositories: x.GetRepositories(), BelowClass: x.GetBelowClass(), Copies: x.GetCopies(), CopiesWanted: x.GetCopiesWanted(),
				DrillAt: term.Instant(x.GetDrillAtMillis()), DrillResult: x.GetDrillResult(),
				OverdueNotices: x.GetOverdueNotices(), OverdueUnitNotices: x.GetOverdueUnitNotices(), Staffing: x.GetStaffing(),
				Recoverable: cmp.Or(x.GetAlarms().GetRecoverability().GetState(), "unknown"),
			}
			if alarms := x.GetAlarms(); alarms != nil {
				row.Alarms = &alarmsView{alarms.GetOpen(), alarms.GetCritical()}
			}
			v.Centres = append(v.Centres, row)
		}
		return a.Print(v, v.print)
	})
}

func (v centresView) print(w io.Writer) {
	if len(v.Centres) == 0 {
		fmt.Fprintln(w, "no member of the network is below this centre")
		return
	}
	fmt.Fprintln(w, "CENTRE\tUNITS\tCOPIES\tBELOW CLASS\tLAST DRILL\tALARMS\tOVERDUE\tOVERDUE BY ITS UNITS\tSTAFFING\tRECOVERABLE\tNAME")
	for _, c := range v.Centres {
		alarms := "unknown"
		if c.Alarms != nil {
			alarms = fmt.Sprintf("%d (%d critical)", c.Alarms.Open, c.Alarms.Critical)
		}
		fmt.Fprintf(w, "%s\t%d/%d\t%d/%d\t%d/%d\t%s\t%s\t%d\t%d\t%s\t%s\t%s\n", c.Code, c.UnitsRegistered, c.UnitsInScope, c.Copies, c.CopiesWanted,
			c.BelowClass, c.Repositories, cmp.Or(strings.TrimSpace(c.DrillAt+" "+c.DrillResult), "never"), alarms, c.OverdueNotices,
			c.OverdueUnitNotices, cmp.Or(c.Staffing, "unknown"), c.Recoverable, term.Safe(c.Name))
	}
}
