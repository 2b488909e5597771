package admin

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// dueView is something that waits for a person, as the program prints it.
type dueView struct {
	Kind    string `json:"kind"`
	Subject string `json:"subject"`
	Count   uint32 `json:"count,omitempty"`
	Since   string `json:"since,omitempty"`
	Until   string `json:"until,omitempty"`
	Text    string `json:"text"`
}

func dueCommand(a *cli.App) *cobra.Command {
	var days uint32
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "due",
		Short: "what waits for a person at this centre, and what ends soon (待办)",
		Long: `List what nobody but a person can do: submissions that wait for an officer or for their registrant, applications of voluntary units,
annual reports and regular deliveries that are missing, proposals of agreements, what no other centre holds; and what ends soon: agreements, policies, units'
credentials, the time for archiving cases (办件), for transfer to the archive, and retention terms. A transfer stays on the list for a
year after its day, a retention term until the record is appraised; nothing is deleted by any of it. What is wrong with the node itself
says "network status".`,
		Args: cobra.NoArgs,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Network.Due(ctx, &nodepb.DueRequest{Days: days})
		if err != nil {
			return err
		}
		v := struct {
			Items []dueView `json:"items"`
		}{[]dueView{}}
		for _, i := range r.GetItems() {
			v.Items = append(v.Items, dueView{i.GetKind(), i.GetSubject(), i.GetCount(), term.Instant(i.GetSinceMillis()), term.Instant(i.GetUntilMillis()), i.GetText()})
		}
		return a.Print(v, func(w io.Writer) { printDue(w, v.Items) })
	})
	cmd.Flags().Uint32Var(&days, "days", 60, "list what ends within so many `DAYS`")
	return cmd
}

func printDue(w io.Writer, items []dueView) {
	if len(items) == 0 {
		fmt.Fprintln(w, "nothing waits for you")
		return
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, i := range items {
		when, text := "", i.Text
		switch {
		case i.Since != "":
			when = "since " + i.Since
		case i.Until != "" && i.Until < term.Instant(time.Now().UnixMilli()):
			when = "was due " + i.Until
		case i.Until != "":
			when = "ends " + i.Until
		}
		if i.Count > 0 {
			text = fmt.Sprintf("%d %s", i.Count, text)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", i.Kind, term.Safe(i.Subject), when, term.Safe(text))
	}
	t.Flush()
}
