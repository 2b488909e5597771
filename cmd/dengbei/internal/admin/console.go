package admin

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"
	pkcs12 "software.sslmate.com/src/go-pkcs12"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/loopback"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/gateway"
	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func consoleCommand(a *cli.App) *cobra.Command {
	var browser bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "console",
		Short: "show a centre in a browser: what needs you, submissions, records, copies, network (控制台)",
		Long: `Show the pages of a centre in a browser on this machine, until the command is ended with Ctrl+C. They show and do what your account
allows: an operator's shows the copies too, a registrar's decides on submissions. Nobody but you gets in: the address is for this machine alone.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Dial(cmd.Context(), cli.AsOperator) // pages that nobody looks at keep no session from ending
			if err != nil {
				return err
			}
			defer c.Close()
			s, err := loopback.Listen()
			if err != nil {
				return err
			}
			pages := http.NewServeMux()
			pages.Handle("/", console.New(c, s.Prefix()))
			if c.Subject.Has(identity.Registrant) { // for handing in
				pages.Handle(gateway.Prefix, gateway.New(func(r *http.Request, _ string) (*rpc.Client, error) { return a.Dial(r.Context(), cli.AsOperator) }))
			}
			err = a.Print(struct {
				URL string `json:"url"`
			}{s.URL()}, func(w io.Writer) {
				fmt.Fprintf(w, "请在浏览器中打开 open in a browser on this machine:\n%s\n", s.URL())
			})
			if err == nil && browser {
				done, err := loopback.OpenBrowser(s.URL())
				defer done()
				if err != nil {
					a.Note("no browser could be opened (%v): copy the address", err)
				}
			}
			return errors.Join(err, s.Serve(cmd.Context(), pages))
		},
	})
	cmd.Flags().BoolVar(&browser, "browser", true, "open the browser too")
	cmd.AddCommand(consoleCredentialCommand(a))
	return cmd
}

func consoleCredentialCommand(a *cli.App) *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "credential -o FILE.p12",
		Short: "put a credential into a file for browsers, which then reach the console at the centre's web port",
		Long: `Write the credential in --credential, or that of an officer on the node's own machine (--config, --as), into a PKCS #12 file, and print its
passphrase. Import the file into the browser of whom the credential is for, then open https://CENTRE:7443/ there. Who has file and passphrase
can act as that unit, or has an officer's second factor: hand them over separately, and delete the file afterwards.`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if out == "" {
				return term.Usage(message.New("usage.out_p12"))
			}
			from := rpc.Target{CredentialDir: a.Target.Credential, Name: cli.CredentialName(a.Target.Credential, a.Target.As, cli.AsRegistrar)}
			if from.CredentialDir == "" {
				var err error
				if from, err = a.Target.Resolve(a.Env, cli.AsRegistrar); err != nil {
					return err
				}
			}
			c, err := identity.Load(from.CredentialDir, from.Name)
			if err != nil {
				return err
			}
			v := struct {
				File       string `json:"file"`
				Passphrase string `json:"passphrase"`
				Account    string `json:"account"`
				Until      string `json:"until"`
			}{out, rand.Text()[:16], c.Subject.String(), term.Instant(c.NotAfter().UnixMilli())}
			b, err := pkcs12.Modern.Encode(c.Cert.PrivateKey, c.Leaf, []*x509.Certificate{c.CA}, v.Passphrase)
			if err != nil {
				return fmt.Errorf("credential of %s: %w", v.Account, err)
			}
			if err := cli.WriteFileDurable(out, b, 0o600, false); err != nil {
				return err
			}
			return a.Print(v, func(w io.Writer) {
				fmt.Fprintf(w, "credential of %s, until %s\nfile\t%s\npassphrase\t%s\n", v.Account, v.Until, v.File, v.Passphrase)
			})
		},
	}
	a.AddTargetFlags(cmd)
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE.p12` to write (required); none that is there is replaced")
	return cmd
}
