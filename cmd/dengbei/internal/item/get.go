package item

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"

	"github.com/spf13/cobra"

	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/restored"
)

// gotView says what was written.
type gotView struct {
	ID      string     `json:"id"`
	Target  string     `json:"target"`
	Restore string     `json:"restore"` // ID under which it is registered
	Files   []fileView `json:"files"`   // by their paths below the target
	Differs bool       `json:"conversion_differs,omitempty"`
}

func getCommand(a *cli.App) *cobra.Command {
	var target string
	req := &nodepb.GetItemsRequest{}
	cmd := a.WithClient(cli.AsCustodian, &cobra.Command{
		Use:   "get ID --target DIR",
		Short: "get the files of one item",
		Long: `Write the files of an item, and nothing else, to a new directory DIR. Exit status 0 says that each was read back from DIR and has its
registered digests. "dengbei item proof" writes the proof that goes with them. Each new scan of the item gets a folder in DIR, with its proof.
Files that a new scan has replaced are left out; a restore of their record has them.

It takes an approved access request (利用申请) for the item or its record: "dengbei use request ID --purpose TEXT". Your own is found by itself;
--use names another. A custodian can do without, once a second officer has approved ("dengbei review"): say why with --reason.`,
		Args: oneID,
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		if target == "" {
			return term.Usage(message.New("usage.target"))
		}
		if err := recipient.CheckTarget(target); err != nil {
			return err
		}
		x, err := show(ctx, c, args[0])
		id := presentID(a, x, args[0])
		if req.Ids = []string{id}; req.GetUse() == "" { // under a request, the node says what is wrong
			if err != nil {
				return err
			}
			if req.Use = x.GetUse(); req.GetUse() == "" && !c.Subject.Has(identity.Custodian) {
				return fmt.Errorf("no approved request of yours covers item %s: make one with `dengbei use request %[1]s --purpose TEXT`: %w", args[0], rpc.ErrDenied)
			}
		}
		w := &folder{ctx: ctx, got: gotView{ID: id, Target: target}}
		err = cli.NewDirectory(target, func(dir string) error { return w.receive(c, req, dir) })
		if req.GetUse() == "" && req.GetReason() == "" && (errors.Is(err, rpc.ErrDenied) || rpc.Reason(err) == "REVIEW") {
			return fmt.Errorf("account %s has no approved request for item %s (for another officer's, give --as or --use): %w", c.Subject.Account, args[0], err)
		}
		if err != nil {
			return err
		}
		return a.Print(w.got, func(out io.Writer) { w.list(out, target) })
	})
	f := cmd.Flags()
	f.StringVar(&target, "target", "", "new or empty `DIR` for the files (required)")
	f.StringVar(&req.Use, "use", "", "`ID` of the approved access request")
	f.StringVar(&req.Reason, "reason", "", "custodians: why there is no request")
	return cmd
}

// folder writes the files of one item into a directory.
type folder struct {
	ctx  context.Context
	root *os.Root
	got  gotView

	several bool   // it takes any items instead, each in a folder
	below   string // that folder
}

func (w *folder) list(out io.Writer, target string) {
	for _, f := range w.got.Files {
		fmt.Fprintf(out, "%s\t%d bytes%s\n", term.Safe(path.Join(target, f.Path)), f.SizeBytes, f.place())
	}
	if w.got.Differs {
		fmt.Fprintln(out, rpc.ConversionDiffersMark)
	}
}

func (w *folder) receive(c *rpc.Client, req *nodepb.GetItemsRequest, dir string) (err error) {
	if w.root, err = os.OpenRoot(dir); err != nil {
		return err
	}
	defer w.root.Close()
	req.WithScans = true // for a node of release 0.6
	stream, err := c.Items.Get(w.ctx, req)
	if err != nil {
		return err
	}
	return recipient.ReceiveItems(stream, w)
}

// Start implements [recipient.ItemWriter].
func (w *folder) Start(start *nodepb.ItemsStart) error {
	w.got.Restore = start.GetRestore()
	return nil
}

// Item implements [recipient.ItemWriter].
func (w *folder) Item(start *nodepb.ItemStart) error {
	if w.several || start.GetItem().GetScanOf() == w.got.ID {
		return w.beginItem(start)
	}
	if id := start.GetItem().GetId(); id != w.got.ID {
		return fmt.Errorf("%w: item %s", recipient.ErrNode, id)
	}
	w.got.Differs = start.GetItem().GetConversionDiffers()
	return nil
}

// File implements [recipient.ItemWriter].
func (w *folder) File(name string, f *nodepb.ItemFile, content io.Reader) (err error) {
	want, err := digest.Parse(f.GetSha256())
	if err != nil {
		return fmt.Errorf("%w: %w", recipient.ErrNode, err)
	}
	out, name, err := w.create(path.Join(w.below, name))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	if _, err := io.Copy(out, content); err != nil {
		return err
	}
	if err := out.Sync(); err != nil {
		return err
	}
	if _, err := out.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := recipient.ReadBackFile(w.ctx, out, want, func(int) {}); err != nil {
		return err
	}
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) { // the top is synced when it gets its name
		if err := durable.SyncExportDir(path.Join(w.root.Name(), dir)); err != nil {
			return err
		}
	}
	written := fileOf(f)
	written.Path = name
	w.got.Files = append(w.got.Files, written)
	return nil
}

// create makes a file under its name or, if the file system refuses that or takes it for another, under a safe one. Verification finds it by its content.
func (w *folder) create(name string) (f *os.File, actual string, err error) {
	for _, actual = range slices.Concat([]string{name}, restored.SafeNames(name)) {
		if err = w.root.MkdirAll(path.Dir(actual), 0o700); err != nil {
			continue
		}
		if f, err = w.root.OpenFile(actual, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			break
		}
	}
	return f, actual, err
}
