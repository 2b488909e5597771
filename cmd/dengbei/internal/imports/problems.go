package imports

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/sheet"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

type problemsView struct {
	Problems []problemView `json:"problems"`
	More     bool          `json:"more"`
}

type problemView struct {
	Kind      string `json:"kind"`
	Item      string `json:"item,omitempty"`
	Catalogue string `json:"catalogue,omitempty"`
	Sheet     string `json:"sheet,omitempty"`
	Row       uint32 `json:"row,omitempty"`
	Code      string `json:"code,omitempty"`
	Title     string `json:"title,omitempty"`
	Path      string `json:"path,omitempty"`
	Page      uint32 `json:"page,omitempty"`
	Detail    string `json:"detail,omitempty"`
	Record    string `json:"record,omitempty"`

	Damaged bool        `json:"damaged,omitempty"` // two officers can take the item in as it is
	Change  *changeView `json:"change,omitempty"`
}

func (v problemsView) text(w io.Writer) {
	for i, p := range v.Problems {
		if i == 0 || p.Kind != v.Problems[i-1].Kind {
			fmt.Fprintf(w, "%s: %s\n", p.Kind, message.Code("import.advice."+p.Kind).Label("en"))
		}
		words := []string{"", p.Code, p.Title, p.Path, p.Detail, p.Record}
		if p.Row > 0 {
			words[0] = fmt.Sprintf("%s row %d", strings.TrimSpace(filepath.Base(p.Catalogue)+" "+p.Sheet), p.Row)
		}
		if p.Item != "" && (p.Damaged || p.Kind == "question" || p.Kind == "after_deletion" || p.Kind == "alike" || p.Kind == "classified") { // these take an answer
			words = append(words, "item "+p.Item)
		}
		fmt.Fprintf(w, "  %s\n", term.Safe(strings.Join(slices.DeleteFunc(words, func(s string) bool { return s == "" }), " | ")))
		if p.Change != nil {
			p.Change.text(w)
		}
	}
	if v.More {
		fmt.Fprintln(w, "there are more: give --limit 0, or -o FILE.xlsx")
	} else if len(v.Problems) == 0 {
		fmt.Fprintln(w, "no problem is listed")
	}
}

// errEnough ends a list at its limit.
var errEnough = errors.New("enough problems")

func listProblems(ctx context.Context, c *rpc.Client, id, kind string, limit int) (problemsView, error) {
	v := problemsView{Problems: []problemView{}}
	err := sheet.EachImportProblem(ctx, c.Imports, &nodepb.ListImportProblemsRequest{Id: id, Kind: kind, WithChanges: true}, func(p *nodepb.ImportProblem) error {
		if v.More = limit > 0 && len(v.Problems) == limit; v.More {
			return errEnough
		}
		v.Problems = append(v.Problems, problemView{
			p.GetKind(), p.GetItem(), p.GetCatalogue(), p.GetSheet(), p.GetRow(), p.GetCode(), p.GetTitle(), p.GetPath(), p.GetPage(), p.GetDetail(), p.GetRecord(),
			p.GetDamaged(), changeOf(p.GetChange()),
		})
		return nil
	})
	if err != nil && !v.More {
		return v, err
	}
	return v, nil
}

func problemsCommand(a *cli.App) *cobra.Command {
	var kind, out, lang string
	var limit int
	cmd := a.WithClient(cli.AsCustodian, &cobra.Command{
		Use: "problems ID", Short: "list what is set aside, missing or changed, or write it as a workbook", Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		if out != "" {
			if !strings.EqualFold(filepath.Ext(out), ".xlsx") || kind != "" {
				return term.Usagef("-o writes a workbook with all kinds: give a name that ends with .xlsx, and no --kind")
			}
			return a.SaveFile(out, func(w io.Writer) error {
				_, err := sheet.ImportProblems(ctx, c.Imports, args[0], lang, w)
				return err
			})
		}
		v, err := listProblems(ctx, c, args[0], kind, limit)
		if err != nil {
			return err
		}
		return a.Print(v, v.text)
	})
	f := cmd.Flags()
	f.StringVar(&kind, "kind", "", "only problems of this `KIND`, such as question or no_files")
	f.IntVar(&limit, "limit", 200, "list at most `N`; 0 = all")
	f.StringVarP(&out, "output", "o", "", "write all problems to `FILE.xlsx`")
	addLanguage(cmd, &lang)
	return cmd
}

func answerCommand(a *cli.App) *cobra.Command {
	var req nodepb.AnswerImportRequest
	var cleared, confirmed, same bool
	cmd := a.WithClient(cli.AsCustodian, &cobra.Command{
		Use: "answer ID ITEM...", Short: "answer the secrecy question of items that are set aside, or take damaged ones in", Args: cobra.MinimumNArgs(2),
		Long: `Answer for items as "dengbei import problems" names them. Look at the page in question first: the console shows it from the source.
Letting in an item that was destroyed, purged or confirmed as classified needs a second officer. So does taking a damaged item in as it is,
with --cleared; its secrecy question follows, since what is damaged cannot be searched for marks.
A row that resembles a registered item is that item with --same, and another one with --cleared.`,
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		answers := map[string]bool{"cleared": cleared, "confirmed": confirmed, "same": same}
		if maps.DeleteFunc(answers, func(_ string, given bool) bool { return !given }); len(answers) != 1 {
			return term.Usage(message.New("usage.import_answer"))
		}

		req.Id, req.Items, req.Answer = args[0], args[1:], slices.Collect(maps.Keys(answers))[0]
		if cleared {
			keptOut, err := c.ImportChecks.KeptOut(ctx, &nodepb.KeptOutRequest{Id: req.GetId(), Items: req.GetItems()})
			if err != nil {
				return err
			}
			req.KeptOut = keptOut.GetKeptOut()
		}
		s, err := c.Imports.Answer(ctx, &req)
		if err != nil {
			return err
		}
		return printStatus(ctx, a, c, s, false)
	})
	f := cmd.Flags()
	f.BoolVar(&cleared, "cleared", false, "they are to be imported: they are not classified, or their damage is accepted")
	f.BoolVar(&confirmed, "confirmed", false, "they are classified, and stay out")
	f.BoolVar(&same, "same", false, "they are the registered items that they resemble, and keep their corrections and scans")
	f.StringVar(&req.Reason, "reason", "", "the `REASON` (required)")
	return cmd
}
