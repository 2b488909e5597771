package imports

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func takeOverCommand(a *cli.App) *cobra.Command {
	var reason string
	var onlyNew, withEarlier bool
	cmd := onImport(a, &cobra.Command{
		Use: "take-over ID", Short: "take over the items that have changed in the source; needs a second officer",
		Long: `Register what the plan lists as changed, once a second officer has approved: rows as corrections (更正著录), and files as new scans.
A column that the catalogue lacks changes nothing, and an empty cell empties its field. "dengbei import problems ID --kind changed" has all
old and new values. Staff's corrections and scans stay; an item in which the source has changed the same field or page is left and named.
No item goes back to a value or file that it has had before, unless you give --with-earlier, as to undo a mistaken take-over.
The items keep their IDs and their old files. This runs in the background, and a new plan follows; "dengbei import show ID" has the result.`,
	}, func(ctx context.Context, c *rpc.Client, s *nodepb.ImportStatus) (err error) {
		req := &nodepb.TakeOverRequest{Id: s.GetId(), Name: s.GetSettings().GetName(), Plan: s.GetPlan(), Reason: reason, ToConfirm: s.GetToConfirm()}
		req.Changes, req.WithEarlier = s.GetChanges(), withEarlier
		req.OnlyNew = onlyNew || !withEarlier && s.GetChanges().GetEarlier() > 0
		for _, p := range s.GetProblems() {
			if p.GetKind() == "changed" {
				req.Items = p.GetCount()
			}
		}

		if last := s.GetTakeOver(); last.GetRunning() || last != nil && req.GetItems() == 0 { // as when it is repeated after its approval
			a.Note("nothing new was asked for; this is the last take-over")
			return printStatus(ctx, a, c, s, false)
		}

		if err := showChanges(ctx, a, c, s, withEarlier); err != nil {
			return err
		}
		if s, err = c.ImportChanges.TakeOver(ctx, req); err != nil {
			return err
		}
		return printStatus(ctx, a, c, s, false)
	})
	cmd.Flags().StringVar(&reason, "reason", "", "the `REASON` (required)")
	cmd.Flags().BoolVar(&onlyNew, "only-new", false, "leave out values and files that an item has had before; this is the default")
	cmd.Flags().BoolVar(&withEarlier, "with-earlier", false, "also go back to values and files that an item has had before")
	cmd.MarkFlagsMutuallyExclusive("only-new", "with-earlier")
	return cmd
}

// showChanges tells the first officer what is being asked for.
func showChanges(ctx context.Context, a *cli.App, c *rpc.Client, s *nodepb.ImportStatus, withEarlier bool) error {
	const shownItems = 20
	if s.GetChanges() == nil {
		return nil
	}
	first, err := listProblems(ctx, c, s.GetId(), "changed", shownItems)
	if err != nil {
		return err
	}

	if (problemsView{Problems: first.Problems}).text(a.Err); first.More {
		a.Note("there are more: dengbei import problems %s --kind changed --limit 0", s.GetId())
	}
	if withEarlier {
		changeCountsOf(s.GetChanges()).text(a.Err)
		return nil
	}

	changeCountsOf(cmp.Or(s.GetNewChanges(), s.GetChanges())).text(a.Err)
	if n := s.GetChanges().GetEarlier(); n > 0 {
		a.Note("values and files that %d items have had before are left out; --with-earlier goes back to them", n)
	}
	return nil
}

type takeOverView struct {
	Running   bool       `json:"running"`
	Outdated  bool       `json:"outdated"`
	Corrected uint64     `json:"corrected"`
	Scanned   uint64     `json:"scanned"`
	Left      uint64     `json:"left"`
	FirstLeft []leftView `json:"first_left"`
}

type leftView struct {
	Item   string `json:"item"`
	Reason string `json:"reason"`
}

func takeOverOf(x *nodepb.ImportTakeOver) *takeOverView {
	if x == nil {
		return nil
	}
	v := &takeOverView{x.GetRunning(), x.GetOutdated(), x.GetCorrected(), x.GetScanned(), x.GetLeft(), []leftView{}}
	for _, left := range x.GetFirstLeft() {
		v.FirstLeft = append(v.FirstLeft, leftView{left.GetItem(), left.GetReason()})
	}
	return v
}

func (v *takeOverView) text(w io.Writer) {
	state := "has ended"
	if v.Running {
		state = "is running"
	} else if v.Outdated {
		state = "has stopped, since the source or the plan is no longer the approved one"
	}

	fmt.Fprintf(w, "the take-over of changed items %s: %d corrected, %d with a new scan, %d left\n", state, v.Corrected, v.Scanned, v.Left)
	for _, left := range v.FirstLeft {
		fmt.Fprintf(w, "%s\t%s\n", left.Item, message.Code("left."+left.Reason).Label("en"))
	}
}
