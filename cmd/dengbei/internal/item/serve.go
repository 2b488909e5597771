package item

import (
	"context"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry/certificate"
)

// servedView is the request for a reader, and what was written under it.
type servedView struct {
	Use       string     `json:"use"`
	Opened    bool       `json:"opened"`            // false: it waits for one of the approvers
	Pending   bool       `json:"pending,omitempty"` // the registry gets it when there is a quorum
	Approvers []string   `json:"approvers,omitempty"`
	Files     []fileView `json:"files,omitempty"`
	PagesOnly []string   `json:"pages_only,omitempty"` // IDs of the items that can only be printed
}

func serveCommand(a *cli.App) *cobra.Command {
	var target string
	req := &nodepb.ServeReaderRequest{}
	cmd := a.WithClient(cli.AsCustodian, &cobra.Command{
		Use:   "serve ITEM… --recipient READER --purpose TEXT --target DIR",
		Short: "serve a reader at the counter: copies of items with their proofs",
		Long: `Register who uses which items and why. Name them by ID or archival code (档号). If all are opened (开放), their files and proofs are
written to a new directory DIR. Otherwise this makes an access request and says who can approve it; "dengbei item get" then gets them.`,
		Args: cobra.MinimumNArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		if target == "" {
			return term.Usage(message.New("usage.target"))
		}
		if err := recipient.CheckTarget(target); err != nil {
			return err
		}
		req.Id, req.Items = use.NewID(time.Now()), args
		u, err := c.Readers.Serve(ctx, req)
		w := &folder{ctx: ctx, several: true}
		get, pagesOnly := downloadOf(u)
		if u.GetOpened() && get != nil {
			err = cli.NewDirectory(target, func(dir string) error { return w.receive(c, get, dir) })
		}
		if err != nil {
			return err
		}
		return a.Print(servedView{u.GetId(), u.GetOpened(), u.GetPending(), u.GetApprovers(), w.got.Files, pagesOnly}, func(out io.Writer) {
			if !u.GetOpened() {
				fmt.Fprintf(out, "request %s waits for %s\n", u.GetId(), term.Safe(strings.Join(u.GetApprovers(), " or ")))
			}
			for _, x := range u.GetItems() {
				if x.GetRestricted() {
					fmt.Fprintf(out, "%s is restricted (内部)\n", term.Safe(x.GetId()))
				}
			}
			w.list(out, target)
			for _, id := range pagesOnly {
				fmt.Fprintf(out, "%s shares a file that is not given out: print its pages in the console, under request %s\n", term.Safe(id), u.GetId())
			}
			if u.GetPending() {
				fmt.Fprintf(out, "request %s is kept at this node, and is registered when there is a quorum\n", u.GetId())
			}
		})
	})
	f := cmd.Flags()
	f.StringVar(&target, "target", "", "new or empty `DIR` for the files (required)")
	f.StringVar(&req.Recipient, "recipient", "", "the `READER` (required); sealed")
	f.StringVar(&req.Purpose, "purpose", "", "to what end the items are used (required); sealed")
	f.StringVar(&req.Basis, "basis", "", "`PAPER` that the reader has shown, such as a letter of introduction; sealed")
	return cmd
}

// downloadOf returns the call for those items of a request whose files are given out, or nil if there are none, and the other items.
func downloadOf(u *nodepb.Use) (get *nodepb.GetItemsRequest, pagesOnly []string) {
	var whole []string
	for _, x := range u.GetItems() {
		if x.GetPagesOnly() {
			pagesOnly = append(pagesOnly, x.GetId())
		} else {
			whole = append(whole, x.GetId())
		}
	}

	switch {
	case len(pagesOnly) == 0:
		return &nodepb.GetItemsRequest{Use: u.GetId()}, nil
	case len(whole) == 0:
		return nil, pagesOnly
	}
	return &nodepb.GetItemsRequest{Use: u.GetId(), Ids: whole}, pagesOnly
}

// beginItem writes the proof of one of several items, whose files follow in a folder beside it.
func (w *folder) beginItem(start *nodepb.ItemStart) error {
	w.below, w.got.Differs = start.GetItem().GetId(), w.got.Differs || start.GetItem().GetConversionDiffers()
	if len(start.GetProof()) == 0 {
		return nil
	}
	name := path.Join(w.root.Name(), w.below+certificate.ItemProofExtension)
	return cli.StreamFileDurable(name, 0o600, false, func(out io.Writer) error {
		_, err := out.Write(start.GetProof())
		return err
	})
}
