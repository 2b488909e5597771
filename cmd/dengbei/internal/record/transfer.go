package record

import (
	"cmp"
	"context"
	"crypto"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/papers/form"
)

func transferCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "transfer",
		Short: "pass the custody of records to the archive (移交进馆)",
		Long: `A backup is not a transferred archive. If a unit's agreement names central custody ("dengbei registrant agreement"), an officer opens a
transfer, the unit gives its opening opinion, the centre inspects the stored bytes, the unit signs the transfer form, and two officers accept.
Nothing is uploaded again. The archive then decides on access, and "dengbei record export --transfer" writes the items for its own system.`,
	}
	open := &cobra.Command{
		Use: "open UNIT [NUMBER…]", Short: "open a transfer of what is due, or of the records named", Args: cobra.MinimumNArgs(1),
		Long: fmt.Sprintf("Open a transfer of the unit's records that are due, the oldest %d. Records that are named need not be due.\n"+
			"A unit that has ended without a successor needs no agreement and signs nothing: the inspection begins at once, and two officers accept.", registry.MaxTransferRecords),
	}
	cmd.AddCommand(transferDueCommand(a), transferListCommand(a), transferOpinionCommand(a), transferInspectCommand(a), transferWithdrawCommand(a),
		transferFormCommand(a),
		transferStep(a, open, func(ctx context.Context, c *rpc.Client, args []string) (*nodepb.CustodyTransfer, error) {
			return c.Custody.Open(ctx, &nodepb.OpenTransferRequest{Unit: args[0], Numbers: args[1:]})
		}),
		transferStep(a, &cobra.Command{Use: "show ID", Short: "show a transfer with its opinions and findings", Args: cobra.ExactArgs(1)},
			func(ctx context.Context, c *rpc.Client, args []string) (*nodepb.CustodyTransfer, error) {
				return c.Custody.Show(ctx, &nodepb.ShowTransferRequest{Id: args[0]})
			}),
		transferSignCommand(a),
		transferStep(a, &cobra.Command{Use: "accept ID", Short: "sign for the archive and take custody, once a second officer has approved", Args: cobra.ExactArgs(1)},
			func(ctx context.Context, c *rpc.Client, args []string) (*nodepb.CustodyTransfer, error) {
				x, err := c.Custody.Show(ctx, &nodepb.ShowTransferRequest{Id: args[0]})
				if err != nil {
					return nil, err
				}
				return c.Custody.Accept(ctx, &nodepb.AcceptTransferRequest{Id: x.GetId(), Unit: x.GetUnit(), Count: x.GetCount(), Statement: x.GetStatement()})
			}))
	return cmd
}

// transferStep makes a command that prints the transfer which do returns, also if do fails afterwards.
func transferStep(a *cli.App, cmd *cobra.Command, do func(context.Context, *rpc.Client, []string) (*nodepb.CustodyTransfer, error)) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		x, err := do(ctx, c, args)
		if x == nil {
			return err
		}
		v := transferViewOf(x)
		return cmp.Or(a.Print(v, v.text), err)
	})
}

func transferDueCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "due [UNIT]", Short: "list a unit's records that are due for transfer", Args: cobra.MaximumNArgs(1)}
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		due, err := c.Custody.Due(ctx, &nodepb.DueForTransferRequest{Unit: strings.Join(args, "")})
		if err != nil {
			return err
		}
		v := struct {
			Custody string               `json:"custody"`
			Total   uint64               `json:"total"`
			Records []transferRecordView `json:"records"`
		}{cmp.Or(due.GetCustody(), registry.CustodyDistributed), due.GetTotal(), transferRecordViews(due.GetRecords())}
		return a.Print(v, func(w io.Writer) {
			for _, r := range v.Records {
				fmt.Fprintf(w, "%s\tdue %s\t%s\n", r.Number, r.Due, term.Safe(r.Title))
			}
			fmt.Fprintf(w, "%d records are due; custody is %s\n", v.Total, v.Custody)
		})
	})
}

func transferListCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "list transfers, the newest first", Args: cobra.NoArgs}
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		req := &nodepb.ListTransfersRequest{}
		all, err := cli.ListAll(ctx, c.Custody.List, req, &req.After, (*nodepb.ListTransfersReply).GetTransfers, transferViewOf)
		if err != nil {
			return err
		}
		v := struct {
			Transfers []transferView `json:"transfers"`
		}{all}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "ID\tSTATE\tRECORDS\tUNIT")
			for _, x := range v.Transfers {
				fmt.Fprintf(w, "%s\t%s\t%d\t%s\n", x.ID, x.State, x.Count, term.Safe(x.UnitName))
			}
		})
	})
}

func addWaitFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().Bool("wait", false, "wait for the inspection; the exit status is 1 if it does not pass")
}

// inspected waits until the inspection of a transfer has ended.
func inspected(ctx context.Context, c *rpc.Client, x *nodepb.CustodyTransfer) (*nodepb.CustodyTransfer, error) {
	for pause := 100 * time.Millisecond; x.GetState() == registry.TransferInspecting; pause = min(2*pause, 10*time.Second) {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pause):
		}
		var err error
		if x, err = c.Custody.Show(ctx, &nodepb.ShowTransferRequest{Id: x.GetId()}); err != nil {
			return nil, err
		}
	}
	if x.GetState() == registry.TransferFailed {
		return x, term.Falsef("the transfer did not pass its inspection")
	}
	return x, nil
}

func transferOpinionCommand(a *cli.App) *cobra.Command {
	req := &nodepb.OpeningOpinionRequest{}
	cmd := &cobra.Command{
		Use: "opinion ID open|controlled|as-registered", Short: "as the unit, give the opening opinion (开放利用意见)", Args: cobra.ExactArgs(2),
		Long: `Give the opinion on all records of the transfer; --controlled names exceptions. With as-registered each record keeps the opinion that it was
submitted with, and one without gets a finding. The centre then inspects the stored bytes. A new opinion replaces the last one and its signature.`,
	}
	cmd.Flags().StringArrayVar(&req.Controlled, "controlled", nil, "`NUMBER` of a record that is controlled; may be repeated")
	cmd.Flags().StringVar(&req.Reason, "reason", "", "`WHY` records are controlled, and until when")
	cmd.Flags().StringVar(&req.Disclosure, "disclosure", "", "`TEXT` on disclosure as government information, such as 主动公开, for items whose catalogue has none")
	cmd.Flags().StringVar(&req.Reclassification, "reclassification", "", "`TEXT` on changes of classification, such as 从未定密, for items whose catalogue has none")
	wait := addWaitFlag(cmd)
	return transferStep(a, cmd, func(ctx context.Context, c *rpc.Client, args []string) (*nodepb.CustodyTransfer, error) {
		opening, ok := map[string]string{"open": intake.OpeningOpen, "controlled": intake.OpeningControlled, "as-registered": ""}[strings.ToLower(args[1])]
		if !ok {
			return nil, term.Usagef("%q: want open, controlled or as-registered", args[1])
		}
		req.Id, req.Opening = args[0], opening
		x, err := c.Custody.Opinion(ctx, req)
		if err != nil || !*wait {
			return x, err
		}
		return inspected(ctx, c, x)
	})
}

func transferInspectCommand(a *cli.App) *cobra.Command {
	req := &nodepb.InspectTransferRequest{}
	cmd := &cobra.Command{Use: "inspect ID", Short: "repeat the inspection of the stored bytes; the unit signs afterwards", Args: cobra.ExactArgs(1)}
	cmd.Flags().StringVar(&req.Confirm, "confirm", "", "`WHY` the items that wait for a person (PENDING) are in order")
	wait := addWaitFlag(cmd)
	return transferStep(a, cmd, func(ctx context.Context, c *rpc.Client, args []string) (*nodepb.CustodyTransfer, error) {
		req.Id = args[0]
		x, err := c.Custody.Inspect(ctx, req)
		if err != nil || !*wait {
			return x, err
		}
		return inspected(ctx, c, x)
	})
}

func transferSignCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "sign ID", Short: "as the unit, sign the transfer form", Args: cobra.ExactArgs(1)}
	seen := cmd.Flags().String("statement", "", "sign only if the statement has this `SHA-256`, which show and the form print")
	return transferStep(a, cmd, func(ctx context.Context, c *rpc.Client, args []string) (*nodepb.CustodyTransfer, error) {
		x, err := c.Custody.Show(ctx, &nodepb.ShowTransferRequest{Id: args[0]})
		if err != nil {
			return nil, err
		}
		statement := registry.TransferStatement(x.GetRegistered())
		if *seen != "" && !strings.EqualFold(*seen, fmt.Sprintf("%x", sha256.Sum256(statement))) {
			return nil, term.Falsef("nothing was signed: the transfer has changed, look at it again")
		}
		t, err := a.Target.Resolve(a.Env, cli.AsRegistrar)
		if err != nil {
			return nil, err
		}
		key, err := cli.OpenSigningKey(t.CredentialDir)
		if err != nil {
			return nil, err
		}
		signature, err := key.Sign(nil, statement, crypto.Hash(0))
		if err != nil {
			return nil, err
		}
		return c.Custody.Sign(ctx, &nodepb.SignTransferRequest{Id: args[0], Signature: signature})
	})
}

func transferWithdrawCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "withdraw ID --reason WHY", Short: "end a transfer that is not complete, as the unit or as an officer", Args: cobra.ExactArgs(1)}
	reason := cmd.Flags().String("reason", "", "`WHY` it is withdrawn (required)")
	return transferStep(a, cmd, func(ctx context.Context, c *rpc.Client, args []string) (*nodepb.CustodyTransfer, error) {
		return c.Custody.Withdraw(ctx, &nodepb.WithdrawTransferRequest{Id: args[0], Reason: *reason})
	})
}

func transferFormCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "form ID -o FILE.html", Short: "print the transfer form (电子档案移交与接收登记表)", Args: cobra.ExactArgs(1)}
	out := cmd.Flags().StringP("output", "o", "", "`FILE.html` to write (required)")
	lang := cmd.Flags().String("lang", form.Languages()[0], "`LANGUAGE` of the page: "+strings.Join(form.Languages(), " or "))
	which := cmd.Flags().StringSlice("which", nil, "`FORM`s to print: transfer, inspection, lists, or all (default: transfer)")
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		if *out == "" {
			return term.Usagef("give -o FILE.html")
		}
		reply, err := c.Custody.Form(ctx, &nodepb.TransferFormRequest{Id: args[0], Lang: *lang, Forms: *which})
		if err == nil {
			err = cli.WriteFileDurable(*out, reply.GetPage(), 0o644, true)
		}
		if err != nil {
			return err
		}
		return a.PrintFile(*out, "written to "+*out)
	})
}

// exportTransfer writes the items of a completed transfer to a new ZIP file.
func exportTransfer(ctx context.Context, a *cli.App, req *nodepb.ExportTransferRequest, out string) error {
	if !strings.HasSuffix(strings.ToLower(out), ".zip") || cli.Exists(out) {
		return term.Usagef("give -o FILE, with a new name that ends with .zip")
	}
	return a.WithNode(ctx, cli.AsCustodian, func(c *rpc.Client) error {
		var end *nodepb.ExportTransferEnd
		err := writeArchive(ctx, out, func(w io.Writer) error {
			stream, err := c.Custody.Export(ctx, req)
			if err == nil {
				end, err = recipient.ReceiveExport(stream, func() (io.Writer, error) { return w, nil })
			}
			return err
		})
		if err != nil {
			return err
		}
		v := struct {
			File    string   `json:"file"`
			Items   uint64   `json:"items"`
			SHA256  string   `json:"sha256"`
			Omitted []string `json:"omitted"`
		}{out, end.GetItems(), fmt.Sprintf("%x", end.GetSha256()), term.OrEmpty(end.GetOmitted())}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "%d items written to %s and read back, SHA-256 %s\n", v.Items, v.File, v.SHA256)
			for _, name := range v.Omitted {
				fmt.Fprintf(w, "omitted\t%s: a trade secret or in a file with one, cancelled, blocked or destroyed\n", name)
			}
		})
	})
}
