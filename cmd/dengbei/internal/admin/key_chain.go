package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
)

func keyChainCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "chain", Short: "an outside CA's certificate for the authority's SM2 key"}
	var name, authority, out string
	request := a.WithClient(cli.AsOperator, &cobra.Command{Use: "request --name NAME -o FILE", Short: "write a PKCS #10 request for the CA"},
		func(ctx context.Context, c *rpc.Client, _ []string) error {
			if name == "" || out == "" {
				return term.Usagef("give --name and -o")
			}
			r, err := c.AuthorityChains.Request(ctx, &nodepb.CertificationRequest{Name: name})
			if err == nil {
				err = cli.WriteFileDurable(out, r.GetRequest(), 0o644, false)
			}
			if err != nil {
				return err
			}
			return a.PrintFile(out, "send this to the CA: "+out)
		})
	request.Flags().StringVar(&name, "name", "", "`NAME` of the institution (required)")
	request.Flags().StringVarP(&out, "output", "o", "", "new `FILE` for the request (required)")

	install := a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "install FILE...", Args: cobra.MinimumNArgs(1), Short: "register the issued certificate with the CA's own; the security administrator approves",
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		files := make([][]byte, len(args))
		for i, path := range args {
			f, err := os.Open(path)
			if err != nil {
				return err
			}
			files[i], err = io.ReadAll(io.LimitReader(f, certificate.MaxX509Size+1))
			if err := errors.Join(err, f.Close()); err != nil {
				return err
			}
		}
		r, err := c.InstallChain(ctx, files...)
		if err != nil {
			return err
		}
		return showChains(a, r)
	})

	list := a.WithClient(cli.AsOperator, &cobra.Command{Use: "list", Short: "list the registered certificates, or save them for dengbei-verify --chain"},
		func(ctx context.Context, c *rpc.Client, _ []string) error {
			r, err := c.AuthorityChains.Show(ctx, &nodepb.ShowChainsRequest{Authority: authority})
			if err == nil && out != "" {
				if len(r.GetChain()) == 0 {
					return term.Falsef("this authority has registered no certificate")
				}
				err = cli.WriteFileDurable(out, r.GetChain(), 0o644, false)
			}
			if err != nil {
				return err
			}
			return showChains(a, r)
		})
	list.Flags().StringVar(&authority, "authority", "", "`CODE` of the authority (default: this centre)")
	list.Flags().StringVarP(&out, "output", "o", "", "new `FILE` for the certificates")
	cmd.AddCommand(request, install, list)
	return cmd
}

func showChains(a *cli.App, r *nodepb.ChainsReply) error {
	type row struct {
		Name    string    `json:"name"`
		Issuer  string    `json:"issuer"`
		Until   time.Time `json:"until"`
		Present bool      `json:"present_key"`
	}
	rows := []row{}
	for _, c := range r.GetCertificates() {
		rows = append(rows, row{c.GetName(), c.GetIssuer(), time.UnixMilli(c.GetUntilMillis()).UTC(), c.GetPresent()})
	}
	return a.Print(struct {
		Certificates []row `json:"certificates"`
	}{rows}, func(w io.Writer) {
		fmt.Fprintln(w, "NAME\tISSUER\tUNTIL\tPRESENT KEY")
		for _, c := range rows {
			fmt.Fprintf(w, "%s\t%s\t%s\t%t\n", term.Safe(c.Name), term.Safe(c.Issuer), c.Until.Format(time.RFC3339), c.Present)
		}
	})
}
