package item

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

// proofView says where a proof was written.
type proofView struct {
	ID    string `json:"id"`
	File  string `json:"file"`
	Page  string `json:"page,omitempty"`
	State string `json:"state"` // of the record

	NamesContainer bool `json:"names_container,omitempty"`
}

func proofCommand(a *cli.App) *cobra.Command {
	var out, page, lang string
	var asRegistered bool
	cmd := a.WithClient(cli.AsCustodian, &cobra.Command{
		Use:   "proof ID [-o FILE] [--page FILE.html]",
		Short: "write the proof of one item",
		Long: `Write a file that proves offline that an item was registered, when, and with which title and digests. It shows nothing of the
record's other items but their number; if it shows the name of the file that they came in, the command warns.
Whoever has the item's files in DIR checks it with

  dengbei-verify FILE --policy POLICY --files DIR`,
		Args: oneID,
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		if asRegistered && page != "" { // a paper that is sealed today must not hide a correction
			return term.Usage(message.New("usage.as_registered_page"))
		}

		x, _ := c.Items.Show(ctx, &nodepb.ShowItemRequest{Id: args[0]}) // the request for its proof says what is wrong
		id := presentID(a, x, args[0])
		reply, err := whenListed(ctx, func() (*nodepb.ItemProofReply, error) {
			return c.Items.Proof(ctx, &nodepb.ShowItemRequest{Id: id, AsRegistered: asRegistered, WithCorrection: !asRegistered})
		})
		if err != nil {
			return err
		}
		proved, err := verified(reply, id)
		if err != nil {
			return err
		}
		v := proofView{ID: id, File: cmp.Or(out, id+certificate.ItemProofExtension), Page: page, State: reply.GetState()}
		if err := cli.WriteFileDurable(v.File, reply.GetProof(), 0o644, true); err != nil {
			return err
		}
		if v.NamesContainer = reply.GetNamesContainer(); v.NamesContainer {
			a.WarnOfContainer(id)
		}
		if texts, err := certificate.LoadTexts("en"); err == nil && len(reply.GetCaveats()) > 0 {
			a.Note("warning: %s", texts.Caveats(rpc.CaveatsOf(reply.GetCaveats())))
		}
		if texts, err := certificate.LoadTexts("en"); err == nil && len(reply.GetChanges()) > 0 {
			a.Note("the proof shows the item as it was registered. %s", texts.Changes(rpc.LaterOf(reply.GetChanges())))
		}
		if page != "" {
			options := rpc.ItemPage(reply, cli.AreaOf(proved.Record.Authority), lang)
			if err := cli.WritePage(page, func(w io.Writer) error { return certificate.RenderItemHTML(w, proved, options) }); err != nil {
				return err
			}
			a.WarnOfLocalAddress(options.Check.URL)
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "the proof of item %s is in %s; its record is %s\n", v.ID, v.File, v.State)
		})
	})
	f := cmd.Flags()
	f.StringVarP(&out, "output", "o", "", "write the proof to `FILE` (default: ID.item-proof)")
	f.BoolVar(&asRegistered, "as-registered", false, "leave out the item's corrections and what it has from other versions, which older verifiers cannot read")
	f.StringVar(&page, "page", "", "also write the one-page printed form to `FILE`")
	f.StringVar(&lang, "lang", certificate.DefaultLanguage, "language of the printed form: zh-CN or en")
	return cmd
}

// verified checks that a node has sent the proof that was asked for.
func verified(reply *nodepb.ItemProofReply, id string) (*certificate.VerifiedItem, error) {
	policy, err := tlog.ParsePolicy(reply.GetPolicy())
	if err != nil {
		return nil, err
	}
	proved, err := certificate.VerifyItem(reply.GetProof(), policy)
	if err == nil && proved.ID.String() != id {
		err = fmt.Errorf("the node sent the proof of item %s, not of %s", proved.ID, id)
	}
	return proved, err
}
