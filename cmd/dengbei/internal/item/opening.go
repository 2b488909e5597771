package item

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
)

func openingCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "opening", Short: "review items for opening (开放审核), and publish their catalogue",
		Long: `Items in the archive's custody are due 25 years after their date. Opening puts an item into the public catalogue, and lets officers serve it without an approval.`,
	}
	cmd.AddCommand(openingListCommand(a), openingDecideCommand(a), openingWithdrawCommand(a), openingPublishCommand(a))
	return cmd
}

func openingListCommand(a *cli.App) *cobra.Command {
	type row struct {
		ID       string   `json:"id"`
		Title    string   `json:"title"`
		Due      string   `json:"due_at"`
		Opinion  string   `json:"opinion"`
		Warnings []string `json:"warnings"`
		Unread   uint64   `json:"unread_pages"`
	}
	req := &nodepb.ListOpeningsRequest{}
	cmd := &cobra.Command{Use: "list [NUMBER…]", Short: "list up to 100 items, with the unit's opinion and the warnings"}
	cmd.Flags().StringVar(&req.State, "state", "due", "`STATE`: due, early, opened or closed")
	cmd.Flags().Uint32Var(&req.Year, "year", 0, "only the items of this `YEAR`")
	cmd.Flags().StringVar(&req.After, "after", "", "go on after this `ITEM`")
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		req.Ids = args
		r, err := c.Openings.List(ctx, req)
		if err != nil {
			return err
		}
		v := struct {
			Items []row  `json:"items"`
			Next  string `json:"next_after,omitempty"`
		}{[]row{}, r.GetNextAfter()}
		for _, x := range r.GetItems() {
			v.Items = append(v.Items, row{x.GetItem().GetId(), x.GetItem().GetTitle(), term.Instant(x.GetDueMillis()), x.GetOpinion(), term.OrEmpty(x.GetItem().GetWarnings()),
				x.GetItem().GetUnreadPages()})
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "ITEM\tDUE\tOPINION\tWARNINGS\tTITLE")
			for _, x := range v.Items {
				if x.Unread > 0 {
					x.Warnings = append(x.Warnings, fmt.Sprint("unread_pages=", x.Unread))
				}
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", x.ID, x.Due, x.Opinion, strings.Join(x.Warnings, ","), term.Safe(x.Title))
			}
			if v.Next != "" {
				fmt.Fprintf(w, "more with --after %s\n", v.Next)
			}
		})
	})
}

func printDecided(a *cli.App, r *nodepb.OpeningDecided) error {
	a.WarnIfOnlyHere(r)
	uses := closedUsesOf(r.GetUses())
	return a.Print(struct {
		Items   uint32 `json:"items"`
		Pending bool   `json:"pending,omitempty"`
		closedUses
	}{r.GetItems(), r.GetPending(), uses}, func(w io.Writer) {
		uses.lines(w)
		if r.GetPending() {
			fmt.Fprintf(w, "this node no longer serves %d items; that is registered when there is a quorum\n", r.GetItems())
			return
		}
		fmt.Fprintf(w, "registered for %d items; the next export follows it, but published copies cannot be recalled\n", r.GetItems())
	})
}

func openingDecideCommand(a *cli.App) *cobra.Command {
	req := &nodepb.DecideOpeningRequest{}
	cmd := &cobra.Command{Use: "decide opened|closed ITEM…", Short: "open items or keep them closed; a second officer confirms", Args: cobra.MinimumNArgs(2)}
	cmd.Flags().StringVar(&req.Reason, "reason", "", "`WHY` (required)")
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		list, err := c.Openings.List(ctx, &nodepb.ListOpeningsRequest{Ids: args[1:]})
		if err != nil {
			return err
		}
		shown, decided := map[string]*nodepb.ReviewedItem{}, 0
		for _, x := range list.GetItems() {
			if shown[x.GetItem().GetId()] = x.GetItem(); x.GetState() == args[0] && !slices.Contains(x.GetItem().GetWarnings(), "corrected") {
				decided++
			}
		}
		if req.Decision = args[0]; decided == len(args[1:]) && decided == len(shown) { // repeated after the approval
			return printDecided(a, &nodepb.OpeningDecided{Items: uint32(decided)})
		}
		for _, id := range args[1:] {
			if shown[id] == nil { // the list has the present ID of an item that has moved
				if x, err := c.Items.Show(ctx, &nodepb.ShowItemRequest{Id: id}); err == nil {
					id = x.GetId()
				}
			}
			req.Items = append(req.Items, cmp.Or(shown[id], &nodepb.ReviewedItem{Id: id}))
		}
		r, err := c.Openings.Decide(ctx, req)
		if err != nil {
			return err
		}
		return printDecided(a, r)
	})
}

func openingWithdrawCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "withdraw ITEM…", Short: "close opened items again, and leave them out of the next catalogue", Args: cobra.MinimumNArgs(1)}
	reason := cmd.Flags().String("reason", "", "`WHY` (required)")
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := c.Openings.Withdraw(ctx, &nodepb.WithdrawOpeningRequest{Ids: args, Reason: *reason})
		if err != nil {
			return err
		}
		return printDecided(a, r)
	})
}

func openingPublishCommand(a *cli.App) *cobra.Command {
	req := &nodepb.PublishCatalogueRequest{}
	cmd := &cobra.Command{Use: "publish", Short: "write the signed catalogue of opened items: static pages and a workbook in a ZIP file", Args: cobra.NoArgs}
	out := cmd.Flags().StringP("out", "o", "catalogue.zip", "`FILE` to write")
	cmd.Flags().StringSliceVar(&req.Fields, "fields", []string{"code", "title", "date"}, "`FIELDS` of code, title, author, document_number, date, year, fonds and retention")
	cmd.Flags().StringVar(&req.Lang, "lang", "zh-CN", "`LANGUAGE`: zh-CN or en")
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		stream, err := c.Openings.Publish(ctx, req)
		if err != nil {
			return err
		}
		return a.SaveFile(*out, func(w io.Writer) error {
			return recipient.ReceiveFile(stream, func() (io.Writer, error) { return w, nil })
		})
	})
}
