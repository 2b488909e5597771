package record

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/coverage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

type tallyView struct {
	Code    string `json:"code"`
	Name    string `json:"name"`
	Year    uint32 `json:"year"`
	Class   string `json:"class"`
	Records uint64 `json:"records"`
	Files   total  `json:"files"`
	Bytes   total  `json:"bytes"`
	Ended   uint64 `json:"ended"` // cancelled or superseded
}

func recordStatisticsCommand(a *cli.App) *cobra.Command {
	var q nodepb.StatisticsRequest
	var level, file string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "statistics",
		Short: "count what was registered, by region, year and class, and compare it with targets",
		Long: `Count what was registered, by region, year and class. ENDED are those of them that were cancelled or superseded since.
Files and bytes stand only where you and the node's centre may know them of every record that is counted: of your own centre's
records and of those below it.

With targets also how many of the units in scope had a record registered by the day of each. They stand in the file that coverage_targets
names in the centre's configuration, or in that of --targets. Without units, those in the register of units are in scope, with a credential
or without. The file is YAML:

` + coverage.Example,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if q.Level, err = cli.ReadLevel(level); err != nil {
				return err
			}
			var targets []*nodepb.Target
			if q.Targets = file == ""; !q.Targets {
				if targets, err = coverage.Read(file); errors.Is(err, coverage.ErrInvalid) {
					return term.Usagef("%v", err)
				} else if err != nil {
					return err
				}
			}
			for _, t := range targets {
				q.Coverage = append(q.Coverage, &nodepb.CoverageQuestion{Area: t.GetArea(), UntilMillis: t.GetUntilMillis()})
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				r, err := c.Records.Statistics(cmd.Context(), &q)
				if err != nil {
					return fmt.Errorf("statistics: %w", err)
				}
				if len(r.GetCoverage()) != len(targets) {
					return fmt.Errorf("statistics: %d answers about %d targets", len(r.GetCoverage()), len(targets))
				}
				v := statisticsView{Watermark: r.GetWatermark(), Tallies: []tallyView{}, Coverage: []coverage.Standing{}}
				for _, t := range r.GetTallies() {
					v.Tallies = append(v.Tallies, tallyView{t.GetCode(), t.GetName(), t.GetYear(), t.GetClass(), t.GetRecords(),
						total{t.GetFiles(), t.GetUndisclosed()}, total{t.GetSizeBytes(), t.GetUndisclosed()}, t.GetEnded()})
				}
				for i, t := range targets {
					t.Coverage = r.GetCoverage()[i]
				}
				for _, t := range append(targets, r.GetTargets()...) {
					v.Coverage = append(v.Coverage, coverage.Of(t, time.Now()))
				}
				if r.GetTargetsProblem() != "" {
					err = fmt.Errorf("the centre's coverage_targets: %s", term.Safe(r.GetTargetsProblem()))
				}
				return errors.Join(err, a.Print(v, v.text))
			})
		},
	})
	f := cmd.Flags()
	f.StringVar(&q.Area, "area", "", "only the division with this `CODE` and all below it")
	f.StringVar(&q.Per, "per", "", "`LEVEL` that a row is about: province, city or county (default)")
	f.StringVar(&file, "targets", "", "`FILE` with the coverage to reach (default: that of the centre)")
	cli.AddLevelFlag(cmd, &level)
	return cmd
}

type statisticsView struct {
	Watermark uint64              `json:"watermark"` // of the log, up to which this is true
	Tallies   []tallyView         `json:"tallies"`
	Coverage  []coverage.Standing `json:"coverage"`
}

func (v statisticsView) text(w io.Writer) {
	fmt.Fprintln(w, "REGION\tNAME\tYEAR\tCLASS\tRECORDS\tENDED\tFILES\tBYTES")
	for _, t := range v.Tallies {
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%d\t%d\t%s\t%s\n", t.Code, t.Name, t.Year, term.Safe(t.Class), t.Records, t.Ended, t.Files, t.Bytes)
	}
	if len(v.Coverage) == 0 {
		return
	}
	fmt.Fprintln(w, "TARGET\tAREA\tBY\tUNITS\tIN SCOPE\tREACHED\tWANTED")
	for _, c := range v.Coverage {
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%.1f %% %s\t%.1f %%\n", term.Safe(c.Name), c.Area, c.By, c.Units, c.InScope, c.Percent, c.State, c.Target)
	}
}
