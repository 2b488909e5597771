package record

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/help"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
)

// seriesDay is the flags that select a series as it was on a day.
type seriesDay struct {
	series, day string
	end         time.Time // set by check
}

func (d *seriesDay) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&d.series, "series", "", "with --on: the series with this `NAME`; an officer gives its --unit")
	cmd.Flags().StringVar(&d.day, "on", "", "the series as it was at the end of this `DAY`")
}

func (d *seriesDay) isGiven() bool { return d.series != "" || d.day != "" }

// check refuses what these flags and the other selection cannot mean together.
func (d *seriesDay) check(s *nodepb.Selection) error {
	if !d.isGiven() {
		if err := use.CheckSelection(s); err != nil {
			return term.Usagef("%v", err)
		}
		return nil
	}

	others := &nodepb.Selection{Numbers: s.GetNumbers(), Items: s.GetItems(), Files: s.GetFiles(), Fonds: s.GetFonds(), Case: s.GetCase(), All: s.GetAll()}
	if d.series == "" || d.day == "" || !use.Empty(others) {
		return term.Usage(message.New("usage.series_day"))
	}
	start, err := cli.DayMillis("--on", d.day)
	d.end = time.UnixMilli(start).Add(24 * time.Hour)
	return err
}

// fill selects up to so many versions, the day's own first.
func (d *seriesDay) fill(ctx context.Context, a *cli.App, c *rpc.Client, s *nodepb.Selection, versions int) error {
	if !d.isGiven() {
		return nil
	}
	around, err := use.SeriesOn(ctx, c.Series, s.GetUnit(), d.series, d.end)
	if err != nil {
		return err
	}

	s.Numbers = use.NumbersOf(around[:min(len(around), versions)])
	if around[0].GetSuspect() != "" {
		a.Note("%s", help.InLanguage(a, message.New("version.restores_suspect", "record", s.GetNumbers()[0])))
	}
	return nil
}
