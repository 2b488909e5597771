package submission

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

// comparisonView is a comparison as --json prints it.
type comparisonView struct {
	Records     []amendedView    `json:"records"`
	Differences []differenceView `json:"differences"`
}

type amendedView struct {
	Number     string `json:"number"`
	Added      uint32 `json:"added"`
	Changed    uint32 `json:"changed"`
	LeftOut    uint32 `json:"left_out"`
	Unchanged  uint32 `json:"unchanged"`
	Uncompared bool   `json:"uncompared,omitempty"`
	Outcome    string `json:"outcome"` // for left-out items: stay, return or leave
	ToCheck    uint32 `json:"to_check,omitempty"`
}

type differenceView struct {
	Kind   string            `json:"kind"`
	Item   string            `json:"item,omitempty"`
	Code   string            `json:"code,omitempty"`
	Title  string            `json:"title,omitempty"`
	Fields []fieldChangeView `json:"fields,omitempty"`
	Files  []fileChangeView  `json:"files,omitempty"`
	More   uint32            `json:"more,omitempty"` // fields and files that are not listed

	Guessed       bool              `json:"guessed,omitempty"`        // it gets only the restrictions of the item, unless the officer confirms it
	Destroyed     bool              `json:"destroyed,omitempty"`      // the item would return
	Kept          []fieldChangeView `json:"kept,omitempty"`           // elements that stay as before, whatever the amendment states
	KeptScans     uint32            `json:"kept_scans,omitempty"`     // new scans that stay with it
	FilesConflict bool              `json:"files_conflict,omitempty"` // one of these takes the place of changed files
}

type fieldChangeView struct {
	Name   string `json:"name"`
	Before string `json:"before"`
	After  string `json:"after"`
}

type fileChangeView struct {
	Kind string `json:"kind"`
	Path string `json:"path"`
}

func compareCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "compare ID",
		Short: "show which items and files an amendment adds, changes and leaves out",
		Args:  cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		id, err := ResolveID(ctx, c.Submissions, args[0])
		if err != nil {
			return err
		}

		v := &comparisonView{Differences: []differenceView{}}
		for req := (&nodepb.CompareAmendmentRequest{Id: id, Limit: 1000}); ; {
			page, err := c.Amendments.Compare(ctx, req)
			if err != nil {
				return fmt.Errorf("compare submission %s: %w", args[0], err)
			}
			if v.add(page); page.GetNextOffset() <= req.GetOffset() {
				return a.Print(v, v.text)
			}
			req.Offset = page.GetNextOffset()
		}
	})
}

// NoteAmendment tells the officer who accepts a submission what it does to the records that it amends. It says nothing if the node does not
// compare it, as one of an earlier release.
func NoteAmendment(ctx context.Context, a *cli.App, c *rpc.Client, id string) {
	page, _ := c.Amendments.Compare(ctx, &nodepb.CompareAmendmentRequest{Id: id, Limit: 1})
	v := &comparisonView{}
	v.add(page)
	for _, r := range v.Records {
		a.Note("%s; see `dengbei submission compare %.16s`", r.summary(), id)
	}
}

func (v *comparisonView) add(page *nodepb.AmendmentComparison) {
	v.Records = []amendedView{}
	for _, r := range page.GetRecords() {
		v.Records = append(v.Records, amendedView{
			r.GetNumber(), r.GetAdded(), r.GetChanged(), r.GetLeftOut(), r.GetUnchanged(), r.GetUncompared(), r.GetOutcome(), r.GetToCheck(),
		})
	}

	for _, d := range page.GetDifferences() {
		x := differenceView{Kind: d.GetKind(), Item: d.GetItem(), Code: d.GetCode(), Title: d.GetTitle(), More: d.GetMore()}
		x.Guessed, x.Destroyed, x.KeptScans, x.FilesConflict = d.GetGuessed(), d.GetDestroyed(), d.GetKeptScans(), d.GetFilesConflict()
		for _, f := range d.GetKept() {
			x.Kept = append(x.Kept, fieldChangeView{f.GetName(), f.GetBefore(), f.GetAfter()})
		}
		for _, f := range d.GetFields() {
			x.Fields = append(x.Fields, fieldChangeView{f.GetName(), f.GetBefore(), f.GetAfter()})
		}
		for _, f := range d.GetFiles() {
			x.Files = append(x.Files, fileChangeView{f.GetKind(), f.GetPath()})
		}
		v.Differences = append(v.Differences, x)
	}
}

func (r amendedView) summary() string {
	text := fmt.Sprintf("amends %s: %d items added, %d changed, %d left out, %d unchanged", r.Number, r.Added, r.Changed, r.LeftOut, r.Unchanged)
	if r.ToCheck > 0 {
		text += fmt.Sprintf(", %d to check", r.ToCheck)
	}
	if r.Uncompared {
		text = fmt.Sprintf("amends %s: an item list cannot be read, so all items count as left out", r.Number)
	} else if r.LeftOut == 0 {
		return text
	}

	switch r.Outcome {
	case "stay":
		return text + "; left-out items stay in the holdings until two officers withdraw them"
	case "return":
		return text + "; left-out items leave the holdings until every centre is upgraded"
	}
	return text + "; left-out items leave the holdings"
}

func (v *comparisonView) text(w io.Writer) {
	if len(v.Records) == 0 {
		fmt.Fprintln(w, "the submission amends no record")
	}
	for _, r := range v.Records {
		fmt.Fprintln(w, r.summary())
	}

	words := strings.NewReplacer("_", " ")
	for _, d := range v.Differences {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", words.Replace(d.Kind), d.Item, term.Safe(d.Code), term.Safe(d.Title))
		for _, note := range d.notes() {
			fmt.Fprintf(w, "\t\t\t  %s\n", note)
		}
		for _, f := range d.Fields {
			fmt.Fprintf(w, "\t\t\t  %s: %s → %s\n", term.Safe(f.Name), term.Safe(f.Before), term.Safe(f.After))
		}
		for _, f := range d.Files {
			fmt.Fprintf(w, "\t\t\t  file %s: %s\n", words.Replace(f.Kind), term.Safe(f.Path))
		}
		if d.More > 0 {
			fmt.Fprintf(w, "\t\t\t  and %d more\n", d.More)
		}
	}
}

// notes say what the item keeps from its earlier version, or lacks.
func (d differenceView) notes() (all []string) {
	if d.Destroyed {
		all = append(all, "it was destroyed, and returns only if two officers say so")
	}
	if d.Guessed {
		all = append(all, "it may be another item, so only restrictions pass on; accept with --same-items if it is the same")
	}
	for _, f := range d.Kept {
		all = append(all, fmt.Sprintf("%s stays %q, although the amendment states %q", term.Safe(f.Name), term.Safe(f.Before), term.Safe(f.After)))
	}
	if d.FilesConflict {
		all = append(all, "a new scan has replaced its files, and stays in place of the amendment's")
	} else if d.KeptScans > 0 {
		all = append(all, fmt.Sprintf("%d new scans stay with it", d.KeptScans))
	}
	return all
}
