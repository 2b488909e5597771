package imports

import (
	"cmp"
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

type readingsView struct {
	Values     []readingView `json:"values"`
	MoreValues uint64        `json:"more_values"`
}

type readingView struct {
	Field   string `json:"field"`
	Heading string `json:"heading"`
	Value   string `json:"value"`
	Rows    uint64 `json:"rows"`
	Means   string `json:"means"`
	Unread  bool   `json:"unread"`
	Mapped  bool   `json:"mapped"`
	Fixed   bool   `json:"fixed"`
}

func readingsOf(r *nodepb.ImportReadings) readingsView {
	v := readingsView{[]readingView{}, r.GetMoreValues()}
	for _, x := range r.GetValues() {
		v.Values = append(v.Values, readingView{x.GetField(), x.GetHeading(), x.GetValue(), x.GetRows(), x.GetMeans(), x.GetUnread(), x.GetMapped(), x.GetFixed()})
	}
	return v
}

func (v readingsView) text(w io.Writer) {
	if len(v.Values) > 0 {
		fmt.Fprintln(w, "\nROWS\tVALUE\tREAD AS")
	}
	for _, x := range v.Values {
		means := x.Field + " " + cmp.Or(x.Means, "not stated")
		if x.Unread {
			means = x.Field + " not understood: its rows are set aside until --value maps it"
		} else if x.Mapped {
			means += " (mapped)"
		}
		fmt.Fprintf(w, "%d\t%s:%s\t%s\n", x.Rows, term.Safe(x.Heading), term.Safe(cmp.Or(x.Value, "(empty)")), term.Safe(means))
	}
	if v.MoreValues > 0 {
		fmt.Fprintf(w, "and %d more values\n", v.MoreValues)
	}
}

type ruleView struct {
	Match        string   `json:"match"`
	Pattern      string   `json:"pattern,omitempty"`
	PageFormats  []string `json:"page_formats"`
	ItemFormats  []string `json:"item_formats"`
	VolumeTables []string `json:"volume_tables"`

	CodeFrom []string     `json:"code_from,omitempty"`
	Leaves   []leavesView `json:"leaves,omitempty"`
}

// ruleOf returns nil for a plan of release 0.4.
func ruleOf(s *nodepb.ImportStatus) *ruleView {
	r := s.GetRule()
	if r == nil {
		return nil
	}

	v := &ruleView{r.GetMatch(), "", term.OrEmpty(r.GetPageFormats()), term.OrEmpty(r.GetItemFormats()), term.OrEmpty(r.GetVolumeTables()), r.GetCodeFrom(), nil}
	if v.Match == "pattern" {
		v.Pattern = cmp.Or(r.GetPattern(), s.GetSettings().GetPattern())
	}
	for _, l := range s.GetSettings().GetLeaves() {
		v.Leaves = append(v.Leaves, leavesView{l.GetVolume(), l.GetBefore(), l.GetAfter()})
	}
	return v
}

func (v *ruleView) text(w io.Writer) {
	fmt.Fprintf(w, "files are found by %s\n", term.Safe(strings.TrimSpace(v.Match+" "+v.Pattern)))
	for _, form := range v.CodeFrom {
		fmt.Fprintf(w, "the 档号 is made of %s; --code-from changes that\n", term.Safe(form))
	}
	for _, l := range v.Leaves {
		fmt.Fprintf(w, "unnumbered leaves in %s: %d before the pages, %d after them\n", term.Safe(cmp.Or(l.Volume, "each volume")), l.Before, l.After)
	}
	for i, names := range [][]string{v.PageFormats, v.ItemFormats, v.VolumeTables} {
		if len(names) > 0 {
			what := []string{"numbered files below a volume that are pages", "numbered files below a volume that are items", "tables of volumes"}[i]
			fmt.Fprintf(w, "%s: %s\n", what, term.Safe(strings.Join(names, ", ")))
		}
	}
}

type exampleView struct {
	Item      string `json:"item"`
	Row       uint32 `json:"row"`
	Code      string `json:"code"`
	Title     string `json:"title"`
	FirstPath string `json:"first_path"`
	FirstPage uint32 `json:"first_page"`
	LastPath  string `json:"last_path"`
	LastPage  uint32 `json:"last_page"` // 0 = the file's last
}

func examplesCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsCustodian, &cobra.Command{
		Use: "examples ID", Short: "name the first and last pages of some items of a plan, to look at before its approval", Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		reply, err := c.ImportChecks.Examples(ctx, &nodepb.ImportRequest{Id: args[0]})
		if err != nil {
			return err
		}

		v := struct {
			Examples []exampleView `json:"examples"`
		}{[]exampleView{}}
		for _, x := range reply.GetExamples() {
			v.Examples = append(v.Examples, exampleView{
				x.GetItem(), x.GetRow(), x.GetCode(), x.GetTitle(), x.GetFirstPath(), x.GetFirstPage(), x.GetLastPath(), x.GetLastPage(),
			})
		}
		return a.Print(v, func(w io.Writer) {
			if len(v.Examples) == 0 {
				fmt.Fprintln(w, "the plan is approved already, or has no waiting item that may be shown")
			}
			for _, x := range v.Examples {
				x.text(w)
			}
		})
	})
}

func (x exampleView) text(w io.Writer) {
	last := "its last page"
	if x.LastPage > 0 {
		last = fmt.Sprint("page ", x.LastPage)
	}
	fmt.Fprintf(w, "row %d: %s\n", x.Row, term.Safe(strings.TrimSpace(x.Code+" "+x.Title)))
	fmt.Fprintf(w, "  from %s, page %d\n  to %s, %s\n", term.Safe(x.FirstPath), x.FirstPage, term.Safe(x.LastPath), last)
}
