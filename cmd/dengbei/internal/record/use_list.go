package record

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/sheet"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

type useListView struct {
	Uses     []useView      `json:"uses"`
	Totals   *useTotalsView `json:"totals,omitempty"` // with --year
	NoQuorum bool           `json:"no_quorum,omitempty"`
}

type useTotalsView struct {
	Visits    uint32 `json:"visits"`
	Items     uint32 `json:"items"`
	Uncounted uint32 `json:"uncounted_requests"`
}

func (v useListView) text(w io.Writer) {
	fmt.Fprintln(w, "REQUEST\tSTATE\tREQUESTED\tBY\tRECIPIENT\tPURPOSE\tFOR")
	for _, u := range v.Uses {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", u.ID, u.State, u.Requested, term.Safe(u.By), term.Safe(u.Recipient),
			term.Safe(u.Purpose), term.Safe(u.What))
	}
	if t := v.Totals; t != nil {
		fmt.Fprintf(w, "\nvisits (利用人次)\t%d\nitems (利用件次)\t%d\nrequests whose items are not counted\t%d\n", t.Visits, t.Items, t.Uncounted)
	}
	if v.NoQuorum {
		fmt.Fprintln(w, "there is no quorum: the list is as this node last knew it")
	}
}

func useListCommand(a *cli.App) *cobra.Command {
	var out string
	q := &nodepb.ListUsesRequest{}
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "list",
		Short: "who asked for which records, and what was decided",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		if out != "" {
			return exportUses(a, sheet.Uses(ctx, c.Uses, q), out)
		}
		v, err := listUses(ctx, c, q)
		if err != nil {
			return fmt.Errorf("list requests for use: %w", err)
		}
		return a.Print(v, v.text)
	})

	f := cmd.Flags()
	f.BoolVar(&q.Waiting, "waiting", false, "only those that wait for a decision")
	f.StringVar(&q.Text, "text", "", "`WORDS` of the reader, purpose or basis, or an item's ID or archival code")
	f.Uint32Var(&q.Year, "year", 0, "only those of this `YEAR`, with its visits (利用人次) and items (利用件次)")
	f.StringVarP(&out, "out", "o", "", "write the list to this .xlsx or .csv `FILE`")
	return cmd
}

func listUses(ctx context.Context, c *rpc.Client, q *nodepb.ListUsesRequest) (useListView, error) {
	var v useListView
	page := func(ctx context.Context, q *nodepb.ListUsesRequest, options ...grpc.CallOption) (*nodepb.ListUsesReply, error) {
		reply, err := c.Uses.List(ctx, q, options...)
		if t := reply.GetTotals(); t != nil {
			v.Totals = &useTotalsView{t.GetVisits(), t.GetItems(), t.GetUncountedRequests()}
		}
		v.NoQuorum = v.NoQuorum || reply.GetNoQuorum()
		return reply, err
	}

	all, err := cli.ListAll(ctx, page, q, &q.After, (*nodepb.ListUsesReply).GetUses, useOf)
	v.Uses = all
	return v, err
}

func exportUses(a *cli.App, table sheet.Table, file string) error {
	write := sheet.WriterOf(file)
	if write == nil {
		return term.Usage(message.New("usage.out_table"))
	}

	v := struct {
		File     string `json:"file"`
		Requests int    `json:"requests"`
	}{File: file}
	err := cli.StreamFileDurable(file, 0o600, true, func(w io.Writer) (err error) { // it names people
		v.Requests, err = write(table, w)
		return err
	})
	if err != nil {
		return err
	}
	return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "wrote %d requests to %s\n", v.Requests, term.Safe(file)) })
}
