package record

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

type seriesVersionView struct {
	Registrant   string  `json:"registrant"`
	Series       string  `json:"series"`
	Version      uint64  `json:"version"`
	Number       string  `json:"number"`
	State        string  `json:"state"`
	Title        string  `json:"title,omitempty"`
	Bytes        uint64  `json:"bytes"`
	ReceivedAt   int64   `json:"received_at_millis"`
	RegisteredAt int64   `json:"registered_at_millis"`
	Suspect      string  `json:"suspect,omitempty"`
	NewPercent   *uint32 `json:"new_percent,omitempty"` // of its rows, since the last good version
	Provisional  bool    `json:"provisional,omitempty"`
}

func recordSeriesCommand(a *cli.App) *cobra.Command {
	var registrant string
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "series [NAME]",
		Short: "list series (数据系列), or the versions of one",
		Long: `Without NAME, list the series with the newest version of each. With NAME, list the registered versions of that series, newest first.
A unit sees its own series; an officer names the unit of a series with --registrant. Each version is a record, which "record show" and
"restore" take by its number. NEW estimates how many of its rows the last good version before it lacks.`,
		Args: cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		var all []*nodepb.Record
		var err error
		if len(args) == 0 {
			all, err = newestVersions(ctx, c, registrant)
		} else {
			all, err = versionsOf(ctx, c, registrant, args[0])
		}
		if err != nil {
			return fmt.Errorf("list series: %w", err)
		}
		return printVersions(a, all)
	})
	cmd.Flags().StringVar(&registrant, "registrant", "", "`ID` of the unit, such as 330102/shebao")
	return cmd
}

func newestVersions(ctx context.Context, c *rpc.Client, registrant string) (all []*nodepb.Record, _ error) {
	for req := (&nodepb.ListSeriesRequest{Registrant: registrant}); ; {
		r, err := c.Series.List(ctx, req)
		if all, req.After = append(all, r.GetNewest()...), r.GetNextAfter(); err != nil || req.GetAfter() == "" {
			return all, err
		}
	}
}

func versionsOf(ctx context.Context, c *rpc.Client, registrant, name string) (all []*nodepb.Record, _ error) {
	for req := (&nodepb.ListVersionsRequest{Registrant: registrant, Name: name}); ; {
		r, err := c.Series.Versions(ctx, req)
		if all, req.Before = append(all, r.GetVersions()...), r.GetNextBefore(); err != nil || req.GetBefore() == 0 {
			return all, err
		}
	}
}

func printVersions(a *cli.App, all []*nodepb.Record) error {
	v := struct {
		Versions []seriesVersionView `json:"versions"`
	}{[]seriesVersionView{}}
	for _, x := range all {
		r := x.GetRecord()
		v.Versions = append(v.Versions, seriesVersionView{r.GetRegistrant(), r.GetSeries(), r.GetVersion(), r.GetNumber(), x.GetState(), x.GetTitle(),
			x.GetSizeBytes(), r.GetReceivedAtMillis(), r.GetRegisteredAtMillis(), x.GetSuspect(), x.NewPercent, x.GetProvisional()})
	}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintln(w, "REGISTRANT\tSERIES\tVERSION\tNUMBER\tSTATE\tSIZE\tNEW\tRECEIVED\tTITLE")
		for _, x := range v.Versions {
			if x.Suspect != "" {
				x.State += ", suspect: " + term.Safe(x.Suspect)
			}
			change := "-"
			if x.NewPercent != nil {
				change = fmt.Sprintf("%d%%", *x.NewPercent)
			}
			fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\t%s\t%s\t%s\n", term.Safe(x.Registrant), term.Safe(x.Series), x.Version, cli.MarkNumber(x.Number, x.Provisional), x.State,
				term.ByteCount(x.Bytes), change, term.Instant(x.ReceivedAt), term.Safe(x.Title))
		}
	})
}
