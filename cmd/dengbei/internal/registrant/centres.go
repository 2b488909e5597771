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
	"dengbei/registry/papers/page"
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
	Recoverable        string      `json:"recoverable"` // unknown while the centre does not answer

	Condition       string          `json:"condition"`
	UnansweredSince string          `json:"unanswered_since,omitempty"`
	UnitsCutOff     uint32          `json:"units_cut_off"`
	LastAnswer      *lastAnswerView `json:"last_answer"` // null: it has never answered
}

type alarmsView struct {
	Open     uint32 `json:"open"`
	Critical uint32 `json:"critical"`
}

type lastAnswerView struct {
	At          string     `json:"at"`
	Release     string     `json:"release"`
	Recoverable string     `json:"recoverable"`
	Reasons     []string   `json:"reasons"`
	Alarms      alarmsView `json:"alarms"`
	AlarmKinds  []string   `json:"alarm_kinds"`
}

func centresCommand(a *cli.App) *cobra.Command {
	var period historyOptions
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use: "centres", Short: "show how the centres below this one are, or write their history for a period", Args: cobra.NoArgs,
		Long: `The node asks each centre every minute for its release, its alarms and whether it could be recovered. Of a centre that does not answer,
these are as of its last contact. The other figures come from the registry. Copies are those of the repository that lacks the most, with
the centre's own, against what its class requires. To check a centre: dengbei supervision add plan CODE.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		if period.out != "" || period.from != "" || period.to != "" {
			return period.write(ctx, a, c)
		}

		reply, err := c.Centres.List(ctx, &nodepb.ListCentresRequest{})
		if err != nil {
			return err
		}
		v := centresView{Centres: []lowerCentreView{}}
		for _, x := range reply.GetCentres() {
			v.Centres = append(v.Centres, lowerCentreViewOf(x))
		}
		return a.Print(v, v.print)
	})

	f := cmd.Flags()
	f.StringVarP(&period.out, "output", "o", "", "write the history to `FILE`, whose name ends with .xlsx or .csv")
	f.StringVar(&period.from, "from", "", "first `DAY` of the period, as 2026-01-01 (default: a year before its end)")
	f.StringVar(&period.to, "to", "", "last `DAY` of the period (default: now)")
	f.StringVar(&period.lang, "lang", page.Languages()[0], "`LANGUAGE` of the file: "+strings.Join(page.Languages(), " or "))
	return cmd
}

func lowerCentreViewOf(x *nodepb.LowerCentre) lowerCentreView {
	row := lowerCentreView{
		Code: x.GetCode(), Name: x.GetName(), UnitsInScope: x.GetUnitsInScope(), UnitsRegistered: x.GetUnitsRegistered(),
		Repositories: x.GetRepositories(), BelowClass: x.GetBelowClass(), Copies: x.GetCopies(), CopiesWanted: x.GetCopiesWanted(),
		DrillAt: term.Instant(x.GetDrillAtMillis()), DrillResult: x.GetDrillResult(),
		OverdueNotices: x.GetOverdueNotices(), OverdueUnitNotices: x.GetOverdueUnitNotices(), Staffing: x.GetStaffing(),
		Recoverable: cmp.Or(x.GetAlarms().GetRecoverability().GetState(), "unknown"),
		Condition:   x.GetCondition(), UnansweredSince: term.Instant(x.GetUnansweredSinceMillis()), UnitsCutOff: x.GetUnitsCutOff(),
	}
	if alarms := x.GetAlarms(); alarms != nil {
		row.Alarms = &alarmsView{alarms.GetOpen(), alarms.GetCritical()}
	}

	if last := x.GetLastAnswer(); last != nil {
		row.LastAnswer = &lastAnswerView{
			At: term.Instant(x.GetLastContactMillis()), Release: last.GetRelease(), Recoverable: last.GetRecoverability().GetState(),
			Reasons: []string{}, Alarms: alarmsView{last.GetOpen(), last.GetCritical()}, AlarmKinds: term.OrEmpty(last.GetKinds()),
		}
		for _, problem := range last.GetRecoverability().GetProblems() {
			row.LastAnswer.Reasons = append(row.LastAnswer.Reasons, problem.GetText())
		}
	}
	return row
}

func (v centresView) print(w io.Writer) {
	if len(v.Centres) == 0 {
		fmt.Fprintln(w, "no member of the network is below this centre")
		return
	}

	fmt.Fprintln(w, "CENTRE\tUNITS\tCOPIES\tBELOW CLASS\tLAST DRILL\tALARMS\tOVERDUE\tOVERDUE BY ITS UNITS\tSTAFFING\tRECOVERABLE\t"+
		"CONDITION\tLAST CONTACT\tRELEASE\tNAME")
	for _, c := range v.Centres {
		alarms, recoverable, contact, release := "unknown", "unknown", "never", ""
		if last := c.LastAnswer; last != nil {
			alarms = fmt.Sprintf("%d (%d critical)", last.Alarms.Open, last.Alarms.Critical)
			recoverable, contact, release = last.Recoverable, last.At, last.Release
		}
		if c.LastAnswer != nil && c.Alarms == nil {
			alarms, recoverable = "was "+alarms, "was "+recoverable
		}

		fmt.Fprintf(w, "%s\t%d/%d\t%d/%d\t%d/%d\t%s\t%s\t%d\t%d\t%s\t%s\t%s\t%s\t%s\t%s\n", c.Code, c.UnitsRegistered, c.UnitsInScope, c.Copies,
			c.CopiesWanted, c.BelowClass, c.Repositories, cmp.Or(strings.TrimSpace(c.DrillAt+" "+c.DrillResult), "never"), alarms, c.OverdueNotices,
			c.OverdueUnitNotices, cmp.Or(c.Staffing, "unknown"), recoverable, c.Condition, contact, cmp.Or(release, "unknown"), term.Safe(c.Name))
	}

	for _, c := range v.Centres {
		if details := c.details(); len(details) > 0 {
			fmt.Fprintf(w, "\n%s %s:\n  %s\n", term.Safe(c.Name), c.Code, strings.Join(details, "\n  "))
		}
	}
}

// details returns what does not fit into a centre's line of the table.
func (c lowerCentreView) details() (lines []string) {
	if c.UnansweredSince != "" {
		lines = append(lines, fmt.Sprintf("no answer since %s; units cut off: %d", c.UnansweredSince, c.UnitsCutOff))
	}
	if c.LastAnswer == nil {
		return lines
	}

	if kinds := c.LastAnswer.AlarmKinds; len(kinds) > 0 {
		lines = append(lines, "alarms: "+term.Safe(strings.Join(kinds, ", ")))
	}
	for _, reason := range c.LastAnswer.Reasons {
		lines = append(lines, term.Safe(reason))
	}
	return lines
}
