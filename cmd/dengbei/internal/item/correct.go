package item

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

// correctedView is the result of a correction as --json prints it.
type correctedView struct {
	ID      string        `json:"id"`
	Changes []item.Change `json:"changes"`
	Stopped []string      `json:"stopped_appraisals,omitempty"`
	closedUses
}

func correctCommand(a *cli.App) *cobra.Command {
	req := &nodepb.CorrectItemRequest{}
	cmd := &cobra.Command{
		Use:   "correct ID --set NAME=VALUE --reason WHY",
		Short: "correct the description of an item in the archive's custody (更正著录)",
		Long: `Give elements of an item other values. NAME is one that "dengbei item show" lists, or a usual heading such as 题名, 文号 or 保管期限.
An empty value removes the element. The item keeps its ID and files, and earlier proofs still hold.
A second officer approves a correction that brings a due date forward, widens access, changes the fonds, repeats another item's 档号 or has a secrecy mark.`,
		Args: oneID,
	}
	cmd.Flags().StringVar(&req.Reason, "reason", "", "`WHY` (required)")
	cmd.Flags().Func("set", "an element and its value, as `NAME=VALUE`; may be repeated", func(text string) error {
		name, value, ok := strings.Cut(text, "=")
		if !ok {
			return errors.New("want NAME=VALUE")
		}
		req.Changes = append(req.Changes, &nodepb.ElementChange{Name: name, To: value})
		return nil
	})

	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		req.Id = args[0]
		checked, err := c.Corrections.Check(ctx, req)
		if err != nil {
			return err
		}
		reply, err := c.Corrections.Correct(ctx, checked)
		if err != nil {
			return err
		}

		v := correctedView{ID: req.GetId(), Changes: changesOf(checked.GetChanges()), Stopped: reply.GetStoppedAppraisals(), closedUses: closedUsesOf(reply.GetUses())}
		return a.Print(v, v.text)
	})
}

func (v correctedView) text(w io.Writer) {
	if len(v.Changes) == 0 { // as when the command is repeated after its approval
		fmt.Fprintf(w, "item %s has these values already\n", v.ID)
	} else {
		fmt.Fprintf(w, "item %s is corrected: %s\n", v.ID, changesText(v.Changes))
	}
	for _, id := range v.Stopped {
		fmt.Fprintf(w, "appraisal %.12s is stopped\n", id)
	}
	v.closedUses.lines(w)
}

// revisionView is one correction in the history of an item.
type revisionView struct {
	At       string        `json:"at"`
	Officers []string      `json:"officers,omitempty"`
	Reason   string        `json:"reason,omitempty"`
	Changes  []item.Change `json:"changes"`
	Lost     bool          `json:"lost,omitempty"`
}

func revisionViews(all []*nodepb.ItemRevision) (views []revisionView) {
	for _, r := range all {
		views = append(views, revisionView{term.Instant(r.GetAtMillis()), r.GetOfficers(), r.GetReason(), changesOf(r.GetChanges()), r.GetLost()})
	}
	return views
}

func (r revisionView) text(w io.Writer) {
	if r.Lost {
		fmt.Fprintf(w, "corrected\t%s: this correction is lost, and has to be made again\n", r.At)
		return
	}
	fmt.Fprintf(w, "corrected\t%s: %s\n", r.At, changesText(r.Changes))
	if r.Reason != "" {
		fmt.Fprintf(w, "\tby %s: %s\n", term.Safe(strings.Join(r.Officers, " and ")), term.Safe(r.Reason))
	}
}

func changesOf(all []*nodepb.ElementChange) []item.Change {
	changes := []item.Change{}
	for _, c := range all {
		changes = append(changes, item.Change{Name: c.GetName(), From: c.GetFrom(), To: c.GetTo()})
	}
	return changes
}

func changesText(changes []item.Change) string {
	var texts []string
	for _, c := range changes {
		texts = append(texts, term.Safe(fmt.Sprintf("%s “%s” → “%s”", c.Name, c.From, c.To)))
	}
	return strings.Join(texts, "; ")
}
