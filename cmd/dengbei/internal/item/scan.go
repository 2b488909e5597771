package item

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// scanView is a new scan of an item as --json prints it.
type scanView struct {
	ID           string     `json:"id"`
	Replaces     bool       `json:"replaces"`
	Reason       string     `json:"reason"`
	RegisteredAt string     `json:"registered_at"`
	Opened       bool       `json:"opened"`
	Files        []fileView `json:"files"`
	Change       string     `json:"change,omitempty"`   // replace, insert or remove for one page; source for a take-over beside staff's pages
	Position     uint32     `json:"position,omitempty"` // of that page
}

func scansOf(x *nodepb.Item) (all []scanView) {
	for _, s := range x.GetScans() {
		v := scanView{s.GetId(), s.GetReplaces(), s.GetReason(), term.Instant(s.GetRegisteredAtMillis()), s.GetOpened(), []fileView{}, s.GetChange(), s.GetPosition()}
		for _, f := range s.GetFiles() {
			v.Files = append(v.Files, fileOf(f))
		}
		all = append(all, v)
	}
	return all
}

func (v scanView) text(w io.Writer) {
	switch {
	case len(v.Files) == 0:
		fmt.Fprintf(w, "new scan\t%s, which cannot be read now\n", v.ID)
	case v.Position != 0:
		fmt.Fprintf(w, "new scan\t%s, to %s page %d: %s\n", v.ID, v.Change, v.Position, term.Safe(v.Reason))
	case v.Change != "":
		fmt.Fprintf(w, "new scan\t%s, %d files of the source beside staff's pages: %s\n", v.ID, len(v.Files), term.Safe(v.Reason))
	case v.Replaces:
		fmt.Fprintf(w, "new scan\t%s, %d files in the place of those above: %s\n", v.ID, len(v.Files), term.Safe(v.Reason))
	default:
		fmt.Fprintf(w, "new scan\t%s, %d files after those above: %s\n", v.ID, len(v.Files), term.Safe(v.Reason))
	}
}

type submittedView struct {
	Submission string `json:"submission"`
}

func scanCommand(a *cli.App) *cobra.Command {
	scan, page := &nodepb.NewScan{}, pageFlags{}
	cmd := a.WithClient(cli.AsCustodian, &cobra.Command{
		Use:   "scan ID FILE... --reason TEXT",
		Short: "submit a new scan of an item; a registrar accepts it",
		Long: `Submit files as further pages of an item in the archive's custody (补充扫描), or with --replace in the place of all its files (重新扫描).
They are inspected like any submission, and registered once a registrar other than you has accepted them. The item keeps its ID and its
old files. Readers of an opened item get the new scan only after its own opening review.

To change one page and keep the others, give --replace-page or --insert-page with one file, or --remove-page with none. A page is one of
the item's present files, counted from 1 in reading order.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := page.filesWanted(cmd)(cmd, args); err != nil {
				return err
			}
			scan.Page = page.change(cmd)
			return oneID(cmd, args[:1])
		},
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		scan.Item = args[0]
		paths := slices.SortedFunc(slices.Values(args[1:]), func(a, b string) int { return strings.Compare(filepath.Base(a), filepath.Base(b)) })
		for _, path := range paths {
			read, err := intake.ReadFile(ctx, path, intake.FolderOptions{})
			if err != nil {
				return err
			}
			f := read[0]
			scan.Files = append(scan.Files, &nodepb.ItemFile{Path: f.Path, SizeBytes: uint64(f.SizeBytes), Sha256: f.SHA256.Hex(), Sm3: f.SM3.Hex()})
		}

		id, err := c.AddScan(ctx, scan, func(n int) (io.ReadCloser, error) { return os.Open(paths[n]) })
		if err != nil {
			return err
		}
		return a.Print(submittedView{id}, func(w io.Writer) {
			fmt.Fprintf(w, "submission %s is inspected now; another officer then accepts it with `dengbei submission accept %.12[1]s`\n", id)
		})
	})
	cmd.Flags().StringVar(&scan.Reason, "reason", "", "the `REASON` (required)")
	cmd.Flags().BoolVar(&scan.Replaces, "replace", false, "the files take the place of all that the item has")
	page.add(cmd)
	return cmd
}
