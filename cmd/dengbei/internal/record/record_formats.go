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

type formatView struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Records  uint64 `json:"records"`
	LongTerm bool   `json:"long_term"`

	Converted uint64 `json:"converted"` // of the records, if it is no long-term format
}

func recordFormatsCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "formats",
		Short: "list the formats that files of this centre's records have",
		Long: `List the formats that files of this centre's records have, by their PRONOM identifier, and how many records depend on each: those first that are not among
the long-term formats of the scheme for what is kept (长期保存), so that their conversion can be planned, and
how many of these records were converted already. "record list --file-format PUID" names the records.`,
		Args: cobra.NoArgs,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Records.Formats(ctx, &nodepb.FormatsRequest{})
		if err != nil {
			return fmt.Errorf("list formats: %w", err)
		}
		v := struct {
			Formats []formatView `json:"formats"`
			Unread  uint64       `json:"unread"`
		}{[]formatView{}, r.GetUnread()}
		for _, f := range r.GetFormats() {
			v.Formats = append(v.Formats, formatView{f.GetId(), f.GetName(), f.GetRecords(), f.GetLongTerm(), f.GetConverted()})
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "FORMAT\tRECORDS\tCONVERTED\tLONG-TERM\tNAME")
			for _, f := range v.Formats {
				fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\n", term.Safe(f.ID), f.Records, f.Converted, map[bool]string{true: "yes", false: "no"}[f.LongTerm], term.Safe(f.Name))
			}
			if v.Unread > 0 {
				fmt.Fprintf(w, "%d records are not looked through yet\n", v.Unread)
			}
		})
	})
}
