package admin

import (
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

type objectionView struct {
	Successor string `json:"successor"` // ACCOUNT@CODE
	Replaced  string `json:"replaced"`
	By        string `json:"by"`
	Objected  string `json:"objected_at"`
}

func accountObjectionsCommand(a *cli.App) *cobra.Command {
	var uphold, dismiss string
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "objections",
		Short: "list the objections of replaced officers at other centres, or decide on one",
		Long: `A replaced officer can object to her successor, who then stays restricted. Telephone her director before you decide. To uphold the
objection opens her account again and closes the successor's. To dismiss it closes hers for good.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		if err := decideElsewhere(ctx, c, uphold, dismiss); err != nil {
			return err
		}
		reply, err := c.Successors.ListObjections(ctx, &nodepb.ListObjectionsRequest{})
		if err != nil {
			return err
		}

		all := []objectionView{}
		for _, x := range reply.GetObjections() {
			all = append(all, objectionView{x.GetSuccessor() + "@" + x.GetCentre(), x.GetReplaced(), x.GetBy(), term.Instant(x.GetObjectedAtMillis())})
		}
		return a.Print(map[string]any{"objections": all, "unanswered": term.OrEmpty(reply.GetUnanswered())}, func(w io.Writer) {
			fmt.Fprintf(w, "undecided objections\t%d\n", len(all))
			for _, x := range all {
				fmt.Fprintf(w, "%s\tenrolled by %s; %s objected at %s\n", term.Safe(x.Successor), term.Safe(x.By), term.Safe(x.Replaced), x.Objected)
			}
			if codes := reply.GetUnanswered(); len(codes) > 0 {
				fmt.Fprintf(w, "no answer from\t%s\n", strings.Join(codes, ", "))
			}
		})
	})
	cmd.Flags().StringVar(&uphold, "uphold", "", "uphold the objection to the successor `ACCOUNT@CODE`")
	cmd.Flags().StringVar(&dismiss, "dismiss", "", "dismiss the objection to the successor `ACCOUNT@CODE`")
	return cmd
}

// decideElsewhere does nothing if neither decision names a successor.
func decideElsewhere(ctx context.Context, c *rpc.Client, uphold, dismiss string) error {
	successor, decide := uphold, c.Successors.Undo
	switch {
	case uphold != "" && dismiss != "":
		return term.Usagef("give --uphold or --dismiss, not both")
	case dismiss != "":
		successor, decide = dismiss, c.Successors.Confirm
	case uphold == "":
		return nil
	}

	name, code, ok := strings.Cut(successor, "@")
	if !ok {
		return term.Usagef("successor %q: want ACCOUNT@CODE, as the list has it", successor)
	}
	_, err := decide(ctx, &nodepb.UndoSuccessorRequest{Centre: code, Successor: name})
	return err
}
